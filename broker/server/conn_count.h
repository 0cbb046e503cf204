/* Counts connections and their requests in the shard's metrics (metrics/metrics.h). */
#ifndef KAVKA_BROKER_SERVER_CONN_COUNT_H
#define KAVKA_BROKER_SERVER_CONN_COUNT_H

#include "metrics/metrics.h"
#include "server/server_conn.h"

/* The counters of the connection's listener. */
struct listener_metrics *conn_metrics(const struct server_conn *sc);
/* Counts a closed connection, and its final byte counts. */
void conn_count_closed(struct server_conn *sc);
/* Counts a successful or failed authentication, once a SASL request has its response. */
void conn_count_login(const struct server_conn *sc, const struct request *r);

/* Whether the request belongs to the sample that is timed in detail. */
bool request_is_sampled(const struct request *r);
/* Counts a finished request. `now_us` is monotonic. Returns whether it has any error. */
bool request_count(const struct request *r, int64_t now_us);
/* Records when the response was ready, left the queue, and had been sent. */
void request_count_sent(const struct request *r, int64_t ready_us, int64_t left_us,
			int64_t sent_us);
/* For a timed request. While any quota exists, all requests are timed. */
void request_count_throttle(const struct request *r, int64_t throttle_ms);

#endif
