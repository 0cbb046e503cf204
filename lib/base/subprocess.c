/* A start has three parts. The parent first prepares everything that needs memory or a lock. It
 * then forks with all signals blocked, and the child sets itself up with async-signal-safe calls
 * only: another thread may have held any lock at the fork. Meanwhile the parent reads a
 * close-on-exec pipe, which either ends, at exec, or carries the step that failed.
 *
 * posix_spawn() cannot set a parent-death signal or change the user, nor portably close
 * descriptors. */
#include "base/subprocess.h"

#include "base/arena.h"
#include "base/os/executable.h"
#include "base/os/fd.h"
#include "base/os/os_int.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#ifdef OS_LINUX
#include <sys/prctl.h>
#include <sys/syscall.h>
#endif

#define FDS_MAX (SUBPROCESS_EXTRA_FD + 1)
/* How long a watchdog outlives its child at most. */
#define WATCHDOG_POLL_MS 1000
/* Exit statuses as a shell reports them. */
#define STATUS_NOT_STARTED 127
#define STATUS_SIGNAL_BASE 128

extern char **environ;

/* What the child works from. */
struct launch {
	const struct subprocess_options *options;
	const char *path; /* NULL: no exec */
	const char **env;
	pid_t parent;
	int fds[FDS_MAX]; /* fds[n] becomes descriptor n */
	int fd_count;
	int opened[SUBPROCESS_STDIO_COUNT]; /* those among `fds` that the parent closes again */
	int report[2];
	int lifeline[2];
};

/* Sent through `report`. The pointer is valid in both processes. */
struct failure {
	const char *step; /* NULL: exec */
	int code;
};

static void fds_close(int *fds, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (fds[i] >= 0)
			close(fds[i]);
		fds[i] = -1;
	}
}

/* ---- Closing all descriptors ----------------------------------------------------------------- */

/* Linux 5.9 and later. Older C libraries have no wrapper. */
static bool close_by_range(UNUSED int first, UNUSED int keep)
{
#if defined(OS_LINUX) && defined(SYS_close_range)
	if (keep > first && syscall(SYS_close_range, (long)first, keep - 1L, 0L) < 0)
		return false;
	return syscall(SYS_close_range, keep + 1L, (long)INT_MAX, 0L) == 0;
#else
	return false;
#endif
}

/* Any Linux with /proc. opendir() would allocate. */
static bool close_by_listing(UNUSED int first, UNUSED int keep)
{
#ifdef OS_LINUX
	struct entry {
		uint64_t inode, offset;
		uint16_t len;
		uint8_t type;
		char name[];
	};
	_Alignas(struct entry) char entries[4096];
	int dir = open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	long len;

	if (dir < 0)
		return false;
	do {
		len = syscall(SYS_getdents64, (long)dir, entries, sizeof(entries));
		for (long pos = 0; pos < len;) {
			const struct entry *entry = (const struct entry *)(entries + pos);
			int fd = 0;

			for (const char *digit = entry->name; *digit >= '0'; digit++)
				fd = fd * 10 + (*digit - '0');
			if (entry->name[0] != '.' && fd >= first && fd != keep && fd != dir)
				close(fd);
			pos += entry->len;
		}
	} while (len > 0);
	close(dir);
	return len == 0;
#else
	return false;
#endif
}

/* Closes every descriptor from `first` on, except `keep`, which is one of them. Trying each number
 * is the last resort, because a container's limit can be a billion. */
static void close_all(int first, int keep)
{
	if (close_by_range(first, keep) || close_by_listing(first, keep))
		return;
	/* Unlike _SC_OPEN_MAX, this is bounded on macOS when the limit is infinite. */
	for (int fd = getdtablesize() - 1; fd >= first; fd--)
		if (fd != keep)
			close(fd);
}

/* ---- The parent-death signal ----------------------------------------------------------------- */

/* Where the kernel does not send the signal, a watchdog process does. It waits for the end of the
 * lifeline, a pipe whose writing end only the parent holds, and never closes. */
static pthread_mutex_t lifeline_lock = PTHREAD_MUTEX_INITIALIZER;
static int lifeline[2] = {-1, -1};

static bool kernel_has_death_signal(void)
{
#ifdef OS_LINUX
	int number;

	return prctl(PR_GET_PDEATHSIG, &number) == 0;
#else
	return false;
#endif
}

static int kernel_set_death_signal(UNUSED int number)
{
#ifdef OS_LINUX
	return prctl(PR_SET_PDEATHSIG, (unsigned long)number);
#else
	errno = ENOSYS;
	return -1;
#endif
}

