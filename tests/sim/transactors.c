/* Transactional producers: each transaction writes one number to two partitions of "transfers", and
 * then commits or aborts. Occasionally a producer crashes within a transaction, or stalls beyond
 * its transaction timeout; its requests may still be in flight when it restarts with the same
 * transactional id. Some are moved to the last epochs of their producer id.
 *
 * A read_committed consumer sees each committed number in both partitions, once and in order, and
 * no number of an uncommitted transaction. If the producer never learned the outcome, the number is
 * in both partitions or in neither.
 *
 * One producer uses the old protocol, and two use transaction version 2, also where the feature
 * is off; they also abort during verification. No transaction may stay open, a producer id
 * changes only when its epochs are exhausted, and epoch 32767 is never granted. */
#include "sim/transfers.h"

#include "base/say.h"
#include "txn/txn_int.h"

#include <inttypes.h>
#include <stdio.h>

#define SAY_PLACE "sim"
#define RETRY_MS 150
#define PARTITIONS 2 /* of a transaction */
/* The process crashes in one of this many steps. */
#define DIES 60
#define SILENT 200
/* Where verifications are slow, one of this many batches is not awaited. */
#define IMPATIENT 4
/* After one of this many InitProducerId requests, the epochs are nearly exhausted. */
#define SKIPS 4
#define TIMEOUT_MS 5000
/* A batch that no leader accepts is abandoned, with its transaction. */
#define ATTEMPTS_MAX 60

enum outcome { OUTCOME_ABORTED, OUTCOME_COMMITTED, OUTCOME_UNKNOWN };

enum step { STEP_FIND, STEP_INIT, STEP_BEGIN, STEP_ADD, STEP_PRODUCE, STEP_END, STEP_STRAY };

struct transactor {
	struct client client;
	unsigned index;
	char id[16];
	enum step step;
	unsigned life; /* of the process; responses to an earlier one are ignored */
	int32_t coordinator;
	int64_t producer_id;
	int16_t epoch;
	bool has_own_epochs; /* transaction version 2 */
	int64_t skipped_id;  /* the producer id whose epochs were skipped last */
	int32_t skipped_on;  /* that coordinator */
	int32_t sequence[TRANSFERS_PARTITIONS_MAX];
	int64_t last_read[TRANSFERS_PARTITIONS_MAX];
	int64_t number; /* of the current transaction */
	int32_t partitions[PARTITIONS];
	unsigned written_count; /* of those */
	bool commits;
	bool is_idle;
	unsigned attempts; /* of this step */
	uint8_t *outcomes; /* by number */
	uint8_t *seen;     /* by number: in how many partitions */
	int64_t cap;
};

struct transactors {
	struct transactor all[TRANSACTORS];
	struct client strays; /* sends the batches whose responses are not awaited */
};

/* ---- Asking ---------------------------------------------------------------------------------- */

/* Routes a response to its producer, unless that has restarted since. */
struct errand {
	struct transactor *t;
	unsigned life;
	void (*done)(struct transactor *t, const void *response);
};

static void transactor_step(void *ctx);

static void errand_done(void *owner, const void *response)
{
	struct errand *e = owner;

	if (e->life == e->t->life)
		e->done(e->t, response);
	free(e);
}

static void errand_wait(void *owner)
{
	struct errand *e = owner;

	if (e->life == e->t->life)
		transactor_step(e->t);
	free(e);
}

static struct errand *errand_new(struct transactor *t,
				 void (*done)(struct transactor *t, const void *response))
{
	struct errand *e = xcalloc(1, sizeof(*e));

	*e = (struct errand){t, t->life, done};
	return e;
}

static void transactor_ask(struct transactor *t, int32_t node, enum api_key api, int16_t version,
			   const void *body,
			   void (*done)(struct transactor *t, const void *response))
{
	client_ask(&t->client, (unsigned)node - 1, api, version, body, errand_done,
		   errand_new(t, done));
}

static void transactor_later(struct transactor *t, int64_t delay_ms)
{
	client_at(&t->client, delay_ms, errand_wait, errand_new(t, NULL));
}

