/* StreamsGroupHeartbeat: members of a Kafka Streams application join, heartbeat and leave. */
#include "group/streams/group.h"

#include "base/mem.h"
#include "group/trigger.h"
#include "metadata/group_config.h"
#include "wire/codec.h"

#include <stdlib.h>

static struct roster_request request_of(struct streams_heartbeat_call *h)
{
	const struct streams_group_heartbeat_request *r = h->request;

	return (struct roster_request){
		.ops = &streams_ops,
		.arena = h->call.arena,
		.error_message = &h->response->error_message,
		.group_id = r->group_id,
		.member_id = r->member_id,
		.instance_id = r->instance_id,
		.rack_id = r->rack_id,
		.member_epoch = r->member_epoch,
		.rebalance_timeout_ms = r->rebalance_timeout_ms,
	};
}

/* ---- Validation ------------------------------------------------------------------------------ */

static enum kafka_error check_topology(struct streams_heartbeat_call *h)
{
	const struct streams_group_heartbeat_request_topology *t = h->request->topology;

	for (int32_t i = 0; t && i < t->subtopologies_count; i++) {
		const struct streams_group_heartbeat_request_subtopology *s = &t->subtopologies[i];

		if (s->source_topic_regex_count > 0)
			return REFUSE(h, KERR_INVALID_REQUEST,
				      "Regular expressions for source topics are not supported "
				      "yet.");
		for (int32_t c = 0; c < s->state_changelog_topics_count; c++)
			if (s->state_changelog_topics[c].partitions != 0)
				return REFUSE(h, KERR_STREAMS_INVALID_TOPOLOGY,
					      "Changelog topic %.*s must have an undefined "
					      "partition count, but it is set to %d.",
					      STR(s->state_changelog_topics[c].name),
					      s->state_changelog_topics[c].partitions);
	}
	return KERR_NONE;
}

static bool too_many_tasks(const struct streams_group_heartbeat_request_task_ids *ids,
			   int32_t count)
{
	int64_t weight = 0;

	for (int32_t i = 0; i < count; i++)
		weight += ids[i].partitions_count * task_weight(ids[i].subtopology_id);
	return weight > TASKS_MAX;
}

static bool too_many_offsets(const struct streams_group_heartbeat_request_task_offset *offsets,
			     int32_t count)
{
	int64_t weight = 0;

	for (int32_t i = 0; i < count; i++)
		weight += task_weight(offsets[i].subtopology_id);
	return weight > TASKS_MAX;
}

static enum kafka_error check_request(struct streams_heartbeat_call *h,
				      const struct roster_request *q)
{
	const struct streams_group_heartbeat_request *r = h->request;
	bool says_some = r->active_tasks_count >= 0 || r->standby_tasks_count >= 0 ||
			 r->warmup_tasks_count >= 0;
	enum kafka_error error = roster_check_heartbeat(q);
	const char *why = NULL;

	if (error != KERR_NONE)
		return error;
	if (r->member_epoch == 0 && r->active_tasks_count != 0)
		why = "ActiveTasks must be empty when (re-)joining.";
	else if (r->member_epoch == 0 && r->standby_tasks_count != 0)
		why = "StandbyTasks must be empty when (re-)joining.";
	else if (r->member_epoch == 0 && r->warmup_tasks_count != 0)
		why = "WarmupTasks must be empty when (re-)joining.";
	else if (r->member_epoch == 0 && !r->topology)
		why = "Topology must be non-null when (re-)joining.";
	else if (says_some && (r->active_tasks_count < 0 || r->standby_tasks_count < 0 ||
			       r->warmup_tasks_count < 0))
		why = "If one task-type is non-null, all must be non-null.";
	else if (r->member_epoch != 0 && r->topology)
		why = "Topology can only be provided when (re-)joining.";
	else if (too_many_tasks(r->active_tasks, r->active_tasks_count) ||
		 too_many_tasks(r->standby_tasks, r->standby_tasks_count) ||
		 too_many_tasks(r->warmup_tasks, r->warmup_tasks_count) ||
		 too_many_offsets(r->task_offsets, r->task_offsets_count) ||
		 too_many_offsets(r->task_end_offsets, r->task_end_offsets_count))
		why = "The request names more tasks than a topology may have.";
	if (why)
		return REFUSE(h, KERR_INVALID_REQUEST, "%s", why);
	if (r->member_epoch < EPOCH_AWAY)
		return REFUSE(h, KERR_INVALID_REQUEST,
			      "MemberEpoch is %d, but must be greater than or equal to -2.",
			      r->member_epoch);
	return check_topology(h);
}

