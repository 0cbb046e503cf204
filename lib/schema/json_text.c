#include "schema/json_text.h"

#include "base/utf8.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

/* A character below 0x80. */
static void text_ascii(struct out *out, uint8_t c)
{
	static const char letters[] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f',
				       ['\r'] = 'r', ['"'] = '"',  ['\\'] = '\\'};

	if (c < sizeof(letters) && letters[c]) {
		out_byte(out, '\\');
		out_byte(out, (uint8_t)letters[c]);
	} else if (c < 0x20) {
		out_printf(out, "\\u%04X", c);
	} else {
		out_byte(out, c);
	}
}

void json_text_string(struct out *out, struct str s)
{
	const uint8_t *p = (const uint8_t *)s.data;
	size_t i = 0;

	if (!utf8_is_valid(s)) {
		struct out repaired;

		out_init(&repaired, SIZE_MAX / 2);
		utf8_repair(&repaired, s);
		json_text_string(out, (struct str){(const char *)repaired.data, repaired.len});
		out_fini(&repaired);
		return;
	}
	out_byte(out, '"');
	while (i < s.len) {
		size_t run = i;

		while (run < s.len && p[run] >= 0x20 && p[run] != '"' && p[run] != '\\')
			run++;
		if (run > i)
			out_bytes(out, p + i, run - i);
		if (run < s.len)
			text_ascii(out, p[run++]);
		i = run;
	}
	out_byte(out, '"');
}

void json_text_latin1(struct out *out, uint8_t c)
{
	if (c < 0x80) {
		text_ascii(out, c);
	} else {
		out_byte(out, (uint8_t)(0xc0 | c >> 6));
		out_byte(out, (uint8_t)(0x80 | (c & 0x3f)));
	}
}

/* ---- Scanning ----------------------------------------------------------------------------- */

/* Has either `out` or `arena`. */
struct scanner {
	const char *start, *pos, *end;
	enum json_syntax syntax;
	struct out *out;     /* receives the tokens */
	bool is_indented;    /* out */
	struct arena *arena; /* receives the tree */
	unsigned depth;
	struct err *err;
};

static int scan_value(struct scanner *s, struct json_node *node);

static int scan_bad(struct scanner *s)
{
	size_t at = (size_t)(s->pos - s->start);

	if (s->pos == s->end)
		return err_set(s->err, E_MALFORMED, "is no JSON: it ends too early");
	return err_set(s->err, E_MALFORMED, "is no JSON: unexpected byte 0x%02x at %zu",
		       (unsigned char)*s->pos, at);
}

static bool scan_is(const struct scanner *s, char c)
{
	return s->pos < s->end && *s->pos == c;
}

/* Skips one comment. An unterminated one is left for the caller to reject. */
static bool scan_comment(struct scanner *s)
{
	const char *close;

	if (s->syntax != JSON_SYNTAX_COMMENTS || s->end - s->pos < 2 || *s->pos != '/')
		return false;
	if (s->pos[1] == '/') {
		while (s->pos < s->end && *s->pos != '\n' && *s->pos != '\r')
			s->pos++;
		return true;
	}
	close = s->pos[1] == '*' ? memmem(s->pos + 2, (size_t)(s->end - s->pos - 2), "*/", 2)
				 : NULL;
	if (close)
		s->pos = close + 2;
	return close;
}

static void scan_space(struct scanner *s)
{
	do {
		while (s->pos < s->end &&
		       (*s->pos == ' ' || *s->pos == '\t' || *s->pos == '\r' || *s->pos == '\n'))
			s->pos++;
	} while (scan_comment(s));
}

static void scan_emit(struct scanner *s, struct str token)
{
	if (s->out)
		out_bytes(s->out, token.data, token.len);
}

static void scan_emit_line(struct scanner *s, unsigned level)
{
	if (s->is_indented)
		out_printf(s->out, "\n%*s", (int)(2 * level), "");
}

/* The value of four hexadecimal digits. */
static uint32_t escape_unit(const char *digits)
{
	char text[5] = "";

	memcpy(text, digits, 4);
	return (uint32_t)strtoul(text, NULL, 16);
}

/* The code point of the validated \u escape or surrogate pair at *pos, which is advanced. */
static uint32_t escape_code_point(const char **pos)
{
	uint32_t high = escape_unit(*pos + 2), low;

	*pos += 6;
	if ((high & 0xfc00) != 0xd800 || (*pos)[0] != '\\' || (*pos)[1] != 'u')
		return high;
	low = escape_unit(*pos + 2);
	if ((low & 0xfc00) != 0xdc00)
		return high;
	*pos += 6;
	return 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff);
}

