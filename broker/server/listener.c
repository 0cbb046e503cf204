#include "listener.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/os/socket.h"
#include "base/say.h"

#include <errno.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <unistd.h>

#define SAY_PLACE "broker/listener"

static void listener_rested(struct timer *timer);

/* Bound on accepts in one turn of the loop, so that a flood does not starve the shard. */
#define ACCEPTS_PER_TURN 64

/* How long accepting rests when the process has no file descriptor left. */
#define ACCEPT_RETRY_MS 100

/* Sockets that wait to be closed, so that a client that comes too fast comes less often. Above,
 * they are closed at once. */
#define REFUSED_MAX 1024

struct refused {
	struct list_node link;
	struct timer timer;
	struct listener_set *set;
	int fd;
};

static void listener_set_look(struct listener_set *set);

static void listener_released(void *ctx)
{
	listener_set_look(ctx);
}

void listener_set_init(struct listener_set *set, struct server_shard *shard,
		       listener_accepted accepted, void *ctx)
{
	*set = (struct listener_set){
		.shard = shard,
		.accepted = accepted,
		.ctx = ctx,
		.rest_timer.fire = listener_rested,
	};
	conn_quotas_init(&set->quotas, shard, listener_released, set);
	list_init(&set->refused);
}

/* ---- Binding -------------------------------------------------------------------------------- */

static void listener_allow_reuse(int fd)
{
	int one = 1;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
}

/* Two sockets with SO_REUSEADDR may bind one port as long as neither listens. So the option is set
 * only if the port cannot be had without it: connections of an earlier process are in TIME_WAIT. */
static int listener_claim(int fd, const struct sockaddr *addr, socklen_t len)
{
	if (bind(fd, addr, len) == 0)
		return 0;
	if (errno != EADDRINUSE)
		return -errno;
	listener_allow_reuse(fd);
	return bind(fd, addr, len) == 0 ? 0 : -errno;
}

static int listener_bind(struct listener_set *set, const struct addrinfo *address, int port,
			 int receive_buffer_bytes)
{
	int fd, rc;
	union {
		struct sockaddr any;
		struct sockaddr_in in;
		struct sockaddr_in6 in6;
	} addr;

	memcpy(&addr, address->ai_addr, address->ai_addrlen);
	if (addr.any.sa_family == AF_INET6)
		addr.in6.sin6_port = htons((uint16_t)port);
	else
		addr.in.sin_port = htons((uint16_t)port);
	fd = os_socket(addr.any.sa_family);
	if (fd < 0)
		return -errno;
	if (receive_buffer_bytes > 0)
		setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &receive_buffer_bytes,
			   sizeof(receive_buffer_bytes));
	if (addr.any.sa_family == AF_INET6) {
		/* "PLAINTEXT://:9092" is every address of both families; "localhost" has two. */
		int only = !IN6_IS_ADDR_UNSPECIFIED(&addr.in6.sin6_addr);

		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &only, sizeof(only));
	}
	rc = listener_claim(fd, &addr.any, address->ai_addrlen);
	if (rc < 0) {
		close(fd);
		return rc;
	}
	assert(set->socket_count < LISTENER_SOCKETS_MAX);
	set->sockets[set->socket_count++].fd = fd;
	return 0;
}

static int listener_port(int fd)
{
	struct sockaddr_storage addr;
	socklen_t len = sizeof(addr);

	if (getsockname(fd, (struct sockaddr *)&addr, &len) < 0)
		return 0;
	return addr.ss_family == AF_INET6 ? ntohs(((struct sockaddr_in6 *)&addr)->sin6_port)
					  : ntohs(((struct sockaddr_in *)&addr)->sin_port);
}

