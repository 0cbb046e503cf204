/* Reading all batches of a segment, in large pieces. */
#include "base/err.h"
#include "base/mem.h"
#include "log/log_int.h"
#include "wire/old_batch.h"

#define MAGIC_POS (BATCH_PREFIX_BYTES - 1)

int batch_scan_start(struct batch_scan *scan, struct segment *s, int64_t pos)
{
	int fd = segment_fd(s);

	*scan = (struct batch_scan){.segment = s, .pos = pos, .end_pos = s->size_bytes,
				    .window_pos = -1};
	if (fd >= 0)
		scan->file = file_ref(s->file.ref);
	return fd < 0 ? fd : 0;
}

void batch_scan_end(struct batch_scan *scan)
{
	file_unref(scan->file);
	pool_scratch_free(scan->segment->log->pool);
}

int batch_scan_next(struct batch_scan *scan, struct batch *out)
{
	struct log *log = scan->segment->log;
	struct log_pool *pool = log->pool;
	size_t need = BATCH_PREFIX_BYTES;

	if (scan->pos == scan->end_pos)
		return 0;
	for (;;) {
		size_t skip = (size_t)(scan->pos - scan->window_pos), want;
		bool known = scan->pos >= scan->window_pos && skip <= scan->window_len;
		int rc = known ? batch_parse_any(out, pool->scratch + skip, scan->window_len - skip)
			       : E_SHORT;
		ssize_t n;

		if (rc == 0) {
			scan->pos += (int64_t)out->size_bytes;
			return 1;
		}
		if (rc != E_SHORT)
			return rc;
		if (known && out->size_bytes)
			need = out->size_bytes;
		if ((int64_t)need > scan->end_pos - scan->pos)
			return E_SHORT;
		rc = batch_length_check(log, (struct file_range){scan->file, scan->pos, need},
					NULL);
		if (rc < 0)
			return rc;
		want = (size_t)MIN((int64_t)MAX(need, (size_t)LOG_SCAN_BYTES),
				   scan->end_pos - scan->pos);
		scan->window_pos = -1;
		scan->window_len = 0;
		n = log_pread(log, scan->file, pool_scratch(pool, want), want, scan->pos, NULL);
		if (n < 0)
			return (int)n;
		scan->window_pos = scan->pos;
		scan->window_len = (size_t)n;
		if ((size_t)n < need)
			return E_SHORT;
	}
}

/* 1 if an intact batch within the offsets [offset, end_offset) is at `pos`. */
static int scan_try_at(struct batch_scan *scan, int64_t pos, int64_t offset, int64_t end_offset,
		       int64_t *base_offset)
{
	struct batch b;
	int rc;

	scan->pos = pos;
	rc = pos < scan->end_pos ? batch_scan_next(scan, &b) : 0;
	scan->pos = pos;
	if (rc != 1)
		return rc == E_CORRUPT || rc == E_SHORT ? 0 : rc;
	*base_offset = b.base_offset;
	return batch_check(&b) == 0 && b.base_offset >= offset &&
	       batch_next_offset(&b) <= end_offset && batch_any_crc_ok(&b);
}

/* Where the search for a header resumes after a read of `len` bytes at `pos`. */
static int64_t scan_search_next(int64_t pos, ssize_t len)
{
	if (len >= BATCH_HEADER_BYTES)
		return pos + len - BATCH_HEADER_BYTES + 1;
	/* The block at which the read ended is unreadable or gone. */
	return ((pos + len) / LOG_BLOCK_BYTES + 1) * LOG_BLOCK_BYTES;
}

int batch_scan_skip_damage(struct batch_scan *scan, int64_t pos, int64_t offset, int64_t end_offset,
			   int64_t *base_offset)
{
	struct log *log = scan->segment->log;
	uint8_t window[LOG_HEADERS_BYTES];
	ssize_t n = log_pread(log, scan->file, window, BATCH_HEADER_BYTES, pos, NULL);
	struct batch b;
	int rc = (int)MIN(n, 0);

	/* If its length is intact, the next batch is found without a look into its records. */
	if (rc == 0 && batch_parse_header_any(&b, window, (size_t)n) == 0)
		rc = scan_try_at(scan, pos + (int64_t)b.size_bytes, offset, end_offset,
				 base_offset);
	for (pos++; rc == 0; pos = scan_search_next(pos, n)) {
		n = log_pread(log, scan->file, window, sizeof(window), pos, NULL);
		if (n < 0 || pos + BATCH_HEADER_BYTES > scan->end_pos) {
			scan->pos = scan->end_pos;
			return (int)MIN(n, 0);
		}
		for (ssize_t i = 0; rc == 0 && i <= n - BATCH_HEADER_BYTES; i++)
			if (window[i + MAGIC_POS] == BATCH_MAGIC &&
			    batch_parse_header(&b, window + i, BATCH_HEADER_BYTES) == 0 &&
			    batch_check(&b) == 0 && b.base_offset >= offset &&
			    b.base_offset - scan->segment->base_offset <= INT32_MAX)
				rc = scan_try_at(scan, pos + i, offset, end_offset, base_offset);
	}
	return rc;
}
