/* AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, DescribeTransactions, ListTransactions. */
#include "api/handlers.h"
#include "base/fault.h"
#include "metadata/image.h"
#include "request/authorize.h"
#include "request/coordinator_request.h"
#include "request/topic_list.h"
#include "txn/txn.h"
#include "txn/verify.h"
#include "wire/codec.h"

/* The first version of AddPartitionsToTxn, AddOffsetsToTxn and EndTxn with PRODUCER_FENCED. */
#define VERSION_WITH_PRODUCER_FENCED 2

/* Older producers know only INVALID_PRODUCER_EPOCH, not PRODUCER_FENCED. */
static int16_t fenced_as(int16_t error_code, bool is_old)
{
	return is_old && error_code == KERR_PRODUCER_FENCED ? KERR_INVALID_PRODUCER_EPOCH
							    : error_code;
}

/* ---- AddPartitionsToTxn ---------------------------------------------------------------------- */

/* Builds a result and an item for each partition of a transaction. `all_refused`: the authorization
 * error for the transactional id, or NONE. */
static struct add_partitions_to_txn_response_topic_result *
add_topics(struct request *r, struct add_partitions_call *a,
	   const struct add_partitions_to_txn_request_topic *in, int32_t count,
	   enum kafka_error all_refused)
{
	struct add_partitions_to_txn_response_topic_result *out =
		WIRE_ARRAY(&r->arena, add_partitions_to_txn_response_topic_result, count);
	size_t total = 0;

	for (int32_t i = 0; i < count; i++)
		total += (size_t)in[i].partitions_count;
	a->items = arena_array(&r->arena, total + 1, sizeof(*a->items));
	for (int32_t i = 0; i < count; i++) {
		const struct image_topic *topic = image_topic_by_name(r->shard->image, in[i].name);
		enum kafka_error refused = all_refused;

		if (r->version < ADD_PARTITIONS_FROM_BROKERS && !refused)
			refused = topic_is_internal(in[i].name)
					  ? KERR_TOPIC_AUTHORIZATION_FAILED
					  : request_check(r, ACL_WRITE, ACL_TOPIC, in[i].name);
		out[i].name = in[i].name;
		out[i].results_by_partition =
			WIRE_ARRAY(&r->arena, add_partitions_to_txn_response_partition_result,
				   in[i].partitions_count);
		out[i].results_by_partition_count = in[i].partitions_count;
		for (int32_t j = 0; j < in[i].partitions_count; j++) {
			struct add_partitions_to_txn_response_partition_result *p =
				&out[i].results_by_partition[j];

			p->partition_index = in[i].partitions[j];
			if (refused)
				p->partition_error_code = (int16_t)refused;
			else if (!image_partition(topic, p->partition_index) &&
				 !FAULT(unknown_partition_added))
				p->partition_error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
			a->items[a->item_count++] = (struct txn_partition_item){
				.topic = in[i].name,
				.partition = p->partition_index,
				.error_code = &p->partition_error_code,
			};
		}
	}
	return out;
}

static void add_finish(struct request *r, struct coordinator_call *call)
{
	struct add_partitions_call *a = CONTAINER_OF(call, struct add_partitions_call, call);

	for (size_t i = 0; i < a->item_count; i++)
		*a->items[i].error_code = fenced_as(*a->items[i].error_code,
						    r->version < VERSION_WITH_PRODUCER_FENCED);
}

/* All partitions are added, or none. */
static void add_submit(struct request *r, struct add_partitions_call *a)
{
	bool has_failed = false;

	for (size_t i = 0; i < a->item_count; i++)
		has_failed |= *a->items[i].error_code != KERR_NONE;
	for (size_t i = 0; has_failed && i < a->item_count; i++)
		if (*a->items[i].error_code == KERR_NONE)
			*a->items[i].error_code = KERR_OPERATION_NOT_ATTEMPTED;
	if (!has_failed)
		coordinator_request(r, COORDINATOR_TRANSACTION, a->transactional_id,
				    txn_add_partitions, &a->call, add_finish);
}

/* Producers add the partitions of their own transaction. */
static void add_for_producer(struct request *r)
{
	const struct add_partitions_to_txn_request *in = r->body;
	struct add_partitions_to_txn_response *out = r->response;
	struct add_partitions_call *a = arena_zalloc(&r->arena, sizeof(*a));
	enum kafka_error refused = request_check(r, ACL_WRITE, ACL_TRANSACTIONAL_ID,
						 in->v3_and_below_transactional_id);

	a->transactional_id = in->v3_and_below_transactional_id;
	a->producer_id = in->v3_and_below_producer_id;
	a->producer_epoch = in->v3_and_below_producer_epoch;
	a->hold_ms = TXN_PRODUCER_HOLD_MS;
	out->results_by_topic_v3_and_below_count = in->v3_and_below_topics_count;
	out->results_by_topic_v3_and_below =
		add_topics(r, a, in->v3_and_below_topics, in->v3_and_below_topics_count, refused);
	add_submit(r, a);
}

