#include "request/authorize.h"

#include "base/map.h"
#include "base/say.h"
#include "metrics/metrics.h"
#include "request/controller_request.h"
#include "security/authorizer.h"

#include <stdio.h>

#define SAY_PLACE "broker/authorizer"

#define HOST_TEXT_MAX 64

bool request_forms_quorum(const struct request *r)
{
	switch (r->api->key) {
	case API_VOTE:
	case API_BEGIN_QUORUM_EPOCH:
	case API_END_QUORUM_EPOCH:
	case API_FETCH:
	case API_FETCH_SNAPSHOT: return r->listener_type == LISTENER_CONTROLLER;
	default: return false;
	}
}

static struct acl_verdict judge(const struct request *r, const struct shard *on,
				enum acl_operation operation, enum acl_resource type,
				struct str name)
{
	const struct authorizer *authorizer = on->broker->authorizer;
	const struct acl_client client = {str_of(r->principal), r->client_host};
	const struct acls *acls =
		on->is_image_stale && request_forms_quorum(r) ? on->quorum_acls : on->acls;
	struct acl_verdict verdict;

	if (!authorizer)
		return (struct acl_verdict){.is_allowed = true};
	verdict = authorizer_judge(authorizer, acls, &client, operation, type, name);
	if (verdict.is_allowed)
		on->metrics->allowed++;
	else
		on->metrics->denied++;
	return verdict;
}

/* Programs parse these lines, so the wording is Kafka's. */
static void log_denied(const struct request *r, enum acl_operation operation,
		       enum acl_resource type, struct str name, const struct acl *by)
{
	char host[HOST_TEXT_MAX], resource[ACL_WORD_MAX], rule[1024] = "DefaultDeny";

	acl_host_text(r->client_host, host, sizeof(host));
	acl_word(acl_resource_name(type), resource);
	if (by)
		snprintf(rule, sizeof(rule),
			 "MatchingAcl(acl=StandardAcl[resourceType=%s, resourceName=%.*s, "
			 "patternType=%s, principal=%.*s, host=%.*s, operation=%s, "
			 "permissionType=%s])",
			 acl_resource_name(by->resource_type), STR(by->name),
			 acl_pattern_name(by->pattern_type), STR(by->principal), STR(by->host),
			 acl_operation_name(by->operation), acl_permission_name(by->permission));
	say_info("Principal = %s is Denied operation = %s from host = %s on resource = "
		 "%s:LITERAL:%.*s for request = %s with resourceRefCount = 1 based on rule %s",
		 r->principal, acl_operation_name(operation), host, resource, STR(name),
		 r->api->name, rule);
}

bool request_may_see(const struct request *r, enum acl_operation operation, enum acl_resource type,
		     struct str name)
{
	return judge(r, r->shard, operation, type, name).is_allowed;
}

bool request_may_see_topic(const struct request *r, const struct shard *on, struct str name)
{
	return judge(r, on, ACL_DESCRIBE, ACL_TOPIC, name).is_allowed;
}

bool request_may(const struct request *r, enum acl_operation operation, enum acl_resource type,
		 struct str name)
{
	struct acl_verdict verdict = judge(r, r->shard, operation, type, name);

	if (!verdict.is_allowed)
		log_denied(r, operation, type, name, verdict.by);
	return verdict.is_allowed;
}

bool request_may_on_cluster(const struct request *r, enum acl_operation operation)
{
	return request_may_see(r, operation, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME));
}

bool request_may_change_topic(const struct request *r, enum acl_operation operation,
			      struct str name)
{
	return request_may_on_cluster(r, operation) || request_may(r, operation, ACL_TOPIC, name);
}

bool request_may_some(const struct request *r, enum acl_operation operation, enum acl_resource type)
{
	const struct authorizer *authorizer = r->shard->broker->authorizer;
	const struct acl_client client = {str_of(r->principal), r->client_host};

	return !authorizer ||
	       authorizer_allows_some(authorizer, r->shard->acls, &client, operation, type);
}

