#include "client/admin/admin_group_view.h"

#include "base/topic_partition.h"
#include "client/offsets.h"

#include <stdlib.h>

const char *group_type_name(enum group_type type)
{
	static const char *const names[GROUP_TYPE_COUNT] = {
		[GROUP_UNKNOWN] = "Unknown",   [GROUP_CLASSIC] = "Classic",
		[GROUP_CONSUMER] = "Consumer", [GROUP_SHARE] = "Share",
		[GROUP_STREAMS] = "Streams",
	};

	return names[type];
}

enum group_type group_type_parse(struct str name)
{
	for (int type = GROUP_CLASSIC; type < GROUP_TYPE_COUNT; type++) {
		const char *text = group_type_name(type);

		if (str_is_nocase(name, text))
			return type;
	}
	return name.len == 0 ? GROUP_CLASSIC : GROUP_UNKNOWN;
}

bool group_view_reads_topics(const struct group_view *view)
{
	return view->type != GROUP_CLASSIC || view->protocol.len == 0 ||
	       str_is(view->protocol, "consumer");
}

/* ---- Assignments -------------------------------------------------------------------------- */

struct assignment_list {
	struct topic_partition *items;
	unsigned count, cap;
};

static void assignment_add(struct arena *a, struct assignment_list *to, struct str topic,
			   const int32_t *partitions, int32_t count)
{
	for (int32_t i = 0; i < count; i++) {
		if (to->count == to->cap) {
			const struct topic_partition *old = to->items;

			to->cap = 2 * to->cap + (unsigned)count;
			to->items = arena_array(a, to->cap, sizeof(*old));
			if (old)
				memcpy(to->items, old, to->count * sizeof(*old));
		}
		to->items[to->count++] = (struct topic_partition){topic, partitions[i]};
	}
}

static void assignment_sort(struct assignment_list *list)
{
	if (list->count > 0)
		qsort(list->items, list->count, sizeof(*list->items), topic_partition_order);
}

static void member_assign(struct group_member *m, struct assignment_list current,
			  struct assignment_list target)
{
	m->assignment = current.items;
	m->assignment_count = current.count;
	m->target = target.items;
	m->target_count = target.count;
}

/* ---- Classic groups ----------------------------------------------------------------------- */

/* A subscription or assignment of the consumer protocol; NULL if it is empty or malformed. Version
 * 1 has all the fields that are needed here, and later ones only append to it. */
static const void *classic_decode(struct arena *a, const struct message_desc *desc,
				  struct slice bytes)
{
	void *message = message_new(desc, a);
	size_t used;

	if (bytes.len <= 2 ||
	    message_decode(desc, be16(bytes.data) > 0 ? 1 : 0,
			   (struct slice){bytes.buf, bytes.data + 2, bytes.len - 2}, &used, a,
			   message, NULL) < 0)
		return NULL;
	return message;
}

/* False if the assignment is malformed. */
static bool
classic_read_consumer(struct arena *a,
		      const struct describe_groups_response_described_group_member *from,
		      struct group_member *m)
{
	const struct consumer_protocol_subscription *s =
		classic_decode(a, &consumer_protocol_subscription_desc, from->member_metadata);
	const struct consumer_protocol_assignment *given =
		classic_decode(a, &consumer_protocol_assignment_desc, from->member_assignment);
	struct assignment_list assigned = {0}, owned = {0};

	for (int32_t i = 0; given && i < given->assigned_partitions_count; i++)
		assignment_add(a, &assigned, given->assigned_partitions[i].topic,
			       given->assigned_partitions[i].partitions,
			       given->assigned_partitions[i].partitions_count);
	assignment_sort(&assigned);
	member_assign(m, assigned, (struct assignment_list){0});
	if (s) {
		for (int32_t i = 0; i < s->owned_partitions_count; i++)
			assignment_add(a, &owned, s->owned_partitions[i].topic,
				       s->owned_partitions[i].partitions,
				       s->owned_partitions[i].partitions_count);
		m->owned = owned.items;
		m->owned_count = owned.count;
		m->topics = s->topics;
		m->topic_count = (unsigned)s->topics_count;
	}
	return given || from->member_assignment.len == 0;
}

static void classic_read(struct arena *a,
			 const struct describe_groups_response_described_group *from,
			 struct group_view *view)
{
	struct group_member *members =
		arena_array(a, (size_t)from->members_count + 1, sizeof(*members));

