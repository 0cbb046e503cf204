/* What Apache's console tools say beside their data about options under old names. */
#ifndef KAVKA_CMD_CLI_RECORDS_NOTICE_H
#define KAVKA_CMD_CLI_RECORDS_NOTICE_H

#include "cmd/cli/command.h"

/* A line about an old spelling. Apache's tools print it to stdout, into the data; under kavka's own
 * names it goes to stderr. */
void notice_old(const struct run *run, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* E_USAGE with Apache's words when both were given. */
MUST_USE int notice_both(const struct run *run, const char *first, const char *second,
			 struct err *err);

#endif
