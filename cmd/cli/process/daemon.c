#include "cmd/cli/process/daemon.h"

#include "base/mem.h"
#include "base/os/executable.h"
#include "base/os/fd.h"
#include "base/say.h"
#include "base/say_copy.h"
#include "base/subprocess.h"
#include "output/print.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SAY_PLACE "daemon"

/* The first file in the log directory that gets this process's log; NULL: none. */
static const char *daemon_log_file;
/* The pipe on which the parent waits for a struct err; -1: none. */
static int daemon_parent_fd = -1;

/* The directory of the writable archive that this command runs from under Apache's name, or NULL.
 * The packages have no config directory beside bin, and the image has no share directory there. */
static const char *daemon_archive(struct run *run)
{
	char binary[PATH_MAX];
	const char *root;

	if (!run->is_apache || !os_executable_path() || !realpath(os_executable_path(), binary))
		return NULL;
	root = arena_strdup(&run->arena, dirname(dirname(binary)));
	if (access(arena_printf(&run->arena, "%s/config", root), F_OK) < 0 ||
	    access(arena_printf(&run->arena, "%s/share/kavka", root), F_OK) < 0 ||
	    access(root, W_OK) < 0)
		return NULL;
	return root;
}

static const char *daemon_log_dir(struct run *run)
{
	const char *dir = getenv("LOG_DIR");
	const char *archive = daemon_archive(run);

	if (dir && *dir)
		return dir;
	return archive ? arena_printf(&run->arena, "%s/logs", archive) : "logs";
}

static int daemon_make_dir(const char *dir, struct err *err)
{
	/* A parent that cannot be created makes the last call fail. */
	for (const char *end = strchr(dir + 1, '/'); end; end = strchr(end + 1, '/')) {
		char *parent = xstrndup(dir, (size_t)(end - dir));

		(void)mkdir(parent, 0755);
		free(parent);
	}
	return mkdir(dir, 0755) < 0 && errno != EEXIST ? err_sys(err, -errno, "%s", dir) : 0;
}

void daemon_copy_log(struct run *run, const char *name)
{
	const char *dir = daemon_log_dir(run);
	const char *variable = getenv("LOG_DIR");
	bool is_explicit = run->is_apache && variable && *variable;
	struct err err = {0};

	if (!is_explicit && !daemon_archive(run))
		return;
	if (daemon_make_dir(dir, &err) < 0 ||
	    say_copy_open(arena_printf(&run->arena, "%s/%s.log", dir, name), &err) < 0)
		say_warn("logging only to stderr: %s", err_message(&err));
	else
		daemon_log_file = arena_printf(&run->arena, "%s.log", name);
}

void daemon_link_log(struct run *run, const char *name)
{
	const char *path = arena_printf(&run->arena, "%s/%s.log", daemon_log_dir(run), name);

	if (daemon_log_file && symlink(daemon_log_file, path) < 0 && errno != EEXIST)
		say_warn("cannot create %s: %s", path, err_text(-errno));
}

void daemon_detach(void)
{
	if (daemon_parent_fd >= 0)
		close(daemon_parent_fd);
	daemon_parent_fd = -1;
}

void daemon_report(const struct err *err)
{
	if (daemon_parent_fd >= 0)
		(void)!write(daemon_parent_fd, err, sizeof(*err));
	daemon_detach();
}

int daemon_failure(const struct run *run, const struct err *err)
{
	int status = help_failure(run, err);

	daemon_report(err);
	return status;
}

static _Noreturn void daemon_await_child(const struct run *run, pid_t pid, int fd, const char *log)
{
	struct err failure;
	int status = EXIT_OK;

	if (read(fd, &failure, sizeof(failure)) == sizeof(failure))
		status = help_failure(run, &failure);
	else if (!run->is_apache)
		print_text("process %d, its log is %s\n", (int)pid, log);
	(void)!print_flush();
	_exit(run->is_apache ? EXIT_OK : status);
}

int daemon_start(struct run *run, const char *name, struct err *err)
{
	const char *dir = daemon_log_dir(run);
	const char *path = arena_printf(&run->arena, "%s/%s.out", dir, name);
	struct subprocess_options options = {.inherits_fds = true, .group = SUBPROCESS_NEW_SESSION};
	struct subprocess child;
	int report[2];
	int fd, rc = daemon_make_dir(dir, err);

	if (rc < 0)
		return rc;
	fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
	if (fd < 0)
		return err_sys(err, -errno, "%s", path);
	if (!daemon_log_file)
		daemon_log_file = arena_printf(&run->arena, "%s.out", name);
	options.stdio[STDIN_FILENO] = SUBPROCESS_NULL;
	options.stdio[STDOUT_FILENO] = options.stdio[STDERR_FILENO] = fd;
	if (os_pipe(report, 0) < 0) {
		rc = err_sys(err, -errno, "cannot create a pipe");
		close(fd);
		return rc;
	}
	rc = subprocess_fork(&child, &options, err);
	close(fd);
	if (rc == 0 && child.pid == 0)
		daemon_parent_fd = report[1];
	else
		close(report[1]);
	if (rc == 0 && child.pid > 0)
		daemon_await_child(run, child.pid, report[0], path);
	close(report[0]);
	return rc;
}
