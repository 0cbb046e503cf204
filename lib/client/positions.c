#include "base/topic_partition.h"
#include "client/positions.h"

#include <stdlib.h>

int32_t positions_by_topic(struct arena *arena, const struct position *positions, size_t count,
			   struct topic_positions **out)
{
	struct topic_positions *topics = arena_array(arena, count, sizeof(*topics));
	struct position *copies = arena_array(arena, count, sizeof(*copies));
	int32_t *partitions = arena_array(arena, count, sizeof(*partitions));
	struct map_node *nodes = arena_array(arena, count, sizeof(*nodes)); /* of `topics` */
	size_t *topic_of = arena_array(arena, count, sizeof(*topic_of));
	int32_t topic_count = 0;
	struct map names;

	map_init(&names);
	for (size_t i = 0; i < count; i++) {
		struct str name = positions[i].topic;
		struct map_node *node = map_get(&names, name.data, name.len);

		if (!node) {
			topics[topic_count].topic = name;
			node = &nodes[topic_count++];
			map_put(&names, node, name.data, name.len);
		}
		topic_of[i] = (size_t)(node - nodes);
		topics[topic_of[i]].count++;
	}
	map_fini(&names);
	for (int32_t i = 0; i < topic_count; i++) {
		topics[i].positions = copies;
		topics[i].partitions = partitions;
		copies += topics[i].count;
		partitions += topics[i].count;
		topics[i].count = 0;
	}
	for (size_t i = 0; i < count; i++) {
		struct topic_positions *t = &topics[topic_of[i]];

		t->positions[t->count] = positions[i];
		t->partitions[t->count++] = positions[i].partition;
	}
	*out = topics;
	return topic_count;
}

ASSERT_TOPIC_PARTITION(struct position);

struct position_index positions_index(struct arena *arena, struct position *positions, size_t count)
{
	struct position **sorted = arena_array(arena, count, sizeof(struct position *));

	for (size_t i = 0; i < count; i++)
		sorted[i] = &positions[i];
	qsort(sorted, count, sizeof(struct position *), topic_partition_pointer_order);
	return (struct position_index){sorted, count};
}

size_t positions_find(const struct position_index *index, struct str topic, int32_t partition,
		      struct position ***out)
{
	const struct topic_partition key = {topic, partition};
	size_t low = 0, high = index->count;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (topic_partition_order(index->sorted[middle], &key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	while (high < index->count && topic_partition_order(index->sorted[high], &key) == 0)
		high++;
	*out = &index->sorted[low];
	return high - low;
}
