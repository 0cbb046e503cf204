/* Measures how long a group takes to rebalance:
 *
 *	bench_groups HOST:PORT classic|consumer MEMBERS [GROUPS]
 *
 * All members join at once, then one more joins, then one leaves. Each step is timed until every
 * partition has one owner again and all members have the same generation or epoch. There are 900
 * partitions, or two per member. Each member has its own thread and connection, and heartbeats
 * every BEAT_MS. Prints one line of JSON, in milliseconds.
 *
 * With GROUPS, that many groups run at once, with the heartbeat interval of real clients. It
 * reports when all are stable, and continues until its stdin is closed. */
#include "peer.h"

#include "base/mem.h"
#include "wire/errors.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#define BEAT_MS 50
#define PARTITIONS_MIN 900
#define IDLE_BEAT_MS 3000
#define SETTLED_S 120
#define STACK_BYTES ((size_t)256 << 10)
#define JOIN_VERSION 9
#define SYNC_VERSION 5

struct group {
	const char *address, *id, *topic;
	bool is_consumer;
	unsigned beat_ms;
	int32_t partitions;
	struct member *members;
	int member_count; /* started so far */
};

struct member {
	struct group *group;
	pthread_t thread;
	struct peer peer;
	char id[64];
	atomic_int epoch; /* or generation; 0: none */
	atomic_int owned; /* how many partitions */
	atomic_bool leaves;
	double left; /* when it sent its leave request */
};

/* ---- The consumer protocol ------------------------------------------------------------------- */

/* Returns the milliseconds until the next heartbeat. */
static unsigned consumer_beat(struct member *m, int32_t epoch,
			      struct consumer_group_heartbeat_request_topic_partitions *owned,
			      struct arena *arena)
{
	struct consumer_group_heartbeat_request r;
	const struct consumer_group_heartbeat_response *a;
	struct str topic = str_of(m->group->topic);
	int had = owned->partitions_count;
	unsigned beat_ms;

	WIRE_INIT(consumer_group_heartbeat_request, &r);
	r.group_id = str_of(m->group->id);
	r.member_id = str_of(m->id);
	r.member_epoch = epoch;
	r.rebalance_timeout_ms = 60000;
	r.subscribed_topic_names = &topic;
	r.subscribed_topic_names_count = 1;
	r.topic_partitions = owned;
	r.topic_partitions_count = owned->partitions_count > 0;
	a = peer_call(&m->peer, API_CONSUMER_GROUP_HEARTBEAT, 1, &r);
	if (a->error_code)
		bench_die("heartbeat: error %d", a->error_code);
	m->epoch = a->member_epoch;
	beat_ms = MIN(m->group->beat_ms, (unsigned)a->heartbeat_interval_ms);
	if (!a->assignment)
		return beat_ms;
	arena_reset(arena);
	*owned = (struct consumer_group_heartbeat_request_topic_partitions){0};
	if (a->assignment->topic_partitions_count > 0) {
		const struct consumer_group_heartbeat_response_topic_partitions *given =
			&a->assignment->topic_partitions[0];

		owned->topic_id = given->topic_id;
		owned->partitions = arena_memdup(arena, given->partitions,
						 (size_t)given->partitions_count * sizeof(int32_t));
		owned->partitions_count = given->partitions_count;
	}
	m->owned = owned->partitions_count;
	return m->owned < had ? 0 : beat_ms; /* acknowledge a revocation at once */
}

static void consumer_live(struct member *m)
{
	struct consumer_group_heartbeat_request_topic_partitions owned = {0};
	struct arena arena;
	unsigned beat_ms;

	arena_init(&arena);
	beat_ms = consumer_beat(m, 0, &owned, &arena);
	while (!m->leaves) {
		usleep(beat_ms * 1000);
		beat_ms = consumer_beat(m, m->epoch, &owned, &arena);
	}
	m->left = bench_now();
	consumer_beat(m, -1, &owned, &arena);
	m->owned = 0;
	arena_fini(&arena);
}

/* ---- The classic protocol -------------------------------------------------------------------- */

