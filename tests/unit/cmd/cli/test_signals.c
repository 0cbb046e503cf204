/* If these fail, SIGTERM does not end a command that is stuck outside its event loop. */
#include "unit/support.h"

#include "cmd/cli/signals.h"
#include "output/print.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

/* Runs `stuck` in a process that has taken SIGTERM as commands do. Returns its exit code. */
static int after_sigterm(void (*stuck)(void))
{
	pid_t pid = fork();
	int status;

	assert_true(pid >= 0);
	if (pid == 0) {
		struct client_config *config = client_config_new(CLIENT_ADMIN);
		struct signals signals;
		struct client *client;

		if (client_config_set(config, "bootstrap.servers", "127.0.0.1:1", NULL) < 0 ||
		    client_new(&client, config, NULL, NULL) < 0)
			_exit(2);
		signals_start(&signals, client);
		raise(SIGTERM);
		if (!signals_came())
			_exit(3);
		stuck();
		_exit(1);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	return WEXITSTATUS(status);
}

static void write_to_full_pipe(void)
{
	int ends[2];

	if (pipe(ends) < 0 || dup2(ends[1], STDOUT_FILENO) < 0)
		return;
	while (print_failed() == 0)
		print_text("nobody reads this\n");
	_exit(print_failed() == -EINTR ? 0 : 1);
}

static void test_blocked_write_fails(void **state)
{
	(void)state;
	assert_int_equal(after_sigterm(write_to_full_pipe), 0);
}

static void let_grace_period_expire(void)
{
	unsigned left_s = alarm(0);

	close(STDERR_FILENO);
	if (left_s > 0 && left_s <= SIGNALS_GRACE_S)
		raise(SIGALRM);
}

static void test_process_exits_after_grace_period(void **state)
{
	(void)state;
	assert_int_equal(after_sigterm(let_grace_period_expire), 128 + SIGTERM);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_blocked_write_fails),
		cmocka_unit_test(test_process_exits_after_grace_period),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
