/* SIGINT, SIGTERM and SIGHUP for commands that run until told to stop: the first one asks for a
 * clean end, the second ends the process at once; but for SIGHUP, which a terminal that closes
 * sends twice. Lives on the client's loop. */
#ifndef KAVKA_CMD_CLI_SIGNALS_H
#define KAVKA_CMD_CLI_SIGNALS_H

#include "cmd/cli/grace.h"

#include "client/client.h"
#include "client/producer.h"

#define SIGNALS_COUNT 3
/* The process exits this long after SIGTERM at the latest, even if its loop does not run: before
 * Kubernetes would kill it. */
#define SIGNALS_GRACE_S 20

struct signals {
	struct client *client;
	uv_signal_t handles[SIGNALS_COUNT];
	int caught;         /* the signal's number, 0: none */
	struct grace grace; /* started by the command or by the waits below */
	/* Asked first, if set: true when the signal has done its work. */
	bool (*taken)(void *ctx, int number);
	void *ctx;
};

/* `s` must stay until the client was freed. The caught signal interrupts the client's waits. */
void signals_start(struct signals *s, struct client *client);
/* Before client_free(). */
void signals_stop(struct signals *s);
/* Makes SIGTERM end the process wherever it is stuck: writes to a stdout whose reader takes nothing
 * fail (print_stop_on()), and after SIGNALS_GRACE_S it exits with 143. signals_start() does this; a
 * command with a handler of its own calls it after installing that. */
void signals_enforce_term(void);
/* Lets the other signals end such a write too, and a second signal end the process even while the
 * loop does not run. After signals_start(). */
void signals_stop_writes(void);
/* Has SIGTERM come, or after signals_stop_writes() any of them, while the loop may not run? */
bool signals_came(void);
/* Waits until each record that was taken is reported, as producer_flush() does. The signal that
 * ended the taking does not end this, unless nothing can be delivered: then it gives up within a
 * second, with E_TIMEOUT and why. Else it says how many records are still being sent; after SIGTERM
 * it gives up on them when s->grace is over. */
MUST_USE int signals_flush(struct signals *s, struct producer *p, struct err *err);
/* producer_abort(). The signal that ended the sending does not end this, unless no broker answers:
 * then it gives up when s->grace is over, with E_INTERRUPTED. */
MUST_USE int signals_abort(struct signals *s, struct producer *p, struct err *err);
/* 130 for SIGINT, 143 for SIGTERM, 129 for SIGHUP, as shells have it; `code` if there was none. */
int signals_exit_code(const struct signals *s, int code);

#endif
