#include "cmd/extras/connect/convert/cloud_events.h"

#include "base/java_date.h"

#include <ctype.h>

#define CONNECTOR "postgresql"
#define TYPE_PREFIX "io.debezium.connector." CONNECTOR
#define EXTENSION_PREFIX "iodebezium"
/* The attributes of an event, not counting one for each field of the source. */
#define FIXED_ATTRIBUTES_MAX 13

/* An event that is being built. The names of the source's attributes are null. */
struct draft {
	const struct cloud_event_input *in;
	struct data_field *fields;
	struct data_value *items;
	size_t count, cap;
	size_t source_start;
};

static const struct data_value *header_last(const struct data_record *record, const char *name)
{
	for (size_t i = record->header_count; i-- > 0;)
		if (str_is(record->headers[i].key, name))
			return &record->headers[i].value;
	return NULL;
}

/* source, op or transaction; NULL if it is missing. */
static const struct data_value *metadata_get(const struct cloud_event_maker *m,
					     const struct cloud_event_input *in, const char *name)
{
	if (m->from_headers.metadata)
		return header_last(in->record, name);
	return data_value_member(in->value, str_of(name));
}

/* A member of a struct, or its default; null if there is none. */
static struct data_value member_get(const struct data_value *parent, const char *name)
{
	const struct data_value *member = NULL;

	if (parent && parent->type == DATA_STRUCT)
		member = data_value_member(parent, str_of(name));
	return member ? data_value_as_field(member) : data_value_null(NULL);
}

static int header_text(const struct cloud_event_input *in, const char *name, struct str *out)
{
	const struct data_value *value = header_last(in->record, name);

	if (!value || value->type != DATA_STRING)
		return err_set(in->err, E_MALFORMED,
			       "metadata.source requires a header '%s' with a string", name);
	*out = value->bytes;
	return 0;
}

/* Moves `text` to the arena. The caller initialized it without a limit. */
static struct str text_finish(struct out *text, struct arena *arena)
{
	struct str result = str_dup(arena, convert_text_of(text));

	out_fini(text);
	return result;
}

/* A string, an integer or a null of the source, as Java concatenates it. */
static const char *source_text(const struct data_value *source, const char *name,
			       struct arena *arena)
{
	struct data_value value = member_get(source, name);

	if (value.type == DATA_STRING)
		return str_dup(arena, value.bytes).data;
	if (data_type_is_integer(value.type))
		return arena_printf(arena, "%lld", (long long)value.integer);
	return "null";
}

bool cloud_event_applies(const struct cloud_event_maker *m, const struct cloud_event_input *in)
{
	if (m->from_headers.metadata)
		return header_last(in->record, "source") && header_last(in->record, "op");
	return debezium_is_envelope(in->value->schema);
}

/* ---- The data -------------------------------------------------------------------------------- */

int cloud_event_make_data(const struct cloud_event_maker *m, const struct cloud_event_input *in,
			  struct data_value *out)
{
	static const char *const row_names[] = {"before", "after"};
	const struct data_value *value = in->value;

	if (value->type != DATA_STRUCT)
		return err_set(in->err, E_MALFORMED,
			       "the data of a CloudEvent must be a struct, not %s; for an outbox, "
			       "set table.expand.json.payload=true",
			       data_type_name(value->type));

	size_t count = m->from_headers.metadata ? value->count : ARRAY_LEN(row_names);
	struct data_field *fields = arena_array(in->arena, count, sizeof(*fields));
	struct data_value *items = arena_array(in->arena, count, sizeof(*items));
	struct data_schema draft = {.type = DATA_STRUCT,
				    .name = STR_LIT(TYPE_PREFIX ".Data"),
				    .fields = fields,
				    .field_count = count};

	for (size_t i = 0; i < count; i++) {
		int position = (int)i;

		if (!m->from_headers.metadata)
			position = data_schema_find(value->schema, str_of(row_names[i]));
		if (position < 0)
			return err_set(in->err, E_MALFORMED,
				       "the change event lacks the field before or after");
		fields[i] = value->schema->fields[position];
		items[i] = data_value_as_field(&value->items[position]);
	}
	if (m->from_headers.data_name && header_text(in, "dataSchemaName", &draft.name) < 0)
		return E_MALFORMED;
	*out = data_value_struct(data_schema_intern(m->pool, &draft), items);
	return 0;
}

