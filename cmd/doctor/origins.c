/* Prints the settings in effect and the login's user, each with its origin. */
#include "cmd/cli/connection/setting_keys.h"
#include "cmd/cli/connection/settings.h"
#include "cmd/doctor/doctor_int.h"

#include "auth/jaas.h"
#include "base/java_property.h"
#include "base/mem.h"
#include "base/redact.h"
#include "client/config/librdkafka.h"
#include "output/json_out.h"
#include "output/print.h"
#include "tls/system_ca.h"
#include "tls/tls_subject.h"

#include <stdlib.h>
#include <string.h>

#define ORIGIN_WIDTH 28

/* The JAAS options that name whom a client logs in as. */
static const char *const user_options[] = {
	"username",
	"principal",
	"clientId",
	"unsecuredLoginStringClaim_sub",
	"oauth.password.grant.username",
	"oauth.client.id",
	"awsProfileName",
	"awsRoleArn",
};

static bool origins_are_shown(const struct doctor *d)
{
	return d->args->settings || (d->format != OUTPUT_JSON && !output_is_quiet());
}

static void origin_print(const struct doctor *d, const char *origin, const char *key,
			 const char *value)
{
	struct json_out j = {0};

	if (d->format != OUTPUT_JSON) {
		print_text("%-*s  %s=%s\n", ORIGIN_WIDTH, origin, key, value);
		return;
	}
	json_out_open(&j, NULL, '{');
	json_out_text(&j, "key", key);
	json_out_text(&j, "value", value);
	json_out_text(&j, "origin", origin);
	json_out_close(&j, '}');
	print_byte('\n');
}

void doctor_settings(struct doctor *d)
{
	static const char *const properties[] = {JAAS_FILE_PROPERTY, TRUSTSTORE_PROPERTY,
						 "java.security.krb5.conf"};
	const struct settings *s = settings_of(&d->args->cluster);
	struct arena *a = &d->run->arena;

	if (!origins_are_shown(d) || s->count == 0)
		return;
	if (!d->args->settings)
		finding_section(d, "settings");
	for (size_t i = 0; i < ARRAY_LEN(properties); i++) {
		const struct java_property *p = java_property_find(properties[i], a);

		if (p)
			origin_print(d, arena_printf(a, "$%s", p->variable), p->name,
				     redact_path(p->value));
	}
	for (size_t i = 0; i < s->count; i++) {
		const struct setting *item = &s->items[i];

		origin_print(d, item->origin, redact_is_name(item->key) ? item->key : REDACTED,
			     setting_redact(item->key, item->value, a));
	}
	print_flush();
}

/* Where client_config_check() has found the JAAS entry. */
static const char *jaas_origin(struct doctor *d, const char *line)
{
	const char *of_keys = librdkafka_jaas(d->config, &d->run->arena);

	if (settings_find(settings_of(&d->args->cluster), "sasl.jaas.config"))
		return "sasl.jaas.config";
	return of_keys && strcmp(of_keys, line) == 0 ? "sasl.*" : "JAAS file";
}

static void user_print_sasl(struct doctor *d)
{
	struct arena *a = &d->run->arena;
	struct jaas jaas;

	/* Creating the client reports these errors. */
	if (client_config_check(d->config, NULL) < 0)
		return;

	const char *line = client_config_str(d->config, CC_SASL_JAAS_CONFIG);
	const char *unsecured = client_config_str(d->config, CC_UNSECURED_JWT_CONFIG);
	const char *origin = jaas_origin(d, line);

	if (jaas_parse(line, a, &jaas, NULL) < 0)
		return;
	if (jaas.option_count == 0 && unsecured &&
	    client_config_bool(d->config, CC_UNSECURED_JWT)) {
		origin = "sasl.oauthbearer.config";
		if (librdkafka_unsecured_options(unsecured, &jaas, a, NULL) < 0)
			return;
	}
	for (size_t i = 0; i < ARRAY_LEN(user_options); i++) {
		const char *user = jaas_option(&jaas, str_of(user_options[i]));

		if (user)
			origin_print(d, origin, user_options[i], user);
	}
}

void doctor_user(struct doctor *d)
{
	if (!origins_are_shown(d))
		return;
	if (d->use_sasl)
		user_print_sasl(d);
	for (size_t i = 0; d->tls; i++) {
		char *subject = tls_own_subject(d->tls, i);

		if (!subject)
			break;
		origin_print(d, "client certificate", "subject", subject);
		free(subject);
	}
}
