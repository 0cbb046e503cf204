/* Metadata: brokers, topics, who leads; creation of topics that a client asks for. */
#include "api/describe.h"
#include "api/handlers.h"
#include "config/config.h"
#include "control_plane/control.h"
#include "request/authorize.h"
#include "request/topic_list.h"

static bool has_just_left(const struct control_wait *w, int32_t broker_id)
{
	for (size_t i = 0; i < w->left_count; i++)
		if (w->left[i] == broker_id)
			return true;
	return false;
}

/* A broker that has just left is listed for some seconds more: when it is gone in the answer that
 * names its successor, librdkafka loses sight of the partition for a second. */
static void metadata_brokers(struct request *r, const struct control_wait *w,
			     struct metadata_response *response)
{
	const struct image *image = r->shard->image;

	response->brokers =
		WIRE_ARRAY(&r->arena, metadata_response_broker, image_broker_count(image));
	for (const struct image_broker *b = image_broker_next(image, -1); b;
	     b = image_broker_next(image, b->id)) {
		const struct image_endpoint *e = image_broker_endpoint(b, str_of(r->listener));
		struct metadata_response_broker *out;

		if ((b->fenced && !has_just_left(w, b->id)) || !e)
			continue;
		out = &response->brokers[response->brokers_count++];
		out->node_id = b->id;
		out->host = e->host;
		out->port = e->port;
		out->rack = b->rack;
	}
}

/* Leaves in the list the brokers that clients of this listener can reach. */
static void keep_reachable(struct request *r, int32_t **ids, int32_t *count)
{
	int32_t *kept = arena_array(&r->arena, (size_t)*count, sizeof(*kept)), kept_count = 0;

	for (int32_t i = 0; i < *count; i++) {
		const struct image_broker *b = image_broker(r->shard->image, (*ids)[i]);

		if (b && !b->fenced && image_broker_endpoint(b, str_of(r->listener)))
			kept[kept_count++] = (*ids)[i];
	}
	*ids = kept;
	*count = kept_count;
}

/* Clients of version 0 expect every replica among the brokers, and those below 6 do not know
 * LISTENER_NOT_FOUND. */
static void metadata_fit_view(struct request *r, struct partition_view *view)
{
	int32_t replica_count = view->replica_count;

	if (r->version == 0) {
		keep_reachable(r, &view->replicas, &view->replica_count);
		keep_reachable(r, &view->isr, &view->isr_count);
	}
	if (!view->error && view->replica_count < replica_count)
		view->error = KERR_REPLICA_NOT_AVAILABLE;
	if (view->error == KERR_LISTENER_NOT_FOUND && r->version <= 5)
		view->error = KERR_LEADER_NOT_AVAILABLE;
}

static void metadata_operations(struct request *r, struct metadata_response_topic *out)
{
	const struct metadata_request *request = r->body;

	if (request->include_topic_authorized_operations)
		out->topic_authorized_operations = request_operations(r, ACL_TOPIC, out->name);
}

static void metadata_topic(struct request *r, const struct image_topic *topic,
			   struct metadata_response_topic *out)
{
	out->name = topic->name;
	out->topic_id = topic->id;
	out->is_internal = topic_is_internal(topic->name);
	metadata_operations(r, out);
	out->partitions =
		WIRE_ARRAY(&r->arena, metadata_response_partition, topic->partition_count);
	for (int32_t i = 0; i < topic->partition_count; i++) {
		const struct image_partition *p = image_partition(topic, i);
		struct metadata_response_partition *to;
		struct partition_view view;

		if (!p)
			continue;
		partition_view(r, p, &view);
		metadata_fit_view(r, &view);
		to = &out->partitions[out->partitions_count++];
		to->error_code = (int16_t)view.error;
		to->partition_index = i;
		to->leader_id = view.leader_id;
		to->leader_epoch = p->leader_epoch;
		to->replica_nodes = view.replicas;
		to->replica_nodes_count = view.replica_count;
		to->isr_nodes = view.isr;
		to->isr_nodes_count = view.isr_count;
		to->offline_replicas = view.offline;
		to->offline_replicas_count = view.offline_count;
	}
}