/* Stores a code point as UTF-8 and returns the length. */
static size_t code_point_put(char *to, uint32_t c)
{
	static const uint8_t leads[] = {0, 0, 0xc0, 0xe0, 0xf0};
	size_t len = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

	for (size_t i = len - 1; i > 0; i--, c >>= 6)
		to[i] = (char)(0x80 | (c & 0x3f));
	to[0] = (char)(leads[len] | c);
	return len;
}

/* The value of a validated string literal, quotes included. */
static struct str string_decode(struct arena *arena, struct str literal)
{
	static const char controls[128] = {
		['b'] = '\b', ['t'] = '\t', ['n'] = '\n', ['f'] = '\f', ['r'] = '\r'};
	const char *pos = literal.data + 1, *end = literal.data + literal.len - 1;
	char *text = arena_alloc(arena, literal.len);
	size_t len = 0;

	while (pos < end) {
		if (*pos != '\\') {
			text[len++] = *pos++;
		} else if (pos[1] == 'u') {
			len += code_point_put(text + len, escape_code_point(&pos));
		} else {
			text[len++] =
				controls[(uint8_t)pos[1]] ? controls[(uint8_t)pos[1]] : pos[1];
			pos += 2;
		}
	}
	text[len] = '\0';
	return (struct str){text, len};
}

static int scan_string(struct scanner *s, struct json_node *node)
{
	struct str literal = {s->pos++, 0};
	uint32_t unit;

	node->type = JSON_STRING;
	for (; s->pos < s->end && *s->pos != '"'; s->pos++) {
		if ((unsigned char)*s->pos < 0x20)
			return scan_bad(s);
		if (*s->pos != '\\')
			continue;
		s->pos++;
		if (s->pos == s->end || !*s->pos || !strchr("\"\\/bfnrtu", *s->pos))
			return scan_bad(s);
		if (*s->pos != 'u')
			continue;
		for (unsigned i = 0; i < 4; i++) {
			s->pos++;
			if (s->pos == s->end || !*s->pos ||
			    !strchr("0123456789abcdefABCDEF", *s->pos))
				return scan_bad(s);
		}
		unit = escape_unit(s->pos - 3);
		node->has_escaped_alnum |= unit < 0x80 && isalnum((int)unit);
	}
	if (s->pos == s->end)
		return scan_bad(s);
	s->pos++;
	literal.len = (size_t)(s->pos - literal.data);
	scan_emit(s, literal);
	if (s->arena)
		node->text = string_decode(s->arena, literal);
	return 0;
}

static bool scan_digits(struct scanner *s)
{
	const char *start = s->pos;

	while (s->pos < s->end && *s->pos >= '0' && *s->pos <= '9')
		s->pos++;
	return s->pos > start;
}

static int scan_number(struct scanner *s, struct json_node *node)
{
	struct str literal = {s->pos, 0};

	node->type = JSON_INTEGER;
	if (scan_is(s, '-'))
		s->pos++;
	if (scan_is(s, '0') && s->syntax != JSON_SYNTAX_LEADING_ZEROS)
		s->pos++;
	else if (!scan_digits(s))
		return scan_bad(s);
	if (scan_is(s, '.')) {
		node->type = JSON_REAL;
		s->pos++;
		if (!scan_digits(s))
			return scan_bad(s);
	}
	if (scan_is(s, 'e') || scan_is(s, 'E')) {
		node->type = JSON_REAL;
		s->pos++;
		if (scan_is(s, '+') || scan_is(s, '-'))
			s->pos++;
		if (!scan_digits(s))
			return scan_bad(s);
	}
	literal.len = (size_t)(s->pos - literal.data);
	scan_emit(s, literal);
	if (s->arena)
		node->text = str_dup(s->arena, literal);
	return 0;
}

static int scan_word(struct scanner *s, struct json_node *node, json_type type, struct str word)
{
	if ((size_t)(s->end - s->pos) < word.len || memcmp(s->pos, word.data, word.len) != 0)
		return scan_bad(s);
	node->type = type;
	s->pos += word.len;
	scan_emit(s, word);
	return 0;
}

/* The key of a member, and its colon. */
static int scan_key(struct scanner *s, struct json_node *member)
{
	struct json_node key = {0};
	int rc = scan_is(s, '"') ? scan_string(s, &key) : scan_bad(s);

	if (rc < 0)
		return rc;
	scan_space(s);
	if (!scan_is(s, ':'))
		return scan_bad(s);
	s->pos++;
	scan_emit(s, s->is_indented ? STR_LIT(": ") : STR_LIT(":"));
	member->key = key.text;
	return 0;
}

