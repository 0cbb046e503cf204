/* Inside of the client: client.c (life, loop, timers), call.c (requests and their retries), node.c
 * (brokers and the connections to them), reach.c (who can be reached), meta.c (metadata), coord.c
 * (coordinators), stall.c (frozen brokers).
 *
 * A node is a broker as metadata names it, or an address of bootstrap.servers. It has up to three
 * connections (net/peer.h): a broker answers the requests of one connection in order, so a fetch
 * that waits for records, or a member that waits for its group, must not hold up the rest. */
#ifndef KAVKA_CLIENT_CLIENT_INT_H
#define KAVKA_CLIENT_CLIENT_INT_H

#include "base/limits.h"
#include "base/rng.h"
#include "client/client.h"
#include "client/intercept.h"
#include "tls/tls.h"
#include "wire/header.h"

/* Requests of one connection that wait for answers, but for a producer's (its own config). */
#define CLIENT_IN_FLIGHT_MAX 4096
/* How often idle connections and old metadata are looked for. */
#define CLIENT_SWEEP_MS 10000
/* After so long without an answer that counts, people are told what is waited for. */
#define CLIENT_SILENCE_MS 3000

enum lane { LANE_MAIN, LANE_FETCH, LANE_GROUP, LANE_COUNT };

struct node {
	struct client *client;
	struct map_node map_node;	/* by id; bootstrap nodes are in no map */
	struct list_node list_node;     /* client's, or its retired_nodes */
	int32_t id;			/* -1, -2, ...: bootstrap */
	char *host, *rack;
	int32_t port;
	struct peer *peers[LANE_COUNT];
	bool is_late;			/* others are tried beside it: see reach.c */
	int64_t failing_ms;		/* first failure, 0: none; of one that was never reached */
	bool was_reached, is_told;
	/* Calls for any broker that it answered with "not here". One of Apache's holds on to a
	 * controller that lost its place as long as they are connected. */
	unsigned elsewhere_count;
	bool is_stalled; /* found frozen, and silent since: see stall.c */
	struct stall_probe *probe;
};

/* Consecutive transient failures of one API: see transient.c. */
struct failure_streak {
	int64_t start_ms;
	unsigned count;
	bool is_reported;
};

#define CLIENT_API_KEYS_MAX 128

struct coordinator {
	struct map_node map_node;	/* key: one byte of kind, then the name */
	char *key;
	size_t key_len;
	int32_t node_id;		/* -1: not known */
	int32_t last_node_id;		/* as last looked up, also once forgotten; -1 */
	bool is_asking;
	struct list_node waiting;	/* struct call, while is_asking */
	struct call call;
	struct find_coordinator_request request;
	struct str name;		/* the one key of `request` */
	struct client *client;
	unsigned attempt_count;
	int64_t failing_since_ms;
	bool is_told;			/* that there is none */
	struct coord_diagnosis *diagnosis; /* of why there is none; NULL: not under way */
	struct timer backoff;
};

struct meta {
	struct map topics, topic_ids;
	struct call call;
	struct arena arena;		/* of the request */
	bool is_asking, is_wanted, is_known, want_all;
	bool has_created;		/* the last request was for topics to be made */
	bool again;			/* wanted once more while asking */
	/* The request that is due or under way is just for this new topic: a producer that meets
	 * many topics does not refresh all of them each time. */
	struct client_topic *only;
	bool was_partial; /* the last response was to such a request */
	unsigned fail_count;
	unsigned missing_count; /* answers in a row without a topic or leader that is wanted */
	int64_t not_before_ms;
	uint64_t begun_count;		/* requests */
	uint64_t answered;		/* number of the last successful one that omits no topic */
	bool omits_topics;		/* the request under way does not name them all */
	int64_t updated_ms;
	int64_t refreshed_ms; /* by the first response, or the last one with all wanted topics */
	int32_t lost_id;                /* the broker whose connection broke last */
	unsigned lost_count;            /* answers since then by which it still leads */
	uint64_t version;		/* counts updates */
	struct timer timer;
	char *cluster_id;
	int32_t controller_id;
	struct err err;			/* of the last failure */
};

struct client_alias {
	struct host_port address;
	const struct client_alias *next;
};

struct client {
	uv_loop_t *loop, own_loop;
	struct client_config *cfg;
	char *client_id;
	bool is_controllers, is_freeing, is_interrupted;
	bool is_waiting;		/* in client_wait() */
	bool routing, route_again;
	struct peer_options peers;	/* of all connections */
	struct arena arena;		/* config text */
	struct rng rng;
	uv_timer_t uv_timer;
	struct timers timers;
	bool is_timer_closed;
	struct list_node watchers;

	struct node **bootstrap;
	unsigned bootstrap_count, bootstrap_at;
	struct map nodes;
	struct list_node node_list, retired_nodes;
	struct timer retire_timer;
	struct client_broker *brokers;	/* sorted */
	size_t broker_count;
	struct list_node waiting;	/* struct call */
	struct list_node failed;	/* struct call, to be told from the loop */
	struct timer fail_timer, route_timer, sweep_timer, stall_timer;
	int64_t trying_ms;		/* since when none was reached; 0: not trying */
	int64_t first_ready_ms;		/* when the first connection was ready; 0: none yet */
	int64_t unreachable_ms;
	int64_t request_timeout_min_ms; /* raises request.timeout.ms: see producer_flow.c */
	bool waits_for_bootstrap;
	struct timer unreachable_timer, late_timer;
	struct failure_streak streaks[CLIENT_API_KEYS_MAX];
	unsigned unretried_count;
	bool is_slow_told;
	bool had_quarter, had_advertised_quarter; /* the last bit of time for a connection */
	bool is_routed;			/* a broker was reached where it says that it is */
	bool has_ready_broker;          /* and it has completed a connection's setup there */
	unsigned misrouted_count;       /* connections that led to another cluster before that */
	bool advertised_failed;         /* that was given up once */
	struct timer advertised_timer;
	struct meta meta;
	struct map coordinators;
	struct protection *protection; /* see guard.c */
	uint64_t guard_version;        /* meta.version + 1 when it was looked up */
	client_interceptor *interceptor; /* NULL: none */
	const void *interceptor_ctx;
	const struct client_alias *aliases;
};

