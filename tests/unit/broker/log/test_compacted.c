/* If these fail, the gaps or the outdated snapshots that compaction leaves mislead recovery or the
 * next round of the cleaner. */
#include "log/cleaner.h"
#include "log/replace.h"
#include "log_fixture.h"

#define PRODUCER 5
#define DAY_MS (24 * 3600 * 1000)

static void open_compacted(struct fixture *f)
{
	f->config.segment_bytes = 2048;
	f->config.cleanup_compact = true;
	f->config.cleanup_delete = false;
	f->config.min_cleanable_dirty_ratio = 0;
	fixture_open_log(f);
}

/* Segments with such a record are too large to be merged, and so keep their snapshots. */
static void put_large(struct fixture *f, const char *key)
{
	append_ok(f, (struct batch_spec){.key = key, .value_len = 1100});
}

static void put_in_txn(struct fixture *f, int32_t sequence)
{
	append_ok(f, (struct batch_spec){.key = "txn",
					 .producer_id = PRODUCER,
					 .base_sequence = sequence,
					 .is_transactional = true});
}

static void roll(struct fixture *f)
{
	assert_int_equal(log_roll(f->log, NULL), 0);
}

static void clean(struct fixture *f)
{
	struct cleaner *c = cleaner_new(&f->env, NULL);
	int rc;

	log_set_high_watermark(f->log, log_end_offset(f->log));
	assert_true(cleaner_ratio(f->log) >= 0);
	cleaner_start(c, f->log);
	do {
		rc = cleaner_step(c, 1 << 20);
	} while (rc > 0);
	assert_int_equal(rc, 0);
	cleaner_free(c);
}

static void remove_index(const struct fixture *f, int base_offset)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/%020d.index", f->path, base_offset);
	assert_int_equal(unlink(path), 0);
}

/* The snapshot at offset 2 has the transaction open, but its marker is gone. */
static void test_an_index_rebuild_reopens_no_transaction(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	open_compacted(&f);
	put_large(&f, "a");
	put_in_txn(&f, 0);
	roll(&f);
	end_txn(&f, PRODUCER, 0, false);
	put_large(&f, "b");
	for (int round = 0; round < 3; round++) {
		f.now_ms += DAY_MS;
		log_tick(f.log);
		append_ok(&f, (struct batch_spec){.key = "c"});
		roll(&f);
		clean(&f);
	}
	assert_int_equal(read_all(&f, 0), 3);
	f.options.was_clean = true;
	f.options.recovery_point = f.options.high_watermark = log_end_offset(f.log);
	fixture_close_log(&f);
	remove_index(&f, 2);
	fixture_open_log(&f);
	assert_int_equal(log_last_stable_offset(f.log), log_end_offset(f.log));
	fixture_fini(&f);
}

/* The first segment ends in a gap, and the checkpoint file has no line for the log. */
static void test_an_interrupted_index_rebuild_keeps_later_segments(void **state UNUSED)
{
	struct fixture f;
	int rc = -EIO;

	fixture_init(&f);
	open_compacted(&f);
	put_large(&f, "a");
	append_ok(&f, (struct batch_spec){.key = "b"});
	roll(&f);
	put_large(&f, "b");
	roll(&f);
	clean(&f);
	for (int n = 1; rc < 0; n++) {
		fixture_close_log(&f);
		remove_index(&f, 0);
		f.options.was_clean = true;
		f.fault = FAULT_ANY;
		f.fail_at = n;
		f.calls = 0;
		rc = fixture_try_open_log(&f);
		f.fault = FAULT_NONE;
		f.options.was_clean = false;
		if (rc < 0)
			fixture_open_log(&f);
		assert_int_equal(read_all(&f, 0), 2);
		assert_int_equal(file_size(f.path, "00000000000000000000.reindex.deleted"), -1);
	}
	fixture_fini(&f);
}

/* Otherwise one round would follow the other without pause. */
static void test_a_gap_at_the_end_of_a_segment_is_not_dirty(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	open_compacted(&f);
	put_large(&f, "a");
	put_in_txn(&f, 0);
	roll(&f);
	put_in_txn(&f, 1);
	end_txn(&f, PRODUCER, 0, false);
	clean(&f);
	fixture_crash(&f);
	fixture_open_log(&f);
	clean(&f);
	assert_true(cleaner_ratio(f.log) < 0);
	fixture_fini(&f);
}

