#include "cmd/cli/process/signals.h"

#include "base/clock.h"
#include "output/print.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

/* How long a signal waits for records that are on their way before it says so, or gives up. */
#define PATIENCE_MS 800
#define GRACE_TICK_MS 1000

static const int signals_numbers[] = {SIGINT, SIGTERM, SIGHUP};

/* Shared with the handler, which may run on any thread. */
static struct {
	_Atomic int number; /* of the request; 0: RUNNING */
	_Atomic bool is_terminating, is_overdue;
	_Atomic int64_t requested_ms;
	void (*_Atomic wake)(void);
	void (*_Atomic restore)(void);
	uv_async_t *_Atomic wakeup; /* of signals_start() */
} request;

static struct sigaction former_actions[ARRAY_LEN(signals_numbers)];
static bool is_installed;

/* ---- The process ----------------------------------------------------------------------------- */

enum signals_state signals_state(void)
{
	if (request.number == 0)
		return SIGNALS_RUNNING;
	if (request.is_overdue)
		return SIGNALS_OVERDUE;
	if (clock_mono_ms() - request.requested_ms < SIGNALS_REPEAT_MS)
		return SIGNALS_REQUESTED;
	return SIGNALS_STOPPING;
}

bool signals_came(void)
{
	return request.number != 0;
}

int signals_number(void)
{
	return request.number;
}

static _Noreturn void signals_exit(int number)
{
	void (*restore)(void) = request.restore;

	if (restore)
		restore();
	_exit(128 + number);
}

static void signals_time_out(int number UNUSED)
{
	static const char text[] = "kavka: shutdown after SIGTERM timed out\n";
	struct pollfd p = {.fd = STDERR_FILENO, .events = POLLOUT};

	if (poll(&p, 1, 0) == 1)
		(void)!write(STDERR_FILENO, text, sizeof(text) - 1);
	/* Not signals_exit(): a terminal that takes no output may be what the command hangs on. */
	_exit(128 + SIGTERM);
}

static void signals_handle(int number)
{
	enum signals_state state = signals_state();
	void (*wake)(void) = request.wake;
	int saved_errno = errno;

	if (state >= SIGNALS_STOPPING && number != SIGHUP)
		signals_exit(number);
	if (state == SIGNALS_RUNNING) {
		request.requested_ms = clock_mono_ms();
		request.number = number;
	}
	if (number == SIGTERM && !request.is_terminating) {
		request.is_terminating = true;
		(void)signal(SIGALRM, signals_time_out);
		alarm(SIGNALS_EXIT_S);
	}
	if (wake)
		wake();
	errno = saved_errno;
}

void signals_catch(void (*wake)(void))
{
	/* Without SA_RESTART, so that a blocked write returns and sees the request. */
	struct sigaction action = {.sa_handler = signals_handle};

	request.wake = wake;
	if (is_installed)
		return;
	is_installed = true;
	print_stop_on(&request.number);
	sigfillset(&action.sa_mask);
	for (size_t i = 0; i < ARRAY_LEN(signals_numbers); i++) {
		sigaction(signals_numbers[i], NULL, &former_actions[i]);
		/* Under nohup a command outlives its terminal. */
		if (signals_numbers[i] != SIGHUP || former_actions[i].sa_handler != SIG_IGN)
			sigaction(signals_numbers[i], &action, NULL);
	}
}

void signals_release(void)
{
	request.wake = NULL;
	print_flush();
	/* A repeated signal must not kill a command that is printing its summary. */
	if (signals_came())
		return;
	is_installed = false;
	for (size_t i = 0; i < ARRAY_LEN(signals_numbers); i++)
		sigaction(signals_numbers[i], &former_actions[i], NULL);
}

void signals_before_exit(void (*restore)(void))
{
	request.restore = restore;
}

void signals_raise(void)
{
	int number = request.number;
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, number);
	(void)signal(number, SIG_DFL);
	pthread_sigmask(SIG_UNBLOCK, &set, NULL);
	(void)raise(number);
	_exit(128 + number); /* process 1 survives that */
}

/* ---- The loop -------------------------------------------------------------------------------- */

/* Counts ticks, not time: a command that was blocked on its output still gets to commit. */
static void signals_tick(struct timer *timer)
{
	struct signals *s = CONTAINER_OF(timer, struct signals, grace_timer);

	client_timer_start(s->client, timer, GRACE_TICK_MS);
	if (++s->grace_elapsed_s < SIGNALS_GRACE_S)
		return;
	request.is_overdue = true;
	client_interrupt(s->client);
	if (s->other_client)
		client_interrupt(s->other_client);
}

static void signals_start_grace(struct signals *s)
{
	if (!timer_is_pending(&s->grace_timer))
		client_timer_start(s->client, &s->grace_timer, GRACE_TICK_MS);
}

/* Hands a new request to the command. */
static void signals_deliver(struct signals *s)
{
	int number = request.is_terminating ? SIGTERM : request.number;
	enum signals_reaction reaction = SIGNALS_INTERRUPT;

	if (number == 0)
		return;
	if (number == SIGTERM)
		signals_start_grace(s);
	if (s->caught)
		return;
	if (s->is_finishing)
		reaction = SIGNALS_DRAIN;
	else if (s->react)
		reaction = s->react(s->ctx, number);

	if (reaction == SIGNALS_DISMISS) {
		request.number = 0;
		return;
	}
	request.number = s->caught = number;
	if (reaction == SIGNALS_DRAIN)
		signals_start_grace(s);
	else
		client_interrupt(s->client);
}

static void signals_woken(uv_async_t *handle)
{
	signals_deliver(handle->data);
}

static void signals_wake_loop(void)
{
	uv_async_send(request.wakeup);
}

void signals_start(struct signals *s, struct client *client)
{
	*s = (struct signals){.client = client, .grace_timer.fire = signals_tick};
	uv_async_init(client_loop(client), &s->wakeup, signals_woken);
	uv_unref((uv_handle_t *)&s->wakeup);
	s->wakeup.data = s;
	request.wakeup = &s->wakeup;
	signals_catch(signals_wake_loop);
	if (signals_came())
		signals_wake_loop();
}

void signals_stop(struct signals *s)
{
	signals_release();
	s->caught = request.number;
	client_timer_stop(s->client, &s->grace_timer);
	uv_close((uv_handle_t *)&s->wakeup, NULL);
}

void signals_finish(struct signals *s)
{
	s->is_finishing = true;
	signals_deliver(s);
	if (!s->caught)
		return;
	signals_start_grace(s);
	/* Consumes the interruption, if no wait has returned it yet. */
	client_sleep(s->client, 0);
}

int signals_flush(struct signals *s, struct producer *p, struct err *err)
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
		return err_set(err, E_TIMEOUT, "aborted, %" PRIu64 " not delivered: %s",
			       producer_pending(p), err_message(why));
	print_error("kavka: still sending %" PRIu64 "; another signal exits immediately\n",
		    producer_pending(p));
	rc = producer_flush(p, -1, err);
	if (rc == E_INTERRUPTED && signals_state() == SIGNALS_OVERDUE)
		return err_set(err, E_TIMEOUT,
			       "aborted, %" PRIu64 " not acknowledged after SIGTERM",
			       producer_pending(p));
	return rc;
}

int signals_abort(struct signals *s, struct producer *p, struct err *err)
{
	int rc;

	signals_finish(s);
	rc = producer_abort(p, err);
	s->is_finishing = false;
	return rc;
}

int signals_exit_code(const struct signals *s, int code)
{
	return s->caught ? 128 + s->caught : code;
}
