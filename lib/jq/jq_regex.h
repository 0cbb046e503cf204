/* The regular expressions of jq's test(), compiled once instead of for each call.
 *
 * They run in the Oniguruma that libjq is linked with, because PCRE2 differs in syntax, character
 * classes and case folding. Source: f_match() in jq's src/builtin.c. */
#ifndef KAVKA_JQ_JQ_REGEX_H
#define KAVKA_JQ_JQ_REGEX_H

#include "base/buf.h"

struct jq_regex;

/* NULL if the pattern is invalid, a flag is neither i nor x, or libjq has no Oniguruma. */
struct jq_regex *jq_regex_new(struct str pattern, struct str flags);
void jq_regex_free(struct jq_regex *regex); /* NULL is fine */

/* `text` must be UTF-8. False if the search failed. */
bool jq_regex_test(struct jq_regex *regex, struct str text, bool *matches);

#endif
