/* The Connect schema of an Avro schema, and values from Avro's JSON. */
#include "connect/convert/avro.h"

#include "base/big_integer.h"
#include "connect/convert/json.h"
#include "schema/avro_number.h"

#include <strings.h>

struct avro_plan {
	const struct avro_schema *avro;
	const struct data_schema *schema; /* NULL: schemaless */
};

struct avro_reader {
	const struct confluent_call *call;
	bool is_default; /* unions are then in their first branch, which is not named */
	unsigned depth;
	size_t value_count;
	struct confluent_types types;
	struct map defaulted; /* of struct map_node, by name: the types whose default was taken */
};

/* What a type takes from the place of its use. */
struct usage {
	bool is_optional;
	const struct json_node *field_default;
	const struct json_node *field_parameters;
	int version;
};

static int read_value(struct avro_reader *r, const struct avro_type *t,
		      const struct data_schema *schema, const struct json_node *json,
		      struct data_value *out);
static int map_type(struct avro_reader *r, const struct avro_type *t, struct usage usage,
		    const struct data_schema **out);

const struct avro_type *avro_data_sole_branch(const struct avro_type *t)
{
	if (t->count == 1)
		return t->branches[0];
	for (size_t i = 0; t->count == 2 && i < 2; i++) {
		if (t->branches[i]->kind == AVRO_NULL)
			return t->branches[1 - i];
	}
	return NULL;
}

/* ---- Values ---------------------------------------------------------------------------------- */

static int read_mismatch(struct avro_reader *r, const struct avro_type *t)
{
	return err_set(r->call->err, E_MALFORMED, "the value is no %s", t->name);
}

static int read_bytes(struct avro_reader *r, const struct avro_type *t,
		      const struct json_node *json, struct data_value *out)
{
	const uint8_t *p = (const uint8_t *)json->text.data;
	char *bytes = arena_alloc(r->call->arena, json->text.len + 1);
	size_t len = 0;

	if (json->type != JSON_STRING)
		return read_mismatch(r, t);
	for (size_t i = 0; i < json->text.len; i += 1 + (p[i] >= 0x80)) {
		if (p[i] > 0xc3)
			return read_mismatch(r, t);
		bytes[len++] = (char)(p[i] < 0x80 ? p[i] : p[i] << 6 | (p[i + 1] & 0x3f));
	}
	out->bytes = (struct str){bytes, len};
	if (data_value_logical(out) != DATA_DECIMAL)
		return 0;
	out->bytes = big_integer_trim(out->bytes);
	return len > 0 ? 0 : err_set(r->call->err, E_MALFORMED, "a decimal has no bytes");
}

static int read_union(struct avro_reader *r, const struct avro_type *t,
		      const struct data_schema *schema, const struct json_node *json,
		      struct data_value *out)
{
	size_t index = 0, position = 0;
	struct data_value *members;

	/* The codec wrote this JSON, so the branch exists. */
	for (; !r->is_default && !str_is(json->first->key, t->branches[index]->name); index++)
		position += t->branches[index]->kind != AVRO_NULL;
	if (t->count == 0 || t->branches[index]->kind == AVRO_NULL)
		return read_mismatch(r, t);
	json = r->is_default ? json : json->first;
	if (!schema || avro_data_sole_branch(t))
		return read_value(r, t->branches[index], schema, json, out);
	if (convert_count_values(&r->value_count, schema->field_count, r->call->err) < 0)
		return E_MALFORMED;
	members = arena_array(r->call->arena, schema->field_count, sizeof(*members));
	for (size_t i = 0; i < schema->field_count; i++)
		members[i] = data_value_null(schema->fields[i].schema);
	*out = data_value_struct(schema, members);
	return read_value(r, t->branches[index], members[position].schema, json,
			  &members[position]);
}

/* The member for each field, or NULL. Unlike a record, a default has them in any order. */
static const struct json_node **default_members(struct avro_reader *r,
						const struct data_schema *schema,
						const struct json_node *json)
{
	const struct json_node **members = (const struct json_node **)arena_array(
		r->call->arena, schema->field_count, sizeof(void *));

	for (json = json->first; json; json = json->next) {
		int position = data_schema_find(schema, json->key);

		if (position >= 0)
			members[position] = json;
	}
	return members;
}

