/* The way of a request: it waits in `queue` while the name is looked up, an address is connected to
 * and the setup (peer_setup.c) is done. Then it is encoded in a version that both sides have, and
 * waits in `in_flight`. The node answers in order, so each answer belongs to the first one there.
 *
 * An address refuses, is closed during the setup, or does not answer in time: the next address of
 * the name is tried. The last one fails as well: peer_fail(), with what every address said.
 * The connection breaks, or the owner gives it up: peer_fail(). All requests fail. The backoff is
 * the least time from one connection to the next, or from a failed attempt.
 * A request cannot be sent at all: it waits in `refused`, since its owner must not be called from
 * inside peer_send(). The timer tells him.
 *
 * A callback may free the peer. Its memory stays until libuv has closed the timer, which is in a
 * later turn of the loop: whoever called back looks at `is_freed`, and goes home. */
#define SAY_PLACE "net/peer"
#include "net/peer_int.h"

#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/say.h"
#include "wire/header.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define PEER_MAGIC 0x70656572u
/* How long one address of a name is waited for while there are others, at the first attempt. */
#define PEER_ADDRESS_MS 1500

struct peer_conn { /* outlives its peer until the handles are closed */
	struct conn conn;
	struct peer *peer; /* NULL: let go */
	bool is_handshaking;
};

struct peer_lookup {
	uv_getaddrinfo_t req;
	struct peer *peer; /* NULL: let go */
};

/* A request on the wire: lives until it was sent and answered, or the connection is gone. */
struct peer_frame {
	struct list_node link;
	struct frame_out frame;
	struct out out;
	struct piece *pieces;
	struct peer_request *request; /* NULL: cancelled */
	int32_t correlation_id;
	bool is_sending, is_waiting;
};

static void peer_connect(struct peer *p);
static void peer_pump(struct peer *p);
static void peer_timer_fired(uv_timer_t *timer);

/* ---- Life ------------------------------------------------------------------------------------ */

struct peer *peer_new(struct peer_options *options, const struct peer_ops *ops, void *owner,
		      struct str host, uint16_t port)
{
	struct peer *p = xcalloc(1, sizeof(*p));

	p->magic = PEER_MAGIC;
	p->options = options;
	p->ops = ops;
	p->owner = owner;
	p->node_id = -1;
	p->host = xstrndup(host.data, host.len);
	p->port = port;
	p->name = xasprintf(strchr(p->host, ':') ? "[%s]:%u" : "%s:%u", p->host, port);
	list_init(&p->queue);
	list_init(&p->in_flight);
	list_init(&p->refused);
	list_init(&p->failed);
	out_init(&p->tried, ERR_TEXT_MAX * 2);
	uv_timer_init(options->loop, &p->timer);
	p->timer.data = p;
	return p;
}

static void peer_timer_closed(uv_handle_t *timer)
{
	struct peer *p = CAST(peer, timer->data, PEER_MAGIC);

	out_fini(&p->tried);
	free(p->host);
	free(p->name);
	p->magic = 0;
	free(p);
}

void peer_free(struct peer *p)
{
	struct err err = {0};

	if (!p)
		return;
	p = CAST(peer, p, PEER_MAGIC);
	assert(!p->is_freed);
	p->is_freed = true;
	err_set(&err, E_CLOSED, "%s: %s", p->name, err_text(E_CLOSED));
	peer_fail(p, &err);
	uv_close((uv_handle_t *)&p->timer, peer_timer_closed);
}

static void peer_wake_at(struct peer *p, int64_t when_ms)
{
	int64_t delay_ms = MAX(when_ms - clock_mono_ms(), 0);

	/* libuv counts from the time its loop last looked at. */
	uv_update_time(p->timer.loop);
	uv_timer_start(&p->timer, peer_timer_fired, (uint64_t)delay_ms, 0);
}

static int64_t doubled(int64_t ms, int64_t max_ms, unsigned times)
{
	while (times-- > 0 && ms < max_ms)
		ms *= 2;
	return MIN(ms, max_ms);
}

/* ---- Failures -------------------------------------------------------------------------------- */

static void requests_move(struct list_node *from, struct list_node *to)
{
	struct list_node *node;

	while ((node = list_pop_front(from)))
		list_push_back(to, node);
}

