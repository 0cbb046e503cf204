/* Reading remote records through the cache.
 *
 * A read keeps no state but a cursor, so it is simply repeated when more has arrived. The cursor
 * spares a sequential reader the offset index, and knows its pace. Every batch is verified, as
 * the store is not trusted. */
#include "remote/remote_int.h"

#include "base/budget.h"
#include "base/mem.h"
#include "base/say.h"
#include "wire/batch.h"
#include "wire/old_batch.h"

#include <inttypes.h>

#define OFFSET_INDEX_ENTRY_BYTES 8
#define TXN_INDEX_ENTRY_BYTES 34
/* The positions of its fields, after a 2-byte version. */
#define TXN_PRODUCER_ID_POS 2
#define TXN_FIRST_OFFSET_POS 10
#define TXN_LAST_OFFSET_POS 18
#define TXN_LAST_STABLE_OFFSET_POS 26
/* No checksum covers the length of a batch. */
#define BATCH_BYTES_MAX ((size_t)256 << 20)
/* Clients repeat a failed fetch at once: between two errors, their fetches wait. */
#define ERROR_INTERVAL_MS 500
/* Readahead covers what a reader consumes in about this time. */
#define WINDOW_MS 2000
#define WINDOW_BLOCKS_MAX 256

int read_piece(const struct remote_partition *rp, const struct partition *p, int64_t offset,
	       struct remote_piece *piece, struct err *err)
{
	struct lineage lineage = remote_lineage(p);

	if (!metadata_topic_is_loaded(rp->remote, rp->key))
		return E_AGAIN;
	if (catalog_find(&rp->catalog, &lineage, offset, piece) && piece->offset == offset)
		return 0;
	return err_set(err, E_NOT_FOUND,
		       "no segment in " REMOTE_METADATA_TOPIC " has offset %" PRId64, offset);
}

enum kafka_error read_failed(struct remote_partition *rp, int rc, const struct err *err)
{
	int64_t now_ms = remote_now_ms(rp->remote);

	if (rc == E_AGAIN || now_ms < rp->quiet_until_ms) {
		rp->is_awaited = true;
		return KERR_NONE;
	}
	rp->quiet_until_ms = now_ms + ERROR_INTERVAL_MS;
	say_error("%s-%d: cannot read remote records: %s", rp->topic, rp->key.index,
		  err_message(err));
	return rc == E_CORRUPT ? KERR_CORRUPT_MESSAGE : KERR_KAFKA_STORAGE_ERROR;
}

/* ---- Finding a batch ------------------------------------------------------------------------- */

static struct cursor *cursor_for(struct remote_partition *rp, int64_t offset)
{
	struct cursor *within = NULL, *cursor;

	if (!rp->cursors)
		rp->cursors = xcalloc(CURSOR_COUNT, sizeof(*rp->cursors));
	for (cursor = rp->cursors; cursor < rp->cursors + CURSOR_COUNT; cursor++) {
		if (cursor->is_used && cursor->next_offset == offset)
			return cursor;
		if (cursor->offset <= offset && offset < cursor->next_offset)
			within = cursor;
	}
	if (within)
		return within;
	cursor = &rp->cursors[rp->cursor_next++ % CURSOR_COUNT];
	*cursor = (struct cursor){.offset = offset, .next_offset = offset, .is_used = true};
	return cursor;
}

/* Begins a read of `bytes_max` at `offset`. The readahead window grows by what the reader has
 * consumed, and shrinks with the time that it stays away; waiting for the store does not count. So
 * a fast reader doubles it with each round trip, and a slow one holds little more than one
 * fetch. */
