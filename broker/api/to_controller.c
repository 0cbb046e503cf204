/* Handlers of the requests that the controller answers without any work on this node. */
#include "api/handlers.h"
#include "request/controller_request.h"

void send_to_controller(struct request *r)
{
	controller_request_send(controller_request_new(r, NULL));
	request_done(r);
}

void send_to_controller_in_time(struct request *r)
{
	struct controller_request *c = controller_request_new(r, NULL);

	controller_request_in_time(c);
	controller_request_send(c);
	request_done(r);
}
