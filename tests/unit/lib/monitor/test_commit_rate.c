/* If these fail, top, web and groups --watch show a steady consumer as idle between its commits, or
 * a stalled one as reading. */
#include "unit/support.h"

#include "monitor/commit_rate.h"

#include <math.h>

static void sample(struct commit_rate *r, int64_t second, int64_t committed, int64_t end)
{
	*r = commit_rate_next(r, (struct commit_sample){second * 1000, committed, end - committed},
			      true);
}

/* 20 records a second are written and read; sampled every second. */
static struct commit_rate steady(int64_t commit_s, int64_t until_s)
{
	struct commit_rate r = {0};

	for (int64_t s = commit_s; s <= until_s; s++) {
		sample(&r, s, s / commit_s * commit_s * 20, s * 20 + 1);
		if (s >= 2 * commit_s)
			assert_true(r.read == 20 && r.lag == 0);
		else if (s - commit_s <= COMMIT_OVERDUE_MS_MIN / 1000)
			assert_true(isnan(r.read));
	}
	return r;
}

static void test_rate_holds_between_commits(void **state)
{
	(void)state;
	steady(1, 10);
	steady(5, 50);
	steady(60, 600);
}

static void test_overdue_commit_is_a_stall(void **state)
{
	struct commit_rate r = steady(5, 20);

	(void)state;
	sample(&r, 30, 400, 601);
	assert_true(r.read == 20);
	sample(&r, 31, 400, 621);
	assert_true(r.read == 0 && r.lag == 20);
}

static void test_idle_time_does_not_dilute_the_rate(void **state)
{
	struct commit_rate r = steady(5, 20);

	(void)state;
	sample(&r, 25, 500, 500);
	sample(&r, 26, 500, 500);
	assert_true(r.read == 0 && r.lag == 0);
	sample(&r, 3600, 500, 500);
	sample(&r, 3605, 600, 600);
	assert_true(r.read == 20);
}

static void test_reset_and_repeated_sample(void **state)
{
	struct commit_rate r = steady(5, 20);

	(void)state;
	sample(&r, 20, 400, 401);
	assert_true(r.read == 20);
	sample(&r, 21, 0, 421);
	assert_true(isnan(r.read) && isnan(r.lag));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rate_holds_between_commits),
		cmocka_unit_test(test_overdue_commit_is_a_stall),
		cmocka_unit_test(test_idle_time_does_not_dilute_the_rate),
		cmocka_unit_test(test_reset_and_repeated_sample),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
