#include "server/notify.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/say.h"
#include "control_plane/peer_errors.h"
#include "server/server_int.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define SAY_PLACE "broker/server"

/* Long enough to ask every controller, even if the request to one of them times out. */
#define JOIN_GRACE_MS 3000
#define JOIN_POLL_MS 20
/* The unit's start timeout must not kill a controller while the others get its new credentials. */
#define REFUSED_STATE "STATUS=Refused by the quorum: see the log\nEXTEND_TIMEOUT_USEC=30000000"
#define EXTEND_INTERVAL_MS 10000

static const char *notify_path(void)
{
	const char *path = getenv("NOTIFY_SOCKET");

	return path && path[0] ? path : NULL;
}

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
	const char *path = notify_path();

	if (!path)
		return;
	int rc = notify_send_to(path, state);

	if (rc < 0)
		say_warn("cannot notify the service manager at %s: %s", path, err_text(rc));
}

struct join_state {
	bool has_joined, is_refused;
};

static void join_inspect(struct server_shard *s, void *arg)
{
	struct join_state *join = arg;
	struct err why;

	join->has_joined = atomic_load(&s->server->is_ready) && !s->shard.is_image_stale;
	join->is_refused = control_is_refused(s->shard.control, &why);
}

void notify_joining(struct server *server)
{
	int64_t due_ms = clock_mono_ms() + JOIN_GRACE_MS, extend_at_ms = 0;

	while (notify_path() && !stop_is_asked()) {
		int64_t now_ms = clock_mono_ms();
		struct join_state join;

		shard_run(&server->shards[0], join_inspect, &join);
		if (join.has_joined)
			return;
		/* One timeout between two refusals does not mean that the quorum has gone. */
		if (join.is_refused)
			due_ms = now_ms + JOIN_GRACE_MS;
		if (now_ms >= due_ms) {
			notify_send("READY=1\nSTATUS=Joining the cluster");
			return;
		}
		if (join.is_refused && now_ms >= extend_at_ms) {
			notify_send(REFUSED_STATE);
			extend_at_ms = now_ms + EXTEND_INTERVAL_MS;
		}
		uv_sleep(JOIN_POLL_MS);
	}
}
