#include "config_support.h"

#include "base/affix.h"
#include "base/os/libc.h"
#include "config_int.h"

#include <strings.h>

#define SECURITY "org.apache.kafka.common.security."
#define OAUTH SECURITY "oauthbearer."

struct supported {
	const char *value;
	const char *mechanism; /* prefix of the SASL mechanisms that it is for; NULL: all */
};

#define VALUES(...) ((const struct supported[]){__VA_ARGS__, {0}})
#define NO_VALUES ((const struct supported[]){{0}})

static const struct restriction {
	enum config_key key;
	const char *why;
	const struct supported *values;
} restrictions[] = {
	{CONFIG_ALTER_CONFIG_POLICY_CLASS_NAME, "the policy would not be enforced", NO_VALUES},
	{CONFIG_CLIENT_QUOTA_CALLBACK_CLASS, "its quotas would not be enforced", NO_VALUES},
	{CONFIG_CREATE_TOPIC_POLICY_CLASS_NAME, "the policy would not be enforced", NO_VALUES},
	{CONFIG_PRINCIPAL_BUILDER_CLASS, "ACLs would apply to the wrong principals",
	 VALUES({.value = SECURITY "authenticator.DefaultKafkaPrincipalBuilder"})},
	{CONFIG_SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS, "its checks of tokens would be skipped",
	 VALUES({.value = OAUTH "DefaultJwtValidator"}, {.value = OAUTH "BrokerJwtValidator"})},
	{CONFIG_SASL_SERVER_CALLBACK_HANDLER_CLASS, "its checks of credentials would be skipped",
	 VALUES({SECURITY "plain.internals.PlainServerCallbackHandler", "plain"},
		{SECURITY "scram.internals.ScramServerCallbackHandler", "scram-"},
		{SECURITY "authenticator.SaslServerCallbackHandler", "gssapi"},
		{OAUTH "OAuthBearerValidatorCallbackHandler", "oauthbearer"},
		{OAUTH "secured.OAuthBearerValidatorCallbackHandler", "oauthbearer"},
		{OAUTH "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
		 "oauthbearer"})},
	{CONFIG_SSL_ENGINE_FACTORY_CLASS, "its TLS settings would not apply",
	 VALUES({.value = SECURITY "ssl.DefaultSslEngineFactory"})},
	{CONFIG_SSL_TRUSTMANAGER_ALGORITHM, "its checks of certificates would be skipped",
	 VALUES({.value = "PKIX"}, {.value = "SunPKIX"}, {.value = "SunX509"}, {.value = "X509"},
		{.value = "X.509"})},
};

/* Where MECHANISM begins in listener.name.LISTENER.MECHANISM.KEY; NULL if the name has none. */
static const char *mechanism_of(const char *name, const struct config_def *def)
{
	const char *prefixes, *dot;

	if (strcmp(name, def->name) == 0)
		return NULL;
	prefixes = name + strlen("listener.name.");
	dot = memrchr(prefixes, '.', strlen(prefixes) - strlen(def->name) - 1);
	return dot ? dot + 1 : NULL;
}

static int restriction_check(const struct restriction *r, const struct config_def *def,
			     const char *name, const char *text, struct err *err)
{
	const char *mechanism = mechanism_of(name, def), *example = NULL;

	if (!text || !*text)
		return 0;
	for (const struct supported *s = r->values; s->value; s++) {
		if (mechanism && s->mechanism && !text_starts_with_nocase(mechanism, s->mechanism))
			continue;
		if (strcasecmp(text, s->value) == 0)
			return 0;
		example = example ? example : s->value;
	}
	return err_set(err, E_INVALID,
		       "%s: %s is not supported: kavka cannot run Java plugins, so %s (remove the "
		       "setting%s%s)",
		       name, text, r->why, example ? ", or use " : "", example ? example : "");
}

int config_check_support(const struct config *c, struct err *err)
{
	const struct config_layer *l = &c->layers[CONFIG_LAYER_STATIC];
	size_t count;
	const struct config_def *defs = config_defs(CONFIG_RESOURCE_BROKER, &count);
	int rc = config_check_remote(c, err);

	for (size_t i = 0; i < ARRAY_LEN(restrictions) && rc == 0; i++) {
		const struct restriction *r = &restrictions[i];
		const struct config_def *def = &defs[r->key];
		const struct config_extra *extra;

		rc = restriction_check(r, def, def->name, l->texts[r->key], err);
		MAP_FOREACH (&l->extras, extra, struct config_extra, node)
			if (rc == 0 &&
			    config_def_find(CONFIG_RESOURCE_BROKER, str_of(extra->name)) == def)
				rc = restriction_check(r, def, extra->name, extra->text, err);
	}
	return rc;
}

int config_check_support_of(const struct config_entry *entry, struct arena *scratch,
			    struct err *err)
{
	size_t count;
	const struct config_def *defs = config_defs(CONFIG_RESOURCE_BROKER, &count);
	const struct config_def *def = config_def_find(CONFIG_RESOURCE_BROKER, entry->name);

	for (size_t i = 0; i < ARRAY_LEN(restrictions); i++)
		if (def == &defs[restrictions[i].key])
			return restriction_check(&restrictions[i], def,
						 arena_printf(scratch, "%.*s", STR(entry->name)),
						 arena_printf(scratch, "%.*s", STR(entry->value)),
						 err);
	return 0;
}
