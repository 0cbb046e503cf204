/* If these fail, a crash brings deleted records back, or deletes others. */
#include "log_fixture.h"
#include "unit/capture.h"

#define MARK "00000000000000000007.start.deleted"

static void append_records(struct fixture *f, int count)
{
	for (int i = 0; i < count; i++)
		append_ok(f, (struct batch_spec){0});
}

static void delete_before(struct fixture *f, int64_t offset)
{
	assert_int_equal(log_follow_start(f->log, offset, NULL), 0);
	assert_int_equal(log_mark_start(f->log, NULL), 0);
}

static int64_t start_after_crash(struct fixture *f)
{
	fixture_crash(f);
	fixture_open_log(f);
	return log_start_offset(f->log);
}

/* The offsets [7, 10) remain. */
static int setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	fixture_init(f);
	fixture_open_log(f);
	append_records(f, 10);
	delete_before(f, 7);
	assert_int_equal(file_size(f->path, MARK), 0);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	fixture_fini(*state);
	free(*state);
	return 0;
}

static void test_deletions_survive_crashes(void **state)
{
	assert_int_equal(start_after_crash(*state), 7);
	delete_before(*state, 10);
	assert_int_equal(start_after_crash(*state), 10);
	assert_int_equal(start_after_crash(*state), 10);
}

static void test_deletion_needs_no_free_block(void **state)
{
	struct fixture *f = *state;

	f->fault = FAULT_WRITE;
	f->fail_code = -ENOSPC;
	f->fail_at = 1;
	delete_before(f, 8);
	assert_int_equal(start_after_crash(f), 8);
}

static void test_deletion_works_without_a_mark(void **state)
{
	struct fixture *f = *state;
	struct capture capture;

	assert_int_equal(log_follow_start(f->log, 8, NULL), 0);
	f->fault = FAULT_RENAME;
	f->fail_code = -ENOSPC;
	f->fail_at = 1;
	capture_start(&capture);

	int rc = log_mark_start(f->log, NULL);

	assert_non_null(strstr(capture_stop(&capture), "can undo the deletion"));
	assert_int_equal(rc, 0);
	assert_int_equal(log_start_offset(f->log), 8);
	assert_int_equal(file_size(f->path, MARK), 0);
	f->fault = FAULT_NONE;
	delete_before(f, 8);
	assert_int_equal(file_size(f->path, MARK), -1);
	assert_int_equal(start_after_crash(f), 8);
}

static void test_only_a_truncation_below_the_mark_removes_it(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(log_truncate_to(f->log, 7, NULL), 0);
	assert_int_equal(start_after_crash(f), 7);
	assert_int_equal(log_truncate_to(f->log, 3, NULL), 0);
	append_records(f, 10);
	assert_true(start_after_crash(f) <= 3);
	delete_before(f, 9);
	assert_int_equal(log_truncate_fully(f->log, 2, NULL), 0);
	append_records(f, 10);
	assert_int_equal(start_after_crash(f), 2);
}

static void test_clean_start_trusts_the_checkpoint(void **state)
{
	struct fixture *f = *state;

	fixture_close_log(f);
	f->options.was_clean = true;
	f->options.log_start_offset = 3;
	fixture_open_log(f);
	assert_int_equal(log_start_offset(f->log), 3);
	assert_int_equal(file_size(f->path, MARK), -1);
}

static void test_retention_removes_the_mark(void **state)
{
	struct fixture *f = *state;

	(void)log_set_high_watermark(f->log, 10);
	f->now_ms += f->config.retention_ms + 1;
	assert_int_equal(log_retain(f->log, NULL, NULL), 0);
	assert_int_equal(file_size(f->path, MARK), -1);
	assert_int_equal(start_after_crash(f), 10);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_deletions_survive_crashes),
		TEST(test_deletion_needs_no_free_block),
		TEST(test_deletion_works_without_a_mark),
		TEST(test_only_a_truncation_below_the_mark_removes_it),
		TEST(test_clean_start_trusts_the_checkpoint),
		TEST(test_retention_removes_the_mark),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
