/* Reduces English text and identifiers to the terms that the help's search compares. */
#ifndef KAVKA_CMD_CLI_HELP_TERMS_H
#define KAVKA_CMD_CLI_HELP_TERMS_H

#include "base/arena.h"

#include <stdbool.h>

struct terms {
	const char **items;
	unsigned count;
};

/* Splits at punctuation and in CamelCase, drops numbers and stop words, and stems the rest. */
struct terms terms_of(struct arena *a, const char *text);
bool terms_have(struct terms terms, const char *term);
/* Whether they report that something is wrong, rather than ask how to do something. */
bool terms_describe_problem(struct arena *a, struct terms terms);
/* What else a user may mean by `term`. */
struct terms terms_synonyms(struct arena *a, const char *term);

#endif
