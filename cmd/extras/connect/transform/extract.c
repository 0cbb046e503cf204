/* ExtractField and ValueToKey, which can reach nested fields (KIP-821). */
#include "cmd/extras/connect/transform/transform_int.h"

#define SYNTAX "field.syntax.version"
/* clang-format off */
#define SYNTAX_KEY \
	{SYNTAX, CONFIG_TYPE_STRING, "V1", .valid = CONFIG_ENUM("V1|V2"), \
	 .importance = CONFIG_HIGH, \
	 .doc = "V1: names refer to top-level fields. V2: dots separate nested fields, and " \
		"backticks enclose a name that contains dots."}
/* clang-format on */

struct extractor {
	struct transform base;
	struct name_list names;  /* as configured */
	struct name_list *paths; /* the steps of each */
};

static const struct config_def extract_keys[] = {
	{"field", CONFIG_TYPE_STRING, .flags = CONFIG_REQUIRED, .doc = "The field to extract."},
	TRANSFORM_DEFAULTS_KEY,
	SYNTAX_KEY,
	{0},
};

static const struct config_def to_key_keys[] = {
	{"fields", CONFIG_TYPE_LIST, .flags = CONFIG_REQUIRED, .valid = CONFIG_NOT_EMPTY,
	 .importance = CONFIG_HIGH, .doc = "The fields of the value that form the key."},
	TRANSFORM_DEFAULTS_KEY,
	SYNTAX_KEY,
	{0},
};

/* A step in backticks ends at a backtick before a dot or the end, unless a backslash precedes it.
 * Returns the position after it, or NULL. */
static const char *path_parse_quoted(const char *text, char *step, size_t *len)
{
	for (*len = 0, text++; *text; text++) {
		if (*text == '`' && (!text[1] || text[1] == '.')) {
			if (text[-1] != '\\')
				return text + 1;
			--*len;
		}
		step[(*len)++] = *text;
	}
	return NULL;
}

/* False if a backtick is unmatched. Source: SingleFieldPath.java. */
static bool path_parse(const struct connect_config *config, const char *text, struct arena *arena,
		       struct name_list *path)
{
	size_t size = strlen(text) + 1;
	char *unquoted = arena_alloc(arena, size);

	*path = (struct name_list){.items = arena_array(arena, size, sizeof(*path->items))};
	if (strcmp(connect_config_text(config, SYNTAX), "V1") == 0) {
		path->items[path->count++] = str_of(text);
		return true;
	}
	do {
		struct str *step = &path->items[path->count++];

		if (*text == '`') {
			step->data = unquoted;
			text = path_parse_quoted(text, unquoted, &step->len);
			unquoted += step->len;
		} else {
			*step = (struct str){text, strcspn(text, ".")};
			text += step->len;
		}
	} while (text && *text++ == '.');
	return text != NULL;
}

static void path_validate(const struct connect_config *config, const char *key, const char *text,
			  struct connect_problems *problems)
{
	struct name_list path;

	if (!path_parse(config, text, problems->arena, &path))
		connect_problems_invalid(problems, config, key,
					 "Incomplete backtick pair in path: [%s]", text);
}

/* NULL if there is no such field. */
static const struct data_schema *path_schema(const struct name_list *path,
					     const struct data_schema *schema)
{
	for (size_t i = 0; schema && i < path->count; i++) {
		int position = data_schema_find(schema, path->items[i]);

		schema = position < 0 ? NULL : schema->fields[position].schema;
	}
	return schema;
}

/* Replaces a struct, a map or null with the value at the path. */
static int path_follow(const struct transform *t, const struct name_list *path,
		       struct data_value *value, struct err *err)
{
	for (size_t i = 0; i < path->count && value->type != DATA_NULL; i++) {
		if (i > 0 && transform_require_fields(value, "nested field access", err) < 0)
			return E_MALFORMED;
		*value = transform_member(t, value, path->items[i]);
		if (i + 1 < path->count)
			*value = data_value_as_field(value);
	}
	return 0;
}

