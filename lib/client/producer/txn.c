/* Transactions: the records sent between begin and commit become visible atomically, or never.
 *
 * The first begin gets a producer id and epoch from the coordinator, which fences earlier producers
 * with the same transactional id. A partition is added to the transaction before its first batch is
 * sent, and EndTxn commits or aborts. With transaction.version 2 the partition leaders add the
 * partitions, and the EndTxn response carries the epoch of the next transaction.
 *
 * If a batch or a request fails permanently, the transaction can only be aborted, and unsent
 * batches are dropped. The brokers' sequence numbers are then uncertain, so the next transaction
 * uses a new epoch. Some errors, above all fencing, leave the producer unusable (`fatal`). */
#define SAY_PLACE "client/txn"
#include "client/producer/producer_int.h"

#include "base/mem.h"
#include "base/warning.h"
#include "client/transient.h"

#include <stdio.h>

/* From this version on, InitProducerId can bump an epoch without fencing another producer. */
#define TXN_RENEW_VERSION 3
/* The level of transaction.version from which brokers add partitions and offsets (KIP-890). */
#define TXN_V2 2
/* The version of EndTxn and TxnOffsetCommit that selects TXN_V2, and the last one before it. */
#define TXN_V2_API_VERSION 5
#define TXN_V1_API_VERSION_MAX 4
/* From this version on, TxnOffsetCommit identifies the group member. */
#define TXN_OFFSET_COMMIT_MEMBER_VERSION 3
/* Later versions of AddPartitionsToTxn are for brokers. */
#define TXN_ADD_PARTITIONS_VERSION_MAX 3

/* ---- Failures ---------------------------------------------------------------------------- */

static bool txn_is_fatal(int code)
{
	switch (code) {
	case KERR_PRODUCER_FENCED:
	case KERR_INVALID_PRODUCER_ID_MAPPING:
	case KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
	case KERR_CLUSTER_AUTHORIZATION_FAILED:
	case KERR_UNSUPPORTED_VERSION: return true;
	default: return false;
	}
}

static void txn_fail(struct producer *p, const struct err *err, bool is_fatal)
{
	if (is_fatal && !p->fatal.code)
		p->fatal = *err;
	else if (!is_fatal && p->txn.is_open && !p->txn.failed.code)
		p->txn.failed = *err;
}

void txn_batch_failed(struct producer *p, const struct err *err)
{
	if (txn_is_used(p) && !producer_has_expired(p))
		txn_fail(p, err, txn_is_fatal(err->kafka_error));
}

/* Handles an error from a coordinator. INVALID_PRODUCER_EPOCH and INVALID_TXN_STATE are fatal only
 * here: a partition leader may return them for a transaction that has merely timed out. */
static int txn_refused(struct producer *p, int code, const char *doing, struct err *err)
{
	bool is_fatal = txn_is_fatal(code) || code == KERR_INVALID_PRODUCER_EPOCH ||
			code == KERR_INVALID_TXN_STATE;
	struct err why = {0};

	if (code == KERR_INVALID_PRODUCER_EPOCH)
		code = KERR_PRODUCER_FENCED; /* older brokers report fencing as a stale epoch */
	err_set(&why, E_KAFKA, "%s transactional id %.*s: %s", doing, STR(p->txn.id),
		kafka_error_text(code));
	why.kafka_error = code;
	txn_fail(p, &why, is_fatal);
	if (err)
		*err = why;
	return E_KAFKA;
}

/* Sends and waits. The caller frees the response with call_fini(), even after an error. */
static int txn_call(struct producer *p, struct call *call, struct err *err)
{
	int rc = client_call_all(p->client, call, 1, err);

	if (rc < 0 || call->rc == 0)
		return rc;
	if (err)
		*err = call->err;
	return call->rc;
}

/* ---- The producer's id ------------------------------------------------------------------- */

