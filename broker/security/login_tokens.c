#include "security/login_tokens.h"

#include "auth/jwt.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"
#include "security/refresh.h"
#include "security/sasl_listener.h"

#include <string.h>

#define SAY_PLACE "broker/oauth"

/* The default of sasl.login.refresh.window.factor. */
#define REFRESH_AT(ms) ((ms) * 8 / 10)

struct login_token {
	struct bearer bearer;
	struct refresh refresh;
	const struct config *config;
	const char *listener; /* NULL: this entry is unused */
	int64_t backoff_ms;
	/* under the refresh's lock */
	char *text; /* NULL: there is none yet */
	int64_t expires_ms;
};

struct login_tokens {
	struct login_token of[2]; /* brokers, controllers */
};

static int token_fetch(struct login_token *t, char **text, int64_t *expires_ms, struct err *err)
{
	struct sasl_login login;
	struct jwt jwt = {0};
	struct arena arena;
	struct out out;
	int rc;

	arena_init(&arena);
	out_init(&out, JWT_BYTES_MAX);
	rc = sasl_listener_login(&login, t->config, t->listener, false, &arena, err);
	if (rc == 0)
		rc = login.bearer->get(login.bearer, &out, err);
	if (rc == 0)
		rc = jwt_parse(&jwt, (struct str){(char *)out.data, out.len}, &arena, err);
	if (rc == 0) {
		*expires_ms =
			(int64_t)(json_number_value(json_object_get(jwt.claims, "exp")) * 1000);
		*text = xstrndup((char *)out.data, out.len);
	}
	jwt_fini(&jwt);
	out_fini(&out);
	arena_fini(&arena);
	return rc;
}

static int64_t token_run(struct refresh *refresh)
{
	struct login_token *t = CONTAINER_OF(refresh, struct login_token, refresh);
	int64_t expires_ms = 0, wait_ms = t->backoff_ms;
	struct err err = {0};
	char *text = NULL, *old;

	if (token_fetch(t, &text, &expires_ms, &err) < 0) {
		say_warn("listener %s: this node cannot authenticate: %s", t->listener,
			 err_message(&err));
		t->backoff_ms = MIN(2 * wait_ms,
				    config_i64(t->config, CONFIG_SASL_LOGIN_RETRY_BACKOFF_MAX_MS));
		return wait_ms;
	}
	t->backoff_ms = config_i64(t->config, CONFIG_SASL_LOGIN_RETRY_BACKOFF_MS);
	pthread_mutex_lock(&refresh->lock);
	old = t->text;
	t->text = text;
	t->expires_ms = expires_ms;
	pthread_mutex_unlock(&refresh->lock);
	free(old);
	return REFRESH_AT(MAX(expires_ms - clock_wall_ms(), 0));
}

static int token_get(struct bearer *bearer, struct out *token, struct err *err)
{
	struct login_token *t = CONTAINER_OF(bearer, struct login_token, bearer);
	bool is_good;

	pthread_mutex_lock(&t->refresh.lock);
	is_good = t->text && t->expires_ms > clock_wall_ms();
	if (is_good)
		out_text(token, t->text);
	pthread_mutex_unlock(&t->refresh.lock);
	return is_good ? 0
		       : err_set(err, E_AGAIN, "no token has been obtained from the issuer yet");
}

static int token_start(struct login_token *t, const struct config *config, const char *listener,
		       struct err *err)
{
	enum security_protocol protocol;
	struct sasl_login login = {0};
	struct arena arena;
	int rc = 0;

	if (!listener || !config_listener_protocol(config, listener, &protocol) ||
	    !security_has_sasl(protocol))
		return 0;
	arena_init(&arena);
	/* A login error is reported later, when a connection needs the login. */
	if (sasl_listener_login(&login, config, listener, false, &arena, NULL) == 0 &&
	    login.bearer && login.bearer->blocks) {
		t->bearer.get = token_get;
		t->config = config;
		t->listener = listener;
		t->backoff_ms = config_i64(config, CONFIG_SASL_LOGIN_RETRY_BACKOFF_MS);
		refresh_init(&t->refresh, token_run);
		rc = refresh_start(&t->refresh, 0, err);
	}
	arena_fini(&arena);
	return rc;
}

int login_tokens_new(struct login_tokens **out, const struct config *config, struct err *err)
{
	size_t count;
	const char *const *controllers =
		config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
	struct login_tokens *t = xcalloc(1, sizeof(*t));
	int rc = token_start(&t->of[0], config, config_inter_broker_listener(config), err);

	if (rc == 0)
		rc = token_start(&t->of[1], config, count ? controllers[0] : NULL, err);
	if (rc < 0) {
		login_tokens_free(t);
		return rc;
	}
	*out = t;
	return 0;
}

void login_tokens_free(struct login_tokens *t)
{
	for (size_t i = 0; t && i < ARRAY_LEN(t->of); i++) {
		if (!t->of[i].listener)
			continue;
		refresh_fini(&t->of[i].refresh);
		free(t->of[i].text);
	}
	free(t);
}

struct bearer *login_tokens_for(struct login_tokens *t, const char *listener)
{
	for (size_t i = 0; t && i < ARRAY_LEN(t->of); i++)
		if (t->of[i].listener && strcasecmp(t->of[i].listener, listener) == 0)
			return &t->of[i].bearer;
	return NULL;
}
