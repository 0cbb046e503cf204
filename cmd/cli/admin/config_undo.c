#include "cmd/cli/admin/config_undo.h"

#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/connection/properties.h"

#include "base/redact.h"
#include "client/admin/admin_configs.h"
#include "client/denials.h"
#include "cluster/proposal.h"
#include "config/config.h"
#include "output/escape.h"

#include <stdlib.h>
#include <string.h>

/* For a request that only the wording of a loss depends on. */
#define INHERITED_TIMEOUT_MS 2000

/* ---- The old values -------------------------------------------------------------------------- */

static bool diffs_are_shown(const struct config_alter *c)
{
	return c->undo.shows_line || c->undo.shows_values || (c->has_json && !c->run->is_apache);
}

/* `own_source` is that of the entity's own values. */
static void diff_set_old(struct arena *a, struct config_diff *d, int own_source,
			 const struct describe_configs_response_result *result)
{
	d->is_known = true;
	for (int32_t i = 0; i < result->configs_count; i++) {
		const struct describe_configs_response_resource_result *config =
			&result->configs[i];

		if (!str_eq(config->name, d->name))
			continue;
		d->is_known = config->config_source > CONFIG_SOURCE_UNKNOWN;
		d->is_sensitive = config->is_sensitive;
		/* A broker also reports its own source for a value that a synonym has set. */
		if (config->config_source != own_source ||
		    (config->synonyms_count > 0 && !str_eq(config->synonyms[0].name, d->name))) {
			d->inherited = d->is_known ? str_dup(a, config->value) : STR_NULL;
			continue;
		}
		d->is_sensitive |= str_is_null(config->value);
		d->old_value = d->is_sensitive ? STR_LIT(REDACTED) : str_dup(a, config->value);
		d->inherited = str_of(admin_configs_fallback(a, config));
	}
}

static struct config_diff diff_of_change(struct arena *a, enum config_resource resource,
					 const struct change *change)
{
	const struct config_def *def = config_def_find(resource, change->name);
	struct config_diff d = {.name = str_dup(a, change->name),
				.new_value = str_dup(a, change->value)};

	/* Brokers, too, hide the values of keys that they do not know. */
	d.is_sensitive = def ? config_def_is_sensitive(def) : resource == CONFIG_RESOURCE_BROKER;
	return d;
}

