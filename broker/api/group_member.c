/* JoinGroup, SyncGroup, Heartbeat, LeaveGroup, ConsumerGroupHeartbeat. */
#include "api/audit.h"
#include "api/handlers.h"
#include "group/group.h"
#include "request/authorize.h"
#include "request/coordinator_request.h"
#include "wire/codec.h"

/* ---- Requests that wait for other members ---- */

/* Clients choose how long a rebalance takes, so these requests end early when their memory is
 * needed or their connection is gone. */
struct member_wait {
	struct shard_call call;
	struct request *request;
	struct coordinator_call *operation;
	coordinator_operation abandon;
};

static void abandon_there(struct shard_call *call, struct shard *on)
{
	struct member_wait *w = CONTAINER_OF(call, struct member_wait, call);

	w->abandon(group_coordinator_base(on->groups), w->operation);
}

static void abandon_back(struct shard_call *call)
{
	request_done(CONTAINER_OF(call, struct member_wait, call)->request);
}

static void member_abandoned(struct request *r)
{
	struct member_wait *w = r->state;

	request_hold(r);
	shard_call(r->shard, r->home, &w->call);
}

/* After coordinator_request(). */
static void member_may_wait(struct request *r, struct coordinator_call *operation,
			    coordinator_operation abandon)
{
	struct member_wait *w;

	if (!r->home)
		return; /* there is no coordinator */
	r->state = w = arena_alloc(&r->arena, sizeof(*w));
	*w = (struct member_wait){
		.call = {.there = abandon_there, .back = abandon_back},
		.request = r,
		.operation = operation,
		.abandon = abandon,
	};
	r->abandoned = member_abandoned;
}

/* ---- JoinGroup ---- */

void handle_join_group(struct request *r)
{
	const struct join_group_request *in = r->body;
	struct join_group_response *out = r->response;
	struct join_call *j = arena_zalloc(&r->arena, sizeof(*j));

	if (request_is_too_long(r, (size_t)MAX(in->protocols_count, 0)))
		return;
	out->error_code = (int16_t)request_check(r, ACL_READ, ACL_GROUP, in->group_id);
	if (out->error_code) {
		out->protocol_name = r->version >= 7 ? STR_NULL : STR_LIT("");
		request_done(r);
		return;
	}
	j->client_id = r->client_id;
	j->client_host = str_of(r->client_host);
	j->request = in;
	j->response = out;
	coordinator_request(r, COORDINATOR_GROUP, in->group_id, group_join, &j->call, NULL);
	member_may_wait(r, &j->call, group_join_abandon);
	request_done(r);
}

/* ---- SyncGroup ---- */

void handle_sync_group(struct request *r)
{
	const struct sync_group_request *in = r->body;
	struct sync_group_response *out = r->response;
	struct sync_call *s = arena_zalloc(&r->arena, sizeof(*s));

	if (r->version >= 5 && (str_is_null(in->protocol_type) || str_is_null(in->protocol_name))) {
		out->error_code = KERR_INCONSISTENT_GROUP_PROTOCOL;
		request_done(r);
		return;
	}
	if (request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	s->request = in;
	s->response = r->response;
	coordinator_request(r, COORDINATOR_GROUP, in->group_id, group_sync, &s->call, NULL);
	member_may_wait(r, &s->call, group_sync_abandon);
	request_done(r);
}

/* ---- Heartbeat ---- */

void handle_heartbeat(struct request *r)
{
	const struct heartbeat_request *in = r->body;
	struct heartbeat_call *h = arena_zalloc(&r->arena, sizeof(*h));

	if (request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	h->request = in;
	h->response = r->response;
	coordinator_request(r, COORDINATOR_GROUP, in->group_id, group_heartbeat, &h->call, NULL);
	request_done(r);
}

/* ---- LeaveGroup ---- */

/* Before v3 there is one member, and its error is the request's. */
static void leave_finish(struct request *r, struct coordinator_call *call)
{
	const struct leave_call *l = CONTAINER_OF(call, struct leave_call, call);
	struct leave_group_response *out = r->response;

	if (l->removed_count > 0 && out->error_code == KERR_NONE)
		audit_change(r, ACTION_REMOVE_MEMBERS, ACL_GROUP, l->request->group_id,
			     arena_printf(&r->arena, "%d removed", l->removed_count));
	if (r->version >= 3)
		return;
	if (out->error_code == KERR_NONE && out->members_count > 0)
		out->error_code = out->members[0].error_code;
	out->members = NULL;
	out->members_count = 0;
}

void handle_leave_group(struct request *r)
{
	const struct leave_group_request *in = r->body;
	struct leave_call *l = arena_zalloc(&r->arena, sizeof(*l));

	if (request_is_too_long(r, (size_t)MAX(in->members_count, 0)) ||
	    request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	l->request = in;
	l->response = r->response;
	l->client_id = r->client_id;
	l->client_host = str_of(r->client_host);
	if (r->version < 3) {
		struct leave_group_request *one = WIRE_NEW(&r->arena, leave_group_request);

		one->group_id = in->group_id;
		one->members = WIRE_ARRAY(&r->arena, leave_group_request_member_identity, 1);
		one->members_count = 1;
		one->members[0].member_id = in->member_id;
		l->request = one;
	}
	coordinator_request(r, COORDINATOR_GROUP, in->group_id, group_leave, &l->call,
			    leave_finish);
	request_done(r);
}

/* ---- ConsumerGroupHeartbeat ---- */

void handle_consumer_group_heartbeat(struct request *r)
{
	const struct consumer_group_heartbeat_request *in = r->body;
	struct consumer_group_heartbeat_response *out = r->response;
	size_t count = (size_t)MAX(in->subscribed_topic_names_count, 0);
	struct consumer_heartbeat_call *h;

	for (int32_t i = 0; i < in->topic_partitions_count; i++)
		count += (size_t)in->topic_partitions[i].partitions_count;
	if (request_is_too_long(r, count))
		return;
	if (!request_may_use_consumer_groups(r)) {
		out->error_code = KERR_UNSUPPORTED_VERSION;
		request_done(r);
		return;
	}
	if (request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	out->error_code = (int16_t)request_check_names(r, ACL_DESCRIBE, in->subscribed_topic_names,
						       in->subscribed_topic_names_count);
	if (out->error_code != KERR_NONE) {
		request_done(r);
		return;
	}
	h = arena_zalloc(&r->arena, sizeof(*h));
	h->client_id = r->client_id;
	h->client_host = str_of(r->client_host);
	h->request = in;
	h->response = out;
	coordinator_request(r, COORDINATOR_GROUP, in->group_id, group_consumer_heartbeat, &h->call,
			    NULL);
	request_done(r);
}
