#include "range/tail.h"

#include "base/order.h"
#include "client/admin/batch_deadline.h"
#include "client/admin/peek.h"

#include <stdlib.h>

/* Sampled offsets per wanted record: every second one may be a transaction marker. */
#define SAMPLE_FACTOR 2
/* Sampling costs round trips, and its batches are downloaded twice. It pays only if the range has
 * this many offsets, and this many times as many as the sample. */
#define RANGE_OFFSETS_MIN 2000
#define RANGE_FACTOR_MIN 4
/* ListOffsets may search remote segments, and so wait for a store that the tail does not need. */
#define LOOKUP_MS 1000
#define LOOKUP_ROUND_TRIPS 6

struct sample {
	int64_t *timestamps;
	size_t count, cap;
};

struct sample_part {
	struct sample *sample;
	struct bounds *bounds;
};

/* The number of offsets among the last `depth` of each range. */
static int64_t tail_offset_count(const struct bounds *parts, size_t count, int64_t depth)
{
	int64_t sum = 0;

	for (const struct bounds *b = parts; b < parts + count; b++)
		if (!b->error)
			sum += MIN(b->end_offset - b->start_offset, depth);
	return sum;
}

/* How many offsets to sample in each partition; 0 if sampling does not pay. */
static int64_t tail_sample_depth(const struct bounds *parts, size_t count, int64_t record_count)
{
	int64_t total = tail_offset_count(parts, count, record_count);

	if (total < RANGE_OFFSETS_MIN)
		return 0;
	for (int64_t depth = SAMPLE_FACTOR;; depth *= 2) {
		int64_t sampled = tail_offset_count(parts, count, depth);

		if (sampled > total / RANGE_FACTOR_MIN)
			return 0;
		if (sampled >= SAMPLE_FACTOR * record_count)
			return depth;
	}
}

static void sample_add(struct peek_target *t, const struct batch *b UNUSED, const struct record *r)
{
	const struct sample_part *part = t->owner;
	struct sample *s = part->sample;

	if (r && r->offset < part->bounds->end_offset && s->count < s->cap)
		s->timestamps[s->count++] = r->timestamp;
}

/* Sets `oldest_ms` to the lower bound, or to -1 if the sample has too few records. A partition that
 * cannot be read gets an `error`. */
static int tail_sample(struct admin_batch *batch, bool read_committed, int64_t record_count,
		       struct bounds *parts, size_t count, int64_t *oldest_ms, struct err *err)
{
	struct arena *a = &batch->arena;
	int64_t depth = tail_sample_depth(parts, count, record_count);

	*oldest_ms = -1;
	if (depth == 0)
		return 0;

	struct sample sample = {.cap = (size_t)tail_offset_count(parts, count, depth)};
	struct sample_part *owners = arena_array(a, count, sizeof(*owners));
	struct peek peek = {
		.client = batch->client,
		.targets = arena_array(a, count, sizeof(*peek.targets)),
		.mode = read_committed ? PEEK_READ_COMMITTED : PEEK_READ_UNCOMMITTED,
		.fails_fast = true,
		.visit = sample_add,
	};

	sample.timestamps = arena_array(a, sample.cap, sizeof(*sample.timestamps));
	for (struct bounds *b = parts; b < parts + count; b++) {
		int64_t offset_count = tail_offset_count(b, 1, depth);

		if (offset_count == 0)
			continue;
		owners[peek.count] = (struct sample_part){&sample, b};
		peek.targets[peek.count] =
			(struct peek_target){.topic = b->topic,
					     .partition = b->partition,
					     .offset = b->end_offset - offset_count,
					     .record_count = offset_count,
					     .owner = &owners[peek.count]};
		peek.count++;
	}

	int rc = peek_run(&peek, err);

	if (rc < 0 || sample.count < (size_t)record_count)
		return rc;
	for (size_t i = 0; i < peek.count; i++)
		owners[i].bounds->error = peek.targets[i].error;
	qsort(sample.timestamps, sample.count, sizeof(int64_t), int64_order);
	*oldest_ms = sample.timestamps[sample.count - (size_t)record_count];
	return 0;
}

int tail_narrow(struct client *client, bool read_committed, int64_t record_count,
		struct bounds *parts, size_t count, struct err *err)
{
	struct admin_batch batch;
	struct err ignored = {0};
	int64_t oldest_ms;

	admin_batch_init(&batch, client, true);

	struct bounds *narrow = arena_memdup(&batch.arena, parts, count * sizeof(*parts));
	int rc = tail_sample(&batch, read_committed, record_count, narrow, count, &oldest_ms,
			     &ignored);

	if (rc == 0 && oldest_ms > 0) {
		struct batch_deadline deadline;

		batch_deadline_start(&deadline, &batch,
				     LOOKUP_MS + LOOKUP_ROUND_TRIPS * client_round_trip_ms(client));
		rc = bounds_skip_older(&batch, oldest_ms, narrow, count, &ignored);
		batch_deadline_stop(&deadline);
	}
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (!narrow[i].error)
			parts[i] = narrow[i];
	admin_batch_fini(&batch);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}
