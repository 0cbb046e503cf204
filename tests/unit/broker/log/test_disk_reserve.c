/* If these fail, records take the space that the broker needs to keep working, or a full disk
 * cannot be freed. */
#include "log/cleaner.h"
#include "log/disk_reserve.h"
#include "log_fixture.h"

#define MIB (INT64_C(1) << 20)
#define RESERVE_BYTES MIB
/* What indexes may take of the reserve, and the last batch may leave unused. */
#define SLACK_BYTES (RESERVE_BYTES / 16)

static const struct batch_spec record = {.value_len = 10000, .key = "k"};
static int64_t free_bytes;

static int disk_space(struct env *env UNUSED, int fd UNUSED, int64_t *free, int64_t *total)
{
	*free = free_bytes;
	*total = 1000 * MIB;
	return 0;
}

static ssize_t disk_pwrite(struct env *env, int fd, const void *data, size_t len, int64_t pos)
{
	if ((int64_t)len > free_bytes)
		return -ENOSPC;
	free_bytes -= (int64_t)len;
	return env_posix_ops.pwrite(env, fd, data, len, pos);
}

static int disk_allocate(struct env *env UNUSED, int fd UNUSED, int64_t pos UNUSED, int64_t len)
{
	free_bytes -= len;
	return 0;
}

static int64_t disk_mono_us(struct env *env)
{
	return fixture_now(env) * 1000;
}

/* Each fixture has its own pool, as a shard does, and all share one disk. */
static void disk_init(struct fixture *f)
{
	fixture_init(f);
	log_pool_free(f->pool);
	f->pool = log_pool_new(&f->env, &(struct log_pool_options){.spare_bytes = RESERVE_BYTES});
	f->ops.space = disk_space;
	f->ops.pwrite = disk_pwrite;
	f->ops.allocate = disk_allocate;
	f->ops.mono_us = disk_mono_us;
	free_bytes = RESERVE_BYTES + MIB;
}

static void fill_as(struct fixture *f, enum log_origin origin)
{
	struct log_append_info info;
	int rc = 0;

	while (rc == 0)
		rc = append_as(f, &record, 1, origin, &info);
	assert_int_equal(rc, -ENOSPC);
}

static void assert_reserve_left(int percent)
{
	int64_t bytes = RESERVE_BYTES * percent / 100;

	assert_in_range(free_bytes, bytes - SLACK_BYTES, bytes + SLACK_BYTES);
}

static void test_the_reserve_holds_across_logs(void **state UNUSED)
{
	struct fixture logs[8];

	for (size_t i = 0; i < ARRAY_LEN(logs); i++)
		disk_init(&logs[i]);
	/* Each log measures the disk while it is still empty. */
	for (size_t i = 0; i < ARRAY_LEN(logs); i++) {
		fixture_open_log(&logs[i]);
		append_ok(&logs[i], record);
	}
	for (size_t i = 0; i < ARRAY_LEN(logs); i++)
		fill_as(&logs[i], LOG_ORIGIN_CLIENT);
	assert_reserve_left(100);
	fill_as(&logs[0], LOG_ORIGIN_COORDINATOR);
	assert_reserve_left(25);
	free_bytes += MIB;
	for (size_t i = 0; i < ARRAY_LEN(logs); i++) {
		append_ok(&logs[i], record);
		fixture_fini(&logs[i]);
	}
}

static void test_writes_in_progress_and_other_programs_count(void **state UNUSED)
{
	const size_t len = MIB - 8000;
	struct log_append_info info;
	struct fixture f;

	disk_init(&f);
	fixture_open_log(&f);
	assert_int_equal(disk_reserve_claim(log_active(f.log), DISK_USE_RECORDS, len), 0);
	assert_int_equal(append_as(&f, &record, 1, LOG_ORIGIN_CLIENT, &info), -ENOSPC);
	disk_reserve_release(len);
	append_ok(&f, record);
	free_bytes = RESERVE_BYTES;
	f.now_ms += 1000;
	assert_int_equal(append_as(&f, &record, 1, LOG_ORIGIN_CLIENT, &info), -ENOSPC);
	fixture_fini(&f);
}

static void test_preallocation_leaves_the_reserve(void **state UNUSED)
{
	struct fixture f;

	disk_init(&f);
	f.config.preallocate = true;
	f.config.segment_bytes = 3 * MIB / 2;
	fixture_open_log(&f);
	fill_as(&f, LOG_ORIGIN_CLIENT);
	assert_reserve_left(100);
	fixture_fini(&f);
}