/* intercept.c: sets call->response if the interceptor has served the call. */
MUST_USE int intercept_offer(struct call *call, struct err *err);

/* client.c */
int64_t client_now(struct client *c);

/* call.c */
enum call_state { CALL_NEW, CALL_WAITING, CALL_QUEUED, CALL_SENT, CALL_FAILED, CALL_DONE };
void call_finish(struct call *call, int rc, const struct err *err);
/* The attempt failed: tries again later if that makes sense, else finishes. */
void call_retry(struct call *call, int rc, const struct err *err, bool was_sent);
void call_route_all(struct client *c);	/* soon */
void call_fail_all(struct client *c, int rc, const struct err *err);	/* those that wait */
/* Those that wait for a certain broker, not for any. */
void call_fail_routed(struct client *c, int rc, const struct err *err);
/* From the queue of a connection to those that wait. */
void call_unqueue(struct call *call);
/* Times out the call's connection if the request, or the connection's setup that it waits for, has
 * been silent for so long. */
void call_limit_silence(const struct call *call, int64_t silence_ms);
const char *call_target_text(const struct call *call, char text[256]);

/* release.c: the broker does not have the API, or a version that the request needs. Says in `err`
 * which release of Kafka has it, if that is known. */
void call_tell_release(const struct call *call, struct err *err);

/* node.c */
struct node *node_new(struct client *c, int32_t id, struct str host, int32_t port, struct str rack);
void node_free(struct node *n);
void node_retire(struct client *c, struct node *n);
void node_fail(struct node *n, const struct err *err);	/* closes its connections */
/* Why the last connection failed; NULL if one is ready, or none has failed. */
const struct err *node_failure(const struct node *n);
struct peer *node_peer(struct node *n, enum lane lane);
/* Opens a connection that will be needed soon, unless it has been used before. */
void node_preconnect(struct node *n, enum lane lane);
/* A connection has timed out. A VPN or NAT drops all connections at once, so those that have been
 * silent for `silence_ms` are replaced now rather than after one timeout each. */
void node_suspect_all(struct client *c, int64_t silence_ms);

/* reach.c */
void reach_init(struct client *c);
void reach_begin(struct client *c);	/* somebody shall be reached */
void reach_begin_node(struct client *c, const struct node *n);	/* this broker shall be */
void reach_connected(struct client *c, struct node *n);
void reach_ready(struct client *c);	/* some connection is */
/* A connection failed: would another attempt fail as well? Then those that wait are told. */
void reach_refused(struct client *c, const struct err *err);
/* A connection to a broker that was never reached failed, while others are reached: tells it
 * once. */
void reach_failed(struct client *c, struct node *n, const struct err *err);
/* An advertised address has led to another cluster or broker. True if bootstrapping again will not
 * help: then the calls that wait for a broker have failed. */
bool reach_misrouted(struct client *c);
/* Is nothing of what brokers advertise reachable? Then *err says so. */
bool reach_advertised_failed(struct client *c, struct err *err);
/* Address and reason of every place that was tried, "a:1: refused; b:2: timed out". */
int client_unreachable(struct client *c, struct err *err);

/* stall.c */
/* The call has been sent. If it is a read that stays unanswered, its broker is probed. */
void stall_watch(const struct call *call);
void stall_stop_probe(struct node *n);
/* How long a new connection, or an election, may take before it counts as an outage. */
int64_t client_patience_ms(struct client *c);

/* meta.c */
void meta_init(struct client *c);
void meta_fini(struct client *c);
struct node *meta_node(struct client *c, int32_t id);
/* client_refresh() for a caller that looks again after every response: with a backoff, since what
 * it lacks may never come. */
void meta_refresh_missing(struct client *c);
void meta_forget_nodes(struct client *c);	/* rebootstrap */
/* The connection to the broker broke: it may have moved, and others lead what it led. */
void meta_lost(struct client *c, int32_t id);

/* coord.c */
/* The node of the call's coordinator, or NULL: the call waits with the lookup, and returns to the
 * client's waiting calls when that ends. */
struct node *coord_node(struct call *call);
/* The FindCoordinator call that a waiting call depends on; NULL if there is none. */
struct call *coord_lookup(const struct call *call);
void coord_release_all(struct client *c);	/* returns all such calls now */
/* Caches a coordinator that the caller has found. */
void coord_set_group(struct client *c, struct str group, int32_t node_id);
/* Warns, once, that the group has no coordinator. */
void coord_warn_group(struct client *c, struct str group, const struct err *why);
void coord_fini(struct client *c);
/* E_UNREACHABLE if the group's coordinator cannot be connected to, or if there has been none for
 * CLIENT_SILENCE_MS: a new cluster has none until it has created the offsets topic. Else 0. */
MUST_USE int coord_check_group(struct client *c, struct str group, struct err *err);

#endif
