/* If these fail: --output, --quiet or progress do not come out as every command promises. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

#include "cmd/cli/output.h"
#include "cmd/cli/terminal/progress.h"

#include <stdlib.h>
#include <unistd.h>

static int setup(void **state)
{
	(void)state;
	capture_start();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	output_set_quiet(false);
	capture_stop();
	return 0;
}

static void test_formats(void **state)
{
	static const struct {
		struct output_args args;
		int rc;
		enum output_format format;
	} cases[] = {
		{{NULL, false, false}, 0, OUTPUT_TEXT},
		{{NULL, true, false}, 0, OUTPUT_JSON},
		{{"json", true, false}, 0, OUTPUT_JSON},
		{{"text", false, false}, 0, OUTPUT_TEXT},
		{{"table", false, true}, 0, OUTPUT_TABLE},
		{{"table", true, false}, E_USAGE, OUTPUT_TEXT},
		{{"yaml", false, false}, E_USAGE, OUTPUT_TEXT},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		enum output_format format;
		struct err err = {0};

		assert_int_equal(output_format(&cases[i].args, &format, &err), cases[i].rc);
		if (cases[i].rc == 0)
			assert_int_equal(format, cases[i].format);
	}
}

static void test_quiet(void **state)
{
	const struct run run = {.name = "kavka x"};

	(void)state;
	output_say("Created %s.\n", "a");
	output_note(&run, "took %d ms", 3);
	assert_printed("Created a.\n");
	assert_said("kavka x: took 3 ms\n");
	output_set_quiet(true);
	output_say("Created %s.\n", "a");
	output_note(&run, "took %d ms", 3);
	assert_printed("");
	assert_said("");
}

static void test_progress(void **state)
{
	struct progress p = {.what = "reading", .unit = "records", .total = 2000000};
	struct arena a;

	(void)state;
	arena_init(&a);
	assert_string_equal(progress_line(&p, 500000, 10000, &a),
			    "reading   25%  500 000 records  50 000/s  0:30 left");
	p.total = 0;
	p.bytes = 3 << 20;
	assert_string_equal(progress_line(&p, 1234567, 1000, &a),
			    "reading  1 234 567 records  1 234 567/s  3.0 MiB/s");

	/* Earlier work is not part of the rate, and a stall ends the estimate. */
	p = (struct progress){.what = "moving", .total = 8 << 20, .note = "1 of 2"};
	progress_resume(&p, 1 << 20);
	assert_string_equal(progress_line(&p, 1039 << 10, 15000, &a),
			    "moving   12%  1.0 MiB  1.0 KiB/s  1:59:13 left  1 of 2");
	assert_string_equal(progress_line(&p, 1039 << 10, 30000, &a),
			    "moving   12%  1.0 MiB  0 B/s  1 of 2");
	arena_fini(&a);
	/* No terminal: nothing. */
	progress_start(&p, "reading", "records", 10);
	p.redraw_ms = 0;
	progress_at(&p, 5);
	progress_end(&p);
	if (!isatty(2))
		assert_said("");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_formats, setup, teardown),
		cmocka_unit_test_setup_teardown(test_quiet, setup, teardown),
		cmocka_unit_test_setup_teardown(test_progress, setup, teardown),
	};

	setenv("NO_COLOR", "1", 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
