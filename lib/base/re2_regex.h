/* Regular expressions in RE2's syntax, matched against UTF-8 text.
 *
 * Matching never backtracks: it takes at most one step for each instruction of the pattern and
 * each character of the text, and cannot fail. One thread at a time for each compiled pattern.
 *
 * The syntax and the error messages are those of RE2/J, which Apache Kafka uses. Released versions
 * of kavka also accept a few extensions, which re2_regex_new() therefore keeps: all of PCRE2's
 * Unicode properties (\p{Alpha}), a repeated literal brace ({+), and [:] inside a class.
 * Source: https://github.com/google/re2/wiki/Syntax, as RE2/J implements it */
#ifndef KAVKA_BASE_RE2_REGEX_H
#define KAVKA_BASE_RE2_REGEX_H

#include "base/buf.h"

struct re2_regex;

/* Why RE2/J rejects the pattern, as a static text; NULL: it accepts it. */
const char *re2_regex_check(struct str pattern);

/* Gives the compiled pattern. NULL with `why` (static, in RE2's words) if it is invalid, nested
 * too deeply, or too large once its counted repetitions are expanded. */
struct re2_regex *re2_regex_new(struct str pattern, const char **why);
void re2_regex_free(struct re2_regex *re); /* NULL is fine */
/* Does it match the whole text? */
bool re2_regex_matches(struct re2_regex *re, struct str text);
/* The same, but false as soon as re2_regex_work() exceeds `work_max`. */
bool re2_regex_matches_within(struct re2_regex *re, struct str text, uint64_t work_max);
/* The cost of compiling it and of all its matches so far, in steps of a few nanoseconds. */
uint64_t re2_regex_work(const struct re2_regex *re);

#endif
