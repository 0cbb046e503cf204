#include "cmd/extras/connect/data/value.h"

#include "base/calendar.h"
#include "base/decimal.h"
#include "base/java_hash.h"
#include "base/mem.h"
#include "cmd/extras/connect/policy.h"
#include "output/number_text.h"
#include "schema/plain.h"

#include <inttypes.h>

#define HASH_MAP_BUCKETS_MIN 16
#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))
/* Boolean.hashCode() */
#define HASH_TRUE 1231
#define HASH_FALSE 1237

struct hash_map_entry {
	uint32_t hash;
	size_t position;
	struct data_value key, value;
};

bool data_type_holds(enum data_type type, int64_t n)
{
	return type == DATA_INT8    ? n == (int8_t)n
	       : type == DATA_INT16 ? n == (int16_t)n
	       : type == DATA_INT32 ? n == (int32_t)n
				    : true;
}

const struct data_value *data_value_member(const struct data_value *container, struct str name)
{
	if (container->type == DATA_STRUCT) {
		int position = data_schema_find(container->schema, name);

		return position < 0 ? NULL : &container->items[position];
	}
	for (size_t i = 0; container->type == DATA_MAP && i < container->count; i += 2) {
		const struct data_value *key = &container->items[i];

		if (key->type == DATA_STRING && str_eq(key->bytes, name))
			return key + 1;
	}
	return NULL;
}

struct data_value data_value_or_default(const struct data_value *value)
{
	if (value->type == DATA_NULL && value->schema && value->schema->default_value)
		return *value->schema->default_value;
	return *value;
}

struct data_value data_value_as_field(const struct data_value *value)
{
	if (connect_policy->keeps_nulls && value->schema && value->schema->is_optional)
		return *value;
	return data_value_or_default(value);
}

/* An arbitrary total order. Reals are compared by their bits, as Double.equals() does. */
static int value_order(const struct data_value *a, const struct data_value *b)
{
	int order = ORDER(a->type, b->type);

	if (order != 0 || a->type == DATA_NULL)
		return order;
	if (a->type == DATA_BOOLEAN)
		return ORDER(a->boolean, b->boolean);
	if (a->type == DATA_STRING || a->type == DATA_BYTES)
		return str_cmp(a->bytes, b->bytes);
	if (!data_type_is_container(a->type))
		return ORDER(a->integer, b->integer);
	order = a->type == DATA_STRUCT ? ORDER(a->schema->index, b->schema->index) : 0;
	if (order == 0)
		order = ORDER(a->count, b->count);
	for (size_t i = 0; order == 0 && i < a->count; i++)
		order = value_order(&a->items[i], &b->items[i]);
	return order;
}

bool data_value_equal(const struct data_value *a, const struct data_value *b)
{
	return value_order(a, b) == 0;
}

struct data_value data_value_copy(struct arena *arena, const struct data_value *value)
{
	struct data_value copy = *value;

	if (value->type == DATA_STRING || value->type == DATA_BYTES) {
		copy.bytes = str_dup(arena, value->bytes);
	} else if (data_type_is_container(value->type)) {
		struct data_value *items = arena_array(arena, value->count, sizeof(*items));

		for (size_t i = 0; i < value->count; i++)
			items[i] = data_value_copy(arena, &value->items[i]);
		copy.items = items;
	}
	return copy;
}

static uint32_t float_bits(double real)
{
	union {
		float real;
		uint32_t bits;
	} u = {(float)real};

	return u.bits;
}

/* Object.hashCode(). That of bytes and structs depends on addresses, so any will do. */
static uint32_t value_hash(const struct data_value *value)
{
	switch (value->type) {
	case DATA_INT8:
	case DATA_INT16:
	case DATA_INT32: return (uint32_t)value->integer;
	case DATA_INT64:
	case DATA_FLOAT64:
		return (uint32_t)value->integer ^ (uint32_t)((uint64_t)value->integer >> 32);
	case DATA_FLOAT32: return float_bits(value->real);
	case DATA_BOOLEAN: return value->boolean ? HASH_TRUE : HASH_FALSE;
	case DATA_STRING: return (uint32_t)java_hash_code(value->bytes);
	default: return 0;
	}
}

static int entry_order_by_hash(const void *left, const void *right)
{
	const struct hash_map_entry *a = left, *b = right;

	return a->hash != b->hash ? ORDER(a->hash, b->hash) : ORDER(a->position, b->position);
}

static int entry_order_by_key(const void *left, const void *right)
{
	const struct hash_map_entry *a = left, *b = right;
	int order = a->hash == b->hash ? value_order(&a->key, &b->key) : 0;

	return order != 0 ? order : entry_order_by_hash(a, b);
}

struct data_value data_value_hash_map(const struct data_schema *schema, struct data_value *items,
				      size_t count)
{
	return data_value_sized_map(schema, items, count, HASH_MAP_BUCKETS_MIN);
}

