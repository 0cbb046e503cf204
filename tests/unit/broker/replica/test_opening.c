/* Broken here: a topic of many partitions that holds up those that are here, or a start; partitions
 * that are never opened, or opened although they have gone elsewhere meanwhile. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/replica_int.h"
#include "unit/broker/replica/world.h"

#define MANY 100
#define AT_ONCE_MAX 32

static int setup(void **state)
{
	return world_setup(state, 1);
}

/* Topic n of so many partitions, with one replica each. */
static void many(struct world *w, const char *name, uint8_t n, int32_t count)
{
	world_topic(w, name, world_id(n));
	for (int32_t i = 0; i < count; i++)
		world_partition(w, world_id(n), i, 1, 1);
}

/* The only replica of a partition is on that node from now on. */
static void moved(struct world *w, uint8_t n, int32_t index, int32_t node)
{
	struct uuid dir = DIRECTORY_UNASSIGNED;
	struct partition_change_record r;

	WIRE_INIT(partition_change_record, &r);
	r.topic_id = world_id(n);
	r.partition_id = index;
	r.replicas = r.isr = &node;
	r.replicas_count = r.isr_count = 1;
	r.directories = &dir;
	r.directories_count = 1;
	r.leader = node;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
}

static unsigned open_count(const struct world *w)
{
	unsigned count = 0;

	REPLICA_SET_FOREACH (w->set, p)
		count += p->log != NULL;
	return count;
}

static void open_all(struct world *w)
{
	for (int i = 0; i < MANY && replica_set_is_opening(w->set); i++)
		replica_set_tick(w->set);
	assert_false(replica_set_is_opening(w->set));
}

static void test_many_are_opened_bit_by_bit(void **state)
{
	struct world *w = *state;
	unsigned before = 0, now;

	many(w, "many", 1, MANY);
	many(w, "__consumer_offsets", 2, 50);
	world_apply(w);
	for (int32_t i = 0; i < 50; i++)
		assert_non_null(replica_set_find(w->set, world_id(2), i));
	now = open_count(w) - 50;
	while (now < MANY) {
		assert_true(now > before);
		assert_true(now - before <= AT_ONCE_MAX);
		assert_true(replica_set_is_opening(w->set));
		assert_null(replica_set_find(w->set, world_id(1), MANY - 1));
		assert_true(replica_set_tick(w->set) <= 1);
		before = now;
		now = open_count(w) - 50;
	}
	assert_int_equal(now, MANY);
	replica_set_tick(w->set);
	assert_false(replica_set_is_opening(w->set));
	for (int32_t i = 0; i < MANY; i++) {
		struct partition *p = replica_set_find(w->set, world_id(1), i);

		assert_true(partition_is_leader(p));
		world_append(w, p, 1, -1);
		assert_int_equal(partition_high_watermark(p), 1);
	}
}

/* A slow disk: time passes with each look at the clock. */
static int64_t slow_mono_us(struct env *env UNUSED)
{
	static int64_t now_us = 1000000000;

	return now_us += 1700;
}

static void test_a_slow_disk_leaves_none_out(void **state)
{
	struct world *w = *state;

	world_ops.mono_us = slow_mono_us;
	many(w, "many", 1, MANY);
	world_apply(w);
	for (int i = 0; replica_set_is_opening(w->set); i++) {
		assert_true(i < 10 * MANY);
		replica_set_tick(w->set);
	}
	assert_int_equal(open_count(w), MANY);
}

static void test_what_changes_meanwhile_holds(void **state)
{
	struct world *w = *state;
	struct partition *p;

	many(w, "moves", 1, MANY);
	many(w, "goes", 2, MANY);
	world_apply(w);
	assert_null(replica_set_find(w->set, world_id(1), MANY - 1));
	moved(w, 1, MANY - 1, 2);
	world_partition(w, world_id(1), MANY, 1, 1);
	world_lead(w, world_id(1), MANY, 2);
	world_remove_topic(w, world_id(2));
	world_topic_config(w, "moves", "min.insync.replicas", "7");
	world_apply(w);
	open_all(w);
	assert_null(replica_set_find(w->set, world_id(1), MANY - 1));
	assert_null(replica_set_find(w->set, world_id(2), 0));
	assert_int_equal(open_count(w), MANY);
	p = replica_set_find(w->set, world_id(1), MANY);
	assert_int_equal(p->role, PARTITION_FOLLOWER);
	assert_int_equal(p->leader_epoch, 1);
	p = replica_set_find(w->set, world_id(1), MANY - 2);
	assert_int_equal(p->min_insync_replicas, 7);
	/* One that comes back below those that were opened. */
	moved(w, 1, MANY - 1, 1);
	world_apply(w);
	open_all(w);
	assert_non_null(replica_set_find(w->set, world_id(1), MANY - 1));
}

