/* The proto3 file of a Connect schema. Each struct, map and enum is declared within the message
 * that uses it.
 *
 * Nested types that have the same short name or are named like a keyword are numbered (Value,
 * Value2). An array's struct `...Entry` of `key` and `value` gets the suffix `Message`, so that
 * it is not read back as a map. Fields that were read from Protobuf keep their tags, and others
 * get the lowest free ones. */
#include "cmd/extras/connect/convert/protobuf.h"

#include <ctype.h>

#define WRAPPERS_FILE "google/protobuf/wrappers.proto"
#define WRAPPER_PREFIX "google.protobuf."
#define IMPORTS_MAX 5

static const struct {
	const char *message, *file;
} logicals[] = {
	[DATA_DECIMAL] = {"confluent.type.Decimal", "confluent/type/decimal.proto"},
	[DATA_DATE] = {"google.type.Date", "google/type/date.proto"},
	[DATA_TIME] = {"google.type.TimeOfDay", "google/type/timeofday.proto"},
	[DATA_TIMESTAMP] = {"google.protobuf.Timestamp", "google/protobuf/timestamp.proto"},
};

/* In the order of their file, which gives their message indexes. */
static const struct {
	const char *message, *scalar;
} wrappers[] = {
	{"DoubleValue", "double"}, {"FloatValue", "float"},   {"Int64Value", "int64"},
	{"UInt64Value", "uint64"}, {"Int32Value", "int32"},   {"UInt32Value", "uint32"},
	{"BoolValue", "bool"},     {"StringValue", "string"}, {"BytesValue", "bytes"},
};

struct describer {
	const struct confluent_call *call;
	const char *imports[IMPORTS_MAX];
	size_t import_count;
	unsigned unnamed_count;
	bool hides_imports; /* the package or the message has a part named like that of an import */
};

struct declaration {
	struct map_node node;
	struct str name;
};

/* The body of a message. */
struct message {
	struct out fields, oneofs, messages, enums;
	struct map names;    /* of struct map_node: fields, oneofs, nested types and tags */
	struct map declared; /* of struct declaration, by shape and preferred name */
	unsigned renamed_count;
	int64_t last_tag; /* the last generated tag */
	bool is_entry;    /* of a map: its tags are 1 and 2 */
	int indent;
};

static int describe_message(struct describer *d, struct str name, const struct data_schema *schema,
			    int indent, struct out *out);

enum data_logical protobuf_data_logical(const struct protobuf_named *message)
{
	for (enum data_logical i = DATA_DECIMAL; i <= DATA_TIMESTAMP; i++) {
		if (strcmp(message->name, logicals[i].message) == 0)
			return i;
	}
	return DATA_LOGICAL_NONE;
}

bool protobuf_data_is_wrapper(const struct protobuf_named *message)
{
	return message->form == PROTOBUF_ONLY && message->count == 1 &&
	       message->fields[0].number == 1 && !message->fields[0].is_repeated &&
	       !message->fields[0].named && !message->fields[0].oneof &&
	       !message->fields[0].is_extension;
}

bool protobuf_data_has_entries(const struct protobuf_field *field)
{
	const struct protobuf_named *entry = field->named;
	const char *suffix = entry ? strrchr(entry->name, 'E') : NULL;

	return field->is_repeated && protobuf_field_is_message(field) && suffix &&
	       strcmp(suffix, "Entry") == 0 && entry->count == 2 &&
	       strcmp(entry->fields[0].name, "key") == 0 && !entry->fields[0].is_repeated &&
	       !entry->fields[0].oneof && strcmp(entry->fields[1].name, "value") == 0 &&
	       !entry->fields[1].oneof;
}

/* Returns the name by which fields refer to `message`. */
static struct str add_import(struct describer *d, const char *file, const char *message)
{
	size_t i = 0;

	while (i < d->import_count && strcmp(d->imports[i], file) != 0)
		i++;
	if (i == d->import_count)
		d->imports[d->import_count++] = file;
	return str_of(d->hides_imports ? arena_printf(d->call->arena, ".%s", message) : message);
}

