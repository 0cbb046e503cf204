/* Broken here: a listener accepts more logins than its configs say, a revoked password appears to
 * be gone while it still works, or a node cannot log in at the others. */
#include "security/sasl_listener.h"

#include "base/clock.h"
#include "security/login_tokens.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define PREFIX "listener.name.inner."
#define MODULES "org.apache.kafka.common.security."
#define PLAIN MODULES "plain.PlainLoginModule required "
#define OAUTH MODULES "oauthbearer.OAuthBearerLoginModule required "
#define WITH_OAUTH "sasl.enabled.mechanisms=OAUTHBEARER"
#define BY_OAUTH "sasl.mechanism.inter.broker.protocol=OAUTHBEARER"
#define LOAD(...) config_of((const char *const[]){__VA_ARGS__, NULL})

static struct arena arena;
static struct err err;
static struct config *config;
static char path[32]; /* of an issuer's keys or token */

static int setup(void **state UNUSED)
{
	int fd;

	snprintf(path, sizeof(path), "/tmp/kavka-issuer-XXXXXX");
	fd = mkstemp(path);
	assert_true(fd >= 0);
	close(fd);
	arena_init(&arena);
	return 0;
}

static int teardown(void **state UNUSED)
{
	unlink(path);
	config_unref(config);
	config = NULL;
	arena_fini(&arena);
	return 0;
}

/* Fills the file, and gives the line that sets the config to its URL. */
static const char *url_line(const char *name, const char *content)
{
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	assert_true(fputs(content, f) >= 0);
	assert_int_equal(fclose(f), 0);
	return arena_printf(&arena, "%s=file://%s", name, path);
}

/* Replaces `config`. `more` ends with NULL. */
static struct config *config_of(const char *const *more)
{
	const char *overrides[16] = {
		"log.dir=/x",
		"listeners=INNER://localhost:0,CONTROLLER://localhost:0",
		"inter.broker.listener.name=INNER",
		"listener.security.protocol.map=INNER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
	};
	struct config_load_options options = {.overrides = overrides, .override_count = 5};

	while (*more)
		overrides[options.override_count++] = *more++;
	config_unref(config);
	err = (struct err){0};
	if (config_load(&config, &options, &err) < 0)
		fail_msg("%s", err.text);
	return config;
}

static struct sasl_listener *listener_of(const struct config *c)
{
	struct sasl_listener *l;

	return sasl_listener_new(&l, c, "INNER", &err) < 0 ? NULL : l;
}

static void assert_error(const char *text)
{
	if (!strstr(err.text, text))
		fail_msg("\"%s\" lacks \"%s\"", err.text, text);
}

static void signed_tokens_need_keys_an_audience_and_an_issuer(void **state UNUSED)
{
	const char *keys = url_line("sasl.oauthbearer.jwks.endpoint.url", "{\"keys\":[]}");
	const char *own_audience = PREFIX "oauthbearer.sasl.oauthbearer.expected.audience=a, b";
	struct sasl_listener *l;

	assert_null(listener_of(LOAD(WITH_OAUTH, PREFIX
				     "oauthbearer.sasl.server.callback.handler.class=" MODULES
				     "oauthbearer.OAuthBearerValidatorCallbackHandler")));
	assert_error("set sasl.oauthbearer.jwks.endpoint.url");
	assert_null(listener_of(
		LOAD(WITH_OAUTH, keys, "sasl.oauthbearer.allow.unverified.audience=false")));
	assert_error("set sasl.oauthbearer.expected.audience");
	assert_null(listener_of(
		LOAD(WITH_OAUTH, keys, "sasl.oauthbearer.allow.unverified.audience=true")));
	assert_error("set sasl.oauthbearer.expected.issuer");
	l = listener_of(LOAD(WITH_OAUTH, keys, "sasl.oauthbearer.allow.unverified.issuer=true",
			     "sasl.oauthbearer.expected.audience=all", own_audience));
	assert_non_null(l);
	assert_non_null(l->mechanisms->oauth.jwks);
	assert_null(l->mechanisms->oauth.issuer);
	assert_int_equal(l->mechanisms->oauth.audience_count, 2);
	assert_string_equal(l->mechanisms->oauth.audiences[1], "b");
	sasl_listener_free(l);
}

static struct sasl_listener *listener_with_passwords(void)
{
	struct sasl_listener *l =
		listener_of(LOAD("sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256", PREFIX
				 "plain.sasl.jaas.config=" PLAIN "username=a user_a=x user_b=y;"));

	assert_non_null(l);
	return l;
}

static struct config *config_with(const char *name, const char *value)
{
	struct config_entry entry = {str_of(name), str_of(value)};

	return config_with_dynamic(config, &entry, 1, NULL, 0);
}

static void dynamic_configs_cannot_pretend_to_revoke_a_login(void **state UNUSED)
{
	static const struct {
		const char *name, *value, *refusal;
	} changes[] = {
		{PREFIX "plain.sasl.jaas.config", PLAIN "user_a=x user_b=y user_c=z;", NULL},
		{PREFIX "plain.sasl.jaas.config", PLAIN "user_a=x;",
		 "removed or replaced password"},
		{PREFIX "plain.sasl.jaas.config", PLAIN "user_a=x user_b=z;", "or replaced"},
		{PREFIX "plain.sasl.jaas.config", PLAIN "user_a=x user_b=y", "a removed"},
		{PREFIX "sasl.enabled.mechanisms", "SCRAM-SHA-256,PLAIN,SCRAM-SHA-512", NULL},
		{PREFIX "sasl.enabled.mechanisms", "PLAIN", "a removed mechanism"},
		{PREFIX "sasl.enabled.mechanisms", "SCRAM-SHA-256", "must be included"},
		{PREFIX "sasl.kerberos.principal.to.local.rules", "RULE:[1:$1]", NULL},
		{"listener.name.other.sasl.enabled.mechanisms", "PLAIN", NULL},
	};
	struct sasl_listener *l = listener_with_passwords();

	for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
		struct config *next = config_with(changes[i].name, changes[i].value);

		err = (struct err){0};
		assert_int_equal(sasl_listener_check_change(l, "INNER", config, next, &err),
				 changes[i].refusal ? E_INVALID : 0);
		if (changes[i].refusal)
			assert_error(changes[i].refusal);
		/* A value that is stored already does not block other changes. */
		assert_int_equal(sasl_listener_check_change(l, "INNER", next, next, &err), 0);
		config_unref(next);
	}
	sasl_listener_free(l);
}

