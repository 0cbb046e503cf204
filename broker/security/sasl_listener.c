#include "security/sasl_listener.h"

#include "auth/bearer.h"
#include "auth/sasl_server.h"
#include "base/mem.h"
#include "base/say.h"
#include "security/token_credentials.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define SAY_PLACE "broker/sasl"

#define KAFKA_MODULES "org.apache.kafka.common.security."
#define PLAIN_MODULE KAFKA_MODULES "plain.PlainLoginModule"

/* The value of listener.name.LISTENER.MECHANISM.NAME. The key is built in `arena`. */
static const char *mechanism_text(const struct config *config, const char *listener,
				  const char *mechanism, const char *name, struct arena *arena)
{
	char *key = arena_printf(arena, "%s.%s", mechanism, name);

	for (size_t i = 0; mechanism[i]; i++)
		key[i] = (char)tolower((unsigned char)key[i]);
	return config_listener_text(config, listener, key);
}

/* The listener's sasl.jaas.config for the mechanism, or else an entry of the JAAS section
 * LISTENER.KafkaServer, or else of KafkaServer. *line is NULL if there is none. */
static int mechanism_jaas(const struct config *config, const char *listener, const char *mechanism,
			  struct arena *arena, const char **line, struct err *err)
{
	char *section = arena_printf(arena, "%s.KafkaServer", listener);
	int rc = 0;

	for (size_t i = 0; listener[i]; i++)
		section[i] = (char)tolower((unsigned char)section[i]);
	*line = mechanism_text(config, listener, mechanism, "sasl.jaas.config", arena);
	if (!*line)
		rc = jaas_of_kafka_opts(section, mechanism, arena, line, err);
	if (rc == 0 && !*line)
		rc = jaas_of_kafka_opts("KafkaServer", mechanism, arena, line, err);
	return rc;
}

static int64_t listener_number(const struct config *config, const char *listener, const char *name)
{
	const char *text = config_listener_text(config, listener, name);

	return text ? strtoll(text, NULL, 10) : 0;
}

/* Splits a comma-separated list, in `arena`. */
static const char **words_split(const char *text, struct arena *arena, size_t *count)
{
	char *save = NULL, *copy = arena_strdup(arena, text ? text : "");
	const char **words = arena_array(arena, strlen(copy) + 1, sizeof(*words));

	*count = 0;
	for (char *word = strtok_r(copy, ", ", &save); word; word = strtok_r(NULL, ", ", &save))
		words[(*count)++] = word;
	return words;
}

static bool words_have(const char *text, const char *word, struct arena *arena)
{
	size_t count;
	const char **words = words_split(text, arena, &count);

	for (size_t i = 0; i < count; i++)
		if (strcmp(words[i], word) == 0)
			return true;
	return false;
}

/* ---- OAUTHBEARER ----------------------------------------------------------------------------- */

struct oauth_source {
	const struct config *config;
	const char *listener;
	struct arena *arena;
};

/* The config for OAUTHBEARER on this listener, or else for the listener, or else the broker's. */
static const char *oauth_text(const struct oauth_source *from, const char *name)
{
	const char *text =
		mechanism_text(from->config, from->listener, "oauthbearer", name, from->arena);

	return text ? text : config_listener_text(from->config, from->listener, name);
}

static bool oauth_allows(const struct oauth_source *from, const char *name)
{
	const char *text = oauth_text(from, name);

	return text && strcmp(text, "true") == 0;
}

static int64_t oauth_number(const struct oauth_source *from, const char *name)
{
	const char *text = oauth_text(from, name);

	return text ? strtoll(text, NULL, 10) : 0;
}

