#include "monitor/commit_rate.h"

#include "base/check.h"

#include <math.h>

static void commit_rate_measure(struct commit_rate *r, struct commit_sample from,
				struct commit_sample to)
{
	double seconds = (double)(to.at_ms - from.at_ms) / 1000;

	r->read = (double)(to.committed - from.committed) / seconds;
	r->lag = from.lag < 0 || to.lag < 0 ? NAN : (double)(to.lag - from.lag) / seconds;
}

struct commit_rate commit_rate_next(const struct commit_rate *before, struct commit_sample now,
				    bool has_members)
{
	struct commit_rate r = {.read = NAN, .lag = NAN, .base = now, .last = now};
	int64_t overdue_ms;

	/* An offset that went back was reset: nothing was read. */
	if (!before || before->last.at_ms == 0 || now.at_ms == 0 || before->last.committed < 0 ||
	    now.committed < before->last.committed)
		return r;
	if (now.at_ms <= before->last.at_ms)
		return *before;
	if (now.committed > before->last.committed) {
		commit_rate_measure(&r, before->base, now);
		r.interval_ms = now.at_ms - before->base.at_ms;
		return r;
	}
	r = *before;
	r.last = now;
	overdue_ms = MIN(MAX(2 * r.interval_ms, (int64_t)COMMIT_OVERDUE_MS_MIN),
			 (int64_t)COMMIT_OVERDUE_MS_MAX);
	if (now.lag == 0 || now.at_ms - r.base.at_ms > overdue_ms ||
	    (!has_members && r.interval_ms == 0))
		commit_rate_measure(&r, before->last, now);
	if (now.lag == 0)
		r.base = now;
	return r;
}
