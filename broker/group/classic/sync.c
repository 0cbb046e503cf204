/* SyncGroup, Heartbeat and LeaveGroup: the life of a generation. */
#include "group/consumer/group.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "group/trigger.h"

#define SAY_PLACE "broker/group"

/* ---- SyncGroup ---- */

void group_answer_sync(struct sync_call *s, enum kafka_error error, const struct group_member *m)
{
	struct sync_group_response *r = s->response;

	r->error_code = (int16_t)error;
	r->assignment = (struct slice){.data = (const uint8_t *)""};
	if (error == KERR_NONE) {
		const struct group *g = m->group;
		size_t len = m->assignment.len;

		r->protocol_type = str_dup(s->call.arena, str_of(g->protocol_type));
		r->protocol_name = str_dup(s->call.arena, str_of(g->protocol_name));
		if (len)
			r->assignment = (struct slice){
				.data = arena_memdup(s->call.arena, m->assignment.data, len),
				.len = len,
			};
	}
	s->call.done(&s->call);
}

void group_answer_all_syncs(struct group *g, enum kafka_error error)
{
	struct group_member *m;

	LIST_FOREACH(&g->members, m, struct group_member, link) {
		struct sync_call *s = m->sync;

		if (error != KERR_NONE) {
			slice_unref(&m->assignment);
			m->assignment = slice_copy("", 0);
		}
		m->sync = NULL;
		if (!s)
			continue;
		group_answer_sync(s, error, m);
		/* Its session begins when it is heard of no more. */
		group_session_restart(m);
	}
}

/* The leader's assignment is committed, or will not be. */
static void sync_written(struct coordinator_wait *wait, enum kafka_error error)
{
	struct group *g = CONTAINER_OF(wait, struct group, assignment_wait);

	assert(g->state == GROUP_COMPLETING_REBALANCE);
	group_answer_all_syncs(g, error);
	if (error != KERR_NONE) {
		trigger_by_coordinator(g, "the assignment could not be written");
		group_rebalance(g);
		return;
	}
	group_move(g, GROUP_STABLE);
	say_event("group state", "group %.*s: stable, generation %d", STR(g->id), g->generation);
}

/* Every member gets what the leader gave it; nothing if it was forgotten. */
static void group_take_assignments(struct group *g, const struct sync_group_request *r)
{
	struct group_member *m;

	LIST_FOREACH(&g->members, m, struct group_member, link) {
		slice_unref(&m->assignment);
		m->assignment = slice_copy("", 0);
	}
	for (int32_t i = 0; i < r->assignments_count; i++) {
		struct slice given =
			r->assignments[FAULT(assignment_of_another) ? 0 : i].assignment;

		m = group_member(g, r->assignments[i].member_id);
		if (!m || !given.len)
			continue;
		slice_unref(&m->assignment);
		m->assignment = slice_copy(given.data, given.len);
	}
}

static void group_sync_leader(struct group *g, const struct sync_group_request *r)
{
	struct coordinator_write w;
	enum kafka_error error;

	group_take_assignments(g, r);
	coordinator_write_begin(&w, &g->gp->base);
	group_write_group(&w, g->id, g);
	error = coordinator_write_end(&w);
	if (error == KERR_NONE)
		g->assigned_generation = g->generation;
	if (error != KERR_NONE || FAULT(assignment_unreplicated))
		sync_written(&g->assignment_wait, error);
	else
		coordinator_wait(&g->gp->base, &g->assignment_wait, sync_written);
}

static bool group_text_differs(struct str given, const char *held)
{
	return !str_is_null(given) && held && !str_is(given, held);
}

/* NONE if the request belongs to the group's present generation. */
static enum kafka_error group_sync_error(const struct group *g, const struct sync_group_request *r)
{
	enum kafka_error error;

