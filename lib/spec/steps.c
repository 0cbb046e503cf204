/* The requests that carry out a plan, and their order.
 *
 * A run may stop after any request, so every state on the way must be safe. Configs are altered
 * around the defaults that they inherit (order.c), and new topics start with the new defaults.
 * Topics are deleted after everything was created. Quotas could throttle the run and ACLs could
 * deny it, so they follow.
 *
 * A Deny is added before, and removed after, any Allow. Additions precede removals, so that no
 * resource is left to allow.everyone.if.no.acl.found in between. The ACLs on the cluster decide who
 * may alter ACLs, so they are last, in as few requests as is safe (order.c). */
#include "spec/plan.h"

#include "client/admin/acls.h"
#include "client/admin/admin_alter.h"
#include "client/admin/topics.h"

#include <stdlib.h>

/* Changes in one request. The response to CreateTopics has every config of each topic. */
#define STEP_BATCH_MAX 1000
/* Apache's controller scans all ACLs for each filter, and does nothing else meanwhile. */
#define STEP_ACL_FILTERS_MAX 100
/* Assumed for a topic that leaves its partition count to the cluster. */
#define STEP_PARTITIONS_GUESS 10
/* The first version of DeleteTopics with topic ids. */
#define STEP_DELETE_BY_ID_VERSION 6

/* ---- Outcomes -------------------------------------------------------------------------------- */

static int step_topic_order(const void *name, const void *change)
{
	return str_order(name, &(*(struct spec_change *const *)change)->topic->name);
}

static int step_quota_order(const void *quota, const void *change)
{
	return spec_quota_order(quota, (*(struct spec_change *const *)change)->quota);
}

/* Responses are in no particular order. */
static void step_set_outcome(struct change_batch *batch, const void *key,
			     int (*order)(const void *, const void *), int error_code,
			     struct str message)
{
	struct spec_change **found =
		bsearch(key, batch->changes, batch->count, sizeof(*batch->changes), order);

	if (found)
		batch->outcomes[found - batch->changes] =
			(struct change_outcome){error_code, message};
}

/* ---- Topics ---------------------------------------------------------------------------------- */

static bool step_is(const struct spec_change *change, enum spec_section section,
		    enum spec_action action)
{
	return change->section == section && change->action == action;
}

static size_t create_topics_records(const struct spec_change *change)
{
	if (!step_is(change, SPEC_TOPICS, SPEC_CREATE))
		return 0;
	return 1 + change->config_count +
	       (change->topic->partition_count == SPEC_UNSET
			? STEP_PARTITIONS_GUESS
			: (size_t)change->topic->partition_count);
}

static void create_topics_build(struct change_batch *batch)
{
	struct create_topics_request *request =
		client_create_topics_request(&batch->arena, batch->count, batch->is_validation);

	request->timeout_ms = batch->timeout_ms;
	for (size_t i = 0; i < batch->count; i++) {
		struct create_topics_request_creatable_topic *to = &request->topics[i];
		const struct spec_change *change = batch->changes[i];

		to->name = change->topic->name;
		to->num_partitions = change->topic->partition_count;
		to->replication_factor = (int16_t)change->topic->replication_factor;
		to->configs =
			WIRE_ARRAY(&batch->arena, create_topics_request_creatable_topic_config,
				   change->config_count);
		to->configs_count = (int32_t)change->config_count;
		for (size_t k = 0; k < change->config_count; k++) {
			to->configs[k].name = change->configs[k].name;
			to->configs[k].value = change->configs[k].after;
		}
	}
	batch->call = (struct call){
		.target = TO_CONTROLLER, .api_key = API_CREATE_TOPICS, .request = request};
}

static void create_topics_take(struct change_batch *batch)
{
	const struct create_topics_response *response = batch->call.response;

	batch->throttle_ms = response->throttle_time_ms;
	for (int32_t i = 0; i < response->topics_count; i++)
		step_set_outcome(batch, &response->topics[i].name, step_topic_order,
				 response->topics[i].error_code, response->topics[i].error_message);
}

