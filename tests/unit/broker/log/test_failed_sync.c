/* If these fail, a broker that restarts after a failed fsync loses what it acknowledges next. */
#include "log_fixture.h"

#include "sim/disk.h"

static struct fixture f;
static struct rng rng;
static struct sim_disk *disk;
static bool fails_syncs;
static int write_error;
static unsigned write_count;

static struct sim_disk *disk_of(struct env *env UNUSED)
{
	return disk;
}

static int disk_fault(void *ctx UNUSED, enum sim_fault what)
{
	write_count += what == SIM_WRITE;
	if (what == SIM_WRITE)
		return write_error;
	return what == SIM_FSYNC && fails_syncs ? -EIO : 0;
}

static void append_batches(int count)
{
	for (int i = 0; i < count; i++)
		append_ok(&f, (struct batch_spec){.count = 1, .value_len = 3000});
}

/* Leaves a log of 2 flushed records, and `count` more that the disk has failed to store. */
static void fail_a_sync(int count)
{
	fixture_open_log(&f);
	append_batches(2);
	assert_int_equal(log_flush(f.log, NULL), 0);
	f.options.recovery_point = 2;
	log_pause_flushes(f.log, true);
	append_batches(count);
	fails_syncs = true;
	log_pause_flushes(f.log, false);
	assert_int_equal(log_flush(f.log, NULL), E_OFFLINE);
	fails_syncs = false;
	fixture_crash(&f);
}

static void reboot(void)
{
	fixture_crash(&f);
	sim_disk_crash(disk);
	sim_disk_power_on(disk);
	f.options.has_rebooted = true;
	fixture_open_log(&f);
}

static void assert_tail_survives(int count)
{
	fail_a_sync(count);
	fixture_open_log(&f);
	append_batches(5);
	assert_int_equal(log_flush(f.log, NULL), 0);
	reboot();
	assert_int_equal(read_all(&f, 0), 2 + count + 5);
}

static void the_tail_of_the_active_segment_survives(void **state UNUSED)
{
	f.config.segment_bytes = 1 << 20;
	assert_tail_survives(200);
}

static void the_tail_of_a_closed_segment_survives(void **state UNUSED)
{
	assert_tail_survives(50);
}

static unsigned writes_of_recovery(void)
{
	write_count = 0;
	fixture_open_log(&f);
	fixture_crash(&f);
	return write_count;
}

static void neither_flushed_records_nor_a_reboot_cause_writes(void **state UNUSED)
{
	unsigned rebooted_count;

	fail_a_sync(3);
	(void)writes_of_recovery();
	f.options.has_rebooted = true;
	rebooted_count = writes_of_recovery();
	f.options.has_rebooted = false;
	assert_int_equal(writes_of_recovery(), rebooted_count + 1);
	f.options.recovery_point = 5;
	assert_int_equal(writes_of_recovery(), rebooted_count);
}

static void the_rewrite_keeps_the_age_of_a_segment(void **state UNUSED)
{
	int64_t written_ms = f.now_ms;
	struct env_stat st;

	fail_a_sync(3);
	f.now_ms += 1000;
	fixture_open_log(&f);
	assert_int_equal(f.ops.stat(&f.env, "/topic-0/00000000000000000000.log", &st), 0);
	assert_int_equal(st.mtime_ms, written_ms);
}

static void a_full_copy_on_write_disk_still_opens(void **state UNUSED)
{
	fail_a_sync(3);
	write_error = -ENOSPC;
	fixture_open_log(&f);
	assert_int_equal(read_all(&f, 0), 5);
}

static int setup(void **state UNUSED)
{
	fixture_init(&f);
	rng_init(&rng, 1);
	disk = sim_disk_new(&(struct sim_disk_options){.rng = &rng, .fault = disk_fault});
	f.ops = (struct env_ops){.wall_ms = f.ops.wall_ms,
				 .mono_us = f.ops.mono_us,
				 .random = f.ops.random,
				 .work = f.ops.work};
	sim_disk_ops(&f.ops, disk_of);
	snprintf(f.path, sizeof(f.path), "/topic-0");
	write_error = 0;
	return 0;
}

static int teardown(void **state UNUSED)
{
	fixture_fini(&f);
	sim_disk_free(disk);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_tail_of_the_active_segment_survives),
		TEST(the_tail_of_a_closed_segment_survives),
		TEST(neither_flushed_records_nor_a_reboot_cause_writes),
		TEST(the_rewrite_keeps_the_age_of_a_segment),
		TEST(a_full_copy_on_write_disk_still_opens),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