/* The checkpoint file still has the line of a deleted topic. */
static void test_a_cleaner_offset_beyond_the_log_is_ignored(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	f.options.cleaner_offset = 2;
	open_compacted(&f);
	append_ok(&f, (struct batch_spec){.key = "a", .count = 2});
	append_ok(&f, (struct batch_spec){.key = "b"});
	roll(&f);
	clean(&f);
	assert_int_equal(read_all(&f, 0), 2);
	fixture_fini(&f);
}

static void put_closed(struct fixture *f, const char *key, int count)
{
	append_ok(f, (struct batch_spec){.key = key, .count = count});
	roll(f);
}

/* Compacts three records, and returns the line for the checkpoint file. */
static int64_t open_cleaned(struct fixture *f)
{
	fixture_init(f);
	open_compacted(f);
	put_closed(f, "a", 3);
	clean(f);
	return log_cleaner_offset(f->log);
}

static void restart_with_line(struct fixture *f, int64_t cleaner_offset)
{
	fixture_crash(f);
	f->options.cleaner_offset = cleaner_offset;
	fixture_open_log(f);
}

/* Fills an empty log up to `line` again. The checkpoint file is never updated. */
static void check_refill_is_cleaned(struct fixture *f, int64_t line)
{
	put_closed(f, "b", 1);
	clean(f);
	put_closed(f, "b", 2);
	restart_with_line(f, line);
	clean(f);
	assert_int_equal(read_all(f, 0), 1);
	restart_with_line(f, line);
	assert_int_equal(log_cleaner_offset(f->log), line);
	fixture_fini(f);
}

static void test_a_truncation_voids_the_checkpoint(void **state UNUSED)
{
	for (int is_full = 0; is_full <= 1; is_full++) {
		struct fixture f;
		int64_t line = open_cleaned(&f);

		assert_int_equal((is_full ? log_truncate_fully : log_truncate_to)(f.log, 0, NULL),
				 0);
		check_refill_is_cleaned(&f, line);
	}
}

static void test_a_replacement_voids_the_checkpoint(void **state UNUSED)
{
	struct fixture f;
	int64_t line = open_cleaned(&f);
	struct log *copy;

	assert_int_equal(log_open_replacement(&copy, f.log, NULL), 0);
	assert_int_equal(log_replace(f.log, copy, NULL), 0);
	f.log = copy;
	check_refill_is_cleaned(&f, line);
}

static void test_a_log_that_is_found_shorter_voids_the_checkpoint(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	f.options.cleaner_offset = 3;
	open_compacted(&f);
	check_refill_is_cleaned(&f, 3);
}

static void test_the_checkpoint_stays_void_while_compaction_is_off(void **state UNUSED)
{
	struct fixture f;
	int64_t line = open_cleaned(&f);
	struct topic_config compacted = f.config;

	f.config.cleanup_compact = false;
	restart_with_line(&f, line);
	assert_int_equal(log_truncate_to(f.log, 0, NULL), 0);
	put_closed(&f, "b", 3);
	restart_with_line(&f, line);
	assert_int_equal(log_cleaner_offset(f.log), line);
	log_configure(f.log, &compacted);
	log_configure(f.log, &f.config);
	assert_int_equal(log_cleaner_offset(f.log), line);
	log_configure(f.log, &compacted);
	clean(&f);
	assert_int_equal(read_all(&f, 0), 1);
	fixture_fini(&f);
}

/* Without the line, the next start would take gaps for losses. */
static void test_a_formerly_compacted_log_keeps_its_lowered_line(void **state UNUSED)
{
	struct fixture f;
	int64_t line = open_cleaned(&f);

	put_large(&f, "b");
	roll(&f);
	put_large(&f, "c");
	roll(&f);
	clean(&f);
	assert_int_equal(log_truncate_to(f.log, line + 1, NULL), 0);
	f.config.cleanup_compact = false;
	log_configure(f.log, &f.config);
	assert_int_equal(log_cleaner_offset(f.log), log_active_base_offset(f.log));
	restart_with_line(&f, log_cleaner_offset(f.log));
	assert_int_equal(log_cleaner_offset(f.log), log_active_base_offset(f.log));
	fixture_fini(&f);
}

/* Apache Kafka does not know the marker, and would trust the line. */
static void test_a_dropped_line_does_not_return_as_the_log_grows(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	f.options.cleaner_offset = 3;
	fixture_open_log(&f);
	put_closed(&f, "a", 3);
	assert_int_equal(log_cleaner_offset(f.log), -1);
	fixture_fini(&f);
}

