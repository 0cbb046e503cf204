/* A connection to a Kafka node, used by clients and between brokers.
 *
 *	peer_new()		does not connect yet
 *	peer_send()		the first request opens the connection. Requests are pipelined
 *				in order, each in the highest version that both sides support
 *	  request.done()	once for each request: from the loop, peer_fail() or peer_free(),
 *				never from peer_send(). It may call any function of this header
 *	peer_free()		fails outstanding requests with E_CLOSED before it returns
 *
 * No request is sent twice. When the connection fails, all its requests fail with it, and
 * `was_sent` marks those that the node may have executed. The owner may send them again; they are
 * queued until the backoff expires.
 *
 * Request timeouts are also up to the owner. The node responds in order, so to abandon a response
 * the owner closes the connection with peer_fail(). A timeout measures inactivity: when its timer
 * expires, the owner consults peer_progress_ms().
 *
 * Use a peer only on its loop's thread. */
#ifndef KAVKA_NET_PEER_H
#define KAVKA_NET_PEER_H

#include "auth/sasl.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/libuv.h"
#include "base/list.h"
#include "net/tunnel.h"
#include "wire/api.h"

#include <stdbool.h>
#include <sys/socket.h>

struct peer;
struct tls_context;

/* Settings shared by an owner's connections. Borrowed until peer_free(). The owner may change them,
 * with effect from the next connection. */
struct peer_options {
	uv_loop_t *loop;
	const char *client_id;   /* in the header of each request */
	struct tls_context *tls; /* NULL: plaintext */
	struct sasl_login login;
	struct tunnel tunnel;
	unsigned in_flight_max; /* sent requests that await a response */
	bool wants_receipts;    /* see peer_needs_receipts() */
	/* Kafka's configs of these names. Consecutive failures double each, up to its maximum. */
	int64_t socket_connection_setup_timeout_ms, socket_connection_setup_timeout_max_ms;
	int64_t reconnect_backoff_ms, reconnect_backoff_max_ms;
	/* Sent in ApiVersions for a node with a known id to verify (KIP-1242). NULL: no check. */
	const char *cluster_id;
	/* The ApiVersions version to try first. Lowered if a node does not support it. */
	int16_t api_versions_version;
	/* Set once a node has responded to one of the owner's requests. */
	bool was_answered;
	/* Set to the mechanisms of the last SaslHandshake response, separated by spaces. */
	char sasl_offered[256];
};

/* Each may be NULL. They are called from the loop or from peer_fail(). */
struct peer_ops {
	/* A connection is about to be opened or re-authenticated: the last chance to change its
	 * options. Returns 0, or an error that fails the connection. */
	int (*before_connect)(struct peer *p, struct err *err);
	void (*connected)(struct peer *p);    /* TCP and TLS are established */
	void (*ready)(struct peer *p);        /* ApiVersions and SASL are complete */
	void (*failed)(struct peer *p);       /* with p->err, after its requests have failed */
	void (*backoff_over)(struct peer *p); /* it may connect again */
};

enum peer_state {
	PEER_DOWN,       /* not needed yet, or backing off */
	PEER_CONNECTING, /* name resolution, TCP and the proxy */
	PEER_SETUP,      /* TLS, ApiVersions and SASL */
	PEER_READY,
};

/* Re-authentication (KIP-368) of a peer that stays PEER_READY. Requests are queued meanwhile. */
enum peer_reauth {
	PEER_REAUTH_NONE,
	PEER_REAUTH_DUE, /* the timer starts it */
	PEER_REAUTH_RUNNING,
};

/* The owner may read all fields, and write `owner` and `node_id`. */
struct peer {
	uint32_t magic;
	struct peer_options *options;
	const struct peer_ops *ops;
	void *owner;
	int32_t node_id;   /* -1: not known */
	char *host, *name; /* for messages: see tunnel_describe() */
	uint16_t port;

	enum peer_state state;
	struct err err;      /* of the last failure */
	unsigned fail_count; /* consecutive failures */
	bool is_freed;
	/* The timer's meaning depends on the state. DOWN: end of the backoff. READY: end of the
	 * throttling, or start or deadline of a re-authentication. Otherwise: the setup timeout. In
	 * any state it also reports errors that were deferred by peer_send(). */
	uv_timer_t timer;
	int64_t setup_until_ms, throttled_until_ms;
	int64_t ready_ms; /* when it last became ready */
	struct peer_conn *conn;
	struct dial *dial; /* until it is ready */
	/* A frozen node accepts connections, so each timeout moves on to the next address. */
	unsigned setup_timeout_count;

	struct peer_setup *versions; /* the node's ApiVersions response */
	struct sasl_client *sasl;
	struct peer_login_step *login_step; /* running in the background; NULL: none */
	int64_t sasl_until_ms;              /* later requests need a re-authentication; 0: never */
	enum peer_reauth reauth;
	int64_t reauth_not_before_ms;