static bool listener_is_loopback(int fd)
{
	union {
		struct sockaddr any;
		struct sockaddr_in in;
		struct sockaddr_in6 in6;
	} addr = {0};
	socklen_t len = sizeof(addr);

	if (getsockname(fd, &addr.any, &len) < 0)
		return false;
	if (addr.any.sa_family == AF_INET6)
		return IN6_IS_ADDR_LOOPBACK(&addr.in6.sin6_addr);
	return ntohl(addr.in.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

bool listener_is_exposed(const struct listener_set *set, const char *name)
{
	for (unsigned i = 0; i < set->socket_count; i++)
		if (strcmp(set->sockets[i].quota->name, name) == 0 &&
		    !listener_is_loopback(set->sockets[i].fd))
			return true;
	return false;
}

static int listener_error(struct err *err, int rc, const char *name, const char *host, int port)
{
	const char *advice = "";

	if (rc == -EADDRINUSE)
		advice = " (another broker running? stop it, or choose another port with --listen)";
	else if (rc == -EACCES)
		advice = " (ports below 1024 need privileges)";
	else if (rc == -EADDRNOTAVAIL)
		advice = " (is it an address of this machine? advertised.listeners may differ)";
	return err_set(err, rc, "cannot listen on %s://%s:%d: %s%s", name, host, port, err_text(rc),
		       advice);
}

int listener_add(struct listener_set *set, const char *name, const char *host, int port,
		 int backlog, int receive_buffer_bytes, int *port_out, struct err *err)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
	struct addrinfo *found = NULL;
	unsigned bound = 0;
	int rc;

	*port_out = port;
	if (!host || !host[0])
		host = "::";
	rc = getaddrinfo(host, NULL, &hints, &found);
	if (rc != 0 && strcmp(host, "::") == 0)
		rc = getaddrinfo("0.0.0.0", NULL, &hints, &found);
	if (rc != 0)
		return err_set(err, -EADDRNOTAVAIL, "listener %s://%s:%d: %s", name, host, port,
			       gai_strerror(rc));
	rc = 0;
	for (struct addrinfo *a = found; a && set->socket_count < LISTENER_SOCKETS_MAX;
	     a = a->ai_next) {
		struct listener_socket *socket = &set->sockets[set->socket_count];

		rc = listener_bind(set, a, *port_out, receive_buffer_bytes);
		if (rc == -EADDRNOTAVAIL || rc == -EAFNOSUPPORT)
			continue; /* e.g. ::1 on a machine without IPv6 */
		if (rc < 0)
			break;
		socket->quota = conn_quotas_listener(&set->quotas, name);
		socket->set = set;
		socket->backlog = backlog;
		socket->port = listener_port(socket->fd);
		*port_out = socket->port;
		bound++;
	}
	freeaddrinfo(found);
	if (bound == 0 || (rc < 0 && rc != -EADDRNOTAVAIL && rc != -EAFNOSUPPORT))
		return listener_error(err, rc, name, host, port);
	return 0;
}

/* ---- Accepting ------------------------------------------------------------------------------ */

static void listener_readable(uv_poll_t *poll, int status, int events);

/* Room may have come or gone: who accepts? */
static void listener_set_look(struct listener_set *set)
{
	int64_t now_ms = clock_mono_ms(), rest_ms = INT64_MAX;

	for (unsigned i = 0; i < set->socket_count && set->started; i++) {
		struct listener_socket *s = &set->sockets[i];
		bool has_room = conn_quotas_has_room(&set->quotas, s->quota);
		bool is_resting = s->quota->rests_until_ms > now_ms;

		if (is_resting)
			rest_ms = MIN(rest_ms, s->quota->rests_until_ms - now_ms);
		if (s->is_polling == (has_room && !is_resting))
			continue;
		s->is_polling = !s->is_polling;
		if (s->is_polling)
			uv_poll_start(&s->poll, UV_READABLE, listener_readable);
		else
			uv_poll_stop(&s->poll);
		if (!has_room && conn_quotas_capacity_left(&set->quotas) > 0)
			say_warn("max.connections reached: listener %s stops accepting connections",
				 s->quota->name);
	}
	if (rest_ms != INT64_MAX)
		shard_timer_start(&set->shard->shard, &set->rest_timer, rest_ms);
}

static void listener_rested(struct timer *timer)
{
	listener_set_look(CONTAINER_OF(timer, struct listener_set, rest_timer));
}

static void listener_rest(struct listener_socket *socket, int64_t ms)
{
	struct listener_quota *l = socket->quota;

	l->rests_until_ms = MAX(l->rests_until_ms, clock_mono_ms() + ms);
}

static void refused_close(struct refused *refused)
{
	shard_timer_stop(&refused->set->shard->shard, &refused->timer);
	list_remove(&refused->link);
	refused->set->refused_count--;
	close(refused->fd);
	free(refused);
}

static void refused_due(struct timer *timer)
{
	refused_close(CONTAINER_OF(timer, struct refused, timer));
}

static void listener_refuse(struct listener_set *set, int fd, int64_t wait_ms)
{
	struct refused *refused;

	if (wait_ms <= 0 || set->refused_count >= MIN(REFUSED_MAX, set->quotas.capacity / 16)) {
		close(fd);
		return;
	}
	refused = xcalloc(1, sizeof(*refused));
	refused->timer.fire = refused_due;
	refused->set = set;
	refused->fd = fd;
	list_push_back(&set->refused, &refused->link);
	set->refused_count++;
	shard_timer_start(&set->shard->shard, &refused->timer, wait_ms);
}

unsigned listener_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur > INT_MAX)
		return INT_MAX;
	return (unsigned)limit.rlim_cur;
}

