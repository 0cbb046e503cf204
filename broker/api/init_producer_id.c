/* InitProducerId: a producer without transactions gets an id of this broker's block; the id and
 * epoch of one with a transactional id are its coordinator's to give. */
#include "api/audit.h"
#include "api/handlers.h"
#include "config/config.h"
#include "control_plane/control.h"
#include "request/authorize.h"
#include "request/coordinator_request.h"
#include "txn/txn.h"
#include "wire/codec.h"

struct id_request {
	struct producer_id_call id;
	struct request *request;
};

static void id_there(struct shard_call *call, struct shard *on)
{
	control_take_producer_id(on->control, CONTAINER_OF(call, struct producer_id_call, call));
}

static void id_back(struct shard_call *call)
{
	struct id_request *i = CONTAINER_OF(call, struct id_request, id.call);
	struct init_producer_id_response *response = i->request->response;

	response->error_code = (int16_t)i->id.error;
	if (i->id.error == KERR_NONE) {
		response->producer_id = i->id.producer_id;
		response->producer_epoch = 0;
	}
	request_done(i->request);
}

/* An idempotent producer needs IDEMPOTENT_WRITE, or WRITE on any topic. */
static enum kafka_error init_authorize(const struct request *r)
{
	const struct init_producer_id_request *request = r->body;
	enum kafka_error error;

	if (str_is_null(request->transactional_id))
		return request_may_on_cluster(r, ACL_IDEMPOTENT_WRITE) ||
				       request_may_some(r, ACL_WRITE, ACL_TOPIC)
			       ? KERR_NONE
			       : KERR_CLUSTER_AUTHORIZATION_FAILED;
	error = request_check(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, request->transactional_id);
	if (error == KERR_NONE && request->enable2_pc)
		error = request_check(r, ACL_TWO_PHASE_COMMIT, ACL_TRANSACTIONAL_ID,
				      request->transactional_id);
	return error;
}

static enum kafka_error init_check(const struct request *r)
{
	const struct init_producer_id_request *request = r->body;
	const struct config *c = r->shard->config;
	enum kafka_error error = init_authorize(r);

	if (error != KERR_NONE)
		return error;
	if ((request->producer_id == -1) != (request->producer_epoch == -1))
		return KERR_INVALID_REQUEST;
	if (str_is_null(request->transactional_id))
		return KERR_NONE;
	if (request->transactional_id.len == 0)
		return KERR_INVALID_REQUEST;
	if (request->enable2_pc &&
	    !config_bool(c, CONFIG_TRANSACTION_TWO_PHASE_COMMIT_ENABLE))
		return KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
	if (request->keep_prepared_txn)
		return KERR_UNSUPPORTED_VERSION;
	if (!request->enable2_pc &&
	    (request->transaction_timeout_ms <= 0 ||
	     request->transaction_timeout_ms > config_i64(c, CONFIG_TRANSACTION_MAX_TIMEOUT_MS)))
		return KERR_INVALID_TRANSACTION_TIMEOUT;
	return KERR_NONE;
}

/* Older producers know only one word for being fenced. */
static void init_finish(struct request *r, struct coordinator_call *call)
{
	struct init_producer_id_call *i = CONTAINER_OF(call, struct init_producer_id_call, call);
	struct init_producer_id_response *response = r->response;

	/* A request with a producer id aborts its sender's own transaction. */
	if (i->has_aborted && i->request->producer_id < 0)
		audit_change(r, ACTION_ABORT_TRANSACTION, ACL_TRANSACTIONAL_ID,
			     i->request->transactional_id, "fenced its producer");
	if (r->version < 4 && response->error_code == KERR_PRODUCER_FENCED)
		response->error_code = KERR_INVALID_PRODUCER_EPOCH;
}

void handle_init_producer_id(struct request *r)
{
	const struct init_producer_id_request *request = r->body;
	struct init_producer_id_response *response = r->response;
	struct init_producer_id_call *transactional;
	struct id_request *i;

	response->error_code = (int16_t)init_check(r);
	if (response->error_code != KERR_NONE) {
		response->producer_id = -1;
		response->producer_epoch = -1;
	} else if (!str_is_null(request->transactional_id)) {
		transactional = arena_zalloc(&r->arena, sizeof(*transactional));
		transactional->request = request;
		transactional->response = response;
		coordinator_request(r, COORDINATOR_TRANSACTION, request->transactional_id,
				    txn_init_producer_id, &transactional->call, init_finish);
	} else {
		/* The old id counts for nothing: a fresh one is as good. */
		i = arena_zalloc(&r->arena, sizeof(*i));
		i->request = r;
		i->id.call = (struct shard_call){.there = id_there, .back = id_back};
		request_hold(r);
		shard_call(r->shard, shard_control(r->shard->broker), &i->id.call);
	}
	request_done(r);
}
