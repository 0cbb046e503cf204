#include "cmd/cli/process/streams.h"

#include <fcntl.h>
#include <stdbool.h>
#include <unistd.h>

static bool was_stdout_closed;

void streams_open_missing(void)
{
	was_stdout_closed = fcntl(STDOUT_FILENO, F_GETFD) < 0;
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
			return;
}

void streams_require_stdout(void)
{
	int fd = was_stdout_closed ? open("/dev/null", O_RDONLY | O_CLOEXEC) : -1;

	if (fd < 0)
		return;
	dup2(fd, STDOUT_FILENO);
	close(fd);
}
