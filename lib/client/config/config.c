#define SAY_PLACE "client/config"
#include "client/config/config.h"

#include "auth/jaas.h"
#include "auth/sasl.h"
#include "base/buf.h"
#include "base/java_property.h"
#include "base/java_string.h"
#include "base/mem.h"
#include "base/near.h"
#include "base/providers.h"
#include "base/redact.h"
#include "base/warning.h"
#include "client/config/librdkafka.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define R_A CLIENT_ADMIN
#define R_P CLIENT_PRODUCER
#define R_C CLIENT_CONSUMER
#define R_PC (R_P | R_C)
#define R_ALL (R_A | R_P | R_C)
#define ANY CONFIG_ANY
#define AT_LEAST CONFIG_AT_LEAST
#define RANGE CONFIG_RANGE
#define ONE_OF CONFIG_ONE_OF_ANY_CASE
#define WARNS CONFIG_OWNER_FLAG
#define EFFECT_FULL 0
#define EFFECT_SILENT CONFIG_INERT
#define EFFECT_WARN (CONFIG_INERT | WARNS)
/* Java's configs write "no limit" as Long.MAX_VALUE, which would overflow when it is added to a
 * time. This is 8,900 years, or 256 TiB. */
#define INT_EFFECTIVE_MAX (INT64_C(1) << 48)

const struct config_def client_config_rows[CC_COUNT] = {
#define X(id, name, type, roles, default_text, valid, effect, text) \
	[CC_##id] = {name, CONFIG_TYPE_##type, default_text, valid, .flags = EFFECT_##effect, \
		     .doc = text, .scope = roles},
#include "client/config/config.def"
#undef X
};

struct client_config {
	enum client_role role;
	char *values[CC_COUNT]; /* NULL: not set */
	bool is_default[CC_COUNT];
	bool is_checked;
	bool is_trusted;
	const void *origin;
};

struct client_config *client_config_new(enum client_role role)
{
	struct client_config *cfg = xcalloc(1, sizeof(*cfg));

	cfg->role = role;
	return cfg;
}

void client_config_free(struct client_config *cfg)
{
	if (!cfg)
		return;
	for (int i = 0; i < CC_COUNT; i++)
		free(cfg->values[i]);
	free(cfg);
}

void client_config_set_origin(struct client_config *cfg, const void *origin)
{
	cfg->origin = origin;
}

const void *client_config_origin(const struct client_config *cfg)
{
	return cfg->origin;
}

void client_config_trust(struct client_config *cfg)
{
	cfg->is_trusted = true;
}

bool client_config_is_trusted(const struct client_config *cfg)
{
	return cfg->is_trusted;
}

int client_config_find(const char *name)
{
	for (int i = 0; i < CC_COUNT; i++)
		if (strcmp(client_config_rows[i].name, name) == 0)
			return i;
	return -1;
}

/* ---- Setting --------------------------------------------------------------------------------- */

/* The client words its own errors, which name everything that would be valid. */
static int config_reject(const struct config_def *row, const char *value, struct err *err)
{
	const struct config_valid *valid = &row->valid;

	/* Several configs were pasted into one line, perhaps with a password. */
	if (strchr(value, '='))
		value = REDACTED;
	if (valid->kind == CONFIG_VALID_ONE_OF_ANY_CASE)
		return err_set(err, E_INVALID, "%s=%s: must be one of %s", row->name, value,
			       valid->choices);
	if (valid->kind == CONFIG_VALID_RANGE && valid->max == INT64_MAX)
		return err_set(err, E_INVALID, "%s=%s: must be a number of at least %lld",
			       row->name, value, (long long)valid->min);
	if (valid->kind == CONFIG_VALID_RANGE)
		return err_set(err, E_INVALID, "%s=%s: must be a number from %lld to %lld",
			       row->name, value, (long long)valid->min, (long long)valid->max);
	if (row->type == CONFIG_TYPE_BOOLEAN)
		return err_set(err, E_INVALID, "%s=%s: must be true or false", row->name, value);
	if (row->type == CONFIG_TYPE_DOUBLE)
		return err_set(err, E_INVALID, "%s=%s: not a number", row->name, value);
	return err_set(err, E_INVALID, "%s=%s: not a whole number", row->name, value);
}

