/* What passes on one connection: requests, and the answers that belong to them. */
#include "cmd/trace/trace_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "net/conn.h"
#include "wire/errors.h"
#include "wire/header.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- Messages ----------------------------------------------------------------------------- */

static struct passage *passage_new(bool is_response, size_t bytes)
{
	struct passage *m = xcalloc(1, sizeof(*m));

	m->is_response = is_response;
	m->bytes = bytes;
	m->wall_ms = clock_wall_ms();
	m->at_ns = uv_hrtime();
	m->latency_us = -1;
	facts_init(&m->facts);
	return m;
}

void passage_free(struct passage *m)
{
	if (m->request)
		passage_free(m->request);
	facts_fini(&m->facts);
	slice_unref(&m->copy);
	free(m);
}

static struct passage *request_begin(struct pair *p, const uint8_t *head, size_t frame_len)
{
	int16_t key = (int16_t)be16(head + 4), version = (int16_t)be16(head + 6);
	const struct api *api = api_by_key(key);
	struct passage *m;

	if (p->tokens_left > 0 && !(api && api_has_version(api, version))) {
		p->tokens_left--;
		return NULL;
	}
	p->tokens_left = 0;
	m = passage_new(false, frame_len);
	m->api = api;
	m->key = key;
	m->version = version;
	m->correlation_id = (int32_t)be32(head + 8);
	m->is_understood = api && api_has_version(api, version);
	m->client = p->client_id;
	return m;
}

/* Answers come in the order of the requests; one that does not fit is looked for. */
static struct passage *pending_take(struct pair *p, int32_t correlation_id)
{
	struct passage *m;

	LIST_FOREACH (&p->pending, m, struct passage, link) {
		if (m->correlation_id == correlation_id) {
			list_remove(&m->link);
			p->pending_count--;
			return m;
		}
	}
	return NULL;
}

static struct passage *response_begin(struct pair *p, const uint8_t *head, size_t frame_len)
{
	int32_t correlation_id = (int32_t)be32(head + 4);
	struct passage *request = pending_take(p, correlation_id), *m;

	if (!request) {
		if (!p->had_tokens)
			show_note(p->trace, p, "unexpected response of %zu bytes", frame_len);
		return NULL;
	}
	m = passage_new(true, frame_len);
	m->request = request;
	m->api = request->api;
	m->key = request->key;
	m->version = request->version;
	m->correlation_id = correlation_id;
	m->is_understood = request->is_understood;
	m->latency_us = (int64_t)((m->at_ns - request->at_ns) / 1000);
	m->client = request->client;
	return m;
}

struct passage *pair_begin(struct pair *p, bool is_response, const uint8_t *head, size_t len,
			   size_t frame_len)
{
	(void)len;
	return is_response ? response_begin(p, head, frame_len) : request_begin(p, head, frame_len);
}

static struct client_name client_name_of(struct str id)
{
	struct client_name name = {.len = (uint8_t)MIN(id.len, sizeof(name.data))};

	if (name.len > 0)
		memcpy(name.data, id.data, name.len);
	return name;
}

void pair_header(struct pair *p, struct passage *m, const struct scan_item *item)
{
	if (m->is_response || !item->field || strcmp(item->field->name, "ClientId") != 0)
		return;
	m->client = p->client_id = client_name_of(item->text);
}

/* ---- Whole frames ------------------------------------------------------------------------- */

/* Goes over header and body of a frame. */
static void frame_read(struct pair *p, struct passage *m, const uint8_t *data, size_t len)
{
	const struct message_desc *header =
		m->is_response ? &response_header_desc : &request_header_desc;
	int16_t version = m->is_response ? api_response_header_version(m->api, m->version)
					 : api_request_header_version(m->api, m->version);
	struct wire_scan s;
	struct scan_item item;
	int rc;

	wire_scan_init(&s, header, version, len);
	while ((rc = wire_scan_next(&s, data + s.pos, len - s.pos, &item)) > 0)
		pair_header(p, m, &item);
	if (rc == 0) {
		data += s.pos;
		len -= s.pos;
		wire_scan_init(&s, m->is_response ? m->api->response : m->api->request, m->version,
			       len);
		while ((rc = wire_scan_next(&s, data + s.pos, len - s.pos, &item)) > 0)
			facts_item(&m->facts, p->trace, m->api, &s, &item,
				   data + item.pos + item.len);
	}
	m->is_understood = rc == 0;
}

/* The request is on its way: its answer is waited for, unless there will be none. */
static void request_sent(struct pair *p, struct passage *m, struct slice frame)
{
	bool has_answer = !(m->key == API_PRODUCE && m->facts.acks == 0);

	m->at_ns = uv_hrtime();
	stats_request(p->trace->stats, m->key, m->bytes);
	show_message(p, m, frame);
	if (!has_answer) {
		passage_free(m);
		return;
	}
	list_push_back(&p->pending, &m->link);
	p->pending_count++;
}

