/* What must hold: after every step, and in the end. */
#include "sim/control_view.h"
#include "sim/transfers.h"

#include "group/group_int.h"
#include "log/log.h"
#include "raft/recovery.h"
#include "replica/replica_int.h"
#include "replica/withdrawal.h"

#include <inttypes.h>
#include <stdio.h>

#define EPOCHS_MAX 8192
#define KEYS_MAX 512

/* A record that somebody was told of. */
struct told {
	bool is_known;
	unsigned producer;
	int64_t number;
};

struct told_part {
	struct told *items; /* by offset */
	size_t count;
	int64_t read_end;                     /* everything below was read in order */
	int64_t floor;                        /* POWER_ANY: nothing below it may be lost */
	int64_t next_number[SIM_IDEMPOTENT];  /* to be read */
	int64_t acked_number[SIM_IDEMPOTENT]; /* all below were acknowledged */
};

/* What is known of a partition, of any topic. */
struct key {
	struct uuid topic_id;
	int32_t index;
	char name[32];
	int32_t newest;     /* epoch */
	int32_t base_epoch; /* 0 until a recovery of the quorum */
	uint8_t *leader_of; /* by epoch - base_epoch: node id; 0: none seen */
	struct life *life[SIM_NODES_MAX];
	int32_t epoch[SIM_NODES_MAX];
	int64_t high_watermark[SIM_NODES_MAX];
	struct {
		struct life *life;
		int32_t leader_epoch;
		int64_t end_offset; /* the committed records below it have no copy */
	} unsalvaged[SIM_NODES_MAX];
};

struct checks {
	struct told_part parts[SIM_PARTITIONS];
	struct key keys[KEYS_MAX];
	size_t key_count;
	int64_t newest_offset; /* of any node's metadata */
	bool is_newest;        /* these are */
	bool has_elr;          /* with the feature on */
	const struct image *image; /* during checks_image() */
};

void checks_init(struct sim *s)
{
	s->checks = xcalloc(1, sizeof(*s->checks));
	committed_init(s);
}

/* ---- Clients --------------------------------------------------------------------------------- */

static void told(struct sim *s, int32_t partition, int64_t offset, unsigned producer,
		 int64_t number)
{
	struct told_part *p = &s->checks->parts[partition];
	struct told *t;

	if ((size_t)offset >= p->count) {
		size_t count = (size_t)offset * 2 + 64;

		p->items = xrealloc(p->items, count * sizeof(*p->items));
		memset(p->items + p->count, 0, (count - p->count) * sizeof(*p->items));
		p->count = count;
	}
	t = &p->items[offset];
	if (t->is_known && (s->power != POWER_ANY || offset < p->floor) &&
	    (t->producer != producer || t->number != number))
		sim_fail(s,
			 "partition %d, offset %" PRId64 ": record %" PRId64
			 " of producer %u, but it was %" PRId64 " of %u",
			 partition, offset, number, producer, t->number, t->producer);
	*t = (struct told){true, producer, number};
}

void checks_acked(struct sim *s, int32_t partition, int64_t offset, unsigned producer,
		  int64_t number)
{
	struct told_part *p = &s->checks->parts[partition];

	if (offset >= 0)
		told(s, partition, offset, producer, number);
	world_note(&s->world, (uint64_t)offset << 8 ^ (uint64_t)partition);
	if (producer >= SIM_IDEMPOTENT)
		return;
	if (offset >= 0 && offset < p->read_end && number >= p->next_number[producer])
		sim_fail(s,
			 "partition %d: record %" PRId64 " of producer %u was not read at %" PRId64,
			 partition, number, producer, offset);
	p->acked_number[producer] = number + 1;
}

void checks_lost(struct sim *s, int32_t partition, int64_t floor)
{
	struct told_part *p = &s->checks->parts[partition];

	p->floor = floor;
	for (size_t i = (size_t)MIN(floor, (int64_t)p->count); i < p->count; i++)
		p->items[i].is_known = false;
}

