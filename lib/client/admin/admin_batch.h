/* Admin requests that share their round trips. Each is sent when it is added, so a command adds all
 * that do not depend on each other and then awaits them in any order.
 *
 *	admin_batch_init(&batch, client, false);
 *	a = admin_batch_add(&batch, (struct call){...});
 *	b = admin_batch_add(&batch, admin_log_dirs_call(1));
 *	rc = admin_batch_await(&batch, a, &err);	// then a->response
 *	admin_batch_fini(&batch);
 *
 * A batch that fails fast is for reading during an outage. Once the reachable brokers have
 * responded, it waits only a few seconds for brokers that complete no connection or have frozen,
 * and for the controller; their calls fail with E_TIMEOUT. A broker that is merely slow has the
 * usual timeout, and so has every call if the user has set default.api.timeout.ms.
 *
 * A broker responds in order, so add calls for the controller last. */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_BATCH_H
#define KAVKA_CLIENT_ADMIN_ADMIN_BATCH_H

#include "client/client.h"

struct admin_batch {
	struct client *client;
	struct arena arena; /* of the calls; also for their requests */
	bool fails_fast;

	/* private */
	struct call **calls;
	size_t count, cap;
	int64_t progress_ms;
};

void admin_batch_init(struct admin_batch *b, struct client *client, bool fails_fast);
/* Cancels the unfinished calls and frees all responses. */
void admin_batch_fini(struct admin_batch *b);

/* Starts a call that is filled in as for client_call_all(). The result belongs to the batch, but
 * call_fini() may free its response early. `done` is optional. */
struct call *admin_batch_add(struct admin_batch *b, struct call call);
/* Waits until the call has finished. 0, its error, or E_INTERRUPTED. */
MUST_USE int admin_batch_await(struct admin_batch *b, struct call *call, struct err *err);
/* Waits until `done` holds; callbacks may add calls meanwhile. 0 or E_INTERRUPTED. */
MUST_USE int admin_batch_wait(struct admin_batch *b, bool (*done)(void *ctx), void *ctx);

/* How long the batch waits for an unavailable broker or partition. */
int64_t admin_batch_patience_ms(const struct admin_batch *b);

#endif
