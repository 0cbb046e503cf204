/* Detects that libjq may misjudge a record, because it rounds integers beyond 2^53 to doubles.
 * Every version does that in arithmetic, which includes the sign of a constant; jq 1.6 also in
 * comparisons and in conversions to text.
 *
 * Many records hold such an integer that the program does not use, so it counts only if
 *  - a different integer of the record or the program rounds to the same double,
 *  - its member has the name of an operand whose last digits matter, as in `.id % 2`, or
 *  - the program takes the remainder, or on jq 1.6 the text, of a value whose origin is unknown. */
#ifndef KAVKA_JQ_JQ_ROUNDING_H
#define KAVKA_JQ_JQ_ROUNDING_H

#include "base/buf.h"

struct jq_rounding;

/* After jq_library_load(). `program` must have been accepted by libjq. */
struct jq_rounding *jq_rounding_new(const char *program);
void jq_rounding_free(struct jq_rounding *r); /* NULL is fine */

/* The digits of such an integer, borrowed from `json` or `r`; null if there is none. */
struct str jq_rounding_find(struct jq_rounding *r, struct str json);

#endif
