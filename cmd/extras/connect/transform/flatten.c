/* Flatten. Arrays are leaves. */
#include "cmd/extras/connect/transform/transform_int.h"

#define PURPOSE "flattening"
/* The limit for all fields and their joined names, which can be far larger than the input. */
#define FLATTEN_BYTES_MAX ((size_t)64 * 1024 * 1024)

struct flatten {
	struct transform base;
	struct str delimiter;
};

/* One pass over a value or a schema. */
struct walk {
	struct flatten *flatten;
	struct arena *arena;
	struct err *err;
	size_t bytes;
};

static const struct config_def flatten_keys[] = {
	{"delimiter", CONFIG_TYPE_STRING, ".", .doc = "The text between the joined field names."},
	{0},
};

static int walk_join(struct walk *w, struct str prefix, struct str *name)
{
	struct transform *t = &w->flatten->base;
	struct str delimiter = w->flatten->delimiter;

	w->bytes += sizeof(struct data_field) + prefix.len + delimiter.len + name->len;
	if (w->bytes > FLATTEN_BYTES_MAX)
		return err_set(w->err, E_MALFORMED, "the flattened fields exceed %zu bytes",
			       FLATTEN_BYTES_MAX);
	if (prefix.len == 0)
		return 0;
	out_bytes(&t->text, prefix.data, prefix.len);
	out_bytes(&t->text, delimiter.data, delimiter.len);
	out_bytes(&t->text, name->data, name->len);
	return transform_take_text(t, w->arena, name, w->err);
}

static size_t map_leaf_count(const struct data_value *value)
{
	size_t count = 0;

	if (value->type != DATA_MAP)
		return 1;
	for (size_t i = 1; i < value->count; i += 2)
		count += map_leaf_count(&value->items[i]);
	return count;
}

static int walk_map(struct walk *w, const struct data_value *map, struct str prefix,
		    struct map_draft *draft)
{
	int rc = transform_require_fields(map, PURPOSE, w->err);

	for (size_t i = 0; rc == 0 && i < map->count; i += 2) {
		struct str name = map->items[i].bytes;
		const struct data_value *value = &map->items[i + 1];

		rc = walk_join(w, prefix, &name);
		if (rc == 0 && value->type == DATA_MAP)
			rc = walk_map(w, value, name, draft);
		else if (rc == 0)
			map_draft_put(draft, name, *value);
	}
	return rc;
}

static const struct data_schema *walk_intern(struct walk *w, const struct data_schema *draft)
{
	struct data_schema_pool *pool = w->flatten->base.context.pool;
	size_t work_before = data_schema_pool_work(pool);
	const struct data_schema *schema = data_schema_intern(pool, draft);

	w->bytes += data_schema_pool_work(pool) - work_before;
	return schema;
}

/* `parent` carries the optionality and the default that its fields inherit. */
static int walk_schema(struct walk *w, const struct data_schema *parent, struct str prefix,
		       struct struct_draft *draft)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < parent->field_count; i++) {
		struct str name = parent->fields[i].name;
		struct data_schema schema = *parent->fields[i].schema;
		const struct data_value *preset = parent->default_value;

		schema.is_optional |= parent->is_optional;
		if (!schema.default_value && preset && preset->items[i].type != DATA_NULL)
			schema.default_value = &preset->items[i];
		if (walk_join(w, prefix, &name) < 0)
			return E_MALFORMED;
		if (schema.type == DATA_MAP)
			return err_set(
				w->err, E_MALFORMED,
				"Flatten transformation does not support MAP for record with "
				"schemas (for field %.*s)",
				STR(name));
		if (schema.type == DATA_STRUCT)
			rc = walk_schema(w, &schema, name, draft);
		else
			struct_draft_add(draft, name, walk_intern(w, &schema), -1, -1);
	}
	return rc;
}

static int flatten_describe(struct transform *t, const struct data_schema *input,
			    struct struct_draft *draft, struct arena *arena, struct err *err)
{
	struct walk w = {CONTAINER_OF(t, struct flatten, base), arena, err, 0};

	struct_draft_inherit(draft, input);
	return walk_schema(&w, input, STR_NULL, draft);
}

/* Stores the leaves of a value, which may be null, and returns the position after them. */
static struct data_value *copy_leaves(const struct data_schema *schema,
				      const struct data_value *value, struct data_value *leaves)
{
	static const struct data_value null;

	if (schema->type != DATA_STRUCT) {
		*leaves = data_value_as_field(value);
		return leaves + 1;
	}
	for (size_t i = 0; i < schema->field_count; i++)
		leaves = copy_leaves(schema->fields[i].schema,
				     value->type == DATA_NULL ? &null : &value->items[i], leaves);
	return leaves;
}

static int flatten_struct(struct flatten *f, struct data_value *value, struct arena *arena,
			  struct err *err)
{
	const struct projection *projection;
	int rc = projection_get(&f->base, flatten_describe, value->schema, arena, &projection, err);

	if (rc < 0)
		return rc;

	struct data_value *leaves = projection_fields(projection, value, false, arena);

	copy_leaves(value->schema, value, leaves);
	/* Under a null struct that has a default, a required leaf has only its inherited default.
	 */
	for (size_t i = 0; i < projection->schema->field_count; i++) {
		const struct data_schema *schema = projection->schema->fields[i].schema;

		if (leaves[i].type == DATA_NULL && !schema->is_optional && schema->default_value)
			leaves[i] = *schema->default_value;
	}
	return projection_finish(projection, leaves, value, err);
}

static int flatten_apply(void *self, struct data_record *record, struct arena *arena,
			 struct err *err)
{
	struct data_value *value = transform_operand(self, record);

	if (value->type == DATA_NULL)
		return 1;
	if (value->type == DATA_STRUCT)
		return flatten_struct(self, value, arena, err) < 0 ? E_MALFORMED : 1;

	struct map_draft draft = map_draft_new(0, map_leaf_count(value), arena);

	draft.bucket_count = DATA_INSERTION_ORDER;
	if (walk_map(&(struct walk){self, arena, err, 0}, value, STR_NULL, &draft) < 0)
		return E_MALFORMED;
	*value = map_draft_finish(&draft);
	return 1;
}

static int flatten_create(void **self, const struct plugin_context *context, UNUSED struct err *err)
{
	struct flatten *f = transform_new(sizeof(*f), context);

	f->delimiter = str_of(connect_config_text(context->config, "delimiter"));
	*self = f;
	return 0;
}

TRANSFORM_KEY_AND_VALUE(flatten, "Flatten", .keys = flatten_keys, .create = flatten_create,
			.transform = flatten_apply);
