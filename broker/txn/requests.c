/* The rules of InitProducerId, AddPartitionsToTxn and EndTxn. */
#include "txn/txn_int.h"

#include "base/fault.h"
#include "metadata/image.h"
#include "wire/activity.h"

/* The first EndTxn version that implies transaction version 2 (KIP-890). */
#define END_TXN_WITH_EPOCH_BUMP 5

/* Why a request with this epoch would be refused. `t` may be NULL. */
static int8_t txn_fencing_reason(const struct txn *t, int64_t producer_id, int16_t producer_epoch)
{
	if (t && t->by_timeout.is_known && t->by_timeout.producer_id == producer_id &&
	    t->by_timeout.producer_epoch == producer_epoch)
		return REASON_TRANSACTION_TIMEOUT;
	if (t && t->by_producer.is_known && t->by_producer.producer_id == producer_id &&
	    t->by_producer.producer_epoch >= producer_epoch)
		return REASON_NEW_PRODUCER;
	return REASON_UNKNOWN;
}

/* ---- Fresh producer ids ---------------------------------------------------------------------- */

static void fresh_id_there(struct shard_call *call, struct shard *on)
{
	control_take_producer_id(on->control, CONTAINER_OF(call, struct producer_id_call, call));
}

/* `back` restarts the operation, because the state may have changed meanwhile. */
static void fresh_id_take(struct coordinator *c, struct fresh_id *fresh,
			  void (*back)(struct shard_call *call))
{
	fresh->coordinator = c;
	fresh->is_there = true;
	fresh->id.call = (struct shard_call){.there = fresh_id_there, .back = back};
	shard_call(c->shard, shard_control(c->shard->broker), &fresh->id.call);
}

/* ---- InitProducerId -------------------------------------------------------------------------- */

static void init_answer(struct init_producer_id_call *i, enum kafka_error error)
{
	i->response->error_code = (int16_t)error;
	if (error != KERR_NONE) {
		i->response->producer_id = -1;
		i->response->producer_epoch = -1;
	}
	i->call.done(&i->call);
}

static void init_committed(struct coordinator_wait *wait, enum kafka_error error)
{
	init_answer(CONTAINER_OF(wait, struct init_producer_id_call, call.wait), error);
}

static void init_again(struct shard_call *call)
{
	struct init_producer_id_call *i =
		CONTAINER_OF(call, struct init_producer_id_call, fresh.id.call);

	if (i->fresh.id.error != KERR_NONE)
		init_answer(i, i->fresh.id.error);
	else
		txn_init_producer_id(i->fresh.coordinator, &i->call);
}

/* Whether the producer id in the request, if any, belongs to this transactional id. */
static bool init_is_known(const struct txn *t, const struct init_producer_id_request *r)
{
	return r->producer_id == -1 || r->producer_id == t->now.producer_id ||
	       (r->producer_id == t->now.previous_producer_id &&
		r->producer_epoch >= TXN_EPOCH_EXHAUSTED);
}

/* The id and epoch that the producer gets. */
static enum kafka_error init_next(const struct txn *t, const struct init_producer_id_call *i,
				  struct txn_values *next, bool *needs_id)
{
	const struct init_producer_id_request *r = i->request;
	bool is_expected = r->producer_id != -1;
	int16_t epoch = t->now.producer_epoch;
	bool is_current = !is_expected || r->producer_epoch == epoch;

	if (!is_current && r->producer_epoch != t->now.last_producer_epoch)
		return KERR_PRODUCER_FENCED;
	next->last_producer_epoch = r->producer_epoch;
	if (epoch >= (is_current ? TXN_EPOCH_EXHAUSTED : TXN_EPOCH_FENCING)) {
		*needs_id = !i->fresh.is_there;
		txn_values_rotate(next, i->fresh.id.producer_id);
	} else if (is_current) {
		next->producer_epoch = (int16_t)(epoch + !FAULT(transactional_epoch_kept));
	}
	/* Otherwise this is a retry after a lost response: the epoch was already bumped. */
	return KERR_NONE;
}

