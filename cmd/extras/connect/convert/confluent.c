#include "cmd/extras/connect/convert/confluent.h"

#include "cmd/extras/connect/policy.h"
#include "schema/config.h"
#include "schema/json_schema.h"
#include "schema/protobuf.h"

#include <errno.h>

#define STRATEGY_PACKAGE "io.confluent.kafka.serializers.subject."
#define TOPIC_STRATEGY STRATEGY_PACKAGE "TopicNameStrategy"
#define STRATEGIES \
	TOPIC_STRATEGY "|" STRATEGY_PACKAGE "RecordNameStrategy|" STRATEGY_PACKAGE \
		       "TopicRecordNameStrategy"

enum strategy { BY_TOPIC, BY_RECORD, BY_TOPIC_AND_RECORD };

/* How values of one schema are written to one topic. */
struct writer {
	struct map_node node;
	const struct schema *schema;
	struct confluent_root root;
};

/* How one type of a registry's schema is read. */
struct reader {
	struct map_node node;
	const void *key[2];
	const void *plan;
};

struct confluent {
	const struct confluent_format *format;
	struct confluent_options options;
	struct data_schema_pool *pool;
	const char *part; /* "key", "value" */
	enum strategy strategy;
	bool registers, uses_latest;
	int32_t schema_id; /* < 0: not set */
	struct out out;
	struct schemas *schemas;
	struct arena arena;
	struct map writers, readers;
};

/* clang-format off */
#define UNSUPPORTED(name, type, default_text, text) \
	{name, type, default_text, .flags = CONFIG_UNSUPPORTED, .importance = CONFIG_LOW, \
	 .doc = (text)}
#define FLAG(name, default_text, text) {name, CONFIG_TYPE_BOOLEAN, default_text, .doc = (text)}

