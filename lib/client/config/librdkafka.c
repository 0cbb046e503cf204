#include "client/config/librdkafka.h"

#include "auth/kerberos.h"
#include "base/buf.h"
#include "base/host_port.h"
#include "base/java_property.h"
#include "base/java_string.h"
#include "base/text_list.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define KAFKA_SECURITY "org.apache.kafka.common.security."
#define JWT_RETRIEVER "sasl.oauthbearer.jwt.retriever.class"
#define DEFAULT_PORT ":9092"

/* The first matching row applies. */
static const struct translation {
	const char *key, *value;       /* value NULL: any */
	const char *to_key, *to_value; /* to_key NULL: it asks for what kavka does anyway */
	const char *store_type_key;    /* set to PEM */
} translations[] = {
	{"metadata.broker.list", .to_key = "bootstrap.servers"},
	{"sasl.mechanisms", .to_key = "sasl.mechanism"},
	{"ssl.ca.location", "probe", .to_key = NULL},
	{"ssl.ca.location", "", .to_key = NULL},
	{"ssl.ca.location", NULL, "ssl.truststore.location", NULL, "ssl.truststore.type"},
	{"ssl.ca.pem", NULL, "ssl.truststore.certificates", NULL, "ssl.truststore.type"},
	{"ssl.certificate.location", "", .to_key = NULL},
	{"ssl.certificate.location", NULL, "ssl.keystore.location", NULL, "ssl.keystore.type"},
	{"ssl.certificate.pem", NULL, "ssl.keystore.certificate.chain", NULL, "ssl.keystore.type"},
	{"ssl.key.pem", .to_key = "ssl.keystore.key"},
	{"ssl.providers", "default", .to_key = NULL},
	{"https.ca.location", "probe", "https.ca.location", .to_value = ""},
	{"sasl.oauthbearer.grant.type", "client_credentials", JWT_RETRIEVER,
	 .to_value = KAFKA_SECURITY "oauthbearer.DefaultJwtRetriever"},
	{"sasl.oauthbearer.grant.type", "urn:ietf:params:oauth:grant-type:jwt-bearer",
	 JWT_RETRIEVER, .to_value = KAFKA_SECURITY "oauthbearer.JwtBearerJwtRetriever"},
	{"sasl.oauthbearer.metadata.authentication.type", "none", .to_key = NULL},
	{"api.version.request", "true", .to_key = NULL},
	{"api.version.fallback.ms", .to_key = NULL},
	{"broker.version.fallback", .to_key = NULL},
	{"socket.keepalive.enable", "true", .to_key = NULL},
	{"socket.nagle.disable", "true", .to_key = NULL},

	{"request.required.acks", .to_key = "acks"},
	{"compression.codec", "inherit", .to_key = NULL},
	{"compression.codec", .to_key = "compression.type"},
	{"queue.buffering.max.ms", .to_key = "linger.ms"},
	{"message.send.max.retries", .to_key = "retries"},
	{"message.max.bytes", .to_key = "max.request.size"},
	{"max.in.flight", .to_key = "max.in.flight.requests.per.connection"},
	{"partitioner", "murmur2_random", .to_key = NULL},

	{"fetch.wait.max.ms", .to_key = "fetch.max.wait.ms"},
	{"fetch.message.max.bytes", .to_key = "max.partition.fetch.bytes"},
	{"auto.offset.reset", "smallest", "auto.offset.reset", .to_value = "earliest"},
	{"auto.offset.reset", "beginning", "auto.offset.reset", .to_value = "earliest"},
	{"auto.offset.reset", "largest", "auto.offset.reset", .to_value = "latest"},
	{"auto.offset.reset", "end", "auto.offset.reset", .to_value = "latest"},
	{"auto.offset.reset", "error", "auto.offset.reset", .to_value = "none"},
	{"auto.offset.reset", .to_key = "auto.offset.reset"},
	{"acks", .to_key = "acks"},
};

/* The keys for TLS and SASL that are neither translated nor rows of config.def. */
static const struct {
	const char *key, *advice;
} unsupported[] = {
	{"ssl.curves.list", "set Groups in the file of $OPENSSL_CONF"},
	{"ssl.sigalgs.list", "set SignatureAlgorithms in the file of $OPENSSL_CONF"},
	{"ssl.providers", "activate them in the file of $OPENSSL_CONF"},
	{"ssl.engine.location", "no OpenSSL engine is loaded"},
	{"ssl.engine.id", "no OpenSSL engine is loaded"},
	{"ssl.ca.certificate.stores", "use ssl.ca.location"},
	{"sasl.oauthbearer.metadata.authentication.type", "use kavka.sasl.token.command"},
};

const char *librdkafka_unsupported(const char *key)
{
	for (size_t i = 0; i < ARRAY_LEN(unsupported); i++)
		if (strcmp(unsupported[i].key, key) == 0)
			return unsupported[i].advice;
	return NULL;
}

