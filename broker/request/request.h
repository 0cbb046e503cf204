/* A request on its way through the broker.
 *
 * The connection's shard decodes a frame into a `struct request` and calls the handler of its API
 * there. The handler fills `response` (the API's generated response struct, already initialised
 * with its defaults) and calls request_done(). When the answer needs other shards or has to wait,
 * it calls request_hold() for each part that is still owed before it hands the part on (a task in
 * `arena`, a timer, a waiter of a partition), and request_done() on the connection's shard as each
 * part is in. At zero the response is encoded and leaves when it is its
 * turn: responses leave in the order of the requests.
 *
 * Threads: the request, its arena and its response belong to the connection's shard. A task that
 * visits another shard may read the decoded body (nobody changes it) and write only its own part,
 * which was allocated before it left; it then posts itself back to `shard`.
 *
 * Life: a request lives until its response has left, also when its connection is gone meanwhile:
 * parts always come back, the response is then dropped. */
#ifndef KAVKA_BROKER_REQUEST_REQUEST_H
#define KAVKA_BROKER_REQUEST_REQUEST_H

#include "shard/shard.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/file_ref.h"
#include "base/list.h"

#include "wire/api.h"
#include "wire/errors.h"
#include "wire/messages.h"

/* Told once when a connection has closed: whatever lasts as long as it does. The caller's memory.
 */
struct conn_watcher {
	struct list_node link; /* of request.conn_watchers; list_remove() ends it */
	void (*closed)(struct conn_watcher *w);
};

struct sasl_session;

struct request {
	struct shard *shard;             /* the connection's */
	struct list_node *conn_watchers; /* of the connection; valid while the handler runs */
	struct arena arena;
	struct slice frame; /* bytes as received: what is decoded points into it; ours to write */
	const struct api *api;
	int16_t version;
	int32_t correlation_id;
	struct str client_id;      /* "" if null */
	const char *listener;      /* name of the listener, upper case */
	uint8_t listener_type;     /* LISTENER_BROKER or LISTENER_CONTROLLER */
	const char *principal;     /* "User:ANONYMOUS" without authentication */
	struct sasl_session *sasl; /* of the connection; valid while the handler runs; NULL:
				    * this listener knows no SASL */
	const char *client_host;   /* "/127.0.0.1", as Kafka prints it */
	void *body;                /* the decoded request struct */
	size_t body_bytes;         /* that it takes in the arena */
	void *response;            /* the response struct, in arena */
	unsigned pending_count;    /* parts still owed; the response leaves at 0 */
	bool no_response;          /* acks=0: nothing is sent */
	bool close_after;          /* close the connection instead of (or after) answering */
	int64_t delay_ms;          /* the answer is held back, and nothing is read meanwhile */
	int32_t throttle_ms;       /* how long the answer tells the client to be quiet */
	int64_t received_us;       /* monotonic */
	struct call_times times;   /* of the shards that work for it, if is_timed */
	bool is_timed;
	bool is_tls_repair; /* admitted by an outdated truststore: may alter only ssl.* configs */
	/* The handler's: the shard that has all that the request is for; NULL: there are several.
	 */
	struct shard *home;
	bool may_move; /* server's: the connection can go there when it has its answer... */
	bool moves;    /* the handler's: ... and it is to do so at once */
	struct request_keep *keeps; /* released when the response has left */
	size_t kept_bytes;          /* of the buffers among them */
	/* server's: what this request alone may make the broker allocate; 0: no limit */
	size_t memory_max;
	size_t expected_bytes; /* the handler's estimate of its state: request_is_too_large() */
	/* server's, NULL: not of interest. request_release_frame() was called. */
	void (*frame_released)(struct request *r);
	void (*finished)(struct request *r); /* server's: nothing is owed any more */
	/* The handler's, NULL: not of interest. The connection is gone and nobody waits for the
	 * answer, or its memory is needed: it is not to wait any longer. What is owed is owed all
	 * the same. Called at most once. */
	void (*abandoned)(struct request *r);
	void *state; /* the handler's */
};

typedef void (*api_handler)(struct request *r);

/* Reads the header of r->frame: what is asked, by whom. Errors: request_header_decode()'s. */
MUST_USE int request_open(struct request *r, size_t *header_bytes, struct err *err);

/* shard_call() for this request: the time that it takes counts, if it is to be known. */
static inline void request_call(struct request *r, struct shard *to, struct shard_call *call)
{
	call->times = r->is_timed ? &r->times : NULL;
	shard_call(r->shard, to, call);
}

/* Lets `handler` answer the request on the shard that has its state (a session, say), instead of
 * the caller, whose request_done() this replaces. The handler gets a stand-in that belongs to `to`,
 * has the same body and response, and has no connection: conn_watchers and sasl are NULL. The
 * response is encoded later, so it must not point into that state. Requests of one connection
 * arrive in their order. */
void request_forward(struct request *r, struct shard *to, api_handler handler);

/* Whether the connection should go to the shard that has what it asks for. Not if that one has many
 * more connections already: many clients of one partition are better spread. */
static inline bool request_should_move(const struct request *r)
{
	return r->may_move && r->home && r->home != r->shard &&
	       atomic_load(&r->home->conn_count) <= 2 * atomic_load(&r->shard->conn_count) + 1;
}

/* One more, one less part owed. At zero the response is encoded and queued. */
void request_hold(struct request *r);
void request_done(struct request *r);

/* Partitions (topics, keys) that one request may name: each takes a few hundred bytes until the
 * answer has left. */
#define REQUEST_NAMES_MAX 1000000
/* Before anything is allocated for them: true if there are more. Then the request is over, without
 * an answer, and its connection closes. */
bool request_is_too_long(struct request *r, size_t name_count);
/* The same if it needs more than r->memory_max. Otherwise `bytes` count against the request memory
 * while it is under way. A handler whose response can be much larger than the request asks as it
 * goes, with the size of the arena. */
bool request_is_too_large(struct request *r, size_t bytes);

/* Keeps `file` (takes one reference) until the response has left: for file ranges in it. */
void request_keep_file(struct request *r, struct file_ref *file);
/* Keeps a buffer (takes one reference) until the response has left. */
void request_keep_buf(struct request *r, struct buf *buf);

/* Frees the received bytes before the response is ready. No shard may read strings or records of
 * the body afterwards, and the response must not point to any. frame.len and client_id remain. */
void request_release_frame(struct request *r);

/* Drops what was kept. server's. */
void request_release_kept(struct request *r);

/* Records that stay in their file: gives a slice for a `records` field of the response, which the
 * codec takes for bytes elsewhere (wire/codec.h, struct wire_part). Copies `range` to the arena;
 * its file reference is the caller's to hand to request_keep_file(). A range of length 0 gives an
 * empty slice. */
struct slice request_file_slice(struct arena *arena, const struct file_range *range);
/* Whether the slice (also of a wire_part) is one: then *range borrows what it stands for. Who
 * encodes the response makes a conn piece of it. */
bool request_slice_is_file(struct slice slice, struct file_range *range);

#endif