static void test_one_that_is_wanted_is_opened_now(void **state)
{
	struct world *w = *state;
	struct partition *p;
	unsigned before;

	many(w, "many", 1, MANY);
	world_apply(w);
	moved(w, 1, MANY - 2, 2);
	world_apply(w);
	before = open_count(w);
	replica_set_open_now(w->set, world_id(1), MANY - 1);
	replica_set_open_now(w->set, world_id(1), MANY - 1);
	replica_set_open_now(w->set, world_id(1), MANY - 2); /* it is elsewhere */
	replica_set_open_now(w->set, world_id(1), MANY);     /* and this one nowhere */
	replica_set_open_now(w->set, world_id(2), 0);
	assert_int_equal(open_count(w), before + 1);
	p = replica_set_find(w->set, world_id(1), MANY - 1);
	assert_true(partition_is_leader(p));
	open_all(w);
	assert_int_equal(open_count(w), MANY - 1);
}

/* A topic of the name again, while the one before it is still being opened. */
static void test_the_name_may_come_again(void **state)
{
	struct world *w = *state;

	many(w, "again", 1, MANY);
	world_apply(w);
	world_remove_topic(w, world_id(1));
	many(w, "again", 2, MANY);
	world_apply(w);
	open_all(w);
	assert_int_equal(open_count(w), MANY);
	assert_null(replica_set_find(w->set, world_id(1), 0));
	assert_non_null(replica_set_find(w->set, world_id(2), MANY - 1));
}

/* ---- Other threads are slow ------------------------------------------------------------------ */

#define WORKS_MAX 16

static struct env_work *works[WORKS_MAX];
static unsigned work_count;

static void work_later(struct env *env UNUSED, struct env_work *work)
{
	assert_true(work_count < WORKS_MAX);
	works[work_count++] = work;
}

static void works_run(void)
{
	while (work_count > 0) {
		struct env_work *work = works[--work_count];

		work->run(work);
		work->done(work);
	}
}

/* So many partitions are here, and others are about to be opened. */
static unsigned begin_slowly(struct world *w)
{
	w->set->options.sweeps_dirs = false;
	world_ops.work = work_later;
	many(w, "many", 1, MANY);
	world_apply(w);
	replica_set_tick(w->set);
	assert_int_equal(work_count, 1);
	return open_count(w);
}

static void test_nobody_waits_for_other_threads(void **state)
{
	struct world *w = *state;
	unsigned before = begin_slowly(w);
	struct partition *p;

	replica_set_tick(w->set);
	assert_int_equal(open_count(w), before);
	/* One of those that the other thread has not begun with, and one of the rest. */
	replica_set_open_now(w->set, world_id(1), (int32_t)before + 1);
	replica_set_open_now(w->set, world_id(1), MANY - 1);
	assert_int_equal(open_count(w), before + 2);
	p = replica_set_find(w->set, world_id(1), (int32_t)before + 1);
	world_append(w, p, 3, 1);
	works_run();
	assert_int_equal(open_count(w), MANY);
	assert_false(replica_set_is_opening(w->set));
	assert_int_equal(partition_log_end_offset(p), 3);
	p = replica_set_find(w->set, world_id(1), (int32_t)before);
	world_append(w, p, 3, 1);
	assert_int_equal(partition_high_watermark(p), 3);
}

static void test_what_changes_under_way_holds(void **state)
{
	struct world *w = *state;
	int32_t next = (int32_t)begin_slowly(w);
	struct partition *p;

	moved(w, 1, next, 2);
	world_topic_config(w, "many", "segment.bytes", "1048577");
	world_apply(w);
	works_run();
	assert_int_equal(open_count(w), MANY - 1);
	assert_null(replica_set_find(w->set, world_id(1), next));
	p = replica_set_find(w->set, world_id(1), next + 1);
	assert_int_equal(log_get_config(p->log)->segment_bytes, 1048577);
	moved(w, 1, next, 1);
	world_apply(w);
	assert_non_null(replica_set_find(w->set, world_id(1), next));
}

static void test_the_topic_goes_under_way(void **state)
{
	struct world *w = *state;

	begin_slowly(w);
	world_ops.work = env_posix_ops.work;
	world_remove_topic(w, world_id(1));
	world_apply(w);
	works_run();
	replica_set_tick(w->set);
	assert_int_equal(open_count(w), 0);
	assert_false(replica_set_is_opening(w->set));
	assert_false(world_has_dir(w, 0, "many-[0-9]*$"));
}

static void test_the_end_comes_under_way(void **state)
{
	struct world *w = *state;
	bool ok[1];

	begin_slowly(w);
	assert_int_equal(replica_set_close(w->set, ok), 0);
	works_run();
	world_ops.work = env_posix_ops.work;
	world_stop(w, false);
	world_start(w);
	w->set->options.sweeps_dirs = false;
	open_all(w);
	assert_int_equal(open_count(w), MANY);
	many(w, "more", 2, MANY);
	world_apply(w);
	world_ops.work = work_later;
	replica_set_tick(w->set);
	world_stop(w, false);
	works_run();
}

/* ---- Starts ---------------------------------------------------------------------------------- */

#define SOME 60

/* So many partitions that were there before the start, the last one with records. */
static void restarted(struct world *w, bool is_clean)
{
	many(w, "some", 1, SOME);
	world_apply(w);
	open_all(w);
	world_append(w, replica_set_find(w->set, world_id(1), SOME - 1), 5, 1);
	world_stop(w, is_clean);
	world_start(w);
}

