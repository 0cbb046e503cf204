/* Data that a target cluster lacks because the source removed it first: offsets that retention has
 * deleted, and tombstones that may have expired (lateness.h). Both are committed with the progress,
 * so a run that is killed or taken over leaves them for the next one to report.
 *
 * A mark is the end of a source partition at some time. Once the partition is copied up to its
 * mark, it was caught up as of that time. */
#include "transfer/lateness.h"
#include "transfer/transfer_int.h"

#include "base/clock.h"
#include "base/mem.h"

static int losses_read_windows(struct transfer *t, struct err *err)
{
	struct topic_configs configs[TARGETS_CHUNK_MAX];
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t first = 0; rc == 0 && first < t->topic_count; first += TARGETS_CHUNK_MAX) {
		size_t count = MIN(t->topic_count - first, (size_t)TARGETS_CHUNK_MAX);

		for (size_t i = 0; i < count; i++)
			configs[i] = (struct topic_configs){.topic = t->topics[first + i]->name};
		rc = topic_configs_read(t->options.from, configs, count, &arena, err);
		for (size_t i = 0; rc == 0 && i < count; i++) {
			rc = topic_fail(t, t->topics[first + i],
					topic_configs_check(&configs[i], err), err);
			topic_of(t->topics[first + i])->window_ms = lateness_window_ms(&configs[i]);
		}
		arena_reset(&arena);
	}
	arena_fini(&arena);
	return rc;
}

/* An idle partition is committed for this alone only if it is compacted. */
void losses_reach_mark(struct transfer *t, struct part_state *part)
{
	struct offset_losses *losses = &part->target.state.losses;

	if (part->pub.next_offset < part->mark_offset || losses->caught_up_ms >= part->mark_ms)
		return;
	losses->caught_up_ms = part->mark_ms;
	if (topic_of(part->pub.topic)->window_ms < INT64_MAX)
		part_touch(t, part);
}

int losses_open(struct transfer *t, struct err *err)
{
	int rc = t->options.from ? losses_read_windows(t, err) : 0;

	for (size_t i = 0; rc == 0 && i < t->part_count; i++) {
		struct part_state *part = t->parts[i];
		const struct transfer_listing *listing = topic_of(part->pub.topic)->listing;

		if (part->pub.is_skipped)
			continue;
		/* A run with an end does not reach the marks of its later sessions. */
		if (t->options.follows || part->mark_ms == 0) {
			part->mark_offset = listing->ranges[part->pub.index].end_offset;
			part->mark_ms = listing->time_ms;
		}
		/* An empty target has no key that an earlier tombstone would delete. */
		if (!part->target.has_state)
			part->target.state.losses.caught_up_ms = listing->time_ms;
		losses_reach_mark(t, part);
	}
	return rc;
}

void losses_pass_gap(struct part_state *part)
{
	struct offset_losses *losses = &part->target.state.losses;
	int64_t late_ms = lateness_ms(topic_of(part->pub.topic)->window_ms,
				      clock_wall_ms() - losses->caught_up_ms);

	losses->late_ms = MAX(losses->late_ms, late_ms);
}

static bool mark_is_due(const struct part_state *part, int64_t now_ms)
{
	return !part->pub.is_skipped && part->pub.next_offset >= part->mark_offset &&
	       now_ms - part->mark_ms >
		       topic_of(part->pub.topic)->window_ms / LATENESS_MARKS_PER_WINDOW;
}

int losses_renew_marks(struct transfer *t, struct err *err)
{
	struct position *ends = xcalloc(t->part_count + 1, sizeof(*ends));
	int64_t now_ms = clock_wall_ms();
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < t->part_count; i++)
		if (mark_is_due(t->parts[i], now_ms))
			ends[count++] = (struct position){.topic = t->parts[i]->pub.topic->name,
							  .partition = t->parts[i]->pub.index};
	/* Nothing is compacted at or after the last stable offset. */
	rc = planner_list_offsets(t->options.from, OFFSET_END, true, true, ends, count, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct part_state *part =
			part_of(transfer_find(t, ends[i].topic, ends[i].partition));

		if (ends[i].error)
			continue;
		part->mark_offset = ends[i].offset;
		part->mark_ms = now_ms;
		losses_reach_mark(t, part);
	}
	free(ends);
	return rc;
}

struct transfer_losses transfer_losses(struct transfer_topic *topic)
{
	struct transfer_losses sum = {0};
	int64_t reported_ms = 0;

	for (int32_t i = 0; i < topic->part_count; i++) {
		const struct offset_losses *losses = &part_of(topic->parts[i])->target.state.losses;

		sum.deleted_count += losses->deleted_count;
		sum.late_ms = MAX(sum.late_ms, losses->late_ms);
		reported_ms = MAX(reported_ms, losses->reported_late_ms);
	}
	sum.is_too_late = lateness_fails(topic_of(topic)->window_ms, reported_ms, sum.late_ms);
	return sum;
}

int transfer_acknowledge_losses(struct transfer *t, struct err *err)
{
	assert(t->is_complete);
	for (size_t i = 0; i < t->part_count; i++) {
		struct offset_losses *losses = &t->parts[i]->target.state.losses;

		if (t->parts[i]->pub.is_skipped)
			continue;
		if (losses->deleted_count > 0 || losses->reported_late_ms < losses->late_ms)
			part_touch(t, t->parts[i]);
		losses->deleted_count = 0;
		losses->reported_late_ms = losses->late_ms;
	}
	return t->dirty_count > 0 ? sink_amend(t, err) : 0;
}
