#include "security/sasl_session.h"

#include "auth/sasl_server.h"
#include "base/mem.h"
#include "base/say.h"
#include "security/oauth.h"
#include "security/token_credentials.h"

#include <stdlib.h>

#define SAY_PLACE "broker/sasl"

/* The values of image_scram.mechanism. */
enum { SCRAM_SHA_256 = 1, SCRAM_SHA_512 = 2 };

/* The minimum interval between the starts of two re-authentications. */
#define RELOGIN_MS_MIN 1000

enum sasl_state {
	SASL_HANDSHAKE, /* expecting SaslHandshake */
	SASL_TOKENS,    /* exchanging the mechanism's tokens */
	SASL_DONE,      /* authenticated as `principal` */
	SASL_FAILED,    /* the connection is about to be closed */
};

struct sasl_session {
	const struct sasl_listener *listener;
	enum sasl_state state;
	unsigned request_count;                 /* of this login */
	bool is_bare;                           /* tokens are not wrapped in requests */
	const struct sasl_mechanism *mechanism; /* of this login, or of the last */
	const struct sasl_mechanism *wrong;     /* a different one requested on re-authentication */
	struct sasl_server *server;
	struct sasl_secrets secrets;
	const struct image *image; /* set while a token is evaluated */
	int64_t wall_ms;           /* likewise */
	char *principal, *claimed_principal;
	bool is_by_token, is_provisional;
	struct token_credential token; /* of the delegation token being authenticated */
	struct slice stored_key;       /* of the SCRAM user; only if sessions are revoked */
	int64_t login_began_ms;        /* start of the last re-authentication; 0: none */
	int64_t expires_ms;            /* monotonic; 0: never */
};

/* ---- Users ----------------------------------------------------------------------------------- */

static void session_claim(struct sasl_session *s, struct str existing_user)
{
	free(s->claimed_principal);
	s->claimed_principal = xasprintf("User:%.*s", STR(existing_user));
}

static const char *session_password(void *ctx, struct str user)
{
	struct sasl_session *s = ctx;
	char *name = xasprintf("user_%.*s", STR(user));
	const char *password = jaas_option(&s->mechanism->jaas, str_of(name));

	free(name);
	if (password)
		session_claim(s, user);
	return password;
}

/* A delegation token's HMAC is its password, and its owner is the principal. */
static bool session_token_credential(struct sasl_session *s, const char *mechanism, struct str id,
				     struct scram_credential *out)
{
	const struct image_token *t = s->listener->tokens ? image_token(s->image, id) : NULL;
	const char *colon = t ? memchr(t->owner.data, ':', t->owner.len) : NULL;

	if (!colon)
		return false;
	token_credentials_get(s->listener->tokens, mechanism, id, &s->token);
	*out = (struct scram_credential){
		.iterations = TOKEN_ITERATIONS,
		.salt = {NULL, s->token.salt, sizeof(s->token.salt)},
		.stored_key = {NULL, s->token.stored_key, s->token.key_bytes},
		.server_key = {NULL, s->token.server_key, s->token.key_bytes},
		.owner = {colon + 1, (size_t)(t->owner.data + t->owner.len - colon) - 1},
		.expires_ms = t->expiration_timestamp,
	};
	return true;
}

static const struct image_scram *scram_find(const struct image *image, const char *mechanism,
					    struct str user)
{
	bool is_256 = strcmp(mechanism, "SCRAM-SHA-256") == 0;

	return image_scram(image, is_256 ? SCRAM_SHA_256 : SCRAM_SHA_512, user);
}

static bool session_scram(void *ctx, const char *mechanism, struct str user, bool is_token,
			  struct scram_credential *out)
{
	struct sasl_session *s = ctx;
	const struct image_scram *known;

	slice_unref(&s->stored_key);
	if (is_token)
		return session_token_credential(s, mechanism, user, out);
	known = scram_find(s->image, mechanism, user);
	if (!known)
		return false;
	session_claim(s, user);
	if (s->listener->revokes_scram_sessions)
		s->stored_key = slice_copy(known->stored_key.data, known->stored_key.len);
	*out = (struct scram_credential){
		.iterations = known->iterations,
		.salt = known->salt,
		.stored_key = known->stored_key,
		.server_key = known->server_key,
	};
	return true;
}

static int session_bearer(void *ctx, struct str token, struct arena *arena,
			  struct sasl_identity *out, const char **missing_scope, struct err *err)
{
	const struct sasl_session *s = ctx;
	const struct sasl_mechanism *m = s->mechanism;
	int rc = m->oauth.jwks ? oauth_check_signed(&m->oauth, token, s->wall_ms, arena, out, err)
			       : oauth_check_unsecured(&m->jaas, token, s->wall_ms, arena, out,
						       missing_scope, err);

