#include "cmd/extras/connect/transform/transform_int.h"

#include "cmd/extras/connect/policy.h"

#define HASH_MAP_DEFAULT_CAPACITY 16

void transform_init(struct transform *t, const struct plugin_context *context)
{
	*t = (struct transform){.context = *context, .uses_defaults = !connect_policy->keeps_nulls};
	out_init(&t->text, TRANSFORM_TEXT_BYTES_MAX);
}

void *transform_new(size_t size, const struct plugin_context *context)
{
	struct transform *t = arena_zalloc(context->arena, size);

	transform_init(t, context);
	return t;
}

void transform_free(void *self)
{
	struct transform *t = self;

	data_schema_map_fini(&t->projections);
	out_fini(&t->text);
}

struct data_value *transform_operand(const struct transform *t, struct data_record *record)
{
	return t->context.part == PART_KEY ? &record->key : &record->value;
}

int transform_take_text(struct transform *t, struct arena *arena, struct str *out, struct err *err)
{
	struct str text = {t->text.len ? (const char *)t->text.data : "", t->text.len};
	bool has_failed = t->text.failed;

	*out = has_failed ? STR_LIT("") : str_dup(arena, text);
	out_reset(&t->text);
	return has_failed ? err_set(err, E_MALFORMED, "the value is too long as a string") : 0;
}

int transform_require_fields(const struct data_value *value, const char *purpose, struct err *err)
{
	const char *found = value->type == DATA_NULL ? "null" : data_type_name(value->type);

	if (value->type == DATA_STRUCT)
		return 0;
	if (value->schema)
		return err_set(err, E_MALFORMED,
			       "Only Struct objects supported for [%s], found: %s", purpose, found);
	if (value->type != DATA_MAP)
		return err_set(
			err, E_MALFORMED,
			"Only Map objects supported in absence of schema for [%s], found: %s",
			purpose, found);
	for (size_t i = 0; i < value->count; i += 2)
		if (value->items[i].type != DATA_STRING)
			return err_set(err, E_MALFORMED,
				       "Only string keys supported for [%s], found: %s", purpose,
				       data_type_name(value->items[i].type));
	return 0;
}

struct data_value transform_member(const struct transform *t, const struct data_value *container,
				   struct str name)
{
	const struct data_value *member = data_value_member(container, name);

	if (!member)
		return data_value_null(NULL);
	return t->uses_defaults ? data_value_or_default(member) : *member;
}

struct data_header *transform_add_headers(struct data_record *record, size_t count,
					  struct arena *arena)
{
	size_t old_count = record->header_count;
	struct data_header *headers = arena_array(arena, old_count + count, sizeof(*headers));

	if (old_count > 0)
		memcpy(headers, record->headers, old_count * sizeof(*headers));
	record->headers = headers;
	record->header_count += count;
	return headers + old_count;
}

int64_t transform_wrap_integer(enum data_type type, int64_t n)
{
	switch (type) {
	case DATA_INT8: return (int64_t)(int8_t)n;
	case DATA_INT16: return (int16_t)n;
	case DATA_INT32: return (int32_t)n;
	default: return n;
	}
}

struct name_list name_list_read(const struct plugin_context *context, const char *key)
{
	const char *const *items;
	struct name_list names = {.count = connect_config_list(context->config, key, &items)};

	names.items = arena_array(context->arena, names.count, sizeof(*names.items));
	for (size_t i = 0; i < names.count; i++)
		names.items[i] = str_of(items[i]);
	return names;
}

int name_list_find(const struct name_list *names, struct str name)
{
	int position = (int)names->count - 1;

	while (position >= 0 && !str_eq(names->items[position], name))
		position--;
	return position;
}

struct map_draft map_draft_new(size_t capacity, size_t put_count, struct arena *arena)
{
	struct map_draft draft = {.cap = 2 * put_count, .bucket_count = 1};

	draft.items = arena_array(arena, draft.cap, sizeof(*draft.items));
	while (draft.bucket_count < capacity)
		draft.bucket_count *= 2;
	return draft;
}

struct map_draft map_draft_copy(const struct data_value *map, size_t put_count, struct arena *arena)
{
	size_t size = map->count / 2;
	size_t capacity = size > 0 ? size * 4 / 3 + 1 : HASH_MAP_DEFAULT_CAPACITY;
	struct map_draft draft = map_draft_new(capacity, size + put_count, arena);

	for (size_t i = 0; i < map->count; i += 2)
		map_draft_put(&draft, map->items[i].bytes, map->items[i + 1]);
	return draft;
}

void map_draft_put(struct map_draft *draft, struct str name, struct data_value value)
{
	assert(draft->count < draft->cap);
	draft->items[draft->count++] = data_value_string(NULL, name);
	draft->items[draft->count++] = value;
}

struct data_value map_draft_finish(struct map_draft *draft)
{
	return data_value_sized_map(NULL, draft->items, draft->count, draft->bucket_count);
}
