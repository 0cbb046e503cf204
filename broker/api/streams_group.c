/* Kafka Streams applications with group.protocol=streams: StreamsGroupHeartbeat,
 * StreamsGroupDescribe, StreamsGroupTopologyDescriptionUpdate. */
#include "api/audit.h"
#include "api/describe.h"
#include "api/group_ids.h"
#include "api/handlers.h"
#include "config/config.h"
#include "group/group.h"
#include "metadata/image.h"
#include "request/authorize.h"
#include "request/controller_request.h"
#include "request/coordinator_request.h"
#include "request/topic_list.h"
#include "wire/codec.h"

#include <stdio.h>

#define CREATE_TOPICS_VERSION 7

/* The status code in StreamsGroupHeartbeatResponse.java. */
#define MISSING_INTERNAL_TOPICS 3
/* The most topics whose creation errors a status lists. */
#define ERRORS_SHOWN 3
/* The limit on a list of topics in a message; the rest is truncated. */
#define LIST_BYTES_MAX 16384
/* A larger description is rejected, because the coordinator keeps it in memory. */
#define DESCRIPTION_BYTES_MAX (1024 * 1024)

static bool is_served(const struct request *r)
{
	return image_feature_level(r->shard->image, STR_LIT("streams.version")) > 0 &&
	       config_list_has(r->shard->config, CONFIG_GROUP_COORDINATOR_REBALANCE_PROTOCOLS,
			       "streams");
}

/* Topics for a message. */
struct listed_topics {
	size_t count; /* including those that did not fit */
	size_t len;
	char text[LIST_BYTES_MAX];
};

static void list_topic(struct listed_topics *list, const char *separator, struct str name)
{
	size_t room = sizeof(list->text) - list->len;
	int len = snprintf(list->text + list->len, room, "%s%.*s", list->count++ ? separator : "",
			   STR(name));

	list->len += MIN((size_t)len, room - 1);
}

/* ---- StreamsGroupHeartbeat: creating internal topics ----------------------------------------- */

/* Appends the reason to the status that names the missing topics. */
static void explain_missing(struct request *r, const char *why)
{
	struct streams_group_heartbeat_response *out = r->response;

	for (int32_t i = 0; i < out->status_count; i++)
		if (out->status[i].status_code == MISSING_INTERNAL_TOPICS)
			out->status[i].status_detail = str_of(arena_printf(
				&r->arena, "%.*s; %s", STR(out->status[i].status_detail), why));
}

/* A topic that already exists was created for another member. */
static void topics_created(struct controller_request *c)
{
	const struct create_topics_response *result = c->op.response;
	struct arena *arena = &c->request->arena;
	const char *errors = "";
	int32_t count = 0;

	for (int32_t i = 0; i < result->topics_count; i++) {
		enum kafka_error error = (enum kafka_error)result->topics[i].error_code;

		if (error == KERR_NONE)
			audit_change(c->request, ACTION_CREATE_TOPIC, ACL_TOPIC,
				     result->topics[i].name, "for a streams group");
		if (error == KERR_NONE || error == KERR_TOPIC_ALREADY_EXISTS)
			continue;
		if (count++ < ERRORS_SHOWN)
			errors = arena_printf(arena, "%s%s%.*s (%.*s)", errors, *errors ? ", " : "",
					      STR(result->topics[i].name),
					      STR(str_is_null(result->topics[i].error_message)
							  ? str_of(kafka_error_text(error))
							  : result->topics[i].error_message));
	}
	if (count > ERRORS_SHOWN)
		errors = arena_printf(arena, "%s and %d more", errors, count - ERRORS_SHOWN);
	if (count > 0)
		explain_missing(c->request, arena_printf(arena, "Creation failed: %s.", errors));
}

/* The client must be authorized to create all missing topics. */
static bool may_create(struct request *r, const struct streams_heartbeat_call *h)
{
	struct listed_topics denied = {0};

	for (int32_t i = 0; i < h->missing_count; i++)
		if (!request_may_change_topic(r, ACL_CREATE, h->missing[i].name))
			list_topic(&denied, ", ", h->missing[i].name);
	if (denied.count > 0)
		explain_missing(r, arena_printf(&r->arena, "Unauthorized to CREATE on topics %s.",
						denied.text));
	return denied.count == 0;
}

