/* This node's controller in the metadata. Each controller says to the active one who it is, where
 * it is and what it supports, until the image has it from this process: an upgrade of the cluster
 * asks whether every controller can follow.
 * Source: core/src/main/scala/kafka/server/ControllerRegistrationManager.scala */
#include "base/say.h"
#include "control_plane/control_int.h"
#include "metadata/features.h"

#define SAY_PLACE "broker/controller"
#define WAIT_MIN_US (100 * 1000)
#define WAIT_MAX_US (120 * 1000 * 1000)
#define ATTEMPT_US (10 * 1000 * 1000)

void registration_init(struct control *c)
{
	arena_init(&c->registration.arena);
	c->registration.wait_us = WAIT_MIN_US;
}

void registration_fini(struct control *c)
{
	arena_fini(&c->registration.arena);
}

static bool registration_is_wanted(const struct control *c)
{
	const struct image_controller *self;

	if (!c->options.is_controller || !c->options.controller_endpoint_count || !c->latest ||
	    image_metadata_version(c->latest) < METADATA_3_7_IV0 || c->life.state == LIFE_STOPPED)
		return false;
	self = image_controller(c->latest, c->options.node_id);
	return !self || !uuid_eq(self->incarnation_id, controller_incarnation_id(c->controller));
}

static void registration_done(struct controller_op *op)
{
	struct control *c = CONTAINER_OF(op, struct control, registration.op);
	const struct controller_registration_response *response = op->response;
	struct registration *e = &c->registration;

	e->is_busy = false;
	if (response->error_code)
		say_warn("the active controller rejected this controller's registration: %s %.*s",
			 kafka_error_name(response->error_code), STR(response->error_message));
	/* also after success: the image that has it may take its time */
	e->next_us = env_mono_us(c->env) + e->wait_us;
	e->wait_us = MIN(e->wait_us * 2, WAIT_MAX_US);
	control_pump_soon(c);
}

static void registration_send(struct control *c)
{
	const struct control_options *o = &c->options;
	struct registration *e = &c->registration;
	struct controller_registration_request *r;
	struct arena *a = &e->arena;

	arena_reset(a);
	r = WIRE_NEW(a, controller_registration_request);
	r->controller_id = o->node_id;
	r->incarnation_id = controller_incarnation_id(c->controller);
	r->listeners_count = (int32_t)o->controller_endpoint_count;
	r->listeners = WIRE_ARRAY(a, controller_registration_request_listener, r->listeners_count);
	for (int32_t i = 0; i < r->listeners_count; i++) {
		r->listeners[i].name = o->controller_endpoints[i].name;
		r->listeners[i].host = o->controller_endpoints[i].host;
		r->listeners[i].port = o->controller_endpoints[i].port;
		r->listeners[i].security_protocol = o->controller_endpoints[i].security_protocol;
	}
	r->features = WIRE_ARRAY(a, controller_registration_request_feature, feature_count);
	r->features_count = (int32_t)feature_count;
	for (size_t i = 0; i < feature_count; i++) {
		r->features[i].name = str_of(features[i].name);
		r->features[i].min_supported_version = features[i].min;
		r->features[i].max_supported_version = features[i].max;
	}
	e->is_busy = true;
	e->op = (struct controller_op){
		.api = API_CONTROLLER_REGISTRATION,
		.request = r,
		.response = WIRE_NEW(a, controller_registration_response),
		.arena = a,
		.deadline_us = env_mono_us(c->env) + ATTEMPT_US,
		.done = registration_done,
	};
	control_submit_own(c, &e->op);
}

void registration_tick(struct control *c)
{
	struct registration *e = &c->registration;

	if (!registration_is_wanted(c)) {
		e->wait_us = WAIT_MIN_US;
		return;
	}
	if (!e->is_busy && env_mono_us(c->env) >= e->next_us)
		registration_send(c);
}

int64_t registration_deadline_us(const struct control *c)
{
	const struct registration *e = &c->registration;

	return e->is_busy || !registration_is_wanted(c) ? INT64_MAX : e->next_us;
}
