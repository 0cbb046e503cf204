/* A member of a group by the classic protocol: JoinGroup, SyncGroup, then heartbeats, until the
 * group is reshuffled. Eager assignors give everything up before they join; the cooperative one
 * gives up only what goes elsewhere, and then joins once more. */
#define SAY_PLACE "client/member"
#include "client/consumer/consumer_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"
#include "base/warning.h"
#include "client/consumer/classic.h"

#include <strings.h>

/* How long the leader waits for fresh metadata of the group's topics. */
#define MEMBER_TOPICS_WAIT_MS 3000
#define MEMBER_WATCHDOG_INTERVAL_MS 250

static void member_join(struct consumer *k);
static void member_sync(struct consumer *k, struct sync_group_request_assignment *assignments,
			size_t count);
static void member_assign(struct consumer *k);
static void member_timer(struct timer *t);
static void member_rejoin(struct consumer *k);

bool member_is_cooperative(const struct consumer *k)
{
	/* As Java: cooperative only if every offered assignor is. */
	for (size_t i = 0; i < k->member.assignor_count; i++)
		if (!assignor_is_cooperative(k->member.assignors[i]))
			return false;
	return true;
}

static void member_move(struct consumer *k, enum member_state state)
{
	static const char *const names[] = {
		"none", "start", "committing", "delayed", "joining",
		"assigning", "syncing", "stable", "left", "fatal",
	};

	if (k->member.state != state)
		say_debug("group %.*s: %s -> %s", STR(k->member.group), names[k->member.state],
			  names[state]);
	k->member.state = state;
}

void member_init(struct consumer *k)
{
	struct member *m = &k->member;
	const char *group = client_config_str(k->client->cfg, CC_GROUP_ID);
	const char *list = client_config_str(k->client->cfg, CC_PARTITION_ASSIGNMENT_STRATEGY);
	char *copy = xstrdup(list ? list : "range"), *at = copy, *word;

	m->group = str_of(group);
	m->id = xstrdup("");
	m->instance_id = client_config_str(k->client->cfg, CC_GROUP_INSTANCE_ID);
	m->generation = -1;
	m->timer.fire = member_timer;
	arena_init(&m->arena);
	arena_init(&m->heartbeat_arena);
	arena_init(&m->assign_arena);
	while ((word = strsep(&at, ", \t"))) {
		int a = *word ? assignor_parse(str_of(word)) : -1;

		if (*word && a < 0)
			warning(WARN_CONSEQUENCE,
				"partition.assignment.strategy: unknown assignor %s (supported: "
				"range, roundrobin, sticky, cooperative-sticky)",
				word);
		if (a >= 0 && m->assignor_count < ASSIGNOR_COUNT)
			m->assignors[m->assignor_count++] = (enum assignor)a;
	}
	if (m->assignor_count == 0)
		m->assignors[m->assignor_count++] = ASSIGNOR_RANGE;
	free(copy);
	m->is_modern =
		k->options.is_share ||
		strcasecmp(client_config_str(k->client->cfg, CC_GROUP_PROTOCOL), "consumer") == 0;
	if (m->is_modern)
		modern_init(k);
}

static void group_topics_release(struct consumer *k)
{
	struct member *m = &k->member;

	for (size_t i = 0; i < m->group_topic_count; i++)
		client_unwant_topic(k->client, m->group_topics[i]->name);
	free(m->group_topics);
	m->group_topics = NULL;
	m->group_topic_count = 0;
}

static void member_resign(struct consumer *k)
{
	k->member.is_leader = false;
	group_topics_release(k);
}

void member_fini(struct consumer *k)
{
	struct member *m = &k->member;

	group_topics_release(k);
	client_timer_stop(k->client, &m->timer);
	client_timer_stop(k->client, &m->heartbeat_watchdog);
	if (m->in_call)
		client_cancel(&m->call);
	if (m->in_heartbeat)
		client_cancel(&m->heartbeat);
	m->in_call = m->in_heartbeat = false;
	arena_fini(&m->arena);
	arena_fini(&m->heartbeat_arena);
	arena_fini(&m->assign_arena);
	if (m->is_modern)
		modern_fini(k);
	free(m->id);
}

static void member_set_id(struct member *m, struct str id)
{
	char *copy = xstrndup(id.data ? id.data : "", id.len);

	free(m->id);
	m->id = copy;
}

