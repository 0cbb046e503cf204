/* The handlers of the APIs in apis.def, one file per family of requests. All have the same
 * contract: api/request.h. Each is called on the connection's shard. */
#ifndef KAVKA_BROKER_API_HANDLERS_H
#define KAVKA_BROKER_API_HANDLERS_H

#include "api/request.h"

#define API(api, needs, handler) void handler(struct request *r);
#define CONTROLLER_API(api, needs, handler, run, fail, is_atomic) void handler(struct request *r);
#define QUORUM_API(api, needs, handler)
#include "shard/apis.def"

void handle_fetch(struct request *r);
/* The most bytes in one answer to this consumer: by fetch.max.bytes, and by its quota. */
size_t fetch_limit(const struct request *r);
/* Whether broker.copied_bytes leaves room to copy records for its response. Any shard. */
bool fetch_may_copy(const struct request *r);
void handle_raft(struct request *r); /* api/raft_rpcs.c */

#endif
