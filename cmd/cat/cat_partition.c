/* The records of one partition: its segments one after the other, up to what is whole. */
#include "cmd/cat/cat_int.h"

#include "backup/bucket.h"
#include "base/mem.h"
#include "output/print.h"
#include "wire/crc32c.h"
#include "wire/old_batch.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SEGMENT_NAME_LEN 24 /* 00000000000000000000.log */
#define SCAN_BYTES 16384
/* A batch's checksum follows its magic and covers everything behind itself. */
#define CHECKSUMMED_FROM (BATCH_PREFIX_BYTES + 4)

/* ---- Segments ---------------------------------------------------------------------------------
 */

static int path_order(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void segments_add(struct cat_read *r, const char *path)
{
	r->paths = grow_array(r->paths, r->path_count, &r->path_cap, sizeof(*r->paths));
	r->paths[r->path_count++] = path;
}

static int segments_list_stored(struct cat_read *r, struct err *err)
{
	const struct backup_partition *stored = r->p->stored;

	for (size_t i = 0; i < stored->segment_count; i++) {
		char *path = store_segment_path(r->p->store, stored, &stored->segments[i]);

		segments_add(r, arena_strdup(&r->c->run->arena, path));
		free(path);
	}
	if (stored->next_offset < stored->end_offset)
		return err_set(err, E_SHORT, "%s is incomplete: its backup was interrupted",
			       r->p->path);
	return 0;
}

static int segments_list(struct cat_read *r, struct err *err)
{
	DIR *dir = opendir(r->p->path);
	struct dirent *entry;

	if (!dir)
		return err_sys(err, -errno, "%s", r->p->path);
	while ((entry = readdir(dir))) {
		const char *name = entry->d_name;

		if (strlen(name) != SEGMENT_NAME_LEN || strcmp(name + 20, ".log") != 0 ||
		    strspn(name, "0123456789") != 20)
			continue;
		segments_add(r, arena_printf(&r->c->run->arena, "%s/%s", r->p->path, name));
	}
	closedir(dir);
	if (r->path_count > 0)
		qsort(r->paths, r->path_count, sizeof(*r->paths), path_order);
	return 0;
}

/* A backup's segment ends where the manifest says: a later run may be appending to it. */
static int segment_open(const struct cat_read *r, size_t index, struct segment_file *f,
			struct err *err)
{
	if (!r->p->stored)
		return segment_file_open(f, r->paths[index], err);

	int rc = segment_file_open_in(f, r->p->store->env, r->paths[index], err);

	if (rc == 0)
		f->size_bytes = f->end =
			MIN(f->size_bytes, r->p->stored->segments[index].file.size_bytes);
	return rc;
}

static int64_t segment_base(const char *path)
{
	return strtoll(strrchr(path, '/') + 1, NULL, 10);
}

static int64_t next_offset(const struct batch *b)
{
	return (int64_t)((uint64_t)b->base_offset + (uint64_t)b->last_offset_delta + 1);
}

/* Whether the bytes from `pos` to `end` are all zero. */
static bool is_zeroed(const struct segment_file *f, int64_t pos, int64_t end)
{
	static const uint8_t zeroes[SCAN_BYTES];
	uint8_t bytes[SCAN_BYTES];
	ssize_t n = 1;

	for (; pos < end && n > 0; pos += n) {
		n = pread(f->fd, bytes, (size_t)MIN(end - pos, (int64_t)SCAN_BYTES), pos);
		if (n < 0 || memcmp(bytes, zeroes, (size_t)n) != 0)
			return false;
	}
	return true;
}

/* Whether the rest of the file is preallocated space. Data behind the zeroes means corruption,
 * unless a broker has filled them meanwhile. */
static bool is_preallocated(const struct segment_file *f)
{
	int64_t head_end = f->pos + BATCH_LOG_OVERHEAD;

	return is_zeroed(f, f->pos, head_end) &&
	       (is_zeroed(f, head_end, f->end) || !is_zeroed(f, f->pos, head_end));
}

/* Whether the batch that extends beyond the end of the file may be a write in progress. The
 * checksum does not cover the length: if it matches early, the batch is whole and its length is
 * corrupt. */
static bool is_being_written(const struct segment_file *f)
{
	uint8_t bytes[SCAN_BYTES];
	ssize_t n = pread(f->fd, bytes, BATCH_HEADER_BYTES, f->pos);
	uint32_t crc = 0;
	struct batch b;
	int rc = n < 0 ? -errno : batch_parse_header(&b, bytes, (size_t)n);

	if (rc < 0)
		return rc == E_SHORT || is_preallocated(f);
	for (int64_t pos = f->pos + CHECKSUMMED_FROM; pos < f->end && n > 0; pos += n) {
		n = pread(f->fd, bytes, (size_t)MIN(f->end - pos, (int64_t)SCAN_BYTES), pos);
		for (ssize_t i = 0; i < n; i++) {
			crc = crc32c_more(crc, &bytes[i], 1);
			if (crc == b.crc)
				return false;
		}
	}
	return n >= 0;
}

void cat_report(struct cat *c, const struct err *err)
{
	c->problem = err->code;
	cat_flush();
	print_error("%s: %s\n", c->run->name, err_message(err));
}

/* The file operations of a bucket fail with a bare -EIO, and so do all after them. */
static bool has_failed_bucket(const struct cat_read *r, struct err *cause)
{
	return r->p->stored && bucket_check(r->p->store->env, cause) < 0;
}

static void report_segment(struct cat_read *r, const struct err *err)
{
	struct err cause = {0};

	if (has_failed_bucket(r, &cause)) {
		err = &cause;
		r->is_done = true;
	}
	cat_report(r->c, err);
}

/* ---- A look ahead: where the log ends, and its transactions
 * -------------------------------------- */

/* Raises *end_offset to the segment's end, and adds its batches to `txns` unless that is NULL. */
static int look_segment(struct cat_read *r, size_t index, struct cat_txns *txns,
			int64_t *end_offset)
{
	struct err ignored = {0}; /* reading the segment reports it */
	struct segment_file f;
	struct batch b;
	int rc = segment_open(r, index, &f, &ignored);

	while (rc == 0) {
		rc = segment_file_next_header(&f, &b, &ignored);
		if (rc <= 0)
			break;
		if (b.magic == BATCH_MAGIC && batch_is_control(&b) && txns) {
			rc = segment_file_seek(&f, f.batch_pos, -1, &ignored);
			if (rc == 0)
				rc = segment_file_next(&f, &b, &ignored);
			if (rc <= 0)
				break;
		}
		if (txns)
			cat_txns_add(txns, &b);
		*end_offset = MAX(*end_offset, next_offset(&b));
		rc = 0;
	}
	if (f.fd >= 0)
		segment_file_close(&f);
	return rc;
}

static bool place_needs_end(struct place place)
{
	return place.kind == PLACE_END || place.kind == PLACE_BEFORE_END ||
	       place_resembles_time(place);
}

/* The log end offset, or INT64_MAX if nothing depends on it. */
static int64_t look_for_end(struct cat_read *r)
{
	const struct cat *c = r->c;

	if (!place_needs_end(c->from) && !place_needs_end(c->until))
		return INT64_MAX;
	if (r->path_count == 0)
		return 0;

	int64_t end_offset = segment_base(r->paths[r->path_count - 1]);

	look_segment(r, r->path_count - 1, NULL, &end_offset);
	return end_offset;
}

/* The first segment that may have what is wanted. */
static size_t first_segment(const struct cat_read *r)
{
	size_t index = 0;

	while (index + 1 < r->path_count && segment_base(r->paths[index + 1]) <= r->from)
		index++;
	return index;
}

/* Reads the outcomes of the transactions, which only a log that has some pays for. Open ones count
 * as aborted, so that the records after them are printed. */
static void look_for_txns(struct cat_read *r)
{
	r->needs_txns = false;
	r->stable_offset = 0;
	for (size_t i = first_segment(r); i < r->path_count; i++)
		look_segment(r, i, &r->txns, &r->stable_offset);
	for (size_t i = 0; i < r->txns.open_count; i++) {
		const struct cat_txn *txn = &r->txns.open[i];

		if (txn->first_offset >= r->end)
			continue;
		cat_flush();
		output_note(r->c->run,
			    "%s has an open transaction at offset %" PRId64 " (producer id %" PRId64
			    "): skipping its records",
			    r->p->path, txn->first_offset, txn->producer_id);
	}
	cat_txns_abort_open(&r->txns);
	cat_txns_close(&r->txns);
}

void cat_read_bound(struct cat_read *r, int64_t log_start, int64_t log_end)
{
	struct cat *c = r->c;
	struct err err = {0};

	r->from = place_offset(c->from, log_start, log_end, log_start);
	r->end = MIN(place_offset(c->until, log_start, log_end, log_end), log_end);
	if (place_check(c->from, log_end, &err) == 0 && place_check(c->until, log_end, &err) == 0)
		return;
	if (c->problem != err.code)
		cat_report(c, &err);
	r->from = r->end;
	r->is_done = true;
}

/* ---- Records ----------------------------------------------------------------------------------
 */

static int read_record(struct cat_read *r, const struct batch *b, const struct record *record,
		       struct err *err)
{
	struct cat *c = r->c;
	struct record_view view = {.topic = str_of(r->p->topic),
				   .partition = r->p->number,
				   .is_log_append_time = batch_is_log_append_time(b),
				   .record = record};
	const struct record_view *results;
	int count, rc;

	if (record->offset < r->from)
		return 0;
	if (r->seeks_time && record->timestamp < c->from.value)
		return 0;
	r->seeks_time = false;
	if (record->offset >= r->end || c->left_count == 0) {
		r->is_done = true;
		return 0;
	}
	if (time_window_is_passed(&c->times, &r->streak_count, record->timestamp,
				  view.is_log_append_time))
		r->is_done = true;
	if (!time_window_contains(&c->times, record->timestamp))
		return 0;
	count = decoding_select(&c->decoding, &view, &results, err);
	if (count == 0)
		return 0;
	rc = MIN(count, 0);
	for (int i = 0; rc == 0 && i < count; i++)
		rc = cat_print(c, &results[i], err);
	if (rc < 0)
		err_add(err, rc, "%s: offset %" PRId64, r->p->path, record->offset);
	/* An error that concerns one record does not cost the rest of its batch. */
	if (rc == E_MALFORMED || rc == E_TOO_LARGE) {
		cat_report(r->c, err);
		*err = (struct err){0};
		return 0;
	}
	if (rc == E_CLOSED || serde_is_outage(rc)) {
		c->left_count = 0;
		r->is_done = true;
	}
	if (rc < 0)
		return rc;
	c->printed_count++;
	if (c->left_count > 0 && --c->left_count == 0)
		r->is_done = true;
	if (print_failed())
		r->is_done = true;
	return 0;
}

static int read_batch(struct cat_read *r, const struct batch *b, struct err *err)
{
	struct record_iter it;
	struct old_iter old_it;
	struct old_record old;
	struct record record;
	int rc;

	if (b->magic < BATCH_MAGIC) {
		rc = old_iter_init(&old_it, b, r->c->compressor);
		while (rc == 0 && !r->is_done && (rc = old_next(&old_it, &old)) > 0)
			rc = read_record(r, b, &old.record, err);
		return rc;
	}
	rc = record_iter_init(&it, b, r->c->compressor, 0);
	while (rc == 0 && !r->is_done && b->record_count > 0 &&
	       (rc = record_next(&it, &record)) > 0)
		rc = read_record(r, b, &record, err);
	return rc;
}

/* The header of an old batch gives only its last offset. */
static bool is_before_start(const struct cat_read *r, const struct batch *b)
{
	return next_offset(b) <= r->from ||
	       (r->seeks_time && b->magic == BATCH_MAGIC && b->max_timestamp < r->c->from.value);
}

static bool is_visible(struct cat_read *r, const struct batch *b)
{
	if (b->magic < BATCH_MAGIC)
		return true;
	if (batch_is_control(b))
		return false;
	if (!r->c->is_committed || !batch_is_transactional(b))
		return true;
	if (r->needs_txns)
		look_for_txns(r);
	if (cat_txns_has_aborted(&r->txns, b))
		return false;
	r->has_skipped_unstable |= b->base_offset >= r->stable_offset;
	return b->base_offset < r->stable_offset;
}

static int read_next(struct cat_read *r, struct segment_file *f, struct err *err)
{
	struct batch b;
	int rc = segment_file_next_header(f, &b, err);

	if (rc <= 0)
		return rc;
	if (batch_check(&b) < 0)
		return err_set(err, E_CORRUPT,
			       "%s: the header of the batch at position %" PRId64 " is corrupt",
			       f->path, f->batch_pos);
	if (b.magic == BATCH_MAGIC && b.base_offset >= r->end) {
		r->is_done = true;
		return 0;
	}
	if (b.base_offset >= r->segment_end) {
		f->pos = f->end;
		return 0;
	}
	if (is_before_start(r, &b))
		return 1;
	rc = segment_file_seek(f, f->batch_pos, -1, err);
	if (rc == 0)
		rc = segment_file_next(f, &b, err);
	if (rc <= 0)
		return rc;
	if (!segment_batch_is_valid(&b))
		return err_set(err, E_CORRUPT,
			       "%s: the batch at position %" PRId64 " (base offset %" PRId64
			       ") fails its CRC check",
			       f->path, f->batch_pos, b.base_offset);
	rc = is_visible(r, &b) ? read_batch(r, &b, err) : 0;
	if (rc < 0 && !err->text[0])
		err_set(err, rc,
			"%s: the records of the batch at position %" PRId64 " (base offset %" PRId64
			") cannot be read: %s",
			f->path, f->batch_pos, b.base_offset, err_text(rc));
	return rc < 0 ? rc : 1;
}

void cat_read_file(struct cat_read *r, struct segment_file *f, bool is_active,
		   const struct err *cause)
{
	struct err err;
	int rc;

	do {
		int64_t pos = f->pos;

		err = (struct err){0};
		rc = read_next(r, f, &err);
		if (rc >= 0)
			continue;
		if (rc == E_SHORT || (f->pos == pos && is_active && is_preallocated(f)))
			break;
		report_segment(r, rc == -EIO && cause ? cause : &err);
		/* A batch that has its length right can be left out; else where the next begins
		 * cannot be known. */
		rc = f->pos > pos ? 1 : rc;
	} while (rc > 0 && !r->is_done);
	if (rc == 0 && !r->is_done && f->pos < f->end && !(is_active && is_being_written(f))) {
		err_set(&err, E_CORRUPT, "%s: %" PRId64 " trailing bytes are not a batch", f->path,
			f->end - f->pos);
		cat_report(r->c, &err);
	}
}

static void read_segment(struct cat_read *r, size_t index)
{
	const struct backup_partition *stored = r->p->stored;
	bool is_active = !stored && index + 1 == r->path_count;
	struct segment_file f;
	struct err err = {0};
	int rc = segment_open(r, index, &f, &err);

	if (rc == 0 && stored && f.size_bytes < stored->segments[index].file.size_bytes) {
		err_set(&err, E_CORRUPT, "%s is shorter than the manifest says", f.path);
		cat_report(r->c, &err);
	}
	/* Its records may still exist: compaction merges segments into the first of them. */
	if (rc == -ENOENT && !stored)
		err_set(&err, rc, "%s was removed during the run; its records are left out",
			r->paths[index]);
	if (rc < 0) {
		report_segment(r, &err);
		return;
	}
	cat_read_file(r, &f, is_active, NULL);
	segment_file_close(&f);
}

void cat_partition(struct cat *c, const struct cat_partition *p)
{
	struct cat_read r = {.c = c,
			     .p = p,
			     .segment_end = INT64_MAX,
			     .needs_txns = !p->stored, /* a backup has only committed records */
			     .stable_offset = INT64_MAX,
			     .seeks_time = c->from.kind == PLACE_TIME};
	struct err err = {0};

	/* That was reported with an earlier partition. */
	if (has_failed_bucket(&r, NULL))
		return;
	if (p->stored) {
		if (segments_list_stored(&r, &err) < 0)
			cat_report(c, &err);
	} else if (segments_list(&r, &err) < 0) {
		cat_report(c, &err);
		return;
	}

	const int64_t log_end = look_for_end(&r);

	if (has_failed_bucket(&r, &err))
		report_segment(&r, &err);

	int64_t first = r.path_count > 0 ? segment_base(r.paths[0]) : 0;
	int64_t log_start = MAX(first, p->log_start);

	cat_read_bound(&r, log_start, log_end);
	if (c->from.kind == PLACE_OFFSET && r.from < first)
		output_note(c->run, "%s: the segments begin at offset %" PRId64, p->path, first);
	for (size_t i = first_segment(&r); i < r.path_count && !r.is_done; i++)
		read_segment(&r, i);
	free(r.paths);
	cat_txns_fini(&r.txns);
}
