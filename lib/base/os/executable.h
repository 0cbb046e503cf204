/* The file of the running program, which starts itself for labs, lessons and the web page.
 *
 * Linux and macOS report it. The fallback searches for argv[0] as the shell did. A child of ours
 * has an arbitrary argv[0], so subprocess_start() passes it the result in a variable. See os.h. */
#ifndef KAVKA_BASE_OS_EXECUTABLE_H
#define KAVKA_BASE_OS_EXECUTABLE_H

#include "base/arena.h"

/* Called first in main(). Borrows `argv0` for ever, and makes no system call. */
void os_executable_init(const char *argv0);
/* A path for exec, open() and realpath(), or NULL if the file cannot be found. It is determined by
 * the first call, which must precede any change of the working directory. */
const char *os_executable_path(void);
/* The NAME=VALUE entry for a child that runs this program; NULL if it needs none. */
const char *os_executable_variable(void);

/* Searches $PATH for `name` as execvp() does, unless it has a slash. NULL: not found. */
const char *os_executable_find(struct arena *arena, const char *name);

#endif