/* Opens the lifeline for the first child that needs it. */
static int lifeline_prepare(struct launch *l)
{
	bool is_needed = l->options->parent_death_signal && !kernel_has_death_signal();
	int rc = 0;

	pthread_mutex_lock(&lifeline_lock);
	if (is_needed && lifeline[0] < 0 && os_pipe(lifeline, 0) < 0)
		rc = -errno;
	memcpy(l->lifeline, lifeline, sizeof(lifeline));
	pthread_mutex_unlock(&lifeline_lock);
	return rc;
}

/* The watchdog is a child of the process that it watches: while getppid() returns that id, the id
 * has not been reused. All signals stay blocked. */
static NORETURN void watchdog_run(pid_t watched, int lifeline_fd, int number)
{
	struct pollfd end = {.fd = lifeline_fd, .events = POLLIN};
	bool has_ended = false;

	close_all(0, lifeline_fd);
	while (!has_ended && getppid() == watched)
		has_ended = poll(&end, 1, WATCHDOG_POLL_MS) > 0;
	if (getppid() == watched)
		kill(watched, number);
	_exit(0);
}

/* ---- In the child ---------------------------------------------------------------------------- */

static NORETURN void child_fail(const struct launch *l, const char *step)
{
	struct failure failure;

	memset(&failure, 0, sizeof(failure));
	failure.step = step;
	failure.code = -errno;
	(void)!write(l->report[1], &failure, sizeof(failure));
	_exit(STATUS_NOT_STARTED);
}

/* A copy of `fd` above the numbers that are about to be assigned. */
static int child_copy_fd(const struct launch *l, int fd)
{
	int copy = fcntl(fd, F_DUPFD_CLOEXEC, l->fd_count);

	if (copy < 0)
		child_fail(l, "dup");
	return copy;
}

static void child_assign_fds(struct launch *l)
{
	/* Any descriptor that is still needed may have a number that another one is to get. */
	if (l->report[1] < l->fd_count)
		l->report[1] = child_copy_fd(l, l->report[1]);
	if (l->lifeline[0] >= 0 && l->lifeline[0] < l->fd_count)
		l->lifeline[0] = child_copy_fd(l, l->lifeline[0]);
	for (int i = 0; i < l->fd_count; i++)
		l->fds[i] = child_copy_fd(l, l->fds[i]);
	fds_close(l->opened, ARRAY_LEN(l->opened));

	for (int i = 0; i < l->fd_count; i++) {
		if (dup2(l->fds[i], i) < 0)
			child_fail(l, "dup2");
		close(l->fds[i]);
	}
}

static void child_set_death_signal(const struct launch *l, int number)
{
	pid_t self = getpid();

	if (l->lifeline[0] >= 0) {
		pid_t watchdog = fork();

		if (watchdog < 0)
			child_fail(l, "fork");
		if (watchdog == 0)
			watchdog_run(self, l->lifeline[0], number);
	} else if (kernel_set_death_signal(number) < 0) {
		child_fail(l, "prctl");
	}
	/* The kernel sends nothing for a parent that has exited already. */
	if (getppid() != l->parent)
		_exit(STATUS_NOT_STARTED);
}