static int scan_members(struct scanner *s, struct json_node *node, char close)
{
	struct json_node **link = &node->first;

	node->type = close == '}' ? JSON_OBJECT : JSON_ARRAY;
	scan_emit(s, (struct str){s->pos++, 1});
	for (scan_space(s); !scan_is(s, close); scan_space(s)) {
		struct json_node member = {0};
		int rc;

		if (node->count++ > 0) {
			if (!scan_is(s, ','))
				return scan_bad(s);
			scan_emit(s, (struct str){s->pos++, 1});
			scan_space(s);
		}
		scan_emit_line(s, s->depth);
		rc = close == '}' ? scan_key(s, &member) : 0;
		if (rc == 0)
			rc = scan_value(s, &member);
		if (rc < 0)
			return rc;
		if (s->arena) {
			*link = arena_memdup(s->arena, &member, sizeof(member));
			link = &(*link)->next;
		}
	}
	if (node->count > 0)
		scan_emit_line(s, s->depth - 1);
	scan_emit(s, (struct str){s->pos++, 1});
	return 0;
}

static int scan_value(struct scanner *s, struct json_node *node)
{
	int rc;

	scan_space(s);
	if (s->pos == s->end)
		return scan_bad(s);
	if (++s->depth > JSON_TEXT_DEPTH_MAX)
		return err_set(s->err, E_MALFORMED, "is nested deeper than %d",
			       JSON_TEXT_DEPTH_MAX);
	switch (*s->pos) {
	case '{': rc = scan_members(s, node, '}'); break;
	case '[': rc = scan_members(s, node, ']'); break;
	case '"': rc = scan_string(s, node); break;
	case 't': rc = scan_word(s, node, JSON_TRUE, STR_LIT("true")); break;
	case 'f': rc = scan_word(s, node, JSON_FALSE, STR_LIT("false")); break;
	case 'n': rc = scan_word(s, node, JSON_NULL, STR_LIT("null")); break;
	default: rc = scan_number(s, node); break;
	}
	s->depth--;
	return rc;
}

static int scan_text(struct scanner *s, struct str text, struct json_node *root)
{
	int rc;

	if (!utf8_is_valid(text))
		return err_set(s->err, E_MALFORMED, "is no JSON: byte %zu is no UTF-8",
			       utf8_valid_len(text));
	s->start = s->pos = text.data;
	s->end = text.data + text.len;
	rc = scan_value(s, root);
	if (rc < 0)
		return rc;
	scan_space(s);
	return s->pos == s->end ? 0 : scan_bad(s);
}

int json_text_compact(struct out *out, struct str text, struct err *err)
{
	struct scanner s = {.out = out, .err = err};

	return scan_text(&s, text, &(struct json_node){0});
}

int json_text_indent(struct out *out, struct str text, struct err *err)
{
	struct scanner s = {.out = out, .is_indented = true, .err = err};

	return scan_text(&s, text, &(struct json_node){0});
}

int json_text_parse(struct arena *arena, struct str text, enum json_syntax syntax,
		    const struct json_node **out, struct err *err)
{
	struct scanner s = {.syntax = syntax, .arena = arena, .err = err};
	struct json_node *root = arena_zalloc(arena, sizeof(*root));

	*out = root;
	return scan_text(&s, text, root);
}

/* ---- Trees -------------------------------------------------------------------------------- */

const struct json_node *json_node_get(const struct json_node *object, const char *key)
{
	const struct json_node *found = NULL;

	if (!json_node_is(object, JSON_OBJECT))
		return NULL;
	for (const struct json_node *member = object->first; member; member = member->next) {
		if (str_is(member->key, key))
			found = member;
	}
	return found;
}

const char *json_node_name(const struct json_node *node)
{
	if (!json_node_is(node, JSON_STRING) || strlen(node->text.data) != node->text.len)
		return NULL;
	return utf8_is_valid(node->text) ? node->text.data : NULL;
}

static const char *const type_words[] = {
	[JSON_OBJECT] = "an object", [JSON_ARRAY] = "an array",  [JSON_STRING] = "a string",
	[JSON_INTEGER] = "a number", [JSON_REAL] = "a fraction", [JSON_TRUE] = "true",
	[JSON_FALSE] = "false",      [JSON_NULL] = "null"};

const char *json_text_word(const json_t *json)
{
	return json ? type_words[json_typeof(json)] : "nothing";
}

const char *json_node_word(const struct json_node *node)
{
	return node ? type_words[node->type] : "nothing";
}
