/* Values and records of Connect's data model.
 *
 * A value is a small struct that is copied freely. What it points to is immutable and borrowed,
 * usually from the arena of the record: a transform builds a new value that shares the unchanged
 * parts of the old one. A zeroed value is null and has no schema. */
#ifndef KAVKA_CONNECT_DATA_VALUE_H
#define KAVKA_CONNECT_DATA_VALUE_H

#include "base/err.h"
#include "connect/data/schema.h"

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

/* The member of a struct, or of a map with string keys; NULL: there is none. */
const struct data_value *data_value_member(const struct data_value *container, struct str name);
/* The default of its schema if the value is null and there is one, else the value. */
struct data_value data_value_or_default(const struct data_value *value);
bool data_value_equal(const struct data_value *a, const struct data_value *b);
/* A deep copy in `arena`, with the same schemas. */
struct data_value data_value_copy(struct arena *arena, const struct data_value *value);
/* Appends what Java's toString() gives: `Struct{id=1}`, `{a=1}`, `null`. */
void data_value_format(const struct data_value *value, struct out *out);

#endif
