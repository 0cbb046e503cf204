/* The validation of connector configs, and the description of config keys for the REST API.
 * Source: AbstractHerder.java, ConnectorPluginsResource.java. */
#include "cmd/extras/connect/herder/herder_int.h"

#include "base/text_list.h"
#include "cmd/extras/connect/herder/record.h"
#include "cmd/extras/connect/policy.h"
#include "cmd/extras/connect/worker/connector_config.h"

#define CONNECTOR_KINDS (PLUGIN_SOURCE | PLUGIN_SINK)
/* Properties are searched linearly, on the thread that also sends the heartbeats. */
#define CONFIG_KEYS_MAX 4096

bool validation_read_config(struct herder_call *call)
{
	const char *key;
	json_t *value;

	if (!json_is_object(call->body)) {
		herder_call_fail(call, 400, "The connector's config must be a JSON object");
		return false;
	}
	json_object_foreach(call->body, key, value)
	{
		if (!json_is_string(value) && !json_is_null(value)) {
			herder_call_fail(call, 400, "The value of '%s' must be a string", key);
			return false;
		}
	}
	json_decref(call->config);
	call->config = json_copy(call->body);
	return true;
}

/* Adds the problems that are visible only in the JSON. */
static void validation_probed(void *ctx, const struct worker_result *result)
{
	struct herder_call *call = ctx;
	const char *key;
	json_t *value;

	herder_call_resume(call, result);
	key = herder_find_nul(call->config);
	if (key)
		connect_problems_add(&call->problems, key, HERDER_NUL_MESSAGE, key);
	json_object_foreach(call->config, key, value)
	{
		if (json_is_null(value))
			connect_problems_add(&call->problems, key,
					     "Null value can not be supplied as the configuration "
					     "value.");
	}
}

void validation_start(struct herder_call *call, herder_step *step)
{
	const char *class_name =
		json_string_value(json_object_get(call->config, "connector.class"));
	const struct plugin *plugin;
	struct err err = {0};
	struct props config;

	if (!class_name) {
		herder_call_fail(call, 400, "Connector config contains no connector type");
		return;
	}
	if (json_object_size(call->config) > CONFIG_KEYS_MAX) {
		herder_call_fail(call, 400, "Connector config has more than %d keys",
				 CONFIG_KEYS_MAX);
		return;
	}
	if (plugin_find(class_name, CONNECTOR_KINDS, &plugin, &err) < 0) {
		herder_call_fail(call, 400, "%s", err.text);
		return;
	}

	const char *remedy = plugin_withheld(plugin, &call->herder->config->props);

	if (remedy && !call->request.is_from_command_line) {
		herder_call_fail(call, 400,
				 "Failed to find any class that implements Connector and which "
				 "name matches %s: this worker does not offer it; in its file, %s",
				 class_name, remedy);
		return;
	}
	herder_props(call->config, &config);
	call->step = step;
	worker_probe(call->herder->worker, &config, validation_probed, call);
	props_fini(&config);
}

bool validation_has_passed(struct herder_call *call)
{
	const struct connect_problems *problems = &call->problems;
	struct text_list lines = text_list_of(&call->arena, "\n");

	if (problems->count == 0)
		return herder_call_check(call, call->result.code, &call->result);
	for (size_t i = 0; i < problems->count; i++)
		text_list_add(&lines, "%s", problems->items[i].message);
	herder_call_fail(
		call, 400,
		"Connector configuration is invalid and contains the following %zu "
		"error(s):\n%s\nYou can also find the above list of errors at the endpoint "
		"`/connector-plugins/{connectorType}/config/validate`",
		problems->count, lines.text);
	return false;
}

/* ---- Descriptions ---------------------------------------------------------------------------- */

/* The API has no field that marks an option as unimplemented, so its documentation does. */
static json_t *key_documentation(const struct config_def *row)
{
	if (row->flags & CONFIG_UNSUPPORTED)
		return json_sprintf("%s Only the default is implemented.", row->doc);
	return json_string(row->doc ? row->doc : "");
}

/* ConfigKeyInfo */
static json_t *key_body(const struct connector_key *key)
{
	const struct config_def *row = key->definition;

	return json_pack("{s:o, s:s, s:b, s:s?, s:s, s:o, s:o, s:i, s:s, s:o, s:[]}", "name",
			 herder_json_text(key->name), "type", config_type_constant(row->type),
			 "required", row->flags & CONFIG_REQUIRED, "default_value",
			 connect_policy_default(row), "importance",
			 config_importance_constant(row->importance), "documentation",
			 key_documentation(row), "group", herder_json_text(key->group),
			 "order_in_group", key->order, "width", key->group ? "MEDIUM" : "NONE",
			 "display_name", herder_json_text(key->display_name), "dependents");
}

