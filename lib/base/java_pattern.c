#include "base/affix.h"
#include "base/java_pattern.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define CLASS_DEPTH_MAX 32
#define UNIT_ESCAPE_LEN 6 /* \uXXXX */

static const char *const posix_classes[][2] = {
	{"{Lower}", "lower"}, {"{Upper}", "upper"}, {"{ASCII}", "ascii"},   {"{Alpha}", "alpha"},
	{"{Digit}", "digit"}, {"{Alnum}", "alnum"}, {"{Punct}", "punct"},   {"{Graph}", "graph"},
	{"{Print}", "print"}, {"{Blank}", "blank"}, {"{XDigit}", "xdigit"}, {"{Cntrl}", "cntrl"},
	{"{Space}", "space"},
};

static void skip(struct str *rest, size_t len)
{
	rest->data += len;
	rest->len -= len;
}

static void copy(struct str *rest, size_t len, struct out *out)
{
	len = MIN(len, rest->len);
	out_bytes(out, rest->data, len);
	skip(rest, len);
}

/* Up to and including `end`, or else all. */
static void copy_through(struct str *rest, const char *end, struct out *out)
{
	while (rest->len > 0 && !str_starts_with(*rest, str_of(end)))
		copy(rest, 1, out);
	copy(rest, strlen(end), out);
}

/* The value of a leading \uXXXX, or -1. */
static long peek_unit(struct str text)
{
	char digits[5] = {0};

	if (text.len < UNIT_ESCAPE_LEN || !str_starts_with(text, STR_LIT("\\u")))
		return -1;
	memcpy(digits, text.data + 2, 4);
	if (strspn(digits, "0123456789abcdefABCDEF") < 4)
		return -1;
	return strtol(digits, NULL, 16);
}

static bool translate_unit(struct str *rest, struct out *out)
{
	long code = peek_unit(*rest);

	if (code < 0)
		return false;
	skip(rest, UNIT_ESCAPE_LEN);

	long low = peek_unit(*rest);

	if (code >= 0xd800 && code < 0xdc00 && low >= 0xdc00 && low < 0xe000) {
		code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
		skip(rest, UNIT_ESCAPE_LEN);
	}
	out_printf(out, "\\x{%lx}", code);
	return true;
}

static void translate_property(struct str *rest, bool is_in_class, struct out *out)
{
	const char *negation = rest->data[1] == 'P' ? "^" : "";
	struct str name = {rest->data + 2, rest->len - 2};

	for (size_t i = 0; i < ARRAY_LEN(posix_classes); i++) {
		if (!str_skip(&name, str_of(posix_classes[i][0])))
			continue;
		if (is_in_class)
			out_printf(out, "[:%s%s:]", negation, posix_classes[i][1]);
		else
			out_printf(out, "[[:%s%s:]]", negation, posix_classes[i][1]);
		*rest = name;
		return;
	}
	if (str_starts_with(name, STR_LIT("{")))
		copy_through(rest, "}", out);
	else
		copy(rest, 3, out);
}

static bool is_class_escape(struct str text)
{
	return text.len >= 2 && text.data[0] == '\\' && text.data[1] &&
	       strchr("dDsSwWhHvVpP", text.data[1]);
}

static void translate_escape(struct str *rest, bool is_in_class, struct out *out)
{
	if (str_starts_with(*rest, STR_LIT("\\Q")))
		copy_through(rest, "\\E", out);
	else if (str_starts_with(*rest, STR_LIT("\\p")) || str_starts_with(*rest, STR_LIT("\\P")))
		translate_property(rest, is_in_class, out);
	else if (str_starts_with(*rest, STR_LIT("\\c")))
		copy(rest, 3, out);
	else if (!translate_unit(rest, out))
		copy(rest, 2, out);
}

/* Whether the text begins like [:alpha:]. */
static bool is_posix_bracket(struct str text)
{
	if (!str_skip(&text, STR_LIT("[:")))
		return false;
	(void)str_skip(&text, STR_LIT("^"));
	while (text.len > 0 && islower((unsigned char)text.data[0]))
		skip(&text, 1);
	return str_starts_with(text, STR_LIT(":]"));
}

/* The members of a class up to its end, a nested class or an intersection. */
static void translate_members(struct str *rest, bool is_first, struct out *out)
{
	bool follows_class = false;

	for (; rest->len > 0 && !str_starts_with(*rest, STR_LIT("&&")); is_first = false) {
		char next = rest->data[0];
		bool is_class = is_class_escape(*rest);

		if (is_posix_bracket(*rest)) {
			copy_through(rest, ":]", out);
		} else if (next == '[' || (next == ']' && !is_first)) {
			return;
		} else if (next == '\\') {
			translate_escape(rest, true, out);
		} else {
			struct str after = {rest->data + 1, rest->len - 1};

			if (next == '^' ||
			    (next == '-' && (follows_class || is_class_escape(after))))
				out_byte(out, '\\');
			copy(rest, 1, out);
		}
		follows_class = is_class;
	}
}

static bool translate_class(struct str *rest, unsigned depth, struct out *out);

/* One operand of an intersection, as alternatives. */
static bool translate_union(struct str *rest, unsigned depth, bool is_first, struct out *out)
{
	const char *separator = "";

	while (rest->len > 0 && !str_starts_with(*rest, STR_LIT("&&")) &&
	       (is_first || rest->data[0] != ']')) {
		out_text(out, separator);
		if (rest->data[0] != '[' || is_posix_bracket(*rest)) {
			out_byte(out, '[');
			translate_members(rest, is_first, out);
			out_byte(out, ']');
		} else if (!translate_class(rest, depth + 1, out)) {
			return false;
		}
		separator = "|";
		is_first = false;
	}
	return true;
}

/* Appends something that matches one character, and can take a quantifier. */
static bool translate_class(struct str *rest, unsigned depth, struct out *out)
{
	skip(rest, 1);

	bool is_negated = str_skip(rest, STR_LIT("^")), is_first = true;
	struct str members = *rest;
	size_t start = out->len;

	out_text(out, is_negated ? "[^" : "[");
	translate_members(rest, true, out);
	if (str_skip(rest, STR_LIT("]"))) {
		out_byte(out, ']');
		return true;
	}
	if (depth >= CLASS_DEPTH_MAX)
		return false;

	/* Not a plain class: each operand becomes a lookahead, followed by any character. */
	*rest = members;
	out->len = start;
	out_text(out, is_negated ? "(?:(?!" : "(?:(?=");
	do {
		out_text(out, "(?=");
		if (!translate_union(rest, depth, is_first, out))
			return false;
		out_byte(out, ')');
		is_first = false;
	} while (str_skip(rest, STR_LIT("&&")));
	out_text(out, ")(?s:.))");
	return str_skip(rest, STR_LIT("]"));
}

bool java_pattern_translate(struct str pattern, struct out *out)
{
	while (pattern.len > 0) {
		if (pattern.data[0] == '\\')
			translate_escape(&pattern, false, out);
		else if (pattern.data[0] != '[')
			copy(&pattern, 1, out);
		else if (!translate_class(&pattern, 0, out))
			return false;
	}
	return true;
}
