/* Simulated clusters: whole brokers and controllers, with clients that write, read and change
 * things. See docs/testing/simulator.md.
 *
 * What must hold after every step: an epoch of a partition has one leader, whose high watermark
 * never goes back; a reader is given every record once and in order; nobody is told two things of
 * one offset. In the end, when all faults stop: within the limit every node is up, every replica in
 * sync and equal, everything that was acknowledged was read.
 *
 * Also, the leader is in the ISR, the ISR is a subset of the replicas, and without a power loss
 * every in-sync replica has all committed records. Committed offsets persist and never decrease,
 * a member that heartbeats within its session timeout is never evicted, and an operator's
 * acknowledged changes hold. In the end a dead broker is fenced within 30 seconds, and within
 * three minutes the group is stable and caught up. A deposed group coordinator that has not
 * learned of its successor responds from its old state, as Apache Kafka's does; the clients
 * disregard those offsets and heartbeats. A follower saves committed records before it truncates
 * them.
 *
 * Seeds vary in combined or separate controllers, one or two shards, and eligible leader
 * replicas (on, off or toggled). Some use metadata version 3.6, which does not record a
 * replica's directory. Each of these applies in half of the seeds: the quorum is dynamic,
 * segments roll every few records, new partitions open one at a time, nodes have two log
 * directories, log directories contain lost+found. In a third, single brokers receive no
 * metadata for one to five seconds, and transaction verifications are delayed by up to a second.
 * With two directories and the power model "one", a node may also lose power at the end of a
 * clean shutdown that marked only its first directory as clean.
 *
 * After a power loss, a sector outside the metadata log that was being written may be garbage
 * from its first changed byte on. Kafka's checksum excludes a batch's offset and leader epoch,
 * so recovery compares them with the preceding batch and the metadata. A single flipped bit
 * could turn the epoch into another valid one undetectably, so single bits are not flipped. */
#include "sim/clients.h"

#include "base/map.h"
#include "base/say.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define PEACE_LIMIT_US ((int64_t)180 * 1000 * 1000)
#define FENCE_LIMIT_US ((int64_t)30 * 1000 * 1000)
/* For the members of an ISR that has shrunk to sync the earlier records, on the slowest disk. */
#define SHRINK_SYNC_US ((int64_t)1500 * 1000)
#define SURVIVOR_LIMIT_US ((int64_t)8 * 1000 * 1000)

static const struct run_program *program;

void sim_fail(struct sim *s, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	run_fail(sim_now_us(s), fmt, args);
}

/* ---- What happens ---------------------------------------------------------------------------- */

/* Whether one may lose its power. Without ELR the last one in the ISR stays there, whatever it has
 * lost; with it whoever is out of reach is waited for. */
static bool sim_may_lose(struct sim *s)
{
	if (s->power != POWER_ONE) /* for POWER_SHRUNK, see sim_leave_alone() */
		return s->power != POWER_STAYS && s->power != POWER_SHRUNK;
	return !s->is_hurt && (s->has_elr ? checks_are_up(s) : checks_are_whole(s));
}

/* One that dies without notice, with its process or its power; no more than the seed allows. */
static void sim_end(struct sim *s, struct sim_node *n, const char *why)
{
	bool keeps = s->power == POWER_STAYS || s->power == POWER_SHRUNK ||
		     world_below(&s->world, 3) == 0;

	if (s->power == POWER_ONE) {
		if (!sim_may_lose(s))
			return;
		s->is_hurt = true;
	}
	sim_node_crash(n, keeps, why);
}

/* One that is shut down, but not cleanly in all of its directories. */
static void sim_stop_badly(struct sim *s, struct sim_node *n)
{
	if (!n->life || !sim_may_lose(s))
		return;
	s->is_hurt = s->power == POWER_ONE;
	sim_node_stop_badly(n);
}

static void sim_end_all(struct sim *s)
{
	if (s->power == POWER_ONE)
		return;
	for (unsigned i = 0; i < s->nodes; i++)
		sim_end(s, &s->node[i], "all at once");
}

