/* Listening sockets: shard 0 accepts. Connections go to the shards with partitions in turn, those
 * of controllers' listeners stay on shard 0.
 *
 * conn_quotas.h has the limits. Where a listener has no room accepting waits until there is some;
 * who may not come is accepted and closed. */
#ifndef KAVKA_BROKER_SERVER_LISTENER_H
#define KAVKA_BROKER_SERVER_LISTENER_H

#include "server/conn_quotas.h"

#define LISTENER_SOCKETS_MAX 16

struct listener_set;

/* One configured listener ("PLAINTEXT://localhost:9092"); a host name may give several sockets. */
struct listener_socket {
	struct listener_set *set;
	struct listener_quota *quota; /* of its name */
	bool is_polling;
	uv_poll_t poll;
	int fd;
	int port; /* as bound */
	int backlog;
};

/* Called on shard 0 for each accepted connection. Takes `fd` and `admission`. */
typedef void (*listener_accepted)(void *ctx, const char *listener_name, int fd,
				  struct admission *admission);

struct listener_set {
	struct server_shard *shard; /* shard 0 */
	listener_accepted accepted;
	void *ctx;
	struct listener_socket sockets[LISTENER_SOCKETS_MAX];
	unsigned socket_count;
	bool started;
	struct timer rest_timer;
	struct conn_quotas quotas;
	struct list_node refused; /* sockets that are closed in a while */
	unsigned refused_count;
};

void listener_set_init(struct listener_set *set, struct server_shard *shard,
		       listener_accepted accepted, void *ctx);

/* Binds; connections are refused until listener_set_start(), so that clients try another broker.
 * `name` must stay. Port 0: the kernel chooses; `port_out` gets the port bound. Errors name the
 * address and what to do. Any thread before the shard runs. */
MUST_USE int listener_add(struct listener_set *set, const char *name, const char *host, int port,
			  int backlog, int receive_buffer_bytes, int *port_out, struct err *err);

/* Whether other machines can reach the listener. */
bool listener_is_exposed(const struct listener_set *set, const char *name);

/* Takes the limits of connections. Shard 0, once it runs. */
void listener_set_configure(struct listener_set *set, const struct config *config);

/* Shard 0. Ends the process if another one has taken a port meanwhile. */
void listener_set_start(struct listener_set *set);
void listener_set_stop(struct listener_set *set);  /* shard 0; closes the sockets */
void listener_set_fini(struct listener_set *set);  /* after shard 0 has ended */

/* How many files the process may have open (ulimit -n). */
unsigned listener_file_limit(void);

#endif
