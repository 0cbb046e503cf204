/* JSON Schema (drafts 4 to 2020-12) as a graph in which each node has one kind of constraint.
 *
 * A schema with several kinds, such as "type" beside "enum" or "$ref", is the intersection of them;
 * a list of types is a union. A "$ref" is resolved within the schema and its references, by name or
 * "$id", and never over the network. */
#ifndef KAVKA_SCHEMA_JSON_SCHEMA_H
#define KAVKA_SCHEMA_JSON_SCHEMA_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

enum shape_kind {
	SHAPE_ALL_OF, /* without parts: accepts everything */
	SHAPE_ANY_OF, /* anyOf and oneOf; without parts: accepts nothing */
	SHAPE_NOT,    /* one part */
	SHAPE_ENUM,   /* `json` is the array of values; const has one */
	SHAPE_TYPE,   /* `json` is the schema, with the keywords of `type` */
};

struct shape {
	enum shape_kind kind;
	const char *type;
	json_t *json;
	const struct shape **parts;
	size_t part_count;
	bool is_one_of; /* of SHAPE_ANY_OF: a value must match only one part */
	const struct json_schema *schema;
};

struct json_schema *json_schema_new(void);
void json_schema_free(struct json_schema *s); /* NULL is fine */
/* References come first, with their names; the schema itself last, with NULL. E_INVALID. */
MUST_USE int json_schema_add(struct json_schema *s, const char *name, const char *text,
			     struct err *err);
const struct shape *json_schema_root(const struct json_schema *s);
/* The shape of a subschema of a SHAPE_TYPE. NULL, an absent one, accepts everything. */
const struct shape *json_schema_shape(const struct json_schema *s, const json_t *subschema);

/* For a walk over the JSON itself, in which all numbers are reals. A resource is the schema that
 * "#" refers to, at first the document. */
json_t *json_schema_document(const struct json_schema *s);
/* The resource of a subschema's keywords, given that of its parent. */
json_t *json_schema_resource(json_t *subschema, json_t *enclosing);
/* The target of the subschema's "$ref"; NULL if there is none. Replaces the enclosing *resource
 * with that of the target. `arena` is for scratch space. */
json_t *json_schema_follow(const struct json_schema *s, struct arena *arena, json_t *subschema,
			   json_t **resource);
/* Searches the text for one of the schema's regular expressions, which is compiled on first use, so
 * calls must not be concurrent. 1 if it is found, 0 if not, E_INVALID if it does not compile, and
 * E_TOO_LARGE if the match reaches one of PCRE2's limits. */
int json_schema_search(const struct json_schema *s, const char *regex, struct str text);

#endif
