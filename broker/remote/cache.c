/* What a shard has in memory of remote segments: blocks of their records, and their indexes.
 *
 * A block that a reader is about to use is pinned, until the reader has passed it or has not come
 * for a while. The others are evicted when memory is short. If all are pinned, readahead stops
 * first, and then further readers wait: evicting each other's blocks would only multiply the
 * downloads. The memory is charged to BUDGET_CACHES. */
#include "remote/remote_int.h"

#include "base/budget.h"
#include "base/mem.h"

/* Of one shard, however large the budget is. */
#define CACHE_BYTES_MAX ((size_t)64 << 20)
/* What readahead leaves to the blocks that readers wait for. */
#define DEMAND_BYTES ((size_t)(2 * BLOCK_BYTES))
/* What unpinned blocks leave to other shards, which cannot evict them. */
#define SPARE_BYTES ((size_t)(4 * BLOCK_BYTES))
/* Of a segment to its time index, by default. An estimate until the index is loaded. */
#define INDEX_RATIO (4096 / 12)
#define PIN_MS 2000
#define IDLE_MS 30000
#define FAILURE_MS 1000

struct block_key {
	struct uuid segment_id;
	int32_t number; /* of the block, or -1 - enum tiered_index */
};

struct block {
	struct map_node node;
	struct list_node link;
	struct block_key key;
	struct remote_partition *rp;
	size_t charged_bytes;
	int64_t pinned_until_ms, expires_ms;
	bool is_loading;
	bool is_rejected; /* its intact batches are served until it expires */

	/* The store's thread has these while it loads. */
	struct env_work work;
	struct remote_segment *segment; /* a copy, for that time */
	struct buf *data;               /* NULL if it has failed */
	struct err err;
};

/* ---- Buffers --------------------------------------------------------------------------------- */

static void copy_free(struct buf *copy)
{
	budget_release(BUDGET_COPIES, copy->size);
	free(copy);
}

static void copy_charge(struct buf *copy)
{
	budget_charge(BUDGET_COPIES, copy->size);
	copy->release = copy_free;
}

/* Ends the cache's reference. NULL is fine. */
static void buffer_drop(struct buf *buffer)
{
	if (buffer && atomic_load(&buffer->ref_count) > 1)
		copy_charge(buffer); /* a response still has it */
	buf_unref(buffer);
}

/* Takes a reference. NULL is fine. */
static void buffer_recycle(struct cache *cache, struct buf *buffer)
{
	size_t i = 0;

	while (i < RECYCLED_COUNT && cache->recycled[i])
		i++;
	if (i < RECYCLED_COUNT && buffer && buffer->size == (size_t)BLOCK_BYTES &&
	    budget_try_cache(buffer->size))
		cache->recycled[i] = buffer;
	else
		buffer_drop(buffer);
}

static struct buf *recycled_remove(struct cache *cache, size_t index)
{
	struct buf *buffer = cache->recycled[index];

	if (buffer)
		budget_release(BUDGET_CACHES, buffer->size);
	cache->recycled[index] = NULL;
	return buffer;
}

/* Gives one of BLOCK_BYTES, or NULL. */
static struct buf *buffer_reuse(struct cache *cache)
{
	for (size_t i = 0; i < RECYCLED_COUNT; i++) {
		if (cache->recycled[i] && atomic_load(&cache->recycled[i]->ref_count) == 1) {
			cache->has_reused = true;
			return recycled_remove(cache, i);
		}
	}
	return NULL;
}

static void recycled_clear(struct cache *cache)
{
	for (size_t i = 0; i < RECYCLED_COUNT; i++)
		buffer_drop(recycled_remove(cache, i));
}

/* ---- Blocks ---------------------------------------------------------------------------------- */

static size_t block_len(const struct remote_segment *segment, int32_t number)
{
	return number < 0 ? 0
			  : (size_t)MIN(BLOCK_BYTES, segment->size_bytes - number * BLOCK_BYTES);
}