/* Creates the missing internal topics. Tasks are assigned once they exist. */
static void heartbeat_finish(struct request *r, struct coordinator_call *call)
{
	const struct streams_heartbeat_call *h =
		CONTAINER_OF(call, struct streams_heartbeat_call, call);
	struct create_topics_request *create;
	struct controller_request *c;

	if (h->missing_count == 0 || !may_create(r, h))
		return;
	create = WIRE_NEW(&r->arena, create_topics_request);
	create->topics = h->missing;
	create->topics_count = h->missing_count;
	c = controller_request_new(r, topics_created);
	c->op.api = API_CREATE_TOPICS;
	c->op.version = CREATE_TOPICS_VERSION;
	c->op.request = create;
	c->op.response = WIRE_NEW(&r->arena, create_topics_response);
	c->op.deadline_us =
		env_mono_us(r->shard->env) + (int64_t)h->response->heartbeat_interval_ms * 1000;
	controller_request_send(c);
}

/* ---- StreamsGroupHeartbeat: validating the topology ------------------------------------------ */

struct bad_names {
	const struct request *request;
	struct listed_topics internal, invalid;
	bool has_denied;
};

static void check_name(struct bad_names *bad, struct str name)
{
	bad->has_denied |= !request_may(bad->request, ACL_DESCRIBE, ACL_TOPIC, name);
	if (topic_is_internal(name))
		list_topic(&bad->internal, ",", name);
	else if (!topic_name_is_valid(name))
		list_topic(&bad->invalid, ",", name);
}

static void check_infos(struct bad_names *bad,
			const struct streams_group_heartbeat_request_topic_info *infos,
			int32_t count)
{
	for (int32_t i = 0; i < count; i++)
		check_name(bad, infos[i].name);
}

/* False: the error is set in the response. */
static bool topology_is_fine(struct request *r)
{
	const struct streams_group_heartbeat_request *in = r->body;
	struct streams_group_heartbeat_response *out = r->response;
	struct bad_names bad = {.request = r};

	for (int32_t i = 0; in->topology && i < in->topology->subtopologies_count; i++) {
		const struct streams_group_heartbeat_request_subtopology *s =
			&in->topology->subtopologies[i];

		for (int32_t t = 0; t < s->source_topics_count; t++)
			check_name(&bad, s->source_topics[t]);
		for (int32_t t = 0; t < s->repartition_sink_topics_count; t++)
			check_name(&bad, s->repartition_sink_topics[t]);
		check_infos(&bad, s->repartition_source_topics, s->repartition_source_topics_count);
		check_infos(&bad, s->state_changelog_topics, s->state_changelog_topics_count);
	}
	if (bad.internal.count == 0 && bad.invalid.count == 0) {
		if (bad.has_denied)
			out->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
		return !bad.has_denied;
	}
	out->error_code = KERR_STREAMS_INVALID_TOPOLOGY;
	if (bad.internal.count > 0)
		out->error_message = str_of(arena_printf(
			&r->arena,
			"Use of Kafka internal topics %s in a Kafka Streams topology is "
			"prohibited.",
			bad.internal.text));
	else
		out->error_message = str_of(arena_printf(
			&r->arena, "Topic names %s are not valid topic names.", bad.invalid.text));
	return false;
}

static size_t task_count(const struct streams_group_heartbeat_request_task_ids *ids, int32_t count)
{
	size_t tasks = 0;

	for (int32_t i = 0; i < count; i++)
		tasks += (size_t)ids[i].partitions_count;
	return tasks;
}

/* The tasks and topics that a heartbeat names. */
static size_t name_count(const struct streams_group_heartbeat_request *in)
{
	size_t count = task_count(in->active_tasks, in->active_tasks_count) +
		       task_count(in->standby_tasks, in->standby_tasks_count) +
		       task_count(in->warmup_tasks, in->warmup_tasks_count);

	for (int32_t i = 0; in->topology && i < in->topology->subtopologies_count; i++) {
		const struct streams_group_heartbeat_request_subtopology *s =
			&in->topology->subtopologies[i];

		count += 1 + (size_t)s->source_topics_count +
			 (size_t)s->repartition_sink_topics_count +
			 (size_t)s->repartition_source_topics_count +
			 (size_t)s->state_changelog_topics_count;
		for (int32_t g = 0; g < s->copartition_groups_count; g++)
			count += 1 + (size_t)s->copartition_groups[g].source_topics_count +
				 (size_t)s->copartition_groups[g].repartition_source_topics_count;
	}
	return count;
}