static void child_reset_signals(const struct launch *l)
{
	struct sigaction standard = {.sa_handler = SIG_DFL}, current;
	bool gets_our_hangup = l->options->group == SUBPROCESS_SAME_GROUP;
	sigset_t none;

	for (int number = 1; number < NSIG; number++) {
		bool may_stay_ignored = !l->path || (number == SIGHUP && gets_our_hangup);

		if (sigaction(number, NULL, &current) < 0 || current.sa_handler == SIG_DFL)
			continue;
		if (current.sa_handler == SIG_IGN && may_stay_ignored)
			continue;
		sigaction(number, &standard, NULL);
	}
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

/* Returns only if there is no program to execute. */
static void child_run(struct launch *l)
{
	const struct subprocess_options *o = l->options;

	close(l->report[0]);
	fds_close(&l->lifeline[1], 1);
	child_assign_fds(l);

	if (o->group == SUBPROCESS_NEW_GROUP && setpgid(0, 0) < 0)
		child_fail(l, "setpgid");
	if (o->group == SUBPROCESS_NEW_SESSION && setsid() < 0)
		child_fail(l, "setsid");
	if (o->shared_pid)
		*o->shared_pid = getpid();
	if (o->dir && chdir(o->dir) < 0)
		child_fail(l, o->dir);
	if (o->user &&
	    (setgroups(0, NULL) < 0 || setgid(o->user->gid) < 0 || setuid(o->user->uid) < 0))
		child_fail(l, "changing the user");
	/* After the change of user, which would clear it. */
	if (o->parent_death_signal)
		child_set_death_signal(l, o->parent_death_signal);
	fds_close(&l->lifeline[0], 1);

	if (!o->inherits_fds)
		close_all(l->fd_count, l->report[1]);
	child_reset_signals(l);
	alarm(o->alarm_s);
	if (l->path) {
		execve(l->path, (char **)l->options->argv, (char **)l->env);
		child_fail(l, NULL);
	}
	close(l->report[1]);
	lifeline[0] = lifeline[1] = -1; /* our own children need another one */
}

/* ---- In the parent --------------------------------------------------------------------------- */

static int stdio_prepare(struct launch *l, struct subprocess *out, int number)
{
	int wanted = l->options->stdio[number], ends[2];
	bool is_input = number == STDIN_FILENO;

	switch (wanted) {
	case SUBPROCESS_NULL:
		l->opened[number] = open("/dev/null", O_RDWR | O_CLOEXEC);
		if (l->opened[number] < 0)
			return -errno;
		l->fds[number] = l->opened[number];
		break;
	case SUBPROCESS_PIPE:
		if (os_pipe(ends, 0) < 0)
			return -errno;
		out->pipes[number] = ends[is_input];
		l->fds[number] = l->opened[number] = ends[!is_input];
		break;
	case SUBPROCESS_STDOUT:
		assert(number == STDERR_FILENO);
		l->fds[number] = l->fds[STDOUT_FILENO];
		break;
	default: l->fds[number] = wanted;
	}
	return 0;
}

/* Whoever started us may have left SIGCHLD ignored, which discards a child's exit status, or
 * blocked, so that an event loop never learns of the exit. */
static void sigchld_restore(void)
{
	struct sigaction current;
	sigset_t sigchld;

	if (sigaction(SIGCHLD, NULL, &current) == 0 && current.sa_handler == SIG_IGN)
		signal(SIGCHLD, SIG_DFL);
	sigemptyset(&sigchld);
	sigaddset(&sigchld, SIGCHLD);
	pthread_sigmask(SIG_UNBLOCK, &sigchld, NULL);
}

static int launch_prepare(struct launch *l, struct subprocess *out)
{
	int rc = lifeline_prepare(l);

	for (; rc == 0 && l->fd_count < SUBPROCESS_STDIO_COUNT; l->fd_count++)
		rc = stdio_prepare(l, out, l->fd_count);
	if (rc < 0)
		return rc;
	if (l->options->extra_fd > STDERR_FILENO)
		l->fds[l->fd_count++] = l->options->extra_fd;
	if (os_pipe(l->report, 0) < 0)
		return -errno;
	sigchld_restore();
	return 0;
}

#ifdef OS_LINUX
/* Runs in the parent's memory until exec, so it changes only a copy of `shared`. */
static NORETURN __attribute__((noinline)) void child_exec(const struct launch *shared)
{
	struct launch own = *shared;

	child_run(&own);
	_exit(STATUS_NOT_STARTED);
}
#endif

/* As fork(), except that the child may execute its program without returning. Copying our page
 * tables costs about half as much as a short command. A change of user and a watchdog need the
 * copy, since both alter the state of the C library. */
static pid_t launch_fork(UNUSED const struct launch *l)
{
#ifdef OS_LINUX
	if (l->path && !l->options->user && l->lifeline[0] < 0) {
		/* NOLINTNEXTLINE(clang-analyzer-security.insecureAPI.vfork,bugprone-unsafe-*) */
		pid_t pid = vfork();

		if (pid == 0)
			child_exec(l); /* NOLINT(clang-analyzer-unix.Vfork) */
		return pid;
	}
#endif
	return fork();
}

/* The child's id, 0 in the child, or -errno. Signals stay blocked in the child, until it has reset
 * their handlers. */
static pid_t fork_with_signals_blocked(const struct launch *l)
{
	sigset_t all, previous;
	pid_t pid;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &previous);
	pid = launch_fork(l);
	if (pid < 0)
		pid = -errno;
	if (pid != 0)
		pthread_sigmask(SIG_SETMASK, &previous, NULL);
	return pid;
}

