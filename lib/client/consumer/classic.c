#include "client/consumer/classic.h"

/* The coordinator holds a JoinGroup for up to the rebalance timeout. */
#define CLASSIC_RESPONSE_MARGIN_MS 5000
/* A shorter silence is more likely a busy coordinator than a dead connection. */
#define CLASSIC_HEARTBEAT_TIMEOUT_MIN_MS 2000

/* The first versions with each feature. */
#define JOIN_MEMBER_ID_REQUIRED_VERSION 4
#define JOIN_INSTANCE_ID_VERSION 5
#define SYNC_INSTANCE_ID_VERSION 3
#define HEARTBEAT_INSTANCE_ID_VERSION 3
#define LEAVE_BATCH_VERSION 3
#define LEAVE_REASON_VERSION 5

/* A request, and the instance id that only its later versions can carry. */
struct classic_join {
	struct join_group_request request;
	struct str instance_id;
};

struct classic_sync {
	struct sync_group_request request;
	struct str instance_id;
};

/* A held request is as silent as a dropped connection. So it is repeated on a new connection, where
 * it replaces the first, in time to save the session. */
static int64_t classic_held_timeout_ms(const struct classic_member *member)
{
	return MAX(member->session_timeout_ms * 2 / 3, member->request_timeout_ms);
}

static void classic_join_prepare(struct call *call, int16_t version)
{
	struct classic_join *join = (void *)(uintptr_t)call->request;

	join->request.group_instance_id =
		version >= JOIN_INSTANCE_ID_VERSION ? join->instance_id : STR_NULL;
	/* Before KIP-394, each repetition without a member id would add a member. */
	if (version < JOIN_MEMBER_ID_REQUIRED_VERSION && join->request.member_id.len == 0)
		call->attempt_ms =
			(int64_t)join->request.rebalance_timeout_ms + CLASSIC_RESPONSE_MARGIN_MS;
}

struct call classic_join_call(const struct classic_member *member,
			      struct join_group_request_protocol *protocols, size_t count,
			      struct arena *arena)
{
	struct classic_join *join = arena_alloc(arena, sizeof(*join));
	struct join_group_request *request = &join->request;

	WIRE_INIT(join_group_request, request);
	request->group_id = member->group;
	request->session_timeout_ms = (int32_t)member->session_timeout_ms;
	request->rebalance_timeout_ms = (int32_t)member->rebalance_timeout_ms;
	request->member_id = str_dup(arena, member->id);
	request->protocol_type = member->protocol_type;
	request->protocols = protocols;
	request->protocols_count = (int32_t)count;
	join->instance_id = member->instance_id;
	return (struct call){
		.target = TO_GROUP(member->group),
		.api_key = API_JOIN_GROUP,
		.request = request,
		.timeout_ms = -1,
		.attempt_ms = classic_held_timeout_ms(member),
		.is_group = true,
		.prepare = classic_join_prepare,
	};
}

static void classic_sync_prepare(struct call *call, int16_t version)
{
	struct classic_sync *sync = (void *)(uintptr_t)call->request;

	sync->request.group_instance_id =
		version >= SYNC_INSTANCE_ID_VERSION ? sync->instance_id : STR_NULL;
}

struct call classic_sync_call(const struct classic_member *member,
			      struct sync_group_request_assignment *assignments, size_t count,
			      struct arena *arena)
{
	struct classic_sync *sync = arena_alloc(arena, sizeof(*sync));
	struct sync_group_request *request = &sync->request;

	WIRE_INIT(sync_group_request, request);
	request->group_id = member->group;
	request->generation_id = member->generation;
	request->member_id = str_dup(arena, member->id);
	request->assignments = assignments;
	request->assignments_count = (int32_t)count;
	request->protocol_type = member->protocol_type;
	request->protocol_name = member->protocol_name;
	sync->instance_id = member->instance_id;
	return (struct call){
		.target = TO_GROUP(member->group),
		.api_key = API_SYNC_GROUP,
		.request = request,
		.timeout_ms = -1,
		.attempt_ms = classic_held_timeout_ms(member),
		.is_group = true,
		.prepare = classic_sync_prepare,
	};
}

struct heartbeat_request *classic_heartbeat_request(const struct classic_member *member,
						    int16_t version, struct arena *arena)
{
	struct heartbeat_request *request = WIRE_NEW(arena, heartbeat_request);

	request->group_id = member->group;
	request->generation_id = member->generation;
	request->member_id = str_dup(arena, member->id);
	if (version >= HEARTBEAT_INSTANCE_ID_VERSION)
		request->group_instance_id = member->instance_id;
	return request;
}

int64_t classic_heartbeat_timeout_ms(int64_t session_timeout_ms, int64_t request_timeout_ms)
{
	return MIN(MAX(session_timeout_ms / 3, CLASSIC_HEARTBEAT_TIMEOUT_MIN_MS),
		   request_timeout_ms);
}

struct leave_group_request *classic_leave_request(const struct classic_member *member,
						  const char *reason, int16_t version,
						  struct arena *arena)
{
	struct leave_group_request *request = WIRE_NEW(arena, leave_group_request);

	request->group_id = member->group;
	if (version < LEAVE_BATCH_VERSION) {
		request->member_id = str_dup(arena, member->id);
		return request;
	}
	request->members = WIRE_ARRAY(arena, leave_group_request_member_identity, 1);
	request->members_count = 1;
	request->members[0].member_id = str_dup(arena, member->id);
	if (version >= LEAVE_REASON_VERSION)
		request->members[0].reason = str_of(reason);
	return request;
}

enum classic_outcome classic_outcome_of(int kafka_error)
{
	switch (kafka_error) {
	case KERR_REBALANCE_IN_PROGRESS: return CLASSIC_REBALANCE;
	case KERR_ILLEGAL_GENERATION: return CLASSIC_OUTDATED;
	case KERR_UNKNOWN_MEMBER_ID: return CLASSIC_UNKNOWN;
	default: return kafka_error_is_retriable(kafka_error) ? CLASSIC_RETRY : CLASSIC_FATAL;
	}
}
