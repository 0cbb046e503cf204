/* How many connections there may be, and how fast new ones may come. Shard 0 asks here before and
 * after it accepts one.
 *
 *	max.connections		of all listeners; but the inter-broker listener is always served if
 *				there is another one: a connection there that nobody used for long
 *				is closed instead. listener.name.NAME.max.connections holds for
 *				each listener, also that one
 *	max.connections.per.ip	of one address; the overrides name hosts
 *	max.connection.creation.rate	a second; likewise
 *	connection_creation_rate	the quotas of addresses: who comes too fast is closed
 *	descriptors, memory	near `capacity`, each new connection closes the client's
 *				that was not used for longest. Accepting goes on, because only a
 *				request tells a follower from a client
 *
 * Each accepted connection holds one admission, which its shard gives back when the connection has
 * ended.
 * Source: ConnectionQuotas in core/src/main/scala/kafka/network/SocketServer.scala */
#ifndef KAVKA_BROKER_SERVER_CONN_QUOTAS_H
#define KAVKA_BROKER_SERVER_CONN_QUOTAS_H

#include "base/map.h"
#include "config/config.h"
#include "server/conn_evict.h"
#include "server/host_numbers.h"
#include "server/shard_int.h"

#define LISTENERS_MAX 16

struct image;

struct listener_quota {
	const char *name;
	bool is_inter_broker;
	int64_t conn_count, conn_max;
	int64_t rate_max;       /* INT32_MAX: none */
	int64_t rests_until_ms; /* accepts nothing before */
};

/* Numbers that may have to be looked up before they hold. */
struct host_limits {
	const char *config; /* what they are of, for the log */
	struct host_numbers *now, *next;
};

struct conn_quotas {
	struct server_shard *shard; /* shard 0 */
	struct listener_quota listeners[LISTENERS_MAX];
	unsigned listener_count;
	int64_t conn_count, conn_max;
	int64_t node_count;  /* of conn_count: other brokers and controllers */
	int64_t capacity;    /* other connections for which there are descriptors and memory */
	bool is_controllers; /* its connections are on shard 0 */
	/* conn_quotas_limit_memory() has lowered capacity */
	bool is_memory_bound;
	int64_t rate_max;
	int64_t per_ip_max;
	char *per_ip_text; /* that the overrides were made of */
	struct host_limits per_ip, ip_rates;
	struct map ips;         /* struct conn_ip: those that have connections */
	int64_t admitted_count; /* since the start */
	struct conn_evictions evictions;
	void (*released)(void *ctx); /* there may be room again */
	void *ctx;
};

/* The admission of one accepted connection. */
struct admission {
	struct task task; /* carries it back to shard 0 */
	struct conn_quotas *quotas;
	struct listener_quota *listener;
	struct conn_ip *ip;
	int64_t serial;  /* in the order of admission */
	bool is_of_node; /* shard 0 only */
};

/* Without limits until conn_quotas_configure(). */
void conn_quotas_init(struct conn_quotas *q, struct server_shard *shard,
		      void (*released)(void *ctx), void *ctx);
void conn_quotas_fini(struct conn_quotas *q);

/* Lowers `capacity` to the connections that fit into `bytes`, not counting their requests. */
void conn_quotas_limit_memory(struct conn_quotas *q, int64_t bytes, bool has_tls);

/* A new one, or the one of that name, which it borrows. */
struct listener_quota *conn_quotas_listener(struct conn_quotas *q, const char *name);

/* Takes the limits from the configs. `may_wait`: host names are looked up before it returns, and
 * one that is unknown is an error; else they hold as soon as they are known. */
MUST_USE int conn_quotas_configure(struct conn_quotas *q, const struct config *config,
				   bool may_wait, struct err *err);
/* Takes the quotas of addresses from the metadata, if they have changed since `before` (NULL: none
 * were taken yet). */
void conn_quotas_apply(struct conn_quotas *q, const struct image *before,
		       const struct image *after);

/* Whether that listener may accept one more. */
bool conn_quotas_has_room(const struct conn_quotas *q, const struct listener_quota *l);

static inline int64_t conn_quotas_capacity_left(const struct conn_quotas *q)
{
	return q->capacity - (q->conn_count - q->node_count);
}

/* A connection was accepted. NULL: it must be closed, in `wait_ms`. Else the listener accepts no
 * other one for `wait_ms`. */
struct admission *conn_quotas_admit(struct conn_quotas *q, struct listener_quota *l,
				    const struct sockaddr *peer, int64_t *wait_ms);
/* Any thread, once. The peer is another node: `capacity` does not apply. NULL is fine. */
void admission_note_node(struct admission *admission);
/* Any thread. Takes `admission`; NULL is fine. */
void admission_release(struct admission *admission);

#endif
