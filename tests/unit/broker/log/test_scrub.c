/* If these fail, scrubbing overlooks damage or reports an intact segment. */
#include "log_fixture.h"

#include "base/budget.h"
#include "log/scrub.h"

#include <fcntl.h>

static const char *first_segment(const struct fixture *f)
{
	static char path[256];

	snprintf(path, sizeof(path), "%s/00000000000000000000.log", f->path);
	return path;
}

static void flip(const struct fixture *f, int64_t pos)
{
	int fd = open(first_segment(f), O_RDWR);
	uint8_t byte;

	assert_int_equal(pread(fd, &byte, 1, pos), 1);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, pos), 1);
	close(fd);
}

/* A closed segment with three equal batches, and an active one. Returns a batch's size. */
static int64_t fill(struct fixture *f, size_t value_len)
{
	assert_int_equal(log_truncate_fully(f->log, 0, NULL), 0);
	for (int i = 0; i < 4; i++) {
		if (i == 3)
			assert_int_equal(log_roll(f->log, NULL), 0);
		append_ok(f, (struct batch_spec){.value_len = value_len});
	}
	return log_size_bytes(f->log) / 4;
}

static void finish(struct fixture *f, struct scrub *scrub)
{
	while (scrub_step_bytes(scrub) > 0)
		scrub_step(scrub);
	scrub_end(scrub, f->log);
}

static bool finds_damage(struct fixture *f)
{
	struct scrub *scrub;
	int64_t offset = 0;

	while (scrub_begin(&scrub, f->log, &offset) == 1)
		finish(f, scrub);
	assert_int_equal(offset, log_end_offset(f->log));
	return log_damaged_offset(f->log) >= 0;
}

static void test_every_byte_but_the_leader_epoch_is_checked(void **state)
{
	struct fixture *f = *state;
	int64_t batch_bytes = fill(f, 4);

	assert_false(finds_damage(f));
	for (int64_t pos = 0; pos < batch_bytes; pos++) {
		fill(f, 4);
		flip(f, pos % 3 * batch_bytes + pos);
		assert_int_equal(finds_damage(f), pos < 12 || pos >= 16);
	}
}

static void test_batches_and_headers_may_span_steps(void **state)
{
	struct fixture *f = *state;

	for (size_t value_len = 262000; value_len < 262100; value_len += 20) {
		int64_t batch_bytes = fill(f, value_len);

		assert_false(finds_damage(f));
		flip(f, 3 * batch_bytes - 1);
		assert_true(finds_damage(f));
	}
}

static void test_a_short_or_missing_file_is_damage(void **state)
{
	struct fixture *f = *state;

	for (int extra = 0; extra < 70; extra += 33) {
		assert_int_equal(truncate(first_segment(f), fill(f, 4) + extra), 0);
		assert_true(finds_damage(f));
	}
	fill(f, 4);
	assert_int_equal(unlink(first_segment(f)), 0);
	assert_true(finds_damage(f));
}

static void test_a_truncation_meanwhile_is_no_damage(void **state)
{
	struct fixture *f = *state;
	struct scrub *scrub;
	int64_t offset = 0;

	fill(f, 4);
	assert_int_equal(scrub_begin(&scrub, f->log, &offset), 1);
	assert_int_equal(log_truncate_to(f->log, 1, NULL), 0);
	finish(f, scrub);
	assert_false(finds_damage(f));
}

static int open_without_direct_io(struct env *env, const char *path, unsigned flags)
{
	return flags & ENV_DIRECT ? -EINVAL : fixture_open(env, path, flags);
}

static void test_direct_io_is_optional(void **state)
{
	struct fixture *f = *state;

	f->ops.open = open_without_direct_io;
	fill(f, 4);
	assert_false(finds_damage(f));
	flip(f, 30);
	assert_true(finds_damage(f));
}

static void test_a_shortage_is_no_damage(void **state)
{
	struct fixture *f = *state;
	struct scrub *scrub;
	int64_t offset = 0;

	fill(f, 4);
	f->fault = FAULT_OPEN;
	f->fail_at = f->calls + 1;
	f->fail_code = -EMFILE;
	assert_int_equal(scrub_begin(&scrub, f->log, &offset), -EMFILE);
	assert_int_equal(offset, 0);
	assert_false(finds_damage(f));
}

static ssize_t pread_charged(struct env *env, int fd, void *data, size_t len, int64_t pos)
{
	assert_true(budget_held(BUDGET_BACKGROUND) >= len);
	return env_posix_ops.pread(env, fd, data, len, pos);
}

static void test_a_step_is_charged_to_the_budget(void **state)
{
	struct fixture *f = *state;
	struct env_ops ops = f->ops;

	fill(f, 4);
	f->ops.pread = pread_charged;
	assert_false(finds_damage(f));
	f->ops = ops;
	assert_int_equal(budget_held(BUDGET_BACKGROUND), 0);
}

static int setup(void **state)
{
	static struct fixture f;

	fixture_init(&f);
	f.config.segment_bytes = 1 << 20;
	fixture_open_log(&f);
	*state = &f;
	return 0;
}

static int teardown(void **state)
{
	fixture_fini(*state);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_every_byte_but_the_leader_epoch_is_checked),
		TEST(test_batches_and_headers_may_span_steps),
		TEST(test_a_short_or_missing_file_is_damage),
		TEST(test_a_truncation_meanwhile_is_no_damage),
		TEST(test_direct_io_is_optional),
		TEST(test_a_shortage_is_no_damage),
		TEST(test_a_step_is_charged_to_the_budget),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