/* Every node loses its page cache in the same instant. */
static void sim_black_out(struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++)
		sim_node_crash(&s->node[i], false, "a blackout");
}

/* Cuts the network in two, also one way; where one may lose power alone also two brokers from the
 * others, so that one is left in the ISR. */
static void sim_cut(struct sim *s)
{
	struct world *w = &s->world;
	unsigned mask = (unsigned)world_below(w, 1u << (s->nodes + 1));

	if (s->power == POWER_ONE && world_below(w, 2)) {
		mask = 0;
		while (__builtin_popcount(mask) < 2) {
			unsigned i = (unsigned)world_below(w, s->nodes);

			mask |= s->node[i].is_broker ? 1u << i : 0;
		}
	}
	world_partition(w, mask, world_below(w, 3) == 0);
}

/* A directory that failed is looked at again by the next process. */
static void sim_mend_disks(struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++) {
		if (s->node[i].life && s->node[i].life->dirs_offline)
			sim_node_crash(&s->node[i], true, "its disk is mended");
	}
}

static void sim_start_some(struct sim *s)
{
	if (world_below(&s->world, 20) == 0)
		sim_mend_disks(s);
	for (unsigned i = 0; i < s->nodes; i++) {
		if (s->survivor && s->node[i].is_broker)
			continue;
		if (!s->node[i].life && sim_now_us(s) >= s->node[i].up_at_us)
			sim_node_start(&s->node[i]);
	}
}

static bool sim_is_survivor(const struct sim *s, const struct sim_node *n)
{
	return n->is_broker && sim_node_rack(n) == sim_node_rack(s->survivor);
}

static bool sim_survivors_are_alone(struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++)
		if (sim_is_survivor(s, &s->node[i]) && !checks_is_alone(s, &s->node[i]))
			return false;
	return true;
}

/* The brokers of the other racks stop or die, and keep their page caches. */
static void sim_leave_alone(struct sim *s, struct sim_node *survivor)
{
	s->survivor = survivor;
	s->survivor_chosen_us = sim_now_us(s);
	s->survivor_alone_us = -1;
	for (unsigned i = 0; i < s->nodes; i++) {
		struct sim_node *n = &s->node[i];

		if (sim_is_survivor(s, n) || !n->is_broker)
			continue;
		if (world_below(&s->world, 4))
			sim_node_stop(n);
		else
			sim_node_crash(n, true, "it leaves the ISR");
	}
}

/* The rack loses power at any time after it could sync the records from before the shrink. */
static void sim_watch_survivor(struct sim *s)
{
	int64_t now_us = sim_now_us(s);

	if (!sim_survivors_are_alone(s)) {
		s->survivor_alone_us = -1;
		if (!s->survivor->life || now_us > s->survivor_chosen_us + SURVIVOR_LIMIT_US)
			s->survivor = NULL;
	} else if (s->survivor_alone_us < 0) {
		s->survivor_alone_us = now_us;
	} else if (now_us > s->survivor_alone_us + SHRINK_SYNC_US &&
		   world_below(&s->world, 8) == 0) {
		for (unsigned i = 0; i < s->nodes; i++)
			if (sim_is_survivor(s, &s->node[i]))
				sim_node_crash(&s->node[i], false, "the last rack in sync");
		s->survivor = NULL;
	}
}

/* A rolled segment is unsynced so briefly that chance alone hardly ever hits it. */
static void sim_watch_rolls(struct sim *s)
{
	struct sim_node *n = s->rolled;

	s->rolled = NULL;
	if (n && s->power == POWER_ANY && world_below(&s->world, 10) == 0)
		sim_node_crash(n, false, "a segment has rolled");
}

