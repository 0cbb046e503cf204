/* The value of -K. */
#ifndef KAVKA_CMD_CLI_RECORDS_KEY_DELIMITER_H
#define KAVKA_CMD_CLI_RECORDS_KEY_DELIMITER_H

#include "base/arena.h"

/* Gives `text` with a tab for \t and one backslash for two; NULL for NULL. */
const char *key_delimiter_unescape(struct arena *a, const char *text);

#endif
