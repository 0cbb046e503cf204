#include "backup/text_rows.h"

#include "base/hex.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#define NUMBER_LEN_MAX 20

struct text_rows text_rows_of(struct arena *arena, struct str text)
{
	return (struct text_rows){.arena = arena, .rest = text};
}

/* Removes and returns the part of `text` before the first `separator`. */
static struct str take_until(struct str *text, char separator)
{
	const char *end = memchr(text->data, separator, text->len);
	struct str head = {text->data, end ? (size_t)(end - text->data) : text->len};

	*text = (struct str){text->data + head.len, text->len - head.len};
	return head;
}

static void skip_separator(struct text_rows *r, struct str *text)
{
	if (text->len == 0)
		r->is_bad = true;
	else
		*text = (struct str){text->data + 1, text->len - 1};
}

bool text_rows_next(struct text_rows *r)
{
	r->is_bad |= r->fields.len > 0;
	if (r->is_bad || r->rest.len == 0)
		return false;
	r->line++;
	r->fields = take_until(&r->rest, '\n');
	skip_separator(r, &r->rest);
	r->keyword = take_until(&r->fields, ' ');
	return !r->is_bad;
}

bool text_rows_is(const struct text_rows *r, const char *keyword)
{
	return str_is(r->keyword, keyword);
}

static struct str text_rows_field(struct text_rows *r)
{
	struct str field;

	skip_separator(r, &r->fields);
	field = take_until(&r->fields, ' ');
	r->is_bad |= field.len == 0;
	return field;
}

int64_t text_rows_int(struct text_rows *r, int64_t min, int64_t max)
{
	struct str field = text_rows_field(r);
	char digits[NUMBER_LEN_MAX + 1] = "", *end;
	int64_t value;

	memcpy(digits, field.data, MIN(field.len, NUMBER_LEN_MAX));
	errno = 0;
	value = strtoll(digits, &end, 10);
	r->is_bad |= errno != 0 || (size_t)(end - digits) != field.len;
	r->is_bad |= value < min || value > max;
	return r->is_bad ? min : value;
}

struct str text_rows_str(struct text_rows *r)
{
	struct str field = text_rows_field(r);
	char *text;
	size_t len = 0;

	if (r->is_bad || str_is(field, "%"))
		return STR_LIT("");
	text = arena_strndup(r->arena, field.data, field.len);
	for (size_t i = 0; i < field.len; i++) {
		int byte = (uint8_t)text[i];

		if (byte == '%') {
			byte = hex_byte(text + i + 1);
			if (byte < 0) {
				r->is_bad = true;
				return STR_LIT("");
			}
			i += 2;
		}
		text[len++] = (char)byte;
	}
	text[len] = '\0';
	return (struct str){text, len};
}

struct uuid text_rows_uuid(struct text_rows *r)
{
	struct uuid id = {0};

	r->is_bad |= uuid_decode(&id, text_rows_field(r)) < 0;
	return id;
}

void text_rows_put_str(struct out *out, struct str text)
{
	out_text(out, text.len > 0 ? " " : " %");
	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = (uint8_t)text.data[i];

		if ((byte < 0x80 && isalnum(byte)) || byte == '.' || byte == '_' || byte == '-')
			out_byte(out, byte);
		else
			out_printf(out, "%%%02X", byte);
	}
}
