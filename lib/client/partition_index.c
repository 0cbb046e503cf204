#include "base/topic_partition.h"
#include "client/metadata_reuse.h"
#include "client/partition_index.h"

#include <stdlib.h>

struct partition_entry {
	struct str topic;
	int32_t partition;
	const void *item;
};

ASSERT_TOPIC_PARTITION(struct partition_entry);

void partition_index_add(struct partition_index *x, struct str topic, int32_t partition,
			 const void *item)
{
	if (x->count == x->cap) {
		struct partition_entry *grown;

		x->cap = MAX(x->cap * 2, (size_t)8);
		grown = arena_array(x->arena, x->cap, sizeof(*grown));
		if (x->count > 0)
			memcpy(grown, x->entries, x->count * sizeof(*grown));
		x->entries = grown;
	}
	x->entries[x->count++] = (struct partition_entry){topic, partition, item};
}

void partition_index_sort(struct partition_index *x)
{
	if (x->count > 1)
		qsort(x->entries, x->count, sizeof(*x->entries), topic_partition_order);
}

const void *partition_index_find(const struct partition_index *x, struct str topic,
				 int32_t partition)
{
	const struct partition_entry key = {topic, partition, NULL}, *found;

	if (x->count == 0)
		return NULL;
	found = bsearch(&key, x->entries, x->count, sizeof(key), topic_partition_order);
	return found ? found->item : NULL;
}

struct metadata_index metadata_index_of(struct arena *a, const struct metadata_response *response)
{
	struct metadata_index x = {
		.response = response,
		.topics.arena = a,
		.partitions.arena = a,
		.names = arena_array(a, (size_t)response->topics_count + 1, sizeof(struct str)),
	};

	for (int32_t i = 0; i < response->topics_count; i++) {
		const struct metadata_response_topic *t = &response->topics[i];

		x.names[i] = t->name;
		partition_index_add(&x.topics, t->name, 0, t);
		for (int32_t n = 0; n < t->partitions_count; n++)
			partition_index_add(&x.partitions, t->name,
					    t->partitions[n].partition_index, &t->partitions[n]);
	}
	partition_index_sort(&x.topics);
	partition_index_sort(&x.partitions);
	return x;
}

const struct metadata_response_topic *metadata_index_topic(const struct metadata_index *x,
							   struct str topic)
{
	return partition_index_find(&x->topics, topic, 0);
}

const struct metadata_response_partition *
metadata_index_partition(const struct metadata_index *x, struct str topic, int32_t partition)
{
	return partition_index_find(&x->partitions, topic, partition);
}

struct metadata_response *metadata_index_select(const struct metadata_index *x,
						const struct str *names, size_t count)
{
	struct arena *a = x->topics.arena;
	struct metadata_response *selected = arena_memdup(a, x->response, sizeof(*selected));

	selected->topics = arena_array(a, count + 1, sizeof(*selected->topics));
	selected->topics_count = 0;
	for (size_t i = 0; i < count; i++) {
		const struct metadata_response_topic *t = metadata_index_topic(x, names[i]);

		if (t)
			selected->topics[selected->topics_count++] = *t;
	}
	return selected;
}
