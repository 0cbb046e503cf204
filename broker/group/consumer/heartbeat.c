/* ConsumerGroupHeartbeat: members of the consumer protocol join, go on, and leave. */
#include "group/share/group.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "config/assignors.h"
#include "wire/codec.h"

#define SAY_PLACE "broker/group"

/* ---- Refusals -------------------------------------------------------------------------------- */

static enum kafka_error check_assignor(struct consumer_heartbeat_call *h,
				       const struct config *config)
{
	size_t count;
	const char *const *names = config_list(config, CONFIG_GROUP_CONSUMER_ASSIGNORS, &count);
	struct str wanted = h->request->server_assignor;
	char *known = arena_strdup(h->call.arena, "");

	if (str_is_null(wanted))
		return KERR_NONE;
	for (size_t i = 0; i < count; i++) {
		const char *name = config_assignor_name(CONFIG_GROUP_CONSUMER_ASSIGNORS, names[i]);

		if (str_is(wanted, name))
			return KERR_NONE;
		known = arena_printf(h->call.arena, "%s%s%s", known, i ? ", " : "", name);
	}
	return REFUSE(h, KERR_UNSUPPORTED_ASSIGNOR,
		      "ServerAssignor %.*s is not supported. Supported assignors: %s.", STR(wanted),
		      known);
}

static const char *kind_of(const struct consumer_heartbeat_call *h)
{
	return h->is_share ? "share" : "consumer";
}

static bool is_of_kind(const struct consumer_heartbeat_call *h, const struct group *g)
{
	return g && g->consumer && g->consumer->is_share == h->is_share;
}

static enum kafka_error check_share_request(struct consumer_heartbeat_call *h)
{
	const struct consumer_group_heartbeat_request *r = h->request;

	if (text_is_blank(r->member_id))
		return REFUSE(h, KERR_INVALID_REQUEST, "MemberId can't be empty.");
	if (r->group_id.len == 0 || text_is_blank(r->group_id))
		return REFUSE(h, KERR_INVALID_REQUEST, "GroupId can't be empty.");
	if (text_is_blank(r->rack_id))
		return REFUSE(h, KERR_INVALID_REQUEST, "RackId can't be empty.");
	if (r->member_epoch == 0 && r->subscribed_topic_names_count <= 0)
		return REFUSE(h, KERR_INVALID_REQUEST,
			      "SubscribedTopicNames must be set in first request.");
	if (r->member_epoch < EPOCH_LEFT)
		return REFUSE(h, KERR_INVALID_REQUEST, "MemberEpoch is invalid.");
	return KERR_NONE;
}

static enum kafka_error check_request(struct consumer_heartbeat_call *h,
				      const struct config *config)
{
	const struct consumer_group_heartbeat_request *r = h->request;
	const char *why = NULL;

	if (h->is_share)
		return check_share_request(h);
	if (r->member_id.len == 0 && (h->call.version >= 1 || r->member_epoch != 0))
		why = "MemberId can't be empty.";
	else if (r->group_id.len == 0 || text_is_blank(r->group_id))
		why = "GroupId can't be empty.";
	else if (text_is_blank(r->instance_id))
		why = "InstanceId can't be empty.";
	else if (text_is_blank(r->rack_id))
		why = "RackId can't be empty.";
	else if (r->member_epoch == 0 && r->rebalance_timeout_ms == -1)
		why = "RebalanceTimeoutMs must be provided in first request.";
	else if (r->member_epoch == 0 && r->topic_partitions_count != 0)
		why = "TopicPartitions must be empty when (re-)joining.";
	else if (r->member_epoch == 0 && r->subscribed_topic_names_count < 0 &&
		 str_is_null(r->subscribed_topic_regex))
		why = "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when "
		      "(re-)joining.";
	else if (r->member_epoch == EPOCH_AWAY && str_is_null(r->instance_id))
		why = "InstanceId can't be null.";
	else if (r->member_epoch < EPOCH_AWAY)
		why = "MemberEpoch is invalid.";
	if (why)
		return REFUSE(h, KERR_INVALID_REQUEST, "%s", why);
	return check_assignor(h, config);
}

