/* Alters the configs of topics, brokers, loggers, groups and client-metrics subscriptions. */
#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/admin/risks.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/configs/configs_int.h"
#include "cmd/configs/configs_undo.h"

#include "base/text_list.h"
#include "client/admin/admin.h"
#include "client/admin/admin_alter.h"
#include "client/admin/admin_configs.h"
#include "output/print.h"

#include <stdio.h>
#include <stdlib.h>

/* A topic has about 40 configs, and the controller accepts 10,000 records per request. */
#define REQUEST_RESOURCES_MAX 200

struct alteration {
	struct configs *c;
	const struct entity_type *type;
	const struct str *names;
	size_t count;
	const struct changes *changes;
	struct incremental_alter_configs_request_alterable_config *operations; /* one per change */
	resource_done_fn *done;
	struct err failure; /* the first of a resource */
};

#define NO_INCREMENTAL \
	"The INCREMENTAL_ALTER_CONFIGS API is not supported by the cluster. The API is supported " \
	"starting from version 2.3.0. You may want to use an older version of this tool to " \
	"interact with your cluster, or upgrade your brokers to version 2.3.0 or newer to avoid " \
	"this error."

/* A suggestion for the first unknown config name, or NULL. */
static const char *change_meant(const struct entity_type *type, const struct changes *changes)
{
	for (size_t i = 0; i < changes->count; i++)
		if (!config_def_find(type->resource, changes->items[i].name))
			return config_meant(type->resource, changes->items[i].name);
	return NULL;
}

/* Reports the outcome for one resource. */
static void alter_report(struct alteration *a, struct str name, int code, struct str message)
{
	const char *meant;
	struct err why = {0};

	if (code == KERR_NONE) {
		configs_undo_accept(a->c, name);
		if (a->done)
			a->done(a->c, name, a->changes);
		return;
	}
	resource_refused(a->type, code, message, &why);
	meant = change_meant(a->type, a->changes);
	if (meant && !a->c->run->is_apache) {
		size_t len = strlen(why.text);

		snprintf(why.text + len, sizeof(why.text) - len, "; did you mean %s?", meant);
	}
	if (a->count > 1)
		err_add(&why, why.code, "%.*s", STR(name));
	if (a->failure.code)
		print_error("%s: %s\n", a->c->run->name, err_message(&why));
	else
		a->failure = why;
}

/* The current configs of all resources. */
static int alter_read(struct alteration *a, struct describe_configs_response_result **out,
		      struct err *err)
{
	const struct config_query query = {
		.type = a->type->resource, .names = a->names, .count = a->count};
	int rc = admin_configs_read(a->c->client, &query, a->c->arena, out, err);

	for (size_t i = 0; rc == 0 && i < a->count; i++)
		if ((*out)[i].error_code != KERR_NONE)
			rc = kafka_error_set(err, (*out)[i].error_code, STR_NULL);
	return rc;
}

/* Loggers that the broker does not have are refused before anything is changed. */
static int alter_check_loggers(struct alteration *a, struct err *err)
{
	struct text_list unknown = text_list_of(a->c->arena, ",");
	struct describe_configs_response_result *loggers;
	bool is_valid = true;
	int rc = alter_read(a, &loggers, err);

	for (size_t i = 0; rc == 0 && i < a->changes->count; i++) {
		if (str_is_null(admin_configs_value(loggers, a->operations[i].name))) {
			text_list_add(&unknown, "%.*s", STR(a->operations[i].name));
			is_valid = false;
		}
	}
	if (!is_valid)
		return err_set(err, E_INVALID, "Invalid broker logger(s): %s", unknown.text);
	return rc;
}

static int alter_warn_risks(const struct alteration *a, struct err *err)
{
	struct proposal proposal = {.arena = a->c->arena};

	for (size_t k = 0; k < a->changes->count; k++) {
		bool is_delete = a->operations[k].config_operation == CONFIG_DELETE;

		for (size_t i = 0; i < a->count; i++)
			risks_propose_config(&proposal, a->type->resource, a->names[i],
					     a->operations[k].name,
					     is_delete ? STR_NULL : a->operations[k].value);
	}
	return risks_warn(a->c->run, a->c->client, &proposal, err);
}

/* The prefix of tiered storage's settings is configurable. */
static bool alter_is_storage_key(const char *name)
{
	return strncmp(name, "rsm.config.", strlen("rsm.config.")) == 0 ||
	       strstr(name, "storage.aws.") || strstr(name, "storage.s3.");
}

/* Brokers accept such a key, as they do any that they do not know. */
static void alter_warn_storage(const struct alteration *a)
{
	for (size_t i = 0; i < a->changes->count; i++) {
		const char *name = str_dup(a->c->arena, a->operations[i].name).data;

		if (!str_is_null(a->operations[i].value) && a->operations[i].value.len > 0 &&
		    alter_is_storage_key(name))
			output_warn(a->c->run,
				    "%s does not take effect: set it in the broker's file "
				    "and restart",
				    name);
	}
}