static enum kafka_error init_decide(struct txn_partition *tp, struct txn *t,
				    struct init_producer_id_call *i, struct txn_values *next,
				    bool *needs_id)
{
	const struct init_producer_id_request *r = i->request;

	*next = t ? t->now
		  : (struct txn_values){.previous_producer_id = -1,
					.next_producer_id = -1,
					.last_producer_epoch = -1};
	next->state = TXN_EMPTY;
	next->timeout_ms = r->enable2_pc ? TXN_TIMEOUT_NEVER : r->transaction_timeout_ms;
	next->started_ms = -1;
	next->updated_ms = txn_now_ms(tp->tc);
	if (!t) {
		*needs_id = !i->fresh.is_there;
		next->producer_id = i->fresh.id.producer_id;
		next->producer_epoch = 0;
		return KERR_NONE;
	}
	if (t->is_pending)
		return KERR_CONCURRENT_TRANSACTIONS;
	i->call.error_reason = txn_fencing_reason(t, r->producer_id, r->producer_epoch);
	if (!init_is_known(t, r))
		return KERR_PRODUCER_FENCED;
	if (r->producer_id == -1)
		t->by_producer = txn_fencing_of(t);
	if (t->now.state == TXN_ONGOING) {
		enum kafka_error error = txn_fence(t);

		i->has_aborted = error == KERR_NONE;
		return error == KERR_NONE ? KERR_CONCURRENT_TRANSACTIONS : error;
	}
	return init_next(t, i, next, needs_id);
}

void txn_init_producer_id(struct coordinator *c, struct coordinator_call *call)
{
	struct init_producer_id_call *i = CONTAINER_OF(call, struct init_producer_id_call, call);
	struct str id = i->request->transactional_id;
	enum kafka_error error = KERR_NONE;
	struct txn_partition *tp = txn_partition_of(c, call->partition, &error);
	struct txn_values next = {0};
	bool needs_id = false;

	if (tp)
		error = init_decide(tp, txn_find(tp, id), i, &next, &needs_id);
	if (error == KERR_NONE && needs_id) {
		fresh_id_take(c, &i->fresh, init_again);
		return;
	}
	if (error == KERR_NONE)
		error = txn_write(tp, id, txn_find(tp, id), &next, false, NULL, 0);
	if (error != KERR_NONE) {
		init_answer(i, error);
		return;
	}
	i->response->producer_id = next.producer_id;
	i->response->producer_epoch = next.producer_epoch;
	coordinator_wait(&tp->base, &call->wait, init_committed);
}

/* ---- AddPartitionsToTxn, AddOffsetsToTxn ----------------------------------------------------- */

static void add_answer(struct add_partitions_call *a, enum kafka_error error)
{
	for (size_t i = 0; error != KERR_NONE && i < a->item_count; i++)
		*a->items[i].error_code = (int16_t)error;
	a->call.done(&a->call);
}

static void add_committed(struct coordinator_wait *wait, enum kafka_error error)
{
	add_answer(CONTAINER_OF(wait, struct add_partitions_call, call.wait), error);
}

/* The caller has checked this, but on another shard, whose image may be newer. */
static bool add_partitions_are_known(const struct txn *t, const struct add_partitions_call *a)
{
	const struct image *image = t->tp->tc->base.shard->image;

	for (size_t i = 0; i < a->item_count && !FAULT(unknown_partition_added); i++)
		if (!image_partition(image_topic_by_name(image, a->items[i].topic),
				     a->items[i].partition))
			return false;
	return true;
}