	if (!g || g->state == GROUP_EMPTY)
		return KERR_UNKNOWN_MEMBER_ID;
	error = group_validate(g, r->member_id, r->group_instance_id);
	if (error != KERR_NONE)
		return error;
	if (r->generation_id != g->generation)
		return KERR_ILLEGAL_GENERATION;
	if (group_text_differs(r->protocol_type, g->protocol_type) ||
	    group_text_differs(r->protocol_name, g->protocol_name))
		return KERR_INCONSISTENT_GROUP_PROTOCOL;
	return g->state == GROUP_PREPARING_REBALANCE ? KERR_REBALANCE_IN_PROGRESS : KERR_NONE;
}

void group_sync(struct coordinator *base, struct coordinator_call *call)
{
	struct group_coordinator *gc = group_coordinator_of(base);
	struct sync_call *s = CONTAINER_OF(call, struct sync_call, call);
	const struct sync_group_request *r = s->request;
	enum kafka_error error = KERR_NONE;
	struct group_partition *gp;
	struct group_member *m;
	struct group *g = NULL;

	if (r->group_id.len == 0 && !gc->base.is_stopped) {
		group_answer_sync(s, KERR_INVALID_GROUP_ID, NULL);
		return;
	}
	gp = group_partition_of(gc, s->call.partition, &error);
	if (gp) {
		g = group_find(gp, r->group_id);
		if (g && group_has_consumers(g)) {
			consumer_classic_sync(g, s);
			return;
		}
		error = group_sync_error(g, r);
	}
	if (error != KERR_NONE) {
		group_answer_sync(s, error, NULL);
		return;
	}
	m = group_member(g, r->member_id);
	group_sync_received(m);
	if (g->state == GROUP_STABLE) {
		group_session_restart(m);
		group_answer_sync(s, KERR_NONE, m);
		return;
	}
	assert(g->state == GROUP_COMPLETING_REBALANCE);
	if (m->sync)	/* asked again: nobody reads the first answer */
		group_answer_sync(m->sync, KERR_REBALANCE_IN_PROGRESS, NULL);
	m->sync = s;
	/* What is on its way into the log stays: a leader that had no answer, and asks again with
	 * something else, would give some of them what the log does not say. */
	if (g->leader_id.data == m->id.data && g->assigned_generation != g->generation)
		group_sync_leader(g, r);
}

void group_sync_abandon(struct coordinator *base, struct coordinator_call *call)
{
	struct sync_call *s = CONTAINER_OF(call, struct sync_call, call);
	enum kafka_error error;
	struct group_partition *gp =
		group_partition_to_read(group_coordinator_of(base), call->partition, &error);
	struct group *g = gp ? group_find(gp, s->request->group_id) : NULL;
	struct group_member *m = g ? group_member(g, s->request->member_id) : NULL;

	if (!m || m->sync != s)
		return;
	m->sync = NULL;
	group_answer_sync(s, KERR_REBALANCE_IN_PROGRESS, NULL);
	group_session_restart(m);
}

/* ---- Heartbeat ---- */

static enum kafka_error group_beat(struct group *g, const struct heartbeat_request *r)
{
	enum kafka_error error;

	if (!g)
		return KERR_UNKNOWN_MEMBER_ID;
	if (group_has_consumers(g))
		return consumer_classic_heartbeat(g, r);
	error = group_validate(g, r->member_id, r->group_instance_id);
	if (error != KERR_NONE)
		return error;
	if (r->generation_id != g->generation)
		return KERR_ILLEGAL_GENERATION;
	group_session_restart(group_member(g, r->member_id));
	return g->state == GROUP_PREPARING_REBALANCE ? KERR_REBALANCE_IN_PROGRESS : KERR_NONE;
}

void group_heartbeat(struct coordinator *base, struct coordinator_call *call)
{
	struct group_coordinator *gc = group_coordinator_of(base);
	struct heartbeat_call *h = CONTAINER_OF(call, struct heartbeat_call, call);
	const struct heartbeat_request *r = h->request;
	enum kafka_error error = KERR_NONE;
	struct group_partition *gp = group_partition_of(gc, h->call.partition, &error);

	if (!gc->base.is_stopped && r->group_id.len == 0)
		error = KERR_INVALID_GROUP_ID;
	else if (gp)
		error = group_beat(group_find(gp, r->group_id), r);
	else if (error == KERR_COORDINATOR_LOAD_IN_PROGRESS)
		error = KERR_NONE;	/* the member need not know */
	h->response->error_code = (int16_t)error;
	h->call.done(&h->call);
}

