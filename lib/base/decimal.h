/* Arbitrary-precision decimals, as java.math.BigDecimal: `unscaled` times 10^-scale.
 *
 * All errors are E_MALFORMED. Results are in `arena` or borrow from the input, and their unscaled
 * value has as few bytes as possible, like BigInteger.toByteArray(). */
#ifndef KAVKA_BASE_DECIMAL_H
#define KAVKA_BASE_DECIMAL_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* Of the unscaled value, because conversion is quadratic. PostgreSQL's largest scale is 16,383. */
#define DECIMAL_DIGITS_MAX 20000

struct decimal {
	struct str unscaled; /* big-endian two's complement */
	int32_t scale;
};

enum decimal_style {
	DECIMAL_PLAIN, /* toPlainString(): no exponent; the limit applies to the scale too */
	DECIMAL_JAVA,  /* toString(): 1E+3, 0.001, 1E-7 */
};

enum decimal_rounding {
	DECIMAL_ROUND_UNNECESSARY, /* to lose a digit other than 0 is an error */
	DECIMAL_ROUND_DOWN,
	DECIMAL_ROUND_HALF_UP,
};

struct decimal decimal_from_int(struct arena *arena, int64_t unscaled, int32_t scale);

/* "-12.50", ".5", "+1e3". The text decides the scale: here 2, 1 and -3. */
MUST_USE int decimal_parse(struct arena *arena, struct str text, struct decimal *out,
			   struct err *err);
MUST_USE int decimal_format(struct decimal decimal, enum decimal_style style, struct out *out,
			    struct err *err);
MUST_USE int decimal_rescale(struct arena *arena, struct decimal *decimal, int32_t scale,
			     enum decimal_rounding rounding, struct err *err);

/* The number of digits of the unscaled value, or an error. */
int decimal_precision(struct decimal decimal, struct err *err);
/* longValue(): the low 64 bits of the integer part. `is_exact`, if not NULL: nothing was lost. */
MUST_USE int decimal_to_int(struct decimal decimal, int64_t *out, bool *is_exact, struct err *err);
/* floatValue() or doubleValue(). */
MUST_USE int decimal_to_real(struct decimal decimal, bool is_float, double *out, struct err *err);

#endif
