/* Runs a program that prints credentials: a token command, or AWS's credential_process. Only for
 * command lines from the user's own files and options. Blocks; any thread. */
#ifndef KAVKA_AUTH_PROGRAM_H
#define KAVKA_AUTH_PROGRAM_H

#include "base/arena.h"
#include "base/err.h"

/* Long enough to confirm a login in a browser. */
#define PROGRAM_TIMEOUT_MS 120000
#define PROGRAM_OUTPUT_BYTES_MAX (512 * 1024)

/* Runs `command` with /bin/sh and gives its standard output in `arena`. Its standard input is
 * empty, since ours may carry records. E_AGAIN (it failed), E_TIMEOUT, E_TOO_LARGE or -errno; the
 * message quotes neither the command nor its output. */
MUST_USE int program_output(const char *command, struct arena *arena, const char **output,
			    struct err *err);

#endif
