/* Reports tombstones that may have expired before they were copied (transfer/lateness.h).
 *
 * A mark is the end of a source partition at some time. Once the partition is copied up to its
 * mark, it was caught up as of that time. For a compacted source, the metadata of a committed
 * offset has the latest such time.
 *
 * A partition without one counts as caught up when the run begins. */
#include "cmd/copy/copy_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "transfer/lateness.h"

#define LATE_TEXT \
	"%.*s was compacted while the copy was behind by more than delete.retention.ms, so %.*s " \
	"may lack tombstones and keep deleted keys; copy into a new topic, and run more often or " \
	"raise delete.retention.ms"

void tombstones_configure(struct copy_topic *t, const struct topic_configs *source)
{
	t->tombstones.is_compacted = topic_configs_has_policy(source, "compact");
	t->tombstones.window_ms = lateness_window_ms(source);
	t->tombstones.can_expire = t->tombstones.window_ms < INT64_MAX;
}

/* ---- Marks ----------------------------------------------------------------------------------- */

static void part_reach_mark(struct copy_part *part)
{
	if (part->next_offset >= part->mark_offset)
		part->caught_up_ms = MAX(part->caught_up_ms, part->mark_ms);
}

void tombstones_plan(struct copying *c, int64_t listed_ms)
{
	const struct place until = c->options.until;

	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];

		t->tombstones.listed_ms = listed_ms;
		for (struct copy_part *part = t->parts; part < t->parts + t->part_count; part++) {
			/* A run with an end does not reach the marks of its later sessions. */
			if (part->is_skipped || (part->mark_ms > 0 && !c->options.follows))
				continue;
			part->mark_offset = part->listed.last_stable_offset;
			part->mark_ms = listed_ms;
			/* A job that always stays an hour behind never reaches the log end. */
			if (until.kind == PLACE_TIME && part->end_offset < part->mark_offset) {
				part->mark_offset = part->end_offset;
				part->mark_ms = MIN(listed_ms, until.value);
			}
		}
	}
}

/* Gives the partitions whose marks are reached and due for renewal (free()). */
static struct position *marks_take_due(struct copying *c, int64_t now_ms, size_t *count)
{
	struct position *due = NULL;
	size_t cap = 0;

	*count = 0;
	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];
		struct tombstones *state = &t->tombstones;

		if (!state->can_expire ||
		    now_ms - state->listed_ms <= state->window_ms / LATENESS_MARKS_PER_WINDOW)
			continue;
		state->listed_ms = now_ms;
		for (struct copy_part *part = t->parts; part < t->parts + t->part_count; part++) {
			if (!part->is_positioned || part->is_done ||
			    part->next_offset < part->mark_offset)
				continue;
			part_reach_mark(part);
			due = grow_array(due, *count, &cap, sizeof(*due));
			due[(*count)++] =
				(struct position){.topic = t->name, .partition = part->index};
		}
	}
	return due;
}

int tombstones_renew_marks(struct copying *c, struct err *err)
{
	const int64_t now_ms = clock_wall_ms();
	size_t count;
	struct position *ends = marks_take_due(c, now_ms, &count);

	if (!ends)
		return 0;

	/* Nothing is compacted at or after the last stable offset. */
	int rc = planner_list_offsets(c->source.client, OFFSET_END, true, true, ends, count, err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct copy_part *part = plan_part(c, ends[i].topic, ends[i].partition);

		if (ends[i].error || !part->is_positioned)
			continue;
		part->mark_offset = ends[i].offset;
		part->mark_ms = now_ms;
		/* An idle partition is committed for its time alone. */
		part_advance(c, part, part->next_offset, part->next_epoch);
	}
	free(ends);
	return rc;
}

/* ---- The committed time ---------------------------------------------------------------------- */

/* An empty target has no key that a tombstone would delete. */
static bool topic_needs_tombstones(const struct copy_topic *t, int64_t uncommitted_count)
{
	return t->tombstones.can_expire &&
	       (t->target->had_records || t->copied_count + uncommitted_count > 0);
}

int64_t tombstones_caught_up_ms(struct copy_part *part)
{
	if (!topic_needs_tombstones(part->topic, part->taken_count))
		return 0;
	part_reach_mark(part);
	return part->caught_up_ms;
}

void tombstones_position(struct copy_part *part, int64_t committed_ms)
{
	part->caught_up_ms = committed_ms > 0 ? committed_ms : clock_wall_ms();
}

/* ---- The report ------------------------------------------------------------------------------ */

void tombstones_pass_gap(struct copying *c, struct copy_part *part)
{
	struct copy_topic *t = part->topic;
	struct tombstones *state = &t->tombstones;

	if (!topic_needs_tombstones(t, part->taken_count))
		return;
	part_reach_mark(part);

	const int64_t late_ms = lateness_ms(state->window_ms, clock_wall_ms() - part->caught_up_ms);
	const bool is_too_late = lateness_fails(state->window_ms, state->reported_late_ms, late_ms);
	const bool is_first = late_ms > 0 && state->reported_late_ms == 0;

	if (!is_too_late && !is_first)
		return;
	state->reported_late_ms = late_ms;
	/* A first copy of a topic with a short delete.retention.ms could never succeed. */
	const enum copy_outcome outcome = t->target->had_records ? COPY_INCOMPLETE : COPY_OK;

	if (is_too_late)
		outcome_warn(c, t, outcome, LATE_TEXT, STR(t->name), STR(t->target->name));
	else
		copying_note(c, LATE_TEXT, STR(t->name), STR(t->target->name));
}
