#include "cmd/cli/admin/config_alter.h"

#include "cmd/cli/admin/config_undo.h"
#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/admin/risks.h"
#include "cmd/cli/kafka_error.h"

#include "base/text_list.h"
#include "client/admin/admin.h"
#include "client/admin/admin_alter.h"
#include "client/admin/admin_configs.h"

#include <stdio.h>
#include <stdlib.h>

/* A topic has about 40 configs, and the controller accepts 10,000 records per request. */
#define REQUEST_RESOURCES_MAX 200

#define NO_INCREMENTAL \
	"The INCREMENTAL_ALTER_CONFIGS API is not supported by the cluster. The API is supported " \
	"starting from version 2.3.0. You may want to use an older version of this tool to " \
	"interact with your cluster, or upgrade your brokers to version 2.3.0 or newer to avoid " \
	"this error."

/* In the order in which Apache's tool names them. */
const struct entity_type entity_types[] = {
	{"topics", CONFIG_RESOURCE_TOPIC, CONFIG_SOURCE_TOPIC, NULL, NULL, false},
	{"clients", 0, 0, "client-id", "client-id", true},
	{"users", 0, 0, "user", "user-principal", true},
	{"brokers", CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_DYNAMIC_BROKER, NULL, NULL, true},
	{"ips", 0, 0, "ip", "ip", true},
	{"client-metrics", CONFIG_RESOURCE_CLIENT_METRICS, CONFIG_SOURCE_CLIENT_METRICS, NULL, NULL,
	 false},
	{"groups", CONFIG_RESOURCE_GROUP, CONFIG_SOURCE_GROUP, NULL, NULL, false},
	{"broker-loggers", CONFIG_RESOURCE_BROKER_LOGGER, CONFIG_SOURCE_DYNAMIC_BROKER_LOGGER, NULL,
	 NULL, false},
};

const struct entity_type *entity_type_find(const char *plural)
{
	for (unsigned i = 0; i < ARRAY_LEN(entity_types); i++) {
		if (strcmp(entity_types[i].plural, plural) == 0)
			return &entity_types[i];
	}
	return NULL;
}

static const struct entity_type *alter_type(const struct config_alter *a)
{
	return a->entities->types[0];
}

/* A broker reports a resource type that it does not know only by its number. */
int resource_refused(const struct entity_type *type, int code, struct str message, struct err *err)
{
	const char *release = type->resource == CONFIG_RESOURCE_GROUP            ? "4.0"
			      : type->resource == CONFIG_RESOURCE_CLIENT_METRICS ? "3.7"
										 : "2.4";
	int rc = kafka_error_set(err, code, message);

	if (code != KERR_INVALID_REQUEST || !strstr(err->text, "resource type"))
		return rc;
	return err_set(err, E_UNSUPPORTED,
		       "the cluster has no configs of %s (Kafka %s and newer do)", type->plural,
		       release);
}

/* Reports the outcome for one resource. */
static void alter_report(struct config_alter *a, struct str name, int code, struct str message)
{
	const char *meant = NULL;
	struct err why = {0};

	if (code == KERR_NONE) {
		config_undo_accept(a, name);
		a->done(a->ctx, name, NULL);
		return;
	}
	resource_refused(alter_type(a), code, message, &why);
	for (size_t i = 0; !meant && i < a->changes->count; i++)
		meant = config_meant(alter_type(a)->resource, a->changes->items[i].name);
	if (meant && !a->run->is_apache) {
		size_t len = strlen(why.text);

		snprintf(why.text + len, sizeof(why.text) - len, "; did you mean %s?", meant);
	}
	a->failed_count++;
	a->done(a->ctx, name, &why);
}

/* The current configs of all resources. */
static int alter_read(struct config_alter *a, struct describe_configs_response_result **out,
		      struct err *err)
{
	const struct config_query query = {
		.type = alter_type(a)->resource, .names = a->names, .count = a->count};
	int rc = admin_configs_read(a->client, &query, a->arena, out, err);