static int read_record(struct avro_reader *r, const struct avro_type *t,
		       const struct json_node *json, struct data_value *out)
{
	struct data_value *items = arena_array(r->call->arena, t->count, sizeof(*items));
	const struct json_node *member = json->first, **members;

	if (json->type != JSON_OBJECT)
		return read_mismatch(r, t);
	if (convert_count_values(&r->value_count, t->count, r->call->err) < 0)
		return E_MALFORMED;
	*out = data_value_struct(out->schema, items);
	members = r->is_default ? default_members(r, out->schema, json) : NULL;
	for (size_t i = 0; i < t->count; i++) {
		const struct avro_field *field = &t->fields[i];

		if (members)
			member = members[i];
		if (read_value(r, field->type, out->schema->fields[i].schema, member, &items[i]) <
		    0)
			return convert_in_field(r->call->err, E_MALFORMED, field->name);
		member = member ? member->next : NULL;
	}
	return 0;
}

static int read_entry(struct avro_reader *r, const struct avro_type *t,
		      const struct data_schema *map, const struct json_node *json,
		      struct data_value items[2])
{
	if (json->type != JSON_OBJECT)
		return read_mismatch(r, t);
	for (int i = 0; i < 2; i++) {
		const char *name = i == 0 ? "key" : "value";
		const struct data_schema *schema = !map ? NULL : i == 0 ? map->key : map->value;

		if (read_value(r, avro_field_find(t, str_of(name))->type, schema,
			       json_node_get(json, name), &items[i]) < 0)
			return E_MALFORMED;
	}
	return 0;
}

static int read_collection(struct avro_reader *r, const struct avro_type *t,
			   const struct json_node *json, struct data_value *out)
{
	const struct data_schema *schema = out->schema;
	size_t step = out->type == DATA_MAP ? 2 : 1, count = step * json->count;
	struct data_value *items = arena_array(r->call->arena, count, sizeof(*items)),
			  *item = items;
	int rc;

	if (json->type != (t->kind == AVRO_MAP ? JSON_OBJECT : JSON_ARRAY))
		return read_mismatch(r, t);
	rc = convert_count_values(&r->value_count, count, r->call->err);
	for (json = json->first; rc == 0 && json; json = json->next, item += step) {
		if (t->kind == AVRO_MAP)
			item[0] = data_value_string(schema ? schema->key : NULL, json->key);
		if (out->type == DATA_MAP && t->kind == AVRO_ARRAY)
			rc = read_entry(r, t->branches[0], schema, json, item);
		else
			rc = read_value(r, t->branches[0], schema ? schema->value : NULL, json,
					&item[step - 1]);
	}
	if (rc == 0)
		*out = out->type == DATA_MAP ? data_value_hash_map(schema, items, count)
					     : data_value_array(schema, items, count);
	return rc;
}

/* The first field that is not null. */
static int read_anything(struct avro_reader *r, const struct avro_type *t,
			 const struct json_node *json, struct data_value *out)
{
	json = json->first;
	for (size_t i = 0; i < t->count; i++, json = json->next) {
		if (json->type != JSON_NULL)
			return read_value(r, t->fields[i].type, NULL, json, out);
	}
	*out = data_value_null(NULL);
	return 0;
}

static bool type_is_entry(const struct avro_type *t)
{
	const char *mark = json_node_name(json_node_get(t->json, "connect.internal.type"));

	return t->kind == AVRO_RECORD && t->count == 2 && avro_field_find(t, STR_LIT("key")) &&
	       avro_field_find(t, STR_LIT("value")) &&
	       (strcmp(t->name, AVRO_DATA_MAP_ENTRY) == 0 ||
		(mark && strcmp(mark, "MapEntry") == 0));
}