static enum kafka_error add_check(const struct txn *t, const struct add_partitions_call *a)
{
	if (!t)
		return KERR_INVALID_PRODUCER_ID_MAPPING;
	if (t->is_pending && !a->verify_only)
		return KERR_CONCURRENT_TRANSACTIONS;
	if (t->now.producer_id != a->producer_id)
		return KERR_INVALID_PRODUCER_ID_MAPPING;
	if (t->now.producer_epoch != a->producer_epoch || a->producer_epoch == TXN_EPOCH_FENCING)
		return KERR_PRODUCER_FENCED;
	if (txn_is_decided(t))
		return KERR_CONCURRENT_TRANSACTIONS;
	return add_partitions_are_known(t, a) ? KERR_NONE : KERR_COORDINATOR_NOT_AVAILABLE;
}

static void add_verify(const struct txn *t, struct add_partitions_call *a)
{
	bool is_ongoing = t->now.state == TXN_ONGOING;

	for (size_t i = 0; i < a->item_count; i++)
		*a->items[i].error_code =
			is_ongoing && txn_has(t, a->items[i].topic, a->items[i].partition)
				? KERR_NONE
				: KERR_TRANSACTION_ABORTABLE;
}

static enum kafka_error add_write(struct txn *t, const struct add_partitions_call *a)
{
	struct txn_values next = t->now;
	bool has_all = t->now.state == TXN_ONGOING;

	for (size_t i = 0; has_all && i < a->item_count; i++)
		has_all = txn_has(t, a->items[i].topic, a->items[i].partition);
	if (has_all)
		return KERR_NONE;
	next.state = TXN_ONGOING;
	next.updated_ms = txn_now_ms(t->tp->tc);
	if (t->now.state != TXN_ONGOING)
		next.started_ms = next.updated_ms;
	next.transaction_version = a->transaction_version;
	next.previous_producer_id = -1; /* the new id is in use: no more retries with the old one */
	return txn_write(t->tp, t->id, t, &next, t->now.state == TXN_ONGOING, a->items,
			 a->item_count);
}

static void add_resume(struct timer *timer)
{
	struct add_partitions_call *a = CONTAINER_OF(timer, struct add_partitions_call, hold.timer);

	list_remove(&a->hold.link);
	txn_add_partitions(a->hold.coordinator, &a->call);
}

/* False: the hold has expired. A held request starts over, as if the network had delayed it. */
static bool add_hold(struct txn *t, struct add_partitions_call *a)
{
	struct coordinator *c = &t->tp->tc->base;
	int64_t now_ms = env_mono_us(c->shard->env) / 1000;

	if (!a->hold.coordinator) {
		a->hold.coordinator = c;
		a->hold.until_ms = now_ms + a->hold_ms;
	}
	if (now_ms >= a->hold.until_ms)
		return false;
	list_push_back(&t->held, &a->hold.link);
	coordinator_timer_start(c, &a->hold.timer, a->hold.until_ms - now_ms, add_resume);
	return true;
}

void txn_resume_held(struct txn *t)
{
	struct add_partitions_call *a;

	LIST_FOREACH (&t->held, a, struct add_partitions_call, hold.link)
		coordinator_timer_start(a->hold.coordinator, &a->hold.timer, 0, add_resume);
}

void txn_refuse_held(struct txn *t)
{
	struct add_partitions_call *a;

	LIST_FOREACH (&t->held, a, struct add_partitions_call, hold.link) {
		list_remove(&a->hold.link);
		shard_timer_stop(a->hold.coordinator->shard, &a->hold.timer);
		add_answer(a, KERR_COORDINATOR_NOT_AVAILABLE);
	}
}

void txn_add_partitions(struct coordinator *c, struct coordinator_call *call)
{
	struct add_partitions_call *a = CONTAINER_OF(call, struct add_partitions_call, call);
	enum kafka_error error = KERR_NONE;
	struct txn_partition *tp = txn_partition_of(c, call->partition, &error);
	struct txn *t = tp ? txn_find(tp, a->transactional_id) : NULL;

	if (tp && a->transactional_id.len == 0)
		error = KERR_INVALID_REQUEST;
	else if (tp)
		error = add_check(t, a);
	call->error_reason = txn_fencing_reason(t, a->producer_id, a->producer_epoch);
	if (t && error == KERR_CONCURRENT_TRANSACTIONS && add_hold(t, a))
		return;
	if (error == KERR_NONE && a->verify_only)
		add_verify(t, a);
	else if (error == KERR_NONE)
		error = add_write(t, a);
	if (error == KERR_NONE)
		coordinator_wait(&tp->base, &call->wait, add_committed);
	else
		add_answer(a, error);
}

