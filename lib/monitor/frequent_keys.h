/* The most frequent keys of a stream, in fixed memory: the algorithm of Misra and Gries, with an
 * error bound for each key as in lossy counting.
 *
 * A key that is not in the table has occurred at most `error_max` times. When a new key finds the
 * table full, `error_max` grows by one, and the keys that it now covers are evicted. Each such step
 * accounts for `cap` + 1 occurrences, so error_max <= total / (cap + 1), and the cost per
 * occurrence is constant when amortized. With at most `cap` distinct keys, all counts are exact.
 *
 * Keys are identified by a 64-bit hash, so their length does not matter. */
#ifndef KAVKA_MONITOR_FREQUENT_KEYS_H
#define KAVKA_MONITOR_FREQUENT_KEYS_H

#include "base/buf.h"
#include "base/map.h"

#define FREQUENT_KEY_PREFIX_BYTES 256
#define PARTITION_SEVERAL (-1)

struct frequent_key {
	struct map_node node;
	uint64_t hash;
	/* It has occurred between `count` and `count + error` times. The other members describe the
	 * `count` occurrences since it entered the table. */
	int64_t count, error;
	int64_t bytes;
	int32_t partition; /* or PARTITION_SEVERAL */
	size_t len;        /* of the whole key */
	char prefix[FREQUENT_KEY_PREFIX_BYTES];
};

struct frequent_keys {
	struct frequent_key **keys; /* `count` in the table, then the unused ones */
	size_t count, cap;
	int64_t error_max;

	/* private */
	struct frequent_key *storage;
	struct map by_hash;
};

void frequent_keys_init(struct frequent_keys *f, size_t cap);
void frequent_keys_fini(struct frequent_keys *f);
/* Counts one record of `bytes` bytes. The key is not null. */
void frequent_keys_add(struct frequent_keys *f, struct slice key, int32_t partition, size_t bytes);
/* Sorts `keys` by descending count. Returns how many of them are certainly more frequent than any
 * key outside the table. */
size_t frequent_keys_sort(struct frequent_keys *f);

#endif
