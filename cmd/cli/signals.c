#include "cmd/cli/signals.h"

#include "output/print.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

/* How long a signal waits for records that are on their way before it says so, or gives up. */
#define PATIENCE_MS 800

static void signals_caught(uv_signal_t *handle, int number)
{
	struct signals *s = handle->data;

	if (s->taken && s->taken(s->ctx, number))
		return;
	if (s->caught && number == SIGHUP)
		return;
	if (s->caught)
		_exit(128 + number);
	s->caught = number;
	client_interrupt(s->client);
}

static const int signals_numbers[SIGNALS_COUNT] = {SIGINT, SIGTERM, SIGHUP};
static volatile sig_atomic_t signals_seen, signals_is_terminating, signals_second_exits;
static void (*signals_next)(int number); /* libuv's, or the command's own */

static void signals_overdue(int number)
{
	static const char text[] = "kavka: shutdown after SIGTERM timed out\n";
	struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};

	(void)number;
	if (poll(&p, 1, 0) == 1)
		(void)!write(STDERR_FILENO, text, sizeof(text) - 1);
	_exit(128 + SIGTERM);
}

/* The loop does not run during a write or a computation: what must not wait happens here. */
static void signals_note(int number)
{
	if (signals_second_exits && signals_seen && number != SIGHUP)
		_exit(128 + number);
	if (number == SIGTERM && !signals_is_terminating) {
		signals_is_terminating = 1;
		signal(SIGALRM, signals_overdue);
		alarm(SIGNALS_GRACE_S);
	}
	signals_seen = 1;
	signals_next(number);
}

/* Puts signals_note() before the signal's handler, and lets the signal interrupt system calls. */
static void signals_wrap(int number)
{
	struct sigaction action;

	sigaction(number, NULL, &action);
	if (action.sa_flags & SA_SIGINFO || action.sa_handler == SIG_DFL ||
	    action.sa_handler == SIG_IGN || action.sa_handler == signals_note)
		return;
	signals_next = action.sa_handler;
	action.sa_handler = signals_note;
	action.sa_flags &= ~SA_RESTART;
	sigaction(number, &action, NULL);
	print_stop_on(&signals_seen);
}

void signals_enforce_term(void)
{
	signals_wrap(SIGTERM);
}

void signals_stop_writes(void)
{
	signals_second_exits = 1;
	for (unsigned i = 0; i < SIGNALS_COUNT; i++)
		signals_wrap(signals_numbers[i]);
}

bool signals_came(void)
{
	return signals_seen;
}

void signals_start(struct signals *s, struct client *client)
{
	*s = (struct signals){.client = client};
	for (unsigned i = 0; i < SIGNALS_COUNT; i++) {
		struct sigaction action;

		uv_signal_init(client_loop(client), &s->handles[i]);
		s->handles[i].data = s;
		/* Under nohup a command outlives its terminal. */
		sigaction(signals_numbers[i], NULL, &action);
		if (signals_numbers[i] != SIGHUP || action.sa_handler != SIG_IGN)
			uv_signal_start(&s->handles[i], signals_caught, signals_numbers[i]);
		uv_unref((uv_handle_t *)&s->handles[i]);
	}
	signals_enforce_term();
}

void signals_stop(struct signals *s)
{
	grace_stop(&s->grace);
	for (unsigned i = 0; i < SIGNALS_COUNT; i++)
		uv_close((uv_handle_t *)&s->handles[i], NULL);
}

int signals_flush(struct signals *s, struct producer *p, struct err *err)
{
	int rc = s->caught ? E_INTERRUPTED : producer_flush(p, -1, err);
	const struct err *why;

	if (s->caught == SIGTERM)
		grace_start(&s->grace, s->client, NULL);
	/* The signal may also come between two waits, and end the next one. */
	for (int i = 0; i < 2 && rc == E_INTERRUPTED; i++)
		rc = producer_flush(p, PATIENCE_MS, err);
	if (rc != E_TIMEOUT || producer_pending(p) == 0)
		return rc;
	why = producer_trouble(p);
	if (why->code)
		return err_set(err, E_TIMEOUT, "aborted, %" PRIu64 " not delivered: %s",
			       producer_pending(p), err_message(why));
	print_error("kavka: still sending %" PRIu64 "; another signal exits immediately\n",
		    producer_pending(p));
	rc = producer_flush(p, -1, err);
	if (rc == E_INTERRUPTED && s->grace.is_over)
		return err_set(err, E_TIMEOUT,
			       "aborted, %" PRIu64 " not acknowledged after SIGTERM",
			       producer_pending(p));
	return rc;
}

int signals_abort(struct signals *s, struct producer *p, struct err *err)
{
	int rc;

	/* The signal may come before or during a wait, or between two and end the next one. */
	do {
		if (s->caught)
			grace_start(&s->grace, s->client, NULL);
		rc = producer_abort(p, err);
	} while (rc == E_INTERRUPTED && s->caught && !s->grace.is_over);
	return rc;
}

int signals_exit_code(const struct signals *s, int code)
{
	return s->caught ? 128 + s->caught : code;
}
