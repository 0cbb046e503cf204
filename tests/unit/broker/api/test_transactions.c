/* Broken if these fail: a transaction takes in a partition that will get no marker. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/api/no_control.h"
#include "unit/broker/api/node.h"

void control_submit(struct shard *from UNUSED, struct controller_op *op UNUSED)
{
	fail();
}

static int setup(void **state)
{
	struct node *n = xcalloc(1, sizeof(*n));

	node_init(n, 1, 1, NULL, 0);
	world_topic(&n->world, "orders", world_id(1));
	world_partition(&n->world, world_id(1), 0, WORLD_NODE, 1);
	node_apply(n);
	*state = n;
	return 0;
}

static int teardown(void **state)
{
	node_fini(*state);
	free(*state);
	return 0;
}

static void test_brokers_cannot_add_unknown_partitions(void **state)
{
	int32_t partitions[] = {0, 1};
	struct add_partitions_to_txn_request_topic topic = {
		.name = STR_LIT("orders"), .partitions = partitions, .partitions_count = 2};
	struct add_partitions_to_txn_request_transaction txn = {
		.transactional_id = STR_LIT("t"), .topics = &topic, .topics_count = 1};
	struct add_partitions_to_txn_request body;
	const struct add_partitions_to_txn_response_partition_result *results;
	const struct add_partitions_to_txn_response *response;
	struct call *c;

	WIRE_INIT(add_partitions_to_txn_request, &body);
	body.transactions = &txn;
	body.transactions_count = 1;
	c = call_now(*state, 0, API_ADD_PARTITIONS_TO_TXN, 5, &body);
	response = c->response;
	results = response->results_by_transaction[0].topic_results[0].results_by_partition;
	assert_int_equal(results[0].partition_error_code, KERR_OPERATION_NOT_ATTEMPTED);
	assert_int_equal(results[1].partition_error_code, KERR_UNKNOWN_TOPIC_OR_PARTITION);
	call_free(c);
}

static void test_a_repeated_transaction_is_described_once(void **state)
{
	struct str ids[] = {STR_LIT("a"), STR_LIT("b"), STR_LIT("a")};
	struct describe_transactions_request body = {.transactional_ids = ids,
						     .transactional_ids_count = ARRAY_LEN(ids)};
	struct call *c = call_now(*state, 0, API_DESCRIBE_TRANSACTIONS, 0, &body);
	const struct describe_transactions_response *response = c->response;

	assert_int_equal(response->transaction_states_count, 2);
	call_free(c);
}

/* Producers look for the group's coordinator, which creates the topic too, only afterwards. */
static void test_adding_offsets_creates_their_topic(void **state)
{
	struct node *n = *state;
	struct add_offsets_to_txn_request body = {.transactional_id = STR_LIT("t"),
						  .group_id = STR_LIT("g")};
	struct call *c = call_start(n, 0, API_ADD_OFFSETS_TO_TXN, 3, &body);
	const struct add_offsets_to_txn_response *response;

	assert_false(c->is_done);
	assert_int_equal(awaited_topics->name_count, 1);
	assert_true(str_is(awaited_topics->names[0], OFFSETS_TOPIC));
	world_topic(&n->world, OFFSETS_TOPIC, world_id(2));
	world_partition(&n->world, world_id(2), 0, WORLD_NODE, 1);
	node_apply(n);
	awaited_topics->call.back(&awaited_topics->call);
	node_run(n);
	response = c->response;
	/* From the transaction coordinator, of which this node has none. */
	assert_int_equal(response->error_code, KERR_NOT_COORDINATOR);
	call_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_brokers_cannot_add_unknown_partitions, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_a_repeated_transaction_is_described_once,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_adding_offsets_creates_their_topic, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
