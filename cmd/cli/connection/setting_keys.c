#include "cmd/cli/connection/setting_keys.h"
#include "cmd/cli/connection/protect.h"

#include "base/mem.h"
#include "base/redact.h"
#include "client/config/librdkafka.h"

#include <fnmatch.h>
#include <string.h>

bool setting_is_of_service(const char *key)
{
	return strncmp(key, "schema.registry.", 16) == 0 || strncmp(key, "basic.auth.", 11) == 0 ||
	       strncmp(key, "bearer.auth.", 12) == 0 || strncmp(key, "connect.", 8) == 0 ||
	       strncmp(key, "config.providers.", 17) == 0;
}

bool setting_mentions_secret(const char *text)
{
	static const char *const marks[] = {
		"password",      "passwd",       "passphrase",  "secret",      "--pass",
		"jaas.config",   "keystore.key", "private.key", "private key", "user.info",
		"registry-user", "connect-user", "--hmac"};

	for (size_t i = 0; i < ARRAY_LEN(marks); i++)
		if (strcasestr(text, marks[i]))
			return true;
	return false;
}

bool setting_names_secret(const char *name)
{
	static const char *const patterns[] = {"*token*", "*jaas*", "*key.pem*", "*pass"};

	for (size_t i = 0; i < ARRAY_LEN(patterns); i++)
		if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
			return true;
	return setting_mentions_secret(name);
}

static bool key_is_secret(const char *key)
{
	int index = client_config_find(librdkafka_kafka_key(key));

	if (index >= 0)
		return client_config_rows[index].type == CONFIG_TYPE_PASSWORD;
	/* Any other key may be the remainder of a JAAS config that lost its backslash. */
	if (!setting_is_of_service(key))
		return strcmp(key, PROTECT_KEY) != 0 && strcmp(key, PROTECT_ID_KEY) != 0;
	return setting_names_secret(key) || strcasestr(key, "header");
}

const char *setting_redact(const char *key, const char *value, struct arena *a)
{
	int index = client_config_find(key);
	bool is_command = index == CC_SASL_TOKEN_COMMAND || index == CC_SASL_KERBEROS_KINIT;
	size_t program_len = strcspn(value, " \t");

	if (key_is_secret(key) || strstr(value, "-----BEGIN"))
		return REDACTED;
	/* The arguments of a command, or a variable before it, may be a secret. */
	if (is_command && memchr(value, '=', program_len))
		return REDACTED;
	if (is_command && value[program_len])
		return arena_printf(a, "%.*s " REDACTED, (int)program_len, value);
	if (strstr(key, "url") || strstr(value, "://") || index == CC_SOCKS5_PROXY)
		return redact_urls(a, value);
	/* Several configs were pasted into one line. */
	if (strstr(value, "password=") || strstr(value, "secret="))
		return REDACTED;
	return strstr(key, ".location") || strstr(key, ".file") ? redact_path(value) : value;
}
