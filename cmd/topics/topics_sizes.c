/* How much topics take on disk: DescribeLogDirs of every broker, added up. */
#include "cmd/topics/topics_int.h"

#include "base/mem.h"
#include "base/topic_partition.h"
#include "client/admin/admin_log_dirs.h"
#include "client/metadata_reuse.h"
#include "monitor/snapshot.h"
#include "output/print.h"

#include <stdio.h>
#include <stdlib.h>

/* Beyond this, sending the names to every broker saves little over requesting all replicas. */
#define NAMED_TOPICS_MAX 1000

struct topic_size {
	struct str topic;
	int32_t partition;
	int64_t bytes;
	int32_t replica_count; /* the assigned replicas among those that `bytes` includes */
	struct tiers tiers;
};

struct topic_sizes {
	const struct metadata_index *metadata;
	struct call **calls;      /* one for each broker */
	struct topic_size *items; /* sorted, one for each partition */
	size_t count, cap;
};

ASSERT_TOPIC_PARTITION(struct topic_size);

static void sizes_omit(struct topics *t, int32_t broker, const char *why)
{
	print_error("%s: the sizes on broker %d are incomplete: %s\n", t->run->name, broker, why);
	t->is_partial = true;
}

static void sizes_add(struct topics *t, struct topic_sizes *s, int32_t broker,
		      const struct describe_log_dirs_response *r)
{
	for (int32_t i = 0; i < r->results_count; i++)
		if (r->results[i].error_code != KERR_NONE)
			sizes_omit(t, broker, kafka_error_text(r->results[i].error_code));
	for (struct replica_iter it = {.response = r}; admin_log_dirs_next(&it);) {
		struct topic_size size = {.partition = it.partition, .bytes = it.bytes};
		const struct metadata_response_partition *p =
			metadata_index_partition(&t->metadata, it.topic, it.partition);

		if (!p)
			continue;
		size.topic = str_dup(t->arena, it.topic);
		size.replica_count = !it.is_future &&
				     id_is_among(p->replica_nodes, p->replica_nodes_count, broker);
		tiers_note(&size.tiers, &it, p->leader_id == broker);
		s->items = grow_array(s->items, s->count, &s->cap, sizeof(*s->items));
		s->items[s->count++] = size;
	}
}

/* The replicas of one partition become one item. */
static void sizes_merge(struct topic_sizes *s)
{
	size_t kept = 0;

	if (s->count > 0)
		qsort(s->items, s->count, sizeof(*s->items), topic_partition_order);
	for (size_t i = 0; i < s->count; i++) {
		struct topic_size *last = kept > 0 ? &s->items[kept - 1] : NULL;

		if (!last || topic_partition_order(last, &s->items[i]) != 0) {
			s->items[kept++] = s->items[i];
			continue;
		}
		last->bytes += s->items[i].bytes;
		last->replica_count += s->items[i].replica_count;
		if (s->items[i].tiers.is_tiered && !last->tiers.is_known)
			last->tiers = s->items[i].tiers;
	}
	s->count = kept;
}

static const struct describe_log_dirs_request *sizes_request(struct topics *t,
							     const struct str *names, size_t count)
{
	struct describe_log_dirs_request *request = admin_log_dirs_request_topics(
		t->arena, metadata_index_select(&t->metadata, names, count));

	request->include_damage = request->include_tiers = true;
	return request;
}

struct topic_sizes *topics_sizes_start(struct topics *t, const struct str *names, size_t count)
{
	const struct metadata_response *m = t->metadata.response;
	struct topic_sizes *s = arena_zalloc(t->arena, sizeof(*s));
	struct call call = tiers_call(-1);

	client_reuse_metadata(t->client, metadata_index_select(&t->metadata, NULL, 0));
	if (count <= NAMED_TOPICS_MAX)
		call.request = sizes_request(t, names, count);
	s->metadata = &t->metadata;
	s->calls = arena_array(t->arena, (size_t)m->brokers_count + 1, sizeof(struct call *));
	for (int32_t i = 0; i < m->brokers_count; i++) {
		call.target = TO_NODE(m->brokers[i].node_id);
		s->calls[i] = admin_batch_add(&t->batch, call);
	}
	return s;
}

int topics_sizes_read(struct topics *t, struct topic_sizes *s, struct err *err)
{
	int32_t call_count = t->metadata.response->brokers_count, answered = 0;
	struct topic_size *grown;
	int rc = 0;

	for (int32_t i = 0; i < call_count; i++) {
		rc = admin_log_dirs_await(&t->batch, s->calls[i], err);
		if (rc == E_INTERRUPTED)
			return rc;
		answered += rc == 0;
	}
	for (int32_t i = 0; i < call_count; i++) {
		int32_t broker = s->calls[i]->target.node_id;
		struct err why = {0};

		if (admin_log_dirs_await(&t->batch, s->calls[i], &why) == 0)
			sizes_add(t, s, broker, s->calls[i]->response);
		else if (answered > 0)
			sizes_omit(t, broker, err_message(&why));
		call_fini(s->calls[i]);
	}
	sizes_merge(s);
	grown = s->items;
	s->items = arena_memdup(t->arena, grown, s->count * sizeof(*grown));
	free(grown);
	return answered > 0 ? 0 : rc;
}

static const struct topic_size *sizes_find(const struct topic_sizes *s, struct str topic,
					   int32_t partition)
{
	const struct topic_size key = {.topic = topic, .partition = partition};

	return s->count > 0 ? bsearch(&key, s->items, s->count, sizeof(key), topic_partition_order)
			    : NULL;
}

struct tiers topics_tiers_of(const struct topic_sizes *s, struct str topic, int32_t partition)
{
	const struct topic_size *found = sizes_find(s, topic, partition);

	return found ? found->tiers : (struct tiers){0};
}

int64_t topics_partition_bytes(const struct topic_sizes *s, struct str topic, int32_t partition)
{
	const struct topic_size *found = sizes_find(s, topic, partition);
	const struct metadata_response_partition *state =
		metadata_index_partition(s->metadata, topic, partition);

	return found && found->replica_count >= state->replica_nodes_count ? found->bytes : -1;
}

int64_t topics_topic_bytes(const struct topic_sizes *s, const struct metadata_response_topic *topic)
{
	int64_t sum = 0;

	for (int32_t i = 0; i < topic->partitions_count; i++) {
		int64_t bytes = topics_partition_bytes(s, topic->name,
						       topic->partitions[i].partition_index);

		if (bytes < 0)
			return -1;
		sum += bytes;
	}
	return topic->partitions_count > 0 ? sum : -1;
}
