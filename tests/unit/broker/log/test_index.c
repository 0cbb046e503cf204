/* If these fail, kafka-dump-log finds no indexes beside a running broker's segment, or writing them
 * costs syncs, descriptors or a long stall. */
#include "log_fixture.h"

#define INDEX "00000000000000000000.index"
#define TIMEINDEX "00000000000000000000.timeindex"
#define MANY_LOGS 100

static int64_t fixture_mono_us(struct env *env)
{
	return fixture_now(env) * 1000;
}

static void begin(struct fixture *f)
{
	fixture_init(f);
	f->ops.mono_us = fixture_mono_us;
	fixture_open_log(f);
}

static void tick(struct fixture *f)
{
	f->now_ms += 1000;
	log_pool_tick(f->pool);
}

/* Every batch but the first of a segment gets an entry in both indexes. */
static void append_batches(struct fixture *f, int count)
{
	for (int i = 0; i < count; i++)
		append_ok(f, (struct batch_spec){
				     .count = 1, .value_len = 600, .timestamp = ++f->now_ms});
}

static void expect_entries(const struct fixture *f, int64_t count)
{
	assert_int_equal(file_size(f->path, INDEX), count * 8);
	assert_int_equal(file_size(f->path, TIMEINDEX), count * 12);
}

static void test_indexes_follow_the_records_without_a_sync(void **state UNUSED)
{
	struct fixture f;

	begin(&f);
	f.fault = FAULT_FSYNC;
	f.fail_at = 1;
	log_tick(f.log);
	tick(&f);
	assert_int_equal(file_size(f.path, INDEX), -1);
	append_batches(&f, 1);
	assert_int_equal(file_size(f.path, INDEX), -1);
	tick(&f);
	expect_entries(&f, 0);
	append_batches(&f, 3);
	tick(&f);
	expect_entries(&f, 3);
	assert_int_equal(f.calls, 0);
	fixture_fini(&f);
}

static void test_recovery_rebuilds_and_writes_them(void **state UNUSED)
{
	struct fixture f;

	begin(&f);
	append_batches(&f, 4);
	tick(&f);
	append_batches(&f, 2);
	fixture_crash(&f);
	fixture_open_log(&f);
	log_tick(f.log);
	tick(&f);
	expect_entries(&f, 5);
	assert_int_equal(read_all(&f, 0), 6);
	fixture_fini(&f);
}

static void test_a_full_disk_only_delays_them(void **state UNUSED)
{
	struct fixture f;

	begin(&f);
	append_batches(&f, 4);
	f.fault = FAULT_WRITE;
	f.fail_code = -ENOSPC;
	f.fail_at = 1;
	f.fail_short = true;
	tick(&f);
	assert_int_equal(f.failed_count, 0);
	log_tick(f.log);
	tick(&f);
	expect_entries(&f, 3);
	fixture_fini(&f);
}

static void test_the_segment_is_not_evicted(void **state UNUSED)
{
	struct fixture f;

	begin(&f);
	log_pool_limit_files(f.pool, 1);
	append_batches(&f, 2);
	tick(&f);
	f.fault = FAULT_OPEN;
	f.fail_at = 1;
	append_batches(&f, 1);
	assert_int_equal(f.calls, 0);
	fixture_fini(&f);
}

static int epoch_file_count(const struct fixture *f)
{
	int count = 0;

	for (int i = 0; i < MANY_LOGS; i++) {
		char name[64];

		(void)snprintf(name, sizeof(name), "topic-%d/leader-epoch-checkpoint", i);
		count += file_size(f->root, name) > 0;
	}
	return count;
}

static void test_leader_epochs_take_turns_newest_first(void **state UNUSED)
{
	struct log *logs[MANY_LOGS];
	struct fixture f;

	begin(&f);
	fixture_crash(&f);
	for (int i = 0; i < MANY_LOGS; i++) {
		(void)snprintf(f.path, sizeof(f.path), "%s/topic-%d", f.root, i);
		fixture_open_log(&f);
		append_batches(&f, 1);
		log_write_epochs_later(f.log);
		log_write_epochs_later(f.log);
		logs[i] = f.log;
	}
	tick(&f);
	log_pool_tick(f.pool);
	assert_int_equal(epoch_file_count(&f), 4);
	assert_true(file_size(f.path, "leader-epoch-checkpoint") > 0);
	log_abandon(logs[0]);
	for (int i = 0; i < MANY_LOGS; i++)
		tick(&f);
	assert_int_equal(epoch_file_count(&f), MANY_LOGS - 1);
	for (int i = 1; i < MANY_LOGS - 1; i++)
		log_abandon(logs[i]);
	fixture_fini(&f);
}

static void test_many_logs_take_turns(void **state UNUSED)
{
	struct log *logs[MANY_LOGS];
	struct fixture f;

	begin(&f);
	fixture_crash(&f);
	for (int i = 0; i < MANY_LOGS; i++) {
		(void)snprintf(f.path, sizeof(f.path), "%s/topic-%d", f.root, i);
		fixture_open_log(&f);
		append_batches(&f, 2);
		logs[i] = f.log;
	}
	tick(&f);
	log_pool_tick(f.pool);
	assert_int_equal(file_size(f.path, INDEX), -1);
	tick(&f);
	expect_entries(&f, 1);
	for (int i = 0; i < MANY_LOGS - 1; i++)
		log_abandon(logs[i]);
	fixture_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_indexes_follow_the_records_without_a_sync),
		cmocka_unit_test(test_recovery_rebuilds_and_writes_them),
		cmocka_unit_test(test_a_full_disk_only_delays_them),
		cmocka_unit_test(test_the_segment_is_not_evicted),
		cmocka_unit_test(test_leader_epochs_take_turns_newest_first),
		cmocka_unit_test(test_many_logs_take_turns),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
