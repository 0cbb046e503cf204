/* If these fail, a broker that cannot append to its metadata log stays unfenced, and is made the
 * leader of partitions that it never learns of. */
#include "cluster.h"

#define BROKER (&the.nodes[4])

static bool is_fenced(void)
{
	return image_broker(the.nodes[1].image, BROKER->id)->fenced;
}

static int setup(void **state UNUSED)
{
	static const char *const roles[] = {"controller", "controller", "controller", "broker"};

	cluster_init(4, roles, NULL);
	for (int i = 1; i <= 4; i++)
		node_start(&the.nodes[i]);
	UNTIL(20000, BROKER->ready);
	cluster_run_for(1000);
	return 0;
}

static int teardown(void **state UNUSED)
{
	cluster_fini();
	return 0;
}

static void a_broker_is_fenced_until_it_follows_the_log_again(void **state UNUSED)
{
	int64_t fenced_offset;

	BROKER->is_full = true;
	UNTIL(15000, is_fenced());
	fenced_offset = image_offset(the.nodes[1].image);
	for (int i = 0; i < 200; i++) {
		cluster_run_for(100);
		assert_true(is_fenced());
	}
	BROKER->is_full = false;
	UNTIL(2000, !is_fenced());
	assert_true(image_offset(BROKER->image) >= fenced_offset);
	assert_false(BROKER->fatal);
}

static void a_brief_shortage_fences_nobody(void **state UNUSED)
{
	for (int i = 0; i < 200; i++) {
		BROKER->is_full = i < 40;
		cluster_run_for(100);
		assert_false(is_fenced());
	}
}

static void a_stalled_broker_still_asks_to_shut_down(void **state UNUSED)
{
	BROKER->is_full = true;
	cluster_run_for(4000);
	control_stop(BROKER->control, 30000);
	UNTIL(1000, BROKER->stopped && is_fenced());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_broker_is_fenced_until_it_follows_the_log_again,
						setup, teardown),
		cmocka_unit_test_setup_teardown(a_brief_shortage_fences_nobody, setup, teardown),
		cmocka_unit_test_setup_teardown(a_stalled_broker_still_asks_to_shut_down, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
