/* Streams groups (KIP-1071): members of a Kafka Streams application share out tasks. A task is a
 * partition of a subtopology, and reads that partition of all the subtopology's topics: those that
 * the application was given (source topics) and those that it made for itself (internal topics). */
#include "cmd/cli/kafka_error.h"
#include "cmd/groups/groups_int.h"

#include "base/mem.h"

#include <string.h>

static void tasks_add(struct group_task *to, unsigned *count, const char *role,
		      const struct streams_group_describe_response_task_ids *from,
		      int32_t from_count)
{
	for (int32_t i = 0; i < from_count; i++)
		to[(*count)++] = (struct group_task){role, from[i].subtopology_id,
						     from[i].partitions, from[i].partitions_count};
}

static const struct group_task *
tasks_read(struct groups *g, const struct streams_group_describe_response_assignment *from,
	   unsigned *count)
{
	struct group_task *tasks =
		arena_array(g->arena,
			    (size_t)from->active_tasks_count + (size_t)from->standby_tasks_count +
				    (size_t)from->warmup_tasks_count + 1,
			    sizeof(*tasks));

	*count = 0;
	tasks_add(tasks, count, "ACTIVE", from->active_tasks, from->active_tasks_count);
	tasks_add(tasks, count, "STANDBY", from->standby_tasks, from->standby_tasks_count);
	tasks_add(tasks, count, "WARMUP", from->warmup_tasks, from->warmup_tasks_count);
	return tasks;
}

/* What these tasks read. */
static struct assignment_list
tasks_partitions(struct groups *g, const struct streams_group_describe_response_topology *topology,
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
				groups_assignment_add(g, &list, s->source_topics[t],
						      task->partitions, task->partitions_count);
			for (int32_t t = 0; t < s->repartition_source_topics_count; t++)
				groups_assignment_add(g, &list,
						      s->repartition_source_topics[t].name,
						      task->partitions, task->partitions_count);
		}
	}
	groups_assignment_sort(&list);
	return list;
}

static void streams_read_topics(struct groups *g,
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
	view->source_topics = sources = arena_array(g->arena, source_max + 1, sizeof(*sources));
	view->internal_topics = internals =
		arena_array(g->arena, internal_max + 1, sizeof(*internals));
	for (int32_t i = 0; i < topology->subtopologies_count; i++) {
		const struct streams_group_describe_response_subtopology *s =
			&topology->subtopologies[i];

		for (int32_t t = 0; t < s->source_topics_count; t++)
			sources[view->source_topic_count++] = s->source_topics[t];
		for (int32_t t = 0; t < s->repartition_source_topics_count; t++)
			internals[view->internal_topic_count++] =
				s->repartition_source_topics[t].name;
		for (int32_t t = 0; t < s->state_changelog_topics_count; t++)
			internals[view->internal_topic_count++] = s->state_changelog_topics[t].name;
	}
}

int streams_read(struct groups *g, const void *response, struct group_view *view, struct err *err)
{
	const struct streams_group_describe_response_described_group *from;
	struct group_member *members;
	int rc = groups_describe(g, API_STREAMS_GROUP_DESCRIBE, response, view, &members, err);

	if (rc < 0)
		return rc;
	from = &((const struct streams_group_describe_response *)response)->groups[0];
	if (from->topology) {
		view->topology_epoch = from->topology->epoch;
		streams_read_topics(g, from->topology, view);
	}
	for (int32_t i = 0; i < from->members_count; i++) {
		const struct streams_group_describe_response_member *m = &from->members[i];
		struct assignment_list now = tasks_partitions(g, from->topology, &m->assignment);
		struct assignment_list target =
			tasks_partitions(g, from->topology, &m->target_assignment);
		struct group_member *to = &members[i];

		to->assignment = now.items;
		to->assignment_count = now.count;
		to->target = target.items;
		to->target_count = target.count;
		to->is_classic = m->is_classic;
		to->process_id = m->process_id;
		to->tasks = tasks_read(g, &m->assignment, &to->task_count);
		to->target_tasks = tasks_read(g, &m->target_assignment, &to->target_task_count);
	}
	return 0;
}