static enum data_type type_of(const struct avro_type *t)
{
	static const enum data_type types[AVRO_KIND_COUNT] = {
		[AVRO_BOOLEAN] = DATA_BOOLEAN, [AVRO_INT] = DATA_INT32,
		[AVRO_LONG] = DATA_INT64,      [AVRO_FLOAT] = DATA_FLOAT32,
		[AVRO_DOUBLE] = DATA_FLOAT64,  [AVRO_BYTES] = DATA_BYTES,
		[AVRO_STRING] = DATA_STRING,   [AVRO_RECORD] = DATA_STRUCT,
		[AVRO_ENUM] = DATA_STRING,     [AVRO_FIXED] = DATA_BYTES,
		[AVRO_ARRAY] = DATA_ARRAY,     [AVRO_MAP] = DATA_MAP,
		[AVRO_UNION] = DATA_STRUCT,
	};

	return t->kind == AVRO_ARRAY && type_is_entry(t->branches[0]) ? DATA_MAP : types[t->kind];
}

static int read_value(struct avro_reader *r, const struct avro_type *t,
		      const struct data_schema *schema, const struct json_node *json,
		      struct data_value *out)
{
	struct data_json_reader plain = {r->call->pool, r->call->arena, .err = r->call->err};
	bool is_nested;
	int rc;

	*out = data_value_null(schema);
	if (!json || json->type == JSON_NULL)
		return !schema || schema->is_optional ? 0 : read_mismatch(r, t);
	if (t->kind == AVRO_UNION)
		return read_union(r, t, schema, json, out);
	out->type = schema ? schema->type : type_of(t);
	if (out->type == DATA_BYTES)
		return read_bytes(r, t, json, out);
	if (!data_type_is_container(out->type)) {
		rc = data_json_read(&plain,
				    schema ? schema : data_schema_primitive(out->type, false), json,
				    out);
		out->schema = schema;
		if (rc == 0 && (t->kind == AVRO_FLOAT || t->kind == AVRO_DOUBLE))
			out->real = avro_number_real(json->text, t->kind); /* keeps -0.0 */
		return rc;
	}
	is_nested = schema || t->kind != AVRO_RECORD;
	r->depth += is_nested;
	rc = r->depth > DATA_DEPTH_MAX ? convert_too_deep(r->call->err)
	     : t->kind != AVRO_RECORD  ? read_collection(r, t, json, out)
	     : schema                  ? read_record(r, t, json, out)
				       : read_anything(r, t, json, out);
	r->depth -= is_nested;
	return rc;
}

int confluent_avro_read(const struct confluent_call *call, const void *plan, struct slice bytes,
			struct data_value *out)
{
	const struct avro_plan *p = plan;
	struct avro_reader r = {.call = call};
	const struct json_node *json = NULL;
	struct out text;
	int rc;

	out_init(&text, CONVERT_BYTES_MAX);
	rc = avro_read(p->avro, AVRO_STYLE_STANDARD, bytes, &text, call->err);
	if (rc == 0)
		rc = convert_check_json(convert_text_of(&text), call->err);
	if (rc == 0)
		rc = json_tree_parse(call->arena, convert_text_of(&text), JSON_SYNTAX_STRICT, &json,
				     call->err);
	out_fini(&text);
	return rc < 0 ? rc : read_value(&r, p->avro->root, p->schema, json, out);
}

/* ---- Schemas --------------------------------------------------------------------------------- */

static struct str attribute_text(const struct json_node *json, const char *key)
{
	return str_of(json_node_name(json_node_get(json, key)));
}

static bool attribute_int(const struct json_node *json, const char *key, int32_t *out)
{
	const struct json_node *node = json_node_get(json, key);
	int64_t n;

	if ((!json_node_is(node, JSON_INTEGER) && !json_node_is(node, JSON_REAL)) ||
	    avro_number_long(node->text, &n) < 0 || !data_type_holds(DATA_INT32, n))
		return false;
	*out = (int32_t)n;
	return true;
}

const char *avro_data_logical_of(const struct avro_type *t)
{
	return attribute_text(t->json, "logicalType").data;
}

enum data_type avro_data_int_type(const struct avro_type *t)
{
	return avro_data_logical_of(t)
		       ? DATA_INT32
		       : confluent_int_type(attribute_text(t->json, "connect.type"));
}

int32_t avro_data_scale_of(const struct avro_type *t)
{
	int32_t scale;

	return attribute_int(t->json, "scale", &scale) ? scale : 0;
}

