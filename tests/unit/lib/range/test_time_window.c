/* If this fails, a time range misses late records, or reads a whole log for nothing. */
#include "unit/support.h"

#include "range/time_window.h"

#define END_MS INT64_C(1785542400000)
#define FAR_MS (END_MS + TIME_MARGIN_MS + 1)

static struct time_window window_until(enum time_rule rule)
{
	return time_window_of((struct place){0}, (struct place){PLACE_TIME, END_MS}, rule);
}

/* Whether any of `count` records with a producer's timestamp ends the partition. */
static bool passes(const struct time_window *w, int32_t *streak_count, int64_t timestamp, int count)
{
	bool is_passed = false;

	for (int i = 0; i < count; i++)
		is_passed |= time_window_is_passed(w, streak_count, timestamp, false);
	return is_passed;
}

static void test_an_exact_window_ends_at_no_streak(void **state UNUSED)
{
	const struct time_window w = window_until(TIMES_EXACT);
	int32_t streak_count = 0;

	assert_false(passes(&w, &streak_count, FAR_MS, 200 * TIME_STREAK_COUNT));
	assert_int_equal(streak_count, TIME_STREAK_COUNT);
}

static void test_only_an_unbroken_streak_ends_a_tested_window(void **state UNUSED)
{
	const struct time_window w = window_until(TIMES_TESTED);
	int32_t streak_count = 0;

	assert_false(passes(&w, &streak_count, FAR_MS, TIME_STREAK_COUNT - 1));
	assert_false(passes(&w, &streak_count, END_MS - 1, 1));
	assert_false(passes(&w, &streak_count, FAR_MS, TIME_STREAK_COUNT - 1));
	assert_false(passes(&w, &streak_count, FAR_MS - 1, 1));
	assert_false(passes(&w, &streak_count, FAR_MS, TIME_STREAK_COUNT - 1));
	assert_true(passes(&w, &streak_count, FAR_MS, 1));
}

static void test_log_append_time_ends_a_window_at_once(void **state UNUSED)
{
	const struct time_window exact = window_until(TIMES_EXACT);
	struct time_window w = window_until(TIMES_DECLARED);
	int32_t streak_count = 0;

	assert_false(time_window_is_passed(&exact, &streak_count, FAR_MS, true));
	assert_false(time_window_is_passed(&w, &streak_count, END_MS - 1, true));
	assert_true(time_window_is_passed(&w, &streak_count, END_MS, true));
	w.has_end = false;
	assert_false(time_window_is_passed(&w, &streak_count, FAR_MS, true));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_exact_window_ends_at_no_streak),
		cmocka_unit_test(test_only_an_unbroken_streak_ends_a_tested_window),
		cmocka_unit_test(test_log_append_time_ends_a_window_at_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
