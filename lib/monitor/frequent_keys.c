#include "monitor/frequent_keys.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

void frequent_keys_init(struct frequent_keys *f, size_t cap)
{
	*f = (struct frequent_keys){.keys = xcalloc(cap, sizeof(struct frequent_key *)),
				    .cap = cap,
				    .storage = xcalloc(cap, sizeof(struct frequent_key))};
	map_init(&f->by_hash);
	for (size_t i = 0; i < cap; i++)
		f->keys[i] = &f->storage[i];
}

void frequent_keys_fini(struct frequent_keys *f)
{
	map_fini(&f->by_hash);
	free(f->storage);
	free(f->keys);
}

static void frequent_keys_evict(struct frequent_keys *f)
{
	f->error_max++;
	for (size_t i = f->count; i-- > 0;) {
		struct frequent_key *key = f->keys[i];

		if (key->count + key->error > f->error_max)
			continue;
		map_remove(&f->by_hash, &key->node);
		f->keys[i] = f->keys[--f->count];
		f->keys[f->count] = key;
	}
}

void frequent_keys_add(struct frequent_keys *f, struct slice key, int32_t partition, size_t bytes)
{
	uint64_t hash = hash_bytes(key.data, key.len);
	struct map_node *node = map_get(&f->by_hash, &hash, sizeof(hash));
	struct frequent_key *entry;

	if (node) {
		entry = CONTAINER_OF(node, struct frequent_key, node);
	} else if (f->count < f->cap) {
		entry = f->keys[f->count++];
		*entry = (struct frequent_key){.hash = hash,
					       .error = f->error_max,
					       .partition = partition,
					       .len = key.len};
		memcpy(entry->prefix, key.data, MIN(key.len, sizeof(entry->prefix)));
		map_put(&f->by_hash, &entry->node, &entry->hash, sizeof(entry->hash));
	} else {
		frequent_keys_evict(f);
		return;
	}
	entry->count++;
	entry->bytes += (int64_t)bytes;
	if (entry->partition != partition)
		entry->partition = PARTITION_SEVERAL;
}

static int frequent_key_order(const void *a, const void *b)
{
	const struct frequent_key *x = *(struct frequent_key *const *)a;
	const struct frequent_key *y = *(struct frequent_key *const *)b;

	if (x->count != y->count)
		return x->count > y->count ? -1 : 1;
	return memcmp(x->prefix, y->prefix, sizeof(x->prefix));
}

size_t frequent_keys_sort(struct frequent_keys *f)
{
	size_t count = 0;

	qsort(f->keys, f->count, sizeof(struct frequent_key *), frequent_key_order);
	while (count < f->count && f->keys[count]->count > f->error_max)
		count++;
	return count;
}