/* Reads the claim rules. The expected audience and issuer are required unless explicitly waived. */
static int oauth_read_names(const struct oauth_source *from, struct oauth_rules *rules,
			    struct err *err)
{
	rules->audiences = words_split(oauth_text(from, "sasl.oauthbearer.expected.audience"),
				       from->arena, &rules->audience_count);
	rules->issuer = oauth_text(from, "sasl.oauthbearer.expected.issuer");
	if (!rules->audience_count &&
	    !oauth_allows(from, "sasl.oauthbearer.allow.unverified.audience"))
		return err_set(
			err, E_INVALID,
			"OAUTHBEARER: set sasl.oauthbearer.expected.audience, or "
			"sasl.oauthbearer.allow.unverified.audience=true to accept any audience");
	if (!rules->issuer && !oauth_allows(from, "sasl.oauthbearer.allow.unverified.issuer"))
		return err_set(
			err, E_INVALID,
			"OAUTHBEARER: set sasl.oauthbearer.expected.issuer, or "
			"sasl.oauthbearer.allow.unverified.issuer=true to accept any issuer");
	rules->issuer = rules->issuer ? arena_strdup(from->arena, rules->issuer) : NULL;
	rules->sub_claim =
		arena_strdup(from->arena, oauth_text(from, "sasl.oauthbearer.sub.claim.name"));
	rules->scope_claim =
		arena_strdup(from->arena, oauth_text(from, "sasl.oauthbearer.scope.claim.name"));
	rules->clock_skew_s = (double)oauth_number(from, "sasl.oauthbearer.clock.skew.seconds");
	return 0;
}

