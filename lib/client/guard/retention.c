/* Finds the config changes that make brokers delete records sooner, by comparing them with the
 * values in effect. A comparison with a value that the cluster does not reveal counts as a loss. */
#include "client/guard/guard_int.h"

#include "base/mem.h"
#include "client/admin/admin_configs.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum retention_kind {
	RETENTION_LIMIT,  /* a time or size; negative: none */
	RETENTION_POLICY, /* each policy that is added deletes records */
	RETENTION_SWITCH, /* deletes records if true */
};

static const struct retention_key {
	const char *name;
	enum config_resource type;
	enum retention_kind kind;
} retention_keys[] = {
	{"retention.ms", CONFIG_RESOURCE_TOPIC, RETENTION_LIMIT},
	{"retention.bytes", CONFIG_RESOURCE_TOPIC, RETENTION_LIMIT},
	{"delete.retention.ms", CONFIG_RESOURCE_TOPIC, RETENTION_LIMIT},
	{"cleanup.policy", CONFIG_RESOURCE_TOPIC, RETENTION_POLICY},
	{"remote.log.delete.on.disable", CONFIG_RESOURCE_TOPIC, RETENTION_SWITCH},
	{"log.retention.ms", CONFIG_RESOURCE_BROKER, RETENTION_LIMIT},
	{"log.retention.bytes", CONFIG_RESOURCE_BROKER, RETENTION_LIMIT},
	{"log.cleaner.delete.retention.ms", CONFIG_RESOURCE_BROKER, RETENTION_LIMIT},
	{"log.cleanup.policy", CONFIG_RESOURCE_BROKER, RETENTION_POLICY},
};

struct retention_change {
	const struct retention_key *key;
	struct str resource;
	enum config_op op;
	struct str value;
	struct call *describe; /* NULL: not sent */
};

struct retention_changes {
	struct retention_change *items;
	size_t count, cap;
};

/* ---- Collecting ------------------------------------------------------------------------------ */

static void changes_add(struct retention_changes *all, struct retention_change change)
{
	all->items = grow_array(all->items, all->count, &all->cap, sizeof(*all->items));
	all->items[all->count++] = change;
}

static void changes_add_incremental(struct retention_changes *all, const struct retention_key *key,
				    const struct incremental_alter_configs_request *r)
{
	for (int32_t i = 0; i < r->resources_count; i++) {
		const struct incremental_alter_configs_request_alter_configs_resource *res =
			&r->resources[i];

		for (int32_t k = 0; k < res->configs_count; k++)
			if (res->resource_type == (int8_t)key->type &&
			    str_is(res->configs[k].name, key->name))
				changes_add(all, (struct retention_change){
							 .key = key,
							 .resource = res->resource_name,
							 .op = res->configs[k].config_operation,
							 .value = res->configs[k].value});
	}
}

/* AlterConfigs deletes the overrides that it does not name. */
static void changes_add_replacing(struct retention_changes *all, const struct retention_key *key,
				  const struct alter_configs_request *r)
{
	for (int32_t i = 0; i < r->resources_count; i++) {
		const struct alter_configs_request_resource *res = &r->resources[i];
		struct retention_change change = {.key = key, .resource = res->resource_name};

		for (int32_t k = 0; k < res->configs_count; k++)
			if (str_is(res->configs[k].name, key->name))
				change.value = res->configs[k].value;
		change.op = str_is_null(change.value) ? CONFIG_DELETE : CONFIG_SET;
		if (res->resource_type == (int8_t)key->type)
			changes_add(all, change);
	}
}

/* ---- Comparing ------------------------------------------------------------------------------- */

/* INT64_MAX: no limit. */
static int64_t limit_parse(const char *text)
{
	int64_t limit = strtoll(text, NULL, 10);

	return limit < 0 ? INT64_MAX : limit;
}

static bool policy_is_added(const char *policy, const char *before, const char *after)
{
	return strstr(after, policy) && !(before && strstr(before, policy));
}

/* Either value is NULL if it is unknown. */
static bool retention_shrinks(enum retention_kind kind, const char *before, const char *after)
{
	if (!after)
		return true;
	if (kind == RETENTION_LIMIT)
		return limit_parse(after) < (before ? limit_parse(before) : INT64_MAX);
	if (kind == RETENTION_POLICY)
		return policy_is_added("delete", before, after) ||
		       policy_is_added("compact", before, after);
	return strcasecmp(after, "true") == 0 && !(before && strcasecmp(before, "true") == 0);
}