/* ---- EndTxn ---------------------------------------------------------------------------------- */

enum kafka_error txn_fence(struct txn *t)
{
	struct txn_values next = t->now;

	next.state = TXN_PREPARE_ABORT;
	next.updated_ms = txn_now_ms(t->tp->tc);
	next.transaction_version = txn_version(t->tp->tc);
	if (next.producer_epoch < TXN_EPOCH_FENCING)
		next.producer_epoch++;
	next.last_producer_epoch = next.transaction_version >= 2 ? t->now.producer_epoch : -1;
	return txn_write(t->tp, t->id, t, &next, true, NULL, 0);
}

static void end_answer(struct end_txn_call *e, enum kafka_error error)
{
	e->response->error_code = (int16_t)error;
	if (error != KERR_NONE) {
		e->response->producer_id = -1;
		e->response->producer_epoch = -1;
	}
	e->call.done(&e->call);
}

static void end_committed(struct coordinator_wait *wait, enum kafka_error error)
{
	end_answer(CONTAINER_OF(wait, struct end_txn_call, call.wait), error);
}

static void end_again(struct shard_call *call)
{
	struct end_txn_call *e = CONTAINER_OF(call, struct end_txn_call, fresh.id.call);

	if (e->fresh.id.error != KERR_NONE)
		end_answer(e, e->fresh.id.error);
	else
		txn_end(e->fresh.coordinator, &e->call);
}

enum end_step {
	END_WRITE, /* write the decision */
	END_DONE,  /* a retry: the decision was already written */
};

/* Each transaction has its own epoch: the one that ends has `epoch`, the next one `epoch` + 1. That
 * distinguishes a retry from a stale request. */
static enum kafka_error end_check_v2(const struct txn *t, const struct end_txn_request *r,
				     enum end_step *step)
{
	const struct txn_values *now = &t->now;
	bool is_overflow = now->previous_producer_id == r->producer_id &&
			   r->producer_epoch == TXN_EPOCH_EXHAUSTED && now->producer_epoch == 0;
	bool is_again = is_overflow || now->producer_epoch == r->producer_epoch + 1;
	bool is_same = now->producer_epoch == r->producer_epoch;

	if (now->producer_id != r->producer_id && !is_overflow)
		return KERR_INVALID_PRODUCER_ID_MAPPING;
	switch (now->state) {
	case TXN_ONGOING: return is_same ? KERR_NONE : KERR_PRODUCER_FENCED;
	case TXN_EMPTY:
		if (!is_same)
			return KERR_PRODUCER_FENCED;
		return r->committed ? KERR_INVALID_TXN_STATE : KERR_NONE;
	case TXN_COMPLETE_COMMIT:
	case TXN_COMPLETE_ABORT:
		if (!is_again && !is_same)
			return KERR_PRODUCER_FENCED;
		*step = is_again ? END_DONE : END_WRITE;
		if (is_again)
			return r->committed == (now->state == TXN_COMPLETE_COMMIT)
				       ? KERR_NONE
				       : KERR_INVALID_TXN_STATE;
		return r->committed ? KERR_INVALID_TXN_STATE : KERR_NONE;
	default: return KERR_CONCURRENT_TRANSACTIONS; /* decided: it is pending, too */
	}
}

static enum kafka_error end_check_v0(const struct txn *t, const struct end_txn_request *r,
				     enum end_step *step)
{
	const struct txn_values *now = &t->now;

	if (now->producer_id != r->producer_id)
		return KERR_INVALID_PRODUCER_ID_MAPPING;
	if (now->producer_epoch != r->producer_epoch)
		return KERR_PRODUCER_FENCED;
	if (now->state == TXN_ONGOING)
		return KERR_NONE;
	*step = END_DONE;
	return now->state == (r->committed ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT)
		       ? KERR_NONE
		       : KERR_INVALID_TXN_STATE;
}

