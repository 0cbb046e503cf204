#include "client/consumer/replay.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/admin/admin.h"

/* A poll does not return when only a position has become known, as in a topic whose records have
 * all been deleted. */
#define POSITION_CHECK_MS 100

int replay_open(struct replay *r, struct client *client, const struct replay_options *options,
		struct err *err)
{
	const struct consumer_options whole_batches = {.records_max = SIZE_MAX};

	*r = (struct replay){.options = *options, .client = client};
	r->ends = xcalloc(options->partition_count, sizeof(*r->ends));
	for (size_t i = 0; i < options->partition_count; i++)
		r->ends[i] = (struct position){.topic = options->topic,
					       .partition = (int32_t)i,
					       .offset = OFFSET_BEGINNING,
					       .leader_epoch = -1};

	int rc = consumer_new(&r->consumer, client, &whole_batches, err);

	if (rc < 0)
		return rc;
	return consumer_assign(r->consumer, r->ends, options->partition_count, err);
}

void replay_close(struct replay *r)
{
	consumer_free(r->consumer);
	free(r->ends);
}

int64_t replay_position(const struct replay *r, int32_t partition)
{
	return consumer_position(r->consumer, r->options.topic, partition);
}

static int64_t replay_position_sum(const struct replay *r)
{
	int64_t sum = 0;

	for (size_t i = 0; i < r->options.partition_count; i++)
		sum += replay_position(r, (int32_t)i);
	return sum;
}

/* Applies at most one batch. Returns 1 if it has made progress, else 0. */
static int replay_poll(struct replay *r, int64_t timeout_ms, struct err *err)
{
	uint64_t fetch_bytes = consumer_stats(r->consumer)->fetch_bytes;
	int64_t position_sum = replay_position_sum(r);
	struct consumer_batch batch;
	int rc = consumer_poll(r->consumer, timeout_ms, &batch, err);

	if (rc < 0)
		return rc;
	if (rc > 0) {
		rc = r->options.apply(r->options.ctx, batch.records, batch.count, err);
		return rc < 0 ? rc : 1;
	}
	/* A poll also returns nothing after it has passed a transaction marker. */
	if (replay_position_sum(r) != position_sum)
		return 1;
	r->drained_bytes = fetch_bytes;
	return 0;
}

bool replay_is_readable(const struct replay *r)
{
	return consumer_stats(r->consumer)->fetch_bytes != r->drained_bytes;
}

int replay_drain(struct replay *r, struct err *err)
{
	int rc;

	do
		rc = replay_poll(r, 0, err);
	while (rc > 0);
	return rc;
}

/* High watermarks, not last stable offsets: an open transaction must not hide what was committed
 * after it. */
static int replay_find_ends(struct replay *r, struct err *err)
{
	size_t count = r->options.partition_count;

	for (size_t i = 0; i < count; i++)
		r->ends[i].offset = OFFSET_END;

	int rc = admin_offsets(r->client, r->ends, count, false, NULL, err);

	for (size_t i = 0; rc == 0 && i < count; i++)
		if (r->ends[i].error)
			rc = admin_error(err, r->ends[i].error, STR_NULL, "reading %.*s-%zu",
					 STR(r->options.topic), i);
	return rc;
}

static bool replay_is_at_ends(const struct replay *r)
{
	for (size_t i = 0; i < r->options.partition_count; i++)
		if (r->ends[i].offset > 0 && replay_position(r, (int32_t)i) < r->ends[i].offset)
			return false;
	return true;
}

int replay_catch_up(struct replay *r, int64_t stall_ms, struct err *err)
{
	int rc = replay_find_ends(r, err);
	int64_t progress_ms = clock_mono_ms();

	while (rc >= 0 && !replay_is_at_ends(r)) {
		if (rc > 0 || consumer_is_receiving(r->consumer))
			progress_ms = clock_mono_ms();
		else if (stall_ms >= 0 && clock_mono_ms() - progress_ms >= stall_ms)
			return err_set(err, E_TIMEOUT, "timed out reading %.*s",
				       STR(r->options.topic));
		rc = replay_poll(r, POSITION_CHECK_MS, err);
	}
	return MIN(rc, 0);
}