	if (rc < 0)
		say_info("%s: %s", s->mechanism->name, err_message(err));
	return rc;
}

static int session_kerberos(void *ctx, struct str principal, struct arena *arena, const char **user,
			    struct err *err)
{
	const struct sasl_session *s = ctx;
	int rc = kerberos_rules_user(s->mechanism->kerberos_rules, principal, arena, user, err);

	if (rc < 0 && s->mechanism->conceals_kerberos_rules)
		return err_set(err, rc, "No rules apply to %.*s", STR(principal));
	return rc;
}

/* ---- Lifecycle ------------------------------------------------------------------------------- */

struct sasl_session *sasl_session_new(const struct sasl_listener *listener)
{
	struct sasl_session *s = xcalloc(1, sizeof(*s));

	s->listener = listener;
	s->secrets = (struct sasl_secrets){
		.password = session_password,
		.scram = session_scram,
		.bearer = session_bearer,
		.kerberos_user = session_kerberos,
		.ctx = s,
	};
	return s;
}

void sasl_session_free(struct sasl_session *s)
{
	if (!s)
		return;
	sasl_server_free(s->server);
	free(s->principal);
	free(s->claimed_principal);
	slice_unref(&s->stored_key);
	free(s);
}

const char *sasl_session_principal(const struct sasl_session *s)
{
	return s->principal;
}

const char *sasl_session_claimed_principal(const struct sasl_session *s)
{
	return s->claimed_principal;
}

bool sasl_session_is_by_token(const struct sasl_session *s)
{
	return s->is_by_token;
}

static bool session_is_scram(const struct sasl_session *s)
{
	return strncmp(s->mechanism->name, "SCRAM-", strlen("SCRAM-")) == 0;
}

void sasl_session_note_stale_image(struct sasl_session *s)
{
	s->is_provisional = session_is_scram(s);
}

bool sasl_session_is_provisional(const struct sasl_session *s)
{
	return s->is_provisional;
}

bool sasl_session_is_revoked(const struct sasl_session *s, const struct image *image)
{
	/* A provisional login was checked against other credentials, and has its own limits. */
	if (s->state != SASL_DONE || s->stored_key.len == 0 || s->is_provisional)
		return false;

	const struct image_scram *now =
		scram_find(image, s->mechanism->name, str_of(s->principal + strlen("User:")));

	return !now || now->stored_key.len != s->stored_key.len ||
	       memcmp(now->stored_key.data, s->stored_key.data, s->stored_key.len) != 0;
}

bool sasl_session_wants_token(const struct sasl_session *s)
{
	return s->state == SASL_TOKENS;
}

bool sasl_session_wants_bare_token(const struct sasl_session *s)
{
	return s->state == SASL_TOKENS && s->is_bare;
}

bool sasl_session_ends_silently(const struct sasl_session *s)
{
	return s->state == SASL_DONE && s->is_bare && strcmp(s->mechanism->name, "GSSAPI") == 0;
}

int64_t sasl_session_failure_delay_ms(const struct sasl_session *s)
{
	return s->listener->failed_authentication_delay_ms;
}

const struct sasl_listener *sasl_session_listener(const struct sasl_session *s)
{
	return s->listener;
}

/* ---- Requests -------------------------------------------------------------------------------- */

static const char *session_what(const struct sasl_session *s)
{
	return s->principal ? "re-authentication" : "authentication";
}

/* Re-authentication requires a session that expires, and is rate-limited. */
static bool session_may_begin_again(const struct sasl_session *s, int64_t now_ms)
{
	return s->expires_ms &&
	       (!s->login_began_ms || now_ms - s->login_began_ms >= RELOGIN_MS_MIN);
}

int sasl_session_admit(struct sasl_session *s, const struct api *api, struct sasl_time now,
		       struct err *err)
{
	if (s->state == SASL_DONE) {
		if (api->key == API_SASL_HANDSHAKE && session_may_begin_again(s, now.mono_ms)) {
			s->state = SASL_HANDSHAKE;
			s->request_count = 0;
			s->login_began_ms = now.mono_ms;
			return 0;
		}
		if (s->expires_ms && now.mono_ms >= s->expires_ms)
			return err_set(err, E_CLOSED, "its session has expired");
		return 0;
	}
	if (++s->request_count > SASL_REQUESTS_MAX)
		return err_set(err, E_CLOSED, "%d requests without authentication",
			       SASL_REQUESTS_MAX);
	/* SCRAM reads the credentials at its first message, and they may be revoked meanwhile. The
	 * connection's timer limits only the first login. */
	if (s->principal && now.mono_ms - s->login_began_ms >= SASL_LOGIN_MS_MAX)
		return err_set(err, E_CLOSED, "no re-authentication within %d s",
			       SASL_LOGIN_MS_MAX / 1000);
	if (s->state == SASL_HANDSHAKE &&
	    (api->key == API_SASL_HANDSHAKE || api->key == API_API_VERSIONS))
		return 0;
	if (s->state == SASL_TOKENS && api->key == API_SASL_AUTHENTICATE)
		return 0;
	if (s->state == SASL_TOKENS) {
		s->state = SASL_FAILED;
		return err_set(err, E_AUTH,
			       "Unexpected Kafka request of type %s during SASL authentication.",
			       api->name);
	}
	return err_set(err, E_CLOSED,
		       "unexpected %s before authentication (check the client's security.protocol)",
		       api->name);
}