	view->protocol = from->protocol_type;
	view->state = from->group_state;
	view->strategy = from->protocol_data;
	view->epoch = view->assignment_epoch = -1;
	view->members = members;
	view->member_count = (unsigned)from->members_count;
	for (int32_t i = 0; i < from->members_count; i++) {
		const struct describe_groups_response_described_group_member *m = &from->members[i];

		members[i] = (struct group_member){
			.id = m->member_id,
			.instance_id = m->group_instance_id,
			.client_id = m->client_id,
			.host = m->client_host,
			.current_epoch = -1,
			.target_epoch = -1,
			.is_classic = true,
		};
		if (group_view_reads_topics(view) && !classic_read_consumer(a, m, &members[i]))
			view->has_malformed_assignment = true;
	}
}

/* ---- Consumer and share groups ------------------------------------------------------------ */

static struct assignment_list
modern_assignment(struct arena *a, const struct consumer_group_describe_response_assignment *from)
{
	struct assignment_list list = {0};

	for (int32_t i = 0; i < from->topic_partitions_count; i++)
		assignment_add(a, &list, from->topic_partitions[i].topic_name,
			       from->topic_partitions[i].partitions,
			       from->topic_partitions[i].partitions_count);
	assignment_sort(&list);
	return list;
}

/* Reads the fields that the descriptions of consumer, share and streams groups have in common, and
 * returns view->members. */
static struct group_member *modern_read(struct arena *a, const struct wire_struct *layout,
					const void *description, struct group_view *view)
{
	struct consumer_group_describe_response_described_group from = {0};
	struct group_member *members;

	wire_convert(&consumer_group_describe_response_described_group_struct, &from, layout,
		     description, a);
	view->state = from.group_state;
	view->strategy = from.assignor_name;
	view->epoch = from.group_epoch;
	view->assignment_epoch = from.assignment_epoch;
	view->member_count = (unsigned)from.members_count;
	view->members = members = arena_array(a, view->member_count + 1, sizeof(*members));
	for (int32_t i = 0; i < from.members_count; i++) {
		const struct consumer_group_describe_response_member *m = &from.members[i];

		members[i] = (struct group_member){
			.id = m->member_id,
			.instance_id = m->instance_id,
			.client_id = m->client_id,
			.host = m->client_host,
			.topics = m->subscribed_topic_names,
			.topic_count = (unsigned)m->subscribed_topic_names_count,
			.current_epoch = m->member_epoch,
			.target_epoch = view->type == GROUP_SHARE ? -1 : from.assignment_epoch,
			.is_classic = m->member_type == 0,
		};
		member_assign(&members[i], modern_assignment(a, &m->assignment),
			      modern_assignment(a, &m->target_assignment));
	}
	return members;
}

static void share_read(struct arena *a, const void *description, struct group_view *view)
{
	struct group_member *members = modern_read(
		a, &share_group_describe_response_described_group_struct, description, view);

	qsort(members, view->member_count, sizeof(*members), str_order);
}

/* ---- Streams groups ----------------------------------------------------------------------- */

static void tasks_add(struct group_task *to, unsigned *count, const char *role,
		      const struct streams_group_describe_response_task_ids *from,
		      int32_t from_count)
{
	for (int32_t i = 0; i < from_count; i++)
		to[(*count)++] = (struct group_task){role, from[i].subtopology_id,
						     from[i].partitions, from[i].partitions_count};
}

static const struct group_task *
tasks_read(struct arena *a, const struct streams_group_describe_response_assignment *from,
	   unsigned *count)
{
	struct group_task *tasks =
		arena_array(a,
			    (size_t)from->active_tasks_count + (size_t)from->standby_tasks_count +
				    (size_t)from->warmup_tasks_count + 1,
			    sizeof(*tasks));

	*count = 0;
	tasks_add(tasks, count, "ACTIVE", from->active_tasks, from->active_tasks_count);
	tasks_add(tasks, count, "STANDBY", from->standby_tasks, from->standby_tasks_count);
	tasks_add(tasks, count, "WARMUP", from->warmup_tasks, from->warmup_tasks_count);
	return tasks;
}

