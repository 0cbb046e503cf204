/* Broken here: a replica serves or relies on a remote segment that does not have its records, or
 * retention deletes the wrong ones. */
#include "remote/catalog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define SEGMENT_BYTES 1000

/* Epoch 0 from offset 0, epoch 2 from 150, to 400. */
static const struct epoch_entry epochs[] = {{0, 0}, {2, 150}};
static const struct lineage lineage = {epochs, ARRAY_LEN(epochs), 400, 0, 0};

static struct catalog catalog;

static int setup(void **state UNUSED)
{
	catalog_init(&catalog);
	return 0;
}

static int teardown(void **state UNUSED)
{
	catalog_fini(&catalog);
	return 0;
}

/* Its timestamp is its end offset. A second epoch, unless that is -1, begins at offset 150. */
static struct remote_segment *start(int64_t start_offset, int64_t end_offset, int32_t first_epoch,
				    int32_t second_epoch)
{
	static uint64_t count;
	struct remote_segment *s = remote_segment_new(second_epoch < 0 ? 1 : 2);

	s->id = uuid_from_words(1, ++count);
	s->start_offset = start_offset;
	s->end_offset = s->max_timestamp = end_offset;
	s->size_bytes = SEGMENT_BYTES;
	s->epochs[0] = (struct epoch_entry){first_epoch, start_offset};
	if (second_epoch >= 0)
		s->epochs[1] = (struct epoch_entry){second_epoch, 150};
	catalog_add(&catalog, s);
	return s;
}

static struct remote_segment *finish(int64_t start_offset, int64_t end_offset, int32_t first_epoch,
				     int32_t second_epoch)
{
	struct remote_segment *s = start(start_offset, end_offset, first_epoch, second_epoch);

	assert_true(catalog_move(&catalog, s, REMOTE_COPY_FINISHED));
	return s;
}

static int64_t covered_end(int64_t offset)
{
	return catalog_covered_end(&catalog, &lineage, offset, INT64_MAX);
}

static void test_only_a_finished_copy_counts(void **state UNUSED)
{
	struct remote_segment *s = start(0, 100, 0, -1);

	assert_int_equal(covered_end(0), 0);
	assert_true(catalog_move(&catalog, s, REMOTE_COPY_FINISHED));
	assert_int_equal(covered_end(0), 100);
	assert_true(catalog_move(&catalog, s, REMOTE_DELETE_STARTED));
	assert_int_equal(covered_end(0), 0);
	assert_int_equal(catalog.deleted_end_offset, 100);
}

static void test_repeated_and_late_records_change_nothing(void **state UNUSED)
{
	struct remote_segment *s = start(0, 100, 0, -1);

	catalog_add(&catalog, remote_segment_copy(s));
	assert_int_equal(catalog.count, 1);
	assert_false(catalog_move(&catalog, s, REMOTE_DELETE_FINISHED));
	assert_true(catalog_move(&catalog, s, REMOTE_DELETE_STARTED));
	assert_false(catalog_move(&catalog, s, REMOTE_COPY_FINISHED));
	assert_int_equal(covered_end(0), 0);
	assert_int_equal(catalog.deleted_end_offset, 0);
}

static void test_overlapping_segments_cover_together_but_not_across_a_gap(void **state UNUSED)
{
	struct remote_piece piece = {0};

	finish(300, 400, 2, -1);
	finish(0, 120, 0, -1);
	finish(10, 20, 0, -1);
	finish(100, 250, 0, 2);
	assert_int_equal(covered_end(15), 250);
	assert_true(catalog_find(&catalog, &lineage, 250, &piece));
	assert_int_equal(piece.offset, 300);
	assert_false(catalog_find(&catalog, &lineage, 400, &piece));
}

