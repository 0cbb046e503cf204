/* Debezium's ExtractNewRecordState: replaces a change event with the row that it describes.
 *
 * Source: Debezium 3.7, ExtractNewRecordState.java and DefaultDeleteHandlingStrategy.java; for the
 * two options that 3.7 no longer reads, LegacyDeleteHandlingStrategy.java of 2.x. */
#include "cmd/extras/connect/transform/transform_int.h"

#include "base/map.h"
#include "cmd/extras/connect/debezium.h"
#include "cmd/extras/connect/policy.h"

#define MODE "delete.tombstone.handling.mode"
#define PURPOSE "source field insertion"
#define REFERENCES_DOC \
	" Each is NAME or STRUCT.NAME, optionally followed by :NEW_NAME, for example " \
	"op,table,source.ts_ms:time."

/* How a delete event is handled. The first three are the choices of delete.handling.mode. */
enum delete_action {
	DELETE_DROP,
	DELETE_REWRITE, /* the old row, with __deleted in all rows */
	DELETE_NULL,    /* a null with the row's schema */
	DELETE_TOMBSTONE,
};

/* A field of the envelope, or of one of its structs, that becomes a field or a header. */
struct reference {
	struct str parent; /* null: the envelope */
	struct str field, new_name;
};

struct references {
	struct reference *items;
	size_t count;
};

/* The projections of `before` or of `after`, by the envelope's schema. */
struct side {
	struct transform base;
	const struct unwrap *unwrap;
	struct str name;
};

struct unwrap {
	struct side before, after;
	enum delete_action on_delete;
	bool keeps_tombstones;
	struct references fields, headers;
	struct str route_field, drop_header; /* empty: none */
	bool drops_from_key, drops_only_optional;
};

static const struct config_def unwrap_keys[] = {
	{MODE, CONFIG_TYPE_STRING, "tombstone",
	 .valid = CONFIG_ENUM("drop|tombstone|rewrite|rewrite-with-tombstone|delete-to-tombstone"),
	 .doc = "What becomes of a delete event and the tombstone after it."},
	{"route.by.field", CONFIG_TYPE_STRING, "", .importance = CONFIG_LOW,
	 .doc = "The string column whose value replaces the topic name."},
	{"add.fields.prefix", CONFIG_TYPE_STRING, "__", .importance = CONFIG_LOW,
	 .doc = "The prefix of the added fields."},
	{"add.fields", CONFIG_TYPE_LIST, "", .importance = CONFIG_LOW,
	 .doc = "The metadata to add to the row." REFERENCES_DOC},
	{"add.headers.prefix", CONFIG_TYPE_STRING, "__", .importance = CONFIG_LOW,
	 .doc = "The prefix of the added headers."},
	{"add.headers", CONFIG_TYPE_LIST, "", .importance = CONFIG_LOW,
	 .doc = "The metadata to add as headers." REFERENCES_DOC},
	{"drop.fields.header.name", CONFIG_TYPE_STRING, .importance = CONFIG_LOW,
	 .doc = "The header that lists the fields to remove from the row."},
	{"drop.fields.from.key", CONFIG_TYPE_BOOLEAN, "false", .importance = CONFIG_LOW,
	 .doc = "Whether the fields that drop.fields.header.name lists are removed from the key "
		"too."},
	{"drop.fields.keep.schema.compatible", CONFIG_TYPE_BOOLEAN, "true",
	 .importance = CONFIG_LOW,
	 .doc = "Whether drop.fields.header.name removes only optional fields."},
	TRANSFORM_DEFAULTS_KEY,
	{"delete.handling.mode", CONFIG_TYPE_STRING, "drop",
	 .valid = CONFIG_ENUM("drop|rewrite|none"), .importance = CONFIG_LOW,
	 .doc = "From Debezium 2.x: what becomes of a delete event. " MODE " overrides it."},
	{"drop.tombstones", CONFIG_TYPE_BOOLEAN, "true", .importance = CONFIG_LOW,
	 .doc = "From Debezium 2.x: whether tombstones are dropped. " MODE " overrides it."},
	{0},
};

/* The struct in which an unqualified field name is looked up. */
static struct str reference_default_parent(struct str field)
{
	if (str_is(field, "op") || str_is(field, "ts_ms") || str_is(field, "ts_us") ||
	    str_is(field, "ts_ns"))
		return STR_NULL;
	if (str_is(field, "id") || str_is(field, "total_order") ||
	    str_is(field, "data_collection_order"))
		return STR_LIT("transaction");
	return STR_LIT("source");
}

