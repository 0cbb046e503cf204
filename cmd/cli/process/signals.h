/* How a command stops on SIGINT, SIGTERM or SIGHUP. The state belongs to the process, and a signal
 * handler keeps it, so it advances even while the command is blocked in a write or a login.
 *
 *	RUNNING --signal--> REQUESTED --1 s--> STOPPING --grace period--> OVERDUE
 *
 * From REQUESTED on, writes to stdout complete what they were given without depending on the
 * reader (print_stop_on()), so a command that stops between two records ends with a whole one.
 * SIGNALS_EXIT_S after SIGTERM the process exits in any state.
 *
 * A command with a client uses signals_start(); any other, signals_catch(). */
#ifndef KAVKA_CMD_CLI_PROCESS_SIGNALS_H
#define KAVKA_CMD_CLI_PROCESS_SIGNALS_H

#include "client/client.h"
#include "client/producer/producer.h"

#define SIGNALS_REPEAT_MS 1000
/* With the remaining steps, less than the 10 s after which container runtimes send SIGKILL. */
#define SIGNALS_GRACE_S 5
/* Before Kubernetes would send SIGKILL. */
#define SIGNALS_EXIT_S 20

enum signals_state {
	SIGNALS_RUNNING,
	/* Further signals are the same request: timeout(1) signals the command, then its group. */
	SIGNALS_REQUESTED,
	/* SIGINT or SIGTERM ends the process at once. SIGHUP never does. */
	SIGNALS_STOPPING,
	/* The clients' waits are interrupted each second: no broker can keep the command from
	 * ending, and each remaining step still gets its chance. The grace period applies after
	 * SIGTERM, and after any signal to a command that drains. */
	SIGNALS_OVERDUE,
};

/* What a request to stop does to a command with a client. */
enum signals_reaction {
	SIGNALS_INTERRUPT, /* the client's current or next wait returns E_INTERRUPTED */
	SIGNALS_DRAIN,     /* the command completes its work in flight within the grace period */
	SIGNALS_DISMISS,   /* the signal had another meaning, as Ctrl-C has at a prompt */
};

struct signals {
	int caught; /* the signal's number once the loop has seen it; else 0 */

	/* optional; set after signals_start() */
	struct client *other_client; /* on the same loop; interrupted when OVERDUE */
	enum signals_reaction (*react)(void *ctx, int number); /* NULL: SIGNALS_INTERRUPT */
	void *ctx;

	/* private */
	struct client *client;
	uv_async_t wakeup;
	struct timer grace_timer;
	unsigned grace_elapsed_s;
	bool is_finishing;
};

enum signals_state signals_state(void);
/* Whether the state is beyond RUNNING. For code that runs outside of the loop. */
bool signals_came(void);
/* The signal that made the request; 0 while RUNNING. */
int signals_number(void);

/* Installs the handler. It calls `wake` (may be NULL), which must be async-signal-safe. */
void signals_catch(void (*wake)(void));
/* Flushes stdout and forgets `wake`. Restores the former handlers unless a signal has come. */
void signals_release(void);
/* `restore` (NULL: nothing) runs in the handler before it ends the process. */
void signals_before_exit(void (*restore)(void));
/* Ends the process by the signal that has come, as if it had not been caught. */
_Noreturn void signals_raise(void);

/* Catches signals for the client's loop. `s` must stay until the client was freed. */
void signals_start(struct signals *s, struct client *client);
/* Before client_free(). */
void signals_stop(struct signals *s);
/* Begins the last steps, such as a commit: no signal, past or future, interrupts their waits until
 * the state is OVERDUE. */
void signals_finish(struct signals *s);
/* Waits until each record that was taken is reported, as producer_flush() does. The signal that
 * ended the taking does not end this, unless nothing can be delivered: then it gives up within a
 * second, with E_TIMEOUT and why. Else it says how many records are still being sent, and gives up
 * on them when OVERDUE. */
MUST_USE int signals_flush(struct signals *s, struct producer *p, struct err *err);
/* producer_abort(), which returns E_INTERRUPTED only when OVERDUE. */
MUST_USE int signals_abort(struct signals *s, struct producer *p, struct err *err);
/* 130 for SIGINT, 143 for SIGTERM, 129 for SIGHUP, as shells have it; `code` if there was none. */
int signals_exit_code(const struct signals *s, int code);

#endif