/* The leader divides the partitions evenly. An assignment is only their count. */
static void classic_sync(struct member *m, const struct join_group_response *joined)
{
	int32_t count = MAX(joined->members_count, 1), each = m->group->partitions / count;
	struct sync_group_request_assignment *given = xcalloc((size_t)count, sizeof(*given));
	uint8_t (*numbers)[4] = xcalloc((size_t)count, sizeof(*numbers));
	const struct sync_group_response *a;
	struct sync_group_request r;

	WIRE_INIT(sync_group_request, &r);
	r.group_id = str_of(m->group->id);
	r.member_id = str_of(m->id);
	r.generation_id = joined->generation_id;
	r.protocol_type = STR_LIT("consumer");
	r.protocol_name = STR_LIT("range");
	for (int32_t i = 0; i < joined->members_count; i++) {
		put_be32(numbers[i], (uint32_t)(each + (i < m->group->partitions - each * count)));
		WIRE_INIT(sync_group_request_assignment, &given[i]);
		given[i].member_id = joined->members[i].member_id;
		given[i].assignment = (struct slice){.data = numbers[i], .len = 4};
	}
	r.assignments = given;
	r.assignments_count = joined->members_count;
	peer_send(&m->peer, API_SYNC_GROUP, SYNC_VERSION, &r);
	free(given);
	free(numbers);
	peer_receive(&m->peer);
	a = peer_decode(&m->peer, API_SYNC_GROUP, SYNC_VERSION);
	if (a->error_code == KERR_NONE && a->assignment.len == 4) {
		m->owned = (int)be32(a->assignment.data);
		m->epoch = r.generation_id;
	}
}

static void classic_join(struct member *m)
{
	static const uint8_t subscription[] = {0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff};
	const struct join_group_response *a;
	struct join_group_request_protocol protocol;
	struct join_group_request r;

	m->owned = m->epoch = 0;
	do {
		WIRE_INIT(join_group_request, &r);
		WIRE_INIT(join_group_request_protocol, &protocol);
		r.group_id = str_of(m->group->id);
		r.member_id = str_of(m->id);
		r.session_timeout_ms = 30000;
		r.rebalance_timeout_ms = 60000;
		r.protocol_type = STR_LIT("consumer");
		r.protocols = &protocol;
		r.protocols_count = 1;
		protocol.name = STR_LIT("range");
		protocol.metadata =
			(struct slice){.data = subscription, .len = sizeof(subscription)};
		a = peer_call(&m->peer, API_JOIN_GROUP, JOIN_VERSION, &r);
		if (a->member_id.len > 0)
			snprintf(m->id, sizeof(m->id), "%.*s", STR(a->member_id));
		if (a->error_code && a->error_code != KERR_MEMBER_ID_REQUIRED &&
		    a->error_code != KERR_REBALANCE_IN_PROGRESS)
			bench_die("join: error %d", a->error_code);
	} while (a->error_code);
	classic_sync(m, a);
}

static void classic_live(struct member *m)
{
	struct leave_group_request_member_identity who;
	struct leave_group_request leave;
	struct heartbeat_request r;

	while (!m->leaves) {
		const struct heartbeat_response *a;

		if (m->epoch == 0)
			classic_join(m);
		usleep(m->group->beat_ms * 1000);
		WIRE_INIT(heartbeat_request, &r);
		r.group_id = str_of(m->group->id);
		r.member_id = str_of(m->id);
		r.generation_id = m->epoch;
		a = peer_call(&m->peer, API_HEARTBEAT, 4, &r);
		if (a->error_code)
			m->epoch = 0;
	}
	WIRE_INIT(leave_group_request, &leave);
	WIRE_INIT(leave_group_request_member_identity, &who);
	leave.group_id = str_of(m->group->id);
	leave.members = &who;
	leave.members_count = 1;
	who.member_id = str_of(m->id);
	m->left = bench_now();
	peer_call(&m->peer, API_LEAVE_GROUP, 5, &leave);
	m->owned = 0;
}

/* ---- The measurement ------------------------------------------------------------------------- */

static void *member_live(void *arg)
{
	struct member *m = arg;

	if (m->group->is_consumer)
		consumer_live(m);
	else
		classic_live(m);
	return NULL;
}

static void member_start(struct group *g)
{
	struct member *m = &g->members[g->member_count];
	pthread_attr_t attr;

	m->group = g;
	peer_open(&m->peer, g->address);
	if (g->is_consumer)
		snprintf(m->id, sizeof(m->id), "member-%d", g->member_count);
	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, STACK_BYTES);
	if (pthread_create(&m->thread, &attr, member_live, m) != 0)
		bench_die("cannot create a thread");
	pthread_attr_destroy(&attr);
	g->member_count++;
}

static void member_end(struct group *g)
{
	struct member *m = &g->members[--g->member_count];

	m->leaves = true;
	pthread_join(m->thread, NULL);
	peer_close(&m->peer);
}