/* Waits until the child is set up, or has failed and is reaped. */
static int launch_await(struct launch *l, pid_t pid, struct err *err)
{
	struct failure failure;
	ssize_t len;

	fds_close(&l->report[1], 1);
	do
		len = read(l->report[0], &failure, sizeof(failure));
	while (len < 0 && errno == EINTR);
	if (len != sizeof(failure))
		return 0;
	subprocess_wait(pid, NULL);
	if (!failure.step)
		return err_set(err, failure.code, "%s", err_text(failure.code));
	return err_sys(err, failure.code, "%s", failure.step);
}

static int launch(struct subprocess *out, const struct subprocess_options *options,
		  const char *path, const char **env, struct err *err)
{
	struct launch l = {
		.options = options,
		.path = path,
		.env = env,
		.parent = getpid(),
		.opened = {-1, -1, -1},
		.report = {-1, -1},
	};
	int rc = launch_prepare(&l, out);
	pid_t pid = rc < 0 ? rc : fork_with_signals_blocked(&l);

	if (pid == 0) {
		fds_close(out->pipes, ARRAY_LEN(out->pipes));
		child_run(&l);
		return 0;
	}
	if (pid < 0)
		rc = err_set(err, pid, "%s", err_text(pid));
	else
		rc = launch_await(&l, pid, err);
	fds_close(l.opened, ARRAY_LEN(l.opened));
	fds_close(l.report, ARRAY_LEN(l.report));
	if (rc < 0)
		fds_close(out->pipes, ARRAY_LEN(out->pipes));
	else
		out->pid = pid;
	return rc;
}

static bool variable_is_inherited(const struct subprocess_options *o, const char *entry)
{
	if (o->unset_prefix && strncmp(entry, o->unset_prefix, strlen(o->unset_prefix)) == 0)
		return false;
	for (size_t i = 0; o->env && o->env[i]; i++)
		if (strncmp(entry, o->env[i], strcspn(o->env[i], "=") + 1) == 0)
			return false;
	return true;
}

static const char **environment_build(struct arena *arena, const struct subprocess_options *o)
{
	size_t our_count = 0, added_count = 0, count = 0;
	const char **env;

	while (environ[our_count])
		our_count++;
	while (o->env && o->env[added_count])
		added_count++;
	env = arena_array(arena, our_count + added_count + 2, sizeof(*env));
	for (size_t i = 0; i < our_count; i++)
		if (variable_is_inherited(o, environ[i]))
			env[count++] = environ[i];
	for (size_t i = 0; i < added_count; i++)
		env[count++] = o->env[i];
	if (!o->path)
		env[count] = os_executable_variable();
	return env;
}

int subprocess_start(struct subprocess *out, const struct subprocess_options *options,
		     struct err *err)
{
	const char *name = options->path ? options->path : os_executable_path();
	const char *path;
	struct arena arena;
	int rc;

	*out = (struct subprocess){.pipes = {-1, -1, -1}};
	if (!name)
		return err_set(err, -ENOENT, "cannot find kavka's own executable");
	arena_init(&arena);
	path = os_executable_find(&arena, name);
	if (path)
		rc = launch(out, options, path, environment_build(&arena, options), err);
	else
		rc = err_set(err, -ENOENT, "not found in $PATH");
	arena_fini(&arena);
	if (rc < 0)
		return err_add(err, rc, "cannot run %s", name);
	return 0;
}

int subprocess_fork(struct subprocess *out, const struct subprocess_options *options,
		    struct err *err)
{
	int rc;

	*out = (struct subprocess){.pipes = {-1, -1, -1}};
	(void)os_executable_path(); /* before the child changes its directory */
	rc = launch(out, options, NULL, NULL, err);
	if (rc < 0)
		return err_add(err, rc, "cannot start a process");
	return 0;
}

static int reap(pid_t pid, int flags, int *signal_number)
{
	int status = 0, number = 0;
	pid_t reaped;

	assert(pid > 0);
	do
		reaped = waitpid(pid, &status, flags);
	while (reaped < 0 && errno == EINTR);
	if (WIFSIGNALED(status))
		number = WTERMSIG(status);
	if (signal_number)
		*signal_number = number;

	if (reaped < 0)
		return -errno;
	if (reaped == 0)
		return E_AGAIN;
	if (number)
		return STATUS_SIGNAL_BASE + number;
	return WEXITSTATUS(status);
}

int subprocess_wait(pid_t pid, int *signal_number)
{
	return reap(pid, 0, signal_number);
}

int subprocess_try_wait(pid_t pid, int *signal_number)
{
	return reap(pid, WNOHANG, signal_number);
}
