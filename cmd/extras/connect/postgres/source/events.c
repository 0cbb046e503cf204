#include "cmd/extras/connect/postgres/source/events.h"

#include "base/clock.h"
#include "base/rfc_uuid.h"
#include "base/uuid.h"
#include "cmd/extras/connect/policy.h"
#include "cmd/extras/connect/postgres/source/types_int.h"

#include <time.h>

/* The Debezium release whose record format is produced. Consumers read `source.version` to
 * recognize the format. */
#define DEBEZIUM_VERSION "3.7.1.Final"
#define POSTGRES(name) "io.debezium.connector.postgresql." name
#define COMMON(name) "io.debezium.connector.common." name
#define SNAPSHOT_VALUES \
	"true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"

#define FIELD(name, schema) ((struct data_field){STR_LIT(name), (schema)})
#define REQUIRED(name, type) FIELD(name, data_schema_primitive(DATA_##type, false))
#define OPTIONAL(name, type) FIELD(name, data_schema_primitive(DATA_##type, true))

struct table_count {
	struct map_node node;
	int64_t count;
};

/* ---- Schemas --------------------------------------------------------------------------------- */

static const struct data_schema *named_struct(struct cdc_events *events, const char *name,
					      bool is_optional, const struct data_field *fields,
					      size_t count)
{
	struct data_schema draft = cdc_named_schema(DATA_STRUCT, name, fields, count);

	draft.is_optional = is_optional;
	return data_schema_intern(events->converter->pool, &draft);
}

static const struct data_schema *source_schema(struct cdc_events *events)
{
	const struct data_value preset = data_value_string(NULL, STR_LIT("false"));
	struct cdc_draft snapshot;

	cdc_draft_init(&snapshot,
		       cdc_simple_schema(events->converter, DATA_STRING, "io.debezium.data.Enum"));
	cdc_draft_add(&snapshot, "allowed", SNAPSHOT_VALUES);
	snapshot.schema.is_optional = true;
	snapshot.schema.default_value = &preset;

	const struct data_field fields[] = {
		REQUIRED("version", STRING),
		REQUIRED("connector", STRING),
		REQUIRED("name", STRING),
		REQUIRED("ts_ms", INT64),
		FIELD("snapshot", data_schema_intern(events->converter->pool, &snapshot.schema)),
		REQUIRED("db", STRING),
		OPTIONAL("sequence", STRING),
		OPTIONAL("ts_us", INT64),
		OPTIONAL("ts_ns", INT64),
		REQUIRED("schema", STRING),
		REQUIRED("table", STRING),
		OPTIONAL("txId", INT64),
		OPTIONAL("lsn", INT64),
		OPTIONAL("xmin", INT64),
		OPTIONAL("origin", STRING),
		OPTIONAL("origin_lsn", INT64),
	};

	return named_struct(events, POSTGRES("Source"), false, fields, ARRAY_LEN(fields));
}

static const struct data_schema *envelope_schema(struct cdc_events *events,
						 const struct cdc_table *table)
{
	const struct data_field fields[] = {
		FIELD("before", table->value_schema),
		FIELD("after", table->value_schema),
		FIELD("source", events->schemas.source),
		FIELD("transaction", events->schemas.block),
		REQUIRED("op", STRING),
		OPTIONAL("ts_ms", INT64),
		OPTIONAL("ts_us", INT64),
		OPTIONAL("ts_ns", INT64),
	};
	struct data_schema draft = cdc_named_schema(DATA_STRUCT, NULL, fields, ARRAY_LEN(fields));

	draft.name = cdc_schema_name(table, events->config, "Envelope", events->converter);
	draft.version = 2;
	return data_schema_intern(events->converter->pool, &draft);
}

