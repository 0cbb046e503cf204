#include "range/time_window.h"

int time_window_init(struct time_window *w, struct place from, struct place until, bool is_exact,
		     struct err *err)
{
	*w = (struct time_window){.has_start = from.kind == PLACE_TIME,
				  .has_end = until.kind == PLACE_TIME,
				  .is_exact = is_exact,
				  .start_ms = from.value,
				  .end_ms = until.value};
	if (is_exact && !w->has_start && !w->has_end)
		return err_set(err, E_USAGE, "--exact-times needs a time as the start or the end");
	return 0;
}

struct place time_window_read_end(const struct time_window *w, struct place until)
{
	return w->is_exact && w->has_end ? (struct place){.kind = PLACE_END} : until;
}

void time_window_see_inside(void *window, int64_t timestamp)
{
	(void)time_window_takes(window, timestamp);
}

void time_window_see_beyond(void *window, int64_t timestamp)
{
	struct time_window *w = window;

	w->missed_count += time_window_ends_early(w) && time_window_contains(w, timestamp);
}
