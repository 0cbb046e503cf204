/* Extensions of the C library that glibc and musl have, and macOS lacks or declares differently.
 * A source that uses one includes this header, and calls it by its usual name. */
#ifndef KAVKA_BASE_OS_LIBC_H
#define KAVKA_BASE_OS_LIBC_H

#include <limits.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* The replacements are compiled everywhere, so that they are tested. */
void *os_memrchr(const void *data, int byte, size_t len);
void *os_mempcpy(void *to, const void *from, size_t len);
char *os_strchrnul(const char *text, int byte);
void os_explicit_bzero(void *data, size_t len);
void *os_reallocarray(void *ptr, size_t count, size_t size);
void os_qsort_r(void *items, size_t count, size_t size,
		int (*compare)(const void *a, const void *b, void *ctx), void *ctx);

#ifdef __linux__
#include <endian.h>
#include <sys/file.h>
#else
#include <fcntl.h> /* flock(); <sys/file.h> would redefine the macros of base/list.h */

#define memrchr os_memrchr
#define mempcpy os_mempcpy
#define strchrnul os_strchrnul
#define explicit_bzero os_explicit_bzero
#define reallocarray os_reallocarray
#define qsort_r os_qsort_r

#ifndef HOST_NAME_MAX
#define HOST_NAME_MAX _POSIX_HOST_NAME_MAX
#endif

#ifndef htole32
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "these conversions do not swap bytes");
#define htole32(value) ((uint32_t)(value))
#define htole64(value) ((uint64_t)(value))
#define le32toh(value) ((uint32_t)(value))
#define le64toh(value) ((uint64_t)(value))
#endif
#endif

#endif
