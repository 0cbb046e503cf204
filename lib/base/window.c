#include "window.h"

#include "mem.h"

void window_init(struct window *w, int64_t target_ms)
{
	*w = (struct window){.target_ms = target_ms, .bytes = WINDOW_BYTES_MIN};
}

void window_update(struct window *w, size_t bytes, int64_t elapsed_ms)
{
	uint64_t estimate = bytes * (uint64_t)w->target_ms / (uint64_t)MAX(elapsed_ms, 1);

	/* A transfer that met the target may have been short of data rather than of bandwidth, so
	 * its rate is only a lower bound. */
	if (elapsed_ms <= w->target_ms && estimate <= w->bytes)
		return;
	w->bytes = MAX(MIN(estimate, WINDOW_BYTES_MAX), WINDOW_BYTES_MIN);
}
