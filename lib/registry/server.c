#define SAY_PLACE "registry"
#include "registry/server.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"
#include "http/guard.h"
#include "http/text.h"
#include "net/whose.h"
#include "registry/api.h"

#include <strings.h>
#include <unistd.h>

#define CONNECTIONS_MAX 1000 /* within the usual limit of 1024 descriptors */
#define BODY_BYTES_MAX (4 << 20)
#define BODIES_BYTES_MAX (64 << 20)
#define FOLLOW_INTERVAL_MS 1000
#define CONTENT_TYPE "application/vnd.schemaregistry.v1+json"

struct request {
	struct registry_server *server;
	struct MHD_Connection *connection;
	struct api_call call;
	struct out body;
};

static const char *request_header(const struct request *r, const char *name)
{
	return r->server->port.lib.MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND,
							       name);
}

static const char *request_parameter(void *ctx, const char *name)
{
	const struct request *r = ctx;

	return r->server->port.lib.MHD_lookup_connection_value(r->connection, MHD_GET_ARGUMENT_KIND,
							       name);
}

/* ---- Access ------------------------------------------------------------------------------- */

/* Decides by the headers, before the body is read. A server that other machines reach may have any
 * name, and a page that rebinds its name has no password. */
static bool request_admit(struct request *r)
{
	const struct registry_server *s = r->server;
	const char *host = request_header(r, "Host"), *length = request_header(r, "Content-Length");

	if (!s->port.is_open && !s->options.users && !http_guard_host(host, s->options.listen))
		return api_fail(&r->call, API_FORBIDDEN,
				"The Host header must be localhost or an IP address");
	if (!http_guard_origin(request_header(r, "Origin"), host ? host : ""))
		return api_fail(&r->call, API_FORBIDDEN, "The request comes from another site");
	if (s->options.users &&
	    !http_guard_basic(&r->call.arena, request_header(r, "Authorization"), s->options.users))
		return api_fail(&r->call, API_UNAUTHORIZED, "Unauthorized");
	if (length && strtoull(length, NULL, 10) > BODY_BYTES_MAX)
		return api_fail(&r->call, API_BODY_TOO_LARGE, "The request is larger than %d MiB",
				BODY_BYTES_MAX >> 20);
	return true;
}

/* The registry's credentials for the cluster are not lent to the other users of this machine. */
static bool request_may_write(const struct request *r)
{
	const struct registry_server *s = r->server;
	const char *protocol =
		client_config_str(client_config_of(s->journal->client), CC_SECURITY_PROTOCOL);
	const union MHD_ConnectionInfo *info = s->port.lib.MHD_get_connection_info(
		r->connection, MHD_CONNECTION_INFO_CONNECTION_FD);

	return s->options.users || s->options.allows_anonymous ||
	       strcasecmp(protocol, "PLAINTEXT") == 0 ||
	       whose_peer_is_user(info->connect_fd, geteuid());
}

/* ---- Requests ----------------------------------------------------------------------------- */

/* An id never changes its schema, so consumers are served while the cluster is unavailable. */
static bool request_run_cached(struct request *r)
{
	struct api_call *call = &r->call;
	const char *id = strncmp(call->path, "/schemas/ids/", 13) == 0     ? call->path + 13
			 : strncmp(call->path, "/schemas/guids/", 15) == 0 ? call->path + 15
									   : NULL;

	if (!id || strchr(id, '/'))
		return false;
	api_call_run(call, &r->server->journal->state);
	return call->status == MHD_HTTP_OK;
}

static void request_run(struct request *r)
{
	struct journal *journal = r->server->journal;
	int64_t deadline_ms = journal_deadline_ms(journal);
	struct api_call *call = &r->call;
	struct err err = {0};
	int rc;

	call->body = (struct str){(const char *)r->body.data, r->body.len};
	if (journal->is_failing && request_run_cached(r))
		return;
	rc = journal_sync(journal, &err);
	if (rc < 0 && request_run_cached(r))
		return;
	if (rc == 0) {
		do {
			api_call_run(call, &journal->state);
			if (json_array_size(call->changes) > 0 && !request_may_write(r))
				api_fail(call, API_FORBIDDEN,
					 "Only the user who started this registry may change it, "
					 "unless it runs with --users or --allow-anonymous");
			rc = json_array_size(call->changes) > 0
				     ? journal_append(journal, call->changes, &err)
				     : 0;
		} while (rc == E_AGAIN && clock_mono_ms() < deadline_ms);
	}
	if (rc == 0)
		return;
	say_warn("%s %s: %s", call->method, call->path, err_message(&err));
	api_fail(call,
		 rc == E_TOO_LARGE                  ? API_SCHEMA_TOO_LARGE
		 : rc == E_TIMEOUT || rc == E_AGAIN ? API_TIMEOUT
						    : API_STORE_ERROR,
		 "%s", err_message(&err));
}

static enum MHD_Result request_respond(struct request *r)
{
	const struct http_port *port = &r->server->port;
	const struct api_call *call = &r->call;
	char *text = call->is_text ? xstrdup(json_string_value(call->response))
				   : json_dumps(call->response, JSON_COMPACT | JSON_ENCODE_ANY);
	struct MHD_Response *response = port->lib.MHD_create_response_from_buffer(
		strlen(text), text, MHD_RESPMEM_MUST_FREE);
	enum MHD_Result result;

