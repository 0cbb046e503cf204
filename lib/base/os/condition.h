/* Condition variables whose timeouts do not depend on the wall clock. Signal and destroy them with
 * the pthread functions. */
#ifndef KAVKA_BASE_OS_CONDITION_H
#define KAVKA_BASE_OS_CONDITION_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

void os_condition_init(pthread_cond_t *condition);
/* Returns false once clock_mono_ms() has reached `deadline_ms`. May wake spuriously. */
bool os_condition_wait(pthread_cond_t *condition, pthread_mutex_t *lock, int64_t deadline_ms);

#endif