static struct str full_name_of(struct describer *d, const struct data_schema *schema)
{
	if (schema->name.len > 0)
		return confluent_scrub(d->call, schema->name, true, "_");
	return str_of(arena_printf(d->call->arena, "ConnectDefault%u", ++d->unnamed_count));
}

/* "my_map" is "MyMap". */
static struct str entry_stem_of(struct describer *d, const struct data_schema *map)
{
	struct str name = confluent_short_name(full_name_of(d, map));
	char *text = arena_strndup(d->call->arena, name.data, name.len), *to = text;
	bool is_start = true;

	for (const char *p = memchr(name.data, '_', name.len) ? text : ""; *p; p++) {
		bool is_underscore = *p == '_';

		if (!is_underscore)
			*to++ = (char)(is_start ? toupper((uint8_t)*p) : tolower((uint8_t)*p));
		is_start = is_underscore;
	}
	return (struct str){text, to > text ? (size_t)(to - text) : name.len};
}

/* The scalar type; that of the original field if the schema comes from Protobuf. */
static const char *scalar_of(const struct data_schema *schema)
{
	static const char *const scalars[] = {NULL,    "int32",  "int32", "int32",  "int64",
					      "float", "double", "bool",  "string", "bytes"};
	struct str original = data_schema_parameter(schema, PROTOBUF_DATA_TYPE);

	for (enum protobuf_type type = PROTOBUF_INT64; type <= PROTOBUF_SINT64; type++) {
		const char *word = protobuf_type_word(type);

		if (data_type_is_integer(schema->type) && str_is(original, word) &&
		    strpbrk(word, "36"))
			return word;
	}
	return scalars[schema->type];
}

static const char *wrapper_of(struct describer *d, const struct data_schema *schema)
{
	const char *scalar = scalar_of(schema);
	size_t i = 0;

	if (data_type_is_integer(schema->type))
		scalar = arena_printf(d->call->arena, "%sint%s",
				      *scalar == 'u' || *scalar == 'f' ? "u" : "",
				      strpbrk(scalar, "36"));
	while (strcmp(wrappers[i].scalar, scalar) != 0)
		i++;
	return arena_printf(d->call->arena, WRAPPER_PREFIX "%s", wrappers[i].message);
}

/* False if the message has that name already. */
static bool take_name(struct describer *d, struct message *m, struct str name)
{
	if (map_get(&m->names, name.data, name.len))
		return false;
	map_put(&m->names, arena_zalloc(d->call->arena, sizeof(struct map_node)), name.data,
		name.len);
	return true;
}

static bool take_tag(struct describer *d, struct message *m, int64_t tag)
{
	return take_name(d, m, str_of(arena_printf(d->call->arena, "=%lld", (long long)tag)));
}

/* The tag of the original field, if the schema comes from Protobuf. */
static bool tag_of(const struct message *m, const struct data_schema *schema, int64_t *out)
{
	return !m->is_entry &&
	       java_parse_long(data_schema_parameter(schema, PROTOBUF_DATA_TAG), out);
}

/* Reserves the fields' existing names and tags, so that generated ones avoid them. */
static int take_fields(struct describer *d, struct message *m, const struct data_field *fields,
		       size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct data_schema *schema = fields[i].schema;
		int64_t tag;

		if (protobuf_data_is_union(schema)) {
			take_name(d, m, confluent_short_name(full_name_of(d, schema)));
			if (take_fields(d, m, schema->fields, schema->field_count) < 0)
				return E_MALFORMED;
			continue;
		}
		take_name(d, m, confluent_scrub(d->call, fields[i].name, false, "_"));
		if (tag_of(m, schema, &tag) && !take_tag(d, m, tag))
			return err_set(d->call->err, E_MALFORMED,
				       "%.*s and an earlier field both have the tag %lld",
				       STR(fields[i].name), (long long)tag);
	}
	return 0;
}

