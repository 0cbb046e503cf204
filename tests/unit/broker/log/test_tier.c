/* Broken here: a tiered log deletes records that have no copy, or forgets that it has remote ones.
 */
#include "log_fixture.h"

#include "log/cleaner.h"
#include "log/tier.h"

#include <fcntl.h>

#define PRODUCER 7
#define SEGMENT_RECORDS 10

/* Three closed segments, of leader epochs 1 to 3, and an empty one. */
static int setup(void **state)
{
	static struct fixture fixture;
	struct fixture *f = *state = &fixture;
	struct log_append_info info;

	fixture_init(f);
	f->options.tiering = LOG_TIERING_ON;
	f->options.is_replicated = true;
	f->config.retention_bytes = 0;
	fixture_open_log(f);
	for (int i = 0; i < 3; i++) {
		const struct batch_spec spec = {.count = SEGMENT_RECORDS,
						.producer_id = PRODUCER,
						.base_sequence = i * SEGMENT_RECORDS};

		assert_int_equal(append_as(f, &spec, i + 1, LOG_ORIGIN_CLIENT, &info), 0);
		assert_int_equal(log_roll(f->log, NULL), 0);
	}
	(void)log_set_high_watermark(f->log, 30);
	return 0;
}

static int teardown(void **state)
{
	fixture_fini(*state);
	return 0;
}

static void copy_until(struct fixture *f, int64_t offset)
{
	log_set_copied_end_offset(f->log, offset);
	assert_int_equal(log_retain_copied(f->log, NULL), 0);
}

static void assert_starts(const struct fixture *f, int64_t start, int64_t local_start)
{
	assert_int_equal(log_start_offset(f->log), start);
	assert_int_equal(log_local_start_offset(f->log), local_start);
	assert_int_equal(log_damaged_offset(f->log), -1);
}

static void crash_and_open(struct fixture *f)
{
	fixture_crash(f);
	fixture_open_log(f);
}

static void export_next(struct fixture *f, struct log_export *out)
{
	struct log_candidate next;

	assert_int_equal(log_next_candidate(f->log, &next, NULL), 1);
	assert_int_equal(log_export(f->log, &next, out, NULL), 0);
}

static void test_retention_deletes_only_what_has_a_copy(void **state)
{
	struct fixture *f = *state;

	copy_until(f, 0);
	assert_starts(f, 0, 0);
	copy_until(f, 19);
	assert_starts(f, 0, 10);
	assert_int_equal(log_epoch_at(f->log, 0), 1);
	assert_int_equal(log_backlog(f->log).closed_count, 2);
}

static void test_an_upload_does_not_roll_the_active_segment(void **state)
{
	struct fixture *f = *state;
	struct log_append_info info;

	assert_int_equal(append_as(f, &(struct batch_spec){0}, 3, LOG_ORIGIN_CLIENT, &info), 0);
	(void)log_set_high_watermark(f->log, log_end_offset(f->log));
	copy_until(f, 30);
	assert_starts(f, 0, 30);
	assert_int_equal(log_backlog(f->log).closed_count, 0);
	assert_int_equal(log_retain(f->log, NULL, NULL), 0);
	assert_int_equal(log_backlog(f->log).closed_count, 1);
}

static void test_the_log_start_survives_a_crash_without_a_checkpoint(void **state)
{
	struct fixture *f = *state;

	copy_until(f, 20);
	crash_and_open(f);
	assert_starts(f, 0, 20);
	assert_int_equal(log_move_start(f->log, 15, NULL), 0);
	crash_and_open(f);
	assert_starts(f, 15, 20);
	assert_int_equal(log_set_tiering(f->log, LOG_TIERING_OFF, NULL), 0);
	crash_and_open(f);
	assert_starts(f, 20, 20);
}

