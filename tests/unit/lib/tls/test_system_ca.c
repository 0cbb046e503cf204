/* If these fail: a distribution's library trusts more than it was set up to, or a bundled one
 * ignores SSL_CERT_FILE. tests/packaging/archive.bats has the distributions' locations. */
#include "unit/support.h"

#include "tls/system_ca.h"

#include <stdlib.h>
#include <string.h>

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

static void https_keeps_the_defaults_beside_the_variables(void **state)
{
	struct system_ca ca;
	struct arena arena;

	(void)state;
	arena_init(&arena);
	/* This line makes the file pass for PEM: -----BEGIN CERTIFICATE----- */
	assert_int_equal(setenv("SSL_CERT_FILE", TESTS_DIR "/unit/lib/tls/test_system_ca.c", 1), 0);
	assert_int_equal(setenv("SSL_CERT_DIR", "/chosen", 1), 0);
	ca = system_ca_for_https(TESTS_DIR "/all", "/system", &arena);
	assert_string_equal(ca.dirs, "/chosen:/system");
	assert_non_null(strstr(ca.pem, "BEGIN CERTIFICATE"));
	assert_non_null(strstr(ca.pem, "\n#!/usr/bin/env bash\n"));
	assert_int_equal(setenv("SSL_CERT_FILE", MISSING, 1), 0);
	ca = system_ca_for_https(TESTS_DIR "/all", "/system", &arena);
	assert_null(ca.pem);
	assert_string_equal(ca.file, TESTS_DIR "/all");
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(defaults_that_exist_are_kept),
		cmocka_unit_test(the_variable_precedes_the_distribution),
		cmocka_unit_test(https_keeps_the_defaults_beside_the_variables),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
