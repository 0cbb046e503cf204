/* Members of a consumer group come, change and go: what is written for it, and how long they may
 * take. */
#include "group/share/group.h"

#include "base/fault.h"
#include "base/say.h"
#include "wire/codec.h"

#define SAY_PLACE "broker/group"

/* ---- Sessions -------------------------------------------------------------------------------- */

/* False: that cannot be written now, and the member stays. */
static bool member_expel(struct consumer_member *m, const char *why)
{
	struct group *g = m->group;
	enum kafka_error error;

	say_info("group %.*s: member %.*s %s", STR(g->id), STR(m->id), why);
	error = consumer_remove(m);
	if (error != KERR_NONE)
		say_warn("group %.*s: cannot write that a member is removed: %s", STR(g->id),
			 kafka_error_name(error));
	return error == KERR_NONE;
}

static void session_expired(struct timer *timer)
{
	struct consumer_member *m = CONTAINER_OF(timer, struct consumer_member, session_timer);

	if (!FAULT(silent_member_stays) && !member_expel(m, "was not heard of in time: removed"))
		consumer_session_restart(m);
}

static void step_expired(struct timer *timer)
{
	struct consumer_member *m = CONTAINER_OF(timer, struct consumer_member, step_timer);

	if (!member_expel(m, "did not give up its partitions, or join again, in time: removed"))
		consumer_step_await(m);
}

void consumer_session_restart(struct consumer_member *m)
{
	int64_t timeout_ms =
		consumer_is_classic(m)
			? m->metadata.classic_member_metadata->session_timeout_ms
			: consumer_config_ms(m->group, GROUP_CONFIG_CONSUMER_SESSION_TIMEOUT_MS);

	coordinator_timer_start(&m->group->gp->gc->base, &m->session_timer,
				MAX(timeout_ms, REPEATED_TIMEOUT_MIN_MS), session_expired);
}

void consumer_step_await(struct consumer_member *m)
{
	if (!timer_is_pending(&m->step_timer))
		coordinator_timer_start(
			&m->group->gp->gc->base, &m->step_timer,
			MAX(m->metadata.rebalance_timeout_ms, REPEATED_TIMEOUT_MIN_MS),
			step_expired);
}

void consumer_step_done(struct consumer_member *m)
{
	shard_timer_stop(m->group->gp->gc->base.shard, &m->step_timer);
}

static void await_revocation(struct consumer_member *m)
{
	if (m->progress.state == PROGRESS_UNREVOKED)
		consumer_step_await(m);
	else
		consumer_step_done(m);
}

bool consumer_group_is_full(const struct group *g)
{
	int32_t max = config_i32(g->gp->gc->base.shard->config,
				 group_is_share(g) ? CONFIG_GROUP_SHARE_MAX_SIZE
						   : CONFIG_GROUP_CONSUMER_MAX_SIZE);

	return g->consumer->members.count >= (size_t)max;
}

void consumer_group_resume(struct group *g)
{
	struct consumer_member *m;

	MAP_FOREACH (&g->consumer->members, m, struct consumer_member, by_id) {
		consumer_session_restart(m);
		await_revocation(m);
	}
}

struct str consumer_new_member_id(const struct group_coordinator *gc, struct arena *arena)
{
	struct env *env = gc->base.shard->env;
	char text[UUID_TEXT_LEN + 1];
	struct uuid id;
	uint8_t random[16];

	do
		env->ops->random(env, random, sizeof(random));
	while (!uuid_from_random(&id, random));
	return str_of(arena_strdup(arena, uuid_format(id, text)));
}

/* ---- Going ----------------------------------------------------------------------------------- */

/* Patterns that nobody asks for after the change. */
static void write_unused_patterns(struct coordinator_write *w, const struct group *g,
				  const struct consumer_change *change)
{
	struct topic_pattern *p;

	MAP_FOREACH (&g->consumer->patterns, p, struct topic_pattern, by_text) {
		bool is_used = change->to && str_eq(change->to->subscribed_topic_regex, p->text);
		struct consumer_member *m;

		MAP_FOREACH (&g->consumer->members, m, struct consumer_member, by_id)
			is_used = is_used || (m != change->of &&
					      str_eq(m->metadata.subscribed_topic_regex, p->text));
		if (!is_used)
			consumer_write_pattern(w, g->id, p->text, NULL, 0);
	}
}

