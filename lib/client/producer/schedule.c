/* Which batch a producer sends next. A partition whose next batch waits only for time to pass, or
 * for room at its leader, is in one heap, ordered by the time at which the batch is due:
 *
 *	pnode.parts		of its leader (-1: unknown), until linger.ms is over and the leader
 *				takes another request
 *	producer.backoffs	until the backoff after a failed attempt is over
 *
 * A partition that waits for anything else (a response, a new epoch, AddPartitionsToTxn) is in no
 * heap. So the cost of a request does not depend on the partitions that are not in it.
 *
 * Whatever may let a batch leave earlier, or go to another broker, must be followed by
 * schedule_part() or schedule_all(). Holding a batch back needs no call: schedule_next() checks a
 * partition again before it returns its batch. */
#include "client/producer/producer_int.h"

#include "base/clock.h"

static struct ppart *schedule_top(const struct heap *heap)
{
	struct heap_node *top = heap_top(heap);

	return top ? CONTAINER_OF(top, struct ppart, due) : NULL;
}

/* The oldest batch that is not in flight. */
static struct pbatch *part_unsent(struct ppart *part)
{
	struct pbatch *b = LIST_LAST(&part->batches, struct pbatch, link);

	/* The usual case, without a cache miss for each batch in flight. */
	if (part->batch_count == part->in_flight_count + 1 && !b->in_flight)
		return b;
	LIST_FOREACH (&part->batches, b, struct pbatch, link)
		if (!b->in_flight)
			return b;
	return NULL;
}

/* The batches sent from the oldest unacknowledged one on: a broker recognizes a retry only among
 * its last few. */
static unsigned part_window(struct ppart *part)
{
	const struct pbatch *first = LIST_FIRST(&part->batches, struct pbatch, link);

	return part->in_flight_count + (first ? first->overtaken_count : 0);
}

/* Brokers refuse null keys in a compacted topic, and timestamps beyond the topic's limits. */
static bool batch_risks_isolation(const struct producer *p, const struct pbatch *b)
{
	if (!p->options.isolates_invalid || p->acks == 0)
		return false;
	if (b->part->had_invalid || (b->has_null_key && !b->part->accepts_null_keys))
		return true;
	/* Records with the same timestamp fail together, so none is resent. */
	if (!b->has_given_timestamp || b->min_timestamp == b->max_timestamp)
		return false;

	int64_t now_ms = clock_wall_ms();

	return b->max_timestamp > now_ms || now_ms - b->min_timestamp > b->part->accepted_age_ms;
}

/* Whether a batch in flight may have grown beyond the topic's max.message.bytes, or have an invalid
 * record. It would be split and resent, and only sequence numbers could keep later batches from
 * overtaking it. */
static bool part_risks_split(const struct producer *p, struct ppart *part)
{
	size_t safe_bytes = MAX(part->accepted_bytes, p->batch_bytes + BATCH_HEADER_BYTES);
	unsigned left = part->in_flight_count;
	struct pbatch *b;

	LIST_FOREACH (&part->batches, b, struct pbatch, link) {
		if (left == 0)
			break;
		if (b->in_flight && b->record_count > 1 &&
		    (b->data.len > safe_bytes || batch_risks_isolation(p, b)))
			return true;
		left -= b->in_flight;
	}
	return false;
}

/* The partition's next batch, unless ordering or the transaction holds it back. */
static struct pbatch *part_sendable(struct producer *p, struct ppart *part)
{
	if (part->batch_count == part->in_flight_count || txn_awaits_renewal(p))
		return NULL;
	/* A limit of one request keeps the order, so it also holds across a change of leader. */
	if (part->in_flight_count > 0 && p->in_flight_max == 1)
		return NULL;
	if (part->in_flight_count > 0 && (part->is_retrying || p->pid_state == PID_WAIT))
		return NULL;
	if (!txn_has(p, part) || (!p->is_idempotent && part_risks_split(p, part)))
		return NULL;
	/* Brokers accept any sequence number from an unknown producer: if the first batch is
	 * rejected while later ones are in flight, its retry would be appended after them. */
	if (p->is_idempotent &&
	    part_window(part) >= (part->is_numbered ? PRODUCER_IN_FLIGHT_MAX : 1))
		return NULL;
	if (p->pid_state == PID_WAIT && !idempotence_is_open(part))
		return NULL;
	return part_unsent(part);
}

