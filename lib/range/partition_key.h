/* A topic and a partition as the key of a map (base/map.h). */
#ifndef KAVKA_RANGE_PARTITION_KEY_H
#define KAVKA_RANGE_PARTITION_KEY_H

#include "base/buf.h"
#include "base/map.h"

struct partition_key {
	struct map_node node;
	char *topic; /* owned; the partition's bytes follow its NUL */
	int32_t partition;
};

/* NULL: not in the map. */
struct partition_key *partition_key_get(const struct map *m, struct str topic, int32_t partition);
/* Fills in `key` and adds it; it must not be in the map. */
void partition_key_put(struct map *m, struct partition_key *key, struct str topic,
		       int32_t partition);
/* Removes `key` and frees what it owns. */
void partition_key_remove(struct map *m, struct partition_key *key);

#endif
