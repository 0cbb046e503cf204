/* Idempotent producers with five batches in flight and the retry rules of real clients write to
 * one partition, while the brokers' disks fill and empty. New producers keep arriving, since a
 * leader has no state for those. Every producer must finish, and every record that it reported as
 * delivered must be in the log once, in order.
 *
 *			librdkafka				Java
 * retriable error	drains, then resends all batches	resends one batch at a time
 * success		also acknowledges earlier batches
 * out of order		fatal for the next unacknowledged	bumps the epoch for the oldest
 *			sequence; otherwise bumps the epoch	batch; otherwise retries
 *
 * A bump renumbers all unacknowledged batches. Both kinds drain before they turn to a new leader.
 * Source: rd_kafka_handle_Produce_error() in librdkafka, TransactionManager.canRetry(). */
#include "sim/clients.h"

#define TOPIC "retries"
#define PRODUCER_COUNT 40
#define FIRST_PRODUCER_ID 1000000000 /* beyond those that the controller allocates */
#define BATCH_COUNT 20               /* per producer, of one record each */
#define IN_FLIGHT_MAX 5
#define ABANDON_ONE_IN 16
#define STEP_US 5000
#define BACKOFF_US 100000
#define ARRIVAL_US 200000 /* between producers */
#define DISK_CHANGE_ONE_IN 20
#define LIMIT_US 120000000

enum retry_rules { RULES_LIBRDKAFKA, RULES_JAVA };
enum delivery_state { QUEUED, IN_FLIGHT, DELIVERED, ABANDONED };

struct delivery {
	struct sender *sender;
	enum delivery_state state;
	bool is_retry;
	bool may_be_stored;
	bool is_stored; /* found by the final check */
};

struct sender {
	struct client client;
	enum retry_rules rules;
	int index;
	int16_t producer_epoch;
	struct delivery batches[BATCH_COUNT];
	int epoch_start; /* the batch with sequence 0 */
	int acked_end;   /* the batch after the last acknowledged one */
	int stored_end;  /* the same in the final check */
	int in_flight_count;
	int32_t leader; /* of the batches in flight */
	int64_t resume_us;
	bool is_draining, wants_bump;
};

/* ---- A producer ------------------------------------------------------------------------------ */

/* The first batch without a result, or BATCH_COUNT. */
static int sender_oldest(const struct sender *p)
{
	int i = 0;

	while (i < BATCH_COUNT &&
	       (p->batches[i].state == DELIVERED || p->batches[i].state == ABANDONED))
		i++;
	return i;
}

static void sender_acked(struct sender *p, int index)
{
	p->batches[index].state = DELIVERED;
	p->acked_end = MAX(p->acked_end, index + 1);
	for (int i = 0; i < index && p->rules == RULES_LIBRDKAFKA; i++)
		if (p->batches[i].state == QUEUED)
			p->batches[i].state = DELIVERED;
}

static void sender_refused(struct sender *p, int index, int error)
{
	struct sim *s = p->client.sim;
	struct delivery *d = &p->batches[index];
	bool is_oldest = index == sender_oldest(p);

	d->state = QUEUED;
	d->is_retry = true;
	p->is_draining = p->rules == RULES_LIBRDKAFKA;
	p->resume_us = sim_now_us(s) + BACKOFF_US;
	client_refresh(&p->client);
	if (error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
		if (p->rules == RULES_LIBRDKAFKA && index <= p->acked_end)
			sim_fail(s, "producer %d: fatal sequence error for batch %d", p->index,
				 index);
		p->wants_bump |= p->rules == RULES_LIBRDKAFKA || is_oldest;
	} else if (error == KERR_KAFKA_STORAGE_ERROR || error == KERR_NOT_ENOUGH_REPLICAS) {
		if (is_oldest && !d->may_be_stored && world_below(&s->world, ABANDON_ONE_IN) == 0)
			d->state = ABANDONED;
	} else if (kafka_error_is_retriable(error)) {
		d->may_be_stored = true;
	} else {
		sim_fail(s, "producer %d, batch %d: %s", p->index, index, kafka_error_name(error));
	}
}

static void sender_send_done(void *owner, const void *response)
{
	const struct produce_response *m = response;
	struct delivery *d = owner;
	struct sender *p = d->sender;
	int index = (int)(d - p->batches);
	int error = m ? m->responses->partition_responses->error_code : KERR_NETWORK_EXCEPTION;

	p->in_flight_count--;
	if (error == KERR_NONE)
		sender_acked(p, index);
	else
		sender_refused(p, index, error);
}

