/* Closing the logs of a pool concurrently. Each takes up to eight syncs in series, and a disk
 * completes many at once in about the time of one.
 *
 * Shard: the pool's, which blocks meanwhile. */
#ifndef KAVKA_BROKER_LOG_CLOSING_H
#define KAVKA_BROKER_LOG_CLOSING_H

#include "base/parallel.h"
#include "log/log.h"

/* log_close() for each of `logs`; its result goes to `results`, and a failure is logged.
 * log_options.failed is called on this thread, and only for a failed disk. Without `parallel`, this
 * thread does all the work. */
void log_close_all(struct log_pool *pool, struct log *const *logs, size_t count, int *results,
		   parallel_fn *parallel);

#endif