/* After the handshake of old, tokens come without a header: as many as the mechanism has. */
static void pair_tokens(struct pair *p, const struct passage *handshake)
{
	const char *mechanism = handshake->facts.key.data ? handshake->facts.key.data : "";

	p->had_tokens = true;
	p->tokens_left = strncmp(mechanism, "SCRAM", 5) == 0 ? 2
			 : strcmp(mechanism, "GSSAPI") == 0  ? 3
							     : 1;
}

static void response_sent(struct pair *p, struct passage *m, struct slice frame)
{
	stats_response(p->trace->stats, m->key, m->bytes, m->latency_us, m->facts.error_count > 0);
	if (m->key == API_SASL_HANDSHAKE && m->version == 0 && m->facts.error_count == 0)
		pair_tokens(p, m->request);
	show_message(p, m, frame);
	passage_free(m);
}

static void response_frame(struct pair *p, struct passage *m, const uint8_t *frame, size_t len,
			   struct out *out)
{
	struct slice inner = {NULL, frame + FRAME_SIZE_BYTES, len - FRAME_SIZE_BYTES};
	struct err err = {0};
	struct out changed;
	int rc = 0;

	/* A broker that lacks the version answers ApiVersions in version 0. */
	if (m->key == API_API_VERSIONS && len >= 10 &&
	    be16(frame + 8) == (uint16_t)KERR_UNSUPPORTED_VERSION)
		m->version = 0;
	out_init(&changed, REWRITE_BYTES_MAX * 2);
	if (m->is_understood) {
		frame_read(p, m, inner.data, inner.len);
		rc = rewrite_response(p->trace, m->api, m->version, inner, &changed, &err);
		if (rc < 0)
			show_note(p->trace, p, "%s v%d passes unchanged: %s", m->api->name,
				  m->version, err_message(&err));
	}
	if (rc > 0)
		out_bytes(out, changed.data, changed.len);
	else
		out_bytes(out, frame, len);
	response_sent(p, m, (struct slice){NULL, frame, len});
	out_fini(&changed);
}

void pair_frame(struct pair *p, struct passage *m, const uint8_t *frame, size_t len,
		struct out *out)
{
	if (m->is_response) {
		response_frame(p, m, frame, len, out);
		return;
	}
	if (m->is_understood)
		frame_read(p, m, frame + FRAME_SIZE_BYTES, len - FRAME_SIZE_BYTES);
	out_bytes(out, frame, len);
	request_sent(p, m, (struct slice){NULL, frame, len});
}

void pair_passed(struct pair *p, struct passage *m)
{
	if (m->is_response)
		response_sent(p, m, SLICE_NULL);
	else
		request_sent(p, m, SLICE_NULL);
}

/* ---- The proxy's side --------------------------------------------------------------------- */

static void *pair_new(void *ctx, void *owner, const struct sockaddr *peer,
		      const struct sockaddr *own)
{
	struct pair *p = xcalloc(1, sizeof(*p));

	(void)own;
	p->trace = ctx;
	p->port = owner;
	p->number = ++p->trace->pair_count;
	conn_addr_format(peer, p->peer);
	p->client_id = client_name_of(str_of(p->peer));
	list_init(&p->pending);
	flow_init(&p->requests, p, false);
	flow_init(&p->responses, p, true);
	return p;
}

static void pair_free(void *connection)
{
	struct pair *p = connection;
	struct list_node *node;

	while ((node = list_pop_front(&p->pending)))
		passage_free(LIST_ENTRY(node, struct passage, link));
	flow_fini(&p->requests);
	flow_fini(&p->responses);
	free(p);
}

static size_t pair_bytes(void *connection, bool is_response, uint8_t *data, size_t len,
			 struct proxy_output *out)
{
	struct pair *p = connection;

	flow_bytes(is_response ? &p->responses : &p->requests, data, len, &out->bytes);
	return len;
}

static bool pair_is_full(const void *connection)
{
	return ((const struct pair *)connection)->pending_count > PENDING_MAX;
}

/* Requests without an answer are worth a line: this is how a broker refuses. */
static void pair_server_lost(void *connection, bool was_connected, int rc, const struct err *err)
{
	const struct pair *p = connection;
	const struct passage *first = LIST_FIRST(&p->pending, struct passage, link);

	if (!was_connected)
		show_note(p->trace, p, "%s cannot be reached: %s",
			  p->port->host ? p->port->host : p->trace->servers, err_message(err));
	else if (first)
		show_note(p->trace, p,
			  "closed by the broker%s%s with %u request%s unanswered, the first is %s "
			  "v%d",
			  rc < 0 ? ": " : "", rc < 0 ? err_message(err) : "", p->pending_count,
			  p->pending_count == 1 ? "" : "s",
			  first->api ? first->api->name : "unknown", first->version);
}

const struct proxy_ops pair_ops = {
	.accepted = pair_new,
	.freed = pair_free,
	.bytes = pair_bytes,
	.is_full = pair_is_full,
	.server_lost = pair_server_lost,
};
