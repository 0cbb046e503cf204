/* Broken here: DeleteRecords waits for no replica or sync, or for one that cannot complete. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/blocking.h"
#include "unit/broker/api/node.h"

#include <errno.h>

#define ORDERS world_id(1)

/* Partition 0 of "orders", led here, with a replica on broker 2 and ten records. */
static int setup(void **state)
{
	struct node *n = xcalloc(1, sizeof(*n));
	struct slice batch = world_batch(10, 5, 1700000000000);
	struct append_result result;
	int32_t isr = WORLD_NODE;

	node_init(n, 1, 1, NULL, 0);
	node_register(n, 2, 9093);
	world_topic(&n->world, "orders", ORDERS);
	world_partition(&n->world, ORDERS, 0, WORLD_NODE, 2);
	world_isr(&n->world, ORDERS, 0, &isr, 1);
	node_apply(n);
	partition_append(node_partition(n, ORDERS, 0), batch, APPEND_CLIENT, 1, &n->world.arena,
			 &result);
	assert_int_equal(result.error, KERR_NONE);
	slice_unref(&batch);
	*state = n;
	return 0;
}

static int teardown(void **state)
{
	node_fini(*state);
	free(*state);
	return 0;
}

static void fence_broker_2(struct node *n)
{
	struct fence_broker_record r = {.id = 2, .epoch = 1};

	world_replay(&n->world, FENCE_BROKER_RECORD, &r);
	node_apply(n);
}

static struct call *delete_before(struct node *n, int64_t offset)
{
	struct delete_records_request_partition partition = {.offset = offset};
	struct delete_records_request_topic topic = {
		.name = STR_LIT("orders"), .partitions = &partition, .partitions_count = 1};
	struct delete_records_request body = {
		.topics = &topic, .topics_count = 1, .timeout_ms = 1000};

	return call_start(n, 0, API_DELETE_RECORDS, 2, &body);
}

static void assert_deleted(struct call *c, int64_t low_watermark)
{
	const struct delete_records_response *response = c->response;

	assert_true(c->is_done);
	assert_int_equal(response->topics[0].partitions[0].error_code, KERR_NONE);
	assert_int_equal(response->topics[0].partitions[0].low_watermark, low_watermark);
	call_free(c);
}

static void test_waits_for_live_replicas(void **state)
{
	struct node *n = *state;
	struct partition *p = node_partition(n, ORDERS, 0);
	struct call *c = delete_before(n, 5);

	assert_false(c->is_done);
	assert_int_equal(partition_follower_fetched(p, 2, true, 5, 5, 10, 1), KERR_NONE);
	node_run(n);
	assert_deleted(c, 5);
}

static void test_dead_replicas_do_not_count(void **state)
{
	struct node *n = *state;
	struct call *c = delete_before(n, 5);

	assert_false(c->is_done);
	fence_broker_2(n);
	node_run(n);
	assert_deleted(c, 5);
	assert_deleted(delete_before(n, 7), 7);
}

static struct env_work *held_work;

static void hold_work(struct env *env UNUSED, struct env_work *work)
{
	assert_null(held_work);
	held_work = work;
}

static struct call *delete_with_held_sync(struct node *n, int64_t offset)
{
	fence_broker_2(n);
	world_ops.work = hold_work;
	blocking_allow(false);

	struct call *c = delete_before(n, offset);

	blocking_allow(true);
	return c;
}

/* A nonzero `rc` is the result of each sync. */
static void complete_syncs(struct node *n, const struct call *c, int rc)
{
	while (held_work) {
		struct env_work *work = held_work;

		assert_false(c->is_done);
		held_work = NULL;
		work->rc = rc;
		if (rc == 0)
			work->run(work);
		work->done(work);
		node_run(n);
	}
	world_ops.work = env_posix_ops.work;
}

static void test_waits_for_the_sync_of_the_log_start(void **state)
{
	struct call *c = delete_with_held_sync(*state, 5);

	assert_false(c->is_done);
	complete_syncs(*state, c, 0);
	assert_deleted(c, 5);
}

static void test_a_full_disk_does_not_prevent_a_deletion(void **state)
{
	struct call *c = delete_with_held_sync(*state, 5);

	complete_syncs(*state, c, -ENOSPC);
	assert_deleted(c, 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_waits_for_live_replicas, setup, teardown),
		cmocka_unit_test_setup_teardown(test_dead_replicas_do_not_count, setup, teardown),
		cmocka_unit_test_setup_teardown(test_waits_for_the_sync_of_the_log_start, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_a_full_disk_does_not_prevent_a_deletion, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
