#define SAY_PLACE "connect/rest"
#include "connect/rest/server.h"

#include "base/mem.h"
#include "base/say.h"
#include "connect/rest/api.h"
#include "connect/rest/settings.h"
#include "http/guard.h"
#include "net/http_port.h"
#include "http/text.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <unistd.h>

#define CONNECTIONS_MAX 256 /* of a listener */
#define IDLE_TIMEOUT_S 120  /* longer than any request waits */
#define BODY_BYTES_MAX (4 << 20)
#define INTERNAL_BODY_BYTES_MAX (32 << 20)
#define BODIES_COST_MAX (64 << 20)
#define VALUE_COST 256 /* what jansson allocates for an empty object, or for a member */

struct endpoint {
	struct http_port port;
	const struct rest_listener *listener;
	struct rest_server *server;
};

struct mount {
	const char *path_prefix;
	struct herder *herder;
	struct mount *next;
};

struct rest_server {
	/* Fixed once the listeners are open. */
	struct rest_settings settings;
	struct endpoint *endpoints; /* one for each listener */
	bool is_internal;
	bool (*is_interrupted)(void);
	const char *worker_id, *url;

	/* Any thread, atomic. */
	_Atomic(struct mount *) mounts;
	atomic_size_t body_cost; /* of all requests in progress */
};

struct request {
	const struct endpoint *endpoint;
	struct MHD_Connection *connection;
	struct rest_call call;
	struct out body;
	size_t body_cost;
	bool is_in_string, is_escaped; /* at the end of the body so far */
	const char *allowed_origin;    /* of a page of another site that is admitted */
};

static const char *request_header(void *ctx, const char *name)
{
	const struct request *r = ctx;

	return r->endpoint->port.lib.MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND,
								 name);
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

static const char *request_parameter(void *ctx, const char *name, unsigned index)
{
	const struct request *r = ctx;
	struct parameter_search search = {.name = name, .skip_count = index};

	r->endpoint->port.lib.MHD_get_connection_values(r->connection, MHD_GET_ARGUMENT_KIND,
							parameter_visit, &search);
	return search.value;
}

/* ---- Access ------------------------------------------------------------------------------- */

static bool list_contains(const char *list, const char *item)
{
	for (size_t len; *list; list += len + (list[len] == ',')) {
		len = strcspn(list, ",");
		if (str_is((struct str){list, len}, "*") || str_is((struct str){list, len}, item))
			return true;
	}
	return false;
}

/* Connectors read and write files, so no web page may use the API unless its origin is allowed.
 * A page that rebinds its own name to this machine has that name in Host. A listener that other
 * machines reach has names that are unknown here, so there only browsers are held to the known
 * ones: they send Origin with every request that changes something. Such a page has no password. */
static bool request_check_site(struct request *r)
{
	const struct endpoint *e = r->endpoint;
	const struct rest_settings *s = &e->server->settings;
	const char *host = request_header(r, "Host"), *origin = request_header(r, "Origin");
	bool is_known_host = s->users.count > 0 || http_guard_host(host, e->listener->host) ||
			     (s->advertised_host && http_guard_host(host, s->advertised_host));

	if (!is_known_host && !e->port.is_open)
		return rest_call_fail(&r->call, MHD_HTTP_FORBIDDEN,
				      "The Host header must be localhost, an IP address or "
				      "rest.advertised.host.name");
	if (!origin || (is_known_host && http_guard_origin(origin, host ? host : "")))
		return true;
	if (!s->allowed_origins || !java_regex_matches(s->allowed_origins, str_of(origin)))
		return rest_call_fail(&r->call, MHD_HTTP_FORBIDDEN,
				      "The origin is not in access.control.allow.origin");
	r->allowed_origin = origin;
	if (strcmp(r->call.method, "OPTIONS") == 0) {
		/* A preflight request has no credentials. */
		r->call.status = MHD_HTTP_OK;
		return false;
	}
	if (!list_contains(s->allowed_methods, r->call.method))
		return rest_call_fail(&r->call, MHD_HTTP_FORBIDDEN,
				      "The method is not in access.control.allow.methods");
	return true;
}