/* Reads the token validation rules. */
static int oauth_read(const struct oauth_source *from, struct oauth_rules *rules,
		      const struct jaas *jaas, struct err *err)
{
	const char *handler = oauth_text(from, "sasl.server.callback.handler.class");
	bool needs_keys = handler && strstr(handler, ".OAuthBearerValidatorCallbackHandler");
	struct jwks_config keys = {
		.url = oauth_text(from, "sasl.oauthbearer.jwks.endpoint.url"),
		.jaas = arena_memdup(from->arena, jaas, sizeof(*jaas)), /* mechanisms may move */
		.refresh_ms = oauth_number(from, "sasl.oauthbearer.jwks.endpoint.refresh.ms"),
		.retry_backoff_ms =
			oauth_number(from, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms"),
		.retry_backoff_max_ms =
			oauth_number(from, "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
	};
	int rc;

	if (!needs_keys && !keys.url) {
		say_warn("listener %s accepts unsigned OAUTHBEARER tokens: for development only",
			 from->listener);
		return 0;
	}
	if (!keys.url)
		return err_set(
			err, E_INVALID,
			"OAUTHBEARER: set sasl.oauthbearer.jwks.endpoint.url to the issuer's JWKS");
	rc = oauth_read_names(from, rules, err);
	return rc < 0 ? rc : jwks_new(&rules->jwks, &keys, err);
}

/* Sets up this node's own login with tokens from the token endpoint, if one is configured. */
static int oauth_login(const struct oauth_source *from, const char *jaas, struct sasl_login *login,
		       struct err *err)
{
	const char *handler = oauth_text(from, "sasl.login.callback.handler.class");
	const char *name = handler && strrchr(handler, '.') ? strrchr(handler, '.') + 1 : handler;
	struct bearer_endpoint endpoint = {
		.url = oauth_text(from, "sasl.oauthbearer.token.endpoint.url"),
		.client_id = oauth_text(from, "sasl.oauthbearer.client.credentials.client.id"),
		.client_secret =
			oauth_text(from, "sasl.oauthbearer.client.credentials.client.secret"),
		.scope = oauth_text(from, "sasl.oauthbearer.scope"),
		.urlencode = oauth_allows(from, "sasl.oauthbearer.header.urlencode"),
	};

	if (name && strcmp(name, "OAuthBearerLoginCallbackHandler") != 0 &&
	    strcmp(name, "OAuthBearerUnsecuredLoginCallbackHandler") != 0)
		return err_set(err, E_UNSUPPORTED,
			       "OAUTHBEARER: sasl.login.callback.handler.class: unknown class %s",
			       handler);
	return endpoint.url ? bearer_of_endpoint(&login->bearer, &endpoint, jaas, from->arena, err)
			    : 0;
}

/* ---- GSSAPI ---------------------------------------------------------------------------------- */

static int kerberos_read(struct sasl_mechanism *m, const struct config *config,
			 const char *listener, struct arena *arena, struct err *err)
{
	const char *rules =
		config_listener_text(config, listener, "sasl.kerberos.principal.to.local.rules");
	struct kerberos_login *login;
	const char *remedy;
	int rc = kerberos_login_read(&login, &m->jaas, arena, err);

	m->kerberos_rules_text = arena_strdup(arena, rules ? rules : "");
	m->conceals_kerberos_rules =
		config_source_of(config, CONFIG_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES) ==
		CONFIG_SOURCE_DYNAMIC_BROKER;
	if (rc == 0)
		rc = kerberos_acquire_keys(login, &m->kerberos_keys, &remedy, err);
	if (rc == 0)
		rc = kerberos_rules_new(&m->kerberos_rules, rules, kerberos_default_realm(arena),
					err);
	return rc;
}

/* Configures this node's own Kerberos login. */
static int kerberos_configure(struct kerberos_login *l, const struct config *config,
			      const char *listener, struct arena *arena, struct err *err)
{
	const char *service = config_listener_text(config, listener, "sasl.kerberos.service.name");

	l->kinit_cmd = arena_strdup(arena, config_str(config, CONFIG_SASL_KERBEROS_KINIT_CMD));
	l->ticket_renew_window_factor =
		config_double(config, CONFIG_SASL_KERBEROS_TICKET_RENEW_WINDOW_FACTOR);
	l->ticket_renew_jitter = config_double(config, CONFIG_SASL_KERBEROS_TICKET_RENEW_JITTER);
	l->min_time_before_relogin_ms =
		config_i64(config, CONFIG_SASL_KERBEROS_MIN_TIME_BEFORE_RELOGIN);
	return kerberos_login_service(l, service ? arena_strdup(arena, service) : NULL, err);
}

/* ---- Listeners ------------------------------------------------------------------------------- */

/* Another login module may install a SASL server of its own. A JAAS section need not have a line
 * for each mechanism, so the module of another mechanism is fine. */
static int mechanism_check_module(const struct sasl_mechanism *m, struct err *err)
{
	if (strncmp(m->jaas.module, KAFKA_MODULES, strlen(KAFKA_MODULES)) == 0 ||
	    strcmp(m->jaas.module, KERBEROS_MODULE) == 0)
		return 0;
	return err_set(err, E_UNSUPPORTED,
		       "%s: login module %s is not supported: kavka cannot run Java plugins",
		       m->name, m->jaas.module);
}

/* A JAAS section that has only the modules of other mechanisms gives PLAIN no users. */
static int plain_check_module(struct sasl_listener *l, struct sasl_mechanism *m,
			      const struct config *config, const char *listener, struct err *err)
{
	if (strcmp(m->jaas.module, PLAIN_MODULE) == 0)
		return 0;
	if (l->mechanism_count == 1 ||
	    mechanism_text(config, listener, m->name, "sasl.jaas.config", &l->arena))
		return err_set(err, E_INVALID, "plain.sasl.jaas.config: expected " PLAIN_MODULE);
	say_info("listener %s accepts no PLAIN login: its JAAS section has no PlainLoginModule",
		 listener);
	m->jaas.option_count = 0;
	return 0;
}

static int mechanism_read(struct sasl_listener *l, struct sasl_mechanism *m,
			  const struct config *config, const char *listener, struct err *err)
{
	const char *jaas;
	const char *reauth_ms =
		mechanism_text(config, listener, m->name, "connections.max.reauth.ms", &l->arena);
	struct sasl_server *server;
	int rc = sasl_server_new(&server, m->name, NULL, err);

	if (rc < 0)
		return err_add(err, rc, "sasl.enabled.mechanisms");
	sasl_server_free(server);
	m->connections_max_reauth_ms =
		reauth_ms ? strtoll(reauth_ms, NULL, 10)
			  : listener_number(config, listener, "connections.max.reauth.ms");
	rc = mechanism_jaas(config, listener, m->name, &l->arena, &jaas, err);
	if (rc < 0)
		return rc;
	if (strcmp(m->name, "PLAIN") == 0 && !jaas)
		return err_set(err, E_INVALID,
			       "PLAIN has no users: set listener.name.%s.plain.sasl.jaas.config to "
			       "'" PLAIN_MODULE " required user_NAME=\"PASSWORD\";'",
			       listener);
	if (strcmp(m->name, "GSSAPI") == 0 && !jaas &&
	    config_source_of(config, CONFIG_SASL_ENABLED_MECHANISMS) == CONFIG_SOURCE_DEFAULT)
		return err_set(
			err, E_INVALID,
			"GSSAPI has no key: set sasl.enabled.mechanisms to PLAIN or another "
			"mechanism, or listener.name.%s.gssapi.sasl.jaas.config for Kerberos",
			listener);
	if (strcmp(m->name, "GSSAPI") == 0 && !jaas)
		return err_set(err, E_INVALID,
			       "GSSAPI has no key: set listener.name.%s.gssapi.sasl.jaas.config to "
			       "'" KERBEROS_MODULE " required useKeyTab=true keyTab=\"FILE\" "
			       "principal=\"kafka/HOST@REALM\";'",
			       listener);
	rc = jaas ? jaas_parse(jaas, &l->arena, &m->jaas, err) : 0;
	if (rc == 0 && strcmp(m->name, "PLAIN") == 0)
		rc = plain_check_module(l, m, config, listener, err);
	if (rc == 0 && jaas && strcmp(m->name, "GSSAPI") != 0)
		rc = mechanism_check_module(m, err);
	if (rc == 0 && strcmp(m->name, "GSSAPI") == 0)
		rc = kerberos_read(m, config, listener, &l->arena, err);
	if (rc == 0 && strcmp(m->name, "OAUTHBEARER") == 0)
		rc = oauth_read(&(struct oauth_source){config, listener, &l->arena}, &m->oauth,
				&m->jaas, err);
	return rc;
}

int sasl_listener_new(struct sasl_listener **out, const struct config *config, const char *listener,
		      struct err *err)
{
	struct sasl_listener *l = xcalloc(1, sizeof(*l));
	const char **names;
	int rc = 0;

	arena_init(&l->arena);
	l->failed_authentication_delay_ms =
		config_i64(config, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS);
	l->revokes_scram_sessions = config_bool(config, CONFIG_KAVKA_SCRAM_REVOCATION_ENABLE);
	l->receive_bytes_max =
		(size_t)MAX(listener_number(config, listener, "sasl.server.max.receive.size"), 0);
	if (!config_is_null(config, CONFIG_DELEGATION_TOKEN_SECRET_KEY))
		l->tokens = token_credentials_new(
			config_str(config, CONFIG_DELEGATION_TOKEN_SECRET_KEY));
	names = words_split(config_listener_text(config, listener, "sasl.enabled.mechanisms"),
			    &l->arena, &l->mechanism_count);
	l->mechanisms = arena_array(&l->arena, l->mechanism_count + 1, sizeof(*l->mechanisms));
	if (l->mechanism_count == 0)
		rc = err_set(err, E_INVALID, "sasl.enabled.mechanisms is empty");
	for (size_t i = 0; i < l->mechanism_count && rc == 0; i++) {
		l->mechanisms[i].name = names[i];
		rc = mechanism_read(l, &l->mechanisms[i], config, listener, err);
	}
	if (rc < 0) {
		sasl_listener_free(l);
		return err_add(err, rc, "listener %s", listener);
	}
	*out = l;
	return 0;
}

static void mechanism_fini(struct sasl_mechanism *m)
{
	jwks_free(m->oauth.jwks);
	kerberos_release(m->kerberos_keys);
	kerberos_rules_free(m->kerberos_rules);
}

void sasl_listener_free(struct sasl_listener *l)
{
	if (!l)
		return;
	token_credentials_free(l->tokens);
	for (size_t i = 0; i < l->mechanism_count; i++)
		mechanism_fini(&l->mechanisms[i]);
	arena_fini(&l->arena);
	free(l);
}

const struct sasl_mechanism *sasl_listener_mechanism(const struct sasl_listener *l, struct str name)
{
	for (size_t i = 0; i < l->mechanism_count; i++)
		if (str_is(name, l->mechanisms[i].name))
			return &l->mechanisms[i];
	return NULL;
}

/* ---- This node's own login ------------------------------------------------------------------- */

/* `key`: the config that chose the mechanism. */
static int login_read(struct sasl_login *out, const struct config *config, const char *listener,
		      const char *key, const char *mechanism, struct arena *arena, struct err *err)
{
	const char *jaas;
	int rc = mechanism_jaas(config, listener, mechanism, arena, &jaas, err);

	if (rc < 0)
		return rc;
	if (!jaas)
		return err_set(err, E_INVALID,
			       "%s is %s: this node has no credentials for it (set "
			       "listener.name.%s.%s.sasl.jaas.config, in lower case)",
			       key, mechanism, listener, mechanism);
	rc = sasl_login_read(out, mechanism, jaas, arena, err);
	if (rc == 0 && strcmp(mechanism, "OAUTHBEARER") == 0)
		rc = oauth_login(&(struct oauth_source){config, listener, arena}, jaas, out, err);
	if (rc == 0 && out->kerberos)
		rc = kerberos_configure(out->kerberos, config, listener, arena, err);
	return rc < 0 ? err_add(err, rc, "listener %s", listener) : 0;
}

/* Only for a standalone node: in a cluster, this would hide that the nodes have no login. */
static bool login_as_first_user(struct sasl_login *out, const struct config *config,
				const char *listener, struct arena *arena)
{
	const char *enabled = config_listener_text(config, listener, "sasl.enabled.mechanisms");
	const char *line;
	struct jaas jaas;
	size_t voter_count;

	(void)config_quorum(config, &voter_count);
	if (!config_is_controller(config) || voter_count > 1 ||
	    !words_have(enabled, "PLAIN", arena))
		return false;
	if (mechanism_jaas(config, listener, "PLAIN", arena, &line, NULL) < 0 || !line ||
	    jaas_parse(line, arena, &jaas, NULL) < 0)
		return false;
	for (size_t i = 0; i < jaas.option_count; i++) {
		const char *name = jaas.options[i].name;

		if (strncmp(name, "user_", strlen("user_")) != 0)
			continue;
		*out = (struct sasl_login){.mechanism = "PLAIN",
					   .user = name + strlen("user_"),
					   .password = jaas_option(&jaas, str_of(name))};
		return true;
	}
	return false;
}

/* The default mechanism, GSSAPI, is rarely enabled. Kafka refuses to start then; this takes the
 * first enabled mechanism that has credentials. */
static bool login_infer(struct sasl_login *out, const struct config *config, const char *listener,
			struct arena *arena)
{
	const char *key = "sasl.enabled.mechanisms";
	size_t count;
	const char **names =
		words_split(config_listener_text(config, listener, key), arena, &count);

	for (size_t i = 0; i < count; i++)
		if (login_read(out, config, listener, key, names[i], arena, NULL) == 0)
			return true;
	return false;
}

int sasl_listener_login(struct sasl_login *out, const struct config *config, const char *listener,
			bool is_to_self, struct arena *arena, struct err *err)
{
	const char *key = "sasl.mechanism.inter.broker.protocol", *mechanism;
	const char *enabled = config_listener_text(config, listener, "sasl.enabled.mechanisms");
	bool may_infer = config_source_of(config, CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL) ==
			 CONFIG_SOURCE_DEFAULT;
	size_t count;
	const char *const *controllers =
		config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &count);
	int rc;

	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(controllers[i], listener) == 0) {
			key = "sasl.mechanism.controller.protocol";
			may_infer = false;
		}
	}
	mechanism = arena_strdup(arena, config_listener_text(config, listener, key));
	rc = login_read(out, config, listener, key, mechanism, arena, err);
	if (rc == 0 || !may_infer || words_have(enabled, mechanism, arena))
		return rc;
	if (login_infer(out, config, listener, arena))
		return 0;
	if (is_to_self && login_as_first_user(out, config, listener, arena))
		return 0;
	return err_set(err, E_INVALID,
		       "this node has no credentials for it: set %s to one of %s, with a username "
		       "and password in its sasl.jaas.config",
		       key, enabled);
}

