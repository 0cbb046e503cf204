/* The members of a consumer, share or streams group: lookup, timeouts and removal. */
#include "group/roster.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "group/trigger.h"
#include "metadata/group_config.h"

#define SAY_PLACE "broker/group"

/* ---- The group ------------------------------------------------------------------------------- */

void roster_ensure(struct group *g, const struct roster_ops *ops)
{
	if (group_uses(g, ops))
		return;
	roster_free(g);
	g->roster = ops->group_new();
	g->roster->ops = ops;
	g->roster->epoch = g->roster->target_epoch = 1;
	map_init(&g->roster->members);
	map_init(&g->roster->members_by_instance);
}

void roster_free(struct group *g)
{
	struct roster *roster = g->roster;
	struct roster_member *m;

	if (!roster)
		return;
	MAP_FOREACH (&roster->members, m, struct roster_member, by_id)
		roster_member_free(m);
	map_fini(&roster->members);
	map_fini(&roster->members_by_instance);
	roster->ops->group_free(roster);
	g->roster = NULL;
}

bool roster_is_gone(const struct group *g)
{
	const struct roster *roster = g->roster;

	return !roster->is_recorded && !roster->is_target_recorded && roster->members.count == 0 &&
	       !roster->ops->has_other_records(g);
}

int32_t roster_size_max(const struct group *g)
{
	return config_i32(g->gp->gc->base.shard->config, g->roster->ops->size_max);
}

bool roster_is_full(const struct group *g)
{
	return g->roster->members.count >= (size_t)roster_size_max(g);
}

bool roster_is_stable(const struct roster *roster)
{
	const struct roster_member *m;

	MAP_FOREACH (&roster->members, m, struct roster_member, by_id)
		if (m->state != PROGRESS_STABLE || m->epoch != roster->target_epoch)
			return false;
	return roster->epoch == roster->target_epoch;
}

const char *roster_state_name(const struct group *g)
{
	return g->roster->members.count == 0 ? "Empty" : g->roster->ops->state_name(g);
}

const char *roster_reconciliation_state(const struct group *g)
{
	if (g->roster->epoch > g->roster->target_epoch)
		return "Assigning";
	return roster_is_stable(g->roster) ? "Stable" : "Reconciling";
}

/* An interval of 0 holds even if the wall clock has jumped back. */
bool roster_target_is_due(const struct group *g, int64_t now_ms)
{
	int64_t interval_ms = roster_config(g, g->roster->ops->assignment_interval);
	int64_t last_ms = g->roster->target_timestamp_ms;

	return last_ms == 0 || interval_ms == 0 || now_ms >= last_ms + interval_ms;
}

int64_t roster_config(const struct group *g, enum group_config_key key)
{
	const struct shard *shard = g->gp->gc->base.shard;

	return group_config_i64(shard->image, shard->config, g->id, key);
}

/* ---- Members --------------------------------------------------------------------------------- */

struct roster_member *roster_member(const struct group *g, struct str id)
{
	struct map_node *n = map_get(&g->roster->members, id.data ? id.data : "", id.len);

	return n ? CONTAINER_OF(n, struct roster_member, by_id) : NULL;
}

struct roster_member *roster_static_member(const struct group *g, struct str instance_id)
{
	struct map_node *n;

	if (str_is_null(instance_id))
		return NULL;
	n = map_get(&g->roster->members_by_instance, instance_id.data, instance_id.len);
	return n ? CONTAINER_OF(n, struct roster_member, by_instance) : NULL;
}

struct roster_member *roster_member_new(struct group *g, struct str id)
{
	struct roster_member *m = g->roster->ops->member_new();

	m->group = g;
	m->id = (struct str){xstrndup(id.data ? id.data : "", id.len), id.len};
	arena_init(&m->metadata_arena);
	map_put(&g->roster->members, &m->by_id, m->id.data, m->id.len);
	return m;
}

/* Another member may have taken the instance id over before this one is forgotten. */
static void unlink_instance(struct roster_member *m)
{
	if (roster_static_member(m->group, m->instance_id) == m)
		map_remove(&m->group->roster->members_by_instance, &m->by_instance);
}