static enum kafka_error refuse_unknown(struct consumer_heartbeat_call *h)
{
	return REFUSE(h, KERR_UNKNOWN_MEMBER_ID, "Member %.*s is not a member of group %.*s.",
		      STR(h->request->member_id), STR(h->request->group_id));
}

/* The member that an instance id belongs to, if it is the one that asks. */
static enum kafka_error find_static(struct consumer_heartbeat_call *h, const struct group *g,
				    struct consumer_member **m)
{
	struct str instance_id = h->request->instance_id, id = h->request->member_id;

	*m = consumer_static_member(g, instance_id);
	if (!*m)
		return REFUSE(h, KERR_UNKNOWN_MEMBER_ID, "Instance id %.*s is unknown.",
			      STR(instance_id));
	if (str_eq((*m)->id, id))
		return KERR_NONE;
	return REFUSE(h, KERR_FENCED_INSTANCE_ID,
		      "Static member %.*s with instance id %.*s was fenced by member %.*s.",
		      STR(id), STR(instance_id), STR((*m)->id));
}

/* ---- Leaving --------------------------------------------------------------------------------- */

/* It keeps its partitions, and has the rest of its session to come back. */
static enum kafka_error member_goes_away(struct consumer_member *m)
{
	struct member_progress away = m->progress;
	struct coordinator_write w;
	enum kafka_error error;

	away.epoch = EPOCH_AWAY;
	away.state = PROGRESS_STABLE;
	away.revoking = (struct assignment){0};
	away.assigned = assignment_copy(&m->progress.assigned);
	for (size_t i = 0; i < away.assigned.count; i++)
		away.assigned.items[i].epoch = 0;
	coordinator_write_begin(&w, &m->group->gp->base);
	consumer_write_progress(&w, m->group->id, m->id, &away);
	error = coordinator_write_end(&w);
	assignment_fini(&away.assigned);
	if (error == KERR_NONE)
		consumer_step_done(m);
	return error;
}

static enum kafka_error leave(struct group *g, struct consumer_heartbeat_call *h)
{
	const struct consumer_group_heartbeat_request *r = h->request;
	struct consumer_member *m;
	enum kafka_error error;

	if (!g)
		return REFUSE(h, KERR_GROUP_ID_NOT_FOUND, "Group %.*s not found.",
			      STR(r->group_id));
	if (!is_of_kind(h, g))
		return REFUSE(h, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a %s group.",
			      STR(r->group_id), kind_of(h));
	if (str_is_null(r->instance_id)) {
		m = consumer_member(g, r->member_id);
		if (!m)
			return refuse_unknown(h);
	} else {
		error = find_static(h, g, &m);
		if (error != KERR_NONE)
			return error;
	}
	h->response->member_id = r->member_id;
	h->response->member_epoch = r->member_epoch;
	if (r->member_epoch == EPOCH_AWAY)
		return member_goes_away(m);
	say_info("group %.*s: member %.*s left", STR(g->id), STR(m->id));
	return consumer_remove(m);
}

/* ---- Joining and going on -------------------------------------------------------------------- */

static enum kafka_error check_epoch(struct consumer_heartbeat_call *h,
				    const struct consumer_member *m, const struct assignment *owned)
{
	int32_t given = h->request->member_epoch, known = m->progress.epoch;

	if (given > known)
		return REFUSE(h, KERR_FENCED_MEMBER_EPOCH,
			      "The %s group member has a greater member epoch (%d) than the one "
			      "known by the group coordinator (%d). The member must abandon all "
			      "its partitions and rejoin.",
			      kind_of(h), given, known);
	/* If our last answer was lost, it does not know its new epoch. */
	if (given < known &&
	    (given != m->progress.previous_epoch ||
	     (!h->is_share && (!owned || !assignment_contains(&m->progress.assigned, owned)))))
		return REFUSE(h, KERR_FENCED_MEMBER_EPOCH,
			      "The %s group member has a smaller member epoch (%d) than the one "
			      "known by the group coordinator (%d)%s. The member must abandon all "
			      "its partitions and rejoin.",
			      kind_of(h), given, known,
			      h->is_share ? arena_printf(h->call.arena,
							 ", and it does not match the previous "
							 "member epoch (%d)",
							 m->progress.previous_epoch)
					  : "");
	return KERR_NONE;
}