void handle_streams_group_heartbeat(struct request *r)
{
	struct streams_group_heartbeat_response *out = r->response;
	const struct streams_group_heartbeat_request *in = r->body;
	struct streams_heartbeat_call *h;

	if (request_is_too_long(r, name_count(in)))
		return;
	if (is_served(r) && request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	if (!is_served(r)) {
		out->error_code = KERR_UNSUPPORTED_VERSION;
	} else if (topology_is_fine(r)) {
		h = arena_zalloc(&r->arena, sizeof(*h));
		h->client_id = r->client_id;
		h->client_host = str_of(r->client_host);
		h->request = in;
		h->response = out;
		coordinator_request(r, COORDINATOR_GROUP, in->group_id, group_streams_heartbeat,
				    &h->call, heartbeat_finish);
	}
	request_done(r);
}

/* ---- StreamsGroupDescribe -------------------------------------------------------------------- */

static bool may_see_infos(const struct request *r,
			  const struct streams_group_describe_response_topic_info *infos,
			  int32_t count)
{
	for (int32_t i = 0; i < count; i++)
		if (!request_may(r, ACL_DESCRIBE, ACL_TOPIC, infos[i].name))
			return false;
	return true;
}

static bool may_see_topics(const struct request *r,
			   const struct streams_group_describe_response_topology *topology)
{
	for (int32_t i = 0; topology && i < topology->subtopologies_count; i++) {
		const struct streams_group_describe_response_subtopology *s =
			&topology->subtopologies[i];

		if (request_check_names(r, ACL_DESCRIBE, s->source_topics,
					s->source_topics_count) ||
		    request_check_names(r, ACL_DESCRIBE, s->repartition_sink_topics,
					s->repartition_sink_topics_count) ||
		    !may_see_infos(r, s->repartition_source_topics,
				   s->repartition_source_topics_count) ||
		    !may_see_infos(r, s->state_changelog_topics, s->state_changelog_topics_count))
			return false;
	}
	return true;
}

static void describe_finish(struct request *r, struct coordinator_call *call)
{
	const struct streams_group_describe_request *in = r->body;
	const struct streams_describe_call *d =
		CONTAINER_OF(call, struct streams_describe_call, call);

	if (!may_see_topics(r, d->response->topology)) {
		WIRE_INIT(streams_group_describe_response_described_group, d->response);
		d->response->group_id = d->group_id;
		d->response->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
		d->response->error_message = STR_LIT("The described group uses topics that the "
						     "client is not authorized to describe.");
	}
	if (in->include_authorized_operations && d->response->error_code == KERR_NONE)
		d->response->authorized_operations = request_operations(r, ACL_GROUP, d->group_id);
}

void handle_streams_group_describe(struct request *r)
{
	struct streams_group_describe_request *in = r->body;
	struct streams_group_describe_response *out = r->response;
	const int16_t *errors =
		group_ids_check(r, in->group_ids, &in->group_ids_count, ACL_DESCRIBE, is_served(r));

	if (!errors)
		return;
	out->groups_count = in->group_ids_count;
	out->groups = WIRE_ARRAY(&r->arena, streams_group_describe_response_described_group,
				 out->groups_count);
	for (int32_t i = 0; i < out->groups_count; i++) {
		struct streams_describe_call *d;

		out->groups[i].group_id = in->group_ids[i];
		out->groups[i].error_code = errors[i];
		if (errors[i])
			continue;
		d = arena_zalloc(&r->arena, sizeof(*d));
		d->group_id = in->group_ids[i];
		d->with_description = in->include_topology_description;
		d->response = &out->groups[i];
		coordinator_request(r, COORDINATOR_GROUP, in->group_ids[i], group_streams_describe,
				    &d->call, describe_finish);
	}
	request_done(r);
}

/* ---- StreamsGroupTopologyDescriptionUpdate --------------------------------------------------- */

void handle_streams_group_topology_description_update(struct request *r)
{
	const struct streams_group_topology_description_update_request *in = r->body;
	struct streams_group_topology_description_update_response *out = r->response;
	struct streams_description_call *d;
	size_t bytes = 0;

	if (is_served(r) && request_is_refused(r, ACL_READ, ACL_GROUP, in->group_id))
		return;
	if (!is_served(r)) {
		out->error_code = KERR_UNSUPPORTED_VERSION;
	} else if (message_size(r->api->request, r->version, in, &bytes, NULL) < 0 ||
		   bytes > DESCRIPTION_BYTES_MAX) {
		out->error_code = KERR_INVALID_REQUEST;
		out->error_message = str_of(
			arena_printf(&r->arena, "The description has %zu bytes, more than %d",
				     bytes, DESCRIPTION_BYTES_MAX));
	} else {
		d = arena_zalloc(&r->arena, sizeof(*d));
		d->request = in;
		d->response = out;
		coordinator_request(r, COORDINATOR_GROUP, in->group_id,
				    group_streams_description_update, &d->call, NULL);
	}
	request_done(r);
}
