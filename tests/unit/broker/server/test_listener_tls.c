/* Broken here: a dynamic config that no broker has validated makes a shard read a pipe. */
#include "server/listener_tls.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

/* The pipe has no writer left, so reading it does not block. */
static void a_client_reads_only_regular_files(void **state UNUSED)
{
	struct config_entry entry = {.name = STR_LIT("listener.name.a.ssl.truststore.location")};
	struct config *file, *stored;
	struct tls_context *tls;
	struct err err = {0};
	char path[64];
	int fds[2];

	assert_int_equal(pipe(fds), 0);
	close(fds[1]);
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fds[0]);
	entry.value = str_of(path);
	assert_int_equal(config_load(&file, &(struct config_load_options){0}, &err), 0);
	stored = config_with_dynamic(file, &entry, 1, NULL, 0);
	assert_int_equal(listener_tls_client(&tls, stored, "A", &err), E_INVALID);
	assert_non_null(strstr(err.text, "not a regular file"));
	config_unref(stored);
	config_unref(file);
	close(fds[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_client_reads_only_regular_files),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
