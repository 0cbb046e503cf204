/* The refresh interval of a live view. */
#ifndef KAVKA_CMD_CLI_INTERVAL_H
#define KAVKA_CMD_CLI_INTERVAL_H

#include "base/err.h"

#include <stdint.h>

/* Parses the value of --`option`: seconds, or a duration with a unit. NULL and "" are the default.
 * 0 or E_USAGE. */
MUST_USE int interval_parse(const char *option, const char *text, int64_t *ms, struct err *err);

#endif
