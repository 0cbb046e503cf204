/* The SASL authentication of one connection, and its re-authentication when the session expires
 * (KIP-368). Pure: the caller passes the time.
 *
 *	ApiVersions		optional, and may be repeated
 *	SaslHandshake		selects the mechanism
 *	SaslAuthenticate	carries the mechanism's tokens; after a version 0 handshake they
 *				are sent as bare frames instead
 *
 * sasl_session_admit() decides whether a request is allowed in the current state. Any other request
 * before authentication closes the connection.
 * Source: clients/.../security/authenticator/SaslServerAuthenticator.java */
#ifndef KAVKA_BROKER_SECURITY_SASL_SESSION_H
#define KAVKA_BROKER_SECURITY_SASL_SESSION_H

#include "metadata/image.h"
#include "security/sasl_listener.h"
#include "wire/api.h"
#include "wire/errors.h"

/* Limits of each login, including a re-authentication. */
#define SASL_REQUESTS_MAX 16
#define SASL_LOGIN_MS_MAX 60000

struct sasl_session;

/* Monotonic and wall-clock time. */
struct sasl_time {
	int64_t mono_ms, wall_ms;
};

struct sasl_session *sasl_session_new(const struct sasl_listener *listener);
void sasl_session_free(struct sasl_session *s); /* NULL is fine */

/* "User:alice", valid as long as the session; NULL before authentication. */
const char *sasl_session_principal(const struct sasl_session *s);
/* The principal that a PLAIN or SCRAM login has named, even if it failed. NULL unless that user
 * exists, since people type passwords in its place. */
const char *sasl_session_claimed_principal(const struct sasl_session *s);
/* Whether the client authenticated with a delegation token. */
bool sasl_session_is_by_token(const struct sasl_session *s);
/* With kavka.scram.revocation.enable: whether `image` no longer has the credential of the login. */
bool sasl_session_is_revoked(const struct sasl_session *s, const struct image *image);
/* Whether the mechanism expects another token from the client. */
bool sasl_session_wants_token(const struct sasl_session *s);
/* The same, and the token is a bare frame instead of a SaslAuthenticate request. */
bool sasl_session_wants_bare_token(const struct sasl_session *s);

/* 0: the request may be handled. E_AUTH: respond with ILLEGAL_SASL_STATE, then close the
 * connection. E_CLOSED: close it without a response. */
MUST_USE int sasl_session_admit(struct sasl_session *s, const struct api *api, struct sasl_time now,
				struct err *err);

/* NONE; UNSUPPORTED_SASL_MECHANISM, which fails the authentication; or ILLEGAL_SASL_STATE if no
 * handshake is expected. */
enum kafka_error sasl_session_handshake(struct sasl_session *s, struct str mechanism,
					int16_t version);

/* Call before a token is checked against an image that may be outdated. A SCRAM session is
 * provisional from then on: its credentials may have been revoked, and a failed login may be
 * retried. */
void sasl_session_note_stale_image(struct sasl_session *s);
bool sasl_session_is_provisional(const struct sasl_session *s);

/* Evaluates the client's token, and appends the server's to `token`. *lifetime_ms: the client must
 * re-authenticate within this time; 0: it need not, or the exchange is not complete. `image` has
 * the SCRAM credentials; NULL: they are not loaded yet.
 * E_AUTH: authentication failed, and `err` has the message for the client. E_CLOSED: it failed,
 * but a retry may succeed: close the connection without a response, which clients treat as
 * retriable. */
MUST_USE int sasl_session_token(struct sasl_session *s, struct slice client,
				const struct image *image, struct sasl_time now, struct out *token,
				int64_t *lifetime_ms, struct err *err);
/* After a token was accepted: whether the client expects no response. That is so for the last bare
 * token of GSSAPI, whereas PLAIN and OAUTHBEARER end with an empty frame. */
bool sasl_session_ends_silently(const struct sasl_session *s);

/* How long the response to a failed authentication is delayed. */
int64_t sasl_session_failure_delay_ms(const struct sasl_session *s);
const struct sasl_listener *sasl_session_listener(const struct sasl_session *s);

#endif