static void cursor_pace(const struct remote *remote, struct cursor *cursor, int64_t offset,
			size_t bytes_max)
{
	int64_t thread_count = config_i64(remote->shard->config, CONFIG_REMOTE_LOG_READER_THREADS);
	/* Twice as many as threads: those that arrive are replaced only as the reader advances. */
	int64_t block_count = MIN(2 * thread_count, (int64_t)WINDOW_BLOCKS_MAX);
	int64_t now_ms = remote_now_ms(remote);
	int64_t away_ms = MIN(now_ms - cursor->read_ms, (int64_t)WINDOW_MS);
	int64_t window_bytes = cursor->window_bytes;

	if (offset == cursor->next_offset)
		window_bytes += cursor->given_bytes;
	if (!cursor->is_waiting || away_ms > WINDOW_MS / 2)
		window_bytes -= window_bytes * away_ms / WINDOW_MS;
	cursor->window_bytes = MIN(window_bytes, block_count * BLOCK_BYTES);
	cursor->block_bytes = MAX((int64_t)MIN(bytes_max, (size_t)BLOCK_BYTES), BLOCK_BYTES_MIN);
	while (cursor->block_bytes < BLOCK_BYTES && 4 * cursor->block_bytes <= window_bytes)
		cursor->block_bytes = MIN(2 * cursor->block_bytes, BLOCK_BYTES);
	cursor->given_bytes = 0;
	cursor->read_ms = now_ms;
}

static int read_damaged(struct remote_partition *rp, const struct remote_segment *s, int64_t pos,
			int64_t len, struct err *err)
{
	char id[UUID_TEXT_LEN + 1];

	cache_reject(rp, s, pos, len);
	return err_set(err, E_CORRUPT, "segment %020" PRId64 "-%s is damaged at byte %" PRId64,
		       s->start_offset, uuid_format(s->id, id), pos);
}

static bool batch_fits(const struct remote_segment *s, const struct batch *b)
{
	return batch_check(b) == 0 && b->base_offset >= s->start_offset &&
	       b->base_offset < s->end_offset && batch_next_offset(b) <= s->end_offset;
}

/* Of the batch at the cursor. */
static int read_header(struct remote_partition *rp, const struct remote_segment *s,
		       const struct cursor *cursor, struct batch *out, struct err *err)
{
	uint8_t header[BATCH_HEADER_BYTES];
	int64_t pos = cursor->pos;
	int64_t len = MIN((int64_t)sizeof(header), s->size_bytes - pos);
	int rc = cache_require(rp, s, pos, len, cursor->block_bytes, err);

	if (rc < 0)
		return rc;
	if (batch_parse_header_any(out, header, cache_copy(rp, s, pos, (size_t)len, header)) < 0 ||
	    !batch_fits(s, out) || (int64_t)out->size_bytes > s->size_bytes - pos ||
	    out->size_bytes > MIN(BATCH_BYTES_MAX, budget_size()))
		return read_damaged(rp, s, pos, len, err);
	return 0;
}

/* A position at or before the batch of `offset`, if the index is intact. */
static int index_lookup(struct remote_partition *rp, const struct remote_segment *s, int64_t offset,
			int64_t *pos, struct err *err)
{
	struct slice index;
	size_t low = 0, high;
	int rc = cache_index(rp, s, TIERED_OFFSET_INDEX, &index, err);

	if (rc < 0)
		return rc;
	for (high = index.len / OFFSET_INDEX_ENTRY_BYTES; low < high;) {
		size_t middle = low + (high - low) / 2;

		if (be32(index.data + middle * OFFSET_INDEX_ENTRY_BYTES) <=
		    offset - s->start_offset)
			low = middle + 1;
		else
			high = middle;
	}
	*pos = low ? be32(index.data + (low - 1) * OFFSET_INDEX_ENTRY_BYTES + 4) : 0;
	if (*pos >= s->size_bytes)
		*pos = 0;
	return 0;
}

/* Sets the cursor to where the scan for `offset` begins. */
static int cursor_place(struct remote_partition *rp, struct cursor *cursor,
			const struct remote_segment *s, int64_t offset, struct err *err)
{
	int64_t pos = 0;
	int rc = 0;

	if (!uuid_eq(cursor->segment_id, s->id)) {
		if (offset > s->start_offset && s->size_bytes > cursor->block_bytes)
			rc = index_lookup(rp, s, offset, &pos, err);
		if (rc < 0)
			return rc;
		cursor->segment_id = s->id;
		cursor->pos = pos;
		cursor->min_base_offset = s->start_offset;
		cursor->is_from_index = pos > 0;
	} else if (offset == cursor->next_offset && cursor->next_pos > cursor->pos) {
		cursor->pos = cursor->next_pos;
		cursor->min_base_offset = offset;
	}
	cursor->offset = cursor->next_offset = offset;
	cursor->next_pos = cursor->pos;
	return 0;
}