static enum kafka_error error_of(enum acl_resource type)
{
	switch (type) {
	case ACL_TOPIC: return KERR_TOPIC_AUTHORIZATION_FAILED;
	case ACL_GROUP: return KERR_GROUP_AUTHORIZATION_FAILED;
	case ACL_TRANSACTIONAL_ID: return KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
	case ACL_DELEGATION_TOKEN: return KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
	default: return KERR_CLUSTER_AUTHORIZATION_FAILED;
	}
}

enum kafka_error request_check(const struct request *r, enum acl_operation operation,
			       enum acl_resource type, struct str name)
{
	return request_may(r, operation, type, name) ? KERR_NONE : error_of(type);
}

enum kafka_error request_check_topic(const struct request *r, enum acl_operation operation,
				     const struct image_topic *topic, struct str name)
{
	if (!topic && str_is_null(name))
		return KERR_NONE;
	return request_check(r, operation, ACL_TOPIC, topic ? topic->name : name);
}

enum kafka_error request_check_names(const struct request *r, enum acl_operation operation,
				     const struct str *topics, int32_t count)
{
	for (int32_t i = 0; i < count; i++)
		if (!request_may(r, operation, ACL_TOPIC, topics[i]))
			return KERR_TOPIC_AUTHORIZATION_FAILED;
	return KERR_NONE;
}

enum kafka_error request_check_configs(const struct request *r, enum acl_operation operation,
				       int8_t config_resource, struct str name)
{
	switch (config_resource) {
	case CONFIG_RESOURCE_TOPIC: return request_check(r, operation, ACL_TOPIC, name);
	case CONFIG_RESOURCE_GROUP: return request_check(r, operation, ACL_GROUP, name);
	case CONFIG_RESOURCE_BROKER:
	case CONFIG_RESOURCE_BROKER_LOGGER:
	case CONFIG_RESOURCE_CLIENT_METRICS: return request_check_cluster(r, operation);
	default: return KERR_NONE;
	}
}

bool request_is_refused(struct request *r, enum acl_operation operation, enum acl_resource type,
			struct str name)
{
	enum kafka_error error = request_check(r, operation, type, name);
	struct str text = STR_NULL;

	if (error == KERR_NONE)
		return false;
	/* For these two, KafkaApis sends no message, so that clients print the error's own. */
	if (type == ACL_CLUSTER && r->api->key != API_DESCRIBE_CLIENT_QUOTAS &&
	    r->api->key != API_DESCRIBE_USER_SCRAM_CREDENTIALS)
		text = str_of(arena_printf(&r->arena, "Request %s needs %s permission.",
					   r->api->name, acl_operation_name(operation)));
	request_fail(r, error, text);
	request_done(r);
	return true;
}

uint64_t request_client_hash(const struct request *r)
{
	if (!r->shard->broker->authorizer)
		return 0;
	return hash_bytes(r->principal, strlen(r->principal)) ^
	       hash_bytes(r->client_host, strlen(r->client_host)) * 31;
}

uint64_t request_acls_number(const struct request *r)
{
	return r->shard->acls ? acls_number(r->shard->acls) : 0;
}

int32_t request_operations(const struct request *r, enum acl_resource type, struct str name)
{
	int32_t all = acl_operations_of(type), allowed = 0;

	if (!r->shard->broker->authorizer)
		return all;
	for (int operation = ACL_ALL; operation < ACL_OPERATION_COUNT; operation++)
		if (all & 1 << operation &&
		    request_may_see(r, (enum acl_operation)operation, type, name))
			allowed |= 1 << operation;
	return allowed;
}

int32_t request_cluster_operations(const struct request *r)
{
	struct str name = STR_LIT(ACL_CLUSTER_NAME);

	return request_may(r, ACL_DESCRIBE, ACL_CLUSTER, name)
		       ? request_operations(r, ACL_CLUSTER, name)
		       : 0;
}
