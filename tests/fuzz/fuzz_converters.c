/* Foreign bytes through Connect's decoders, one of which the first byte selects. For Avro and
 * Protobuf a schema and a NUL precede the record. Every encoder must survive what was decoded, and
 * JsonConverter must read its own envelope. */
#include "cmd/extras/connect/convert/confluent.h"

enum input { INPUT_ENVELOPE, INPUT_PLAIN, INPUT_HEADER, INPUT_AVRO, INPUT_PROTOBUF, INPUT_COUNT };

#define OUTPUT_BYTES_MAX ((size_t)1 << 20)

extern const struct plugin plugin_json_converter, plugin_simple_header_converter;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static const struct confluent_format formats[] = {
	{SCHEMA_AVRO, confluent_avro_describe, confluent_avro_write, confluent_avro_plan,
	 confluent_avro_read},
	{SCHEMA_PROTOBUF, confluent_protobuf_describe, confluent_protobuf_write,
	 confluent_protobuf_plan, confluent_protobuf_read},
};

struct parsed {
	struct avro_schema *avro;
	struct protobuf_schema *protobuf;
	struct confluent_root root;
};

static void *instance_new(const struct confluent_call *call, const struct plugin *plugin,
			  bool has_schemas)
{
	struct plugin_context context = {.pool = call->pool, .arena = call->arena};
	struct props props;
	void *self = NULL;
	int rc;

	props_init(&props);
	props_set(&props, "schemas.enable", has_schemas ? "true" : "false");
	rc = connect_config_parse(&context.config, plugin->keys, &props, "", call->arena, NULL);
	assert(rc == 0);
	rc = plugin->create(&self, &context, NULL);
	assert(rc == 0);
	props_fini(&props);
	return self;
}

static bool parsed_init(struct parsed *p, enum schema_kind kind, const char *text)
{
	*p = (struct parsed){0};
	if (kind == SCHEMA_AVRO) {
		p->root.avro = p->avro = avro_schema_new();
		return avro_schema_add(p->avro, str_of(text), NULL) == 0;
	}
	p->protobuf = protobuf_schema_new();
	if (protobuf_schema_add(p->protobuf, NULL, text, NULL) < 0)
		return false;
	protobuf_schema_link(p->protobuf);
	p->root.message = protobuf_schema_find(p->protobuf, (const int32_t[]){0}, 1);
	return p->root.message;
}

static void parsed_fini(struct parsed *p)
{
	avro_schema_free(p->avro);
	protobuf_schema_free(p->protobuf);
}

static void encode_for_registry(const struct confluent_call *call,
				const struct confluent_format *format,
				const struct data_value *value)
{
	struct parsed parsed = {0};
	const char *name;
	struct out out;

	out_init(&out, OUTPUT_BYTES_MAX);
	if (format->describe(call, value->schema, &out, &name) == 0 && !out.failed &&
	    parsed_init(&parsed, format->kind, str_dup(call->arena, convert_text_of(&out)).data))
		format->write(call, parsed.root, value, &out);
	parsed_fini(&parsed);
	out_fini(&out);
}

static void encode_all(const struct confluent_call *call, const struct data_value *value)
{
	const struct plugin *json = &plugin_json_converter,
			    *header = &plugin_simple_header_converter;
	void *self = instance_new(call, header, true);
	struct data_value again;
	struct str bytes;

	header->converter->encode(self, STR_NULL, value, call->arena, &bytes, NULL);
	header->free(self);
	self = instance_new(call, json, true);
	if (json->converter->encode(self, STR_NULL, value, call->arena, &bytes, NULL) == 0) {
		int rc = json->converter->decode(self, STR_NULL, bytes, call->arena, &again,
						 call->err);

		/* The syntax, that is: Avro can supply a time or a name that it refuses. */
		assert(rc == 0 || !strstr(call->err->text, "serialization error"));
	}
	json->free(self);
	for (size_t i = 0; value->type != DATA_NULL && i < ARRAY_LEN(formats); i++)
		encode_for_registry(call, &formats[i], value);
}

static void decode_with_schema(const struct confluent_call *call,
			       const struct confluent_format *format, struct str input)
{
	const char *text = str_dup(call->arena, input).data;
	size_t start = MIN(strlen(text) + 1, input.len);
	struct slice bytes = {.data = (const uint8_t *)input.data + start,
			      .len = input.len - start};
	struct data_value value;
	struct parsed parsed;
	const void *plan;

	if (parsed_init(&parsed, format->kind, text) &&
	    format->plan(call, parsed.root, 1, &plan) == 0 &&
	    format->read(call, plan, bytes, &value) == 0)
		encode_all(call, &value);
	parsed_fini(&parsed);
}

static void decode_plain(const struct confluent_call *call, enum input kind, struct str input)
{
	const struct plugin *plugin =
		kind == INPUT_HEADER ? &plugin_simple_header_converter : &plugin_json_converter;
	void *self = instance_new(call, plugin, kind == INPUT_ENVELOPE);
	struct data_value value, cached;
	int rc = plugin->converter->decode(self, STR_NULL, input, call->arena, &value, call->err);

	assert(rc == 0 || (rc == E_MALFORMED && kind != INPUT_HEADER && call->err->text[0]));
	if (rc == 0) {
		rc = plugin->converter->decode(self, STR_NULL, input, call->arena, &cached, NULL);
		assert(rc == 0 && cached.schema == value.schema &&
		       data_value_equal(&cached, &value));
		encode_all(call, &value);
	}
	plugin->free(self);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct confluent_options options;
	struct arena arena;
	struct err err = {0};
	struct confluent_call call = {&options, NULL, &arena, &err};
	struct str input;
	enum input kind;

	if (len == 0)
		return 0;
	kind = (data[0] & 7) % INPUT_COUNT;
	input = (struct str){(const char *)data + 1, len - 1};
	options = (struct confluent_options){
		.is_enhanced = data[0] & 8,
		.scrubs_names = data[0] & 16,
		.has_metadata = data[0] & 32,
		.uses_optional = data[0] & 64,
		.declares_optional = data[0] & 64,
		.uses_wrappers = data[0] & 128,
	};
	arena_init(&arena);
	call.pool = data_schema_pool_new();
	if (kind >= INPUT_AVRO)
		decode_with_schema(&call, &formats[kind - INPUT_AVRO], input);
	else
		decode_plain(&call, kind, input);
	data_schema_pool_free(call.pool);
	arena_fini(&arena);
	return 0;
}