static struct classic_member member_classic(const struct consumer *k)
{
	const struct client_config *cfg = k->client->cfg;
	const struct member *m = &k->member;

	return (struct classic_member){
		.group = m->group,
		.id = str_of(m->id),
		.instance_id = str_of(m->instance_id),
		.protocol_type = STR_LIT("consumer"),
		.protocol_name = str_of(assignor_name(m->assignor)),
		.generation = m->generation,
		.session_timeout_ms = client_config_int(cfg, CC_SESSION_TIMEOUT_MS),
		.rebalance_timeout_ms = client_config_int(cfg, CC_MAX_POLL_INTERVAL_MS),
		.request_timeout_ms = client_config_int(cfg, CC_REQUEST_TIMEOUT_MS),
	};
}

static void member_again(struct consumer *k)
{
	struct member *m = &k->member;

	member_move(k, MEMBER_START);
	client_timer_start(k->client, &m->timer, client_backoff_ms(k->client, ++m->fail_count));
}

void member_fatal(struct consumer *k, int rc, int code, const struct err *why)
{
	struct err err = {0};

	if (why) {
		err = *why;
	} else {
		err_set(&err, E_KAFKA, "group %.*s: %s", STR(k->member.group),
			kafka_error_text(code));
		err.kafka_error = code;
	}
	member_move(k, MEMBER_FATAL);
	member_resign(k);
	client_timer_stop(k->client, &k->member.timer);
	/* Replaces an unreported error, after which the caller might poll forever. */
	k->err = err;
	k->err.code = rc;
	/* It sends no more heartbeats, so its partitions go to others, or have gone already. */
	member_lost(k);
}

const struct err *consumer_fatal_error(const struct consumer *k)
{
	return k->member.state == MEMBER_FATAL && k->err.code ? &k->err : NULL;
}

/* ---- Partitions given and taken -------------------------------------------------------------- */

typedef void (*partitions_told)(void *ctx, const struct position *partitions, size_t count);

/* Automatic commits fail silently, since the next one makes up for them, until partitions go. */
static void member_warn_uncommitted(struct consumer *k, bool (*pick)(struct kpart *))
{
	struct kpart *part;
	size_t count = 0;

	if (!k->settings.auto_commit || k->phase == CONSUMER_CLOSING)
		return;
	LIST_FOREACH (&k->part_list, part, struct kpart, link)
		count += pick(part) && part->was_handed_out && part_has_position(part) &&
			 part->position != part->committed;
	if (count > 0)
		warning(WARN_EVENT,
			"group %.*s: lost %zu partition%s with uncommitted offsets; "
			"records may be delivered again",
			STR(k->member.group), count, count == 1 ? "" : "s");
}

/* Tells about the partitions that `pick` says yes to, and removes them if wanted. */
static void member_tell(struct consumer *k, partitions_told tell, bool (*pick)(struct kpart *),
			bool remove)
{
	struct position *list = xcalloc(k->parts.count + 1, sizeof(*list));
	struct kpart *part;
	size_t count = 0;

	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		if (pick(part))
			list[count++] = (struct position){.topic = part->topic,
							  .partition = part->index,
							  .offset = part->position};
	if (tell && (count > 0 || (!remove && k->options.reports_empty_assignments)))
		tell(k->options.ctx, list, count);
	free(list);
	if (remove)
		member_warn_uncommitted(k, pick);
	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		if (remove && pick(part))
			consumer_part_remove(k, part);
}

static bool pick_all(struct kpart *part)
{
	(void)part;
	return true;
}
static bool pick_unkept(struct kpart *part)
{
	return !part->is_kept;
}
static bool pick_new(struct kpart *part)
{
	return part->is_new;
}

static void member_settle(struct consumer *k)
{
	if (k->options.settle)
		k->options.settle(k->options.ctx);
}

/* The group threw the member out: others may have its partitions already. Pending commits end here,
 * since a retry under the next generation would overwrite the new owners' offsets. */
void member_lost(struct consumer *k)
{
	k->member.lost_count++;
	commit_cancel(k);
	member_settle(k);
	member_tell(k, k->options.lost ? k->options.lost : k->options.revoked, pick_all, true);
	k->member.generation = -1;
}

void member_tell_assigned(struct consumer *k)
{
	member_tell(k, k->options.assigned, pick_new, false);
}

void member_tell_revoked(struct consumer *k)
{
	member_tell(k, k->options.revoked, pick_unkept, true);
}