	for (size_t i = 0; rc == 0 && i < a->count; i++)
		if ((*out)[i].error_code != KERR_NONE)
			rc = kafka_error_set(err, (*out)[i].error_code, STR_NULL);
	return rc;
}

/* Loggers that the broker does not have are refused before anything is changed. */
static int alter_check_loggers(struct config_alter *a, struct err *err)
{
	struct text_list unknown = text_list_of(a->arena, ",");
	struct describe_configs_response_result *loggers;
	int rc = alter_read(a, &loggers, err);

	for (size_t i = 0; rc == 0 && i < a->changes->count; i++)
		if (str_is_null(admin_configs_value(loggers, a->changes->items[i].name)))
			text_list_add(&unknown, "%.*s", STR(a->changes->items[i].name));
	if (unknown.count > 0)
		return err_set(err, E_INVALID, "Invalid broker logger(s): %s", unknown.text);
	return rc;
}

static int alter_check_risks(struct config_alter *a, struct err *err)
{
	struct proposal proposal = {.arena = a->arena, .metadata = a->metadata};

	for (size_t k = 0; k < a->changes->count; k++)
		for (size_t i = 0; i < a->count; i++)
			risks_propose_config(&proposal, alter_type(a)->resource, a->names[i],
					     a->changes->items[k].name, a->changes->items[k].value);
	return risks_check(a->run, a->client, &proposal, err);
}

static bool alter_make(void *ctx, size_t index, struct call *call)
{
	struct config_alter *a = ctx;
	size_t first = index * REQUEST_RESOURCES_MAX;
	size_t count = MIN(a->count - first, (size_t)REQUEST_RESOURCES_MAX);
	struct admin_alter *alter = admin_alter_new(a->arena, a->is_dry_run);

	for (size_t i = 0; i < count; i++) {
		admin_alter_resource(alter, alter_type(a)->resource, a->names[first + i]);
		for (size_t k = 0; k < a->changes->count; k++) {
			const struct change *c = &a->changes->items[k];

			if (c->is_delete)
				admin_alter_change(alter, CONFIG_DELETE, c->name, STR_LIT(""));
			else
				admin_alter_change(alter, CONFIG_SET, c->name, c->value);
		}
	}
	*call = admin_alter_call(alter,
				 admin_configs_target(alter_type(a)->resource, a->names[first]));
	/* Among controllers, only the active one alters anything but its own loggers. */
	if (a->to_controller || (a->cluster->bootstrap_controller &&
				 alter_type(a)->resource != CONFIG_RESOURCE_BROKER_LOGGER))
		call->target = TO_CONTROLLER;
	return true;
}

static int alter_take(void *ctx, size_t index UNUSED, const struct call *call, struct err *err)
{
	const struct incremental_alter_configs_request *request = call->request;
	const struct incremental_alter_configs_response *r = call->response;

	if (call->rc < 0) {
		*err = call->err;
		return call->rc;
	}
	/* The controller responds in any order. */
	for (int32_t i = 0; i < request->resources_count; i++) {
		struct str name = request->resources[i].resource_name;
		int32_t k = 0;

		while (k < r->responses_count && !str_eq(r->responses[k].resource_name, name))
			k++;
		if (k == r->responses_count)
			return err_set(err, E_MALFORMED, "the response lacks '%.*s'", STR(name));
		alter_report(ctx, name, r->responses[k].error_code, r->responses[k].error_message);
	}
	return 0;
}