static void sim_act(struct sim *s)
{
	struct world *w = &s->world;
	struct sim_node *n = &s->node[world_below(w, s->nodes)];
	uint64_t dice = world_below(w, 1000);

	if (s->is_hurt)
		s->is_hurt = !checks_are_whole(s);
	if (s->is_hurt && !s->has_elr) {
		sim_start_some(s);
		return;
	}
	if (s->survivor)
		sim_watch_survivor(s);
	if (dice < 12 || (dice >= 980 && s->power == POWER_SOLE)) {
		sim_end(s, n, "by chance");
	} else if (dice >= 995 && s->power == POWER_FLUSHED && s->racks != RACKS_DISTINCT) {
		sim_black_out(s);
	} else if (dice >= 950 && s->power == POWER_SHRUNK) {
		if (!s->survivor && n->is_broker && checks_are_up(s))
			sim_leave_alone(s, n);
	} else if (dice >= 900 && s->power == POWER_ONE) {
		struct sim_node *last = s->has_elr ? checks_last_in_sync(s) : NULL;

		if (s->dirs > 1 && world_below(w, 2))
			sim_stop_badly(s, last ? last : n);
		else
			sim_end(s, last ? last : n, last ? "the last in sync" : "by chance");
	} else if (dice < 14) {
		sim_end_all(s);
	} else if (dice < 18) {
		sim_node_stop(n);
	} else if (dice < 26 && (s->power != POWER_ONE || s->has_elr)) {
		sim_cut(s);
	} else if (dice < 40) {
		world_heal(w);
	} else if (dice < 44) {
		w->faults.loss = (uint32_t)world_below(w, 3) * 100000;
	} else if (dice < 47) {
		n->clock_offset_us += (int64_t)world_below(w, 20000000) - 10000000;
	} else if (dice < 57 && s->has_lag) {
		sim_node_lag(n);
	}
	sim_start_some(s);
}

/* Brokers in distinct racks do not sync, and most models are about what that loses. */
static enum sim_racks sim_choose_racks(const struct sim *s, uint64_t seed)
{
	if (s->power == POWER_SHRUNK)
		return seed % 40 == 35 ? RACKS_TWO : RACKS_DISTINCT;
	if (s->power != POWER_FLUSHED)
		return s->power == POWER_STAYS && seed % 7 == 0 ? RACKS_NONE : RACKS_DISTINCT;
	if (seed % 4 == 0)
		return RACKS_DISTINCT;
	return seed % 4 == 1 ? RACKS_ONE : RACKS_NONE;
}

/* What goes wrong in this seed besides. */
static void sim_choose_faults(struct sim *s, uint64_t seed)
{
	static const enum sim_power powers[] = {POWER_STAYS, POWER_STAYS,   POWER_ONE,
						POWER_ONE,   POWER_FLUSHED, POWER_ANY};
	struct world *w = &s->world;

	s->power = powers[world_below(w, ARRAY_LEN(powers))];
	/* sim_tiered has partitions of two replicas, and counts on every acknowledgement */
	if ((s->shares_records && s->power == POWER_ANY) || (s->store && s->power != POWER_STAYS))
		s->power = POWER_FLUSHED;

	/* These seeds end with no scenario: most of those need three replicas in sync. */
	bool is_unreplicated = seed % 10 == 5 && !s->store;

	if (is_unreplicated)
		s->power = seed % 20 == 5 ? POWER_SOLE : POWER_SHRUNK;
	s->racks = sim_choose_racks(s, seed);
	s->replication_factor = s->power == POWER_SOLE ? 1 : 3;
	s->is_old = !s->is_dynamic && !s->shares_records && world_below(w, 4) == 0;
	s->has_elr = !s->is_old && world_below(w, 2);
	s->switches_elr = !s->is_old && !s->has_elr && world_below(w, 2);
	s->has_small_segments = world_below(w, 2);
	s->opens_slowly = world_below(w, 2);
	s->dirs = 1 + (unsigned)world_below(w, SIM_DIRS_MAX);
	s->has_litter = world_below(w, 2);
	s->has_lag = !s->shares_records && world_below(w, 3) == 0 && !is_unreplicated;
	s->disk_fault = world_below(w, 4) ? 0 : (uint32_t)world_below(w, 20);
	s->fsync_fault = world_below(w, 4) ? 0 : (uint32_t)world_below(w, 200);
	/* whoever dies of its disk is one more */
	if (s->power == POWER_ONE)
		s->disk_fault = 0;
	/* and what an fsync has failed for is not known to be lost until the power goes */
	if (s->power != POWER_STAYS)
		s->fsync_fault = 0;
}