void checks_read(struct sim *s, int32_t partition, int64_t offset, unsigned producer,
		 int64_t number)
{
	struct told_part *p = &s->checks->parts[partition];

	told(s, partition, offset, producer, number);
	if (offset < p->read_end)
		return;
	if (offset > p->read_end)
		sim_fail(s, "partition %d: read %" PRId64 " before %" PRId64, partition, offset,
			 p->read_end);
	p->read_end++;
	world_note(&s->world, (uint64_t)offset << 8 ^ (uint64_t)number);
	if (producer >= SIM_IDEMPOTENT) {
		promises_read(s, partition, offset, producer, number);
		return;
	}
	if (number != p->next_number[producer])
		sim_fail(s,
			 "partition %d, offset %" PRId64 ": record %" PRId64
			 " of producer %u where %" PRId64 " is next: %s",
			 partition, offset, number, producer, p->next_number[producer],
			 number < p->next_number[producer] ? "it is there twice" : "some are lost");
	p->next_number[producer]++;
}

/* ---- After every step ------------------------------------------------------------------------ */

static struct key *key_of(struct sim *s, const struct partition *p)
{
	struct checks *c = s->checks;

	for (size_t i = 0; i < c->key_count; i++) {
		if (c->keys[i].index == p->index && uuid_eq(c->keys[i].topic_id, p->topic_id))
			return &c->keys[i];
	}
	if (c->key_count == KEYS_MAX)
		sim_fail(s, "more partitions than the simulator can watch");
	c->keys[c->key_count] = (struct key){
		.topic_id = p->topic_id, .index = p->index, .leader_of = xcalloc(EPOCHS_MAX, 1)};
	snprintf(c->keys[c->key_count].name, sizeof(c->keys[0].name), "%.*s", STR(p->topic));
	return &c->keys[c->key_count++];
}

static struct partition *replica_of(struct life *l, struct uuid topic_id, int32_t index)
{
	struct replica_set *set = shard_owner(&l->broker, topic_id, index)->replicas;

	return set ? replica_set_get(set, topic_id, index) : NULL;
}

/* Whether the metadata have a newer leader epoch: who was in sync may be another replica by now. */
static bool is_outdated(struct sim *s, const struct partition *leader)
{
	const struct image *newest = checks_newest_image(s);
	const struct image_partition *p =
		newest ? image_partition(image_topic_by_id(newest, leader->topic_id), leader->index)
		       : NULL;

	return !p || p->leader_epoch > leader->leader_epoch;
}

/* Whoever is in sync has all that is committed. */
static void check_in_sync(struct sim *s, const struct partition *leader, int64_t high_watermark)
{
	for (unsigned i = 0; i < leader->isr.member_count; i++) {
		int32_t id = leader->isr.members[i];
		struct life *l = s->node[id - 1].life;
		const struct partition *p =
			l ? replica_of(l, leader->topic_id, leader->index) : NULL;

		if (p && p->log && partition_log_end_offset(p) < high_watermark &&
		    !is_outdated(s, leader))
			sim_fail(s,
				 "%.*s-%d: node %d ends at %" PRId64
				 ", but is in sync, and committed is all below %" PRId64,
				 STR(leader->topic), leader->index, id, partition_log_end_offset(p),
				 high_watermark);
	}
}

/* A follower truncates no committed record without a copy, and needs one only after a loss. Or if
 * its leader does not know a leader epoch, because compaction had removed all of its records. */
static void check_salvage(struct life *l, const struct partition *p, struct key *key)
{
	struct sim *s = l->node->sim;
	unsigned node = l->node->index;
	int64_t end_offset = partition_high_watermark(p);
	bool may_salvage = s->power == POWER_ANY || p->is_compacted || str_is(p->topic, KEYS_TOPIC);

	if (p->follow && p->follow->state == FOLLOW_SALVAGES && !may_salvage)
		sim_fail(s, "node %u, %.*s-%d: a salvage, although no record was lost", node + 1,
			 STR(p->topic), p->index);
	if (key->unsalvaged[node].life == l &&
	    key->unsalvaged[node].leader_epoch == p->leader_epoch &&
	    partition_log_end_offset(p) < key->unsalvaged[node].end_offset &&
	    !partition_is_incomplete(p))
		sim_fail(s, "node %u, %.*s-%d: committed records were truncated without a copy",
			 node + 1, STR(p->topic), p->index);
	if (p->follow && p->follow->is_salvaged)
		end_offset = 0;
	key->unsalvaged[node].life = l;
	key->unsalvaged[node].leader_epoch = p->leader_epoch;
	key->unsalvaged[node].end_offset = end_offset;
}

