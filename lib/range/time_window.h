/* The times that bound a range, compared with each record's timestamp.
 *
 * A range is a run of offsets (bounds.h). If timestamps are out of order, it has records from
 * before its start time, and lacks those that follow the first record of its end time. A window
 * counts both as far as the reader sees them. An exact window selects by timestamp instead, and its
 * reader continues to the end of the log. */
#ifndef KAVKA_RANGE_TIME_WINDOW_H
#define KAVKA_RANGE_TIME_WINDOW_H

#include "range/place.h"

struct time_window {
	bool has_start, has_end, is_exact; /* all false: any record */
	int64_t start_ms, end_ms;
	int64_t extra_count;  /* records in the range whose timestamps are not */
	int64_t missed_count; /* the reverse */
};

/* Only a PLACE_TIME is a bound. E_USAGE for an exact window without one. */
MUST_USE int time_window_init(struct time_window *w, struct place from, struct place until,
			      bool is_exact, struct err *err);

static inline bool time_window_contains(const struct time_window *w, int64_t timestamp)
{
	return (!w->has_start || timestamp >= w->start_ms) &&
	       (!w->has_end || timestamp < w->end_ms);
}

/* Whether to take a record that lies within the range's offsets. */
static inline bool time_window_takes(struct time_window *w, int64_t timestamp)
{
	if (time_window_contains(w, timestamp))
		return true;
	w->extra_count += !w->is_exact;
	return !w->is_exact;
}

/* Whether the first record of the end time ends a partition. */
static inline bool time_window_ends_early(const struct time_window *w)
{
	return w->has_end && !w->is_exact;
}

/* Where to stop reading a log that exists already, given the range's `until`. */
struct place time_window_read_end(const struct time_window *w, struct place until);

/* Account for a record within the range's offsets, and for one after them. Both are a timestamp_fn
 * whose context is the window. */
void time_window_see_inside(void *window, int64_t timestamp);
void time_window_see_beyond(void *window, int64_t timestamp);

#endif
