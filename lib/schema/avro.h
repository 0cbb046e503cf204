/* Avro schemas, and the conversion of values between the binary and the JSON encoding.
 *
 *	struct avro_schema *s = avro_schema_new();
 *	rc = avro_schema_add(s, reference_text, &err);	// its references first
 *	rc = avro_schema_add(s, text, &err);		// the schema itself, last
 *	rc = avro_read(s, AVRO_STYLE_STANDARD, bytes, &json, &err);
 *	rc = avro_write(s, AVRO_DECIMALS_CHECKED, json_text, &bytes, &err);
 *
 * JSON is Avro's JSON encoding, spelled as Java's JsonEncoder does: a value of a union is
 * {"BRANCH":value} or null, bytes and fixed are strings of U+0000..U+00FF, NaN and the infinities
 * are strings. Logical types are shown as their underlying type. The writer also accepts a plain
 * value where it identifies one branch of a union, a number for a decimal, a field's alias,
 * and the text of a date or time (avro_logical.h). It fills in the defaults of missing fields.
 *
 * Schemas and values that Java's Avro accepts are accepted, except where Java would lose data:
 * unknown or repeated fields, unpaired surrogates, bytes above U+00FF, fractions for integers,
 * overflow to infinity, and decimals given as text (avro_number.h). A float or double is the one
 * nearest to the number given.
 *
 * Names may have any characters: the registry validates them when a schema is registered, and older
 * registries have accepted dashes and leading digits.
 *
 * If the whole schema is "bytes", the datum has no length prefix, as in Confluent's serializers.
 *
 * avro_read() is one visitor of the decoder, avro_decode.h.
 * Source: Apache Avro 1.12 specification; Schema.java, ParseContext.java, io/JsonDecoder.java. */
#ifndef KAVKA_SCHEMA_AVRO_H
#define KAVKA_SCHEMA_AVRO_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/map.h"
#include "json/tree.h"

#define AVRO_DEPTH_MAX 1024            /* nesting of values; a union counts as a level */
#define AVRO_VALUES_FREE (1024 * 1024) /* budget for zero-length values in one datum */
/* Of a definition's full name. Bounds memory: its namespace is copied into every nested name. */
#define AVRO_NAME_BYTES_MAX 1024
/* Of a parsed schema with its references, whose names can be 250 times as large as its text. */
#define AVRO_SCHEMA_BYTES_MAX ((size_t)128 << 20)

enum avro_kind {
	AVRO_NULL,
	AVRO_BOOLEAN,
	AVRO_INT,
	AVRO_LONG,
	AVRO_FLOAT,
	AVRO_DOUBLE,
	AVRO_BYTES,
	AVRO_STRING,
	AVRO_RECORD,
	AVRO_ENUM,
	AVRO_FIXED,
	AVRO_ARRAY,
	AVRO_MAP,
	AVRO_UNION,
	AVRO_KIND_COUNT,
};

struct avro_field {
	struct str name; /* terminated */
	struct avro_type *type;
	const struct json_node *default_value; /* NULL: none */
	const struct json_node *aliases;       /* array; NULL: none */
	const struct json_node *json;          /* its declaration, with all attributes */
};

/* A named type may be used before its definition. */
enum avro_state { AVRO_DEFINED, AVRO_DEFINING, AVRO_UNDEFINED };

struct avro_type {
	enum avro_kind kind;
	enum avro_state state;
	const char *name;            /* in unions and messages: full name, or the type keyword */
	struct map_node node;        /* named types: in the schema's `names` */
	struct avro_field *fields;   /* record */
	struct avro_field **by_name; /* record: the fields, sorted */
	struct avro_type **branches; /* union; array and map have one: the items */
	const char **symbols;        /* enum */
	size_t count;                /* of fields, branches or symbols; bytes of a fixed */
	bool is_decimal;             /* bytes, fixed: logical type decimal or big-decimal */
	int32_t precision, scale;    /* is_decimal; precision 0: absent or invalid */
	/* The object that defines it, with all attributes; NULL for a union or a bare name. */
	const struct json_node *json;
};