static void stored_configs_remove_mechanisms_and_add_none(void **state UNUSED)
{
	struct sasl_listener *l = listener_with_passwords();
	struct config *stored =
		config_with(PREFIX "sasl.enabled.mechanisms", "SCRAM-SHA-256,OAUTHBEARER");

	sasl_listener_restrict(l, stored, "INNER");
	assert_int_equal(l->mechanism_count, 1);
	assert_non_null(sasl_listener_mechanism(l, STR_LIT("SCRAM-SHA-256")));
	config_unref(stored);
	sasl_listener_free(l);
}

static void controllers_have_their_own_login(void **state UNUSED)
{
	struct sasl_login login;

	LOAD("sasl.mechanism.controller.protocol=SCRAM-SHA-512",
	     "listener.name.controller.scram-sha-512.sasl.jaas.config=" MODULES
	     "scram.ScramLoginModule required username=node password=secret;");
	assert_int_equal(sasl_listener_login(&login, config, "CONTROLLER", false, &arena, &err), 0);
	assert_string_equal(login.mechanism, "SCRAM-SHA-512");
	assert_string_equal(login.user, "node");
	assert_int_equal(sasl_listener_login(&login, config, "INNER", false, &arena, &err),
			 E_INVALID);
	assert_error("is PLAIN: this node has no credentials for it");
}

static void a_clients_password_is_not_sent_to_other_brokers(void **state UNUSED)
{
	const char *jaas =
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" PLAIN "user_alice=secret;";
	const char *overrides[] = {"log.dir=/x", "listeners=SASL_PLAINTEXT://localhost:0",
				   "sasl.enabled.mechanisms=PLAIN", jaas};
	struct config_load_options options = {.overrides = overrides,
					      .override_count = ARRAY_LEN(overrides)};
	const char *listener = "SASL_PLAINTEXT";
	struct sasl_login login;

	assert_int_equal(config_load(&config, &options, &err), 0);
	assert_int_equal(sasl_listener_login(&login, config, listener, true, &arena, &err), 0);
	assert_string_equal(login.user, "alice");
	assert_int_equal(sasl_listener_login(&login, config, listener, false, &arena, &err),
			 E_INVALID);
}

static void a_node_keeps_the_token_of_its_issuer(void **state UNUSED)
{
	json_t *claims =
		json_loads(arena_printf(&arena, "{\"sub\":\"node\",\"iat\":1,\"exp\":%lld}",
					(long long)clock_wall_ms() / 1000 + 36000),
			   0, NULL);
	const char *text = jwt_unsigned(claims, &arena);
	struct login_tokens *tokens;
	struct bearer *bearer;
	struct out token;
	int rc;

	json_decref(claims);
	LOAD(BY_OAUTH, PREFIX "oauthbearer.sasl.jaas.config=" OAUTH ";",
	     url_line("sasl.oauthbearer.token.endpoint.url", text));
	assert_int_equal(login_tokens_new(&tokens, config, &err), 0);
	assert_null(login_tokens_for(tokens, "CONTROLLER"));
	bearer = login_tokens_for(tokens, "inner");
	assert_non_null(bearer);
	assert_false(bearer->blocks);
	out_init(&token, JWT_BYTES_MAX);
	while ((rc = bearer->get(bearer, &token, NULL)) == E_AGAIN)
		usleep(1000);
	assert_int_equal(rc, 0);
	assert_true(str_is((struct str){(char *)token.data, token.len}, text));
	out_fini(&token);
	login_tokens_free(tokens);
}

static void a_node_starts_without_a_token(void **state UNUSED)
{
	struct login_tokens *tokens;
	struct bearer *bearer;

	LOAD(BY_OAUTH, PREFIX "oauthbearer.sasl.jaas.config=" OAUTH ";",
	     url_line("sasl.oauthbearer.token.endpoint.url", "no token"));
	assert_int_equal(login_tokens_new(&tokens, config, &err), 0);
	bearer = login_tokens_for(tokens, "INNER");
	assert_int_equal(bearer->get(bearer, NULL, &err), E_AGAIN);
	login_tokens_free(tokens);
	/* Unsigned tokens need no issuer. */
	LOAD(BY_OAUTH,
	     PREFIX "oauthbearer.sasl.jaas.config=" OAUTH "unsecuredLoginStringClaim_sub=node;");
	assert_int_equal(login_tokens_new(&tokens, config, &err), 0);
	assert_null(login_tokens_for(tokens, "INNER"));
	login_tokens_free(tokens);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(signed_tokens_need_keys_an_audience_and_an_issuer),
		TEST(dynamic_configs_cannot_pretend_to_revoke_a_login),
		TEST(stored_configs_remove_mechanisms_and_add_none),
		TEST(controllers_have_their_own_login),
		TEST(a_clients_password_is_not_sent_to_other_brokers),
		TEST(a_node_keeps_the_token_of_its_issuer),
		TEST(a_node_starts_without_a_token),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
