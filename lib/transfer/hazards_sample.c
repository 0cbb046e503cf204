/* The records that the checks before a run look at. */
#include "transfer/hazards_int.h"

#include "transfer/configs.h"

int hazards_read_sample(struct log_sample *sample, struct err *err)
{
	sample->parts_max = MAX(sample->parts_max, (size_t)SAMPLE_PARTS_MAX);
	sample->record_count = sample->oldest_count = SAMPLE_RECORD_COUNT;
	return log_sample_read(sample, err);
}

bool hazards_concern_topic(const struct transfer *t, const struct transfer_topic *topic)
{
	return !topic_is_skipped(topic) &&
	       (t->options.is_for_verify || transfer_has_pending(topic));
}

/* Visits the batches that have the SAMPLE_RECORD_COUNT offsets from `offset` on. A damaged one is
 * left for the run to report. */
static void store_visit(struct transfer *t, const struct transfer_part *part, int64_t offset,
			const struct log_sample *sample)
{
	const struct transfer_reader *store = t->options.reader;
	const int64_t end_offset = MIN(offset + SAMPLE_RECORD_COUNT, part->end_offset);
	struct transfer_part probe = *part;
	struct err ignored = {0};
	struct record_iter it;
	struct batch batch;
	struct record r;

	for (probe.next_offset = offset; probe.next_offset < end_offset;
	     probe.next_offset = batch_next_offset(&batch)) {
		if (store->read(store->ctx, &probe, &batch, &ignored) <= 0 ||
		    batch_check(&batch) < 0 || !batch_crc_ok(&batch) ||
		    batch_next_offset(&batch) <= probe.next_offset ||
		    relay_open(&t->relay, &batch, &it, &ignored) < 0)
			return;
		while (relay_next(&it, &r, &ignored) > 0)
			sample->visit(sample->ctx, part->topic->name, part->index, &r);
	}
}

/* Both ends of what is left to move, in the first partition that has any. */
static void store_sample(struct transfer *t, const struct transfer_topic *topic,
			 const struct log_sample *sample)
{
	for (int32_t i = 0; i < topic->part_count; i++) {
		const struct transfer_part *p = topic->parts[i];
		const int64_t tail_offset = p->end_offset - SAMPLE_RECORD_COUNT;

		if (p->is_skipped || p->next_offset >= p->end_offset)
			continue;
		store_visit(t, p, p->next_offset, sample);
		if (tail_offset > p->next_offset)
			store_visit(t, p, tail_offset, sample);
		return;
	}
}

int hazards_sample(struct transfer *t, hazards_topic_fn *selects, struct log_sample sample,
		   struct err *err)
{
	sample.client = t->options.from;
	for (size_t i = 0; i < t->topic_count; i++) {
		const struct transfer_topic *topic = t->topics[i];

		if (!selects(t, topic))
			continue;
		sample.parts_max++;
		if (!sample.client)
			store_sample(t, topic, &sample);
		for (int32_t j = 0; sample.client && j < topic->part_count; j++)
			log_sample_add(&sample, topic->name, j);
	}
	return hazards_read_sample(&sample, err);
}
