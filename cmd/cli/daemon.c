#include "cmd/cli/daemon.h"

#include "base/subprocess.h"
#include "output/print.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int daemon_start(struct run *run, const char *name, struct err *err)
{
	const char *dir = getenv("LOG_DIR");
	const char *path = arena_printf(&run->arena, "%s/%s.out", dir ? dir : "logs", name);
	struct subprocess_options options = {.inherits_fds = true, .group = SUBPROCESS_NEW_SESSION};
	struct subprocess child;
	int fd, rc;

	if (mkdir(dir ? dir : "logs", 0755) < 0 && errno != EEXIST)
		return err_sys(err, -errno, "%s", dir ? dir : "logs");
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
	if (fd < 0)
		return err_sys(err, -errno, "%s", path);
	options.stdio[STDIN_FILENO] = SUBPROCESS_NULL;
	options.stdio[STDOUT_FILENO] = options.stdio[STDERR_FILENO] = fd;
	rc = subprocess_fork(&child, &options, err);
	close(fd);
	if (rc < 0 || child.pid == 0)
		return rc;
	if (!run->is_apache)
		print_text("process %d, its log is %s\n", (int)child.pid, path);
	(void)!print_flush();
	_exit(EXIT_OK);
}