/* A callback may free the peer, which tells the rest of them. */
static void peer_tell_failed(struct peer *p, const struct err *err)
{
	struct list_node *node;

	while ((node = list_pop_front(&p->failed))) {
		struct peer_request *rq = LIST_ENTRY(node, struct peer_request, link);
		struct err *why = rq->why;

		rq->why = NULL;
		rq->done(rq, why ? why->code : err->code, why ? why : err);
		free(why);
	}
}

static void frame_free(struct peer_frame *f)
{
	for (unsigned i = 0; i < f->frame.piece_count; i++)
		slice_unref(&f->pieces[i].bytes);
	free(f->pieces);
	out_fini(&f->out);
	free(f);
}

/* The node has answered it, or will not. Gives the request, NULL if it was cancelled. */
static struct peer_request *frame_end(struct peer *p, struct peer_frame *f)
{
	struct peer_request *rq = f->request;

	list_remove(&f->link);
	p->in_flight_count--;
	f->is_waiting = false;
	f->request = NULL;
	if (rq)
		rq->sent = NULL;
	if (!f->is_sending)
		frame_free(f);
	return rq;
}

/* Lets go of the connection and the lookup: they end by themselves. */
static void peer_hang_up(struct peer *p)
{
	struct peer_conn *pc = p->conn;
	struct peer_frame *f;

	peer_setup_end(p);
	LIST_FOREACH (&p->in_flight, f, struct peer_frame, link) {
		struct peer_request *rq = frame_end(p, f);

		if (rq)
			list_push_back(&p->failed, &rq->link);
	}
	if (p->lookup) {
		p->lookup->peer = NULL;
		uv_cancel((uv_req_t *)&p->lookup->req);
		p->lookup = NULL;
	}
	if (!pc)
		return;
	p->conn = NULL;
	pc->peer = NULL;
	conn_close(&pc->conn);
}

int64_t peer_random_ms(int64_t max)
{
	uint64_t number;

	rng_system(&number, sizeof(number));
	return (int64_t)(number % (uint64_t)(max + 1));
}

void peer_fail(struct peer *p, const struct err *err)
{
	struct err why = *err;
	/* A connection that lasted is opened again at once. */
	int64_t from_ms = p->state == PEER_READY ? p->ready_ms : clock_mono_ms();
	int64_t ms = doubled(p->options->reconnect_backoff_ms, p->options->reconnect_backoff_max_ms,
			     p->fail_count++);

	assert(why.code < 0);
	say_debug("%s", why.text);
	p->err = why;
	p->state = PEER_DOWN;
	p->throttled_until_ms = 0;
	/* A fifth more or less, so that not everybody comes back at once. */
	peer_wake_at(p, from_ms + ms * 4 / 5 + peer_random_ms(ms * 2 / 5));
	peer_hang_up(p);
	requests_move(&p->refused, &p->failed);
	requests_move(&p->queue, &p->failed);
	peer_tell_failed(p, &why);
	if (!p->is_freed && p->ops->failed)
		p->ops->failed(p);
}