static bool metadata_may_create(const struct request *r)
{
	const struct metadata_request *request = r->body;

	return (r->version < 4 || request->allow_auto_topic_creation) &&
	       config_bool(r->shard->config, CONFIG_AUTO_CREATE_TOPICS_ENABLE);
}

static void metadata_missing(struct request *r, struct str name,
			     struct metadata_response_topic *out)
{
	out->name = name;
	out->is_internal = topic_is_internal(name);
	if (metadata_may_create(r) && !request_may_change_topic(r, ACL_CREATE, name)) {
		out->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
		return;
	}
	metadata_operations(r, out);
	if (!topic_name_is_valid(name)) {
		out->error_code = KERR_INVALID_TOPIC_EXCEPTION;
		return;
	}
	out->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void metadata_all_topics(struct request *r, struct metadata_response *response)
{
	const struct image *image = r->shard->image;

	response->topics = WIRE_ARRAY(&r->arena, metadata_response_topic, image_topic_count(image));
	for (const struct image_topic *t = image_topic_next(image, STR_NULL); t;
	     t = image_topic_next(image, t->name))
		if (request_may_see(r, ACL_DESCRIBE, ACL_TOPIC, t->name))
			metadata_topic(r, t, &response->topics[response->topics_count++]);
}

static bool metadata_asks_by_id(const struct metadata_request *request)
{
	for (int32_t i = 0; i < request->topics_count; i++)
		if (!uuid_is_zero(request->topics[i].topic_id))
			return true;
	return false;
}

/* Version 12 and above may name topics by id; one id, and only ids count. */
static void metadata_asked_topics(struct request *r, struct metadata_response *response)
{
	const struct metadata_request *request = r->body;
	const struct image *image = r->shard->image;
	bool by_id = metadata_asks_by_id(request);

	response->topics = WIRE_ARRAY(&r->arena, metadata_response_topic, request->topics_count);
	for (int32_t i = 0; i < request->topics_count; i++) {
		const struct metadata_request_topic *asked = &request->topics[i];
		struct metadata_response_topic *out = &response->topics[response->topics_count];
		const struct image_topic *topic;

		if (by_id && uuid_is_zero(asked->topic_id))
			continue;
		response->topics_count++;
		topic = by_id ? image_topic_by_id(image, asked->topic_id)
			      : image_topic_by_name(image, asked->name);
		if (topic || !by_id)
			out->error_code = (int16_t)request_check(r, ACL_DESCRIBE, ACL_TOPIC,
								 topic ? topic->name : asked->name);
		if (out->error_code != KERR_NONE) {
			/* It is not told what the topic of an id is called, nor the reverse. */
			out->topic_id = asked->topic_id;
			out->name = by_id ? STR_NULL : asked->name;
		} else if (topic) {
			metadata_topic(r, topic, out);
		} else if (by_id) {
			out->topic_id = asked->topic_id;
			out->name = STR_NULL;
			out->error_code = KERR_UNKNOWN_TOPIC_ID;
		} else {
			metadata_missing(r, asked->name, out);
		}
	}
}

/* Versions 10 and 11 have the id on the wire, but their servers cannot look it up. */
static bool metadata_is_invalid(const struct request *r)
{
	const struct metadata_request *request = r->body;

	for (int32_t i = 0; i < request->topics_count; i++) {
		const struct metadata_request_topic *asked = &request->topics[i];

		if (r->version < 12 && (!uuid_is_zero(asked->topic_id) || str_is_null(asked->name)))
			return true;
		if (uuid_is_zero(asked->topic_id) && str_is_null(asked->name))
			return true;
	}
	return false;
}

static void metadata_refuse(struct request *r, struct metadata_response *response)
{
	const struct metadata_request *request = r->body;

	response->topics = WIRE_ARRAY(&r->arena, metadata_response_topic, request->topics_count);
	response->topics_count = request->topics_count;
	response->error_code = KERR_INVALID_REQUEST;
	for (int32_t i = 0; i < request->topics_count; i++) {
		response->topics[i].error_code = KERR_INVALID_REQUEST;
		response->topics[i].topic_id = request->topics[i].topic_id;
		response->topics[i].name = str_is_null(request->topics[i].name)
						   ? STR_LIT("")
						   : request->topics[i].name;
	}
}

static void metadata_answer(struct request *r, const struct control_wait *w)
{
	const struct metadata_request *request = r->body;
	struct metadata_response *response = r->response;

	metadata_brokers(r, w, response);
	/* The last broker is fenced shortly before it stops. If librdkafka handles an empty list of
	 * brokers after the connection has closed, it never connects again. */
	if (response->brokers_count == 0 && atomic_load(&r->shard->broker->is_stopping)) {
		r->no_response = r->close_after = true;
		request_done(r);
		return;
	}
	response->cluster_id = str_of(r->shard->broker->cluster_id_text);
	response->controller_id = any_broker_id(r);
	if (request->include_cluster_authorized_operations)
		response->cluster_authorized_operations = request_cluster_operations(r);
	if (metadata_is_invalid(r))
		metadata_refuse(r, response);
	else if (request->topics_count < 0 || (r->version == 0 && request->topics_count == 0))
		metadata_all_topics(r, response);
	else
		metadata_asked_topics(r, response);
	request_done(r);
}

/* ---- What the answer waits for --------------------------------------------------------------- */

struct metadata_wait {
	struct request *request;
	struct topics_wait creation;
	struct control_wait departures;
};

static void metadata_created(struct shard_call *call)
{
	struct metadata_wait *w = CONTAINER_OF(call, struct metadata_wait, creation.call);

	metadata_answer(w->request, &w->departures);
}

/* Topics made for one request; the client asks again for the others. */
#define METADATA_CREATES_MAX 1000

/* What is not allowed is told, and logged, with the answer. */
static bool metadata_creates(const struct request *r, struct str name)
{
	return !image_topic_by_name(r->shard->image, name) && topic_name_is_valid(name) &&
	       request_may_see(r, ACL_DESCRIBE, ACL_TOPIC, name) &&
	       (request_may_on_cluster(r, ACL_CREATE) ||
		request_may_see(r, ACL_CREATE, ACL_TOPIC, name));
}

/* The topics that the request makes. */
static void metadata_find_missing(struct metadata_wait *w)
{
	const struct request *r = w->request;
	const struct metadata_request *request = r->body;
	struct str *names;

	if (request->topics_count <= 0 || !metadata_may_create(r) || metadata_is_invalid(r) ||
	    metadata_asks_by_id(request))
		return;
	names = arena_array(&w->request->arena,
			    MIN((size_t)request->topics_count, METADATA_CREATES_MAX),
			    sizeof(*names));
	for (int32_t i = 0; i < request->topics_count; i++)
		if (w->creation.name_count < METADATA_CREATES_MAX &&
		    metadata_creates(r, request->topics[i].name))
			names[w->creation.name_count++] = request->topics[i].name;
	w->creation.names = names;
}

/* Comes last, so that a topic that is not waited for is still missing in the response. */
static void metadata_create(struct shard_call *call)
{
	struct metadata_wait *w = CONTAINER_OF(call, struct metadata_wait, departures.call);
	struct request *r = w->request;

	metadata_find_missing(w);
	if (w->creation.name_count == 0) {
		metadata_answer(r, &w->departures);
		return;
	}
	w->creation.call = (struct shard_call){.back = metadata_created, .keeper = &r->arena};
	w->creation.principal = str_of(r->principal);
	w->creation.host = str_of(r->client_host);
	w->creation.client_id = r->client_id;
	w->creation.returns_at_once =
		!config_bool(r->shard->config, CONFIG_KAVKA_AUTO_CREATE_TOPICS_WAIT);
	control_await_topics(r->shard, &w->creation);
}

void handle_metadata(struct request *r)
{
	static const struct topic_list list = {
		.topic_size = sizeof(struct metadata_request_topic),
		.name = offsetof(struct metadata_request_topic, name),
		.id = offsetof(struct metadata_request_topic, topic_id),
		.partitions = TOPIC_LIST_NONE,
		.count = TOPIC_LIST_NONE,
	};
	struct metadata_wait *w = arena_zalloc(&r->arena, sizeof(*w));
	struct metadata_request *request = r->body;

	if (!topic_list_take(r, &list, request->topics, &request->topics_count))
		return;
	w->request = r;
	w->departures.call = (struct shard_call){.back = metadata_create, .keeper = &r->arena};
	if (image_broker_count(r->shard->image) > 1)
		control_await_departures(r->shard, &w->departures);
	else
		metadata_create(&w->departures.call);
}
