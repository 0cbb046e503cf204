/* The record timestamps that a batch shows without being decompressed. */
#ifndef KAVKA_WIRE_BATCH_TIMES_H
#define KAVKA_WIRE_BATCH_TIMES_H

#include "wire/batch.h"

typedef void timestamp_fn(void *ctx, int64_t timestamp);

/* Calls `each` for every record or, in a compressed batch, at most for the first and the newest.
 * `b` is a whole batch of magic 2. */
void batch_sample_timestamps(const struct batch *b, timestamp_fn *each, void *ctx);

#endif
