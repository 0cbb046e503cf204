#include "auth/program.h"

#include "base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

static int program_spawn(const char *command, int output_fd, pid_t *pid)
{
	char *args[] = {"sh", "-c", (char *)command, NULL};
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t signals;

	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO);
	posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);

	/* Blocked and ignored signals would be inherited. */
	posix_spawnattr_init(&attributes);
	sigemptyset(&signals);
	posix_spawnattr_setsigmask(&attributes, &signals);
	sigaddset(&signals, SIGPIPE);
	posix_spawnattr_setsigdefault(&attributes, &signals);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);

	int rc = -posix_spawn(pid, "/bin/sh", &actions, &attributes, args, environ);

	posix_spawnattr_destroy(&attributes);
	posix_spawn_file_actions_destroy(&actions);
	return rc;
}

static int program_read(int fd, char text[PROGRAM_OUTPUT_BYTES_MAX])
{
	int64_t deadline_ms = clock_mono_ms() + PROGRAM_TIMEOUT_MS;
	size_t len = 0;

	while (len < PROGRAM_OUTPUT_BYTES_MAX) {
		struct pollfd readable = {.fd = fd, .events = POLLIN};
		int64_t left_ms = deadline_ms - clock_mono_ms();

		if (left_ms <= 0)
			return E_TIMEOUT;
		if (poll(&readable, 1, (int)left_ms) <= 0)
			continue;

		ssize_t count = read(fd, text + len, PROGRAM_OUTPUT_BYTES_MAX - len);

		if (count < 0)
			return -errno;
		if (count == 0) {
			text[len] = '\0';
			return 0;
		}
		len += (size_t)count;
	}
	return E_TOO_LARGE;
}

int program_output(const char *command, struct arena *arena, const char **output, struct err *err)
{
	char *text = arena_alloc(arena, PROGRAM_OUTPUT_BYTES_MAX);
	int ends[2], status = 0;
	pid_t pid;

	if (pipe2(ends, O_CLOEXEC) < 0)
		return err_sys(err, -errno, "creating a pipe");

	int rc = program_spawn(command, ends[1], &pid);

	close(ends[1]);
	if (rc < 0) {
		close(ends[0]);
		return err_sys(err, rc, "/bin/sh");
	}
	rc = program_read(ends[0], text);
	close(ends[0]);
	if (rc < 0)
		kill(pid, SIGKILL);
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		continue;

	if (rc < 0)
		return err_sys(err, rc, "reading the output");
	if (WIFSIGNALED(status))
		return err_set(err, E_AGAIN, "killed by signal %d", WTERMSIG(status));
	if (WEXITSTATUS(status) != 0)
		return err_set(err, E_AGAIN, "exit status %d", WEXITSTATUS(status));
	*output = text;
	return 0;
}