static int txn_find_version(struct producer *p, struct err *err)
{
	struct api_versions_response *r;
	struct arena arena;
	int rc;

	arena_init(&arena);
	rc = client_api_versions(p->client, -1, &arena, &r, err);
	p->txn.version = 0;
	for (int32_t i = 0; rc == 0 && i < r->finalized_features_count; i++)
		if (str_is(r->finalized_features[i].name, "transaction.version"))
			p->txn.version = r->finalized_features[i].max_version_level;
	arena_fini(&arena);
	return rc;
}

static void txn_take_epoch(struct producer *p, int64_t producer_id, int16_t producer_epoch)
{
	p->producer_id = producer_id;
	p->producer_epoch = producer_epoch;
	p->pid_state = PID_READY;
	p->txn.wants_epoch = false;
	idempotence_restart(p);
}

/* Reading transaction.max.timeout.ms takes a permission on the cluster that producers seldom have,
 * so its usual values are tried in turn. Returns false if there is nothing left to try. */
static bool txn_lower_timeout(struct producer *p)
{
	static const int32_t limits_ms[] = {600000, 300000, 180000, 120000, 60000,
					    30000,  10000,  5000,   1000};

	if (client_config_is_set(p->client->cfg, CC_TRANSACTION_TIMEOUT_MS))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(limits_ms); i++) {
		if (limits_ms[i] < p->txn.timeout_ms) {
			p->txn.timeout_ms = limits_ms[i];
			return true;
		}
	}
	return false;
}

static struct call txn_init_call(const struct producer *p, struct init_producer_id_request *request)
{
	WIRE_INIT(init_producer_id_request, request);
	request->transactional_id = p->txn.id;
	request->transaction_timeout_ms = p->txn.timeout_ms;
	request->producer_id = p->producer_id;
	request->producer_epoch = p->producer_epoch;
	return (struct call){
		.target = TO_TXN(p->txn.id),
		.api_key = API_INIT_PRODUCER_ID,
		.request = request,
		.version_min = p->producer_id < 0 ? 0 : TXN_RENEW_VERSION,
	};
}

/* E_AGAIN: the timeout was refused, and has been lowered. */
static int txn_init_producer_id(struct producer *p, struct err *err)
{
	struct init_producer_id_request request;
	struct call call = txn_init_call(p, &request);
	int rc = txn_call(p, &call, err);
	const struct init_producer_id_response *r = call.response;

	if (rc == 0 && r->error_code == KERR_INVALID_TRANSACTION_TIMEOUT && txn_lower_timeout(p))
		rc = E_AGAIN;
	else if (rc == 0 && r->error_code)
		rc = txn_refused(p, r->error_code, "requesting a producer id for", err);
	else if (rc == 0)
		txn_take_epoch(p, r->producer_id, r->producer_epoch);
	call_fini(&call);
	return rc;
}

static int txn_ask_epoch(struct producer *p, struct err *err)
{
	int32_t wanted_ms = p->txn.timeout_ms;
	char text[16];
	int rc;

	do {
		rc = txn_init_producer_id(p, err);
	} while (rc == E_AGAIN);
	if (rc < 0 || p->txn.timeout_ms == wanted_ms)
		return rc;
	warning(WARN_EVENT,
		"using transaction.timeout.ms=%d because of the broker's "
		"transaction.max.timeout.ms: a longer transaction is aborted",
		p->txn.timeout_ms);
	/* For the client's next producer, and for callers that size their transactions by it. */
	snprintf(text, sizeof(text), "%d", p->txn.timeout_ms);
	rc = client_config_set(p->client->cfg, "transaction.timeout.ms", text, err);
	client_config_mark_default(p->client->cfg, CC_TRANSACTION_TIMEOUT_MS);
	return rc;
}

/* ---- An expired id ----------------------------------------------------------------------- */

void producer_resend_after_expiry(struct producer *p)
{
	p->txn.resends_after_expiry = true;
}

bool producer_has_expired(const struct producer *p)
{
	return !p->fatal.code && p->txn.failed.kafka_error == KERR_INVALID_PRODUCER_ID_MAPPING;
}

