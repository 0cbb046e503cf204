#include "cluster/state.h"

#include "client/consumer/consumer.h"

#include <stdlib.h>

static const char *const key_names[TOPIC_KEY_COUNT] = {
	[TOPIC_MIN_ISR] = "min.insync.replicas",
	[TOPIC_CLEANUP_POLICY] = "cleanup.policy",
	[TOPIC_RETENTION_MS] = "retention.ms",
	[TOPIC_RETENTION_BYTES] = "retention.bytes",
	[TOPIC_LEADER_THROTTLE] = "leader.replication.throttled.replicas",
	[TOPIC_FOLLOWER_THROTTLE] = "follower.replication.throttled.replicas",
};

size_t names_sort_unique(struct str *names, size_t count)
{
	size_t kept = 0;

	if (count > 1)
		qsort(names, count, sizeof(*names), str_order);
	for (size_t i = 0; i < count; i++)
		if (kept == 0 || !str_eq(names[kept - 1], names[i]))
			names[kept++] = names[i];
	return kept;
}

static int partition_order(const void *left, const void *right)
{
	const struct cluster_partition *a = left, *b = right;

	return (a->index > b->index) - (a->index < b->index);
}

static struct cluster_topic topic_of(struct arena *arena,
				     const struct metadata_response_topic *from)
{
	struct cluster_topic t = {.name = from->name, .partition_count = from->partitions_count};

	t.partitions = arena_array(arena, (size_t)t.partition_count, sizeof(*t.partitions));
	for (int32_t i = 0; i < t.partition_count; i++)
		t.partitions[i] = (struct cluster_partition){
			.index = from->partitions[i].partition_index,
			.state = partition_state_of(t.name, &from->partitions[i], NULL),
			.offline = {from->partitions[i].offline_replicas,
				    from->partitions[i].offline_replicas_count},
			.bytes = -1,
			.start_offset = -1,
			.end_offset = -1,
		};
	qsort(t.partitions, (size_t)t.partition_count, sizeof(*t.partitions), partition_order);
	return t;
}

struct cluster_state cluster_state_of(struct arena *arena, const struct metadata_response *metadata)
{
	struct cluster_state s = {.arena = arena, .metadata = metadata};

	s.brokers = arena_array(arena, (size_t)metadata->brokers_count + 1, sizeof(*s.brokers));
	for (int32_t i = 0; i < metadata->brokers_count; i++)
		s.brokers[s.broker_count++] = (struct cluster_broker){
			.id = metadata->brokers[i].node_id,
			.rack = metadata->brokers[i].rack,
			.is_live = true,
			.total_bytes = -1,
			.usable_bytes = -1,
		};
	s.topics = arena_array(arena, (size_t)metadata->topics_count + 1, sizeof(*s.topics));
	for (int32_t i = 0; i < metadata->topics_count; i++)
		if (metadata->topics[i].partitions_count > 0)
			s.topics[s.topic_count++] = topic_of(arena, &metadata->topics[i]);
	qsort(s.topics, (size_t)s.topic_count, sizeof(*s.topics), str_order);
	return s;
}

struct cluster_state cluster_state_copy(const struct cluster_state *s)
{
	struct cluster_state copy = *s;

	copy.topics = arena_memdup(s->arena, s->topics,
				   ((size_t)s->topic_count + 1) * sizeof(*s->topics));
	for (struct cluster_topic *t = copy.topics; t < copy.topics + copy.topic_count; t++)
		t->partitions = arena_memdup(s->arena, t->partitions,
					     (size_t)t->partition_count * sizeof(*t->partitions));
	return copy;
}

/* ---- Lookups --------------------------------------------------------------------------------- */

struct cluster_broker *cluster_state_broker(const struct cluster_state *s, int32_t id)
{
	for (int32_t i = 0; i < s->broker_count; i++)
		if (s->brokers[i].id == id)
			return &s->brokers[i];
	return NULL;
}

struct cluster_topic *cluster_state_topic(const struct cluster_state *s, struct str name)
{
	return bsearch(&name, s->topics, (size_t)s->topic_count, sizeof(*s->topics), str_order);
}

struct cluster_partition *cluster_topic_partition(const struct cluster_topic *t, int32_t index)
{
	const struct cluster_partition key = {.index = index};

	return bsearch(&key, t->partitions, (size_t)t->partition_count, sizeof(key),
		       partition_order);
}

size_t cluster_state_partition_count(const struct cluster_state *s)
{
	size_t count = 0;

	for (int32_t i = 0; i < s->topic_count; i++)
		count += (size_t)s->topics[i].partition_count;
	return count;
}

size_t cluster_topic_positions(const struct cluster_topic *t, int64_t timestamp,
			       struct position *out)
{
	size_t count = 0;

	for (int32_t i = 0; i < t->partition_count; i++)
		if (!partition_state_is_offline(&t->partitions[i].state))
			out[count++] = (struct position){t->name, t->partitions[i].index, timestamp,
							 .leader_epoch = -1};
	return count;
}

int32_t cluster_state_live_count(const struct cluster_state *s, struct ids brokers)
{
	int32_t count = 0;

	for (int32_t i = 0; i < s->broker_count; i++)
		count += s->brokers[i].is_live && ids_have(brokers, s->brokers[i].id);
	return count;
}

int32_t cluster_state_rack_count(const struct cluster_state *s, struct ids brokers)
{
	int32_t count = 0;

	for (int32_t i = 0; i < brokers.count; i++) {
		const struct cluster_broker *broker = cluster_state_broker(s, brokers.items[i]);
		int32_t first = 0;

		if (!broker || str_is_null(broker->rack))
			return 0;
		while (!str_eq(cluster_state_broker(s, brokers.items[first])->rack, broker->rack))
			first++;
		count += first == i;
	}
	return count;
}

/* ---- Configs --------------------------------------------------------------------------------- */

enum topic_key topic_key_of(struct str name)
{
	enum topic_key key = 0;

	while (key < TOPIC_KEY_COUNT && !str_is(name, key_names[key]))
		key++;
	return key;
}

const char *topic_key_name(enum topic_key key)
{
	return key_names[key];
}

int64_t cluster_topic_number(const struct cluster_topic *t, enum topic_key key)
{
	const char *value = t->configs[key].value;
	char *end;

	if (!value)
		return -1;

	int64_t number = strtoll(value, &end, 10);

	return end == value || *end ? -1 : number;
}

void cluster_topic_set(struct cluster_topic *t, enum topic_key key, struct topic_setting setting)
{
	t->configs[key] = setting;
	if (key != TOPIC_MIN_ISR)
		return;

	int64_t min_isr = MAX(cluster_topic_number(t, key), (int64_t)0);

	for (int32_t i = 0; i < t->partition_count; i++)
		t->partitions[i].state.min_isr = min_isr;
}