void peer_fail_text(struct peer *p, int rc, const char *fmt, ...)
{
	struct err err = {0};
	char text[ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	err_set(&err, rc, "%s: %s", p->name, text);
	peer_fail(p, &err);
}

/* Remembers why an address failed. */
static void peer_tried(struct peer *p, const char *reason)
{
	char ip[CONN_ADDR_TEXT_MAX];
	char text[sizeof(p->first_reason)];

	snprintf(text, sizeof(text), "%s", reason);
	/* The system's messages begin with a capital; names such as TLS stay. */
	if (text[0] >= 'A' && text[0] <= 'Z' && text[1] >= 'a' && text[1] <= 'z')
		text[0] = (char)(text[0] - 'A' + 'a');
	if (p->tried.len == 0) {
		memcpy(p->first_reason, text, sizeof(text));
		p->is_same_reason = true;
	} else if (strcmp(text, p->first_reason) != 0) {
		p->is_same_reason = false;
	}
	out_printf(&p->tried, "%s%s (%s)", p->tried.len ? ", " : "", text,
		   conn_addr_format((struct sockaddr *)&p->addresses[p->address_at], ip));
}

/* "HOST:PORT: reason", with each address if their reasons differ. */
static void peer_tried_text(struct peer *p, int rc, struct err *err)
{
	if (p->is_same_reason)
		err_set(err, rc, "%s: %s", p->name, p->first_reason);
	else
		err_set(err, rc, "%s: %.*s", p->name, (int)p->tried.len, (char *)p->tried.data);
}

/* ---- The connection's callbacks -------------------------------------------------------------- */

static struct peer *peer_of(struct conn *conn)
{
	struct peer_conn *pc = conn->owner;

	return pc->peer ? CAST(peer, pc->peer, PEER_MAGIC) : NULL;
}

/* The address is right. A busy node may still take long for the handshake. */
static void peer_handshaking(struct conn *conn)
{
	struct peer *p = peer_of(conn);

	if (!p)
		return;
	p->conn->is_handshaking = true;
	p->state = PEER_SETUP;
	peer_wake_at(p, p->setup_until_ms);
}

static void peer_connected(struct conn *conn)
{
	struct peer *p = peer_of(conn);

	if (!p)
		return;
	p->conn->is_handshaking = false;
	p->state = PEER_SETUP;
	peer_wake_at(p, p->setup_until_ms);
	if (p->ops->connected)
		p->ops->connected(p);
	if (p->state == PEER_SETUP)
		peer_setup_start(p);
}

static void peer_closed(struct conn *conn, int rc, const struct err *err)
{
	struct peer *p = peer_of(conn);
	struct err named = {0};

	if (!p)
		return;
	if (rc == 0 && p->state == PEER_READY && !p->options->was_answered)
		peer_tried(p, "closed by the broker at the first request (does it want SASL?)");
	else if ((rc == 0 || rc == -ECONNRESET) && p->state == PEER_SETUP &&
		 !p->conn->is_handshaking)
		peer_tried(p, p->options->tls
				      ? "closed at the first request (is it a Kafka broker?)"
				      : "closed at the first request (is it a Kafka broker, and "
					"does the listener want TLS?)");
	else
		peer_tried(p, rc == 0 ? "closed by the broker" : err_message(err));
	if (p->state != PEER_READY && rc != E_AUTH && p->address_at + 1 < p->address_count) {
		p->address_at++;
		peer_connect(p);
		return;
	}
	peer_tried_text(p, rc ? rc : E_CLOSED, &named);
	peer_fail(p, &named);
}

static void peer_answered(struct conn *conn, struct slice frame)
{
	struct peer *p = peer_of(conn);
	struct peer_frame *f = p ? LIST_FIRST(&p->in_flight, struct peer_frame, link) : NULL;
	struct peer_request *rq;
	struct err err = {0};
	int32_t id;
	int rc;

	if (!f || response_correlation_id(frame, &id) < 0 || id != f->correlation_id) {
		slice_unref(&frame);
		if (p)
			peer_fail_text(p, E_MALFORMED, "an answer to nothing that was asked");
		return;
	}
	p->used_ms = clock_mono_ms();
	p->options->was_answered |= p->state == PEER_READY;
	rq = frame_end(p, f);
	if (rq) {
		rq->frame = frame;
		rc = response_decode(rq->api, &rq->version, frame, rq->arena, &id, &rq->response,
				     &err);
		rq->is_final = rc < 0;
		rq->done(rq, rc, &err);
	} else {
		slice_unref(&frame);
	}
	peer_pump(p);
}

static void peer_conn_freed(struct conn *conn)
{
	free(conn->owner);
}

static const struct conn_ops peer_conn_ops = {
	.handshaking = peer_handshaking,
	.connected = peer_connected,
	.frame = peer_answered,
	.closed = peer_closed,
	.freed = peer_conn_freed,
};

/* ---- Connecting ------------------------------------------------------------------------------ */

static void peer_add_address(struct peer *p, const struct sockaddr *address)
{
	size_t len = address->sa_family == AF_INET ? sizeof(struct sockaddr_in)
						   : sizeof(struct sockaddr_in6);
	struct sockaddr_in *out = (struct sockaddr_in *)&p->addresses[p->address_count];

	if (p->address_count == PEER_ADDRESSES_MAX ||
	    (address->sa_family != AF_INET && address->sa_family != AF_INET6))
		return;
	memcpy(out, address, len);
	/* The port is at the same place in both families. */
	out->sin_port = htons(p->port);
	p->address_count++;
}

static void peer_resolved(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
	struct peer_lookup *lookup = CONTAINER_OF(req, struct peer_lookup, req);
	struct peer *p = lookup->peer;

	free(lookup);
	if (p) {
		p->lookup = NULL;
		for (struct addrinfo *at = list; status == 0 && at; at = at->ai_next)
			peer_add_address(p, at->ai_addr);
		if (p->address_count > 0)
			peer_connect(p);
		else
			peer_fail_text(p, status < 0 ? status : E_UNREACHABLE, "%s",
				       status == UV_EAI_NONAME  ? "unknown host name"
				       : status == UV_EAI_AGAIN ? "the name cannot be looked up now"
				       : status == 0 || status == UV_EAI_NODATA
					       ? "the name has no address"
					       : uv_strerror(status));
	}
	uv_freeaddrinfo(list);
}

/* Numbers need no lookup, and neither does "localhost" (RFC 6761). */
static void peer_resolve(struct peer *p)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct sockaddr_in in = {.sin_family = AF_INET};
	struct sockaddr_in6 in6 = {.sin6_family = AF_INET6};
	int rc;

	if (inet_pton(AF_INET, p->host, &in.sin_addr) == 1) {
		peer_add_address(p, (struct sockaddr *)&in);
	} else if (inet_pton(AF_INET6, p->host, &in6.sin6_addr) == 1) {
		peer_add_address(p, (struct sockaddr *)&in6);
	} else if (strcasecmp(p->host, "localhost") == 0) {
		in.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
		in6.sin6_addr = in6addr_loopback;
		peer_add_address(p, (struct sockaddr *)&in);
		peer_add_address(p, (struct sockaddr *)&in6);
	}
	if (p->address_count > 0) {
		peer_connect(p);
		return;
	}
	p->lookup = xcalloc(1, sizeof(*p->lookup));
	p->lookup->peer = p;
	rc = uv_getaddrinfo(p->timer.loop, &p->lookup->req, peer_resolved, p->host, NULL, &hints);
	if (rc == 0)
		return;
	free(p->lookup);
	p->lookup = NULL;
	err_sys(&p->err, rc, "%s", p->name);
	peer_wake_at(p, 0);
}

