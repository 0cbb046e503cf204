#include "range/time_window.h"

struct time_window time_window_of(struct place from, struct place until, enum time_rule rule)
{
	return (struct time_window){.rule = rule,
				    .has_start = from.kind == PLACE_TIME,
				    .has_end = until.kind == PLACE_TIME,
				    .start_ms = from.value,
				    .end_ms = until.value};
}

bool time_window_is_passed(const struct time_window *w, int32_t *streak_count, int64_t timestamp,
			   bool is_log_append_time)
{
	if (!w->has_end || timestamp < w->end_ms) {
		*streak_count = 0;
		return false;
	}
	if (timestamp - w->end_ms <= TIME_MARGIN_MS)
		*streak_count = 0;
	else if (*streak_count < TIME_STREAK_COUNT)
		(*streak_count)++;
	return (w->rule != TIMES_EXACT && is_log_append_time) ||
	       (w->rule == TIMES_TESTED && *streak_count == TIME_STREAK_COUNT);
}

struct place time_window_read_end(const struct time_window *w, struct place until)
{
	return w->has_end && time_window_tests(w) ? (struct place){.kind = PLACE_END} : until;
}
