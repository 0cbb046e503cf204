/* The base of the token sources that depend on a server, a file or a program. */
#ifndef KAVKA_AUTH_BEARER_INT_H
#define KAVKA_AUTH_BEARER_INT_H

#include "auth/bearer.h"
#include "auth/credential.h"

/* RFC 7523, sections 2.1 and 2.2 */
#define BEARER_JWT_GRANT "urn:ietf:params:oauth:grant-type:jwt-bearer"
#define BEARER_JWT_ASSERTION "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"

struct bearer_token {
	const char *text;
	int64_t expires_ms; /* wall clock; 0: unknown */
	bool is_jwt;
	const char *id_token; /* OpenID Connect's, or NULL */
	int64_t backoff_ms;   /* after a transient failure: how long to send no request */
};

/* Gives a new token in `arena`, which lasts for this call. */
typedef int bearer_fetch_fn(void *ctx, struct arena *arena, struct bearer_token *token,
			    struct err *err);

/* A source that reuses a fetched token until credential_refresh_ms(), and until its expiry if the
 * refresh fails. Gives it in `arena`, which it goes on using. */
struct bearer *bearer_cached(bearer_fetch_fn *fetch, void *ctx, struct arena *arena);

/* Parses a token response (RFC 6749, section 5.1), the output of `az account get-access-token` or a
 * bare token. E_AUTH, without quoting it. */
MUST_USE int bearer_token_parse(struct bearer_token *token, const char *text, struct arena *arena,
				struct err *err);

/* credential_fetch(), which also sets the token's `backoff_ms`. */
MUST_USE int bearer_token_send(struct bearer_token *token, const struct http_request *request,
			       struct arena *arena, const char **body, struct err *err);
/* Sends a token request and parses the response. The errors of credential_fetch(). */
MUST_USE int bearer_token_request(struct bearer_token *token, const struct http_request *request,
				  struct arena *arena, struct err *err);

#endif
