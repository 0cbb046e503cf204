/* If these fail, tables are misaligned, or colors ignore NO_COLOR. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

#include "output/grid.h"

#include <stdlib.h>

static int setup(void **state)
{
	(void)state;
	capture_start();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	capture_stop();
	return 0;
}

static void test_grid(void **state)
{
	static const char *const titles[] = {"TOPIC", ">PARTITIONS", "NOTE"};
	struct arena a;
	struct grid g;

	(void)state;
	arena_init(&a);
	grid_init(&g, &a, titles, ARRAY_LEN(titles));
	grid_add(&g, "a", grid_int(&g, 12), "x");
	grid_add(&g, "čtyři-jména", grid_int(&g, -1), NULL);
	grid_tone(&g, 1, TONE_RED);
	for (unsigned i = 0; i < 40; i++)
		grid_add(&g, "many", "0", "");
	grid_print(&g);
	g.row_count = 2;
	print_flush();
	out_reset(&captured);
	grid_print(&g);
	assert_printed("TOPIC        PARTITIONS  NOTE\n"
		       "a                    12  x\n"
		       "čtyři-jména          -1  -\n");
	arena_fini(&a);
}

static void test_colours_are_not_for_pipes(void **state)
{
	(void)state;
	assert_false(output_has_color());
	assert_string_equal(tone_on(TONE_RED), "");
	assert_string_equal(tone_off(), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_grid),
		cmocka_unit_test(test_colours_are_not_for_pipes),
	};

	setenv("NO_COLOR", "1", 1);
	return cmocka_run_group_tests(tests, setup, teardown);
}
