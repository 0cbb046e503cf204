#include "java_property.h"

#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\r\n"

const char *java_property(const char *name, struct arena *arena)
{
	const char *option = arena_printf(arena, "-D%s", name), *value = NULL;
	size_t option_len = strlen(option);
	const char *at = getenv("KAFKA_OPTS");

	while (at && *at) {
		size_t len = strcspn(at, BLANKS);

		if (strncmp(at, option, option_len) == 0 && len == option_len)
			value = "";
		else if (strncmp(at, option, option_len) == 0 && at[option_len] == '=')
			value = arena_strndup(arena, at + option_len + 1, len - option_len - 1);
		at += len + strspn(at + len, BLANKS);
	}
	return value;
}

bool java_list_has(const char *names, struct str wanted)
{
	while (names && *names) {
		size_t len = strcspn(names, ",");
		const char *name = names + strspn(names, " \t");
		size_t name_len = len - (size_t)(name - names);

		while (name_len > 0 && strchr(" \t", name[name_len - 1]))
			name_len--;
		if (str_eq(wanted, (struct str){name, name_len}))
			return true;
		names += len + (names[len] == ',');
	}
	return false;
}
