/* If these fail, a command that is stuck outside its event loop does not stop as it should. */
#include "unit/support.h"

#define clock_mono_ms fake_clock_mono_ms
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/cli/process/signals.c"
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "output/print.c"

#include <signal.h>
#include <sys/wait.h>

static int64_t fake_now_ms, fake_step_ms;

int64_t fake_clock_mono_ms(void)
{
	fake_now_ms += fake_step_ms;
	return fake_now_ms;
}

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
	fake_step_ms = PRINT_STOP_MS / 2;
	while (print_failed() == 0)
		print_text("nobody reads this\n");
	_exit(print_failed() == -EINTR ? 0 : 1);
}

static void test_blocked_write_fails(void **state)
{
	(void)state;
	assert_int_equal(after_sigterm(write_to_full_pipe), 0);
}

static void fill(int fd)
{
	static const char block[1024];

	while (send(fd, block, sizeof(block), MSG_DONTWAIT) > 0)
		continue;
}

static void write_to_full_socket(void)
{
	static char record[4096];
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) < 0 || dup2(ends[1], STDOUT_FILENO) < 0)
		return;
	fake_step_ms = PRINT_STOP_MS / 2;
	/* The reader is busy: the buffer is enlarged. */
	fill(STDOUT_FILENO);
	print_bytes(record, sizeof(record));
	if (print_flush() < 0)
		_exit(4);
	/* The reader is slow: it takes too little for POLLOUT. */
	fill(STDOUT_FILENO);
	for (int i = 0; i < 4; i++)
		if (read(ends[0], record, sizeof(record)) < 0)
			return;
	print_bytes(record, sizeof(record));
	_exit(print_flush() < 0 ? 5 : 0);
}

static void test_full_socket_takes_the_last_record(void **state)
{
	(void)state;
	assert_int_equal(after_sigterm(write_to_full_socket), 0);
}

static void signal_twice(void)
{
	fake_now_ms += SIGNALS_REPEAT_MS - 1;
	raise(SIGTERM);
	raise(SIGINT);
	_exit(signals_state() == SIGNALS_REQUESTED && signals_number() == SIGTERM ? 0 : 1);
}

static void test_signals_within_a_second_are_one_request(void **state)
{
	(void)state;
	assert_int_equal(after_sigterm(signal_twice), 0);
}

static void signal_later(void)
{
	fake_now_ms += SIGNALS_REPEAT_MS;
	raise(SIGHUP);
	raise(SIGINT);
}

static void test_later_sigint_exits_at_once(void **state)
{
	(void)state;
	assert_int_equal(after_sigterm(signal_later), 128 + SIGINT);
}

static void let_grace_period_expire(void)
{
	unsigned left_s = alarm(0);

	close(STDERR_FILENO);
	if (left_s > 0 && left_s <= SIGNALS_EXIT_S)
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
		cmocka_unit_test(test_full_socket_takes_the_last_record),
		cmocka_unit_test(test_signals_within_a_second_are_one_request),
		cmocka_unit_test(test_later_sigint_exits_at_once),
		cmocka_unit_test(test_process_exits_after_grace_period),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
