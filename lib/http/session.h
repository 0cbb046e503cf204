/* A session with the JSON API of a schema registry or of Kafka Connect, which report errors in the
 * same form. The service may have several addresses: one that is unreachable or unavailable (5xx)
 * fails over to the next, and the one that responded last is tried first.
 *
 *	rc = http_session_new(&session, &config, &err);
 *	rc = http_session_call(session, "GET", "/subjects", NULL, &json, &err);
 *	http_session_free(session);
 *
 * A transient failure (http/transient.h) is retried once, and a response with Retry-After as often
 * as fits into the timeout. A timeout is not retried, nor is a refused first connection.
 *
 * Calls block. A session belongs to one thread at a time. */
#ifndef KAVKA_HTTP_SESSION_H
#define KAVKA_HTTP_SESSION_H

#include "http/client.h"

#include <jansson.h>

#define HTTP_BODY_BYTES_MAX (16 * 1024 * 1024) /* of a response */
#define HTTP_CONNECT_MS 5000                   /* at most, to one address */

/* A kind of server, for requests and messages. */
struct http_service {
	const char *name, *short_name; /* "schema registry", "registry" */
	const char *example_url;
	/* The option of its URL, which with -user, -ca, -cert and -key names the others. NULL:
	 * there are none, and only http_session_send() is used. */
	const char *option;
	const char *accept, *content_type;
	/* The key of its URL in profiles. NULL: its requests are not guarded. */
	const char *url_key;
	/* Whether a POST or PUT to this path only reads. NULL: none does. */
	bool (*is_query)(const char *path);
	/* A resource that always exists, by which http_session_call() tells a wrong URL from a
	 * missing resource. NULL: every 404 in the service's format is the latter. */
	const char *probe_path;
};

struct http_config {
	const struct http_service *service;
	bool is_direct;        /* no proxy, no redirect, no path normalization */
	const char *urls;      /* comma-separated; "http://" is optional */
	const char *user;      /* NAME:PASSWORD; NULL: as in the URL */
	const char *token;     /* bearer; NULL: none */
	struct tls_pem stores; /* for https */
	/* As in struct http_request, for the exchanges that have none of their own. */
	const struct http_field *headers;
	int64_t timeout_ms;           /* of one attempt; 0: no limit */
	bool (*is_interrupted)(void); /* NULL: a request is never aborted */
	/* The origin of `stores`, whose files are reloaded when they change. May be zero. */
	struct tls_options store_options;
	/* For a daemon, which may lose records with a request: during an outage,
	 * http_session_call() retries until both `retry_count` and `retry_ms` are reached, and
	 * HTTP_CONNECT_MS does not apply. Other sessions fail fast for a while after an outage. */
	bool is_patient;
	int64_t retry_count, retry_ms;
	/* For the guard: the command's settings or NULL, and whether an option gave `urls`. */
	const void *settings;
	bool has_url_option;
};

struct http_session;

/* Called before each request that changes a service, on the session's thread. An error refuses the
 * request. `change` and `is_loss` are as for guard_announce() in client/guard/guard.h. Without a
 * `change`, the guard is only asked, and reports nothing. */
typedef int http_change_guard(const struct http_config *config, const char *change, bool is_loss,
			      struct err *err);
/* For all sessions; NULL removes it. Call it before threads start. */
void http_session_set_guard(http_change_guard *guard);
/* Consults the guard ahead of the requests of a change, which may describe it less well. */
MUST_USE int http_session_announce(const struct http_session *s, const char *change, bool is_loss,
				   struct err *err);
/* Whether the guard would refuse every change. */
bool http_session_is_read_only(const struct http_session *s);
/* Whether two lists of URLs share an address, however it is spelled. No name is resolved. */
bool http_urls_overlap(const char *urls, const char *others);

/* A local server may admit the account that started it by a secret (base/secret_file.h), as the
 * password of this user. A session without credentials sends it with a request that got status 401,
 * but only while the server holds it. */
#define HTTP_SECRET_USER "kavka"
/* The name of that secret, for a valid URL or HOST:PORT. */
const char *http_secret_name(const char *url, struct arena *arena);

/* Borrows only the service and the settings. E_USAGE: there is no URL, or an invalid one. */
MUST_USE int http_session_new(struct http_session **out, const struct http_config *config,
			      struct err *err);
void http_session_free(struct http_session *s); /* NULL is fine */

/* Sends an idempotent request, which may arrive twice: registering a schema is one, deleting
 * "latest" is not. `path` is percent-encoded, and `body` may be NULL. Gives the JSON of a 2xx
 * response. E_UNREACHABLE, E_TIMEOUT, E_AUTH (401, 403), E_NOT_FOUND (the service's own 404),
 * E_INVALID (its other errors), E_MALFORMED (the response is not the service's). The message names
 * the address. A DELETE that finds nothing after an attempt that may have been applied is
 * E_UNREACHABLE: its outcome is unknown. */
MUST_USE int http_session_call(struct http_session *s, const char *method, const char *path,
			       const json_t *body, json_t **out, struct err *err);
/* A DELETE of what this session has just created: for the guard a change, but no loss. */
MUST_USE int http_session_retract(struct http_session *s, const char *path, struct err *err);
/* Has the next call send its request instead of failing fast. */
void http_session_forget_outage(struct http_session *s);

struct http_exchange {
	const char *method, *path;
	struct str body;                  /* null: none */
	const struct http_field *headers; /* as in struct http_request */
	struct out response;              /* initialized by the caller */
	bool may_retry;                   /* where the method or the status makes it safe */
	long status;
	const char *url; /* that responded; valid until http_session_free() */
};

/* For requests that need not be idempotent: fails over only while no address has been sent
 * anything. 0 with any status; E_UNREACHABLE, E_TIMEOUT, E_TOO_LARGE, E_INTERRUPTED. */
MUST_USE int http_session_send(struct http_session *s, struct http_exchange *x, struct err *err);
/* Gives the JSON of the response to http_session_send(), or fails as http_session_call(). */
MUST_USE int http_session_parse(const struct http_session *s, const struct http_exchange *x,
				json_t **out, struct err *err);

/* Reads the stores that `setting` names by their ssl.* keys. Each of the PEM files, which may be
 * NULL, replaces its store. Needs `urls`, and sets `stores` and `store_options`. Errors of
 * tls_export_pem(). */
MUST_USE int http_stores_read(tls_setting setting, const void *ctx, const char *ca,
			      const char *cert, const char *key, struct arena *arena,
			      struct http_config *config, struct err *err);

#endif