static bool type_is_named(const struct avro_type *t)
{
	return t->kind == AVRO_RECORD || t->kind == AVRO_ENUM || t->kind == AVRO_FIXED;
}

/* The parameter PREFIX + NAME, if there is a value and metadata is kept. */
static void add_metadata(struct avro_reader *r, struct data_schema *draft, const char *prefix,
			 struct str name, struct str value)
{
	if (r->call->options->has_metadata && value.data)
		confluent_add_parameter(
			r->call, draft,
			str_of(arena_printf(r->call->arena, "%s%.*s", prefix, STR(name))), value);
}

static void add_number(struct avro_reader *r, struct data_schema *draft, const char *key, int64_t n)
{
	confluent_add_parameter(r->call, draft, str_of(key),
				str_of(arena_printf(r->call->arena, "%lld", (long long)n)));
}

static void add_parameters(struct avro_reader *r, struct data_schema *draft,
			   const struct json_node *object)
{
	if (!r->call->options->has_metadata || !json_node_is(object, JSON_OBJECT))
		return;
	for (const struct json_node *member = object->first; member; member = member->next) {
		if (member->type == JSON_STRING)
			confluent_add_parameter(r->call, draft, member->key, member->text);
	}
}

/* A repeated key keeps its first position and takes its last value. */
static void merge_parameters(struct avro_reader *r, struct data_schema *draft)
{
	size_t count = 2 * draft->parameter_count;
	struct data_value *items = arena_array(r->call->arena, count, sizeof(*items));

	for (size_t i = 0; i < count; i += 2) {
		items[i] = data_value_string(NULL, draft->parameters[i / 2].key);
		items[i + 1] = data_value_string(NULL, draft->parameters[i / 2].value);
	}
	count = data_value_sized_map(NULL, items, count, DATA_INSERTION_ORDER).count;
	draft->parameter_count = 0;
	for (size_t i = 0; i < count; i += 2)
		confluent_add_parameter(r->call, draft, items[i].bytes, items[i + 1].bytes);
}

static void map_primitive(struct avro_reader *r, const struct avro_type *t,
			  struct data_schema *draft)
{
	const char *logical_type = avro_data_logical_of(t);
	int32_t precision = AVRO_DATA_PRECISION_DEFAULT;

	for (enum data_logical i = DATA_DECIMAL; logical_type && i <= DATA_TIMESTAMP; i++) {
		if (strcasecmp(logical_type, avro_data_logical_name(i)) != 0 ||
		    data_schema_logical(r->call->pool, i, 0, false)->type != draft->type)
			continue;
		draft->name = str_of(data_logical_name(i));
		draft->has_version = true;
		draft->version = 1;
		if (i != DATA_DECIMAL)
			break;
		add_number(r, draft, "scale", avro_data_scale_of(t));
		attribute_int(t->json, "precision", &precision);
		if (precision != AVRO_DATA_PRECISION_DEFAULT)
			add_number(r, draft, CONFLUENT_PRECISION, precision);
	}
	if (t->kind == AVRO_FIXED)
		add_number(r, draft, AVRO_DATA_FIXED_SIZE, (int64_t)t->count);
	if (t->kind == AVRO_INT)
		draft->type = avro_data_int_type(t);
}

static void map_enum(struct avro_reader *r, const struct avro_type *t, struct data_schema *draft)
{
	struct str name = confluent_short_name(str_of(t->name));

	add_metadata(r, draft, AVRO_DATA_ENUM_DOC, name, attribute_text(t->json, "doc"));
	add_metadata(r, draft, AVRO_DATA_ENUM_DEFAULT, name, attribute_text(t->json, "default"));
	confluent_add_parameter(r->call, draft, STR_LIT(AVRO_DATA_ENUM), str_of(t->name));
	for (size_t i = 0; i < t->count; i++)
		confluent_add_parameter(
			r->call, draft,
			str_of(arena_printf(r->call->arena, AVRO_DATA_ENUM ".%s", t->symbols[i])),
			str_of(t->symbols[i]));
}

