/* Repeats the options of the running command in a recommended line. */
#ifndef KAVKA_CMD_CLI_RECORDS_RUN_LINE_H
#define KAVKA_CMD_CLI_RECORDS_RUN_LINE_H

#include "cmd/cli/connection/advice_line.h"

/* Appends the options in `args`, where operands and old spellings may have been merged. Leaves out
 * the names in `omitted`, those that advice_line() adds, and secrets. */
void run_line_add(struct advice *line, const struct run *run, const void *args,
		  const char *omitted);
/* Prints "COMMAND: to PURPOSE: LINE". */
void run_line_print(const struct run *run, const struct cluster_args *cluster, const char *purpose,
		    const struct advice *line);

#endif