struct avro_schema {
	struct arena arena;
	struct map names;
	struct avro_type *root;       /* of the text that was added last */
	const struct json_node *json; /* that text */
};

struct avro_schema *avro_schema_new(void);
void avro_schema_free(struct avro_schema *s); /* NULL is fine */

/* Parses one schema; the names that it defines are known to those added after it. E_INVALID with
 * the reason. */
MUST_USE int avro_schema_add(struct avro_schema *s, struct str text, struct err *err);

/* The same, but names may stay undefined: for a schema whose references are not at hand. The result
 * can be inspected, but not used to read or write. */
MUST_USE int avro_schema_add_unresolved(struct avro_schema *s, struct str text, struct err *err);

/* The name of a record, enum or fixed at the root; NULL for other types. */
const char *avro_schema_name(const struct avro_schema *s);

/* How the reader shows unions and logical types. The writer takes all styles. In the plain style, a
 * value other than a number still names its branch if the writer could not infer it. */
enum avro_style {
	AVRO_STYLE_STANDARD, /* Avro's JSON encoding: {"string":"x"}, and a decimal's bytes */
	AVRO_STYLE_PLAIN,    /* "x", and a number for a decimal that has a precision */
	/* As the plain style, with avro_logical.h's forms. A number names its branch too if the
	 * writer would choose another, so that every value is read back as it was. */
	AVRO_STYLE_READABLE,
};

/* Appends the JSON of one datum that fills `bytes`. E_MALFORMED: the bytes do not fit the schema;
 * E_TOO_LARGE. */
MUST_USE int avro_read(const struct avro_schema *s, enum avro_style style, struct slice bytes,
		       struct out *json, struct err *err);
/* The same, but if the root is a record, fields other than these may be validated without being
 * printed. `fields` ends with a null string; NULL: all. */
MUST_USE int avro_read_fields(const struct avro_schema *s, enum avro_style style,
			      struct slice bytes, const struct str *fields, struct out *json,
			      struct err *err);

/* How the writer treats a decimal's string that is text and has no escaped letter or digit. */
enum avro_decimals {
	AVRO_DECIMALS_CHECKED, /* refuses it: see avro_decimal_may_be_text() */
	AVRO_DECIMALS_BYTES,   /* takes it as bytes, as Java does */
	AVRO_DECIMALS_WARNED,  /* the same, but warns once */
	/* For an edit of AVRO_STYLE_READABLE, which shows numbers: refuses, and asks for one. */
	AVRO_DECIMALS_READABLE,
};

/* Appends the binary encoding of a JSON text. E_MALFORMED with the path and the expected type;
 * E_TOO_LARGE. */
MUST_USE int avro_write(const struct avro_schema *s, enum avro_decimals decimals, struct str json,
			struct out *bytes, struct err *err);
struct given_numbers;
/* The same for the result of an edit: avro_decimal_round() applies to the numbers that are not
 * among `given`. NULL: to none. */
MUST_USE int avro_write_edited(const struct avro_schema *s, enum avro_decimals decimals,
			       const struct given_numbers *given, struct str json,
			       struct out *bytes, struct err *err);
/* As avro_write(), but it also refuses to round a float or double, so it decodes to the value. */
MUST_USE int avro_write_lossless(const struct avro_schema *s, enum avro_decimals decimals,
				 struct str json, struct out *bytes, struct err *err);
/* avro_write() for JSON in AVRO_STYLE_STANDARD that a program wrote: a value that does not fit the
 * branch it names is an error, and is never taken for a map or record with that key. */
MUST_USE int avro_write_standard(const struct avro_schema *s, struct str json, struct out *bytes,
				 struct err *err);

/* Would the writer take this JSON text for a plain value of that branch of the union? */
bool avro_union_selects(const struct avro_type *t, size_t branch, struct str json);

/* The field of a record with this name, else with this alias; NULL if there is none. */
const struct avro_field *avro_field_find(const struct avro_type *record, struct str name);

/* Prefixes an error with one step of the path to its value. The outer steps of a long path become
 * "...", so that the message keeps its cause. Returns `code`. */
int avro_err_step(struct err *err, int code, struct str step);

#endif