void roster_member_reset(struct roster_member *m, struct str instance_id,
			 int32_t rebalance_timeout_ms)
{
	struct roster_member *other;

	unlink_instance(m);
	arena_reset(&m->metadata_arena);
	m->instance_id = str_dup(&m->metadata_arena, instance_id);
	m->rebalance_timeout_ms = rebalance_timeout_ms;
	if (str_is_null(m->instance_id))
		return;
	other = roster_static_member(m->group, m->instance_id);
	if (other)
		unlink_instance(other);
	map_put(&m->group->roster->members_by_instance, &m->by_instance, m->instance_id.data,
		m->instance_id.len);
}

void roster_member_free(struct roster_member *m)
{
	struct group *g = m->group;

	shard_timer_stop(g->gp->gc->base.shard, &m->session_timer);
	shard_timer_stop(g->gp->gc->base.shard, &m->step_timer);
	unlink_instance(m);
	map_remove(&g->roster->members, &m->by_id);
	arena_fini(&m->metadata_arena);
	free((char *)(uintptr_t)m->id.data);
	g->roster->ops->member_free(m);
}

static enum kafka_error write_removal(struct roster_member *m)
{
	struct group *g = m->group;
	const struct roster_ops *ops = g->roster->ops;
	struct coordinator_write w;
	enum kafka_error error;

	if (ops->downgrade && ops->downgrade(g, m, &error))
		return error;
	coordinator_write_begin(&w, &g->gp->base);
	ops->write_removal(&w, m);
	/* No heartbeat will compute the target of an empty group. */
	if (g->roster->members.count == 1)
		roster_write_target_epoch(&w, ops, g->id, g->roster->epoch + 1, 0);
	return coordinator_write_end(&w);
}

enum kafka_error roster_remove(struct roster_member *m, const char *trigger, struct str detail)
{
	struct shard *shard = m->group->gp->gc->base.shard;
	struct history_event event;
	enum kafka_error error;
	struct arena arena;

	arena_init(&arena);
	event = trigger_removal(m, trigger, detail, &arena);
	error = write_removal(m);
	if (error == KERR_NONE)
		history_record_rebalance(shard, &event, STR_NULL);
	arena_fini(&arena);
	return error;
}

/* ---- Timeouts -------------------------------------------------------------------------------- */

/* False: the removal cannot be written now, and the member stays. */
static bool expel(struct roster_member *m, const char *trigger, const char *why)
{
	struct group *g = m->group;
	enum kafka_error error;

	say_event("group member removal", "group %.*s: member %.*s %s", STR(g->id), STR(m->id),
		  why);
	error = roster_remove(m, trigger, STR_NULL);
	if (error != KERR_NONE)
		say_warn("group %.*s: cannot persist a member's removal: %s", STR(g->id),
			 kafka_error_name(error));
	return error == KERR_NONE;
}

static void session_expired(struct timer *timer)
{
	struct roster_member *m = CONTAINER_OF(timer, struct roster_member, session_timer);

	if (!FAULT(silent_member_stays) &&
	    !expel(m, TRIGGER_SESSION_TIMEOUT, "removed: its session expired"))
		roster_session_restart(m);
}

static void step_expired(struct timer *timer)
{
	struct roster_member *m = CONTAINER_OF(timer, struct roster_member, step_timer);

	if (!expel(m, TRIGGER_REBALANCE_TIMEOUT,
		   "removed: it did not revoke its assignment or rejoin in time"))
		roster_step_await(m);
}

void roster_session_restart(struct roster_member *m)
{
	const struct group *g = m->group;
	int64_t timeout_ms = m->is_classic ? m->classic_session_timeout_ms
					   : roster_config(g, g->roster->ops->session_timeout);

	coordinator_timer_start(&g->gp->gc->base, &m->session_timer,
				MAX(timeout_ms, REPEATED_TIMEOUT_MIN_MS), session_expired);
}

void roster_step_await(struct roster_member *m)
{
	if (!timer_is_pending(&m->step_timer))
		coordinator_timer_start(&m->group->gp->gc->base, &m->step_timer,
					MAX(m->rebalance_timeout_ms, REPEATED_TIMEOUT_MIN_MS),
					step_expired);
}

void roster_step_done(struct roster_member *m)
{
	shard_timer_stop(m->group->gp->gc->base.shard, &m->step_timer);
}

void roster_await_revocation(struct roster_member *m)
{
	if (m->state == PROGRESS_UNREVOKED)
		roster_step_await(m);
	else
		roster_step_done(m);
}

void roster_resume(struct group *g)
{
	struct roster_member *m;

	MAP_FOREACH (&g->roster->members, m, struct roster_member, by_id) {
		roster_session_restart(m);
		roster_await_revocation(m);
	}
}