/* Never fails inside the caller's call: then there is neither a lookup nor a connection, and the
 * timer finds that. */
static void peer_begin(struct peer *p)
{
	const struct peer_options *o = p->options;
	struct err err = {0};
	int rc;

	if (!peer_may_connect(p))
		return;
	p->state = PEER_RESOLVING;
	p->address_count = p->address_at = 0;
	out_reset(&p->tried);
	rc = p->ops->before_connect ? p->ops->before_connect(p, &err) : 0;
	if (rc < 0) {
		err_set(&p->err, rc, "%s: %s", p->name, err_message(&err));
		peer_wake_at(p, 0);
		return;
	}
	p->setup_until_ms =
		clock_mono_ms() + doubled(o->socket_connection_setup_timeout_ms,
					  o->socket_connection_setup_timeout_max_ms, p->fail_count);
	peer_wake_at(p, p->setup_until_ms);
	peer_resolve(p);
}

/* Tries the addresses from address_at on. */
static void peer_connect(struct peer *p)
{
	struct err lost = {.code = E_CLOSED};
	int rc = E_UNREACHABLE;

	p->state = PEER_CONNECTING;
	/* A request of the setup may be under way to the address before. */
	peer_hang_up(p);
	peer_tell_failed(p, &lost);
	for (; p->address_at < p->address_count; p->address_at++) {
		struct peer_conn *pc = xcalloc(1, sizeof(*pc));
		struct err err = {0};

		pc->peer = p;
		pc->conn.owner = pc;
		pc->conn.frame_bytes_max = RESPONSE_FRAME_BYTES_MAX;
		rc = conn_connect(&pc->conn, p->timer.loop, &peer_conn_ops,
				  (struct sockaddr *)&p->addresses[p->address_at], p->options->tls,
				  p->host, &err);
		if (rc == 0) {
			int64_t ms = (int64_t)PEER_ADDRESS_MS << MIN(p->fail_count, 3u);

			p->conn = pc;
			if (p->address_at + 1 < p->address_count)
				peer_wake_at(p, MIN(clock_mono_ms() + ms, p->setup_until_ms));
			else
				peer_wake_at(p, p->setup_until_ms);
			return;
		}
		free(pc);
		peer_tried(p, err_message(&err));
	}
	peer_tried_text(p, rc, &p->err);
	peer_wake_at(p, 0);
}

void peer_ready(struct peer *p)
{
	uv_timer_stop(&p->timer);
	p->state = PEER_READY;
	p->fail_count = 0;
	p->used_ms = p->ready_ms = clock_mono_ms();
	out_reset(&p->tried);
	peer_pump(p);
	if (p->state == PEER_READY && p->ops->ready)
		p->ops->ready(p);
}

