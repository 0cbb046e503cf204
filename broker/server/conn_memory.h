/* Charges requests to the memory budget, and pauses connections whose account is exhausted.
 *
 * A frame is admitted before its contents are known, so it is charged to the account that suits its
 * connection. Once decoded, the request moves to the account of its kind, if that has room.
 *
 * The accounts keep a request apart from those that it waits for: a Produce from followers'
 * fetches, a consumer's Fetch from Produce, a JoinGroup from the other members' requests.
 *
 * On the connection's shard, unless stated otherwise. */
#ifndef KAVKA_BROKER_SERVER_CONN_MEMORY_H
#define KAVKA_BROKER_SERVER_CONN_MEMORY_H

#include "server/server_request.h"

/* The bytes of requests and unsent responses, in the accounts that pause connections.
 * Any thread. */
size_t conn_memory_held(void);

/* The largest frame that a logged-in peer may send. */
size_t conn_memory_frame_bytes_max(const struct server_shard *s);

/* Charges the next frame. False: the connection must pause until conn_memory_has_room(). */
bool conn_memory_reserve(struct server_conn *sc, size_t frame_bytes);
/* Releases the charge of a frame that will not become a request. */
void conn_memory_unreserve(struct server_conn *sc);
/* conn_ops.is_short_of_memory */
bool conn_memory_is_short(struct conn *c);
/* budget_options.has_room, with the server: resumes the connections of all shards. Any thread. */
void conn_memory_has_room(void *ctx);

/* The request's handler has returned, and the connection's peer is classified. */
void conn_memory_request_started(struct server_request *sr);
/* Its response is encoded. This may come first. */
void conn_memory_request_finished(struct server_request *sr);
/* request.frame_released */
void conn_memory_frame_released(struct request *r);

/* Ends the connection's long polls that hold memory of an exhausted account. */
void conn_memory_end_long_polls(struct server_conn *sc);
/* Whether a stalled or slow transfer holds such memory, for which the connection must be closed.
 * `stalled_ms` is the time since it last made progress. */
bool conn_memory_is_hoarding(const struct server_conn *sc, int64_t now_ms, int64_t stalled_ms);

#endif
