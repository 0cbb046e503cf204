/* Arbitrary-precision decimals, as java.math.BigDecimal: `unscaled` times 10^-scale.
 *
 * All errors are E_MALFORMED. Results are in `arena` or borrow from the input, and their unscaled
 * value has as few bytes as possible, like BigInteger.toByteArray(). */
#ifndef KAVKA_CONNECT_DATA_DECIMAL_H
#define KAVKA_CONNECT_DATA_DECIMAL_H

#include "connect/data/value.h"

/* Of the unscaled value, because conversion is quadratic. PostgreSQL's largest scale is 16,383. */
#define DATA_DECIMAL_DIGITS_MAX 20000

struct data_decimal {
	struct str unscaled; /* big-endian two's complement */
	int32_t scale;
};

enum data_decimal_style {
	DATA_DECIMAL_PLAIN, /* toPlainString(): no exponent; the limit applies to the scale too */
	DATA_DECIMAL_JAVA,  /* toString(): 1E+3, 0.001, 1E-7 */
};

enum data_rounding {
	DATA_ROUND_UNNECESSARY, /* to lose a digit other than 0 is an error */
	DATA_ROUND_DOWN,
	DATA_ROUND_HALF_UP,
};

/* Of a DATA_DECIMAL value that is not null. */
static inline struct data_decimal data_decimal_of(const struct data_value *value)
{
	return (struct data_decimal){value->bytes, value->schema->scale};
}
struct data_decimal data_decimal_from_int(struct arena *arena, int64_t unscaled, int32_t scale);

/* "-12.50", ".5", "+1e3". The text decides the scale: here 2, 1 and -3. */
MUST_USE int data_decimal_parse(struct arena *arena, struct str text, struct data_decimal *out,
				struct err *err);
MUST_USE int data_decimal_format(struct data_decimal decimal, enum data_decimal_style style,
				 struct out *out, struct err *err);
MUST_USE int data_decimal_rescale(struct arena *arena, struct data_decimal *decimal, int32_t scale,
				  enum data_rounding rounding, struct err *err);

/* The number of digits of the unscaled value, or an error. */
int data_decimal_precision(struct data_decimal decimal, struct err *err);
/* longValue(): the low 64 bits of the integer part. `is_exact`, if not NULL: nothing was lost. */
MUST_USE int data_decimal_to_int(struct data_decimal decimal, int64_t *out, bool *is_exact,
				 struct err *err);
/* floatValue() or doubleValue(), by `type`. */
MUST_USE int data_decimal_to_real(struct data_decimal decimal, enum data_type type, double *out,
				  struct err *err);

#endif
