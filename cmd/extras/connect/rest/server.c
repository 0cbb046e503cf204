#define SAY_PLACE "connect/rest"
#include "cmd/extras/connect/rest/server.h"

#include "base/host_port.h"
#include "base/mem.h"
#include "base/os/libc.h"
#include "base/say.h"
#include "cmd/extras/connect/rest/api.h"
#include "cmd/extras/connect/rest/settings.h"
#include "http/guard.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <unistd.h>

#define CONNECTIONS_MAX 256 /* of a listener */
#define IDLE_TIMEOUT_S 120  /* longer than any request waits */
#define BODY_BYTES_MAX (4 << 20)
#define INTERNAL_BODY_BYTES_MAX (32 << 20)

struct endpoint {
	struct http_server *http;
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
};

/* The state of a struct http_call. */
struct request {
	const struct endpoint *endpoint;
	struct rest_call call;
	const char *allowed_origin; /* the Origin of an allowed cross-site request */
};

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
 * After DNS rebinding, a page has its own name in Host. A public listener has host names that are
 * unknown here, so there only browsers are restricted to the known ones: they send Origin with
 * every state-changing request. Such a page has no password. */
static bool request_check_site(struct request *r)
{
	const struct endpoint *e = r->endpoint;
	const struct rest_settings *s = &e->server->settings;
	const struct http_call *http = r->call.http;
	const char *host = http_call_header(http, "Host");
	const char *origin = http_call_header(http, "Origin");
	bool is_known_host = s->users.count > 0 || http_guard_host(host, e->listener->host) ||
			     (s->advertised_host && http_guard_host(host, s->advertised_host));

	if (!is_known_host && !http_server_is_public(http->server))
		return rest_call_fail(&r->call, 403,
				      "The Host header must be localhost, an IP address or "
				      "rest.advertised.host.name");
	if (!origin || (is_known_host && http_guard_origin(origin, host)))
		return true;
	if (!s->allowed_origins || !java_regex_matches(s->allowed_origins, str_of(origin)))
		return rest_call_fail(&r->call, 403,
				      "The origin is not in access.control.allow.origin");
	r->allowed_origin = origin;
	if (strcmp(http->method, "OPTIONS") == 0) {
		/* A preflight request has no credentials. */
		r->call.status = 200;
		return false;
	}
	if (!list_contains(s->allowed_methods, http->method))
		return rest_call_fail(&r->call, 403,
				      "The method is not in access.control.allow.methods");
	return true;
}

/* Workers have no password for each other: the herder verifies their signatures. */
static bool request_is_authenticated(struct request *r)
{
	const struct props *users = &r->endpoint->server->settings.users;
	struct http_call *http = r->call.http;

	return users->count == 0 ||
	       (r->call.is_internal && http_call_header(http, HERDER_SIGNATURE_HEADER) &&
		http_call_header(http, HERDER_ALGORITHM_HEADER)) ||
	       http_guard_basic(&http->arena, http_call_header(http, "Authorization"), users);
}

/* ---- Requests ----------------------------------------------------------------------------- */

static void request_init(struct request *r, struct http_call *http)
{
	const struct endpoint *e = http->ctx;
	const struct rest_server *server = e->server;
	struct rest_call *call = &r->call;

	r->endpoint = e;
	*call = (struct rest_call){.http = http,
				   .path_prefix = "",
				   .path = http->path,
				   .worker = &server->settings.worker,
				   .stores = server->settings.stores,
				   .is_interrupted = server->is_interrupted};
	if (e->listener->serves_api)
		call->scopes |= server->is_internal ? REST_INTERNAL : REST_INTERNAL | REST_PUBLIC;
	if (e->listener->serves_admin && !server->is_internal)
		call->scopes |= REST_ADMIN;
	for (const struct mount *m = server->mounts; m && !call->herder; m = m->next) {
		size_t len = strlen(m->path_prefix);

		/* The slash that ends a prefix begins the remaining path. */
		if (http->path[0] == '/' && strncmp(http->path + 1, m->path_prefix, len) == 0) {
			call->herder = m->herder;
			call->path_prefix = m->path_prefix;
			call->path = http->path + len;
		}
	}
	rest_call_route(call);
}

static void request_add_cors_headers(const struct request *r)
{
	const struct rest_settings *s = &r->endpoint->server->settings;
	struct http_call *http = r->call.http;

	if (s->allowed_origins)
		http_call_add_header(http, "Vary", "Origin");
	http_call_add_header(http, "Access-Control-Allow-Origin", r->allowed_origin);
	if (r->allowed_origin && strcmp(http->method, "OPTIONS") == 0) {
		http_call_add_header(http, "Access-Control-Allow-Methods", s->allowed_methods);
		http_call_add_header(http, "Access-Control-Allow-Headers",
				     "Content-Type,Authorization");
	}
}