/* Takes over a new assignment. */
static void member_take(struct consumer *k, const struct consumer_protocol_assignment *a)
{
	struct member *m = &k->member;
	struct kpart *part;
	bool has_revoked = false;

	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		part->is_kept = part->is_new = false;
	for (int32_t i = 0; i < a->assigned_partitions_count; i++)
		for (int32_t j = 0; j < a->assigned_partitions[i].partitions_count; j++) {
			struct str topic = a->assigned_partitions[i].topic;
			int32_t index = a->assigned_partitions[i].partitions[j];

			part = consumer_part(k, topic, index);
			if (!part) {
				part = consumer_part_add(k, topic, index);
				part->is_new = true;
			}
			part->is_kept = true;
		}
	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		has_revoked |= !part->is_kept;
	if (has_revoked)
		member_tell(k, k->options.revoked, pick_unkept, true);
	member_tell(k, k->options.assigned, pick_new, false);
	m->was_assigned = k->parts.count > 0;
	/* What we gave up can be given to others now. */
	if (has_revoked && member_is_cooperative(k))
		m->needs_rejoin = true;
}

/* ---- Joining --------------------------------------------------------------------------------- */

/* Also while the caller delays a rebalance: it must learn if the group goes on without it. */
static bool member_is_beating(const struct member *m)
{
	return m->state == MEMBER_STABLE || m->state == MEMBER_DELAYED;
}

static void heartbeat_schedule(struct consumer *k)
{
	if (member_is_beating(&k->member))
		client_timer_start(k->client, &k->member.timer,
				   client_config_int(k->client->cfg, CC_HEARTBEAT_INTERVAL_MS));
}

/* Begins a rebalance: commits, gives up (eager), joins. */
static void member_rejoin(struct consumer *k)
{
	struct member *m = &k->member;

	if (m->state == MEMBER_FATAL || m->state == MEMBER_NONE || k->phase == CONSUMER_CLOSING)
		return;
	client_timer_stop(k->client, &m->timer);
	m->needs_rejoin = false;
	if (m->join_began_ms == 0)
		m->join_began_ms = client_now(k->client);
	member_move(k, MEMBER_COMMITTING);
	if (m->generation >= 0 && member_commit(k)) {
		heartbeat_schedule(k);
		return;		/* member_committed() goes on */
	}
	member_committed(k);
}

/* True if a commit is under way, which ends in member_committed(). */
static bool member_auto_commit(struct consumer *k)
{
	if (!k->settings.auto_commit)
		return false;
	if (k->commit.state == COMMIT_IDLE)
		return commit_all(k);
	/* The commit in flight may not have the last positions. */
	k->commit.state = COMMIT_OUTDATED;
	return true;
}

bool member_commit(struct consumer *k)
{
	member_settle(k);
	if (k->options.delays_rebalance && k->options.delays_rebalance(k->options.ctx)) {
		member_move(k, MEMBER_DELAYED);
		return true;
	}
	return member_auto_commit(k);
}

void consumer_allow_rebalance(struct consumer *k)
{
	if (k->member.state != MEMBER_DELAYED)
		return;
	member_move(k, MEMBER_COMMITTING);
	if (!member_auto_commit(k))
		member_committed(k);
}

void member_committed(struct consumer *k)
{
	struct member *m = &k->member;

	if (m->is_modern) {
		modern_committed(k);
		return;
	}
	if (m->state != MEMBER_COMMITTING)
		return;
	if (!member_is_cooperative(k) && k->parts.count > 0) {
		/* The sticky assignor needs to know what we had: encoded before it is gone. */
		arena_reset(&m->arena);
		member_move(k, MEMBER_START);
		member_join(k);
		return;
	}
	member_join(k);
}

static void join_done(struct call *call);

