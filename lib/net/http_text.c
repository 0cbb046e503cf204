#include "net/http_text.h"

#include "net/http_guard.h"
#include "wire/base64.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

const char *http_percent_decode(struct arena *arena, struct str text)
{
	char *out = arena_zalloc(arena, text.len + 1), *end = out;

	for (size_t i = 0; i < text.len; i++) {
		const char *at = text.data + i;

		if (*at == '%' && i + 2 < text.len && isxdigit((uint8_t)at[1]) &&
		    isxdigit((uint8_t)at[2])) {
			long byte = strtol((char[]){at[1], at[2], '\0'}, NULL, 16);

			*end++ = (char)(byte ? byte : 0xff);
			i += 2;
		} else {
			*end++ = *at;
		}
	}
	return out;
}

bool http_basic_is_valid(struct arena *arena, const char *header, const struct props *users)
{
	const char *expected;
	struct slice pair;
	char *name, *colon;

	if (!header || strncasecmp(header, "Basic ", 6) != 0 ||
	    base64_decode(arena, str_of(header + 6), &pair) < 0)
		return false;
	name = arena_strndup(arena, (const char *)pair.data, pair.len);
	colon = strchr(name, ':');
	if (!colon || strlen(name) != pair.len)
		return false;
	*colon = '\0';
	expected = props_get(users, name);
	return expected && http_guard_token(colon + 1, expected);
}
