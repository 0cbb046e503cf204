/* Files on disk: durability, locks, allocation and the page cache. See os.h. */
#ifndef KAVKA_BASE_OS_FILE_H
#define KAVKA_BASE_OS_FILE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>

/* open(), close-on-exec, that does not update the access time where that can be avoided.
 * `is_direct` bypasses the page cache, or fails with EINVAL. */
int os_file_open(const char *path, int flags, mode_t mode, bool is_direct);
int64_t os_file_mtime_ms(const struct stat *file);
int64_t os_file_ctime_ms(const struct stat *file);

/* fsync() and fdatasync() that also flush the drive's cache, which those of macOS do not. */
int os_file_sync(int fd);
int os_file_sync_data(int fd);
/* Starts writing the range to the disk, without waiting. A hint. */
void os_file_start_writeback(int fd, int64_t pos, int64_t len);
/* Reserves blocks without changing the size. POSIX cannot: ENOTSUP. */
int os_file_allocate(int fd, int64_t pos, int64_t len);

/* An exclusive lock until `fd` is closed, which conflicts with the record locks that Java takes.
 * EAGAIN if it is held, also through another descriptor of this process. */
int os_file_lock(int fd);

/* pread() that fails with EAGAIN instead of waiting for the disk. The fallback waits. */
ssize_t os_file_read_cached(int fd, void *data, size_t len, int64_t pos);
/* Whether all of the range is in the page cache. The fallback does not know, and returns true. */
bool os_file_is_cached(int fd, int64_t pos, int64_t len);
/* Starts reading the range into the page cache. A hint. */
void os_file_prefetch(int fd, int64_t pos, int64_t len);
/* Reads the range into the page cache without copying it, and waits for that. It may extend beyond
 * the end of the file. False after an error, and in the fallback. */
bool os_file_populate(int fd, int64_t pos, int64_t len);

#endif