static void listener_accept_failed(struct listener_socket *socket, int rc)
{
	if (rc == -EAGAIN || rc == -ECONNABORTED || rc == -EINTR)
		return;
	if (rc != -EMFILE && rc != -ENFILE) {
		say_error("accept: %s", err_text(rc));
		return;
	}
	say_error("accept: too many open files: connections and partitions need more than the "
		  "limit of %u (raise ulimit -n)",
		  listener_file_limit());
	listener_rest(socket, ACCEPT_RETRY_MS);
}

static void listener_readable(uv_poll_t *poll, int status UNUSED, int events UNUSED)
{
	struct listener_socket *socket = CONTAINER_OF(poll, struct listener_socket, poll);
	struct listener_set *set = socket->set;

	for (int i = 0; i < ACCEPTS_PER_TURN; i++) {
		struct sockaddr_storage peer;
		socklen_t len = sizeof(peer);
		struct admission *admission;
		int64_t wait_ms;
		int fd;

		if (!conn_quotas_has_room(&set->quotas, socket->quota))
			break;
		fd = os_socket_accept(socket->fd, (struct sockaddr *)&peer, &len);
		if (fd < 0) {
			listener_accept_failed(socket, -errno);
			break;
		}
		admission = conn_quotas_admit(&set->quotas, socket->quota, (struct sockaddr *)&peer,
					      &wait_ms);
		if (!admission) {
			listener_refuse(set, fd, wait_ms);
			continue;
		}
		set->accepted(set->ctx, socket->quota->name, fd, admission);
		if (wait_ms > 0) {
			listener_rest(socket, wait_ms);
			break;
		}
	}
	listener_set_look(set);
}

void listener_set_configure(struct listener_set *set, const struct config *config)
{
	/* Nothing is waited for, so nothing can fail. */
	(void)!conn_quotas_configure(&set->quotas, config, false, NULL);
	listener_set_look(set);
}

void listener_set_start(struct listener_set *set)
{
	for (unsigned i = 0; i < set->socket_count; i++) {
		struct listener_socket *s = &set->sockets[i];
		int rc;

		/* Accepted sockets inherit it, which lets the next process bind the port. */
		listener_allow_reuse(s->fd);
		if (listen(s->fd, s->backlog) < 0) {
			say_error("listener %s cannot listen on port %d, shutting down: %s",
				  s->quota->name, s->port, err_text(-errno));
			_exit(1);
		}
		rc = uv_poll_init(&set->shard->loop, &s->poll, s->fd);
		assert(rc == 0);
	}
	set->started = true;
	listener_set_look(set);
}

static void listener_closed(uv_handle_t *handle)
{
	struct listener_socket *socket =
		CONTAINER_OF((uv_poll_t *)handle, struct listener_socket, poll);

	close(socket->fd);
}

void listener_set_stop(struct listener_set *set)
{
	struct refused *refused;

	shard_timer_stop(&set->shard->shard, &set->rest_timer);
	for (unsigned i = 0; i < set->socket_count; i++)
		uv_close((uv_handle_t *)&set->sockets[i].poll, listener_closed);
	LIST_FOREACH (&set->refused, refused, struct refused, link)
		refused_close(refused);
	set->socket_count = 0;
	set->started = false;
}

void listener_set_fini(struct listener_set *set)
{
	for (unsigned i = 0; i < set->socket_count && !set->started; i++)
		close(set->sockets[i].fd);
	set->socket_count = 0;
	conn_quotas_fini(&set->quotas);
}
