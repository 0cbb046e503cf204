/* The readable form of the messages that stand for a number or a date, which Protobuf's JSON
 * mapping shows by their fields:
 *
 *	confluent.type.Decimal	12.50
 *	google.type.Date	"2026-08-01"
 *	google.type.TimeOfDay	"17:30:00.5"
 *
 * Source: confluent/type/decimal.proto, google/type/date.proto and timeofday.proto. */
#ifndef KAVKA_SCHEMA_PROTOBUF_LOGICAL_H
#define KAVKA_SCHEMA_PROTOBUF_LOGICAL_H

#include "schema/protobuf_decode.h"

enum protobuf_logical {
	PROTOBUF_NOT_LOGICAL,
	PROTOBUF_DECIMAL,
	PROTOBUF_DATE,
	PROTOBUF_TIME_OF_DAY,
};

enum protobuf_logical protobuf_logical_of(const struct protobuf_named *type);

/* Appends the JSON. False, with nothing appended, if the message has no such form: a date without a
 * year, for example. */
bool protobuf_logical_format(const struct protobuf_content *c, struct out *json);
/* Appends the fields for the text of a JSON number or string. A decimal's precision is the number
 * of its digits. `arena` is for temporary data. E_MALFORMED. */
MUST_USE int protobuf_logical_parse(const struct protobuf_named *type, struct str text,
				    struct arena *arena, struct out *bytes, struct err *err);

#endif
