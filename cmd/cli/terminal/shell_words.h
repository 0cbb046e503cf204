/* Splits a command line into words by the quoting rules of a POSIX shell: single quotes, double
 * quotes, backslashes, continuation lines and comments. Nothing is expanded. */
#ifndef KAVKA_CMD_CLI_TERMINAL_SHELL_WORDS_H
#define KAVKA_CMD_CLI_TERMINAL_SHELL_WORDS_H

#include "base/arena.h"

#include <stdbool.h>

struct shell_words {
	const char **items; /* ends with NULL */
	struct str *typed;  /* for each item: its part of the text, with quotes */
	bool *is_json;      /* for each item: shell_words_split_json() took it verbatim */
	unsigned count;
	const char *end;     /* in the text: an unquoted '|' or '&', or the terminator */
	const char *current; /* in the text: the start of the word that touches `end`, else `end` */
	char special;        /* the start of the first substitution or other operator; 0: none */
	char open_quote;     /* the quote or backslash that the text ends in; 0: none */
	bool has_comment;
};

/* Gives the words of the first command of `text`, in `arena`. */
struct shell_words shell_words_split(struct arena *arena, const char *text);
/* The same, but a JSON object, an array or a "name":value fragment is one word, with its quotes. */
struct shell_words shell_words_split_json(struct arena *arena, const char *text);
/* Unquotes a word of `typed` as a regular expression: unquoted backslashes remain. */
const char *shell_words_pattern(struct arena *arena, struct str typed);

/* Whether a shell would read another line: after an open quote, a backslash or a '|'. */
bool shell_words_is_incomplete(const char *text);

#endif
