#include "cmd/copy/dry_run.h"

#include "cmd/copy/copy_int.h"

/* Shared among the partitions. Well above the default of --dead-letter-limit. */
#define SAMPLE_RECORDS 1000
#define POLL_MS 500

/* Gives a span for each partition that has records to copy. */
static size_t dry_run_make_spans(struct copying *c, struct span **out)
{
	struct span *spans = arena_array(&c->session_arena, c->left_count + 1, sizeof(*spans));
	size_t count = 0;

	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];

		for (struct copy_part *part = t->parts; part < t->parts + t->part_count; part++) {
			int64_t end_offset = MIN(part->end_offset, part->listed.last_stable_offset);

			if (!part->is_positioned || part->next_offset >= end_offset)
				continue;
			part->span = &spans[count++];
			*part->span = (struct span){.topic = t->name,
						    .topic_id = t->id,
						    .partition = part->index,
						    .leader_epoch = -1,
						    .offset = part->next_offset,
						    .end_offset = end_offset,
						    .owner = part};
		}
	}
	*out = spans;
	return count;
}

/* Reads whole batches, until each partition has had its share of `records_max`. */
static int dry_run_read_spans(struct copying *c, int64_t records_max, struct err *err)
{
	struct span *spans;
	const size_t count = dry_run_make_spans(c, &spans);
	int64_t *read_counts = arena_zalloc(&c->session_arena, (count + 1) * sizeof(*read_counts));
	int rc = reader_init(&c->reader, c->source.client, err);

	if (rc == 0)
		rc = reader_assign(&c->reader, spans, count, err);
	while (rc >= 0 && c->reader.left_count > 0 && !c->is_stopping && !copying_is_full(c)) {
		struct reading b;

		rc = reader_next(&c->reader, POLL_MS, &b, err);
		if (rc <= 0)
			continue;

		const struct copy_part *part = b.span->owner;
		int64_t *read_count = &read_counts[b.span - spans];

		/* Only a run's checkpoints tell whether it has missed tombstones. */
		b.is_compacted = false;
		rc = copy_batch(c, &b, err);
		*read_count += MIN((int64_t)b.batch.record_count, b.end_offset - b.first_offset);
		if (part->is_done || *read_count >= records_max / (int64_t)count)
			reader_finish(&c->reader, b.span);
	}
	checkpoint_finish(c, COMMIT_DONE);
	return MIN(rc, 0);
}

/* The sample is counted from zero, so that options.records_max ends it as it would end a run. */
static int dry_run_sample(struct copying *c, struct err *err)
{
	int64_t *counts = arena_array(&c->session_arena, c->plan_count + 1, sizeof(*counts));
	const int64_t total = c->copied_count;

	for (size_t i = 0; i < c->plan_count; i++)
		counts[i] = c->plan[i]->copied_count;
	c->copied_count = 0;

	const int rc = dry_run_read_spans(c, SAMPLE_RECORDS, err);

	for (size_t i = 0; i < c->plan_count; i++)
		c->plan[i]->copied_count = rc < 0 ? 0 : counts[i];
	c->copied_count = rc < 0 ? 0 : total;
	return rc;
}

int dry_run_read(struct copying *c, struct err *err)
{
	const struct copy_options *o = &c->options;

	if (o->to_origin)
		return dry_run_read_spans(c, INT64_MAX, err);
	if (o->pipe)
		copying_note(c, "a dry run does not start the command of --pipe");
	if (copying_selects(c) || o->writes_text || o->pipe || c->ids == IDS_TARGET)
		return dry_run_sample(c, err);
	return 0;
}
