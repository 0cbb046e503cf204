/* How fast a group reads a partition, from samples of its committed offset. Pure.
 *
 * Consumers commit less often than they are sampled (every 5 s by default), so the difference of
 * two samples is either zero or a burst. Rates are therefore measured from one observed commit to
 * the next, and held until the next one is overdue or nothing is left to read. */
#ifndef KAVKA_MONITOR_COMMIT_RATE_H
#define KAVKA_MONITOR_COMMIT_RATE_H

#include <stdbool.h>
#include <stdint.h>

/* A commit is overdue after twice the previous interval, within these bounds. */
#define COMMIT_OVERDUE_MS_MIN 10000
#define COMMIT_OVERDUE_MS_MAX 300000

struct commit_sample {
	int64_t at_ms;          /* monotonic; 0: there is no sample */
	int64_t committed, lag; /* negative: unknown */
};

struct commit_rate {
	double read, lag; /* per second; NaN: unknown */
	/* private */
	struct commit_sample base; /* the last commit, or the last time without lag */
	struct commit_sample last;
	int64_t interval_ms; /* between the last two commits; 0: unknown */
};

/* The rates at `now`, after those of the previous sample (NULL: there was none). Until its first
 * commit is seen, a group with members has an unknown rate; one without has the rate 0. */
struct commit_rate commit_rate_next(const struct commit_rate *before, struct commit_sample now,
				    bool has_members);

#endif
