#include "base/home.h"

#include "base/mem.h"
#include "base/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *home_data_dir(struct arena *arena)
{
	const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");

	if (data && data[0] == '/')
		return arena_printf(arena, "%s/kavka/data", data);
	if (home && home[0] == '/')
		return arena_printf(arena, "%s/.local/share/kavka/data", home);
	return "./kavka-data";
}

/* By descriptor, since the directory's owner could redirect a path in the meantime. */
static void home_inherit_owner(int fd, int parent_fd)
{
	struct stat parent;

	if (geteuid() == 0 && fstat(parent_fd, &parent) == 0 && parent.st_uid != 0)
		(void)!fchown(fd, parent.st_uid, parent.st_gid);
}

static int home_make_dir(const char *path, mode_t mode)
{
	if (mkdir(path, mode) < 0)
		return errno == EEXIST ? 0 : -errno;

	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return -errno;

	int parent_fd = openat(fd, "..", O_RDONLY | O_CLOEXEC);

	if (parent_fd >= 0) {
		home_inherit_owner(fd, parent_fd);
		(void)os_file_sync(parent_fd);
		close(parent_fd);
	}
	close(fd);
	return 0;
}

int home_make_parents(const char *path, mode_t mode, struct err *err)
{
	char *dir = xstrdup(path);
	int rc = 0;

	for (char *slash = strchr(dir + 1, '/'); slash && rc == 0; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		rc = home_make_dir(dir, mode);
		if (rc < 0)
			err_sys(err, rc, "%s", dir);
		*slash = '/';
	}
	free(dir);
	return rc;
}

int home_create(const char *path)
{
	const char *slash = strrchr(path, '/');
	char *copy = xstrdup(path);
	int parent_fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = parent_fd < 0 ? -errno : 0;

	free(copy);
	if (parent_fd < 0)
		return rc;

	int fd = openat(parent_fd, slash ? slash + 1 : path,
			O_WRONLY | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

	if (fd < 0)
		fd = -errno;
	else
		home_inherit_owner(fd, parent_fd);
	close(parent_fd);
	return fd;
}
