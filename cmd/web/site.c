/* Requests and answers by HTTP. */
#include "cmd/web/child.h"
#include "cmd/web/web_int.h"

#include "base/embedded.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text_file.h"
#include "base/version.h"
#include "lab/lab.h"
#include "http/guard.h"
#include "net/whose.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define BODY_BYTES_MAX (4 * 1024 * 1024)
/* Without the token. The command line of a dry run may be several times as large as its request. */
#define VIEWER_BODY_BYTES_MAX (64 * 1024)
#define CHILDREN_MAX 8
/* A browser opens up to six, and keeps one for the event stream. */
#define CONNECTIONS_MAX 512
/* One machine cannot lock the others out, and a class behind one NAT router still fits. */
#define ADDRESS_CONNECTIONS_MAX 256
/* What the kernel buffers for a stalled viewer, who has to read it before catching up. */
#define STREAM_BUFFER_BYTES (64 * 1024)
#define JSON_TYPE "application/json"
#define PAGE_VARIABLE "KAVKA_WEB_PAGE"
#define PAGE_BYTES_MAX (16 * 1024 * 1024)

extern const struct embedded_file web_page[];

/* One request, from its headers until the answer has left. */
struct request {
	struct web *web;
	struct MHD_Connection *connection;
	struct arena arena;
	struct out body;
	struct order order;
	const char *allow; /* the Allow header of status 405 */
	/* While a child runs, the connection is suspended. */
	struct child child;
	bool has_child, is_done;
	struct list_node link;
};

static int request_socket(const struct request *r)
{
	return r->web->port.lib
		.MHD_get_connection_info(r->connection, MHD_CONNECTION_INFO_CONNECTION_FD)
		->connect_fd;
}

/* Commands run with the credentials and files of the user who started the server. The token is not
 * a cookie, which browsers would also send to other users' ports of the same host. */
static bool request_is_authorized(const struct request *r)
{
	const char *token = r->web->port.lib.MHD_lookup_connection_value(
		r->connection, MHD_GET_ARGUMENT_KIND, "token");

	return http_guard_token(token, r->web->token) ||
	       (!r->web->args->require_token && whose_peer_is_user(request_socket(r), geteuid()));
}

/* ---- Answers ------------------------------------------------------------------------------ */

static enum MHD_Result answer_send(struct request *r, unsigned status,
				   struct MHD_Response *response, const char *type)
{
	static const char *const headers[][2] = {
		{"Content-Security-Policy", "default-src 'self'; frame-ancestors 'none'; "
					    "base-uri 'none'; form-action 'none'"},
		{"X-Content-Type-Options", "nosniff"},
		{"X-Frame-Options", "DENY"},
		{"Referrer-Policy", "no-referrer"},
		{"Cache-Control", "no-store"},
	};
	const struct http_port *port = &r->web->port;
	enum MHD_Result result;

	if (!response)
		return MHD_NO;
	for (unsigned i = 0; i < ARRAY_LEN(headers); i++)
		port->lib.MHD_add_response_header(response, headers[i][0], headers[i][1]);
	port->lib.MHD_add_response_header(response, "Content-Type", type);
	if (r->allow)
		port->lib.MHD_add_response_header(response, "Allow", r->allow);
	result = port->lib.MHD_queue_response(r->connection, status, response);
	port->lib.MHD_destroy_response(response);
	return result;
}

static enum MHD_Result answer_bytes(struct request *r, unsigned status, const char *type,
				    const void *data, size_t len)
{
	return answer_send(r, status,
			   r->web->port.lib.MHD_create_response_from_buffer(
				   len, (void *)(uintptr_t)data, MHD_RESPMEM_MUST_COPY),
			   type);
}

/* What is printed between these two is the answer, in JSON. */
static struct json_out answer_begin(struct request *r)
{
	struct json_out j = {0};