static struct reference reference_parse(const char *text, const char *prefix, struct arena *arena)
{
	struct str first = {text, strcspn(text, ".:")};
	const char *colon = strchr(text, ':');
	struct reference r = {.parent = reference_default_parent(first), .field = first};
	const char *name = arena_strndup(arena, first.data, first.len);

	if (text[first.len] == '.') {
		r.parent = first;
		r.field.data = text + first.len + 1;
		r.field.len = strcspn(r.field.data, ".:");
		name = arena_printf(arena, "%s_%.*s", name, STR(r.field));
	}
	r.new_name =
		str_of(arena_printf(arena, "%s%s", prefix, colon && colon[1] ? colon + 1 : name));
	return r;
}

static struct references references_read(const struct plugin_context *context, const char *key,
					 const char *prefix_key)
{
	const char *prefix = connect_config_text(context->config, prefix_key);
	const char *const *items;
	struct references list = {.count = connect_config_list(context->config, key, &items)};

	list.items = arena_array(context->arena, list.count, sizeof(*list.items));
	for (size_t i = 0; i < list.count; i++)
		list.items[i] = reference_parse(items[i], prefix, context->arena);
	return list;
}

static const struct data_schema *field_schema(const struct data_schema *schema, struct str name)
{
	int position = schema ? data_schema_find(schema, name) : -1;

	return position < 0 ? NULL : schema->fields[position].schema;
}

/* Optional and without a default. NULL: neither the parent nor the envelope has the field. */
static const struct data_schema *reference_schema(const struct reference *r,
						  const struct data_schema *envelope,
						  struct data_schema_pool *pool)
{
	const struct data_schema *schema = NULL;

	if (!str_is_null(r->parent))
		schema = field_schema(field_schema(envelope, r->parent), r->field);
	if (!schema)
		schema = field_schema(envelope, r->field);
	if (!schema)
		return NULL;

	struct data_schema draft = *schema;

	draft.is_optional = true;
	draft.default_value = NULL;
	return data_schema_intern(pool, &draft);
}

/* For a reference that has a schema. */
static struct data_value reference_value(const struct reference *r,
					 const struct data_value *envelope)
{
	const struct data_value *parent =
		str_is_null(r->parent) ? NULL : data_value_member(envelope, r->parent);

	if (parent && parent->type == DATA_NULL)
		return data_value_null(NULL);
	if (!parent || !field_schema(parent->schema, r->field))
		parent = envelope;
	return *data_value_member(parent, r->field);
}

/* For a tombstone, only the operation is known. */
static void unwrap_add_headers(const struct unwrap *u, struct data_record *record,
			       struct arena *arena)
{
	struct data_header *next = transform_add_headers(record, u->headers.count, arena);

	for (size_t i = 0; i < u->headers.count; i++) {
		const struct reference *r = &u->headers.items[i];
		const struct data_schema *schema = data_schema_primitive(DATA_STRING, false);
		struct data_value value = data_value_string(NULL, STR_LIT("d"));

		if (record->value.type != DATA_NULL) {
			schema = reference_schema(r, record->value.schema,
						  u->after.base.context.pool);
			if (!schema)
				continue;
			value = reference_value(r, &record->value);
		} else if (!str_is(r->field, "op")) {
			continue;
		}
		value.schema = schema;
		*next++ = (struct data_header){r->new_name, value};
	}
	record->header_count = (size_t)(next - record->headers);
}

/* The row's fields, then __deleted without a rule, then the references. */
static int row_describe(struct transform *t, const struct data_schema *envelope,
			struct struct_draft *draft, UNUSED struct arena *arena,
			UNUSED struct err *err)
{
	const struct side *side = CONTAINER_OF(t, struct side, base);
	const struct unwrap *u = side->unwrap;
	const struct data_schema *row = field_schema(envelope, side->name);

	struct_draft_inherit(draft, row);
	for (size_t i = 0; i < row->field_count; i++)
		struct_draft_keep(draft, row, i);
	if (u->on_delete == DELETE_REWRITE)
		struct_draft_add(draft, STR_LIT("__deleted"),
				 data_schema_primitive(DATA_STRING, true), -1, -1);
	for (size_t i = 0; i < u->fields.count; i++) {
		const struct reference *r = &u->fields.items[i];
		const struct data_schema *schema = reference_schema(r, envelope, t->context.pool);

		if (schema)
			struct_draft_add(draft, r->new_name, schema, -1, (int)i);
	}
	return 0;
}

