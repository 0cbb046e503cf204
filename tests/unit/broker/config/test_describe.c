/* Broken here: DescribeConfigs hides the values that a config overrides. */
#include "config/config.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define OWN "listener.name.plaintext.max.connections"

static void test_listener_config_lists_all_it_overrides(void **state)
{
	const char *overrides[] = {"log.dir=/x", (OWN "=70"), "max.connections=80"};
	const char *const expected[] = {"60", "70", "80", "2147483647"};
	struct config_load_options options = {.overrides = overrides, .override_count = 3};
	struct config_entry dynamic = {STR_LIT(OWN), STR_LIT("60")};
	struct config_description *rows;
	struct config *base, *config;
	struct err err = {0};
	struct arena arena;
	size_t count, at = 0;

	(void)state;
	arena_init(&arena);
	assert_int_equal(config_load(&base, &options, &err), 0);
	config = config_with_dynamic(base, &dynamic, 1, NULL, 0);
	count = config_describe(config, &arena, CONFIG_RESOURCE_BROKER, NULL, 0, &rows);
	while (at < count && !str_is(rows[at].name, OWN))
		at++;
	assert_true(at < count);
	assert_int_equal(rows[at].synonym_count, ARRAY_LEN(expected));
	for (size_t i = 0; i < ARRAY_LEN(expected); i++)
		assert_true(str_is(rows[at].synonyms[i].value, expected[i]));
	config_unref(config);
	config_unref(base);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_listener_config_lists_all_it_overrides),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
