/* JAAS lines as users write them: read as Java reads them, and never quoted in an error. */
#include "auth/jaas.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct arena arena;

static int setup(void **state)
{
	(void)state;
	arena_init(&arena);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	arena_fini(&arena);
	return 0;
}

static void options_are_read_as_java_does(void **state)
{
	struct jaas jaas;

	(void)state;
	assert_int_equal(jaas_parse("org.apache.kafka.common.security.plain.PlainLoginModule "
				    "required username=\"al\\\"ice\" password='s p;=' "
				    "user_alice=\"a\\\\b\\tc\\101\" ; // the end",
				    &arena, &jaas, NULL),
			 0);
	assert_string_equal(jaas.module, "org.apache.kafka.common.security.plain.PlainLoginModule");
	assert_int_equal(jaas.option_count, 3);
	assert_string_equal(jaas_option(&jaas, STR_LIT("username")), "al\"ice");
	assert_string_equal(jaas_option(&jaas, STR_LIT("password")), "s p;=");
	assert_string_equal(jaas_option(&jaas, STR_LIT("user_alice")), "a\\b\tcA");
	assert_null(jaas_option(&jaas, STR_LIT("user_bob")));
	assert_int_equal(jaas_parse(" /* mine */ X  REQUIRED\n username = bob\n password=x ;",
				    &arena, &jaas, NULL),
			 0);
	assert_string_equal(jaas_option(&jaas, STR_LIT("username")), "bob");
	assert_string_equal(jaas_option(&jaas, STR_LIT("password")), "x");
	assert_int_equal(jaas_parse("X required;", &arena, &jaas, NULL), 0);
	assert_int_equal(jaas.option_count, 0);
}

static const char *line_of(const char *section, const char *mechanism)
{
	static const char text[] =
		"/* ours */ KafkaServer {\n"
		"    x.PlainLoginModule required\n    user_a=\"};\"; // {\n"
		"    x.ScramLoginModule required username=b;\n};\n"
		"inside.KafkaServer{ x.ScramLoginModule required username=\"c\"; };\n"
		"Client { };";
	const char *line;

	assert_int_equal(jaas_section(text, section, mechanism, &arena, &line, NULL), 0);
	return line;
}

static void files_have_sections(void **state)
{
	static const char *const wrong[] = {
		"X",    "X {", "X { Y required", "X { Y required; }", "X { Y required hunter2 };",
		"{ } X"};
	struct err err;
	const char *line;

	(void)state;
	assert_string_equal(line_of("KafkaServer", "PLAIN"),
			    "x.PlainLoginModule required\n    user_a=\"};\";");
	assert_string_equal(line_of("KafkaServer", "SCRAM-SHA-512"),
			    "x.ScramLoginModule required username=b;");
	assert_string_equal(line_of("inside.KafkaServer", "PLAIN"),
			    "x.ScramLoginModule required username=\"c\";");
	assert_null(line_of("Client", "PLAIN"));
	assert_null(line_of("KafkaClient", "PLAIN"));
	for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++) {
		assert_int_equal(jaas_section(wrong[i], "X", "PLAIN", &arena, &line, &err),
				 E_INVALID);
		assert_null(strstr(err_message(&err), "hunter2"));
	}
}

static void errors_do_not_tell_the_password(void **state)
{
	static const char *const lines[] = {
		"",
		"X",
		";",
		"X required password=\"hunter2\"",
		"X password=\"hunter2\";",
		"X required password=\"hunter2;",
		"X required hunter2;",
		"X required password=\"hunter2\"; Y required;",
		"X required /* password=\"hunter2\";",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
		struct err err = {0};
		struct jaas jaas;

		assert_int_equal(jaas_parse(lines[i], &arena, &jaas, &err), E_INVALID);
		assert_null(strstr(err.text, "hunter2"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(options_are_read_as_java_does, setup, teardown),
		cmocka_unit_test_setup_teardown(files_have_sections, setup, teardown),
		cmocka_unit_test_setup_teardown(errors_do_not_tell_the_password, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
