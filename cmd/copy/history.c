/* Recognizes a source log that was rolled back, by the last record that was read from it
 * (transfer/continuity.h). The job's record has a digest of it. */
#include "cmd/copy/copy_int.h"

#include "base/mem.h"

#include <string.h>

/* Whole batches pass without being decompressed, so only a partition's last one before a commit is
 * decoded. This much memory holds them until then. */
#define HELD_BYTES_MAX ((size_t)8 << 20)

void history_set(struct copying *c, struct copy_part *part, struct last_record last)
{
	if (part->held.data) {
		c->held_bytes -= part->held.size_bytes;
		free((void *)part->held.data);
		part->held.data = NULL;
	}
	part->last = last;
}

void history_take_batch(struct copying *c, struct copy_part *part, const struct batch *batch)
{
	history_set(c, part, (struct last_record){0});
	if (c->held_bytes + batch->size_bytes > HELD_BYTES_MAX) {
		part->last = continuity_last_of(&c->history_relay, batch, batch_next_offset(batch));
		return;
	}
	part->held = *batch;
	part->held.data = memcpy(xmalloc(batch->size_bytes), batch->data, batch->size_bytes);
	c->held_bytes += batch->size_bytes;
}

struct job_last history_last(struct copying *c, struct copy_part *part)
{
	const struct last_record *last = &part->last;

	if (part->held.data)
		history_set(c, part,
			    continuity_last_of(&c->history_relay, &part->held, part->next_offset));
	if (last->next_offset == 0 || last->offset >= part->next_offset)
		return (struct job_last){0};
	return (struct job_last){part->next_offset, last->offset, last->digest.timestamp,
				 last->digest.crc};
}

static int history_judge(struct copying *c, const struct stored_offset *o,
			 const struct record_probe *probe, struct err *err)
{
	const struct position *at = &o->at;
	struct copy_part *part = o->part;
	enum continuity verdict = continuity_judge(probe, o->last, part->listed.high_watermark);
	/* Then the consumer continues where that epoch begins, as is right after an unclean
	 * election. But no record from before that offset is known to compare. */
	bool has_later_epoch = at->leader_epoch >= 0 && probe->leader_epoch > at->leader_epoch;

	if (continuity_must_retry(probe))
		return planner_part_error(at->topic, at->partition, KERR_LEADER_NOT_AVAILABLE, err);
	if (verdict == CONTINUITY_DIVERGED && has_later_epoch)
		verdict = CONTINUITY_UNKNOWN;
	if (verdict == CONTINUITY_UNKNOWN && !part->topic->is_unverified) {
		part->topic->is_unverified = true;
		copying_note(c, "%.*s-%d: " CONTINUITY_UNKNOWN_TEXT, STR(at->topic), at->partition);
	}
	part->is_truncated = verdict == CONTINUITY_DIVERGED;
	return 0;
}

int history_check(struct copying *c, const struct stored_offsets *offsets, struct err *err)
{
	const size_t count = offsets->count;
	struct record_probe *probes = xcalloc(count + 1, sizeof(*probes));
	int rc;

	for (size_t i = 0; i < count; i++) {
		const struct stored_offset *o = &offsets->items[i];
		const struct position *at = &o->at;
		const struct copy_part *part = o->part;

		if (part->is_skipped || !offset_resumes(o))
			continue;
		/* Another member's partition matters only once it seems to be done. */
		if (part->is_assigned || c->options.is_dry || at->offset >= part->end_offset)
			probes[i] = (struct record_probe){
				.topic = at->topic,
				.partition = at->partition,
				.offset = o->last.offset,
				.end_offset = o->last.next_offset,
				.log_start_offset = part->listed.log_start_offset,
			};
	}
	rc = continuity_probe(c->source.client, probes, count, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (probes[i].end_offset > 0)
			rc = history_judge(c, &offsets->items[i], &probes[i], err);
	free(probes);
	return rc;
}