static void member_join(struct consumer *k)
{
	struct member *m = &k->member;
	struct classic_member classic = member_classic(k);
	struct join_group_request_protocol *protocols;

	if (m->in_call)
		return;
	/* A heartbeat sent after the JoinGroup would time out and close their connection. */
	m->heartbeat.no_retry = true;
	if (m->in_heartbeat && m->heartbeat.state == CALL_WAITING) {
		client_cancel(&m->heartbeat);
		m->in_heartbeat = false;
	}
	arena_reset(&m->arena);
	protocols = WIRE_ARRAY(&m->arena, join_group_request_protocol, m->assignor_count);
	for (size_t i = 0; i < m->assignor_count; i++) {
		struct err err = {0};
		int rc = subscription_encode(k, m->assignors[i], &m->arena, &protocols[i].metadata,
					     &err);

		if (rc < 0) {
			member_fatal(k, rc, 0, &err);
			return;
		}
		protocols[i].name = str_of(assignor_name(m->assignors[i]));
	}
	m->call = classic_join_call(&classic, protocols, m->assignor_count, &m->arena);
	m->call.done = join_done;
	m->call.owner = k;
	if (!member_is_cooperative(k) && k->parts.count > 0)
		member_tell(k, k->options.revoked, pick_all, true);
	m->joined_subscription = k->subscription;
	if (m->join_began_ms == 0)
		m->join_began_ms = client_now(k->client);
	member_move(k, MEMBER_JOINING);
	m->in_call = true;
	/* A new group waits for more members: group.initial.rebalance.delay.ms, 3 s by itself. The
	 * connection to its coordinator may have to be set up first. */
	client_timer_start(k->client, &m->timer,
			   CLIENT_SILENCE_MS + 1000 +
				   CLIENT_CONNECT_TRIPS * client_round_trip_ms(k->client));
	client_request(k->client, &m->call);
}

/* What an error of the group means for the member. Returns true if it was dealt with. */
static bool member_handle(struct consumer *k, int code)
{
	struct member *m = &k->member;

	switch (classic_outcome_of(code)) {
	case CLASSIC_REBALANCE:
		member_rejoin(k);
		return true;
	case CLASSIC_UNKNOWN:
		member_set_id(m, STR_LIT(""));
		__attribute__((fallthrough));
	case CLASSIC_OUTDATED:
		member_lost(k);
		member_rejoin(k);
		return true;
	case CLASSIC_RETRY:
		member_again(k);
		return true;
	default:
		return false;
	}
}

void member_error(struct consumer *k, int code)
{
	struct member *m = &k->member;

	if (member_awaits_commit(m) || m->state == MEMBER_NONE || k->phase == CONSUMER_CLOSING)
		return;
	if (m->is_modern) {
		modern_commit_error(k, code);
		return;
	}
	if (m->state != MEMBER_STABLE)
		return;		/* a rebalance is under way already */
	if (code == KERR_REBALANCE_IN_PROGRESS || code == KERR_UNKNOWN_MEMBER_ID ||
	    code == KERR_ILLEGAL_GENERATION)
		member_handle(k, code);
	else if (code == KERR_FENCED_INSTANCE_ID)
		member_fatal(k, E_KAFKA, code, NULL);
}

/* Members of the group, as the leader sees them. */
static int join_members(struct consumer *k, const struct join_group_response *r)
{
	struct member *m = &k->member;

	arena_fini(&m->assign_arena);
	arena_init(&m->assign_arena);
	m->member_count = (size_t)r->members_count;
	m->members = arena_array(&m->assign_arena, m->member_count + 1, sizeof(*m->members));
	for (size_t i = 0; i < m->member_count; i++) {
		const struct join_group_response_member *from = &r->members[i];
		struct slice copy = {
			NULL,
			arena_memdup(&m->assign_arena, from->metadata.data, from->metadata.len),
			from->metadata.len};
		int rc;

		m->members[i].id = str_dup(&m->assign_arena, from->member_id);
		m->members[i].instance_id = str_dup(&m->assign_arena, from->group_instance_id);
		m->members[i].generation = -1;
		rc = subscription_decode(copy, m->assignor, &m->assign_arena, &m->members[i]);
		if (rc < 0) {
			warning(WARN_EVENT, "group %.*s: member %.*s: subscription: %s",
				STR(m->group), STR(from->member_id), err_text(rc));
			m->members[i].topic_count = 0;
		}
	}
	return 0;
}

/* Collects the topics that the members subscribe to, and keeps them in the metadata cache. The
 * previous generation's are released last, so that topics in both keep their cached metadata. */