/* ---- LeaveGroup ---- */

static enum kafka_error group_leave_one(struct group *g,
					const struct leave_group_request_member_identity *who)
{
	struct group_pending *p = group_pending(g, who->member_id);
	enum kafka_error error;
	struct group_member *m;

	if (p && who->member_id.len) {
		if (g->state != GROUP_EMPTY)
			trigger_by_coordinator(g, "a pending member left");
		group_pending_free(p);
		return KERR_NONE;
	}
	if (who->member_id.len == 0) {
		/* An administrator names the instance alone. */
		m = group_static_member(g, who->group_instance_id);
		if (!m)
			return KERR_UNKNOWN_MEMBER_ID;
	} else {
		error = group_validate(g, who->member_id, who->group_instance_id);
		if (error != KERR_NONE)
			return error;
		m = group_member(g, who->member_id);
	}
	say_event("group member removal", "group %.*s: member %.*s left%s%.*s", STR(g->id),
		  STR(m->id), who->reason.len ? ": " : "", STR(who->reason));
	trigger_by_member(m, TRIGGER_LEFT, who->reason, STR_NULL);
	group_drop_member(m);
	return KERR_NONE;
}

/* An administrator sends the same request as a member, but from another client, or names a static
 * member by its instance id alone. */
static bool leave_is_removal(const struct group *g, const struct leave_call *l, struct str id)
{
	const struct roster_member *modern = g->roster ? roster_member(g, id) : NULL;
	const struct group_member *classic = group_member(g, id);

	if (modern)
		return !str_eq(modern->client_id, l->client_id) ||
		       !str_eq(modern->client_host, l->client_host);
	if (classic)
		return !str_eq(classic->client_id, l->client_id) ||
		       !str_eq(classic->client_host, l->client_host);
	return id.len == 0;
}

static void leave_written(struct coordinator_wait *wait, enum kafka_error error)
{
	struct leave_call *l = CONTAINER_OF(wait, struct leave_call, call.wait);

	l->response->error_code = (int16_t)error;
	l->call.done(&l->call);
}

void group_leave(struct coordinator *base, struct coordinator_call *call)
{
	struct group_coordinator *gc = group_coordinator_of(base);
	struct leave_call *l = CONTAINER_OF(call, struct leave_call, call);
	const struct leave_group_request *r = l->request;
	struct leave_group_response *out = l->response;
	enum kafka_error error = KERR_NONE;
	struct group_partition *gp = group_partition_of(gc, l->call.partition, &error);
	struct group *g = gp ? group_find(gp, r->group_id) : NULL;
	bool classic_left = false, was_consumer = g && group_has_consumers(g);

	if (!gc->base.is_stopped && r->group_id.len == 0)
		error = KERR_INVALID_GROUP_ID;
	out->error_code = (int16_t)error;
	if (error != KERR_NONE) {
		l->call.done(&l->call);
		return;
	}
	out->members = arena_array(l->call.arena, (size_t)MAX(r->members_count, 0) + 1,
				   sizeof(*out->members));
	for (int32_t i = 0; i < r->members_count; i++) {
		const struct leave_group_request_member_identity *who = &r->members[i];
		bool is_removal = g && leave_is_removal(g, l, who->member_id);

		/* The removal of one member may downgrade the group for the next. */
		if (g && group_has_consumers(g)) {
			error = consumer_leave(g, who);
		} else {
			error = g ? group_leave_one(g, who) : KERR_UNKNOWN_MEMBER_ID;
			classic_left = classic_left || error == KERR_NONE;
		}
		l->removed_count += is_removal && error == KERR_NONE;
		out->members[out->members_count++] = (struct leave_group_response_member_response){
			.member_id = who->member_id,
			.group_instance_id = who->group_instance_id,
			.error_code = (int16_t)error,
		};
	}
	if (classic_left)
		group_after_removal(g);
	if (was_consumer)
		coordinator_wait(&gp->base, &l->call.wait, leave_written);
	else
		l->call.done(&l->call);
}
