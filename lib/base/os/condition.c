#include "base/os/condition.h"

#include "base/clock.h"

#include <time.h>

static struct timespec timespec_of(int64_t ms)
{
	return (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
}

#ifdef __APPLE__

/* macOS cannot select the clock, but has relative timeouts. */
void os_condition_init(pthread_cond_t *condition)
{
	pthread_cond_init(condition, NULL);
}

bool os_condition_wait(pthread_cond_t *condition, pthread_mutex_t *lock, int64_t deadline_ms)
{
	int64_t left_ms = deadline_ms - clock_mono_ms();
	struct timespec left = timespec_of(left_ms);

	return left_ms > 0 && pthread_cond_timedwait_relative_np(condition, lock, &left) == 0;
}

#else

void os_condition_init(pthread_cond_t *condition)
{
	pthread_condattr_t attributes;

	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(condition, &attributes);
	pthread_condattr_destroy(&attributes);
}

bool os_condition_wait(pthread_cond_t *condition, pthread_mutex_t *lock, int64_t deadline_ms)
{
	struct timespec deadline = timespec_of(deadline_ms);

	return pthread_cond_timedwait(condition, lock, &deadline) == 0;
}

#endif
