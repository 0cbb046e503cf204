#include "cmd/cli/records/key_delimiter.h"

const char *key_delimiter_unescape(struct arena *a, const char *text)
{
	if (!text)
		return NULL;

	char *out = arena_strdup(a, text), *to = out;

	for (; *text; text++) {
		if (text[0] == '\\' && (text[1] == 't' || text[1] == '\\'))
			*to++ = *++text == 't' ? '\t' : '\\';
		else
			*to++ = *text;
	}
	*to = '\0';
	return out;
}
