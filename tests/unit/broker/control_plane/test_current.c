/* Broken here: a restarted node takes a part of the metadata log for all of it, and so authorizes
 * by ACLs that have since been deleted. */
#include "cluster.h"

static void a_node_is_current_only_with_all_that_is_committed(void **state UNUSED)
{
	static const char *const roles[] = {"controller", "controller", "controller"};
	/* The log is fetched in many parts, each of which raises the node's own high watermark. */
	static const char *const overrides[] = {"controller.quorum.fetch.max.bytes=200", NULL};
	struct node *n = &the.nodes[3];
	int64_t committed;

	cluster_init(3, roles, overrides);
	for (int i = 1; i <= 3; i++)
		node_start(&the.nodes[i]);
	UNTIL(20000, the.nodes[1].current_offset >= 0 && n->current_offset >= 0);
	node_kill(n);
	cluster_run_for(30000);
	committed = image_offset(the.nodes[1].image);

	n->is_cut = true;
	node_start(n);
	cluster_run_for(5000);
	assert_int_equal(n->current_offset, -1);
	n->is_cut = false;
	UNTIL(20000, n->current_offset >= 0);
	assert_true(n->current_offset >= committed);
	cluster_fini();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_node_is_current_only_with_all_that_is_committed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