/* Ignores repeated names. */
static int extractor_create(void **self, const struct plugin_context *context,
			    const char *const *names, size_t count, struct err *err)
{
	struct extractor *e = transform_new(sizeof(*e), context);

	e->base.uses_defaults = connect_config_bool(context->config, TRANSFORM_DEFAULTS);
	e->names.items = arena_array(context->arena, count, sizeof(*e->names.items));
	e->paths = arena_array(context->arena, count, sizeof(*e->paths));
	for (size_t i = 0; i < count; i++) {
		if (name_list_find(&e->names, str_of(names[i])) >= 0)
			continue;
		if (!path_parse(context->config, names[i], context->arena,
				&e->paths[e->names.count]))
			return err_set(err, E_INVALID, "invalid path: %s", names[i]);
		e->names.items[e->names.count++] = str_of(names[i]);
	}
	*self = e;
	return 0;
}

static void extract_validate(const struct connect_config *config, struct connect_problems *problems)
{
	path_validate(config, "field", connect_config_text(config, "field"), problems);
}

static int extract_create(void **self, const struct plugin_context *context, struct err *err)
{
	const char *name = connect_config_text(context->config, "field");

	return extractor_create(self, context, &name, 1, err);
}

static int extract_apply(void *self, struct data_record *record, UNUSED struct arena *arena,
			 struct err *err)
{
	const struct extractor *e = self;
	struct data_value *value = transform_operand(self, record);
	const struct data_schema *schema = path_schema(&e->paths[0], value->schema);

	if (value->type != DATA_NULL &&
	    transform_require_fields(value, "field extraction", err) < 0)
		return E_MALFORMED;
	if (value->schema && !schema)
		return err_set(err, E_MALFORMED, "Unknown field: %.*s", STR(e->names.items[0]));
	if (path_follow(&e->base, &e->paths[0], value, err) < 0)
		return E_MALFORMED;
	if (schema)
		value->schema = schema;
	return 1;
}

static void to_key_validate(const struct connect_config *config, struct connect_problems *problems)
{
	const char *const *names;
	size_t count = connect_config_list(config, "fields", &names);

	for (size_t i = 0; i < count; i++)
		path_validate(config, "fields", names[i], problems);
}

static int to_key_create(void **self, const struct plugin_context *context, struct err *err)
{
	const char *const *names;
	size_t count = connect_config_list(context->config, "fields", &names);

	return extractor_create(self, context, names, count, err);
}

static int to_key_describe(struct transform *t, const struct data_schema *input,
			   struct struct_draft *draft, UNUSED struct arena *arena, struct err *err)
{
	const struct extractor *e = CONTAINER_OF(t, struct extractor, base);

	for (size_t i = 0; i < e->names.count; i++) {
		const struct data_schema *schema = path_schema(&e->paths[i], input);

		if (!schema)
			return err_set(err, E_MALFORMED, "Field does not exist: %.*s",
				       STR(e->names.items[i]));
		struct_draft_add(draft, e->names.items[i], schema, -1, -1);
	}
	return 0;
}

static int to_key_apply(void *self, struct data_record *record, struct arena *arena,
			struct err *err)
{
	struct extractor *e = self;
	size_t count = e->names.count;
	struct data_value *fields = arena_array(arena, count, sizeof(*fields));
	int rc = transform_require_fields(&record->value, "copying fields from value to key", err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		fields[i] = record->value;
		rc = path_follow(&e->base, &e->paths[i], &fields[i], err);
	}
	if (rc < 0)
		return rc;
	if (!record->value.schema) {
		struct map_draft draft = map_draft_new(count, count, arena);

		for (size_t i = 0; i < count; i++)
			map_draft_put(&draft, e->names.items[i], fields[i]);
		record->key = map_draft_finish(&draft);
		return 1;
	}

	const struct projection *projection;

	rc = projection_get(self, to_key_describe, record->value.schema, arena, &projection, err);
	if (rc == 0)
		rc = projection_finish(projection, fields, &record->key, err);
	return rc < 0 ? rc : 1;
}

TRANSFORM_KEY_AND_VALUE(extract_field, "ExtractField", .keys = extract_keys,
			.validate = extract_validate, .create = extract_create,
			.transform = extract_apply);
TRANSFORM_PLUGIN(value_to_key, "ValueToKey", .keys = to_key_keys, .validate = to_key_validate,
		 .create = to_key_create, .transform = to_key_apply);
