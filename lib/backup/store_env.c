/* The file operations of a backup: POSIX, with the differences that store.h names. */
#include "backup/store.h"

#include "base/mem.h"
#include "base/os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#define WRITEBACK_BYTES ((int64_t)4 << 20)

/* A backup may come from somebody else, so a symbolic link in it must not redirect a change. */
static bool is_behind_link(const struct env *env, const char *path)
{
	size_t dir_len = strlen(env->impl);
	char *parent = xstrdup(path), *slash;
	bool is_link = false;
	struct stat st;

	while (!is_link && (slash = strrchr(parent, '/')) && slash > parent + dir_len) {
		*slash = '\0';
		is_link = lstat(parent, &st) == 0 && S_ISLNK(st.st_mode);
	}
	free(parent);
	return is_link;
}

/* A FIFO must not block. */
static int private_open(struct env *env, const char *path, unsigned flags)
{
	int mode = O_CLOEXEC | O_NONBLOCK | (flags & ENV_WRITE ? O_RDWR | O_NOFOLLOW : O_RDONLY);
	int fd;

	if (flags & ENV_WRITE && is_behind_link(env, path))
		return -ELOOP;
	mode |= flags & ENV_CREATE ? O_CREAT : 0;
	mode |= flags & ENV_EXCLUSIVE ? O_EXCL : 0;
	mode |= flags & ENV_TRUNCATE ? O_TRUNC : 0;
	fd = open(path, mode, 0600);
	return fd < 0 ? -errno : fd;
}

static int private_mkdir(struct env *env, const char *path)
{
	if (is_behind_link(env, path))
		return -ELOOP;
	return mkdir(path, 0700) < 0 ? -errno : 0;
}

static int private_unlink(struct env *env, const char *path)
{
	return is_behind_link(env, path) ? -ELOOP : env_posix_ops.unlink(env, path);
}

static int private_rmdir(struct env *env, const char *path)
{
	return is_behind_link(env, path) ? -ELOOP : env_posix_ops.rmdir(env, path);
}

/* The disk works while the next records are fetched, and fsync finds little left to do. */
static ssize_t eager_pwrite(struct env *env, int fd, const void *data, size_t len, int64_t pos)
{
	ssize_t n = env_posix_ops.pwrite(env, fd, data, len, pos);
	int64_t start = pos - pos % WRITEBACK_BYTES, end = pos + n - (pos + n) % WRITEBACK_BYTES;

	if (n > 0 && end > start)
		os_file_start_writeback(fd, start, end - start);
	return n;
}

void store_env_init(struct env *env, const char *dir)
{
	static struct env_ops ops;

	ops = env_posix_ops;
	ops.open = private_open;
	ops.mkdir = private_mkdir;
	ops.unlink = private_unlink;
	ops.rmdir = private_rmdir;
	ops.pwrite = eager_pwrite;
	*env = (struct env){.ops = &ops, .impl = (void *)dir};
}
