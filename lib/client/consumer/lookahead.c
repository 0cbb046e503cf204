/* What a fetch response shows beyond the records that have been handed out. Damaged batches are
 * left for decode.c to report. */
#include "client/consumer/consumer_int.h"

#include "base/mem.h"
#include "wire/old_batch.h"

#include <stdlib.h>

struct marker {
	int64_t producer_id, offset;
};

static bool marker_is_abort(const struct batch *b)
{
	struct record_iter it;
	struct record r;

	return batch_codec(b) == COMPRESSION_NONE && record_iter_init(&it, b, NULL, 0) == 0 &&
	       record_next(&it, &r) == 1 && control_record_type(&r) == CONTROL_ABORT;
}

/* A transaction begins after its producer's previous marker at the earliest. */
static int64_t markers_next_start(const struct marker *markers, size_t count, int64_t producer_id)
{
	while (count-- > 0)
		if (markers[count].producer_id == producer_id)
			return markers[count].offset + 1;
	return 0;
}

void lookahead_list_aborted(struct fetched *f)
{
	struct marker *markers = NULL;
	size_t count = 0, cap = 0, aborted_cap = 0, len = f->len;
	const uint8_t *data = f->data;
	struct batch b;

	while (batch_next_any(&b, &data, &len) > 0) {
		if (b.magic != BATCH_MAGIC || !batch_is_control(&b) || batch_check(&b) < 0)
			continue;
		if (b.base_offset >= f->part->position && marker_is_abort(&b)) {
			f->aborted = grow_array(f->aborted, f->aborted_count, &aborted_cap,
						sizeof(*f->aborted));
			f->aborted[f->aborted_count++] =
				(struct fetch_response_aborted_transaction){
					.producer_id = b.producer_id,
					.first_offset =
						markers_next_start(markers, count, b.producer_id)};
		}
		markers = grow_array(markers, count, &cap, sizeof(*markers));
		markers[count++] = (struct marker){b.producer_id, b.base_offset};
	}
	free(markers);
}

static void lookahead_batches(const struct consumer *k, const struct fetched *f, timestamp_fn *each,
			      void *ctx)
{
	bool hides_some = k->settings.is_committed_only && f->aborted_count > 0;
	const uint8_t *data = f->data;
	size_t len = f->len;
	struct batch b;

	while (batch_next_any(&b, &data, &len) > 0) {
		if (b.magic != BATCH_MAGIC || batch_check(&b) < 0 || batch_is_control(&b) ||
		    (hides_some && batch_is_transactional(&b)))
			continue;
		batch_sample_timestamps(&b, each, ctx);
	}
}

void consumer_peek_timestamps(const struct consumer *k, struct str topic, int32_t partition,
			      timestamp_fn *each, void *ctx)
{
	const struct kpart *part = consumer_part(k, topic, partition);
	const struct fetched *f;

	if (!part)
		return;
	if (k->in_batch && k->current->part == part) {
		struct record_iter it = k->iter;
		struct record r;

		while (record_next(&it, &r) == 1)
			each(ctx, r.timestamp);
	}
	LIST_FOREACH (&part->fetched, f, struct fetched, part_link)
		if (f->seek_count == part->seek_count)
			lookahead_batches(k, f, each, ctx);
}
