/* Pipes, anonymous files, and paths of descriptors. New descriptors are close-on-exec. See os.h. */
#ifndef KAVKA_BASE_OS_FD_H
#define KAVKA_BASE_OS_FD_H

#define OS_FD_PATH_BYTES 32

/* `flags` is 0 or O_NONBLOCK. */
int os_pipe(int ends[2], int flags);
/* Requests a capacity, which is rounded up to a page. A hint: only Linux resizes pipes. */
void os_pipe_resize(int fd, int bytes);

/* An empty file without a name. It is in memory, or else in $TMPDIR. */
int os_anonymous_file(void);

/* Writes and returns the path by which a process opens its own descriptor `fd`. Without
 * os_has_proc(), opening it may duplicate the descriptor, which shares the position and flags, and
 * it does not lead into a directory. */
const char *os_fd_path(int fd, char path[OS_FD_PATH_BYTES]);
/* Opens the file again, with its own position and flags. ENOTSUP without os_has_proc(). */
int os_fd_reopen(int fd, int flags);

#endif
