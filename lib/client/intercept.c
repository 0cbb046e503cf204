#include "client/intercept.h"

#include "client/client_int.h"

void client_set_interceptor(struct client *c, client_interceptor *interceptor, const void *ctx)
{
	c->interceptor = interceptor;
	c->interceptor_ctx = ctx;
}

void client_add_alias(struct client *c, struct host_port address)
{
	struct client_alias alias = {{arena_strdup(&c->arena, address.host), address.port},
				     c->aliases};

	c->aliases = arena_memdup(&c->arena, &alias, sizeof(alias));
	c->guard_version = 0;
}

int intercept_offer(struct call *call, struct err *err)
{
	const struct client *c = call->client;
	const struct api *api = api_by_key(call->api_key);
	int32_t correlation_id;
	struct out frame;

	call->version = api_max_stable(api);
	if (call->version_max > 0 && call->version_max < call->version)
		call->version = call->version_max;
	if (call->prepare)
		call->prepare(call, call->version);
	out_init(&frame, MESSAGE_BYTES_MAX);

	int rc = c->interceptor(c->interceptor_ctx, call, &frame, err);

	if (rc == 0 && frame.len > 0) {
		call->frame =
			slice_copy(frame.data + FRAME_SIZE_BYTES, frame.len - FRAME_SIZE_BYTES);
		rc = response_decode(api, &call->version, call->frame, &call->arena,
				     &correlation_id, &call->response, err);
	}
	out_fini(&frame);
	return rc;
}
