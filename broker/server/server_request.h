/* Inside broker/server: a request as its connection sees it. */
#ifndef KAVKA_BROKER_SERVER_SERVER_REQUEST_H
#define KAVKA_BROKER_SERVER_SERVER_REQUEST_H

#include "server/server_conn.h"

struct server_request {
	struct request r;
	struct list_node link;    /* the connection's requests, until it is gone */
	struct server_conn *conn; /* NULL once the connection is gone */
	struct out out;           /* the encoded response, without the external parts */
	struct frame_out frame_out;
	bool is_bare_token;  /* of SASL: no request is around it, nor a response */
	size_t memory_bytes; /* what it holds of the broker's request memory */
	int64_t throttle_ms; /* what the answer says */
	bool is_finished;    /* encoded (or there is nothing to send) */
	bool is_sending;
	bool is_set_aside;         /* memory_bytes are outside the budget until it is finished */
	bool is_abandoned;         /* r.abandoned was called */
	int64_t ready_us, left_us; /* when that began; the second one only if r.is_timed */
};

/* Ends the wait of a long poll. */
void request_abandon(struct server_request *sr);

#endif
