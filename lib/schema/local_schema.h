/* A schema that is used without a registry.
 *
 * Data is written unframed, as the Avro and Protobuf libraries write it. The reader also accepts
 * the output of a registry's serializer, and skips its frame. A frame is never valid Protobuf or
 * JSON, but may be the start of an Avro datum, so Avro is tried unframed first. */
#ifndef KAVKA_SCHEMA_LOCAL_SCHEMA_H
#define KAVKA_SCHEMA_LOCAL_SCHEMA_H

#include "schema/given_numbers.h"
#include "schema/protobuf.h"
#include "schema/schemas.h"
#include "schema/serde.h"

/* Strings are borrowed while the schema lives. */
struct local_schema_options {
	enum schema_kind kind;
	const char *text; /* NULL: Protobuf, read by field numbers */
	const char *path; /* the file that `text` was read from; NULL: none */
	const char *part; /* "key" or "value", for messages */
	/* Protobuf */
	const char *message; /* with or without its package; NULL: the first */
	struct proto_paths proto_paths;
	enum protobuf_style protobuf_style; /* not PROTOBUF_DETAILS, which describes a frame */
	/* Avro */
	enum avro_style avro_style;
	enum avro_decimals decimals;
	/* JSON Schema */
	bool validates;
};

struct local_schema;

/* E_INVALID: the schema or an import is invalid or incomplete, or lacks the message. */
MUST_USE int local_schema_new(struct local_schema **out, const struct local_schema_options *options,
			      struct err *err);
void local_schema_free(struct local_schema *s); /* NULL is fine */

/* Borrowed while the schema lives. */
struct serde_root local_schema_root(const struct local_schema *s);

/* Appends the encoding of a JSON text. `given` is as for avro_write_edited().
 * E_MALFORMED, E_TOO_LARGE. */
MUST_USE int local_schema_encode(const struct local_schema *s, const struct given_numbers *given,
				 struct str json, struct out *bytes, struct err *err);

/* Writes JSON to the empty `json`. `header` is the record's header with a frame, or null.
 * `fields` is as for avro_read_fields(). *schema_id is that of the frame, else -1.
 * E_MALFORMED, E_TOO_LARGE; E_CLOSED if nothing selects one of several Protobuf messages. */
MUST_USE int local_schema_decode(struct local_schema *s, struct slice header, struct slice bytes,
				 const struct str *fields, struct out *json, int32_t *schema_id,
				 struct err *err);
/* Of the text that was decoded last, borrowed; NULL for a JSON Schema. */
const struct decoded_shape *local_schema_shape(const struct local_schema *s);

#endif