/* ---- The attributes -------------------------------------------------------------------------- */

static void draft_add(struct draft *d, const char *name, enum data_type type, bool is_optional,
		      struct data_value value)
{
	assert(d->count < d->cap);
	value.schema = data_schema_primitive(type, is_optional);
	if (value.type != DATA_NULL)
		value.type = type;
	d->fields[d->count] = (struct data_field){str_of(name), value.schema};
	d->items[d->count++] = value;
}

static void draft_add_text(struct draft *d, const char *name, struct str text)
{
	draft_add(d, name, DATA_STRING, false, data_value_string(NULL, text));
}

/* CloudEvents has no integers beyond 32 bits, so those become strings. */
static int draft_add_extension(struct draft *d, const char *name, enum data_type type,
			       bool is_optional, struct data_value value)
{
	if (value.type != DATA_NULL && value.type != type)
		return err_set(d->in->err, E_MALFORMED, "the attribute %s is not of type %s",
			       name ? name : "of a source field", data_type_name(type));
	if (value.type == DATA_INT64) {
		const char *digits = arena_printf(d->in->arena, "%lld", (long long)value.integer);

		value = data_value_string(NULL, str_of(digits));
	}
	if (type == DATA_INT64)
		type = DATA_STRING;
	else if (data_type_is_integer(type))
		type = DATA_INT32;
	else if (type != DATA_STRING && type != DATA_BOOLEAN)
		return err_set(d->in->err, E_MALFORMED,
			       "a source field of type %s cannot become an extension attribute",
			       data_type_name(type));
	draft_add(d, name, type, is_optional, value);
	return 0;
}

static int draft_add_extensions(struct draft *d, const struct cloud_event_maker *m,
				const struct data_value *source)
{
	static const struct {
		const char *field, *attribute;
		enum data_type type;
	} transaction_fields[] = {
		{"id", EXTENSION_PREFIX "txid", DATA_STRING},
		{"total_order", EXTENSION_PREFIX "txtotalorder", DATA_INT64},
		{"data_collection_order", EXTENSION_PREFIX "txdatacollectionorder", DATA_INT64},
	};
	const struct data_value *transaction = metadata_get(m, d->in, "transaction");
	const struct data_value *op = metadata_get(m, d->in, "op");
	int rc = 0;

	if (!op || op->type != DATA_STRING)
		return err_set(d->in->err, E_MALFORMED, "the change event has no op");
	draft_add_text(d, EXTENSION_PREFIX "op", op->bytes);
	d->source_start = d->count;
	for (size_t i = 0; rc == 0 && i < source->count; i++) {
		const struct data_schema *schema = source->schema->fields[i].schema;

		rc = draft_add_extension(d, NULL, schema->type, schema->is_optional,
					 data_value_as_field(&source->items[i]));
	}
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(transaction_fields); i++)
		rc = draft_add_extension(d, transaction_fields[i].attribute,
					 transaction_fields[i].type, true,
					 member_get(transaction, transaction_fields[i].field));
	return rc;
}

/* The attributes that every event has. */
static int draft_add_context(struct draft *d, const struct cloud_event_maker *m,
			     const struct data_value *source)
{
	struct arena *arena = d->in->arena;
	const char *server = source_text(source, "name", arena);
	struct data_value time_ms = member_get(source, "ts_ms");
	struct str id = STR_NULL, type = STR_LIT(TYPE_PREFIX ".DataChangeEvent");
	struct out time;

	if (time_ms.type != DATA_INT64)
		return err_set(d->in->err, E_MALFORMED, "the event's source has no ts_ms");
	if (m->from_headers.type && header_text(d->in, "type", &type) < 0)
		return E_MALFORMED;
	if (!m->from_headers.id)
		id = str_of(arena_printf(arena, "name:%s;lsn:%s;txId:%s;sequence:%s", server,
					 source_text(source, "lsn", arena),
					 source_text(source, "txId", arena),
					 source_text(source, "sequence", arena)));
	else if (header_text(d->in, "id", &id) < 0)
		return E_MALFORMED;
	out_init(&time, SIZE_MAX);
	java_date_utc(&time, "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", time_ms.integer);

	draft_add_text(d, "id", id);
	draft_add_text(d, "source",
		       str_of(arena_printf(arena, "/debezium/" CONNECTOR "/%s", server)));
	draft_add_text(d, "specversion", STR_LIT("1.0"));
	draft_add_text(d, "type", type);
	draft_add_text(d, "time", text_finish(&time, arena));
	draft_add_text(d, "datacontenttype",
		       str_of(m->has_avro_data ? "application/avro" : "application/json"));
	return 0;
}

