#include "cmd/cli/daemon.h"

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
	pid_t child;
	int fd;

	if (mkdir(dir ? dir : "logs", 0755) < 0 && errno != EEXIST)
		return err_sys(err, -errno, "%s", dir ? dir : "logs");
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
	if (fd < 0)
		return err_sys(err, -errno, "%s", path);
	child = fork();
	switch (child) {
	case -1: close(fd); return err_sys(err, -errno, "fork");
	case 0: break;
	default:
		if (!run->is_apache)
			print_text("process %d, its log is %s\n", (int)child, path);
		(void)!print_flush();
		_exit(EXIT_OK);
	}
	setsid();
	if (dup2(fd, STDOUT_FILENO) < 0 || dup2(fd, STDERR_FILENO) < 0)
		return err_sys(err, -errno, "%s", path);
	close(fd);
	fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	if (fd >= 0)
		dup2(fd, STDIN_FILENO);
	return 0;
}
