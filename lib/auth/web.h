/* One request by HTTP, or the text of a file:// address. Blocks: not on a loop that others wait
 * for. libcurl is loaded with the first one. */
#ifndef KAVKA_AUTH_WEB_H
#define KAVKA_AUTH_WEB_H

#include "auth/jaas.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/text_list.h"
#include "tls/tls.h"

#define WEB_TIMEOUT_MS 30000
#define WEB_CONNECT_MS 10000
#define WEB_TEXT_BYTES_MAX (512 * 1024)

/* A header or a query parameter. */
struct web_field {
	const char *name, *value;
};

struct web_request {
	const char *url;
	const char *user; /* NAME:PASSWORD, or NULL */
	const char *form; /* to be posted, or NULL */
	/* For https: its ssl.truststore.* and ssl.keystore.* options name the stores. NULL: none */
	const struct jaas *jaas;
	const char *method; /* NULL: GET, or POST with a form */
	const char *accept; /* NULL: JSON */
	/* NULL, or a list that ends with a NULL name. A header with a NULL value is omitted. */
	const struct web_field *headers;
	bool bypasses_proxy;   /* ignores $http_proxy, for the endpoints of this machine */
	bool skips_host_check; /* accepts a trusted certificate for any name */
};

/* Appends the answer to `out`, up to its maximum. E_UNREACHABLE, E_AUTH (401, 403), E_INVALID (an
 * answer other than 200), E_TOO_LARGE, E_NOT_FOUND; the message names the address. Also the errors
 * of tls_export_pem(). */
MUST_USE int web_ask(const struct web_request *r, struct out *out, struct err *err);

/* As web_ask(), but gives the body in `arena`, also after an error. */
MUST_USE int web_text(const struct web_request *r, struct arena *arena, const char **body,
		      struct err *err);

/* Encodes all bytes except letters, digits and those in `unreserved`. */
char *web_percent_encode(const char *text, const char *unreserved, struct arena *arena);
/* application/x-www-form-urlencoded */
char *web_form_encode(const char *text, struct arena *arena);
/* Adds NAME=VALUE to a list whose separator is "&", unless `value` is NULL. */
void web_form_add(struct text_list *form, const char *name, const char *value);

struct curl_library;

/* Gives a libcurl handle its key and CAs. Those of a truststore replace the system's. */
void web_set_stores(const struct curl_library *lib, void *curl, const struct tls_pem *stores);

#endif
