/* Counters of one shard: what /metrics shows beside what follows from the shard's state.
 *
 * Each shard has its own and is the only one to touch it; who scrapes asks every shard in turn and
 * adds up. names.def says what each of them means, text.h prints them.
 * Source: BrokerTopicMetrics, RequestMetrics, SocketServer, Selector (kafka.server, kafka.network).
 */
#ifndef KAVKA_BROKER_METRICS_METRICS_H
#define KAVKA_BROKER_METRICS_METRICS_H

#include "base/buf.h"
#include "base/map.h"

/* Keys of APIs, and behind them Fetch by followers, which is counted apart. */
#define METRICS_API_COUNT 128
#define METRICS_FETCH_FOLLOWER 127
/* Error codes from -1 on. */
#define METRICS_ERROR_COUNT 160
#define METRICS_LISTENER_COUNT 16

/* Durations in powers of two of microseconds: bucket i counts d < 2^i. */
#define HISTOGRAM_BUCKETS 40

struct histogram {
	uint64_t buckets[HISTOGRAM_BUCKETS];
	uint64_t count;
	uint64_t sum_us;
};

void histogram_add(struct histogram *h, int64_t us);
void histogram_merge(struct histogram *to, const struct histogram *from);
/* Those of `h` that came after `before`, an earlier state of it. */
struct histogram histogram_since(const struct histogram *h, const struct histogram *before);
/* The quantile q (0..1) in milliseconds, as if durations were spread evenly over their bucket. */
double histogram_quantile_ms(const struct histogram *h, double q);

/* Of tiered storage. */
enum remote_counter {
	REMOTE_COPY_BYTES,
	REMOTE_COPY_REQUESTS,
	REMOTE_COPY_ERRORS,
	REMOTE_FETCH_BYTES,
	REMOTE_FETCH_REQUESTS,
	REMOTE_FETCH_ERRORS,
	REMOTE_DELETE_REQUESTS,
	REMOTE_DELETE_ERRORS,
	REMOTE_RESTORE_REQUESTS,
	REMOTE_RESTORE_ERRORS,
	REMOTE_COUNTERS,
};

struct topic_metrics {
	struct map_node node;
	char *name;		/* NULL: all topics */
	uint64_t bytes_in, bytes_out, messages_in, bytes_rejected;
	uint64_t produce_requests, fetch_requests, failed_produce_requests, failed_fetch_requests;
	uint64_t remote[REMOTE_COUNTERS];
};

enum request_time {
	TIME_TOTAL, /* of every request, the others of some */
	TIME_QUEUE,
	TIME_LOCAL,
	TIME_REMOTE,
	TIME_RESPONSE_QUEUE,
	TIME_RESPONSE_SEND,
	TIME_THROTTLE,
	REQUEST_TIMES,
};

struct request_metrics {
	struct histogram times[REQUEST_TIMES];
	uint64_t errors[METRICS_ERROR_COUNT];
};

struct listener_metrics {
	uint64_t created, closed;
	uint64_t bytes_in, bytes_out; /* of connections that are closed */
	uint64_t logins, failed_logins, relogins, failed_relogins;
};

struct metrics {
	struct topic_metrics all;
	struct map topics;	/* struct topic_metrics */
	struct request_metrics *requests[METRICS_API_COUNT]; /* NULL: there was none */
	struct listener_metrics listeners[METRICS_LISTENER_COUNT];
	uint64_t expired_connections;
	uint64_t unclean_elections;         /* seen in the metadata, by shard 0 */
	uint64_t allowed, denied;           /* by the authorizer */
	int64_t waiting[METRICS_API_COUNT]; /* parts of requests that wait on this shard */
};

struct metrics *metrics_new(void);
void metrics_free(struct metrics *m);

/* The counters of a topic, made when missing. Borrowed until metrics_forget_topic. Count in `all`
 * as well. */
struct topic_metrics *metrics_topic(struct metrics *m, struct str name);
void metrics_forget_topic(struct metrics *m, struct str name);
void metrics_forget_topics(struct metrics *m);

struct request_metrics *metrics_request_new(struct metrics *m, int api);
static inline struct request_metrics *metrics_request(struct metrics *m, int api)
{
	return m->requests[api] ? m->requests[api] : metrics_request_new(m, api);
}

/* Adds everything of `from` to `to` (a collector's own). */
void metrics_merge(struct metrics *to, const struct metrics *from);
void request_metrics_merge(struct request_metrics *to, const struct request_metrics *from);

#endif
