/* If these fail: pages of other sites can use the cluster, or one's own page cannot. */
#include "unit/support.h"

#include "http/guard.h"

#include "base/mem.h"

static void test_names_of_the_server(void **state)
{
	static const char *const known[] = {
		"localhost",  "LocalHost:8080", "127.0.0.1:9000",
		"[::1]:8080", "[::1]",          "192.168.1.7:8080",
	};
	static const char *const foreign[] = {
		"",
		":8080",
		"example.org",
		"example.org:8080",
		"localhost.example.org:8080",
		"127.0.0.1.example.org",
		"localhost:8080.example.org",
		"[::1].example.org",
		"[::1",
		"localhost:80x",
		"example.org:localhost",
		"1.2.3",
		"0:0:0:0:0:0:0:1",
	};

	(void)state;
	for (unsigned i = 0; i < ARRAY_LEN(known); i++)
		if (!http_guard_host(known[i], "localhost:8080"))
			fail_msg("'%s' is refused", known[i]);
	for (unsigned i = 0; i < ARRAY_LEN(foreign); i++)
		if (http_guard_host(foreign[i], "localhost:8080"))
			fail_msg("'%s' is let in", foreign[i]);
	assert_false(http_guard_host(NULL, "localhost:8080"));
}

static void test_name_that_was_told(void **state)
{
	(void)state;
	assert_true(http_guard_host("kafka1:8080", "kafka1:8080"));
	assert_true(http_guard_host("kafka1:8443", "kafka1:8080"));
	assert_false(http_guard_host("kafka2:8080", "kafka1:8080"));
	assert_false(http_guard_host("", ":8080"));
	assert_false(http_guard_host("8080", "8081"));
}

static void test_pages_of_the_server(void **state)
{
	(void)state;
	assert_true(http_guard_origin(NULL, "localhost:8080"));
	assert_true(http_guard_origin("http://localhost:8080", "localhost:8080"));
	assert_true(http_guard_origin("https://kafka1", "kafka1"));
	assert_false(http_guard_origin("http://localhost:3000", "localhost:8080"));
	assert_false(http_guard_origin("http://example.org", "localhost:8080"));
	assert_false(http_guard_origin("http://localhost:8080.example.org", "localhost:8080"));
	assert_false(http_guard_origin("null", "localhost:8080"));
	assert_false(http_guard_origin("http://", NULL));
	assert_false(http_guard_origin("", "localhost:8080"));
}

static void test_only_the_whole_token_admits(void **state)
{
	(void)state;
	assert_true(http_guard_token("0123abcd", "0123abcd"));
	assert_false(http_guard_token("0123abce", "0123abcd"));
	assert_false(http_guard_token("0123abc", "0123abcd"));
	assert_false(http_guard_token("0123abcde", "0123abcd"));
	assert_false(http_guard_token("", "0123abcd"));
	assert_false(http_guard_token(NULL, "0123abcd"));
}

static void test_basic_credentials(void **state)
{
	struct arena arena = {0};
	struct props users;

	(void)state;
	props_init(&users);
	props_set(&users, "ann", "se:cret");
	assert_true(http_guard_basic(&arena, "basic YW5uOnNlOmNyZXQ=", &users));
	assert_false(http_guard_basic(&arena, "Basic YW5uOnNl", &users));         /* ann:se */
	assert_false(http_guard_basic(&arena, "Basic YW5uOnNlOmNyZXQA", &users)); /* and a NUL */
	assert_false(http_guard_basic(&arena, "Basic Ym9iOg==", &users));         /* bob: */
	assert_false(http_guard_basic(&arena, NULL, &users));
	props_fini(&users);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names_of_the_server),
		cmocka_unit_test(test_name_that_was_told),
		cmocka_unit_test(test_pages_of_the_server),
		cmocka_unit_test(test_only_the_whole_token_admits),
		cmocka_unit_test(test_basic_credentials),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