/* The fields of a record or union, or a map's or array's key and value. */
static int map_children(struct avro_reader *r, const struct avro_type *t, struct data_schema *draft)
{
	const struct usage plain = {0};
	struct data_field *fields = arena_array(r->call->arena, t->count, sizeof(*fields));

	if (draft->type == DATA_MAP && t->kind == AVRO_ARRAY) {
		t = t->branches[0];
		if (map_type(r, avro_field_find(t, STR_LIT("key"))->type, plain, &draft->key) < 0)
			return E_MALFORMED;
		return map_type(r, avro_field_find(t, STR_LIT("value"))->type, plain,
				&draft->value);
	}
	if (draft->type != DATA_STRUCT) {
		draft->key = t->kind == AVRO_MAP ? data_schema_primitive(DATA_STRING, false) : NULL;
		return map_type(r, t->branches[0], plain, &draft->value);
	}
	draft->fields = fields;
	for (size_t i = 0; i < t->count; i++) {
		const struct avro_type *child =
			t->kind == AVRO_RECORD ? t->fields[i].type : t->branches[i];
		struct usage usage = {.is_optional = t->kind == AVRO_UNION};
		struct data_field *field = &fields[draft->field_count];

		if (t->kind == AVRO_UNION && child->kind == AVRO_NULL) {
			draft->is_optional = true;
			continue;
		}
		if (t->kind == AVRO_RECORD) {
			field->name = t->fields[i].name;
			usage.field_default = t->fields[i].default_value;
			usage.field_parameters =
				json_node_get(t->fields[i].json, "connect.parameters");
		} else {
			field->name = r->call->options->is_enhanced
					      ? str_of(child->name)
					      : confluent_short_name(str_of(child->name));
		}
		if (map_type(r, child, usage, &field->schema) < 0)
			return convert_in_field(r->call->err, E_MALFORMED, field->name);
		draft->field_count++;
	}
	return 0;
}

static int map_container(struct avro_reader *r, const struct avro_type *t,
			 struct data_schema *draft)
{
	struct confluent_type *entry;

	if (confluent_type_enter(r->call, &r->types, t, t->name, &entry) < 0)
		return E_MALFORMED;
	if (!entry->result) {
		if (map_children(r, t, draft) < 0)
			return E_MALFORMED;
		confluent_type_leave(&r->types, entry,
				     arena_memdup(r->call->arena, draft, sizeof(*draft)));
	}
	*draft = *(const struct data_schema *)entry->result;
	if (t->kind == AVRO_UNION)
		draft->name = STR_LIT(AVRO_DATA_UNION);
	if (t->kind != AVRO_RECORD)
		return 0;
	add_metadata(r, draft, AVRO_DATA_RECORD_DOC, STR_NULL, attribute_text(t->json, "doc"));
	for (size_t i = 0; i < t->count; i++)
		add_metadata(r, draft, AVRO_DATA_FIELD_DOC, t->fields[i].name,
			     attribute_text(t->fields[i].json, "doc"));
	return 0;
}

static void map_metadata(struct avro_reader *r, const struct avro_type *t, struct usage usage,
			 struct data_schema *draft)
{
	struct str name = attribute_text(t->json, "connect.name");

	if (r->call->options->has_metadata)
		draft->doc = attribute_text(t->json, "connect.doc");
	if (!draft->has_version) {
		draft->version = usage.version;
		draft->has_version = attribute_int(t->json, "connect.version", &draft->version) ||
				     usage.version > 0;
	}
	add_parameters(r, draft, json_node_get(t->json, "connect.parameters"));
	for (const struct json_node *a = t->json ? t->json->first : NULL; a; a = a->next) {
		if (a->text.data && convert_has_prefix(a->key, STR_LIT("avro")))
			confluent_add_parameter(r->call, draft, a->key, a->text);
	}
	if (usage.field_default && !json_node_get(t->json, "connect.default"))
		add_metadata(r, draft, AVRO_DATA_FIELD_DEFAULT, STR_NULL, STR_LIT("true"));
	add_parameters(r, draft, usage.field_parameters);
	merge_parameters(r, draft);
	if (!name.data && type_is_named(t))
		name = str_of(t->name);
	if (!draft->name.data && !convert_has_prefix(name, STR_LIT(AVRO_DATA_UNNAMED)))
		draft->name = name;
	draft->is_optional |= usage.is_optional;
}

