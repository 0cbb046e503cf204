/* The functions of libcurl, which is loaded on demand (base/lazy.h). */
#ifndef KAVKA_HTTP_CLIENT_INT_H
#define KAVKA_HTTP_CLIENT_INT_H

#include "base/lazy.h"
#include "http/client.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#define CURL_FUNCTIONS(X) \
	X(curl_global_init) \
	X(curl_easy_init) \
	X(curl_easy_setopt) \
	X(curl_easy_perform) \
	X(curl_easy_getinfo) \
	X(curl_easy_reset) \
	X(curl_easy_cleanup) \
	X(curl_easy_strerror) \
	X(curl_slist_append) \
	X(curl_slist_free_all)

struct curl_library {
	CURL_FUNCTIONS(LAZY_FIELD)
};

/* The texts must outlive the transfer. Takes the library as a parameter so that a test can observe
 * the options. */
void http_client_set_stores(const struct curl_library *library, CURL *curl,
			    const struct tls_pem *stores);

#endif
