/* Finding remote records by timestamp. */
#include "remote/remote_int.h"

#include "wire/old_batch.h"

#define TIME_INDEX_ENTRY_BYTES 12
#define SEARCH_BYTES ((size_t)64 * 1024)

/* Moves search->offset past the records that the time index knows to be older. */
static int search_skip_older(struct remote_partition *rp, const struct remote_piece *piece,
			     struct remote_search *search, struct err *err)
{
	struct slice index;
	size_t low = 0, high;
	int rc;

	if (search->offset < search->indexed_end_offset)
		return 0;
	rc = cache_index(rp, piece->segment, TIERED_TIME_INDEX, &index, err);
	if (rc < 0)
		return rc;
	search->indexed_end_offset = piece->end_offset;
	for (high = index.len / TIME_INDEX_ENTRY_BYTES; low < high;) {
		size_t middle = low + (high - low) / 2;

		if ((int64_t)be64(index.data + middle * TIME_INDEX_ENTRY_BYTES) < search->timestamp)
			low = middle + 1;
		else
			high = middle;
	}
	if (low > 0) {
		int64_t offset = piece->segment->start_offset +
				 be32(index.data + (low - 1) * TIME_INDEX_ENTRY_BYTES + 8);

		if (offset < piece->segment->end_offset) /* the index has no checksum */
			search->offset = MAX(search->offset, MIN(offset, piece->end_offset - 1));
	}
	return 0;
}

/* 1: found. */
static int search_batch(struct compressor *codecs, struct batch b,
			const struct remote_search *search, struct log_timestamp *out)
{
	struct slice upgraded = SLICE_NULL;
	struct record_iter it;
	struct record r;
	int rc = 0;

	if (b.magic < BATCH_MAGIC) {
		rc = old_batch_upgrade(&b, codecs, &upgraded);
		if (rc == 0)
			rc = batch_parse(&b, upgraded.data, upgraded.len);
	}
	if (rc == 0)
		rc = record_iter_init(&it, &b, codecs, 0);
	while (rc >= 0 && (rc = record_next(&it, &r)) == 1) {
		if (r.timestamp >= search->timestamp && r.offset >= search->offset) {
			*out = (struct log_timestamp){r.timestamp, r.offset,
						      b.partition_leader_epoch};
			break;
		}
	}
	slice_unref(&upgraded);
	compressor_release(codecs);
	return rc;
}

/* Looks at the next batches of the piece. 1: found. */
static int search_step(struct remote_partition *rp, const struct partition *p,
		       struct remote_piece piece, struct remote_search *search,
		       struct log_timestamp *out, struct err *err)
{
	const struct read_options options = {
		.bytes_max = SEARCH_BYTES, .whole_first_batch = true, .isolation = READ_LOG_END};
	struct remote_batches batches;
	struct slice left;
	struct batch b;
	int rc = search_skip_older(rp, &piece, search, err);

	piece.offset = search->offset;
	if (rc == 0)
		rc = read_batches(rp, p, &piece, &options, &batches, err);
	if (rc < 0)
		return rc;
	left = batches.bytes;
	while (rc == 0 && left.len > 0 && batch_next_any(&b, &left.data, &left.len) == 1)
		if (b.max_timestamp >= search->timestamp)
			rc = search_batch(rp->remote->topic.compressor, b, search, out);
	slice_unref(&batches.bytes);
	if (rc < 0)
		return err_set(err, E_CORRUPT, "a batch cannot be decoded: %s", err_text(rc));
	if (rc == 0)
		search->offset = batches.next_offset;
	return rc;
}

/* The largest timestamp of the remote records. */
static int search_max_timestamp(const struct remote_partition *rp, const struct partition *p,
				int64_t *out, struct err *err)
{
	struct remote_piece piece = {.end_offset = log_start_offset(p->log)};

	for (*out = 0; piece.end_offset < log_local_start_offset(p->log);) {
		int rc = read_piece(rp, p, piece.end_offset, &piece, err);

		if (rc < 0)
			return rc;
		*out = MAX(*out, piece.segment->max_timestamp);
	}
	return 0;
}

/* 1: a remote record has the timestamp, or a later one. */
static int search_run(struct remote_partition *rp, const struct partition *p,
		      struct remote_search *search, struct log_timestamp *out, struct err *err)
{
	struct remote_piece piece = {0};
	int rc = 0;

	search->offset = MAX(search->offset, log_start_offset(p->log));
	while (rc == 0 && search->offset < log_local_start_offset(p->log)) {
		rc = read_piece(rp, p, search->offset, &piece, err);
		if (rc == 0 && piece.segment->max_timestamp < search->timestamp)
			search->offset = piece.end_offset;
		else if (rc == 0)
			rc = search_step(rp, p, piece, search, out, err);
	}
	return rc;
}

/* The last uploaded offset stays known when the log start has passed it; -1: it has not. */
static int64_t expired_last_offset(struct remote *remote, const struct partition *p)
{
	int64_t end_offset =
		remote_partition_of(remote, p->key, p->topic)->catalog.copied_end_offset;

	return end_offset <= log_start_offset(p->log) ? end_offset - 1 : -1;
}

bool remote_list_offset(struct shard *on, struct partition *p,
			const struct list_offset_options *options, struct remote_search *search,
			struct list_offset_result *out)
{
	bool wants_max = options->timestamp == LIST_MAX_TIMESTAMP;
	struct remote_partition *rp;
	struct log_timestamp found = {0};
	struct err err = {0};
	int rc = 0;

	partition_list_offset(p, options, out);
	if (options->timestamp == LIST_LATEST_TIERED && out->error == KERR_NONE && p->tier &&
	    out->offset < 0)
		out->offset = expired_last_offset(on->remote, p);
	if ((options->timestamp < 0 && !wants_max) ||
	    (out->error != KERR_NONE && out->error != KERR_OFFSET_NOT_AVAILABLE) ||
	    (options->uncached && options->uncached->file) ||
	    log_start_offset(p->log) == log_local_start_offset(p->log))
		return true;
	rp = remote_partition_of(on->remote, p->key, p->topic);
	if (!search->has_begun) {
		search->timestamp = options->timestamp;
		rc = wants_max ? search_max_timestamp(rp, p, &search->timestamp, &err) : 0;
		search->has_begun = rc == 0;
	}
	/* Of equal timestamps, the first counts. */
	if (rc == 0 && !(wants_max && out->timestamp > search->timestamp))
		rc = search_run(rp, p, search, &found, &err);
	if (rc < 0) {
		*out = (struct list_offset_result){read_failed(rp, rc, &err), -1, -1, -1};
		return out->error != KERR_NONE;
	}
	if (rc == 1 && found.offset < partition_read_bound(p, options->isolation))
		*out = (struct list_offset_result){KERR_NONE, found.timestamp, found.offset,
						   found.leader_epoch};
	return true;
}
