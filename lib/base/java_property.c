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