static void check_replica(struct life *l, const struct partition *p)
{
	struct sim *s = l->node->sim;
	unsigned node = l->node->index;
	int64_t high_watermark = partition_high_watermark(p);
	struct key *key = key_of(s, p);

	if (high_watermark > partition_log_end_offset(p))
		sim_fail(s, "node %u, %.*s-%d: the high watermark is above the log end", node + 1,
			 STR(p->topic), p->index);
	check_salvage(l, p, key);
	if (p->role != PARTITION_LEADER) {
		key->life[node] = NULL;
		return;
	}
	if (p->leader_epoch - key->base_epoch >= RECOVERY_EPOCH_GAP) {
		key->base_epoch = p->leader_epoch - EPOCHS_MAX / 2;
		memset(key->leader_of, 0, EPOCHS_MAX);
	}
	int32_t slot = p->leader_epoch - key->base_epoch;

	if (slot < 0)
		sim_fail(s, "%.*s-%d is led in epoch %d, from before the recovery", STR(p->topic),
			 p->index, p->leader_epoch);
	if (slot >= EPOCHS_MAX)
		sim_fail(s, "%.*s-%d is in epoch %d: elections without end", STR(p->topic),
			 p->index, p->leader_epoch);
	key->newest = MAX(key->newest, p->leader_epoch);
	if (key->leader_of[slot] == 0) {
		key->leader_of[slot] = (uint8_t)(node + 1);
		s->elections++;
	}
	if (key->leader_of[slot] != node + 1)
		sim_fail(s, "%.*s-%d: epoch %d has two leaders: %u and %u", STR(p->topic), p->index,
			 p->leader_epoch, key->leader_of[slot], node + 1);
	if (key->life[node] == l && key->epoch[node] == p->leader_epoch &&
	    high_watermark < key->high_watermark[node])
		sim_fail(s,
			 "node %u, %.*s-%d: the high watermark went from %" PRId64
			 " back to %" PRId64,
			 node + 1, STR(p->topic), p->index, key->high_watermark[node],
			 high_watermark);
	key->life[node] = l;
	key->epoch[node] = p->leader_epoch;
	key->high_watermark[node] = high_watermark;
	if (s->power == POWER_STAYS && p->leader_epoch == key->newest)
		check_in_sync(s, p, high_watermark);
}

void checks_step(struct life *l)
{
	committed_step(l);
	for (unsigned i = 0; i < l->broker.shard_count; i++) {
		struct replica_set *set = l->shards[i].shard.replicas;

		if (!set || l->node->sim->sole_client)
			continue;
		REPLICA_SET_FOREACH (set, p) {
			if (!p->log || str_is(p->topic, DAMAGED_TOPIC) ||
			    str_is(p->topic, UNCLEAN_TOPIC) ||
			    (l->node->sim->loses_remote_metadata &&
			     str_is(p->topic, REMOTE_METADATA_TOPIC)))
				continue;
			check_replica(l, p);
			committed_look(l, p);
		}
	}
}

static void ids_print(const char *name, struct node_list ids)
{
	for (uint32_t i = 0; i < ids.count; i++)
		printf("%s%d", i ? "," : name, ids.ids[i]);
}