/* Workers have no password for each other: the herder verifies their signatures. */
static bool request_is_authenticated(struct request *r)
{
	const struct rest_settings *s = &r->endpoint->server->settings;

	return s->users.count == 0 ||
	       (r->call.is_internal && request_header(r, HERDER_SIGNATURE_HEADER) &&
		request_header(r, HERDER_ALGORITHM_HEADER)) ||
	       http_guard_basic(&r->call.arena, request_header(r, "Authorization"), &s->users);
}

/* The task configs that a worker sends repeat the connector's config for each task. */
static size_t request_bytes_max(const struct request *r)
{
	return r->call.is_internal ? INTERNAL_BODY_BYTES_MAX : BODY_BYTES_MAX;
}

static bool request_refuse_size(struct request *r)
{
	return rest_call_fail(&r->call, 413, "The request is larger than %zu MiB",
			      request_bytes_max(r) >> 20);
}

/* Decides by the headers, before the body is read. */
static bool request_admit(struct request *r)
{
	const char *length = request_header(r, "Content-Length");

	if (!request_check_site(r))
		return false;
	if (!request_is_authenticated(r))
		return rest_call_fail(&r->call, MHD_HTTP_UNAUTHORIZED,
				      "User cannot access the resource.");
	return !length || strtoull(length, NULL, 10) <= request_bytes_max(r) ||
	       request_refuse_size(r);
}

/* ---- Requests ----------------------------------------------------------------------------- */

static struct request *request_new(const struct endpoint *e, struct MHD_Connection *connection,
				   const char *method, const char *url)
{
	const struct rest_server *server = e->server;
	struct request *r = xcalloc(1, sizeof(*r));
	struct rest_call *call = &r->call;

	r->endpoint = e;
	r->connection = connection;
	out_init(&r->body, INTERNAL_BODY_BYTES_MAX);
	*call = (struct rest_call){.method = method,
				   .path_prefix = "",
				   .path = url + (*url == '/'),
				   .header = request_header,
				   .parameter = request_parameter,
				   .ctx = r,
				   .stores = server->settings.stores,
				   .is_interrupted = server->is_interrupted};
	if (e->listener->serves_api)
		call->scopes |= server->is_internal ? REST_INTERNAL : REST_INTERNAL | REST_PUBLIC;
	if (e->listener->serves_admin && !server->is_internal)
		call->scopes |= REST_ADMIN;
	for (const struct mount *m = server->mounts; m && !call->herder; m = m->next) {
		if (strncmp(call->path, m->path_prefix, strlen(m->path_prefix)) == 0) {
			call->herder = m->herder;
			call->path_prefix = m->path_prefix;
			call->path += strlen(m->path_prefix);
		}
	}
	rest_call_route(call);
	return r;
}

/* Estimates the memory of the body's next piece once it is parsed: up to 80 times its size.
 * Internal requests are parsed before their signature is verified, so anybody can send one. */
static size_t request_scan(struct request *r, const char *data, size_t len)
{
	size_t count = 0;

	for (size_t i = 0; i < len; i++) {
		char c = data[i];

		r->is_in_string ^= c == '"' && !r->is_escaped;
		r->is_escaped = c == '\\' && !r->is_escaped;
		count += !r->is_in_string && (c == '{' || c == '[' || c == ',');
	}
	return len + count * VALUE_COST;
}

/* After a refusal the rest of the body is discarded: a response cannot be sent before its end. */
static void request_receive(struct request *r, const char *data, size_t len)
{
	struct rest_server *server = r->endpoint->server;
	size_t cost = request_scan(r, data, len);

	if (r->call.status)
		return;
	if (r->body.len + len > request_bytes_max(r)) {
		request_refuse_size(r);
	} else if (r->body_cost + cost > BODIES_COST_MAX) {
		rest_call_fail(&r->call, 413, "The request has too many JSON values");
	} else if (server->body_cost + cost > BODIES_COST_MAX) {
		rest_call_fail(&r->call, MHD_HTTP_SERVICE_UNAVAILABLE,
			       "Too many large requests are in progress");
	} else {
		out_bytes(&r->body, data, len);
		r->body_cost += cost;
		server->body_cost += cost;
	}
}

