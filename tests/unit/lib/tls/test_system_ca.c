/* If these fail: a distribution's library trusts more than it was set up to, or a bundled one
 * ignores SSL_CERT_FILE. tests/packaging/archive.bats has the distributions' locations. */
#include "unit/support.h"

#include "tls/system_ca.h"

#include <stdlib.h>

#define MISSING TESTS_DIR "/missing"

static void defaults_that_exist_are_kept(void **state)
{
	(void)state;
	assert_int_equal(setenv("SSL_CERT_FILE", "/chosen.pem", 1), 0);
	assert_null(system_ca_file(TESTS_DIR "/tests.cmake", MISSING));
	assert_null(system_ca_file(MISSING, TESTS_DIR));
	assert_null(system_ca_file(NULL, NULL));
}

static void the_variable_precedes_the_distribution(void **state)
{
	(void)state;
	assert_int_equal(setenv("SSL_CERT_FILE", "/chosen.pem", 1), 0);
	assert_string_equal(system_ca_file(MISSING, MISSING), "/chosen.pem");
	assert_string_equal(system_ca_file(MISSING, NULL), "/chosen.pem");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(defaults_that_exist_are_kept),
		cmocka_unit_test(the_variable_precedes_the_distribution),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