bool txn_suspect_expiry(struct producer *p, int code)
{
	struct txn *t = &p->txn;

	if (code != KERR_INVALID_PRODUCER_ID_MAPPING || !t->is_open || t->has_writes ||
	    t->expiry == EXPIRY_HANDLED)
		return false;
	assert(t->expiry != EXPIRY_RENEWING);
	t->expiry = EXPIRY_DRAINING;
	return true;
}

static void txn_renewed(struct call *call)
{
	struct producer *p = call->owner;
	struct txn *t = &p->txn;
	const struct init_producer_id_response *r = call->response;
	struct err why = {0};

	err_set(&why, E_KAFKA, "transactional id %.*s has expired", STR(t->id));
	why.kafka_error = KERR_INVALID_PRODUCER_ID_MAPPING;
	t->expiry = EXPIRY_HANDLED;
	if (call->rc < 0) {
		txn_fail(p, &why, true);
	} else if (r->error_code) {
		(void)txn_refused(p, r->error_code, "renewing the expired", &why);
		txn_fail(p, &why, true);
	} else {
		txn_take_epoch(p, r->producer_id, r->producer_epoch);
		/* To the brokers this is a new transaction, without any earlier write. */
		t->number++;
		t->is_told = false;
		if (t->has_writes || !t->resends_after_expiry)
			txn_fail(p, &why, false);
	}
	call_fini(call);
	schedule_all(p);
	produce_pump(p);
}

void txn_renew(struct producer *p)
{
	struct txn *t = &p->txn;

	if (t->expiry != EXPIRY_DRAINING || p->request_count > 0 || t->is_adding || p->fatal.code)
		return;
	t->expiry = EXPIRY_RENEWING;
	t->call = txn_init_call(p, &p->pid_request);
	t->call.done = txn_renewed;
	t->call.owner = p;
	client_request(p->client, &t->call);
}

/* ---- Partitions -------------------------------------------------------------------------- */

static int txn_add_error(const struct add_partitions_to_txn_response *r)
{
	int code = 0;

	for (int32_t i = 0; i < r->results_by_topic_v3_and_below_count; i++) {
		const struct add_partitions_to_txn_response_topic_result *t =
			&r->results_by_topic_v3_and_below[i];

		/* One partition's error keeps the others from being added. */
		for (int32_t j = 0; j < t->results_by_partition_count; j++)
			if (!code || code == KERR_OPERATION_NOT_ATTEMPTED)
				code = t->results_by_partition[j].partition_error_code;
	}
	return code;
}

static void txn_added(struct call *call)
{
	struct producer *p = call->owner;
	struct txn *t = &p->txn;
	int code = call->rc == 0 ? txn_add_error(call->response) : 0;

	t->is_adding = false;
	t->is_told |= code == 0; /* also without a response: it may have taken effect */
	if (call->rc < 0)
		txn_fail(p, &call->err, false);
	else if (code && !txn_suspect_expiry(p, code))
		(void)txn_refused(p, code, "adding partitions to the transaction of", NULL);
	for (size_t i = 0; call->rc == 0 && !code && i < t->part_count; i++)
		t->parts[i]->txn_number = t->number;
	call_fini(call);
	schedule_all(p);
	produce_pump(p);
}

/* Fills in the topics of the request from t->parts. */
static void txn_request_partitions(struct txn *t, struct add_partitions_to_txn_request *request)
{
	struct add_partitions_to_txn_request_topic *topic = NULL;
	int32_t *indexes = arena_array(&t->arena, t->part_count, sizeof(*indexes));

	qsort(t->parts, t->part_count, sizeof(struct ppart *), ppart_order);
	request->v3_and_below_topics =
		WIRE_ARRAY(&t->arena, add_partitions_to_txn_request_topic, t->part_count);
	for (size_t i = 0; i < t->part_count; i++) {
		if (i == 0 || t->parts[i]->topic != t->parts[i - 1]->topic) {
			topic = &request->v3_and_below_topics[request->v3_and_below_topics_count++];
			topic->name = t->parts[i]->topic->name;
			topic->partitions = &indexes[i];
		}
		indexes[i] = t->parts[i]->index;
		topic->partitions_count++;
	}
}

