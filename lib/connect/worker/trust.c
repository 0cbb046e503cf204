#include "connect/worker/trust.h"

#include "client/config.h"

#include <string.h>

bool trust_is_allowed(const struct props *worker, const char *key, const char *value)
{
	size_t prefix_len = strlen(TRUST_ALLOWED_PREFIX), key_len = strlen(key);

	for (const struct prop *p = worker->items; p < worker->items + worker->count; p++) {
		size_t len = strlen(p->key);

		if (len < prefix_len + key_len ||
		    strncmp(p->key, TRUST_ALLOWED_PREFIX, prefix_len) != 0)
			continue;

		const char *suffix = p->key + len - key_len;

		if (suffix[-1] == '.' && strcmp(suffix, key) == 0 && strcmp(p->value, value) == 0)
			return true;
	}
	return false;
}

static bool trust_is_own(const struct props *worker, const char *key, const char *value)
{
	static const char *const prefixes[] = {"", "admin.", "producer.", "consumer."};

	for (const struct prop *p = worker->items; p < worker->items + worker->count; p++) {
		for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
			size_t len = strlen(prefixes[i]);

			if (strncmp(p->key, prefixes[i], len) == 0 &&
			    strcmp(p->key + len, key) == 0 && strcmp(p->value, value) == 0)
				return true;
		}
	}
	return false;
}

/* Numbers, and keys that only producers or consumers have, name no host and no credential. Any
 * other key is presumed to, including an unknown one, which may be an alias. */
static bool trust_is_tuning(const char *name)
{
	int key = client_config_find(name);

	if (key < 0)
		return false;

	enum config_type type = client_config_rows[key].type;

	return key == CC_CLIENT_ID || type == CONFIG_TYPE_INT || type == CONFIG_TYPE_LONG ||
	       !client_config_applies(key, CLIENT_ADMIN);
}

bool trust_client(const struct props *worker, const struct props *client)
{
	for (const struct prop *p = client->items; p < client->items + client->count; p++)
		if (!trust_is_tuning(p->key) && !trust_is_own(worker, p->key, p->value) &&
		    !trust_is_allowed(worker, p->key, p->value))
			return false;
	return true;
}