/* Who asks. NULL without an error: a new member. It may be the one whose place the new one takes:
 * then its id is another. */
static enum kafka_error find_member(struct consumer_heartbeat_call *h, const struct group *g,
				    const struct assignment *owned, struct consumer_member **m)
{
	const struct consumer_group_heartbeat_request *r = h->request;
	enum kafka_error error;

	*m = NULL;
	if (g && !is_of_kind(h, g))
		return REFUSE(h, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a %s group.",
			      STR(r->group_id), kind_of(h));
	if (!g)
		return REFUSE(h, KERR_GROUP_ID_NOT_FOUND, "%s group %.*s not found.",
			      h->is_share ? "Share" : "Consumer", STR(r->group_id));
	if (str_is_null(r->instance_id)) {
		*m = consumer_member(g, r->member_id);
		if (!*m)
			return r->member_epoch == 0 ? KERR_NONE : refuse_unknown(h);
		return r->member_epoch == 0 ? KERR_NONE : check_epoch(h, *m, owned);
	}
	if (r->member_epoch > 0) {
		error = find_static(h, g, m);
		return error == KERR_NONE ? check_epoch(h, *m, owned) : error;
	}
	*m = consumer_static_member(g, r->instance_id);
	if (!*m) {
		*m = consumer_member(g, r->member_id);
		return KERR_NONE;
	}
	/* The same member may come twice, if it did not get its answer. */
	if (!str_eq((*m)->id, r->member_id) && (*m)->progress.epoch != EPOCH_AWAY &&
	    !consumer_is_classic(*m))
		return REFUSE(h, KERR_UNRELEASED_INSTANCE_ID,
			      "Static member %.*s with instance id %.*s cannot join the group "
			      "because the instance id is owned by %.*s member.",
			      STR(r->member_id), STR(r->instance_id), STR((*m)->id));
	return KERR_NONE;
}

/* A pattern that the group already has was accepted before. */
static enum kafka_error check_pattern(struct consumer_heartbeat_call *h, const struct group *g)
{
	struct str pattern = h->request->subscribed_topic_regex;
	const char *why;

	if (pattern.len == 0 || (is_of_kind(h, g) && consumer_pattern(g->consumer, pattern)))
		return KERR_NONE;
	why = topic_pattern_error(pattern);
	if (!why)
		return KERR_NONE;
	return REFUSE(h, KERR_INVALID_REGULAR_EXPRESSION,
		      "SubscribedTopicRegex `%.*s` is not a valid regular expression: %s.",
		      STR(pattern), why);
}

