#include "request/controller_request.h"

#include "wire/codec.h"

static void controller_request_done(struct controller_op *op)
{
	struct controller_request *c = CONTAINER_OF(op, struct controller_request, op);

	if (c->finish)
		c->finish(c);
	request_done(c->request);
}

struct controller_request *controller_request_new(struct request *r,
						  void (*finish)(struct controller_request *c))
{
	struct controller_request *c = arena_zalloc(&r->arena, sizeof(*c));

	c->request = r;
	c->finish = finish;
	c->op = (struct controller_op){
		.api = (enum api_key)r->api->key,
		.version = r->version,
		.request = r->body,
		.response = r->response,
		.arena = &c->op.call.arena,
		.call.keeper = &r->arena,
		.principal = r->principal,
		.client_host = r->client_host,
		.client_id = r->client_id,
		.stays_here = r->listener_type == LISTENER_CONTROLLER,
		.done = controller_request_done,
	};
	return c;
}

void controller_request_in_time(struct controller_request *c)
{
	const struct request *r = c->request;
	const int32_t *timeout_ms = message_field(r->api->request, r->body, "TimeoutMs");

	c->op.deadline_us = env_mono_us(r->shard->env) + (int64_t)MAX(*timeout_ms, 0) * 1000;
}

void controller_request_send(struct controller_request *c)
{
	request_hold(c->request);
	control_submit(c->request->shard, &c->op);
}

void request_fail(struct request *r, enum kafka_error error, struct str text)
{
	struct controller_request *c = controller_request_new(r, NULL);

	c->op.arena = &r->arena;
	controller_op_fail(&c->op, error, text);
}