static void transaction_schemas(struct cdc_events *events)
{
	const struct data_field block[] = {REQUIRED("id", STRING), REQUIRED("total_order", INT64),
					   REQUIRED("data_collection_order", INT64)};
	const struct data_field collection[] = {REQUIRED("data_collection", STRING),
						REQUIRED("event_count", INT64)};
	const struct data_schema collections = {
		.type = DATA_ARRAY,
		.is_optional = true,
		.value = named_struct(events, "event.collection", true, collection, 2)};
	const struct data_field boundary[] = {
		REQUIRED("status", STRING),
		REQUIRED("id", STRING),
		OPTIONAL("event_count", INT64),
		FIELD("data_collections",
		      data_schema_intern(events->converter->pool, &collections)),
		REQUIRED("ts_ms", INT64),
	};

	events->schemas.block = named_struct(events, "event.block", true, block, ARRAY_LEN(block));
	events->schemas.boundary_key =
		named_struct(events, COMMON("TransactionMetadataKey"), false, block, 1);
	events->schemas.boundary = named_struct(events, COMMON("TransactionMetadataValue"), false,
						boundary, ARRAY_LEN(boundary));
}

static void message_schemas(struct cdc_events *events)
{
	bool is_bytes = events->config->modes.binary == CDC_BINARY_BYTES;
	const struct data_field message[] = {
		OPTIONAL("prefix", STRING),
		FIELD("content", data_schema_primitive(is_bytes ? DATA_BYTES : DATA_STRING, true)),
	};
	const struct data_field value[] = {
		REQUIRED("op", STRING),
		OPTIONAL("ts_ms", INT64),
		FIELD("source", events->schemas.source),
		FIELD("transaction", events->schemas.block),
		FIELD("message", named_struct(events, POSTGRES("Message"), false, message, 2)),
	};

	events->schemas.message_key =
		named_struct(events, POSTGRES("MessageKey"), false, message, 1);
	events->schemas.message =
		named_struct(events, POSTGRES("MessageValue"), false, value, ARRAY_LEN(value));
}

static void notification_schemas(struct cdc_events *events)
{
	const struct data_schema *string = data_schema_primitive(DATA_STRING, false);
	const struct data_schema map = {
		.type = DATA_MAP, .is_optional = true, .key = string, .value = string};
	const struct data_field fields[] = {
		REQUIRED("id", STRING),
		REQUIRED("type", STRING),
		REQUIRED("aggregate_type", STRING),
		FIELD("additional_data", data_schema_intern(events->converter->pool, &map)),
		REQUIRED("timestamp", INT64),
	};

	events->schemas.notification_key =
		named_struct(events, COMMON("NotificationKey"), false, fields, 1);
	events->schemas.notification =
		named_struct(events, COMMON("Notification"), false, fields, ARRAY_LEN(fields));
}

static void name_topics(struct cdc_events *events)
{
	const struct cdc_config *config = events->config;
	const char *heartbeat = connect_config_text(config->keys, "topic.heartbeat.name");
	struct arena *arena = &events->arena;

	if (!heartbeat || !*heartbeat)
		heartbeat =
			arena_printf(arena, "%s%s%s",
				     connect_config_text(config->keys, "topic.heartbeat.prefix"),
				     config->delimiter, config->prefix);
	events->heartbeat_topic = str_of(heartbeat);
	events->message_topic = str_of(arena_printf(arena, "%s.message", config->prefix));
	events->boundary_topic =
		str_of(arena_printf(arena, "%s%s%s", config->prefix, config->delimiter,
				    connect_config_text(config->keys, "topic.transaction")));
}

static void add_context(struct cdc_events *events, const char *name, struct str text)
{
	events->context[events->context_count++] = (struct data_header){
		str_of(arena_printf(&events->arena, "__debezium.context.%s", name)),
		data_value_string(data_schema_primitive(DATA_STRING, false),
				  str_dup(&events->arena, text))};
}

