/* Broken here: after a retriable error, an idempotent producer loses records, stores them twice,
 * or is stuck. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/refusals.h"
#include "unit/broker/api/node.h"

#define ORDERS world_id(1)
#define DEFERRED KERR_NOT_ENOUGH_REPLICAS
#define DISK_FULL KERR_KAFKA_STORAGE_ERROR
#define OUT_OF_ORDER KERR_OUT_OF_ORDER_SEQUENCE_NUMBER

/* A broker, and what the next request to orders-0 looks like. */
struct fixture {
	struct node node;
	int64_t producer_id;
	int16_t producer_epoch, version, acks;
	bool is_corrupt;
};

static int setup(void **state)
{
	struct fixture *f = xmalloc(sizeof(*f));

	*f = (struct fixture){.producer_id = 7, .version = 11, .acks = 1};
	node_init(&f->node, 3, 1, NULL, 0);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	node_fini(&f->node);
	free(f);
	return 0;
}

static void create_topic(struct fixture *f)
{
	node_register(&f->node, 2, 9093);
	world_topic(&f->node.world, "orders", ORDERS);
	world_partition(&f->node.world, ORDERS, 0, WORLD_NODE, 2);
	node_apply(&f->node);
}

static void elect(struct fixture *f, int32_t leader)
{
	world_lead(&f->node.world, ORDERS, 0, leader);
	node_apply(&f->node);
}

static struct slice make_batch(const struct fixture *f, int32_t sequence)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	struct slice batch;

	options.producer_id = f->producer_id;
	options.producer_epoch = f->producer_epoch;
	options.base_sequence = sequence;
	batch_builder_init(&builder, &options);
	assert_int_equal(batch_builder_add(&builder, world_now_ms, SLICE_NULL, SLICE_NULL, NULL, 0),
			 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	batch_builder_fini(&builder);
	if (f->is_corrupt)
		((uint8_t *)batch.data)[batch.len - 1] ^= 1;
	return batch;
}

/* Sends a batch of one record, and returns its error. */
static int produce(struct fixture *f, int32_t sequence)
{
	struct produce_request_partition_produce_data data = {.records = make_batch(f, sequence)};
	struct produce_request_topic_produce_data topic = {.name = STR_LIT("orders"),
							   .topic_id = ORDERS,
							   .partition_data = &data,
							   .partition_data_count = 1};
	const struct produce_request body = {
		.acks = f->acks, .timeout_ms = 1000, .topic_data = &topic, .topic_data_count = 1};
	struct call *c = call_now(&f->node, 0, API_PRODUCE, f->version, &body);
	const struct produce_response *response = c->response;
	int error = response->responses->partition_responses->error_code;

	call_free(c);
	slice_unref(&data.records);
	return error;
}

static ssize_t pwrite_full(struct env *env UNUSED, int fd UNUSED, const void *data UNUSED,
			   size_t len UNUSED, int64_t pos UNUSED)
{
	return -ENOSPC;
}

static void produce_on_full_disk(struct fixture *f, int32_t sequence)
{
	world_ops.pwrite = pwrite_full;
	assert_int_equal(produce(f, sequence), DISK_FULL);
	world_ops.pwrite = world_pwrite;
}

/* `first` was refused, and the cause has ended. */
static void assert_order_is_kept(struct fixture *f, int32_t first, int error)
{
	assert_int_equal(produce(f, sequence_add(first, 1)), error);
	assert_int_equal(produce(f, first), KERR_NONE);
	assert_int_equal(produce(f, sequence_add(first, 2)), error);
	for (int32_t i = 1; i <= 3; i++)
		assert_int_equal(produce(f, sequence_add(first, i)), KERR_NONE);
	assert_int_equal(produce(f, sequence_add(first, 5)), OUT_OF_ORDER);
}

/* A producer whose state has expired begins with any sequence. */
static void test_full_disk_and_unknown_producer(void **state)
{
	static const int32_t firsts[] = {0, 500, INT32_MAX - 1, INT32_MAX};
	struct fixture *f = *state;

	create_topic(f);
	for (size_t i = 0; i < ARRAY_LEN(firsts); i++, f->producer_id++) {
		produce_on_full_disk(f, firsts[i]);
		assert_order_is_kept(f, firsts[i], DISK_FULL);
	}
}

static void test_full_disk_and_known_producer(void **state)
{
	struct fixture *f = *state;

	create_topic(f);
	assert_int_equal(produce(f, 0), KERR_NONE);
	for (int retry = 0; retry < 3; retry++) {
		produce_on_full_disk(f, 1);
		assert_int_equal(produce(f, 2), DISK_FULL);
		assert_int_equal(produce(f, 0), KERR_NONE); /* a duplicate */
	}
	produce_on_full_disk(f, 1);
	assert_order_is_kept(f, 1, DISK_FULL);
	assert_int_equal(partition_log_end_offset(node_partition(&f->node, ORDERS, 0)), 5);
}

static void test_unknown_topic(void **state)
{
	assert_int_equal(produce(*state, 0), KERR_UNKNOWN_TOPIC_OR_PARTITION);
	create_topic(*state);
	assert_order_is_kept(*state, 0, DEFERRED);
}