int sasl_listener_check_login(const struct sasl_listener *l, const struct config *config,
			      const char *listener, struct err *err)
{
	const struct sasl_mechanism *m;
	struct sasl_login login;
	struct arena arena;
	int rc;

	arena_init(&arena);
	rc = sasl_listener_login(&login, config, listener, l != NULL, &arena, err);
	if (rc < 0 || !l)
		goto done;
	m = sasl_listener_mechanism(l, str_of(login.mechanism));
	if (!m) {
		rc = err_set(err, E_INVALID, "%s is not in sasl.enabled.mechanisms",
			     login.mechanism);
	} else if (strcmp(m->name, "PLAIN") == 0) {
		const char *option = arena_printf(&arena, "user_%s", login.user);
		const char *password = jaas_option(&m->jaas, str_of(option));

		if (!password || strcmp(password, login.password) != 0)
			rc = err_set(err, E_INVALID,
				     "plain.sasl.jaas.config: password does not match %s", option);
	}
done:
	arena_fini(&arena);
	return rc < 0 ? err_add(err, rc, "cannot log in to listener %s", listener) : 0;
}

/* ---- Dynamic configs ------------------------------------------------------------------------- */

/* listener.name.LISTENER.NAME in `next`, if that is a new dynamic value; else NULL. */
static const char *changed_text(const char *listener, const char *name, const struct config *now,
				const struct config *next, struct arena *arena)
{
	char *key = arena_printf(arena, "listener.name.%s.%s", listener, name);
	const char *old, *text;

	for (char *p = key; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	old = config_text(now, key);
	text = config_text(next, key);
	return text && (!old || strcmp(old, text) != 0) ? text : NULL;
}

static bool drops_mechanism(const struct sasl_listener *l, const char *text, struct arena *arena)
{
	for (size_t i = 0; i < l->mechanism_count; i++)
		if (!words_have(text, l->mechanisms[i].name, arena))
			return true;
	return false;
}

/* False if other brokers log in to the listener by a mechanism that it does not enable. */
static bool admits_brokers(const struct config *config, const char *listener, struct arena *arena)
{
	const char *inter_broker = config_inter_broker_listener(config);

	return !inter_broker || strcasecmp(inter_broker, listener) != 0 ||
	       words_have(config_listener_text(config, listener, "sasl.enabled.mechanisms"),
			  config_listener_text(config, listener,
					       "sasl.mechanism.inter.broker.protocol"),
			  arena);
}

/* Whether a user was removed, or has a different password. */
static bool drops_password(const struct jaas *old, const char *text, struct arena *arena)
{
	struct jaas next;

	if (jaas_parse(text, arena, &next, NULL) < 0)
		return true;
	for (size_t i = 0; i < old->option_count; i++) {
		struct str name = str_of(old->options[i].name);
		const char *password = jaas_option(&next, name);

		if (strncmp(name.data, "user_", strlen("user_")) == 0 &&
		    (!password || strcmp(password, jaas_option(old, name)) != 0))
			return true;
	}
	return false;
}

int sasl_listener_check_change(const struct sasl_listener *l, const char *listener,
			       const struct config *now, const struct config *next, struct err *err)
{
	const struct sasl_mechanism *plain = sasl_listener_mechanism(l, STR_LIT("PLAIN"));
	const struct sasl_mechanism *gssapi = sasl_listener_mechanism(l, STR_LIT("GSSAPI"));
	const char *kept = NULL, *text;
	struct arena arena;
	bool locks_out;

	arena_init(&arena);
	/* A single broker may have been started without that mechanism. */
	locks_out =
		admits_brokers(now, listener, &arena) && !admits_brokers(next, listener, &arena);
	text = changed_text(listener, "sasl.enabled.mechanisms", now, next, &arena);
	if (text && drops_mechanism(l, text, &arena))
		kept = "a removed mechanism";
	text = changed_text(listener, "plain.sasl.jaas.config", now, next, &arena);
	if (text && plain && drops_password(&plain->jaas, text, &arena))
		kept = "a removed or replaced password";
	text = changed_text(listener, "sasl.kerberos.principal.to.local.rules", now, next, &arena);
	if (text && gssapi && strcmp(text, gssapi->kerberos_rules_text) != 0)
		kept = "principals by the old Kerberos rules";
	arena_fini(&arena);
	if (locks_out)
		return err_set(err, E_INVALID,
			       "sasl.mechanism.inter.broker.protocol must be included in "
			       "sasl.enabled.mechanisms when SASL is used for inter-broker "
			       "communication");
	if (!kept)
		return 0;
	return err_set(err, E_INVALID,
		       "listener %s would still accept %s: change the broker's file and restart it",
		       listener, kept);
}

void sasl_listener_restrict(struct sasl_listener *l, const struct config *config,
			    const char *listener)
{
	const char *enabled = config_listener_text(config, listener, "sasl.enabled.mechanisms");
	const char *rules =
		config_listener_text(config, listener, "sasl.kerberos.principal.to.local.rules");
	size_t count = 0;

	for (size_t i = 0; i < l->mechanism_count; i++) {
		struct sasl_mechanism *m = &l->mechanisms[i];

		if (words_have(enabled, m->name, &l->arena) &&
		    (!m->kerberos_rules || strcmp(rules, m->kerberos_rules_text) == 0))
			l->mechanisms[count++] = *m;
		else
			mechanism_fini(m);
	}
	l->mechanism_count = count;
}
