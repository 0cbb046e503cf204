/* SASL mechanisms, the server's side: PLAIN (RFC 4616), SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802,
 * without channel binding), OAUTHBEARER (RFC 7628), GSSAPI (RFC 4752), with the checks and the
 * texts of Apache Kafka. No step waits for anybody.
 *
 *	sasl_server_new(&s, "PLAIN", &secrets, &err);
 *	while (!sasl_server_is_done(s)) {
 *		...receive a token...
 *		sasl_server_step(s, theirs, &ours, &err);
 *		...send ours, also if it is empty...
 *	}
 *	sasl_server_identity(s)
 *
 * Source: clients/.../security/{plain,scram}/internals/{PlainSaslServer,ScramSaslServer}.java */
#ifndef KAVKA_AUTH_SASL_SERVER_H
#define KAVKA_AUTH_SASL_SERVER_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>

/* What is kept of a password. */
struct scram_credential {
	int32_t iterations;
	struct slice salt, stored_key, server_key;
	struct str owner;   /* of a delegation token */
	int64_t expires_ms; /* a delegation token's end, since 1970; 0: never */
};

struct sasl_identity {
	const char *user;
	bool is_token;      /* a delegation token stood for the user */
	int64_t expires_ms; /* since 1970; 0: never */
};

/* Who knows the users. */
struct sasl_secrets {
	/* The password of a user, or NULL. */
	const char *(*password)(void *ctx, struct str user);
	/* Fills `out`, which may borrow until the next call; false: there is none. `is_token`:
	 * `user` is the id of a delegation token. */
	bool (*scram)(void *ctx, const char *mechanism, struct str user, bool is_token,
		      struct scram_credential *out);
	/* Whose token it is, in `arena`. E_AUTH: nobody's, with a text that is not for the client;
	 * *missing_scope: it lacks these. */
	int (*bearer)(void *ctx, struct str token, struct arena *arena, struct sasl_identity *out,
		      const char **missing_scope, struct err *err);
	/* GSSAPI: the user that a Kerberos principal is, in `arena`. E_AUTH: none, with a text that
	 * is not for the client. */
	int (*kerberos_user)(void *ctx, struct str principal, struct arena *arena,
			     const char **user, struct err *err);
	/* GSSAPI: of kerberos_acquire_keys() */
	struct gss_cred_id_struct *kerberos_keys;
	void *ctx;
};

struct sasl_server;

/* Borrows `secrets`. 0 or E_UNSUPPORTED (mechanism). */
MUST_USE int sasl_server_new(struct sasl_server **out, const char *mechanism,
			     const struct sasl_secrets *secrets, struct err *err);
void sasl_server_free(struct sasl_server *s); /* NULL is fine */

/* Takes the client's token, and appends the answer to `token`. 0; or the client must not come in:
 * E_AUTH: with a text that it may read; E_MALFORMED: with one that is not for it; E_AGAIN: the
 * same, but if it tries again, it may come in. After an error there is no further step. */
MUST_USE int sasl_server_step(struct sasl_server *s, struct slice client, struct out *token,
			      struct err *err);
bool sasl_server_is_done(const struct sasl_server *s);
/* Once done; until it is freed. */
const struct sasl_identity *sasl_server_identity(const struct sasl_server *s);

#endif