void cdc_events_init(struct cdc_events *events, struct worker_task *task,
		     const struct cdc_config *config, struct cdc_converter *converter)
{
	*events = (struct cdc_events){.task = task, .config = config, .converter = converter};
	arena_init(&events->arena);
	arena_init(&events->counts_arena);
	map_init(&events->counts);
	events->schemas.source = source_schema(events);
	transaction_schemas(events);
	message_schemas(events);
	notification_schemas(events);
	events->schemas.heartbeat_key = named_struct(events, COMMON("ServerNameKey"), false,
						     &REQUIRED("serverName", STRING), 1);
	events->schemas.heartbeat =
		named_struct(events, COMMON("Heartbeat"), false, &REQUIRED("ts_ms", INT64), 1);
	name_topics(events);
	if (!config->has_context_headers)
		return;

	const struct uuid run_id = uuid_random();
	char text[RFC_UUID_TEXT_LEN + 1];

	out_text(&converter->scratch, rfc_uuid_format(run_id.bytes, text));
	add_context(events, "connectorLogicalName", str_of(config->prefix));
	add_context(events, "taskId", STR_LIT("0"));
	add_context(events, "connectorName", STR_LIT("postgresql"));
	add_context(events, "runId", cdc_scratch_take(converter));
}

void cdc_events_fini(struct cdc_events *events)
{
	map_fini(&events->counts);
	arena_fini(&events->counts_arena);
	arena_fini(&events->arena);
}

/* ---- Values ---------------------------------------------------------------------------------- */

static struct data_value text(const char *string)
{
	return data_value_string(NULL, str_of(string));
}

static struct data_value number(int64_t n)
{
	return data_value_integer(NULL, n);
}

static struct data_value number_or_null(uint64_t n)
{
	return n ? number((int64_t)n) : data_value_null(NULL);
}

/* A struct of a copy of `fields`, which get the schemas of its fields. */
static struct data_value make_struct(struct cdc_events *events, const struct data_schema *schema,
				     const struct data_value *fields, size_t count)
{
	struct data_value *copy =
		arena_memdup(events->converter->arena, fields, count * sizeof(*fields));

	assert(count == schema->field_count);
	for (size_t i = 0; i < count; i++)
		copy[i].schema = schema->fields[i].schema;
	return data_value_struct(schema, copy);
}

/* ["COMMIT_LSN","LSN"] */
static struct data_value sequence_value(struct cdc_events *events)
{
	struct out *out = &events->converter->scratch;

	if (events->stamp.commit_lsn) {
		out_text(out, "[\"");
		data_format_integer((int64_t)events->stamp.commit_lsn, out);
		out_text(out, "\",\"");
	} else {
		out_text(out, "[null,\"");
	}
	data_format_integer((int64_t)events->stamp.lsn, out);
	out_text(out, "\"]");
	return data_value_string(NULL, cdc_scratch_take(events->converter));
}

static struct data_value source_value(struct cdc_events *events, const char *schema,
				      const char *table)
{
	const struct cdc_stamp *stamp = &events->stamp;
	bool is_incremental = str_is(str_of(stamp->snapshot), CDC_INCREMENTAL);
	/* Debezium leaves it to the converter to write the field's default. */
	const char *streamed = connect_policy->keeps_nulls ? "false" : NULL;
	const struct data_value fields[] = {
		text(DEBEZIUM_VERSION),
		text("postgresql"),
		text(events->config->prefix),
		number(stamp->time_us / 1000),
		text(stamp->snapshot ? stamp->snapshot : streamed),
		text(events->config->database),
		sequence_value(events),
		number(stamp->time_us),
		number((int64_t)((uint64_t)stamp->time_us * 1000)),
		text(schema),
		text(table),
		number_or_null(stamp->xid),
		number_or_null(is_incremental ? 0 : stamp->lsn),
		data_value_null(NULL),
		text(stamp->origin),
		stamp->origin ? number((int64_t)stamp->origin_lsn) : data_value_null(NULL),
	};

	return make_struct(events, events->schemas.source, fields, ARRAY_LEN(fields));
}

/* "XID:LSN" */
static struct data_value transaction_id(struct cdc_events *events)
{
	struct out *out = &events->converter->scratch;

	data_format_integer(events->stamp.xid, out);
	out_byte(out, ':');
	data_format_integer((int64_t)events->stamp.lsn, out);
	return data_value_string(NULL, cdc_scratch_take(events->converter));
}

/* Counts an event of the open transaction, and returns its `transaction` field. */
static struct data_value count_event(struct cdc_events *events, const char *table_id)
{
	if (!events->is_counting)
		return data_value_null(NULL);

