/* What the cluster does, told to all pages that look on. One sampler asks for it, that of
 * `kavka top`, and only while somebody looks on.
 *
 * Each sample is encoded and stored once for all viewers. A viewer that has the previous state
 * receives the changes; a new one, or one that was too slow and missed a sample, receives the whole
 * state. So nothing queues up for a viewer beyond the message that it is being sent. */
#ifndef KAVKA_CMD_WEB_LIVE_H
#define KAVKA_CMD_WEB_LIVE_H

#include "cmd/web/sse.h"
#include "cmd/web/state.h"

#include "http/server.h"
#include "monitor/sampler.h"

#define LIVE_INTERVAL_MS 500

struct live {
	struct client *client;
	const char *servers; /* the bootstrap servers, which identify a lab */
	/* Called when a connection was resumed. */
	void (*wake)(void *ctx);
	void *ctx;

	/* inside */
	struct top_model model;
	struct sampler sampler;
	struct timer timer;
	int64_t began_ms; /* of the last sample */
	struct list_node viewers;
	struct state_cuts cuts;
	/* Of the last sample; empty or NULL when it is too old, or nobody needs them. */
	struct sse report, whole, changes;
	json_t *state;
	uint64_t sample_count;
	bool is_over;
};

void live_init(struct live *l);
/* Lets go of all connections: they end when the server goes on. */
void live_stop(struct live *l);
/* After the server has ended. */
void live_fini(struct live *l);

struct live_format {
	bool has_changes;   /* the state and its changes, instead of a report of each sample */
	bool is_compressed; /* gzip */
};

/* Responds to `call` with the event stream. */
void live_respond(struct live *l, struct http_call *call, struct live_format format);

#endif
