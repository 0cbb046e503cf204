/* The times that bound a range, compared with each record's timestamp.
 *
 * Timestamps need not be in order, so the offsets that a lookup gives for two times (bounds.h)
 * neither include all records between them nor exclude all others. A reader therefore tests each
 * record, and continues to the end of the log. Only one that saves its progress cannot, since its
 * next run would skip what it has passed over. */
#ifndef KAVKA_RANGE_TIME_WINDOW_H
#define KAVKA_RANGE_TIME_WINDOW_H

#include "range/place.h"

/* Under TIMES_TESTED, a partition ends after TIME_STREAK_COUNT consecutive records that lie more
 * than TIME_MARGIN_MS past the window. */
#define TIME_STREAK_COUNT 1000
#define TIME_MARGIN_MS 60000

enum time_rule {
	TIMES_AS_POSITIONS, /* a time stands for the first record that has reached it */
	TIMES_TESTED,       /* records that are very late may be missed */
	TIMES_DECLARED,     /* tested, to the end of the log unless the topic has LogAppendTime */
	TIMES_EXACT,        /* tested, to the end of any log */
};

struct time_window {
	enum time_rule rule;
	bool has_start, has_end; /* neither: any record */
	int64_t start_ms, end_ms;
};

/* Only a PLACE_TIME is a bound. */
struct time_window time_window_of(struct place from, struct place until, enum time_rule rule);

static inline bool time_window_contains(const struct time_window *w, int64_t timestamp)
{
	return (!w->has_start || timestamp >= w->start_ms) &&
	       (!w->has_end || timestamp < w->end_ms);
}

/* Whether time_window_takes() can be false. */
static inline bool time_window_tests(const struct time_window *w)
{
	return w->rule != TIMES_AS_POSITIONS && (w->has_start || w->has_end);
}

/* Whether to take a record that lies within the range's offsets. */
static inline bool time_window_takes(const struct time_window *w, int64_t timestamp)
{
	return w->rule == TIMES_AS_POSITIONS || time_window_contains(w, timestamp);
}

/* Whether the first record of the end time ends a partition. */
static inline bool time_window_ends_early(const struct time_window *w)
{
	return w->has_end && w->rule == TIMES_AS_POSITIONS;
}

/* Call for each record of a partition, whose `streak_count` starts at 0. Returns whether the rest
 * of the partition need not be read, as far as the rule allows: the broker assigns its timestamps,
 * which therefore only grow, or a streak ends it. The streak is counted under any rule. */
bool time_window_is_passed(const struct time_window *w, int32_t *streak_count, int64_t timestamp,
			   bool is_log_append_time);

/* Where to stop reading a log that exists already, given the range's `until`. */
struct place time_window_read_end(const struct time_window *w, struct place until);

#endif
