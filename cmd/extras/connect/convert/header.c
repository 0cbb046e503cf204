/* SimpleHeaderConverter: values as JSON-like text, from which a schema is inferred.
 *
 * Text that is not entirely a literal is a string. Java's parser keeps only the literal at its
 * start, so that "10:30" becomes 10. Source: connect/api, Values.java. */
#include "cmd/extras/connect/convert/convert.h"

#include "base/calendar.h"
#include "base/decimal.h"
#include "base/mem.h"
#include "cmd/extras/connect/policy.h"

#include <math.h>

#define DATE_LEN (sizeof("2026-08-01") - 1)
#define TIME_LEN (sizeof("17:30:00.000Z") - 1)
#define TIMESTAMP_LEN (DATE_LEN + 1 + TIME_LEN)

struct header_converter {
	struct data_schema_pool *pool;
	struct out text;
};

struct header_parser {
	struct data_schema_pool *pool;
	struct arena *arena;
	struct out *scratch; /* empty between uses */
	const char *pos, *end;
	unsigned depth;
	size_t value_count;
};

/* ---- Writing --------------------------------------------------------------------------------- */

static void write_quoted(struct str text, struct out *out)
{
	out_byte(out, '"');
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '"' || text.data[i] == '\\')
			out_byte(out, '\\');
		out_byte(out, (uint8_t)text.data[i]);
	}
	out_byte(out, '"');
}

/* The instant decides the form, not the schema. */
static void write_temporal(int64_t ms, struct out *out)
{
	struct calendar_time t = calendar_from_ms(ms);

	if (ms >= 0 && ms < CALENDAR_DAY_MS) {
		calendar_format_time(&t, 3, out);
		out_byte(out, 'Z');
	} else if (ms % CALENDAR_DAY_MS == 0) {
		calendar_format_date(&t, out);
	} else {
		calendar_format_timestamp(&t, 3, out);
	}
}

static void write_value(const struct data_value *value, bool is_embedded, struct out *out);

static void write_container(const struct data_value *value, struct out *out)
{
	out_byte(out, value->type == DATA_ARRAY ? '[' : '{');
	for (size_t i = 0; i < value->count && !out->failed; i++) {
		struct data_value item = value->items[i];

		if (i > 0)
			out_byte(out, value->type == DATA_MAP && i % 2 == 1 ? ':' : ',');
		if (value->type == DATA_STRUCT) {
			write_quoted(value->schema->fields[i].name, out);
			out_byte(out, ':');
			item.schema = item.type == DATA_NULL ? value->schema->fields[i].schema
							     : item.schema;
			item = data_value_as_field(&item);
		}
		write_value(&item, true, out);
	}
	out_byte(out, value->type == DATA_ARRAY ? ']' : '}');
}

static void write_value(const struct data_value *value, bool is_embedded, struct out *out)
{
	enum data_logical logical = data_value_logical(value);

	if (data_type_is_container(value->type)) {
		write_container(value, out);
	} else if (data_type_is_integer(value->type) && logical != DATA_LOGICAL_NONE) {
		write_temporal(value->integer * (logical == DATA_DATE ? CALENDAR_DAY_MS : 1), out);
	} else if (is_embedded && value->type == DATA_STRING) {
		write_quoted(value->bytes, out);
	} else if (is_embedded && value->type == DATA_BYTES && logical != DATA_DECIMAL) {
		out_byte(out, '"');
		data_format_base64(value->bytes, out);
		out_byte(out, '"');
	} else {
		data_value_format(value, out);
	}
}

static int header_encode(void *self, UNUSED struct str topic, const struct data_value *value,
			 struct arena *arena, struct str *out, struct err *err)
{
	struct header_converter *c = self;