/* A task is a partition of a subtopology, and reads that partition of all its input topics. */
static struct assignment_list
tasks_partitions(struct arena *a, const struct streams_group_describe_response_topology *topology,
		 const struct streams_group_describe_response_assignment *from)
{
	struct assignment_list list = {0};

	for (int32_t i = 0; topology && i < from->active_tasks_count; i++) {
		const struct streams_group_describe_response_task_ids *task =
			&from->active_tasks[i];

		for (int32_t n = 0; n < topology->subtopologies_count; n++) {
			const struct streams_group_describe_response_subtopology *s =
				&topology->subtopologies[n];

			if (!str_eq(s->subtopology_id, task->subtopology_id))
				continue;
			for (int32_t t = 0; t < s->source_topics_count; t++)
				assignment_add(a, &list, s->source_topics[t], task->partitions,
					       task->partitions_count);
			for (int32_t t = 0; t < s->repartition_source_topics_count; t++)
				assignment_add(a, &list, s->repartition_source_topics[t].name,
					       task->partitions, task->partitions_count);
		}
	}
	assignment_sort(&list);
	return list;
}

static void streams_read_topics(struct arena *a,
				const struct streams_group_describe_response_topology *topology,
				struct group_view *view)
{
	size_t source_max = 0, internal_max = 0;
	struct str *sources, *internals;

	for (int32_t i = 0; i < topology->subtopologies_count; i++) {
		const struct streams_group_describe_response_subtopology *s =
			&topology->subtopologies[i];

		source_max += (size_t)s->source_topics_count;
		internal_max += (size_t)s->repartition_source_topics_count +
				(size_t)s->state_changelog_topics_count;
	}
	view->source_topics = sources = arena_array(a, source_max + 1, sizeof(*sources));
	view->internal_topics = internals = arena_array(a, internal_max + 1, sizeof(*internals));
	for (int32_t i = 0; i < topology->subtopologies_count; i++) {
		const struct streams_group_describe_response_subtopology *s =
			&topology->subtopologies[i];

		for (int32_t t = 0; t < s->source_topics_count; t++)
			sources[view->source_topic_count++] = s->source_topics[t];
		for (int32_t t = 0; t < s->repartition_source_topics_count; t++)
			internals[view->internal_topic_count++] =
				s->repartition_source_topics[t].name;
	}
	view->repartition_topic_count = view->internal_topic_count;
	for (int32_t i = 0; i < topology->subtopologies_count; i++) {
		const struct streams_group_describe_response_subtopology *s =
			&topology->subtopologies[i];

		for (int32_t t = 0; t < s->state_changelog_topics_count; t++)
			internals[view->internal_topic_count++] = s->state_changelog_topics[t].name;
	}
}

static void streams_read(struct arena *a,
			 const struct streams_group_describe_response_described_group *from,
			 struct group_view *view)
{
	struct group_member *members =
		modern_read(a, &streams_group_describe_response_described_group_struct, from, view);

	view->streams = from;
	if (from->topology) {
		view->topology_epoch = from->topology->epoch;
		view->source_topic_count = view->internal_topic_count = 0;
		streams_read_topics(a, from->topology, view);
	}
	for (int32_t i = 0; i < from->members_count; i++) {
		const struct streams_group_describe_response_member *m = &from->members[i];
		struct group_member *to = &members[i];

		member_assign(to, tasks_partitions(a, from->topology, &m->assignment),
			      tasks_partitions(a, from->topology, &m->target_assignment));
		to->is_classic = m->is_classic;
		to->process_id = m->process_id;
		to->tasks = tasks_read(a, &m->assignment, &to->task_count);
		to->target_tasks = tasks_read(a, &m->target_assignment, &to->target_task_count);
	}
}

void group_view_set_description(struct group_view *view, struct arena *a, const void *description)
{
	if (view->type == GROUP_CLASSIC)
		classic_read(a, description, view);
	else if (view->type == GROUP_SHARE)
		share_read(a, description, view);
	else if (view->type == GROUP_STREAMS)
		streams_read(a, description, view);
	else
		modern_read(a, &consumer_group_describe_response_described_group_struct,
			    description, view);
}

/* ---- Offsets ------------------------------------------------------------------------------ */

ASSERT_TOPIC_PARTITION(struct position);

static void committed_read(struct arena *a, const struct offset_fetch_response_group *from,
			   struct group_view *view)
{
	size_t count = offsets_of_group(from, a, &view->offsets);

	for (size_t i = 0; i < count; i++)
		if (view->offsets[i].offset >= 0 || view->offsets[i].error)
			view->offsets[view->offset_count++] = view->offsets[i];
	qsort(view->offsets, view->offset_count, sizeof(*view->offsets), topic_partition_order);
}