static void transactor_go(struct transactor *t, enum step step)
{
	t->step = step;
	t->attempts = 0;
	transactor_later(t, (int64_t)world_below(&t->client.sim->world, 60));
}

/* ---- How a transaction ends ------------------------------------------------------------------ */

static void transactor_over(struct transactor *t, enum outcome outcome)
{
	t->outcomes[t->number] = (uint8_t)outcome;
	if (outcome == OUTCOME_ABORTED && t->seen[t->number])
		sim_fail(t->client.sim, "transactor %u: number %" PRId64 " was aborted, but read",
			 t->index, t->number);
}

/* Restarts as a new process, whose InitProducerId aborts the open transaction. */
static void transactor_dies(struct transactor *t)
{
	if (t->step > STEP_BEGIN && t->step < STEP_END)
		transactor_over(t, OUTCOME_ABORTED);
	t->life++;
	transactor_go(t, STEP_FIND);
}

static void transactor_abort(struct transactor *t)
{
	t->commits = false;
	transactor_go(t, STEP_END);
}

static void transactor_take(struct transactor *t, int64_t producer_id, int16_t epoch)
{
	if (epoch > TXN_EPOCH_EXHAUSTED)
		sim_fail(t->client.sim, "transactor %u is given epoch %d, which cannot be fenced",
			 t->index, epoch);
	if (t->producer_id >= 0 && producer_id != t->producer_id && t->producer_id != t->skipped_id)
		sim_fail(t->client.sim,
			 "transactor %u loses producer id %" PRId64 ", though it has epochs left",
			 t->index, t->producer_id);
	t->producer_id = producer_id;
	t->epoch = epoch;
	memset(t->sequence, 0, sizeof(t->sequence));
}

static bool is_retriable(int error)
{
	return kafka_error_is_retriable((enum kafka_error)error) ||
	       error == KERR_CONCURRENT_TRANSACTIONS;
}

/* Retries the step, possibly on another broker. */
static void transactor_again(struct transactor *t)
{
	client_refresh(&t->client);
	if (t->step != STEP_PRODUCE)
		t->coordinator = -1;
	transactor_later(t, RETRY_MS);
}

static void transactor_log(const struct transactor *t, const char *what, int error)
{
	say_debug("%.3f transactor %u, number %" PRId64 ", epoch %d: %s: %s",
		  (double)sim_now_us(t->client.sim) / 1e6, t->index, t->number, t->epoch, what,
		  kafka_error_name((enum kafka_error)error));
}

/* ---- The coordinator ------------------------------------------------------------------------- */

static void found(struct transactor *t, const void *response)
{
	const struct find_coordinator_response *m = response;

	if (m && m->coordinators_count == 1 && m->coordinators[0].error_code == KERR_NONE)
		t->coordinator = m->coordinators[0].node_id;
	transactor_later(t, t->coordinator < 0 ? RETRY_MS : 0);
}

static void find(struct transactor *t)
{
	struct find_coordinator_request m;
	struct str key = str_of(t->id);

	WIRE_INIT(find_coordinator_request, &m);
	m.key_type = 1;
	m.coordinator_keys = &key;
	m.coordinator_keys_count = 1;
	transactor_ask(t, (int32_t)client_any_broker(&t->client) + 1, API_FIND_COORDINATOR, 4, &m,
		       found);
}

/* On the coordinator's node: writes the record that some 32760 InitProducerId requests leave. */
static void skip_epochs(void *ctx)
{
	struct transactor *t = ctx;
	struct sim *s = t->client.sim;
	struct life *l = s->node[t->skipped_on - 1].life;

	for (unsigned i = 0; i < l->broker.shard_count; i++) {
		struct coordinator *c = txn_coordinator_base(l->shards[i].shard.txns);

		for (int32_t index = 0; index < c->partition_count; index++) {
			enum kafka_error error;
			struct txn_partition *tp = txn_partition_of(c, index, &error);
			struct txn *txn = tp ? txn_find(tp, str_of(t->id)) : NULL;
			struct txn_values next;

			if (!txn || txn->is_pending || txn->now.state != TXN_EMPTY ||
			    txn->now.producer_id != t->skipped_id)
				continue;
			next = txn->now;
			next.producer_epoch =
				(int16_t)(TXN_EPOCH_EXHAUSTED - 1 - (int)world_below(&s->world, 3));
			(void)!txn_write(tp, txn->id, txn, &next, false, NULL, 0);
		}
	}
}