/* ---- Leaving --------------------------------------------------------------------------------- */

static void set_shutdown(struct streams_group *s, const struct streams_heartbeat_call *h)
{
	struct str id = h->request->member_id;

	if (h->request->shutdown_application && !s->shutdown_by)
		s->shutdown_by = xstrndup(id.data, id.len);
}

static enum kafka_error leave(struct group *g, struct streams_heartbeat_call *h,
			      const struct roster_request *q)
{
	struct roster_member *m;
	enum kafka_error error = roster_identify(q, g, &m);

	if (error != KERR_NONE)
		return error;
	set_shutdown(streams_group(g), h);
	h->response->member_id = q->member_id;
	h->response->member_epoch = q->member_epoch;
	return roster_leave(m, q->member_epoch);
}

/* ---- The request ----------------------------------------------------------------------------- */

/* NULL if the request does not report them. */
static const struct tasks *owned_tasks(const struct streams_heartbeat_call *h, struct tasks *owned)
{
	struct streams_group_current_member_assignment_value lists;

	if (h->request->active_tasks_count < 0)
		return NULL;
	WIRE_INIT(streams_group_current_member_assignment_value, &lists);
	wire_convert(&streams_group_current_member_assignment_value_struct, &lists,
		     &streams_group_heartbeat_request_struct, h->request, h->call.arena);
	*owned = tasks_read(&lists, h->call.arena);
	return owned;
}

static int tag_order(const void *a, const void *b)
{
	const struct streams_group_member_metadata_value_key_value *x = a, *y = b;

	return str_cmp(x->key, y->key);
}

/* The member's metadata with the request applied: null fields keep their previous values. */
static struct streams_group_member_metadata_value
metadata_after_request(const struct streams_heartbeat_call *h, const struct streams_member *m)
{
	const struct streams_group_heartbeat_request *r = h->request;
	struct streams_group_member_metadata_value v, said;

	WIRE_INIT(streams_group_member_metadata_value, &said);
	wire_convert(&streams_group_member_metadata_value_struct, &said,
		     &streams_group_heartbeat_request_struct, r, h->call.arena);
	v = m ? m->metadata : said;
	v.client_id = h->client_id;
	v.client_host = h->client_host;
	if (!str_is_null(r->instance_id))
		v.instance_id = said.instance_id;
	if (!str_is_null(r->rack_id))
		v.rack_id = said.rack_id;
	if (r->rebalance_timeout_ms != -1)
		v.rebalance_timeout_ms = r->rebalance_timeout_ms;
	if (r->topology)
		v.topology_epoch = r->topology->epoch;
	v.process_id = str_is_null(r->process_id) ? v.process_id : said.process_id;
	if (str_is_null(v.process_id))
		v.process_id = STR_LIT("");
	if (r->user_endpoint || r->member_epoch == 0)
		v.user_endpoint = said.user_endpoint;
	if (r->client_tags_count >= 0) {
		v.client_tags = said.client_tags;
		v.client_tags_count = said.client_tags_count;
		if (v.client_tags_count > 0)
			qsort(v.client_tags, (size_t)v.client_tags_count, sizeof(*v.client_tags),
			      tag_order);
	}
	v.client_tags_count = MAX(v.client_tags_count, 0);
	return v;
}

