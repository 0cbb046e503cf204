/* Encodes a message from its JSON mapping, with the fields in the order of their numbers, as
 * Protobuf's own writers do. Functions return 0 or E_MALFORMED; the caller checks out->failed. */
#ifndef KAVKA_SCHEMA_PROTOBUF_WRITE_H
#define KAVKA_SCHEMA_PROTOBUF_WRITE_H

#include "base/buf.h"
#include "json/tree.h"
#include "schema/protobuf_schema.h"

#define PROTOBUF_TYPE_KEY "@type"

struct protobuf_write_options {
	bool is_typed;    /* the JSON has the form of an Any, with "@type" */
	bool is_lossless; /* a float or double must not be rounded */
};

/* `arena` is for temporary data. */
MUST_USE int protobuf_write_message(const struct protobuf_schema *schema,
				    const struct protobuf_named *type, const struct json_node *json,
				    struct protobuf_write_options options, struct arena *arena,
				    struct out *out, struct err *err);

/* Decodes a string in either Base64 alphabet. */
MUST_USE int protobuf_write_base64(const struct json_node *json, struct out *out, struct err *err);

#endif