/* ConfigValueInfo. The value is as given, so a variable is not resolved. Takes `errors`. */
static json_t *value_body(const char *name, const struct connector_key *key, const json_t *config,
			  json_t *errors)
{
	const char *value = key ? json_string_value(json_object_get(config, name)) : NULL;
	json_t *recommended = json_array();

	if (key && !value)
		value = connect_policy_default(key->definition);
	if (value && key->definition->type == CONFIG_TYPE_PASSWORD)
		value = "[hidden]";
	for (const struct plugin *const *plugin = plugins; key && *plugin; plugin++)
		if ((*plugin)->kinds & key->kinds)
			json_array_append_new(recommended, json_string((*plugin)->class_name));
	return json_pack("{s:o, s:s?, s:o, s:o, s:b}", "name", herder_json_text(name), "value",
			 value, "recommended_values", recommended, "errors",
			 errors ? errors : json_array(), "visible", true);
}

static void config_list_keys(struct herder_call *call, const json_t *config,
			     struct connector_config *out)
{
	struct connect_problems ignored = {.arena = &call->arena};
	struct props props;

	herder_props(config, &props);
	connector_config_check(out, call->herder->config, &props, &ignored);
	props_fini(&props);
}

/* Gives an object of arrays. */
static json_t *problems_by_key(const struct connect_problems *problems)
{
	json_t *errors = json_object();

	for (size_t i = 0; i < problems->count; i++) {
		const char *key = problems->items[i].key ? problems->items[i].key : "";

		if (!json_object_get(errors, key))
			json_object_set_new(errors, key, json_array());
		json_array_append_new(json_object_get(errors, key),
				      herder_json_text(problems->items[i].message));
	}
	return errors;
}

/* ConfigInfos */
static void validation_reply(struct herder_call *call)
{
	if (call->problems.count == 0 && !herder_call_check(call, call->result.code, &call->result))
		return;

	json_t *errors = problems_by_key(&call->problems), *seen_groups = json_object();
	json_t *configs = json_array(), *groups = json_array(), *messages;
	struct connector_config config;
	const char *name;

	config_list_keys(call, call->config, &config);
	for (const struct connector_key *key = config.keys; key < config.keys + config.key_count;
	     key++) {
		messages = json_incref(json_object_get(errors, key->name));
		json_object_del(errors, key->name);
		json_array_append_new(
			configs, json_pack("{s:o, s:o}", "definition", key_body(key), "value",
					   value_body(key->name, key, call->config, messages)));
		if (key->group && !json_object_get(seen_groups, key->group)) {
			json_object_set_new(seen_groups, key->group, json_true());
			json_array_append_new(groups, herder_json_text(key->group));
		}
	}
	json_object_foreach(errors, name, messages)
	{
		json_array_append_new(
			configs, json_pack("{s:n, s:o}", "definition", "value",
					   value_body(name, NULL, NULL, json_incref(messages))));
	}
	json_decref(errors);
	json_decref(seen_groups);
	herder_call_reply(
		call, 200,
		json_pack("{s:o, s:i, s:o, s:o}", "name",
			  json_deep_copy(json_object_get(call->config, "connector.class")),
			  "error_count", (int)call->problems.count, "groups", groups, "configs",
			  configs));
}

static struct str without_connector_suffix(const char *class_name)
{
	const struct str suffix = STR_LIT("Connector");
	struct str name = str_of(class_name);

	if (name.len > suffix.len && strcmp(class_name + name.len - suffix.len, suffix.data) == 0)
		name.len -= suffix.len;
	return name;
}

void validation_validate(struct herder_call *call)
{
	if (!validation_read_config(call))
		return;

	const char *class_name =
		json_string_value(json_object_get(call->config, "connector.class"));
	struct str asked = without_connector_suffix(call->request.name);
	struct str given = class_name ? without_connector_suffix(class_name) : asked;

	if (given.len < asked.len ||
	    !str_eq((struct str){given.data + given.len - asked.len, asked.len}, asked))
		herder_call_fail(call, 400,
				 "Included connector type %s does not match request type %s",
				 class_name, call->request.name);
	else
		validation_start(call, validation_reply);
}

void validation_describe_plugin(struct herder_call *call)
{
	const struct plugin *plugin;
	struct connector_config config = {0};

	if (plugin_find(call->request.name, ~0U, &plugin, NULL) < 0) {
		herder_call_fail(call, 404, "Unknown plugin %s.", call->request.name);
		return;
	}

	json_t *body = json_array();

	for (const struct config_def *row = plugin->keys; row && row->name; row++) {
		const struct connector_key key = {.name = row->name,
						  .definition = row,
						  .display_name = row->name,
						  .order = -1};

		if (connect_key_is_described(row))
			json_array_append_new(body, key_body(&key));
	}
	if (plugin->kinds & CONNECTOR_KINDS) {
		call->config = json_pack("{s:s}", "connector.class", plugin->class_name);
		config_list_keys(call, call->config, &config);
	}
	/* Only the framework's keys have a group. */
	for (size_t i = 0; i < config.key_count; i++)
		if (config.keys[i].group)
			json_array_append_new(body, key_body(&config.keys[i]));
	herder_call_reply(call, 200, body);
}