static void group_topics_update(struct consumer *k)
{
	struct member *m = &k->member;
	const struct client_topic **topics;
	size_t count = 0, name_count = 0;
	struct str *names;

	for (size_t i = 0; i < m->member_count; i++)
		name_count += m->members[i].topic_count;
	names = xcalloc(name_count + 1, sizeof(*names));
	for (size_t i = 0, n = 0; i < m->member_count; i++)
		for (size_t j = 0; j < m->members[i].topic_count; j++)
			names[n++] = m->members[i].topics[j];
	qsort(names, name_count, sizeof(*names), str_order);
	topics = xcalloc(name_count + 1, sizeof(const struct client_topic *));
	for (size_t i = 0; i < name_count; i++) {
		if (i > 0 && str_eq(names[i], names[i - 1]))
			continue;
		client_want_topic(k->client, names[i], false);
		topics[count++] = client_topic(k->client, names[i]);
	}
	free(names);
	group_topics_release(k);
	m->group_topics = topics;
	m->group_topic_count = count;
}

/* True if the leader subscribes to every topic of the group, and has metadata for each. */
static bool group_topics_are_current(const struct consumer *k)
{
	const struct member *m = &k->member;

	for (size_t i = 0; i < m->group_topic_count; i++) {
		const struct client_topic *t = m->group_topics[i];

		if ((!t->is_known && !t->error) || k->topic_count == 0 ||
		    !bsearch(&t->name, k->topics, k->topic_count, sizeof(*k->topics), str_order))
			return false;
	}
	return true;
}

static void join_joined(struct consumer *k, const struct join_group_response *r)
{
	struct member *m = &k->member;
	int assignor = assignor_parse(r->protocol_name);

	if (assignor < 0) {
		member_fatal(k, E_KAFKA, KERR_INCONSISTENT_GROUP_PROTOCOL, NULL);
		return;
	}
	member_set_id(m, r->member_id);
	m->generation = r->generation_id;
	m->assignor = (enum assignor)assignor;
	m->is_leader = str_eq(r->leader, r->member_id);
	m->fail_count = 0;
	m->member_count = 0;
	if (!m->is_leader) {
		group_topics_release(k);
		member_sync(k, NULL, 0);
		return;
	}
	m->skips_assignment = r->skip_assignment;
	(void)join_members(k, r);
	group_topics_update(k);
	member_move(k, MEMBER_ASSIGNING);
	if (group_topics_are_current(k)) {
		member_assign(k);
		return;
	}
	/* Assign when all of them are refreshed, or from the cache if that takes too long. */
	m->refresh_number = k->client->meta.begun_count + 1;
	client_refresh(k->client);
	client_timer_start(k->client, &m->timer, MEMBER_TOPICS_WAIT_MS);
}

static void join_done(struct call *call)
{
	struct consumer *k = call->owner;
	struct member *m = &k->member;
	const struct join_group_response *r = call->response;
	int code;

	m->in_call = false;
	client_timer_stop(k->client, &m->timer);
	if (call->rc < 0) {
		struct err err = call->err;

		call_fini(call);
		if (err.code == E_UNREACHABLE || err.code == E_INTERRUPTED) {
			consumer_error(k, err.code, &err);
			member_again(k);
		} else {
			member_fatal(k, err.code, 0, &err);
		}
		return;
	}
	code = r->error_code;
	if (code == KERR_NONE) {
		join_joined(k, r);
		/* The call may be in use again. */
		if (!m->in_call)
			call_fini(call);
		return;
	}
	if (code == KERR_MEMBER_ID_REQUIRED)
		member_set_id(m, r->member_id);
	call_fini(call);
	if (code == KERR_MEMBER_ID_REQUIRED)
		member_join(k);
	else if (!member_handle(k, code))
		member_fatal(k, E_KAFKA, code, NULL);
}

/* ---- Assigning ------------------------------------------------------------------------------- */

/* The group's topics that exist, with their partition counts. */
static size_t assign_topics(struct consumer *k, struct assign_topic **out)
{
	struct member *m = &k->member;
	size_t count = 0;

	*out = arena_array(&m->assign_arena, m->group_topic_count + 1, sizeof(**out));
	for (size_t i = 0; i < m->group_topic_count; i++) {
		const struct client_topic *t = m->group_topics[i];

		if (t->is_known)
			(*out)[count++] = (struct assign_topic){t->name, t->partition_count};
	}
	return count;
}

/* The partition counts of the group's topics: a change calls for a new assignment. */
static uint64_t assign_hash(struct consumer *k)
{
	const struct member *m = &k->member;
	uint64_t hash = 0;

	for (size_t i = 0; i < m->group_topic_count; i++) {
		const struct client_topic *t = m->group_topics[i];

		if (t->is_known)
			hash += hash_bytes(t->name.data, t->name.len) *
				(uint64_t)t->partition_count;
	}
	return hash;
}