static void peer_timer_fired(uv_timer_t *timer)
{
	struct peer *p = CAST(peer, timer->data, PEER_MAGIC);
	char address[PEER_ADDRESS_TEXT_MAX];
	int64_t now_ms = clock_mono_ms();
	struct err err = {0};

	if (p->state == PEER_DOWN) {
		if (!list_empty(&p->queue))
			peer_begin(p);
		if (p->ops->backoff_over)
			p->ops->backoff_over(p);
	} else if (p->state == PEER_READY) {
		if (p->throttled_until_ms > now_ms)
			peer_wake_at(p, p->throttled_until_ms);
		requests_move(&p->refused, &p->failed);
		peer_tell_failed(p, NULL);
		peer_pump(p);
	} else if (!p->conn && !p->lookup) {
		peer_fail(p, &p->err);
	} else if (p->state == PEER_CONNECTING && p->address_at + 1 < p->address_count &&
		   now_ms < p->setup_until_ms) {
		/* The next address of the name may do better. */
		peer_tried(p, "no connection in time");
		p->address_at++;
		peer_connect(p);
	} else {
		err_set(&err, p->state == PEER_SETUP ? E_CLOSED : E_TIMEOUT, "%s: %s",
			peer_address(p, address), peer_waits_for(p));
		peer_fail(p, &err);
	}
}

void peer_close_idle(struct peer *p, int64_t idle_ms)
{
	int64_t now_ms = clock_mono_ms();

	if (p->state != PEER_READY || p->in_flight_count > 0 || !list_empty(&p->queue) ||
	    !list_empty(&p->refused))
		return;
	if ((idle_ms > 0 && now_ms - p->used_ms > idle_ms) ||
	    (p->sasl_until_ms && now_ms >= p->sasl_until_ms)) {
		peer_hang_up(p);
		p->state = PEER_DOWN;
	}
}

/* ---- Sending --------------------------------------------------------------------------------- */

/* The version to speak: the highest that both have and the request accepts. */
static int peer_version(const struct peer *p, const struct peer_request *rq, struct err *err)
{
	int16_t theirs_min, theirs_max;
	int min, max;

	if (rq->is_exact)
		return rq->version_max;
	if (!peer_api_versions(p, rq->api->key, &theirs_min, &theirs_max))
		return err_set(err, E_UNSUPPORTED, "%s: the broker does not support %s", p->name,
			       rq->api->name);
	min = MAX(MAX(rq->api->min_version, theirs_min), rq->version_min);
	max = MIN(api_max_stable(rq->api), theirs_max);
	if (rq->version_max > 0)
		max = MIN(max, rq->version_max);
	if (max >= min)
		return max;
	return err_set(err, E_UNSUPPORTED, "%s: the broker supports %s in versions %d to %d only",
		       p->name, rq->api->name, theirs_min, theirs_max);
}

static void frame_sent(struct frame_out *frame, int rc)
{
	struct peer_frame *f = CONTAINER_OF(frame, struct peer_frame, frame);
	struct peer_request *rq = f->request;
	struct err err = {0};

	f->is_sending = false;
	if (f->is_waiting)
		return;
	frame_free(f);
	if (!rq)
		return;
	/* No answer will come (acks=0): sent is done. */
	rq->sent = NULL;
	if (rc < 0)
		err_set(&err, rc, "the connection broke before it was sent");
	rq->done(rq, rc, &err);
}

/* The encoded request is its bytes with the records between them, each referenced. */
static void frame_pieces(struct peer_frame *f, const struct wire_parts *parts)
{
	size_t pos = 0;
	unsigned count = 0;

	f->pieces = xcalloc(2 * parts->count + 1, sizeof(*f->pieces));
	for (size_t i = 0; i < parts->count; i++) {
		f->pieces[count++].bytes =
			(struct slice){NULL, f->out.data + pos, parts->items[i].pos - pos};
		pos = parts->items[i].pos;
		f->pieces[count++].bytes = slice_ref(parts->items[i].records);
	}
	f->pieces[count++].bytes = (struct slice){NULL, f->out.data + pos, f->out.len - pos};
	f->frame.pieces = f->pieces;
	f->frame.piece_count = count;
	f->frame.sent = frame_sent;
}

