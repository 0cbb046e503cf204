/* Detects that a file was modified or replaced, without reading it. Any thread. */
#ifndef KAVKA_BASE_FILE_VERSION_H
#define KAVKA_BASE_FILE_VERSION_H

#include <stdbool.h>
#include <stdint.h>

/* Has no padding, so memcmp() compares two. */
struct file_version {
	int64_t device, inode, size_bytes, mtime_ms;
	int64_t ctime_ms; /* `cp -p` can preserve all of the above */
};

/* Follows symbolic links. Returns false and zeroes `out` if `path` is NULL, is missing, or cannot
 * be read twice, like a pipe. */
bool file_version_read(const char *path, struct file_version *out);

#endif
