/* Requests to a schema registry or to Kafka Connect, whose JSON APIs report errors in the same
 * form. libcurl is loaded with the first one.
 *
 * A registry may be several servers of one cluster: an address that cannot be reached or is not
 * well (5xx) hands over to the next; the one that answered last is asked first. A request may thus
 * arrive twice and must be idempotent: registering is, deleting "latest" is not. Calls block. */
#ifndef KAVKA_SCHEMA_HTTP_H
#define KAVKA_SCHEMA_HTTP_H

#include "base/buf.h"
#include "base/err.h"
#include "tls/tls.h"

#include <jansson.h>

#define HTTP_BODY_BYTES_MAX (16 * 1024 * 1024) /* of an answer */
#define HTTP_CONNECT_MS 5000                   /* at most, to one address */
#define HTTP_ROUNDS 2                          /* through all addresses */
#define HTTP_PAUSE_MS 200                      /* between rounds, times their number */
#define HTTP_PAUSE_MS_MAX 800                  /* however many rounds have failed */
#define HTTP_POLL_MS 50                        /* between calls of is_interrupted() in a pause */
#define HTTP_DOWN_MS 3000 /* while nobody could be reached, nobody is asked again */

/* A kind of server, for requests and messages. */
struct http_service {
	const char *name, *short_name; /* "schema registry", "registry" */
	const char *example_url;
	/* The option of its URL, which with -user, -ca, -cert and -key names the others. NULL:
	 * there are none, and only http_send() is used. */
	const char *option;
	const char *accept, *content_type; /* header lines */
};

struct http_config {
	const struct http_service *service; /* NULL: a schema registry */
	bool is_direct;                     /* no proxy, no redirect, no path normalization */
	const char *urls;                   /* commas between; "http://" may be left out */
	const char *user;                   /* NAME:PASSWORD; NULL: as the URL has it */
	const char *token;                  /* bearer; NULL: none */
	struct tls_pem stores;              /* for https */
	int64_t timeout_ms;                 /* of one answer */
	bool (*is_interrupted)(void);       /* NULL: a request is never abandoned */
	/* For a service, whose records may be lost with a request: http_ask() repeats each one
	 * during an outage until both `retry_count` and `retry_ms` are reached. HTTP_CONNECT_MS,
	 * HTTP_ROUNDS and HTTP_DOWN_MS do not apply. */
	bool is_patient;
	int64_t retry_count, retry_ms;
};

struct http;

/* Borrows only the service. E_USAGE: no address, or one that is none. */
MUST_USE int http_new(struct http **out, const struct http_config *config, struct err *err);
void http_free(struct http *h); /* NULL is fine */

/* Asks for `path` ("/subjects", percent-encoded already) by `method` with `body` (NULL: none) and
 * gives the JSON of a 2xx answer. E_UNREACHABLE, E_TIMEOUT, E_AUTH (401, 403), E_NOT_FOUND (404 in
 * the registry's own words), E_INVALID (other errors that it explains: 409, 422), E_MALFORMED (the
 * answer is no registry's). The message names the address. */
MUST_USE int http_ask(struct http *h, const char *method, const char *path, const json_t *body,
		      json_t **out, struct err *err);

struct http_exchange {
	const char *method, *path;
	struct str body;            /* null: none */
	const char *const *headers; /* further lines, ended by NULL; may be NULL */
	struct out answer;          /* initialized by the caller */
	long status;
	const char *url; /* that responded; valid until http_free() */
};

/* For requests that need not be idempotent: tries the next address only while none has accepted a
 * connection. 0 with any status; E_UNREACHABLE, E_TIMEOUT, E_TOO_LARGE, E_INTERRUPTED. */
MUST_USE int http_send(struct http *h, struct http_exchange *x, struct err *err);
/* The JSON of the response to http_send(), or an error, as from http_ask(). */
MUST_USE int http_answer(const struct http *h, const struct http_exchange *x, json_t **out,
			 struct err *err);

/* Reads the stores that `setting` names by their ssl.* keys. Each of the PEM files, which may be
 * NULL, replaces its store. Errors of tls_export_pem(). */
MUST_USE int http_stores_read(tls_setting setting, const void *ctx, const char *ca,
			      const char *cert, const char *key, struct arena *arena,
			      struct tls_pem *out, struct err *err);

/* Appends `text` percent-encoded, as a part of a path. */
void http_escape(struct out *path, const char *text);

#endif