static bool assign_is_outdated(struct consumer *k)
{
	return k->member.is_leader && k->member.topics_hash != assign_hash(k);
}

static void member_assign(struct consumer *k)
{
	struct member *m = &k->member;
	struct assign_topic *topics;
	struct sync_group_request_assignment *assignments;
	size_t count;

	if (m->state != MEMBER_ASSIGNING || !m->is_leader)
		return;
	client_timer_stop(k->client, &m->timer);
	count = assign_topics(k, &topics);
	m->topics_hash = assign_hash(k);
	arena_reset(&m->arena);
	/* A static member that was restarted leads its group again, and the assignment stays. */
	if (m->skips_assignment) {
		member_sync(k, NULL, 0);
		return;
	}
	assignor_run(m->assignor, m->members, m->member_count, topics, count, &m->assign_arena);
	assignments = WIRE_ARRAY(&m->arena, sync_group_request_assignment, m->member_count);
	for (size_t i = 0; i < m->member_count; i++) {
		struct err err = {0};
		int rc = assignment_encode(&m->members[i], topics, &m->arena,
					   &assignments[i].assignment, &err);

		if (rc < 0) {
			member_fatal(k, rc, 0, &err);
			return;
		}
		assignments[i].member_id = m->members[i].id;
	}
	member_sync(k, assignments, m->member_count);
}

static void sync_done(struct call *call)
{
	struct consumer *k = call->owner;
	struct member *m = &k->member;
	const struct sync_group_response *r = call->response;
	struct consumer_protocol_assignment a;
	size_t used;
	int rc;

	m->in_call = false;
	if (call->rc < 0) {
		struct err err = call->err;

		call_fini(call);
		if (err.code == E_UNREACHABLE || err.code == E_INTERRUPTED)
			member_again(k);
		else
			member_fatal(k, err.code, 0, &err);
		return;
	}
	if (r->error_code) {
		int code = r->error_code;

		call_fini(call);
		if (!member_handle(k, code))
			member_fatal(k, E_KAFKA, code, NULL);
		return;
	}
	WIRE_INIT(consumer_protocol_assignment, &a);
	rc = 0;
	if (r->assignment.len >= 2)
		rc = message_decode(&consumer_protocol_assignment_desc,
				    MIN((int16_t)be16(r->assignment.data),
					(int16_t)3),
				    (struct slice){r->assignment.buf, r->assignment.data + 2,
						   r->assignment.len - 2},
				    &used, &call->arena, &a, NULL);
	if (rc < 0) {
		call_fini(call);
		member_fatal(k, E_KAFKA, KERR_INCONSISTENT_GROUP_PROTOCOL, NULL);
		return;
	}
	member_move(k, MEMBER_STABLE);
	m->fail_count = 0;
	k->stats.rebalance_count++;
	k->stats.join_ms += client_now(k->client) - m->join_began_ms;
	m->join_began_ms = 0;
	m->joined_ms = client_now(k->client);
	member_renew_session(k, m->joined_ms);
	member_take(k, &a);
	call_fini(call);
	commit_start_timer(k);
	if (m->needs_rejoin || m->joined_subscription != k->subscription ||
	    assign_is_outdated(k))
		member_rejoin(k);
	else
		heartbeat_schedule(k);
	consumer_pump(k);
}

static void member_sync(struct consumer *k, struct sync_group_request_assignment *assignments,
			size_t count)
{
	struct member *m = &k->member;
	struct classic_member classic = member_classic(k);

	if (m->in_call)
		return;
	if (m->state != MEMBER_ASSIGNING)
		arena_reset(&m->arena);
	call_fini(&m->call);
	m->call = classic_sync_call(&classic, assignments, count, &m->arena);
	m->call.done = sync_done;
	m->call.owner = k;
	member_move(k, MEMBER_SYNCING);
	m->in_call = true;
	client_request(k->client, &m->call);
}

/* ---- Heartbeats ------------------------------------------------------------------------------ */

/* The newer protocols do not tell a member its session timeout. The client's default equals the
 * brokers', and a longer session shows in the heartbeat interval. */
static int64_t member_session_timeout_ms(const struct consumer *k)
{
	return MAX(client_config_int(k->client->cfg, CC_SESSION_TIMEOUT_MS),
		   3 * k->member.modern.interval_ms);
}

