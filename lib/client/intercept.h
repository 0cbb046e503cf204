/* An interceptor serves some of a client's calls in place of the brokers. It sees a call after the
 * guard has allowed it, and may block, so it suits only commands that do one thing at a time. */
#ifndef KAVKA_CLIENT_INTERCEPT_H
#define KAVKA_CLIENT_INTERCEPT_H

#include "client/client.h"

/* Writes the response to call->request in call->version, as response_encode() does. If it writes
 * nothing, the call goes to its target. An error fails the call without a retry. */
typedef int client_interceptor(const void *ctx, const struct call *call, struct out *response,
			       struct err *err);

/* Before the first call. Borrows `ctx` until client_free(). */
void client_set_interceptor(struct client *c, client_interceptor *interceptor, const void *ctx);

/* Adds an address of the cluster that Metadata does not list. The guard matches it too. */
void client_add_alias(struct client *c, struct host_port address);

#endif
