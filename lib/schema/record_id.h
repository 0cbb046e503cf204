/* Finds the schema id of a key or value without a format or a registry. */
#ifndef KAVKA_SCHEMA_RECORD_ID_H
#define KAVKA_SCHEMA_RECORD_ID_H

#include "schema/serde.h"

const char *record_id_header_key(enum serde_part part);
/* The value of the last such header; null: none. The payload then has no frame. */
struct slice record_id_header(const struct record *record, enum serde_part part);
/* Whether there is a header or a frame. Other binary data can resemble a frame. */
bool record_id_is_present(const struct record *record, enum serde_part part);

#endif
