/* If these fail: a distribution's library trusts more than it was set up to, or a bundled one
 * ignores SSL_CERT_FILE. tests/packaging/archive.bats has the distributions' locations. */
#include "unit/support.h"

#include "base/os/file.h"
#include "tls/system_ca.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define MISSING TESTS_DIR "/missing"
#define PEM_LINE "-----BEGIN CERTIFICATE-----"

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
	struct system_ca ca = {0};

	(void)state;
	/* PEM_LINE makes this file pass for PEM. */
	assert_int_equal(setenv("SSL_CERT_FILE", TESTS_DIR "/unit/lib/tls/test_system_ca.c", 1), 0);
	assert_int_equal(setenv("SSL_CERT_DIR", "/chosen", 1), 0);
	system_ca_refresh(&ca, TESTS_DIR "/all", "/system");
	assert_string_equal(ca.dirs, "/chosen:/system");
	assert_non_null(strstr(ca.pem, PEM_LINE));
	assert_non_null(strstr(ca.pem, "\n#!/usr/bin/env bash\n"));
	assert_int_equal(setenv("SSL_CERT_FILE", MISSING, 1), 0);
	system_ca_refresh(&ca, TESTS_DIR "/all", "/system");
	assert_null(ca.pem);
	assert_string_equal(ca.file, TESTS_DIR "/all");
	system_ca_fini(&ca);
}

static void append(int fd, const char *text)
{
	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
}

/* Like `cp -p` from a tree with normalized timestamps. Waits for a tick of the kernel's clock. */
static void overwrite_keeping_mtime(int fd, const char *text)
{
	const struct timespec epoch[2] = {{0}};
	struct stat before, after;

	assert_int_equal(fstat(fd, &before), 0);
	assert_int_equal(pwrite(fd, text, strlen(text), 0), strlen(text));
	do {
		assert_int_equal(futimens(fd, epoch), 0);
		assert_int_equal(fstat(fd, &after), 0);
	} while (os_file_ctime_ms(&after) == os_file_ctime_ms(&before));
}

static void refresh_without_descriptors(struct system_ca *ca, const char *default_file)
{
	struct rlimit limit;

	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}), 0);
	system_ca_refresh(ca, default_file, NULL);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

static void https_rereads_the_files_only_after_a_change(void **state)
{
	char chosen[] = "/tmp/kavka-ca-XXXXXX", bundle[] = "/tmp/kavka-ca-XXXXXX";
	int chosen_fd = mkstemp(chosen), bundle_fd = mkstemp(bundle);
	struct system_ca ca = {0};

	(void)state;
	assert_int_equal(setenv("SSL_CERT_FILE", chosen, 1), 0);
	append(chosen_fd, PEM_LINE);
	system_ca_refresh(&ca, bundle, NULL);
	refresh_without_descriptors(&ca, bundle);
	assert_non_null(ca.pem);

	overwrite_keeping_mtime(bundle_fd, "public");
	system_ca_refresh(&ca, bundle, NULL);
	assert_string_equal(ca.pem, PEM_LINE "\npublic\n");
	append(chosen_fd, "private");
	refresh_without_descriptors(&ca, bundle); /* a failure is not cached */
	system_ca_refresh(&ca, bundle, NULL);
	assert_string_equal(ca.pem, PEM_LINE "private\npublic\n");
	overwrite_keeping_mtime(bundle_fd, "PUBLIC");
	system_ca_refresh(&ca, bundle, NULL);
	assert_string_equal(ca.pem, PEM_LINE "private\nPUBLIC\n");
	system_ca_refresh(&ca, chosen, NULL);
	refresh_without_descriptors(&ca, chosen);
	assert_string_equal(ca.pem, PEM_LINE "private\n"); /* not joined to itself */
	unlink(chosen);
	system_ca_refresh(&ca, bundle, NULL);
	assert_null(ca.pem);

	system_ca_fini(&ca);
	unlink(bundle);
	close(chosen_fd);
	close(bundle_fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(defaults_that_exist_are_kept),
		cmocka_unit_test(the_variable_precedes_the_distribution),
		cmocka_unit_test(https_keeps_the_defaults_beside_the_variables),
		cmocka_unit_test(https_rereads_the_files_only_after_a_change),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