static int aligned_allocate(struct env *env UNUSED, int fd UNUSED, int64_t pos, int64_t len)
{
	int64_t alignment = pos < 2 * MIB ? MIB / 4 : MIB / 2;

	assert_int_equal((pos + len) % alignment, 0);
	assert_in_range(len, 1, pos / 4 + 11000); /* and the batch */
	function_called();
	return 0;
}

static void test_a_growing_segment_is_allocated_in_aligned_steps(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	f.ops.allocate = aligned_allocate;
	f.config.segment_bytes = 8 * MIB;
	fixture_open_log(&f);
	expect_function_call_any(aligned_allocate);
	while (log_size_bytes(f.log) < 4 * MIB)
		append_ok(&f, (struct batch_spec){.value_len = 10000});
	fixture_fini(&f);
}

static void fill_follower(const char *name)
{
	struct fixture f;
	size_t len;
	int rc = 0;

	disk_init(&f);
	snprintf(f.path, sizeof(f.path), "%s/%s", f.root, name);
	fixture_open_log(&f);
	uint8_t *batch = spec_build(&f, &record, &len);

	while (rc == 0) {
		struct log_append_info info;

		put_be64(batch, (uint64_t)log_end_offset(f.log));
		rc = log_append_follower(f.log, batch, len, 1, &info, NULL);
	}
	assert_int_equal(rc, -ENOSPC);
	free(batch);
	fixture_fini(&f);
}

static void test_copies_leave_room_for_coordinators(void **state UNUSED)
{
	fill_follower("t-0.0123456789abcdef0123456789abcdef-future");
	assert_reserve_left(100);
	fill_follower("t-0");
	assert_reserve_left(75);
	fill_follower("__consumer_offsets-0");
	assert_reserve_left(25);
}

static bool compacts_with(int64_t bytes)
{
	struct fixture f;

	disk_init(&f);
	f.config.cleanup_compact = true;
	fixture_open_log(&f);
	fill_as(&f, LOG_ORIGIN_CLIENT);
	log_set_high_watermark(f.log, log_end_offset(f.log));
	free_bytes = bytes;
	struct cleaner *cleaner = cleaner_new(&f.env, NULL);

	cleaner_start(cleaner, f.log);
	while (!cleaner_is_idle(cleaner))
		assert_true(cleaner_step(cleaner, MIB) >= 0);
	bool is_compacted = log_cleaner_offset(f.log) > 0;

	cleaner_free(cleaner);
	fixture_fini(&f);
	return is_compacted;
}

static void test_compaction_borrows_half_of_the_reserve(void **state UNUSED)
{
	assert_true(compacts_with(RESERVE_BYTES));
	assert_false(compacts_with(RESERVE_BYTES / 2));
}

static void test_a_full_log_recovers_and_deletes_at_once(void **state UNUSED)
{
	struct fixture f;

	disk_init(&f);
	f.config.segment_bytes = 100 * MIB;
	fixture_open_log(&f);
	fill_as(&f, LOG_ORIGIN_CLIENT);
	fixture_crash(&f);
	free_bytes = 0;
	fixture_open_log(&f);
	assert_int_equal(log_latest_epoch(f.log), 1);
	free_bytes = SLACK_BYTES;
	log_set_high_watermark(f.log, log_end_offset(f.log));
	assert_int_equal(log_move_start(f.log, log_end_offset(f.log), NULL), 0);
	(void)log_tick(f.log);
	assert_int_equal(file_size(f.path, "00000000000000000000.log"), -1);
	assert_int_equal(file_size(f.path, "00000000000000000000.log.deleted"), -1);
	fixture_fini(&f);
}

static void test_deletion_needs_no_free_block(void **state UNUSED)
{
	struct fixture f;

	disk_init(&f);
	fixture_open_log(&f);
	append_ok(&f, record);
	free_bytes = 0;
	log_set_high_watermark(f.log, 1);
	assert_int_equal(log_move_start(f.log, 1, NULL), 0);
	(void)log_tick(f.log);
	assert_int_equal(log_size_bytes(f.log), 0);
	fixture_crash(&f);
	fixture_open_log(&f);
	assert_int_equal(log_start_offset(f.log), 1);
	assert_int_equal(log_end_offset(f.log), 1);
	fixture_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_reserve_holds_across_logs),
		cmocka_unit_test(test_writes_in_progress_and_other_programs_count),
		cmocka_unit_test(test_preallocation_leaves_the_reserve),
		cmocka_unit_test(test_a_growing_segment_is_allocated_in_aligned_steps),
		cmocka_unit_test(test_copies_leave_room_for_coordinators),
		cmocka_unit_test(test_compaction_borrows_half_of_the_reserve),
		cmocka_unit_test(test_a_full_log_recovers_and_deletes_at_once),
		cmocka_unit_test(test_deletion_needs_no_free_block),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