static void request_add_headers(struct request *r, struct MHD_Response *response)
{
	const struct endpoint *e = r->endpoint;
	const struct rest_settings *s = &e->server->settings;
	struct rest_call *call = &r->call;
	const char *host = request_header(r, "Host"), *location = call->location;
	bool is_preflight = r->allowed_origin && strcmp(call->method, "OPTIONS") == 0;

	if (location && host)
		location = arena_printf(&call->arena, "%s://%s%s",
					e->listener->is_https ? "https" : "http", host, location);
	const struct rest_header headers[] = {
		{"Content-Type", call->text ? "application/json" : NULL},
		{"Location", location},
		{"Allow", call->allowed_methods},
		{"WWW-Authenticate",
		 call->status == MHD_HTTP_UNAUTHORIZED ? "Basic realm=\"Kafka Connect\"" : NULL},
		{"Vary", s->allowed_origins ? "Origin" : NULL},
		{"Access-Control-Allow-Origin", r->allowed_origin},
		{"Access-Control-Allow-Methods", is_preflight ? s->allowed_methods : NULL},
		{"Access-Control-Allow-Headers",
		 is_preflight ? "Content-Type,Authorization" : NULL},
	};

	for (size_t i = 0; i < ARRAY_LEN(headers); i++)
		if (headers[i].value)
			e->port.lib.MHD_add_response_header(response, headers[i].name,
							    headers[i].value);
	for (size_t i = 0; i < s->header_count; i++)
		e->port.lib.MHD_add_response_header(response, s->headers[i].name,
						    s->headers[i].value);
}

static enum MHD_Result request_respond(struct request *r, const char *url)
{
	const struct http_port *port = &r->endpoint->port;
	const struct rest_call *call = &r->call;
	const char *text = call->text ? call->text : "";
	struct MHD_Response *response = port->lib.MHD_create_response_from_buffer(
		strlen(text), (void *)text, MHD_RESPMEM_MUST_COPY);
	enum MHD_Result result;

	say_line(strcmp(call->method, "GET") == 0 ? SAY_DEBUG : SAY_INFO, SAY_PLACE, "%s %s: %d",
		 call->method, url, call->status);
	if (!response)
		return MHD_NO;
	request_add_headers(r, response);
	result = port->lib.MHD_queue_response(r->connection, (unsigned)call->status, response);
	port->lib.MHD_destroy_response(response);
	return result;
}

static enum MHD_Result endpoint_handle(void *ctx, struct MHD_Connection *connection,
				       const char *url, const char *method,
				       const char *version UNUSED, const char *data, size_t *len,
				       void **state)
{
	struct request *r = *state;

	if (!r) {
		r = *state = request_new(ctx, connection, method, url);
		return request_admit(r) ? MHD_YES : request_respond(r, url);
	}
	if (*len > 0) {
		request_receive(r, data, *len);
		*len = 0;
		return MHD_YES;
	}
	r->call.body = (struct str){(const char *)r->body.data, r->body.len};
	if (!r->call.status)
		rest_call_run(&r->call);
	return request_respond(r, url);
}

static void endpoint_completed(void *ctx UNUSED, struct MHD_Connection *connection UNUSED,
			       void **state, enum MHD_RequestTerminationCode code UNUSED)
{
	struct request *r = *state;

	if (!r)
		return;
	r->endpoint->server->body_cost -= r->body_cost;
	rest_call_fini(&r->call);
	out_fini(&r->body);
	free(r);
}

/* ---- The server --------------------------------------------------------------------------- */

static int endpoint_listen(struct endpoint *e, const char *host, struct err *err)
{
	const struct rest_listener *l = e->listener;
	struct MHD_OptionItem more[] = {
		{MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)endpoint_completed, NULL},
		{MHD_OPTION_UNESCAPE_CALLBACK, (intptr_t)http_port_keep_escapes, NULL},
		{MHD_OPTION_CONNECTION_LIMIT, CONNECTIONS_MAX, NULL},
		{MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT_S, NULL},
		{l->is_https ? MHD_OPTION_HTTPS_MEM_CERT : MHD_OPTION_END, 0,
		 (void *)l->stores.chain},
		{MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)l->stores.key},
		{MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)l->tls_priorities},
		{MHD_OPTION_END, 0, NULL},
	};

	return http_port_open(&e->port,
			      arena_printf(&e->server->settings.arena, "%s:%u", host, l->port),
			      MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_THREAD_PER_CONNECTION |
				      MHD_USE_ITC | (l->is_https ? MHD_USE_TLS : 0),
			      endpoint_handle, e, more, err);
}