	out_reset(&r->body);
	r->body.max = SIZE_MAX / 2;
	print_capture(&r->body, NULL);
	json_out_open(&j, NULL, '{');
	return j;
}

static enum MHD_Result answer_end(struct request *r, struct json_out *j, unsigned status)
{
	json_out_close(j, '}');
	print_capture(NULL, NULL);
	return answer_bytes(r, status, JSON_TYPE, r->body.data, r->body.len);
}

static enum MHD_Result answer_error(struct request *r, unsigned status, const char *text)
{
	struct json_out j = answer_begin(r);

	json_out_text(&j, "error", text);
	return answer_end(r, &j, status);
}

static enum MHD_Result answer_wrong_method(struct request *r, const char *allow)
{
	r->allow = allow;
	return answer_error(r, MHD_HTTP_METHOD_NOT_ALLOWED,
			    arena_printf(&r->arena, "%s only", allow));
}

/* ---- The page ----------------------------------------------------------------------------- */

static const char *page_type(const char *path)
{
	static const char *const types[][2] = {
		{".html", "text/html; charset=utf-8"},
		{".css", "text/css; charset=utf-8"},
		{".js", "text/javascript; charset=utf-8"},
		{".svg", "image/svg+xml"},
		{".png", "image/png"},
		{".ico", "image/x-icon"},
		{".woff2", "font/woff2"},
	};
	const char *end = strrchr(path, '.');

	for (unsigned i = 0; i < ARRAY_LEN(types); i++)
		if (end && strcmp(end, types[i][0]) == 0)
			return types[i][1];
	return "application/octet-stream";
}

static enum MHD_Result answer_page(struct request *r, const char *url)
{
	const char *path = strcmp(url, "/") == 0 ? "index.html" : url + (*url == '/');
	const char *dir = getenv(PAGE_VARIABLE);
	const struct embedded_file *file = web_page;
	enum MHD_Result result;
	size_t len;
	char *text;

	while (file->path && strcmp(file->path, path) != 0)
		file++;
	if (!file->path)
		return answer_error(r, MHD_HTTP_NOT_FOUND, "there is no such page");
	/* For those who write the page: it is read anew each time. */
	if (!dir || text_file_read(arena_printf(&r->arena, "%s/%s", dir, path), PAGE_BYTES_MAX,
				   &text, &len) < 0)
		return answer_bytes(r, MHD_HTTP_OK, page_type(path), file->data, file->size);
	result = answer_bytes(r, MHD_HTTP_OK, page_type(path), text, len);
	free(text);
	return result;
}

/* ---- /api/about --------------------------------------------------------------------------- */

/* A lab may come up or go down at any time, and its first brokers may be gone while others have
 * been added. */
static struct order_place request_place(struct request *r)
{
	const char **options = arena_array(&r->arena, 3, sizeof(*options)), *brokers;
	const char *lab = found_lab(&r->arena, r->web->servers, &brokers);
	const char **shown = r->web->shown_options;

	options[0] = "--command-config=" CHILD_CONFIG_PATH;
	if (lab)
		options[1] = arena_printf(&r->arena, "--bootstrap-server=%s", brokers);
	/* The owner's options may name a file. */
	if (!request_is_authorized(r)) {
		shown = arena_array(&r->arena, 2, sizeof(*shown));
		shown[0] = arena_printf(&r->arena, "--bootstrap-server=%s", r->web->servers);
	}
	return (struct order_place){.passed = options, .shown = shown, .lab = lab};
}

static enum MHD_Result answer_about(struct request *r)
{
	const char *lab = request_place(r).lab;
	struct json_out j = answer_begin(r);
	const struct web *w = r->web;

	json_out_text(&j, "version", KAVKA_VERSION);
	json_out_text(&j, "server", w->servers);
	json_out_text(&j, "profile", w->profile);
	json_out_bool(&j, "changes", w->args->allow_changes || lab);
	json_out_text(&j, "lab", lab);
	json_out_bool(&j, "owner", request_is_authorized(r));
	return answer_end(r, &j, MHD_HTTP_OK);
}