static void block_charge(struct block *b, size_t bytes)
{
	struct cache *cache = &b->rp->remote->cache;

	budget_charge(BUDGET_CACHES, bytes);
	budget_release(BUDGET_CACHES, b->charged_bytes);
	cache->bytes += bytes - b->charged_bytes;
	b->charged_bytes = bytes;
}

static void block_free(struct block *b)
{
	struct cache *cache = &b->rp->remote->cache;

	assert(!b->is_loading);
	block_charge(b, 0);
	buffer_recycle(cache, b->data);
	map_remove(&cache->blocks, &b->node);
	list_remove(&b->link);
	b->rp->block_count--;
	free(b);
}

static struct block *block_find(const struct remote_partition *rp,
				const struct remote_segment *segment, int32_t number)
{
	const struct block_key key = {segment->id, number};
	struct map_node *node = map_get(&rp->remote->cache.blocks, &key, sizeof(key));

	return node ? CONTAINER_OF(node, struct block, node) : NULL;
}

static bool block_is_ready(const struct block *b)
{
	return b && !b->is_loading && b->data;
}

static void block_pin(struct block *b)
{
	struct remote *remote = b->rp->remote;
	int64_t now_ms = remote_now_ms(remote);

	if (!block_is_ready(b) || b->is_rejected)
		return;
	b->pinned_until_ms = now_ms + PIN_MS;
	b->expires_ms = now_ms + IDLE_MS;
	list_remove(&b->link);
	list_push_back(&remote->cache.lru, &b->link);
}

/* It keeps its error for a while, so that a failing store is not asked in a loop. */
static void block_fail(struct block *b)
{
	buf_unref(b->data);
	b->data = NULL;
	block_charge(b, sizeof(*b));
	b->pinned_until_ms = b->expires_ms = remote_now_ms(b->rp->remote) + FAILURE_MS;
	remote_count(b->rp, REMOTE_FETCH_ERRORS, 1);
}

/* ---- Room ------------------------------------------------------------------------------------ */

/* Evicts unpinned blocks until that much more fits. */
static bool cache_make_room(struct remote *remote, size_t bytes)
{
	struct cache *cache = &remote->cache;
	int64_t now_ms = remote_now_ms(remote);
	struct list_node *node = cache->lru.next;

	while (cache->bytes + bytes > CACHE_BYTES_MAX || budget_room(BUDGET_CACHES) < bytes) {
		struct block *b;

		if (node == &cache->lru)
			return false;
		b = LIST_ENTRY(node, struct block, link);
		node = node->next;
		if (!b->is_loading && b->pinned_until_ms <= now_ms)
			block_free(b);
	}
	return true;
}

/* For what a reader waits for. Whatever the budget, a shard must have one block at least. */
static bool cache_admits(struct remote *remote, size_t bytes)
{
	return cache_make_room(remote, bytes) || remote->cache.bytes < (size_t)BLOCK_BYTES;
}

void cache_tick(struct remote *remote)
{
	int64_t now_ms = remote_now_ms(remote);
	struct block *b;

	LIST_FOREACH (&remote->cache.lru, b, struct block, link)
		if (!b->is_loading && b->expires_ms <= now_ms)
			block_free(b);
	(void)cache_make_room(remote, SPARE_BYTES);
	if (!remote->cache.has_reused)
		recycled_clear(&remote->cache);
	remote->cache.has_reused = false;
}

/* ---- Loading --------------------------------------------------------------------------------- */

static void load_run(struct env_work *work)
{
	struct block *b = CONTAINER_OF(work, struct block, work);
	struct remote_store *store = b->rp->remote->store;
	struct tiered_segment name = remote_segment_name(b->rp, b->segment);
	int32_t number = b->key.number;

	if (number < 0) {
		work->rc = store->read_index(store, &name, (enum tiered_index)(-1 - number),
					     &b->data, &b->err);
		return;
	}
	if (!b->data)
		b->data = buf_new(block_len(b->segment, number));
	work->rc = store->read_log(store, &name, number * BLOCK_BYTES, b->data->data, b->data->size,
				   &b->err);
}

