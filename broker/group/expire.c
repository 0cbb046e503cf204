/* What ends by time, or with its topic: offsets and the groups that held them. */
#include "group/share/group.h"

#include "base/mem.h"
#include "base/say.h"
#include "wire/codec.h"

#include <stdlib.h>

#define SAY_PLACE "broker/group"

/* ---- Subscriptions ---- */

static bool is_consumer(const struct group *g)
{
	return g->protocol_type && strcmp(g->protocol_type, "consumer") == 0;
}

/* The topics of a member. Clients add fields with each version, not all of them well: what every
 * version begins with is enough. */
static int member_subscription(const struct group *g, const struct group_member *m,
			       struct arena *arena, struct consumer_protocol_subscription *out)
{
	struct slice metadata = group_member_metadata(m, g->protocol_name);
	size_t used;

	if (metadata.len < 2)
		return E_SHORT;
	metadata.data += 2; /* the version */
	metadata.len -= 2;
	return message_decode_within(&consumer_protocol_subscription_desc, 0, metadata, &used,
				     arena, EMBEDDED_MEMORY_MAX, out, NULL);
}

bool group_subscriptions(const struct group *g, struct arena *arena, struct str **topics,
			 size_t *count)
{
	size_t cap = 0;
	struct group_member *m;
	struct str *all = NULL;

	*topics = NULL;
	*count = 0;
	if (g->roster) {
		*topics = g->roster->ops->topics(g, arena, count);
		return true;
	}
	if (g->member_count == 0 || !is_consumer(g))
		return true;
	LIST_FOREACH(&g->members, m, struct group_member, link) {
		struct consumer_protocol_subscription s;

		if (member_subscription(g, m, arena, &s) < 0) {
			free(all);
			return false;
		}
		for (int32_t i = 0; i < s.topics_count; i++) {
			all = grow_array(all, *count, &cap, sizeof(*all));
			all[(*count)++] = s.topics[i];
		}
	}
	if (*count) {
		qsort(all, *count, sizeof(*all), str_order);
		*topics = arena_memdup(arena, all, *count * sizeof(*all));
	}
	free(all);
	return true;
}

bool group_is_subscribed(const struct str *topics, size_t count, struct str topic)
{
	return count && bsearch(&topic, topics, count, sizeof(*topics), str_order);
}

/* ---- Retention ---- */

struct expiry {
	int64_t now_ms, retention_ms;
	struct str *topics;	/* subscribed */
	size_t topic_count;
	bool topics_known;
};

static bool offset_is_due(const struct group *g, const struct group_offset *o,
			  const struct expiry *e)
{
	int64_t base_ms = o->latest.commit_timestamp_ms;

	if (group_txn_is_pending(g->gp, g->id, o->topic, o->partition))
		return false;
	if (!group_is_classic(g)) {
		if (group_is_subscribed(e->topics, e->topic_count, o->topic))
			return false;
	} else if (g->protocol_type && g->state == GROUP_EMPTY) {
		if (g->state_timestamp_ms >= 0)
			base_ms = g->state_timestamp_ms;
	} else if (g->protocol_type) {
		if (!is_consumer(g) || g->state != GROUP_STABLE || !e->topics_known ||
		    group_is_subscribed(e->topics, e->topic_count, o->topic))
			return false;
	}
	/* A commit's own retention time replaces the broker's, not the conditions above. */
	if (o->latest.expire_timestamp_ms >= 0)
		return e->now_ms >= o->latest.expire_timestamp_ms;
	return e->now_ms - base_ms >= e->retention_ms;
}

/* Writes tombstones for what is due in a group, and for the group if nothing is left of it. */
static void group_expire(const struct group *g, struct expiry *e)
{
	struct coordinator_write w;
	struct group_offset *o;
	struct arena arena;
	size_t due = 0;
	bool ends;

	coordinator_write_begin(&w, &g->gp->base);
	arena_init(&arena);
	e->topics_known = group_subscriptions(g, &arena, &e->topics, &e->topic_count);
	MAP_FOREACH(&g->offsets, o, struct group_offset, node)
		if (offset_is_due(g, o, e)) {
			due++;
			group_write_offset_tombstone(&w, g->id, o->topic, o->partition);
		}
	arena_fini(&arena);
	if (due)
		say_info("group %.*s: expiring %zu offsets", STR(g->id), due);
	ends = due == g->offsets.count && group_is_empty(g) && g->pending.count == 0 &&
	       !group_txn_is_pending(g->gp, g->id, STR_NULL, 0);
	if (ends) {
		say_info("group %.*s: expired", STR(g->id));
		group_write_end(&w, g);
	}
	/* If it fails, the next check tries again. */
	(void)!coordinator_write_end(&w);
}

void group_offsets_expire(struct group_partition *gp)
{
	struct expiry e = {
		.now_ms = group_wall_ms(gp->gc),
		.retention_ms = gp->gc->settings.offsets_retention_ms,
	};
	struct group *g;

	MAP_FOREACH(&gp->groups, g, struct group, by_id)
		if (!group_is_share(g))
			group_expire(g, &e);
}

/* ---- Deleted topics ---- */

static bool offset_is_of(const struct group_offset *o, struct str name, struct uuid id)
{
	return str_eq(o->topic, name) &&
	       (uuid_is_zero(o->latest.topic_id) || uuid_eq(o->latest.topic_id, id));
}

void group_topic_deleted(struct group_partition *gp, struct str name, struct uuid id)
{
	struct coordinator_write w;
	struct group_offset *o;
	struct group *g;

	MAP_FOREACH(&gp->groups, g, struct group, by_id) {
		if (group_is_share(g)) {
			share_topic_deleted(g, id);
			continue;
		}
		coordinator_write_begin(&w, &gp->base);
		MAP_FOREACH(&g->offsets, o, struct group_offset, node)
			if (offset_is_of(o, name, id))
				group_write_offset_tombstone(&w, g->id, o->topic, o->partition);
		group_txn_write_topic_tombstones(&w, g, name, id);
		/* If it fails, the offsets stay until they expire. */
		(void)!coordinator_write_end(&w);
	}
}
