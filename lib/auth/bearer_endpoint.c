#include "auth/bearer.h"

#include "auth/jwt.h"
#include "auth/web.h"
#include "base/clock.h"

#include <ctype.h>
#include <string.h>

/* A token is not used any more so long before its end. */
#define REFRESH_MS 30000

struct endpoint {
	struct bearer b;
	struct arena *arena;
	struct bearer_endpoint config;
	struct jaas jaas;
	const char *token;  /* NULL: there is none */
	int64_t expires_ms; /* 0: nobody knows */
};

static void put_encoded(struct out *out, const char *text, bool urlencode)
{
	for (; *text; text++) {
		if (!urlencode || isalnum((unsigned char)*text) || strchr("-._*", *text))
			out_byte(out, (uint8_t)*text);
		else if (*text == ' ')
			out_byte(out, '+');
		else
			out_printf(out, "%%%02X", (unsigned char)*text);
	}
}

/* {"access_token":"..."}, or the token itself in a file. */
static int endpoint_take(struct endpoint *e, struct str answer, struct err *err)
{
	json_t *json = json_loadb(answer.len ? answer.data : "", answer.len, 0, NULL);
	const char *token = json_string_value(json_object_get(json, "access_token"));
	struct jwt jwt;

	if (!token)
		token = json_string_value(json_object_get(json, "id_token"));
	while (!json && answer.len && isspace((unsigned char)answer.data[answer.len - 1]))
		answer.len--;
	e->token = token  ? arena_strdup(e->arena, token)
		   : json ? NULL
			  : arena_strndup(e->arena, answer.len ? answer.data : "", answer.len);
	json_decref(json);
	/* Clients of Java's check the same. */
	if (!e->token || jwt_parse(&jwt, str_of(e->token), e->arena, NULL) < 0) {
		e->token = NULL;
		return err_set(err, E_AUTH, "%s: the answer has no token", e->config.url);
	}
	e->expires_ms = (int64_t)(json_number_value(json_object_get(jwt.claims, "exp")) * 1000);
	jwt_fini(&jwt);
	return 0;
}

static int endpoint_ask(struct endpoint *e, struct err *err)
{
	const struct bearer_endpoint *c = &e->config;
	struct web_request request = {.url = c->url, .jaas = &e->jaas};
	struct out user, form, answer;
	int rc;

	out_init(&user, 1 << 16);
	out_init(&form, 1 << 16);
	out_init(&answer, JWT_BYTES_MAX);
	if (c->client_id) {
		put_encoded(&user, c->client_id, c->urlencode);
		out_byte(&user, ':');
		put_encoded(&user, c->client_secret, c->urlencode);
		out_byte(&user, '\0');
		out_text(&form, "grant_type=client_credentials");
		if (c->scope) {
			out_text(&form, "&scope=");
			put_encoded(&form, c->scope, c->urlencode);
		}
		out_byte(&form, '\0');
		request.user = (const char *)user.data;
		request.form = (const char *)form.data;
	}
	rc = web_ask(&request, &answer, err);
	if (rc == 0)
		rc = endpoint_take(e, (struct str){(const char *)answer.data, answer.len}, err);
	if (user.data)
		explicit_bzero(user.data, user.len);
	out_fini(&user);
	out_fini(&form);
	out_fini(&answer);
	return rc < 0 ? err_add(err, rc, "no token") : 0;
}

static int endpoint_get(struct bearer *b, struct out *token, struct err *err)
{
	struct endpoint *e = CONTAINER_OF(b, struct endpoint, b);
	int rc = 0;

	if (!e->token || e->expires_ms - REFRESH_MS <= clock_wall_ms())
		rc = endpoint_ask(e, err);
	if (rc == 0)
		out_text(token, e->token);
	return rc;
}

int bearer_of_endpoint(struct bearer **out, const struct bearer_endpoint *endpoint,
		       const char *jaas_line, struct arena *arena, struct err *err)
{
	struct endpoint *e = arena_zalloc(arena, sizeof(*e));
	bool is_file = strncmp(endpoint->url, "file:", 5) == 0;
	struct jaas jaas;
	int rc = jaas_parse(jaas_line, arena, &jaas, err);

	if (rc < 0)
		return rc;
	e->config = *endpoint;
	if (!e->config.client_id)
		e->config.client_id = jaas_option(&jaas, STR_LIT("clientId"));
	if (!e->config.client_secret)
		e->config.client_secret = jaas_option(&jaas, STR_LIT("clientSecret"));
	if (!e->config.scope)
		e->config.scope = jaas_option(&jaas, STR_LIT("scope"));
	if (!is_file && (!e->config.client_id || !e->config.client_secret))
		return err_set(err, E_INVALID,
			       "sasl.oauthbearer.token.endpoint.url needs "
			       "sasl.oauthbearer.client.credentials.client.id and .client.secret");
	e->b = (struct bearer){.get = endpoint_get, .blocks = true};
	e->arena = arena;
	e->jaas = jaas;
	if (is_file)
		e->config.client_id = NULL;
	*out = &e->b;
	return 0;
}
