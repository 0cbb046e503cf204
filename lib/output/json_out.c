#include "output/json_out.h"

#include "base/utf8.h"
#include "output/number_text.h"
#include "output/print.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* How many bytes from `p` on stand for themselves inside a string. Eight are looked at at once: a
 * high bit is set in `special` if any is an escape, DEL, or not of ASCII. */
static size_t json_plain_len(const uint8_t *p, size_t len)
{
	const uint64_t each = 0x0101010101010101, high = 0x80 * each;
	size_t i = 0;

	for (uint64_t eight; len - i >= sizeof(eight); i += sizeof(eight)) {
		uint64_t special;

		memcpy(&eight, p + i, sizeof(eight));
		special = eight | (eight + each) | (eight - 0x20 * each) |
			  ((eight ^ '"' * each) - each) | ((eight ^ '\\' * each) - each);
		if (special & high)
			break;
	}
	while (i < len && p[i] >= 0x20 && p[i] < 0x7f && p[i] != '"' && p[i] != '\\')
		i++;
	return i;
}

static void json_out_escaped(uint8_t c)
{
	static const char letters[0x20] = {
		['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};

	if (c >= 0x20 || letters[c]) {
		print_byte('\\');
		print_byte(c >= 0x20 ? (char)c : letters[c]);
	} else {
		print_text("\\u%04x", c);
	}
}

/* Bytes that are not UTF-8 become U+FFFD. */
static void json_out_quoted(struct str s)
{
	const uint8_t *p = (const uint8_t *)s.data;

	print_byte('"');
	for (size_t i = 0, len; i < s.len; i += MAX(len, (size_t)1)) {
		size_t from = i;

		for (;; i += len) {
			i += json_plain_len(p + i, s.len - i);
			len = i < s.len && p[i] >= 0x7f ? utf8_char_len(p + i, s.len - i, NULL) : 0;
			if (len == 0 || utf8_is_control(p + i, len))
				break;
		}
		print_bytes(p + from, i - from);
		if (i == s.len)
			break;
		if (p[i] < 0x7f)
			json_out_escaped(p[i]);
		else
			print_json_text((struct str){s.data + i, MAX(len, (size_t)1)});
	}
	print_byte('"');
}

static void json_out_line(const struct json_out *j)
{
	print_byte('\n');
	for (unsigned i = 0; i < j->depth; i++)
		print_bytes("  ", 2);
}

static void json_out_key(struct json_out *j, const char *key)
{
	if (j->has_before)
		print_byte(',');
	if (j->is_pretty && j->depth > 0)
		json_out_line(j);
	j->has_before = true;
	if (key) {
		json_out_quoted(str_of(key));
		print_byte(':');
		if (j->is_pretty)
			print_byte(' ');
	}
}

void json_out_open(struct json_out *j, const char *key, char bracket)
{
	json_out_key(j, key);
	print_byte(bracket);
	j->has_before = false;
	j->depth++;
}

void json_out_close(struct json_out *j, char bracket)
{
	j->depth--;
	if (j->is_pretty && j->has_before)
		json_out_line(j);
	print_byte(bracket);
	j->has_before = true;
}

void json_out_str(struct json_out *j, const char *key, struct str value)
{
	json_out_key(j, key);
	if (str_is_null(value))
		print_bytes("null", 4);
	else
		json_out_quoted(value);
}

void json_out_text(struct json_out *j, const char *key, const char *value)
{
	json_out_str(j, key, str_of(value));
}

void json_out_int(struct json_out *j, const char *key, int64_t value)
{
	json_out_key(j, key);
	print_int(value);
}

void json_out_double(struct json_out *j, const char *key, double value)
{
	char text[NUMBER_TEXT_MAX];
	uint64_t bits;

	if (!isfinite(value)) {
		json_out_null(j, key);
		return;
	}
	memcpy(&bits, &value, sizeof(bits));
	json_out_key(j, key);
	print_text("%s", number_text_double(bits, text));
}

void json_out_bool(struct json_out *j, const char *key, bool value)
{
	json_out_key(j, key);
	print_text(value ? "true" : "false");
}

void json_out_raw(struct json_out *j, const char *key, struct str json)
{
	json_out_key(j, key);
	print_json_text(json);
}

void json_out_null(struct json_out *j, const char *key)
{
	json_out_str(j, key, STR_NULL);
}

static void json_out_base64(struct str s)
{
	print_byte('"');
	print_base64(s.data, s.len);
	print_byte('"');
}

void json_out_bytes(struct json_out *j, const char *key, struct str value)
{
	char encoding[64];

	if (str_is_null(value) || utf8_is_valid(value)) {
		json_out_str(j, key, value);
		return;
	}
	json_out_key(j, key);
	json_out_base64(value);
	snprintf(encoding, sizeof(encoding), "%sEncoding", key);
	json_out_text(j, encoding, "base64");
}
