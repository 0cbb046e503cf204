/* Finding records by timestamp. */
#include "base/err.h"
#include "base/mem.h"
#include "log/log_int.h"
#include "wire/old_batch.h"

#include <errno.h>
#include <inttypes.h>

/* Reads the whole batch at `pos` into the pool's scratch. */
static int read_batch(struct segment *s, int64_t pos, size_t size_bytes, struct batch *out,
		      struct file_range *uncached)
{
	struct log_pool *pool = s->log->pool;
	int rc = segment_fd(s);
	uint8_t *bytes;
	ssize_t n;

	if (rc >= 0)
		rc = batch_length_check(s->log, (struct file_range){s->file.ref, pos, size_bytes},
					uncached);
	if (rc < 0)
		return rc;
	bytes = pool_scratch(pool, size_bytes);
	n = log_pread(s->log, s->file.ref, bytes, size_bytes, pos, uncached);
	if (n < 0)
		return (int)n;
	if ((size_t)n < size_bytes || batch_parse_any(out, bytes, size_bytes) < 0)
		return E_CORRUPT;
	return 0;
}

/* The first record with timestamp >= `timestamp` and offset >= `from_offset`: 1; 0 if there is
 * none. */
static int find_record(struct segment *s, const struct batch *b, int64_t timestamp,
		       int64_t from_offset, struct log_timestamp *out)
{
	struct record_iter it;
	struct record r;
	int rc = record_iter_init(&it, b, log_pool_compressor(s->log->pool), 0);

	while (rc == 0 && (rc = record_next(&it, &r)) == 1) {
		if (r.timestamp >= timestamp && r.offset >= from_offset) {
			*out = (struct log_timestamp){r.timestamp, r.offset,
						      b->partition_leader_epoch};
			return 1;
		}
		rc = 0;
	}
	return rc;
}

static int find_in_batch(struct segment *s, int64_t pos, const struct batch *header,
			 int64_t timestamp, int64_t from_offset, struct log_timestamp *out,
			 struct file_range *uncached)
{
	struct slice upgraded = SLICE_NULL;
	struct batch b;
	int rc = read_batch(s, pos, header->size_bytes, &b, uncached);

	if (rc == 0 && b.magic < BATCH_MAGIC) {
		rc = old_batch_upgrade(&b, log_pool_compressor(s->log->pool), &upgraded);
		if (rc == 0)
			rc = batch_parse(&b, upgraded.data, upgraded.len);
	}
	if (rc == 0)
		rc = find_record(s, &b, timestamp, from_offset, out);
	slice_unref(&upgraded);
	compressor_release(s->log->pool->codecs);
	pool_scratch_free(s->log->pool);
	if (rc == E_TOO_LARGE)
		return -ENOMEM; /* a broker with more memory has accepted it */
	return rc == E_MALFORMED ? E_CORRUPT : rc;
}

/* The position from which batches may have `timestamp` or later, at `from_offset` or later. */
static int find_start(struct segment *s, int64_t timestamp, int64_t from_offset, int64_t *pos,
		      struct file_range *uncached)
{
	struct index_entry entry;
	int rc = index_floor(s, &s->times, false, timestamp, &entry, uncached);

	if (rc == 1)
		from_offset = MAX(from_offset, entry.value);
	if (rc == 1 || (rc == 0 && from_offset > s->base_offset))
		rc = index_floor(s, &s->offsets, false, from_offset, &entry, uncached);
	*pos = rc == 1 && entry.value >= 0 && entry.value <= s->size_bytes ? entry.value : 0;
	return MIN(rc, 0);
}

static int find_in_segment(struct segment *s, int64_t timestamp, int64_t from_offset,
			   int64_t bound_offset, struct log_timestamp *out,
			   struct file_range *uncached)
{
	struct header_walk w = {.segment = s, .uncached = uncached};
	struct batch b;
	int rc = find_start(s, timestamp, from_offset, &w.pos, uncached);

	while (rc == 0) {
		int64_t pos = w.pos;

		rc = header_walk_next(&w, &b);
		if (rc <= 0 || b.base_offset >= bound_offset)
			return MIN(rc, 0);
		rc = 0;
		if (b.max_timestamp >= timestamp && batch_last_offset(&b) >= from_offset)
			rc = find_in_batch(s, pos, &b, timestamp, from_offset, out, uncached);
	}
	if (rc == 1 && out->offset >= bound_offset)
		rc = 0;
	return rc;
}

static int find_failed(struct log *log, int rc, struct err *err)
{
	if (rc == E_CORRUPT || rc == E_UNSUPPORTED)
		return err_set(err, E_CORRUPT, "%s: a segment is damaged", log->name);
	return log_error(log, rc, err, "looking up a timestamp");
}

int log_find_timestamp(struct log *log, int64_t timestamp, int64_t bound_offset,
		       struct file_range *uncached, struct log_timestamp *out, struct err *err)
{
	int rc = log_usable(log, err);

	*out = (struct log_timestamp){-1, -1, -1};
	if (rc < 0)
		return rc;
	for (size_t i = (size_t)log_segment_index(log, log->start_offset);
	     rc == 0 && i < log->segment_count; i++) {
		struct segment *s = log->segments[i];

		rc = segment_max_timestamp(s, uncached);
		if (rc == 0 && s->max_timestamp >= timestamp)
			rc = find_in_segment(s, timestamp, log->start_offset, bound_offset, out,
					     uncached);
	}
	if (rc == 1)
		return 0;
	*out = (struct log_timestamp){-1, -1, -1};
	return rc < 0 ? find_failed(log, rc, err) : 0;
}

int log_find_max_timestamp(struct log *log, struct file_range *uncached, struct log_timestamp *out,
			   struct err *err)
{
	struct segment *best = NULL;
	struct batch b;
	int64_t pos;
	int rc = log_usable(log, err);

	*out = (struct log_timestamp){-1, -1, -1};
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < log->segment_count; i++) {
		rc = segment_max_timestamp(log->segments[i], uncached);
		if (rc < 0)
			return find_failed(log, rc, err);
		if (log->segments[i]->max_timestamp >= 0 &&
		    (!best || log->segments[i]->max_timestamp > best->max_timestamp))
			best = log->segments[i];
	}
	if (!best)
		return 0;
	rc = segment_find(best, best->max_timestamp_offset, &pos, &b, uncached);
	if (rc == 1)
		rc = find_in_batch(best, pos, &b, best->max_timestamp, 0, out, uncached);
	return rc < 0 ? find_failed(log, rc, err) : 0;
}
