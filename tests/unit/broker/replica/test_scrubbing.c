/* If these fail, logs are scrubbed too often, too fast or never. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "world.h"

#define PARTITIONS 4
#define INTERVAL_MS 100000
#define TICK_MS 100

/* Each partition has one small batch, which takes one step. */
static void start(struct world *w, const char *override)
{
	const char *overrides[] = {"kavka.log.scrub.interval.ms=100000", override};

	world_init(w, 1, overrides, override ? 2 : 1);
	world_topic(w, "t", world_id(1));
	for (int32_t i = 0; i < PARTITIONS; i++)
		world_partition(w, world_id(1), i, WORLD_NODE, 1);
	world_apply(w);
	for (int32_t i = 0; i < PARTITIONS; i++) {
		replica_set_open_now(w->set, world_id(1), i);
		world_append(w, replica_set_find(w->set, world_id(1), i), 1, 1);
	}
}

/* Returns the number of steps since the node started. */
static uint64_t run(struct world *w, int64_t ms)
{
	struct replica_stats stats;

	for (; ms > 0; ms -= TICK_MS) {
		world_now_ms += TICK_MS;
		replica_set_tick(w->set);
	}
	replica_set_stats(w->set, &stats);
	return stats.scrubbed_bytes / ENV_DIRECT_ALIGNMENT;
}

static void test_each_replica_is_scrubbed_once_per_interval(void **state UNUSED)
{
	struct world w;

	start(&w, NULL);
	assert_int_equal(run(&w, INTERVAL_MS + 1000), PARTITIONS);
	assert_int_equal(run(&w, INTERVAL_MS), 2 * PARTITIONS);
	world_fini(&w);
}

static void test_a_restart_neither_repeats_nor_postpones_turns(void **state UNUSED)
{
	struct world w;
	uint64_t before;

	start(&w, NULL);
	before = run(&w, INTERVAL_MS / 2 + 1000);
	assert_in_range(before, 1, PARTITIONS - 1);
	world_stop(&w, true);
	world_start(&w);
	assert_int_equal(run(&w, INTERVAL_MS / 2 + 1000), PARTITIONS - before);
	world_fini(&w);
}

static void test_turns_during_downtime_are_made_up_once(void **state UNUSED)
{
	struct world w;

	start(&w, NULL);
	assert_int_equal(run(&w, INTERVAL_MS + 1000), PARTITIONS);
	world_stop(&w, true);
	world_now_ms += (int64_t)3 * INTERVAL_MS;
	world_start(&w);
	assert_int_equal(run(&w, INTERVAL_MS / 10 + 1000), PARTITIONS);
	world_fini(&w);
}

static void test_the_throttle_spaces_the_steps(void **state UNUSED)
{
	struct world w;

	start(&w, "kavka.log.scrub.io.max.bytes.per.second=600"); /* a step every 55 s */
	assert_in_range(run(&w, INTERVAL_MS + 1000), 1, 2);
	world_fini(&w);
}

static void test_interval_zero_disables_it(void **state UNUSED)
{
	struct world w;

	start(&w, "kavka.log.scrub.interval.ms=0");
	assert_int_equal(run(&w, INTERVAL_MS), 0);
	world_fini(&w);
}

static struct env_work *held_work;

static void hold_work(struct env *env UNUSED, struct env_work *work)
{
	assert_null(held_work);
	held_work = work;
}

static void test_a_step_may_outlive_the_set(void **state UNUSED)
{
	struct world w;

	start(&w, "kavka.log.scrub.interval.ms=100");
	run(&w, TICK_MS);
	world_ops.work = hold_work;
	assert_int_equal(run(&w, TICK_MS), 2);
	world_stop(&w, false);
	held_work->run(held_work);
	held_work->done(held_work);
	world_fini(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_replica_is_scrubbed_once_per_interval),
		cmocka_unit_test(test_a_restart_neither_repeats_nor_postpones_turns),
		cmocka_unit_test(test_turns_during_downtime_are_made_up_once),
		cmocka_unit_test(test_the_throttle_spaces_the_steps),
		cmocka_unit_test(test_interval_zero_disables_it),
		cmocka_unit_test(test_a_step_may_outlive_the_set),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