/* Writes the decision: PrepareCommit or PrepareAbort. */
static enum kafka_error end_write(struct txn *t, struct end_txn_call *e, bool is_v2, bool *needs_id)
{
	struct txn_values next = t->now;
	bool is_ongoing = t->now.state == TXN_ONGOING;

	next.state = e->request->committed ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
	next.updated_ms = txn_now_ms(t->tp->tc);
	next.transaction_version = is_v2 ? 2 : 0;
	if (!is_ongoing)
		next.started_ms = next.updated_ms;
	if (is_v2 && t->now.producer_epoch < TXN_EPOCH_FENCING) {
		next.last_producer_epoch = t->now.producer_epoch;
		next.producer_epoch++;
	}
	if (is_v2 && t->now.producer_epoch >= TXN_EPOCH_EXHAUSTED) {
		*needs_id = !e->fresh.is_there;
		if (*needs_id)
			return KERR_NONE;
		next.next_producer_id = e->fresh.id.producer_id;
	}
	e->response->producer_id =
		next.next_producer_id >= 0 ? next.next_producer_id : next.producer_id;
	e->response->producer_epoch = next.next_producer_id >= 0 ? 0 : next.producer_epoch;
	return txn_write(t->tp, t->id, t, &next, is_ongoing, NULL, 0);
}

/* The transaction has already ended: responds with the producer id and epoch for the next one. */
static enum kafka_error end_repeat(struct txn *t, struct end_txn_call *e, bool is_v2,
				   bool *needs_id)
{
	bool rotates = is_v2 && t->now.producer_epoch == TXN_EPOCH_FENCING &&
		       !FAULT(fencing_epoch_granted);
	struct txn_values next = t->now;

	*needs_id = rotates && !e->fresh.is_there;
	if (*needs_id)
		return KERR_NONE;
	if (rotates) {
		txn_values_rotate(&next, e->fresh.id.producer_id);
		next.transaction_version = 2;
		next.updated_ms = txn_now_ms(t->tp->tc);
	}
	e->response->producer_id = next.producer_id;
	e->response->producer_epoch = next.producer_epoch;
	return rotates ? txn_write(t->tp, t->id, t, &next, false, NULL, 0) : KERR_NONE;
}

void txn_end(struct coordinator *c, struct coordinator_call *call)
{
	struct end_txn_call *e = CONTAINER_OF(call, struct end_txn_call, call);
	const struct end_txn_request *r = e->request;
	enum kafka_error error = KERR_NONE;
	struct txn_partition *tp = txn_partition_of(c, call->partition, &error);
	struct txn *t = tp ? txn_find(tp, r->transactional_id) : NULL;
	bool is_v2 = call->version >= END_TXN_WITH_EPOCH_BUMP, needs_id = false;
	enum end_step step = END_WRITE;

	if (tp && r->transactional_id.len == 0)
		error = KERR_INVALID_REQUEST;
	else if (tp && !t)
		error = KERR_INVALID_PRODUCER_ID_MAPPING;
	else if (tp && t->is_pending)
		error = KERR_CONCURRENT_TRANSACTIONS;
	else if (tp)
		error = is_v2 ? end_check_v2(t, r, &step) : end_check_v0(t, r, &step);
	call->error_reason = txn_fencing_reason(t, r->producer_id, r->producer_epoch);
	if (error == KERR_NONE && step == END_WRITE)
		error = end_write(t, e, is_v2, &needs_id);
	else if (error == KERR_NONE)
		error = end_repeat(t, e, is_v2, &needs_id);
	if (error != KERR_NONE)
		end_answer(e, error);
	else if (needs_id)
		fresh_id_take(c, &e->fresh, end_again);
	else
		coordinator_wait(&tp->base, &call->wait, end_committed);
}