	if (!response) {
		free(text);
		return MHD_NO;
	}
	port->lib.MHD_add_response_header(response, "Content-Type", CONTENT_TYPE);
	port->lib.MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
	if (call->status == MHD_HTTP_UNAUTHORIZED)
		port->lib.MHD_add_response_header(response, "WWW-Authenticate",
						  "Basic realm=\"kavka registry\"");
	result = port->lib.MHD_queue_response(r->connection, call->status, response);
	port->lib.MHD_destroy_response(response);
	return result;
}

/* After a refusal the rest of the body is discarded: a response cannot be sent before its end. */
static void request_receive(struct request *r, const char *data, size_t len)
{
	if (r->call.response)
		return;
	if (r->body.len + len > BODY_BYTES_MAX) {
		api_fail(&r->call, API_BODY_TOO_LARGE, "The request is larger than %d MiB",
			 BODY_BYTES_MAX >> 20);
	} else if (r->server->body_bytes + len > BODIES_BYTES_MAX) {
		api_fail(&r->call, API_BUSY, "Too many large requests are in progress");
	} else {
		out_bytes(&r->body, data, len);
		r->server->body_bytes += len;
	}
}

static enum MHD_Result server_handle(void *ctx, struct MHD_Connection *connection, const char *url,
				     const char *method, const char *version UNUSED,
				     const char *data, size_t *len, void **state)
{
	struct request *r = *state;

	if (!r) {
		r = *state = xcalloc(1, sizeof(*r));
		r->server = ctx;
		r->connection = connection;
		r->call = (struct api_call){.method = strcmp(method, "HEAD") == 0 ? "GET" : method,
					    .path = url,
					    .parameter = request_parameter,
					    .ctx = r};
		out_init(&r->body, BODY_BYTES_MAX);
		return request_admit(r) ? MHD_YES : request_respond(r);
	}
	if (*len > 0) {
		request_receive(r, data, *len);
		*len = 0;
		return MHD_YES;
	}
	if (!r->call.response)
		request_run(r);
	return request_respond(r);
}

static void server_completed(void *ctx UNUSED, struct MHD_Connection *connection UNUSED,
			     void **state, enum MHD_RequestTerminationCode code UNUSED)
{
	struct request *r = *state;

	if (!r)
		return;
	r->server->body_bytes -= r->body.len;
	api_call_fini(&r->call);
	out_fini(&r->body);
	free(r);
}

/* ---- The server --------------------------------------------------------------------------- */

int registry_server_open(struct registry_server *s, const struct registry_server_options *options,
			 struct journal *journal, struct err *err)
{
	bool has_tls = options->tls_certificate;
	struct MHD_OptionItem more[] = {
		{MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)server_completed, NULL},
		{MHD_OPTION_UNESCAPE_CALLBACK, (intptr_t)http_port_keep_escapes, NULL},
		{MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX, NULL},
		{has_tls ? MHD_OPTION_HTTPS_MEM_CERT : MHD_OPTION_END, 0,
		 (void *)options->tls_certificate},
		{MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)options->tls_key},
		{MHD_OPTION_HTTPS_PRIORITIES, 0, "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1"},
		{MHD_OPTION_END, 0, NULL},
	};
	int rc;

	*s = (struct registry_server){.options = *options, .journal = journal};
	rc = http_port_open(&s->port, options->listen, MHD_USE_EPOLL | (has_tls ? MHD_USE_TLS : 0),
			    server_handle, s, more, err);
	if (rc == E_CLOSED && has_tls)
		return err_set(err, E_INVALID,
			       "the TLS certificate and key must be unencrypted PEM, and match");
	if (rc < 0)
		return err_add(err, rc, "%s", options->listen);
	if (s->port.is_open && !options->users && !options->allows_anonymous) {
		http_port_close(&s->port);
		return err_set(err, E_USAGE,
			       "other machines can reach %s: require passwords with --users, or "
			       "give --allow-anonymous",
			       options->listen);
	}
	if (s->port.is_open && options->users && !has_tls)
		say_warn("passwords are sent unencrypted: give --tls-cert and --tls-key");
	uv_poll_init(client_loop(journal->client), &s->poll,
		     s->port.lib.MHD_get_daemon_info(s->port.daemon, MHD_DAEMON_INFO_EPOLL_FD)
			     ->epoll_fd);
	s->poll.data = s;
	return 0;
}

static void server_polled(uv_poll_t *poll, int status UNUSED, int events UNUSED)
{
	struct registry_server *s = poll->data;

	s->is_readable = true;
}

static bool server_is_readable(void *ctx)
{
	const struct registry_server *s = ctx;

	return s->is_readable;
}

/* Requests wait on the client's loop, so they are run between its turns and not from a callback. */
int registry_server_run(struct registry_server *s, struct err *err)
{
	while (!s->journal->is_interrupted && !s->journal->fatal.code) {
		MHD_UNSIGNED_LONG_LONG timeout_ms;
		int rc;

		if (s->port.lib.MHD_get_timeout(s->port.daemon, &timeout_ms) != MHD_YES ||
		    timeout_ms > FOLLOW_INTERVAL_MS)
			timeout_ms = FOLLOW_INTERVAL_MS;
		s->is_readable = false;
		uv_poll_start(&s->poll, UV_READABLE, server_polled);
		rc = client_wait(s->journal->client, server_is_readable, s, (int64_t)timeout_ms);
		uv_poll_stop(&s->poll);
		if (rc == E_INTERRUPTED)
			break;
		s->port.lib.MHD_run(s->port.daemon);
		journal_follow(s->journal);
	}
	*err = s->journal->fatal;
	return err->code ? err->code : E_INTERRUPTED;
}

void registry_server_close(struct registry_server *s)
{
	uv_close((uv_handle_t *)&s->poll, NULL);
	http_port_close(&s->port);
}
