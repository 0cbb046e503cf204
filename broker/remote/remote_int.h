/* Inside broker/remote. */
#ifndef KAVKA_BROKER_REMOTE_REMOTE_INT_H
#define KAVKA_BROKER_REMOTE_REMOTE_INT_H

#include "coordinator/node_queue.h"
#include "log/tier.h"
#include "metadata/image.h"
#include "metrics/metrics.h"
#include "remote/catalog.h"
#include "remote/remote.h"
#include "remote/store.h"

#define SAY_PLACE "broker/remote"

/* Remote segments are read and cached in blocks between these sizes, unless a batch is larger.
 * Larger blocks would gain little throughput for the memory that they need. */
#define BLOCK_BYTES_MIN ((int64_t)128 << 10)
#define BLOCK_BYTES ((int64_t)2 << 20)
#define CURSOR_COUNT 8
#define RECYCLED_COUNT 8
#define NO_UPLOADER INT32_MAX

struct cache {
	struct map indexes;
	struct list_node queue; /* the blocks that wait for their download, in turn */
	struct list_node lru;   /* the others, least recently used first */
	size_t bytes;
	/* Buffers of the common sizes, or NULL: new pages cost more than their download. One is
	 * free once no response refers to it. */
	struct buf *recycled[RECYCLED_COUNT];
	unsigned replaced_count;
	bool has_reused; /* since the last tick */
};

struct metadata_topic {
	struct uuid id;      /* zero: there is none yet */
	struct feed **feeds; /* one for each of its partitions */
	int32_t feed_count;
	int32_t min_uploader_id; /* of the kavka brokers that have finished a copy */
	bool has_lost_records;   /* the next tick starts over */
	struct node_queues fetches, lookups, produces;
	struct list_node writes;
	struct compressor *compressor;
};

struct backoff {
	int64_t until_ms, delay_ms;
};

/* What identifies the cluster's store; see marker.c. */
struct markers {
	struct uuid topic_id; /* of __remote_log_metadata */
	int32_t reference_id; /* of a broker, or NO_UPLOADER */
};

struct store_check {
	struct markers passed;
	struct backoff backoff;
	bool is_running;

	/* The store's thread has these while it works. */
	struct env_work work;
	struct markers pending;
	struct err err;
};

struct remote {
	struct shard *shard;
	struct remote_store *store;
	bool is_stopped;
	struct timer timer;
	struct map by_key;
	struct list_node partitions;
	struct metadata_topic topic;
	struct store_check check;
	struct cache cache;
};

/* What a reader has read last, and where it is likely to continue. */
struct cursor {
	struct uuid segment_id;
	int64_t offset, pos;
	int64_t next_offset, next_pos;
	int64_t min_base_offset; /* of the batch at `pos`: where the previous one ends */
	bool is_from_index;      /* `pos` is not verified yet */
	bool is_used;

	/* The reader's pace; see cursor_pace(). */
	int64_t window_bytes, block_bytes;
	int64_t given_bytes; /* by the last read */
	int64_t read_ms;
	bool is_waiting; /* the last read needed a download */
};

/* What decides which copies this broker deletes. */
struct expire_view {
	int64_t start_offset;        /* of the log, if it leads the partition; else -1 */
	int64_t orphan_image_offset; /* copies uploaded with images up to this one are orphans */
	bool is_cleaner;
};

/* A partition that this shard would own, whether or not this broker has a replica of it. */
struct remote_partition {
	struct map_node node;
	struct list_node link;
	struct remote *remote;
	struct partition_key key;
	char *topic;
	struct catalog catalog;
	bool has_lost_copies; /* since the log was told where they end */
	/* The latest that came with an orphan's deletion, since the catalog was loaded. The image
	 * may not have that tombstone yet: a copy that is uploaded meanwhile is an orphan too. */
	int64_t seen_tombstone_offset;