static int config_validate(const struct config_def *row, const char *value, struct err *err)
{
	struct config_value parsed;
	struct arena arena;
	int rc;

	arena_init(&arena);
	rc = config_def_parse(&parsed, row, str_of(value), &arena, NULL);
	arena_fini(&arena);
	return rc < 0 ? config_reject(row, value, err) : 0;
}

/* Gives a copy, trimmed as it was for validation. Free text loses only blanks, because a secret may
 * end with a line break. */
static char *config_trimmed(const struct config_def *row, const char *value)
{
	struct str text = str_of(value + strspn(value, " \t"));
	bool is_text = row->type == CONFIG_TYPE_STRING || row->type == CONFIG_TYPE_PASSWORD ||
		       row->type == CONFIG_TYPE_CLASS || row->type == CONFIG_TYPE_LIST;

	while (text.len > 0 && strchr(" \t", text.data[text.len - 1]))
		text.len--;
	if (!is_text || row->valid.kind != CONFIG_VALID_ANY)
		text = java_trim(text);
	return xstrndup(text.data, text.len);
}

bool client_config_accepts(const char *key, const char *value)
{
	int index = client_config_find(key);

	return index >= 0 && config_validate(&client_config_rows[index], value, NULL) == 0;
}

static void config_warn_unknown(const char *key)
{
	const char *advice = librdkafka_unsupported(key);
	struct near near;

	if (advice) {
		warning(WARN_CONSEQUENCE, "%s is not supported: %s", key, advice);
		return;
	}
	if (!redact_is_name(key)) {
		warning(WARN_CONSEQUENCE,
			"a line that is not a config is ignored (a value that spans lines needs a "
			"backslash at the end of each)");
		return;
	}
	near_init(&near, key);
	for (int i = 0; i < CC_COUNT; i++)
		near_offer(&near, client_config_rows[i].name);
	if (near.best)
		warning(WARN_CONSEQUENCE, "unknown config '%s' is ignored (did you mean '%s'?)",
			key, near.best);
	else
		warning(WARN_CONSEQUENCE, "unknown config '%s' is ignored", key);
}

/* Keys that configure a Java plug-in by their prefix belong to nobody here. */
static bool config_is_foreign(const char *key)
{
	static const char *const prefixes[] = {
		"config.providers.",
		"metrics.context.",
		"schema.registry.",
		"basic.auth.",
		"bearer.auth.",
		"connect.",
		"kavka.name.prefix",
		"protect.cluster.id",
	};

	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
		if (strncmp(key, prefixes[i], strlen(prefixes[i])) == 0)
			return true;
	return strcmp(key, "protect") == 0;
}

int client_config_set(struct client_config *cfg, const char *key, const char *value,
		      struct err *err)
{
	const struct config_def *row;
	int index = client_config_find(key);
	char *trimmed;
	int rc;

	if (index < 0) {
		if (!config_is_foreign(key))
			config_warn_unknown(key);
		return 0;
	}
	row = &client_config_rows[index];
	if (!client_config_applies(index, cfg->role))
		return 0;
	trimmed = config_trimmed(row, value);
	rc = config_validate(row, trimmed, err);
	if (rc < 0) {
		free(trimmed);
		return rc;
	}
	if ((row->flags & WARNS) && *trimmed && !str_is(str_of(row->default_text), trimmed))
		warning(WARN_CONSEQUENCE, "%s has no effect in kavka", row->name);
	free(cfg->values[index]);
	cfg->values[index] = trimmed;
	return 0;
}

