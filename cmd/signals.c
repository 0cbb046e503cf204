#include "cmd/signals.h"
#include "cmd/print.h"

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

/* How long a signal waits for records that are on their way before it says so, or gives up. */
#define PATIENCE_MS 800
/* The same for the end of a transaction, which keeps readers waiting while it is open. */
#define ABORT_PATIENCE_MS 5000
/* How long records are still sent after SIGTERM; leaves time to report those that were not. */
#define TERM_FLUSH_MS 12000

_Static_assert(2 * PATIENCE_MS + TERM_FLUSH_MS + ABORT_PATIENCE_MS < SIGNALS_GRACE_S * 1000,
	       "a producer ends by itself within the grace period");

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
	for (unsigned i = 0; i < SIGNALS_COUNT; i++)
		uv_close((uv_handle_t *)&s->handles[i], NULL);
}

int signals_flush(const struct signals *s, struct producer *p, struct err *err)
{
	int rc = s->caught ? E_INTERRUPTED : producer_flush(p, -1, err);
	const struct err *why;

	/* The signal may also come between two waits, and end the next one. */
	for (int i = 0; i < 2 && rc == E_INTERRUPTED; i++)
		rc = producer_flush(p, PATIENCE_MS, err);
	if (rc != E_TIMEOUT || producer_pending(p) == 0)
		return rc;
	why = producer_trouble(p);
	if (why->code)
		return err_set(err, E_TIMEOUT, "given up, %" PRIu64 " not delivered: %s",
			       producer_pending(p), err_message(why));
	print_error("kavka: still sending %" PRIu64 "; another signal ends it at once\n",
		    producer_pending(p));
	rc = producer_flush(p, s->caught == SIGTERM ? TERM_FLUSH_MS : -1, err);
	if (rc == E_TIMEOUT && producer_pending(p) > 0)
		return err_set(err, rc, "given up, %" PRIu64 " not acknowledged after SIGTERM",
			       producer_pending(p));
	return rc;
}

struct patience {
	struct timer timer;
	struct client *client;
	bool is_over;
};

static void patience_fire(struct timer *t)
{
	struct patience *patience = CONTAINER_OF(t, struct patience, timer);

	patience->is_over = true;
	client_interrupt(patience->client);
}

int signals_abort(const struct signals *s, struct producer *p, struct err *err)
{
	struct patience patience = {.timer.fire = patience_fire, .client = s->client};
	int rc;

	if (s->caught)
		client_timer_start(s->client, &patience.timer, ABORT_PATIENCE_MS);
	rc = producer_abort(p, err);
	/* The signal may also come between two waits, and end the next one. */
	if (rc == E_INTERRUPTED && !patience.is_over)
		rc = producer_abort(p, err);
	client_timer_stop(s->client, &patience.timer);
	return rc;
}

int signals_exit_code(const struct signals *s, int code)
{
	return s->caught ? 128 + s->caught : code;
}
