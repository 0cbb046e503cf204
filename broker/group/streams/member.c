/* Members of a streams group go, by themselves or because they are silent. */
#include "group/streams/group.h"

#include "base/fault.h"
#include "base/say.h"

#define SAY_PLACE "broker/group"

static void member_expel(struct streams_member *m, const char *why)
{
	struct group *g = m->group;
	enum kafka_error error;

	say_info("group %.*s: member %.*s %s", STR(g->id), STR(m->id), why);
	error = streams_remove(m);
	if (error == KERR_NONE)
		return;
	say_warn("group %.*s: cannot write that a member is removed: %s", STR(g->id),
		 kafka_error_name(error));
	streams_session_restart(m);
}

static void session_expired(struct timer *timer)
{
	if (!FAULT(silent_member_stays))
		member_expel(CONTAINER_OF(timer, struct streams_member, session_timer),
			     "was not heard of in time: removed");
}

static void step_expired(struct timer *timer)
{
	member_expel(CONTAINER_OF(timer, struct streams_member, step_timer),
		     "did not give up its tasks in time: removed");
}

void streams_session_restart(struct streams_member *m)
{
	coordinator_timer_start(&m->group->gp->gc->base, &m->session_timer,
				streams_config(m->group, GROUP_CONFIG_STREAMS_SESSION_TIMEOUT_MS),
				session_expired);
}

void streams_step_await(struct streams_member *m)
{
	if (m->progress.state != PROGRESS_UNREVOKED)
		streams_step_done(m);
	else if (!timer_is_pending(&m->step_timer))
		coordinator_timer_start(&m->group->gp->gc->base, &m->step_timer,
					m->metadata.rebalance_timeout_ms, step_expired);
}

void streams_step_done(struct streams_member *m)
{
	shard_timer_stop(m->group->gp->gc->base.shard, &m->step_timer);
}

void streams_group_resume(struct group *g)
{
	struct streams_member *m;

	MAP_FOREACH (&g->streams->members, m, struct streams_member, by_id) {
		streams_session_restart(m);
		streams_step_await(m);
	}
}

enum kafka_error streams_remove(struct streams_member *m)
{
	struct group *g = m->group;
	struct streams_group_metadata_value next = g->streams->record;
	struct coordinator_write w;

	next.epoch++;
	coordinator_write_begin(&w, &g->gp->base);
	streams_write_member_end(&w, m);
	streams_write_group(&w, g->id, &next);
	if (g->streams->members.count == 1)
		streams_write_target_epoch(&w, g->id, next.epoch, 0);
	return coordinator_write_end(&w);
}
