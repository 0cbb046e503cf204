/* Broken: a running group loses its position because its offsets expire. */
#include "world.h"

/* OffsetCommit up to version 4 brings a retention time of its own. */
static void own_retention_waits_until_the_group_is_empty(void **state UNUSED)
{
	struct world *w = world_new();
	const char *id = world_stable(w);

	world_commit_offset(w, (struct commit){.member = id,
					       .generation = 1,
					       .offset = 42,
					       .retention_ms = 1000,
					       .version = 2});
	fake_shard_pass(2000);
	group_offsets_expire(world_partition(w));
	assert_int_equal(world_fetch(w, "g", "t", 0), 42);
	/* While it rebalances. */
	world_join_new(w, (struct who){0});
	group_offsets_expire(world_partition(w));
	assert_int_equal(world_fetch(w, "g", "t", 0), 42);
	fake_shard_pass(100000);
	group_offsets_expire(world_partition(w));
	assert_null(world_group(w, "g"));
	world_free(w);
}

static void unlimited_retention_never_expires(void **state UNUSED)
{
	struct world *w = world_new();

	world_commit_offset(w,
			    (struct commit){.offset = 42, .retention_ms = INT64_MAX, .version = 2});
	fake_shard_pass(INT64_C(8) * 24 * 3600 * 1000);
	group_offsets_expire(world_partition(w));
	assert_int_equal(world_fetch(w, "g", "t", 0), 42);
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(own_retention_waits_until_the_group_is_empty),
		cmocka_unit_test(unlimited_retention_never_expires),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
