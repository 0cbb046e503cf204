/* Generated data must stay within the template's bounds and depend only on the seed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "generator/generator.h"

#define NOW_MS 1700000000123

/* `count` texts, each followed by a space; or the error. */
static const char *generated(const char *template, uint64_t seed, int count)
{
	static char all[4096];
	struct err err = {0};
	struct generator *g = generator_new(template, seed, NOW_MS, &err);
	int len = snprintf(all, sizeof(all), "%s", err.text);

	for (int i = 0; g && i < count; i++) {
		struct str text = generator_next(g, STR_LIT("k"), NOW_MS);

		len += snprintf(all + len, sizeof(all) - (size_t)len, "%.*s ", STR(text));
	}
	generator_free(g);
	return all;
}

static void sequences_and_times_advance(void **state)
{
	(void)state;
	assert_string_equal(generated("{\"{{key}}\":{{seq}}}{{{ seq 0 -5 }}", 1, 2),
			    "{\"k\":1}{0 {\"k\":2}{-5 ");
	assert_string_equal(generated("{{clock 2024-02-28T23:59:59.500Z 12h}}", 1, 2),
			    "2024-02-28T23:59:59.500Z 2024-02-29T11:59:59.500Z ");
	assert_string_equal(generated("{{now ms}}/{{now s}}/{{time -1d -1d date}}", 1, 1),
			    "1700000000123/1700000000/2023-11-13 ");
	assert_string_equal(generated("{{choice '{{'}}{{choice \"a }} b\"}}", 1, 1), "{{a }} b ");
}

/* The texts are exactly the words of `expected`, each of which occurs. */
static void assert_covers(const char *template, const char *expected)
{
	const char *all = generated(template, 1, 200);
	char word[32];
	int len;

	for (const char *at = all; sscanf(at, "%31s%n", word, &len) == 1; at += len)
		assert_non_null(strstr(expected, word));
	for (const char *at = expected; sscanf(at, "%31s%n", word, &len) == 1; at += len)
		assert_non_null(strstr(all, word));
}

static void both_bounds_are_reached_and_kept(void **state)
{
	(void)state;
	assert_covers("<{{int -1 1}}>", "<-1> <0> <1>");
	assert_covers("<{{float -0.01 0.01}}>", "<-0.01> <0.00> <0.01>");
	assert_covers("<{{float 1.1 1.2 1}}>", "<1.1> <1.2>");
	assert_covers("<{{bool}}>", "<true> <false>");
	assert_covers("<{{choice a b c}}>", "<a> <b> <c>");
	assert_covers("<{{time 2026-01-01 2026-01-02T23:59:59 date}}>",
		      "<2026-01-01> <2026-01-02>");
}

/* Users keep seeds in their test suites, so this output is a contract. */
static void a_seed_gives_the_same_data_in_every_release(void **state)
{
	const char *template =
		"{{uuid}} {{text 3 6}} {{int -9223372036854775808 9223372036854775807}}";
	const char *expected = "15780b2e-0c2e-4716-9841-d9866d113a7e yzusw 4821506313837569150 ";

	(void)state;
	assert_string_equal(generated(template, 42, 1), expected);
	assert_string_not_equal(generated(template, 43, 1), expected);
}

static void a_bad_placeholder_is_named(void **state)
{
	(void)state;
	assert_string_equal(generated("a{{uuis}}", 1, 1),
			    "{{uuis}}: unknown placeholder; did you mean uuid?");
	assert_string_equal(generated("{{int 1}}", 1, 1), "{{int 1}}: expected {{int MIN MAX}}");
	assert_string_equal(generated("{{seq}", 1, 1), "{{seq: }} is missing");
	assert_non_null(strstr(generated("{{int 2 1}}", 1, 1), "lower bound"));
	assert_non_null(strstr(generated("{{int 1 x}}", 1, 1), "not a 64-bit integer"));
	assert_non_null(strstr(generated("{{float 0 0.001}}", 1, 1), "more than 2 decimals"));
	assert_non_null(strstr(generated("{{float 0 89999999999999.99}}", 1, 1), "15 digits"));
	assert_non_null(strstr(generated("{{choice 'a}}", 1, 1), "closing quote"));
	assert_non_null(strstr(generated("{{}}", 1, 1), "placeholder"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(sequences_and_times_advance),
		cmocka_unit_test(both_bounds_are_reached_and_kept),
		cmocka_unit_test(a_seed_gives_the_same_data_in_every_release),
		cmocka_unit_test(a_bad_placeholder_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
