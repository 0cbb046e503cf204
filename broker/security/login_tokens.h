/* The tokens of an issuer that this node logs in with at other nodes (OAUTHBEARER with
 * sasl.oauthbearer.token.endpoint.url). They are there when a connection wants one, so that no
 * shard waits for the issuer, and are renewed before they end.
 * Source: clients/.../oauthbearer/internals/expiring/ExpiringCredentialRefreshingLogin.java */
#ifndef KAVKA_BROKER_SECURITY_LOGIN_TOKENS_H
#define KAVKA_BROKER_SECURITY_LOGIN_TOKENS_H

#include "auth/bearer.h"
#include "config/config.h"

struct login_tokens;

/* For the listeners by which this node reaches others. Borrows the config. -errno; an issuer that
 * does not answer is asked again. */
MUST_USE int login_tokens_new(struct login_tokens **out, const struct config *config,
			      struct err *err);
void login_tokens_free(struct login_tokens *t); /* NULL is fine; waits for a request under way */

/* Any thread. NULL: no issuer gives what is needed there. get() gives E_AGAIN while there is no
 * token. */
struct bearer *login_tokens_for(struct login_tokens *t, const char *listener);

#endif
