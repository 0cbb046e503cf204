#include "security/jwks.h"

#include "auth/credential.h"
#include "base/mem.h"
#include "base/say.h"
#include "security/refresh.h"

#define SAY_PLACE "broker/oauth"

struct jwks {
	struct refresh refresh;
	struct arena arena;
	struct jwks_config config;
	int64_t backoff_ms;
	struct jwk_set *keys; /* under the refresh's lock */
};

static int jwks_fetch(struct jwks *j, struct err *err)
{
	struct http_request request = {.url = j->config.url};
	struct jwk_set *keys = NULL, *old;
	struct arena scratch;
	struct out text;
	int rc;

	out_init(&text, JWK_SET_BYTES_MAX);
	arena_init(&scratch);
	rc = credential_stores(j->config.jaas, &request, &scratch, err);
	if (rc == 0)
		rc = http_fetch(&request, &text, err);
	arena_fini(&scratch);
	if (rc == 0)
		rc = jwk_set_parse(&keys, (struct str){(char *)text.data, text.len}, err);
	out_fini(&text);
	if (rc < 0)
		return err_add(err, rc, "sasl.oauthbearer.jwks.endpoint.url");
	pthread_mutex_lock(&j->refresh.lock);
	old = j->keys;
	j->keys = keys;
	pthread_mutex_unlock(&j->refresh.lock);
	jwk_set_unref(old);
	return 0;
}

static int64_t jwks_run(struct refresh *refresh)
{
	struct jwks *j = CONTAINER_OF(refresh, struct jwks, refresh);
	struct err err = {0};
	int64_t wait_ms;

	if (jwks_fetch(j, &err) == 0) {
		j->backoff_ms = j->config.retry_backoff_ms;
		return j->config.refresh_ms;
	}
	say_warn("%s; keeping the previous keys", err_message(&err));
	wait_ms = MIN(j->backoff_ms, j->config.refresh_ms);
	j->backoff_ms = MIN(2 * j->backoff_ms, j->config.retry_backoff_max_ms);
	return wait_ms;
}

int jwks_new(struct jwks **out, const struct jwks_config *config, struct err *err)
{
	struct jwks *j = xcalloc(1, sizeof(*j));
	int rc;

	refresh_init(&j->refresh, jwks_run);
	arena_init(&j->arena);
	j->config = *config;
	j->config.url = arena_strdup(&j->arena, config->url);
	j->backoff_ms = config->retry_backoff_ms;
	rc = jwks_fetch(j, err);
	if (rc == 0)
		rc = refresh_start(&j->refresh, config->refresh_ms, err);
	if (rc < 0) {
		jwks_free(j);
		return rc;
	}
	*out = j;
	return 0;
}

void jwks_free(struct jwks *j)
{
	if (!j)
		return;
	refresh_fini(&j->refresh);
	jwk_set_unref(j->keys);
	arena_fini(&j->arena);
	free(j);
}

struct jwk_set *jwks_keys(struct jwks *j)
{
	struct jwk_set *keys;

	pthread_mutex_lock(&j->refresh.lock);
	keys = jwk_set_ref(j->keys);
	pthread_mutex_unlock(&j->refresh.lock);
	return keys;
}

void jwks_miss(struct jwks *j)
{
	refresh_soon(&j->refresh);
}
