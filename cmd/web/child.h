/* A command of kavka's own as a child process, with limits. On the client's loop. */
#ifndef KAVKA_CMD_WEB_CHILD_H
#define KAVKA_CMD_WEB_CHILD_H

#include "client/client.h"

/* What it may take, and print. */
#define CHILD_MS_MAX 60000
#define CHILD_BYTES_MAX (16 * 1024 * 1024)

enum child_end {
	CHILD_ENDED,    /* by itself */
	CHILD_TOO_SLOW, /* these three: it was killed */
	CHILD_TOO_LARGE,
	CHILD_UNWANTED,
};

struct child {
	struct client *client;
	pid_t pid;
	uv_signal_t sigchld; /* closed when it is reaped */
	uv_pipe_t pipes[2];
	struct out texts[2]; /* what it wrote to stdout and stderr */
	uv_poll_t wanted;    /* the connection of who wants it */
	struct timer limit;
	unsigned open_count; /* handles that libuv still has */
	enum child_end end;
	int exit_code;
	void (*done)(struct child *c); /* comes once, from the loop */
	void *owner;
	bool outlives_socket;
};

/* Runs kavka with these arguments; the caller has set `client`, `done`, `owner` and
 * `outlives_socket`, and zeroed the rest. `done` comes also if it could not be started. Unless it
 * `outlives_socket`, it is killed when the other end of `socket` goes away. `config_fd` becomes
 * SUBPROCESS_EXTRA_FD; -1: none. */
void child_start(struct child *c, const char *const *argv, struct str input, int config_fd,
		 int socket);
/* Kills it; before `done`. */
void child_kill(struct child *c, enum child_end why);
/* After `done`. */
void child_fini(struct child *c);

#endif
