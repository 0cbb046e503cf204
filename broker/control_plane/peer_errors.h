/* Why this node does not join its quorum: the last error of each controller that it has asked.
 *
 * A refusal is an error that retries do not cure: another cluster id, a failed login or a missing
 * permission. It is logged once it has persisted; other errors only while there is no leader.
 * Shard 0. */
#ifndef KAVKA_BROKER_CONTROL_PLANE_PEER_ERRORS_H
#define KAVKA_BROKER_CONTROL_PLANE_PEER_ERRORS_H

#include "base/buf.h"
#include "base/err.h"

struct channel_request;
struct control;

/* Zeroed: the last request has succeeded. */
struct peer_error {
	struct err err; /* begins with the peer's address; E_AUTH: a refusal */
	int64_t since_us;
	bool is_logged;
};

/* Takes note of how a Raft request has ended. */
void peer_error_update(struct peer_error *last, const struct control *c, const char *host,
		       uint16_t port, const struct channel_request *rq, int rc,
		       const struct err *err);
/* The error of the peer at this address (raft_network.c); NULL: none. */
const struct err *control_peer_error(const struct control *c, const char *host, int port);

/* Returns whether the quorum refuses this node, as opposed to being unavailable. Either way, `why`
 * gets all that is known. */
bool control_is_refused(const struct control *c, struct err *why);

#endif
