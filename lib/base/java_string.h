/* Java's rules for trimming strings and parsing integers, which Kafka's configs follow. */
#ifndef KAVKA_BASE_JAVA_STRING_H
#define KAVKA_BASE_JAVA_STRING_H

#include "base/buf.h"

/* String.trim(): removes spaces and control characters from both ends. Borrows `text`. */
struct str java_trim(struct str text);
/* Long.parseLong(): an optional sign and decimal digits, without blanks. */
MUST_USE bool java_parse_long(struct str text, int64_t *out);

#endif