static void load_done(struct env_work *work)
{
	struct block *b = CONTAINER_OF(work, struct block, work);
	struct remote_partition *rp = b->rp;
	struct partition *p;

	b->is_loading = false;
	remote_segment_free(b->segment);
	b->segment = NULL;
	if (rp->remote->is_stopped)
		return;
	if (work->rc < 0) {
		b->err.code = work->rc;
		block_fail(b);
	} else {
		remote_count(rp, REMOTE_FETCH_BYTES, (int64_t)b->data->size);
		block_charge(b, sizeof(*b) + b->data->size);
		block_pin(b);
	}
	p = remote_replica(rp);
	restore_step(rp, p);
	if (p && rp->is_awaited) {
		rp->is_awaited = false;
		partition_notify(p);
	}
}

/* NULL: the fetch quota is used up. */
static struct block *block_load(struct remote_partition *rp, const struct remote_segment *segment,
				int32_t number)
{
	struct remote *remote = rp->remote;
	struct shard *shard = remote->shard;
	struct throttle *throttle = &replica_set_throttles(shard->replicas)->remote_fetch;
	size_t len = block_len(segment, number);
	struct block *b;

	if (remote->is_stopped || (len > 0 && throttle_wait_us(throttle, env_mono_us(shard->env))))
		return NULL;
	throttle_pay(
		throttle, (int64_t)len,
		config_i64(shard->config, CONFIG_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND),
		env_mono_us(shard->env));
	b = xcalloc(1, sizeof(*b));
	b->key = (struct block_key){segment->id, number};
	b->rp = rp;
	b->is_loading = true;
	b->segment = remote_segment_copy(segment);
	if (len == (size_t)BLOCK_BYTES)
		b->data = buffer_reuse(&remote->cache);
	b->work = (struct env_work){.run = load_run, .done = load_done};
	map_put(&remote->cache.blocks, &b->node, &b->key, sizeof(b->key));
	list_push_back(&remote->cache.lru, &b->link);
	rp->block_count++;
	block_charge(b, sizeof(*b) + len);
	remote_count(rp, REMOTE_FETCH_REQUESTS, 1);
	remote->store->submit(remote->store, shard, REMOTE_POOL_READ, &b->work);
	return b;
}

/* `b` NULL: it could not be loaded yet. */
static int block_status(struct block *b, struct err *err)
{
	if (!b || b->is_loading)
		return E_AGAIN;
	if (!b->data)
		return err_set(err, b->err.code, "%s", err_message(&b->err));
	block_pin(b);
	return 0;
}

/* ---- Using ----------------------------------------------------------------------------------- */

int cache_index(struct remote_partition *rp, const struct remote_segment *segment,
		enum tiered_index index, struct slice *out, struct err *err)
{
	int32_t number = -1 - (int32_t)index;
	/* These two are large, and a reader uses them once, before it has any block. */
	bool is_for_seeking = index == TIERED_OFFSET_INDEX || index == TIERED_TIME_INDEX;
	struct block *b = block_find(rp, segment, number);
	int rc;

	/* The reader of another one may hold blocks that only it can release. */
	if (!b && (cache_admits(rp->remote, (size_t)BLOCK_BYTES) || !is_for_seeking)) {
		b = block_load(rp, segment, number);
		if (b && is_for_seeking)
			block_charge(b, sizeof(*b) + (size_t)segment->size_bytes / INDEX_RATIO);
	}
	rc = block_status(b, err);
	if (!b || rc < 0)
		return rc;
	if (is_for_seeking)
		b->pinned_until_ms = 0;
	*out = (struct slice){b->data, b->data->data, b->data->size};
	return 0;
}

