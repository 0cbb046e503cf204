/* The readable form of Avro's logical types: dates, times and timestamps as ISO 8601 text, and a
 * big-decimal as a number. avro_number.h has the decimals whose scale is in the schema.
 *
 * Debezium marks its temporal types with "connect.name" instead of "logicalType"; they count too.
 * Source: Apache Avro 1.12 specification, "Logical Types"; Debezium's io.debezium.time. */
#ifndef KAVKA_SCHEMA_AVRO_LOGICAL_H
#define KAVKA_SCHEMA_AVRO_LOGICAL_H

#include "schema/avro.h"

/* An int or long that counts days, or fractions of a second. */
struct avro_temporal;

/* NULL for any other type. */
const struct avro_temporal *avro_temporal_of(const struct avro_type *t);
/* Appends a JSON string. False, with nothing appended, for a time outside the day or a year outside
 * 0 to 9999. */
bool avro_temporal_format(const struct avro_temporal *type, int64_t value, struct out *json);
/* A timestamp without a zone is in UTC; a local one cannot have a zone. E_MALFORMED, also if the
 * type would round the value or cannot hold it. */
MUST_USE int avro_temporal_parse(const struct avro_temporal *type, struct str text, int64_t *out,
				 struct err *err);
/* The value for a point in time, in seconds since the epoch. */
int64_t avro_temporal_at(const struct avro_temporal *type, int64_t seconds);

bool avro_is_big_decimal(const struct avro_type *t);
/* Appends a JSON number. False, with nothing appended, if the bytes are not a big-decimal. */
bool avro_big_decimal_format(struct str bytes, struct out *json);
/* Gives the bytes of a number, in `arena`. E_MALFORMED. */
MUST_USE int avro_big_decimal_parse(struct str literal, struct arena *arena, struct str *out,
				    struct err *err);

#endif