/* Whether a type of this name would be taken for a keyword or a scalar, or hide an import. */
static bool name_is_reserved(struct str name)
{
	static const char *const words[] = {
		"confluent", "enum",     "export",   "extend",   "extensions", "google",
		"group",     "local",    "map",      "message",  "oneof",      "option",
		"optional",  "repeated", "required", "reserved",
	};

	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		if (str_is(name, words[i]))
			return true;
	}
	for (enum protobuf_type type = PROTOBUF_DOUBLE; type <= PROTOBUF_SINT64; type++) {
		if (str_is(name, protobuf_type_word(type)))
			return true;
	}
	return false;
}

/* Readers treat an array of such messages as a map, and keep one element for each key. */
static bool struct_resembles_entry(const struct data_schema *schema, struct str name)
{
	return str_ends_with(name, STR_LIT("Entry")) && schema->field_count == 2 &&
	       data_schema_find(schema, STR_LIT("key")) >= 0 &&
	       data_schema_find(schema, STR_LIT("value")) >= 0;
}

/* Names a nested type after `stem`, with a number if that name is reserved or taken. True
 * for the first use of the type in the message. */
static bool declare(struct describer *d, struct message *m, const struct data_schema *schema,
		    struct str stem, struct str *out)
{
	struct arena *arena = d->call->arena;
	const char *suffix = schema->type == DATA_MAP ? "Entry" : "";
	const struct data_schema *shape = confluent_shape(d->call, schema, PROTOBUF_DATA_ENUM);
	struct str key = str_of(arena_printf(arena, "%u %.*s", shape->index, STR(stem)));
	struct map_node *node = map_get(&m->declared, key.data, key.len);
	struct declaration *declaration;

	if (node) {
		*out = CONTAINER_OF(node, struct declaration, node)->name;
		return false;
	}
	*out = str_of(arena_printf(arena, "%.*s%s", STR(stem), suffix));
	while (name_is_reserved(*out) || !take_name(d, m, *out))
		*out = str_of(
			arena_printf(arena, "%.*s%u%s", STR(stem), ++m->renamed_count + 1, suffix));
	declaration = arena_zalloc(arena, sizeof(*declaration));
	declaration->name = *out;
	map_put(&m->declared, &declaration->node, key.data, key.len);
	return true;
}

static int describe_enum(struct describer *d, struct message *m, struct str name,
			 const struct data_schema *schema)
{
	if (confluent_check_name(d->call, name) < 0)
		return E_MALFORMED;
	out_printf(&m->enums, "%*senum %.*s {\n", m->indent, "", STR(name));
	for (size_t i = 0; i < schema->parameter_count; i++) {
		struct str symbol = schema->parameters[i].key;
		int64_t number;

		if (!str_skip(&symbol, STR_LIT(PROTOBUF_DATA_ENUM ".")) ||
		    !java_parse_long(schema->parameters[i].value, &number))
			continue;
		if (confluent_check_name(d->call, symbol) < 0)
			return E_MALFORMED;
		out_printf(&m->enums, "%*s  %.*s = %lld;\n", m->indent, "", STR(symbol),
			   (long long)number);
	}
	out_printf(&m->enums, "%*s}\n", m->indent, "");
	return 0;
}

