/* Requests to a consumer, share or streams group: validation, identifying the sender, fencing. */
#include "group/roster.h"

#include "base/fault.h"
#include "base/say.h"
#include "group/trigger.h"

#define SAY_PLACE "broker/group"

/* The first API versions with these features. */
#define OFFSET_COMMIT_WITH_MEMBER_EPOCH 9
#define TXN_OFFSET_COMMIT_WITH_STALE_EPOCH 6

#define REJECT(q, ...) group_refuse((q)->arena, (q)->error_message, __VA_ARGS__)

/* ---- Validation ------------------------------------------------------------------------------ */

enum kafka_error roster_check_ids(const struct roster_request *q)
{
	if (!q->may_omit_member_id && (q->member_id.len == 0 || text_is_blank(q->member_id)))
		return REJECT(q, KERR_INVALID_REQUEST, "MemberId can't be empty.");
	if (q->group_id.len == 0 || text_is_blank(q->group_id))
		return REJECT(q, KERR_INVALID_REQUEST, "GroupId can't be empty.");
	if (text_is_blank(q->instance_id))
		return REJECT(q, KERR_INVALID_REQUEST, "InstanceId can't be empty.");
	if (text_is_blank(q->rack_id))
		return REJECT(q, KERR_INVALID_REQUEST, "RackId can't be empty.");
	return KERR_NONE;
}

enum kafka_error roster_check_heartbeat(const struct roster_request *q)
{
	enum kafka_error error = roster_check_ids(q);

	if (error != KERR_NONE)
		return error;
	if (q->member_epoch == 0 && q->rebalance_timeout_ms == -1)
		return REJECT(q, KERR_INVALID_REQUEST,
			      "RebalanceTimeoutMs must be provided in first request.");
	if (q->member_epoch == EPOCH_AWAY && str_is_null(q->instance_id))
		return REJECT(q, KERR_INVALID_REQUEST, "InstanceId can't be null.");
	return KERR_NONE;
}

enum kafka_error roster_check_group(const struct roster_request *q, const struct group *g)
{
	if (!g)
		return REJECT(q, KERR_GROUP_ID_NOT_FOUND, "Group %.*s not found.",
			      STR(q->group_id));
	if (!group_uses(g, q->ops))
		return REJECT(q, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a %s group.",
			      STR(q->group_id), q->ops->name);
	return KERR_NONE;
}

/* ---- Heartbeats ------------------------------------------------------------------------------ */

enum kafka_error roster_identify(const struct roster_request *q, const struct group *g,
				 struct roster_member **m)
{
	enum kafka_error error = roster_check_group(q, g);

	*m = NULL;
	if (error != KERR_NONE)
		return error;
	if (str_is_null(q->instance_id)) {
		*m = roster_member(g, q->member_id);
		if (*m)
			return KERR_NONE;
		return REJECT(q, KERR_UNKNOWN_MEMBER_ID,
			      "Member %.*s is not a member of group %.*s.", STR(q->member_id),
			      STR(q->group_id));
	}
	*m = roster_static_member(g, q->instance_id);
	if (!*m)
		return REJECT(q, KERR_UNKNOWN_MEMBER_ID, "Instance id %.*s is unknown.",
			      STR(q->instance_id));
	if (str_eq((*m)->id, q->member_id))
		return KERR_NONE;
	return REJECT(q, KERR_FENCED_INSTANCE_ID,
		      "Static member %.*s with instance id %.*s was fenced by member %.*s.",
		      STR(q->member_id), STR(q->instance_id), STR((*m)->id));
}

static enum kafka_error check_epoch(const struct roster_request *q, const struct roster_member *m)
{
	int32_t given = q->member_epoch;
	const char *detail = "";

	if (given == m->epoch)
		return KERR_NONE;
	/* If the last response was lost, the member does not know its new epoch. */
	if (given < m->epoch && given == m->previous_epoch &&
	    (!q->ops->is_assigned || (q->owned && q->ops->is_assigned(m, q->owned))))
		return KERR_NONE;
	if (given < m->epoch && !q->ops->is_assigned)
		detail = arena_printf(q->arena,
				      ", and it does not match the previous member epoch (%d)",
				      m->previous_epoch);
	return REJECT(q, KERR_FENCED_MEMBER_EPOCH,
		      "The %s group member has a %s member epoch (%d) than the one known by the "
		      "group coordinator (%d)%s. The member must abandon all its partitions and "
		      "rejoin.",
		      q->ops->name, given > m->epoch ? "greater" : "smaller", given, m->epoch,
		      detail);
}