int client_config_set_pair(struct client_config *cfg, const char *pair, struct err *err)
{
	const char *equals = strchr(pair, '=');
	struct props props;
	int rc = 0;

	if (!equals || equals == pair)
		return err_set(err, E_USAGE, "'%s': expected KEY=VALUE", redact_pair(pair));
	props_init(&props);
	props_set(&props, arena_strndup(&props.arena, pair, (size_t)(equals - pair)), equals + 1);
	librdkafka_translate(&props);
	for (size_t i = 0; rc == 0 && i < props.count; i++)
		rc = client_config_set(cfg, props.items[i].key, props.items[i].value, err);
	props_fini(&props);
	return rc;
}

static const char *config_load_setting(const void *ctx, const char *name)
{
	return props_get(ctx, name);
}

int client_config_load(struct client_config *cfg, const struct props *props, struct err *err)
{
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t i = 0; i < props->count && rc == 0; i++) {
		const char *key = props->items[i].key, *value;

		rc = providers_resolve(&arena, props->items[i].value, config_load_setting, props,
				       &value, err);
		rc = rc < 0 ? err_add(err, rc, "%s", key) : client_config_set(cfg, key, value, err);
	}
	arena_fini(&arena);
	return rc;
}

/* ---- Reading --------------------------------------------------------------------------------- */

enum client_role client_config_role(const struct client_config *cfg)
{
	return cfg->role;
}

bool client_config_is_set(const struct client_config *cfg, enum client_config_key key)
{
	return cfg->values[key] && !cfg->is_default[key];
}

void client_config_mark_default(struct client_config *cfg, enum client_config_key key)
{
	cfg->is_default[key] = true;
}

const char *client_config_str(const struct client_config *cfg, enum client_config_key key)
{
	const char *fallback = client_config_rows[key].default_text;

	if (cfg->values[key])
		return cfg->values[key];
	return fallback && *fallback ? fallback : NULL;
}

int64_t client_config_int(const struct client_config *cfg, enum client_config_key key)
{
	const char *value = client_config_str(cfg, key);
	enum config_type type = client_config_rows[key].type;
	int64_t number;

	assert(type == CONFIG_TYPE_INT || type == CONFIG_TYPE_LONG);
	if (!java_parse_long(str_of(value), &number))
		return 0;
	return MIN(number, INT_EFFECTIVE_MAX);
}

bool client_config_bool(const struct client_config *cfg, enum client_config_key key)
{
	const char *value = client_config_str(cfg, key);

	assert(client_config_rows[key].type == CONFIG_TYPE_BOOLEAN);
	return value && strcasecmp(value, "true") == 0;
}

/* ---- Relations ------------------------------------------------------------------------------- */

static void config_put(struct client_config *cfg, enum client_config_key key, const char *value)
{
	free(cfg->values[key]);
	cfg->values[key] = xstrdup(value);
}

static void config_put_int(struct client_config *cfg, enum client_config_key key, int64_t number)
{
	free(cfg->values[key]);
	cfg->values[key] = xasprintf("%lld", (long long)number);
}

static int config_check_idempotence(struct client_config *cfg, struct err *err)
{
	const char *acks = client_config_str(cfg, CC_ACKS);
	bool is_wanted = client_config_is_set(cfg, CC_ENABLE_IDEMPOTENCE);
	const char *why = NULL;

	if (!client_config_bool(cfg, CC_ENABLE_IDEMPOTENCE)) {
		if (client_config_str(cfg, CC_TRANSACTIONAL_ID))
			return err_set(err, E_INVALID,
				       "transactional.id needs enable.idempotence=true");
		return 0;
	}
	if (client_config_int(cfg, CC_RETRIES) == 0)
		why = "retries=0";
	else if (strcasecmp(acks, "all") != 0 && strcmp(acks, "-1") != 0)
		why = "acks other than all";
	else if (client_config_int(cfg, CC_MAX_IN_FLIGHT) > 5)
		why = "max.in.flight.requests.per.connection above 5";
	if (!why)
		return 0;
	if (is_wanted || client_config_str(cfg, CC_TRANSACTIONAL_ID))
		return err_set(err, E_INVALID, "enable.idempotence=true cannot be combined with %s",
			       why);
	config_put(cfg, CC_ENABLE_IDEMPOTENCE, "false");
	return 0;
}