static bool alter_make(void *ctx, size_t index, struct call *call)
{
	struct alteration *a = ctx;
	const struct configs_args *args = a->c->args;
	size_t first = index * REQUEST_RESOURCES_MAX;
	size_t count = MIN(a->count - first, (size_t)REQUEST_RESOURCES_MAX);
	struct admin_alter *alter = admin_alter_new(a->c->arena, args->dry_run);

	for (size_t i = 0; i < count; i++) {
		admin_alter_resource(alter, a->type->resource, a->names[first + i]);
		for (size_t k = 0; k < a->changes->count; k++)
			admin_alter_change(alter, a->operations[k].config_operation,
					   a->operations[k].name, a->operations[k].value);
	}
	*call = admin_alter_call(alter, admin_configs_target(a->type->resource, a->names[first]));
	/* Among controllers, only the active one alters anything but its own loggers. */
	if (args->cluster.bootstrap_controller &&
	    a->type->resource != CONFIG_RESOURCE_BROKER_LOGGER)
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
static int alter_merge(const struct alteration *a,
		       const struct describe_configs_response_result *current,
		       struct alter_configs_request_resource *to, struct err *err)
{
	to->resource_type = CONFIG_RESOURCE_TOPIC;
	to->resource_name = current->resource_name;
	to->configs = WIRE_ARRAY(a->c->arena, alter_configs_request_alterable_config,
				 (size_t)current->configs_count + a->changes->count);
	for (int32_t i = 0; i < current->configs_count; i++) {
		const struct describe_configs_response_resource_result *config =
			&current->configs[i];
		bool is_kept = config->config_source == CONFIG_SOURCE_TOPIC;

		for (size_t k = 0; k < a->changes->count; k++)
			is_kept &= !str_eq(a->operations[k].name, config->name);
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
		if (a->operations[i].config_operation == CONFIG_DELETE)
			continue;
		to->configs[to->configs_count].name = a->operations[i].name;
		to->configs[to->configs_count++].value = a->operations[i].value;
	}
	return 0;
}

/* Without IncrementalAlterConfigs (KIP-339), all overrides of a topic must be replaced at once. */
static int alter_by_replacing(struct alteration *a, struct err *err)
{
	struct configs *c = a->c;
	struct alter_configs_request *request = WIRE_NEW(c->arena, alter_configs_request);
	struct describe_configs_response_result *current;
	struct alter_configs_response *r;
	int rc = alter_read(a, &current, err);

	request->validate_only = c->args->dry_run;
	request->resources = WIRE_ARRAY(c->arena, alter_configs_request_resource, a->count);
	request->resources_count = (int32_t)a->count;
	for (size_t i = 0; rc == 0 && i < a->count; i++)
		rc = alter_merge(a, &current[i], &request->resources[i], err);
	if (rc == 0)
		rc = client_call(c->client, TO_ANY, API_ALTER_CONFIGS, request, c->arena,
				 (void **)&r, NULL, err);
	if (rc != 0)
		return rc;
	output_note(c->run, "the cluster lacks IncrementalAlterConfigs: all overrides are "
			    "rewritten, which can undo a concurrent change");
	for (int32_t i = 0; i < r->responses_count; i++)
		alter_report(a, r->responses[i].resource_name, r->responses[i].error_code,
			     r->responses[i].error_message);
	return 0;
}

static void alter_make_operations(struct alteration *a)
{
	struct configs *c = a->c;

	a->operations = WIRE_ARRAY(c->arena, incremental_alter_configs_request_alterable_config,
				   a->changes->count);
	for (size_t i = 0; i < a->changes->count; i++) {
		const struct change *change = &a->changes->items[i];
		struct str value = change->value;

		if (change->is_delete)
			value = STR_LIT("");
		else if (!c->run->is_apache)
			value = config_number(c->arena, a->type->resource, change->name, value);
		a->operations[i].name = change->name;
		a->operations[i].config_operation = change->is_delete ? CONFIG_DELETE : CONFIG_SET;
		a->operations[i].value = value;
	}
}

int resource_alter(struct configs *c, const struct str *names, size_t count,
		   const struct changes *changes, resource_done_fn *done, struct err *err)
{
	struct alteration a = {
		.c = c,
		.type = c->entities.types[0],
		.names = names,
		.count = count,
		.changes = changes,
		.done = done,
	};
	size_t request_count = (count + REQUEST_RESOURCES_MAX - 1) / REQUEST_RESOURCES_MAX;
	const struct admin_each each = {request_count, alter_make, alter_take, &a};
	bool is_topic = a.type->resource == CONFIG_RESOURCE_TOPIC;
	int rc = 0;

	assert(count == 1 || is_topic);
	alter_make_operations(&a);
	if (a.type->resource == CONFIG_RESOURCE_BROKER_LOGGER)
		rc = alter_check_loggers(&a, err);
	else if (!changes->deletes_entity)
		rc = alter_warn_risks(&a, err);
	if (rc == 0)
		rc = configs_undo_read(c, names, count, a.operations, changes->count, err);
	if (rc < 0)
		return rc;
	rc = admin_call_each(c->client, &each, err);
	if (rc == E_UNSUPPORTED && is_topic && !c->run->is_apache)
		rc = alter_by_replacing(&a, err);
	else if (rc == E_UNSUPPORTED)
		err_set(err, rc, "%s", NO_INCREMENTAL);
	if (rc < 0)
		return rc;
	if (a.failure.code)
		*err = a.failure;
	else if (a.type->resource == CONFIG_RESOURCE_BROKER)
		alter_warn_storage(&a);
	return a.failure.code;
}
