/* Debezium's outbox EventRouter: turns a row that was inserted into an outbox table into the event
 * that it describes. Its columns give the topic, the key, the headers and the value.
 *
 * Source: Debezium 3.7, EventRouterDelegate.java and EventRouterConfigDefinition.java. */
#define SAY_PLACE "connect/outbox"
#include "cmd/extras/connect/transform/transform_int.h"

#include "base/map.h"
#include "base/say.h"
#include "cmd/extras/connect/convert/convert.h"
#include "cmd/extras/connect/transform/outbox_json.h"

#include <strings.h>

#define ID "table.field.event.id"
#define KEY "table.field.event.key"
#define PAYLOAD "table.field.event.payload"
#define TIMESTAMP "table.field.event.timestamp"
#define VERSION "table.field.event.schema.version"
#define PLACEMENT "table.fields.additional.placement"
#define ON_MISSING "table.field.additional.missing"
#define ON_UPDATE "table.op.invalid.behavior"
#define ROUTE "route.by.field"
#define FORMER_KEY "table.field.event.payload.id"
#define FORMER_ON_MISSING "table.fields.additional.error.on.missing"

enum update_action { UPDATE_WARN, UPDATE_ERROR, UPDATE_FATAL };
enum place { PLACE_HEADER, PLACE_ENVELOPE, PLACE_PARTITION };

/* An item of table.fields.additional.placement. */
struct placement {
	struct str column, alias;
	enum place place;
};

struct envelope_name {
	struct map_node node;
	int64_t id; /* the schema version, or else the index of the payload's schema */
	struct str name;
};

struct outbox {
	struct transform base;
	struct str id, key, payload, route;
	struct str former_key, timestamp, version; /* empty: none */
	struct placement *placements;
	size_t placement_count;
	bool has_envelope; /* else the value is the payload */
	bool ignores_missing, has_tombstones, expands_json;
	enum update_action on_update;
	struct outbox_json json;
	struct name_rule topic_rule;
	struct map envelope_names;
};