static void sender_send(struct sender *p, int index)
{
	struct sim *s = p->client.sim;
	struct client_produce produce = {.acks = -1, .version = 11};
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	const uint8_t value[] = {(uint8_t)p->index, (uint8_t)index};
	struct batch_builder builder;

	options.producer_id = FIRST_PRODUCER_ID + p->index;
	options.producer_epoch = p->producer_epoch;
	options.base_sequence = index - p->epoch_start;
	batch_builder_init(&builder, &options);
	if (batch_builder_add(&builder, env_wall_ms(&s->node[s->nodes].env), SLICE_NULL,
			      (struct slice){.data = value, .len = sizeof(value)}, NULL, 0) < 0 ||
	    batch_builder_finish(&builder, NULL, &produce.records) < 0)
		sim_fail(s, "cannot build a batch");
	batch_builder_fini(&builder);
	p->batches[index].sender = p;
	p->batches[index].state = IN_FLIGHT;
	p->in_flight_count++;
	p->leader = p->client.leader[0];
	client_produce(&p->client, &produce, sender_send_done, &p->batches[index]);
	slice_unref(&produce.records);
}

/* Sends the next batch, if the rules allow it. */
static void sender_step(struct sender *p)
{
	int oldest = sender_oldest(p);
	int next = oldest;

	while (next < BATCH_COUNT && p->batches[next].state != QUEUED)
		next++;
	if (next == BATCH_COUNT || next - oldest >= IN_FLIGHT_MAX ||
	    sim_now_us(p->client.sim) < p->resume_us || client_wait(&p->client, 0) > 0)
		return;
	if (p->in_flight_count > 0 &&
	    (p->is_draining || p->wants_bump || p->leader != p->client.leader[0]))
		return;
	if (p->rules == RULES_JAVA && p->batches[next].is_retry && next != oldest)
		return;
	if (p->wants_bump) {
		p->producer_epoch++;
		p->epoch_start = p->acked_end = oldest;
	}
	p->is_draining = p->wants_bump = false;
	sender_send(p, next);
}

/* ---- The scenario ---------------------------------------------------------------------------- */

static void retries_create_done(void *owner, const void *response);

static void retries_create(void *ctx)
{
	const struct create_topics_request_creatable_topic topic = {
		.name = STR_LIT(TOPIC), .num_partitions = 1, .replication_factor = 3};

	client_create_topic(ctx, &topic, retries_create_done, ctx);
}

static void retries_create_done(void *owner, const void *response)
{
	if (!client_has_created(response))
		client_at(owner, BACKOFF_US / 1000, retries_create, owner);
}

static void retries_check_record(void *ctx, const struct record *r)
{
	struct sender *p = (struct sender *)ctx + r->value.data[0];
	int index = r->value.data[1];

	if (index < p->stored_end)
		sim_fail(p->client.sim, "producer %d: batch %d is stored twice or out of order",
			 p->index, index);
	p->batches[index].is_stored = true;
	p->stored_end = index + 1;
}

static void retries_check(struct sim *s, struct sender *senders, const struct partition *leader)
{
	records_each(s, leader, retries_check_record, senders);
	for (int i = 0; i < PRODUCER_COUNT; i++) {
		for (int k = 0; k < BATCH_COUNT; k++) {
			const struct delivery *d = &senders[i].batches[k];

			if (d->state == DELIVERED && !d->is_stored)
				sim_fail(s, "producer %d: delivered batch %d is lost", i, k);
		}
	}
}

/* The leader in the newest epoch, or NULL. */
static const struct partition *retries_leader(const struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++)
		if (checks_epoch_on(s, i, TOPIC, 0) == checks_epoch(s, TOPIC, 0))
			return checks_leader_on(s, i, TOPIC, 0);
	return NULL;
}

void scenario_retries(struct sim *s)
{
	struct sender *senders = xcalloc(PRODUCER_COUNT, sizeof(*senders));
	int64_t start_us = sim_now_us(s);
	int64_t faults_end_us = start_us + (int64_t)PRODUCER_COUNT * ARRIVAL_US;
	bool is_done = false;

	s->world.faults.delay_us_max = (int64_t)IN_FLIGHT_MAX * STEP_US; /* fills the pipelines */
	for (int i = 0; i < PRODUCER_COUNT; i++) {
		client_init(&senders[i].client, s);
		senders[i].client.topic = STR_LIT(TOPIC);
		senders[i].rules = i % 2 ? RULES_JAVA : RULES_LIBRDKAFKA;
		senders[i].index = i;
		senders[i].resume_us = start_us + (int64_t)i * ARRIVAL_US;
	}
	retries_create(&senders[0].client);
	while (!is_done || !retries_leader(s)) {
		int64_t now_us = sim_now_us(s);

		if (now_us - start_us > LIMIT_US)
			sim_fail(s, "producers are stuck, although the disks have room again");
		for (unsigned i = 0; i < s->nodes; i++)
			if (world_below(&s->world, DISK_CHANGE_ONE_IN) == 0)
				s->node[i].is_full = !s->node[i].is_full && now_us < faults_end_us;
		is_done = true;
		for (int i = 0; i < PRODUCER_COUNT; i++) {
			sender_step(&senders[i]);
			is_done &= sender_oldest(&senders[i]) == BATCH_COUNT;
		}
		while (world_step(&s->world, now_us + STEP_US))
			;
	}
	retries_check(s, senders, retries_leader(s));
}
