/* Values and records of Connect's data model.
 *
 * A value is a small struct that is copied freely. What it points to is immutable and borrowed,
 * usually from the arena of the record: a transform builds a new value that shares the unchanged
 * parts of the old one. A zeroed value is null and has no schema. */
#ifndef KAVKA_CMD_CONNECT_DATA_VALUE_H
#define KAVKA_CMD_CONNECT_DATA_VALUE_H

#include "base/decimal.h"
#include "base/err.h"
#include "cmd/extras/connect/data/schema.h"

struct data_value {
	const struct data_schema *schema; /* NULL: schemaless. A struct always has one. */
	enum data_type type;              /* DATA_NULL, or that of the schema */
	union {
		bool boolean;
		int64_t integer;
		double real;
		struct str bytes; /* also of a string, in UTF-8; never null */
		/* An array's elements; a struct's fields in the order of its schema; a map's keys
		 * and values alternating, `count` of them in all. */
		struct {
			const struct data_value *items;
			size_t count;
		};
	};
};

struct data_header {
	struct str key;
	struct data_value value;
};

struct data_record {
	struct str topic;
	int32_t partition; /* < 0: not set */
	int64_t timestamp; /* < 0: not set */
	struct data_value key, value;
	const struct data_header *headers;
	size_t header_count;

	/* Where a sink's record was read, whatever transforms do to the fields above. `topic` is
	 * null in a source's record. */
	struct {
		struct str topic;
		int32_t partition;
		int64_t offset;
	} origin;
};

/* Constructors. `schema` may be NULL: numbers are then DATA_INT64 and DATA_FLOAT64. */
static inline struct data_value data_value_null(const struct data_schema *schema)
{
	return (struct data_value){.schema = schema};
}
static inline struct data_value data_value_boolean(const struct data_schema *schema, bool boolean)
{
	return (struct data_value){schema, DATA_BOOLEAN, .boolean = boolean};
}
static inline struct data_value data_value_integer(const struct data_schema *schema, int64_t n)
{
	return (struct data_value){schema, schema ? schema->type : DATA_INT64, .integer = n};
}
static inline struct data_value data_value_real(const struct data_schema *schema, double real)
{
	return (struct data_value){schema, schema ? schema->type : DATA_FLOAT64, .real = real};
}
/* A null `text` or `bytes` gives a null value. */
static inline struct data_value data_value_string(const struct data_schema *schema, struct str text)
{
	return (struct data_value){schema, text.data ? DATA_STRING : DATA_NULL, .bytes = text};
}
static inline struct data_value data_value_bytes(const struct data_schema *schema, struct str bytes)
{
	return (struct data_value){schema, bytes.data ? DATA_BYTES : DATA_NULL, .bytes = bytes};
}
static inline struct data_value data_value_array(const struct data_schema *schema,
						 const struct data_value *items, size_t count)
{
	return (struct data_value){schema, DATA_ARRAY, .items = items, .count = count};
}
static inline struct data_value data_value_struct(const struct data_schema *schema,
						  const struct data_value *fields)
{
	return (struct data_value){schema, DATA_STRUCT, .items = fields,
				   .count = schema->field_count};
}
/* The entries of a java.util.HashMap after these keys and values are put, in its iteration order,
 * which converters make visible. Rearranges `items`, `count` in all, and borrows them. */
struct data_value data_value_hash_map(const struct data_schema *schema, struct data_value *items,
				      size_t count);
/* The same for a HashMap that starts with `bucket_count` buckets, a power of two, or with
 * DATA_INSERTION_ORDER for a LinkedHashMap. */
#define DATA_INSERTION_ORDER 0
struct data_value data_value_sized_map(const struct data_schema *schema, struct data_value *items,
				       size_t count, size_t bucket_count);

static inline bool data_type_is_integer(enum data_type type)
{
	return type >= DATA_INT8 && type <= DATA_INT64;
}
static inline bool data_type_is_container(enum data_type type)
{
	return type >= DATA_ARRAY;
}
/* Whether `n` is in the range of an integer type. */
bool data_type_holds(enum data_type type, int64_t n);
static inline enum data_logical data_value_logical(const struct data_value *value)
{
	return value->schema ? value->schema->logical : DATA_LOGICAL_NONE;
}

/* The member of a struct, or of a map with string keys; NULL: there is none. */
const struct data_value *data_value_member(const struct data_value *container, struct str name);
/* The default of its schema if the value is null and there is one, else the value. */
struct data_value data_value_or_default(const struct data_value *value);
/* The same, unless the policy keeps the null. For plugins that have no option for that. */
struct data_value data_value_as_field(const struct data_value *value);
/* Compares the entries of maps in their order. */
bool data_value_equal(const struct data_value *a, const struct data_value *b);
/* A deep copy in `arena`, with the same schemas. */
struct data_value data_value_copy(struct arena *arena, const struct data_value *value);
/* Appends the text of Java's toString(): `Struct{id=1}`, `{a=1}`, `null`. Bytes, of which Java
 * prints the address, are in base64. Sets out->failed for a decimal beyond decimal.h's limit. */
void data_value_format(const struct data_value *value, struct out *out);
/* Its building blocks: Long.toString(), Float.toString() or Double.toString() by `type`, base64. */
void data_format_integer(int64_t n, struct out *out);
void data_format_real(enum data_type type, double real, struct out *out);
void data_format_base64(struct str bytes, struct out *out);

/* Of a DATA_DECIMAL value that is not null. */
static inline struct decimal data_decimal_of(const struct data_value *value)
{
	return (struct decimal){value->bytes, value->schema->scale};
}

#endif