static void initialised(struct transactor *t, const void *response)
{
	const struct init_producer_id_response *m = response;
	struct sim *s = t->client.sim;
	struct life *coordinator = s->node[t->coordinator - 1].life;

	transactor_log(t, "init", m ? m->error_code : KERR_NETWORK_EXCEPTION);
	if (!m || is_retriable(m->error_code)) {
		transactor_again(t);
		return;
	}
	if (m->error_code != KERR_NONE)
		sim_fail(t->client.sim, "transactor %u gets no epoch: %s", t->index,
			 kafka_error_name((enum kafka_error)m->error_code));
	transactor_take(t, m->producer_id, m->producer_epoch);
	if (!coordinator || t->skipped_id == t->producer_id || world_below(&s->world, SKIPS) != 0) {
		transactor_go(t, STEP_BEGIN);
		return;
	}
	t->skipped_id = t->producer_id;
	t->skipped_on = t->coordinator;
	life_at(coordinator, sim_now_us(s) + 1, skip_epochs, t);
	transactor_go(t, STEP_INIT);
}

static void init(struct transactor *t)
{
	struct init_producer_id_request m;

	WIRE_INIT(init_producer_id_request, &m);
	m.transactional_id = str_of(t->id);
	m.transaction_timeout_ms = TIMEOUT_MS;
	transactor_ask(t, t->coordinator, API_INIT_PRODUCER_ID, 5, &m, initialised);
}

/* ---- A transaction --------------------------------------------------------------------------- */

static void begin(struct transactor *t)
{
	struct sim *s = t->client.sim;
	int32_t count = transfers_partition_count(s);

	if (s->is_peaceful) {
		t->is_idle = true;
		auditor_refresh(s);
		return;
	}
	if (++t->number >= t->cap) {
		int64_t cap = t->cap * 2 + 64;

		t->outcomes = xrealloc(t->outcomes, (size_t)cap);
		t->seen = xrealloc(t->seen, (size_t)cap);
		memset(t->outcomes + t->cap, OUTCOME_UNKNOWN, (size_t)(cap - t->cap));
		memset(t->seen + t->cap, 0, (size_t)(cap - t->cap));
		t->cap = cap;
	}
	t->partitions[0] = (int32_t)world_below(&s->world, (uint64_t)count - 1);
	t->partitions[1] = count - 1;
	t->written_count = 0;
	t->commits = world_below(&s->world, 4) != 0;
	transactor_go(t, t->has_own_epochs ? STEP_PRODUCE : STEP_ADD);
}

static void added(struct transactor *t, const void *response)
{
	const struct add_partitions_to_txn_response *m = response;
	int error = KERR_NETWORK_EXCEPTION;

	if (m && m->results_by_topic_v3_and_below_count == 1)
		error = m->results_by_topic_v3_and_below[0]
				.results_by_partition[0]
				.partition_error_code;
	transactor_log(t, "add", error);
	if (error == KERR_NONE)
		transactor_go(t, STEP_PRODUCE);
	else if (is_retriable(error) || error == KERR_OPERATION_NOT_ATTEMPTED)
		transactor_again(t);
	else
		transactor_dies(t);
}

static void add(struct transactor *t)
{
	struct add_partitions_to_txn_request_topic topic = {
		.name = t->client.topic,
		.partitions = t->partitions,
		.partitions_count = PARTITIONS,
	};
	struct add_partitions_to_txn_request m;

	WIRE_INIT(add_partitions_to_txn_request, &m);
	m.v3_and_below_transactional_id = str_of(t->id);
	m.v3_and_below_producer_id = t->producer_id;
	m.v3_and_below_producer_epoch = t->epoch;
	m.v3_and_below_topics = &topic;
	m.v3_and_below_topics_count = 1;
	transactor_ask(t, t->coordinator, API_ADD_PARTITIONS_TO_TXN, 3, &m, added);
}

