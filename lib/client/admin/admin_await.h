/* Waits until a change has reached the brokers. Each applies the metadata log at its own pace, and
 * the next client may connect to any of them. */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_AWAIT_H
#define KAVKA_CLIENT_ADMIN_ADMIN_AWAIT_H

#include "client/client.h"

struct admin_await {
	int16_t api_key;
	const void *request;
	bool (*is_applied)(void *ctx, const void *response);
	void *ctx;
	int64_t timeout_ms;
};

/* Repeats the request on each live broker until its response shows the change. A broker that cannot
 * be reached, or is fenced meanwhile, is skipped. 0, E_TIMEOUT, or the error of a metadata refresh.
 */
MUST_USE int admin_await(struct client *c, const struct admin_await *await, struct err *err);

#endif
