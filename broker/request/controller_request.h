/* A request taken to the active controller and back.
 *
 * Most rows of shard/apis.def name send_to_controller(). A handler that asks something else than
 * it was asked, or looks at the result, does this:
 *
 *	struct controller_request *c = controller_request_new(r, finish);
 *	c->op.request = ...;		// the request's body and response, unless set
 *	controller_request_send(c);
 *
 * What came to the controllers' listener is refused where the active controller is not here; all
 * else goes to whoever it is. `finish` (NULL: nothing to do) runs on the connection's shard. The
 * request is held until it has returned. */
#ifndef KAVKA_BROKER_REQUEST_CONTROLLER_REQUEST_H
#define KAVKA_BROKER_REQUEST_CONTROLLER_REQUEST_H

#include "control_plane/control.h"
#include "request/request.h"

struct controller_request {
	struct controller_op op;
	struct request *request;
	void (*finish)(struct controller_request *c);
	void *state; /* the handler's */
};

struct controller_request *controller_request_new(struct request *r,
						  void (*finish)(struct controller_request *c));
/* The controller must begin within the TimeoutMs of the request; 0 and less is no time at all. */
void controller_request_in_time(struct controller_request *c);
void controller_request_send(struct controller_request *c);

/* Makes the response nothing but this error, of any API that has a place for one of the whole, or a
 * function `fail` in its row. */
void request_fail(struct request *r, enum kafka_error error, struct str text);

/* Whether another broker passed the request on in an Envelope. */
bool request_is_forwarded(const struct request *r);

#endif