/* Moves the cursor to the first batch that ends after piece->offset, or to the end of the segment.
 * It keeps its progress if a block is missing, so a waiting reader does not pin the index. */
static int cursor_seek(struct remote_partition *rp, struct cursor *cursor,
		       const struct remote_piece *piece, struct batch *b, struct err *err)
{
	const struct remote_segment *s = piece->segment;
	int rc = cursor_place(rp, cursor, s, piece->offset, err);

	if (rc < 0)
		return rc;
	/* The index has no checksum: if it is wrong, the segment is scanned from its start. */
	if (cursor->is_from_index) {
		rc = read_header(rp, s, cursor, b, err);
		if (rc < 0 && rc != E_CORRUPT)
			return rc;
		if (rc == E_CORRUPT || b->base_offset > piece->offset)
			cursor->next_pos = cursor->pos = 0;
		cursor->is_from_index = false;
	}
	while (cursor->pos < s->size_bytes) {
		int64_t overlap;

		rc = read_header(rp, s, cursor, b, err);
		if (rc < 0)
			return rc;
		/* Nor has a base offset: one that is too low must not make the batch look older. */
		overlap = MAX(cursor->min_base_offset - b->base_offset, (int64_t)0);
		if (batch_next_offset(b) > piece->offset - overlap)
			return overlap ? read_damaged(rp, s, cursor->pos, BATCH_HEADER_BYTES, err)
				       : 0;
		cache_release(rp, s, cursor->pos, cursor->pos + (int64_t)b->size_bytes);
		cursor->next_pos = cursor->pos += (int64_t)b->size_bytes;
		cursor->min_base_offset = batch_next_offset(b);
		cursor->window_bytes += (int64_t)b->size_bytes;
	}
	return 0;
}

/* ---- Reading batches ------------------------------------------------------------------------- */

/* False unless a remote segment begins where the piece ends. */
static bool piece_advance(const struct remote_partition *rp, const struct partition *p,
			  struct remote_piece *piece)
{
	struct lineage lineage = remote_lineage(p);
	int64_t offset = piece->end_offset;

	return offset < log_local_start_offset(p->log) &&
	       catalog_find(&rp->catalog, &lineage, offset, piece) &&
	       piece->segment->start_offset == offset && piece->segment->size_bytes > 0;
}

static void read_ahead(struct remote_partition *rp, const struct partition *p,
		       struct remote_piece piece, const struct cursor *cursor)
{
	int64_t pos = cursor->next_pos;
	struct slice index;
	struct err err = {0};

	for (int64_t left = cursor->window_bytes; left > 0;) {
		int64_t end_pos;

		if (pos >= piece.segment->size_bytes) {
			if (!piece_advance(rp, p, &piece))
				return;
			pos = 0;
		}
		end_pos = cache_prefetch(rp, piece.segment, pos, cursor->block_bytes);
		if (end_pos == pos)
			break;
		left -= end_pos - pos;
		pos = end_pos;
	}
	/* This index is small or empty, and makes the store load the manifest before the blocks. */
	if (piece.segment->size_bytes - pos < cursor->window_bytes && piece_advance(rp, p, &piece))
		(void)!cache_index(rp, piece.segment, TIERED_TXN_INDEX, &index, &err);
}

/* Shortens out->bytes to the intact batches that end at or below `bound_offset`. */
static void batches_verify(const struct remote_segment *s, int64_t offset, int64_t bound_offset,
			   struct remote_batches *out)
{
	struct remote_batches trusted = {.next_offset = offset};
	const uint8_t *next = out->bytes.data;
	size_t left = out->bytes.len;
	struct batch b;

