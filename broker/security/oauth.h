/* Whose token it is that a client of OAUTHBEARER brings, and whether it may be believed. */
#ifndef KAVKA_BROKER_SECURITY_OAUTH_H
#define KAVKA_BROKER_SECURITY_OAUTH_H

#include "auth/jaas.h"
#include "auth/jwt.h"
#include "auth/sasl_server.h"
#include "security/jwks.h"

/* Tokens without a signature, for development: anybody can make one. JAAS options
 * unsecuredValidator... say what they must have. As sasl_secrets.bearer.
 * Source: clients/.../internals/unsecured/OAuthBearerUnsecuredValidatorCallbackHandler.java */
MUST_USE int oauth_check_unsecured(const struct jaas *jaas, struct str token, int64_t now_ms,
				   struct arena *arena, struct sasl_identity *out,
				   const char **missing_scope, struct err *err);

struct oauth_rules {
	struct jwks *jwks;
	const char *const *audiences; /* one of which the token must name */
	size_t audience_count;        /* 0: any will do */
	const char *issuer;           /* NULL: the same */
	const char *sub_claim, *scope_claim;
	double clock_skew_s;
};

/* Tokens that an issuer has signed.
 * Source: clients/.../oauthbearer/BrokerJwtValidator.java, jose4j's JwtConsumer */
MUST_USE int oauth_check_signed(const struct oauth_rules *rules, struct str token, int64_t now_ms,
				struct arena *arena, struct sasl_identity *out, struct err *err);

#endif
