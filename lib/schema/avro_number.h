/* Exact conversion of JSON number literals to Avro's numeric types.
 *
 * A literal is the `text` of a struct json_node: valid and terminated. It is converted from its
 * digits, never by way of a double. */
#ifndef KAVKA_SCHEMA_AVRO_NUMBER_H
#define KAVKA_SCHEMA_AVRO_NUMBER_H

#include "schema/avro.h"

/* Conversion to binary is quadratic in the digits. Jackson has the same limit for numbers. */
#define AVRO_DECIMAL_DIGITS_MAX 1000

/* An integer in any notation: 1000, 1000.0, 1e3. E_INVALID: it has a fraction; E_TOO_LARGE. */
MUST_USE int avro_number_long(struct str literal, int64_t *out);

/* The nearest value of `kind`, AVRO_FLOAT or AVRO_DOUBLE; infinite on overflow. */
double avro_number_real(struct str literal, enum avro_kind kind);

/* Does `kind`, AVRO_FLOAT or AVRO_DOUBLE, hold the number without loss? It must be correct to all
 * digits given, also when read as a double: 0.1 fits a double but not a float. */
bool avro_number_is_exact(const struct json_node *number, enum avro_kind kind);

/* Checks that a reader shows this number again once it is stored as `kind`, AVRO_FLOAT or
 * AVRO_DOUBLE: 0.1 passes as either. Digits that only spell the same double more precisely, as in
 * 0.10000000000000001, make no difference. E_MALFORMED with the number that a reader shows. */
MUST_USE int avro_number_check_round_trip(const struct json_node *number, enum avro_kind kind,
					  struct err *err);

/* Gives the unscaled value of a decimal as big-endian two's complement, in as few bytes as
 * possible, allocated in `arena`. `t` has a precision. E_MALFORMED: the number exceeds the scale,
 * the precision or the size of a fixed. */
MUST_USE int avro_decimal_encode(const struct avro_type *t, struct str literal, struct arena *arena,
				 struct str *out, struct err *err);

/* Removes the error of binary arithmetic from a computed number that exceeds a decimal's scale:
 * with scale 2, 468.28999999999996 becomes 468.29. That needs the text of a double, and 15 digits
 * that reach the last place of the scale and fit it. Otherwise *literal stays. May allocate in
 * `arena`. E_MALFORMED: the scale is finer than a double, and so would keep that error. */
MUST_USE int avro_decimal_round(const struct avro_type *t, struct str *literal, struct arena *arena,
				struct err *err);

/* Appends the number that a decimal's bytes stand for, with all digits of its scale. E_MALFORMED:
 * there are no bytes, or more than AVRO_DECIMAL_DIGITS_MAX digits need. */
MUST_USE int avro_decimal_decode(const struct avro_type *t, struct str bytes, struct out *json,
				 struct err *err);

/* In Avro's JSON encoding the string "12.34" is five bytes, which is hardly what its author meant.
 * True if `t` is a decimal and `bytes` (ISO 8859-1) spell a number or an amount, or are other text
 * that exceeds the precision; they then include an ASCII letter or digit. One or two bytes within
 * the precision are excepted, because real values often look like that: 0.53 at scale 2 is "5". */
bool avro_decimal_is_text(const struct avro_type *t, struct str bytes);

/* The same, with one or two digits included. */
bool avro_decimal_may_be_text(const struct avro_type *t, struct str bytes);

/* Whether a decimal's string probably stands for a missing number, like "N/A". Printable bytes are
 * common, so other text counts only with `is_unwrapped`: in a union, without its branch's name. */
bool avro_decimal_is_placeholder(const struct avro_type *t, struct str bytes, bool is_unwrapped);

#endif