/* Partition leaders verify or add partitions for producers (txn/verify.h), several transactions at
 * once. */
static void add_for_brokers(struct request *r)
{
	const struct add_partitions_to_txn_request *in = r->body;
	struct add_partitions_to_txn_response *out = r->response;

	out->results_by_transaction_count = in->transactions_count;
	out->results_by_transaction = WIRE_ARRAY(&r->arena, add_partitions_to_txn_response_result,
						 in->transactions_count);
	for (int32_t i = 0; i < in->transactions_count; i++) {
		const struct add_partitions_to_txn_request_transaction *txn = &in->transactions[i];
		struct add_partitions_call *a = arena_zalloc(&r->arena, sizeof(*a));

		a->transactional_id = txn->transactional_id;
		a->producer_id = txn->producer_id;
		a->producer_epoch = txn->producer_epoch;
		a->verify_only = txn->verify_only;
		a->hold_ms = txn_check_is_first_retry(r->client_id) ? TXN_LEADER_HOLD_MS : 0;
		a->transaction_version = 2;
		out->results_by_transaction[i].transactional_id = txn->transactional_id;
		out->results_by_transaction[i].topic_results_count = txn->topics_count;
		out->results_by_transaction[i].topic_results =
			add_topics(r, a, txn->topics, txn->topics_count, KERR_NONE);
		add_submit(r, a);
	}
}

void handle_add_partitions_to_txn(struct request *r)
{
	const struct add_partitions_to_txn_request *in = r->body;
	size_t count = (size_t)in->transactions_count;

	for (int32_t i = 0; i < in->v3_and_below_topics_count; i++)
		count += (size_t)in->v3_and_below_topics[i].partitions_count;
	for (int32_t i = 0; i < in->transactions_count; i++)
		for (int32_t j = 0; j < in->transactions[i].topics_count; j++)
			count += (size_t)in->transactions[i].topics[j].partitions_count;
	if (request_is_too_long(r, count))
		return;
	if (r->version >= ADD_PARTITIONS_FROM_BROKERS &&
	    request_is_refused(r, ACL_CLUSTER_ACTION, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME)))
		return;
	if (r->version >= ADD_PARTITIONS_FROM_BROKERS)
		add_for_brokers(r);
	else
		add_for_producer(r);
	request_done(r);
}

/* ---- AddOffsetsToTxn ------------------------------------------------------------------------- */

static void add_offsets_finish(struct request *r, struct coordinator_call *call UNUSED)
{
	struct add_offsets_to_txn_response *out = r->response;

	out->error_code = fenced_as(out->error_code, r->version < VERSION_WITH_PRODUCER_FENCED);
}

/* Adds the group's partition of __consumer_offsets to the transaction. */
static void add_offsets(struct request *r)
{
	const struct add_offsets_to_txn_request *in = r->body;
	struct add_offsets_to_txn_response *out = r->response;
	const struct image_topic *topic =
		image_topic_by_name(r->shard->image, STR_LIT(OFFSETS_TOPIC));
	struct add_partitions_call *a = arena_zalloc(&r->arena, sizeof(*a));

	if (!topic || topic->partition_count == 0) {
		out->error_code = KERR_COORDINATOR_NOT_AVAILABLE;
		request_done(r);
		return;
	}
	a->transactional_id = in->transactional_id;
	a->producer_id = in->producer_id;
	a->producer_epoch = in->producer_epoch;
	a->hold_ms = TXN_PRODUCER_HOLD_MS;
	a->items = arena_zalloc(&r->arena, sizeof(*a->items));
	a->items[0] = (struct txn_partition_item){
		.topic = STR_LIT(OFFSETS_TOPIC),
		.partition = coordinator_partition(in->group_id, topic->partition_count),
		.error_code = &out->error_code,
	};
	a->item_count = 1;
	coordinator_request(r, COORDINATOR_TRANSACTION, in->transactional_id, txn_add_partitions,
			    &a->call, add_offsets_finish);
	request_done(r);
}

struct offsets_creation {
	struct topics_wait wait;
	struct request *request;
	struct str topic;
};

static void add_offsets_created(struct shard_call *call)
{
	add_offsets(CONTAINER_OF(call, struct offsets_creation, wait.call)->request);
}

/* Producers send FindCoordinator for the group, which would create the offsets topic, only after
 * this request has succeeded. */
