/* The -daemon option of Apache's start scripts. */
#ifndef KAVKA_CMD_CLI_DAEMON_H
#define KAVKA_CMD_CLI_DAEMON_H

#include "cmd/cli/command.h"

/* Forks, before any thread is started. The parent exits with 0; the child leaves the terminal and
 * appends its output to $LOG_DIR/`name`.out, by default in ./logs. */
MUST_USE int daemon_start(struct run *run, const char *name, struct err *err);

#endif
