#include "base/os/watcher.h"

#include "base/mem.h"
#include "base/os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <unistd.h>

struct os_watcher {
	/* Fixed after open. */
	int ready[2];   /* a pipe to the owner */
	int changed[2]; /* a pipe to the thread */
	pthread_t thread;

	pthread_mutex_t lock;
	struct os_watch_set set; /* empty once readiness is reported */
	bool is_changed;         /* since the thread copied `set` */
	bool is_closing;
};

static void pipe_signal(const int ends[2])
{
	(void)!write(ends[1], "", 1);
}

static void pipe_drain(const int ends[2])
{
	char bytes[64];

	while (read(ends[0], bytes, sizeof(bytes)) == sizeof(bytes))
		continue;
}

static void *watcher_run(void *ctx)
{
	struct os_watcher *w = ctx;

	pthread_mutex_lock(&w->lock);
	while (!w->is_closing) {
		struct os_watch_set set = w->set;

		w->is_changed = false;
		pipe_drain(w->changed);
		pthread_mutex_unlock(&w->lock);
		FD_SET(w->changed[0], &set.readable);
		/* An error counts as readiness: the owner has closed one of the descriptors. */
		(void)select(FD_SETSIZE, &set.readable, &set.writable, NULL, NULL);
		pthread_mutex_lock(&w->lock);
		if (!w->is_changed) {
			w->set = (struct os_watch_set){0};
			pipe_signal(w->ready);
		}
	}
	pthread_mutex_unlock(&w->lock);
	return NULL;
}

static void watcher_free(struct os_watcher *w)
{
	for (int i = 0; i < 2; i++) {
		if (w->ready[i] >= 0)
			close(w->ready[i]);
		if (w->changed[i] >= 0)
			close(w->changed[i]);
	}
	pthread_mutex_destroy(&w->lock);
	free(w);
}

static int watcher_start(struct os_watcher *w)
{
	sigset_t all, previous;
	int error;

	if (os_pipe(w->changed, O_NONBLOCK) < 0 || os_pipe(w->ready, O_NONBLOCK) < 0)
		return -errno;
	if (w->changed[0] >= FD_SETSIZE)
		return -EMFILE;
	/* Signals are for the owner's thread. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &previous);
	error = pthread_create(&w->thread, NULL, watcher_run, w);
	pthread_sigmask(SIG_SETMASK, &previous, NULL);
	return -error;
}

int os_watcher_open(struct os_watcher **out, struct err *err)
{
	struct os_watcher *w = xmalloc(sizeof(*w));
	int rc;

	*w = (struct os_watcher){.ready = {-1, -1}, .changed = {-1, -1}};
	pthread_mutex_init(&w->lock, NULL);
	rc = watcher_start(w);
	if (rc < 0) {
		watcher_free(w);
		return err_sys(err, rc, "cannot watch sockets");
	}
	*out = w;
	return 0;
}

void os_watcher_close(struct os_watcher *w)
{
	if (!w)
		return;
	pthread_mutex_lock(&w->lock);
	w->is_closing = true;
	pipe_signal(w->changed);
	pthread_mutex_unlock(&w->lock);
	pthread_join(w->thread, NULL);
	watcher_free(w);
}

int os_watcher_fd(const struct os_watcher *w)
{
	return w->ready[0];
}

void os_watcher_arm(struct os_watcher *w, const struct os_watch_set *set)
{
	pthread_mutex_lock(&w->lock);
	pipe_drain(w->ready);
	w->set = *set;
	w->is_changed = true;
	pipe_signal(w->changed);
	pthread_mutex_unlock(&w->lock);
}