	out->bytes.len = 0;
	out->next_offset = offset;
	while (batch_next_any(&b, &next, &left) == 1 && batch_fits(s, &b) &&
	       batch_next_offset(&b) <= bound_offset && batch_any_crc_ok(&b)) {
		bool follows_gap = b.base_offset > out->next_offset;

		/* No checksum covers a base offset. One that is too high looks like a gap, until
		 * the next batch overlaps it. */
		if (out->bytes.len > 0 && b.base_offset < out->next_offset) {
			out->bytes.len = trusted.bytes.len;
			out->next_offset = trusted.next_offset;
			return;
		}
		trusted = *out;
		out->bytes.len += b.size_bytes;
		out->next_offset = batch_next_offset(&b);
		out->has_transactions |= batch_is_transactional(&b);
		if (!follows_gap)
			trusted = *out;
	}
}

/* `first` is the batch at the cursor. */
static int cursor_read(struct remote_partition *rp, struct cursor *cursor,
		       const struct remote_segment *s, const struct batch *first, size_t bytes_max,
		       int64_t bound_offset, struct remote_batches *out, struct err *err)
{
	int rc = cache_require(rp, s, cursor->pos, (int64_t)first->size_bytes, cursor->block_bytes,
			       err);

	if (rc < 0)
		return rc;
	out->bytes = cache_slice(rp, s, cursor->pos, MAX(bytes_max, first->size_bytes));
	batches_verify(s, cursor->offset, bound_offset, out);
	if (out->bytes.len == 0) {
		slice_unref(&out->bytes);
		return read_damaged(rp, s, cursor->pos, (int64_t)first->size_bytes, err);
	}
	out->first_batch_bytes = first->size_bytes;
	cursor->next_offset = out->next_offset;
	cursor->next_pos = cursor->pos + (int64_t)out->bytes.len;
	cursor->given_bytes = (int64_t)out->bytes.len;
	cache_release(rp, s, cursor->pos, cursor->next_pos);
	return 0;
}

int read_batches(struct remote_partition *rp, const struct partition *p,
		 const struct remote_piece *piece, const struct read_options *options,
		 struct remote_batches *out, struct err *err)
{
	const struct remote_segment *s = piece->segment;
	int64_t end_offset = MIN(piece->end_offset, log_local_start_offset(p->log));
	int64_t bound_offset = MIN(end_offset, partition_read_bound(p, options->isolation));
	struct cursor *cursor = cursor_for(rp, piece->offset);
	struct batch first;
	int rc;

	*out = (struct remote_batches){.next_offset = piece->offset};
	cursor_pace(rp->remote, cursor, piece->offset, options->bytes_max);
	rc = cursor_seek(rp, cursor, piece, &first, err);
	cursor->is_waiting = rc == E_AGAIN;
	if (rc < 0)
		return rc;
	/* Compaction has removed the rest, before the topic was tiered. */
	if (cursor->pos == s->size_bytes || first.base_offset >= end_offset) {
		out->next_offset = end_offset;
		return 0;
	}
	if (first.base_offset >= bound_offset ||
	    (first.size_bytes > options->bytes_max && !options->whole_first_batch))
		return 0;
	rc = cursor_read(rp, cursor, s, &first, options->bytes_max, bound_offset, out, err);
	cursor->is_waiting = rc == E_AGAIN;
	if (rc < 0)
		return rc;
	read_ahead(rp, p, *piece, cursor);
	return 0;
}

/* ---- Aborted transactions -------------------------------------------------------------------- */

/* Adds the aborted transactions whose marker is in the piece, and which began below `end_offset`.
 * 1: no later one did. */
static int aborted_in_piece(struct remote_partition *rp, const struct remote_piece *piece,
			    int64_t end_offset, struct arena *arena, struct read_result *result,
			    struct err *err)
{
	struct slice index;
	int rc = cache_index(rp, piece->segment, TIERED_TXN_INDEX, &index, err);

