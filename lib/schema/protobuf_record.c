/* Writes a record from JSON: selects its message type, and puts that type's indexes before the
 * message. */
#include "schema/protobuf.h"
#include "schema/protobuf_compare.h"
#include "schema/protobuf_wire.h"
#include "schema/protobuf_write.h"

#include "base/mem.h"

#include <stdlib.h>
#include <string.h>

#define DATA_KEY "data"
#define FIELDS_KEY "fields"
#define INDEXES_KEY "indexes"
#define MESSAGE_KEY "message"

struct record_writer {
	const struct protobuf_schema *schema;
	struct out *out;
	struct arena arena;
	bool is_lossless;
	struct err *err;
};

/* Zigzag varints, outermost first; a single 0 stands for [0]. */
static void write_indexes(struct out *out, const struct protobuf_indexes *indexes)
{
	if (indexes->count == 0 || (indexes->count == 1 && indexes->at[0] == 0)) {
		wire_put_varint(out, 0);
		return;
	}
	wire_put_varint(out, wire_zigzag((int64_t)indexes->count));
	for (size_t i = 0; i < indexes->count; i++)
		wire_put_varint(out, wire_zigzag(indexes->at[i]));
}

static struct protobuf_indexes indexes_of(const struct protobuf_named *type)
{
	struct protobuf_indexes indexes = {0};
	const struct protobuf_named *t;
	size_t i;

	for (t = type; t->outer; t = t->outer)
		indexes.count++;
	for (t = type, i = indexes.count; t->outer; t = t->outer)
		indexes.at[--i] = t->index;
	return indexes;
}

void protobuf_indexes_write(const struct protobuf_named *type, struct out *out)
{
	struct protobuf_indexes indexes = indexes_of(type);

	write_indexes(out, &indexes);
}

/* "indexes":[1,0] */
static int indexes_given(const struct json_node *json, struct protobuf_indexes *out,
			 struct err *err)
{
	if (!json || json->type == JSON_NULL)
		return 0;
	if (json->type != JSON_ARRAY)
		return err_set(err, E_MALFORMED, "\"indexes\" are not an array");
	if (json->count > ARRAY_LEN(out->at))
		return err_set(err, E_MALFORMED, "has more than %zu \"indexes\"",
			       ARRAY_LEN(out->at));
	for (const struct json_node *e = json->first; e; e = e->next) {
		long long v = e->type == JSON_INTEGER ? strtoll(e->text.data, NULL, 10) : -1;

		if (v < 0 || v > INT32_MAX)
			return err_set(err, E_MALFORMED, "\"indexes\" must be integers");
		out->at[out->count++] = (int32_t)v;
	}
	return 0;
}

/* The message with this name, or the first; NULL: the schema has none. */
static const struct protobuf_named *type_find(const struct protobuf_schema *schema, struct str name)
{
	return str_is_null(name) ? protobuf_schema_find(schema, (const int32_t[]){0}, 1)
				 : protobuf_schema_own(schema, name);
}

static const struct protobuf_named *type_of(struct record_writer *w, struct str name)
{
	const struct protobuf_named *type = type_find(w->schema, name);

	if (!type)
		err_set(w->err, E_MALFORMED, "the schema has no message %.*s", STR(name));
	return type;
}

static bool is_details_key(struct str key)
{
	static const char *const keys[] = {MESSAGE_KEY, "subject", FIELDS_KEY, INDEXES_KEY,
					   DATA_KEY};

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		if (str_is(key, keys[i]))
			return true;
	}
	return false;
}

/* Whether an object is a record as PROTOBUF_DETAILS shows it, and not the fields of a message that
 * has one named "data". Without "indexes" every key must belong to the details, and none may be a
 * field. With them, only keys of the details may be fields, and not all. */
static bool is_details(const struct protobuf_schema *schema, const char *message,
		       const struct json_node *json)
{
	const struct protobuf_named *type = type_find(schema, str_of(message));
	bool has_indexes = json_node_get(json, INDEXES_KEY), has_only_fields = true;

	if (!json_node_is(json_node_get(json, DATA_KEY), JSON_STRING) ||
	    json_node_get(json, PROTOBUF_TYPE_KEY))
		return false;
	for (const struct json_node *m = json->first; m; m = m->next) {
		bool is_field = type && protobuf_field_named(type, m->key);
		bool is_detail = is_details_key(m->key);

		if (has_indexes ? is_field && !is_detail : is_field || !is_detail)
			return false;
		has_only_fields &= is_field;
	}
	return !has_only_fields;
}

/* The indexes of a record's details. Its message name takes precedence, because the record may have
 * been read with a schema that has the messages in another order. */
static int details_indexes(struct record_writer *w, const char *message,
			   const struct json_node *json, struct protobuf_indexes *out)
{
	const struct json_node *given = json_node_get(json, INDEXES_KEY);
	struct str name = str_of(json_node_name(json_node_get(json, MESSAGE_KEY)));
	const struct protobuf_named *type = name.data ? type_find(w->schema, name) : NULL;

	if (!type && (given || !message))
		return indexes_given(given, out, w->err);
	if (!type)
		type = type_of(w, str_of(message));
	if (!type)
		return E_MALFORMED;
	*out = indexes_of(type);
	return 0;
}

