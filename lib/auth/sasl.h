/* SASL mechanisms, the client's side: PLAIN (RFC 4616), SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802,
 * without channel binding), OAUTHBEARER (RFC 7628), GSSAPI (RFC 4752), as Kafka speaks them. Tokens
 * in, tokens out; who carries them is the caller's matter.
 *
 *	sasl_client_new(&s, &login, "kafka1", &err);
 *	sasl_client_step(s, SLICE_NULL, &token, &err);		// the first token to send
 *	while (!sasl_client_is_done(s)) {
 *		...send token, receive answer...
 *		sasl_client_step(s, answer, &token, &err);
 *	} */
#ifndef KAVKA_AUTH_SASL_H
#define KAVKA_AUTH_SASL_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>

struct sasl_client;
struct aws_chain;      /* auth/aws.h */
struct bearer;         /* auth/bearer.h */
struct kerberos_login; /* auth/kerberos.h */

#define SASL_KNOWN "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI"
#define SASL_MSK_IAM "AWS_MSK_IAM" /* for clients only: auth/msk.h */
bool sasl_is_known(const char *mechanism);

/* What a client logs in with. */
struct sasl_login {
	const char *mechanism; /* NULL: it does not */
	const char *user, *password;
	bool is_token;         /* a delegation token's id and hmac (SCRAM only) */
	struct bearer *bearer; /* OAUTHBEARER only; borrowed while clients log in */
	struct kerberos_login *kerberos; /* GSSAPI only */
	struct aws_chain *aws;           /* Amazon MSK only; borrowed like `bearer` */
};

/* Out of a line of sasl.jaas.config; gives texts in `arena`, borrows `mechanism`. E_INVALID. */
MUST_USE int sasl_login_read(struct sasl_login *out, const char *mechanism, const char *jaas_line,
			     struct arena *arena, struct err *err);

/* Copies all but `bearer` and `aws`. `host`: the server's, as the user calls it.
 * 0, E_UNSUPPORTED (mechanism) or E_NOT_FOUND (its library). */
MUST_USE int sasl_client_new(struct sasl_client **out, const struct sasl_login *login,
			     const char *host, struct err *err);
void sasl_client_free(struct sasl_client *s);	/* wipes the password */

/* Takes the server's token (SLICE_NULL at first) and appends the next one to `token`, if there is
 * one to send (nothing when done). 0; E_AUTH: refused, or the server does not know the password
 * either; E_MALFORMED. */
MUST_USE int sasl_client_step(struct sasl_client *s, struct slice server, struct out *token,
			      struct err *err);
bool sasl_client_is_done(const struct sasl_client *s);
/* Its steps may wait for another server, such as a KDC. They may be taken by any thread. */
bool sasl_client_waits(const struct sasl_client *s);
/* What may help after a step has failed: "kinit gets a new ticket"; NULL: nothing that is known. */
const char *sasl_client_remedy(const struct sasl_client *s);

#define SCRAM_DIGEST_MAX 64

/* RFC 5802's SaltedPassword for "SCRAM-SHA-256" or "SCRAM-SHA-512", *len bytes.
 * 0, E_UNSUPPORTED (mechanism) or E_INVALID. */
MUST_USE int scram_salted_password(const char *mechanism, const char *password, struct slice salt,
				   int iterations, uint8_t out[SCRAM_DIGEST_MAX], size_t *len,
				   struct err *err);
/* What a server keeps of it: StoredKey and ServerKey. */
void scram_keys(const char *mechanism, const uint8_t salted[SCRAM_DIGEST_MAX],
		uint8_t stored_key[SCRAM_DIGEST_MAX], uint8_t server_key[SCRAM_DIGEST_MAX]);

#endif
