/* The patterns of \filter. JSON may be stored with other spacing than it is shown or typed with. */
#include "cmd/console/console_int.h"

#include "base/affix.h"

#include <string.h>

#define ANY_SPACE "\\s*"

/* A character becomes at most an escaped one between two ANY_SPACE. */
static char *pattern_alloc(struct arena *a, const char *text)
{
	return arena_zalloc(a, strlen(text) * (2 * strlen(ANY_SPACE) + 2) + 1);
}

const char *pattern_of_json(struct arena *a, const char *json)
{
	char *pattern = pattern_alloc(a, json), *to = pattern;
	bool in_string = false, is_escaped = false;

	for (const char *at = json; *at; at++) {
		if (!in_string && strchr(" \t\r\n", *at))
			continue;
		if (!in_string && strchr(":,]}", *at))
			to = stpcpy(to, ANY_SPACE);
		if (strchr("\\^$.|?*+()[]{}", *at))
			*to++ = '\\';
		*to++ = *at;
		if (!in_string && strchr(":,[{", *at))
			to = stpcpy(to, ANY_SPACE);
		if (*at == '"' && !is_escaped)
			in_string = !in_string;
		is_escaped = *at == '\\' && !is_escaped;
	}
	return pattern;
}

bool pattern_is_member(const char *text)
{
	return *text == '"' && text_starts_with(text + 1 + strcspn(text + 1, "\""), "\":");
}

const char *pattern_of_regex(struct arena *a, const char *regex)
{
	char *pattern = pattern_alloc(a, regex), *to = pattern;
	bool in_class = false;

	/* A lookbehind needs a fixed length, and \Q would quote the insertion. */
	if (strstr(regex, "(?<") || strstr(regex, "\\Q"))
		return regex;
	for (const char *at = regex; *at;) {
		if (!in_class && strncmp(at, "\":", 2) == 0) {
			const char *value = at + 2 + strspn(at + 2, " ");

			/* Before a quantifier or \s, the user has chosen the spacing. */
			if (strspn(value, "?*+") == 0 && strncmp(value, "\\s", 2) != 0 &&
			    !(*value == '{' && strspn(value + 1, "0123456789") > 0)) {
				/* Possessive, so that [^"] or (?!null) tests the value. */
				to = stpcpy(to, "\"" ANY_SPACE ":" ANY_SPACE "+");
				at = value;
				continue;
			}
		}
		if (!in_class && *at == ',' && pattern_is_member(at + 1 + strspn(at + 1, " "))) {
			to = stpcpy(to, "," ANY_SPACE);
			at = strchr(at, '"');
			continue;
		}
		if (*at == '[' || *at == ']')
			in_class = *at == '[';
		else if (*at == '\\' && at[1])
			*to++ = *at++;
		*to++ = *at++;
	}
	return pattern;
}
