/* Source: ConfigHelper.scala, ClientQuotasImage.java */
#include "spec/reader.h"

#include "client/admin/acls.h"
#include "client/admin/admin.h"
#include "client/admin/admin_configs.h"
#include "client/admin/rights.h"
#include "cluster/state.h"
#include "pattern/filter.h"

static void reader_send_ahead(struct spec_reader *r, struct call call)
{
	assert(r->prefetched_count < ARRAY_LEN(r->prefetched));
	r->prefetched[r->prefetched_count++] = admin_batch_add(r->batch, call);
}

static struct call reader_acls_call(struct spec_reader *r, const struct acl *filter)
{
	return (struct call){
		.api_key = API_DESCRIBE_ACLS,
		.is_probe = true, /* where the ACLs are required, the error names the permission */
		.request = acls_describe_request(&r->into->arena, filter),
	};
}

/* No component and not strict: every entity. */
static struct call reader_quotas_call(struct spec_reader *r)
{
	return (struct call){
		.api_key = API_DESCRIBE_CLIENT_QUOTAS,
		.request = WIRE_NEW(&r->into->arena, describe_client_quotas_request),
	};
}

void reader_prefetch(struct spec_reader *r, struct admin_batch *batch, unsigned sections)
{
	r->batch = batch;
	if (sections & SPEC_ACLS)
		reader_send_ahead(r, reader_acls_call(r, &ACL_FILTER_ALL));
	if (sections & SPEC_QUOTAS)
		reader_send_ahead(r, reader_quotas_call(r));
	if (sections & SPEC_TOPICS) {
		const bool is_named = !str_is_null(r->only_topic);
		struct call call =
			metadata_call(&r->into->arena, is_named ? &r->only_topic : NULL, is_named);

		call.is_probe = is_named;
		reader_send_ahead(r, call);
		reader_send_ahead(r, reassignments_call(&r->into->arena));
	}
}

/* Later requests go to the broker that has responded to this one. */
static void reader_pin(struct spec_reader *r, const struct call *call)
{
	if (r->target.kind == TARGET_ANY && client_broker(r->client, call->node_id))
		r->target = TO_NODE(call->node_id);
}

/* The caller runs call_fini(), whatever the result. */
static int reader_call(struct spec_reader *r, struct call *call, struct err *err)
{
	int rc;

	for (size_t i = 0; i < r->prefetched_count; i++) {
		if (r->prefetched[i]->api_key != call->api_key)
			continue;
		rc = admin_batch_await(r->batch, r->prefetched[i], err);
		call->response = r->prefetched[i]->response;
		if (rc == 0)
			reader_pin(r, r->prefetched[i]);
		return rc;
	}
	if (call->target.kind == TARGET_ANY)
		call->target = r->target;
	call->timeout_ms = r->timeout_ms;
	rc = client_call_all(r->client, call, 1, err);
	if (rc == 0 && call->rc < 0) {
		*err = call->err;
		rc = call->rc;
	}
	if (rc == 0)
		reader_pin(r, call);
	return rc;
}

/* Turns a response's error code into an error, which for a denial names the ACL. */
static int reader_cluster_error(struct spec_reader *r, int code, struct str message,
				enum acl_operation operation, const char *doing, struct err *err)
{
	struct rights rights;

	if (code == KERR_NONE)
		return 0;
	rights_init(&rights, &r->into->arena);
	rights_need_cluster(&rights, operation);
	if (code == KERR_CLUSTER_AUTHORIZATION_FAILED && rights_check(&rights, r->client, err) < 0)
		return err_add(err, err->code, "%s", doing);
	return admin_error(err, code, message, "%s", doing);
}

static void reader_add_missing(struct spec_reader *r, int32_t id)
{
	for (size_t i = 0; i < r->missing_count; i++)
		if (r->missing_ids[i] == id)
			return;

	int32_t *ids = arena_array(&r->into->arena, r->missing_count + 1, sizeof(*ids));

	for (size_t i = 0; i < r->missing_count; i++)
		ids[i] = r->missing_ids[i];
	ids[r->missing_count++] = id;
	r->missing_ids = ids;
}