static void test_a_segment_is_used_only_as_far_as_its_history_matches(void **state UNUSED)
{
	/* The previous leaders went on where this log was elected uncleanly. */
	assert_int_equal(lineage_match_end(&lineage, finish(100, 200, 0, -1)), 150);
	assert_int_equal(lineage_match_end(&lineage, finish(100, 200, 0, 1)), 150);
	assert_int_equal(lineage_match_end(&lineage, finish(200, 300, 0, -1)), 200);
	assert_int_equal(covered_end(100), 150);
	/* A follower does not have all of it yet. */
	finish(150, 500, 2, -1);
	assert_int_equal(covered_end(100), 400);
}

static void test_only_copies_from_this_period_of_tiering_count(void **state UNUSED)
{
	const struct lineage enabled_again = {epochs, ARRAY_LEN(epochs), 400, 50, 60};
	const int64_t image_offsets[] = {49, 50, 60, IMAGE_OFFSET_UNKNOWN, 61};

	for (int64_t i = 0; i < 5; i++)
		finish(10 * i, 10 * i + 10, 0, -1)->image_offset = image_offsets[i];
	assert_int_equal(catalog_covered_end(&catalog, &enabled_again, 0, INT64_MAX), 0);
	assert_int_equal(catalog_covered_end(&catalog, &enabled_again, 10, INT64_MAX), 40);
}

static void test_the_log_start_passes_only_gaps_of_deleted_copies(void **state UNUSED)
{
	struct remote_segment *deleted = finish(0, 100, 0, -1);

	finish(20, 40, 0, -1);
	finish(60, 80, 0, -1);
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 0, 300), 0);
	assert_true(catalog_move(&catalog, deleted, REMOTE_DELETE_STARTED));
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 0, 300), 20);
	catalog.orphan_end_offset = 100;
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 20, 40), 20);
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 20, 80), 60);
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 0, 300), 100);
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 120, 300), 120);
}

static void test_only_its_own_history_passes_a_diverged_copy(void **state UNUSED)
{
	static const struct epoch_entry other_epochs[] = {{3, 0}};
	const struct lineage other = {other_epochs, ARRAY_LEN(other_epochs), 400, 0, 0};

	for (int64_t offset = 0; offset < 100; offset += 50) {
		struct remote_segment *s = finish(offset, offset + 50, 0, -1);

		s->is_diverged = true;
		assert_true(catalog_move(&catalog, s, REMOTE_DELETE_STARTED));
		assert_true(catalog_move(&catalog, s, REMOTE_DELETE_FINISHED));
	}
	assert_int_equal(catalog_start_after_deletions(&catalog, &other, 0, 300), 0);
	assert_int_equal(catalog_start_after_deletions(&catalog, &lineage, 0, 300), 100);
}

static void test_retention_by_time_and_by_size(void **state UNUSED)
{
	struct remote_retention r = {0, 400, INT64_MIN, INT64_MAX};

	finish(0, 100, 0, -1);
	finish(100, 200, 0, 2);
	finish(200, 300, 1, -1); /* of another history: it does not count */
	finish(200, 300, 2, -1);
	assert_int_equal(catalog_retained_start(&catalog, &lineage, &r), 0);
	r.min_timestamp = 200;
	assert_int_equal(catalog_retained_start(&catalog, &lineage, &r), 100);
	r.min_timestamp = INT64_MIN;
	r.bytes_max = 2 * SEGMENT_BYTES + 1;
	assert_int_equal(catalog_retained_start(&catalog, &lineage, &r), 0);
	r.bytes_max--;
	assert_int_equal(catalog_retained_start(&catalog, &lineage, &r), 100);
	r.bytes_max = -1; /* the local records alone exceed it */
	assert_int_equal(catalog_retained_start(&catalog, &lineage, &r), 300);
}