	*out = value->type == DATA_STRING ? value->bytes : STR_NULL;
	if (value->type == DATA_NULL || value->type == DATA_STRING)
		return 0;
	write_value(value, false, &c->text);
	return convert_finish(&c->text, arena, out, err);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool parse_time(struct str text, struct calendar_time *t)
{
	struct str time = {text.data, TIME_LEN - 1};

	return text.len >= TIME_LEN && text.data[TIME_LEN - 1] == 'Z' &&
	       calendar_take_time(&time, t) && time.len == 0 && t->hour < 24;
}

/* The length of the timestamp, date or time at the start of `text`; 0 if there is none. */
static size_t parse_temporal(struct header_parser *p, struct str text, struct data_value *out)
{
	struct calendar_time t = {.year = 1970, .month = 1, .day = 1};
	enum data_logical logical = DATA_TIME;
	struct str rest = text;

	if (text.len >= DATE_LEN && text.data[4] == '-' && calendar_take_date(&rest, &t)) {
		logical = rest.len > 0 && rest.data[0] == 'T' ? DATA_TIMESTAMP : DATA_DATE;
		if (logical == DATA_TIMESTAMP)
			rest = (struct str){rest.data + 1, rest.len - 1};
	}
	if (logical != DATA_DATE && !parse_time(rest, &t))
		return 0;
	*out = data_value_integer(data_schema_logical(p->pool, logical, 0, false),
				  logical == DATA_DATE ? calendar_days(&t) : calendar_ms(&t));
	return logical == DATA_DATE ? DATE_LEN : logical == DATA_TIME ? TIME_LEN : TIMESTAMP_LEN;
}

/* The smallest integer type; else, unless the text is an integer, the first finite float. */
static bool parse_number(struct header_parser *p, struct str token, struct data_value *out)
{
	struct decimal decimal;
	enum data_type type = DATA_INT8;
	bool is_exact;
	int64_t n;
	double real;

	if (token.len == 0 || token.data[0] == '.' ||
	    decimal_parse(p->arena, token, &decimal, NULL) < 0 ||
	    decimal_to_int(decimal, &n, &is_exact, NULL) < 0)
		return false;
	if (is_exact) {
		while (!data_type_holds(type, n))
			type++;
		*out = data_value_integer(data_schema_primitive(type, false), n);
		return true;
	}
	for (type = DATA_FLOAT32; decimal.scale != 0 && type <= DATA_FLOAT64; type++) {
		if (decimal_to_real(decimal, type == DATA_FLOAT32, &real, NULL) == 0 &&
		    isfinite(real)) {
			*out = data_value_real(data_schema_primitive(type, false), real);
			return true;
		}
	}
	*out = data_value_bytes(data_schema_logical(p->pool, DATA_DECIMAL, decimal.scale, false),
				decimal.unscaled);
	return true;
}

/* False for "007", and for digits that a float32 cannot hold. */
static bool number_prints_as(struct header_parser *p, const struct data_value *number,
			     struct str token)
{
	data_value_format(number, p->scratch);

	bool is_same = str_eq(convert_text_of(p->scratch), token);

	out_reset(p->scratch);
	return is_same;
}

static void skip_blanks(struct header_parser *p)
{
	while (p->pos < p->end && (uint8_t)*p->pos <= ' ')
		p->pos++;
}

static bool take_char(struct header_parser *p, char c)
{
	skip_blanks(p);
	if (p->pos == p->end || *p->pos != c)
		return false;
	p->pos++;
	return true;
}

/* Reads up to the next unescaped character of `delimiters`. Backslashes stay in the text. */
static struct str take_token(struct header_parser *p, const char *delimiters)
{
	const char *start = p->pos;

