/* Integers of any size, between decimal digits and big-endian two's complement, which is how Java
 * and Avro store a decimal's unscaled value. Conversion is quadratic: callers limit the size. */
#ifndef KAVKA_BASE_BIG_INTEGER_H
#define KAVKA_BASE_BIG_INTEGER_H

#include "base/buf.h"

/* Upper bounds: a byte holds 2.41 digits. */
#define BIG_INTEGER_BYTES(digit_count) ((size_t)(digit_count) * 5 / 12 + 2)
#define BIG_INTEGER_DIGITS(len) ((size_t)(len) * 5 / 2 + 10)

/* In `arena`, in as few bytes as possible. No digits are 0. */
struct str big_integer_from_digits(struct arena *arena, struct str digits, bool is_negative);
/* Writes the absolute value without leading zeros, so nothing for 0, and returns the count.
 * `digits` has room for BIG_INTEGER_DIGITS(bytes.len). */
size_t big_integer_to_digits(struct str bytes, char *digits);
/* Without leading bytes that only repeat the sign. */
struct str big_integer_trim(struct str bytes);

#endif