	size_t len = strlen(table_id);
	struct map_node *node = map_get(&events->counts, table_id, len);

	if (!node) {
		struct table_count *added = arena_zalloc(&events->counts_arena, sizeof(*added));

		node = &added->node;
		map_put(&events->counts, node, arena_strdup(&events->counts_arena, table_id), len);
	}

	const struct data_value fields[] = {
		transaction_id(events), number(++events->event_count),
		number(++CONTAINER_OF(node, struct table_count, node)->count)};

	return make_struct(events, events->schemas.block, fields, ARRAY_LEN(fields));
}

static struct data_value collections_value(struct cdc_events *events,
					   const struct data_schema *schema)
{
	struct arena *arena = events->converter->arena;
	struct data_value *pairs = arena_array(arena, 2 * events->counts.count + 1, sizeof(*pairs));
	struct data_value *items = arena_array(arena, events->counts.count + 1, sizeof(*items));
	const struct table_count *table;
	size_t count = 0;

	MAP_FOREACH (&events->counts, table, struct table_count, node) {
		pairs[count++] = text(table->node.key);
		pairs[count++] = number(table->count);
	}

	struct data_value ordered = data_value_hash_map(NULL, pairs, count);

	for (size_t i = 0; i < count / 2; i++)
		items[i] = make_struct(events, schema->value, &ordered.items[2 * i], 2);
	return data_value_array(schema, items, count / 2);
}

/* ---- Records --------------------------------------------------------------------------------- */

static int64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_REALTIME, &now);
	return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

int64_t cdc_now_us(void)
{
	return now_ns() / 1000;
}

static int emit(struct cdc_events *events, struct data_record *record, struct err *err)
{
	record->partition = -1;
	record->timestamp = -1;

	int rc = events->is_muted ? 0 : source_emit(events->task, record, err);

	events->has_failed |= rc < 0;
	return rc == E_AGAIN || rc == E_TIMEOUT ? E_UNREACHABLE : rc;
}

/* `link` is the header that names the other key when an update changes the key, or NULL. */
static int emit_envelope(struct cdc_events *events, const struct cdc_table *table, char op,
			 const struct cdc_row rows[2], const struct data_header *link,
			 struct err *err)
{
	const struct data_value absent = data_value_null(NULL);
	struct data_header headers[1 + CDC_CONTEXT_HEADER_COUNT];
	int64_t time_ns = now_ns();

	if (strchr(events->config->skipped_ops, op))
		return 0;

	const struct data_value fields[] = {
		op == 'c' ? absent : rows[0].value,
		op == 'd' ? absent : rows[1].value,
		source_value(events, table->schema, table->name),
		count_event(events, table->id),
		data_value_string(NULL, (struct str){&op, 1}),
		number(time_ns / 1000000),
		number(time_ns / 1000),
		number(time_ns),
	};
	struct data_record record = {
		.topic = table->topic,
		.key = rows[op != 'd'].key,
		.value = make_struct(events, table->envelope_schema, fields, ARRAY_LEN(fields)),
		.headers = events->context,
		.header_count = events->context_count,
	};

	if (op == 't')
		record.key = data_value_null(NULL);
	if (link) {
		headers[0] = *link;
		memcpy(headers + 1, events->context, sizeof(events->context));
		record.headers = headers;
		record.header_count++;
	}

	int rc = emit(events, &record, err);

	if (rc < 0 || op != 'd' || !events->config->has_tombstones)
		return rc;
	record.value = absent;
	return emit(events, &record, err);
}

int cdc_emit_change(struct cdc_events *events, struct cdc_table *table, char op,
		    const struct cdc_row rows[2], struct err *err)
{
	if (!table->envelope_schema)
		table->envelope_schema = envelope_schema(events, table);
	if (op != 'u')
		return emit_envelope(events, table, op, rows, NULL, err);
	if (rows[0].key.type == DATA_NULL || data_value_equal(&rows[0].key, &rows[1].key)) {
		if (events->config->skips_unchanged &&
		    data_value_equal(&rows[0].value, &rows[1].value))
			return 0;
		return emit_envelope(events, table, op, rows, NULL, err);
	}

	const struct data_header new_key = {STR_LIT("__debezium.newkey"), rows[1].key};
	const struct data_header old_key = {STR_LIT("__debezium.oldkey"), rows[0].key};
	int rc = emit_envelope(events, table, 'd', rows, &new_key, err);

	return rc < 0 ? rc : emit_envelope(events, table, 'c', rows, &old_key, err);
}

