/* Runs blocking calls concurrently, on threads that exist only for that. It suits a one-time burst
 * of waiting that is wider than an event loop's pool. */
#ifndef KAVKA_BASE_PARALLEL_H
#define KAVKA_BASE_PARALLEL_H

#include <stddef.h>

/* Calls `run` for each index below `count`, and returns when all calls have. */
typedef void parallel_fn(size_t count, void *ctx, void (*run)(void *ctx, size_t index));

/* With up to `count` threads, the caller's included; with fewer if they cannot be created. */
parallel_fn parallel_run;

#endif