void txn_enlist(struct producer *p)
{
	struct add_partitions_to_txn_request *request;
	struct txn *t = &p->txn;
	struct ppart *part;
	size_t count = 0;

	if (!t->has_new_parts || !t->is_open || t->is_adding || producer_stop(p)->code ||
	    txn_awaits_renewal(p))
		return;
	t->has_new_parts = false;
	LIST_FOREACH (&p->active, part, struct ppart, active)
		count += !txn_has(p, part);
	if (count == 0)
		return;
	arena_reset(&t->arena);
	t->parts = arena_array(&t->arena, count, sizeof(struct ppart *));
	t->part_count = 0;
	request = WIRE_NEW(&t->arena, add_partitions_to_txn_request);
	request->v3_and_below_transactional_id = t->id;
	request->v3_and_below_producer_id = p->producer_id;
	request->v3_and_below_producer_epoch = p->producer_epoch;
	LIST_FOREACH (&p->active, part, struct ppart, active)
		if (!txn_has(p, part))
			t->parts[t->part_count++] = part;
	txn_request_partitions(t, request);
	t->call = (struct call){
		.target = TO_TXN(t->id),
		.api_key = API_ADD_PARTITIONS_TO_TXN,
		.version_max = TXN_ADD_PARTITIONS_VERSION_MAX,
		.request = request,
		.done = txn_added,
		.owner = p,
	};
	t->is_adding = true;
	client_request(p->client, &t->call);
}

/* ---- Offsets ----------------------------------------------------------------------------- */

static int txn_add_group(struct producer *p, struct str group, struct err *err)
{
	struct add_offsets_to_txn_request request;
	const struct add_offsets_to_txn_response *r;
	struct call call = {
		.target = TO_TXN(p->txn.id),
		.api_key = API_ADD_OFFSETS_TO_TXN,
		.request = &request,
	};
	int rc;

	WIRE_INIT(add_offsets_to_txn_request, &request);
	request.transactional_id = p->txn.id;
	request.producer_id = p->producer_id;
	request.producer_epoch = p->producer_epoch;
	request.group_id = group;
	rc = txn_call(p, &call, err);
	r = call.response;
	if (rc == 0 && r->error_code)
		rc = txn_refused(p, r->error_code, "adding offsets to the transaction of", err);
	call_fini(&call);
	return rc;
}

static int txn_position_order(const void *a, const void *b)
{
	return str_order(&((const struct position *)a)->topic,
			 &((const struct position *)b)->topic);
}

static void txn_request_offsets(struct txn_offset_commit_request *request,
				const struct position *positions, size_t count, struct arena *arena)
{
	struct position *at = arena_memdup(arena, positions, count * sizeof(*at));
	struct txn_offset_commit_request_partition *partitions =
		WIRE_ARRAY(arena, txn_offset_commit_request_partition, count);
	struct txn_offset_commit_request_topic *topic = NULL;

	qsort(at, count, sizeof(*at), txn_position_order);
	request->topics = WIRE_ARRAY(arena, txn_offset_commit_request_topic, count);
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || !str_eq(at[i].topic, at[i - 1].topic)) {
			topic = &request->topics[request->topics_count++];
			topic->name = at[i].topic;
			topic->partitions = &partitions[i];
		}
		partitions[i] = (struct txn_offset_commit_request_partition){
			.partition_index = at[i].partition,
			.committed_offset = at[i].offset,
			.committed_leader_epoch = at[i].leader_epoch,
			.committed_metadata =
				str_is_null(at[i].metadata) ? STR_LIT("") : at[i].metadata,
		};
		topic->partitions_count++;
	}
}

static int txn_offset_error(const struct txn_offset_commit_response *r)
{
	for (int32_t i = 0; i < r->topics_count; i++)
		for (int32_t j = 0; j < r->topics[i].partitions_count; j++)
			if (r->topics[i].partitions[j].error_code)
				return r->topics[i].partitions[j].error_code;
	return 0;
}

