/* The HTTP client. Calls block, so they do not belong on an event loop that others wait for.
 *
 * http_fetch() sends a single request that must succeed. A struct http_client keeps its connections
 * for later requests and leaves the status to the caller; http/session.h builds on it for the JSON
 * APIs of services with several addresses.
 *
 *	struct http_client client = {0};
 *	rc = http_client_send(&client, &(struct http_request){.url = url}, &body, &result, &err);
 *	http_client_fini(&client);
 *
 * libcurl is loaded by the first request. A client belongs to one thread at a time. */
#ifndef KAVKA_HTTP_CLIENT_H
#define KAVKA_HTTP_CLIENT_H

#include "base/buf.h"
#include "base/err.h"
#include "http/text.h"
#include "tls/system_ca.h"
#include "tls/tls.h"

#define HTTP_TEXT_BYTES_MAX (512 * 1024)

/* For bodies that need not fit into memory. Each function may be NULL. A negative result aborts the
 * request, and http_client_send() returns it without a message. */
struct http_client_stream {
	void *ctx;
	/* Supplies the request's body of `body_len` bytes. It may be asked for a range again. */
	int (*read)(void *ctx, int64_t pos, void *data, size_t len);
	int64_t body_len;
	/* Called for each header of the response. */
	void (*header)(void *ctx, struct str name, struct str value);
	/* Receives the body of a response whose status is 2xx, in place of the caller's buffer. */
	int (*write)(void *ctx, const void *data, size_t len);
	/* Called at least once a second. */
	int (*poll)(void *ctx);
	/* Fails the request when no byte has moved for so long, not counting the time spent in
	 * these functions; 0: no limit. */
	int64_t silence_ms;
};

/* Only `url` is required. Everything is borrowed until the call returns. */
struct http_request {
	const char *method; /* NULL: GET, or POST with a body */
	const char *url;    /* http or https */
	/* NULL, or a list that ends with a NULL name. A header with a NULL value is omitted. */
	const struct http_field *headers;
	const char *accept;       /* NULL: application/json */
	const char *content_type; /* NULL: as in `headers`, else that of a form */
	struct str body;          /* null: none */
	const struct http_client_stream *stream;

	const char *user;      /* NAME:PASSWORD, for Basic authentication */
	const char *token;     /* a bearer token, used if there is no user */
	struct tls_pem stores; /* a truststore replaces the system's CAs */
	bool skips_host_check; /* accepts a trusted certificate for any name */
	/* Hashed as by openssl-rehash(1); it too replaces the system's CAs. */
	const char *ca_directory;

	bool bypasses_proxy; /* ignores $http_proxy and $https_proxy */
	bool follows_redirects;
	bool keeps_dot_segments; /* "/../" is sent as it is */

	int64_t timeout_ms;           /* of the whole exchange; 0: no limit */
	int64_t connect_timeout_ms;   /* includes the TLS handshake; 0: libcurl's 300 s */
	bool (*is_interrupted)(void); /* polled; true aborts the request */

	struct http_result *result; /* receives that of http_fetch(), for a caller that retries */
};

/* Why there is no response. */
enum http_failure {
	HTTP_FAILURE_OTHER,
	HTTP_FAILURE_URL,     /* malformed */
	HTTP_FAILURE_RESOLVE, /* nothing was sent */
	HTTP_FAILURE_CONNECT, /* nothing was sent */
	HTTP_FAILURE_TIMEOUT,
	HTTP_FAILURE_CONNECT_TIMEOUT, /* nothing was sent */
	HTTP_FAILURE_HANDSHAKE,
	HTTP_FAILURE_SERVER_CERTIFICATE,
	HTTP_FAILURE_CLIENT_CERTIFICATE,
	HTTP_FAILURE_CLOSED, /* without a byte of response */
};

struct http_result {
	long status;               /* after success */
	int64_t retry_after_ms;    /* likewise; 0 without that header */
	enum http_failure failure; /* after E_UNREACHABLE */
};

/* Starts zeroed. */
struct http_client {
	void *curl;
	struct http_sockets *sockets;
	struct system_ca system_ca;
};

/* Loads libcurl ahead of the first request. E_NOT_FOUND. */
MUST_USE int http_client_load(struct err *err);

/* Appends the response's body to `body`, up to its maximum. Returns 0 for any status, or
 * E_UNREACHABLE, E_TOO_LARGE, E_INTERRUPTED, or E_NOT_FOUND without libcurl. The message does not
 * name the URL. */
MUST_USE int http_client_send(struct http_client *client, const struct http_request *request,
			      struct out *body, struct http_result *result, struct err *err);
void http_client_fini(struct http_client *client);

/* Sends one request within 30 s, by default 10 s to connect, or reads the file of a file: URL.
 * Any status but 200 is an error: E_AUTH for 401 and 403, else E_INVALID. Also the errors of
 * http_client_send() and text_file_read(). The message names the URL, without its password. */
MUST_USE int http_fetch(const struct http_request *request, struct out *body, struct err *err);
/* The same for a text of up to HTTP_TEXT_BYTES_MAX. Gives it in `arena`, also after an error. */
MUST_USE int http_fetch_text(const struct http_request *request, struct arena *arena,
			     const char **body, struct err *err);

#endif
