/* How protobuf_lower.c builds a file of a schema from its syntax tree.
 * It records declarations as written; protobuf_schema.c qualifies, validates and links them. */
#ifndef KAVKA_SCHEMA_PROTOBUF_SCHEMA_INT_H
#define KAVKA_SCHEMA_PROTOBUF_SCHEMA_INT_H

#include "schema/protobuf_tree.h"

struct protobuf_import {
	const char *path;
	bool is_public;
};

struct protobuf_extension {
	const char *extendee; /* as it is written */
	struct protobuf_named *scope;
	struct protobuf_field field;
};

struct protobuf_file {
	struct arena *arena; /* of the schema */
	const char *path;    /* NULL: none; built-in files: the directory that they stand for */
	enum protobuf_edition edition;
	struct protobuf_features features;
	struct protobuf_named root;  /* named after the package; `next` is the first type */
	struct protobuf_named *last; /* of that list */
	struct protobuf_import *imports;
	size_t import_count, import_cap;
	struct protobuf_extension *extensions;
	size_t extension_count, extension_cap;
	bool is_visible; /* from the file that is being linked */
	struct protobuf_file *previous;
};

/* Fills in an empty file; it borrows nothing from the tree. E_INVALID. */
MUST_USE int protobuf_lower(struct protobuf_file *file, const struct protobuf_tree *tree,
			    struct err *err);

enum protobuf_declaration {
	DECLARE_ENUM,
	DECLARE_MESSAGE,
	/* The type that a map or group field declares in .proto text. It has no message index:
	 * Confluent's serializers count only `message` declarations. */
	DECLARE_IMPLIED_MESSAGE,
};

/* Strings are borrowed, and must be in the file's arena. */
struct protobuf_named *protobuf_declare_type(struct protobuf_named *outer, const char *name,
					     enum protobuf_declaration kind);
/* With an `extendee` it is an extension declared in `scope`, else a field of it. json_name may be
 * NULL. */
void protobuf_declare_field(struct protobuf_named *scope, const char *extendee,
			    const struct protobuf_field *field);
void protobuf_declare_param(struct protobuf_file *file, struct protobuf_field *field,
			    const char *key, const char *value);
/* Returns the value for `oneof` in its fields. */
uint32_t protobuf_declare_oneof(struct protobuf_named *message, const char *name);
void protobuf_declare_value(struct protobuf_named *type, const char *name, int32_t number);
void protobuf_declare_import(struct protobuf_file *file, const char *path, bool is_public);

/* PROTOBUF_UNKNOWN: the word names no scalar type. */
enum protobuf_type protobuf_type_of(struct str word);
/* foo_bar as fooBar, or as FooBar. */
const char *protobuf_camel_case(struct arena *arena, const char *name, bool is_capitalized);

#endif