static int name_order(const void *a, const void *b)
{
	return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* What a member has said until now, and says now: fields that are null are as they were. */
static struct consumer_group_member_metadata_value
metadata_after_request(const struct consumer_heartbeat_call *h, const struct consumer_member *m)
{
	const struct consumer_group_heartbeat_request *r = h->request;
	struct consumer_group_member_metadata_value v;

	if (m)
		v = m->metadata;
	else
		consumer_metadata_init(&v);
	v.client_id = h->client_id;
	v.client_host = h->client_host;
	v.classic_member_metadata = NULL;
	if (!str_is_null(r->instance_id))
		v.instance_id = r->instance_id;
	if (!str_is_null(r->rack_id))
		v.rack_id = r->rack_id;
	if (r->rebalance_timeout_ms != -1)
		v.rebalance_timeout_ms = r->rebalance_timeout_ms;
	if (!str_is_null(r->server_assignor))
		v.server_assignor = r->server_assignor;
	if (!str_is_null(r->subscribed_topic_regex))
		v.subscribed_topic_regex = r->subscribed_topic_regex;
	else if (str_is_null(v.subscribed_topic_regex))
		v.subscribed_topic_regex = STR_LIT("");
	if (r->subscribed_topic_names_count >= 0) {
		size_t count = (size_t)r->subscribed_topic_names_count, distinct = 0;
		struct str *names = arena_array(h->call.arena, count + 1, sizeof(*names));

		if (count > 0)
			memcpy(names, r->subscribed_topic_names, count * sizeof(*names));
		qsort(names, count, sizeof(*names), name_order);
		for (size_t i = 0; i < count; i++)
			if (distinct == 0 || !str_eq(names[distinct - 1], names[i]))
				names[distinct++] = names[i];
		v.subscribed_topic_names = names;
		v.subscribed_topic_names_count = (int32_t)distinct;
	}
	return v;
}

/* What a member has now, and how it is to go on. */
static void answer_member(struct consumer_heartbeat_call *h, const struct consumer_member *m,
			  bool with_assignment)
{
	struct consumer_group_heartbeat_response *out = h->response;
	const struct assignment *a = &m->progress.assigned;
	struct consumer_group_heartbeat_response_assignment *assignment;

	out->member_id = str_dup(h->call.arena, m->id);
	out->member_epoch = m->progress.epoch;
	out->heartbeat_interval_ms =
		(int32_t)consumer_config_ms(m->group, GROUP_CONFIG_CONSUMER_HEARTBEAT_INTERVAL_MS);
	if (!with_assignment)
		return;
	assignment = WIRE_NEW(h->call.arena, consumer_group_heartbeat_response_assignment);
	assignment->topic_partitions =
		arena_array(h->call.arena, a->count + 1, sizeof(*assignment->topic_partitions));
	for (size_t from = 0, to; from < a->count; from = to) {
		to = assignment_topic_end(a, from);
		assignment->topic_partitions[assignment->topic_partitions_count++] =
			(struct consumer_group_heartbeat_response_topic_partitions){
				.topic_id = a->items[from].topic_id,
				.partitions = assignment_partitions(a, from, to, h->call.arena),
				.partitions_count = (int32_t)(to - from),
			};
	}
	out->assignment = assignment;
}

/* A group that is new, or was one of the classic protocol. */
static enum kafka_error begin_group(struct consumer_heartbeat_call *h, struct group_partition *gp,
				    struct group **g)
{
	struct str id = h->request->group_id;
	struct coordinator_write w;
	enum kafka_error error;

	if (*g && ((*g)->streams || h->is_share || group_is_share(*g)))
		return REFUSE(h, KERR_GROUP_ID_NOT_FOUND, "Group %.*s is not a %s group.", STR(id),
			      kind_of(h));
	if (*g && (*g)->state != GROUP_EMPTY) {
		error = consumer_take_over(*g, h);
		*g = group_find(gp, id);
		return error;
	}
	if (*g) {
		coordinator_write_begin(&w, &gp->base);
		group_write_group_tombstone(&w, id);
		error = coordinator_write_end(&w);
		if (error != KERR_NONE)
			return error;
		*g = group_find(gp, id); /* it is gone if it had no offsets */
	}
	if (!*g)
		*g = group_new(gp, id);
	consumer_group_of(*g, h->is_share);
	return KERR_NONE;
}

/* NULL: the member did not say what it has. */
static const struct assignment *owned_partitions(const struct consumer_heartbeat_call *h,
						 struct assignment *owned)
{
	const struct consumer_group_heartbeat_request *r = h->request;

	if (r->topic_partitions_count < 0)
		return NULL;
	for (int32_t i = 0; i < r->topic_partitions_count; i++)
		for (int32_t j = 0; j < r->topic_partitions[i].partitions_count; j++)
			assignment_add(owned, h->call.arena, r->topic_partitions[i].topic_id,
				       r->topic_partitions[i].partitions[j], 0);
	assignment_sort(owned);
	return owned;
}

static enum kafka_error join_or_go_on(struct group_partition *gp, struct consumer_heartbeat_call *h)
{
	const struct consumer_group_heartbeat_request *r = h->request;
	/* It says all of itself, as after an error: then it is told all that it has. */
	bool is_full =
		(h->is_share ||
		 (r->rebalance_timeout_ms != -1 && r->topic_partitions_count >= 0)) &&
		(r->subscribed_topic_names_count >= 0 || !str_is_null(r->subscribed_topic_regex));
	struct group *g = group_find(gp, r->group_id);
	struct consumer_group_member_metadata_value metadata;
	struct member_report report = {
		.call = &h->call, .member_id = h->member_id, .arena = h->call.arena};
	struct assignment owned = {0};
	struct consumer_member *m;
	enum kafka_error error;

	report.owned = owned_partitions(h, &owned);
	error = check_pattern(h, g);
	if (error == KERR_NONE && r->member_epoch == 0 && !is_of_kind(h, g))
		error = begin_group(h, gp, &g);
	/* Only now: the member may be one that the conversion has taken over. */
	if (error == KERR_NONE)
		error = find_member(h, g, report.owned, &report.old);
	if (error == KERR_NONE && !report.old && consumer_group_is_full(g))
		error = REFUSE(h, KERR_GROUP_MAX_SIZE_REACHED,
			       "The %s group has reached its maximum capacity of %zu members.",
			       kind_of(h), g->consumer->members.count);
	if (error == KERR_NONE) {
		metadata = metadata_after_request(h, report.old);
		report.metadata = &metadata;
		error = consumer_update(g, &report, &m);
	}
	if (error == KERR_NONE)
		answer_member(h, m, r->member_epoch == 0 || is_full || report.has_new_partitions);
	/* What was refused leaves no empty group behind, and no type that the log does not have. */
	if (g && g->consumer && consumer_group_is_gone(g->consumer))
		consumer_group_free(g);
	group_forget_if_gone(gp, r->group_id);
	return error;
}

/* ---- The door -------------------------------------------------------------------------------- */

static void heartbeat_written(struct coordinator_wait *wait, enum kafka_error error)
{
	struct consumer_heartbeat_call *h =
		CONTAINER_OF(wait, struct consumer_heartbeat_call, call.wait);

	struct group *g = NULL;

	if (error == KERR_NONE && h->is_share)
		g = group_find(CONTAINER_OF(wait->partition, struct group_partition, base),
			       h->request->group_id);
	if (g && group_is_share(g))
		share_initialize(g);
	if (error != KERR_NONE) {
		struct str why = h->response->error_message;

		WIRE_INIT(consumer_group_heartbeat_response, h->response);
		h->response->error_code = (int16_t)error;
		h->response->error_message = why;
	}
	h->call.done(&h->call);
}

void group_consumer_heartbeat(struct coordinator *base, struct coordinator_call *call)
{
	struct group_coordinator *gc = group_coordinator_of(base);
	struct consumer_heartbeat_call *h =
		CONTAINER_OF(call, struct consumer_heartbeat_call, call);
	const struct consumer_group_heartbeat_request *r = h->request;
	enum kafka_error error = KERR_NONE;
	struct group_partition *gp;

	if (gc->base.is_stopped)
		error = KERR_COORDINATOR_NOT_AVAILABLE;
	else
		error = check_request(h, gc->base.shard->config);
	gp = error == KERR_NONE ? group_partition_of(gc, call->partition, &error) : NULL;
	if (gp) {
		/* Before version 1 the broker names its members. */
		h->member_id =
			r->member_id.len ? r->member_id : consumer_new_member_id(gc, call->arena);
		error = r->member_epoch < 0 ? leave(group_find(gp, r->group_id), h)
					    : join_or_go_on(gp, h);
	}
	if (error == KERR_NONE && !FAULT(target_unreplicated))
		coordinator_wait(&gp->base, &call->wait, heartbeat_written);
	else
		heartbeat_written(&call->wait, error);
}
