/* The life of a request. libmicrohttpd calls http_call_advance() once with the headers, once for
 * each piece of the body, and once at its end. A response can be queued only in the first and the
 * last of these calls, so it waits in the struct http_call until then. */
#include "http/server_int.h"

#include "base/affix.h"
#include "base/mem.h"

#include <stdlib.h>
#include <strings.h>

/* What jansson allocates for an empty object, or for a member. */
#define JSON_VALUE_BYTES 256
#define STREAM_BLOCK_BYTES (16 * 1024)
/* A rejected request that announces a longer body is not worth waiting for. */
#define DRAIN_BYTES_MAX (256 << 20)

/* Of HTTP_BODY_MEMORY_MAX, by the calls of all servers. */
static atomic_size_t reserved_bytes;

/* ---- Headers and parameters --------------------------------------------------------------- */

const char *http_call_header(const struct http_call *call, const char *name)
{
	return call->server->lib.MHD_lookup_connection_value(call->connection, MHD_HEADER_KIND,
							     name);
}

const char *http_call_parameter(const struct http_call *call, const char *name)
{
	return call->server->lib.MHD_lookup_connection_value(call->connection,
							     MHD_GET_ARGUMENT_KIND, name);
}

struct parameter_search {
	const char *name, *value;
	unsigned skip_count;
};

static enum MHD_Result parameter_visit(void *ctx, enum MHD_ValueKind kind UNUSED, const char *name,
				       const char *value)
{
	struct parameter_search *search = ctx;

	if (strcmp(name, search->name) != 0 || search->skip_count-- > 0)
		return MHD_YES;
	search->value = value ? value : "";
	return MHD_NO;
}

const char *http_call_parameter_at(const struct http_call *call, const char *name, unsigned index)
{
	struct parameter_search search = {.name = name, .skip_count = index};

	call->server->lib.MHD_get_connection_values(call->connection, MHD_GET_ARGUMENT_KIND,
						    parameter_visit, &search);
	return search.value;
}

int http_call_socket(const struct http_call *call)
{
	return call->server->lib
		.MHD_get_connection_info(call->connection, MHD_CONNECTION_INFO_CONNECTION_FD)
		->connect_fd;
}

/* ---- Responses ---------------------------------------------------------------------------- */

static void call_set_response(struct http_call *call, unsigned status,
			      struct MHD_Response *response)
{
	assert(call->status == 0);
	assert(status > 0);
	call->status = status;
	call->response = response; /* NULL without memory, which closes the connection */
}

void http_call_respond(struct http_call *call, unsigned status, struct str body)
{
	call_set_response(call, status,
			  call->server->lib.MHD_create_response_from_buffer(
				  body.len, (void *)body.data, MHD_RESPMEM_MUST_COPY));
}

void http_call_respond_take(struct http_call *call, unsigned status, void *body, size_t len)
{
	call_set_response(call, status,
			  call->server->lib.MHD_create_response_from_buffer(len, body,
									    MHD_RESPMEM_MUST_FREE));
	if (!call->response)
		free(body);
}

static ssize_t call_read_stream(void *ctx, uint64_t pos UNUSED, char *buf, size_t max)
{
	struct http_call *call = ctx;
	ssize_t len = call->stream.read(call->stream.ctx, buf, max);

	if (len == HTTP_STREAM_END)
		return MHD_CONTENT_READER_END_OF_STREAM;
	if (len == 0)
		http_call_suspend(call);
	return len;
}

void http_call_respond_stream(struct http_call *call, struct http_stream stream)
{
	call->stream = stream;
	call_set_response(
		call, MHD_HTTP_OK,
		call->server->lib.MHD_create_response_from_callback(
			MHD_SIZE_UNKNOWN, STREAM_BLOCK_BYTES, call_read_stream, call, NULL));
	/* libmicrohttpd 0.9.75 sends the last chunk even for HEAD, and a client would take that for
	 * the start of the next response. */
	if (strcmp(call->method, "HEAD") == 0)
		http_call_add_header(call, "Connection", "close");
}

