/* SIGTERM, SIGINT and SIGHUP request a graceful shutdown, at any time from the start of the broker.
 * The main thread waits here. */
#include "server/server_int.h"

#include "base/clock.h"
#include "base/say.h"

#include <errno.h>
#include <signal.h>

#define SAY_PLACE "broker/server"

/* Signals within this time are one request: systemd sends SIGTERM as soon as ExecStop returns. */
#define SIGNAL_REPEAT_MS 1000

static uv_sem_t wake;           /* wakes the main thread: the broker is ready, or must stop */
static _Atomic int stop_signal; /* the first one; 0: none */
static _Atomic int64_t told_ms; /* when the first SIGTERM or SIGINT was received; 0: never */

/* A closing terminal causes two SIGHUPs, from the shell and from the kernel. So only a repeated
 * SIGTERM or SIGINT terminates the process at once. */
static void signal_caught(int number)
{
	int none = 0, before = errno;
	int64_t first_ms = 0, now_ms = clock_mono_ms();

	if (number != SIGHUP && !atomic_compare_exchange_strong(&told_ms, &first_ms, now_ms) &&
	    now_ms - first_ms >= SIGNAL_REPEAT_MS) {
		signal(number, SIG_DFL);
		raise(number);
		return;
	}
	if (atomic_compare_exchange_strong(&stop_signal, &none, number))
		uv_sem_post(&wake);
	errno = before;
}

void stop_take_signals(void)
{
	struct sigaction action = {.sa_handler = signal_caught, .sa_flags = SA_RESTART};
	struct sigaction hangup;
	int rc = uv_sem_init(&wake, 0);

	assert(rc == 0);
	sigemptyset(&action.sa_mask);
	sigaction(SIGTERM, &action, NULL);
	sigaction(SIGINT, &action, NULL);
	/* Under nohup the broker outlives its terminal. */
	sigaction(SIGHUP, NULL, &hangup);
	if (hangup.sa_handler != SIG_IGN)
		sigaction(SIGHUP, &action, NULL);
}

void stop_leave_signals(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	pthread_sigmask(SIG_BLOCK, &set, NULL);
}

bool stop_is_asked(void)
{
	return atomic_load(&stop_signal) != 0;
}

void stop_tell_ready(struct server *server)
{
	atomic_store(&server->is_ready, true);
	uv_sem_post(&wake);
}

void stop_wait_until_ready(struct server *server)
{
	while (!atomic_load(&server->is_ready) && !stop_is_asked())
		uv_sem_wait(&wake);
}

void stop_wait_until_asked(void)
{
	while (!stop_is_asked())
		uv_sem_wait(&wake);
	say_info("signal %d: shutting down (after 1 s, another signal exits immediately)",
		 atomic_load(&stop_signal));
}