enum kafka_error sasl_session_handshake(struct sasl_session *s, struct str mechanism,
					int16_t version)
{
	const struct sasl_mechanism *m = sasl_listener_mechanism(s->listener, mechanism);

	if (s->state != SASL_HANDSHAKE)
		return KERR_ILLEGAL_SASL_STATE;
	if (!m) {
		s->state = SASL_FAILED;
		return KERR_UNSUPPORTED_SASL_MECHANISM;
	}
	s->state = SASL_TOKENS;
	s->is_bare = version == 0;
	if (s->principal && m != s->mechanism)
		s->wrong = m;
	s->mechanism = s->principal ? s->mechanism : m;
	return KERR_NONE;
}

/* Completes the authentication after the mechanism has succeeded. */
static int session_log_in(struct sasl_session *s, struct sasl_time now, int64_t *lifetime_ms,
			  struct err *err)
{
	const struct sasl_identity *identity = sasl_server_identity(s->server);
	int64_t reauth_ms = s->mechanism->connections_max_reauth_ms;
	char *principal;

	/* An expired token stays in the metadata until the controller's next sweep. */
	if (identity->is_token && identity->expires_ms <= now.wall_ms)
		return err_set(err, E_INVALID, "the delegation token has expired");
	principal = xasprintf("User:%s", identity->user);
	if (s->principal && strcmp(s->principal, principal) != 0) {
		(void)err_set(err, E_AUTH,
			      "Cannot change principals during re-authentication from User.%s: "
			      "User.%s",
			      s->principal + strlen("User:"), identity->user);
		free(principal);
		return E_AUTH;
	}
	/* Keep the first string: the connection and its requests point to it. */
	if (s->principal)
		free(principal);
	else
		s->principal = principal;
	s->is_by_token = identity->is_token;
	*lifetime_ms = MAX(reauth_ms, 0);
	if (identity->expires_ms) {
		int64_t left_ms = MAX(identity->expires_ms - now.wall_ms, 0);

		*lifetime_ms = reauth_ms > 0 ? MIN(left_ms, reauth_ms) : left_ms;
	}
	*lifetime_ms = MIN(*lifetime_ms, INT64_MAX - now.mono_ms);
	s->expires_ms = identity->expires_ms || reauth_ms > 0 ? now.mono_ms + *lifetime_ms : 0;
	s->state = SASL_DONE;
	return 0;
}

int sasl_session_token(struct sasl_session *s, struct slice client, const struct image *image,
		       struct sasl_time now, struct out *token, int64_t *lifetime_ms,
		       struct err *err)
{
	int rc = 0;

	assert(s->state == SASL_TOKENS);
	*lifetime_ms = 0;
	if (s->wrong)
		rc = err_set(err, E_AUTH,
			     "SASL mechanism '%s' requested by client is not supported for "
			     "re-authentication of mechanism '%s'",
			     s->wrong->name, s->mechanism->name);
	else if (!image && session_is_scram(s))
		rc = err_set(err, E_AGAIN, "this node has not loaded the current credentials yet");
	s->secrets.kerberos_keys = s->mechanism->kerberos_keys;
	if (rc == 0 && !s->server)
		rc = sasl_server_new(&s->server, s->mechanism->name, &s->secrets, err);
	s->image = image;
	s->wall_ms = now.wall_ms;
	if (rc == 0)
		rc = sasl_server_step(s->server, client, token, err);
	s->image = NULL;
	if (rc == 0 && !sasl_server_is_done(s->server))
		return 0;
	if (rc == 0)
		rc = session_log_in(s, now, lifetime_ms, err);
	sasl_server_free(s->server);
	s->server = NULL;
	if (rc == 0)
		return 0;
	s->state = SASL_FAILED;
	if (rc == E_AUTH && !s->is_provisional)
		return rc;
	say_info("%s: %s", s->mechanism->name, err_message(err));
	if (rc == E_AGAIN || s->is_provisional)
		return err_set(err, E_CLOSED, "the client may try again");
	return err_set(err, E_AUTH,
		       "Authentication failed during %s due to invalid credentials with SASL "
		       "mechanism %s",
		       session_what(s), s->mechanism->name);
}