/* Gives *schema a default. An invalid one is ignored, as in the original. */
static int map_default(struct avro_reader *r, const struct avro_type *t,
		       const struct json_node *json, const struct data_schema **schema)
{
	struct confluent_call quiet = *r->call;
	struct avro_reader reader = {&quiet, .is_default = true, .value_count = r->value_count};
	struct data_schema draft = **schema;
	struct data_value value;
	bool is_valid;

	quiet.err = NULL;
	is_valid = read_value(&reader, t, *schema, json, &value) == 0;
	r->value_count = reader.value_count;
	if (convert_check_defaults(r->value_count, r->call->err) < 0)
		return E_MALFORMED;
	draft.default_value = &value;
	if (is_valid)
		*schema = data_schema_intern(r->call->pool, &draft);
	return 0;
}

static size_t json_size(const struct json_node *json)
{
	size_t size = sizeof(struct data_value) + json->key.len + json->text.len;

	for (json = json->first; json; json = json->next)
		size += json_size(json);
	return size;
}

/* Of the definition of a type or field, without the types in it. */
static size_t definition_size(const struct json_node *json)
{
	size_t size = 0;

	if (!json_node_is(json, JSON_OBJECT))
		return 1;
	for (json = json->first; json; json = json->next) {
		bool is_type = str_is(json->key, "type") || str_is(json->key, "items") ||
			       str_is(json->key, "values");

		if (!str_is(json->key, "fields"))
			size += is_type ? 0 : json_size(json);
		else
			for (const struct json_node *f = json->first; f; f = f->next)
				size += 1 + definition_size(f);
		size++;
	}
	return size;
}

/* A named type's definition has the default of its first use, which the others need not share. */
static const struct json_node *take_default(struct avro_reader *r, const struct avro_type *t)
{
	const struct json_node *preset = json_node_get(t->json, "connect.default");

	if (!preset || !type_is_named(t))
		return preset;
	if (map_get(&r->defaulted, t->name, strlen(t->name)))
		return NULL;
	map_put(&r->defaulted, arena_zalloc(r->call->arena, sizeof(struct map_node)), t->name,
		strlen(t->name));
	return preset;
}

static int map_type(struct avro_reader *r, const struct avro_type *t, struct usage usage,
		    const struct data_schema **out)
{
	const struct json_node *preset = take_default(r, t);
	struct data_schema draft = {.type = type_of(t)};

	r->types.read_bytes += definition_size(t->json);
	if (confluent_types_check(r->call, &r->types) < 0)
		return E_MALFORMED;
	if (t->kind == AVRO_NULL)
		return err_set(r->call->err, E_MALFORMED,
			       "Standalone null schemas are not supported by this converter");
	if (t->kind == AVRO_UNION && avro_data_sole_branch(t))
		return map_type(
			r, avro_data_sole_branch(t),
			(struct usage){t->count == 2, .field_parameters = usage.field_parameters},
			out);
	if (t->kind == AVRO_ENUM)
		map_enum(r, t, &draft);
	else if (!data_type_is_container(draft.type))
		map_primitive(r, t, &draft);
	else if (map_container(r, t, &draft) < 0)
		return E_MALFORMED;
	map_metadata(r, t, usage, &draft);
	if (convert_intern(r->call->pool, &draft, out, r->call->err) < 0)
		return E_MALFORMED;
	if (usage.field_default)
		preset = usage.field_default;
	return preset ? map_default(r, t, preset, out) : 0;
}

int confluent_avro_plan(const struct confluent_call *call, struct confluent_root root, int version,
			const void **out)
{
	struct avro_plan *plan = arena_zalloc(call->arena, sizeof(*plan));
	const struct avro_type *t = root.avro->root;
	struct avro_reader r = {call, .types.work_before = data_schema_pool_work(call->pool)};
	int rc = 0;

	plan->avro = root.avro;
	if (t->kind != AVRO_RECORD || strcmp(t->name, AVRO_DATA_ANYTHING) != 0)
		rc = map_type(&r, t, (struct usage){.version = version}, &plan->schema);
	map_fini(&r.types.mapped);
	map_fini(&r.defaulted);
	*out = plan;
	return rc;
}