/* {"indexes":[0],"data":"BASE64"}: writes the serialized message verbatim. */
static int write_data(struct record_writer *w, const char *message, const struct json_node *json)
{
	const struct json_node *fields = json_node_get(json, FIELDS_KEY);
	const char *name = json_node_name(json_node_get(json, MESSAGE_KEY));
	struct protobuf_indexes indexes = {0};
	int rc = details_indexes(w, message, json, &indexes);
	struct slice data;
	size_t start;

	if (rc < 0)
		return rc;
	indexes.count = MAX(indexes.count, 1); /* an empty list stands for [0] */
	/* An empty name is how the reader shows a record whose indexes were already invalid. */
	if (!protobuf_schema_find(w->schema, indexes.at, indexes.count) && (!name || *name))
		return err_set(w->err, E_MALFORMED,
			       "the schema has no message %s%sat these \"indexes\"",
			       name ? name : "", name ? ", and none " : "");
	write_indexes(w->out, &indexes);
	start = w->out->len;
	rc = protobuf_write_base64(json_node_get(json, DATA_KEY), w->out, w->err);
	if (rc < 0 || w->out->failed || !fields || fields->type == JSON_NULL)
		return rc;
	data = (struct slice){.data = w->out->data + start, .len = w->out->len - start};
	return protobuf_compare_fields(w->schema, &indexes, data, fields, w->err);
}

/* The "@type" that selects a record's message; NULL: none. It belongs to the default message
 * instead if that is an Any, or has a field of this json_name. */
static const struct json_node *mapping_type_key(const struct protobuf_named *type,
						const struct json_node *json)
{
	const struct json_node *key = json_node_get(json, PROTOBUF_TYPE_KEY);

	if (type &&
	    (type->form == PROTOBUF_ANY || protobuf_field_named(type, str_of(PROTOBUF_TYPE_KEY))))
		return NULL;
	return json_node_is(key, JSON_STRING) ? key : NULL;
}

static int write_mapping(struct record_writer *w, const char *message, const struct json_node *json)
{
	const struct json_node *key = mapping_type_key(type_find(w->schema, str_of(message)), json);
	const struct protobuf_named *type = type_of(w, key ? key->text : str_of(message));
	const struct protobuf_write_options options = {.is_typed = key != NULL,
						       .is_lossless = w->is_lossless};
	struct protobuf_indexes indexes;

	if (!type)
		return E_MALFORMED;
	indexes = indexes_of(type);
	write_indexes(w->out, &indexes);
	return protobuf_write_message(w->schema, type, json, options, &w->arena, w->out, w->err);
}

static int write_record(struct record_writer w, enum protobuf_style style, const char *message,
			struct str text)
{
	const struct json_node *json;
	int rc;

	arena_init(&w.arena);
	rc = json_tree_parse(&w.arena, text, JSON_SYNTAX_STRICT, &json, w.err);
	if (rc == 0 && style == PROTOBUF_DETAILS && is_details(w.schema, message, json))
		rc = write_data(&w, message, json);
	else if (rc == 0)
		rc = write_mapping(&w, message, json);
	arena_fini(&w.arena);
	if (rc == 0 && w.out->failed)
		return err_set(w.err, E_TOO_LARGE, "is too large");
	return rc;
}

int protobuf_write(const struct protobuf_schema *schema, enum protobuf_style style,
		   const char *message, struct str text, struct out *bytes, struct err *err)
{
	struct record_writer w = {.schema = schema, .out = bytes, .err = err};

	return write_record(w, style, message, text);
}

int protobuf_write_lossless(const struct protobuf_schema *schema, enum protobuf_style style,
			    const char *message, struct str text, struct out *bytes,
			    struct err *err)
{
	struct record_writer w = {.schema = schema, .out = bytes, .is_lossless = true, .err = err};

	return write_record(w, style, message, text);
}

bool protobuf_is_details(const struct protobuf_schema *schema, struct str text)
{
	const struct json_node *json;
	struct arena arena;
	bool result;

	arena_init(&arena);
	result = json_tree_parse(&arena, text, JSON_SYNTAX_STRICT, &json, NULL) == 0 &&
		 is_details(schema, NULL, json);
	arena_fini(&arena);
	return result;
}

int protobuf_write_unframed(const struct protobuf_schema *schema, const struct protobuf_named *type,
			    struct str text, struct out *bytes, struct err *err)
{
	struct protobuf_write_options options = {0};
	const struct json_node *json, *key;
	struct arena arena;
	int rc;

	arena_init(&arena);
	rc = json_tree_parse(&arena, text, JSON_SYNTAX_STRICT, &json, err);
	key = rc == 0 ? mapping_type_key(type, json) : NULL;
	if (key) {
		options.is_typed = true;
		type = protobuf_schema_any(schema, key->text);
		if (!type)
			rc = err_set(err, E_MALFORMED, "the schema has no message %.*s",
				     STR(key->text));
	}
	if (rc == 0)
		rc = protobuf_write_message(schema, type, json, options, &arena, bytes, err);
	arena_fini(&arena);
	return rc;
}

int protobuf_message_of(const struct protobuf_schema *schema, enum protobuf_style style,
			struct str text, struct arena *arena, const char **message, struct err *err)
{
	struct record_writer w = {.schema = schema};
	struct protobuf_indexes indexes = {0};
	const struct protobuf_named *type = NULL;
	const struct json_node *json;
	const char *name;
	int rc = json_tree_parse(arena, text, JSON_SYNTAX_STRICT, &json, err);

	if (rc < 0)
		return rc;
	if (style == PROTOBUF_DETAILS && is_details(schema, *message, json)) {
		if (details_indexes(&w, *message, json, &indexes) == 0)
			type = protobuf_schema_find(schema, indexes.at, MAX(indexes.count, 1));
		name = type ? type->name : json_node_name(json_node_get(json, MESSAGE_KEY));
	} else {
		name = json_node_name(mapping_type_key(type_find(schema, str_of(*message)), json));
	}
	if (name && *name) {
		const char *slash = strrchr(name, '/');

		*message = slash ? slash + 1 : name;
	}
	return 0;
}