static void test_the_log_start_survives_the_loss_of_the_epochs(void **state)
{
	struct fixture *f = *state;
	char path[sizeof(f->path) + 32];

	snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", f->path);
	/* The local log is empty the second time. */
	for (int64_t local_start = 20; local_start <= 30; local_start += 10) {
		(void)log_set_high_watermark(f->log, 30);
		copy_until(f, local_start);
		fixture_crash(f);
		assert_int_equal(unlink(path), 0);
		fixture_open_log(f);
		assert_int_equal(log_assign_epoch(f->log, 4, NULL), 0);
		assert_int_equal(log_flush(f->log, NULL), 0);
		crash_and_open(f);
		assert_starts(f, 0, local_start);
	}
}

static void test_the_checkpoint_of_an_earlier_topic_does_not_raise_the_log_start(void **state)
{
	struct fixture *f = *state;

	copy_until(f, 20);
	fixture_crash(f);
	f->options.log_start_offset = 15;
	fixture_open_log(f);
	assert_starts(f, 0, 20);
}

static void test_a_damaged_time_index_does_not_age_the_copy(void **state)
{
	struct fixture *f = *state;
	struct log_candidate intact, next;
	char path[sizeof(f->path) + 32];
	int fd;

	assert_int_equal(log_next_candidate(f->log, &intact, NULL), 1);
	fixture_close_log(f);
	snprintf(path, sizeof(path), "%s/00000000000000000000.timeindex", f->path);
	fd = open(path, O_WRONLY);
	assert_int_equal(write(fd, "\0\0\0\0\0\0\0\1", 8), 8);
	close(fd);
	f->options.was_clean = true;
	fixture_open_log(f);
	(void)log_set_high_watermark(f->log, 30);
	assert_int_equal(log_next_candidate(f->log, &next, NULL), 1);
	assert_int_equal(next.newest_ms, intact.newest_ms);
}

static void test_truncation_never_raises_the_log_start(void **state)
{
	struct fixture *f = *state;

	copy_until(f, 20);
	log_set_copied_end_offset(f->log, 30);
	assert_int_equal(log_truncate_to(f->log, 20, NULL), 0);
	assert_int_equal(log_copied_end_offset(f->log), 20);
	assert_int_equal(log_truncate_to(f->log, 10, NULL), 0);
	assert_starts(f, 0, 0);
	assert_int_equal(log_end_offset(f->log), 0);
}

static void test_unstable_and_damaged_segments_are_no_candidates(void **state)
{
	struct fixture *f = *state;
	struct log_candidate next;

	(void)log_set_high_watermark(f->log, 9);
	assert_int_equal(log_next_candidate(f->log, &next, NULL), 0);
	(void)log_set_high_watermark(f->log, 10);
	assert_int_equal(log_next_candidate(f->log, &next, NULL), 1);
	log_note_damaged_segment(f->log, 0);
	assert_int_equal(log_next_candidate(f->log, &next, NULL), E_CORRUPT);
}

static void test_a_damaged_segment_with_a_copy_is_deleted(void **state)
{
	struct fixture *f = *state;

	f->config.retention_bytes = -1;
	log_configure(f->log, &f->config);
	log_note_damaged_segment(f->log, 10);
	copy_until(f, 30);
	assert_starts(f, 0, 20);
}

static void test_a_tiered_log_is_not_compacted(void **state)
{
	struct fixture *f = *state;

	f->config.cleanup_compact = true;
	log_configure(f->log, &f->config);
	assert_true(cleaner_ratio(f->log) < 0);
	assert_int_equal(log_set_tiering(f->log, LOG_TIERING_OFF, NULL), 0);
	assert_true(cleaner_ratio(f->log) >= 0);
}

static void test_a_snapshot_without_any_segment_is_removed(void **state)
{
	struct fixture *f = *state;
	char path[sizeof(f->path) + 32];

	copy_until(f, 30);
	fixture_crash(f);
	snprintf(path, sizeof(path), "%s/00000000000000000030.log", f->path);
	assert_int_equal(unlink(path), 0);
	fixture_open_log(f);
	assert_int_equal(log_end_offset(f->log), 0);
	snprintf(path, sizeof(path), "%s/00000000000000000030.snapshot", f->path);
	assert_int_equal(access(path, F_OK), -1);
}