void handle_add_offsets_to_txn(struct request *r)
{
	const struct add_offsets_to_txn_request *in = r->body;
	struct offsets_creation *c;

	if (request_is_refused(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, in->transactional_id) ||
	    request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	if (image_topic_by_name(r->shard->image, STR_LIT(OFFSETS_TOPIC)) ||
	    FAULT(offsets_topic_uncreated)) {
		add_offsets(r);
		return;
	}
	c = arena_zalloc(&r->arena, sizeof(*c));
	c->request = r;
	c->topic = STR_LIT(OFFSETS_TOPIC);
	c->wait = (struct topics_wait){
		.call = {.back = add_offsets_created, .keeper = &r->arena},
		.names = &c->topic,
		.name_count = 1,
	};
	control_await_topics(r->shard, &c->wait);
}

/* ---- EndTxn ---------------------------------------------------------------------------------- */

static void end_finish(struct request *r, struct coordinator_call *call UNUSED)
{
	struct end_txn_response *out = r->response;

	out->error_code = fenced_as(out->error_code, r->version < VERSION_WITH_PRODUCER_FENCED);
}

void handle_end_txn(struct request *r)
{
	const struct end_txn_request *in = r->body;
	struct end_txn_call *e = arena_zalloc(&r->arena, sizeof(*e));

	if (request_is_refused(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, in->transactional_id))
		return;
	e->request = in;
	e->response = r->response;
	coordinator_request(r, COORDINATOR_TRANSACTION, in->transactional_id, txn_end, &e->call,
			    end_finish);
	request_done(r);
}

/* ---- DescribeTransactions -------------------------------------------------------------------- */

/* Without the topics that the client may not describe. */
static void describe_finish(struct request *r, struct coordinator_call *call)
{
	struct describe_transactions_response_transaction_state *state =
		CONTAINER_OF(call, struct describe_txn_call, call)->response;
	int32_t kept = 0;

	for (int32_t i = 0; i < state->topics_count; i++)
		if (request_may_see(r, ACL_DESCRIBE, ACL_TOPIC, state->topics[i].topic))
			state->topics[kept++] = state->topics[i];
	state->topics_count = kept;
}

/* A transaction may have any number of partitions, so it is described only once, however often it
 * is named. */
void handle_describe_transactions(struct request *r)
{
	struct describe_transactions_request *in = r->body;
	struct describe_transactions_response *out = r->response;
	int32_t count = in->transactional_ids_count;

	if (request_has_too_many_ids(r, (size_t)count, (size_t)count))
		return;
	name_list_unite(&r->arena, in->transactional_ids, &count);
	out->transaction_states =
		WIRE_ARRAY(&r->arena, describe_transactions_response_transaction_state, count);
	out->transaction_states_count = count;
	for (int32_t i = 0; i < count; i++) {
		struct describe_txn_call *d;

		out->transaction_states[i].transactional_id = in->transactional_ids[i];
		out->transaction_states[i].error_code = (int16_t)request_check(
			r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, in->transactional_ids[i]);
		if (out->transaction_states[i].error_code)
			continue;
		if (in->transactional_ids[i].len == 0 || i >= REQUEST_GROUPS_MAX) {
			out->transaction_states[i].error_code = KERR_INVALID_REQUEST;
			continue;
		}
		d = arena_zalloc(&r->arena, sizeof(*d));
		d->transactional_id = in->transactional_ids[i];
		d->response = &out->transaction_states[i];
		coordinator_request(r, COORDINATOR_TRANSACTION, d->transactional_id, txn_describe,
				    &d->call, describe_finish);
	}
	request_done(r);
}

/* ---- ListTransactions ------------------------------------------------------------------------ */

static void list_there(struct shard *on, const void *body, struct coordinator_items *out)
{
	struct list_transactions_response_transaction_state *txns;

	out->error = txn_list(txn_coordinator_base(on->txns), body, out->arena, &txns, &out->count);
	out->items = txns;
}

static void list_finish(struct request *r, const struct coordinator_items *all)
{
	struct list_transactions_response *out = r->response;

	out->error_code = (int16_t)all->error;
	out->transaction_states = all->items;
	for (size_t i = 0; i < all->count; i++)
		if (request_may_see(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID,
				    out->transaction_states[i].transactional_id))
			out->transaction_states[out->transaction_states_count++] =
				out->transaction_states[i];
}

void handle_list_transactions(struct request *r)
{
	const struct list_transactions_request *in = r->body;
	struct list_transactions_response *out = r->response;

	if (request_is_too_long(r, (size_t)in->state_filters_count +
					   (size_t)in->producer_id_filters_count))
		return;
	out->unknown_state_filters = arena_array(&r->arena, (size_t)in->state_filters_count + 1,
						 sizeof(*out->unknown_state_filters));
	for (int32_t i = 0; i < in->state_filters_count; i++)
		if (!txn_state_is_known(in->state_filters[i]))
			out->unknown_state_filters[out->unknown_state_filters_count++] =
				in->state_filters[i];
	coordinator_list(r, sizeof(struct list_transactions_response_transaction_state), list_there,
			 list_finish);
	request_done(r);
}
