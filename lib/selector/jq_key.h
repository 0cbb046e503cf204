/* Recognizes a jq expression that decides alike for all records of a key. */
#ifndef KAVKA_SELECTOR_JQ_KEY_H
#define KAVKA_SELECTOR_JQ_KEY_H

#include <stdbool.h>

/* Whether a valid expression is a condition, bare or in select(), on nothing but $key, $topic and
 * $partition. False where that is not evident from its tokens. */
bool jq_tests_only_key(const char *expression);
/* Whether it seems to read a member of the value, as .id does and $headers.id does not. */
bool jq_reads_value_member(const char *expression);

#endif