/* Recovery needs it for the transactions that began in remote segments. */
static void test_an_interrupted_deletion_leaves_a_snapshot_at_the_start(void **state)
{
	struct fixture *f = *state;
	char snapshot[sizeof(f->path) + 40], obstacle[sizeof(f->path) + 40];

	snprintf(snapshot, sizeof(snapshot), "%s/00000000000000000010.snapshot", f->path);
	snprintf(obstacle, sizeof(obstacle), "%s/00000000000000000010.log.deleted", f->path);
	assert_int_equal(unlink(snapshot), 0); /* a roll does not sync it */
	assert_int_equal(mkdir(obstacle, 0700), 0);
	log_set_copied_end_offset(f->log, 20);
	assert_int_equal(log_retain(f->log, NULL, NULL), E_OFFLINE);
	assert_int_equal(access(snapshot, F_OK), 0);
}

static void test_a_lost_snapshot_is_rebuilt_for_the_upload(void **state)
{
	struct fixture *f = *state;
	struct log_export stored, rebuilt;
	char path[sizeof(f->path) + 32];

	log_set_copied_end_offset(f->log, 10);
	export_next(f, &stored);
	snprintf(path, sizeof(path), "%s/00000000000000000020.snapshot", f->path);
	assert_int_equal(truncate(path, 20), 0);
	export_next(f, &rebuilt);
	assert_int_equal(rebuilt.snapshot.len, stored.snapshot.len);
	assert_memory_equal(rebuilt.snapshot.data, stored.snapshot.data, stored.snapshot.len);
	log_export_fini(&stored);
	log_export_fini(&rebuilt);
}

static void test_the_producers_outlive_the_local_segments(void **state)
{
	struct fixture *f = *state;
	const struct batch_spec last = {
		.count = SEGMENT_RECORDS, .producer_id = PRODUCER, .base_sequence = 20};
	char path[sizeof(f->path) + 32];

	/* As a loss of power may leave it. */
	snprintf(path, sizeof(path), "%s/00000000000000000030.snapshot", f->path);
	assert_int_equal(truncate(path, 0), 0);
	copy_until(f, 30);
	crash_and_open(f);
	assert_true(append_ok(f, last).is_duplicate);
}

static void test_a_restart_after_remote_records_knows_epochs_and_producers(void **state)
{
	struct fixture *f = *state;
	const struct batch_spec last = {
		.count = SEGMENT_RECORDS, .producer_id = PRODUCER, .base_sequence = 10};
	struct log_export export;

	log_set_copied_end_offset(f->log, 10);
	export_next(f, &export);
	assert_int_equal(log_restart_after_remote(f->log, 20, BYTES("junk"), export.epochs, NULL),
			 E_CORRUPT);
	assert_int_equal(log_end_offset(f->log), 30);
	assert_int_equal(log_restart_after_remote(f->log, 20, export.snapshot, export.epochs, NULL),
			 0);
	log_export_fini(&export);
	crash_and_open(f);
	assert_starts(f, 0, 20);
	assert_int_equal(log_epoch_at(f->log, 9), 1);
	assert_int_equal(log_latest_epoch(f->log), 2);
	assert_true(append_ok(f, last).is_duplicate);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_retention_deletes_only_what_has_a_copy),
		TEST(test_an_upload_does_not_roll_the_active_segment),
		TEST(test_the_log_start_survives_a_crash_without_a_checkpoint),
		TEST(test_the_log_start_survives_the_loss_of_the_epochs),
		TEST(test_the_checkpoint_of_an_earlier_topic_does_not_raise_the_log_start),
		TEST(test_a_damaged_time_index_does_not_age_the_copy),
		TEST(test_truncation_never_raises_the_log_start),
		TEST(test_unstable_and_damaged_segments_are_no_candidates),
		TEST(test_a_damaged_segment_with_a_copy_is_deleted),
		TEST(test_a_tiered_log_is_not_compacted),
		TEST(test_a_snapshot_without_any_segment_is_removed),
		TEST(test_an_interrupted_deletion_leaves_a_snapshot_at_the_start),
		TEST(test_a_lost_snapshot_is_rebuilt_for_the_upload),
		TEST(test_the_producers_outlive_the_local_segments),
		TEST(test_a_restart_after_remote_records_knows_epochs_and_producers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