/* A heartbeat's retry needs a coordinator lookup and new connections, whose own timeouts add up to
 * more than a session. So a step that has been silent for half of the session's remainder is
 * abandoned, which leaves time for further attempts. Once the session is over, the usual timeouts
 * give a link that is only slow its chance. */
static void heartbeat_watch(struct timer *timer)
{
	struct consumer *k = CONTAINER_OF(timer, struct consumer, member.heartbeat_watchdog);
	struct member *m = &k->member;
	struct client *c = k->client;
	const struct call *call = &m->heartbeat;
	int64_t remaining_ms = m->session_end_ms - clock_wall_ms();

	if (!m->in_heartbeat || !member_is_beating(m) || remaining_ms <= 0)
		return;
	client_timer_start(c, timer, MEMBER_WATCHDOG_INTERVAL_MS);
	/* Nothing has failed so far, so the link may only be congested. */
	if (call->state == CALL_SENT && !call->err.code)
		return;
	if (call->state == CALL_WAITING)
		call = coord_lookup(call);
	if (call)
		call_limit_silence(call, MAX(remaining_ms / 2, client_patience_ms(c)));
}

void member_send_heartbeat(struct consumer *k)
{
	struct member *m = &k->member;
	int64_t request_timeout_ms = client_config_int(k->client->cfg, CC_REQUEST_TIMEOUT_MS);

	m->heartbeat.target = TO_GROUP(m->group);
	m->heartbeat.timeout_ms = -1;
	m->heartbeat.attempt_ms =
		classic_heartbeat_timeout_ms(member_session_timeout_ms(k), request_timeout_ms);
	m->heartbeat.is_group = true;
	m->heartbeat.owner = k;
	m->in_heartbeat = true;
	m->heartbeat_watchdog.fire = heartbeat_watch;
	client_timer_start(k->client, &m->heartbeat_watchdog, MEMBER_WATCHDOG_INTERVAL_MS);
	client_request(k->client, &m->heartbeat);
}

void member_renew_session(struct consumer *k, int64_t confirmed_ms)
{
	int64_t age_ms = client_now(k->client) - confirmed_ms;

	k->member.session_end_ms = clock_wall_ms() - age_ms + member_session_timeout_ms(k);
	k->member.has_warned_of_session = false;
}

bool member_check_session(struct consumer *k)
{
	struct member *m = &k->member;
	/* A cooperative member keeps its partitions during a rebalance. */
	bool owns_partitions = m->generation > 0 && k->parts.count > 0;

	if (!owns_partitions || clock_wall_ms() < m->session_end_ms)
		return true;
	if (m->heartbeat.err.code && !m->has_warned_of_session) {
		m->has_warned_of_session = true;
		warning(WARN_EVENT,
			"group %.*s: session expired, pausing until the coordinator responds: %s",
			STR(m->group), m->heartbeat.err.text);
	}
	return false;
}

static void heartbeat_prepare(struct call *call, int16_t version)
{
	struct consumer *k = call->owner;
	struct member *m = &k->member;
	struct classic_member classic = member_classic(k);

	arena_reset(&m->heartbeat_arena);
	call->request = classic_heartbeat_request(&classic, version, &m->heartbeat_arena);
}

static void heartbeat_done(struct call *call)
{
	struct consumer *k = call->owner;
	struct member *m = &k->member;
	const struct heartbeat_response *r = call->response;
	int code = call->rc == 0 ? r->error_code : 0;
	int rc = call->rc;
	struct err err = call->err;

	m->in_heartbeat = false;
	call_fini(call);
	if (!member_is_beating(m))
		return;
	if (m->state == MEMBER_DELAYED && code == KERR_REBALANCE_IN_PROGRESS)
		code = KERR_NONE;
	if (rc == E_AUTH) {
		member_fatal(k, rc, 0, &err);
		return;
	}
	if (rc < 0)
		client_forget_coordinator(k->client, TARGET_GROUP, m->group);
	else if (code == KERR_NONE)
		member_renew_session(k, call->sent_ms);
	if (code && code != KERR_NONE && !member_handle(k, code)) {
		member_fatal(k, E_KAFKA, code, NULL);
		return;
	}
	heartbeat_schedule(k);
}

static void member_heartbeat(struct consumer *k)
{
	struct member *m = &k->member;

	if (m->in_heartbeat)
		return;
	m->heartbeat = (struct call){
		.api_key = API_HEARTBEAT,
		.prepare = heartbeat_prepare,
		.done = heartbeat_done,
	};
	member_send_heartbeat(k);
}

