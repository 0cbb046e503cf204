#include "cmd/cli/admin/config_words.h"

#include "base/affix.h"
#include "base/near.h"
#include "base/units.h"
#include "output/print.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TYPO_DISTANCE_MAX 2

const char *config_of_topics(struct str broker_config)
{
	const struct config_def *broker = config_def_find(CONFIG_RESOURCE_BROKER, broker_config);
	size_t count, broker_count;
	const struct config_def *defs = config_defs(CONFIG_RESOURCE_TOPIC, &count);
	const struct config_def *brokers = config_defs(CONFIG_RESOURCE_BROKER, &broker_count);

	for (size_t i = 0; broker && i < count; i++)
		for (const int *key = defs[i].synonyms; key && *key >= 0; key++)
			if (&brokers[*key] == broker)
				return defs[i].name;
	return NULL;
}

const char *config_meant(enum config_resource resource, struct str name)
{
	const char *meant = NULL;
	struct near near;
	size_t count;
	const struct config_def *defs = config_defs(resource, &count);
	const struct config_def *of_topic = config_def_find(CONFIG_RESOURCE_TOPIC, name);
	char text[128];

	if (config_def_find(resource, name))
		return NULL;
	if (resource == CONFIG_RESOURCE_BROKER && of_topic) {
		if (of_topic->synonyms && of_topic->synonyms[0] >= 0)
			return defs[of_topic->synonyms[0]].name;
		return "to set it on a topic";
	}
	if (resource == CONFIG_RESOURCE_TOPIC)
		meant = config_of_topics(name);
	/* Also try "retention.hours" as a broker config without its "log." prefix. */
	snprintf(text, sizeof(text), "log.%.*s", STR(name));
	if (!meant && resource == CONFIG_RESOURCE_TOPIC)
		meant = config_of_topics(str_of(text));
	if (meant)
		return meant;
	snprintf(text, sizeof(text), "%.*s", STR(name));
	near_init(&near, text);
	for (size_t i = 0; i < count; i++)
		near_offer(&near, defs[i].name);
	/* A broker config that is not a plain typo may belong to a plugin. */
	if (resource == CONFIG_RESOURCE_BROKER && near.best &&
	    near_distance(text, near.best) > TYPO_DISTANCE_MAX)
		return NULL;
	return near.best;
}

struct str config_number(struct arena *a, enum config_resource resource, struct str name,
			 struct str value)
{
	const struct config_def *def = config_def_find(resource, name);
	const char *text = arena_strndup(a, value.data, value.len);
	const char *unit = text + strspn(text, "0123456789.");
	int64_t number;

	if (!def || (def->type != CONFIG_TYPE_INT && def->type != CONFIG_TYPE_LONG) ||
	    value.len == 0 || text[strspn(text, "-0123456789")] == '\0')
		return value;
	if (name.len > 3 && memcmp(name.data + name.len - 3, ".ms", 3) == 0) {
		if (unit != text && strcmp(unit, "M") == 0) {
			print_error("kavka: %s=%s is ambiguous: write min for minutes, d for days, "
				    "or milliseconds in digits\n",
				    def->name, text);
			return value;
		}
		if (duration_parse(text, &number, NULL) < 0)
			return value;
	} else if (!strstr(def->name, "bytes") || size_parse(text, &number, NULL) < 0) {
		return value;
	}
	/* A fraction of a byte means that the unit was forgotten. */
	if (!*unit && strtod(text, NULL) > (double)number)
		return value;
	return str_of(arena_printf(a, "%" PRId64, number));
}

int config_check_unit(struct str name, struct str value, struct err *err)
{
	int ms = 0;

	if (!str_is(name, "retention.ms") && !str_is(name, "log.retention.ms"))
		return 0;
	for (size_t i = 0; i < value.len; i++) {
		if (!isdigit((unsigned char)value.data[i]) || ms >= 100)
			return 0;
		ms = 10 * ms + (value.data[i] - '0');
	}
	if (ms == 0)
		return 0;
	return err_set(err, E_INVALID,
		       "%.*s=%d would keep records for less than a second: write %dd for days, or "
		       "%dms for milliseconds",
		       STR(name), ms, ms, ms);
}

int config_check_user(struct str name, struct err *err)
{
	struct str user = name;

	if (!str_skip(&user, STR_LIT("User:")))
		return 0;
	return err_set(err, E_USAGE, "'%.*s' is a principal; the user's name is '%.*s'", STR(name),
		       STR(user));
}