/* ---- /api/run ----------------------------------------------------------------------------- */

/* Lines of JSON as they are, others as text. */
static void answer_output(struct json_out *j, const struct out *output)
{
	/* Values of records may hold any byte, and numbers of 64 bits without a sign. */
	const size_t flags = JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL;
	const char *at = (const char *)output->data, *end = at + output->len;

	json_out_open(j, "output", '[');
	while (at < end) {
		const char *newline = memchr(at, '\n', (size_t)(end - at));
		struct str line = {at, (size_t)((newline ? newline : end) - at)};
		json_t *json = json_loadb(line.data, line.len, flags, NULL);

		if (json)
			json_out_raw(j, NULL, line);
		else
			json_out_str(j, NULL, line);
		json_decref(json);
		at = line.data + line.len + 1;
	}
	json_out_close(j, ']');
}

static enum MHD_Result answer_line(struct request *r)
{
	struct json_out j = answer_begin(r);

	json_out_text(&j, "line", r->order.line);
	return answer_end(r, &j, MHD_HTTP_OK);
}

static enum MHD_Result answer_ran(struct request *r)
{
	const struct child *c = &r->child;
	struct json_out j;

	if (c->end == CHILD_TOO_SLOW)
		return answer_error(r, MHD_HTTP_GATEWAY_TIMEOUT, "the command took too long");
	if (c->end == CHILD_TOO_LARGE)
		return answer_error(r, MHD_HTTP_CONTENT_TOO_LARGE, "the command prints too much");
	j = answer_begin(r);
	json_out_text(&j, "line", r->order.line);
	json_out_int(&j, "exit", c->exit_code);
	answer_output(&j, &c->texts[0]);
	json_out_str(&j, "error", (struct str){(char *)c->texts[1].data, c->texts[1].len});
	return answer_end(r, &j, MHD_HTTP_OK);
}

static void request_wake(void *ctx)
{
	struct web *w = ctx;

	client_timer_start(w->client, &w->turn, 0);
}

static void request_ran(struct child *c)
{
	struct request *r = c->owner;

	r->is_done = true;
	r->web->child_count--;
	list_remove(&r->link);
	r->web->port.lib.MHD_resume_connection(r->connection);
	request_wake(r->web);
}

static enum MHD_Result request_run(struct request *r)
{
	struct order_place place = request_place(r);
	struct web *w = r->web;
	struct err err = {0};

	if (r->body.failed)
		return answer_error(r, MHD_HTTP_CONTENT_TOO_LARGE, "the request is too large");
	if (order_parse(&r->order, (struct str){(char *)r->body.data, r->body.len}, &place,
			&r->arena, &err) < 0)
		return answer_error(r, MHD_HTTP_BAD_REQUEST, err_message(&err));
	if (r->order.is_dry)
		return answer_line(r);
	if (!request_is_authorized(r))
		return answer_error(r, MHD_HTTP_FORBIDDEN,
				    "other users and machines need the token to run commands: open "
				    "the address with ?token= that kavka web printed");
	/* A lab's permission does not extend to a Connect cluster, which is not part of it. */
	if (!w->args->allow_changes && (r->order.row->kind == ORDER_SERVICE_CHANGES ||
					(r->order.row->kind == ORDER_CHANGES && !place.lab)))
		return answer_error(r, MHD_HTTP_FORBIDDEN,
				    "this changes the cluster: kavka web --allow-changes lets it");
	if (w->child_count >= w->child_max)
		return answer_error(r, MHD_HTTP_SERVICE_UNAVAILABLE,
				    "too many commands run already");
	r->has_child = true;
	w->child_count++;
	list_push_back(&w->requests, &r->link);
	w->port.lib.MHD_suspend_connection(r->connection);
	r->child = (struct child){.client = w->client, .done = request_ran, .owner = r};
	/* Lab commands take several steps, and a reload must not leave a broker half added. */
	r->child.outlives_socket = r->order.row->kind == ORDER_LAB;
	/* Lab commands need no settings, and start processes that would inherit them. */
	child_start(&r->child, r->order.argv, r->order.input,
		    r->order.row->kind == ORDER_LAB ? -1 : w->config_fd, request_socket(r));
	return MHD_YES;
}