static void request_respond(const struct request *r)
{
	const struct endpoint *e = r->endpoint;
	const struct rest_settings *s = &e->server->settings;
	const struct rest_call *call = &r->call;
	struct http_call *http = call->http;
	const char *host = http_call_header(http, "Host"), *location = call->location;

	say_line(strcmp(http->method, "GET") == 0 ? SAY_DEBUG : SAY_INFO, SAY_PLACE, "%s %s: %d",
		 http->method, http->path, call->status);
	http_call_respond(http, (unsigned)call->status, str_of(call->text));
	if (call->text)
		http_call_add_header(http, "Content-Type",
				     call->content_type ? call->content_type : "application/json");
	if (location && host)
		location = arena_printf(&http->arena, "%s://%s%s",
					e->listener->is_https ? "https" : "http", host, location);
	http_call_add_header(http, "Location", location);
	http_call_add_header(http, "Allow", call->allowed_methods);
	if (call->status == 401)
		http_call_add_header(http, "WWW-Authenticate", "Basic realm=\"Kafka Connect\"");
	request_add_cors_headers(r);
	for (size_t i = 0; i < s->header_count; i++)
		http_call_add_header(http, s->headers[i].name, s->headers[i].value);
}

static void request_reject(struct http_call *http, unsigned status, const char *message)
{
	struct request *r = http->state;

	rest_call_fail(&r->call, (int)status, "%s", message);
	request_respond(r);
}

static void request_admit(struct http_call *http)
{
	struct request *r = http->state;

	request_init(r, http);
	/* The task configs that a worker sends repeat the connector's config for each task. They
	 * are parsed before their signature is verified, so an unauthenticated client can send that
	 * much. */
	if (r->call.is_internal)
		http->body_bytes_max = INTERNAL_BODY_BYTES_MAX;
	if (!request_check_site(r))
		request_respond(r);
	else if (!request_is_authenticated(r))
		request_reject(http, 401, "User cannot access the resource.");
}

static void request_handle(struct http_call *http)
{
	struct request *r = http->state;

	rest_call_run(&r->call);
	request_respond(r);
}

/* ---- The server --------------------------------------------------------------------------- */

static int endpoint_listen(struct endpoint *e, const char *host, struct err *err)
{
	const struct rest_listener *l = e->listener;
	const struct host_port address = {host, l->port};
	const struct http_server_options options = {
		.listen = host_port_text(&e->server->settings.arena, address),
		.threading = HTTP_THREAD_PER_CONNECTION,
		.stores = l->stores,
		.tls_priorities = l->tls_priorities,
		.connections_max = CONNECTIONS_MAX,
		.idle_timeout_s = IDLE_TIMEOUT_S,
		.body_bytes_max = BODY_BYTES_MAX,
		.admit = request_admit,
		.reject = request_reject,
		.handle = request_handle,
		.ctx = e,
		.state_size = sizeof(struct request),
	};

	return http_server_open(&e->http, &options, err);
}

static int endpoint_open(struct endpoint *e, struct err *err)
{
	const struct rest_listener *l = e->listener;
	const struct rest_server *server = e->server;
	int rc = endpoint_listen(e, *l->host ? l->host : "::", err);

	if (!*l->host && (rc == -EAFNOSUPPORT || rc == -EADDRNOTAVAIL))
		rc = endpoint_listen(e, "0.0.0.0", err);
	if (rc < 0)
		return err_add(err, rc == E_USAGE ? E_INVALID : rc, "listener %s", l->url);
	if (http_server_is_public(e->http) && l->serves_api && !server->is_internal &&
	    server->settings.users.count == 0)
		say_warn("%s has no authentication: any client can read and write this "
			 "user's files",
			 l->url);
	return 0;
}

/* The result of Java's InetAddress.getLocalHost(), for a listener on all interfaces. */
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
	uint16_t port = s->advertised_port ? s->advertised_port : http_server_port(e->http);

	if (s->advertised_host && !host_is_loopback(host) && !http_server_is_public(e->http))
		say_warn("%s is advertised, but the REST API is on loopback only: set listeners",
			 host);
	if (!*host || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ||
	    strcmp(host, "[::]") == 0)
		host = own_address(&s->arena);
	server->worker_id = host_port_text(&s->arena, (struct host_port){host, port});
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
		http_server_close(server->endpoints[i].http);
	rest_settings_fini(&server->settings);
	free(server);
}