	struct upload *upload;     /* NULL: none is under way */
	struct deletion *deletion; /* the same */
	struct backoff upload_backoff, deletion_backoff, restore_backoff;
	struct uuid restore_id; /* of the segment that restore.c has chosen last */
	int64_t restore_repeats_until_ms;
	/* expire.c looks again at that time, or when one of the others has changed */
	int64_t expire_at_ms;
	struct expire_view expired_view;
	int64_t retain_at_ms;      /* when retention.ms and retention.bytes are applied next */
	int64_t orphaned_at_ms;    /* when this broker saw the latest tombstone */
	int32_t gap_checked_epoch; /* a leader epoch, or -1 */

	struct cursor *cursors; /* CURSOR_COUNT of them, or NULL */
	unsigned cursor_next;
	struct list_node blocks; /* of its records */
	unsigned block_count;    /* with its indexes */
	int64_t chunk_bytes;     /* of the segment that was read last, if that is compressed */
	bool is_awaited;         /* by a read */
	int64_t quiet_until_ms;  /* reads have just reported an error */
};

/* ---- remote.c -------------------------------------------------------------------------------- */

static inline int64_t remote_now_ms(const struct remote *remote)
{
	return env_mono_us(remote->shard->env) / 1000;
}

/* Creates it if it is missing. It is freed by a tick at which nothing refers to it. */
struct remote_partition *remote_partition_of(struct remote *remote, struct partition_key key,
					     struct str topic);
/* Empties the catalogs, and tells the logs that they have no copies. */
void remote_forget_copies(struct remote *remote);
/* Does what is due. */
void remote_partition_step(struct remote_partition *rp);
/* NULL unless this broker has a replica that is open and tiered. */
struct partition *remote_replica(const struct remote_partition *rp);
/* Borrowed until the log changes. */
struct lineage remote_lineage(const struct partition *p);
/* The same without copies from a later image than the replica's. It must not give up local records
 * for those: it may yet learn that tiering was off before them, and then drop all remote ones. */
struct lineage remote_confirmed_lineage(const struct partition *p);
/* Borrows from both. */
struct tiered_segment remote_segment_name(const struct remote_partition *rp,
					  const struct remote_segment *segment);
void remote_count(const struct remote_partition *rp, enum remote_counter counter, int64_t amount);

void backoff_fail(struct backoff *backoff, const struct remote *remote);
static inline bool backoff_is_over(const struct backoff *backoff, const struct remote *remote)
{
	return remote_now_ms(remote) >= backoff->until_ms;
}

/* ---- records.c: the format of __remote_log_metadata ------------------------------------------ */

/* Gives a batch that moves each of the segments to `state`. */
struct slice records_encode(const struct remote_partition *rp,
			    struct remote_segment *const *segments, size_t count,
			    enum remote_state state);
struct record;
/* Applies a record, if it is about a partition of this shard. */
MUST_USE int records_apply(struct remote *remote, const struct record *record, struct err *err);

/* ---- metadata_topic.c ------------------------------------------------------------------------ */

void metadata_topic_init(struct remote *remote);
/* Cancels the writes. */
void metadata_topic_fini(struct remote *remote);
void metadata_topic_tick(struct remote *remote);
/* Whether the records of that partition have been read to their end once. */
bool metadata_topic_is_loaded(const struct remote *remote, struct partition_key key);
bool metadata_topic_is_all_loaded(const struct remote *remote);
bool metadata_topic_is_led_here(const struct remote *remote, struct partition_key key);

/* The caller's memory until `done`. */
struct metadata_write {
	/* The records are committed. They are applied to the catalog too, unless the topic has just
	 * lost earlier ones. */
	void (*done)(struct metadata_write *write);

	struct list_node link;
	struct node_item item;
	struct partition_key key;
	struct slice batch;
	int32_t partition;
	int64_t offset; /* of the batch; -1: it is not acknowledged yet */
};

/* Retries until it succeeds, so a record may be written twice. */
void metadata_topic_write(struct remote_partition *rp, struct metadata_write *write,
			  struct remote_segment *const *segments, size_t count,
			  enum remote_state state);

/* ---- marker.c -------------------------------------------------------------------------------- */