static int config_check_producer(struct client_config *cfg, struct err *err)
{
	int64_t delivery = client_config_int(cfg, CC_DELIVERY_TIMEOUT_MS);
	int64_t linger = client_config_int(cfg, CC_LINGER_MS);
	int64_t request = client_config_int(cfg, CC_REQUEST_TIMEOUT_MS);
	int64_t least = MIN(MIN(linger, INT32_MAX) + request, INT32_MAX);

	if (delivery < least) {
		if (client_config_is_set(cfg, CC_DELIVERY_TIMEOUT_MS))
			return err_set(err, E_INVALID,
				       "delivery.timeout.ms=%lld: must be at least linger.ms + "
				       "request.timeout.ms = %lld",
				       (long long)delivery, (long long)least);
		config_put_int(cfg, CC_DELIVERY_TIMEOUT_MS, least);
		client_config_mark_default(cfg, CC_DELIVERY_TIMEOUT_MS);
	}
	return config_check_idempotence(cfg, err);
}

static int config_check_reset(struct client_config *cfg, struct err *err)
{
	const char *reset = client_config_str(cfg, CC_AUTO_OFFSET_RESET);

	if (!reset ||
	    (strcasecmp(reset, "earliest") != 0 && strcasecmp(reset, "latest") != 0 &&
	     strcasecmp(reset, "none") != 0 && strncasecmp(reset, "by_duration:P", 13) != 0))
		return err_set(err, E_INVALID,
			       "auto.offset.reset=%s: must be earliest, latest, none or "
			       "by_duration:PnDTnHnMn.nS",
			       reset ? reset : "");
	return 0;
}

static int config_check_consumer(struct client_config *cfg, struct err *err)
{
	bool has_group = client_config_str(cfg, CC_GROUP_ID) != NULL;

	if (!has_group) {
		if (client_config_is_set(cfg, CC_ENABLE_AUTO_COMMIT) &&
		    client_config_bool(cfg, CC_ENABLE_AUTO_COMMIT))
			return err_set(err, E_INVALID, "enable.auto.commit=true needs a group.id");
		config_put(cfg, CC_ENABLE_AUTO_COMMIT, "false");
	} else if (!*client_config_str(cfg, CC_GROUP_ID)) {
		return err_set(err, E_INVALID, "group.id is empty");
	}
	if (has_group && client_config_int(cfg, CC_HEARTBEAT_INTERVAL_MS) >=
				 client_config_int(cfg, CC_SESSION_TIMEOUT_MS))
		return err_set(err, E_INVALID,
			       "heartbeat.interval.ms must be less than session.timeout.ms");
	return config_check_reset(cfg, err);
}

/* Whether the other keys describe an OAUTHBEARER login that needs no JAAS options. */
static bool config_has_token_source(const struct client_config *cfg)
{
	return strcmp(client_config_str(cfg, CC_SASL_MECHANISM), "OAUTHBEARER") == 0 &&
	       (cfg->values[CC_OAUTH_TOKEN_URL] || cfg->values[CC_SASL_TOKEN_COMMAND] ||
		client_config_bool(cfg, CC_UNSECURED_JWT) ||
		strcasecmp(client_config_str(cfg, CC_OIDC_METHOD), "oidc") == 0);
}