static const struct config_def outbox_keys[] = {
	{ID, CONFIG_TYPE_STRING, "id", .doc = "The column that becomes the header id."},
	{KEY, CONFIG_TYPE_STRING, "aggregateid", .doc = "The column that becomes the key."},
	{PAYLOAD, CONFIG_TYPE_STRING, "payload", .doc = "The column that becomes the value."},
	{TIMESTAMP, CONFIG_TYPE_STRING,
	 .doc = "The column of type timestamp, without time zone, that becomes the record's "
		"timestamp. By default, that is the ts_ms of the change event."},
	{PLACEMENT, CONFIG_TYPE_LIST, "",
	 .doc = "More columns to keep, each as COLUMN:PLACE or COLUMN:PLACE:ALIAS. PLACE is "
		"header, partition or envelope; with envelope, the value is a struct of the "
		"payload and those columns."},
	{ON_MISSING, CONFIG_TYPE_STRING, "error", .valid = CONFIG_ENUM("error|ignore"),
	 .importance = CONFIG_LOW, .doc = "What to do if a row lacks a column of " PLACEMENT "."},
	{VERSION, CONFIG_TYPE_STRING, .importance = CONFIG_LOW,
	 .doc = "The integer column that gives the version of the envelope's schema."},
	{ON_UPDATE, CONFIG_TYPE_STRING, "warn", .valid = CONFIG_ENUM("warn|error|fatal"),
	 .doc = "Whether an update of the outbox table is dropped with a warning, is dropped with "
		"an error in the log, or fails."},
	{"table.expand.json.payload", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether a payload that is a JSON object becomes a struct."},
	{"table.json.payload.null.behavior", CONFIG_TYPE_STRING, "ignore",
	 .valid = CONFIG_ENUM("ignore|optional_bytes"),
	 .doc = "Whether an expanded payload omits its nulls, or keeps them as optional bytes."},
	{"table.json.payload.empty.array.behavior", CONFIG_TYPE_STRING, "ignore",
	 .valid = CONFIG_ENUM("ignore|optional_string"),
	 .doc = "Whether an expanded payload omits its empty arrays, or keeps them as arrays of "
		"strings."},
	{"field.name.adjustment.mode", CONFIG_TYPE_STRING, "none",
	 .valid = CONFIG_ENUM(DEBEZIUM_ADJUSTMENTS), .importance = CONFIG_LOW,
	 .doc = "How characters that Avro forbids are replaced in the names of an expanded "
		"payload."},
	{ROUTE, CONFIG_TYPE_STRING, "aggregatetype", .importance = CONFIG_HIGH,
	 .doc = "The string column that selects the topic."},
	{"route.topic.regex", CONFIG_TYPE_STRING, "(?<routedByValue>.*)", .importance = CONFIG_LOW,
	 .doc = "The regular expression for the value of " ROUTE ". A value that does not match "
		"is itself the topic name."},
	{"route.topic.replacement", CONFIG_TYPE_STRING, "outbox.event.${routedByValue}",
	 .importance = CONFIG_HIGH,
	 .doc = "The topic name, in which $1 and ${name} refer to groups of route.topic.regex."},
	{"route.tombstone.on.empty.payload", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether a null or blank payload gives a tombstone."},
	{FORMER_KEY, CONFIG_TYPE_STRING, .importance = CONFIG_LOW,
	 .doc = "From Debezium 1.x: the key's column, if the row lacks that of " KEY "."},
	{FORMER_ON_MISSING, CONFIG_TYPE_BOOLEAN, "true", .importance = CONFIG_LOW,
	 .doc = "The former option for " ON_MISSING ", which overrides it."},
	{0},
};

/* ---- Columns --------------------------------------------------------------------------------- */

/* The column that the option `key` names, or its default. A `type` other than DATA_NULL is
 * required of its schema. */
static int column_get(const struct data_value *row, struct str name, const char *key,
		      enum data_type type, struct data_value *out, struct err *err)
{
	int position = data_schema_find(row->schema, name);

	*out = data_value_null(NULL);
	if (position < 0)
		return err_set(err, E_MALFORMED, "%s: the row has no column '%.*s'", key,
			       STR(name));
	*out = row->items[position];
	out->schema = row->schema->fields[position].schema;
	*out = data_value_as_field(out);
	if (type != DATA_NULL && (out->schema->type != type || out->schema->logical))
		return err_set(err, E_MALFORMED, "%s: the column '%.*s' is not of type %s", key,
			       STR(name), data_type_name(type));
	return 0;
}

static int outbox_timestamp(const struct outbox *o, const struct data_value *event,
			    const struct data_value *row, int64_t *out, struct err *err)
{
	static const struct {
		const char *schema_name;
		int64_t per_ms;
	} units[] = {
		{"io.debezium.time.Timestamp", 1},
		{"io.debezium.time.MicroTimestamp", 1000},
		{"io.debezium.time.NanoTimestamp", 1000000},
	};
	const struct data_value *processed = data_value_member(event, STR_LIT("ts_ms"));
	struct data_value column = {0};

	*out = processed && processed->type == DATA_INT64 ? processed->integer : -1;
	if (o->timestamp.len > 0 &&
	    column_get(row, o->timestamp, TIMESTAMP, DATA_NULL, &column, err) < 0)
		return E_MALFORMED;
	if (column.type == DATA_NULL)
		return 0;
	for (size_t i = 0; column.type == DATA_INT64 && i < ARRAY_LEN(units); i++) {
		if (str_is(column.schema->name, units[i].schema_name)) {
			*out = column.integer / units[i].per_ms;
			return 0;
		}
	}
	return err_set(err, E_MALFORMED,
		       TIMESTAMP ": the column '%.*s' must be a timestamp without time zone, with "
				 "an adaptive time.precision.mode",
		       STR(o->timestamp));
}

static int outbox_key(const struct outbox *o, const struct data_value *row, struct data_value *out,
		      struct err *err)
{
	if (o->former_key.len > 0 && !data_value_member(row, o->key))
		return column_get(row, o->former_key, FORMER_KEY, DATA_NULL, out, err);
	return column_get(row, o->key, KEY, DATA_NULL, out, err);
}

static bool outbox_skips(const struct outbox *o, const struct placement *p,
			 const struct data_value *row)
{
	return o->ignores_missing && !data_value_member(row, p->column);
}

/* Adds the headers, and sets the partition. */
static int outbox_place(const struct outbox *o, const struct data_value *row,
			struct data_record *record, struct arena *arena, struct err *err)
{
	struct data_header *next = transform_add_headers(record, 1 + o->placement_count, arena);
	struct data_value value;

	if (column_get(row, o->id, ID, DATA_NULL, &value, err) < 0)
		return E_MALFORMED;
	*next++ = (struct data_header){STR_LIT("id"), value};
	record->partition = -1;
	for (size_t i = 0; i < o->placement_count; i++) {
		const struct placement *p = &o->placements[i];
		enum data_type type = p->place == PLACE_PARTITION ? DATA_INT32 : DATA_NULL;

		if (p->place == PLACE_ENVELOPE || outbox_skips(o, p, row))
			continue;
		if (column_get(row, p->column, PLACEMENT, type, &value, err) < 0)
			return E_MALFORMED;
		if (p->place == PLACE_HEADER)
			*next++ = (struct data_header){p->alias, value};
		else if (value.type == DATA_NULL)
			record->partition = -1;
		else if (value.integer >= 0)
			record->partition = (int32_t)value.integer;
		else
			return err_set(err, E_MALFORMED,
				       "the partition in column '%.*s' is negative",
				       STR(p->column));
	}
	record->header_count = (size_t)(next - record->headers);
	return 0;
}

/* ---- The value ------------------------------------------------------------------------------- */

/* "shop.outbox.Value" and the route "order" give "shop.outbox.order.Value". As in Debezium, the
 * first event with this `id` names the envelope for all later ones, whatever their route. */
static struct str envelope_name(struct outbox *o, int64_t id, struct str row_name, struct str route)
{
	struct map_node *node = map_get(&o->envelope_names, &id, sizeof(id));
	struct arena *arena = o->base.context.arena;

	if (node)
		return CONTAINER_OF(node, struct envelope_name, node)->name;

	struct envelope_name *entry = arena_zalloc(arena, sizeof(*entry));
	size_t split = row_name.len;

	while (split > 0 && row_name.data[split - 1] != '.')
		split--;
	entry->id = id;
	if (str_is_null(row_name))
		entry->name = str_dup(arena, route);
	else
		entry->name = str_of(arena_printf(arena, "%.*s%.*s.%.*s", (int)split, row_name.data,
						  STR(route), (int)(row_name.len - split),
						  row_name.data + split));
	map_put(&o->envelope_names, &entry->node, &entry->id, sizeof(entry->id));
	return entry->name;
}

/* Replaces the payload in *value with a struct of it and the columns of the envelope. */
static int outbox_wrap(struct outbox *o, const struct data_value *row, struct str route,
		       struct data_value *value, struct arena *arena, struct err *err)
{
	struct data_field *fields = arena_array(arena, 1 + o->placement_count, sizeof(*fields));
	struct data_value *items = arena_array(arena, 1 + o->placement_count, sizeof(*items));
	struct data_schema draft = {.type = DATA_STRUCT, .fields = fields, .field_count = 1};
	int64_t id = value->schema->index;
	const struct data_schema *schema;

	fields[0] = (struct data_field){STR_LIT("payload"), value->schema};
	items[0] = *value;
	for (size_t i = 0; i < o->placement_count; i++) {
		const struct placement *p = &o->placements[i];
		struct data_value *item = &items[draft.field_count];

		if (p->place != PLACE_ENVELOPE || outbox_skips(o, p, row))
			continue;
		if (column_get(row, p->column, PLACEMENT, DATA_NULL, item, err) < 0)
			return E_MALFORMED;
		fields[draft.field_count++] = (struct data_field){p->alias, item->schema};
	}
	if (o->version.len > 0) {
		struct data_value version;

		if (column_get(row, o->version, VERSION, DATA_INT32, &version, err) < 0)
			return E_MALFORMED;
		draft.has_version = version.type != DATA_NULL;
		draft.version = draft.has_version ? (int32_t)version.integer : 0;
		id = draft.has_version ? draft.version : INT64_MIN;
	}
	draft.name = envelope_name(o, id, row->schema->name, route);
	if (convert_intern(o->base.context.pool, &draft, &schema, err) < 0)
		return E_MALFORMED;
	*value = data_value_struct(schema, items);
	return 0;
}

/* A payload that cannot be expanded is sent as it is. */
static void outbox_expand(const struct outbox *o, struct data_value *payload, struct arena *arena)
{
	struct err why = {0};

	if (payload->type != DATA_STRING)
		say_warn("cannot expand the payload: the column '%.*s' is not a string",
			 STR(o->payload));
	else if (outbox_json_expand(&o->json, payload, arena, &why) < 0)
		say_warn("cannot expand the payload in column '%.*s': %s", STR(o->payload),
			 why.text);
}

static int outbox_value(struct outbox *o, const struct data_value *row, struct str route,
			struct data_value *out, struct arena *arena, struct err *err)
{
	if (column_get(row, o->payload, PAYLOAD, DATA_NULL, out, err) < 0)
		return E_MALFORMED;

	bool is_empty = out->type == DATA_NULL ||
			(out->type == DATA_STRING && java_trim(out->bytes).len == 0);

	if (o->expands_json && !is_empty)
		outbox_expand(o, out, arena);
	if (o->has_envelope && outbox_wrap(o, row, route, out, arena, err) < 0)
		return E_MALFORMED;
	if (o->has_tombstones && is_empty)
		*out = data_value_null(NULL);
	return 0;
}

/* ---- Records --------------------------------------------------------------------------------- */

static int outbox_route(struct outbox *o, const struct data_value *event,
			struct data_record *record, struct arena *arena, struct err *err)
{
	const struct data_value *row = data_value_member(event, STR_LIT("after"));
	struct data_value route;

	if (!row || row->type != DATA_STRUCT)
		return err_set(err, E_MALFORMED,
			       "the change event has no new row; for truncate events, add t to "
			       "skipped.operations");
	if (column_get(row, o->route, ROUTE, DATA_STRING, &route, err) < 0)
		return E_MALFORMED;
	if (route.type == DATA_NULL)
		return err_set(err, E_MALFORMED, ROUTE ": the column '%.*s' is null",
			       STR(o->route));
	record->topic = route.bytes;
	if (outbox_timestamp(o, event, row, &record->timestamp, err) < 0 ||
	    outbox_key(o, row, &record->key, err) < 0 ||
	    outbox_place(o, row, record, arena, err) < 0 ||
	    outbox_value(o, row, route.bytes, &record->value, arena, err) < 0 ||
	    name_rule_apply(&o->topic_rule, &o->base, &record->topic, arena, err) < 0)
		return E_MALFORMED;
	return 1;
}

static int outbox_apply(void *self, struct data_record *record, struct arena *arena,
			struct err *err)
{
	struct outbox *o = self;
	const struct data_value event = record->value;

	if (event.type == DATA_NULL)
		return 0;
	/* Heartbeats and transaction metadata pass through. */
	if (!debezium_is_envelope(event.schema))
		return 1;

	const struct data_value *op =
		event.type == DATA_STRUCT ? data_value_member(&event, STR_LIT("op")) : NULL;

	if (!op || op->type != DATA_STRING)
		return err_set(err, E_MALFORMED, "the change event has no op");
	/* Applications delete a row as soon as they have inserted it. */
	if (str_is(op->bytes, "d"))
		return 0;
	if (!str_is(op->bytes, "u"))
		return outbox_route(o, &event, record, arena, err);
	if (o->on_update == UPDATE_FATAL)
		return err_set(err, E_MALFORMED,
			       "a row of the outbox table was updated, and " ON_UPDATE " is fatal");
	say_line(o->on_update == UPDATE_WARN ? SAY_WARN : SAY_ERROR, SAY_PLACE,
		 "ignoring an update of the outbox table in %.*s", STR(record->topic));
	return 0;
}

/* ---- Configuration --------------------------------------------------------------------------- */

static bool placement_parse(const char *text, struct arena *arena, struct placement *out)
{
	static const char *const places[] = {"header", "envelope", "partition"};
	char *rest = arena_strdup(arena, text);

	out->column = java_trim(str_of(strsep(&rest, ":")));
	if (!rest || out->column.len == 0)
		return false;

	struct str place = java_trim(str_of(strsep(&rest, ":")));

	out->alias = rest && *rest ? java_trim(str_of(strsep(&rest, ":"))) : out->column;
	if (out->alias.len == 0 || (rest && *rest))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		out->place = (enum place)i;
		if (strcasecmp(str_dup(arena, place).data, places[i]) == 0)
			return true;
	}
	return false;
}

/* Returns the first invalid item, or NULL. */
static const char *placements_read(struct outbox *o, const struct connect_config *config,
				   struct arena *arena)
{
	const char *const *items;
	size_t count = connect_config_list(config, PLACEMENT, &items);

	o->placements = arena_array(arena, count, sizeof(*o->placements));
	for (size_t i = 0; i < count; i++) {
		struct placement *p = &o->placements[o->placement_count];

		if (!*items[i])
			continue;
		if (!placement_parse(items[i], arena, p))
			return items[i];
		o->has_envelope |= p->place == PLACE_ENVELOPE;
		o->placement_count++;
	}
	return NULL;
}

static void outbox_validate(const struct connect_config *config, struct connect_problems *problems)
{
	const char *invalid = placements_read(&(struct outbox){0}, config, problems->arena);

	if (invalid)
		connect_problems_invalid(problems, config, PLACEMENT,
					 "'%.100s' is not COLUMN:PLACE or COLUMN:PLACE:ALIAS, with "
					 "the place header, envelope or partition",
					 invalid);
	name_rule_check(config, "route.topic.regex", "route.topic.replacement", problems);
}

static int outbox_create(void **self, const struct plugin_context *context, struct err *err)
{
	const struct connect_config *config = context->config;
	struct outbox *o = transform_new(sizeof(*o), context);
	const char *invalid = placements_read(o, config, context->arena);

	assert(!invalid);
	o->id = str_of(connect_config_text(config, ID));
	o->key = str_of(connect_config_text(config, KEY));
	o->former_key = str_of(connect_config_text(config, FORMER_KEY));
	o->payload = str_of(connect_config_text(config, PAYLOAD));
	o->route = str_of(connect_config_text(config, ROUTE));
	o->timestamp = str_of(connect_config_text(config, TIMESTAMP));
	o->version = str_of(connect_config_text(config, VERSION));
	o->has_tombstones = connect_config_bool(config, "route.tombstone.on.empty.payload");
	o->expands_json = connect_config_bool(config, "table.expand.json.payload");
	o->on_update = connect_config_choice(config, ON_UPDATE);
	if (connect_config_is_set(config, ON_MISSING))
		o->ignores_missing = connect_config_choice(config, ON_MISSING) == 1;
	else
		o->ignores_missing = !connect_config_bool(config, FORMER_ON_MISSING);
	o->json = (struct outbox_json){
		.pool = context->pool,
		.name = o->payload,
		.keeps_nulls =
			connect_config_choice(config, "table.json.payload.null.behavior") == 1,
		.keeps_empty_arrays =
			connect_config_choice(config, "table.json.payload.empty.array.behavior") ==
			1,
		.adjustment = connect_config_choice(config, "field.name.adjustment.mode"),
	};
	*self = o;
	return name_rule_init(&o->topic_rule, config, "route.topic.regex",
			      "route.topic.replacement", err);
}

static void outbox_free(void *self)
{
	struct outbox *o = self;

	map_fini(&o->envelope_names);
	name_rule_fini(&o->topic_rule);
	transform_free(o);
}

const struct plugin plugin_outbox_event_router = {
	.class_name = "io.debezium.transforms.outbox.EventRouter",
	.kinds = PLUGIN_TRANSFORM,
	.keys = outbox_keys,
	.validate = outbox_validate,
	.create = outbox_create,
	.free = outbox_free,
	.transform = outbox_apply,
};
