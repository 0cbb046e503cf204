#include "security/refresh.h"

#include "base/clock.h"
#include "base/openssl.h"
#include "base/os/condition.h"

#include <errno.h>

/* The minimum interval between two runs, even after refresh_soon(). */
#define REST_MS 2000

void refresh_init(struct refresh *r, int64_t (*run)(struct refresh *r))
{
	*r = (struct refresh){.run = run};
	pthread_mutex_init(&r->lock, NULL);
	os_condition_init(&r->changed);
}

/* Waits for the timeout, for refresh_fini() or, unless `rests`, for refresh_soon(). False: stop. */
static bool refresh_wait(struct refresh *r, int64_t ms, bool rests)
{
	int64_t deadline_ms = clock_mono_ms() + MIN(ms, INT64_MAX / 2);
	bool goes_on;

	pthread_mutex_lock(&r->lock);
	while ((rests || !r->is_wanted) && !r->is_over &&
	       os_condition_wait(&r->changed, &r->lock, deadline_ms))
		continue;
	r->is_wanted = rests && r->is_wanted;
	goes_on = !r->is_over;
	pthread_mutex_unlock(&r->lock);
	return goes_on;
}

static void *refresh_run(void *ctx)
{
	struct refresh *r = ctx;

	for (int64_t wait_ms = r->first_ms; refresh_wait(r, wait_ms, false);) {
		int64_t next_ms = r->run(r);

		wait_ms = MAX(next_ms - REST_MS, 0);
		if (!refresh_wait(r, REST_MS, true))
			break;
	}
	OPENSSL_thread_stop();
	return NULL;
}

int refresh_start(struct refresh *r, int64_t first_ms, struct err *err)
{
	r->first_ms = first_ms;
	r->has_thread = pthread_create(&r->thread, NULL, refresh_run, r) == 0;
	return r->has_thread ? 0 : err_set(err, -EAGAIN, "cannot create a thread");
}

void refresh_soon(struct refresh *r)
{
	pthread_mutex_lock(&r->lock);
	r->is_wanted = true;
	pthread_cond_signal(&r->changed);
	pthread_mutex_unlock(&r->lock);
}

void refresh_fini(struct refresh *r)
{
	pthread_mutex_lock(&r->lock);
	r->is_over = true;
	pthread_cond_signal(&r->changed);
	pthread_mutex_unlock(&r->lock);
	if (r->has_thread)
		pthread_join(r->thread, NULL);
	pthread_cond_destroy(&r->changed);
	pthread_mutex_destroy(&r->lock);
}
