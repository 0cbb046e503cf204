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

/* The lowest memory limit in bytes of this process's cgroup (v1 or v2) and its ancestors; INT64_MAX
 * if there is none. /proc and /sys are looked for below `root`. */
int64_t memory_limit_of_cgroup(const char *root);

#endif
