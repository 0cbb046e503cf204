/* A copy of each log's last append, if it was small. Followers and tailing consumers ask for it at
 * once, and each of them would read it back with a system call.
 *
 * The logs of a pool share one ring buffer, which is overwritten in order. A copy also expires
 * within milliseconds, so that later readers notice damage to the file.
 * Inside broker/log, on the pool's thread. Both structures start zeroed. */
#ifndef KAVKA_BROKER_LOG_TAIL_CACHE_H
#define KAVKA_BROKER_LOG_TAIL_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TAIL_CACHE_BYTES ((size_t)64 * 1024)
#define TAIL_CACHE_ENTRY_BYTES_MAX ((size_t)8 * 1024)
#define TAIL_CACHE_AGE_US_MAX 10000

struct tail_cache {
	uint8_t *ring;    /* NULL: not needed yet, or memory is short */
	uint64_t end_pos; /* only grows; the index into the ring is its remainder */
};

struct tail_entry {
	uint64_t pos;
	size_t len; /* 0: nothing is cached */
	int64_t expires_us;
};

void tail_cache_fini(struct tail_cache *cache);
/* Copies the bytes, if they are few enough and memory allows. */
struct tail_entry tail_cache_put(struct tail_cache *cache, const uint8_t *data, size_t len,
				 int64_t now_us);
/* Copies the entry's bytes to `out`. False: they are gone. */
bool tail_cache_get(const struct tail_cache *cache, const struct tail_entry *entry, int64_t now_us,
		    uint8_t *out);

#endif
