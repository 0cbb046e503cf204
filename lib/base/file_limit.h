/* The limit on open files, for processes that serve many connections. */
#ifndef KAVKA_BASE_FILE_LIMIT_H
#define KAVKA_BASE_FILE_LIMIT_H

#include <sys/resource.h>

/* Raises RLIMIT_NOFILE to its hard limit. Returns the limit that is then in effect. */
rlim_t file_limit_raise(void);

#endif