	struct list_node queue;     /* struct peer_request: to be sent */
	struct list_node in_flight; /* struct peer_frame: sent, in order */
	struct list_node refused;   /* struct peer_request: cannot be sent, awaiting `done` */
	struct list_node failed;    /* struct peer_request: `done` is being called */
	unsigned in_flight_count;
	int32_t correlation_id;
	int64_t used_ms;
	int64_t round_trip_ms;    /* the shortest response time so far; -1: no response yet */
	uint64_t delivered_bytes; /* of the connection, known to have reached the node */
	int64_t progress_ms;      /* the last that the kernel reported */
};

/* Copies `host`. */
struct peer *peer_new(struct peer_options *options, const struct peer_ops *ops, void *owner,
		      struct str host, uint16_t port);
void peer_free(struct peer *p); /* NULL is fine */

struct peer_request {
	/* set by the owner */
	const struct api *api;
	const void *body; /* borrowed until the request was sent */
	/* Acceptable versions, inclusive; version_max <= 0: no upper bound. */
	int16_t version_min, version_max;
	bool is_exact;       /* use version_max, whatever the node advertises */
	bool no_response;    /* Produce with acks=0: see peer_needs_receipts() */
	struct arena *arena; /* for the response */
	/* Called before encoding, with the chosen version; may still change `body`. Optional. */
	void (*before_send)(struct peer_request *rq, int16_t version);
	/* If rc is 0, gives `response` and `frame` to the owner. Otherwise rc is the connection's
	 * error, or with is_final:
	 *	E_UNSUPPORTED	the node lacks the API, or an acceptable version of it
	 *	any other	the request cannot be encoded, or its response decoded */
	void (*done)(struct peer_request *rq, int rc, const struct err *err);

	/* the result */
	struct peer *peer; /* that it was last sent to */
	int16_t version;
	int32_t correlation_id;
	bool was_sent;  /* at least in part */
	size_t bytes;   /* of the frame that was sent, without records */
	bool is_final;  /* the next attempt would fail as well */
	void *response; /* in `arena`; borrows `frame` */
	struct slice frame;

	/* private */
	struct list_node link;
	struct peer_frame *sent;
	struct err *why; /* in `refused` */
};

/* Connects ahead of the first request. */
void peer_open(struct peer *p);
/* Borrows rq until `done`. */
void peer_send(struct peer *p, struct peer_request *rq);
/* `done` will not be called. The node may still execute a request that was already sent. Harmless
 * if the request is not pending. */
void peer_cancel(struct peer_request *rq);

/* Closes the connection: every request fails with err->code. */
void peer_fail(struct peer *p, const struct err *err);
/* The same, but connects again without a backoff. */
void peer_reconnect(struct peer *p, const struct err *err);
/* Closes the connection if it has been idle for `idle_ms` (<= 0: never). */
void peer_close_idle(struct peer *p, int64_t idle_ms);
/* Applies the node's throttle time: no request is sent for `ms`. */
void peer_throttle(struct peer *p, int64_t ms);

/* Whether a request without a response is done only when the node has read it, instead of when the
 * socket has taken it: if the options say so, or if the SASL session expires. */
bool peer_needs_receipts(const struct peer *p);
/* The request that the next response belongs to; NULL if there is none, it was cancelled, or it is
 * not the owner's. */
struct peer_request *peer_oldest_request(struct peer *p);
/* When the oldest request in flight, and thus each one behind it, last made progress: the node
 * acknowledged some of its bytes, or sent bytes. While a quota delays the connection, it is the end
 * of the delay, which is in the future. Each step of the setup counts too; 0 before the first, and
 * -1 while the peer is down. Costs system calls. */
int64_t peer_progress_ms(struct peer *p);
/* Whether a response is arriving, or a quota delays the next one. */
bool peer_is_receiving(const struct peer *p);
/* Whether round trips take long enough to limit the throughput of default-sized requests. */
#define PEER_DISTANT_MS 20
bool peer_is_distant(const struct peer *p);
/* The part of a response time that is due to the link's rate rather than its round trip. Errs on
 * the long side, since a short burst can pass faster than the sustained rate. */
int64_t peer_transfer_ms(const struct peer *p, int64_t response_ms);

/* Down, and the backoff is over. */
bool peer_may_connect(const struct peer *p);
bool peer_is_resolving(const struct peer *p);
/* The versions of an API that the node supports; false if it lacks the API or is not connected. */
bool peer_api_versions(const struct peer *p, int api_key, int16_t *min, int16_t *max);
/* "HOST:PORT", with the IP address if the host has several: "localhost:9092 ([::1]:9092)". */
#define PEER_ADDRESS_TEXT_MAX 400
const char *peer_address(const struct peer *p, char text[PEER_ADDRESS_TEXT_MAX]);
/* The step that the peer is waiting for, worded as a timeout: "connection timed out". */
const char *peer_waits_for(const struct peer *p);

#endif