static void test_unknown_topic_id(void **state)
{
	struct fixture *f = *state;

	f->version = 13;
	assert_int_equal(produce(f, 0), KERR_UNKNOWN_TOPIC_ID);
	create_topic(f);
	assert_order_is_kept(f, 0, DEFERRED);
}

static void test_not_leader_yet(void **state)
{
	create_topic(*state);
	elect(*state, 2);
	assert_int_equal(produce(*state, 0), KERR_NOT_LEADER_OR_FOLLOWER);
	assert_int_equal(produce(*state, 1), KERR_NOT_LEADER_OR_FOLLOWER);
	elect(*state, WORLD_NODE);
	assert_order_is_kept(*state, 0, DEFERRED);
}

static void test_not_enough_replicas(void **state)
{
	struct fixture *f = *state;

	create_topic(f);
	f->acks = -1;
	world_isr(&f->node.world, ORDERS, 0, (int32_t[]){WORLD_NODE}, 1);
	world_topic_config(&f->node.world, "orders", "min.insync.replicas", "2");
	node_apply(&f->node);
	assert_int_equal(produce(f, 0), KERR_NOT_ENOUGH_REPLICAS);
	world_topic_config(&f->node.world, "orders", "min.insync.replicas", "1");
	node_apply(&f->node);
	assert_order_is_kept(f, 0, DEFERRED);
}

static void test_corrupt_batch(void **state)
{
	struct fixture *f = *state;

	create_topic(f);
	f->is_corrupt = true;
	assert_int_equal(produce(f, 0), KERR_CORRUPT_MESSAGE);
	f->is_corrupt = false;
	assert_order_is_kept(f, 0, DEFERRED);
}

static void test_other_producers_are_not_deferred(void **state)
{
	struct fixture *f = *state;

	create_topic(f);
	produce_on_full_disk(f, 0);
	f->producer_id++;
	assert_int_equal(produce(f, 1), KERR_NONE);
}

static void test_refused_duplicate_leaves_no_gap(void **state)
{
	create_topic(*state);
	assert_int_equal(produce(*state, 0), KERR_NONE);
	elect(*state, 2);
	assert_int_equal(produce(*state, 0), KERR_NOT_LEADER_OR_FOLLOWER);
	elect(*state, WORLD_NODE);
	assert_int_equal(produce(*state, 1), KERR_NONE);
}

static void test_abandoned_batch(void **state)
{
	struct fixture *f = *state;

	create_topic(f);
	produce_on_full_disk(f, 0);
	assert_int_equal(produce(f, 1), DISK_FULL);
	assert_int_equal(produce(f, 1), OUT_OF_ORDER);
	assert_int_equal(produce(f, 2), OUT_OF_ORDER);
	f->producer_epoch++;
	assert_int_equal(produce(f, 0), KERR_NONE);
	f->producer_epoch--;
	assert_int_equal(produce(f, 3), KERR_INVALID_PRODUCER_EPOCH);
}

static void test_repeat_on_another_connection_abandons_nothing(void **state)
{
	static struct list_node other;
	struct fixture *f = *state;

	create_topic(f);
	produce_on_full_disk(f, 0);
	assert_int_equal(produce(f, 1), DISK_FULL);
	f->node.conn_watchers = &other;
	assert_order_is_kept(f, 0, DISK_FULL);
}

/* Broker 2 stored the refused batch, and the producer's state has expired since. */
static void test_batch_that_another_leader_stored(void **state)
{
	create_topic(*state);
	produce_on_full_disk(*state, 0);
	elect(*state, 2);
	elect(*state, WORLD_NODE);
	assert_int_equal(produce(*state, 9), DISK_FULL);
	assert_int_equal(produce(*state, 9), KERR_NONE);
}

static void test_refusals_expire(void **state)
{
	create_topic(*state);
	produce_on_full_disk(*state, 0);
	world_now_ms += REFUSAL_EXPIRATION_MS - 1;
	assert_int_equal(produce(*state, 1), DISK_FULL);
	world_now_ms++;
	assert_int_equal(produce(*state, 1), KERR_NONE);
}

static void test_oldest_refusal_is_evicted(void **state)
{
	struct fixture *f = *state;

	for (f->producer_id = 0; f->producer_id <= REFUSALS_MAX; f->producer_id++)
		assert_int_equal(produce(f, 0), KERR_UNKNOWN_TOPIC_OR_PARTITION);
	create_topic(f);
	f->producer_id = 0;
	assert_int_equal(produce(f, 1), KERR_NONE);
	f->producer_id = 1;
	assert_int_equal(produce(f, 1), DEFERRED);
}

int main(void)
{
#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
		ONE(test_full_disk_and_unknown_producer),
		ONE(test_full_disk_and_known_producer),
		ONE(test_unknown_topic),
		ONE(test_unknown_topic_id),
		ONE(test_not_leader_yet),
		ONE(test_not_enough_replicas),
		ONE(test_corrupt_batch),
		ONE(test_other_producers_are_not_deferred),
		ONE(test_refused_duplicate_leaves_no_gap),
		ONE(test_abandoned_batch),
		ONE(test_repeat_on_another_connection_abandons_nothing),
		ONE(test_batch_that_another_leader_stored),
		ONE(test_refusals_expire),
		ONE(test_oldest_refusal_is_evicted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