void http_call_add_header(struct http_call *call, const char *name, const char *value)
{
	assert(call->status > 0);
	if (value && call->response)
		call->server->lib.MHD_add_response_header(call->response, name, value);
}

static enum MHD_Result call_send(struct http_call *call)
{
	if (!call->response)
		return MHD_NO;
	return call->server->lib.MHD_queue_response(call->connection, call->status, call->response);
}

void http_call_suspend(struct http_call *call)
{
	assert(call->server->options.threading == HTTP_POLLED);
	call->is_suspended = true;
	call->server->lib.MHD_suspend_connection(call->connection);
}

void http_call_resume(struct http_call *call)
{
	assert(call->status > 0);
	if (call->is_suspended)
		call->server->lib.MHD_resume_connection(call->connection);
	call->is_suspended = false;
}

/* ---- Framing ------------------------------------------------------------------------------ */

struct framing {
	unsigned header_count; /* Content-Length and Transfer-Encoding */
	bool is_invalid;
};

/* libmicrohttpd 0.9.75 appends blanks before the colon, and folded lines, to a header's name. It
 * then ignores that header, so names are matched by their beginning. */
static enum MHD_Result framing_visit(void *ctx, enum MHD_ValueKind kind UNUSED, const char *name,
				     const char *value)
{
	static const char coding[] = "Transfer-Encoding", length[] = "Content-Length";
	struct framing *f = ctx;

	if (text_starts_with_nocase(name, coding)) {
		f->header_count++;
		f->is_invalid |=
			name[strlen(coding)] || !value || strcasecmp(value, "chunked") != 0;
	} else if (text_starts_with_nocase(name, length)) {
		f->header_count++;
		f->is_invalid |= name[strlen(length)] != '\0';
	}
	return MHD_YES;
}

/* A proxy could disagree about where an ambiguous request ends (RFC 9112, 6.1 and 6.3).
 * libmicrohttpd 0.9.75 picks one of the headers and keeps the connection open. */
static bool call_check_framing(struct http_call *call)
{
	struct framing framing = {0};

	call->server->lib.MHD_get_connection_values(call->connection, MHD_HEADER_KIND,
						    framing_visit, &framing);
	call->has_body = framing.header_count > 0;
	if (framing.header_count <= 1 && !framing.is_invalid)
		return true;
	http_call_respond(call, MHD_HTTP_BAD_REQUEST,
			  STR_LIT("expected one Content-Length, or Transfer-Encoding: chunked\n"));
	http_call_add_header(call, "Connection", "close");
	return false;
}

/* ---- Bodies ------------------------------------------------------------------------------- */

static void body_release(struct http_call *call)
{
	reserved_bytes -= call->reserved_bytes;
	call->reserved_bytes = 0;
	out_fini(&call->received);
}

static void body_reject(struct http_call *call, unsigned status, const char *message)
{
	body_release(call);
	call->server->options.reject(call, status, message);
	assert(call->status > 0);
}

static void body_reject_size(struct http_call *call)
{
	bool is_mib = call->body_bytes_max % (1 << 20) == 0;

	body_reject(call, MHD_HTTP_CONTENT_TOO_LARGE,
		    arena_printf(&call->arena, "The request is larger than %zu %s",
				 call->body_bytes_max >> (is_mib ? 20 : 10),
				 is_mib ? "MiB" : "KiB"));
}

/* Every value but the outermost follows a bracket or a comma. */
static void body_count_values(struct http_call *call, const char *data, size_t len)
{
	for (size_t i = 0; i < len; i++) {
		char c = data[i];

		call->is_in_string ^= c == '"' && !call->is_escaped;
		call->is_escaped = c == '\\' && !call->is_escaped;
		call->value_count += !call->is_in_string && (c == '{' || c == '[' || c == ',');
	}
}

/* Grows the call's share of the memory to `bytes`. False: the total now exceeds the limit. */
static bool body_reserve(struct http_call *call, size_t bytes)
{
	size_t more = bytes - call->reserved_bytes;

	call->reserved_bytes = bytes;
	return atomic_fetch_add(&reserved_bytes, more) + more <= HTTP_BODY_MEMORY_MAX;
}