static int txn_commit_offsets(struct producer *p, const struct producer_group *group,
			      const struct position *positions, size_t count, struct err *err)
{
	struct txn_offset_commit_request *request;
	struct call call = {
		.target = TO_GROUP(group->id),
		.api_key = API_TXN_OFFSET_COMMIT,
		.version_min = p->txn.version >= TXN_V2 ? TXN_V2_API_VERSION
			       : group->member_id.len   ? TXN_OFFSET_COMMIT_MEMBER_VERSION
							: 0,
		.version_max =
			p->txn.version >= TXN_V2 ? TXN_V2_API_VERSION : TXN_V1_API_VERSION_MAX,
	};
	struct arena arena;
	int rc, code;

	arena_init(&arena);
	request = WIRE_NEW(&arena, txn_offset_commit_request);
	request->transactional_id = p->txn.id;
	request->group_id = group->id;
	request->producer_id = p->producer_id;
	request->producer_epoch = p->producer_epoch;
	request->generation_id_or_member_epoch = group->member_id.len ? group->generation : -1;
	/* The consumer's member id may change while the request waits for a retry. */
	request->member_id =
		str_is_null(group->member_id) ? STR_LIT("") : str_dup(&arena, group->member_id);
	request->group_instance_id = group->instance_id;
	txn_request_offsets(request, positions, count, &arena);
	call.request = request;
	rc = txn_call(p, &call, err);
	code = rc == 0 ? txn_offset_error(call.response) : 0;
	if (code)
		rc = txn_refused(p, code, "committing offsets in the transaction of", err);
	call_fini(&call);
	arena_fini(&arena);
	return rc;
}

/* ---- Interface --------------------------------------------------------------------------- */

/* 0, or why nothing can be sent. */
static int txn_check(const struct producer *p, struct err *err)
{
	const struct err *stop = producer_stop(p);

	if (stop->code && err)
		*err = *stop;
	return stop->code;
}

int producer_begin(struct producer *p, struct err *err)
{
	struct txn *t = &p->txn;
	int rc;

	assert(txn_is_used(p));
	assert(!t->is_open);
	t->failed = p->failed = (struct err){0};
	rc = txn_check(p, err);
	if (rc == 0 && t->wants_epoch)
		rc = txn_find_version(p, err);
	if (rc == 0 && t->wants_epoch)
		rc = txn_ask_epoch(p, err);
	if (rc < 0)
		return rc;
	t->is_open = true;
	t->is_told = t->is_in_doubt = t->has_writes = false;
	t->expiry = EXPIRY_NONE;
	t->number++;
	return 0;
}

int producer_send_offsets(struct producer *p, const struct producer_group *group,
			  const struct position *positions, size_t count, struct err *err)
{
	int rc = txn_check(p, err);

	assert(p->txn.is_open);
	if (rc < 0 || count == 0)
		return rc;
	p->txn.is_told = p->txn.has_writes = true;
	if (p->txn.version < TXN_V2)
		rc = txn_add_group(p, group->id, err);
	return rc < 0 ? rc : txn_commit_offsets(p, group, positions, count, err);
}

static int txn_end_refused(struct producer *p, int code, bool commits, struct err *err)
{
	struct txn *t = &p->txn;
	struct err why;

	if (commits)
		return txn_refused(p, code, "committing the transaction of", err);
	if (code != KERR_INVALID_TXN_STATE) {
		(void)txn_refused(p, code, "aborting the transaction of", &why);
		txn_fail(p, &why, true); /* a failed abort leaves no way to recover */
		return txn_check(p, err);
	}
	t->wants_epoch = true;
	if (!t->is_in_doubt)
		return 0; /* the coordinator never started the transaction */
	t->is_open = t->is_in_doubt = false;
	return err_set(err, E_EXISTS, "the transaction of transactional id %.*s is committed",
		       STR(t->id));
}

/* Whether an unconfirmed commit may have been written. An error response applies only to its own
 * attempt, and a write that was not replicated in time also gets a retriable error. */