/* A group whose members subscribe to nothing has no record of its own yet. It gets one first, or
 * the tombstones of its only member would free it while the caller holds it. */
static void write_member_end(struct coordinator_write *w, const struct consumer_member *m)
{
	const struct consumer_group *c = m->group->consumer;

	if (!c->is_recorded)
		consumer_write_group(w, m->group, c->epoch, c->metadata_hash);
	consumer_write_member_end(w, m);
}

enum kafka_error consumer_remove(struct consumer_member *m)
{
	struct group *g = m->group;
	struct consumer_group *c = g->consumer;
	const struct consumer_change change = {.of = m};
	struct coordinator_write w;
	enum kafka_error error;

	if (consumer_give_back(g, m, &error))
		return error;
	coordinator_write_begin(&w, &g->gp->base);
	write_member_end(&w, m);
	write_unused_patterns(&w, g, &change);
	consumer_write_group(&w, g, c->epoch + 1, consumer_metadata_hash(g, &change));
	if (c->members.count == 1)
		consumer_write_target_epoch(&w, g->id, c->epoch + 1, 0);
	return coordinator_write_end(&w);
}

/* ---- Coming and going on --------------------------------------------------------------------- */

/* Writes the topics that a scan has found and the member may see, unless they were written last.
 * They need a new target even if the hash stays the same, as when other members read them too. */
static enum kafka_error write_matches(const struct group *g, const struct topic_scan *scan,
				      struct member_report *r)
{
	struct consumer_group *c = g->consumer;
	const struct topic_pattern *known = consumer_pattern(c, scan->pattern);
	struct str *topics = arena_array(r->arena, scan->count + 1, sizeof(*topics));
	const struct shard *on = g->gp->gc->base.shard;
	struct coordinator_write w;
	enum kafka_error error;
	int32_t count = 0;
	bool is_same;

	for (size_t i = 0; scan->is_done && i < scan->count; i++)
		if (!r->call->sees || r->call->sees(r->call, on, scan->topics[i]))
			topics[count++] = scan->topics[i];
	is_same = known && known->topics_count == count;
	for (int32_t i = 0; is_same && i < count; i++)
		is_same = str_eq(known->topics[i], topics[i]);
	if (is_same)
		return KERR_NONE;
	c->topics_seen = 0; /* the hash is of other topics */
	coordinator_write_begin(&w, &g->gp->base);
	consumer_write_pattern(&w, g->id, scan->pattern, topics, count);
	consumer_write_group(&w, g, c->epoch + 1, c->metadata_hash);
	error = coordinator_write_end(&w);
	r->has_new_epoch |= error == KERR_NONE;
	return error;
}

/* A new pattern matches nothing until its first scan is done. */
static enum kafka_error add_pattern(const struct group *g, struct str pattern,
				    struct member_report *r)
{
	struct topic_scan *scan = topic_scan_new(g->gp->gc, pattern);
	enum kafka_error error = write_matches(g, scan, r);

	if (error == KERR_NONE)
		consumer_pattern(g->consumer, pattern)->scan = scan;
	else
		topic_scan_free(scan);
	return error;
}

/* Starts a scan if topics have come or gone, and writes the result of one that is done. */
static enum kafka_error refresh_pattern(const struct group *g, struct topic_pattern *p,
					struct member_report *r)
{
	enum kafka_error error;

	if (!p->scan && p->names_seen != g->gp->gc->names_version)
		p->scan = topic_scan_new(g->gp->gc, p->text);
	if (!p->scan || !p->scan->is_done)
		return KERR_NONE;
	error = write_matches(g, p->scan, r);
	/* Too many names for a record. To clients that error is fatal, whatever they read. */
	if (error == KERR_UNKNOWN_SERVER_ERROR)
		say_warn("group %.*s: cannot write the %zu topics that match a pattern", STR(g->id),
			 p->scan->count);
	else if (error != KERR_NONE)
		return error;
	p->names_seen = p->scan->names_version;
	topic_scan_free(p->scan);
	p->scan = NULL;
	return KERR_NONE;
}

