/* If this fails: delete-records --before TIME deletes records that are newer than that time. */
#include "unit/support.h"

#define admin_batch_offsets fake_offsets
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/delete_records.c"
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "range/bounds.c"

#define OFFLINE_PARTITION 1

static int64_t end_offset = 10;

/* No record is as new as any time, but one arrives right after each lookup by time. */
int fake_offsets(struct admin_batch *batch UNUSED, struct position *positions, size_t count,
		 bool read_committed UNUSED, int64_t *timestamps UNUSED, struct err *err UNUSED)
{
	for (struct position *at = positions; at < positions + count; at++) {
		if (at->partition == OFFLINE_PARTITION) {
			at->error = KERR_LEADER_NOT_AVAILABLE;
		} else if (at->offset >= 0) {
			at->offset = -1;
			end_offset++;
		} else {
			at->offset = at->offset == OFFSET_END ? end_offset : 0;
		}
	}
	return 0;
}

static void a_record_that_arrives_after_the_lookup_is_kept(void **state)
{
	struct position at = {.topic = STR_LIT("t")};
	struct err err = {0};

	(void)state;
	assert_int_equal(topics_before(NULL, (struct place){PLACE_TIME, 1000}, &at, 1, &err), 0);
	assert_int_equal(at.offset, 10);
	assert_int_equal(topics_before(NULL, (struct place){PLACE_END, 0}, &at, 1, &err), 0);
	assert_int_equal(at.offset, 11);
}

static void an_offline_partition_fails_alone_and_is_not_retried(void **state UNUSED)
{
	const struct place before = {PLACE_TIME, 1000};
	struct position at[] = {{.topic = STR_LIT("t")},
				{.topic = STR_LIT("t"), .partition = OFFLINE_PARTITION}};
	struct run run = {0};
	struct deletion d = {.run = &run, .items = at, .count = 2};
	struct err err = {0};

	end_offset = 10;
	assert_int_equal(topics_before(NULL, before, at, 2, &err), 0);
	assert_int_equal(at[0].offset, 10);
	arena_init(&run.arena);
	outcomes_init(&d);
	assert_false(d.outcomes[0].is_final);
	assert_true(d.outcomes[1].is_final);
	assert_non_null(d.outcomes[1].error);
	arena_fini(&run.arena);
	assert_int_equal(topics_before(NULL, before, &at[1], 1, &err), E_KAFKA);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_that_arrives_after_the_lookup_is_kept),
		cmocka_unit_test(an_offline_partition_fails_alone_and_is_not_retried),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
