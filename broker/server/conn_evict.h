/* Closes connections to make room for new ones, choosing among those of all shards.
 *
 * Idle connections go first, the least recently used first. After them come those with a request in
 * progress, such as a long poll, together with the newest eighth of all connections: a follower
 * needs a few round trips before it can be told from a client.
 *
 * Shard 0. */
#ifndef KAVKA_BROKER_SERVER_CONN_EVICT_H
#define KAVKA_BROKER_SERVER_CONN_EVICT_H

#include <stdbool.h>
#include <stdint.h>

/* Connections that one round over the shards closes at most. */
#define CONN_EVICT_BATCH_MAX 32

struct conn_quotas;

enum conn_shortage { SHORTAGE_MAX_CONNECTIONS, SHORTAGE_FILES, SHORTAGE_MEMORY, SHORTAGE_COUNT };

/* Part of struct conn_quotas; zeroed at first. */
struct conn_evictions {
	int64_t due_count[SHORTAGE_COUNT];
	bool is_running;
};

/* Closes one connection that `q` has admitted, in a later turn. SHORTAGE_MAX_CONNECTIONS exempts
 * the inter-broker listener; the other shortages exempt brokers and controllers. */
void conn_evict(struct conn_quotas *q, enum conn_shortage shortage);

#endif