/* ---- Requests ----------------------------------------------------------------------------- */

static const char *request_header(const struct request *r, const char *name)
{
	return r->web->port.lib.MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, name);
}

/* "deflate, gzip;q=0.5", but not "gzip;q=0" (RFC 9110, 12.5.3). */
static bool accepts_gzip(const char *codings)
{
	const char *at = codings ? strcasestr(codings, "gzip") : NULL;

	if (!at)
		return false;
	at += strlen("gzip");
	at += strspn(at, " \t;");
	return strncasecmp(at, "q=", 2) != 0 || strtod(at + 2, NULL) > 0;
}

static enum MHD_Result answer_stream(struct request *r, bool has_changes)
{
	struct live_format format = {
		.has_changes = has_changes,
		.is_compressed = has_changes && accepts_gzip(request_header(r, "Accept-Encoding")),
	};
	struct MHD_Response *response = live_response(&r->web->live, r->connection, format);
	int bytes = STREAM_BUFFER_BYTES;

	setsockopt(request_socket(r), SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
	if (response && format.is_compressed)
		r->web->port.lib.MHD_add_response_header(response, "Content-Encoding", "gzip");
	return answer_send(r, MHD_HTTP_OK, response, "text/event-stream");
}

static enum MHD_Result request_answer(struct request *r, const char *url, const char *method)
{
	const char *host = request_header(r, "Host"), *type = request_header(r, "Content-Type");

	if (r->is_done)
		return answer_ran(r);
	if (!http_guard_host(host, r->web->args->listen))
		return answer_error(r, MHD_HTTP_FORBIDDEN,
				    "the server is not known by this name: kavka web --listen "
				    "NAME:PORT tells it");
	if (!http_guard_origin(request_header(r, "Origin"), host))
		return answer_error(r, MHD_HTTP_FORBIDDEN, "the request comes from another site");
	if (strcmp(url, "/api/run") == 0) {
		if (strcmp(method, "POST") != 0)
			return answer_wrong_method(r, "POST");
		if (!type || strcspn(type, "; ") != strlen(JSON_TYPE) ||
		    strncasecmp(type, JSON_TYPE, strlen(JSON_TYPE)) != 0)
			return answer_error(r, MHD_HTTP_UNSUPPORTED_MEDIA_TYPE,
					    "want Content-Type: " JSON_TYPE);
		return request_run(r);
	}
	if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
		return answer_wrong_method(r, "GET, HEAD");
	if (strcmp(url, "/api/about") == 0)
		return answer_about(r);
	if (strcmp(url, "/api/live") == 0)
		return answer_stream(r, false);
	if (strcmp(url, "/api/changes") == 0)
		return answer_stream(r, true);
	return answer_page(r, url);
}

/* The first call has the headers only, then come those with parts of the body, and one at its
 * end. */
static enum MHD_Result site_answer(void *ctx, struct MHD_Connection *connection, const char *url,
				   const char *method, const char *version UNUSED,
				   const char *upload, size_t *upload_size, void **state)
{
	struct request *r = *state;

	if (!r) {
		r = *state = xcalloc(1, sizeof(*r));
		r->web = ctx;
		r->connection = connection;
		arena_init(&r->arena);
		out_init(&r->body, BODY_BYTES_MAX);
		return MHD_YES;
	}
	if (*upload_size > 0) {
		if (r->body.len == 0 && !r->body.failed && !request_is_authorized(r))
			r->body.max = VIEWER_BODY_BYTES_MAX;
		out_bytes(&r->body, upload, *upload_size);
		*upload_size = 0;
		return MHD_YES;
	}
	return request_answer(r, url, method);
}

static void site_answered(void *ctx UNUSED, struct MHD_Connection *connection UNUSED, void **state,
			  enum MHD_RequestTerminationCode code UNUSED)
{
	struct request *r = *state;

