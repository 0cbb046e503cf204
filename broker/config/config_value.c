/* One value of a resource, by name: its normal form, and its checks. */
#include "config_int.h"

#include "base/java_string.h"

struct str config_normal(enum config_resource resource, struct str name, struct str value,
			 struct arena *arena)
{
	const struct config_def *def = config_def_find(resource, name);

	return def ? config_def_normalize(def, value, arena) : value;
}

/* ---- Checks ---- */

static const char *config_resource_word(enum config_resource resource)
{
	switch (resource) {
	case CONFIG_RESOURCE_TOPIC: return "topic";
	case CONFIG_RESOURCE_GROUP: return "group";
	case CONFIG_RESOURCE_CLIENT_METRICS: return "client metrics";
	case CONFIG_RESOURCE_BROKER:
	case CONFIG_RESOURCE_BROKER_LOGGER: break;
	}
	return "broker";
}

static int config_unknown(enum config_resource resource, struct str name, struct err *err)
{
	return err_set(err, E_NOT_FOUND, "Unknown %s config name: %.*s",
		       config_resource_word(resource), STR(name));
}

/* WHAT:count, separated by commas; a host may be an IPv6 address. */
static int config_check_counts(const struct config_def *def, const char *what, const char *text,
			       struct err *err)
{
	while (*text) {
		size_t len = strcspn(text, ","), host = len;
		struct str part;

		while (host > 0 && text[host - 1] != ':')
			host--;
		part = java_trim((struct str){text + host, len - host});
		if (host < 2 || part.len == 0 || part.len > 10 ||
		    strspn(part.data, "0123456789") < part.len)
			return err_set(err, E_INVALID, "%s: '%.*s' is not %s:count", def->name,
				       (int)len, text, what);
		text += len + (text[len] == ',');
	}
	return 0;
}

/* What ranges of the table do not say, of a broker config by itself. */
static int config_check_alone(const struct config_def *def, struct str name,
			      const struct config_value *value, struct err *err)
{
	if ((strcmp(def->name, "log.retention.ms") == 0 ||
	     strcmp(def->name, "log.retention.minutes") == 0 ||
	     strcmp(def->name, "log.retention.hours") == 0) &&
	    value->i64 == 0)
		return err_set(err, E_INVALID,
			       "%s must be unlimited (-1) or, greater than or equal to 1",
			       def->name);
	if (strcmp(def->name, "log.roll.ms") == 0 && value->i64 < 1)
		return err_set(err, E_INVALID, "log.roll.ms must be greater than or equal to 1");
	if (strcmp(def->name, "log.roll.jitter.ms") == 0 && value->i64 < 0)
		return err_set(err, E_INVALID,
			       "log.roll.jitter.ms must be greater than or equal to 0");
	if (strcmp(def->name, "max.connections") == 0 && !str_is(name, def->name) &&
	    value->i64 == 0)
		return err_set(err, E_INVALID, "Invalid max.connections 0");
	if (strcmp(def->name, "max.connections.per.ip.overrides") == 0)
		return config_check_counts(def, "host", value->text, err);
	if (strcmp(def->name, "kavka.max.partitions.per.prefix") == 0)
		return config_check_counts(def, "prefix", value->text, err);
	return 0;
}

int config_check(enum config_resource resource, struct str name, struct str value, struct err *err)
{
	const struct config_def *def = config_def_find(resource, name);
	struct config_value parsed;
	struct arena arena;
	int rc;

	if (!def)
		return config_unknown(resource, name, err);
	if (str_is_null(value))
		return err_set(err, E_INVALID, "Null value not supported for %s configs: %.*s",
			       config_resource_word(resource), STR(name));
	arena_init(&arena);
	rc = config_def_parse(&parsed, def, value, &arena, err);
	if (rc == 0 && resource == CONFIG_RESOURCE_BROKER)
		rc = config_check_alone(def, name, &parsed, err);
	arena_fini(&arena);
	return rc;
}
