/* If this fails: delete-records --before TIME deletes records that are newer than that time. */
#include "unit/support.h"

#define admin_offsets fake_admin_offsets
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/delete_records.c"

static int64_t end_offset = 10;

/* No record is as new as any time, but one arrives right after each lookup by time. */
int fake_admin_offsets(struct client *c UNUSED, struct position *positions, size_t count UNUSED,
		       bool read_committed UNUSED, int64_t *timestamps UNUSED,
		       struct err *err UNUSED)
{
	int64_t time = positions->offset;

	positions->offset = time == OFFSET_END ? end_offset : -1;
	end_offset += time >= 0;
	return 0;
}

static void a_record_that_arrives_after_the_lookup_is_kept(void **state)
{
	struct position at = {.topic = STR_LIT("t")};
	struct err err = {0};

	(void)state;
	assert_int_equal(topics_before(NULL, "-7d", &at, 1, &err), 0);
	assert_int_equal(at.offset, 10);
	assert_int_equal(topics_before(NULL, "latest", &at, 1, &err), 0);
	assert_int_equal(at.offset, 11);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_that_arrives_after_the_lookup_is_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