/* Replaces the envelope with its row. */
static int row_extract(struct side *side, const struct data_value *row, struct data_value *envelope,
		       struct arena *arena, struct err *err)
{
	const struct unwrap *u = side->unwrap;
	struct str deleted = side == &u->before ? STR_LIT("true") : STR_LIT("false");
	const struct projection *projection;
	int rc = projection_get(&side->base, row_describe, envelope->schema, arena, &projection,
				err);

	if (rc < 0)
		return rc;

	struct data_value *fields =
		projection_fields(projection, row, side->base.uses_defaults, arena);

	for (size_t i = row->count; i < projection->schema->field_count; i++) {
		int rule = projection->sources[i].rule;

		fields[i] = rule < 0 ? data_value_string(NULL, deleted)
				     : reference_value(&u->fields.items[rule], envelope);
	}
	return projection_finish(projection, fields, envelope, err);
}

static int unwrap_route(const struct unwrap *u, const struct data_value *row,
			struct data_record *record, struct err *err)
{
	const struct data_value *topic = data_value_member(row, u->route_field);

	if (!topic || topic->schema->type != DATA_STRING)
		return err_set(err, E_MALFORMED, "route.by.field: the row has no string field %.*s",
			       STR(u->route_field));
	if (topic->type != DATA_NULL && java_trim(topic->bytes).len > 0)
		record->topic = topic->bytes;
	return 0;
}

/* The strings of an array, for lookups in constant time. The caller calls map_fini(). */
static struct map name_set_of(const struct data_value *array, struct arena *arena)
{
	struct map set = {0};

	for (size_t i = 0; i < array->count; i++) {
		const struct data_value *item = &array->items[i];

		if (item->type == DATA_STRING && !map_get(&set, item->bytes.data, item->bytes.len))
			map_put(&set, arena_zalloc(arena, sizeof(struct map_node)),
				item->bytes.data, item->bytes.len);
	}
	return set;
}

static int drop_members(const struct map *names, struct data_value *map, struct arena *arena,
			struct err *err)
{
	struct map_draft draft = map_draft_new(map->count / 2, map->count / 2, arena);

	if (transform_require_fields(map, "field removal", err) < 0)
		return E_MALFORMED;
	for (size_t i = 0; i < map->count; i += 2) {
		struct str name = map->items[i].bytes;

		if (!map_get(names, name.data, name.len))
			map_draft_put(&draft, name, map->items[i + 1]);
	}
	*map = map_draft_finish(&draft);
	return 0;
}

/* Removes those of the first `count` fields that are in `names`. The list varies, so nothing is
 * cached. */
static int drop_listed(const struct unwrap *u, const struct map *names, size_t count,
		       struct data_value *value, struct arena *arena, struct err *err)
{
	const struct data_schema *schema = value->schema;
	const struct projection *projection;
	struct struct_draft draft = {0};

	if (value->type != DATA_STRUCT)
		return value->type == DATA_MAP ? drop_members(names, value, arena, err) : 0;
	struct_draft_inherit(&draft, schema);
	for (size_t i = 0; i < schema->field_count; i++) {
		const struct data_field *field = &schema->fields[i];

		if (i >= count || (u->drops_only_optional && !field->schema->is_optional) ||
		    !map_get(names, field->name.data, field->name.len))
			struct_draft_keep(&draft, schema, i);
	}

	int rc = struct_draft_finish(&draft, u->after.base.context.pool, arena, &projection, err);

	if (rc < 0 || (u->drops_only_optional && projection->schema->field_count == value->count))
		return rc;
	return projection_finish(
		projection,
		projection_fields(projection, value, !connect_policy->keeps_nulls, arena), value,
		err);
}

static int unwrap_drop_fields(const struct unwrap *u, size_t count, struct data_record *record,
			      struct arena *arena, struct err *err)
{
	const struct data_value *names = NULL;

	for (size_t i = 0; !names && i < record->header_count; i++)
		if (str_eq(record->headers[i].key, u->drop_header))
			names = &record->headers[i].value;
	if (!names || names->type == DATA_NULL)
		return 0;
	if (names->type != DATA_ARRAY)
		return err_set(err, E_MALFORMED, "the header %.*s is not a list of field names",
			       STR(u->drop_header));
	if (names->count == 0)
		return 0;

	struct map set = name_set_of(names, arena);
	int rc = u->drops_from_key ? drop_listed(u, &set, SIZE_MAX, &record->key, arena, err) : 0;

	if (rc == 0)
		rc = drop_listed(u, &set, count, &record->value, arena, err);
	map_fini(&set);
	return rc;
}