static void line_count(void *ctx, const struct replica_report *report UNUSED)
{
	++*(unsigned *)ctx;
}

/* What the checkpoint file said of the last partition's high watermark. */
static int64_t offset_at_start(const struct world *w)
{
	return log_dir_offset(w->dirs[0], LOG_DIR_HIGH_WATERMARK, STR_LIT("some"), SOME - 1, -1);
}

static void test_a_start_finds_all(void **state)
{
	struct world *w = *state;
	unsigned lines = 0, before;
	struct partition *p;

	many(w, "__consumer_offsets", 2, 3);
	restarted(w, true);
	before = open_count(w);
	assert_true(before < AT_ONCE_MAX);
	p = replica_set_find(w->set, world_id(1), SOME - 1);
	assert_true(partition_is_leader(p));
	assert_int_equal(partition_log_end_offset(p), 5);
	assert_int_equal(open_count(w), before + 1);
	replica_set_report(w->set, line_count, &lines);
	assert_int_equal(lines, SOME + 3);
	assert_int_equal(offset_at_start(w), 5);
	open_all(w);
	assert_int_equal(open_count(w), SOME + 3);
	assert_int_equal(offset_at_start(w), -1); /* nobody needs it any more */
	lines = 0;
	replica_set_report(w->set, line_count, &lines);
	assert_int_equal(lines, SOME + 3);
}

/* What nobody has opened is as it was. */
static void test_a_short_life_forgets_nothing(void **state)
{
	struct world *w = *state;
	struct partition *p;

	restarted(w, true);
	world_stop(w, true);
	world_start(w);
	p = replica_set_find(w->set, world_id(1), SOME - 1);
	assert_int_equal(partition_high_watermark(p), 5);
	assert_false(log_get_recovery(p->log)->was_scanned);
}

static void line_sum(void *ctx, const struct replica_report *report)
{
	*(int64_t *)ctx += report->recovery_point;
}

/* Else the next start would take what was never looked at for sound. */
static void test_what_a_crash_left_is_opened_before_a_stop(void **state)
{
	struct world *w = *state;
	int64_t recovered = 0;
	bool clean[1];

	restarted(w, false);
	assert_true(open_count(w) < SOME);
	replica_set_report(w->set, line_sum, &recovered);
	assert_int_equal(recovered, 0);
	assert_int_equal(replica_set_close(w->set, clean), 0);
	assert_true(clean[0]);
	replica_set_report(w->set, line_sum, &recovered);
	assert_int_equal(recovered, 5);
}

static void test_a_topic_may_go_before_it_is_open(void **state)
{
	struct world *w = *state;

	restarted(w, true);
	world_remove_topic(w, world_id(1));
	many(w, "some", 2, SOME);
	world_apply(w);
	open_all(w);
	assert_null(replica_set_find(w->set, world_id(1), 0));
	assert_int_equal(open_count(w), SOME);
	for (int32_t i = 0; i < SOME; i++)
		assert_int_equal(partition_log_end_offset(replica_set_find(w->set, world_id(2), i)),
				 0);
	assert_false(world_has_dir(w, 0, "some-.*-stray$"));
}

static void test_other_threads_open_with_the_brokers_settings(void **state UNUSED)
{
	const char *week = "producer.id.expiration.ms=604800000";
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct append_result result;
	struct batch_builder builder;
	struct slice batch;
	struct world w;

	world_init(&w, 1, &week, 1);
	many(&w, "some", 1, SOME);
	world_apply(&w);
	open_all(&w);
	options.producer_id = 7;
	options.producer_epoch = 0;
	options.base_sequence = 0;
	batch_builder_init(&builder, &options);
	assert_int_equal(
		batch_builder_add(&builder, env_wall_ms(&w.env), SLICE_NULL, SLICE_NULL, NULL, 0),
		0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	for (int start = 0; start < 2; start++) {
		partition_append(replica_set_find(w.set, world_id(1), SOME - 1), batch,
				 APPEND_CLIENT, 1, &w.arena, &result);
		assert_int_equal(result.base_offset, 0);
		world_stop(&w, true);
		world_now_ms += 2 * 86400000;
		world_start(&w);
		open_all(&w);
	}
	slice_unref(&batch);
	batch_builder_fini(&builder);
	world_fini(&w);
}

#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, world_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ONE(test_many_are_opened_bit_by_bit),
		ONE(test_a_slow_disk_leaves_none_out),
		ONE(test_what_changes_meanwhile_holds),
		ONE(test_one_that_is_wanted_is_opened_now),
		ONE(test_the_name_may_come_again),
		ONE(test_nobody_waits_for_other_threads),
		ONE(test_what_changes_under_way_holds),
		ONE(test_the_topic_goes_under_way),
		ONE(test_the_end_comes_under_way),
		ONE(test_a_start_finds_all),
		ONE(test_a_short_life_forgets_nothing),
		ONE(test_what_a_crash_left_is_opened_before_a_stop),
		ONE(test_a_topic_may_go_before_it_is_open),
		cmocka_unit_test(test_other_threads_open_with_the_brokers_settings),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
