#include "zookeeper/tools.h"

#include "metadata/describe_quotas.h"
#include "wire/codec.h"
#include "wire/errors.h"
#include "wire/topic_name.h"
#include "zookeeper/zookeeper_int.h"

/* NULL if the broker has none. */
static const struct image_endpoint *plaintext_endpoint(const struct image_broker *b)
{
	for (uint32_t i = 0; i < b->endpoint_count; i++)
		if (b->endpoints[i].security_protocol == SECURITY_PLAINTEXT)
			return &b->endpoints[i];
	return NULL;
}

static bool has_plaintext_broker(const struct image *image)
{
	for (const struct image_broker *b = image_broker_next(image, -1); b;
	     b = image_broker_next(image, b->id))
		if (!b->fenced && plaintext_endpoint(b))
			return true;
	return false;
}

bool zookeeper_has_open_brokers(const struct zookeeper_session *z)
{
	return has_plaintext_broker(z->image) && !session_config(z, AUTHORIZER_CONFIG);
}

/* ---- Topics --------------------------------------------------------------------------------- */

/* Responses are only read, so they can borrow the image's lists. */
static void lend_nodes(struct node_list list, int32_t **ids, int32_t *count)
{
	*ids = (int32_t *)list.ids;
	*count = (int32_t)list.count;
}

static void metadata_topic(struct zookeeper_session *z, struct str name,
			   struct metadata_response_topic *out)
{
	const struct image_topic *topic = image_topic_by_name(z->image, name);

	out->name = name;
	out->is_internal = topic_is_internal(name);
	if (!topic) {
		out->error_code = topic_name_is_valid(name) ? KERR_UNKNOWN_TOPIC_OR_PARTITION
							    : KERR_INVALID_TOPIC_EXCEPTION;
		return;
	}
	out->topic_id = topic->id;
	out->partitions_count = topic->partition_count;
	out->partitions = WIRE_ARRAY(&z->arena, metadata_response_partition, out->partitions_count);
	for (int32_t i = 0; i < topic->partition_count; i++) {
		const struct image_partition *p = &topic->partitions[i];
		struct metadata_response_partition *to = &out->partitions[i];

		to->error_code = p->leader < 0 ? KERR_LEADER_NOT_AVAILABLE : KERR_NONE;
		to->partition_index = i;
		to->leader_id = p->leader;
		to->leader_epoch = p->leader_epoch;
		lend_nodes(p->replicas, &to->replica_nodes, &to->replica_nodes_count);
		lend_nodes(p->isr, &to->isr_nodes, &to->isr_nodes_count);
		to->offline_replicas = arena_array(&z->arena, p->replicas.count, sizeof(int32_t));
		for (uint32_t k = 0; k < p->replicas.count; k++) {
			int32_t id = p->replicas.ids[k];
			const struct image_broker *b = image_broker(z->image, id);

			if (!b || b->fenced || !image_broker_dir_online(b, p->directories[k]))
				to->offline_replicas[to->offline_replicas_count++] = id;
		}
	}
}

static void *answer_metadata(struct zookeeper_session *z, const struct metadata_request *request)
{
	struct metadata_response *r = WIRE_NEW(&z->arena, metadata_response);

	r->cluster_id = str_of(z->cluster_id);
	r->brokers = WIRE_ARRAY(&z->arena, metadata_response_broker, image_broker_count(z->image));
	for (const struct image_broker *b = image_broker_next(z->image, -1); b;
	     b = image_broker_next(z->image, b->id)) {
		const struct image_endpoint *e = plaintext_endpoint(b);

		if (b->fenced || b->endpoint_count == 0)
			continue;
		if (!e)
			e = &b->endpoints[0];
		r->brokers[r->brokers_count++] = (struct metadata_response_broker){
			.node_id = b->id, .host = e->host, .port = e->port, .rack = b->rack};
	}
	if (request->topics_count >= 0) {
		r->topics = WIRE_ARRAY(&z->arena, metadata_response_topic, request->topics_count);
		for (int32_t i = 0; i < request->topics_count; i++)
			metadata_topic(z, request->topics[i].name, &r->topics[r->topics_count++]);
		return r;
	}
	r->topics = WIRE_ARRAY(&z->arena, metadata_response_topic, image_topic_count(z->image));
	for (const struct image_topic *t = image_topic_next(z->image, STR_NULL); t;
	     t = image_topic_next(z->image, t->name))
		metadata_topic(z, t->name, &r->topics[r->topics_count++]);
	return r;
}

/* What kafka-topics reads of DescribeTopicPartitions, in a single page. */
static void *answer_partitions(struct zookeeper_session *z,
			       const struct describe_topic_partitions_request *request)
{
	struct arena *a = &z->arena;
	struct describe_topic_partitions_response *r =
		WIRE_NEW(a, describe_topic_partitions_response);

	r->topics_count = request->topics_count;
	r->topics = WIRE_ARRAY(a, describe_topic_partitions_response_topic, r->topics_count);
	for (int32_t t = 0; t < r->topics_count; t++) {
		struct str name = request->topics[t].name;
		const struct image_topic *topic = image_topic_by_name(z->image, name);

		r->topics[t].name = name;
		if (!topic) {
			r->topics[t].error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
			continue;
		}

		struct describe_topic_partitions_response_partition *to = WIRE_ARRAY(
			a, describe_topic_partitions_response_partition, topic->partition_count);

		r->topics[t].partitions = to;
		r->topics[t].partitions_count = topic->partition_count;
		for (int32_t i = 0; i < topic->partition_count; i++, to++) {
			const struct image_partition *p = &topic->partitions[i];

			to->partition_index = i;
			to->leader_id = p->leader;
			lend_nodes(p->replicas, &to->replica_nodes, &to->replica_nodes_count);
			lend_nodes(p->isr, &to->isr_nodes, &to->isr_nodes_count);
			lend_nodes(p->elr, &to->eligible_leader_replicas,
				   &to->eligible_leader_replicas_count);
			lend_nodes(p->last_known_elr, &to->last_known_elr,
				   &to->last_known_elr_count);
		}
	}
	return r;
}

