/* Reading: from an offset to a range of a segment's file, without touching the records. */
#include "base/budget.h"
#include "base/err.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/spare.h"
#include "log/log_int.h"
#include "wire/old_batch.h"

#include <inttypes.h>

/* As segment_find(), without touching a file if the place is known. */
static int read_find(struct log *log, struct segment *s, int64_t offset, int64_t *pos,
		     struct batch *b, struct file_range *uncached)
{
	for (unsigned i = 0; i < log->place_count; i++) {
		const struct batch_place *place = &log->places[i];

		if (offset < place->base_offset || offset > place->last_offset)
			continue;
		*pos = place->pos;
		*b = (struct batch){
			.base_offset = place->base_offset,
			.size_bytes = place->size_bytes,
			.last_offset_delta = (int32_t)(place->last_offset - place->base_offset),
		};
		return 1;
	}
	return segment_find(s, offset, pos, b, uncached);
}

/* Where reading of this segment from `pos` has to end: at the bound, or at known damage. */
static int read_limit(struct log *log, size_t index, int64_t pos, int64_t bound_offset,
		      int64_t *limit, struct file_range *uncached)
{
	struct segment *s = log->segments[index];
	struct batch b;
	int rc = 0;

	if (bound_offset < log_segment_end(log, index))
		rc = read_find(log, s, bound_offset, limit, &b, uncached);
	if (rc == 0)
		*limit = s->size_bytes;
	if (rc < 0 && (rc != E_CORRUPT || *limit <= pos))
		return rc;
	for (size_t i = 0; i < s->damage_count; i++)
		if (s->damages[i].pos > pos)
			*limit = MIN(*limit, s->damages[i].pos);
	return 0;
}

static int read_damaged(struct segment *s, int64_t pos, struct err *err)
{
	segment_note_damage(s, pos);
	return err_set(err, E_CORRUPT, "%s: segment %" PRId64 " is damaged at byte %" PRId64,
		       s->log->name, s->base_offset, pos);
}

int log_read(struct log *log, int64_t offset, size_t bytes_max, bool whole_first,
	     int64_t bound_offset, struct file_range *uncached, struct log_read_result *out,
	     struct err *err)
{
	struct segment *s = NULL;
	int64_t pos = 0, limit = 0;
	struct batch b;
	ssize_t index;
	int rc = log_usable(log, err);

	*out = (struct log_read_result){.first_offset = -1, .segment_base_offset = -1};
	if (rc < 0)
		return rc;
	if (offset < log->start_offset || offset > log->end_offset)
		return err_set(err, E_OFFSET_RANGE, "%s: offset %" PRId64 " is not in [%" PRId64
			       ", %" PRId64 "]", log->name, offset, log->start_offset,
			       log->end_offset);
	if (offset >= bound_offset)
		return 0;
	index = log_segment_index(log, offset);
	assert(index >= 0);
	for (rc = 0; rc == 0 && index < (ssize_t)log->segment_count; index++) {
		s = log->segments[index];
		if (s->base_offset >= bound_offset)
			return 0;
		rc = read_find(log, s, offset, &pos, &b, uncached);
	}
	if (rc == 0)
		return 0;
	/* No checksum covers the base offset: a consumer would skip ahead to it. */
	if (rc == 1 && batch_next_offset(&b) > log_segment_end(log, (size_t)index - 1))
		rc = E_CORRUPT;
	if (rc == 1)
		rc = read_limit(log, (size_t)index - 1, pos, bound_offset, &limit, uncached);
	if (rc == 0)
		rc = segment_fd(s);
	if (rc >= 0 && (whole_first || b.size_bytes <= bytes_max))
		rc = batch_length_check(log, (struct file_range){s->file.ref, pos, b.size_bytes},
					uncached);
	if (rc == E_CORRUPT)
		return read_damaged(s, pos, err);
	if (rc < 0)
		return log_error(log, rc, err, "reading");
	if (pos >= limit || (!whole_first && b.size_bytes > bytes_max))
		return 0;
	out->first_batch_bytes = b.size_bytes;
	out->first_offset = b.base_offset;
	out->segment_base_offset = s->base_offset;
	out->records = (struct file_range){
		.file = file_ref(s->file.ref), .pos = pos,
		.len = (size_t)MIN((int64_t)MAX(bytes_max, b.size_bytes), limit - pos),
	};
	return 0;
}

