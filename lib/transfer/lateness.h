/* When a copy of a compacted topic may lack tombstones, for `backup`, `copy` and `migrate`.
 *
 * A tombstone stays for delete.retention.ms after its first compaction, which cannot precede the
 * time at which the copy was last caught up. A copy that finds compacted offsets later than that is
 * late: it may keep a key that the source has deleted. */
#ifndef KAVKA_TRANSFER_LATENESS_H
#define KAVKA_TRANSFER_LATENESS_H

#include "transfer/targets.h"

/* A copy that is late by up to 1/LATENESS_SHARE of the window gets only a warning. The default
 * window is one day, which a nightly run exceeds by its own duration, and by an hour when clocks
 * change. */
#define LATENESS_SHARE 8
/* A run that follows records this many times per window that it is caught up. */
#define LATENESS_MARKS_PER_WINDOW 16

/* How long the topic keeps tombstones; INT64_MAX if it is not compacted. */
static inline int64_t lateness_window_ms(const struct topic_configs *configs)
{
	return topic_configs_has_policy(configs, "compact")
		       ? topic_configs_limit(configs, "delete.retention.ms")
		       : INT64_MAX;
}

static inline int64_t lateness_ms(int64_t window_ms, int64_t elapsed_ms)
{
	return elapsed_ms > window_ms ? elapsed_ms - window_ms : 0;
}

static inline bool lateness_is_tolerated(int64_t window_ms, int64_t late_ms)
{
	return late_ms <= window_ms / LATENESS_SHARE;
}

/* A run fails the first time that a topic is later than is tolerated. */
static inline bool lateness_fails(int64_t window_ms, int64_t reported_ms, int64_t late_ms)
{
	return lateness_is_tolerated(window_ms, reported_ms) &&
	       !lateness_is_tolerated(window_ms, late_ms);
}

#endif
