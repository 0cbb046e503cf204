#include "range/partition_key.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

/* Holds the key of every legal topic name, which has at most 249 characters. */
#define KEY_STACK_BYTES 256

static size_t key_len(struct str topic)
{
	return topic.len + 1 + sizeof(int32_t);
}

static void key_write(char *bytes, struct str topic, int32_t partition)
{
	if (topic.len > 0)
		memcpy(bytes, topic.data, topic.len);
	bytes[topic.len] = '\0';
	memcpy(bytes + topic.len + 1, &partition, sizeof(partition));
}

struct partition_key *partition_key_get(const struct map *m, struct str topic, int32_t partition)
{
	char small[KEY_STACK_BYTES];
	char *bytes = key_len(topic) <= sizeof(small) ? small : xmalloc(key_len(topic));
	struct map_node *node;

	key_write(bytes, topic, partition);
	node = map_get(m, bytes, key_len(topic));
	if (bytes != small)
		free(bytes);
	return node ? CONTAINER_OF(node, struct partition_key, node) : NULL;
}

void partition_key_put(struct map *m, struct partition_key *key, struct str topic,
		       int32_t partition)
{
	*key = (struct partition_key){.topic = xmalloc(key_len(topic)), .partition = partition};
	key_write(key->topic, topic, partition);
	map_put(m, &key->node, key->topic, key_len(topic));
}

void partition_key_remove(struct map *m, struct partition_key *key)
{
	map_remove(m, &key->node);
	free(key->topic);
}
