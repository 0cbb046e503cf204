/* If these fail, a compacted replica that has lost records serves without them, or one that has
 * lost none is taken for damaged. */
#include "log/cleaner.h"
#include "log/log_int.h"
#include "log_fixture.h"

#include <fcntl.h>
#include <inttypes.h>

#define SEGMENTS 4
#define SEGMENT_RECORDS 3

/* Each segment is too large to be merged, and its last record is superseded by the next one's. */
static void fill(struct fixture *f)
{
	for (int i = 0; i < SEGMENTS * SEGMENT_RECORDS; i++) {
		bool is_last = i % SEGMENT_RECORDS == SEGMENT_RECORDS - 1;
		char key[32];

		snprintf(key, sizeof(key), "%" PRId64, is_last ? -1 : log_end_offset(f->log));
		append_ok(f, (struct batch_spec){.count = 1, .value_len = 500, .key = key});
		if (is_last)
			assert_int_equal(log_roll(f->log, NULL), 0);
	}
	assert_int_equal(log_flush(f->log, NULL), 0);
	log_set_high_watermark(f->log, log_end_offset(f->log));
}

static void compact(struct fixture *f)
{
	struct cleaner *c = cleaner_new(&f->env, NULL);
	int rc;

	cleaner_start(c, f->log);
	while ((rc = cleaner_step(c, 4096)) > 0)
		;
	assert_int_equal(rc, 0);
	cleaner_free(c);
}

static int setup(void **state)
{
	struct fixture *f = *state = malloc(sizeof(*f));

	fixture_init(f);
	f->config.segment_bytes = 2048;
	f->config.cleanup_compact = true;
	f->config.cleanup_delete = false;
	f->config.min_cleanable_dirty_ratio = 0;
	f->options.is_replicated = true;
	fixture_open_log(f);
	fill(f);
	return 0;
}

static int teardown(void **state)
{
	fixture_fini(*state);
	free(*state);
	return 0;
}

static void crash(struct fixture *f)
{
	f->options.recovery_point = log_recovery_point(f->log);
	fixture_crash(f);
}

static const char *path_of(const struct fixture *f, int64_t base_offset, const char *suffix)
{
	static char path[LOG_PATH_MAX];

	file_path(path, f->path, base_offset, suffix);
	return path;
}

static void remove_segment(const struct fixture *f, int64_t base_offset)
{
	assert_int_equal(unlink(path_of(f, base_offset, ".log")), 0);
	assert_int_equal(unlink(path_of(f, base_offset, ".index")), 0);
	assert_int_equal(unlink(path_of(f, base_offset, ".timeindex")), 0);
}

/* The verdict must survive another crash. */
static void assert_damaged_from(struct fixture *f, int64_t offset)
{
	fixture_open_log(f);
	assert_int_equal(log_damaged_offset(f->log), offset);
	crash(f);
	fixture_open_log(f);
	assert_int_equal(log_damaged_offset(f->log), offset);
}

static void test_a_removed_segment_is_damage(void **state)
{
	crash(*state);
	remove_segment(*state, 6);
	assert_damaged_from(*state, 6);
}

static void test_a_removed_segment_after_a_gap_is_damage(void **state)
{
	compact(*state);
	crash(*state);
	remove_segment(*state, 6);
	assert_damaged_from(*state, 5);
}

static void test_a_removed_segment_after_an_empty_one_is_damage(void **state)
{
	struct fixture *f = *state;

	append_ok(f, (struct batch_spec){.count = 1, .key = "3"});
	append_ok(f, (struct batch_spec){.count = 1, .key = "4"});
	fill(f);
	compact(f);
	assert_int_equal(f->log->segments[1]->size_bytes, 0);
	crash(f);
	remove_segment(f, 6);
	assert_damaged_from(f, 3);
}

static void test_a_segment_cut_between_batches_is_damage(void **state)
{
	struct fixture *f = *state;
	int64_t batch_bytes;

	compact(f);
	batch_bytes = f->log->segments[1]->size_bytes / 2;
	crash(f);
	assert_int_equal(truncate(path_of(f, 3, ".log"), batch_bytes), 0);
	assert_damaged_from(f, 4);
}

static void test_compaction_is_no_damage(void **state)
{
	struct fixture *f = *state;

	f->config.segment_bytes = 3000; /* merges segments once they are compacted */
	log_configure(f->log, &f->config);
	for (int i = 0; i < 2; i++) {
		compact(f);
		crash(f);
		assert_damaged_from(f, -1);
		fill(f);
	}
}

static void test_a_swap_completed_at_startup_is_no_damage(void **state)
{
	struct fixture *f = *state;
	int64_t batch_bytes = f->log->segments[1]->size_bytes / SEGMENT_RECORDS;
	char swap_path[LOG_PATH_MAX];

	crash(f);
	file_path(swap_path, f->path, 3, ".log.swap");
	assert_int_equal(rename(path_of(f, 3, ".log"), swap_path), 0);
	assert_int_equal(truncate(swap_path, 2 * batch_bytes), 0);
	assert_damaged_from(f, -1);
}

static void test_truncation_is_no_damage(void **state)
{
	struct fixture *f = *state;

	compact(f);
	assert_int_equal(log_truncate_to(f->log, 4, NULL), 0);
	/* The same last closed segment as before, but none at offset 6. */
	assert_int_equal(log_skip_to(f->log, 9, NULL), 0);
	append_ok(f, (struct batch_spec){.count = 1, .key = "a"});
	assert_int_equal(log_roll(f->log, NULL), 0);
	crash(f);
	assert_damaged_from(f, -1);
}

/* The process dies while the truncation deletes its segments. */
static void test_an_interrupted_truncation_leaves_no_inventory(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(access(path_of(f, INT64_MAX, ".index.deleted"), F_OK), 0);
	assert_int_equal(log_segments_drop(f->log, 2, f->log->segment_count - 2, false, NULL), 0);
	assert_int_equal(access(path_of(f, INT64_MAX, ".index.deleted"), F_OK), -1);
	crash(f);
	assert_damaged_from(f, -1);
}

static void test_a_removed_segment_is_damage_after_a_truncation(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(log_truncate_to(f->log, 10, NULL), 0);
	crash(f);
	remove_segment(f, 3);
	assert_damaged_from(f, 3);
}

static void test_a_torn_inventory_is_ignored_and_rewritten(void **state)
{
	struct fixture *f = *state;
	const uint8_t large = 0x7f;
	int fd;

	compact(f);
	crash(f);
	fd = open(path_of(f, INT64_MAX, ".index.deleted"), O_WRONLY);
	assert_int_equal(pwrite(fd, &large, 1, 8), 1); /* the first segment's size */
	close(fd);
	assert_damaged_from(f, -1);
	crash(f);
	remove_segment(f, 6);
	assert_damaged_from(f, 5);
}

#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ONE(test_a_removed_segment_is_damage),
		ONE(test_a_removed_segment_after_a_gap_is_damage),
		ONE(test_a_removed_segment_after_an_empty_one_is_damage),
		ONE(test_a_segment_cut_between_batches_is_damage),
		ONE(test_compaction_is_no_damage),
		ONE(test_a_swap_completed_at_startup_is_no_damage),
		ONE(test_truncation_is_no_damage),
		ONE(test_an_interrupted_truncation_leaves_no_inventory),
		ONE(test_a_removed_segment_is_damage_after_a_truncation),
		ONE(test_a_torn_inventory_is_ignored_and_rewritten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
