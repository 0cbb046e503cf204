/* Adapts a producer to its link. Only defaults adapt: a config that the user sets is obeyed.
 *
 * Sizes. Requests and batches start small and follow the measured rate, so that responses keep
 * arriving even if a tunnel's buffers hide the progress of a request. A batch is sized when it is
 * filled, so the backlog follows the rate too: otherwise buffer.memory would fill with small
 * batches before the first response, and could take minutes to flush or to commit.
 *
 * Deadlines. A batch that waits its turn at a leader that is acknowledging others, or that a quota
 * delays, is not late: delivery.timeout.ms and max.block.ms count from the last progress. */
#include "client/producer/producer_int.h"

#include "base/mem.h"

/* The time in which all requests in flight should complete. */
#define FLOW_TARGET_MS 2500
/* Half a second at 1 Mbit/s. */
#define FLOW_REQUEST_BYTES_MIN ((size_t)64 * 1024)
/* Below the brokers' default message.max.bytes. */
#define FLOW_DISTANT_BATCH_BYTES ((size_t)1000 * 1000)
/* Enough requests of the default max.request.size for all of the default buffer.memory. */
#define FLOW_DISTANT_IN_FLIGHT_MAX ((size_t)32)
/* With acks=0 batches do not grow: as many bytes as above in batches of the default batch.size. */
#define FLOW_RECEIPTS_MAX ((size_t)2048)
/* No response for this long suggests an outage, which all of buffer.memory is there to bridge. */
#define FLOW_OUTAGE_MS 10000
/* A tunnel acknowledges a request at once, and may then deliver it as slowly as 128 kbit/s. */
#define FLOW_TUNNEL_BYTES_PER_MS 16
/* The default request.timeout.ms, up to which a shorter default is extended. */
#define FLOW_REQUEST_TIMEOUT_MS 30000

static void flow_resize(struct producer *p, bool is_distant)
{
	struct producer_flow *f = &p->flow;
	size_t node_bytes = f->window.bytes / MAX(p->nodes.count, (size_t)1);
	size_t batch_bytes = PRODUCER_BATCH_GROW_BYTES;

	/* Without idempotence each increase in size costs a round trip: see part_risks_split(). */
	if (is_distant && p->is_idempotent)
		batch_bytes = FLOW_DISTANT_BATCH_BYTES;
	f->request_bytes = MAX(node_bytes / PRODUCER_IN_FLIGHT_MAX, FLOW_REQUEST_BYTES_MIN);
	f->request_bytes = MIN(f->request_bytes, p->request_bytes);
	if (f->adapts_batches)
		p->grow_bytes = MAX(p->batch_bytes, MIN(batch_bytes, f->request_bytes));
	if (f->adapts_backlog)
		f->backlog_bytes = f->window.bytes;
	/* Idempotence limits the batches in flight of each partition, not of the connection. */
	if (f->adapts_in_flight && p->is_idempotent && is_distant) {
		size_t count = node_bytes / MAX(f->request_bytes, FLOW_REQUEST_BYTES_MIN);

		count = MIN(count, FLOW_DISTANT_IN_FLIGHT_MAX);
		p->in_flight_max = (unsigned)MAX(count, (size_t)PRODUCER_IN_FLIGHT_MAX);
		p->client->peers.in_flight_max = p->in_flight_max;
	}
}

/* Waiting for receipts must not limit acks=0 to five small requests per round trip. */
static void flow_resize_receipts(struct producer *p, const struct prequest *r)
{
	size_t node_bytes = p->flow.window.bytes / MAX(p->nodes.count, (size_t)1);
	size_t count = MIN(node_bytes / MAX(r->bytes, p->batch_bytes), FLOW_RECEIPTS_MAX);

	p->in_flight_max = (unsigned)MAX(count, (size_t)PRODUCER_IN_FLIGHT_MAX);
	p->client->peers.in_flight_max = p->in_flight_max;
}

