/* A deadline for optional requests, implemented in admin_batch.c. It does not use
 * client_interrupt(), so E_INTERRUPTED still means a signal. */
#ifndef KAVKA_CLIENT_ADMIN_BATCH_DEADLINE_H
#define KAVKA_CLIENT_ADMIN_BATCH_DEADLINE_H

#include "client/admin/admin_batch.h"

struct batch_deadline {
	/* private */
	struct admin_batch *batch;
	struct timer timer;
	int64_t timeout_ms;
};

/* Every `timeout_ms` until it is stopped, fails the batch's unfinished calls with E_TIMEOUT and
 * reopens the connections that they block. */
void batch_deadline_start(struct batch_deadline *d, struct admin_batch *b, int64_t timeout_ms);
void batch_deadline_stop(struct batch_deadline *d);

#endif
