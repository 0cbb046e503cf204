/* What the cluster does, told to all pages that look on. One sampler asks for it, that of
 * `kavka top`, and only while somebody looks on. */
#ifndef KAVKA_CMD_WEB_LIVE_H
#define KAVKA_CMD_WEB_LIVE_H

#include "monitor/model.h"
#include "monitor/sampler.h"
#include "net/http_port.h"

#define LIVE_INTERVAL_MS 500

struct live {
	struct client *client;
	const struct http_port *port;
	/* Called when a connection was resumed. */
	void (*wake)(void *ctx);
	void *ctx;

	/* inside */
	struct top_model model;
	struct sampler sampler;
	struct timer timer;
	int64_t began_ms; /* of the last sample */
	struct list_node viewers;
	struct out cluster; /* the last event: empty when it is too old */
	uint64_t sample_count;
	bool is_over;
};

void live_init(struct live *l);
/* Lets go of all connections: they end when the server goes on. */
void live_stop(struct live *l);
/* After the server has ended. */
void live_fini(struct live *l);
/* The endless answer for one more page; NULL: no memory. */
struct MHD_Response *live_response(struct live *l, struct MHD_Connection *connection);

#endif