static void sim_init(struct sim *s, uint64_t seed)
{
	struct world *w = &s->world;
	bool is_combined;

	memset(s, 0, sizeof(*s));
	s->shares_records = strcmp(program->name, "sim_share") == 0;
	hash_set_seed(seed); /* of the whole process: it is this seed's */
	world_init(w, seed);
	list_init(&s->conns);
	checks_init(s);
	if (strcmp(program->name, "sim_tiered") == 0)
		s->store = sim_store_new(s);
	/* POWER_SHRUNK needs a quorum that outlasts two brokers. */
	is_combined = world_below(w, 2) && seed % 20 != 15;
	/* Enough of the first seeds must reach scenario_unclean_election(). */
	s->is_dynamic = world_below(w, 2) && seed % 10 != 3;
	s->nodes = is_combined ? 3 + (unsigned)world_below(w, 2) : 5;
	s->shards = 1 + (unsigned)world_below(w, SIM_SHARDS_MAX);
	w->faults = (struct world_faults){.loss = (uint32_t)world_below(w, 50000),
					  .delay_us_max = 200 + (int64_t)world_below(w, 10000),
					  .slow = (uint32_t)world_below(w, 3000)};
	s->reset = (uint32_t)world_below(w, 3000);
	s->work_us_max = world_below(w, 3) ? 5000 : 100000;
	s->sync_us = world_below(w, 3) ? 0 : SIM_SLOW_SYNC_US;
	sim_choose_faults(s, seed);
	s->ends_with_damage = seed % 5 == 1 && !s->shares_records && !s->store;
	s->loses_majority = seed % 3 == 2 && s->power != POWER_ONE && s->power != POWER_SOLE &&
			    s->power != POWER_SHRUNK;
	s->begins_with_txn = seed % 10 == 0 && s->power != POWER_ANY && !s->shares_records;
	for (unsigned i = 0; i < s->nodes; i++)
		sim_node_init(s, i, is_combined || i >= 2, is_combined ? i < 3 : i < 2 || i == 4);
	s->is_peaceful = true;
	for (unsigned i = 0; i < s->nodes; i++)
		sim_node_format(&s->node[i]);
	s->is_peaceful = false;
	for (unsigned i = 0; i < s->nodes; i++)
		sim_node_start(&s->node[i]);
	clients_start(s);
	if (run_is_verbose())
		printf("%10.3f %u nodes, power: %d, racks: %d, ELR: %s, directories: %u%s%s%s\n",
		       (double)sim_now_us(s) / 1e6, s->nodes, s->power, s->racks,
		       s->has_elr        ? "on"
		       : s->switches_elr ? "switched"
					 : "off",
		       s->dirs, s->has_litter ? ", with others in them" : "",
		       s->is_old ? ", metadata of 3.6" : "", s->has_lag ? ", with lag" : "");
}

/* A broker that is down, and that the quorum can do without; NULL: none. */
static struct sim_node *sim_missing(struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++) {
		if (!s->node[i].life && !s->node[i].is_controller)
			return &s->node[i];
	}
	return NULL;
}

/* Whoever is gone must be fenced before long; only then the last one is started. */
static void sim_await_fence(struct sim *s, struct sim_node *missing)
{
	int64_t end_us = sim_now_us(s) + FENCE_LIMIT_US;

	while (!checks_are_fenced(s, missing)) {
		int64_t next_us = sim_now_us(s) + 200000;

		if (next_us > end_us)
			sim_fail(s, "node %u is gone, but not fenced after %d s",
				 missing->index + 1, (int)(FENCE_LIMIT_US / 1000000));
		for (unsigned i = 0; i < s->nodes; i++) {
			if (!s->node[i].life && &s->node[i] != missing)
				sim_node_start(&s->node[i]);
		}
		while (world_step(&s->world, next_us))
			;
	}
}

