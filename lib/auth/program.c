#include "auth/program.h"

#include "base/clock.h"
#include "base/subprocess.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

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
	const struct subprocess_options options = {
		.path = "/bin/sh",
		.argv = (const char *[]){"sh", "-c", command, NULL},
		.stdio = {SUBPROCESS_NULL, SUBPROCESS_PIPE, STDERR_FILENO},
		.inherits_fds = true,
	};
	struct subprocess child;
	int rc = subprocess_start(&child, &options, err), status, signal_number;

	if (rc < 0)
		return rc;
	rc = program_read(child.pipes[STDOUT_FILENO], text);
	close(child.pipes[STDOUT_FILENO]);
	if (rc < 0)
		kill(child.pid, SIGKILL);
	status = subprocess_wait(child.pid, &signal_number);

	if (rc < 0)
		return err_sys(err, rc, "reading the output");
	if (signal_number)
		return err_set(err, E_AGAIN, "killed by signal %d", signal_number);
	if (status != 0)
		return err_set(err, E_AGAIN, "exit status %d", status);
	*output = text;
	return 0;
}
