/* Broken here: one use of memory starves another, or all together exceed the budget. */
#include "unit/support.h"

#include "base/budget.h"
#include "base/mem.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

#define BYTES 3200

static unsigned notified_count;

static void has_room(void *ctx UNUSED)
{
	notified_count++;
}

static int setup(void **state UNUSED)
{
	budget_init(&(struct budget_options){.bytes = BYTES, .has_room = has_room});
	for (enum budget_account account = 0; account < BUDGET_ACCOUNT_COUNT; account++)
		budget_release(account, budget_held(account));
	notified_count = 0;
	return 0;
}

static void test_an_account_holds_no_more_than_remains_free(void **state UNUSED)
{
	assert_int_equal(budget_room(BUDGET_COPIES), BYTES / 2);
	budget_charge(BUDGET_COPIES, BYTES / 2);
	assert_int_equal(budget_room(BUDGET_COPIES), 0);
	assert_int_equal(budget_room(BUDGET_CLIENTS), BYTES / 4);
	assert_int_equal(budget_fit(BUDGET_CLIENTS, BYTES, 10, 4), BYTES / 16);
	assert_int_equal(budget_fit(BUDGET_CLIENTS, 5, 10, 4), 5);
	assert_int_equal(budget_fit(BUDGET_COPIES, BYTES, 10, 4), 10);
}

static void test_an_overdraft_stops_caches_but_no_other_account(void **state UNUSED)
{
	assert_true(budget_try_cache(1));
	budget_charge(BUDGET_CLIENTS, BYTES + 1);
	assert_false(budget_try_cache(1));
	assert_int_equal(budget_room(BUDGET_NODES), BYTES / 32);
}

static void test_a_release_from_another_account_notifies_once(void **state UNUSED)
{
	budget_charge(BUDGET_CLIENTS, 1000);
	assert_false(budget_await(BUDGET_CLIENTS));
	budget_charge(BUDGET_BACKGROUND, 1500);
	assert_true(budget_await(BUDGET_CLIENTS));
	budget_release(BUDGET_BACKGROUND, 300);
	assert_int_equal(notified_count, 0);
	budget_release(BUDGET_BACKGROUND, 300);
	budget_release(BUDGET_BACKGROUND, 300);
	assert_int_equal(notified_count, 1);
}

static atomic_uint inside_count, overlap_count;

static void *claim_repeatedly(void *arg UNUSED)
{
	for (int i = 0; i < 20; i++) {
		struct budget_claim claim = {0}, nested = {0};

		budget_claim_raise(&claim, BYTES);
		budget_claim_raise(&nested, 1);
		budget_claim_end(&nested);
		overlap_count += inside_count++;
		sched_yield();
		inside_count--;
		budget_claim_end(&claim);
	}
	return NULL;
}

static void test_claims_without_room_run_one_at_a_time(void **state UNUSED)
{
	pthread_t threads[4];

	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_create(&threads[i], NULL, claim_repeatedly, NULL), 0);
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(overlap_count, 0);
	assert_int_equal(budget_held(BUDGET_BATCHES), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_an_account_holds_no_more_than_remains_free, setup),
		cmocka_unit_test_setup(test_an_overdraft_stops_caches_but_no_other_account, setup),
		cmocka_unit_test_setup(test_a_release_from_another_account_notifies_once, setup),
		cmocka_unit_test_setup(test_claims_without_room_run_one_at_a_time, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