static int offset_order(const void *a, const void *b)
{
	const struct streams_group_heartbeat_request_task_offset *x = a, *y = b;
	int order = str_cmp(x->subtopology_id, y->subtopology_id);

	return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

/* Rejects duplicate task offsets. Sorts the request's array in place. */
static enum kafka_error check_offsets(struct streams_heartbeat_call *h,
				      struct streams_group_heartbeat_request_task_offset *offsets,
				      int32_t count)
{
	if (count > 0)
		qsort(offsets, (size_t)count, sizeof(*offsets), offset_order);
	for (int32_t i = 1; i < count; i++)
		if (offset_order(&offsets[i - 1], &offsets[i]) == 0)
			return REFUSE(h, KERR_INVALID_REQUEST,
				      "Task offsets contain a duplicate entry for subtopology "
				      "%.*s and partition %d.",
				      STR(offsets[i].subtopology_id), offsets[i].partition);
	return KERR_NONE;
}

/* Both lists share one arena, so a list that the request omits is copied from the old arena. */
static void keep_offsets(struct streams_member *m, const struct streams_group_heartbeat_request *r)
{
	struct streams_group_heartbeat_request said, copy;
	struct arena arena;

	if (r->task_offsets_count < 0 && r->task_end_offsets_count < 0)
		return;
	WIRE_INIT(streams_group_heartbeat_request, &said);
	said.task_offsets = r->task_offsets_count < 0 ? m->offsets : r->task_offsets;
	said.task_offsets_count =
		r->task_offsets_count < 0 ? m->offsets_count : r->task_offsets_count;
	said.task_end_offsets =
		r->task_end_offsets_count < 0 ? m->end_offsets : r->task_end_offsets;
	said.task_end_offsets_count =
		r->task_end_offsets_count < 0 ? m->end_offsets_count : r->task_end_offsets_count;
	arena_init(&arena);
	wire_copy(&streams_group_heartbeat_request_struct, &arena, &copy, &said);
	arena_fini(&m->offsets_arena);
	m->offsets_arena = arena;
	m->offsets = copy.task_offsets;
	m->offsets_count = copy.task_offsets_count;
	m->end_offsets = copy.task_end_offsets;
	m->end_offsets_count = copy.task_end_offsets_count;
}

static enum kafka_error check_tasks(struct streams_heartbeat_call *h,
				    const struct streams_plan *plan, const struct tasks *owned)
{
	for (size_t i = 0; owned && plan->status == STREAMS_READY && i < owned->count; i++) {
		const struct streams_task *t = &owned->items[i];
		const struct planned_subtopology *s = streams_planned(plan, t->subtopology);

		if (!s)
			return REFUSE(h, KERR_INVALID_REQUEST,
				      "Subtopology %.*s does not exist in the topology.",
				      STR(t->subtopology));
		if (t->partition < 0 || t->partition >= s->task_count)
			return REFUSE(h, KERR_INVALID_REQUEST,
				      "Task %d for subtopology %.*s is invalid. Number of tasks "
				      "for this subtopology: %d",
				      t->partition, STR(t->subtopology), s->task_count);
	}
	return KERR_NONE;
}

/* ---- The group ------------------------------------------------------------------------------- */

static int subtopology_order(const void *a, const void *b)
{
	const struct streams_group_topology_value_subtopology *x = a, *y = b;

	return str_cmp(x->subtopology_id, y->subtopology_id);
}

static struct streams_group_topology_value *topology_of(const struct streams_heartbeat_call *h)
{
	struct streams_group_topology_value *t =
		WIRE_NEW(h->call.arena, streams_group_topology_value);

	wire_convert(&streams_group_topology_value_struct, t,
		     &streams_group_heartbeat_request_topology_struct, h->request->topology,
		     h->call.arena);
	if (t->subtopologies_count > 0)
		qsort(t->subtopologies, (size_t)t->subtopologies_count, sizeof(*t->subtopologies),
		      subtopology_order);
	return t;
}

/* The first member's topology becomes that of the group, which is new or was an empty classic
 * group. */
static enum kafka_error take_topology(struct group_partition *gp, struct group **g,
				      struct streams_heartbeat_call *h,
				      const struct roster_request *q)
{
	const struct streams_group_topology_value *known =
		streams_group(*g) ? streams_group(*g)->topology : NULL;
	struct streams_group_topology_value *topology;
	struct str id = h->request->group_id;
	struct coordinator_write w;
	struct streams_plan plan;
	enum kafka_error error;
	struct err err = {0};

	if (*g && !streams_group(*g) && ((*g)->roster || (*g)->state != GROUP_EMPTY))
		return roster_check_group(q, *g);
	if (!h->request->topology)
		return known ? KERR_NONE : KERR_UNKNOWN_SERVER_ERROR;
	if (known && known->epoch > h->request->topology->epoch)
		return KERR_NONE; /* the member gets the status STALE_TOPOLOGY */
	topology = topology_of(h);
	if (known)
		return wire_equal(&streams_group_topology_value_struct, -1, known, topology)
			       ? KERR_NONE
			       : REFUSE(h, KERR_INVALID_REQUEST,
					"Topology updates are not supported yet.");
	if (streams_plan_make(gp->gc->base.shard->image, topology, h->call.arena, &plan, &err) < 0)
		return REFUSE(h, KERR_STREAMS_INVALID_TOPOLOGY, "%s", err.text);
	coordinator_write_begin(&w, &gp->base);
	if (*g && group_is_classic(*g))
		group_write_group_tombstone(&w, id);
	streams_write_topology(&w, id, topology);
	error = coordinator_write_end(&w);
	*g = group_find(gp, id);
	return error;
}

static bool has_tag(const struct streams_group_member_metadata_value *metadata, struct str tag)
{
	for (int32_t i = 0; i < metadata->client_tags_count; i++)
		if (str_eq(metadata->client_tags[i].key, tag))
			return true;
	return false;
}

/* Takes the first tag off a comma-separated list. */
static struct str next_tag(struct str *tags)
{
	const char *comma = memchr(tags->data, ',', tags->len);
	struct str tag = {tags->data, comma ? (size_t)(comma - tags->data) : tags->len};
	size_t len = MIN(tag.len + 1, tags->len);

	tags->data += len;
	tags->len -= len;
	return text_trim(tag);
}

/* The tags that `member` lacks, as a list for a message. */
static struct str missing_tags(struct str tags, const struct streams_member *member,
			       struct arena *arena)
{
	const char *separator = ", ";
	char *text = arena_alloc(arena, (tags.len + 1) * strlen(separator));
	size_t len = 0;

	while (tags.len > 0) {
		struct str tag = next_tag(&tags);

		if (tag.len == 0 || has_tag(&member->metadata, tag))
			continue;
		for (const char *c = separator; len > 0 && *c; c++)
			text[len++] = *c;
		memcpy(text + len, tag.data, tag.len);
		len += tag.len;
	}
	return (struct str){text, len};
}

/* Sets the configs that the target assignment depends on, as the group's record stores them. */
static void assignment_configs(const struct group *g, struct arena *arena,
			       struct streams_group_metadata_value *out)
{
	const struct shard *shard = g->gp->gc->base.shard;
	struct str tags = group_config_text(shard->image, shard->config, g->id,
					    GROUP_CONFIG_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS);

	out->last_assignment_configs =
		WIRE_ARRAY(arena, streams_group_metadata_value_last_assignment_config, 2);
	out->last_assignment_configs[0].key = STR_LIT("num.standby.replicas");
	out->last_assignment_configs[0].value = str_of(arena_printf(
		arena, "%lld",
		(long long)roster_config(g, GROUP_CONFIG_STREAMS_NUM_STANDBY_REPLICAS)));
	out->last_assignment_configs_count = 1;
	tags = config_normal(CONFIG_RESOURCE_GROUP, STR_LIT("streams.rack.aware.assignment.tags"),
			     tags, arena);
	if (tags.len == 0)
		return;
	out->last_assignment_configs[1].key = STR_LIT("rack.aware.assignment.tags");
	out->last_assignment_configs[1].value = tags;
	out->last_assignment_configs_count = 2;
}

static int64_t topics_hash(const struct group *g)
{
	struct arena arena;
	struct str *names;
	size_t count;
	int64_t hash;

	arena_init(&arena);
	names = streams_topic_names(streams_group(g)->topology, &arena, &count);
	hash = group_topics_hash(g->gp->gc->base.shard->image, names, count);
	arena_fini(&arena);
	return hash;
}

/* Whether a change of metadata affects the assignment. For a static member, a new client id, host,
 * rebalance timeout or endpoint does not. */
static bool concerns_others(const struct streams_group_member_metadata_value *before,
			    const struct streams_group_member_metadata_value *after)
{
	struct streams_group_member_metadata_value same = *before;

	if (str_is_null(after->instance_id))
		return true;
	same.client_id = after->client_id;
	same.client_host = after->client_host;
	same.rebalance_timeout_ms = after->rebalance_timeout_ms;
	same.user_endpoint = after->user_endpoint;
	return !wire_equal(&streams_group_member_metadata_value_struct, -1, &same, after);
}

/* Writes the member's metadata, and bumps the group epoch if the target assignment may change. */
static enum kafka_error write_member(struct group *g, struct streams_heartbeat_call *h,
				     const struct streams_member *old,
				     const struct streams_group_member_metadata_value *metadata)
{
	const struct streams_plan *plan = streams_plan(g);
	struct streams_group *s = streams_group(g);
	struct str id = h->request->member_id;
	bool takes_place = old && !str_eq(old->base.id, id);
	bool is_changed = !old || !wire_equal(&streams_group_member_metadata_value_struct, -1,
					      metadata, &old->metadata);
	struct streams_group_metadata_value next = s->record;
	bool is_by_member = !old || (is_changed && concerns_others(&old->metadata, metadata));
	const char *trigger = NULL;
	struct coordinator_write w;
	enum kafka_error error;

	next.metadata_hash = topics_hash(g);
	next.validated_topology_epoch = plan->status == STREAMS_READY ? s->topology->epoch : -1;
	assignment_configs(g, h->call.arena, &next);
	coordinator_write_begin(&w, &g->gp->base);
	if (takes_place)
		roster_write_member_end(&w, &old->base);
	if (is_changed || takes_place)
		roster_write(&w, &streams_ops, ROSTER_MEMBER, g->id, id, metadata);
	if (takes_place) {
		const struct streams_progress start = {.assigned = old->assigned};

		streams_write_target(&w, g->id, id, &old->target);
		streams_write_progress(&w, g->id, id, &start);
	}
	if (is_by_member)
		trigger = old ? TRIGGER_MEMBER_CHANGED : TRIGGER_JOINED;
	else if (next.metadata_hash != s->record.metadata_hash)
		trigger = TRIGGER_TOPICS_CHANGED;
	else if (!wire_equal(&streams_group_metadata_value_struct, -1, &next, &s->record))
		trigger = TRIGGER_CONFIG_CHANGED;
	if (trigger) {
		next.epoch++;
		roster_write(&w, &streams_ops, ROSTER_GROUP, g->id, STR_NULL, &next);
	}
	error = coordinator_write_end(&w);
	if (error == KERR_NONE && trigger)
		trigger_epoch(g, trigger, is_by_member ? roster_member(g, id) : NULL);
	return error;
}

/* ---- The response ---------------------------------------------------------------------------- */

static void add_status(struct streams_heartbeat_call *h, enum streams_status code,
		       struct str detail)
{
	struct streams_group_heartbeat_response *out = h->response;

	if (out->status_count <= 0)
		out->status = WIRE_ARRAY(h->call.arena, streams_group_heartbeat_response_status,
					 STREAMS_MISSING_CLIENT_TAGS + 1);
	out->status_count = MAX(out->status_count, 0);
	out->status[out->status_count].status_code = (int8_t)code;
	out->status[out->status_count++].status_detail = str_dup(h->call.arena, detail);
}

static void add_missing_tags(struct streams_heartbeat_call *h, const struct streams_member *m)
{
	const struct streams_group_metadata_value *record = &streams_group(m->base.group)->record;
	struct str tags = record->last_assignment_configs_count > 1
				  ? record->last_assignment_configs[1].value
				  : STR_LIT("");
	struct str missing = missing_tags(tags, m, h->call.arena);

	if (missing.len > 0 && h->call.version >= 1)
		add_status(h, STREAMS_MISSING_CLIENT_TAGS,
			   str_of(arena_printf(h->call.arena,
					       "Missing required client tags for rack-aware "
					       "standby assignment: [%.*s]. Configure them via "
					       "'client.tag.<tagKey>' in your Streams config.",
					       STR(missing))));
}

static void add_statuses(struct streams_heartbeat_call *h, struct streams_member *m,
			 const char *delayed)
{
	const struct streams_group *s = streams_group(m->base.group);
	const struct streams_plan *plan = streams_plan(m->base.group);

	if (m->metadata.topology_epoch < s->topology->epoch)
		add_status(h, STREAMS_STALE_TOPOLOGY,
			   str_of(arena_printf(h->call.arena,
					       "The member's topology epoch %d is behind the "
					       "group's topology epoch %d.",
					       m->metadata.topology_epoch, s->topology->epoch)));
	if (delayed)
		add_status(h, STREAMS_ASSIGNMENT_DELAYED, str_of(delayed));
	if (plan->status != STREAMS_READY)
		add_status(h, plan->status, plan->detail);
	if (s->shutdown_by)
		add_status(h, STREAMS_SHUTDOWN_APPLICATION,
			   str_of(arena_printf(h->call.arena,
					       "Streams group member %s encountered a fatal error "
					       "and requested a shutdown for the entire "
					       "application.",
					       s->shutdown_by)));
	add_missing_tags(h, m);
}

/* The partitions of a topic that the tasks from `from` to `to` read. */
static void read_partitions(const struct image_topic *topic, const struct streams_task *from,
			    const struct streams_task *to, struct arena *arena,
			    struct streams_group_heartbeat_response_topic_partition *out)
{
	size_t max = MIN((size_t)(to - from), (size_t)topic->partition_count);

	out->topic = str_dup(arena, topic->name);
	out->partitions = arena_array(arena, max + 1, sizeof(int32_t));
	out->partitions_count = 0;
	for (; from < to && from->partition < topic->partition_count; from++)
		if (from->partition >= 0)
			out->partitions[out->partitions_count++] = from->partition;
}

/* The partitions that the member's tasks read, by subtopology and topic. */
static void read_by(const struct streams_member *m, struct arena *arena, bool is_active,
		    struct streams_group_heartbeat_response_topic_partition **out, int32_t *count)
{
	const struct image *image = m->base.group->gp->gc->base.shard->image;
	const struct streams_group *s = streams_group(m->base.group);
	const struct tasks *has = &m->assigned;
	size_t max = 0, topic_count;

	for (size_t from = 0; from < has->count; from = tasks_run_end(has, from)) {
		streams_topics_read(s, has->items[from].subtopology, &topic_count);
		max += topic_count;
	}
	*out = WIRE_ARRAY(arena, streams_group_heartbeat_response_topic_partition, max);
	*count = 0;
	for (size_t from = 0, to; from < has->count; from = to) {
		const struct topic_reader *reads =
			streams_topics_read(s, has->items[from].subtopology, &topic_count);

		to = tasks_run_end(has, from);
		if ((has->items[from].role == TASK_ACTIVE) != is_active)
			continue;
		for (size_t i = 0; i < topic_count; i++) {
			const struct image_topic *topic =
				image_topic_by_name(image, reads[i].topic);

			if (!topic)
				continue;
			read_partitions(topic, has->items + from, has->items + to, arena,
					&(*out)[*count]);
			*count += (*out)[*count].partitions_count > 0;
		}
	}
}

/* Reports which endpoint serves the state of which partitions, for interactive queries. */
static void add_endpoints(struct streams_heartbeat_call *h, const struct group *g)
{
	struct streams_group_heartbeat_response *out = h->response;
	struct arena *arena = h->call.arena;
	struct streams_member **members = streams_members(g, arena);
	size_t count = g->roster->members.count;

	out->endpoint_information_epoch = streams_group(g)->endpoint_epoch;
	if (streams_group(g)->endpoint_epoch == h->request->endpoint_information_epoch)
		return;
	out->partitions_by_user_endpoint =
		WIRE_ARRAY(arena, streams_group_heartbeat_response_endpoint_to_partitions, count);
	out->partitions_by_user_endpoint_count = 0;
	for (size_t i = 0; i < count; i++) {
		struct streams_group_heartbeat_response_endpoint_to_partitions *e =
			&out->partitions_by_user_endpoint[out->partitions_by_user_endpoint_count];

		if (!members[i]->metadata.user_endpoint)
			continue;
		out->partitions_by_user_endpoint_count++;
		e->user_endpoint.host = str_dup(arena, members[i]->metadata.user_endpoint->host);
		e->user_endpoint.port = members[i]->metadata.user_endpoint->port;
		read_by(members[i], arena, true, &e->active_partitions,
			&e->active_partitions_count);
		read_by(members[i], arena, false, &e->standby_partitions,
			&e->standby_partitions_count);
	}
}

static void answer_member(struct streams_heartbeat_call *h, const struct streams_member *m,
			  bool with_tasks)
{
	struct streams_group_heartbeat_response *out = h->response;
	const struct streams_plan *plan = streams_plan(m->base.group);
	struct streams_group_current_member_assignment_value lists;

	if (with_tasks) {
		WIRE_INIT(streams_group_current_member_assignment_value, &lists);
		tasks_write(&m->assigned, h->call.arena, &lists);
		wire_convert(&streams_group_heartbeat_response_struct, out,
			     &streams_group_current_member_assignment_value_struct, &lists,
			     h->call.arena);
	}
	out->member_id = str_dup(h->call.arena, m->base.id);
	out->member_epoch = m->base.epoch;
	out->heartbeat_interval_ms =
		(int32_t)roster_config(m->base.group, GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL_MS);
	out->task_offset_interval_ms =
		(int32_t)roster_config(m->base.group, GROUP_CONFIG_STREAMS_TASK_OFFSET_INTERVAL_MS);
	if (h->call.version >= 1) {
		out->acceptable_recovery_lag =
			roster_config(m->base.group, GROUP_CONFIG_STREAMS_ACCEPTABLE_RECOVERY_LAG);
		out->topology_description_required = streams_asks_description(m->base.group);
	}
	add_endpoints(h, m->base.group);
	h->missing = WIRE_ARRAY(h->call.arena, create_topics_request_creatable_topic,
				plan->missing_count);
	h->missing_count = plan->missing_count;
	for (int32_t i = 0; i < plan->missing_count; i++)
		wire_copy(&create_topics_request_creatable_topic_struct, h->call.arena,
			  &h->missing[i], &plan->missing[i]);
}

/* ---- Joins and regular heartbeats ------------------------------------------------------------ */

static bool same_endpoint(const struct streams_member *old,
			  const struct streams_group_member_metadata_value *metadata)
{
	const struct streams_group_member_metadata_value_endpoint *a =
		old ? old->metadata.user_endpoint : NULL;
	const struct streams_group_member_metadata_value_endpoint *b = metadata->user_endpoint;

	return a && b ? str_eq(a->host, b->host) && a->port == b->port : a == b;
}

/* Writes the member, updates the target assignment, and takes the member's next reconciliation
 * step. */
static enum kafka_error update_member(struct group *g, struct streams_heartbeat_call *h,
				      struct streams_member *old, const struct tasks *owned)
{
	const struct streams_group_heartbeat_request *r = h->request;
	struct streams_group_member_metadata_value metadata = metadata_after_request(h, old);
	bool has_new_endpoint = !same_endpoint(old, &metadata), has_new_tasks = false;
	struct streams_group *s = streams_group(g);
	struct streams_progress next;
	struct coordinator_write w;
	struct streams_member *m;
	const char *delayed;
	enum kafka_error error;

	if (s->base.members.count == 0)
		s->assign_from_ms =
			group_wall_ms(g->gp->gc) +
			roster_config(g, GROUP_CONFIG_STREAMS_INITIAL_REBALANCE_DELAY_MS);
	error = write_member(g, h, old, &metadata);
	m = error == KERR_NONE ? streams_member(g, r->member_id) : NULL;
	if (!m)
		return error;
	/* It is a member now, and must expire even if the next write is refused. */
	roster_session_restart(&m->base);
	keep_offsets(m, r);
	set_shutdown(s, h);
	error = streams_group_assign(g, &delayed);
	if (error != KERR_NONE)
		return error;
	if (streams_next_step(m, owned, h->call.arena, &next)) {
		has_new_tasks = !tasks_equal(&next.assigned, &m->assigned);
		coordinator_write_begin(&w, &g->gp->base);
		streams_write_progress(&w, g->id, m->base.id, &next);
		error = coordinator_write_end(&w);
		if (error == KERR_NONE)
			roster_step_done(&m->base);
	}
	roster_await_revocation(&m->base);
	if (has_new_endpoint || (has_new_tasks && m->metadata.user_endpoint))
		s->endpoint_epoch++;
	if (error != KERR_NONE)
		return error;
	/* Also sends the tasks if the member missed the response that had them. */
	answer_member(h, m,
		      r->member_epoch == 0 || has_new_tasks ||
			      (owned && !tasks_equal(owned, &m->assigned)));
	add_statuses(h, m, delayed);
	return KERR_NONE;
}

static enum kafka_error join_or_go_on(struct group_partition *gp, struct streams_heartbeat_call *h,
				      struct roster_request *q)
{
	const struct streams_group_heartbeat_request *r = h->request;
	struct group *g = group_find(gp, r->group_id);
	struct tasks tasks = {0};
	const struct tasks *owned = owned_tasks(h, &tasks);
	struct roster_member *old = NULL;
	enum kafka_error error = KERR_NONE;

	q->owned = owned;
	/* The first member's topology creates the group. */
	if (r->member_epoch != 0 || streams_group(g))
		error = roster_admit(q, g, &old);
	if (error == KERR_NONE)
		error = check_offsets(h, r->task_offsets, r->task_offsets_count);
	if (error == KERR_NONE)
		error = check_offsets(h, r->task_end_offsets, r->task_end_offsets_count);
	if (error == KERR_NONE)
		error = take_topology(gp, &g, h, q);
	if (error == KERR_NONE)
		error = check_tasks(h, streams_plan(g), owned);
	if (error == KERR_NONE)
		error = update_member(g, h, streams_member_of(old), owned);
	return error;
}

/* ---- Entry point ----------------------------------------------------------------------------- */

static void heartbeat_written(struct coordinator_wait *wait, enum kafka_error error)
{
	struct streams_heartbeat_call *h =
		CONTAINER_OF(wait, struct streams_heartbeat_call, call.wait);

	if (error != KERR_NONE) {
		struct str why = h->response->error_message;

		WIRE_INIT(streams_group_heartbeat_response, h->response);
		h->response->error_code = (int16_t)error;
		h->response->error_message = why;
		h->missing_count = 0;
	}
	h->call.done(&h->call);
}

void group_streams_heartbeat(struct coordinator *base, struct coordinator_call *call)
{
	struct group_coordinator *gc = group_coordinator_of(base);
	struct streams_heartbeat_call *h = CONTAINER_OF(call, struct streams_heartbeat_call, call);
	struct roster_request q = request_of(h);
	enum kafka_error error =
		gc->base.is_stopped ? KERR_COORDINATOR_NOT_AVAILABLE : check_request(h, &q);
	struct group_partition *gp =
		error == KERR_NONE ? group_partition_of(gc, call->partition, &error) : NULL;

	if (gp)
		error = h->request->member_epoch < 0
				? leave(group_find(gp, h->request->group_id), h, &q)
				: join_or_go_on(gp, h, &q);
	roster_end_heartbeat(gp, call, error, heartbeat_written);
}
