/* Child processes. No other file forks or executes a program; tests/lint checks that.
 *
 *	struct subprocess_options options = {
 *		.path = "/bin/sh",
 *		.argv = (const char *[]){"sh", "-c", command, NULL},
 *		.stdio = {SUBPROCESS_NULL, SUBPROCESS_PIPE, STDERR_FILENO},
 *	};
 *	rc = subprocess_start(&child, &options, err);
 *	...				// read child.pipes[STDOUT_FILENO], and close it
 *	status = subprocess_wait(child.pid, NULL);
 *
 * Every child starts by the same rules:
 *
 * Signals. None is blocked, and no handler of the parent ever runs in the child. A program starts
 * with the default action for every signal. Only under nohup, and only in our process group, which
 * the hangup would reach, does SIGHUP stay ignored.
 * Descriptors. It has those that its options name, and no other unless it `inherits_fds`.
 * Failure. If a step up to and including exec fails, so does the call, and no child is left.
 * Otherwise the child's process group and parent-death signal are in effect when the call returns.
 * Exit. The caller reaps the child, and may signal it until then. An inherited SIG_IGN for SIGCHLD,
 * which would discard the exit status, is reset. An event loop watches SIGCHLD from before the
 * start, and calls subprocess_try_wait().
 *
 * Each Linux system call has a POSIX fallback, which is also taken if the kernel lacks the call.
 * Any thread may call these functions, except subprocess_fork(). */
#ifndef KAVKA_BASE_SUBPROCESS_H
#define KAVKA_BASE_SUBPROCESS_H

#include "base/err.h"

#include <stdbool.h>
#include <sys/types.h>
#include <unistd.h>

#define SUBPROCESS_STDIO_COUNT 3
/* The child's number for `extra_fd`. */
#define SUBPROCESS_EXTRA_FD 3

/* In place of a descriptor in `stdio`. -1 is not among them, so a failed open() fails the start. */
enum {
	SUBPROCESS_NULL = -2,   /* /dev/null */
	SUBPROCESS_PIPE = -3,   /* a new pipe */
	SUBPROCESS_STDOUT = -4, /* for stderr: the same as the child's stdout */
};

enum subprocess_group {
	SUBPROCESS_SAME_GROUP,  /* Ctrl-C reaches it, and it can read the terminal */
	SUBPROCESS_NEW_GROUP,   /* it leads a process group: Ctrl-C does not reach it */
	SUBPROCESS_NEW_SESSION, /* it also has no controlling terminal */
};

struct subprocess_user {
	uid_t uid;
	gid_t gid;
};

/* Everything is borrowed for the call. Only `argv` and `stdio` are required. */
struct subprocess_options {
	const char *path;        /* without a slash, searched in $PATH; NULL: our own executable */
	const char *const *argv; /* ends with NULL */
	/* The environment is ours, without the variables whose names start with `unset_prefix`
	 * ("": all, NULL: none), and with the NAME=VALUE entries of `env`, which ends with NULL. */
	const char *unset_prefix;
	const char *const *env;

	int stdio[SUBPROCESS_STDIO_COUNT]; /* our descriptors, or the constants above */
	int extra_fd;                      /* passed if it is above STDERR_FILENO */
	/* Leaves our other descriptors open, unless exec closes them. For a command that the user
	 * wrote, which may refer to those that we inherited, as with 3<file. */
	bool inherits_fds;

	const char *dir;                    /* the working directory; NULL: ours */
	const struct subprocess_user *user; /* without other groups; needs root; NULL: ours */
	enum subprocess_group group;
	/* Shared memory, where the child stores its id before it executes; may be NULL. */
	volatile pid_t *shared_pid;
	/* Sent to the child when we exit, even by SIGKILL; 0: none. Linux sends it when the calling
	 * thread exits, so that thread must outlive the child. */
	int parent_death_signal;
	unsigned alarm_s; /* it gets SIGALRM after this time; 0: never */
};

struct subprocess {
	pid_t pid;
	/* Our end of each SUBPROCESS_PIPE, blocking and close-on-exec, for the caller to close;
	 * otherwise -1. */
	int pipes[SUBPROCESS_STDIO_COUNT];
};

/* Runs a program, and returns as soon as exec has succeeded. -errno: "cannot run PATH: why", with
 * `pid` 0 and no pipes. */
MUST_USE int subprocess_start(struct subprocess *out, const struct subprocess_options *options,
			      struct err *err);

/* The same without exec: returns in the child too, with `pid` 0. The program and environment in
 * `options` are not used, and ignored signals stay ignored, because the code that continues relies
 * on that. No other thread may be at work, since its locks would stay locked in the child. */
MUST_USE int subprocess_fork(struct subprocess *out, const struct subprocess_options *options,
			     struct err *err);

/* Waits for the child and reaps it. Returns its exit status or 128 + signal, as a shell does, or
 * -errno. `signal_number`, unless NULL, gets the signal that killed it, or 0. */
int subprocess_wait(pid_t pid, int *signal_number);
/* The same, but E_AGAIN while the child runs. */
MUST_USE int subprocess_try_wait(pid_t pid, int *signal_number);

#endif
