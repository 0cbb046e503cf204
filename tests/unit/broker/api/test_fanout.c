/* Broken here: a Produce that waits for followers keeps its records in memory, or frees them before
 * they are appended. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/api/fetches.h"

#define REPLICATED world_id(2)
#define REPLICATED_PARTITIONS 3

static void test_a_waiting_produce_frees_its_frame(void **state)
{
	struct node *n = *state;
	struct slice batch = world_batch(2, 4000, 1700000000000);
	struct produce_request_partition_produce_data partitions[REPLICATED_PARTITIONS];
	struct produce_request_topic_produce_data topics[] = {
		{.name = STR_LIT("replicated"),
		 .partition_data = partitions,
		 .partition_data_count = REPLICATED_PARTITIONS},
		{.name = STR_LIT("orders"),
		 .partition_data = partitions,
		 .partition_data_count = 1},
		{.name = STR_LIT("missing"),
		 .partition_data = partitions,
		 .partition_data_count = 1},
	};
	struct produce_request body = {
		.acks = -1, .timeout_ms = 1000, .topic_data = topics, .topic_data_count = 3};
	const struct produce_response *r;
	struct buf *frame;
	struct call *c;

	world_topic(&n->world, "replicated", REPLICATED);
	for (int32_t i = 0; i < REPLICATED_PARTITIONS; i++) {
		world_partition(&n->world, REPLICATED, i, 1, 2);
		partitions[i] = (struct produce_request_partition_produce_data){.index = i,
										.records = batch};
	}
	node_register(n, 2, 9093);
	node_apply(n);

	c = call_begin(n, 0, API_PRODUCE, 10, &body);
	frame = buf_ref(c->request.frame.buf);
	node_run(n);
	assert_false(c->is_done);
	assert_int_equal(frame->ref_count, 1);
	memset(frame->data, 0xff, frame->size);
	buf_unref(frame);

	for (int32_t i = 0; i < REPLICATED_PARTITIONS; i++)
		partition_follower_fetched(node_partition(n, REPLICATED, i), 2, true, 2, 0, 2, 1);
	node_run(n);
	assert_true(c->is_done);
	r = c->response;
	for (int i = 0; i < 3; i++)
		assert_true(str_eq(r->responses[i].name, topics[i].name));
	for (int i = 0; i < REPLICATED_PARTITIONS; i++)
		assert_int_equal(r->responses[0].partition_responses[i].error_code, KERR_NONE);
	call_free(c);
	slice_unref(&batch);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_waiting_produce_frees_its_frame, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
