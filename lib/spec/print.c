/* A plan as a diff, and as JSON. */
#include "spec/plan.h"

#include "client/admin/acls.h"
#include "output/json_out.h"
#include "output/print.h"
#include "output/tone.h"

#define PRINT_MESSAGES_MAX 50

static const struct {
	char sign;
	enum tone tone;
	const char *name;
} print_actions[] = {
	[SPEC_CREATE] = {'+', TONE_GREEN, "create"},
	[SPEC_UPDATE] = {'~', TONE_YELLOW, "update"},
	[SPEC_DELETE] = {'-', TONE_RED, "delete"},
};

static const char *acl_text(struct arena *arena, const struct acl *acl)
{
	char operation[ACL_WORD_MAX], resource[ACL_WORD_MAX];
	bool has_host = !str_is(acl->host, ACL_ANYTHING);

	acl_word(acl_operation_name(acl->operation), operation);
	acl_word(acl_resource_name(acl->resource_type), resource);
	return arena_printf(arena, "acl %s %.*s %s on %s %s%.*s%s%.*s",
			    acl->permission == ACL_DENY ? "deny" : "allow", STR(acl->principal),
			    operation, resource, acl->pattern_type == ACL_PREFIXED ? "prefix " : "",
			    STR(acl->name), has_host ? " from " : "",
			    STR(has_host ? acl->host : STR_NULL));
}

const char *spec_change_text(struct arena *arena, const struct spec_change *change)
{
	switch (change->section) {
	case SPEC_TOPICS: return arena_printf(arena, "topic %.*s", STR(change->topic->name));
	case SPEC_ACLS: return acl_text(arena, change->acl);
	case SPEC_QUOTAS:
		return arena_printf(arena, "quota %s", spec_quota_text(arena, change->quota));
	default: return spec_broker_text(arena, change->broker->id);
	}
}

static struct str print_number(struct arena *arena, int32_t number)
{
	return number > 0 ? str_of(arena_printf(arena, "%d", number)) : STR_NULL;
}

static struct str print_shown(struct str value)
{
	return value.len ? value : STR_LIT("\"\"");
}

static void print_value(struct str name, struct str before, struct str after)
{
	enum spec_action action = str_is_null(before)  ? SPEC_CREATE
				  : str_is_null(after) ? SPEC_DELETE
						       : SPEC_UPDATE;

	if (str_is_null(before) && str_is_null(after))
		return;
	print_text("%s%c     %.*s: %.*s", tone_on(print_actions[action].tone),
		   print_actions[action].sign, STR(name),
		   STR(print_shown(action == SPEC_CREATE ? after : before)));
	if (action == SPEC_UPDATE)
		print_text(" -> %.*s", STR(print_shown(after)));
	print_text("%s\n", tone_off());
}

static void print_change(struct arena *arena, const struct spec_change *change)
{
	print_text("%s%c %s%s\n", tone_on(print_actions[change->action].tone),
		   print_actions[change->action].sign, spec_change_text(arena, change), tone_off());
	if (change->section == SPEC_TOPICS && change->action == SPEC_CREATE) {
		print_value(STR_LIT("partitions"), STR_NULL,
			    print_number(arena, change->topic->partition_count));
		print_value(STR_LIT("replicationFactor"), STR_NULL,
			    print_number(arena, change->topic->replication_factor));
	} else if (change->partitions_before > 0) {
		print_value(STR_LIT("partitions"), print_number(arena, change->partitions_before),
			    print_number(arena, change->topic->partition_count));
	}
	for (size_t i = 0; i < change->config_count; i++)
		print_value(change->configs[i].name, change->configs[i].before,
			    change->configs[i].after);
}

void spec_plan_print(const struct spec_plan *plan)
{
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < plan->change_count; i++) {
		print_change(&arena, &plan->changes[i]);
		arena_reset(&arena);
	}
	arena_fini(&arena);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

static void print_json_count(struct json_out *j, const char *key, int32_t count)
{
	if (count > 0)
		json_out_int(j, key, count);
}

static void print_json_topic(struct json_out *j, const struct spec_change *change)
{
	json_out_text(j, "kind", "topic");
	json_out_str(j, "name", change->topic->name);
	if (change->action != SPEC_UPDATE || change->partitions_before > 0)
		print_json_count(j, "partitions", change->topic->partition_count);
	print_json_count(j, "partitionsBefore", change->partitions_before);
	if (change->action != SPEC_UPDATE)
		print_json_count(j, "replicationFactor", change->topic->replication_factor);
}

static void print_json_resource(struct json_out *j, const struct spec_change *change)
{
	if (change->section == SPEC_TOPICS) {
		print_json_topic(j, change);
	} else if (change->section == SPEC_ACLS) {
		json_out_text(j, "kind", "acl");
		acls_json_members(j, change->acl);
	} else if (change->section == SPEC_QUOTAS) {
		json_out_text(j, "kind", "quota");
		json_out_open(j, "entity", '{');
		for (int i = 0; i < SPEC_ENTITY_COUNT; i++)
			if (change->quota->has[i])
				json_out_str(j, spec_entity_names[i].key, change->quota->names[i]);
		json_out_close(j, '}');
	} else {
		json_out_text(j, "kind", "broker");
		if (change->broker->id == SPEC_BROKER_DEFAULT)
			json_out_null(j, "id");
		else
			json_out_int(j, "id", change->broker->id);
	}
}

static const char *print_result(const struct spec_change *change, bool has_results)
{
	if (change->error)
		return "failed";
	if (!has_results)
		return "planned";
	return change->pending_count == 0 ? "applied" : "pending";
}

void spec_plan_print_json(const struct spec_plan *plan, bool has_results)
{
	for (size_t i = 0; i < plan->change_count; i++) {
		const struct spec_change *change = &plan->changes[i];
		struct json_out j = {0};

		json_out_open(&j, NULL, '{');
		json_out_text(&j, "action", print_actions[change->action].name);
		print_json_resource(&j, change);
		json_out_open(&j, "configs", '[');
		for (size_t k = 0; k < change->config_count; k++) {
			json_out_open(&j, NULL, '{');
			json_out_str(&j, "name", change->configs[k].name);
			json_out_str(&j, "before", change->configs[k].before);
			json_out_str(&j, "after", change->configs[k].after);
			json_out_close(&j, '}');
		}
		json_out_close(&j, ']');
		if (change->place.file) {
			json_out_text(&j, "file", change->place.file);
			json_out_int(&j, "line", change->place.line);
		}
		json_out_text(&j, "result", print_result(change, has_results));
		if (change->error)
			json_out_text(&j, "error", change->error);
		json_out_close(&j, '}');
		print_byte('\n');
	}
}

void spec_print_messages(const char *program, const struct spec_messages *messages)
{
	for (size_t i = 0; i < messages->count && i < PRINT_MESSAGES_MAX; i++) {
		const struct spec_message *message = &messages->items[i];

		if (message->place.file)
			print_error("%s: %s:%u: %s\n", program, message->place.file,
				    message->place.line, message->text);
		else
			print_error("%s: %s\n", program, message->text);
	}
	if (messages->count > PRINT_MESSAGES_MAX)
		print_error("%s: and %zu more\n", program, messages->count - PRINT_MESSAGES_MAX);
}
