/* The requests of the classic group protocol, for any protocol type: "consumer" or "connect".
 *
 * A member sends JoinGroup with its metadata, then SyncGroup, in which the leader supplies all
 * members' assignments, then heartbeats until one reports a rebalance. Metadata and assignments are
 * opaque here, and the caller decides what to revoke before a rebalance.
 *
 * Everything returned is in `arena`, which borrows only the strings of the member other than its
 * id. Source: AbstractCoordinator.java. */
#ifndef KAVKA_CLIENT_CONSUMER_CLASSIC_H
#define KAVKA_CLIENT_CONSUMER_CLASSIC_H

#include "client/client.h"

struct classic_member {
	struct str group;
	struct str id;          /* empty until the coordinator has assigned one */
	struct str instance_id; /* null: a dynamic member */
	struct str protocol_type;
	struct str protocol_name; /* as the group has chosen it */
	int32_t generation;
	int64_t session_timeout_ms, rebalance_timeout_ms, request_timeout_ms;
};

/* Calls for client_request(), without a deadline. The caller sets `done` and `owner`. */
struct call classic_join_call(const struct classic_member *member,
			      struct join_group_request_protocol *protocols, size_t count,
			      struct arena *arena);
/* Only the leader has `assignments`. */
struct call classic_sync_call(const struct classic_member *member,
			      struct sync_group_request_assignment *assignments, size_t count,
			      struct arena *arena);

/* Requests for the prepare() of a call, so that each attempt names the current generation. */
struct heartbeat_request *classic_heartbeat_request(const struct classic_member *member,
						    int16_t version, struct arena *arena);
struct leave_group_request *classic_leave_request(const struct classic_member *member,
						  const char *reason, int16_t version,
						  struct arena *arena);

/* What an error in a response means for the member. */
enum classic_outcome {
	CLASSIC_REBALANCE, /* it keeps its assignment and joins again */
	CLASSIC_OUTDATED,  /* it has lost its assignment, and joins again with its id */
	CLASSIC_UNKNOWN,   /* it has lost its assignment and its id */
	CLASSIC_RETRY,     /* it joins again after a backoff */
	CLASSIC_FATAL,
};

enum classic_outcome classic_outcome_of(int kafka_error);

/* How long to wait for a heartbeat's response, so that a retry on a new connection can still save
 * the session. */
int64_t classic_heartbeat_timeout_ms(int64_t session_timeout_ms, int64_t request_timeout_ms);

#endif