void store_check_tick(struct remote *remote);
/* Whether the store has been the cluster's once. No task runs before that. */
bool store_is_verified(const struct remote *remote);
struct markers markers_current(const struct remote *remote);

/* These two block. E_NOT_FOUND: it is not the cluster's store now. */
MUST_USE int markers_check(const struct markers *markers, struct remote_store *store,
			   struct err *err);
/* The same before an upload by that broker. */
MUST_USE int markers_add(const struct markers *markers, struct remote_store *store,
			 int32_t broker_id, struct err *err);

/* ---- The tasks; `p` is remote_replica() ------------------------------------------------------ */

void upload_step(struct remote_partition *rp, struct partition *p);
bool upload_has_segment(const struct upload *upload, struct uuid id); /* NULL is fine */
void upload_free(struct upload *upload);                              /* the same */

static inline bool copy_is_orphan(const struct remote_partition *rp, const struct remote_segment *s)
{
	return s->image_offset <= rp->expired_view.orphan_image_offset;
}
void expire_step(struct remote_partition *rp, struct partition *p);
void deletion_free(struct deletion *deletion); /* NULL is fine */

void restore_step(struct remote_partition *rp, struct partition *p);

/* ---- cache.c: blocks and indexes of remote segments ------------------------------------------ */

void cache_init(struct cache *cache);
void cache_fini(struct cache *cache); /* nothing is being loaded */
void cache_tick(struct remote *remote);

/* These start to load what is missing, and return E_AGAIN, or the error of a recent attempt. */

/* *out is borrowed: an offset or time index until the next of these calls, any other until the
 * shard returns to its loop. */
MUST_USE int cache_index(struct remote_partition *rp, const struct remote_segment *segment,
			 enum tiered_index index, struct slice *out, struct err *err);
/* Makes the bytes [pos, pos + len) of the segment available to cache_copy(). A block that it
 * loads has at least `block_bytes`, as far as those are missing. */
MUST_USE int cache_require(struct remote_partition *rp, const struct remote_segment *segment,
			   int64_t pos, int64_t len, int64_t block_bytes, struct err *err);

/* How many of those bytes are available, from the first on. Copies them unless `out` is NULL. */
size_t cache_copy(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		  size_t len, uint8_t *out);
/* Gives a reference to as many as are available. */
struct slice cache_slice(struct remote_partition *rp, const struct remote_segment *segment,
			 int64_t pos, size_t len);
/* Loads a block at `pos` if memory is plentiful. Returns its end, or `pos` if there is none. */
int64_t cache_prefetch(struct remote_partition *rp, const struct remote_segment *segment,
		       int64_t pos, int64_t block_bytes);
/* A reader has moved from `pos` to `next_pos`: the blocks that it has left may be evicted. */
void cache_release(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		   int64_t next_pos);
/* Those bytes are damaged: their blocks are loaded again after a while. */
void cache_reject(struct remote_partition *rp, const struct remote_segment *segment, int64_t pos,
		  int64_t len);

/* ---- read.c ---------------------------------------------------------------------------------- */

/* Of verified batches in one segment. */
struct remote_batches {
	struct slice bytes; /* a reference; null if there are none, or the first is too large */
	size_t first_batch_bytes;
	int64_t next_offset; /* where to continue */
	bool has_transactions;
};

/* The piece at `offset`, as for catalog_find(). E_AGAIN: the metadata are being read;
 * E_NOT_FOUND. */
MUST_USE int read_piece(const struct remote_partition *rp, const struct partition *p,
			int64_t offset, struct remote_piece *piece, struct err *err);
/* Reads from piece->offset on, but not beyond the local start. E_AGAIN, E_CORRUPT, the store's. */
MUST_USE int read_batches(struct remote_partition *rp, const struct partition *p,
			  const struct remote_piece *piece, const struct read_options *options,
			  struct remote_batches *out, struct err *err);
/* The error code to send to a client for that failure. KERR_NONE: the request has to wait. */
enum kafka_error read_failed(struct remote_partition *rp, int rc, const struct err *err);

#endif
