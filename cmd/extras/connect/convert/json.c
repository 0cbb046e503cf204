/* JsonConverter: plain JSON, or the envelope {"schema":...,"payload":...}.
 *
 * The schema is usually most of a record and the same as in the record before. So a writer keeps
 * the text of each schema, and a reader recognizes that text and parses only the payload. */
#include "cmd/extras/connect/convert/json.h"

#include "base/map.h"
#include "base/utf8.h"

#define CACHE_BYTES_MAX ((size_t)32 << 20)
#define ENVELOPE_START STR_LIT("{\"schema\":")
#define ENVELOPE_MIDDLE STR_LIT(",\"payload\":")
/* The byte order mark; its little-endian form, 0xfffe, is greater. */
#define UTF16_BOM 0xfeff

struct cached_schema {
	struct map_node node;
	struct str text;
	const struct data_schema *schema;
};

struct json_converter {
	struct data_schema_pool *pool;
	bool has_schemas, has_numeric_decimals, replaces_null;
	bool fills_absent; /* an absent or required field gets its default when it is read */
	const struct data_schema *fixed_schema; /* schema.content */
	struct out text;

	/* Of struct cached_schema. Emptied when it is full. */
	struct {
		struct arena arena;
		size_t count, count_max;
		struct data_schema_map written;
		struct map read;
		const struct cached_schema *last_read;
	} cache;
};

static const struct config_def json_keys[] = {
	{"schemas.enable", CONFIG_TYPE_BOOLEAN, "true", .importance = CONFIG_HIGH,
	 .doc = "Include the schema in each serialized key or value."},
	{"schemas.cache.size", CONFIG_TYPE_INT, "1000", .importance = CONFIG_HIGH,
	 .doc = "The maximum number of schemas that a converter caches."},
	{"schema.content", CONFIG_TYPE_STRING, .importance = CONFIG_HIGH,
	 .doc = "With schemas.enable, the schema of all records that a sink reads, which are then "
		"plain JSON."},
	{"decimal.format", CONFIG_TYPE_STRING, "BASE64", .valid = CONFIG_ENUM("BASE64|NUMERIC"),
	 .importance = CONFIG_LOW, .doc = "How decimals are written. Both formats are read."},
	{"replace.null.with.default", CONFIG_TYPE_BOOLEAN, "true", .importance = CONFIG_LOW,
	 .doc = "Replace a null value with the default of its schema."},
	{0},
};

static void cache_clear(struct json_converter *c)
{
	arena_fini(&c->cache.arena);
	arena_init(&c->cache.arena);
	data_schema_map_fini(&c->cache.written);
	map_fini(&c->cache.read);
	c->cache.last_read = NULL;
	c->cache.count = 0;
}

static struct cached_schema *cache_add(struct json_converter *c, const struct data_schema *schema,
				       struct str text)
{
	struct cached_schema *cached;

	if (c->cache.count >= c->cache.count_max || c->cache.arena.total_bytes > CACHE_BYTES_MAX)
		cache_clear(c);
	c->cache.count++;
	cached = arena_zalloc(&c->cache.arena, sizeof(*cached));
	cached->text = str_dup(&c->cache.arena, text);
	cached->schema = schema;
	return cached;
}

static int json_schema_text(struct json_converter *c, const struct data_json_writer *w,
			    const struct data_schema *schema, struct arena *arena, struct str *out)
{
	struct cached_schema *cached = data_schema_map_get(&c->cache.written, schema);

	if (!cached) {
		if (data_json_write_schema(w, schema) < 0 ||
		    convert_finish(w->out, arena, out, w->err) < 0)
			return E_MALFORMED;
		cached = cache_add(c, schema, *out);
		data_schema_map_put(&c->cache.written, schema, cached);
	}
	*out = cached->text;
	return 0;
}

static struct str json_envelope(struct arena *arena, struct str schema, struct str payload)
{
	const struct str parts[] = {ENVELOPE_START, schema, ENVELOPE_MIDDLE, payload, STR_LIT("}")};
	size_t len = 0;
	char *text;

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		len += parts[i].len;
	text = arena_alloc(arena, len);
	for (size_t i = 0, at = 0; i < ARRAY_LEN(parts); at += parts[i++].len)
		memcpy(text + at, parts[i].data, parts[i].len);
	return (struct str){text, len};
}

