/* A sample value of a schema, as JSON that the producer accepts: a starting point for a person who
 * writes a record. Every field is present, with one element in each collection and the first choice
 * that is not null, except where the type is recursive or the sample would grow too large.
 *
 * The sample of a JSON Schema follows its types, examples, defaults and local references. It may
 * violate other keywords, such as "pattern". */
#ifndef KAVKA_SCHEMA_SAMPLE_H
#define KAVKA_SCHEMA_SAMPLE_H

#include "schema/avro.h"
#include "schema/protobuf_schema.h"

/* Each appends compact JSON, with dates and times at `now_ms`. E_INVALID if the schema has no value
 * of a reasonable size, as when a required field has the type of its own record. */

MUST_USE int sample_avro(const struct avro_schema *schema, int64_t now_ms, struct out *json,
			 struct err *err);
/* `message` is a full name; NULL: the first message. E_NOT_FOUND if there is none. */
MUST_USE int sample_protobuf(const struct protobuf_schema *schema, const char *message,
			     int64_t now_ms, struct out *json, struct err *err);
MUST_USE int sample_json_schema(const char *text, int64_t now_ms, struct out *json,
				struct err *err);

#endif
