/* The memory that the process may use: the lowest of the machine's memory, the cgroup's limit,
 * RLIMIT_AS and RLIMIT_DATA. */
#ifndef KAVKA_BROKER_SERVER_MEMORY_LIMIT_H
#define KAVKA_BROKER_SERVER_MEMORY_LIMIT_H

#include "server/server_int.h"

/* Derives the budget (base/budget.h) and the limits for a single request and for connections,
 * before threads start. */
void memory_limit_apply(struct server *server);

/* The default of kavka.shards: one per processor, as far as the budget affords. */
unsigned memory_limit_shard_count(unsigned processor_count);

#endif
