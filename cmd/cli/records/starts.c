#include "cmd/cli/records/starts.h"

#include "base/mem.h"
#include "range/partition_key.h"

#include <stdlib.h>

struct start {
	struct partition_key key;
	int64_t offset;
};

void starts_fini(struct starts *s)
{
	struct start *start;

	MAP_FOREACH (&s->starts, start, struct start, key.node) {
		partition_key_remove(&s->starts, &start->key);
		free(start);
	}
	map_fini(&s->starts);
	*s = (struct starts){0};
}

bool starts_has(const struct starts *s, struct str topic, int32_t partition)
{
	return partition_key_get(&s->starts, topic, partition) != NULL;
}

void starts_add(struct starts *s, struct str topic, int32_t partition, int64_t offset)
{
	if (starts_has(s, topic, partition))
		return;

	struct start *start = xcalloc(1, sizeof(*start));

	start->offset = offset;
	partition_key_put(&s->starts, &start->key, topic, partition);
}