static void produced(struct transactor *t, const void *response)
{
	const struct produce_response *m = response;
	int error = m && m->responses_count == 1 ? m->responses[0].partition_responses[0].error_code
						 : KERR_NETWORK_EXCEPTION;

	transactor_log(t, "produce", error);
	if (error == KERR_NONE) {
		t->sequence[t->partitions[t->written_count]] += 2;
		if (++t->written_count < PARTITIONS)
			transactor_go(t, STEP_PRODUCE);
		else
			transactor_go(t, STEP_END);
	} else if (++t->attempts < ATTEMPTS_MAX &&
		   (is_retriable(error) || error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER)) {
		/* A stale leader may also report an out-of-order sequence number. */
		transactor_again(t);
	} else if (t->has_own_epochs && world_below(&t->client.sim->world, 4) != 0) {
		transactor_abort(t);
	} else {
		transactor_dies(t); /* after a transaction timeout, for instance */
	}
}

static void produce_send(struct transactor *t, struct client *c,
			 void (*done)(void *owner, const void *response), void *owner)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct client_produce send = {
		.partition = t->partitions[t->written_count],
		.acks = -1,
		.version = t->has_own_epochs ? 12 : 11,
		.transactional_id = str_of(t->id),
	};

	options.producer_id = t->producer_id;
	options.producer_epoch = t->epoch;
	options.base_sequence = t->sequence[send.partition];
	options.is_transactional = true;
	send.records = transfers_batch(c->sim, &options, t->index, t->number);
	client_produce(c, &send, done, owner);
	slice_unref(&send.records);
}

static void stray_done(void *owner UNUSED, const void *response UNUSED)
{
}

static void stray_send(struct transactor *t)
{
	struct client *c = &t->client.sim->transactors->strays;

	memcpy(c->leader, t->client.leader, sizeof(c->leader));
	if (c->leader[t->partitions[t->written_count]] >= 0)
		produce_send(t, c, stray_done, NULL);
}

static void produce(struct transactor *t)
{
	struct sim *s = t->client.sim;
	int64_t delay_ms = transfers_wait(&t->client, t->partitions[t->written_count]);

	if (delay_ms) {
		transactor_later(t, delay_ms);
	} else if (t->epoch == TXN_EPOCH_EXHAUSTED && t->written_count > 0 && t->attempts == 0 &&
		   !s->is_peaceful && world_below(&s->world, 3) == 0) {
		t->attempts++;
		transactor_later(t, TIMEOUT_MS + 1500);
	} else if (s->has_lag && !t->has_own_epochs && world_below(&s->world, IMPATIENT) == 0) {
		stray_send(t);
		transactor_abort(t);
	} else {
		produce_send(t, &t->client, errand_done, errand_new(t, produced));
	}
}

/* A retry of the batch that it did not wait for arrives after the abort. In the same epoch the
 * batch could become part of the next transaction, so the producer takes a new one. */
static void stray(struct transactor *t)
{
	stray_send(t);
	transactor_go(t, STEP_INIT);
}

static void ended(struct transactor *t, const void *response)
{
	const struct end_txn_response *m = response;

	transactor_log(t, t->commits ? "commit" : "abort",
		       m ? m->error_code : KERR_NETWORK_EXCEPTION);
	if (!m || is_retriable(m->error_code)) {
		t->attempts += !m || m->error_code != KERR_CONCURRENT_TRANSACTIONS;
		transactor_again(t);
		return;
	}
	if (m->error_code != KERR_NONE) {
		/* It was silent for too long, so the transaction was aborted. But a deposed
		 * coordinator also refuses the retry of a commit that has succeeded elsewhere. */
		if (!t->commits || t->attempts == 0)
			transactor_over(t, OUTCOME_ABORTED);
		t->life++;
		transactor_go(t, STEP_FIND);
		return;
	}
	transactor_over(t, t->commits ? OUTCOME_COMMITTED : OUTCOME_ABORTED);
	t->client.sim->transactions += t->commits;
	if (t->has_own_epochs)
		transactor_take(t, m->producer_id, m->producer_epoch);
	transactor_go(t, t->has_own_epochs || t->written_count == PARTITIONS ? STEP_BEGIN
									     : STEP_STRAY);
}