static bool is_settled(struct group *g)
{
	int owned = 0, epoch = g->members[0].epoch;

	for (int i = 0; i < g->member_count; i++) {
		if (g->members[i].epoch != epoch || g->members[i].owned == 0)
			return false;
		owned += g->members[i].owned;
	}
	return epoch > 0 && owned == g->partitions;
}

/* Waits until the group is stable. Returns the milliseconds since `begin`. */
static double settle(struct group *g, double begin)
{
	while (!is_settled(g)) {
		if (bench_now() > begin + SETTLED_S)
			bench_die("the group does not settle");
		usleep(1000);
	}
	return (bench_now() - begin) * 1000;
}

/* A cluster's first group waits for the creation of __consumer_offsets. */
static void wait_for_coordinator(struct peer *p, const char *id)
{
	const struct find_coordinator_response *found;
	const struct describe_groups_response *group;
	struct describe_groups_request r;
	struct find_coordinator_request f;
	struct str name = str_of(id);

	WIRE_INIT(find_coordinator_request, &f);
	WIRE_INIT(describe_groups_request, &r);
	f.key = name;
	r.groups = &name;
	r.groups_count = 1;
	for (;;) {
		found = peer_call(p, API_FIND_COORDINATOR, 3, &f);
		if (found->error_code == KERR_NONE) {
			group = peer_call(p, API_DESCRIBE_GROUPS, 5, &r);
			if (group->groups[0].error_code == KERR_NONE)
				return;
		}
		usleep(100 * 1000);
	}
}

static void group_init(struct group *g, char **argv, int members, unsigned number)
{
	*g = (struct group){
		.address = argv[1],
		.id = xasprintf("bench-%s-%d-%d-%u", argv[2], members, (int)getpid(), number),
		.is_consumer = strcmp(argv[2], "consumer") == 0,
		.beat_ms = BEAT_MS,
		.partitions = MAX(PARTITIONS_MIN, 2 * (members + 1)),
		.members = xcalloc((size_t)members + 1, sizeof(*g->members)),
	};
}

static void run_rebalances(struct peer *p, char **argv, int members)
{
	double begin, first, more, less;
	struct group g;

	group_init(&g, argv, members, 0);
	g.topic = g.id;
	peer_create_topic(p, g.topic, g.partitions);
	wait_for_coordinator(p, g.id);
	begin = bench_now();
	for (int i = 0; i < members; i++)
		member_start(&g);
	first = settle(&g, begin);
	begin = bench_now();
	member_start(&g);
	more = settle(&g, begin);
	member_end(&g);
	less = settle(&g, g.members[g.member_count].left);
	printf("{\"protocol\":\"%s\",\"members\":%d,\"all_ms\":%.0f,\"one_more_ms\":%.0f,"
	       "\"one_less_ms\":%.0f}\n",
	       argv[2], members, first, more, less);
	for (int i = 0; i < g.member_count; i++)
		g.members[i].leaves = true;
	while (g.member_count > 0)
		member_end(&g);
}

/* All groups subscribe to the same topic. The members run until the process exits. */
static void run_idle(struct peer *p, char **argv, int members, unsigned count)
{
	struct group *groups = xcalloc(count, sizeof(*groups));
	double begin;

	for (unsigned i = 0; i < count; i++) {
		group_init(&groups[i], argv, members, i);
		groups[i].topic = groups[0].id;
		groups[i].beat_ms = IDLE_BEAT_MS;
	}
	peer_create_topic(p, groups[0].topic, groups[0].partitions);
	wait_for_coordinator(p, groups[0].id);
	begin = bench_now();
	for (unsigned i = 0; i < count; i++)
		for (int m = 0; m < members; m++)
			member_start(&groups[i]);
	for (unsigned i = 0; i < count; i++)
		settle(&groups[i], begin);
	printf("{\"protocol\":\"%s\",\"groups\":%u,\"members\":%d,\"all_ms\":%.0f}\n", argv[2],
	       count, members, (bench_now() - begin) * 1000);
	fflush(stdout);
	while (getchar() != EOF)
		;
	_exit(0);
}

int main(int argc, char **argv)
{
	int members = argc >= 4 ? (int)strtol(argv[3], NULL, 10) : 0;
	struct peer p;

	if (members < 1 || argc > 5)
		bench_die("usage: %s HOST:PORT classic|consumer MEMBERS [GROUPS]", argv[0]);
	peer_open(&p, argv[1]);
	if (argc == 5)
		run_idle(&p, argv, members, (unsigned)strtoul(argv[4], NULL, 10));
	else
		run_rebalances(&p, argv, members);
	peer_close(&p);
	return 0;
}
