/* The platform layer. Only this folder and base/subprocess.c use system calls, flags and files that
 * not every supported system has; tests/lint checks that.
 *
 * Each has a POSIX fallback. It is taken on other systems, in a build with KAVKA_PORTABLE, and at
 * run time when the kernel lacks the call, a sandbox rejects it, or /proc is not mounted. A
 * fallback may be slower or know less, but one that cannot enforce an access rule denies access.
 *
 * A function that stands for one system call returns as that does: -1, with errno set. Any thread
 * may call these functions. */
#ifndef KAVKA_BASE_OS_OS_H
#define KAVKA_BASE_OS_OS_H

#include <stdbool.h>

/* Whether Linux's own interfaces are used, for choosing among those of a library. */
bool os_is_linux(void);
/* Whether Linux's /proc is used: it must also be mounted. */
bool os_has_proc(void);

#define OS_BOOT_ID_MAX 40
/* Returns `id`, with a text that is another one after each boot of the kernel; "" if unknown. */
const char *os_boot_id(char id[OS_BOOT_ID_MAX]);

#endif