/* Notes where a reader goes on who has `range`: behind its last whole batch. `bytes` holds the
 * range, and its memory `len` bytes with some that follow. Returns how many are whole batches.
 * Both end before a batch whose offsets are impossible or, with `verify_crc`, whose checksum is
 * wrong. The next read then reports it. */
static size_t note_next(struct log *log, const struct file_range *range, struct slice *bytes,
			size_t len, bool verify_crc)
{
	const uint8_t *data = bytes->data, *next = data;
	int64_t next_offset = -1, end_offset = log->end_offset;
	size_t left = bytes->len, whole_len, trusted_len = 0;
	struct segment *s = NULL;
	struct batch b;

	for (;;) {
		bool is_whole;

		whole_len = (size_t)(next - data);
		is_whole = batch_next_any(&b, &next, &left) == 1;
		if (!is_whole &&
		    (whole_len == 0 ||
		     batch_parse_header_any(&b, data + whole_len, len - whole_len) < 0 ||
		     batch_check(&b) < 0))
			return whole_len;
		if (whole_len == 0) {
			ssize_t index = log_segment_index(log, b.base_offset);

			if (index >= 0 && log->segments[index]->file.ref == range->file) {
				s = log->segments[index];
				end_offset = log_segment_end(log, (size_t)index);
			}
			next_offset = b.base_offset;
		} else if (b.base_offset < next_offset) {
			bytes->len = trusted_len;
			return trusted_len;
		}
		/* The first batch too: log_read() may have located it without its header. */
		if (b.base_offset >= end_offset || batch_next_offset(&b) > end_offset) {
			bytes->len = whole_len;
			return whole_len;
		}
		if (!is_whole)
			break;
		if (verify_crc && !batch_any_crc_ok(&b) && !FAULT(crc_unchecked)) {
			bytes->len = whole_len;
			return whole_len;
		}
		/* If the next batch overlaps one that follows a gap, the gap is the damage. */
		trusted_len = b.base_offset > next_offset ? whole_len : (size_t)(next - data);
		next_offset = batch_next_offset(&b);
	}
	if (s && !s->is_damaged &&
	    range->pos + (int64_t)(whole_len + b.size_bytes) <= s->size_bytes)
		log_place_note(log, &b, range->pos + (int64_t)whole_len);
	return whole_len;
}

/* The range does not begin with an intact batch. */
static int range_damaged(struct log *log, const struct file_range *range, struct err *err)
{
	log_places_clear(log);
	for (size_t i = 0; i < log->segment_count; i++)
		if (log->segments[i]->file.ref == range->file)
			return read_damaged(log->segments[i], range->pos, err);
	return err_set(err, E_CORRUPT, "%s: a segment is damaged", log->name);
}

static void copy_free(struct buf *copy)
{
	budget_release(BUDGET_COPIES, copy->size);
	spare_put(copy);
}

/* A buffer that is charged to the memory budget for as long as it is referenced. */
static struct buf *copy_new(size_t len)
{
	struct buf *copy = spare_take(len);

	if (!copy)
		copy = buf_new(len);
	budget_charge(BUDGET_COPIES, copy->size);
	copy->release = copy_free;
	return copy;
}

static int read_range(struct log *log, struct file_range *range, bool verify_crc,
		      struct file_range *uncached, struct slice *out, struct err *err)
{
	size_t len = range->len + BATCH_HEADER_BYTES; /* the next batch's */
	struct buf *buf;
	ssize_t n;
	int rc = 0;

	*out = SLICE_NULL;
	if (!range->file)
		return 0;
	/* At the end of the log there is none. */
	if (!log->is_offline && range->file == log_active(log)->file.ref)
		len = MIN(len, (size_t)(log_active(log)->size_bytes - range->pos));
	buf = copy_new(len);
	n = log_pread(log, range->file, buf->data, len, range->pos, uncached);
	if (n >= 0) {
		*out = slice_of(buf, 0, MIN((size_t)n, range->len));
		range->len = note_next(log, range, out, (size_t)n, verify_crc);
	} else {
		buf_unref(buf);
		rc = log_error(log, (int)n, err, "reading");
	}
	if (rc == 0 && range->len == 0) {
		slice_unref(out);
		rc = range_damaged(log, range, err);
	}
	if (rc != E_UNCACHED) {
		file_unref(range->file);
		range->file = NULL;
	}
	return rc;
}

int log_read_range(struct log *log, struct file_range *range, struct file_range *uncached,
		   struct slice *out, struct err *err)
{
	return read_range(log, range, false, uncached, out, err);
}