int peer_send_now(struct peer *p, struct peer_request *rq, struct err *err)
{
	int version = peer_version(p, rq, err);
	struct peer_frame *f;
	struct arena arena;
	struct wire_parts parts = {.arena = &arena};
	int rc;

	if (version < 0)
		return version;
	if (rq->before_send)
		rq->before_send(rq, (int16_t)version);
	arena_init(&arena);
	f = xcalloc(1, sizeof(*f));
	out_init(&f->out, MESSAGE_BYTES_MAX);
	rc = request_encode(rq->api, (int16_t)version, p->correlation_id,
			    str_of(p->options->client_id), rq->body, &f->out, &parts, err);
	if (rc < 0) {
		frame_free(f);
		arena_fini(&arena);
		return rc;
	}
	frame_pieces(f, &parts);
	arena_fini(&arena);
	rq->peer = p;
	rq->version = (int16_t)version;
	rq->correlation_id = f->correlation_id = p->correlation_id;
	rq->was_sent = true;
	rq->bytes = f->out.len;
	rq->sent = f;
	f->request = rq;
	f->is_sending = true;
	f->is_waiting = !rq->no_response;
	if (f->is_waiting) {
		list_push_back(&p->in_flight, &f->link);
		p->in_flight_count++;
	}
	/* The highest numbers are SASL's. */
	p->correlation_id = p->correlation_id >= INT32_MAX - 16 ? 0 : p->correlation_id + 1;
	p->used_ms = clock_mono_ms();
	conn_send(&p->conn->conn, &f->frame);
	return 0;
}

/* Sends what is queued. */
static void peer_pump(struct peer *p)
{
	struct list_node *node;

	while (p->state == PEER_READY && p->in_flight_count < p->options->in_flight_max &&
	       !list_empty(&p->queue)) {
		struct peer_request *rq;
		struct err err = {0};
		int64_t now_ms = clock_mono_ms();

		if (p->throttled_until_ms > now_ms)
			return;
		if (p->sasl_until_ms && now_ms >= p->sasl_until_ms) {
			/* SASL wants a new connection. What is on its way is answered before. */
			if (p->in_flight_count > 0)
				return;
			peer_hang_up(p);
			p->state = PEER_DOWN;
			peer_begin(p);
			return;
		}
		node = list_pop_front(&p->queue);
		rq = LIST_ENTRY(node, struct peer_request, link);
		if (peer_send_now(p, rq, &err) == 0)
			continue;
		rq->is_final = true;
		rq->why = xmemdup(&err, sizeof(err));
		list_push_back(&p->refused, node);
		peer_wake_at(p, 0);
	}
}

void peer_send(struct peer *p, struct peer_request *rq)
{
	assert(!p->is_freed);
	assert(!rq->sent);
	rq->peer = p;
	rq->was_sent = rq->is_final = false;
	rq->response = NULL;
	rq->frame = SLICE_NULL;
	list_push_back(&p->queue, &rq->link);
	if (p->state == PEER_READY)
		peer_pump(p);
	else
		peer_begin(p);
}

void peer_cancel(struct peer_request *rq)
{
	list_remove(&rq->link);
	free(rq->why);
	rq->why = NULL;
	if (rq->sent)
		rq->sent->request = NULL;
	rq->sent = NULL;
}

void peer_throttle(struct peer *p, int64_t ms)
{
	p->throttled_until_ms = MAX(p->throttled_until_ms, clock_mono_ms() + ms);
	if (p->state == PEER_READY && list_empty(&p->refused))
		peer_wake_at(p, p->throttled_until_ms);
}

/* ---- What is known --------------------------------------------------------------------------- */

bool peer_may_connect(const struct peer *p)
{
	return p->state == PEER_DOWN && !uv_is_active((const uv_handle_t *)&p->timer);
}

const char *peer_address(const struct peer *p, char text[PEER_ADDRESS_TEXT_MAX])
{
	char ip[CONN_ADDR_TEXT_MAX];

	if (p->address_count > 1 && p->address_at < p->address_count)
		snprintf(text, PEER_ADDRESS_TEXT_MAX, "%s (%s)", p->name,
			 conn_addr_format((const struct sockaddr *)&p->addresses[p->address_at],
					  ip));
	else
		snprintf(text, PEER_ADDRESS_TEXT_MAX, "%s", p->name);
	return text;
}

const char *peer_waits_for(const struct peer *p)
{
	switch (p->state) {
	case PEER_RESOLVING: return "looking up the name takes too long";
	case PEER_CONNECTING: return "no connection in time";
	case PEER_SETUP:
		return p->login_step ? "no answer from the KDC in time (see [realms] in krb5.conf)"
				     : "connected, but no answer in time (is it a Kafka broker?)";
	case PEER_DOWN:
	case PEER_READY: break;
	}
	return "no answer yet";
}