struct data_value data_value_sized_map(const struct data_schema *schema, struct data_value *items,
				       size_t count, size_t bucket_count)
{
	struct hash_map_entry *entries = xcalloc(count / 2 + 1, sizeof(*entries));
	size_t size = 0;

	for (size_t i = 0; i < count / 2; i++) {
		uint32_t hash = value_hash(&items[2 * i]);

		entries[i] = (struct hash_map_entry){hash ^ hash >> 16, i, items[2 * i],
						     items[2 * i + 1]};
	}
	/* A repeated key keeps its first position and takes its last value. */
	qsort(entries, count / 2, sizeof(*entries), entry_order_by_key);
	for (size_t i = 0; i < count / 2; i++) {
		if (size > 0 && entries[i].hash == entries[size - 1].hash &&
		    data_value_equal(&entries[i].key, &entries[size - 1].key))
			entries[size - 1].value = entries[i].value;
		else
			entries[size++] = entries[i];
	}
	while (bucket_count > 0 && size > bucket_count * 3 / 4)
		bucket_count *= 2;
	for (size_t i = 0; i < size; i++)
		entries[i].hash &= (uint32_t)(MAX(bucket_count, 1) - 1);
	qsort(entries, size, sizeof(*entries), entry_order_by_hash);
	for (size_t i = 0; i < size; i++) {
		items[2 * i] = entries[i].key;
		items[2 * i + 1] = entries[i].value;
	}
	free(entries);
	return (struct data_value){schema, DATA_MAP, .items = items, .count = 2 * size};
}

void data_format_integer(int64_t n, struct out *out)
{
	char text[sizeof("-9223372036854775808")], *end = text + sizeof(text), *p = end;
	uint64_t rest = n < 0 ? -(uint64_t)n : (uint64_t)n;

	do {
		*--p = (char)('0' + rest % 10);
		rest /= 10;
	} while (rest > 0);
	if (n < 0)
		*--p = '-';
	out_bytes(out, p, (size_t)(end - p));
}

void data_format_real(enum data_type type, double real, struct out *out)
{
	char text[NUMBER_TEXT_MAX];
	uint64_t bits;

	memcpy(&bits, &real, sizeof(bits));
	out_text(out, type == DATA_FLOAT32 ? number_text_float(float_bits(real), text)
					   : number_text_double(bits, text));
}

void data_format_base64(struct str bytes, struct out *out)
{
	plain_base64(out, (struct slice){.data = (const uint8_t *)bytes.data, .len = bytes.len});
}

/* java.util.Date.toString() in a JVM whose time zone is UTC. */
static void format_java_date(int64_t ms, struct out *out)
{
	static const char weekdays[] = "SunMonTueWedThuFriSat";
	static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
	struct calendar_time t = calendar_from_ms(ms);

	out_printf(out, "%.3s %.3s %02d %02d:%02d:%02d UTC %" PRId64,
		   weekdays + 3 * (size_t)t.weekday, months + 3 * (size_t)(t.month - 1), t.day,
		   t.hour, t.minute, t.second, t.year);
}

static void format_struct(const struct data_value *value, struct out *out)
{
	const char *separator = "";

	out_text(out, "Struct{");
	for (size_t i = 0; i < value->count; i++) {
		struct str name = value->schema->fields[i].name;

		if (value->items[i].type == DATA_NULL)
			continue;
		out_text(out, separator);
		out_bytes(out, name.data, name.len);
		out_byte(out, '=');
		data_value_format(&value->items[i], out);
		separator = ",";
	}
	out_byte(out, '}');
}

static void format_collection(const struct data_value *value, struct out *out)
{
	bool is_map = value->type == DATA_MAP;

	out_byte(out, is_map ? '{' : '[');
	for (size_t i = 0; i < value->count; i++) {
		if (i > 0)
			out_text(out, is_map && i % 2 == 1 ? "=" : ", ");
		data_value_format(&value->items[i], out);
	}
	out_byte(out, is_map ? '}' : ']');
}

void data_value_format(const struct data_value *value, struct out *out)
{
	enum data_logical logical = data_value_logical(value);

	if (out->failed)
		return;
	switch (value->type) {
	case DATA_NULL: out_text(out, "null"); break;
	case DATA_INT8:
	case DATA_INT16:
	case DATA_INT32:
	case DATA_INT64:
		if (logical == DATA_LOGICAL_NONE)
			data_format_integer(value->integer, out);
		else
			format_java_date(
				value->integer * (logical == DATA_DATE ? CALENDAR_DAY_MS : 1), out);
		break;
	case DATA_FLOAT32:
	case DATA_FLOAT64: data_format_real(value->type, value->real, out); break;
	case DATA_BOOLEAN: out_text(out, value->boolean ? "true" : "false"); break;
	case DATA_STRING: out_bytes(out, value->bytes.data, value->bytes.len); break;
	case DATA_BYTES:
		if (logical != DATA_DECIMAL)
			data_format_base64(value->bytes, out);
		else if (decimal_format(data_decimal_of(value), DECIMAL_JAVA, out, NULL) < 0)
			out->failed = true;
		break;
	case DATA_ARRAY:
	case DATA_MAP: format_collection(value, out); break;
	case DATA_STRUCT: format_struct(value, out); break;
	}
}