static enum kafka_error admit_join(const struct roster_request *q, const struct group *g,
				   struct roster_member **m)
{
	*m = roster_static_member(g, q->instance_id);
	/* The same member may join twice, if it did not get its response. */
	if (*m && !str_eq((*m)->id, q->member_id) && (*m)->epoch != EPOCH_AWAY && !(*m)->is_classic)
		return REJECT(q, KERR_UNRELEASED_INSTANCE_ID,
			      "Static member %.*s with instance id %.*s cannot join the group "
			      "because the instance id is owned by %.*s member.",
			      STR(q->member_id), STR(q->instance_id), STR((*m)->id));
	if (!*m)
		*m = roster_member(g, q->member_id);
	if (!*m && roster_is_full(g))
		return REJECT(q, KERR_GROUP_MAX_SIZE_REACHED,
			      "The %s group has reached its maximum capacity of %d members.",
			      q->ops->name, roster_size_max(g));
	return KERR_NONE;
}

enum kafka_error roster_admit(const struct roster_request *q, const struct group *g,
			      struct roster_member **m)
{
	enum kafka_error error;

	*m = NULL;
	if (!g)
		return REJECT(q, KERR_GROUP_ID_NOT_FOUND, "%s group %.*s not found.", q->ops->title,
			      STR(q->group_id));
	if (q->member_epoch == 0 && group_uses(g, q->ops))
		return admit_join(q, g, m);
	error = roster_identify(q, g, m);
	return error == KERR_NONE && *m ? check_epoch(q, *m) : error;
}

enum kafka_error roster_leave(struct roster_member *m, int32_t member_epoch)
{
	struct group *g = m->group;
	struct coordinator_write w;
	enum kafka_error error;

	if (member_epoch != EPOCH_AWAY) {
		say_event("group member removal", "group %.*s: member %.*s left", STR(g->id),
			  STR(m->id));
		return roster_remove(m, TRIGGER_LEFT, STR_NULL);
	}
	coordinator_write_begin(&w, &g->gp->base);
	g->roster->ops->write_away(&w, m);
	error = coordinator_write_end(&w);
	if (error == KERR_NONE)
		roster_step_done(m);
	return error;
}

void roster_end_heartbeat(struct group_partition *gp, struct coordinator_call *call,
			  enum kafka_error error,
			  void (*done)(struct coordinator_wait *wait, enum kafka_error error))
{
	if (error == KERR_NONE && !FAULT(target_unreplicated))
		coordinator_wait(&gp->base, &call->wait, done);
	else
		done(&call->wait, error);
}

/* ---- Describing ------------------------------------------------------------------------------ */

struct group *roster_to_describe(const struct roster_request *q, struct coordinator *base,
				 int32_t partition, enum kafka_error *error)
{
	struct group_partition *gp =
		group_partition_to_read(group_coordinator_of(base), partition, error);
	struct group *g;

	if (!gp)
		return NULL;
	g = group_find(gp, q->group_id);
	*error = q->group_id.len == 0 ? KERR_INVALID_GROUP_ID : roster_check_group(q, g);
	return *error == KERR_NONE ? g : NULL;
}

/* ---- Offsets --------------------------------------------------------------------------------- */

/* An older epoch than the member's is accepted for partitions that it has held since then. */
static bool has_held_all(const struct roster_member *m, const struct offset_commit_call *c)
{
	for (size_t i = 0; i < c->item_count; i++)
		if (!m->group->roster->ops->has_held(m, c->items[i].topic,
						     c->items[i].in->partition_index,
						     c->request->generation_id_or_member_epoch))
			return false;
	return true;
}

enum kafka_error roster_commit_error(const struct group *g, const struct offset_commit_call *c)
{
	const struct roster_member *m = roster_member(g, c->request->member_id);
	int32_t epoch = c->request->generation_id_or_member_epoch;
	bool is_txn = !str_is_null(c->txn.transactional_id);

	assert(g->roster->ops->has_held);
	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	if (!is_txn && !m->is_classic && c->call.version < OFFSET_COMMIT_WITH_MEMBER_EPOCH)
		return KERR_UNSUPPORTED_VERSION;
	if (epoch == m->epoch || (epoch < m->epoch && has_held_all(m, c)) ||
	    FAULT(lost_partition_commits))
		return KERR_NONE;
	/* To older transactional producers, STALE_MEMBER_EPOCH is fatal. */
	return m->is_classic || (is_txn && c->call.version < TXN_OFFSET_COMMIT_WITH_STALE_EPOCH)
		       ? KERR_ILLEGAL_GENERATION
		       : KERR_STALE_MEMBER_EPOCH;
}

enum kafka_error roster_fetch_error(const struct group *g, const struct offset_fetch_call *f)
{
	const struct roster_member *m;

	/* A share group has no committed offsets, and responds like a group that does not exist. */
	if (group_is_share(g) || (str_is_null(f->member_id) && f->member_epoch < 0))
		return KERR_NONE;
	m = roster_member(g, f->member_id);
	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	if (f->member_epoch == m->epoch)
		return KERR_NONE;
	return m->is_classic ? KERR_ILLEGAL_GENERATION : KERR_STALE_MEMBER_EPOCH;
}
