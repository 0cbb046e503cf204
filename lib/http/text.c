#include "http/text.h"

#include "base/hex.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define URI_UNRESERVED "-._~"

/* Letters and digits are never encoded. */
static void escape(struct out *out, const char *text, const char *unreserved)
{
	for (const unsigned char *c = (const unsigned char *)text; *c; c++) {
		if ((isascii(*c) && isalnum(*c)) || strchr(unreserved, *c))
			out_byte(out, *c);
		else
			out_printf(out, "%%%02X", *c);
	}
}

static char *escape_in_arena(const char *text, const char *unreserved, struct arena *arena)
{
	struct out out;

	out_init(&out, SIZE_MAX / 2);
	escape(&out, text, unreserved);
	out_byte(&out, '\0');

	char *encoded = arena_memdup(arena, out.data, out.len);

	out_fini(&out);
	return encoded;
}

void http_escape(struct out *out, const char *text)
{
	escape(out, text, URI_UNRESERVED);
}

char *http_percent_encode(const char *text, struct arena *arena)
{
	return escape_in_arena(text, URI_UNRESERVED, arena);
}

const char *http_percent_decode(struct arena *arena, struct str text)
{
	char *out = arena_zalloc(arena, text.len + 1), *end = out;

	for (size_t i = 0; i < text.len; i++) {
		const char *at = text.data + i;
		int byte = *at == '%' && i + 2 < text.len ? hex_byte(at + 1) : -1;

		if (byte >= 0) {
			*end++ = (char)(byte ? byte : 0xff);
			i += 2;
		} else {
			*end++ = *at;
		}
	}
	return out;
}

char *http_form_encode(const char *text, struct arena *arena)
{
	char *encoded = escape_in_arena(text, "-._* ", arena);

	for (char *c = encoded; *c; c++)
		if (*c == ' ')
			*c = '+';
	return encoded;
}

void http_form_add(struct text_list *form, const char *name, const char *value)
{
	if (value)
		text_list_add(form, "%s=%s", name, http_form_encode(value, form->arena));
}

/* "deflate, gzip;q=0.5", but not "gzip;q=0" (RFC 9110, 12.5.3). */
bool http_accepts_gzip(const char *codings)
{
	const char *at = codings ? strcasestr(codings, "gzip") : NULL;

	if (!at)
		return false;
	at += strlen("gzip");
	at += strspn(at, " \t;");
	return strncasecmp(at, "q=", 2) != 0 || strtod(at + 2, NULL) > 0;
}

bool http_type_is_json(const char *type)
{
	return type && str_is_nocase((struct str){type, strcspn(type, "; \t")}, "application/json");
}