static bool topic_is_in(struct str topic, const struct str *topics, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (str_eq(topics[i], topic))
			return true;
	return false;
}

bool streams_reads_topic(const struct group_view *view, struct str topic)
{
	return topic_is_in(topic, view->source_topics, view->source_topic_count);
}

/* ---- Internal topics ---------------------------------------------------------------------- */

static bool str_ends_with(struct str s, const char *end)
{
	size_t len = strlen(end);

	return s.len >= len && memcmp(s.data + s.len - len, end, len) == 0;
}

/* "...-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000012-topic" */
static bool is_join_topic(struct arena *a, struct str topic)
{
	static const char *const kinds[] = {"-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-",
					    "-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-"};
	const char *name = arena_strndup(a, topic.data, topic.len);

	for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
		const char *found = strstr(name, kinds[i]);
		const char *digits = found ? found + strlen(kinds[i]) : "";
		size_t len = strspn(digits, "0123456789");

		if (len > 0 && strcmp(digits + len, "-topic") == 0)
			return true;
	}
	return false;
}

bool streams_made_topic(struct arena *a, struct str application, struct str topic)
{
	size_t len = application.len;

	if (topic.len <= len || memcmp(topic.data, application.data, len) != 0 ||
	    topic.data[len] != '-')
		return false;
	return str_ends_with(topic, "-changelog") || str_ends_with(topic, "-repartition") ||
	       str_ends_with(topic, "-subscription-registration-topic") ||
	       str_ends_with(topic, "-subscription-response-topic") || is_join_topic(a, topic);
}

int streams_internal_topics(struct groups *g, const struct group_view *view, struct str **out,
			    size_t *count, struct err *err)
{
	const struct opt_list *given = &g->args->internal_topics;
	struct str *names = *out = arena_array(
		g->arena, given->count + (size_t)view->internal_topic_count + 1, sizeof(*names));

	*count = 0;
	for (unsigned i = 0; i < given->count; i++) {
		names[*count] = str_of(given->items[i]);
		if (!streams_made_topic(g->arena, view->id, names[(*count)++]))
			return err_set(err, E_INVALID, "%s is no internal topic of group %.*s",
				       given->items[i], STR(view->id));
	}
	for (unsigned i = 0; g->args->all_internal_topics && i < view->internal_topic_count; i++) {
		struct str topic = view->internal_topics[i];

		if (streams_made_topic(g->arena, view->id, topic) &&
		    !streams_reads_topic(view, topic) && !topic_is_in(topic, names, *count))
			names[(*count)++] = topic;
	}
	return 0;
}

int streams_delete_topics(struct groups *g, const struct str *names, size_t count, struct err *err)
{
	struct delete_topics_request *request = WIRE_NEW(g->arena, delete_topics_request);
	struct delete_topics_response *response;
	int rc;

	if (count == 0)
		return 0;
	request->timeout_ms = (int32_t)g->args->timeout_ms;
	request->topics = WIRE_ARRAY(g->arena, delete_topics_request_delete_topic_state, count);
	request->topics_count = (int32_t)count;
	for (size_t i = 0; i < count; i++)
		request->topics[i].name = names[i];
	rc = client_call(g->client, TO_CONTROLLER, API_DELETE_TOPICS, request, g->arena,
			 (void **)&response, NULL, err);
	for (int32_t i = 0; rc == 0 && i < response->responses_count; i++) {
		const struct delete_topics_response_deletable_topic_result *r =
			&response->responses[i];

		if (r->error_code != KERR_NONE)
			rc = err_add(err, kafka_error_set(err, r->error_code, r->error_message),
				     "internal topic %.*s", STR(r->name));
	}
	return rc;
}