/* All overrides that the topic has after the changes. */
static int alter_merge(const struct config_alter *a,
		       const struct describe_configs_response_result *current,
		       struct alter_configs_request_resource *to, struct err *err)
{
	to->resource_type = CONFIG_RESOURCE_TOPIC;
	to->resource_name = current->resource_name;
	to->configs = WIRE_ARRAY(a->arena, alter_configs_request_alterable_config,
				 (size_t)current->configs_count + a->changes->count);
	for (int32_t i = 0; i < current->configs_count; i++) {
		const struct describe_configs_response_resource_result *config =
			&current->configs[i];
		bool is_kept = config->config_source == CONFIG_SOURCE_TOPIC;

		for (size_t k = 0; k < a->changes->count; k++)
			is_kept &= !str_eq(a->changes->items[k].name, config->name);
		if (config->config_source <= CONFIG_SOURCE_UNKNOWN ||
		    (is_kept && str_is_null(config->value)))
			return err_set(
				err, E_UNSUPPORTED,
				"the cluster lacks IncrementalAlterConfigs, and AlterConfigs "
				"could lose %.*s of topic %.*s",
				STR(config->name), STR(current->resource_name));
		if (!is_kept)
			continue;
		to->configs[to->configs_count].name = config->name;
		to->configs[to->configs_count++].value = config->value;
	}
	for (size_t i = 0; i < a->changes->count; i++) {
		if (a->changes->items[i].is_delete)
			continue;
		to->configs[to->configs_count].name = a->changes->items[i].name;
		to->configs[to->configs_count++].value = a->changes->items[i].value;
	}
	return 0;
}

/* Without IncrementalAlterConfigs (KIP-339), all overrides of a topic must be replaced at once. */
static int alter_by_replacing(struct config_alter *a, struct err *err)
{
	struct alter_configs_request *request = WIRE_NEW(a->arena, alter_configs_request);
	struct describe_configs_response_result *current;
	struct alter_configs_response *r;
	int rc = alter_read(a, &current, err);

	request->validate_only = a->is_dry_run;
	request->resources = WIRE_ARRAY(a->arena, alter_configs_request_resource, a->count);
	request->resources_count = (int32_t)a->count;
	for (size_t i = 0; rc == 0 && i < a->count; i++)
		rc = alter_merge(a, &current[i], &request->resources[i], err);
	if (rc == 0)
		rc = client_call(a->client, TO_ANY, API_ALTER_CONFIGS, request, a->arena,
				 (void **)&r, NULL, err);
	if (rc != 0)
		return rc;
	output_note(a->run, "the cluster lacks IncrementalAlterConfigs: all overrides are "
			    "rewritten, which can undo a concurrent change");
	for (int32_t i = 0; i < r->responses_count; i++)
		alter_report(a, r->responses[i].resource_name, r->responses[i].error_code,
			     r->responses[i].error_message);
	return 0;
}

int config_alter_run(struct config_alter *a, const struct str *names, size_t count,
		     struct changes *changes, struct err *err)
{
	enum config_resource resource = alter_type(a)->resource;
	size_t request_count = (count + REQUEST_RESOURCES_MAX - 1) / REQUEST_RESOURCES_MAX;
	const struct admin_each each = {request_count, alter_make, alter_take, a};
	bool is_topic = resource == CONFIG_RESOURCE_TOPIC;
	int rc = 0;

	assert(count == 1 || is_topic);
	a->names = names;
	a->count = count;
	a->changes = changes;
	for (size_t i = 0; i < changes->count; i++) {
		struct change *c = &changes->items[i];

		if (c->is_delete)
			c->value = STR_NULL;
		if (c->is_delete || a->run->is_apache)
			continue;
		if (!changes->is_from_file && config_check_unit(c->name, c->value, err) < 0)
			return E_INVALID;
		c->value = config_number(a->arena, resource, c->name, c->value);
	}
	if (resource == CONFIG_RESOURCE_BROKER_LOGGER)
		rc = alter_check_loggers(a, err);
	else if (!changes->deletes_entity)
		rc = alter_check_risks(a, err);
	if (rc == 0)
		rc = config_undo_read(a, err);
	if (rc < 0)
		return rc;
	rc = admin_call_each(a->client, &each, err);
	if (rc == E_UNSUPPORTED && is_topic && !a->run->is_apache)
		rc = alter_by_replacing(a, err);
	else if (rc == E_UNSUPPORTED)
		err_set(err, rc, "%s", NO_INCREMENTAL);
	return rc;
}