int cache_require(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		  int64_t len, struct err *err)
{
	int32_t first = (int32_t)(pos / BLOCK_BYTES);
	int result = 0;

	assert(len > 0 && pos + len <= segment->size_bytes);
	for (int32_t number = first; number * BLOCK_BYTES < pos + len; number++) {
		struct block *b = block_find(rp, segment, number);
		int rc;

		/* A batch needs all its blocks at once. */
		if (!b && (cache_admits(rp->remote, block_len(segment, number)) || number > first))
			b = block_load(rp, segment, number);
		rc = block_status(b, err);
		if (!b || (rc < 0 && rc != E_AGAIN))
			return rc;
		result = MIN(result, rc);
	}
	return result;
}

size_t cache_copy(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		  size_t len, uint8_t *out)
{
	size_t copied = 0;

	len = MIN(len, (size_t)(segment->size_bytes - pos));
	while (copied < len) {
		int64_t at = pos + (int64_t)copied;
		const struct block *b = block_find(rp, segment, (int32_t)(at / BLOCK_BYTES));
		size_t skipped = (size_t)(at % BLOCK_BYTES), part;

		if (!block_is_ready(b))
			break;
		part = MIN(len - copied, b->data->size - skipped);
		if (out)
			memcpy(out + copied, b->data->data + skipped, part);
		copied += part;
	}
	return copied;
}

struct slice cache_slice(struct remote_partition *rp, const struct remote_segment *segment,
			 int64_t pos, size_t len)
{
	const struct block *b = block_find(rp, segment, (int32_t)(pos / BLOCK_BYTES));
	struct cache *cache = &rp->remote->cache;
	size_t skipped = (size_t)(pos % BLOCK_BYTES);
	struct buf *copy = NULL;

	assert(block_is_ready(b));
	len = cache_copy(rp, segment, pos, len, NULL);
	/* A small slice would keep too much alive. */
	if (skipped + len <= b->data->size && len >= b->data->size / 4)
		return slice_of(buf_ref(b->data), skipped, len);
	if (len >= (size_t)BLOCK_BYTES / 4 && len <= (size_t)BLOCK_BYTES)
		copy = buffer_reuse(cache);
	if (!copy)
		copy = buf_new(len);
	buffer_recycle(cache, buf_ref(copy));
	return slice_of(copy, 0, cache_copy(rp, segment, pos, len, copy->data));
}

bool cache_prefetch(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos)
{
	int32_t number = (int32_t)(pos / BLOCK_BYTES);
	struct block *b = block_find(rp, segment, number);

	if (b) {
		block_pin(b);
		return true;
	}
	return cache_make_room(rp->remote, block_len(segment, number) + DEMAND_BYTES) &&
	       block_load(rp, segment, number);
}

void cache_release(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		   int64_t next_pos)
{
	for (int32_t number = (int32_t)(pos / BLOCK_BYTES); number * BLOCK_BYTES < next_pos;
	     number++) {
		struct block *b = block_find(rp, segment, number);

		if (block_is_ready(b) && number * BLOCK_BYTES + (int64_t)b->data->size <= next_pos)
			b->pinned_until_ms = 0;
	}
}

void cache_reject(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		  int64_t len)
{
	for (int32_t number = (int32_t)(pos / BLOCK_BYTES); number * BLOCK_BYTES < pos + len;
	     number++) {
		struct block *b = block_find(rp, segment, number);

		if (block_is_ready(b) && !b->is_rejected) {
			b->is_rejected = true;
			b->expires_ms = remote_now_ms(rp->remote) + FAILURE_MS;
			remote_count(rp, REMOTE_FETCH_ERRORS, 1);
		}
	}
}

void cache_init(struct cache *cache)
{
	map_init(&cache->blocks);
	list_init(&cache->lru);
}

void cache_fini(struct cache *cache)
{
	struct block *b;

	LIST_FOREACH (&cache->lru, b, struct block, link)
		block_free(b);
	recycled_clear(cache);
	map_fini(&cache->blocks);
}
