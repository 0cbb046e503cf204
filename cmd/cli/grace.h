/* The time that a command has to finish its work after it was told to stop. When it is over, the
 * waits of its clients are interrupted, and again each second: no broker can keep the command from
 * ending, and each remaining step of the shutdown still gets its chance. */
#ifndef KAVKA_CMD_CLI_GRACE_H
#define KAVKA_CMD_CLI_GRACE_H

#include "client/client.h"

/* With the remaining steps, less than the 10 s after which container runtimes send SIGKILL. */
#define GRACE_MS 5000

struct grace {
	struct timer timer;
	struct client *client; /* NULL: not started */
	struct client *other;  /* on the same loop; may be NULL */
	bool is_over;
};

/* `g` is zeroed at first. Starting it a second time changes nothing. */
void grace_start(struct grace *g, struct client *client, struct client *other);
/* Before the clients are freed. Fine if it was not started. */
void grace_stop(struct grace *g);

#endif