	while (p->pos < p->end && (!*p->pos || !strchr(delimiters, *p->pos)))
		p->pos += *p->pos == '\\' && p->end - p->pos > 1 ? 2 : 1;
	return (struct str){start, (size_t)(p->pos - start)};
}

/* Dates and times count as numbers too. */
static bool schema_is_number(const struct data_schema *schema)
{
	return schema->type <= DATA_FLOAT64;
}

/* The schema that fits every `step`th item that is not null; NULL if there is none. */
static const struct data_schema *common_schema(const struct data_value *items, size_t first,
					       size_t count, size_t step)
{
	const struct data_schema *common = NULL;

	for (size_t i = first; i < count; i += step) {
		const struct data_schema *schema = items[i].schema;

		if (items[i].type == DATA_NULL || (schema && schema == common))
			continue;
		if (!schema || (common && !(schema_is_number(common) && schema_is_number(schema))))
			return NULL;
		if (!common || schema->type > common->type)
			common = schema;
	}
	return common;
}

/* Widens numbers to their common schema, which is required. False if an item is null, has another
 * logical type, or could lose digits that the policy keeps. */
static bool align_items(struct data_value *items, size_t first, size_t count, size_t step,
			const struct data_schema *schema)
{
	for (size_t i = first; i < count; i += step) {
		struct data_value *item = &items[i];

		if (item->type == DATA_NULL || data_value_logical(item) != schema->logical)
			return false;
		if (connect_policy->keeps_header_digits && item->type != schema->type &&
		    !data_type_is_integer(schema->type))
			return false;
		if (data_type_is_integer(item->type) && schema->type == DATA_FLOAT32)
			item->real = (double)(float)item->integer;
		else if (data_type_is_integer(item->type) && schema->type == DATA_FLOAT64)
			item->real = (double)item->integer;
		item->schema = schema;
		item->type = schema->type;
	}
	return true;
}

/* Without a common schema of its items, a container is schemaless. */
static bool container_finish(struct header_parser *p, enum data_type type, struct data_value *items,
			     size_t count, struct data_value *out)
{
	size_t step = type == DATA_MAP ? 2 : 1;
	struct data_schema draft = {
		.type = type,
		.key = type == DATA_MAP ? common_schema(items, 0, count, step) : NULL,
		.value = common_schema(items, step - 1, count, step),
	};
	bool has_schema = draft.value && (draft.key || type == DATA_ARRAY);

	if ((draft.key && !align_items(items, 0, count, step, draft.key)) ||
	    (has_schema && !align_items(items, step - 1, count, step, draft.value)))
		return false;
	*out = (struct data_value){has_schema ? data_schema_intern(p->pool, &draft) : NULL, type,
				   .count = count};
	if (count > 0)
		out->items = arena_memdup(p->arena, items, count * sizeof(*items));
	/* A repeated key would lose a value. */
	return type == DATA_ARRAY || data_value_hash_map(NULL, items, count).count == count;
}

static bool parse_value(struct header_parser *p, struct data_value *out);

static bool parse_container(struct header_parser *p, enum data_type type, struct data_value *out)
{
	struct data_value *items = NULL;
	size_t count = 0, cap = 0;
	bool is_valid = ++p->depth <= DATA_DEPTH_MAX, may_follow = true;

	while (is_valid && !take_char(p, type == DATA_MAP ? '}' : ']')) {
		items = grow_array(items, count + 1, &cap, sizeof(*items));
		is_valid = may_follow && parse_value(p, &items[count++]);
		if (is_valid && type == DATA_MAP)
			is_valid = items[count - 1].type != DATA_NULL && take_char(p, ':') &&
				   parse_value(p, &items[count++]);
		may_follow = take_char(p, ',');
	}
	is_valid = is_valid && container_finish(p, type, items, count, out);
	p->depth--;
	free(items);
	return is_valid;
}

static bool parse_value(struct header_parser *p, struct data_value *out)
{
	struct str token;
	size_t len;

	if (convert_count_values(&p->value_count, 1, NULL) < 0)
		return false;
	if (take_char(p, '['))
		return parse_container(p, DATA_ARRAY, out);
	if (take_char(p, '{'))
		return parse_container(p, DATA_MAP, out);
	if (p->depth > 0 && take_char(p, '"')) {
		token = take_token(p, "\"");
		if (token.len == 0 || parse_temporal(p, token, out) != token.len)
			*out = data_value_string(data_schema_primitive(DATA_STRING, false), token);
		return take_char(p, '"');
	}
	len = parse_temporal(p, (struct str){p->pos, (size_t)(p->end - p->pos)}, out);
	p->pos += len;
	if (len > 0)
		return true;
	token = java_trim(take_token(p, ":,{}[]\""));
	if (str_is(token, "null"))
		*out = data_value_null(NULL);
	else if (str_is(token, "true") || str_is(token, "false"))
		*out = data_value_boolean(data_schema_primitive(DATA_BOOLEAN, false),
					  token.data[0] == 't');
	else
		return parse_number(p, token, out) &&
		       (!connect_policy->keeps_header_digits || number_prints_as(p, out, token));
	return true;
}

static int header_decode(void *self, UNUSED struct str topic, struct str bytes, struct arena *arena,
			 struct data_value *out, UNUSED struct err *err)
{
	struct header_converter *c = self;
	struct header_parser p = {.pool = c->pool, .arena = arena, .scratch = &c->text};
	bool is_literal;

	*out = data_value_null(NULL);
	if (str_is_null(bytes))
		return 0;
	bytes = convert_utf8(arena, bytes);
	p.pos = bytes.data;
	p.end = bytes.data + bytes.len;
	is_literal = parse_value(&p, out);
	skip_blanks(&p);
	if (!is_literal || p.pos < p.end)
		*out = data_value_string(data_schema_primitive(DATA_STRING, false), bytes);
	return 0;
}

static int header_create(void **self, const struct plugin_context *context, UNUSED struct err *err)
{
	struct header_converter *c = arena_alloc(context->arena, sizeof(*c));

	c->pool = context->pool;
	out_init(&c->text, CONVERT_BYTES_MAX);
	*self = c;
	return 0;
}

static void header_free(void *self)
{
	out_fini(&((struct header_converter *)self)->text);
}

const struct plugin plugin_simple_header_converter = {
	.class_name = "org.apache.kafka.connect.storage.SimpleHeaderConverter",
	.kinds = PLUGIN_HEADER_CONVERTER,
	.keys = (const struct config_def[]){{0}},
	.create = header_create,
	.free = header_free,
	.converter = &(const struct converter){header_encode, header_decode},
};