/* The names of attributes have only letters and digits: ts_ms becomes iodebeziumtsms. */
static struct str extension_name(struct str field, struct arena *arena)
{
	struct out name;

	out_init(&name, SIZE_MAX);
	out_text(&name, EXTENSION_PREFIX);
	for (size_t i = 0; i < field.len; i++)
		if ((uint8_t)field.data[i] < 0x80 && isalnum((uint8_t)field.data[i]))
			out_byte(&name, field.data[i]);
	return text_finish(&name, arena);
}

/* Given the options, the fields depend only on the source's schema, and the name on its values. */
static int draft_schema(struct draft *d, struct cloud_event_maker *m,
			const struct data_value *source, const struct data_schema **out)
{
	struct arena *arena = d->in->arena;
	struct data_schema schema = {.type = DATA_STRUCT,
				     .name = m->schema_name,
				     .fields = d->fields,
				     .field_count = d->count};

	if (str_is_null(schema.name))
		schema.name = str_of(arena_printf(arena, "%s.%s." CLOUD_EVENT_SCHEMA_SUFFIX,
						  source_text(source, "name", arena),
						  source_text(source, "db", arena)));
	schema.name = debezium_schema_name(arena, m->adjustment, schema.name);
	*out = data_schema_map_get(&m->schemas, source->schema);
	if (*out && str_eq((*out)->name, schema.name))
		return 0;
	for (size_t i = 0; m->has_extensions && i < source->count; i++)
		d->fields[d->source_start + i].name =
			extension_name(source->schema->fields[i].name, arena);
	if (convert_intern(m->pool, &schema, out, d->in->err) < 0)
		return E_MALFORMED;
	data_schema_map_put(&m->schemas, source->schema, (void *)*out);
	return 0;
}

int cloud_event_make(struct cloud_event_maker *m, const struct cloud_event_input *in,
		     struct str data_schema_url, struct str avro_data, struct data_value *out)
{
	const struct data_value *source = metadata_get(m, in, "source");
	struct data_value connector = member_get(source, "connector");
	const struct data_schema *schema;
	struct str trace_parent = STR_NULL;

	if (connector.type != DATA_STRING || !str_is(connector.bytes, CONNECTOR))
		return err_set(in->err, E_MALFORMED,
			       "the event's source is not a struct with the connector " CONNECTOR);

	struct draft d = {.in = in, .cap = FIXED_ATTRIBUTES_MAX + source->count};

	d.fields = arena_array(in->arena, d.cap, sizeof(*d.fields));
	d.items = arena_array(in->arena, d.cap, sizeof(*d.items));
	if (draft_add_context(&d, m, source) < 0)
		return E_MALFORMED;
	if (m->has_avro_data)
		draft_add_text(&d, "dataschema", data_schema_url);
	if (m->has_trace_parent) {
		if (header_text(in, "traceparent", &trace_parent) < 0)
			return E_MALFORMED;
		draft_add_text(&d, "traceparent", trace_parent);
	}
	if (m->has_extensions && draft_add_extensions(&d, m, source) < 0)
		return E_MALFORMED;
	if (m->has_avro_data)
		draft_add(&d, "data", DATA_BYTES, false, data_value_bytes(NULL, avro_data));
	if (draft_schema(&d, m, source, &schema) < 0)
		return E_MALFORMED;
	*out = data_value_struct(schema, d.items);
	return 0;
}
