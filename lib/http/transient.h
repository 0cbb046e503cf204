/* Which failures of an HTTP request may pass by themselves. Callers decide how often to retry, and
 * wait at least for the `retry_after_ms` of struct http_result, as far as their timeouts allow. */
#ifndef KAVKA_HTTP_TRANSIENT_H
#define KAVKA_HTTP_TRANSIENT_H

#include "http/client.h"

/* The server has temporarily declined to process the request, so any request may be repeated. */
static inline bool http_status_is_deferral(long status)
{
	return status == 408 || status == 429 || status == 503;
}

static inline bool http_status_is_transient(long status)
{
	return http_status_is_deferral(status) || (status >= 500 && status != 501);
}

static inline bool http_failure_is_transient(enum http_failure failure)
{
	return failure != HTTP_FAILURE_URL && failure != HTTP_FAILURE_SERVER_CERTIFICATE &&
	       failure != HTTP_FAILURE_CLIENT_CERTIFICATE;
}

#endif
