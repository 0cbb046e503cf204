/* JSON as text: strings as Java's libraries spell them, and one scanner that validates a text and
 * either reformats it or builds a tree.
 *
 * Schemas and values are not parsed with jansson, which converts numbers while parsing and rejects
 * some of what RFC 8259 and Jackson allow: integers beyond 64 bits, \u0000 in keys, unpaired
 * surrogates. Here a number keeps its digits, and an object keeps all members in their order. */
#ifndef KAVKA_SCHEMA_JSON_TEXT_H
#define KAVKA_SCHEMA_JSON_TEXT_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

#define JSON_TEXT_DEPTH_MAX 1024 /* bounds the stack; Jackson allows 1000 */

struct json_node {
	json_type type;         /* JSON_INTEGER: a number without fraction and exponent */
	bool has_escaped_alnum; /* string: its literal has an ASCII letter or digit as \u00XX */
	/* A number's literal or a string's value, else null. Like `key` it is terminated, may
	 * contain NUL, and is UTF-8 unless it has an unpaired surrogate (three bytes, as WTF-8). */
	struct str text;
	struct str key;          /* of a member of an object; may repeat */
	struct json_node *first; /* member or element */
	struct json_node *next;  /* sibling */
	size_t count;            /* of members or elements */
};

enum json_syntax {
	JSON_SYNTAX_STRICT,
	JSON_SYNTAX_COMMENTS, /* both kinds of C comments count as white space */
	JSON_SYNTAX_LEADING_ZEROS, /* 007 is 7 */
};

/* Appends a quoted string; bytes that are no UTF-8 become U+FFFD. */
void json_text_string(struct out *out, struct str s);
/* Appends one character of ISO-8859-1 as it appears between the quotes. */
void json_text_latin1(struct out *out, uint8_t c);

/* Appends one JSON value without space between its tokens. E_MALFORMED with the place; then
 * `out` holds a part. */
MUST_USE int json_text_compact(struct out *out, struct str text, struct err *err);
/* The same with one member or element per line, indented by two spaces per level. */
MUST_USE int json_text_indent(struct out *out, struct str text, struct err *err);

/* Gives the tree of one JSON value, allocated in `arena`. E_MALFORMED with the place. */
MUST_USE int json_text_parse(struct arena *arena, struct str text, enum json_syntax syntax,
			     const struct json_node **out, struct err *err);

/* The last member with this key, as in Jackson's trees; NULL if there is none. These three accept
 * NULL and nodes of any type. */
const struct json_node *json_node_get(const struct json_node *object, const char *key);
/* The value of a string; NULL for other types, and if it contains NUL or an unpaired surrogate. */
const char *json_node_name(const struct json_node *node);
static inline bool json_node_is(const struct json_node *node, json_type type)
{
	return node && node->type == type;
}

/* What a value is, for messages: "an object"; "nothing" for NULL. */
const char *json_text_word(const json_t *json);
const char *json_node_word(const struct json_node *node);

#endif