static void end(struct transactor *t)
{
	struct end_txn_request m;

	WIRE_INIT(end_txn_request, &m);
	m.transactional_id = str_of(t->id);
	m.producer_id = t->producer_id;
	m.producer_epoch = t->epoch;
	m.committed = t->commits;
	transactor_ask(t, t->coordinator, API_END_TXN, t->has_own_epochs ? 5 : 4, &m, ended);
}

static void transactor_step(void *ctx)
{
	static void (*const steps[])(struct transactor *t) = {
		[STEP_FIND] = find,   [STEP_INIT] = init,       [STEP_BEGIN] = begin,
		[STEP_ADD] = add,     [STEP_PRODUCE] = produce, [STEP_END] = end,
		[STEP_STRAY] = stray,
	};
	struct transactor *t = ctx;
	struct sim *s = t->client.sim;

	if (!s->is_peaceful && t->step != STEP_FIND && world_below(&s->world, DIES) == 0) {
		transactor_dies(t);
		return;
	}
	if (!s->is_peaceful && world_below(&s->world, SILENT) == 0) {
		transactor_later(t, (int64_t)world_below(&s->world, 4 * TIMEOUT_MS));
		return;
	}
	if (t->step == STEP_FIND && t->coordinator >= 0)
		t->step = STEP_INIT;
	if (t->coordinator < 0 && t->step != STEP_PRODUCE && t->step != STEP_BEGIN)
		find(t);
	else
		steps[t->step](t);
}

/* ---- All of them ----------------------------------------------------------------------------- */

void transactors_start(struct sim *s)
{
	struct transactors *all = xcalloc(1, sizeof(*all));

	s->transactors = all;
	transfers_client_init(&all->strays, s);
	for (unsigned i = 0; i < TRANSACTORS; i++) {
		struct transactor *t = &all->all[i];

		transfers_client_init(&t->client, s);
		t->index = i;
		t->coordinator = -1;
		t->producer_id = t->skipped_id = -1;
		/* Also where the feature is off, as after a downgrade. */
		t->has_own_epochs = i > 0;
		snprintf(t->id, sizeof(t->id), "transfer-%u", i);
		transactor_step(t);
	}
}

void transactors_read(struct sim *s, int32_t partition, const struct transfer *read)
{
	struct transactor *t = &s->transactors->all[read->writer];
	const char *wrong = NULL;

	if (read->number > t->number)
		wrong = "was never written";
	else if (t->outcomes[read->number] == OUTCOME_ABORTED)
		wrong = "is read, but was aborted";
	else if (read->number <= t->last_read[partition])
		wrong = "is read twice, or out of order";
	if (wrong)
		sim_fail(s,
			 "transfers-%d, offset %" PRId64 ": number %" PRId64 " of transactor %u %s",
			 partition, read->offset, read->number, t->index, wrong);
	t->last_read[partition] = read->number;
	t->seen[read->number]++;
}

bool transactors_are_idle(const struct sim *s, char *why, size_t why_len)
{
	const struct transactors *all = s->transactors;

	for (unsigned i = 0; i < TRANSACTORS; i++)
		if (!all->all[i].is_idle) {
			snprintf(why, why_len, "transactor %u is at step %d of number %" PRId64, i,
				 all->all[i].step, all->all[i].number);
			return false;
		}
	return true;
}

void transactors_end(struct sim *s)
{
	for (unsigned i = 0; i < TRANSACTORS; i++) {
		const struct transactor *t = &s->transactors->all[i];

		for (int64_t n = 1; n <= t->number; n++) {
			bool is_whole = t->seen[n] == PARTITIONS;

			if (!is_whole && (t->seen[n] || t->outcomes[n] == OUTCOME_COMMITTED))
				sim_fail(s,
					 "transactor %u: number %" PRId64
					 " is in %d of %d partitions, and was %s",
					 i, n, t->seen[n], PARTITIONS,
					 t->outcomes[n] == OUTCOME_COMMITTED ? "committed"
									     : "perhaps committed");
		}
	}
}
