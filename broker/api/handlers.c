#include "api/handlers.h"

#include "api/describe_access.h"
#include "request/authorize.h"
#include "request/controller_request.h"
#include "security/sasl_session.h"
#include "wire/codec.h"

#define API_KEY_COUNT 128

/* In `needs`, beside enum acl_operation. */
#define ACL_BY_NAME 0
#define ACL_NOTHING (-1)

static const struct {
	api_handler on_broker_listener, on_controller_listener;
	int8_t needs;
	bool is_of_quorum;
} rows[API_KEY_COUNT] = {
#define API(api, needs, handler) [API_##api] = {handler, handler, ACL_##needs, false},
#define CONTROLLER_API(api, needs, handler, run, fail, is_atomic) \
	[API_##api] = {handler, handler, ACL_##needs, false},
#define QUORUM_API(api, needs, handler) [API_##api] = {handler, handle_raft, ACL_##needs, true},
#include "shard/apis.def"
};

api_handler api_handler_of(const struct api *api, uint8_t listener_type)
{
	if (!(api->listeners & listener_type) || api->key >= API_KEY_COUNT)
		return NULL;
	return listener_type == LISTENER_CONTROLLER ? rows[api->key].on_controller_listener
						    : rows[api->key].on_broker_listener;
}

static bool request_is_allowed(struct request *r)
{
	int8_t needs = rows[r->api->key].needs;

	if (needs == ACL_BY_NAME && rows[r->api->key].is_of_quorum &&
	    r->listener_type == LISTENER_CONTROLLER)
		needs = ACL_CLUSTER_ACTION;
	/* The node cannot judge yet, and is not the active controller: the sender retries. */
	if (needs == ACL_CLUSTER_ACTION && r->shard->is_image_stale &&
	    r->shard->broker->authorizer && !request_forms_quorum(r)) {
		request_fail(r, KERR_NOT_CONTROLLER, STR_NULL);
		request_done(r);
		return false;
	}
	return needs <= 0 || !request_is_refused(r, (enum acl_operation)needs, ACL_CLUSTER,
						 STR_LIT(ACL_CLUSTER_NAME));
}

/* A login by credentials that may have been revoked is only good for forming the quorum. */
static bool request_needs_new_login(const struct request *r)
{
	if (!r->sasl || !sasl_session_is_provisional(r->sasl))
		return false;
	return !r->shard->is_image_stale ||
	       !(request_forms_quorum(r) || r->api->key == API_API_VERSIONS ||
		 r->api->key == API_SASL_AUTHENTICATE);
}

int request_handle(struct request *r, size_t header_bytes, struct err *err)
{
	/* Bytes after the body are let pass, as Kafka does. */
	struct slice body = {r->frame.buf, r->frame.data + header_bytes,
			     r->frame.len - header_bytes};
	size_t used;
	int rc;

	if (request_needs_new_login(r))
		return err_set(err, E_CLOSED, "it logged in before the credentials were current");
	if (r->sasl && sasl_session_is_revoked(r->sasl, r->shard->image))
		return err_set(err, E_CLOSED, "its SCRAM credential has been changed or deleted");
	r->body = message_new(r->api->request, &r->arena);
	rc = message_decode_within(r->api->request, r->version, body, &used, &r->arena,
				   r->memory_max ? r->memory_max : SIZE_MAX, r->body, err);
	if (rc < 0)
		return rc;
	r->body_bytes = r->arena.total_bytes;
	r->response = message_new(r->api->response, &r->arena);
	request_hold(r); /* it must not be gone before its time is known */
	access_note_request(r);
	if (request_is_allowed(r))
		api_handler_of(r->api, r->listener_type)(r);
	if (r->is_timed)
		r->times.work_us += env_mono_us(r->shard->env) - r->received_us;
	request_done(r);
	return 0;
}
