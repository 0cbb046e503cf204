/* Large buffers that are kept for reuse, because to map and clear one costs as much as to fill it.
 *
 * All threads share them: the one that sends a buffer is often not the one that has filled it. They
 * are charged to BUDGET_CACHES. */
#ifndef KAVKA_BASE_SPARE_H
#define KAVKA_BASE_SPARE_H

#include "base/buf.h"

/* Only buffers between these sizes are kept. The broker's malloc reuses smaller ones itself, and a
 * producer's requests have up to 1 MiB. */
#define SPARE_BYTES_MIN ((size_t)ARENA_BLOCK_BYTES_MAX)
#define SPARE_BYTES_MAX ((size_t)1100 * 1024)
#define SPARES_PER_USER 4

/* A user is a thread with connections. Without users, nothing is kept. */
void spares_add_user(void);
void spares_remove_user(void);

/* Gives a buffer of at least that size, with one reference, or NULL. */
struct buf *spare_take(size_t size);
/* Keeps or frees a buffer that has lost its last reference. It can be a buffer's `release`. */
void spare_put(struct buf *b);

#endif