#define CONFLUENT_KEYS \
	{"schema.registry.url", CONFIG_TYPE_LIST, .flags = CONFIG_REQUIRED, \
	 .valid = CONFIG_NOT_EMPTY, \
	 .importance = CONFIG_HIGH, .doc = "The URLs of the schema registry's servers."}, \
	FLAG("auto.register.schemas", "true", \
		"Register a schema that the subject lacks. If false, the derived schema must be " \
		"registered already, unless use.schema.id or use.latest.version selects " \
		"another."), \
	FLAG("use.latest.version", "false", \
		"Without auto.register.schemas, write with the subject's latest schema. A sink " \
		"refuses true."), \
	{"use.schema.id", CONFIG_TYPE_INT, "-1", \
	 .doc = "Without auto.register.schemas, write with the schema of this id. A sink " \
		"ignores it."}, \
	{"key.subject.name.strategy", CONFIG_TYPE_CLASS, TOPIC_STRATEGY, \
	 .valid = CONFIG_ENUM(STRATEGIES), \
	 .doc = "How the subject of keys is named."}, \
	{"value.subject.name.strategy", CONFIG_TYPE_CLASS, TOPIC_STRATEGY, \
	 .valid = CONFIG_ENUM(STRATEGIES), \
	 .doc = "How the subject of values is named."}, \
	{"basic.auth.credentials.source", CONFIG_TYPE_STRING, "URL", \
	 .valid = CONFIG_ENUM("URL|USER_INFO"), \
	 .doc = "Whether the credentials for basic authentication are in the URL or in " \
		"basic.auth.user.info."}, \
	{"basic.auth.user.info", CONFIG_TYPE_PASSWORD, \
	 .doc = "The credentials, as USER:PASSWORD."}, \
	{"bearer.auth.token", CONFIG_TYPE_PASSWORD, .doc = "A static bearer token."}, \
	{"bearer.auth.logical.cluster", CONFIG_TYPE_STRING, \
	 .doc = "The registry's cluster id in Confluent Cloud, sent with the token."}, \
	{"bearer.auth.identity.pool.id", CONFIG_TYPE_STRING, \
	 .doc = "The identity pool in Confluent Cloud, sent with the token."}, \
	{"http.read.timeout.ms", CONFIG_TYPE_INT, "60000", .valid = CONFIG_AT_LEAST(0), \
	 .doc = "How long to wait for one response, including the time to connect; 0 for no " \
		"limit."}, \
	{"max.retries", CONFIG_TYPE_INT, "3", .valid = CONFIG_AT_LEAST(0), \
	 .doc = "The minimum number of retries of a registry request. Retries go on for the sum " \
		"of as many backoffs."}, \
	{"retries.wait.ms", CONFIG_TYPE_INT, "1000", .valid = CONFIG_AT_LEAST(0), \
	 .doc = "The first backoff in the sum that max.retries describes; each later one is " \
		"twice as long."}, \
	{"retries.max.wait.ms", CONFIG_TYPE_INT, "20000", .valid = CONFIG_AT_LEAST(0), \
	 .doc = "The maximum of the backoffs that start at retries.wait.ms."}, \
	FLAG("scrub.invalid.names", "false", \
		"Replace characters that Avro or Protobuf forbids in names."), \
	FLAG("ignore.default.for.nullables", "false", \
	     "Keep a null in an optional field instead of replacing it with the default."), \
	UNSUPPORTED("bearer.auth.credentials.source", CONFIG_TYPE_STRING, "STATIC_TOKEN", \
		"Where the bearer token comes from."), \
	UNSUPPORTED("context.name.strategy", CONFIG_TYPE_CLASS, \
		    "io.confluent.kafka.serializers.context.NullContextNameStrategy", \
		"The Java class that selects the registry's context."), \
	UNSUPPORTED("generalized.sum.type.support", CONFIG_TYPE_BOOLEAN, "false", \
		"Whether unions and enums have the same form in all formats."), \
	UNSUPPORTED("key.schema.id.serializer", CONFIG_TYPE_CLASS, \
		    "io.confluent.kafka.serializers.schema.id.PrefixSchemaIdSerializer", \
		"Where a key's schema id is written: before it, or in a header."), \
	UNSUPPORTED("value.schema.id.serializer", CONFIG_TYPE_CLASS, \
		    "io.confluent.kafka.serializers.schema.id.PrefixSchemaIdSerializer", \
		"Where a value's schema id is written: before it, or in a header."), \
	UNSUPPORTED("latest.cache.ttl.sec", CONFIG_TYPE_INT, "-1", \
		"How long a subject's latest schema is cached; -1 means forever."), \
	UNSUPPORTED("proxy.host", CONFIG_TYPE_STRING, "", \
		"An HTTP proxy for requests to the registry."), \
	UNSUPPORTED("request.header.*", CONFIG_TYPE_PASSWORD, NULL, \
		"Additional headers for requests to the registry."), \
	UNSUPPORTED("rule.executors*", CONFIG_TYPE_PASSWORD, NULL, \
		"The Java classes that run data contract rules."), \
	UNSUPPORTED("schema.backup.enabled", CONFIG_TYPE_BOOLEAN, "false", \
		"Whether records carry their original schema, for backups."), \
	UNSUPPORTED("use.latest.with.metadata", CONFIG_TYPE_STRING, NULL, \
		"Write with the latest schema that has this metadata."), \
	UNSUPPORTED("use.schema.guid", CONFIG_TYPE_STRING, NULL, \
		"Write with the schema of this GUID."), \
	UNSUPPORTED("validation.rules.execution", CONFIG_TYPE_STRING, "DISABLED", \
		"Whether inline validation rules run, and before or after the domain rules.")
/* clang-format on */