static int endpoint_open(struct endpoint *e, struct err *err)
{
	const struct rest_listener *l = e->listener;
	const struct rest_server *server = e->server;
	int rc = endpoint_listen(e, *l->host ? l->host : "[::]", err);

	if (!*l->host && (rc == -EAFNOSUPPORT || rc == -EADDRNOTAVAIL))
		rc = endpoint_listen(e, "0.0.0.0", err);
	if (rc < 0)
		return err_add(err, rc == E_USAGE ? E_INVALID : rc, "listener %s", l->url);
	if (e->port.is_open && l->serves_api && !server->is_internal &&
	    server->settings.users.count == 0)
		say_warn("%s has no authentication: whoever reaches it can read and write this "
			 "user's files",
			 l->url);
	return 0;
}

/* What Java's InetAddress.getLocalHost() gives, for a listener on all interfaces. */
static const char *own_address(struct arena *arena)
{
	const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
	char name[HOST_NAME_MAX + 1] = "localhost", address[NI_MAXHOST];
	struct addrinfo *found;
	int rc;

	(void)gethostname(name, sizeof(name) - 1);
	rc = getaddrinfo(name, NULL, &hints, &found);
	if (rc == 0) {
		rc = getnameinfo(found->ai_addr, found->ai_addrlen, address, sizeof(address), NULL,
				 0, NI_NUMERICHOST);
		freeaddrinfo(found);
	}
	return arena_strdup(arena, rc == 0 ? address : name);
}

static void server_advertise(struct rest_server *server)
{
	struct rest_settings *s = &server->settings;
	const struct endpoint *e = &server->endpoints[s->advertised_index];
	const char *host = s->advertised_host ? s->advertised_host : e->listener->host;

	if (!*host || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0)
		host = own_address(&s->arena);
	if (strchr(host, ':') && *host != '[')
		host = arena_printf(&s->arena, "[%s]", host);
	server->worker_id = arena_printf(&s->arena, "%s:%u", host,
					 s->advertised_port ? s->advertised_port : e->port.number);
	server->url = arena_printf(&s->arena, "%s://%s/", e->listener->is_https ? "https" : "http",
				   server->worker_id);
	say_info("REST server listening at %s, advertising URL %s", e->listener->url, server->url);
}

int rest_server_open(struct rest_server **out, const struct rest_options *options, struct err *err)
{
	struct rest_server *server = xcalloc(1, sizeof(*server));
	struct rest_settings *s = &server->settings;
	int rc = rest_settings_init(s, options->props, err);

	server->is_internal = options->is_internal;
	server->is_interrupted = options->is_interrupted;
	server->endpoints = arena_array(&s->arena, s->listener_count + 1, sizeof(struct endpoint));
	for (size_t i = 0; rc == 0 && i < s->listener_count; i++) {
		server->endpoints[i].listener = &s->listeners[i];
		server->endpoints[i].server = server;
		rc = endpoint_open(&server->endpoints[i], err);
	}
	if (rc < 0) {
		rest_server_close(server);
		return rc;
	}
	server_advertise(server);
	*out = server;
	return 0;
}

void rest_server_describe(const struct rest_server *server, struct herder_options *options)
{
	options->worker_id = server->worker_id;
	options->url = server->url;
	options->stores = server->settings.stores;
}

void rest_server_add(struct rest_server *server, const char *path_prefix, struct herder *herder)
{
	struct mount *mount = arena_alloc(&server->settings.arena, sizeof(*mount));

	*mount = (struct mount){path_prefix ? path_prefix : "", herder, server->mounts};
	server->mounts = mount;
}

void rest_server_close(struct rest_server *server)
{
	if (!server)
		return;
	for (size_t i = 0; i < server->settings.listener_count; i++)
		http_port_close(&server->endpoints[i].port);
	rest_settings_fini(&server->settings);
	free(server);
}