/* Gives the name of the type of a field, or of its elements, and declares or imports it. */
static int describe_type(struct describer *d, struct message *m, const struct data_field *field,
			 bool is_member, struct str *out)
{
	bool is_array = field->schema->type == DATA_ARRAY;
	const struct data_schema *schema = is_array ? field->schema->value : field->schema;

	*out = data_schema_parameter(schema, PROTOBUF_DATA_ENUM);
	if (schema->logical != DATA_LOGICAL_NONE) {
		*out = add_import(d, logicals[schema->logical].file,
				  logicals[schema->logical].message);
	} else if (schema->type == DATA_ARRAY) {
		return err_set(d->call->err, E_MALFORMED, "Array cannot be nested");
	} else if (schema->type == DATA_MAP) {
		if (protobuf_data_is_union(schema->key) || protobuf_data_is_union(schema->value))
			return err_set(d->call->err, E_MALFORMED, "a map cannot contain oneofs");
		if (schema->key->type == DATA_ARRAY || schema->key->type == DATA_MAP)
			return err_set(d->call->err, E_MALFORMED,
				       "a map cannot have arrays or maps as keys");
		if (declare(d, m, schema, entry_stem_of(d, schema), out))
			return describe_message(d, *out, schema, m->indent, &m->messages);
	} else if (schema->type == DATA_STRUCT) {
		*out = confluent_short_name(full_name_of(d, schema));
		if (str_eq(*out, field->name) || (is_array && struct_resembles_entry(schema, *out)))
			*out = str_of(arena_printf(d->call->arena, "%.*sMessage", STR(*out)));
		if (declare(d, m, schema, *out, out))
			return describe_message(d, *out, schema, m->indent, &m->messages);
	} else if (out->data) {
		return declare(d, m, schema, *out, out) ? describe_enum(d, m, *out, schema) : 0;
	} else if (d->call->options->uses_wrappers && schema->is_optional &&
		   (!is_member || data_schema_parameter(schema, PROTOBUF_DATA_WRAPPER).data)) {
		*out = add_import(d, WRAPPERS_FILE, wrapper_of(d, schema));
	} else {
		*out = str_of(scalar_of(schema));
	}
	return 0;
}

static void describe_options(const struct data_schema *schema, struct out *out)
{
	static const char start[] = " [(confluent.field_meta) = {params: [";
	int64_t precision;

	if (schema->type == DATA_INT8 || schema->type == DATA_INT16) {
		out_printf(out, "%s{key: \"connect.type\", value: \"int%d\"}]}]", start,
			   schema->type == DATA_INT8 ? 8 : 16);
	} else if (schema->logical == DATA_DECIMAL) {
		out_text(out, start);
		if (java_parse_long(data_schema_parameter(schema, CONFLUENT_PRECISION), &precision))
			out_printf(out, "{key: \"precision\", value: \"%lld\"}, ",
				   (long long)precision);
		out_printf(out, "{key: \"scale\", value: \"%d\"}]}]", schema->scale);
	}
}

static int describe_field(struct describer *d, struct message *m, struct data_field field,
			  bool is_member)
{
	struct out *out = is_member ? &m->oneofs : &m->fields;
	const char *label = "";
	struct str type;
	int64_t tag;

	if (!tag_of(m, field.schema, &tag)) {
		do
			tag = ++m->last_tag;
		while (!take_tag(d, m, tag));
	}
	if (field.schema->type == DATA_ARRAY || field.schema->type == DATA_MAP)
		label = "repeated ";
	else if (d->call->options->declares_optional && field.schema->is_optional && !is_member)
		label = "optional ";
	if (field.schema->type == DATA_ARRAY && field.schema->value->type == DATA_MAP)
		return err_set(d->call->err, E_MALFORMED, "%.*s: an array cannot contain maps",
			       STR(field.name));
	field.name = confluent_scrub(d->call, field.name, false, "_");
	if (confluent_check_name(d->call, field.name) < 0)
		return E_MALFORMED;
	if (describe_type(d, m, &field, is_member, &type) < 0)
		return convert_in_field(d->call->err, E_MALFORMED, field.name);
	out_printf(out, "%*s%s%.*s %.*s = %lld", m->indent + 2 * is_member, "", label, STR(type),
		   STR(field.name), (long long)tag);
	describe_options(field.schema->type == DATA_ARRAY ? field.schema->value : field.schema,
			 out);
	out_text(out, ";\n");
	return 0;
}

static int describe_oneof(struct describer *d, struct message *m, const struct data_schema *schema)
{
	struct str name = confluent_short_name(full_name_of(d, schema));
	int rc = confluent_check_name(d->call, name);

	out_printf(&m->oneofs, "%*soneof %.*s {\n", m->indent, "", STR(name));
	for (size_t i = 0; rc == 0 && i < schema->field_count; i++)
		rc = describe_field(d, m, schema->fields[i], true);
	out_printf(&m->oneofs, "%*s}\n", m->indent, "");
	return rc;
}