/* Without sasl.jaas.config, the login comes from the JAAS file or from librdkafka's keys. */
static int config_find_jaas(struct client_config *cfg, struct err *err)
{
	struct arena arena;
	const char *line;
	int rc;

	arena_init(&arena);
	rc = jaas_of_kafka_opts("KafkaClient", client_config_str(cfg, CC_SASL_MECHANISM), &arena,
				&line, err);

	const char *own = librdkafka_jaas(cfg, &arena);
	bool has_credentials =
		own && (cfg->values[CC_SASL_PASSWORD] || cfg->values[CC_SASL_KERBEROS_KEYTAB]);

	if (line && has_credentials && !java_property_is_binding(JAAS_FILE_PROPERTY, &arena)) {
		warning(WARN_CONSEQUENCE,
			"the JAAS file is ignored: the client config has its own credentials");
		line = NULL;
	}
	if (!line)
		line = own;
	if (rc == 0 && line)
		config_put(cfg, CC_SASL_JAAS_CONFIG, line);
	else if (rc == 0 && config_has_token_source(cfg))
		config_put(cfg, CC_SASL_JAAS_CONFIG, "OAuthBearerLoginModule required;");
	else if (rc == 0)
		rc = err_set(err, E_INVALID,
			     "security.protocol=%s needs sasl.jaas.config, or sasl.mechanism, "
			     "sasl.username and sasl.password",
			     client_config_str(cfg, CC_SECURITY_PROTOCOL));
	arena_fini(&arena);
	return rc;
}

/* Once per process, because a Connect worker has many clients with the same settings. */
static void config_warn_unprotected(const struct client_config *cfg, const char *protocol)
{
	static const struct {
		enum client_config_key key;
		const char *layer;
	} needs[] = {
		{CC_SASL_JAAS_CONFIG, "SASL"},       {CC_SASL_PASSWORD, "SASL"},
		{CC_SASL_TOKEN_COMMAND, "SASL"},     {CC_OAUTH_TOKEN_URL, "SASL"},
		{CC_SSL_TRUSTSTORE_LOCATION, "SSL"}, {CC_SSL_TRUSTSTORE_CERTIFICATES, "SSL"},
		{CC_SSL_KEYSTORE_LOCATION, "SSL"},   {CC_SSL_KEYSTORE_KEY, "SSL"},
		{CC_SSL_CRL_LOCATION, "SSL"},
	};

	for (size_t i = 0; i < ARRAY_LEN(needs); i++) {
		const char *value = cfg->values[needs[i].key];

		if (value && *value && !strcasestr(protocol, needs[i].layer))
			warning(WARN_CONSEQUENCE | WARN_DISTINCT,
				"%s has no effect on broker connections with security.protocol=%s",
				client_config_rows[needs[i].key].name, protocol);
	}
}

static int config_check_security(struct client_config *cfg, struct err *err)
{
	const char *protocol = client_config_str(cfg, CC_SECURITY_PROTOCOL);
	const char *mechanism = client_config_str(cfg, CC_SASL_MECHANISM);

	config_warn_unprotected(cfg, protocol);
	if (strncasecmp(protocol, "SASL", 4) != 0)
		return 0;
	if (!mechanism || !*mechanism)
		return err_set(err, E_INVALID, "security.protocol=%s needs sasl.mechanism",
			       protocol);
	if (!sasl_is_known(mechanism))
		return err_set(err, E_INVALID,
			       "sasl.mechanism=%s is not supported (" SASL_KNOWN ", " SASL_MSK_IAM
			       " are)",
			       strchr(mechanism, '=') ? REDACTED : mechanism);
	return client_config_str(cfg, CC_SASL_JAAS_CONFIG) ? 0 : config_find_jaas(cfg, err);
}

int client_config_check(struct client_config *cfg, struct err *err)
{
	int rc;

	if (cfg->is_checked)
		return 0;
	java_properties_warn();
	if (client_config_is_set(cfg, CC_RECONNECT_BACKOFF_MS) &&
	    !client_config_is_set(cfg, CC_RECONNECT_BACKOFF_MAX_MS))
		config_put_int(cfg, CC_RECONNECT_BACKOFF_MAX_MS,
			       client_config_int(cfg, CC_RECONNECT_BACKOFF_MS));
	rc = config_check_security(cfg, err);
	if (rc == 0 && cfg->role == CLIENT_PRODUCER)
		rc = config_check_producer(cfg, err);
	if (rc == 0 && cfg->role == CLIENT_CONSUMER)
		rc = config_check_consumer(cfg, err);
	if (rc == 0)
		cfg->is_checked = true;
	return rc;
}