/* ---- Configs -------------------------------------------------------------------------------- */

/* Only the dynamic configs: the metadata lacks the broker's file. */
static void *answer_broker_configs(struct zookeeper_session *z, struct str id)
{
	const struct image_config *c = image_config(z->image, CONFIG_RESOURCE_BROKER, id);
	struct describe_configs_response *r = WIRE_NEW(&z->arena, describe_configs_response);
	struct describe_configs_response_result *result =
		WIRE_ARRAY(&z->arena, describe_configs_response_result, 1);

	r->results = result;
	r->results_count = 1;
	result->resource_type = CONFIG_RESOURCE_BROKER;
	result->resource_name = id;
	if (!c)
		return r;
	result->configs_count = (int32_t)c->entry_count;
	result->configs =
		WIRE_ARRAY(&z->arena, describe_configs_response_resource_result, c->entry_count);
	for (uint32_t i = 0; i < c->entry_count; i++) {
		struct describe_configs_response_resource_result *to = &result->configs[i];

		to->name = c->entries[i].name;
		to->is_sensitive =
			config_def_is_sensitive(config_def_find(CONFIG_RESOURCE_BROKER, to->name));
		to->value = to->is_sensitive ? STR_NULL : c->entries[i].value;
		to->config_source = CONFIG_SOURCE_DYNAMIC_BROKER;
		to->synonyms = WIRE_ARRAY(&z->arena, describe_configs_response_synonym, 1);
		to->synonyms[to->synonyms_count++] = (struct describe_configs_response_synonym){
			.name = to->name, .value = to->value, .source = to->config_source};
	}
	return r;
}

/* A broker validates its own configs. As in ConfigCommand.scala, the throttles are exempt. */
static bool needs_validation(struct arena *a, const struct incremental_alter_configs_request *r)
{
	static const char *const throttles[] = {"*.replication.throttled.rate",
						"replica.alter.log.dirs.io.max.bytes.per.second",
						NULL};

	for (int32_t i = 0; i < r->resources_count; i++) {
		if (r->resources[i].resource_type == CONFIG_RESOURCE_TOPIC)
			continue;
		for (int32_t k = 0; k < r->resources[i].configs_count; k++) {
			struct str name = str_dup(a, r->resources[i].configs[k].name);

			if (!setting_matches(name.data, throttles))
				return true;
		}
	}
	return false;
}

/* ---- Routing -------------------------------------------------------------------------------- */

static int leave_to_broker(const struct zookeeper_session *z, struct err *err)
{
	if (has_plaintext_broker(z->image))
		return 0;
	return err_set(err, E_INVALID,
		       "this needs a broker, and none is running with a PLAINTEXT listener (use "
		       "--bootstrap-server and --command-config)");
}

int zookeeper_serve_tool(struct zookeeper_session *z, int16_t api_key, int16_t version,
			 const void *request, void **response, struct err *err)
{
	*response = NULL;
	switch (api_key) {
	case API_METADATA: *response = answer_metadata(z, request); return 0;
	case API_DESCRIBE_TOPIC_PARTITIONS: *response = answer_partitions(z, request); return 0;
	case API_DESCRIBE_CLIENT_QUOTAS:
		*response = WIRE_NEW(&z->arena, describe_client_quotas_response);
		describe_quotas(z->image, request, *response, &z->arena);
		return 0;
	case API_DESCRIBE_CONFIGS: {
		const struct describe_configs_request *r = request;

		if (r->resources_count != 1 || r->resources->resource_name.len == 0 ||
		    r->resources->resource_type != CONFIG_RESOURCE_BROKER)
			break;
		*response = answer_broker_configs(z, r->resources->resource_name);
		return 0;
	}
	case API_INCREMENTAL_ALTER_CONFIGS:
		if (needs_validation(&z->arena, request))
			return leave_to_broker(z, err);
		break;
	case API_ALTER_CLIENT_QUOTAS:
	case API_ALTER_PARTITION_REASSIGNMENTS:
	case API_ALTER_USER_SCRAM_CREDENTIALS:
	case API_CREATE_ACLS:
	case API_CREATE_PARTITIONS:
	case API_CREATE_TOPICS:
	case API_DELETE_ACLS:
	case API_DELETE_TOPICS:
	case API_DESCRIBE_ACLS:
	case API_DESCRIBE_USER_SCRAM_CREDENTIALS:
	case API_ELECT_LEADERS:
	case API_LIST_PARTITION_REASSIGNMENTS: break;
	default: return leave_to_broker(z, err);
	}
	if (session_call(z, api_key, version, request, response, err) < 0)
		return err_add(err, E_CLOSED, "the outcome is unknown");
	return 0;
}