/* How a partition changed. */
static void partition_print(struct sim *s, const struct image_topic *topic,
			    const struct image_partition *p)
{
	printf("%10.3f %.*s-%d: leader %d, epoch %d", (double)sim_now_us(s) / 1e6, STR(topic->name),
	       p->index, p->leader, p->leader_epoch);
	ids_print(", replicas ", p->replicas);
	ids_print(", adding ", p->adding);
	ids_print(", removing ", p->removing);
	ids_print(", in sync ", p->isr);
	ids_print(", eligible ", p->elr);
	ids_print(", last known ", p->last_known_elr);
	printf("\n");
}

/* Until a plan is carried out or given up, nobody goes who is in sync: it may be the only one. */
static void check_plan(struct sim *s, const struct image_topic *topic,
		       const struct image_partition *old, const struct image_partition *p)
{
	if (p->partition_epoch != old->partition_epoch + 1 ||
	    !(p->adding.count || p->removing.count))
		return;
	for (uint32_t i = 0; i < old->isr.count; i++) {
		if (!node_list_has(p->replicas, old->isr.ids[i]))
			sim_fail(s, "%.*s-%d: %d was in sync, and goes before its successors are",
				 STR(topic->name), p->index, old->isr.ids[i]);
	}
}

/* The open log of a live replica that knows of the state `p`, and so can report it; else NULL. */
static const struct log *candidate_log(struct sim *s, const struct image_topic *topic,
				       const struct image_partition *p, int32_t id)
{
	const struct image_broker *broker = image_broker(s->checks->image, id);
	struct life *l = s->node[id - 1].life;

	if (!l || !l->is_running || !broker || !image_broker_is_active(broker))
		return NULL;
	const struct shard *shard = shard_owner(&l->broker, topic->id, p->index);
	const struct partition *replica = replica_set_find(shard->replicas, topic->id, p->index);
	const struct image_partition *known =
		image_partition(image_topic_by_name(shard->image, topic->name), p->index);

	if (!replica || !known || known->partition_epoch != p->partition_epoch)
		return NULL;
	return replica->log;
}

static int32_t last_epoch(const struct log *log)
{
	if (log_end_offset(log) == 0)
		return -1;
	return log_epoch_at(log, MAX(log_end_offset(log) - 1, log_start_offset(log)));
}

/* Whether a candidate that has no epoch left has deleted every offset of `log`. */
static bool is_deleted_elsewhere(struct sim *s, const struct image_topic *topic,
				 const struct image_partition *p, const struct log *log)
{
	for (uint32_t i = 0; i < p->replicas.count; i++) {
		const struct log *other = candidate_log(s, topic, p, p->replicas.ids[i]);

		if (other && last_epoch(other) < 0 && log_end_offset(other) >= log_end_offset(log))
			return true;
	}
	return false;
}

/* An unclean election takes the best live log. No replica has applied its result yet. */
static void check_election(struct sim *s, const struct image_topic *topic,
			   const struct image_partition *old, const struct image_partition *p)
{
	if (p->partition_epoch != old->partition_epoch + 1 || p->leader == NO_LEADER ||
	    node_list_has(old->isr, p->leader) || node_list_has(old->elr, p->leader))
		return;
	const struct log *elected = candidate_log(s, topic, old, p->leader);

	for (uint32_t i = 0; elected && i < old->replicas.count; i++) {
		int32_t id = old->replicas.ids[i];
		const struct log *log = candidate_log(s, topic, old, id);

		if (!log || (last_epoch(log) >= 0 && last_epoch(log) < last_epoch(elected)))
			continue;
		bool is_later = last_epoch(log) > last_epoch(elected);

		/* A returning last leader yields only to online logs that continue its own. */
		if (node_list_has(old->last_known_elr, p->leader) &&
		    (replica_has_withdrawn(old, id) || (is_later && log_end_offset(elected) > 0)))
			continue;
		if ((is_later && !is_deleted_elsewhere(s, topic, old, log)) ||
		    log_end_offset(log) > log_end_offset(elected))
			sim_fail(s, "%.*s-%d: node %d is elected, but node %d has a better log",
				 STR(topic->name), p->index, p->leader, id);
	}
}

