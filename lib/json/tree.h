/* A JSON text as an immutable tree in an arena, for readers that need more than one pass. Numbers
 * keep their digits, and objects all their members in order. json/scan.h describes the syntax and
 * the errors, and when to use jansson instead. */
#ifndef KAVKA_JSON_TREE_H
#define KAVKA_JSON_TREE_H

#include "base/arena.h"
#include "json/scan.h"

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

/* Gives the tree of one value in UTF-8. It is in `arena`, and borrows nothing. E_MALFORMED. */
MUST_USE int json_tree_parse(struct arena *arena, struct str text, enum json_syntax syntax,
			     const struct json_node **out, struct err *err);

/* The functions below accept NULL and nodes of any type. */

/* The last member with this key, as in Jackson's trees; NULL if there is none. */
const struct json_node *json_node_get(const struct json_node *object, const char *key);
/* The value of a string; NULL for other types, and if it contains NUL or an unpaired surrogate. */
const char *json_node_name(const struct json_node *node);
/* The type, for messages: "an object"; "nothing" for NULL. */
const char *json_node_word(const struct json_node *node);

static inline bool json_node_is(const struct json_node *node, json_type type)
{
	return node && node->type == type;
}

#endif