static size_t add_partitions_records(const struct spec_change *change)
{
	if (change->partitions_before == 0)
		return 0;
	return (size_t)(change->topic->partition_count - change->partitions_before);
}

static void add_partitions_build(struct change_batch *batch)
{
	struct create_partitions_request *request =
		WIRE_NEW(&batch->arena, create_partitions_request);

	request->timeout_ms = batch->timeout_ms;
	request->validate_only = batch->is_validation;
	request->topics = WIRE_ARRAY(&batch->arena, create_partitions_request_topic, batch->count);
	request->topics_count = (int32_t)batch->count;
	for (size_t i = 0; i < batch->count; i++) {
		request->topics[i].name = batch->changes[i]->topic->name;
		request->topics[i].count = batch->changes[i]->topic->partition_count;
		request->topics[i].assignments_count = -1;
	}
	batch->call = (struct call){
		.target = TO_CONTROLLER, .api_key = API_CREATE_PARTITIONS, .request = request};
}

static void add_partitions_take(struct change_batch *batch)
{
	const struct create_partitions_response *response = batch->call.response;

	batch->throttle_ms = response->throttle_time_ms;
	for (int32_t i = 0; i < response->results_count; i++)
		step_set_outcome(batch, &response->results[i].name, step_topic_order,
				 response->results[i].error_code,
				 response->results[i].error_message);
}

static size_t delete_topics_records(const struct spec_change *change)
{
	return step_is(change, SPEC_TOPICS, SPEC_DELETE);
}

/* By id where possible: a topic that was recreated since the plan was confirmed has a different
 * id. */
static void delete_topics_prepare(struct call *call, int16_t version)
{
	struct change_batch *batch = CONTAINER_OF(call, struct change_batch, call);
	struct delete_topics_request *request = WIRE_NEW(&batch->arena, delete_topics_request);

	call->request = request;
	request->timeout_ms = batch->timeout_ms;
	if (version < STEP_DELETE_BY_ID_VERSION) {
		request->topic_names = arena_array(&batch->arena, batch->count, sizeof(struct str));
		for (size_t i = 0; i < batch->count; i++)
			request->topic_names[request->topic_names_count++] =
				batch->changes[i]->topic->name;
		return;
	}
	request->topics =
		WIRE_ARRAY(&batch->arena, delete_topics_request_delete_topic_state, batch->count);
	request->topics_count = (int32_t)batch->count;
	for (size_t i = 0; i < batch->count; i++) {
		const struct spec_topic *topic = batch->changes[i]->topic;

		request->topics[i].topic_id = topic->id;
		request->topics[i].name = uuid_is_zero(topic->id) ? topic->name : STR_NULL;
	}
}

static void delete_topics_build(struct change_batch *batch)
{
	batch->call = (struct call){.target = TO_CONTROLLER,
				    .api_key = API_DELETE_TOPICS,
				    .prepare = delete_topics_prepare};
}

