/* The keys and values of the coordinators' internal topics as JSON, in the form of Apache's
 * formatters. They begin with a zero byte, as data with a schema id does, but have none.
 * Source: tools/.../consumer/CoordinatorRecordMessageFormatter.java */
#ifndef KAVKA_SCHEMA_INTERNAL_RECORD_H
#define KAVKA_SCHEMA_INTERNAL_RECORD_H

#include "schema/serde.h"
#include "wire/record_frame.h"

#include <jansson.h>

/* Whether coordinators write this topic. Then sets `family`, which may be NULL. */
bool internal_record_family(struct str topic, enum record_family *family);

/* The type that the record's key names; NULL if it names none of the family. */
const struct record_type *internal_record_type(enum record_family family, const struct record *r);

/* Replaces the number of the state in a TransactionLogValue's JSON by its name. */
void internal_record_name_state(json_t *data);

/* Gives {"type":1,"data":{...}} for a key, and {"version":4,"data":{...}} or JSON's null for a
 * value. With `names_state`, a transaction's state is a name instead of a number. NULL with `err`
 * set if the bytes do not fit the type. */
json_t *internal_record_json(const struct record_type *type, const struct record *r,
			     enum serde_part part, bool names_state, struct err *err);

#endif