static int describe_message(struct describer *d, struct str name, const struct data_schema *schema,
			    int indent, struct out *out)
{
	const struct data_field parts[] = {{STR_LIT("key"), schema->key},
					   {STR_LIT("value"), schema->value}};
	struct message m = {.is_entry = schema->type == DATA_MAP, .indent = indent + 2};
	const struct data_field *fields = m.is_entry ? parts : schema->fields;
	size_t count = m.is_entry ? ARRAY_LEN(parts) : schema->field_count;
	struct out *const sections[] = {&m.fields, &m.oneofs, &m.messages, &m.enums};
	int rc = confluent_check_name(d->call, name);

	/* Schemas share their parts, so the text can be exponentially larger. */
	if (out->failed)
		return rc;
	for (size_t i = 0; i < ARRAY_LEN(sections); i++)
		out_init(sections[i], out->max - out->len);
	if (rc == 0)
		rc = take_fields(d, &m, fields, count);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = protobuf_data_is_union(fields[i].schema)
			     ? describe_oneof(d, &m, fields[i].schema)
			     : describe_field(d, &m, fields[i], false);
	out_printf(out, "%*smessage %.*s {\n", indent, "", STR(name));
	for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
		out_bytes(out, sections[i]->data, sections[i]->len);
		out->failed |= sections[i]->failed;
		out_fini(sections[i]);
	}
	out_printf(out, "%*s}\n", indent, "");
	map_fini(&m.names);
	map_fini(&m.declared);
	return rc;
}

static int describe_file(struct describer *d, const struct data_schema *schema, struct str name,
			 struct out *text)
{
	struct str message = confluent_short_name(name);
	struct out body;
	int rc = 0;

	for (struct str rest = name, part; rc == 0 && rest.len > 0;
	     rest.len -= MIN(part.len + 1, rest.len)) {
		part = confluent_short_name(rest);
		rc = confluent_check_name(d->call, part);
		d->hides_imports |= str_is(part, "confluent") || str_is(part, "google");
	}
	out_init(&body, text->max);
	if (rc == 0)
		rc = describe_message(d, message, schema, 0, &body);
	if (name.len > message.len + 1)
		out_printf(text, "package %.*s;\n", (int)(name.len - message.len - 1), name.data);
	for (size_t i = 0; i < d->import_count; i++)
		out_printf(text, "%simport \"%s\";\n", i == 0 ? "\n" : "", d->imports[i]);
	out_byte(text, '\n');
	out_bytes(text, body.data, body.len);
	text->failed |= body.failed;
	out_fini(&body);
	return rc;
}

int confluent_protobuf_describe(const struct confluent_call *call, const struct data_schema *schema,
				struct out *text, const char **record_name)
{
	struct describer d = {.call = call};

	if (!schema)
		return err_set(call->err, E_MALFORMED,
			       "ProtobufConverter needs data with a schema");
	if (schema->type == DATA_ARRAY || schema->type == DATA_MAP ||
	    schema->logical == DATA_DECIMAL)
		return err_set(call->err, E_MALFORMED, "Unsupported root schema of type %s",
			       schema->logical == DATA_DECIMAL ? "Decimal"
							       : data_type_name(schema->type));
	out_text(text, "syntax = \"proto3\";\n");
	if (schema->type == DATA_STRUCT) {
		struct str name = full_name_of(&d, schema);

		*record_name = name.data;
		return describe_file(&d, schema, name, text);
	}
	*record_name = wrapper_of(&d, schema);
	out_text(text, "package google.protobuf;\n\n");
	for (size_t i = 0; i < ARRAY_LEN(wrappers); i++)
		out_printf(text, "message %s {\n  %s value = 1;\n}\n", wrappers[i].message,
			   wrappers[i].scalar);
	return 0;
}