void producer_flow_init(struct producer *p)
{
	const struct client_config *cfg = p->client->cfg;

	p->flow = (struct producer_flow){
		/* With acks=0, a batch above the topic's max.message.bytes is lost unnoticed. */
		.adapts_batches = !client_config_is_set(cfg, CC_BATCH_SIZE) && p->acks != 0,
		.adapts_backlog = !client_config_is_set(cfg, CC_BUFFER_MEMORY) &&
				  p->block_ms > FLOW_OUTAGE_MS,
		.adapts_in_flight = !client_config_is_set(cfg, CC_MAX_IN_FLIGHT),
		.extends_delivery = !client_config_is_set(cfg, CC_DELIVERY_TIMEOUT_MS),
		.extends_block = !client_config_is_set(cfg, CC_MAX_BLOCK_MS),
		.extends_request = !client_config_is_set(cfg, CC_REQUEST_TIMEOUT_MS),
		.request_timeout_ms = client_config_int(cfg, CC_REQUEST_TIMEOUT_MS),
		.backlog_bytes = SIZE_MAX,
	};
	window_init(&p->flow.window, FLOW_TARGET_MS);
	p->grow_bytes = p->batch_bytes;
	flow_resize(p, false);
}

/* Without idempotence, the timeout of a request that was only late duplicates its records, or with
 * acks=0 loses them. So the console producer's default of 1.5 s yields to the library's, as far as
 * delivery.timeout.ms leaves time for retries. That includes other requests: a timeout fails the
 * whole connection. */
static void flow_raise_request_timeout(struct producer *p)
{
	struct producer_flow *f = &p->flow;

	if (p->is_idempotent || !f->extends_request)
		return;
	p->client->request_timeout_min_ms = MIN(p->delivery_ms / 4, FLOW_REQUEST_TIMEOUT_MS);
	f->request_timeout_ms = MAX(f->request_timeout_ms, p->client->request_timeout_min_ms);
}

void producer_flow_send(struct producer *p, struct prequest *r)
{
	struct producer_flow *f = &p->flow;

	flow_raise_request_timeout(p); /* a broker may have refused idempotence since the start */
	f->in_flight_bytes += r->bytes;
	r->pipeline_bytes = f->in_flight_bytes;
	r->call.attempt_ms = f->request_timeout_ms;
	if (f->extends_request && f->request_timeout_ms < FLOW_REQUEST_TIMEOUT_MS) {
		int64_t tunnel_ms = (int64_t)(r->pipeline_bytes / FLOW_TUNNEL_BYTES_PER_MS);

		r->call.attempt_ms =
			MIN(f->request_timeout_ms + tunnel_ms, FLOW_REQUEST_TIMEOUT_MS);
	}
	/* A quota delays a receipt without notice, and a timeout would lose the records. */
	if (p->acks == 0)
		r->call.attempt_ms = MAX(r->call.attempt_ms, p->delivery_ms);
	for (size_t i = 0; !f->extends_delivery && i < r->batch_count; i++)
		r->call.extend_until_ms =
			MAX(r->call.extend_until_ms, producer_flow_expiry_ms(p, r->batches[i]));
}

void producer_flow_done(struct producer *p, const struct prequest *r, int64_t now_ms)
{
	const struct peer *peer = r->call.attempt.peer;
	struct producer_flow *f = &p->flow;
	size_t old_bytes = f->window.bytes, old_grow_bytes = p->grow_bytes;

	f->in_flight_bytes -= r->bytes;
	if (r->call.rc < 0)
		return;
	r->node->progress_ms = MAX(now_ms, peer->throttled_until_ms);
	f->progress_ms = MAX(f->progress_ms, r->node->progress_ms);
	window_update(&f->window, r->pipeline_bytes,
		      peer_transfer_ms(peer, r->node->progress_ms - r->call.sent_ms));
	if (f->window.bytes != old_bytes)
		flow_resize(p, peer_is_distant(peer));
	if (r->has_receipt && f->adapts_in_flight && peer_is_distant(peer))
		flow_resize_receipts(p, r);
	if (p->grow_bytes < old_grow_bytes)
		schedule_all(p); /* lingering batches may be full now */
}

bool producer_flow_is_draining(const struct producer *p)
{
	/* Batches that merely linger need more records, not fewer. */
	if (p->request_count == 0 && p->pid_state != PID_ASKING)
		return false;
	return !p->trouble.code && client_now(p->client) - p->flow.progress_ms < FLOW_OUTAGE_MS;
}

void producer_flow_note_progress(struct ppart *part)
{
	const struct pnode *n = part->node;

	if (n && !part->refusal && (part->in_flight_count > 0 || part->heap == &n->parts))
		part->progress_ms = MAX(part->progress_ms, n->progress_ms);
}

int64_t producer_flow_expiry_ms(const struct producer *p, const struct pbatch *b)
{
	if (!p->flow.extends_delivery)
		return b->begun_ms + p->delivery_ms;
	return MAX(b->begun_ms, b->part->progress_ms) + p->delivery_ms;
}
