/* One request by HTTP, or the text of a file:// address. Blocks: not on a loop that others wait
 * for. libcurl is loaded with the first one. */
#ifndef KAVKA_AUTH_WEB_H
#define KAVKA_AUTH_WEB_H

#include "auth/jaas.h"
#include "base/buf.h"
#include "base/err.h"
#include "tls/tls.h"

#define WEB_TIMEOUT_MS 30000
#define WEB_CONNECT_MS 10000

struct web_request {
	const char *url;
	const char *user; /* NAME:PASSWORD, or NULL */
	const char *form; /* to be posted, or NULL */
	/* For https: its ssl.truststore.* and ssl.keystore.* options name the stores. NULL: none */
	const struct jaas *jaas;
};

/* Appends the answer to `out`, up to its maximum. E_UNREACHABLE, E_AUTH (401, 403), E_INVALID (an
 * answer other than 200), E_TOO_LARGE, E_NOT_FOUND; the message names the address. Also the errors
 * of tls_export_pem(). */
MUST_USE int web_ask(const struct web_request *r, struct out *out, struct err *err);

struct curl_library;

/* Gives a libcurl handle its key and CAs. Those of a truststore replace the system's. */
void web_set_stores(const struct curl_library *lib, void *curl, const struct tls_pem *stores);

#endif