static void topic_image(void *ctx, const struct image_topic *before,
			const struct image_topic *topic)
{
	struct sim *s = ctx;

	for (int32_t i = 0; topic && i < topic->partition_count; i++) {
		const struct image_partition *p = &topic->partitions[i];
		const struct image_partition *old = image_partition(before, i);

		if (run_is_verbose() && s->checks->is_newest &&
		    (!old || old->partition_epoch != p->partition_epoch))
			partition_print(s, topic, p);
		if (old)
			check_plan(s, topic, old, p);
		if (old && s->sole_client && s->checks->is_newest)
			check_election(s, topic, old, p);
		/* nobody would take away who falls behind, and once it is on again they count */
		if (p->elr.count && p->isr.count && !s->checks->has_elr)
			sim_fail(s, "%.*s-%d: %d is eligible, though ELR is off", STR(topic->name),
				 i, p->elr.ids[0]);
		if (p->leader >= 0 && !node_list_has(p->replicas, p->leader))
			sim_fail(s, "%.*s-%d: the leader %d is no replica", STR(topic->name), i,
				 p->leader);
		if (p->leader >= 0 && !node_list_has(p->isr, p->leader))
			sim_fail(s, "%.*s-%d: the leader %d is not in sync", STR(topic->name), i,
				 p->leader);
		for (uint32_t k = 0; k < p->isr.count; k++) {
			if (!node_list_has(p->replicas, p->isr.ids[k]))
				sim_fail(s, "%.*s-%d: %d is in sync, but no replica",
					 STR(topic->name), i, p->isr.ids[k]);
		}
	}
}

void checks_image(struct sim *s, const struct image *before, const struct image *image)
{
	const struct image *none = before ? NULL : image_empty();

	s->checks->image = image;
	s->checks->is_newest = image_offset(image) > s->checks->newest_offset;
	s->checks->newest_offset = MAX(s->checks->newest_offset, image_offset(image));
	s->checks->has_elr =
		image_feature_level(image, STR_LIT("eligible.leader.replicas.version")) > 0;
	image_diff_topics(before ? before : none, image, topic_image, s);
	image_unref(none);
}

void checks_registration(struct life *l, const struct image *image)
{
	int32_t id = (int32_t)l->node->index + 1;
	const struct image_broker *broker = image_broker(image, id);

	if (!l->is_unclean || !l->control || !broker ||
	    !uuid_eq(broker->incarnation_id, control_view_incarnation_id(l->control)))
		return;
	l->is_unclean = false;
	for (const struct image_topic *t = image_topic_next(image, STR_NULL); t;
	     t = image_topic_next(image, t->name))
		for (int32_t i = 0; i < t->partition_count; i++)
			if (node_list_has(t->partitions[i].elr, id))
				sim_fail(l->node->sim, "%.*s-%d: %d is eligible after a crash",
					 STR(t->name), i, id);
}

int32_t checks_epoch(const struct sim *s, const char *topic, int32_t partition)
{
	for (size_t i = 0; i < s->checks->key_count; i++) {
		const struct key *key = &s->checks->keys[i];

		if (key->index == partition && strcmp(key->name, topic) == 0)
			return key->newest;
	}
	return 0;
}

const struct partition *checks_leader_on(const struct sim *s, unsigned node, const char *topic,
					 int32_t partition)
{
	struct life *l = s->node[node].life;

	for (unsigned i = 0; l && i < l->broker.shard_count; i++) {
		REPLICA_SET_FOREACH (l->shards[i].shard.replicas, p) {
			if (p->role == PARTITION_LEADER && p->index == partition &&
			    str_is(p->topic, topic))
				return p;
		}
	}
	return NULL;
}

int32_t checks_epoch_on(const struct sim *s, unsigned node, const char *topic, int32_t partition)
{
	const struct partition *p = checks_leader_on(s, node, topic, partition);

	return p ? p->leader_epoch : -1;
}

bool checks_is_coordinator(const struct sim *s, int32_t node_id, const char *group)
{
	int32_t partition = coordinator_partition(str_of(group), SIM_OFFSETS_PARTITIONS);

	return node_id > 0 && checks_epoch_on(s, (unsigned)node_id - 1, OFFSETS_TOPIC, partition) ==
				      checks_epoch(s, OFFSETS_TOPIC, partition);
}