static void body_receive(struct http_call *call, const char *data, size_t len)
{
	/* A server with one thread parses one body at a time. If its waiting bodies counted as
	 * parsed, a few small ones could lock out all other requests. */
	bool is_concurrent = call->server->options.threading == HTTP_THREAD_PER_CONNECTION;
	size_t raw_bytes = call->received.len + len;

	body_count_values(call, data, len);

	size_t parsed_bytes = raw_bytes + call->value_count * JSON_VALUE_BYTES;

	if (raw_bytes > call->body_bytes_max)
		body_reject_size(call);
	else if (parsed_bytes > HTTP_BODY_MEMORY_MAX)
		body_reject(call, MHD_HTTP_CONTENT_TOO_LARGE,
			    "The request has too many JSON values");
	else if (!body_reserve(call, is_concurrent ? parsed_bytes : raw_bytes))
		body_reject(call, MHD_HTTP_SERVICE_UNAVAILABLE,
			    "Too many large requests are in progress");
	else
		out_bytes(&call->received, data, len);
}

/* ---- From the headers to the end ---------------------------------------------------------- */

static struct http_call *call_new(const struct http_server *server,
				  struct MHD_Connection *connection, const char *method,
				  const char *path)
{
	struct http_call *call = xcalloc(1, sizeof(*call));

	call->server = server;
	call->ctx = server->options.ctx;
	call->connection = connection;
	call->method = method;
	call->path = path;
	call->body_bytes_max = server->options.body_bytes_max;
	arena_init(&call->arena);
	out_init(&call->received, HTTP_BODY_MEMORY_MAX);
	return call;
}

/* A response that precedes the body closes the connection. A client that is still sending then gets
 * a reset in place of the response (RFC 9112, 9.6), so its body is read and discarded first. */
static bool call_should_drain(const struct http_call *call, uint64_t announced_bytes)
{
	const char *expectation = http_call_header(call, "Expect");

	if (expectation && strcasecmp(expectation, "100-continue") == 0)
		return false;
	return announced_bytes <= DRAIN_BYTES_MAX;
}

static enum MHD_Result call_begin(struct http_call *call)
{
	const struct http_server_options *o = &call->server->options;
	const char *length = http_call_header(call, "Content-Length");
	uint64_t announced_bytes = length ? strtoull(length, NULL, 10) : 0;

	if (!call_check_framing(call))
		return call_send(call);
	call->is_begun = true;
	if (o->state_size > 0)
		call->state = arena_zalloc(&call->arena, o->state_size);
	if (o->admit)
		o->admit(call);
	if (!call->status && call->body_bytes_max > 0 && announced_bytes > call->body_bytes_max)
		body_reject_size(call);
	if (call->status && !call_should_drain(call, announced_bytes))
		return call_send(call);
	return MHD_YES;
}

enum MHD_Result http_call_advance(void *ctx, struct MHD_Connection *connection, const char *path,
				  const char *method, const char *version UNUSED, const char *data,
				  size_t *len, void **state)
{
	struct http_call *call = *state;

	if (!call) {
		*state = call_new(ctx, connection, method, path);
		return call_begin(*state);
	}
	if (*len > 0) {
		if (!call->status && call->body_bytes_max > 0)
			body_receive(call, data, *len);
		*len = 0;
		return MHD_YES;
	}
	if (!call->status) {
		call->body = (struct str){(const char *)call->received.data, call->received.len};
		call->server->options.handle(call);
	}
	if (call->is_suspended)
		return MHD_YES;
	assert(call->status > 0);
	return call_send(call);
}

void http_call_complete(void *ctx UNUSED, struct MHD_Connection *connection UNUSED, void **state,
			enum MHD_RequestTerminationCode code UNUSED)
{
	struct http_call *call = *state;

	if (!call)
		return;
	if (call->stream.close)
		call->stream.close(call->stream.ctx);
	if (call->is_begun && call->server->options.finish)
		call->server->options.finish(call);
	if (call->response)
		call->server->lib.MHD_destroy_response(call->response);
	body_release(call);
	arena_fini(&call->arena);
	free(call);
	*state = NULL;
}