static bool txn_commit_is_open(const struct call *call)
{
	const struct end_txn_response *r = call->response;

	return call->rc < 0 || call->was_sent || call->attempt_count > 0 ||
	       r->error_code == KERR_UNKNOWN_SERVER_ERROR ||
	       kafka_error_is_retriable(r->error_code);
}

static struct call txn_end_call(const struct txn *t)
{
	return (struct call){
		.target = TO_TXN(t->id),
		.api_key = API_END_TXN,
		.version_min = t->version >= TXN_V2 ? TXN_V2_API_VERSION : 0,
		.version_max = t->version >= TXN_V2 ? TXN_V2_API_VERSION : TXN_V1_API_VERSION_MAX,
		.request = &t->end_request,
	};
}

/* Sends EndTxn, unless the coordinator cannot know of the transaction. */
static int txn_end(struct producer *p, bool commits, struct err *err)
{
	struct txn *t = &p->txn;
	const struct end_txn_response *r;
	struct call call = txn_end_call(t);
	int rc;

	if (!t->is_told)
		return 0;
	WIRE_INIT(end_txn_request, &t->end_request);
	t->end_request.transactional_id = t->id;
	t->end_request.producer_id = p->producer_id;
	t->end_request.producer_epoch = p->producer_epoch;
	t->end_request.committed = commits;
	rc = txn_call(p, &call, err);
	r = call.response;
	if (rc == 0 && !r->error_code)
		t->is_in_doubt = false;
	else if (commits)
		t->is_in_doubt |= txn_commit_is_open(&call);
	if (rc == 0 && r->error_code)
		rc = txn_end_refused(p, r->error_code, commits, err);
	else if (rc == 0 && r->producer_id >= 0)
		txn_take_epoch(p, r->producer_id, r->producer_epoch);
	else if (rc == 0)
		t->wants_epoch = !commits;
	call_fini(&call);
	return rc;
}

int producer_commit(struct producer *p, struct err *err)
{
	int rc = producer_flush(p, -1, err);

	assert(p->txn.is_open);
	if (rc == 0)
		rc = txn_check(p, err);
	if (rc == 0)
		rc = txn_end(p, true, err);
	if (rc == 0)
		p->txn.is_open = false;
	return rc;
}

bool producer_is_in_doubt(const struct producer *p)
{
	return p->txn.is_in_doubt;
}

/* The coordinator responds to a repeated commit with CONCURRENT_TRANSACTIONS, which is retried,
 * until all markers are written. */
bool producer_settle(struct producer *p)
{
	struct call call = txn_end_call(&p->txn);

	assert(!p->txn.is_open);
	if (!p->txn.end_request.committed)
		return true;

	/* A newer producer gets its epoch, and fences this one, only after the markers. */
	struct err err = {0};
	int rc = txn_call(p, &call, &err);

	call_fini(&call);
	return rc == 0 || (rc != E_INTERRUPTED && !client_error_is_transient(rc, &err));
}

static bool txn_is_quiet(void *ctx)
{
	const struct producer *p = ctx;

	return p->request_count == 0 && !p->txn.is_adding && p->txn.expiry != EXPIRY_RENEWING;
}

int producer_abort(struct producer *p, struct err *err)
{
	struct txn *t = &p->txn;
	int rc;

	assert(t->is_open);
	if (!t->failed.code)
		err_set(&t->failed, E_INTERRUPTED, "the transaction was aborted");
	produce_pump(p); /* drops the unsent batches */
	/* Requests in flight must not arrive after EndTxn. */
	rc = client_wait(p->client, txn_is_quiet, p, -1);
	if (rc < 0)
		return err_set(err, rc, "%s", err_text(rc));
	rc = p->fatal.code ? txn_check(p, err) : txn_end(p, false, err);
	if (rc == 0)
		t->is_open = false;
	return rc;
}

void txn_fini(struct producer *p)
{
	if (p->txn.is_adding || p->txn.expiry == EXPIRY_RENEWING)
		client_cancel(&p->txn.call);
	arena_fini(&p->txn.arena);
}