bool checks_serves_groups(const struct sim *s, unsigned node, int32_t partition)
{
	struct life *l = s->node[node].life;
	enum kafka_error error;

	for (unsigned i = 0; l && i < l->broker.shard_count; i++)
		if (l->shards[i].shard.groups &&
		    group_partition_of(l->shards[i].shard.groups, partition, &error))
			return true;
	return false;
}

/* ---- In sync --------------------------------------------------------------------------------- */

static void topic_is_whole(void *ctx, const struct image_topic *before UNUSED,
			   const struct image_topic *topic)
{
	bool *whole = ctx;

	for (int32_t i = 0; i < topic->partition_count; i++)
		*whole = *whole && topic->partitions[i].leader >= 0 &&
			 topic->partitions[i].isr.count == topic->partitions[i].replicas.count;
}

const struct image *checks_newest_image(const struct sim *s)
{
	const struct image *newest = NULL;

	for (unsigned i = 0; i < s->nodes; i++) {
		struct life *l = s->node[i].life;

		if (l && l->latest && (!newest || image_offset(l->latest) > image_offset(newest)))
			newest = l->latest;
	}
	return newest;
}

bool checks_are_fenced(struct sim *s, const struct sim_node *n)
{
	const struct image *newest = checks_newest_image(s);
	const struct image_broker *b = newest ? image_broker(newest, (int32_t)n->index + 1) : NULL;

	return newest && (!b || b->fenced);
}

bool checks_are_up(const struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++) {
		struct life *l = s->node[i].life;

		if (!l || !l->latest || l->is_stopping || (s->node[i].is_broker && !l->is_open))
			return false;
	}
	return true;
}

static void topic_last_in_sync(void *ctx, const struct image_topic *before UNUSED,
			       const struct image_topic *topic)
{
	int32_t *last = ctx;

	for (int32_t i = 0; i < topic->partition_count; i++) {
		const struct image_partition *p = &topic->partitions[i];

		if (p->isr.count == 1 && p->replicas.count > 1)
			*last = p->isr.ids[0];
	}
}

struct sim_node *checks_last_in_sync(struct sim *s)
{
	const struct image *none = image_empty(), *newest = checks_newest_image(s);
	int32_t last = 0;

	if (newest)
		image_diff_topics(none, newest, topic_last_in_sync, &last);
	image_unref(none);
	return last > 0 ? &s->node[last - 1] : NULL;
}

bool checks_is_alone(struct sim *s, const struct sim_node *n)
{
	const struct image *newest = checks_newest_image(s);
	int32_t id = (int32_t)n->index + 1;
	unsigned rack = sim_node_rack(n);

	if (!newest || !n->life || !n->life->is_open)
		return false;
	for (const struct image_topic *t = image_topic_next(newest, STR_NULL); t;
	     t = image_topic_next(newest, t->name)) {
		for (int32_t i = 0; i < t->partition_count; i++) {
			const struct image_partition *from = &t->partitions[i];
			const struct partition *p = replica_of(n->life, t->id, i);

			if (!node_list_has(from->isr, id))
				continue;
			if (!p || !p->log || from->leader == NO_LEADER ||
			    p->partition_epoch != from->partition_epoch)
				return false;
			for (uint32_t j = 0; j < from->isr.count; j++)
				if (sim_node_rack(&s->node[from->isr.ids[j] - 1]) != rack)
					return false;
		}
	}
	return true;
}

bool checks_are_whole(struct sim *s)
{
	const struct image *none;
	bool whole = true;

	if (!checks_are_up(s))
		return false;
	none = image_empty();
	image_diff_topics(none, checks_newest_image(s), topic_is_whole, &whole);
	image_unref(none);
	return whole;
}

/* ---- In the end ------------------------------------------------------------------------------ */

