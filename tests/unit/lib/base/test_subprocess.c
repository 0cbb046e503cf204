/* Broken: a child that inherits signals or descriptors, outlives its parent, or fails unnoticed.
 * The tests of Linux's system calls run again as on a kernel that lacks them. */
#include "unit/support.h"

#include "base/subprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#define SHELL(script) \
	.path = "/bin/sh", .argv = (const char *[]) \
	{ \
		"sh", "-c", script, NULL \
	}
#define CAPTURED .stdio = {SUBPROCESS_NULL, SUBPROCESS_PIPE, SUBPROCESS_STDOUT}
#define OPTIONS(...) (&(struct subprocess_options){__VA_ARGS__})

#define LIST_FDS "for n in 3 4 5 6 7 8 9 200; do [ -e /proc/$$/fd/$n ] && printf $n,; done; true"
#define HIGH_FD 200

static enum { KERNEL_CURRENT, KERNEL_WITHOUT_CLOSE_RANGE, KERNEL_POSIX } kernel;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker determines these names. */
long __real_syscall(long number, ...);
long __wrap_syscall(long number, ...);
int __real_prctl(int option, ...);
int __wrap_prctl(int option, ...);

long __wrap_syscall(long number, ...)
{
	long values[3];
	va_list args;

	if (kernel == KERNEL_POSIX ||
	    (kernel == KERNEL_WITHOUT_CLOSE_RANGE && number == SYS_close_range)) {
		errno = ENOSYS;
		return -1;
	}
	va_start(args, number);
	for (size_t i = 0; i < ARRAY_LEN(values); i++)
		values[i] = va_arg(args, long);
	va_end(args);
	return __real_syscall(number, values[0], values[1], values[2]);
}