static int json_encode(void *self, UNUSED struct str topic, const struct data_value *value,
		       struct arena *arena, struct str *out, struct err *err)
{
	struct json_converter *c = self;
	const struct data_json_writer w = {&c->text, c->has_numeric_decimals, c->replaces_null,
					   err};
	struct str schema = STR_LIT("null");

	*out = STR_NULL;
	if (!value->schema && value->type == DATA_NULL)
		return 0;
	out_reset(&c->text);
	if (c->has_schemas && value->schema &&
	    json_schema_text(c, &w, value->schema, arena, &schema) < 0)
		return E_MALFORMED;
	if (data_json_write(&w, value) < 0)
		return E_MALFORMED;
	if (!c->has_schemas || c->text.failed)
		return convert_finish(&c->text, arena, out, err);
	*out = json_envelope(arena, schema, convert_text_of(&c->text));
	return 0;
}

static bool json_is_blank(struct str text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (!text.data[i] || !strchr(" \t\r\n", text.data[i]))
			return false;
	}
	return true;
}

/* *out is NULL for a text that is empty or blank. */
static int json_parse(struct arena *arena, struct str text, const struct json_node **out,
		      struct err *err)
{
	*out = NULL;
	text = utf8_without_bom(text);
	if (text.len >= 2 &&
	    (text.data[0] == 0 || text.data[1] == 0 || be16(text.data) >= UTF16_BOM))
		return err_set(err, E_MALFORMED, "the data is not JSON in UTF-8, but %s",
			       be16(text.data) == 0
				       ? "binary: was it written with a schema registry?"
				       : "UTF-16 or binary");
	if (!json_is_blank(text) &&
	    json_tree_parse(arena, text, JSON_SYNTAX_LEADING_ZEROS, out, err) < 0)
		return err_add(
			err, E_MALFORMED,
			"Converting byte[] to Kafka Connect data failed due to serialization "
			"error");
	return 0;
}

/* The schema with this text, which may be `null`. */
static int json_schema_of(struct json_converter *c, struct data_json_reader *r, struct str text,
			  const struct data_schema **out)
{
	struct map_node *node = map_get(&c->cache.read, text.data, text.len);
	struct cached_schema *cached = node ? CONTAINER_OF(node, struct cached_schema, node) : NULL;
	const struct json_node *json;

	*out = NULL;
	if (!cached) {
		if (json_parse(r->arena, text, &json, r->err) < 0 ||
		    (!json_node_is(json, JSON_NULL) && data_json_read_schema(r, json, out) < 0))
			return E_MALFORMED;
		cached = cache_add(c, *out, text);
		map_put(&c->cache.read, &cached->node, cached->text.data, cached->text.len);
	}
	c->cache.last_read = cached;
	*out = cached->schema;
	return 0;
}

/* Reads an envelope in Connect's exact formatting. False leaves the record, and any error, to the
 * parser. */
static bool json_open_compact(struct json_converter *c, struct data_json_reader *r, struct str text,
			      const struct data_schema **schema, const struct json_node **payload)
{
	if (!str_skip(&text, ENVELOPE_START))
		return false;
	if (c->cache.last_read && str_skip(&text, c->cache.last_read->text)) {
		*schema = c->cache.last_read->schema;
	} else {
		const char *end =
			memmem(text.data, text.len, ENVELOPE_MIDDLE.data, ENVELOPE_MIDDLE.len);
		struct str found = {text.data, end ? (size_t)(end - text.data) : 0};

		if (found.len == 0 || json_schema_of(c, r, found, schema) < 0)
			return false;
		str_skip(&text, found);
	}
	return str_skip(&text, ENVELOPE_MIDDLE) && text.len > 0 && text.data[--text.len] == '}' &&
	       json_tree_parse(r->arena, text, JSON_SYNTAX_LEADING_ZEROS, payload, NULL) == 0;
}