int cdc_emit_message(struct cdc_events *events, const char *prefix, struct str content,
		     struct err *err)
{
	const struct data_schema *schema = events->schemas.message;
	const struct data_value message[] = {text(prefix),
					     cdc_binary_value(events->converter, NULL, content)};
	const struct data_value fields[] = {
		text("m"),
		number(clock_wall_ms()),
		source_value(events, "", ""),
		count_event(events, "LOGICAL_DECODING_MESSAGE"),
		make_struct(events, schema->fields[schema->field_count - 1].schema, message, 2),
	};
	struct data_record record = {
		.topic = events->message_topic,
		.key = make_struct(events, events->schemas.message_key, message, 1),
		.value = make_struct(events, schema, fields, ARRAY_LEN(fields)),
	};

	return emit(events, &record, err);
}

static int emit_boundary(struct cdc_events *events, bool is_end, struct err *err)
{
	const struct data_schema *schema = events->schemas.boundary;
	const struct data_value absent = data_value_null(NULL), id = transaction_id(events);
	const struct data_value fields[] = {
		text(is_end ? "END" : "BEGIN"),
		id,
		is_end ? number(events->event_count) : absent,
		is_end && events->event_count ? collections_value(events, schema->fields[3].schema)
					      : absent,
		number(events->stamp.time_us / 1000),
	};
	struct data_record record = {
		.topic = events->boundary_topic,
		.key = make_struct(events, events->schemas.boundary_key, &id, 1),
		.value = make_struct(events, schema, fields, ARRAY_LEN(fields)),
	};

	events->is_counting = !is_end;
	return emit(events, &record, err);
}

int cdc_emit_begin(struct cdc_events *events, struct err *err)
{
	if (!events->config->has_transactions)
		return 0;
	events->event_count = 0;
	map_fini(&events->counts);
	map_init(&events->counts);
	arena_reset(&events->counts_arena);
	return emit_boundary(events, false, err);
}

int cdc_emit_end(struct cdc_events *events, struct err *err)
{
	return events->config->has_transactions ? emit_boundary(events, true, err) : 0;
}

int cdc_emit_heartbeat(struct cdc_events *events, struct err *err)
{
	const struct data_value name = text(events->config->prefix), now = number(clock_wall_ms());
	struct data_record record = {
		.topic = events->heartbeat_topic,
		.key = make_struct(events, events->schemas.heartbeat_key, &name, 1),
		.value = make_struct(events, events->schemas.heartbeat, &now, 1),
	};

	return emit(events, &record, err);
}

int cdc_emit_notification(struct cdc_events *events, const char *id, const char *aggregate,
			  const char *type, json_t *data, struct err *err)
{
	const struct data_schema *string = data_schema_primitive(DATA_STRING, false);
	struct data_value *pairs =
		arena_array(events->converter->arena, 2 * json_object_size(data), sizeof(*pairs));
	const char *name;
	json_t *member;
	size_t count = 0;

	json_object_foreach(data, name, member)
	{
		pairs[count++] = data_value_string(string, str_of(name));
		pairs[count++] = data_value_string(string, str_of(json_string_value(member)));
	}

	const struct data_value fields[] = {text(id), text(type), text(aggregate),
					    data_value_hash_map(NULL, pairs, count),
					    number(clock_wall_ms())};
	struct data_record record = {
		.topic = str_of(events->config->notification_topic),
		.key = make_struct(events, events->schemas.notification_key, fields, 1),
		.value = make_struct(events, events->schemas.notification, fields,
				     ARRAY_LEN(fields)),
	};

	return emit(events, &record, err);
}