static const struct config_def avro_keys[] = {
	CONFLUENT_KEYS,
	FLAG("connect.meta.data", "true",
	     "Keep names, parameters, and the types int8 and int16 in connect.* attributes of the "
	     "Avro schema."),
	FLAG("enhanced.avro.schema.support", "false",
	     "Write enums as enums, and name union members by their full names."),
	UNSUPPORTED("allow.optional.map.keys", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether a map with optional string keys becomes an Avro map."),
	UNSUPPORTED("discard.type.doc.default", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether to omit the documentation and defaults of types."),
	UNSUPPORTED("flatten.singleton.unions", CONFIG_TYPE_BOOLEAN, "true",
		    "Whether a union with one branch is read as that branch."),
	{0},
};

static const struct config_def protobuf_keys[] = {
	CONFLUENT_KEYS,
	FLAG("enhanced.protobuf.schema.support", "false", "Name schemas by their full names."),
	FLAG("generate.index.for.unions", "true",
	     "Append its index to the name of a oneof: kind becomes the field kind_0."),
	FLAG("optional.for.nullables", "false",
	     "Declare optional fields as optional, as kavka connect does by default for values. "
	     "Without this or wrapper.for.nullables, a null number "
	     "or string is read back as 0 or an empty string."),
	FLAG("wrapper.for.nullables", "false", "Use wrapper messages for optional primitives."),
	UNSUPPORTED("flatten.unions", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether the members of a oneof become fields of its message."),
	UNSUPPORTED("generate.struct.for.nulls", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether an absent message is read as a struct instead of null."),
	UNSUPPORTED("int.for.enums", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether enums are read as integers."),
	UNSUPPORTED("optional.for.proto2", CONFIG_TYPE_BOOLEAN, "true",
		    "Whether the optional fields of proto2 are read as optional."),
	UNSUPPORTED("wrapper.for.raw.primitives", CONFIG_TYPE_BOOLEAN, "true",
		    "Whether a top-level wrapper message is read as its primitive."),
	{0},
};

static const struct config_def json_schema_keys[] = {
	CONFLUENT_KEYS,
	{"decimal.format", CONFIG_TYPE_STRING, "BASE64",
	 .valid = CONFIG_ONE_OF_ANY_CASE("BASE64|NUMERIC"),
	 .doc = "Whether a decimal is written as the base64 of its unscaled value, or as a "
		"number."},
	FLAG("json.fail.invalid.schema", "false",
	     "Validate each record against its schema, when writing and when reading."),
	FLAG("object.additional.properties", "true",
	     "Whether derived schemas allow objects to have further properties."),
	FLAG("use.optional.for.nonrequired", "false",
	     "Read properties that the schema does not require as optional fields."),
	FLAG("flatten.singleton.unions", "true",
	     "Read a oneOf with one alternative as that alternative."),
	UNSUPPORTED("json.indent.output", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether records are indented."),
	UNSUPPORTED("preserve.additional.properties", CONFIG_TYPE_BOOLEAN, "false",
		    "Whether properties that the schema lacks are read into a map."),
	{0},
};

/* Translates the result of a request. A server that is not a registry is not the record's fault,
 * and must not make errors.tolerance skip every record. A schema that is missing now may be
 * registered before the next record. */
static int registry_result(struct confluent *c, int rc, struct err *err)
{
	if (rc == 0)
		return 0;
	schemas_forget_failures(c->schemas);
	if (rc == E_MALFORMED || rc == -EPROTO)
		rc = E_INVALID;
	else if (rc == E_NOT_FOUND || rc == E_INVALID)
		rc = E_MALFORMED;
	if (err)
		err->code = rc;
	return rc;
}

/* NULL if the strategy needs a record name and there is none. */
static const char *confluent_subject(const struct confluent *c, struct arena *arena,
				     struct str topic, const char *record_name)
{
	if (c->strategy == BY_TOPIC)
		return arena_printf(arena, "%.*s-%s", STR(topic), c->part);
	if (c->strategy == BY_RECORD || !record_name)
		return record_name;
	return arena_printf(arena, "%.*s-%s", STR(topic), record_name);
}

/* Sets root->avro, root->json or *protobuf. */
static int confluent_parse(struct confluent *c, const struct schema *schema,
			   struct confluent_root *root, const struct protobuf_schema **protobuf,
			   struct err *err)
{
	int rc;

	if (schema->kind != c->format->kind)
		return err_set(err, E_MALFORMED, "the schema is %s, not %s",
			       schema_kind_word(schema->kind), schema_kind_word(c->format->kind));
	if (schema->kind == SCHEMA_AVRO)
		rc = schemas_avro(c->schemas, schema, &root->avro, err);
	else if (schema->kind == SCHEMA_JSON)
		rc = schemas_json(c->schemas, schema, &root->json, err);
	else
		rc = schemas_protobuf(c->schemas, schema, protobuf, err);
	return registry_result(c, rc, err);
}

/* Without its rule, an encrypted field would be written as plain text, or read as ciphertext. */
static int refuse_rule(const char *rule, struct err *err)
{
	return err_set(err, E_UNSUPPORTED,
		       "the schema has the rule '%s', but data contract rules are not supported",
		       rule);
}

static int confluent_select(struct confluent *c, const char *subject, const char *text,
			    const struct schema **out, struct err *err)
{
	enum schema_kind kind = c->format->kind;
	int rc;

	if (c->registers)
		return schemas_register(c->schemas, subject, kind, text, NULL, out, err);
	if (c->schema_id >= 0)
		return schemas_by_id(c->schemas, c->schema_id, subject, out, err);
	rc = c->uses_latest ? schemas_by_subject(c->schemas, subject, "latest", out, err)
			    : schemas_look_up(c->schemas, subject, kind, text, NULL, out, err);
	if (rc == E_NOT_FOUND)
		err_add(err, rc, "subject %s lacks the schema, and auto.register.schemas is false",
			subject);
	return rc;
}

/* Counts the messages with a short name within `outer`, and sets *out to the last. */
static size_t messages_named(const struct protobuf_named *outer, struct str name,
			     const struct protobuf_named **out)
{
	size_t count = 0;

	for (size_t i = 0; i < outer->nested_count; i++) {
		const struct protobuf_named *message = outer->nested[i];

		if (str_eq(confluent_short_name(str_of(message->name)), name)) {
			*out = message;
			count++;
		}
		count += messages_named(message, name, out);
	}
	return count;
}

/* By full name; else a top-level message by short name; else a nested one, if the struct has only
 * a short name, as after reading; else the first. */
static int select_message(const struct protobuf_schema *protobuf, struct str name,
			  const struct protobuf_named **out, struct err *err)
{
	const struct protobuf_named *file = protobuf_schema_find(protobuf, NULL, 0);

	*out = protobuf_schema_own(protobuf, name);
	if (*out)
		return 0;
	if (file->nested_count == 0)
		return err_set(err, E_MALFORMED, "the schema has no message");
	for (size_t i = 0; i < file->nested_count; i++) {
		*out = file->nested[i];
		if (str_eq(confluent_short_name(str_of((*out)->name)), confluent_short_name(name)))
			return 0;
	}
	*out = file->nested[0];
	if (messages_named(file, name, out) > 1)
		return err_set(
			err, E_MALFORMED,
			"several messages are named %.*s: give the struct a full name, such as %s",
			STR(name), (*out)->name);
	return 0;
}

static int writer_init(struct confluent *c, const struct confluent_call *call, struct str topic,
		       const struct data_schema *schema, struct writer *w)
{
	const struct protobuf_schema *protobuf = NULL;
	const char *name = NULL, *subject;
	struct out text;
	int rc;

	out_init(&text, HTTP_BODY_BYTES_MAX);
	rc = c->format->describe(call, schema, &text, &name);
	out_byte(&text, '\0');
	subject = confluent_subject(c, call->arena, topic, name);
	if (rc == 0 && text.failed)
		rc = err_set(call->err, E_MALFORMED, "the schema exceeds %d bytes",
			     HTTP_BODY_BYTES_MAX);
	if (rc == 0 && !subject)
		rc = err_set(call->err, E_MALFORMED,
			     "%s.subject.name.strategy needs a record, but the %s is not one",
			     c->part, c->part);
	if (rc == 0)
		rc = registry_result(c,
				     confluent_select(c, subject, (const char *)text.data,
						      &w->schema, call->err),
				     call->err);
	out_fini(&text);
	if (rc == 0 && w->schema->write_rule)
		rc = refuse_rule(w->schema->write_rule, call->err);
	if (rc == 0)
		rc = confluent_parse(c, w->schema, &w->root, &protobuf, call->err);
	if (rc < 0 || !protobuf)
		return rc;
	return select_message(protobuf, str_of(name), &w->root.message, call->err);
}

static int confluent_writer(struct confluent *c, const struct confluent_call *call,
			    struct str topic, const struct data_schema *schema,
			    const struct writer **out)
{
	struct writer fresh = {0}, *w;
	struct map_node *node;

	out_reset(&c->out);
	out_bytes(&c->out, &(uint32_t){schema ? schema->index : 0}, sizeof(uint32_t));
	out_bytes(&c->out, topic.data, topic.len);
	node = map_get(&c->writers, c->out.data, c->out.len);
	if (!node) {
		int rc = writer_init(c, call, topic, schema, &fresh);

		if (rc < 0)
			return rc;
		w = arena_memdup(&c->arena, &fresh, sizeof(fresh));
		node = &w->node;
		map_put(&c->writers, node, arena_memdup(&c->arena, c->out.data, c->out.len),
			c->out.len);
	}
	*out = CONTAINER_OF(node, struct writer, node);
	return 0;
}

/* Whether a null is a value, and not a tombstone. */
static bool confluent_writes_null(const struct confluent *c, const struct data_schema *schema)
{
	return c->format->kind == SCHEMA_JSON && schema &&
	       (schema->is_optional || (schema->default_value && !c->options.ignores_defaults));
}

static int confluent_encode(void *self, struct str topic, const struct data_value *value,
			    struct arena *arena, struct str *out, struct err *err)
{
	struct confluent *c = self;
	const struct confluent_call call = {&c->options, c->pool, arena, err};
	const struct writer *w = NULL;
	int rc;

	*out = STR_NULL;
	if (value->type == DATA_NULL && !confluent_writes_null(c, value->schema)) {
		if (c->format->kind == SCHEMA_AVRO && value->schema && !value->schema->is_optional)
			return err_set(err, E_MALFORMED,
				       "Found null value for non-optional schema");
		return 0;
	}
	rc = confluent_writer(c, &call, topic, value->schema, &w);
	if (rc < 0)
		return rc;
	out_reset(&c->out);
	schema_write_frame(w->schema, &c->out);
	if (w->root.message)
		protobuf_indexes_write(w->root.message, &c->out);
	if (c->format->write(&call, w->root, value, &c->out) < 0)
		return err_add(err, E_MALFORMED, "schema %d", w->schema->id);
	return convert_finish(&c->out, arena, out, err);
}

static const char *root_name(struct confluent_root root)
{
	if (root.json)
		return json_node_name(json_node_get(json_schema_document(root.json), "title"));
	return root.message ? root.message->name : avro_schema_name(root.avro);
}

/* The version of a schema in the topic's subject; 0 if it is not registered there. */
static int confluent_version(struct confluent *c, const struct confluent_call *call,
			     struct str topic, const struct schema *schema,
			     struct confluent_root root)
{
	const char *subject = confluent_subject(c, call->arena, topic, root_name(root));
	const struct schema *found;
	struct err why = {0};
	int rc;

	if (!subject)
		return 0;
	rc = schemas_look_up(c->schemas, subject, schema->kind, schema->text, schema->references,
			     &found, &why);
	if (rc == 0)
		return MAX(found->version, 0);
	if (rc == E_UNREACHABLE || rc == E_TIMEOUT || rc == E_INTERRUPTED)
		return err_set(call->err, rc, "%s", why.text);
	return 0;
}

/* Reads the message indexes from *bytes, if the format has them. */
static int confluent_reader(struct confluent *c, const struct confluent_call *call,
			    struct str topic, const struct schema *schema, struct slice *bytes,
			    const struct reader **out)
{
	const struct protobuf_schema *protobuf = NULL;
	struct confluent_root root = {0};
	struct protobuf_indexes indexes;
	struct confluent_call planning = *call;
	struct reader fresh, *r;
	struct map_node *node;
	int rc = confluent_parse(c, schema, &root, &protobuf, call->err);

	if (rc == 0 && protobuf) {
		rc = protobuf_indexes_read(bytes, &indexes, call->err);
		root.message =
			rc == 0 ? protobuf_schema_find(protobuf, indexes.at, indexes.count) : NULL;
		if (rc == 0 && !root.message)
			rc = err_set(call->err, E_MALFORMED, "no message has the record's indexes");
	}
	if (rc < 0)
		return rc;
	fresh = (struct reader){.key = {schema, root.message}};
	node = map_get(&c->readers, (const void *)fresh.key, sizeof(fresh.key));
	if (!node) {
		planning.arena = &(struct arena){0};
		arena_init(planning.arena);
		rc = confluent_version(c, call, topic, schema, root);
		if (rc >= 0)
			rc = c->format->plan(&planning, root, rc, &fresh.plan);
		if (rc < 0) {
			arena_fini(planning.arena);
			return rc;
		}
		arena_absorb(&c->arena, planning.arena);
		r = arena_memdup(&c->arena, &fresh, sizeof(fresh));
		node = &r->node;
		map_put(&c->readers, node, (const void *)r->key, sizeof(r->key));
	}
	*out = CONTAINER_OF(node, struct reader, node);
	return 0;
}

static int confluent_decode(void *self, struct str topic, struct str record, struct arena *arena,
			    struct data_value *out, struct err *err)
{
	struct confluent *c = self;
	const struct confluent_call call = {&c->options, c->pool, arena, err};
	struct slice bytes = {.data = (const uint8_t *)record.data, .len = record.len};
	char name[SCHEMA_FRAME_NAME_MAX] = "";
	const struct schema *schema;
	const struct reader *r = NULL;
	int rc;

	*out = data_value_null(NULL);
	if (str_is_null(record))
		return 0;
	rc = schemas_by_frame(c->schemas, &bytes,
			      arena_printf(arena, "%.*s-%s", STR(topic), c->part), name, &schema,
			      err);
	if (rc < 0 && !name[0])
		return err_add(err, rc, "the %s", c->part);
	rc = registry_result(c, rc, err);
	if (rc == 0 && schema->read_rule)
		rc = refuse_rule(schema->read_rule, err);
	if (rc == 0)
		rc = confluent_reader(c, &call, topic, schema, &bytes, &r);
	if (rc == 0 && c->format->read(&call, r->plan, bytes, out) < 0)
		rc = E_MALFORMED;
	return rc < 0 ? err_add(err, rc, "schema %s", name) : 0;
}

static void confluent_free(void *self)
{
	struct confluent *c = self;

	schemas_free(c->schemas);
	map_fini(&c->writers);
	map_fini(&c->readers);
	arena_fini(&c->arena);
	out_fini(&c->out);
}

/* The longest time that Confluent's RetryExecutor waits for one request. */
static int64_t confluent_retry_ms(const struct connect_config *config)
{
	int64_t count = connect_config_int(config, "max.retries");
	int64_t wait_ms = connect_config_int(config, "retries.wait.ms");
	int64_t wait_ms_max = connect_config_int(config, "retries.max.wait.ms");
	int64_t total_ms = 0;

	for (; count > 0 && wait_ms > 0 && wait_ms < wait_ms_max; count--, wait_ms *= 2)
		total_ms += wait_ms;
	return total_ms + count * MIN(wait_ms, wait_ms_max);
}

static int confluent_create(void **self, const struct plugin_context *context,
			    const struct confluent_format *format, struct confluent_options options,
			    struct err *err)
{
	const struct connect_config *config = context->config;
	struct confluent *c = arena_zalloc(context->arena, sizeof(*c));
	struct http_config http = {0};
	struct props props;
	int rc;

	options.scrubs_names = connect_config_bool(config, "scrub.invalid.names");
	options.ignores_defaults = connect_config_bool(config, "ignore.default.for.nullables");
	c->format = format;
	c->options = options;
	c->pool = context->pool;
	c->part = context->part == PART_KEY ? "key" : "value";
	c->strategy = (enum strategy)connect_config_choice(
		config, arena_printf(context->arena, "%s.subject.name.strategy", c->part));
	c->registers = connect_config_bool(config, "auto.register.schemas");
	c->uses_latest = connect_config_bool(config, "use.latest.version");
	c->schema_id = (int32_t)connect_config_int(config, "use.schema.id");
	c->options.selects_schema = !c->registers && (c->uses_latest || c->schema_id >= 0);
	out_init(&c->out, CONVERT_BYTES_MAX);
	arena_init(&c->arena);

	props_init(&props);
	connect_config_export(config, "", &props);
	rc = config_read(&http, &(struct registry_args){0}, NULL, &props, context->arena, err);
	props_fini(&props);
	http.is_interrupted = context->is_interrupted;
	http.is_patient = true;
	http.timeout_ms = connect_config_int(config, "http.read.timeout.ms");
	http.retry_count = connect_config_int(config, "max.retries");
	http.retry_ms = confluent_retry_ms(config);
	/* During a lookup, a missing library would pass for a missing schema. */
	if (rc == 0 && http_client_load(err) < 0)
		rc = err_add(err, E_UNSUPPORTED, "the schema registry");
	if (rc == 0)
		rc = schemas_new(&c->schemas, &http, err);
	if (rc == 0)
		*self = c;
	return rc;
}

static int avro_create(void **self, const struct plugin_context *context, struct err *err)
{
	static const struct confluent_format format = {SCHEMA_AVRO, confluent_avro_describe,
						       confluent_avro_write, confluent_avro_plan,
						       confluent_avro_read};
	const struct confluent_options options = {
		.is_enhanced = connect_config_bool(context->config, "enhanced.avro.schema.support"),
		.has_metadata = connect_config_bool(context->config, "connect.meta.data"),
	};

	return confluent_create(self, context, &format, options, err);
}

/* The label changes a schema's id, so the policy does not add it to keys: they would move to other
 * partitions. */
static bool protobuf_declares_optional(const struct plugin_context *context)
{
	const struct connect_config *config = context->config;

	if (connect_config_is_set(config, "optional.for.nullables"))
		return connect_config_bool(config, "optional.for.nullables");
	return connect_policy->keeps_nulls && context->part != PART_KEY &&
	       !connect_config_bool(config, "wrapper.for.nullables");
}

static int protobuf_create(void **self, const struct plugin_context *context, struct err *err)
{
	static const struct confluent_format format = {
		SCHEMA_PROTOBUF, confluent_protobuf_describe, confluent_protobuf_write,
		confluent_protobuf_plan, confluent_protobuf_read};
	const struct connect_config *config = context->config;
	const struct confluent_options options = {
		.is_enhanced = connect_config_bool(config, "enhanced.protobuf.schema.support"),
		.uses_optional = connect_config_bool(config, "optional.for.nullables"),
		.declares_optional = protobuf_declares_optional(context),
		.uses_wrappers = connect_config_bool(config, "wrapper.for.nullables"),
		.has_union_indexes = connect_config_bool(config, "generate.index.for.unions"),
	};

	return confluent_create(self, context, &format, options, err);
}

static int json_schema_create(void **self, const struct plugin_context *context, struct err *err)
{
	static const struct confluent_format format = {SCHEMA_JSON, confluent_json_describe,
						       confluent_json_write, confluent_json_plan,
						       confluent_json_read};
	const struct connect_config *config = context->config;
	const struct confluent_options options = {
		.uses_optional = connect_config_bool(config, "use.optional.for.nonrequired"),
		.has_numeric_decimals = connect_config_choice(config, "decimal.format") == 1,
		.closes_objects = !connect_config_bool(config, "object.additional.properties"),
		.keeps_singletons = !connect_config_bool(config, "flatten.singleton.unions"),
		.validates = connect_config_bool(config, "json.fail.invalid.schema"),
	};

	return confluent_create(self, context, &format, options, err);
}

static const struct converter confluent_converter = {confluent_encode, confluent_decode};

const struct plugin plugin_avro_converter = {
	.class_name = "io.confluent.connect.avro.AvroConverter",
	.kinds = PLUGIN_CONVERTER,
	.keys = avro_keys,
	.source_only_key = "use.latest.version",
	.create = avro_create,
	.free = confluent_free,
	.converter = &confluent_converter,
};

const struct plugin plugin_json_schema_converter = {
	.class_name = "io.confluent.connect.json.JsonSchemaConverter",
	.kinds = PLUGIN_CONVERTER,
	.keys = json_schema_keys,
	.source_only_key = "use.latest.version",
	.create = json_schema_create,
	.free = confluent_free,
	.converter = &confluent_converter,
};

const struct plugin plugin_protobuf_converter = {
	.class_name = "io.confluent.connect.protobuf.ProtobufConverter",
	.kinds = PLUGIN_CONVERTER,
	.keys = protobuf_keys,
	.source_only_key = "use.latest.version",
	.create = protobuf_create,
	.free = confluent_free,
	.converter = &confluent_converter,
};
