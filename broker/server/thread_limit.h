/* Sizes the broker's thread pools to what its limits on processes and memory allow. */
#ifndef KAVKA_BROKER_SERVER_THREAD_LIMIT_H
#define KAVKA_BROKER_SERVER_THREAD_LIMIT_H

#include "base/err.h"

struct server;

/* Call once the number of shards is known, before their threads start and before any work is
 * queued. -EAGAIN: not even the shards and one worker fit. */
MUST_USE int thread_limit_apply(struct server *server, struct err *err);

#endif
