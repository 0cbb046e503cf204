/* Broken here: each large frame or copy of records maps new pages, or is never freed. */
#include "unit/support.h"

#include "base/budget.h"
#include "base/spare.h"

#include <pthread.h>

static int setup(void **state UNUSED)
{
	budget_init(&(struct budget_options){0});
	spares_add_user();
	return 0;
}

static int teardown(void **state UNUSED)
{
	spares_remove_user();
	assert_int_equal(budget_held(BUDGET_CACHES), 0);
	return 0;
}

/* Gives 0 if there is none. */
static size_t take_size(size_t size)
{
	struct buf *b = spare_take(size);
	size_t found = b ? b->size : 0;

	buf_unref(b);
	return found;
}

static void *put_one(void *arg UNUSED)
{
	spare_put(buf_new(SPARE_BYTES_MAX));
	return NULL;
}

static void test_another_thread_takes_a_buffer(void **state UNUSED)
{
	pthread_t thread;

	assert_int_equal(pthread_create(&thread, NULL, put_one, NULL), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(budget_held(BUDGET_CACHES), SPARE_BYTES_MAX);
	assert_int_equal(take_size(SPARE_BYTES_MIN - 1), 0);
	assert_int_equal(take_size(SPARE_BYTES_MIN), SPARE_BYTES_MAX);
	assert_int_equal(take_size(SPARE_BYTES_MIN), 0);
}

static void test_the_largest_are_kept_and_the_smallest_that_fits_is_taken(void **state UNUSED)
{
	for (size_t i = 0; i <= SPARES_PER_USER; i++)
		spare_put(buf_new(SPARE_BYTES_MIN + i));
	assert_int_equal(take_size(SPARE_BYTES_MIN + SPARES_PER_USER + 1), 0);
	assert_int_equal(take_size(SPARE_BYTES_MIN + 2), SPARE_BYTES_MIN + 2);
	assert_int_equal(take_size(SPARE_BYTES_MIN), SPARE_BYTES_MIN + 1);
}

static void test_other_sizes_and_a_small_budget_keep_nothing(void **state UNUSED)
{
	spare_put(buf_new(SPARE_BYTES_MIN - 1));
	spare_put(buf_new(SPARE_BYTES_MAX + 1));
	budget_init(&(struct budget_options){.bytes = SPARE_BYTES_MAX});
	spare_put(buf_new(SPARE_BYTES_MAX));
	assert_int_equal(budget_held(BUDGET_CACHES), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_another_thread_takes_a_buffer),
		TEST(test_the_largest_are_kept_and_the_smallest_that_fits_is_taken),
		TEST(test_other_sizes_and_a_small_budget_keep_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