static const struct translation *translation_find(const struct prop *prop)
{
	static const char topic_prefix[] = "topic."; /* kcat's, for topic-level configs */
	const char *key = prop->key;

	if (strncmp(key, topic_prefix, strlen(topic_prefix)) == 0)
		key += strlen(topic_prefix);
	for (size_t i = 0; i < ARRAY_LEN(translations); i++) {
		const struct translation *t = &translations[i];

		if (strcmp(t->key, key) == 0 && (!t->value || strcmp(t->value, prop->value) == 0))
			return t;
	}
	return NULL;
}

const char *librdkafka_kafka_key(const char *key)
{
	for (size_t i = 0; i < ARRAY_LEN(translations); i++)
		if (translations[i].to_key && strcmp(translations[i].key, key) == 0)
			return translations[i].to_key;
	return key;
}

/* A store that is described in both dialects is taken from Kafka's keys as a whole. */
static void remove_duplicate_stores(struct props *p)
{
	if (props_get(p, "ssl.truststore.location") ||
	    props_get(p, "ssl.truststore.certificates")) {
		props_remove(p, "ssl.ca.location");
		props_remove(p, "ssl.ca.pem");
	}
	if ((props_get(p, "ssl.keystore.location") || props_get(p, "ssl.keystore.key")) &&
	    (props_get(p, "ssl.certificate.location") || props_get(p, "ssl.certificate.pem"))) {
		props_remove(p, "ssl.certificate.location");
		props_remove(p, "ssl.certificate.pem");
		props_remove(p, "ssl.key.location");
		props_remove(p, "ssl.key.pem");
	}
}

/* librdkafka also spells booleans 1, t, 0 and f, and lingers for fractions of a millisecond. */
static const char *value_translate(const char *key, const char *value, struct arena *arena)
{
	static const char digits[] = "0123456789";
	int index = client_config_find(key);

	if (index < 0)
		return value;
	if (client_config_rows[index].type == CONFIG_TYPE_BOOLEAN || index == CC_SSL_VERIFICATION) {
		if (strcmp(value, "1") == 0 || strcasecmp(value, "t") == 0)
			return "true";
		if (strcmp(value, "0") == 0 || strcasecmp(value, "f") == 0)
			return "false";
	}
	if (index == CC_LINGER_MS) {
		size_t whole_len = strspn(value, digits);
		const char *rest = value + whole_len;

		if (whole_len > 0 && *rest == '.' && rest[1 + strspn(rest + 1, digits)] == '\0')
			return arena_strndup(arena, value, whole_len);
	}
	return value;
}

void librdkafka_translate(struct props *props)
{
	remove_duplicate_stores(props);
	for (size_t i = props->count; i-- > 0;) {
		struct prop *prop = &props->items[i];
		const struct translation *t = translation_find(prop);
		const char *value;

		prop->value = value_translate(librdkafka_kafka_key(prop->key), prop->value,
					      &props->arena);
		if (!t)
			continue;
		if (!t->to_key ||
		    (strcmp(t->to_key, prop->key) != 0 && props_get(props, t->to_key))) {
			props_remove(props, prop->key);
			continue;
		}
		/* With a value that Kafka lacks, the key stays unknown, which is only a warning. */
		value = t->to_value ? t->to_value : prop->value;
		if (*value && !client_config_accepts(t->to_key, value))
			continue;
		prop->key = t->to_key;
		prop->value = value;
		if (t->store_type_key)
			props_set(props, t->store_type_key, "PEM");
	}
}

/* Only kcat's exact syntax counts: "sasl.password = ..." is a Java property. */
static bool line_is_kcat_credential(const char *line)
{
	static const char *const starts[] = {
		"sasl.username=", "sasl.password=", "sasl.oauthbearer.client.secret="};

	line += strspn(line, " \t");
	for (size_t i = 0; i < ARRAY_LEN(starts); i++)
		if (strncmp(line, starts[i], strlen(starts[i])) == 0)
			return true;
	return false;
}

/* librdkafka accepts a broker without a port. */
static void add_default_ports(struct props *props)
{
	const char *servers = props_get(props, "bootstrap.servers");
	struct text_list list = text_list_of(&props->arena, ",");
	bool is_changed = false;

	if (!servers || strchr(servers, '$')) /* a config provider's variable */
		return;
	for (char *rest = arena_strdup(&props->arena, servers); rest;) {
		const char *server = strsep(&rest, ", \t");
		bool has_port = !str_is_null(host_port_split_server(str_of(server)).port_text);

		if (!*server)
			continue;
		text_list_add(&list, "%s%s", server, has_port ? "" : DEFAULT_PORT);
		is_changed |= !has_port;
	}
	if (is_changed)
		props_set(props, "bootstrap.servers", list.text);
}