int log_read_range_verified(struct log *log, struct file_range *range, struct file_range *uncached,
			    struct slice *out, struct err *err)
{
	return read_range(log, range, true, uncached, out, err);
}

int log_read_copy(struct log *log, int64_t offset, size_t bytes_max, int64_t bound_offset,
		  struct file_range *uncached, struct slice *out, struct err *err)
{
	struct log_read_result result;
	int rc;

	*out = SLICE_NULL;
	rc = log_read(log, offset, bytes_max, true, bound_offset, uncached, &result, err);
	if (rc < 0)
		return rc;
	rc = log_read_range_verified(log, &result.records, uncached, out, err);
	if (rc == E_UNCACHED)
		file_unref(result.records.file);
	if (rc == 0 && out->data)
		out->len = result.records.len;
	return rc;
}

/* ---- Aborted transactions -------------------------------------------------------------------- */

/* An offset that is certainly behind the bytes read: of the next index entry, or the segment's
 * end. */
static int range_end(struct log *log, const struct log_read_result *read, int64_t *end_offset,
		     struct file_range *uncached)
{
	ssize_t index = log_segment_index(log, read->segment_base_offset);
	int64_t end_pos = read->records.pos + (int64_t)read->records.len;
	struct index_entry entry;
	struct segment *s;
	uint32_t slot;
	int rc;

	assert(index >= 0);
	s = log->segments[index];
	*end_offset = log_segment_end(log, (size_t)index);
	if (s->base_offset != read->segment_base_offset || end_pos >= s->size_bytes)
		return 0;
	rc = index_floor(s, &s->offsets, true, end_pos - 1, &entry, uncached);
	if (rc < 0)
		return rc;
	slot = rc == 1 ? entry.slot + 1 : 0;
	if (slot >= s->offsets.count)
		return 0;
	rc = index_at(s, &s->offsets, slot, &entry, uncached);
	if (rc == 0)
		*end_offset = entry.key;
	return rc;
}

void log_aborted_add(struct arena *arena, struct log_aborted_txn **list, unsigned *count,
		     struct log_aborted_txn txn)
{
	if ((*count & (*count - 1)) == 0) { /* its capacity is a power of two */
		struct log_aborted_txn *more =
			arena_array(arena, MAX(2 * *count, 1u), sizeof(*more));

		if (*count)
			memcpy(more, *list, *count * sizeof(*more));
		*list = more;
	}
	(*list)[(*count)++] = txn;
}

static int aborted_failed(struct log *log, int rc, struct err *err)
{
	/* Opening the log again rebuilds a damaged index. */
	if (rc == E_CORRUPT)
		return log_fail(log, rc, err, "reading aborted transactions");
	return log_error(log, rc, err, "reading aborted transactions");
}

int log_aborted_between(struct log *log, int64_t offset, int64_t end_offset,
			struct file_range *uncached, struct arena *arena,
			struct log_aborted_txn **out, unsigned *count, struct err *err)
{
	bool is_done = false;
	int rc = 0;

	for (ssize_t i = MAX(log_segment_index(log, offset), 0);
	     rc == 0 && !is_done && i < (ssize_t)log->segment_count; i++) {
		struct aborted_txn *txns;
		size_t found;

		rc = txn_index_read(log->segments[i], &txns, &found, uncached);
		for (size_t t = 0; rc == 0 && !is_done && t < found; t++) {
			struct log_aborted_txn txn = {txns[t].producer_id, txns[t].first_offset};

			is_done = txns[t].last_stable_offset >= end_offset;
			if (txns[t].last_offset >= offset && txns[t].first_offset < end_offset)
				log_aborted_add(arena, out, count, txn);
		}
		free(txns);
	}
	return rc < 0 ? aborted_failed(log, rc, err) : 0;
}

int log_aborted_txns(struct log *log, int64_t offset, const struct log_read_result *read,
		     struct file_range *uncached, struct arena *arena, struct log_aborted_txn **out,
		     unsigned *count, struct err *err)
{
	int64_t end_offset;
	int rc = log_usable(log, err);

	*out = NULL;
	*count = 0;
	if (rc < 0 || read->segment_base_offset < 0)
		return rc;
	rc = range_end(log, read, &end_offset, uncached);
	if (rc < 0)
		return aborted_failed(log, rc, err);
	return log_aborted_between(log, offset, end_offset, uncached, arena, out, count, err);
}