static void delete_topics_take(struct change_batch *batch)
{
	const struct delete_topics_response *response = batch->call.response;

	batch->throttle_ms = response->throttle_time_ms;
	for (int32_t i = 0; i < response->responses_count; i++) {
		const struct delete_topics_response_deletable_topic_result *result =
			&response->responses[i];
		struct change_outcome outcome = {result->error_code, result->error_message};

		if (outcome.error_code == KERR_UNKNOWN_TOPIC_ID ||
		    outcome.error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
			outcome.error_code = KERR_NONE;
		if (!str_is_null(result->name)) {
			step_set_outcome(batch, &result->name, step_topic_order, outcome.error_code,
					 outcome.message);
			continue;
		}
		for (size_t k = 0; k < batch->count; k++)
			if (uuid_eq(result->topic_id, batch->changes[k]->topic->id))
				batch->outcomes[k] = outcome;
	}
}

/* ---- Configs --------------------------------------------------------------------------------- */

static size_t topic_configs_records(const struct spec_change *change)
{
	return step_is(change, SPEC_TOPICS, SPEC_UPDATE) ? change->config_count : 0;
}

static size_t early_topics_records(const struct spec_change *change)
{
	return change->follows_defaults ? 0 : topic_configs_records(change);
}

static size_t late_topics_records(const struct spec_change *change)
{
	return change->follows_defaults ? topic_configs_records(change) : 0;
}

static size_t broker_configs_records(const struct spec_change *change, bool is_default)
{
	if (change->section != SPEC_BROKERS)
		return 0;
	return (change->broker->id == SPEC_BROKER_DEFAULT) == is_default ? change->config_count : 0;
}

static size_t early_brokers_records(const struct spec_change *change)
{
	return change->follows_defaults ? 0 : broker_configs_records(change, false);
}

static size_t default_broker_records(const struct spec_change *change)
{
	return broker_configs_records(change, true);
}

static size_t late_brokers_records(const struct spec_change *change)
{
	return change->follows_defaults ? broker_configs_records(change, false) : 0;
}

/* A broker validates its own configs, so they go to it, in a request of their own. */
static void configs_build(struct change_batch *batch)
{
	struct admin_alter *alter = admin_alter_new(&batch->arena, batch->is_validation);

	batch->call = admin_alter_call(alter, TO_ANY);
	for (size_t i = 0; i < batch->count; i++) {
		const struct spec_change *change = batch->changes[i];

		if (change->section == SPEC_TOPICS) {
			admin_alter_resource(alter, CONFIG_RESOURCE_TOPIC, change->topic->name);
		} else if (change->broker->id == SPEC_BROKER_DEFAULT) {
			admin_alter_resource(alter, CONFIG_RESOURCE_BROKER, STR_LIT(""));
		} else {
			const char *id = arena_printf(&batch->arena, "%d", change->broker->id);

			admin_alter_resource(alter, CONFIG_RESOURCE_BROKER, str_of(id));
			batch->call.target = TO_NODE(change->broker->id);
		}
		for (size_t k = 0; k < change->config_count; k++) {
			struct str value = change->configs[k].after;

			admin_alter_change(alter, str_is_null(value) ? CONFIG_DELETE : CONFIG_SET,
					   change->configs[k].name, value);
		}
	}
}

static void configs_take(struct change_batch *batch)
{
	const struct incremental_alter_configs_response *response = batch->call.response;

	for (int32_t i = 0; i < response->responses_count; i++) {
		const struct incremental_alter_configs_response_alter_configs_resource_response
			*result = &response->responses[i];

		if (batch->changes[0]->section == SPEC_BROKERS)
			batch->outcomes[0] =
				(struct change_outcome){result->error_code, result->error_message};
		else
			step_set_outcome(batch, &result->resource_name, step_topic_order,
					 result->error_code, result->error_message);
	}
}

/* ---- Quotas ---------------------------------------------------------------------------------- */

static size_t quotas_records(const struct spec_change *change)
{
	return change->section == SPEC_QUOTAS ? change->config_count : 0;
}

static void quotas_fill(struct arena *arena, const struct spec_change *change,
			struct alter_client_quotas_request_entry_data *to)
{
	to->entity = WIRE_ARRAY(arena, alter_client_quotas_request_entity_data, SPEC_ENTITY_COUNT);
	for (int i = 0; i < SPEC_ENTITY_COUNT; i++) {
		if (!change->quota->has[i])
			continue;
		to->entity[to->entity_count].entity_type = str_of(spec_entity_names[i].protocol);
		to->entity[to->entity_count++].entity_name = change->quota->names[i];
	}
	to->ops = WIRE_ARRAY(arena, alter_client_quotas_request_op_data, change->config_count);
	to->ops_count = (int32_t)change->config_count;
	for (size_t i = 0; i < change->config_count; i++) {
		struct str value = str_dup(arena, change->configs[i].after);

		to->ops[i].key = change->configs[i].name;
		to->ops[i].remove = str_is_null(value);
		to->ops[i].value = str_is_null(value) ? 0 : strtod(value.data, NULL);
	}
}

static void quotas_build(struct change_batch *batch)
{
	struct alter_client_quotas_request *request =
		WIRE_NEW(&batch->arena, alter_client_quotas_request);

	request->validate_only = batch->is_validation;
	request->entries =
		WIRE_ARRAY(&batch->arena, alter_client_quotas_request_entry_data, batch->count);
	request->entries_count = (int32_t)batch->count;
	for (size_t i = 0; i < batch->count; i++)
		quotas_fill(&batch->arena, batch->changes[i], &request->entries[i]);
	batch->call = (struct call){
		.target = TO_ANY, .api_key = API_ALTER_CLIENT_QUOTAS, .request = request};
}

static void quotas_take(struct change_batch *batch)
{
	const struct alter_client_quotas_response *response = batch->call.response;

	for (int32_t i = 0; i < response->entries_count; i++) {
		const struct alter_client_quotas_response_entry_data *entry = &response->entries[i];
		struct spec_quota key = {0};

		for (int32_t k = 0; k < entry->entity_count; k++) {
			enum spec_entity entity = spec_entity_of(entry->entity[k].entity_type);

			if (entity == SPEC_ENTITY_COUNT)
				continue;
			key.has[entity] = true;
			key.names[entity] = entry->entity[k].entity_name;
		}
		step_set_outcome(batch, &key, step_quota_order, entry->error_code,
				 entry->error_message);
	}
}

/* ---- ACLs ------------------------------------------------------------------------------------ */

bool step_restricts(const struct spec_change *change)
{
	return change->section == SPEC_ACLS &&
	       (change->action == SPEC_CREATE) == (change->acl->permission == ACL_DENY);
}

static bool step_is_acl(const struct spec_change *change, enum spec_action action,
			enum acl_permission permission)
{
	return step_is(change, SPEC_ACLS, action) && change->acl->resource_type != ACL_CLUSTER &&
	       change->acl->permission == (int8_t)permission;
}

static size_t create_deny_records(const struct spec_change *change)
{
	return step_is_acl(change, SPEC_CREATE, ACL_DENY);
}

static size_t create_allow_records(const struct spec_change *change)
{
	return step_is_acl(change, SPEC_CREATE, ACL_ALLOW);
}

static size_t delete_allow_records(const struct spec_change *change)
{
	return step_is_acl(change, SPEC_DELETE, ACL_ALLOW);
}

static size_t delete_deny_records(const struct spec_change *change)
{
	return step_is_acl(change, SPEC_DELETE, ACL_DENY);
}

static size_t early_cluster_acls_records(const struct spec_change *change)
{
	return step_is(change, SPEC_ACLS, SPEC_CREATE) &&
	       change->acl->resource_type == ACL_CLUSTER && !change->follows_denies;
}

static size_t late_cluster_acls_records(const struct spec_change *change)
{
	return change->follows_denies;
}

static size_t delete_cluster_acls_records(const struct spec_change *change)
{
	return step_is(change, SPEC_ACLS, SPEC_DELETE) && change->acl->resource_type == ACL_CLUSTER;
}

static void acls_build(struct change_batch *batch)
{
	struct acl *acls = arena_array(&batch->arena, batch->count, sizeof(*acls));

	for (size_t i = 0; i < batch->count; i++)
		acls[i] = *batch->changes[i]->acl;
	batch->call = (struct call){.target = TO_CONTROLLER, .version_min = 1};
	if (batch->changes[0]->action == SPEC_CREATE) {
		batch->call.api_key = API_CREATE_ACLS;
		batch->call.request = acls_create_request(&batch->arena, acls, batch->count);
	} else {
		batch->call.api_key = API_DELETE_ACLS;
		batch->call.request = acls_delete_request(&batch->arena, acls, batch->count);
	}
}

static void create_acls_take(struct change_batch *batch)
{
	const struct create_acls_response *response = batch->call.response;

	for (size_t i = 0; i < batch->count && i < (size_t)response->results_count; i++)
		batch->outcomes[i] = (struct change_outcome){response->results[i].error_code,
							     response->results[i].error_message};
}

static void delete_acls_take(struct change_batch *batch)
{
	const struct delete_acls_response *response = batch->call.response;

	for (size_t i = 0; i < batch->count && i < (size_t)response->filter_results_count; i++) {
		const struct delete_acls_response_filter_result *result =
			&response->filter_results[i];

		batch->outcomes[i] =
			(struct change_outcome){result->error_code, result->error_message};
		for (int32_t k = 0; k < result->matching_acls_count; k++)
			if (result->matching_acls[k].error_code != KERR_NONE)
				batch->outcomes[i] = (struct change_outcome){
					result->matching_acls[k].error_code,
					result->matching_acls[k].error_message};
	}
}

const struct step step_table[] = {
	{"altering topics", "checking topic configs", early_topics_records, STEP_BATCH_MAX,
	 configs_build, configs_take, ACL_TOPIC, ACL_ALTER_CONFIGS},
	{"altering brokers", "checking brokers", early_brokers_records, 1, configs_build,
	 configs_take, ACL_CLUSTER, ACL_ALTER_CONFIGS},
	{"altering brokers", "checking brokers", default_broker_records, 1, configs_build,
	 configs_take, ACL_CLUSTER, ACL_ALTER_CONFIGS},
	{"altering brokers", "checking brokers", late_brokers_records, 1, configs_build,
	 configs_take, ACL_CLUSTER, ACL_ALTER_CONFIGS},
	{"altering topics", "checking topic configs", late_topics_records, STEP_BATCH_MAX,
	 configs_build, configs_take, ACL_TOPIC, ACL_ALTER_CONFIGS},
	{"creating topics", "checking new topics", create_topics_records, STEP_BATCH_MAX,
	 create_topics_build, create_topics_take, ACL_TOPIC, ACL_CREATE},
	{"adding partitions", "checking partitions", add_partitions_records, STEP_BATCH_MAX,
	 add_partitions_build, add_partitions_take, ACL_TOPIC, ACL_ALTER},
	{"deleting topics", NULL, delete_topics_records, STEP_BATCH_MAX, delete_topics_build,
	 delete_topics_take, ACL_TOPIC, ACL_DELETE},
	{"altering quotas", "checking quotas", quotas_records, STEP_BATCH_MAX, quotas_build,
	 quotas_take, ACL_CLUSTER, ACL_ALTER_CONFIGS},
	{"creating Deny ACLs", NULL, create_deny_records, STEP_BATCH_MAX, acls_build,
	 create_acls_take, ACL_CLUSTER, ACL_ALTER},
	{"creating Allow ACLs", NULL, create_allow_records, STEP_BATCH_MAX, acls_build,
	 create_acls_take, ACL_CLUSTER, ACL_ALTER},
	{"deleting Allow ACLs", NULL, delete_allow_records, STEP_ACL_FILTERS_MAX, acls_build,
	 delete_acls_take, ACL_CLUSTER, ACL_ALTER},
	{"deleting Deny ACLs", NULL, delete_deny_records, STEP_ACL_FILTERS_MAX, acls_build,
	 delete_acls_take, ACL_CLUSTER, ACL_ALTER},
	{"creating cluster ACLs", NULL, early_cluster_acls_records, SIZE_MAX, acls_build,
	 create_acls_take, ACL_CLUSTER, ACL_ALTER},
	{"creating cluster ACLs", NULL, late_cluster_acls_records, SIZE_MAX, acls_build,
	 create_acls_take, ACL_CLUSTER, ACL_ALTER},
	{"deleting cluster ACLs", NULL, delete_cluster_acls_records, SIZE_MAX, acls_build,
	 delete_acls_take, ACL_CLUSTER, ACL_ALTER},
};

unsigned step_count_for(const struct spec_change *change)
{
	unsigned count = 0;

	for (size_t i = 0; i < STEP_COUNT; i++)
		count += step_table[i].record_count(change) > 0;
	return count;
}