static int json_open_envelope(struct json_converter *c, struct data_json_reader *r, struct str text,
			      const struct data_schema **schema, const struct json_node **payload)
{
	const struct json_node *envelope, *json;

	if (json_open_compact(c, r, text, schema, payload))
		return 0;
	if (json_parse(r->arena, text, &envelope, r->err) < 0)
		return E_MALFORMED;
	json = json_node_get(envelope, "schema");
	*payload = json_node_get(envelope, "payload");
	*schema = NULL;
	if (!json || !*payload || envelope->count != 2)
		return err_set(
			r->err, E_MALFORMED,
			"JsonConverter with schemas.enable requires \"schema\" and \"payload\" "
			"fields and may not contain additional fields. If you are trying to "
			"deserialize plain JSON data, set schemas.enable=false in your "
			"converter configuration.");
	return json->type == JSON_NULL ? 0 : data_json_read_schema(r, json, schema);
}

static int json_decode(void *self, UNUSED struct str topic, struct str bytes, struct arena *arena,
		       struct data_value *out, struct err *err)
{
	struct json_converter *c = self;
	struct data_json_reader r = {c->pool, arena, c->fills_absent, .err = err,
				     .keeps_explicit_null = !c->replaces_null};
	const struct data_schema *schema = c->fixed_schema;
	const struct json_node *payload;
	int rc;

	*out = data_value_null(NULL);
	if (str_is_null(bytes))
		return 0;
	if (convert_check_json(bytes, err) < 0)
		return E_MALFORMED;
	if (c->has_schemas && !schema)
		rc = json_open_envelope(c, &r, bytes, &schema, &payload);
	else
		rc = json_parse(arena, bytes, &payload, err);
	if (rc == 0 && schema && !payload)
		return err_set(err, E_MALFORMED, "the data is empty, which fits no schema");
	return rc < 0 ? rc : data_json_read(&r, schema, payload, out);
}

static int json_fixed_schema(const struct connect_config *config, struct data_schema_pool *pool,
			     struct arena *arena, const struct data_schema **out, struct err *err)
{
	struct data_json_reader r = {pool, arena, true, .err = err};
	struct str text = str_of(connect_config_text(config, "schema.content"));
	const struct json_node *json;

	*out = NULL;
	if (text.len == 0 || !connect_config_bool(config, "schemas.enable"))
		return 0;
	return json_parse(arena, text, &json, err) < 0 ? E_MALFORMED
						       : data_json_read_schema(&r, json, out);
}

static void json_validate(const struct connect_config *config, struct connect_problems *problems)
{
	struct data_schema_pool *pool = data_schema_pool_new();
	const struct data_schema *schema;
	struct err err = {0};

	if (json_fixed_schema(config, pool, problems->arena, &schema, &err) < 0)
		connect_problems_add(problems, "schema.content",
				     "Failed to parse schema in converter config: %s", err.text);
	data_schema_pool_free(pool);
}

static int json_create(void **self, const struct plugin_context *context, struct err *err)
{
	const struct connect_config *config = context->config;
	struct json_converter *c = arena_zalloc(context->arena, sizeof(*c));

	c->pool = context->pool;
	c->has_schemas = connect_config_bool(config, "schemas.enable");
	c->has_numeric_decimals = connect_config_choice(config, "decimal.format") == 1;
	c->replaces_null = connect_config_bool(config, "replace.null.with.default");
	c->fills_absent =
		c->replaces_null || !connect_config_is_set(config, "replace.null.with.default");
	c->cache.count_max = (size_t)MAX(connect_config_int(config, "schemas.cache.size"), 1);
	out_init(&c->text, CONVERT_BYTES_MAX);
	cache_clear(c);
	*self = c;
	return json_fixed_schema(config, c->pool, context->arena, &c->fixed_schema, err);
}

static void json_free(void *self)
{
	struct json_converter *c = self;

	cache_clear(c);
	out_fini(&c->text);
}

const struct plugin plugin_json_converter = {
	.class_name = "org.apache.kafka.connect.json.JsonConverter",
	.kinds = CONVERT_ANY_PART,
	.keys = json_keys,
	.validate = json_validate,
	.create = json_create,
	.free = json_free,
	.converter = &(const struct converter){json_encode, json_decode},
};