/* Only the member's own pattern: matches are filtered by the ACLs of a subscriber. */
static enum kafka_error resolve_pattern(const struct group *g, struct member_report *r)
{
	struct str pattern = r->metadata->subscribed_topic_regex;
	enum kafka_error error = KERR_NONE;

	if (pattern.len == 0)
		return KERR_NONE;
	if (!consumer_pattern(g->consumer, pattern))
		error = add_pattern(g, pattern, r);
	if (error == KERR_NONE)
		error = refresh_pattern(g, consumer_pattern(g->consumer, pattern), r);
	return error;
}

/* The member as it is now, and a new epoch of the group if somebody may get another target. */
static enum kafka_error write_member(struct group *g, const struct member_report *r,
				     bool has_new_subscription)
{
	const struct consumer_change change = {.of = r->old, .to = r->metadata};
	bool takes_place = r->old && !str_eq(r->old->id, r->member_id);
	uint64_t topics_version = g->gp->gc->topics_version;
	struct consumer_group *c = g->consumer;
	int64_t hash = c->metadata_hash;
	struct coordinator_write w;
	enum kafka_error error;
	bool may_change_assignor =
		!r->old || !str_eq(r->old->metadata.server_assignor, r->metadata->server_assignor);
	bool needs_epoch = has_new_subscription || (c->is_share && share_needs_target(g)) ||
			   (may_change_assignor && !str_eq(consumer_assignor_name(g, NULL),
							   consumer_assignor_name(g, &change)));

	if (needs_epoch || c->topics_seen != topics_version)
		hash = consumer_metadata_hash(g, &change);
	coordinator_write_begin(&w, &g->gp->base);
	if (takes_place)
		write_member_end(&w, r->old);
	if (!r->old || takes_place ||
	    !wire_equal(&consumer_group_member_metadata_value_struct, -1, r->metadata,
			&r->old->metadata))
		consumer_write_member(&w, g->id, r->member_id, r->metadata);
	if (takes_place) {
		const struct member_progress start = {.assigned = r->old->progress.assigned};

		consumer_write_target(&w, g->id, r->member_id, &r->old->target);
		consumer_write_progress(&w, g->id, r->member_id, &start);
	}
	if (has_new_subscription)
		write_unused_patterns(&w, g, &change);
	if (needs_epoch || hash != c->metadata_hash)
		consumer_write_group(&w, g, r->has_new_epoch ? c->epoch : c->epoch + 1, hash);
	error = coordinator_write_end(&w);
	if (error == KERR_NONE)
		c->topics_seen = topics_version;
	return error;
}

enum kafka_error consumer_update(struct group *g, struct member_report *r,
				 struct consumer_member **member)
{
	bool has_new_subscription = r->old ? !consumer_same_topics(r->metadata, &r->old->metadata)
					   : r->metadata->subscribed_topic_names_count > 0 ||
						     r->metadata->subscribed_topic_regex.len > 0;
	struct member_progress next;
	struct consumer_member *m;
	struct coordinator_write w;
	enum kafka_error error = resolve_pattern(g, r);

	if (error == KERR_NONE)
		error = write_member(g, r, has_new_subscription);
	if (error != KERR_NONE)
		return error;
	/* It is a member now, and must expire even if the next write is refused. */
	m = *member = consumer_member(g, r->member_id);
	consumer_session_restart(m);
	if (g->consumer->is_share)
		error = share_find_new_partitions(g);
	if (error == KERR_NONE)
		error = consumer_group_assign(g);
	if (error != KERR_NONE)
		return error;
	if (consumer_progress(m, r->owned, has_new_subscription, r->arena, &next)) {
		r->has_new_partitions = !assignment_equal(&next.assigned, &m->progress.assigned);
		coordinator_write_begin(&w, &g->gp->base);
		consumer_write_progress(&w, g->id, m->id, &next);
		error = coordinator_write_end(&w);
		if (error == KERR_NONE)
			consumer_step_done(m);
	}
	await_revocation(m);
	return error;
}
