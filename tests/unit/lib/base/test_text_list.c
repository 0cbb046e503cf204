/* If this fails, commands need quadratic memory to list many partitions. */
#include "unit/support.h"

#include "base/text_list.h"

#include <string.h>

#define COUNT 20000

static void test_joined_text_needs_linear_memory(void **state)
{
	struct text_list list;
	struct arena a;

	(void)state;
	arena_init(&a);
	list = text_list_of(&a, ", ");
	assert_string_equal(list.text, "");
	text_list_add(&list, "%s", "");
	text_list_add(&list, "t-%d", 1);
	assert_string_equal(list.text, ", t-1");
	while (list.count < COUNT)
		text_list_add(&list, "t-%d", 2);
	assert_int_equal(strlen(list.text), (COUNT - 1) * strlen(", t-2"));
	assert_true(a.total_bytes < 8 * list.len);
	arena_fini(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_joined_text_needs_linear_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