/* Every replica of it is in sync and ends where the leader does. */
static bool partition_settled(struct sim *s, const struct image_topic *topic,
			      const struct image_partition *from, char *why, size_t why_len)
{
	struct partition *leader;

	if (from->leader < 1 || from->isr.count != from->replicas.count ||
	    !s->node[from->leader - 1].life) {
		snprintf(why, why_len, "%.*s-%d: leader %d, %u of %u replicas in sync",
			 STR(topic->name), from->index, from->leader, from->isr.count,
			 from->replicas.count);
		return false;
	}
	leader = replica_of(s->node[from->leader - 1].life, topic->id, from->index);
	for (unsigned i = 0; i < from->replicas.count; i++) {
		struct life *l = s->node[from->replicas.ids[i] - 1].life;
		struct partition *p = l ? replica_of(l, topic->id, from->index) : NULL;

		if (leader && p &&
		    partition_log_end_offset(p) == partition_log_end_offset(leader) &&
		    partition_high_watermark(p) == partition_log_end_offset(leader))
			continue;
		snprintf(why, why_len,
			 "%.*s-%d: node %d is at %" PRId64 " (%" PRId64
			 "), the leader %d at %" PRId64,
			 STR(topic->name), from->index, from->replicas.ids[i],
			 p ? partition_log_end_offset(p) : -1, p ? partition_high_watermark(p) : -1,
			 from->leader, leader ? partition_log_end_offset(leader) : -1);
		return false;
	}
	if (str_is(topic->name, SIM_TOPIC) && s->power != POWER_ANY &&
	    consumer_position(s, from->index) != partition_log_end_offset(leader)) {
		snprintf(why, why_len, "partition %d: the reader is at %" PRId64 " of %" PRId64,
			 from->index, consumer_position(s, from->index),
			 partition_log_end_offset(leader));
		return false;
	}
	if (str_is(topic->name, SIM_TOPIC) && topic->partition_count != s->partitions) {
		snprintf(why, why_len, "%d partitions of %d", topic->partition_count,
			 s->partitions);
		return false;
	}
	if (str_is(topic->name, SIM_TOPIC) && s->team &&
	    team_delivered_end(s, from->index) != partition_log_end_offset(leader)) {
		snprintf(why, why_len, "partition %d: the group is at %" PRId64 " of %" PRId64,
			 from->index, team_delivered_end(s, from->index),
			 partition_log_end_offset(leader));
		return false;
	}
	return true;
}

struct settling {
	struct sim *sim;
	bool ok, has_topic;
	char *why;
	size_t why_len;
};

static void topic_settled(void *ctx, const struct image_topic *before UNUSED,
			  const struct image_topic *topic)
{
	struct settling *t = ctx;

	if (str_is(topic->name, SIM_TOPIC))
		t->has_topic = true;
	for (int32_t i = 0; t->ok && i < topic->partition_count; i++)
		t->ok = partition_settled(t->sim, topic, &topic->partitions[i], t->why, t->why_len);
}

bool checks_settled(struct sim *s, char *why, size_t why_len)
{
	struct settling t = {.sim = s, .ok = true, .why = why, .why_len = why_len};
	const struct image *image = NULL, *none = image_empty();

	snprintf(why, why_len, "no topic");
	for (unsigned i = 0; i < s->nodes; i++) {
		struct life *l = s->node[i].life;

		if (!l || (s->node[i].is_broker && !l->is_open)) {
			snprintf(why, why_len, "node %u is not up", i + 1);
			return false;
		}
		if (!s->node[i].is_broker)
			continue;
		if (image && image_offset(image) != image_offset(l->shards[0].shard.image)) {
			snprintf(why, why_len, "node %u has older metadata, or newer", i + 1);
			return false;
		}
		image = l->shards[0].shard.image;
	}
	image_diff_topics(none, image, topic_settled, &t);
	image_unref(none);
	t.ok = t.ok && producers_are_idle(s, why, why_len);
	if (t.ok && s->sharers)
		t.ok = sharers_are_settled(s, why, why_len);
	else if (t.ok)
		t.ok = s->power == POWER_ANY || (members_are_settled(s, why, why_len) &&
						 subscribers_are_settled(s, why, why_len) &&
						 transfers_are_settled(s, why, why_len));
	return t.ok && t.has_topic;
}

