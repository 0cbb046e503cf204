#include "format/csv_schema.h"

#include "json/tree.h"
#include "schema/avro_logical.h"
#include "schema/protobuf_schema.h"

/* An empty cell is null where the schema allows that. Otherwise it is the empty string, or for
 * other types the field is left out, so that its default applies. */
static struct csv_field csv_field_of(enum csv_type type, bool is_nullable)
{
	enum csv_empty empty = type == CSV_STRING ? CSV_EMPTY_STRING : CSV_EMPTY_OMITTED;

	return (struct csv_field){true, type, is_nullable ? CSV_EMPTY_NULL : empty};
}

static enum csv_type csv_avro_type(const struct avro_type *t)
{
	static const enum csv_type types[AVRO_KIND_COUNT] = {
		[AVRO_BOOLEAN] = CSV_BOOLEAN, [AVRO_INT] = CSV_NUMBER,  [AVRO_LONG] = CSV_NUMBER,
		[AVRO_FLOAT] = CSV_REAL,      [AVRO_DOUBLE] = CSV_REAL, [AVRO_BYTES] = CSV_STRING,
		[AVRO_STRING] = CSV_STRING,   [AVRO_ENUM] = CSV_STRING, [AVRO_FIXED] = CSV_STRING};

	if (t->state == AVRO_UNDEFINED)
		return CSV_AUTO;
	if (avro_temporal_of(t))
		return CSV_TEMPORAL;
	if (avro_is_big_decimal(t))
		return CSV_UNION;
	return t->precision > 0 ? CSV_NUMBER : types[t->kind];
}

static struct csv_field csv_avro_field(const struct avro_type *t)
{
	const struct avro_type *only = t;
	size_t other_count = 0;
	bool is_nullable = t->kind == AVRO_NULL, has_integers = false;
	struct csv_field field;

	for (size_t i = 0; t->kind == AVRO_UNION && i < t->count; i++) {
		enum csv_type type = csv_avro_type(t->branches[i]);

		is_nullable |= t->branches[i]->kind == AVRO_NULL;
		has_integers |= type == CSV_NUMBER || type == CSV_TEMPORAL;
		if (t->branches[i]->kind != AVRO_NULL)
			only = other_count++ == 0 ? t->branches[i] : t;
	}
	field = csv_field_of(other_count > 1 && has_integers ? CSV_UNION : csv_avro_type(only),
			     is_nullable);
	/* These are written as strings, but have no empty value. */
	if (!is_nullable &&
	    (only->kind == AVRO_ENUM || only->kind == AVRO_FIXED || only->is_decimal))
		field.empty = CSV_EMPTY_OMITTED;
	return field;
}

static struct csv_field csv_protobuf_field(const struct protobuf_field *f)
{
	enum csv_type type = CSV_NUMBER;

	/* A wrapper such as google.protobuf.StringValue stands for its only field. */
	if (!f->is_repeated && protobuf_field_is_message(f) && f->named->form == PROTOBUF_ONLY &&
	    f->named->count == 1)
		f = &f->named->fields[0];
	if (f->is_repeated || protobuf_field_is_message(f) || f->type == PROTOBUF_UNKNOWN)
		type = CSV_AUTO;
	else if (f->type == PROTOBUF_STRING || f->type == PROTOBUF_BYTES ||
		 f->type == PROTOBUF_ENUM)
		type = CSV_STRING;
	else if (f->type == PROTOBUF_FLOAT || f->type == PROTOBUF_DOUBLE)
		type = CSV_REAL;
	else if (f->type == PROTOBUF_BOOL)
		type = CSV_BOOLEAN;
	return (struct csv_field){true, type, CSV_EMPTY_OMITTED};
}

/* Adds the names in a "type", which is a string or an array of them. */
static void csv_json_types(const struct json_node *type, const char **only, size_t *other_count,
			   bool *is_nullable)
{
	bool is_list = json_node_is(type, JSON_ARRAY);

	for (const struct json_node *n = is_list ? type->first : type; n;
	     n = is_list ? n->next : NULL) {
		const char *name = json_node_name(n);

		if (name && strcmp(name, "null") == 0)
			*is_nullable = true;
		else
			*only = (*other_count)++ == 0 ? name : NULL;
	}
}

/* Confluent's serializers describe an optional field as "oneOf" null and its type. */
static struct csv_field csv_json_field(const struct json_node *property)
{
	const struct json_node *choices = json_node_get(property, "oneOf");
	enum csv_type type = CSV_AUTO;
	const char *only = NULL;
	size_t other_count = 0;
	bool is_nullable = false;

	if (!choices)
		choices = json_node_get(property, "anyOf");
	csv_json_types(json_node_get(property, "type"), &only, &other_count, &is_nullable);
	for (const struct json_node *n = choices ? choices->first : NULL; n; n = n->next)
		csv_json_types(json_node_get(n, "type"), &only, &other_count, &is_nullable);
	if (only && strcmp(only, "string") == 0)
		type = CSV_STRING;
	else if (only && (strcmp(only, "integer") == 0 || strcmp(only, "number") == 0))
		type = CSV_NUMBER;
	else if (only && strcmp(only, "boolean") == 0)
		type = CSV_BOOLEAN;
	return csv_field_of(type, is_nullable);
}

struct csv_field csv_schema_field(const struct serde_root *root, struct str name)
{
	bool is_record = root->avro && root->avro->kind == AVRO_RECORD;
	const struct avro_field *field = is_record ? avro_field_find(root->avro, name) : NULL;
	const struct json_node *property =
		json_node_get(json_node_get(root->json, "properties"), name.data);
	const struct protobuf_field *member =
		root->protobuf ? protobuf_field_named(root->protobuf, name) : NULL;

	if (field)
		return csv_avro_field(field->type);
	if (property)
		return csv_json_field(property);
	return member ? csv_protobuf_field(member) : (struct csv_field){0};
}

enum csv_type csv_schema_type(const struct serde_root *root)
{
	if (root->avro)
		return csv_avro_field(root->avro).type;
	return root->json ? csv_json_field(root->json).type : CSV_AUTO;
}