static int unwrap_apply(void *self, struct data_record *record, struct arena *arena,
			struct err *err)
{
	struct unwrap *u = self;
	struct data_value *value = &record->value;

	if (value->type != DATA_NULL && !debezium_is_envelope(value->schema))
		return 1;
	if (value->type != DATA_NULL && transform_require_fields(value, PURPOSE, err) < 0)
		return E_MALFORMED;
	if (u->headers.count > 0)
		unwrap_add_headers(u, record, arena);
	if (value->type == DATA_NULL)
		return u->keeps_tombstones;

	const struct data_value *after = data_value_member(value, u->after.name);
	const struct data_value *before = data_value_member(value, u->before.name);
	bool is_delete = after && after->type == DATA_NULL;
	const struct data_value *row = is_delete ? before : after;

	if (!row)
		return err_set(err, E_MALFORMED, "Unknown field: %s",
			       is_delete ? "before" : "after");
	/* A truncate event has no row. */
	if (row->type == DATA_NULL || (is_delete && u->on_delete == DELETE_DROP))
		return 0;

	int rc = transform_require_fields(row, PURPOSE, err);

	if (rc == 0 && u->route_field.len > 0)
		rc = unwrap_route(u, row, record, err);
	if (rc == 0 && (!is_delete || u->on_delete == DELETE_REWRITE))
		rc = row_extract(is_delete ? &u->before : &u->after, row, value, arena, err);
	else if (rc == 0)
		*value = data_value_null(u->on_delete == DELETE_NULL ? after->schema : NULL);
	/* In a delete, Debezium drops fields before it adds any; __deleted follows the row's. */
	if (rc == 0 && u->drop_header.len > 0)
		rc = unwrap_drop_fields(u, is_delete ? row->count + 1 : SIZE_MAX, record, arena,
					err);
	return rc < 0 ? rc : 1;
}

static void unwrap_read_mode(struct unwrap *u, const struct connect_config *config)
{
	static const enum delete_action actions[] = {DELETE_DROP, DELETE_NULL, DELETE_REWRITE,
						     DELETE_REWRITE, DELETE_TOMBSTONE};

	if (!connect_config_is_set(config, MODE) &&
	    (connect_config_is_set(config, "delete.handling.mode") ||
	     connect_config_is_set(config, "drop.tombstones"))) {
		u->on_delete =
			(enum delete_action)connect_config_choice(config, "delete.handling.mode");
		u->keeps_tombstones = !connect_config_bool(config, "drop.tombstones");
		return;
	}
	u->on_delete = actions[connect_config_choice(config, MODE)];
	u->keeps_tombstones =
		strcmp(connect_config_text(config, MODE), "rewrite-with-tombstone") == 0;
}

static void side_init(struct side *side, const struct unwrap *u, struct str name,
		      const struct plugin_context *context)
{
	transform_init(&side->base, context);
	/* Debezium applies defaults only in the step that adds __deleted. */
	side->base.uses_defaults = u->on_delete == DELETE_REWRITE &&
				   connect_config_bool(context->config, TRANSFORM_DEFAULTS);
	side->unwrap = u;
	side->name = name;
}

static int unwrap_create(void **self, const struct plugin_context *context, UNUSED struct err *err)
{
	const struct connect_config *config = context->config;
	struct unwrap *u = arena_zalloc(context->arena, sizeof(*u));

	unwrap_read_mode(u, config);
	side_init(&u->before, u, STR_LIT("before"), context);
	side_init(&u->after, u, STR_LIT("after"), context);
	u->fields = references_read(context, "add.fields", "add.fields.prefix");
	u->headers = references_read(context, "add.headers", "add.headers.prefix");
	u->route_field = str_of(connect_config_text(config, "route.by.field"));
	u->drop_header = str_of(connect_config_text(config, "drop.fields.header.name"));
	u->drops_from_key = connect_config_bool(config, "drop.fields.from.key");
	u->drops_only_optional = connect_config_bool(config, "drop.fields.keep.schema.compatible");
	*self = u;
	return 0;
}

static void unwrap_free(void *self)
{
	struct unwrap *u = self;

	transform_free(&u->before);
	transform_free(&u->after);
}

const struct plugin plugin_extract_new_record_state = {
	.class_name = "io.debezium.transforms.ExtractNewRecordState",
	.former_name = "io.debezium.transforms.UnwrapFromEnvelope",
	.kinds = PLUGIN_TRANSFORM,
	.keys = unwrap_keys,
	.create = unwrap_create,
	.free = unwrap_free,
	.transform = unwrap_apply,
};
