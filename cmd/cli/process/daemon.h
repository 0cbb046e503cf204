/* The log files of Apache's start scripts, and their -daemon option.
 *
 * The files are in $LOG_DIR. Without it they are in ./logs, unless the command runs under Apache's
 * name from an unpacked archive: then they are in its logs directory, as in Apache's download. */
#ifndef KAVKA_CMD_CLI_PROCESS_DAEMON_H
#define KAVKA_CMD_CLI_PROCESS_DAEMON_H

#include "cmd/cli/command.h"

/* Forks, before any thread is started. The child leaves the terminal and appends its output to
 * `name`.out. The parent exits when the child calls one of the next three functions, or exits. */
MUST_USE int daemon_start(struct run *run, const char *name, struct err *err);

/* Lets the parent, if one is waiting, exit with 0. Call it before any unbounded wait. */
void daemon_detach(void);

/* Lets a waiting parent print the failure. Under Apache's names it still exits with 0, as their
 * scripts do. */
void daemon_report(const struct err *err);

/* help_failure(), then daemon_report(). */
int daemon_failure(const struct run *run, const struct err *err);

/* Under Apache's name with $LOG_DIR or in an unpacked archive, also appends the log lines to
 * `name`.log. A failure is only a warning. Call it before any thread is started. */
void daemon_copy_log(struct run *run, const char *name);

/* Makes `name`.log a link to the file that the calls above have opened, if any, for lines that
 * Apache Kafka writes to a separate log. An existing file stays. */
void daemon_link_log(struct run *run, const char *name);

#endif