int config_undo_read(struct config_alter *c, struct err *err)
{
	const struct str *names = c->names;
	size_t count = c->count, change_count = c->changes->count;
	const struct entity_type *type = c->entities->types[0];
	struct config_diff *blank = arena_array(c->arena, change_count + 1, sizeof(*blank));
	struct str *keys = arena_array(c->arena, change_count + 1, sizeof(*keys));
	struct config_query query = {
		.type = type->resource,
		.names = names,
		.count = count,
		.keys = keys,
		.key_count = change_count,
		.with_synonyms = true,
	};
	struct config_stream stream;
	struct admin_batch batch;
	int rc = 0;

	if (!diffs_are_shown(c) || change_count == 0)
		return 0;
	for (size_t i = 0; i < change_count; i++) {
		blank[i] = diff_of_change(c->arena, type->resource, &c->changes->items[i]);
		keys[i] = blank[i].name;
	}
	if (type->resource == CONFIG_RESOURCE_TOPIC)
		keys[query.key_count++] = STR_LIT("cleanup.policy");
	c->diffs = arena_array(c->arena, count + 1, sizeof(*c->diffs));
	admin_batch_init(&batch, c->client, true);
	admin_configs_start(&stream, &batch, &query);
	for (size_t i = 0; rc != E_INTERRUPTED && i < count; i++) {
		int source = names[i].len ? type->source : CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER;
		struct entity_diff *entity = &c->diffs[c->diff_count++];
		struct describe_configs_response_result *result;
		struct err ignored = {0};

		entity->name = names[i];
		entity->configs = arena_memdup(c->arena, blank, change_count * sizeof(*blank));
		entity->count = change_count;
		denials_begin_probe();
		rc = admin_configs_next(&stream, &result, &ignored);
		denials_end_probe();
		if (rc < 0 || result->error_code != KERR_NONE)
			continue;
		entity->is_only_compacted =
			str_is(admin_configs_value(result, STR_LIT("cleanup.policy")), "compact");
		for (size_t k = 0; k < entity->count; k++)
			diff_set_old(c->arena, &entity->configs[k], source, result);
	}
	admin_batch_fini(&batch);
	qsort(c->diffs, c->diff_count, sizeof(*c->diffs), str_order);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

/* The value that applies on a broker without dynamic configs; NULL if it is unknown. */
static const char *broker_static_value(struct arena *a, struct str name,
				       const struct describe_configs_response_result *broker)
{
	const char *value = NULL;

	for (int32_t i = 0; i < broker->configs_count; i++) {
		struct describe_configs_response_resource_result config = broker->configs[i];

		if (!str_eq(config.name, name))
			continue;
		/* Skip the broker's own override, and fall back from the cluster-wide one. */
		if (config.synonyms_count > 0 &&
		    config.synonyms->source == CONFIG_SOURCE_DYNAMIC_BROKER) {
			config.synonyms++;
			config.synonyms_count--;
		}
		config.config_source = CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER;
		value = admin_configs_fallback(a, &config);
	}
	if (!value && str_is(name, "log.retention.ms"))
		return cluster_default_retention(a, broker);
	return value;
}

/* The configs of the altered broker, or else of the first one. None after a failure. */
static const struct describe_configs_response_result *broker_describe(struct config_alter *c)
{
	static const struct describe_configs_response_result none;
	struct describe_configs_response_result *result;
	const struct client_broker *brokers;
	struct err ignored = {0};

	if (client_brokers(c->client, &brokers) == 0 &&
	    client_refresh_wait(c->client, &ignored) < 0)
		return &none;
	if (client_brokers(c->client, &brokers) == 0)
		return &none;

	struct str id = str_of(arena_printf(c->arena, "%d", brokers[0].id));

	if (c->entities->types[0]->resource == CONFIG_RESOURCE_BROKER && c->names[0].len > 0)
		id = c->names[0];

	const struct config_query query = {CONFIG_RESOURCE_BROKER, &id, 1, .with_synonyms = true,
					   .timeout_ms = INHERITED_TIMEOUT_MS};

	denials_begin_probe();
	int rc = admin_configs_read(c->client, &query, c->arena, &result, &ignored);
	denials_end_probe();

	return rc == 0 ? result : &none;
}

/* Descriptions lack the values that the cluster-wide defaults override, and often the default
 * retention time. Reads them from one broker, if the report of a loss depends on them. */
static void diffs_read_inherited(struct config_alter *c)
{
	const struct describe_configs_response_result *broker = NULL;

	for (size_t i = 0; i < c->diff_count; i++) {
		for (size_t k = 0; c->diffs[i].is_accepted && k < c->diffs[i].count; k++) {
			struct config_diff *d = &c->diffs[i].configs[k];
			struct str name = d->name;

			if (!d->is_known || !str_is_null(d->inherited) ||
			    str_is_null(d->old_value) == str_is_null(d->new_value) ||
			    !proposal_config_may_delete(name, d->new_value))
				continue;
			if (!broker)
				broker = broker_describe(c);
			if (str_is(name, "retention.ms"))
				name = STR_LIT("log.retention.ms");
			d->inherited = str_of(broker_static_value(c->arena, name, broker));
		}
	}
}

static struct entity_diff *diffs_find(const struct config_alter *c, struct str name)
{
	if (c->diff_count == 0)
		return NULL;
	return bsearch(&name, c->diffs, c->diff_count, sizeof(*c->diffs), str_order);
}

void config_undo_accept(struct config_alter *c, struct str name)
{
	struct entity_diff *entity = diffs_find(c, name);

	if (entity)
		entity->is_accepted = true;
}

/* Short if that is exact. */
static struct str quota_text(struct arena *a, double value)
{
	const char *text = arena_printf(a, "%.15g", value);

	return str_of(strtod(text, NULL) == value ? text : arena_printf(a, "%.17g", value));
}

void config_undo_quotas(struct config_alter *c, const struct describe_client_quotas_response *old,
			const struct alter_client_quotas_request_entry_data *change)
{
	if (!diffs_are_shown(c))
		return;
	c->diffs = arena_alloc(c->arena, sizeof(*c->diffs));
	c->diff_count = 1;
	*c->diffs = (struct entity_diff){
		.name = c->entities->names[0],
		.configs = arena_array(c->arena, (size_t)change->ops_count + 1,
				       sizeof(struct config_diff)),
		.count = (size_t)change->ops_count,
		.is_accepted = true,
	};
	for (int32_t i = 0; i < change->ops_count; i++) {
		struct config_diff *d = &c->diffs->configs[i];

		d->name = str_dup(c->arena, change->ops[i].key);
		d->is_known = true;
		if (!change->ops[i].remove)
			d->new_value = quota_text(c->arena, change->ops[i].value);
		for (int32_t k = 0; old->entries_count > 0 && k < old->entries->values_count; k++)
			if (str_eq(old->entries->values[k].key, d->name))
				d->old_value = quota_text(c->arena, old->entries->values[k].value);
	}
}

/* ---- The undo -------------------------------------------------------------------------------- */

static bool values_eq(struct str a, struct str b)
{
	return str_is_null(a) == str_is_null(b) && str_eq(a, b);
}

/* Whether the config has changed and can be changed back. Reports what is lost. */
static bool revert_check(struct config_alter *c, const struct config_diff *d,
			 bool is_only_compacted)
{
	struct str before = str_is_null(d->old_value) ? d->inherited : d->old_value;
	struct str after = str_is_null(d->new_value) ? d->inherited : d->new_value;
	const char *obstacle = NULL;

	if (!d->is_known)
		obstacle = "could not be read";
	else if (d->is_sensitive && !str_is_null(d->old_value))
		obstacle = "is sensitive";
	else if (values_eq(d->old_value, d->new_value))
		return false;
	if (obstacle)
		undo_cannot_restore(&c->undo, arena_printf(c->arena, "the old %s, which %s",
							   d->name.data, obstacle));
	/* These limits need the policy `delete`, whose addition is reported by itself. */
	if (is_only_compacted &&
	    (str_is(d->name, "retention.ms") || str_is(d->name, "retention.bytes")))
		return !obstacle;
	if (proposal_config_deletes(d->name, before.data, after.data))
		undo_cannot_restore(&c->undo, before.data && after.data
						      ? "records that the new configs delete"
						      : "records that the new configs may delete");
	return !obstacle;
}

static void revert_add_entity(struct config_alter *c, const struct entity_type *type,
			      struct str name)
{
	const char *option = type->plural;

	if (type->resource != CONFIG_RESOURCE_CLIENT_METRICS)
		option = arena_strndup(c->arena, option, (size_t)entity_singular_len(type));
	if (name.len > 0)
		undo_option(&c->undo, option, name);
	else
		undo_option(&c->undo, arena_printf(c->arena, "%s-defaults", option), STR_NULL);
}

/* One command for entities that had the same values. */
static void revert_entities(struct config_alter *c, const struct entity_diff *entities,
			    size_t count)
{
	struct text_list set = text_list_of(c->arena, ","), unset = text_list_of(c->arena, ",");
	bool needs_file = false; /* --add-config drops square brackets */
	struct undo *u = &c->undo;
	const char *path = NULL;
	bool is_only_compacted = true;
	struct out file;

	for (size_t i = 0; i < count; i++)
		is_only_compacted &= entities[i].is_only_compacted;
	out_init(&file, SIZE_MAX / 2);
	for (size_t i = 0; i < entities->count; i++) {
		const char *name = entities->configs[i].name.data;
		const char *value = entities->configs[i].old_value.data;

		if (!revert_check(c, &entities->configs[i], is_only_compacted))
			continue;
		if (!value) {
			text_list_add(&unset, "%s", name);
			continue;
		}
		if (config_check_unit(str_of(name), str_of(value), NULL) < 0)
			value = arena_printf(c->arena, "%sms", value);
		text_list_add(&set, strpbrk(value, ",= \t\r\n") ? "%s=[%s]" : "%s=%s", name, value);
		needs_file |= strpbrk(value, "[]") != NULL;
		properties_write(&file, name, value);
		out_byte(&file, '\n');
	}
	if (needs_file)
		path = undo_save(u, "the old configs", "properties", &file);
	out_fini(&file);
	if (set.count + unset.count == 0 || (needs_file && !path))
		return;

	undo_begin(u, "configs", "alter");
	for (size_t i = 0; i < count; i++)
		revert_add_entity(c, c->entities->types[0], entities[i].name);
	for (unsigned i = 1; i < c->entities->type_count; i++)
		revert_add_entity(c, c->entities->types[i], c->entities->names[i]);
	if (path)
		undo_option(u, "add-config-file", str_of(path));
	else if (set.count > 0)
		undo_option(u, "add-config", str_of(set.text));
	if (unset.count > 0)
		undo_option(u, "delete-config", str_of(unset.text));
	undo_end(u);
}

static bool entities_are_alike(const struct entity_diff *a, const struct entity_diff *b)
{
	for (size_t i = 0; i < a->count; i++)
		if (a->configs[i].is_known != b->configs[i].is_known ||
		    !values_eq(a->configs[i].old_value, b->configs[i].old_value))
			return false;
	return a->is_accepted == b->is_accepted;
}

static void revert_all(struct config_alter *c)
{
	diffs_read_inherited(c);
	for (size_t first = 0, end = 0; first < c->diff_count; first = end) {
		while (end < c->diff_count && entities_are_alike(&c->diffs[first], &c->diffs[end]))
			end++;
		if (c->diffs[first].is_accepted)
			revert_entities(c, &c->diffs[first], end - first);
	}
}

/* ---- Printing -------------------------------------------------------------------------------- */

void config_undo_json(const struct config_alter *c, struct json_out *j, struct str name)
{
	const struct entity_diff *entity = diffs_find(c, name);

	if (!entity)
		return;
	json_out_open(j, "old", '{');
	for (const struct config_diff *d = entity->configs; d < entity->configs + entity->count;
	     d++)
		if (d->is_known && (!d->is_sensitive || str_is_null(d->old_value)))
			json_out_str(j, d->name.data, d->old_value);
	json_out_close(j, '}');
}

static const char *value_cell(struct arena *a, const struct config_diff *d, struct str value)
{
	if (!str_is_null(value))
		return d->is_sensitive ? REDACTED : escape_terminal_str(a, value);
	if (d->is_sensitive || d->inherited.len == 0)
		return "(default)";
	return arena_printf(a, "%s (default)", escape_terminal_str(a, d->inherited));
}

static void diffs_print(const struct config_alter *c)
{
	static const char *const titles[] = {"TOPIC", "CONFIG", "OLD", "NEW"};
	unsigned first = c->diff_count > 1 ? 0 : 1; /* only topics are altered together */
	struct arena *a = c->arena;
	struct grid t;

	grid_init(&t, a, titles + first, ARRAY_LEN(titles) - first);
	for (size_t i = 0; i < c->diff_count; i++) {
		for (size_t k = 0; c->diffs[i].is_accepted && k < c->diffs[i].count; k++) {
			const struct config_diff *d = &c->diffs[i].configs[k];
			const char *cells[] = {
				escape_terminal_str(a, c->diffs[i].name),
				d->name.data,
				d->is_known ? value_cell(a, d, d->old_value) : "unknown",
				value_cell(a, d, d->new_value),
			};

			grid_row(&t, cells + first);
		}
	}
	if (t.row_count > 0)
		grid_print(&t);
}

void config_undo_print(struct config_alter *c)
{
	if (c->undo.shows_values && !output_is_quiet())
		diffs_print(c);
	if (c->undo.shows_line && !c->is_dry_run)
		revert_all(c);
	undo_print(&c->undo);
}