/* ---- Topics ---------------------------------------------------------------------------------- */

static int reader_take_topics(struct spec_reader *r, const struct metadata_response *response,
			      struct err *err)
{
	r->broker_count = (size_t)response->brokers_count;
	r->broker_ids = arena_array(&r->into->arena, r->broker_count + 1, sizeof(*r->broker_ids));
	for (size_t i = 0; i < r->broker_count; i++)
		r->broker_ids[i] = response->brokers[i].node_id;
	for (int32_t i = 0; i < response->topics_count; i++) {
		const struct metadata_response_topic *topic = &response->topics[i];

		for (int32_t k = 0; k < topic->partitions_count; k++)
			for (int32_t n = 0; n < topic->partitions[k].offline_replicas_count; n++)
				reader_add_missing(r, topic->partitions[k].offline_replicas[n]);
		if (topic->is_internal || filter_is_internal(topic->name) ||
		    topic->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
			continue;
		/* As in a listing of all topics. */
		if (!str_is_null(r->only_topic) &&
		    (topic->error_code == KERR_TOPIC_AUTHORIZATION_FAILED ||
		     topic->error_code == KERR_INVALID_TOPIC_EXCEPTION))
			continue;
		if (topic->partitions_count == 0)
			return admin_error(err,
					   topic->error_code ? topic->error_code
							     : KERR_LEADER_NOT_AVAILABLE,
					   STR_NULL, "topic %.*s", STR(topic->name));
		*spec_add_topic(r->into) = (struct spec_topic){
			.name = str_dup(&r->into->arena, topic->name),
			.id = topic->topic_id,
			.partition_count = topic->partitions_count,
			.replication_factor = MAX(topic_intended_factor(topic, NULL), 1),
		};
	}
	return spec_sort(r->into, err);
}

/* A spec is a desired state, so a topic that is moving has the factor that it is moving to. */
static void reader_subtract_reassignments(struct spec_reader *r, const struct metadata_response *m)
{
	struct call call = reassignments_call(&r->into->arena);
	struct fact fact = {0};

	call.rc = reader_call(r, &call, &call.err);

	struct reassignments moves = reassignments_of(&r->into->arena, fact_response(&fact, &call));

	r->misses_controller = call.rc == E_TIMEOUT;
	if (fact_is_missing(&fact) && !r->misses_controller && reassignments_are_possible(m))
		spec_message_add(&r->into->notes, &r->into->arena, (struct spec_place){0},
				 "a reassignment may inflate a replication factor: %s",
				 err_message(&fact.why));
	for (int32_t i = 0; i < m->topics_count; i++) {
		struct spec_topic *topic = spec_find_topic(r->into, m->topics[i].name);
		int32_t factor = topic_intended_factor(&m->topics[i], &moves);

		if (topic && factor > 0)
			topic->replication_factor = factor;
	}
	call_fini(&call);
}

static int reader_metadata(struct spec_reader *r, const struct str *names, size_t count,
			   struct err *err)
{
	struct call call = metadata_call(&r->into->arena, names, count);
	int rc = reader_call(r, &call, err);

	if (rc == 0)
		rc = reader_take_topics(r, call.response, err);
	if (rc == 0 && !names && r->into->topic_count > 0)
		reader_subtract_reassignments(r, call.response);
	call_fini(&call);
	return rc;
}

int reader_broker_ids(struct spec_reader *r, struct err *err)
{
	return r->broker_ids ? 0 : reader_metadata(r, &STR_LIT(""), 0, err);
}

int reader_topics(struct spec_reader *r, struct str name, struct err *err)
{
	if (str_is_null(name))
		return reader_metadata(r, NULL, 0, err);
	return reader_metadata(r, &name, 1, err);
}

/* ---- Configs --------------------------------------------------------------------------------- */

/* The value that was set, where the entry has only the parsed one or none. */
static struct str reader_value(const struct describe_configs_response_resource_result *config)
{
	for (int32_t i = 0; i < config->synonyms_count; i++)
		if (config->synonyms[i].source == config->config_source &&
		    str_eq(config->synonyms[i].name, config->name) &&
		    !str_is_null(config->synonyms[i].value))
			return config->synonyms[i].value;
	return config->value;
}

/* CONFIG_SOURCE_UNKNOWN selects every source. */
static bool reader_keeps(const struct spec_reader *r,
			 const struct describe_configs_response_resource_result *config,
			 enum config_source source)
{
	if (config->is_sensitive)
		return false;
	return source == CONFIG_SOURCE_UNKNOWN ||
	       (config->config_source == (int8_t)source && !str_is_null(reader_value(config)) &&
		(r->keeps_throttles || !spec_config_is_throttle(config->name)));
}

static struct spec_configs reader_configs(const struct spec_reader *r,
					  const struct describe_configs_response_result *result,
					  enum config_source source)
{
	struct arena *arena = &r->into->arena;
	struct spec_configs configs = {0};
	size_t count = 0;

