/* If these fail, commands match a partition with another's result, or need quadratic memory for
 * long lists. */
#include "unit/support.h"

#include "client/partition_index.h"

#define COUNT 20000

static void test_every_item_is_found(void **state)
{
	static const char *const topics[] = {"b", "a", "ab"};
	static char items[COUNT];
	struct arena a;
	struct partition_index x = {.arena = &a};

	(void)state;
	arena_init(&a);
	assert_null(partition_index_find(&x, STR_LIT("a"), 0));
	for (int32_t i = COUNT; i-- > 0;)
		partition_index_add(&x, str_of(topics[i % 3]), i / 3, &items[i]);
	partition_index_sort(&x);
	for (int32_t i = 0; i < COUNT; i++)
		assert_ptr_equal(partition_index_find(&x, str_of(topics[i % 3]), i / 3), &items[i]);
	assert_null(partition_index_find(&x, STR_LIT("a"), -1));
	assert_null(partition_index_find(&x, STR_LIT("c"), 0));
	arena_fini(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_item_is_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
