#define SAY_PLACE "connect/cloudevents"
#include "cmd/extras/connect/convert/cloud_events.h"

#include "base/say.h"
#include "base/text_list.h"
#include "base/url.h"
#include "base/utf8.h"
#include "cmd/extras/connect/convert/delegate.h"
#include "cmd/extras/connect/policy.h"
#include "json/scan.h"
#include "wire/base64.h"

#include <strings.h>

#define EVENT_FORMAT "serializer.type"
#define DATA_FORMAT "data.serializer.type"
#define METADATA_SOURCE "metadata.source"
#define REGISTRY_URL "avro.schema.registry.url"
#define WITHOUT_SCHEMAS "json.schemas.enable=false"
/* The name prefix of the schemas of heartbeats and transaction metadata. */
#define COMMON_SCHEMA_PREFIX STR_LIT("io.debezium.connector.common.")

extern const struct plugin plugin_avro_converter, plugin_json_converter;

struct cloud_events {
	struct cloud_event_maker maker;
	bool is_avro;               /* the event; its data is then Avro too */
	struct delegate json_event; /* unless is_avro */
	struct delegate data;       /* also for an event in Avro */
	const char *registry_url;
	bool has_warned;
};

static const struct config_def cloud_events_keys[] = {
	{EVENT_FORMAT, CONFIG_TYPE_STRING, "json", .valid = CONFIG_ENUM("json|avro"),
	 .importance = CONFIG_HIGH,
	 .doc = "The format of the event. The options of JsonConverter apply with the prefix json. "
		"and those of AvroConverter with the prefix avro."},
	{DATA_FORMAT, CONFIG_TYPE_STRING, "json", .valid = CONFIG_ENUM("json|avro"),
	 .importance = CONFIG_HIGH,
	 .doc = "The format of the event's data. An event in Avro needs data in Avro."},
	{REGISTRY_URL, CONFIG_TYPE_LIST, .importance = CONFIG_HIGH,
	 .doc = "For Avro, the URLs of the schema registry's servers."},
	{METADATA_SOURCE, CONFIG_TYPE_LIST,
	 "value,id:generate,type:generate,traceparent:header,dataSchemaName:generate",
	 .valid = CONFIG_NOT_EMPTY, .importance = CONFIG_HIGH,
	 .doc = "Where the metadata comes from: first value or header, then exceptions such as "
		"id:generate or type:header for id, type, traceparent and dataSchemaName."},
	{"extension.attributes.enable", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "Whether the operation, the source and the transaction become attributes."},
	{"opentelemetry.tracing.attributes.enable", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether the header traceparent becomes an attribute."},
	{"schema.cloudevents.name", CONFIG_TYPE_STRING, .importance = CONFIG_LOW,
	 .doc = "The name of the event's schema, instead of "
		"PREFIX.DATABASE." CLOUD_EVENT_SCHEMA_SUFFIX "."},
	{"schema.data.name.source.header.enable", CONFIG_TYPE_BOOLEAN, "false",
	 .importance = CONFIG_LOW,
	 .doc = "Whether " METADATA_SOURCE " can take the name of the data's schema from the "
		"header dataSchemaName."},
	{"schema.name.adjustment.mode", CONFIG_TYPE_STRING, "avro",
	 .valid = CONFIG_ENUM(DEBEZIUM_ADJUSTMENTS), .importance = CONFIG_LOW,
	 .doc = "How characters that Avro forbids are replaced in the name of the event's schema."},
	{"avro.apicurio.registry.url", CONFIG_TYPE_STRING, .flags = CONFIG_UNSUPPORTED,
	 .importance = CONFIG_LOW, .doc = "Selects Apicurio's converter for Avro."},
	{0},
};

/* The data of an event in Avro has a subject of its own. */
static struct str data_topic(const struct cloud_events *c, struct str topic, struct arena *arena)
{
	return c->is_avro ? str_of(arena_printf(arena, "%.*s-data", STR(topic))) : topic;
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* Inserts the member `data`, which is JSON already, before the closing brace of *event. */
static void json_append_data(struct str *event, struct str data, struct arena *arena)
{
	const struct str parts[] = {
		{event->data, event->len - 1}, STR_LIT(",\"data\":"), data, STR_LIT("}")};
	size_t len = 0;

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		len += parts[i].len;

	char *text = arena_alloc(arena, len);

	for (size_t i = 0, at = 0; i < ARRAY_LEN(parts); at += parts[i++].len)
		memcpy(text + at, parts[i].data, parts[i].len);
	*event = (struct str){text, len};
}

/* Debezium writes a null for a record without the metadata of an event, unless its schema is
 * unnamed. That is harmless for heartbeats, but loses every event of a misconfigured outbox. */
static int cloud_events_skip(struct cloud_events *c, const struct cloud_event_input *in)
{
	struct str schema_name = in->value->schema->name;
	const char *reason =
		"the value is not a change event (after EventRouter, use metadata.source=header)";

	if (str_is(schema_name, "io.debezium.connector.postgresql.MessageValue"))
		reason = "a logical decoding message is not a change event (set "
			 "message.prefix.exclude.list=.*)";
	else if (c->maker.from_headers.metadata)
		reason = "the header source or op is missing (copy those fields with HeaderFrom)";
	else if (str_is_null(schema_name))
		return err_set(in->err, E_MALFORMED, "%s", reason);
	if (str_starts_with(schema_name, COMMON_SCHEMA_PREFIX))
		return 0;
	if (connect_policy->refuses_loss)
		return err_set(in->err, E_MALFORMED, "%s", reason);
	if (!c->has_warned)
		say_warn("writing null values to %.*s: %s", STR(in->record->topic), reason);
	c->has_warned = true;
	return 0;
}

static int cloud_events_encode_record(void *self, const struct data_record *record,
				      const struct data_value *value, struct arena *arena,
				      struct str *out, struct err *err)
{
	const struct cloud_event_input in = {record, value, arena, err};
	struct cloud_events *c = self;
	struct str bytes, url = STR_NULL;
	struct data_value data, event;

	*out = STR_NULL;
	if (!value->schema || value->type == DATA_NULL)
		return 0;
	if (!cloud_event_applies(&c->maker, &in))
		return cloud_events_skip(c, &in);
	if (cloud_event_make_data(&c->maker, &in, &data) < 0)
		return E_MALFORMED;

	int rc = delegate_encode(&c->data, data_topic(c, record->topic, arena), &data, arena,
				 &bytes, err);

	if (rc < 0)
		return rc;
	/* The schema id follows the magic byte. */
	if (c->maker.has_avro_data)
		url = str_of(arena_printf(arena, "%s/schemas/ids/%d", c->registry_url,
					  (int32_t)be32(bytes.data + 1)));
	if (cloud_event_make(&c->maker, &in, url, bytes, &event) < 0)
		return E_MALFORMED;
	rc = delegate_encode(c->is_avro ? &c->data : &c->json_event, record->topic, &event, arena,
			     out, err);
	if (rc == 0 && !c->maker.has_avro_data)
		json_append_data(out, bytes, arena);
	return rc;
}

static int cloud_events_encode(void *self, struct str topic, const struct data_value *value,
			       struct arena *arena, struct str *out, struct err *err)
{
	return cloud_events_encode_record(self, &(struct data_record){.topic = topic}, value, arena,
					  out, err);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static int event_check(const struct cloud_events *c, const struct data_value *event,
		       struct err *err)
{
	static const char *const required[] = {"id", "source", "specversion", "type", "data"};
	const struct str suffix = STR_LIT(CLOUD_EVENT_SCHEMA_SUFFIX);

	if (event->type != (c->is_avro ? DATA_STRUCT : DATA_MAP))
		return err_set(err, E_MALFORMED, "not a CloudEvent: its type is %s",
			       data_type_name(event->type));
	for (size_t i = 0; i < ARRAY_LEN(required); i++)
		if (!data_value_member(event, str_of(required[i])))
			return err_set(err, E_MALFORMED, "not a CloudEvent: it has no %s",
				       required[i]);
	if (!c->is_avro)
		return 0;

	struct str name = event->schema->name, expected = c->maker.schema_name;

	if (str_is_null(expected)) {
		expected = suffix;
		if (name.len > suffix.len)
			name = (struct str){name.data + name.len - suffix.len, suffix.len};
	}
	if (!str_eq(name, expected))
		return err_set(err, E_MALFORMED,
			       "not a CloudEvent: its schema is not named %.*s (see "
			       "schema.cloudevents.name)",
			       STR(expected));
	return 0;
}

/* The text of the member `data` of a JSON object. */
static int json_find_data(struct str event, struct str *out, struct err *err)
{
	struct json_scan scan = json_scan_of(event);
	struct json_value value;
	struct str name;

	event = utf8_without_bom(event);
	scan.pos = event.data;
	scan.syntax = JSON_SYNTAX_LEADING_ZEROS;

	int rc = json_open(&scan, '{', err);

	while (rc == 0 && json_member(&scan, &name, &rc, err)) {
		const char *start = scan.pos;

		rc = json_value(&scan, &value, err);
		if (str_is(name, "data"))
			*out = (struct str){start, (size_t)(scan.pos - start)};
	}
	return rc;
}

/* Extracts the serialized data from the event `bytes`. `member` is its decoded data attribute. */
static int event_data_bytes(const struct cloud_events *c, struct str bytes,
			    const struct data_value *member, struct arena *arena, struct str *out,
			    struct err *err)
{
	struct slice decoded;

	*out = STR_NULL;
	if (!c->maker.has_avro_data)
		return json_find_data(bytes, out, err);
	if (member->type == DATA_BYTES)
		*out = member->bytes;
	else if (member->type == DATA_STRING && base64_decode(arena, member->bytes, &decoded) == 0)
		*out = (struct str){(const char *)decoded.data, decoded.len};
	else
		return err_set(err, E_MALFORMED, "the event's data is not Avro");
	return 0;
}

/* Replaces the item at `position` of a map or a struct, and the schema of a struct's field. */
static void event_set_data(const struct cloud_events *c, struct data_value *event, size_t position,
			   struct data_value data, struct arena *arena)
{
	struct data_value *items = arena_memdup(arena, event->items, event->count * sizeof(*items));

	items[position] = data;
	event->items = items;
	if (event->type != DATA_STRUCT || !data.schema)
		return;

	struct data_schema draft = *event->schema;
	struct data_field *fields =
		arena_memdup(arena, draft.fields, draft.field_count * sizeof(*fields));

	fields[position].schema = data.schema;
	draft.fields = fields;
	draft.default_value = NULL;
	event->schema = data_schema_intern(c->maker.pool, &draft);
}

static int cloud_events_decode(void *self, struct str topic, struct str bytes, struct arena *arena,
			       struct data_value *out, struct err *err)
{
	const struct cloud_events *c = self;
	struct data_value data;

	*out = data_value_null(NULL);
	if (str_is_null(bytes))
		return 0;

	int rc = delegate_decode(c->is_avro ? &c->data : &c->json_event, topic, bytes, arena, out,
				 err);

	if (rc < 0)
		return rc;
	if (event_check(c, out, err) < 0)
		return E_MALFORMED;

	const struct data_value *member = data_value_member(out, STR_LIT("data"));

	rc = event_data_bytes(c, bytes, member, arena, &bytes, err);
	if (rc == 0)
		rc = delegate_decode(&c->data, data_topic(c, topic, arena), bytes, arena, &data,
				     err);
	if (rc < 0)
		return err_add(err, rc, "the data of the CloudEvent");
	event_set_data(c, out, (size_t)(member - out->items), data, arena);
	return 0;
}

/* ---- Configuration --------------------------------------------------------------------------- */

/* Returns the first invalid item of metadata.source, or NULL. */
static const char *metadata_source_read(const struct connect_config *config,
					struct cloud_event_headers *out)
{
	const char *const *items;
	size_t count = connect_config_list(config, METADATA_SOURCE, &items);
	bool is_header = strcasecmp(items[0], "header") == 0;

	*out = (struct cloud_event_headers){is_header, is_header, is_header, is_header};
	if (!is_header && strcasecmp(items[0], "value") != 0)
		return items[0];
	for (size_t i = 1; i < count; i++) {
		struct str name = {items[i], strcspn(items[i], ":")};
		const char *source = items[i] + name.len;

		source += strspn(source, ": ");
		is_header = strcasecmp(source, "header") == 0;
		if (!is_header && strcasecmp(source, "generate") != 0)
			return items[i];
		if (str_is(name, "id"))
			out->id = is_header;
		else if (str_is(name, "type"))
			out->type = is_header;
		else if (str_is(name, "dataSchemaName"))
			out->data_name = is_header;
		else if (!str_is(name, "traceparent")) /* which only a header can supply */
			return items[i];
	}
	out->data_name &= connect_config_bool(config, "schema.data.name.source.header.enable");
	return NULL;
}

static bool format_is_avro(const struct connect_config *config, const char *key)
{
	return strcmp(connect_config_text(config, key), "avro") == 0;
}

/* Consumers see this in every event, so it omits credentials. */
static const char *registry_url_read(const struct connect_config *config, struct arena *arena)
{
	const char *const *urls;
	size_t count = connect_config_list(config, REGISTRY_URL, &urls);
	struct text_list list = text_list_of(arena, ",");

	for (size_t i = 0; i < count; i++)
		text_list_add(&list, "%s", url_without_login(arena, str_of(urls[i])));
	return list.text;
}

static void cloud_events_validate(const struct connect_config *config,
				  struct connect_problems *problems)
{
	const char *invalid = metadata_source_read(config, &(struct cloud_event_headers){0});

	if (invalid)
		connect_problems_invalid(problems, config, METADATA_SOURCE,
					 "unexpected '%.100s': start with value or header, and add "
					 "NAME:header or NAME:generate for id, type, traceparent "
					 "or dataSchemaName",
					 invalid);
	if (format_is_avro(config, DATA_FORMAT))
		(void)delegate_configure(&plugin_avro_converter, config, "avro.", NULL, problems);
	else if (format_is_avro(config, EVENT_FORMAT))
		connect_problems_invalid(problems, config, DATA_FORMAT,
					 "an event in Avro needs data in Avro");
	if (!format_is_avro(config, EVENT_FORMAT))
		(void)delegate_configure(&plugin_json_converter, config, "json.", NULL, problems);
}

static void cloud_events_free(void *self)
{
	struct cloud_events *c = self;

	delegate_close(&c->json_event);
	delegate_close(&c->data);
	data_schema_map_fini(&c->maker.schemas);
}

static int cloud_events_create(void **self, const struct plugin_context *context, struct err *err)
{
	const struct connect_config *config = context->config;
	struct cloud_events *c = arena_zalloc(context->arena, sizeof(*c));
	struct plugin_context inner = *context;
	int rc;

	c->maker = (struct cloud_event_maker){
		.pool = context->pool,
		.has_avro_data = format_is_avro(config, DATA_FORMAT),
		.has_trace_parent =
			connect_config_bool(config, "opentelemetry.tracing.attributes.enable"),
		.has_extensions = connect_config_bool(config, "extension.attributes.enable"),
		.schema_name = str_of(connect_config_text(config, "schema.cloudevents.name")),
		.adjustment = connect_config_choice(config, "schema.name.adjustment.mode"),
	};
	(void)metadata_source_read(config, &c->maker.from_headers);
	c->is_avro = format_is_avro(config, EVENT_FORMAT);
	c->registry_url = registry_url_read(config, context->arena);

	/* Debezium uses the subjects of values, also in a key converter. */
	inner.part = PART_VALUE;
	if (c->maker.has_avro_data)
		rc = delegate_open(&c->data, &plugin_avro_converter, &inner, "avro.", NULL, err);
	else
		rc = delegate_open(&c->data, &plugin_json_converter, &inner, "json.", NULL, err);
	if (rc == 0 && !c->is_avro)
		rc = delegate_open(&c->json_event, &plugin_json_converter, &inner, "json.",
				   WITHOUT_SCHEMAS, err);
	if (rc < 0) {
		cloud_events_free(c);
		return rc;
	}
	*self = c;
	return 0;
}

const struct plugin plugin_cloud_events_converter = {
	.class_name = "io.debezium.converters.CloudEventsConverter",
	.kinds = PLUGIN_CONVERTER,
	.keys = cloud_events_keys,
	.validate = cloud_events_validate,
	.create = cloud_events_create,
	.free = cloud_events_free,
	.converter = &(const struct converter){cloud_events_encode, cloud_events_decode},
	.encode_record = cloud_events_encode_record,
};
