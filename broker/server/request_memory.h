/* The budget for what clients make the broker hold: frames, decoded requests and unsent responses.
 *
 * All shards share one counter. Memory is taken whatever the counter says, and connections ask
 * before they receive another frame (server_conn.c), so the budget is exceeded by what is under
 * way. When the counter falls below the budget again, the connections of every shard are resumed.
 *
 * A request may wait for those of other clients: a Fetch for a Produce, a JoinGroup for the other
 * members. Its memory is set aside, in a second counter, so that it does not pause them. */
#ifndef KAVKA_BROKER_SERVER_REQUEST_MEMORY_H
#define KAVKA_BROKER_SERVER_REQUEST_MEMORY_H

#include "server/server_int.h"

/* Sets the budget, and the limits for a single request, for connections and for compaction, before
 * threads start. The budget is queued.max.request.bytes; by default a quarter of the memory that
 * the process may use. */
void request_memory_init(struct server *server);

/* The lowest memory limit in bytes of this process's cgroup (v1 or v2) and its ancestors; INT64_MAX
 * if there is none. /proc and /sys are looked for below `root`. */
int64_t request_memory_cgroup_limit(const char *root);

static inline int64_t request_memory_used(const struct server *server)
{
	return atomic_load_explicit(&server->memory_bytes, memory_order_relaxed);
}

static inline bool request_memory_is_short(const struct server *server)
{
	return request_memory_used(server) >= server->memory_max;
}

/* Whether a connection that may be a follower's can exceed the budget: by a quarter at most. */
static inline bool request_memory_may_overdraw(const struct server *server, int64_t used_bytes)
{
	return used_bytes - server->memory_max < server->memory_max / 4;
}

/* Whether the process is about to run out of memory: the budget is exceeded by twice the limit for
 * a single request, which by default makes half of all memory. */
static inline bool request_memory_is_critical(const struct server *server, int64_t used_bytes)
{
	return server->request_memory_max > 0 &&
	       (used_bytes - server->memory_max) / 2 >= (int64_t)server->request_memory_max;
}

static inline void request_memory_take(struct server *server, size_t bytes)
{
	atomic_fetch_add_explicit(&server->memory_bytes, (int64_t)bytes, memory_order_relaxed);
}

void request_memory_give_back(struct server *server, size_t bytes);

/* Moves bytes that were taken out of the budget. False: there is no room, since all that is set
 * aside may be as much as the limit for a single request. */
bool request_memory_set_aside(struct server *server, size_t bytes);
/* Moves them back into the budget. */
void request_memory_put_back(struct server *server, size_t bytes);

#endif
