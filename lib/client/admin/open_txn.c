#include "client/admin/open_txn.h"

#include "client/admin/admin_batch.h"

#include <inttypes.h>

/* NULL if the call has failed. */
static const void *open_txn_await(struct admin_batch *batch, struct call *call)
{
	struct err ignored = {0};
	int rc = admin_batch_await(batch, call, &ignored);

	if (rc == E_INTERRUPTED)
		client_interrupt(batch->client);
	return rc == 0 ? call->response : NULL;
}

/* -1: not found. */
static int64_t open_txn_producer_id(struct admin_batch *batch, struct str topic, int32_t partition,
				    int64_t offset)
{
	struct arena *arena = &batch->arena;
	struct describe_producers_request *request = WIRE_NEW(arena, describe_producers_request);
	const struct call call = {.target = TO_LEADER(topic, partition),
				  .api_key = API_DESCRIBE_PRODUCERS,
				  .is_probe = true,
				  .request = request};

	request->topics = arena_zalloc(arena, sizeof(*request->topics));
	request->topics_count = 1;
	request->topics->name = topic;
	request->topics->partition_indexes = arena_memdup(arena, &partition, sizeof(partition));
	request->topics->partition_indexes_count = 1;

	const struct describe_producers_response *r =
		open_txn_await(batch, admin_batch_add(batch, call));

	if (!r || r->topics_count != 1 || r->topics->partitions_count != 1)
		return -1;

	const struct describe_producers_response_partition_response *p = r->topics->partitions;
	int64_t producer_id = -1;

	for (int32_t i = 0; i < p->active_producers_count; i++) {
		int64_t start_offset = p->active_producers[i].current_txn_start_offset;

		if (start_offset >= 0 && start_offset <= offset) {
			producer_id = p->active_producers[i].producer_id;
			offset = start_offset;
		}
	}
	return producer_id;
}

/* Any broker may be the coordinator. The result belongs to the batch; null: not found. */
static struct str open_txn_id(struct admin_batch *batch, int64_t producer_id)
{
	struct arena *arena = &batch->arena;
	struct list_transactions_request *request = WIRE_NEW(arena, list_transactions_request);
	const struct client_broker *brokers;
	size_t count = client_brokers(batch->client, &brokers);
	struct call **calls = arena_array(arena, count, sizeof(struct call *));

	request->producer_id_filters = arena_memdup(arena, &producer_id, sizeof(producer_id));
	request->producer_id_filters_count = 1;
	for (size_t i = 0; i < count; i++)
		calls[i] = admin_batch_add(batch, (struct call){.target = TO_NODE(brokers[i].id),
								.api_key = API_LIST_TRANSACTIONS,
								.request = request,
								.no_retry = true});
	for (size_t i = 0; i < count; i++) {
		const struct list_transactions_response *r = open_txn_await(batch, calls[i]);

		if (r && r->transaction_states_count > 0)
			return r->transaction_states->transactional_id;
	}
	return STR_NULL;
}

const char *open_txn_label(struct client *client, struct str topic, int32_t partition,
			   int64_t offset, struct arena *arena)
{
	struct admin_batch batch;
	const char *label = "";

	admin_batch_init(&batch, client, true);

	int64_t producer_id = open_txn_producer_id(&batch, topic, partition, offset);
	struct str id = producer_id >= 0 ? open_txn_id(&batch, producer_id) : STR_NULL;

	if (!str_is_null(id))
		label = arena_printf(arena, " (transactional id '%.*s')", STR(id));
	else if (producer_id >= 0)
		label = arena_printf(arena, " (producer id %" PRId64 ")", producer_id);
	admin_batch_fini(&batch);
	return label;
}
