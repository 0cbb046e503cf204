/* Java's rules for trimming, splitting and parsing, which Kafka's configs and tools follow. */
#ifndef KAVKA_BASE_JAVA_STRING_H
#define KAVKA_BASE_JAVA_STRING_H

#include "base/buf.h"

/* String.trim(): removes spaces and control characters from both ends. Borrows `text`. */
struct str java_trim(struct str text);
/* A step of String.split(), which drops empty items at the end: terminates the first item of
 * `list`, and returns the rest, or NULL. */
char *java_split(char *list, char separator);
/* Long.parseLong(): an optional sign and decimal digits, without blanks. */
MUST_USE bool java_parse_long(struct str text, int64_t *out);

#endif
