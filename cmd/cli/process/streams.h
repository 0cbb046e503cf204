/* Standard streams that were closed at startup, as cron and daemons may leave them. */
#ifndef KAVKA_CMD_CLI_PROCESS_STREAMS_H
#define KAVKA_CMD_CLI_PROCESS_STREAMS_H

/* Describes print_failed() == -EINTR. */
#define STREAMS_STALLED "stdout: the reader has stalled, so the output ends incomplete"

/* Opens /dev/null in their place. Otherwise a socket could get such a descriptor, and receive the
 * output meant for the stream. */
void streams_open_missing(void);
/* For a command whose output is its result: if stdout was closed, writes to it fail with EBADF. */
void streams_require_stdout(void);

#endif