/* It would take minutes if any step were quadratic. */
static void test_many_segments_come_and_go(void **state UNUSED)
{
	const int64_t count = 300000;
	const struct lineage long_lineage = {epochs, 1, count, 0, 0};

	for (int64_t i = 0; i < count; i++)
		finish(i, i + 1, 0, -1);
	assert_int_equal(catalog_covered_end(&catalog, &long_lineage, 0, INT64_MAX), count);
	for (int64_t i = 0; i < count; i++) {
		struct remote_piece piece = {0};

		assert_true(catalog_find(&catalog, &long_lineage, i, &piece));
		assert_true(catalog_move(&catalog, piece.segment, REMOTE_DELETE_STARTED));
		assert_true(catalog_move(&catalog, piece.segment, REMOTE_DELETE_FINISHED));
	}
	assert_int_equal(catalog.count, 0);
	assert_int_equal(catalog.totals[REMOTE_COPY_FINISHED].bytes, 0);
}

static void test_lost_epochs_are_restored_from_the_copies(void **state UNUSED)
{
	const struct epoch_entry kept[] = {{4, 20}, {5, 350}};
	const struct epoch_entry expected[] = {{0, 20}, {2, 150}, {4, 300}, {5, 350}};
	const struct lineage lost = {kept, ARRAY_LEN(kept), 400, 0, 0};
	struct epoch_entry *restored;
	size_t count;

	finish(100, 200, 0, 2);
	finish(200, 300, 2, -1);
	finish(140, 290, 0, 1); /* replaced in an unclean election */
	assert_null(catalog_restore_epochs(&catalog, &lost, 300, &count));
	finish(0, 100, 0, -1);
	assert_null(catalog_restore_epochs(&catalog, &lineage, 300, &count));
	restored = catalog_restore_epochs(&catalog, &lost, 300, &count);
	assert_non_null(restored);
	assert_int_equal(count, ARRAY_LEN(expected));
	for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
		assert_int_equal(restored[i].leader_epoch, expected[i].leader_epoch);
		assert_int_equal(restored[i].start_offset, expected[i].start_offset);
	}
	free(restored);
	finish(290, 300, 1, -1); /* epoch 4 may have followed either */
	assert_null(catalog_restore_epochs(&catalog, &lost, 300, &count));
}

static void test_a_copy_has_diverged_only_if_the_log_cannot_need_it(void **state UNUSED)
{
	struct remote_segment *ours = finish(0, 100, 0, -1), *forked = finish(100, 200, 0, 1);
	struct remote_segment *other = finish(200, 300, 1, -1), *beyond = finish(400, 500, 1, -1);

	assert_false(catalog_is_diverged(&catalog, &lineage, ours, 0, 0));
	assert_false(catalog_is_diverged(&catalog, &lineage, forked, 149, 149));
	assert_true(catalog_is_diverged(&catalog, &lineage, forked, 150, 150));
	assert_true(catalog_is_diverged(&catalog, &lineage, other, 0, 200));
	assert_true(catalog_is_diverged(&catalog, &lineage, beyond, 0, 300));
	/* No other copy has these offsets: it may be the log's epochs that are wrong. */
	assert_false(catalog_is_diverged(&catalog, &lineage, other, 0, 300));
	finish(150, 300, 2, -1);
	assert_true(catalog_is_diverged(&catalog, &lineage, other, 0, 300));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_only_a_finished_copy_counts),
		TEST(test_repeated_and_late_records_change_nothing),
		TEST(test_overlapping_segments_cover_together_but_not_across_a_gap),
		TEST(test_a_segment_is_used_only_as_far_as_its_history_matches),
		TEST(test_only_copies_from_this_period_of_tiering_count),
		TEST(test_the_log_start_passes_only_gaps_of_deleted_copies),
		TEST(test_a_copy_has_diverged_only_if_the_log_cannot_need_it),
		TEST(test_only_its_own_history_passes_a_diverged_copy),
		TEST(test_retention_by_time_and_by_size),
		TEST(test_lost_epochs_are_restored_from_the_copies),
		TEST(test_many_segments_come_and_go),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