	for (int32_t i = 0; i < result->configs_count; i++)
		count += reader_keeps(r, &result->configs[i], source);
	if (count == 0)
		return configs;
	configs.items = arena_array(arena, count, sizeof(*configs.items));
	for (int32_t i = 0; i < result->configs_count; i++) {
		const struct describe_configs_response_resource_result *config =
			&result->configs[i];

		if (reader_keeps(r, config, source))
			configs.items[configs.count++] = (struct spec_config){
				.name = str_dup(arena, config->name),
				.value = str_dup(arena, reader_value(config)),
				.type = config->config_type,
			};
	}
	spec_sort_configs(&configs);
	return configs;
}

/* A topic that was deleted meanwhile gets a partition count of 0. Denials are added to `denied`. */
static int reader_next_topic(struct spec_reader *r, struct config_stream *stream,
			     struct rights *denied, struct err *err)
{
	struct describe_configs_response_result *result;
	struct spec_topic *topic;
	int rc = admin_configs_next(stream, &result, err);

	if (rc < 0)
		return rc;
	topic = spec_find_topic(r->into, result->resource_name);
	if (result->error_code == KERR_NONE)
		topic->configs = reader_configs(r, result, CONFIG_SOURCE_TOPIC);
	else if (result->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		topic->partition_count = 0;
	else if (result->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		rights_need(denied, ACL_TOPIC, topic->name, ACL_DESCRIBE_CONFIGS);
	else
		rc = admin_error(err, result->error_code, result->error_message,
				 "reading the configs of %.*s", STR(topic->name));
	return rc;
}

static struct config_query reader_query(const struct spec_reader *r, enum config_resource type,
					const struct str *names, size_t count)
{
	return (struct config_query){
		.type = type,
		.names = names,
		.count = count,
		.with_synonyms = type == CONFIG_RESOURCE_BROKER,
		.target = r->target,
		.timeout_ms = r->timeout_ms,
	};
}

int reader_topic_configs(struct spec_reader *r, const struct spec *wanted, struct err *err)
{
	struct spec *spec = r->into;
	struct str *names = arena_array(&spec->arena, spec->topic_count + 1, sizeof(*names));
	struct config_query query = reader_query(r, CONFIG_RESOURCE_TOPIC, names, 0);
	struct config_stream stream;
	struct admin_batch batch;
	struct rights denied;
	size_t kept = 0;
	int rc = 0;

	for (size_t i = 0; i < spec->topic_count; i++) {
		struct str name = spec->topics[i].name;
		const struct spec_topic *listed = wanted ? spec_find_topic(wanted, name) : NULL;

		if (!wanted || (listed && !listed->is_ignored))
			names[query.count++] = name;
	}
	rights_init(&denied, &spec->arena);
	admin_batch_init(&batch, r->client, false);
	admin_configs_start(&stream, &batch, &query);
	for (size_t i = 0; rc == 0 && i < query.count; i++) {
		spec_report(r->progress, "reading topics", i, query.count);
		rc = reader_next_topic(r, &stream, &denied, err);
	}
	admin_batch_fini(&batch);
	for (size_t i = 0; i < spec->topic_count; i++)
		if (spec->topics[i].partition_count > 0)
			spec->topics[kept++] = spec->topics[i];
	spec->topic_count = kept;
	if (rc < 0 || denied.count == 0)
		return rc;
	rc = rights_check(&denied, r->client, err);
	return rc < 0 ? rc
		      : admin_error(err, KERR_TOPIC_AUTHORIZATION_FAILED, STR_NULL,
				    "reading the configs of topics");
}

static struct str reader_broker_name(struct spec_reader *r, int32_t id)
{
	return str_of(id == SPEC_BROKER_DEFAULT ? "" : arena_printf(&r->into->arena, "%d", id));
}

static int reader_check_broker(struct spec_reader *r,
			       const struct describe_configs_response_result *result,
			       struct err *err)
{
	int rc = reader_cluster_error(r, result->error_code, result->error_message,
				      ACL_DESCRIBE_CONFIGS, "reading broker configs", err);

	/* A service without the cluster-wide defaults has no dynamic broker configs (KIP-226). */
	if (result->error_code == KERR_INVALID_REQUEST && result->resource_name.len == 0)
		rc = err->code = E_UNSUPPORTED;
	return rc;
}

static int reader_describe_broker(struct spec_reader *r, int32_t id,
				  struct describe_configs_response_result **out, struct err *err)
{
	struct str name = reader_broker_name(r, id);
	struct config_query query = reader_query(r, CONFIG_RESOURCE_BROKER, &name, 1);
	int rc = admin_configs_read(r->client, &query, &r->into->arena, out, err);

	return rc < 0 ? rc : reader_check_broker(r, *out, err);
}

static void reader_take_broker(struct spec_reader *r, int32_t id,
			       const struct describe_configs_response_result *result)
{
	enum config_source source = id == SPEC_BROKER_DEFAULT ? CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER
							      : CONFIG_SOURCE_DYNAMIC_BROKER;
	struct spec_configs configs = reader_configs(r, result, source);

	if (configs.count > 0)
		*spec_add_broker(r->into) = (struct spec_broker){.id = id, .configs = configs};
}

int reader_broker(struct spec_reader *r, int32_t id, struct err *err)
{
	struct describe_configs_response_result *result;
	int rc = reader_describe_broker(r, id, &result, err);

	if (rc == 0)
		reader_take_broker(r, id, result);
	return rc;
}

static int reader_next_broker(struct spec_reader *r, struct config_stream *stream, int32_t id,
			      struct err *err)
{
	struct describe_configs_response_result *result;
	int rc = admin_configs_next(stream, &result, err);

	if (rc < 0)
		return rc;
	reader_pin(r, stream->call);
	rc = reader_check_broker(r, result, err);
	if (rc == 0)
		reader_take_broker(r, id, result);
	return rc;
}

int reader_brokers(struct spec_reader *r, struct err *err)
{
	struct config_stream stream;
	struct config_query query;
	struct admin_batch batch;
	struct str *names;
	size_t live_count = 0;
	/* A controller soon fences a broker that is down. Any other must not be left out. */
	bool fails_fast = r->fails_fast && r->misses_controller;
	int rc = reader_broker_ids(r, err);

	if (rc < 0)
		return rc;
	names = arena_array(&r->into->arena, r->broker_count + 1, sizeof(*names));
	names[0] = reader_broker_name(r, SPEC_BROKER_DEFAULT);
	for (size_t i = 0; i < r->broker_count; i++)
		names[i + 1] = reader_broker_name(r, r->broker_ids[i]);
	query = reader_query(r, CONFIG_RESOURCE_BROKER, names, r->broker_count + 1);
	admin_batch_init(&batch, r->client, fails_fast);
	admin_configs_start(&stream, &batch, &query);
	rc = reader_next_broker(r, &stream, SPEC_BROKER_DEFAULT, err);
	for (size_t i = 0; rc == 0 && i < r->broker_count; i++) {
		rc = reader_next_broker(r, &stream, r->broker_ids[i], err);
		/* A broker that has failed is listed until it is fenced. */
		if (rc == E_NOT_FOUND || (fails_fast && (rc == E_TIMEOUT || rc == E_UNREACHABLE))) {
			reader_add_missing(r, r->broker_ids[i]);
			*err = (struct err){0};
			rc = 0;
		} else {
			r->broker_ids[live_count++] = r->broker_ids[i];
		}
	}
	admin_batch_fini(&batch);
	if (rc == 0)
		r->broker_count = live_count;
	return rc < 0 ? rc : spec_sort(r->into, err);
}

int reader_broker_catalog(struct spec_reader *r, struct spec_configs *out, struct err *err)
{
	struct describe_configs_response_result *result;
	int rc = reader_broker_ids(r, err);

	if (rc == 0 && r->broker_count == 0)
		rc = err_set(err, E_NOT_FOUND, "the cluster has no live broker");
	if (rc == 0)
		rc = reader_describe_broker(r, r->broker_ids[0], &result, err);
	if (rc == 0)
		*out = reader_configs(r, result, CONFIG_SOURCE_UNKNOWN);
	return rc;
}

/* ---- ACLs and quotas ------------------------------------------------------------------------- */

static void reader_take_acls(struct spec_reader *r, const struct describe_acls_response *response)
{
	struct spec *spec = r->into;
	size_t unknown_count = 0;

	for (int32_t i = 0; i < response->resources_count; i++) {
		for (int32_t k = 0; k < response->resources[i].acls_count; k++) {
			struct acl acl = acls_described(&response->resources[i], k);
			const char *part;

			if (acl_filter_is_valid(&acl, &part))
				spec_add_acl(spec)->acl = spec_acl_dup(&spec->arena, &acl);
			else
				unknown_count++;
		}
	}
	if (unknown_count > 0)
		spec_message_add(
			&spec->notes, &spec->arena, (struct spec_place){0},
			"ACLs with a resource type or operation that this kavka does not know "
			"are left out: %zu",
			unknown_count);
}

int reader_acls(struct spec_reader *r, const struct acl *filter, struct err *err)
{
	struct call call = reader_acls_call(r, filter);
	int rc = reader_call(r, &call, err);
	const struct describe_acls_response *response = call.response;

	if (rc == 0)
		rc = reader_cluster_error(r, response->error_code, response->error_message,
					  ACL_DESCRIBE, "reading ACLs", err);
	if (rc == 0)
		reader_take_acls(r, response);
	call_fini(&call);
	return rc < 0 ? rc : spec_sort(r->into, err);
}

static void reader_take_quota(struct spec *spec,
			      const struct describe_client_quotas_response_entry_data *entry)
{
	struct spec_quota quota = {.configs.count = (size_t)entry->values_count};

	for (int32_t i = 0; i < entry->entity_count; i++) {
		struct str type = entry->entity[i].entity_type;
		enum spec_entity k = spec_entity_of(type);

		if (k == SPEC_ENTITY_COUNT) {
			spec_message_add(&spec->notes, &spec->arena, (struct spec_place){0},
					 "a quota of the unknown entity type %.*s is left out",
					 STR(type));
			return;
		}
		quota.has[k] = true;
		quota.names[k] = str_dup(&spec->arena, entry->entity[i].entity_name);
	}
	if (quota.configs.count == 0 || entry->entity_count == 0)
		return;
	quota.configs.items =
		arena_array(&spec->arena, quota.configs.count, sizeof(*quota.configs.items));
	for (size_t i = 0; i < quota.configs.count; i++) {
		quota.configs.items[i].name = str_dup(&spec->arena, entry->values[i].key);
		quota.configs.items[i].value =
			spec_quota_value(&spec->arena, entry->values[i].value);
	}
	spec_sort_configs(&quota.configs);
	*spec_add_quota(spec) = quota;
}

int reader_quotas(struct spec_reader *r, struct err *err)
{
	struct call call = reader_quotas_call(r);
	int rc = reader_call(r, &call, err);
	const struct describe_client_quotas_response *response = call.response;

	if (rc == 0)
		rc = reader_cluster_error(r, response->error_code, response->error_message,
					  ACL_DESCRIBE_CONFIGS, "reading quotas", err);
	for (int32_t i = 0; rc == 0 && i < response->entries_count; i++)
		reader_take_quota(r->into, &response->entries[i]);
	call_fini(&call);
	return rc < 0 ? rc : spec_sort(r->into, err);
}