static void share_offsets_read(struct arena *a,
			       const struct describe_share_group_offsets_response_group *from,
			       struct group_view *view)
{
	struct share_offset {
		struct position start;
		int64_t lag;
	} *all;
	size_t max = 1;

	for (int32_t t = 0; t < from->topics_count; t++)
		max += (size_t)from->topics[t].partitions_count;
	all = arena_array(a, max, sizeof(*all));
	for (int32_t t = 0; t < from->topics_count; t++) {
		for (int32_t i = 0; i < from->topics[t].partitions_count; i++) {
			const struct describe_share_group_offsets_response_partition *p =
				&from->topics[t].partitions[i];
			struct share_offset *to = &all[view->offset_count++];

			to->start = (struct position){from->topics[t].topic_name,
						      p->partition_index, OFFSET_NONE,
						      .leader_epoch = -1, .error = p->error_code};
			to->lag = -1;
			if (p->error_code || p->start_offset < 0)
				continue;
			to->start.offset = p->start_offset;
			to->start.leader_epoch = p->leader_epoch;
			to->lag = MAX(p->lag, (int64_t)-1);
		}
	}
	qsort(all, view->offset_count, sizeof(*all), topic_partition_order);
	view->offsets = arena_array(a, max, sizeof(*view->offsets));
	view->share_lags = arena_array(a, max, sizeof(*view->share_lags));
	for (size_t i = 0; i < view->offset_count; i++) {
		view->offsets[i] = all[i].start;
		view->share_lags[i] = all[i].lag;
	}
}

void group_view_set_offsets(struct group_view *view, struct arena *a, const void *offsets)
{
	view->offset_count = 0;
	if (view->type == GROUP_SHARE)
		share_offsets_read(a, offsets, view);
	else
		committed_read(a, offsets, view);
}

const struct position *group_view_offset(const struct group_view *view, struct str topic,
					 int32_t partition)
{
	const struct position key = {.topic = topic, .partition = partition};

	if (view->offset_count == 0)
		return NULL;
	return bsearch(&key, view->offsets, view->offset_count, sizeof(key), topic_partition_order);
}

int64_t group_view_share_lag(const struct group_view *view, const struct position *offset)
{
	return offset && view->share_lags ? view->share_lags[offset - view->offsets] : -1;
}

static size_t view_topics(const struct group_view *view, bool wants_inputs, struct arena *a,
			  struct str **out)
{
	const struct group_member *end = view->members + view->member_count;
	size_t max = view->offset_count + view->source_topic_count + view->repartition_topic_count;
	size_t count = 0, kept = 0;
	struct str *topics;

	for (const struct group_member *m = view->members; m < end; m++)
		max += m->topic_count + m->assignment_count + m->target_count;
	*out = topics = arena_array(a, max + 1, sizeof(*topics));
	for (size_t i = 0; i < view->offset_count; i++)
		topics[count++] = view->offsets[i].topic;
	for (unsigned i = 0; i < view->source_topic_count; i++)
		topics[count++] = view->source_topics[i];
	for (unsigned i = 0; i < view->repartition_topic_count; i++)
		topics[count++] = view->internal_topics[i];
	for (const struct group_member *m = view->members; m < end; m++) {
		for (unsigned i = 0; i < m->topic_count; i++)
			topics[count++] = m->topics[i];
		/* A classic subscription, if it is known, also names the matches of a pattern. */
		if (wants_inputs && view->type == GROUP_CLASSIC && m->topic_count > 0)
			continue;
		for (unsigned i = 0; i < m->assignment_count; i++)
			topics[count++] = m->assignment[i].topic;
		/* The topics that a regular expression matches appear here first. */
		for (unsigned i = 0; i < m->target_count; i++)
			topics[count++] = m->target[i].topic;
	}
	qsort(topics, count, sizeof(*topics), str_order);
	for (size_t i = 0; i < count; i++)
		if (kept == 0 || !str_eq(topics[kept - 1], topics[i]))
			topics[kept++] = topics[i];
	return kept;
}

size_t group_view_topics(const struct group_view *view, struct arena *a, struct str **out)
{
	return view_topics(view, false, a, out);
}

size_t group_view_input_topics(const struct group_view *view, struct arena *a, struct str **out)
{
	return view_topics(view, true, a, out);
}
