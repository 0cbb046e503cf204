#include "say_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static struct {
	int fd;
	char path[PATH_MAX];
} say_copy = {.fd = -1};

static int say_copy_reopen(void)
{
	int fd = open(say_copy.path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);

	if (fd < 0)
		return -errno;
	if (say_copy.fd >= 0)
		close(say_copy.fd);
	say_copy.fd = fd;
	return 0;
}

int say_copy_open(const char *path, struct err *err)
{
	int rc = -ENAMETOOLONG;

	if (snprintf(say_copy.path, sizeof(say_copy.path), "%s", path) < PATH_MAX)
		rc = say_copy_reopen();
	return rc < 0 ? err_sys(err, rc, "%s", path) : 0;
}

/* Another process may have rotated the file already. After a failure the open file stays in use,
 * and the next line tries again. */
static void say_copy_rotate(void)
{
	char previous[PATH_MAX + sizeof(".1")];
	struct stat named;

	snprintf(previous, sizeof(previous), "%s.1", say_copy.path);
	if (stat(say_copy.path, &named) == 0 && named.st_size >= SAY_COPY_BYTES_MAX)
		(void)rename(say_copy.path, previous);
	(void)say_copy_reopen();
}

/* Checked for each line, since a daemon replaces its stderr after it has opened the copy. */
static bool say_copy_is_stderr(const struct stat *copy)
{
	struct stat st;

	return fstat(STDERR_FILENO, &st) == 0 && st.st_dev == copy->st_dev &&
	       st.st_ino == copy->st_ino;
}

void say_copy_write(const char *line, size_t len)
{
	struct stat current;

	if (say_copy.fd < 0 || fstat(say_copy.fd, &current) < 0 || say_copy_is_stderr(&current))
		return;
	if (current.st_size >= SAY_COPY_BYTES_MAX)
		say_copy_rotate();
	(void)!write(say_copy.fd, line, len); /* nowhere left to report it */
}