	for (size_t pos = 0; rc == 0 && pos < index.len; pos += TXN_INDEX_ENTRY_BYTES) {
		const uint8_t *entry = index.data + pos;
		struct log_aborted_txn txn;
		int64_t marker_offset;

		if (index.len - pos < TXN_INDEX_ENTRY_BYTES || be16(entry) != 0)
			return err_set(err, E_CORRUPT,
				       "the transaction index at offset %" PRId64 " is damaged",
				       piece->segment->start_offset);
		txn = (struct log_aborted_txn){(int64_t)be64(entry + TXN_PRODUCER_ID_POS),
					       (int64_t)be64(entry + TXN_FIRST_OFFSET_POS)};
		marker_offset = (int64_t)be64(entry + TXN_LAST_OFFSET_POS);
		if (marker_offset < piece->offset || marker_offset >= piece->end_offset)
			continue;
		if (txn.first_offset < end_offset)
			log_aborted_add(arena, &result->aborted, &result->aborted_count, txn);
		if ((int64_t)be64(entry + TXN_LAST_STABLE_OFFSET_POS) >= end_offset)
			return 1;
	}
	return rc;
}

/* Of [offset, end_offset). Their markers may be in any later segment. */
static int read_aborted(struct remote_partition *rp, struct partition *p, int64_t offset,
			int64_t end_offset, struct arena *arena, struct read_result *result,
			struct err *err)
{
	int64_t local_offset = log_local_start_offset(p->log);
	struct remote_piece piece = {0};

	for (; offset < local_offset; offset = piece.end_offset) {
		int rc = read_piece(rp, p, offset, &piece, err);

		piece.end_offset = MIN(piece.end_offset, local_offset);
		if (rc == 0 && piece.segment->has_txn_index)
			rc = aborted_in_piece(rp, &piece, end_offset, arena, result, err);
		if (rc != 0)
			return MIN(rc, 0);
	}
	return log_aborted_between(p->log, local_offset, end_offset, NULL, arena, &result->aborted,
				   &result->aborted_count, err);
}

/* ---- For fetches ----------------------------------------------------------------------------- */

/* No remote record follows the offset that was asked for. */
static void read_first_local(struct partition *p, struct read_options options, struct arena *arena,
			     struct read_result *result, struct slice *records)
{
	options.offset = log_local_start_offset(p->log);
	options.last_fetched_epoch = -1;
	options.uncached = NULL;
	partition_read(p, &options, arena, result);
	if (partition_read_bytes(p, result, NULL, records) == 0)
		records->len = result->records.len;
	result->records = (struct file_range){0};
}

bool remote_read(struct shard *on, struct partition *p, const struct read_options *options,
		 struct arena *arena, struct read_result *result, struct slice *records)
{
	struct remote_partition *rp = remote_partition_of(on->remote, p->key, p->topic);
	struct remote_batches batches = {.next_offset = options->offset};
	struct remote_piece piece = {0};
	struct err err = {0};
	int rc;

	assert(result->is_remote);
	*records = SLICE_NULL;
	if (options->bytes_max == 0 && !options->whole_first_batch)
		return true;
	do {
		if (batches.next_offset >= log_local_start_offset(p->log)) {
			read_first_local(p, *options, arena, result, records);
			return true;
		}
		rc = read_piece(rp, p, batches.next_offset, &piece, &err);
		if (rc == 0)
			rc = read_batches(rp, p, &piece, options, &batches, &err);
	} while (rc == 0 && !batches.bytes.data && batches.next_offset > piece.offset);
	if (rc == 0 && batches.has_transactions && options->isolation == READ_COMMITTED)
		rc = read_aborted(rp, p, piece.offset, batches.next_offset, arena, result, &err);
	if (rc == 0) {
		*records = batches.bytes;
		result->first_batch_bytes = batches.first_batch_bytes;
		return true;
	}
	slice_unref(&batches.bytes);
	result->aborted_count = 0;
	result->error = read_failed(rp, rc, &err);
	return result->error != KERR_NONE;
}