static void test_a_truncation_of_dirty_records_keeps_the_checkpoint(void **state UNUSED)
{
	struct fixture f;
	int64_t line = open_cleaned(&f);

	put_closed(&f, "b", 2);
	assert_int_equal(log_truncate_to(f.log, line, NULL), 0);
	restart_with_line(&f, line);
	assert_int_equal(log_cleaner_offset(f.log), line);
	fixture_fini(&f);
}

static void test_the_compaction_lag_holds_without_timestamps(void **state UNUSED)
{
	struct fixture f;

	fixture_init(&f);
	f.config.min_compaction_lag_ms = 1000;
	open_compacted(&f);
	append_ok(&f, (struct batch_spec){.key = "a", .count = 2, .timestamp = NO_TIMESTAMP});
	roll(&f);
	log_set_high_watermark(f.log, 2);
	assert_true(cleaner_ratio(f.log) < 0);
	f.now_ms += 1000;
	clean(&f);
	fixture_fini(&f);
}

/* The dirty ratio is never reached. `start_offset` is where the dirty records begin. */
static void check_max_compaction_lag(int64_t start_offset)
{
	struct fixture f;

	fixture_init(&f);
	open_compacted(&f);
	f.config.min_cleanable_dirty_ratio = 1;
	f.config.max_compaction_lag_ms = 1000;
	log_configure(f.log, &f.config);
	for (int i = 0; i < 4; i++)
		append_ok(&f, (struct batch_spec){.key = "a"});
	roll(&f);
	log_set_high_watermark(f.log, 4);
	assert_int_equal(log_move_start(f.log, start_offset, NULL), 0);
	f.now_ms += 1000;
	assert_true(cleaner_ratio(f.log) < 0);
	f.now_ms++;
	clean(&f);
	assert_int_equal(read_all(&f, start_offset), 1);
	assert_true(cleaner_ratio(f.log) < 0);
	fixture_fini(&f);
}

static void test_the_max_compaction_lag_forces_a_round(void **state UNUSED)
{
	check_max_compaction_lag(0);
	check_max_compaction_lag(1);
}

/* The cleaner writes its output in several pieces, and the index must point into each. */
static void test_a_large_segment_is_cleaned(void **state UNUSED)
{
	enum { COUNT = 900 };
	struct fixture f;

	fixture_init(&f);
	open_compacted(&f);
	f.config.segment_bytes = 1 << 24;
	log_configure(f.log, &f.config);
	for (int i = 0; i < COUNT; i++) {
		char key[16];

		snprintf(key, sizeof(key), "%d", i % 3 == 0 ? -1 : i);
		put_large(&f, key);
	}
	roll(&f);
	clean(&f);
	assert_int_equal(read_all(&f, 0), COUNT / 3 * 2 + 1);
	for (int64_t offset = 1; offset < COUNT; offset += 3) {
		struct slice bytes;
		struct batch b;

		assert_int_equal(log_read_copy(f.log, offset, 1, COUNT, NULL, &bytes, NULL), 0);
		assert_int_equal(batch_parse(&b, bytes.data, bytes.len), 0);
		assert_int_equal(b.base_offset, offset);
		slice_unref(&bytes);
	}
	fixture_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_index_rebuild_reopens_no_transaction),
		cmocka_unit_test(test_an_interrupted_index_rebuild_keeps_later_segments),
		cmocka_unit_test(test_a_gap_at_the_end_of_a_segment_is_not_dirty),
		cmocka_unit_test(test_a_cleaner_offset_beyond_the_log_is_ignored),
		cmocka_unit_test(test_a_truncation_voids_the_checkpoint),
		cmocka_unit_test(test_a_replacement_voids_the_checkpoint),
		cmocka_unit_test(test_a_log_that_is_found_shorter_voids_the_checkpoint),
		cmocka_unit_test(test_the_checkpoint_stays_void_while_compaction_is_off),
		cmocka_unit_test(test_a_formerly_compacted_log_keeps_its_lowered_line),
		cmocka_unit_test(test_a_dropped_line_does_not_return_as_the_log_grows),
		cmocka_unit_test(test_a_truncation_of_dirty_records_keeps_the_checkpoint),
		cmocka_unit_test(test_the_compaction_lag_holds_without_timestamps),
		cmocka_unit_test(test_the_max_compaction_lag_forces_a_round),
		cmocka_unit_test(test_a_large_segment_is_cleaned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