bool guard_config_may_delete(struct str name, struct str value)
{
	char *after = str_is_null(value) ? NULL : xstrndup(value.data, value.len);
	bool may_delete = false;

	for (size_t i = 0; i < ARRAY_LEN(retention_keys); i++)
		if (str_is(name, retention_keys[i].name))
			may_delete = retention_shrinks(retention_keys[i].kind, NULL, after);
	free(after);
	return may_delete;
}

/* The source of the resource's own overrides. */
static enum config_source change_source(const struct retention_change *change)
{
	if (change->key->type == CONFIG_RESOURCE_TOPIC)
		return CONFIG_SOURCE_TOPIC;
	return change->resource.len > 0 ? CONFIG_SOURCE_DYNAMIC_BROKER
					: CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER;
}

/* `current` is NULL if the resource could not be described. */
static void change_judge(struct losses *l, const struct retention_change *change,
			 const struct describe_configs_response_result *current)
{
	const struct describe_configs_response_resource_result *config = NULL;
	const char *before = NULL, *after = str_dup(&l->arena, change->value).data, *owner;
	struct arena *a = &l->arena;

	for (int32_t i = 0; current && i < current->configs_count; i++)
		if (str_is(current->configs[i].name, change->key->name))
			config = &current->configs[i];
	if (config)
		before = str_dup(a, config->value).data;
	if (change->op == CONFIG_DELETE) {
		if (current && (!config || config->config_source != (int8_t)change_source(change)))
			return;
		after = config ? admin_configs_fallback(a, config) : NULL;
	}
	if (change->op == CONFIG_SUBTRACT || !retention_shrinks(change->key->kind, before, after))
		return;

	if (change->op == CONFIG_APPEND && before && after)
		after = arena_printf(a, "%s,%s", before, after);
	if (change->key->type == CONFIG_RESOURCE_TOPIC)
		owner = arena_printf(a, "topic %.*s", STR(change->resource));
	else if (change->resource.len > 0)
		owner = arena_printf(a, "broker %.*s", STR(change->resource));
	else
		owner = "all brokers";
	losses_add(l, "change %s of %s%s%s to %s, which may delete records", change->key->name,
		   owner, before ? " from " : "", before ? before : "",
		   after ? after : "the default");
}

static struct call *change_describe(struct admin_batch *batch,
				    const struct retention_change *change)
{
	struct str *key = arena_alloc(&batch->arena, sizeof(*key));
	const struct config_query query = {.type = change->key->type,
					   .names = &change->resource,
					   .count = 1,
					   .keys = key,
					   .key_count = 1,
					   .with_synonyms = true};

	*key = str_of(change->key->name);
	return admin_batch_add(
		batch, (struct call){.target = admin_configs_target(query.type, change->resource),
				     .api_key = API_DESCRIBE_CONFIGS,
				     .request = admin_configs_request(&batch->arena, &query)});
}

static const struct describe_configs_response_result *change_await(struct admin_batch *batch,
								   struct call *describe)
{
	const struct describe_configs_response *r;
	struct err ignored = {0};

	if (!describe || admin_batch_await(batch, describe, &ignored) < 0)
		return NULL;
	r = describe->response;
	return r->results_count == 1 && r->results[0].error_code == KERR_NONE ? r->results : NULL;
}

void retention_find_losses(struct losses *l, struct client *c, const struct call *calls,
			   size_t count, bool may_wait)
{
	struct retention_changes all = {0};
	struct admin_batch batch;

	for (const struct call *call = calls; call < calls + count; call++) {
		if (effect_of(c, call) != EFFECT_LOSS)
			continue;
		for (size_t k = 0; k < ARRAY_LEN(retention_keys); k++) {
			if (call->api_key == API_INCREMENTAL_ALTER_CONFIGS)
				changes_add_incremental(&all, &retention_keys[k], call->request);
			else if (call->api_key == API_ALTER_CONFIGS)
				changes_add_replacing(&all, &retention_keys[k], call->request);
		}
	}
	if (all.count == 0)
		return;
	admin_batch_init(&batch, c, true);
	for (size_t i = 0; may_wait && i < all.count; i++)
		all.items[i].describe = change_describe(&batch, &all.items[i]);
	for (size_t i = 0; i < all.count; i++)
		change_judge(l, &all.items[i], change_await(&batch, all.items[i].describe));
	admin_batch_fini(&batch);
	free(all.items);
}
