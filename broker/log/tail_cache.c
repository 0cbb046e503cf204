#include "log/tail_cache.h"

#include "base/budget.h"
#include "base/mem.h"

#include <string.h>

void tail_cache_fini(struct tail_cache *cache)
{
	if (cache->ring)
		budget_release(BUDGET_CACHES, TAIL_CACHE_BYTES);
	free(cache->ring);
}

struct tail_entry tail_cache_put(struct tail_cache *cache, const uint8_t *data, size_t len,
				 int64_t now_us)
{
	if (len > TAIL_CACHE_ENTRY_BYTES_MAX)
		return (struct tail_entry){0};
	if (!cache->ring) {
		if (!budget_try_cache(TAIL_CACHE_BYTES))
			return (struct tail_entry){0};
		cache->ring = xmalloc(TAIL_CACHE_BYTES);
	}
	uint64_t pos = cache->end_pos;
	size_t room = TAIL_CACHE_BYTES - pos % TAIL_CACHE_BYTES;

	if (len > room) /* an entry does not wrap around */
		pos += room;
	memcpy(cache->ring + pos % TAIL_CACHE_BYTES, data, len);
	cache->end_pos = pos + len;
	return (struct tail_entry){pos, len, now_us + TAIL_CACHE_AGE_US_MAX};
}

bool tail_cache_get(const struct tail_cache *cache, const struct tail_entry *entry, int64_t now_us,
		    uint8_t *out)
{
	if (entry->len == 0 || now_us > entry->expires_us ||
	    cache->end_pos - entry->pos > TAIL_CACHE_BYTES)
		return false;
	memcpy(out, cache->ring + entry->pos % TAIL_CACHE_BYTES, entry->len);
	return true;
}
