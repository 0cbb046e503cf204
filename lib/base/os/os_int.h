/* For the sources of the platform layer. */
#ifndef KAVKA_BASE_OS_OS_INT_H
#define KAVKA_BASE_OS_OS_INT_H

#include "base/check.h"
#include "base/os/os.h"

#include <errno.h>

#if defined(__linux__) && !defined(KAVKA_PORTABLE)
#define OS_LINUX
#endif

/* Whether the error of a call may mean that it is unavailable: the kernel does not know the call
 * (ENOSYS) or one of its flags (EINVAL), the file system does not support it, or a seccomp filter
 * rejects it (EPERM). If the error has another cause, the fallback reports it again. */
static inline bool os_is_unavailable(int error)
{
	return error == ENOSYS || error == EINVAL || error == EOPNOTSUPP || error == EPERM;
}

/* Sets close-on-exec and adds the file status `flags`. Returns `fd`, or closes it and returns -1
 * with errno. An `fd` of -1 is passed through. */
int os_fd_configure(int fd, int flags);

#endif
