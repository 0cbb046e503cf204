#include "wire/batch_times.h"

void batch_sample_timestamps(const struct batch *b, timestamp_fn *each, void *ctx)
{
	struct record_iter it;
	struct record r;

	if (b->record_count <= 0)
		return;
	if (batch_codec(b) != COMPRESSION_NONE) {
		each(ctx, b->max_timestamp);
		/* Compaction and LogAppendTime leave a base timestamp that is no record's. */
		if (b->record_count > 1 && batch_is_producible(b))
			each(ctx, b->base_timestamp);
	} else if (record_iter_init(&it, b, NULL, 0) == 0) {
		while (record_next(&it, &r) == 1)
			each(ctx, r.timestamp);
	}
}
