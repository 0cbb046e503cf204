#include "output/escape.h"

#include "base/byte_block.h"
#include "base/utf8.h"

#include <string.h>

#define REPLACEMENT_CHARACTER 0xfffd

/* The length of the prefix that contains no unsafe character. */
static size_t escape_safe_len(struct str text)
{
	const uint8_t *p = (const uint8_t *)text.data;
	size_t i = 0;

	while (i < text.len) {
		size_t len = 1;

		if (text.len - i >= BYTE_BLOCK_LEN) {
			const byte_block b = byte_block_load(p + i);
			const unsigned unprintable = byte_block_mask((b < 0x20) | (b == 0x7f));

			i += unprintable ? (size_t)__builtin_ctz(unprintable) : BYTE_BLOCK_LEN;
			if (!unprintable)
				continue;
		}
		if (p[i] < 0x20 || p[i] >= 0x7f) {
			len = utf8_char_len(p + i, text.len - i, NULL);
			if (len == 0 || utf8_is_control(p + i, len))
				break;
		}
		i += len;
	}
	return i;
}

bool escape_is_needed(struct str text)
{
	return escape_safe_len(text) < text.len;
}

/* Moves the safe prefix of `text` to `out`. Returns whether an unsafe character follows. */
static bool escape_copy_safe(struct out *out, struct str *text)
{
	size_t len = escape_safe_len(*text);

	if (len > 0) {
		out_bytes(out, text->data, len);
		*text = (struct str){text->data + len, text->len - len};
	}
	return text->len > 0;
}

void escape_terminal(struct out *out, struct str text, enum escape_layout layout)
{
	/* One byte at a time: the rest of an unsafe character is not UTF-8, so it is unsafe too. */
	for (; escape_copy_safe(out, &text); text.data++, text.len--) {
		uint8_t c = (uint8_t)text.data[0];
		bool is_crlf = c == '\r' && text.len > 1 && text.data[1] == '\n';

		if (layout == ESCAPE_KEEP_LINES && (c == '\n' || c == '\t' || is_crlf))
			out_byte(out, c);
		else if (c == '\n')
			out_text(out, "\\n");
		else if (c == '\r')
			out_text(out, "\\r");
		else if (c == '\t')
			out_text(out, "\\t");
		else
			out_printf(out, "\\x%02x", c);
	}
}

const char *escape_terminal_str(struct arena *arena, struct str text)
{
	const char *copy;
	struct out out;

	if (!escape_is_needed(text))
		return text.len > 0 ? arena_strndup(arena, text.data, text.len) : "";
	out_init(&out, SIZE_MAX / 2);
	escape_terminal(&out, text, ESCAPE_ONE_LINE);
	copy = arena_strndup(arena, (const char *)out.data, out.len);
	out_fini(&out);
	return copy;
}

const char *escape_terminal_text(struct arena *arena, const char *text)
{
	return escape_is_needed(str_of(text)) ? escape_terminal_str(arena, str_of(text)) : text;
}

static unsigned escape_code_point(const uint8_t *p, size_t len)
{
	unsigned code = len == 1 ? p[0] : p[0] & 0x7fu >> len;

	for (size_t i = 1; i < len; i++)
		code = code << 6 | (p[i] & 0x3fu);
	return code;
}

void escape_json(struct out *out, struct str json)
{
	while (escape_copy_safe(out, &json)) {
		const uint8_t *p = (const uint8_t *)json.data;
		size_t len = utf8_char_len(p, json.len, NULL);
		unsigned code = len > 0 ? escape_code_point(p, len) : REPLACEMENT_CHARACTER;

		/* In valid JSON these three occur only between tokens. */
		if (code == '\n' || code == '\t')
			out_byte(out, *p);
		else if (code == '\r')
			out_byte(out, ' ');
		else
			out_printf(out, "\\u%04x", code);
		len = MAX(len, (size_t)1);
		json = (struct str){json.data + len, json.len - len};
	}
}

void escape_shell(struct out *out, struct str word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789-_./:,=+@%";
	/* The command line is displayed and pasted, so it must be safe for a terminal too. */
	bool has_escapes = escape_is_needed(word);
	size_t len = 0;

	while (len < word.len && memchr(plain, word.data[len], sizeof(plain) - 1))
		len++;
	if (len > 0 && len == word.len) {
		out_bytes(out, word.data, len);
		return;
	}
	out_text(out, has_escapes ? "$'" : "'");
	for (size_t i = 0; i < word.len; i += len) {
		len = MAX(utf8_char_len((const uint8_t *)word.data + i, word.len - i, NULL),
			  (size_t)1);
		if (word.data[i] == '\'')
			out_text(out, has_escapes ? "\\x27" : "'\\''");
		else if (word.data[i] == '\\' && has_escapes)
			out_text(out, "\\\\");
		else
			escape_terminal(out, (struct str){word.data + i, len}, ESCAPE_ONE_LINE);
	}
	out_byte(out, '\'');
}

bool escape_has_any(struct str text, const char bytes[4])
{
	size_t i = 0;

	for (; text.len - i >= BYTE_BLOCK_LEN; i += BYTE_BLOCK_LEN) {
		const byte_block b = byte_block_load(text.data + i);

		if (byte_block_mask((b == (int8_t)bytes[0]) | (b == (int8_t)bytes[1]) |
				    (b == (int8_t)bytes[2]) | (b == (int8_t)bytes[3])))
			return true;
	}
	for (; i < text.len; i++) {
		const char c = text.data[i];

		if (c == bytes[0] || c == bytes[1] || c == bytes[2] || c == bytes[3])
			return true;
	}
	return false;
}

void escape_csv(struct out *out, struct str field)
{
	if (escape_has_any(field, (const char[]){',', '"', '\r', '\n'}))
		escape_csv_quoted(out, field);
	else
		out_bytes(out, field.data, field.len);
}

void escape_csv_quoted(struct out *out, struct str field)
{
	out_byte(out, '"');
	while (field.len > 0) {
		const char *quote = memchr(field.data, '"', field.len);
		const size_t len = quote ? (size_t)(quote - field.data) + 1 : field.len;

		out_bytes(out, field.data, len);
		if (quote)
			out_byte(out, '"');
		field = (struct str){field.data + len, field.len - len};
	}
	out_byte(out, '"');
}
