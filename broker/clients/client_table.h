/* One shard's clients, by principal, host and client id.
 *
 * A connection attaches to its client's row with its first request, and from then on counts there
 * without a lookup or an allocation. A row has a fixed size. It exists while it has a connection,
 * and then joins a bounded queue of disconnected rows, the oldest of which is reused. So the table
 * has at most one row for each connection, plus that bound, however many client ids it sees.
 *
 * Shard only; pure: the caller passes the monotonic time. */
#ifndef KAVKA_BROKER_CLIENTS_CLIENT_TABLE_H
#define KAVKA_BROKER_CLIENTS_CLIENT_TABLE_H

#include "base/list.h"
#include "clients/node_table.h"
#include "clients/position_table.h"

/* The disconnected rows of a broker, which its shards divide among them. The positions get a third
 * as many bytes, so both together take 4 MiB. */
#define CLIENT_DISCONNECTED_MAX 768
#define CLIENT_ROW_BYTES_MAX 4096
/* Of one row. The least recent one is replaced, but a single error before any series. */
#define CLIENT_TOPICS_MAX 32
#define CLIENT_ERRORS_MAX 6
/* A row's tallies cover the current period of this length, and the previous one. */
#define CLIENT_SHAPES_PERIOD_MS ((int64_t)2 * 60 * 1000)

struct client_row;
struct client_table;
struct image;

/* Part of a connection. A zeroed one is detached. */
struct client_conn {
	struct client_row *row; /* NULL: detached */
	struct list_node link;
	int64_t opened_ms;         /* set by the caller */
	int64_t used_ms;           /* the last request other than a metadata refresh */
	struct client_row *moving; /* a copy of its row, while it moves to another shard */
	int software;              /* its index in the row; -1: unknown */
	struct position_reader *reader;
};

struct client_request {
	int64_t now_ms;
	int64_t bytes_in, bytes_out, throttle_ms, splittable_count;
	int16_t api_key, api_version;
	bool has_acks_zero;
};

enum topic_access { TOPIC_ACCESS_WRITE, TOPIC_ACCESS_READ, TOPIC_ACCESS_COUNT };

struct client_table *client_table_new(unsigned disconnected_max, int64_t now_ms);
void client_table_free(struct client_table *t); /* NULL is fine */

/* Whether the connection is attached under this client id. Every request has its own. */
bool client_conn_has_id(const struct client_conn *c, struct str client_id);
/* Attaches the connection, which leaves its previous row, if any. */
void client_conn_attach(struct client_table *t, struct client_conn *c,
			const struct node_activity_sender *sender, struct str software_name,
			struct str software_version, int64_t now_ms);
/* Undoes that, without counting a closed connection. */
void client_conn_detach(struct client_table *t, struct client_conn *c, int64_t now_ms);
/* These three accept a detached connection. One that moves leaves its counts behind. */
void client_conn_close(struct client_table *t, struct client_conn *c, int64_t now_ms);
void client_conn_leave(struct client_table *from, struct client_conn *c, int64_t now_ms);
void client_conn_join(struct client_table *to, struct client_conn *c, int64_t now_ms);

/* Counts a request of an attached connection. */
void client_conn_count(struct client_conn *c, const struct client_request *request);
/* Add to the request that was counted last. An error counts once for each request and resource. */
void client_conn_add_topic(struct client_conn *c, struct uuid topic_id, enum topic_access access);
void client_conn_add_shape(struct client_conn *c, enum request_shape shape, int64_t count,
			   int64_t sum);
void client_conn_add_error(struct client_conn *c, int16_t error_code, enum error_reason reason,
			   struct node_activity_resource resource);
void client_conn_add_fetch(struct client_table *t, struct client_conn *c,
			   const struct client_fetch *fetch);
void client_conn_add_lookup(struct client_table *t, struct client_conn *c, uint64_t bits);

/* Sets the clients of `out` and their coverage, in `arena`. `image` names the topics.
 * A client has only `uses`, from which the caller derives `writes` and `reads`. */
void client_table_describe(const struct client_table *t, const struct image *image, int64_t now_ms,
			   struct arena *arena, struct node_activity *out);
const struct position_table *client_table_positions(const struct client_table *t);
struct node_table *client_table_nodes(struct client_table *t);

#endif