	if (!r)
		return;
	if (r->has_child)
		child_fini(&r->child);
	arena_fini(&r->arena);
	out_fini(&r->body);
	free(r);
}

/* ---- The server --------------------------------------------------------------------------- */

static unsigned site_connection_count(const struct web *w)
{
	return w->port.lib.MHD_get_daemon_info(w->port.daemon, MHD_DAEMON_INFO_CURRENT_CONNECTIONS)
		->num_connections;
}

static void site_turn(struct web *w)
{
	unsigned count = site_connection_count(w);
	MHD_UNSIGNED_LONG_LONG ms;

	w->port.lib.MHD_run(w->port.daemon);
	/* At its connection limit, libmicrohttpd stops watching the listening socket. It resumes
	 * in the run after the one that closed a connection, but does not ask for that run. */
	if (site_connection_count(w) < count)
		client_timer_start(w->client, &w->turn, 0);
	else if (w->port.lib.MHD_get_timeout(w->port.daemon, &ms) == MHD_YES)
		client_timer_start(w->client, &w->turn, (int64_t)ms);
	else
		client_timer_stop(w->client, &w->turn);
}

static void site_due(struct timer *t)
{
	site_turn(CONTAINER_OF(t, struct web, turn));
}

static void site_polled(uv_poll_t *handle, int status UNUSED, int events UNUSED)
{
	site_turn(handle->data);
}

static const char *site_token(struct arena *a)
{
	uint64_t bits[2];

	rng_system(bits, sizeof(bits));
	return arena_printf(a, "%016" PRIx64 "%016" PRIx64, bits[0], bits[1]);
}

int site_start(struct web *w, struct err *err)
{
	struct MHD_OptionItem options[] = {
		{MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)site_answered, w},
		{MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX, NULL},
		{MHD_OPTION_PER_IP_CONNECTION_LIMIT, ADDRESS_CONNECTIONS_MAX, NULL},
		{MHD_OPTION_END, 0, NULL},
	};
	int rc = http_port_open(&w->port, w->args->listen, MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME,
				site_answer, w, options, err);

	if (rc == -EADDRINUSE)
		return err_set(err, rc,
			       "--listen %s: another process has this port; say another one, or "
			       "0 for any that is free",
			       w->args->listen);
	if (rc < 0)
		return err_add(err, rc, "--listen %s", w->args->listen);
	w->token = site_token(w->arena);
	list_init(&w->requests);
	w->child_max = CHILDREN_MAX;
	w->live = (struct live){.client = w->client,
				.port = &w->port,
				.servers = w->servers,
				.wake = request_wake,
				.ctx = w};
	live_init(&w->live);
	w->turn.fire = site_due;
	w->poll.data = w;
	uv_poll_init(client_loop(w->client), &w->poll,
		     w->port.lib.MHD_get_daemon_info(w->port.daemon, MHD_DAEMON_INFO_EPOLL_FD)
			     ->epoll_fd);
	uv_poll_start(&w->poll, UV_READABLE, site_polled);
	return 0;
}

static bool site_is_childless(void *ctx)
{
	return ((struct web *)ctx)->child_count == 0;
}

void site_stop(struct web *w)
{
	struct request *r;

	w->child_max = 0;
	LIST_FOREACH (&w->requests, r, struct request, link)
		child_kill(&r->child, CHILD_UNWANTED);
	while (client_wait(w->client, site_is_childless, w, -1) < 0)
		;
	live_stop(&w->live);
	uv_close((uv_handle_t *)&w->poll, NULL);
	client_timer_stop(w->client, &w->turn);
	http_port_close(&w->port);
	live_fini(&w->live);
}
