/* Commands of a lesson as children. What they read and print is kept in files in memory: a pipe
 * would want somebody at its other end. */
#include "cmd/lab/lesson_int.h"

#include "output/print.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/close_range.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

/* One that is collected must end by itself. */
#define COLLECT_SECONDS_MAX 60
#define COLLECT_BYTES_MAX (16 << 20)

/* libpq's variables, such as PGHOSTADDR and PGSSLMODE, are meant for the user's own servers. */
static void run_unset_libpq(void)
{
	for (size_t i = 0; environ[i];) {
		const char *entry = environ[i];
		char name[64];

		snprintf(name, sizeof(name), "%.*s", (int)strcspn(entry, "="), entry);
		if (strncmp(name, "PG", 2) == 0)
			unsetenv(name);
		i += environ[i] == entry;
	}
}

void lesson_run_become(const struct lesson_line *line, int input_fd)
{
	struct sigaction plain = {.sa_handler = SIG_DFL};
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	sigaction(SIGINT, &plain, NULL);
	/* An HTTP proxy could not reach the lab's schema registry. */
	setenv("no_proxy", LAB_HOST, 1);
	if (line->dir)
		run_unset_libpq();
	if ((line->dir && chdir(line->dir) < 0) ||
	    (line->variable && putenv((char *)line->variable) != 0))
		_exit(EXIT_FAILED);
	if (!str_is_null(line->input)) {
		input_fd = memfd_create("input", MFD_CLOEXEC);
		if (input_fd < 0 ||
		    write(input_fd, line->input.data, line->input.len) !=
			    (ssize_t)line->input.len ||
		    lseek(input_fd, 0, SEEK_SET) < 0)
			_exit(EXIT_FAILED);
	}
	if (dup2(input_fd, STDIN_FILENO) >= 0) {
		close_range(STDERR_FILENO + 1, ~0u, CLOSE_RANGE_CLOEXEC);
		execv(line->is_foreign ? line->argv[0] : "/proc/self/exe", (char **)line->argv);
		perror(line->argv[0]);
	}
	_exit(EXIT_FAILED);
}

int lesson_run_wait(pid_t pid)
{
	int status;

	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return -errno;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

/* Other programs do not escape what a lesson makes them print. */
static int run_escaped(const struct lesson_line *line)
{
	struct lesson_output output;
	struct err err = {0};
	struct arena a;
	int rc;

	arena_init(&a);
	rc = lesson_run_collect(line, &a, &output, &err);
	if (rc < 0) {
		print_error("%s\n", err_message(&err));
	} else {
		print_lines(output.text);
		print_flush();
		print_error_lines(output.error);
	}
	arena_fini(&a);
	return rc < 0 ? EXIT_FAILED : output.exit;
}

int lesson_run_here(const struct lesson_line *line)
{
	struct sigaction ignored = {.sa_handler = SIG_IGN}, before;
	pid_t pid;
	int rc;

	/* Ctrl-C is for the command. */
	sigaction(SIGINT, &ignored, &before);
	if (line->is_foreign) {
		rc = run_escaped(line);
	} else {
		pid = fork();
		if (pid == 0)
			lesson_run_become(line, STDIN_FILENO);
		rc = pid < 0 ? -errno : lesson_run_wait(pid);
	}
	sigaction(SIGINT, &before, NULL);
	return rc;
}

static struct str file_text(int fd, struct arena *a)
{
	off_t size = MIN(lseek(fd, 0, SEEK_END), COLLECT_BYTES_MAX);
	char *data = arena_zalloc(a, (size_t)MAX(size, 0) + 1);
	ssize_t len = pread(fd, data, (size_t)MAX(size, 0), 0);

	return (struct str){data, len > 0 ? (size_t)len : 0};
}

int lesson_run_collect(const struct lesson_line *line, struct arena *a, struct lesson_output *out,
		       struct err *err)
{
	int text_fd = memfd_create("stdout", MFD_CLOEXEC), rc = 0;
	int error_fd = memfd_create("stderr", MFD_CLOEXEC);
	pid_t pid = text_fd < 0 || error_fd < 0 ? -1 : fork();

	if (pid == 0) {
		int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

		alarm(COLLECT_SECONDS_MAX);
		if (dup2(text_fd, STDOUT_FILENO) >= 0 && dup2(error_fd, STDERR_FILENO) >= 0)
			lesson_run_become(line, nothing);
		_exit(EXIT_FAILED);
	}
	rc = pid < 0 ? -errno : lesson_run_wait(pid);
	*out = (struct lesson_output){.exit = rc};
	if (rc >= 0) {
		out->text = file_text(text_fd, a);
		out->error = file_text(error_fd, a);
	}
	if (text_fd >= 0)
		close(text_fd);
	if (error_fd >= 0)
		close(error_fd);
	if (rc == 128 + SIGALRM)
		return err_set(err, E_TIMEOUT, "it has not ended after %d s", COLLECT_SECONDS_MAX);
	return rc < 0 ? err_sys(err, rc, "running kavka") : 0;
}
