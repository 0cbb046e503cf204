/* A TCP proxy: who connects to it gets a connection to the server behind it, and what one end sends
 * goes to the other, as it is or changed, at once or later.
 *
 *	proxy_new(&p, loop, &ops, ctx, tls);
 *	port = proxy_listen(p, "127.0.0.1", 0, "kafka1:9092,kafka2:9092", owner, &err);
 *	proxy_changed(p);		// ops->delay_ms would answer otherwise now
 *	proxy_unlisten(p, owner);	// nobody can connect any more; who is connected stays
 *	proxy_free(p);			// then run the loop until it ends
 *
 * Connections that are held (PROXY_HOLD) are like those of a cut network: bytes and ends of streams
 * stay where they are, in the system's buffers. Senders notice by their timeouts only, and when the
 * hold is over, what was sent arrives. A connection that is begun meanwhile is accepted, but not
 * connected on; if whoever began it gives up, it is forgotten.
 *
 * A delay is that of one direction: an answer comes twice that later. The order of bytes stays.
 *
 * One thread, that of the loop. */
#ifndef KAVKA_NET_PROXY_H
#define KAVKA_NET_PROXY_H

#include "base/buf.h"
#include "tls/tls.h"

#include <netinet/in.h>
#include <uv.h>

/* Connections at once; more are closed and logged. Each costs two descriptors, so the limit is
 * lower where it would leave the process less than a quarter of its RLIMIT_NOFILE. */
#define PROXY_PAIRS_MAX 4096
/* What one direction of a connection holds: a delay of 200 ms lets 80 MB/s pass. */
#define PROXY_DELAYED_BYTES_MAX (16 * 1024 * 1024)
#define PROXY_HOLD (-1)

struct proxy;

/* What proxy_ops.bytes passes on. It is empty at each call. */
struct proxy_output {
	struct out bytes;
	int64_t delay_ms; /* added to the connection's; later bytes wait behind these */
	bool ends_stream; /* the receiver sees the end of the stream after them */
};

/* Only `accepted` must be there. */
struct proxy_ops {
	/* `peer` has connected to `own`, where `owner` listens. Gives what the other functions get.
	 */
	void *(*accepted)(void *ctx, void *owner, const struct sockaddr *peer,
			  const struct sockaddr *own);
	void (*freed)(void *connection);
	/* How long bytes are on their way, or PROXY_HOLD. */
	int64_t (*delay_ms)(const void *connection);
	/* Bytes came, which may be changed in place: `out` gets what is passed on for them. Returns
	 * how many it has consumed, at least one, and is called again for the rest. */
	size_t (*bytes)(void *connection, bool is_response, uint8_t *data, size_t len,
			struct proxy_output *out);
	/* Is no more read from the client until the server has answered? */
	bool (*is_full)(const void *connection);
	/* No server can be reached, or it has ended the connection before the client: in order if
	 * `rc` is 0. */
	void (*server_lost)(void *connection, bool was_connected, int rc, const struct err *err);
};

/* `tls`: with the servers; NULL: none. Borrowed. Raises RLIMIT_NOFILE to its hard limit. */
void proxy_new(struct proxy **out, uv_loop_t *loop, const struct proxy_ops *ops, void *ctx,
	       struct tls_context *tls);
/* Limits each client address to a quarter of the connections, like max.connections.per.ip. */
void proxy_limit_addresses(struct proxy *x);
/* Ends all connections. Its memory is freed by the loop. */
void proxy_free(struct proxy *x);
/* `port` 0: any free one. `servers`: "host:port" with commas, tried in this order. Returns the
 * port, or -EADDRINUSE and others. */
MUST_USE int proxy_listen(struct proxy *x, const char *host, int port, const char *servers,
			  void *owner, struct err *err);
void proxy_unlisten(struct proxy *x, const void *owner);
void proxy_changed(struct proxy *x);

#endif