/* All faults stop: within the limit everything must be well again. */
static void sim_peace(struct sim *s)
{
	int64_t end_us;
	char why[256] = "not all replicas are in sync";

	s->is_peaceful = true;
	world_heal(&s->world);
	s->world.faults = (struct world_faults){.delay_us_max = 2000};
	if (s->loses_majority)
		scenario_lost_majority(s);
	s->loses_majority = false;
	struct sim_node *missing = sim_missing(s);

	if (missing)
		sim_await_fence(s, missing);
	sim_mend_disks(s);
	end_us = sim_now_us(s) + PEACE_LIMIT_US;
	do {
		int64_t next_us = sim_now_us(s) + 200000;

		for (unsigned i = 0; i < s->nodes; i++) {
			if (!s->node[i].life)
				sim_node_start(&s->node[i]);
		}
		while (world_step(&s->world, next_us))
			;
		if (s->store ? checks_are_whole(s) : checks_settled(s, why, sizeof(why)))
			return;
	} while (sim_now_us(s) < end_us);
	sim_fail(s, "not well within %d s of peace: %s", (int)(PEACE_LIMIT_US / 1000000), why);
}

static void run_seed(uint64_t seed, int64_t seconds, uint64_t *trace)
{
	static struct sim s;
	int64_t end_us, peace_us;

	sim_init(&s, seed);
	end_us = sim_now_us(&s) + seconds * 1000000;
	while (sim_now_us(&s) < end_us) {
		int64_t next_us = sim_now_us(&s) + 20000 + (int64_t)world_below(&s.world, 100000);

		while (world_step(&s.world, next_us))
			sim_watch_rolls(&s);
		sim_act(&s);
	}
	end_us = sim_now_us(&s);
	sim_peace(&s);
	if (!s.store)
		checks_end(&s);
	peace_us = sim_now_us(&s) - end_us;
	if (s.store)
		tiering_end(&s);
	else if (s.has_lag && s.power != POWER_ANY)
		scenario_fenced_marker(&s);
	if (s.ends_with_damage)
		scenario_damage(&s, seed % 10 == 1, seed % 20 == 6);
	if (seed % 5 == 3 && !s.is_dynamic && !s.shares_records && !s.store)
		scenario_unclean_election(&s);
	if (seed % 5 == 4 && !s.is_old && !s.shares_records && !s.store)
		scenario_any_order(&s);
	if (seed % 5 == 2 && !s.shares_records && !s.store)
		scenario_retries(&s);
	*trace = s.world.trace;
	if (run_is_verbose())
		printf("seed %" PRIu64 ": %u nodes of %u shards: %" PRIu64 " written, %" PRIu64
		       " read, %" PRIu64 " by the group, %" PRIu64 " commits, %" PRIu64
		       " transactions, %" PRIu64 " changes, %" PRIu64 " of voters, %" PRIu64
		       " leaders, %" PRIu64 " ends, %" PRIu64 " without power, %" PRIu64
		       " stops, well after %.1f s\n",
		       seed, s.nodes, s.shards, s.produced, s.consumed, s.delivered, s.commits,
		       s.transactions, s.changes, s.voter_changes, s.elections, s.crashes, s.losses,
		       s.stops, (double)peace_us / 1e6);
}

/* Under the names sim_share and sim_tiered the clients are others. */
int main(int argc, char **argv)
{
	static const struct run_program programs[] = {
		{.name = "sim_cluster", .seconds = 20, .run = run_seed, .forks = true},
		{.name = "sim_share", .seconds = 20, .run = run_seed, .forks = true},
		{.name = "sim_tiered", .seconds = 20, .run = run_seed, .forks = true},
	};
	const char *name = strrchr(argv[0], '/') ? strrchr(argv[0], '/') + 1 : argv[0];

	program = &programs[0];
	for (size_t i = 1; i < ARRAY_LEN(programs); i++)
		if (strcmp(name, programs[i].name) == 0)
			program = &programs[i];
	return run_main(program, argc, argv);
}
