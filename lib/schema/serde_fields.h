/* The fields that the values of a topic can have, by the latest version of its subject. */
#ifndef KAVKA_SCHEMA_SERDE_FIELDS_H
#define KAVKA_SCHEMA_SERDE_FIELDS_H

#include "schema/serde.h"

/* Call it after serde_decode() has decoded a value of `topic`. `add` gets the name of each
 * top-level field in the schema's order, as that value's format prints it. Of a Protobuf schema,
 * they are the fields of that value's message. A JSON Schema may give a name twice.
 *
 * There are none if the value had no schema id, or if the subject does not exist or may not be
 * read. Returns 0, E_INTERRUPTED, or the error of a registry that fails. */
MUST_USE int serde_latest_fields(struct serde *s, struct str topic,
				 void (*add)(void *ctx, struct str name), void *ctx,
				 struct err *err);

#endif
