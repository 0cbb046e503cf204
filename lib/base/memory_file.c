#include "base/memory_file.h"

#include "base/os/fd.h"

#include <errno.h>
#include <unistd.h>

int memory_file(const void *data, size_t len)
{
	int fd = os_anonymous_file();

	for (size_t done = 0; fd >= 0 && done < len;) {
		ssize_t n = write(fd, (const char *)data + done, len - done);

		if (n < 0 && errno != EINTR) {
			close(fd);
			return -1;
		}
		done += n > 0 ? (size_t)n : 0;
	}
	if (fd >= 0)
		lseek(fd, 0, SEEK_SET);
	return fd;
}
