#include "server/notify.h"

#include "base/err.h"
#include "base/say.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define SAY_PLACE "broker/server"

static int notify_send_to(const char *path, const char *state)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	size_t len = strlen(path);
	int rc = 0;

	if (len >= sizeof(address.sun_path))
		return -ENAMETOOLONG;
	memcpy(address.sun_path, path, len + 1);
	if (path[0] == '@') /* the abstract namespace */
		address.sun_path[0] = '\0';
	int fd = socket(AF_UNIX, SOCK_DGRAM, 0);

	if (fd < 0)
		return -errno;
	if (sendto(fd, state, strlen(state), 0, (const struct sockaddr *)&address,
		   (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) < 0)
		rc = -errno;
	close(fd);
	return rc;
}

void notify_send(const char *state)
{
	const char *path = getenv("NOTIFY_SOCKET");

	if (!path || !path[0])
		return;
	int rc = notify_send_to(path, state);

	if (rc < 0)
		say_warn("cannot notify the service manager at %s: %s", path, err_text(rc));
}