int __wrap_prctl(int option, ...)
{
	va_list args;
	long value;

	if (kernel == KERNEL_POSIX) {
		errno = ENOSYS;
		return -1;
	}
	va_start(args, option);
	value = va_arg(args, long);
	va_end(args);
	return __real_prctl(option, value);
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* Reads until every writer has closed the pipe, and closes it. */
static const char *read_all(int fd)
{
	static _Thread_local char text[256];
	size_t len = 0;

	for (ssize_t count = 1; count > 0; len += (size_t)MAX(count, 0))
		count = read(fd, text + len, sizeof(text) - 1 - len);
	text[len] = '\0';
	close(fd);
	return text;
}

static struct subprocess started(const struct subprocess_options *options)
{
	struct subprocess child;
	struct err err = {0};

	if (subprocess_start(&child, options, &err) < 0)
		fail_msg("%s", err_message(&err));
	return child;
}

static const char *output_of(const struct subprocess_options *options)
{
	struct subprocess child = started(options);
	const char *text = read_all(child.pipes[STDOUT_FILENO]);

	assert_int_equal(subprocess_wait(child.pid, NULL), 0);
	return text;
}

static int status_of(const struct subprocess_options *options, int *signal_number)
{
	return subprocess_wait(started(options).pid, signal_number);
}

static int lowest_free_fd(void)
{
	int fd = dup(STDERR_FILENO);

	close(fd);
	return fd;
}

static void assert_start_fails(const struct subprocess_options *options, int code, const char *text)
{
	int free_fd = lowest_free_fd();
	struct subprocess child;
	struct err err = {0};

	assert_int_equal(subprocess_start(&child, options, &err), code);
	assert_string_equal(err_message(&err), text);
	assert_int_equal(child.pid, 0);
	assert_int_equal(child.pipes[STDOUT_FILENO], -1);
	assert_int_equal(lowest_free_fd(), free_fd);
}

static void pipes_carry_input_and_output(void **state UNUSED)
{
	struct subprocess child =
		started(OPTIONS(SHELL("cat; printf error >&2; exit 3"),
				.stdio = {SUBPROCESS_PIPE, SUBPROCESS_PIPE, SUBPROCESS_PIPE}));
	int signal_number = -1;

	assert_int_equal(subprocess_try_wait(child.pid, NULL), E_AGAIN);
	assert_int_equal(write(child.pipes[STDIN_FILENO], "input", 5), 5);
	close(child.pipes[STDIN_FILENO]);
	assert_string_equal(read_all(child.pipes[STDOUT_FILENO]), "input");
	assert_string_equal(read_all(child.pipes[STDERR_FILENO]), "error");
	assert_int_equal(subprocess_wait(child.pid, &signal_number), 3);
	assert_int_equal(signal_number, 0);
	assert_string_equal(output_of(OPTIONS(SHELL("cat; printf a; printf b >&2"), CAPTURED)),
			    "ab");
}

static void a_failed_step_fails_the_start(void **state UNUSED)
{
	const char *argv[] = {"program", NULL};

	for (kernel = KERNEL_CURRENT; kernel <= KERNEL_POSIX; kernel++)
		assert_start_fails(OPTIONS(.path = "/no/such", .argv = argv, CAPTURED), -ENOENT,
				   "cannot run /no/such: No such file or directory");
	kernel = KERNEL_CURRENT;
	assert_start_fails(OPTIONS(.path = "no-such", .argv = argv, CAPTURED), -ENOENT,
			   "cannot run no-such: not found in $PATH");
	assert_start_fails(OPTIONS(SHELL("true"), CAPTURED, .dir = "/no/dir"), -ENOENT,
			   "cannot run /bin/sh: /no/dir: No such file or directory");
	assert_start_fails(OPTIONS(SHELL("true"), .stdio = {-1, SUBPROCESS_PIPE, STDERR_FILENO}),
			   -EBADF, "cannot run /bin/sh: dup: Bad file descriptor");
}

static void program_directory_and_environment_are_set(void **state UNUSED)
{
	const char *env[] = {"TEST_A=new", "OTHER_B=set", NULL};

	setenv("TEST_A", "old", 1);
	setenv("TEST_AB", "kept", 1);
	setenv("OTHER_C", "dropped", 1);
	assert_string_equal(
		output_of(OPTIONS(SHELL("echo $PWD $TEST_A $TEST_AB $OTHER_B $OTHER_C"), CAPTURED,
				  .dir = "/", .env = env, .unset_prefix = "OTHER_")),
		"/ new kept set\n");
	assert_string_equal(output_of(OPTIONS(.path = "env", .argv = (const char *[]){"env", NULL},
					      CAPTURED, .env = env, .unset_prefix = "")),
			    "TEST_A=new\nOTHER_B=set\n");
}

static void other_descriptors_are_closed_unless_inherited(void **state UNUSED)
{
	int extra[2];

	assert_int_equal(dup2(STDERR_FILENO, HIGH_FD), HIGH_FD);
	for (kernel = KERNEL_CURRENT; kernel <= KERNEL_POSIX; kernel++) {
		assert_int_equal(pipe(extra), 0);
		assert_string_equal(output_of(OPTIONS(SHELL(LIST_FDS), CAPTURED)), "");
		assert_string_equal(output_of(OPTIONS(SHELL("printf extra >&3;" LIST_FDS), CAPTURED,
						      .extra_fd = extra[1])),
				    "3,");
		close(extra[1]);
		assert_string_equal(read_all(extra[0]), "extra");
	}
	kernel = KERNEL_CURRENT;
	assert_non_null(strstr(output_of(OPTIONS(SHELL(LIST_FDS), CAPTURED, .inherits_fds = true)),
			       "200,"));
	close(HIGH_FD);
}

/* In a fork without standard descriptors, every pipe takes a number that the child needs. */
static void descriptors_may_have_each_others_numbers(void **state UNUSED)
{
	struct subprocess parent, child;

	assert_int_equal(subprocess_fork(&parent, OPTIONS(CAPTURED), NULL), 0);
	if (parent.pid == 0) {
		int output = fcntl(STDOUT_FILENO, F_DUPFD, HIGH_FD);
		struct subprocess_options options = {SHELL("printf text"), .extra_fd = output,
						     .stdio = {output, output, output}};

		for (int fd = 0; fd <= STDERR_FILENO; fd++)
			close(fd);
		options.path = "/no/such";
		dprintf(output, "%d ", subprocess_start(&child, &options, NULL) == -ENOENT);
		options.path = "/bin/sh";
		options.stdio[STDIN_FILENO] = options.stdio[STDOUT_FILENO] = SUBPROCESS_PIPE;
		if (subprocess_start(&child, &options, NULL) == 0)
			dprintf(output, "%s", read_all(child.pipes[STDOUT_FILENO]));
		_exit(0);
	}
	assert_string_equal(read_all(parent.pipes[STDOUT_FILENO]), "1 text");
	assert_int_equal(subprocess_wait(parent.pid, NULL), 0);
}

static void an_inherited_mask_does_not_hide_the_exit(void **state UNUSED)
{
	sigset_t mask;

	sigemptyset(&mask);
	sigaddset(&mask, SIGCHLD);
	pthread_sigmask(SIG_BLOCK, &mask, NULL);
	assert_int_equal(status_of(OPTIONS(SHELL("exit 7")), NULL), 7);
	pthread_sigmask(SIG_BLOCK, NULL, &mask);
	assert_false(sigismember(&mask, SIGCHLD));
}

static void signals_are_reset_except_under_nohup(void **state UNUSED)
{
	sigset_t blocked, previous;
	int signal_number;

	sigemptyset(&blocked);
	sigaddset(&blocked, SIGTERM);
	pthread_sigmask(SIG_BLOCK, &blocked, &previous);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	signal(SIGCHLD, SIG_IGN);

	assert_int_equal(status_of(OPTIONS(SHELL("kill -PIPE $$")), &signal_number), 128 + SIGPIPE);
	assert_int_equal(signal_number, SIGPIPE);
	assert_int_equal(status_of(OPTIONS(SHELL("kill -HUP $$; exit 7")), NULL), 7);
	assert_int_equal(
		status_of(OPTIONS(SHELL("kill -HUP $$"), .group = SUBPROCESS_NEW_GROUP), NULL),
		128 + SIGHUP);
	/* Not with a shell, which may clear the mask itself. */
	assert_string_equal(output_of(OPTIONS(.path = "grep", CAPTURED,
					      .argv = (const char *[]){"grep", "-c", "^SigBlk:.0*$",
								       "/proc/self/status", NULL})),
			    "1\n");

	signal(SIGHUP, SIG_DFL);
	signal(SIGPIPE, SIG_DFL);
	pthread_sigmask(SIG_SETMASK, &previous, NULL);
}

static void handler(int number UNUSED)
{
	_exit(1);
}

static void a_fork_keeps_ignored_signals_but_no_handler(void **state UNUSED)
{
	struct subprocess child;

	signal(SIGPIPE, SIG_IGN);
	signal(SIGUSR1, handler);
	assert_int_equal(subprocess_fork(&child, OPTIONS(.inherits_fds = false), NULL), 0);
	if (child.pid == 0) {
		raise(SIGPIPE);
		raise(SIGUSR1);
		_exit(0);
	}
	assert_int_equal(subprocess_wait(child.pid, NULL), 128 + SIGUSR1);
	signal(SIGUSR1, SIG_DFL);
	signal(SIGPIPE, SIG_DFL);
}

static void the_group_is_set_on_return(void **state UNUSED)
{
	for (int group = SUBPROCESS_SAME_GROUP; group <= SUBPROCESS_NEW_SESSION; group++) {
		struct subprocess child = started(
			OPTIONS(SHELL("read line"), .group = group,
				.stdio = {SUBPROCESS_PIPE, SUBPROCESS_NULL, SUBPROCESS_NULL}));

		assert_int_equal(getpgid(child.pid) == child.pid, group != SUBPROCESS_SAME_GROUP);
		assert_int_equal(getsid(child.pid) == child.pid, group == SUBPROCESS_NEW_SESSION);
		close(child.pipes[STDIN_FILENO]);
		assert_int_equal(subprocess_wait(child.pid, NULL), 1);
	}
}

static void the_alarm_survives_exec(void **state UNUSED)
{
	assert_int_equal(status_of(OPTIONS(SHELL("exec sleep 1000"), .alarm_s = 1), NULL),
			 128 + SIGALRM);
}

/* The child reports the signal on its parent's stdout. If none comes, the read does not end. */
static void assert_signalled_at_parents_death(const struct subprocess_user *user)
{
	const struct subprocess_options options = {
		SHELL("trap 'echo signalled; kill -9 $!; exit' TERM;"
		      "sleep 1000 >&- 2>&- & echo ready; wait"),
		.stdio = {SUBPROCESS_NULL, STDOUT_FILENO, SUBPROCESS_NULL},
		.user = user,
		.parent_death_signal = SIGTERM,
	};
	struct subprocess parent, child;
	char ready[sizeof("ready")];

	assert_int_equal(subprocess_fork(&parent, OPTIONS(CAPTURED), NULL), 0);
	if (parent.pid == 0) {
		if (subprocess_start(&child, &options, NULL) == 0)
			subprocess_wait(child.pid, NULL);
		_exit(1);
	}
	assert_int_equal(read(parent.pipes[STDOUT_FILENO], ready, sizeof(ready)), sizeof(ready));
	kill(parent.pid, SIGKILL);
	assert_string_equal(read_all(parent.pipes[STDOUT_FILENO]), "signalled\n");
	assert_int_equal(subprocess_wait(parent.pid, NULL), 128 + SIGKILL);
}

static void a_child_is_signalled_when_its_parent_dies(void **state UNUSED)
{
	for (kernel = KERNEL_CURRENT; kernel <= KERNEL_POSIX; kernel++) {
		/* A watchdog must not hold the child's pipes, nor a fork its parent's lifeline. */
		assert_string_equal(output_of(OPTIONS(SHELL(LIST_FDS), CAPTURED,
						      .parent_death_signal = SIGKILL)),
				    "");
		assert_signalled_at_parents_death(NULL);
	}
	kernel = KERNEL_CURRENT;
}

static void the_user_is_changed(void **state UNUSED)
{
	const struct subprocess_user user = {65534, 65533};
	/* In a coverage build, gcov complains on stderr that this user cannot write its files. */
	const struct subprocess_options ids = {
		SHELL("id -u; id -G"),
		.stdio = {SUBPROCESS_NULL, SUBPROCESS_PIPE, SUBPROCESS_NULL},
		.user = &user,
	};
	struct subprocess child;

	/* Not root, or root of a user namespace without these ids. */
	if (subprocess_start(&child, OPTIONS(SHELL("true"), .user = &user), NULL) < 0)
		skip();
	assert_int_equal(subprocess_wait(child.pid, NULL), 0);
	assert_string_equal(output_of(&ids), "65534\n65533\n");
	assert_signalled_at_parents_death(&user);
}

static void *start_many(void *failure_count)
{
	for (int i = 0; i < 25; i++) {
		struct subprocess child;

		if (subprocess_start(&child, OPTIONS(SHELL(LIST_FDS), CAPTURED), NULL) < 0 ||
		    *read_all(child.pipes[STDOUT_FILENO]) || subprocess_wait(child.pid, NULL) != 0)
			++*(int *)failure_count;
	}
	return NULL;
}

static void threads_start_children_concurrently(void **state UNUSED)
{
	pthread_t threads[4];
	int failure_counts[ARRAY_LEN(threads)] = {0};

	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_create(&threads[i], NULL, start_many, &failure_counts[i]),
				 0);
	for (size_t i = 0; i < ARRAY_LEN(threads); i++) {
		pthread_join(threads[i], NULL);
		assert_int_equal(failure_counts[i], 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pipes_carry_input_and_output),
		cmocka_unit_test(a_failed_step_fails_the_start),
		cmocka_unit_test(program_directory_and_environment_are_set),
		cmocka_unit_test(other_descriptors_are_closed_unless_inherited),
		cmocka_unit_test(descriptors_may_have_each_others_numbers),
		cmocka_unit_test(an_inherited_mask_does_not_hide_the_exit),
		cmocka_unit_test(signals_are_reset_except_under_nohup),
		cmocka_unit_test(a_fork_keeps_ignored_signals_but_no_handler),
		cmocka_unit_test(the_group_is_set_on_return),
		cmocka_unit_test(the_alarm_survives_exec),
		cmocka_unit_test(a_child_is_signalled_when_its_parent_dies),
		cmocka_unit_test(the_user_is_changed),
		cmocka_unit_test(threads_start_children_concurrently),
	};

	/* The last resort for closing descriptors tries every number below the limit. */
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){1024, 1024});
	return cmocka_run_group_tests(tests, NULL, NULL);
}
