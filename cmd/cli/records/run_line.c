#include "cmd/cli/records/run_line.h"
#include "cmd/cli/connection/setting_keys.h"

#include "output/print.h"

#include <inttypes.h>
#include <string.h>

#define CLUSTER_OPT_NAMES "bootstrap-server command-config profile"

static void line_add_value(struct advice *line, const char *option, const char *value)
{
	const char *key = arena_strndup(line->arena, value, strcspn(value, "="));
	const bool is_config = strcmp(option, "command-property") == 0 ||
			       (strcmp(option, "formatter-property") == 0 &&
				(strstr(key, "auth") || strstr(key, "registry")));
	const char *setting = value + strlen(key) + (value[strlen(key)] == '=');

	if (strcmp(option, "registry-user") == 0)
		advice_add(line, "--%s <SECRET>", option);
	else if (strcmp(option, "registry") == 0 && strchr(value, '@'))
		advice_add(line, "--%s <URL>", option);
	else if (is_config && strcmp(setting_redact(key, setting, line->arena), setting) != 0)
		advice_add(line, "--%s <SECRET_PROPERTY>", option);
	else
		advice_add(line, "--%s %s", option, value);
}

static void line_add_option(struct advice *line, const struct run *run, const void *args,
			    const struct opt *o)
{
	const void *field = (const char *)args + o->at;

	if (o->flags & OPT_NEGATABLE) {
		if (opt_given(run, o->name))
			advice_add(line, "--%s%s", *(const bool *)field ? "" : "no-", o->name);
	} else if (o->type == OPT_FLAG && *(const bool *)field) {
		advice_add(line, "--%s", o->name);
	} else if (o->type == OPT_INT && opt_given(run, o->name)) {
		advice_add(line, "--%s %" PRId64, o->name, *(const int64_t *)field);
	} else if (o->type == OPT_STRING) {
		const char *value = *(const char *const *)field;

		if (value && (!o->value || opt_given(run, o->name)))
			line_add_value(line, o->name, value);
	} else if (o->type == OPT_LIST) {
		const struct opt_list *list = field;

		for (unsigned i = 0; i < list->count; i++)
			line_add_value(line, o->name, list->items[i]);
	}
}

void run_line_add(struct advice *line, const struct run *run, const void *args, const char *omitted)
{
	for (const struct opt *o = run->command->opts; o->name; o++)
		if (!(o->flags & OPT_OLD) &&
		    !word_in(CLUSTER_OPT_NAMES, o->name, strlen(o->name)) &&
		    !word_in(omitted, o->name, strlen(o->name)))
			line_add_option(line, run, args, o);
}

void run_line_print(const struct run *run, const struct cluster_args *cluster, const char *purpose,
		    const struct advice *line)
{
	print_error("%s: to %s: %s\n", run->name, purpose, advice_line(line->arena, cluster, line));
}