int librdkafka_read(struct props *props, const char *path, struct err *err)
{
	bool is_literal = false;
	struct out escaped;
	char *text;
	size_t len;
	int rc = props_read_text(path, &text, &len, err);

	if (rc < 0)
		return rc;
	/* For kcat, a backslash escapes only ':' and '='. */
	out_init(&escaped, 2 * len + 1);
	for (size_t i = 0; i < len; i++) {
		if (i == 0 || text[i - 1] == '\n' || text[i - 1] == '\r')
			is_literal = line_is_kcat_credential(text + i);
		if (is_literal && text[i] == '\\' && text[i + 1] != ':' && text[i + 1] != '=')
			out_byte(&escaped, '\\');
		out_byte(&escaped, (uint8_t)text[i]);
	}
	rc = props_parse(props, (const char *)escaped.data, escaped.len, err);
	out_fini(&escaped);
	free(text);
	if (rc < 0)
		return err_add(err, rc, "%s", path);
	librdkafka_translate(props);
	add_default_ports(props);
	return 0;
}

static const char *librdkafka_kerberos_jaas(const struct client_config *cfg, struct arena *a)
{
	const char *principal = client_config_str(cfg, CC_SASL_KERBEROS_PRINCIPAL);
	const char *keytab = client_config_str(cfg, CC_SASL_KERBEROS_KEYTAB);
	const char *service = client_config_str(cfg, CC_SASL_KERBEROS_SERVICE);
	const char *source = "useTicketCache=true";

	if (!principal && !keytab && !service)
		return NULL;
	if (keytab)
		source = arena_printf(a, "useKeyTab=true keyTab=%s principal=%s",
				      jaas_quote(keytab, a),
				      jaas_quote(principal ? principal : "kafkaclient", a));
	return arena_printf(a, KERBEROS_MODULE " required serviceName=%s %s;",
			    jaas_quote(service ? service : "kafka", a), source);
}

const char *librdkafka_jaas(const struct client_config *cfg, struct arena *arena)
{
	const char *mechanism = client_config_str(cfg, CC_SASL_MECHANISM);
	const char *username = client_config_str(cfg, CC_SASL_USERNAME);
	const char *password = client_config_str(cfg, CC_SASL_PASSWORD);
	const char *module = NULL;

	if (strcmp(mechanism, "GSSAPI") == 0)
		return librdkafka_kerberos_jaas(cfg, arena);
	if (strcmp(mechanism, "PLAIN") == 0)
		module = KAFKA_SECURITY "plain.PlainLoginModule";
	else if (strncmp(mechanism, "SCRAM-", strlen("SCRAM-")) == 0)
		module = KAFKA_SECURITY "scram.ScramLoginModule";
	if (!module || !username || !password)
		return NULL;
	return arena_printf(arena, "%s required username=%s password=%s;", module,
			    jaas_quote(username, arena), jaas_quote(password, arena));
}

/* Parses NAME=VALUE pairs that are separated by blanks. */
static int unsecured_parse(const char *config, struct jaas *out, struct arena *arena,
			   struct err *err)
{
	static const char names[] = "principal,principalClaimName,scope,scopeClaimName,lifeSeconds";

	*out = (struct jaas){.options =
				     arena_array(arena, strlen(config) + 1, sizeof(*out->options))};
	for (char *rest = arena_strdup(arena, config); rest;) {
		char *value = strsep(&rest, " ");
		const char *name = strsep(&value, "=");
		bool is_extension = strncmp(name, "extension_", strlen("extension_")) == 0;

		if (!*name && !value)
			continue;
		if (!value || !*value || !(is_extension || java_list_has(names, str_of(name))))
			return err_set(err, E_INVALID,
				       "expected NAME=VALUE with extension_* or one of %s", names);
		out->options[out->option_count++] = (struct jaas_option){name, value};
	}
	return 0;
}

int librdkafka_unsecured_options(const char *config, struct jaas *out, struct arena *arena,
				 struct err *err)
{
	int rc = unsecured_parse(config, out, arena, err);

	if (rc < 0)
		return rc;
	if (!jaas_option(out, STR_LIT("principal")))
		return err_set(err, E_INVALID, "principal=NAME is required");

	const char *principal_claim = jaas_option(out, STR_LIT("principalClaimName"));
	const char *scope_claim = jaas_option(out, STR_LIT("scopeClaimName"));

	for (size_t i = 0; i < out->option_count; i++) {
		struct jaas_option *o = &out->options[i];
		int64_t lifetime_s;

		if (strcmp(o->name, "principal") == 0) {
			o->name = arena_printf(arena, "unsecuredLoginStringClaim_%s",
					       principal_claim ? principal_claim : "sub");
		} else if (strcmp(o->name, "scope") == 0) {
			o->name = arena_printf(arena, "unsecuredLoginListClaim_%s",
					       scope_claim ? scope_claim : "scope");
			o->value = arena_printf(arena, ",%s", o->value);
		} else if (strcmp(o->name, "lifeSeconds") == 0) {
			if (!java_parse_long(str_of(o->value), &lifetime_s) || lifetime_s <= 0)
				return err_set(err, E_INVALID,
					       "lifeSeconds must be a positive number");
			o->name = "unsecuredLoginLifetimeSeconds";
		}
	}
	return 0;
}