static bool is_cleaned(const struct partition *p)
{
	return p->is_compacted || str_is(p->topic, KEYS_TOPIC);
}

static void compare_logs(struct sim *s, struct partition *a, struct partition *b)
{
	int64_t offset = MAX(log_start_offset(a->log), log_start_offset(b->log));

	if (is_cleaned(a))
		return; /* each replica in its own time */
	while (offset < log_end_offset(a->log)) {
		struct slice x = SLICE_NULL, y = SLICE_NULL;
		const uint8_t *x_data, *y_data;
		size_t x_len, y_len;
		struct batch p, q;
		struct err err = {0};

		if (log_read_copy(a->log, offset, 64 * 1024, INT64_MAX, NULL, &x, &err) < 0 ||
		    log_read_copy(b->log, offset, 64 * 1024, INT64_MAX, NULL, &y, &err) < 0 ||
		    !x.data || !y.data)
			sim_fail(s, "%.*s-%d cannot be read at %" PRId64 ": %s", STR(a->topic),
				 a->index, offset, err.text);
		x_data = x.data;
		y_data = y.data;
		x_len = x.len;
		y_len = y.len;
		while (batch_next(&p, &x_data, &x_len) > 0 && batch_next(&q, &y_data, &y_len) > 0) {
			if (p.base_offset != q.base_offset || p.crc != q.crc ||
			    p.partition_leader_epoch != q.partition_leader_epoch)
				sim_fail(s, "%.*s-%d: two replicas differ at %" PRId64,
					 STR(a->topic), a->index, p.base_offset);
			offset = batch_next_offset(&p);
		}
		slice_unref(&x);
		slice_unref(&y);
	}
}

static void topic_ends(void *ctx, const struct image_topic *before UNUSED,
		       const struct image_topic *topic)
{
	struct sim *s = ctx;

	for (int32_t i = 0; i < topic->partition_count; i++) {
		const struct image_partition *from = &topic->partitions[i];
		struct partition *leader = replica_of(s->node[from->leader - 1].life, topic->id, i);

		if (str_is(topic->name, SIM_TOPIC) &&
		    log_start_offset(leader->log) > admin_deleted(s, i))
			sim_fail(s,
				 "partition %d starts at %" PRId64
				 ", but records were deleted only "
				 "below %" PRId64,
				 i, log_start_offset(leader->log), admin_deleted(s, i));
		for (unsigned k = 0; k < from->replicas.count; k++) {
			int32_t id = from->replicas.ids[k];
			struct partition *p = replica_of(s->node[id - 1].life, topic->id, i);

			compare_logs(s, leader, p);
			if (str_is(topic->name, KEYS_TOPIC) && s->power != POWER_ANY)
				keys_check(s, id, p);
			if (str_is(topic->name, TRANSFERS_TOPIC))
				auditor_check(s, id, p);
			if (str_is(topic->name, SIM_DEAD_LETTERS))
				sharers_dead_letters(s, p);
		}
	}
}

void checks_end(struct sim *s)
{
	const struct image *none = image_empty(), *image = NULL;

	for (unsigned i = 0; i < s->nodes; i++) {
		if (s->node[i].is_broker)
			image = s->node[i].life->shards[0].shard.image;
	}
	image_diff_topics(none, image, topic_ends, s);
	image_unref(none);
	if (s->power == POWER_ANY)
		return;
	promises_end(s);
	if (s->sharers)
		sharers_end(s);
	else
		transfers_end(s);
	for (int32_t i = 0; i < SIM_PARTITIONS; i++) {
		const struct told_part *p = &s->checks->parts[i];

		for (unsigned k = 0; k < SIM_IDEMPOTENT; k++) {
			if (p->next_number[k] < p->acked_number[k])
				sim_fail(s,
					 "partition %d: record %" PRId64
					 " of producer %u was acknowledged, but is not there",
					 i, p->next_number[k], k);
		}
	}
}
