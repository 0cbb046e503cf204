/* Finds secrets in command lines, for suggestions and histories. What counts as one in a setting is
 * defined by connection/setting_keys.h, as for `profile show`. */
#ifndef KAVKA_CMD_CLI_SECRET_H
#define KAVKA_CMD_CLI_SECRET_H

#include "base/arena.h"

#include <stdbool.h>

/* The end of `word` that must be hidden, or NULL. `option` is the one whose value it is, or "". */
const char *secret_in_word(struct arena *a, const char *option, const char *word);

/* Whether a typed command or record has such a word, or names a secret. It need not parse. */
bool secret_in_line(const char *line);

#endif