/* Not before the partition's previous batch was sent, so that partitions take turns: one with a
 * backlog of old batches does not starve the others. */
static int64_t batch_due_ms(const struct producer *p, const struct pbatch *b)
{
	const struct ppart *part = b->part;
	size_t enough = part->in_flight_count > 0 ? p->grow_bytes : p->batch_bytes;
	bool is_complete = b->is_finished || b->is_closed || b->link.next != &part->batches ||
			   batch_builder_bytes(&b->builder) >= enough;

	return MAX(b->begun_ms + (is_complete ? 0 : p->linger_ms), part->sent_ms);
}

void schedule_remove(struct ppart *part)
{
	if (part->heap)
		heap_remove(part->heap, &part->due);
	part->heap = NULL;
}

static void schedule_put(struct ppart *part, struct heap *heap, int64_t due_ms)
{
	if (part->heap == heap && part->due.when == due_ms)
		return;
	schedule_remove(part);
	heap_push(heap, &part->due, due_ms);
	part->heap = heap;
}

void schedule_part(struct producer *p, struct ppart *part, int64_t now_ms)
{
	const struct client_partition *known = ppart_metadata(part);
	struct pbatch *b = part_sendable(p, part);
	int32_t leader = known ? MAX(known->leader, -1) : -1;

	if (!b) {
		p->txn.has_new_parts |= part->batch_count > 0 && !txn_has(p, part);
		schedule_remove(part);
		return;
	}
	/* The backoff spares the broker that failed: a new leader is tried at once. */
	if (b->not_before_ms > now_ms && (known ? known->leader_epoch : -1) <= b->leader_epoch) {
		schedule_put(part, &p->backoffs, b->not_before_ms);
		return;
	}
	if (!part->node || part->node->id != leader)
		part->node = produce_node(p, leader);
	schedule_put(part, &part->node->parts, batch_due_ms(p, b));
}

void schedule_all(struct producer *p)
{
	int64_t now_ms = client_now(p->client);
	struct ppart *part;

	LIST_FOREACH (&p->active, part, struct ppart, active)
		schedule_part(p, part, now_ms);
}

void schedule_end_backoffs(struct producer *p, int64_t now_ms)
{
	for (struct ppart *part = schedule_top(&p->backoffs); part && part->due.when <= now_ms;
	     part = schedule_top(&p->backoffs))
		schedule_part(p, part, now_ms);
}

bool schedule_is_due(const struct producer *p, const struct ppart *part, int64_t now_ms)
{
	/* A batch cannot fill while the buffer takes no records. */
	bool skips_linger = p->is_flushing || p->stats.buffered_bytes > p->memory_bytes / 2 ||
			    (p->stats.buffered_bytes > p->flow.backlog_bytes &&
			     p->request_count > 0 && p->flow.adapts_batches);

	return part->heap && part->heap != &p->backoffs &&
	       (part->due.when <= now_ms || skips_linger);
}

struct pbatch *schedule_next(struct producer *p, struct pnode *n, int64_t now_ms)
{
	for (struct ppart *part = schedule_top(&n->parts); part && schedule_is_due(p, part, now_ms);
	     part = schedule_top(&n->parts)) {
		schedule_part(p, part, now_ms);
		if (part->heap == &n->parts && schedule_is_due(p, part, now_ms))
			return part_unsent(part);
	}
	return NULL;
}

int64_t schedule_wake_ms(struct producer *p, int64_t now_ms)
{
	const struct ppart *part = schedule_top(&p->backoffs);
	int64_t wake_ms = part ? part->due.when : INT64_MAX;
	struct pnode *n;

	LIST_FOREACH (&p->node_list, n, struct pnode, link) {
		part = schedule_top(&n->parts);
		if (part && !schedule_is_due(p, part, now_ms))
			wake_ms = MIN(wake_ms, part->due.when);
	}
	return wake_ms;
}

bool schedule_is_complete(struct producer *p)
{
	struct ppart *part;

	LIST_FOREACH (&p->active, part, struct ppart, active) {
		const struct pbatch *b = part_sendable(p, part);

		if (b &&
		    (!part->heap || part->due.when > MAX(batch_due_ms(p, b), b->not_before_ms)))
			return false;
	}
	return true;
}