void consumer_check_poll_interval(struct consumer *k)
{
	struct member *m = &k->member;
	int64_t max_ms = client_config_int(k->client->cfg, CC_MAX_POLL_INTERVAL_MS);
	struct err err = {0};

	/* consumer_close() leaves by itself, after its last commit. */
	if (!member_is_beating(m) || k->phase != CONSUMER_ACTIVE ||
	    k->options.ignores_poll_interval || client_now(k->client) - m->last_poll_ms <= max_ms)
		return;
	warning(WARN_EVENT, "group %.*s: max.poll.interval.ms exceeded, leaving the group",
		STR(m->group));
	if (member_leave(k, &err) < 0)
		say_debug("%s", err.text);
}

static void member_timer(struct timer *t)
{
	struct consumer *k = CONTAINER_OF(t, struct consumer, member.timer);
	struct member *m = &k->member;

	switch (m->state) {
	case MEMBER_START:
		if (m->is_modern)
			modern_heartbeat(k);
		else
			member_join(k);
		return;
	case MEMBER_JOINING:
		if (m->is_modern)	/* again, after a backoff */
			modern_heartbeat(k);
		else if (client_coordinator(k->client, TARGET_GROUP, m->group) < 0)
			client_timer_start(k->client, t, CLIENT_SILENCE_MS);
		else
			warning(WARN_EVENT,
				"group %.*s is waiting for its other members to rejoin; one that "
				"exited without leaving is awaited until its session expires",
				STR(m->group));
		return;
	case MEMBER_ASSIGNING:
		member_assign(k);
		return;
	default:
		if (!member_is_beating(m))
			return;
	}
	consumer_check_poll_interval(k);
	if (m->state == MEMBER_LEFT)
		return;
	if (m->is_modern)
		modern_heartbeat(k);
	else
		member_heartbeat(k);
}

/* ---- From outside ---------------------------------------------------------------------------- */

void member_subscribe(struct consumer *k)
{
	struct member *m = &k->member;

	if (str_is_null(m->group))
		return;
	if (m->state == MEMBER_NONE || m->state == MEMBER_FATAL) {
		member_move(k, MEMBER_START);
		m->last_poll_ms = client_now(k->client);
		client_timer_start(k->client, &m->timer, 0);
	} else if (m->is_modern) {
		modern_subscribe(k);
	} else if (m->state == MEMBER_STABLE) {
		member_rejoin(k);
	}
}

void member_metadata(struct consumer *k)
{
	struct member *m = &k->member;

	if (m->is_modern)
		modern_metadata(k);
	else if (m->state == MEMBER_ASSIGNING && k->client->meta.answered >= m->refresh_number)
		member_assign(k);
	else if (m->state == MEMBER_STABLE && assign_is_outdated(k))
		member_rejoin(k);
}

void member_poll(struct consumer *k)
{
	struct member *m = &k->member;

	m->last_poll_ms = client_now(k->client);
	if (m->state == MEMBER_LEFT) {
		member_move(k, MEMBER_START);
		client_timer_start(k->client, &m->timer, 0);
	}
}

/* ---- Leaving --------------------------------------------------------------------------------- */

int member_leave(struct consumer *k, struct err *err)
{
	struct member *m = &k->member;
	bool is_dynamic = *m->id && m->state != MEMBER_FATAL && m->state != MEMBER_NONE &&
			  (m->is_modern ? m->generation > 0 : !m->instance_id);
	bool is_closing = k->phase == CONSUMER_CLOSING;
	int rc = 0;

	client_timer_stop(k->client, &m->timer);
	if (m->in_call)
		client_cancel(&m->call);
	if (m->in_heartbeat)
		client_cancel(&m->heartbeat);
	m->in_call = m->in_heartbeat = false;
	member_resign(k);	/* first: leave_send() runs the loop, which may deliver metadata */
	if (is_dynamic)
		rc = leave_send(k, is_closing, err);
	if (is_closing) {
		member_tell(k, k->options.revoked, pick_all, true);
	} else {
		member_lost(k);
		if (!m->is_modern)
			member_set_id(m, STR_LIT(""));
	}
	m->generation = -1;
	member_move(k, is_closing ? MEMBER_NONE : MEMBER_LEFT);
	return rc;
}
