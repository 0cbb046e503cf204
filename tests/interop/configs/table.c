/* Prints each config of kavka as a line, in the columns of ConfigTable.java. */
#include "config/config.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

static const char *scope_name(enum config_scope scope)
{
	switch (scope) {
	case CONFIG_PER_BROKER: return "per-broker";
	case CONFIG_CLUSTER_WIDE: return "cluster-wide";
	case CONFIG_READ_ONLY: break;
	}
	return "read-only";
}

/* The broker config that gives a topic's or group's default. */
static const char *default_from(const struct config_def *def)
{
	size_t count;
	const struct config_def *broker = config_defs(CONFIG_RESOURCE_BROKER, &count);

	return def->synonyms ? broker[def->synonyms[0]].name : "-";
}

static void print_table(const char *title, enum config_resource resource, struct arena *arena)
{
	static const char *const importances[] = {
		[CONFIG_HIGH] = "high", [CONFIG_MEDIUM] = "medium", [CONFIG_LOW] = "low"};
	size_t count;
	const struct config_def *defs = config_defs(resource, &count);
	bool is_broker = resource == CONFIG_RESOURCE_BROKER;

	for (size_t i = 0; i < count; i++) {
		const struct config_def *def = &defs[i];
		const char *initial = def->default_text ? def->default_text : "null";

		printf("%s\t%s\t%s\tdefault=%s\tvalid=%s\t%s\t%s\t%s\n", title, def->name,
		       config_type_name(def->type),
		       def->flags & CONFIG_REQUIRED ? "(required)" : initial,
		       config_def_valid_text(def, arena), importances[def->importance],
		       is_broker ? scope_name(def->scope) : default_from(def),
		       def->flags & CONFIG_INTERNAL ? "internal" : "-");
	}
}

int main(void)
{
	struct arena arena;

	arena_init(&arena);
	print_table("broker", CONFIG_RESOURCE_BROKER, &arena);
	print_table("topic", CONFIG_RESOURCE_TOPIC, &arena);
	print_table("group", CONFIG_RESOURCE_GROUP, &arena);
	print_table("client-metrics", CONFIG_RESOURCE_CLIENT_METRICS, &arena);
	arena_fini(&arena);
	return 0;
}
