#include "group/trigger.h"

static struct history_event trigger_event(const struct group *g, const char *trigger,
					  int32_t generation)
{
	return (struct history_event){
		.action = trigger,
		.resource_type = ACL_GROUP,
		.name = g->id,
		.generation = generation,
	};
}

/* One request or timeout may remove several members before the state changes. */
static void trigger_classic(struct group *g, const struct history_event *event, struct str reason)
{
	if (g->state == GROUP_PREPARING_REBALANCE || g->has_trigger)
		return;
	g->has_trigger = true;
	history_record_rebalance(g->gp->gc->base.shard, event, reason);
}

void trigger_by_member(const struct group_member *m, const char *trigger, struct str detail,
		       struct str reason)
{
	struct history_event event = trigger_event(m->group, trigger, m->group->generation + 1);

	event.detail = detail;
	event.member_id = m->id;
	event.client_id = m->client_id;
	event.host = m->client_host;
	trigger_classic(m->group, &event, reason);
}

void trigger_by_coordinator(struct group *g, const char *detail)
{
	struct history_event event = trigger_event(g, TRIGGER_COORDINATOR, g->generation + 1);

	event.detail = str_of(detail);
	trigger_classic(g, &event, STR_NULL);
}

void trigger_epoch(const struct group *g, const char *trigger, const struct roster_member *m)
{
	struct history_event event = trigger_event(g, trigger, g->roster->epoch);

	if (m) {
		event.member_id = m->id;
		event.client_id = m->client_id;
		event.host = m->client_host;
	}
	history_record_rebalance(g->gp->gc->base.shard, &event, STR_NULL);
}

struct history_event trigger_removal(const struct roster_member *m, const char *trigger,
				     struct str detail, struct arena *arena)
{
	struct history_event event = trigger_event(m->group, trigger, m->group->roster->epoch + 1);

	event.name = str_dup(arena, event.name);
	event.detail = detail;
	event.member_id = str_dup(arena, m->id);
	event.client_id = str_dup(arena, m->client_id);
	event.host = str_dup(arena, m->client_host);
	return event;
}
