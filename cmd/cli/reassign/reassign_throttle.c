/* Limits of how fast replicas move. They are configs: rates of brokers, and of topics the replicas
 * that they hold for. */
#include "cmd/cli/reassign/reassign_int.h"

#include "client/admin/admin.h"
#include "client/admin/rights.h"
#include "output/print.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LEADER_RATE "leader.replication.throttled.rate"
#define FOLLOWER_RATE "follower.replication.throttled.rate"
#define DIR_RATE "replica.alter.log.dirs.io.max.bytes.per.second"
#define LEADER_REPLICAS "leader.replication.throttled.replicas"
#define FOLLOWER_REPLICAS "follower.replication.throttled.replicas"

#define VALUE_BYTES_MAX 32767 /* of a config */

#define WARNING \
	"Warning: You must run --verify periodically, until the reassignment completes, to " \
	"ensure the throttle is removed.\n"

/* A partition that moves from brokers to brokers. */
struct flow {
	struct str topic;
	int32_t partition;
	struct ids from, to;
};

struct flows {
	struct flow *items;
	size_t count;
};

/* ---- What moves --------------------------------------------------------------------------- */

static void flows_current(struct reassign *r, struct flows *flows,
			  const struct list_partition_reassignments_response *current)
{
	for (int32_t t = 0; t < current->topics_count; t++) {
		for (int32_t i = 0; i < current->topics[t].partitions_count; i++) {
			const struct
				list_partition_reassignments_response_ongoing_partition_reassignment
					*p = &current->topics[t].partitions[i];
			struct ids all = {p->replicas, p->replicas_count};
			struct ids adding = {p->adding_replicas, p->adding_replicas_count};

			flows->items[flows->count++] =
				(struct flow){current->topics[t].name, p->partition_index,
					      ids_without(r->arena, all, adding), adding};
		}
	}
}

static void flows_plan(struct reassign *r, struct flows *flows,
		       const struct metadata_index *metadata)
{
	struct partition_index ongoing = {.arena = r->arena};

	for (size_t i = 0; i < flows->count; i++)
		partition_index_add(&ongoing, flows->items[i].topic, flows->items[i].partition,
				    &flows->items[i]);
	partition_index_sort(&ongoing);
	for (size_t i = 0; i < r->plan.part_count; i++) {
		const struct part *p = &r->plan.parts[i];
		const struct metadata_response_partition *now =
			metadata_index_partition(metadata, p->topic, p->partition);
		const struct flow *known = partition_index_find(&ongoing, p->topic, p->partition);
		struct flow *flow =
			&flows->items[known ? (size_t)(known - flows->items) : flows->count++];

		if (!known) {
			*flow = (struct flow){.topic = p->topic, .partition = p->partition};
			if (now)
				flow->from =
					(struct ids){now->replica_nodes, now->replica_nodes_count};
		}
		flow->to = ids_without(r->arena, p->replicas, flow->from);
	}
}

static struct flows flows_of(struct reassign *r, const struct metadata_index *metadata,
			     const struct list_partition_reassignments_response *current)
{
	size_t count = r->plan.part_count;
	struct flows flows = {0};

	for (int32_t t = 0; t < current->topics_count; t++)
		count += (size_t)current->topics[t].partitions_count;
	flows.items = arena_array(r->arena, count + 1, sizeof(*flows.items));
	flows_current(r, &flows, current);
	flows_plan(r, &flows, metadata);
	if (flows.count)
		qsort(flows.items, flows.count, sizeof(*flows.items), str_order);
	return flows;
}

/* ---- Setting ------------------------------------------------------------------------------ */

static int text_cmp(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* "*" stands in for a list of replicas that is too long for a config. It differs only for replicas
 * that have fallen out of sync, because no others are ever throttled. */
static const char *replicas_fit(const char *list)
{
	return strchr(list, '*') || strlen(list) > VALUE_BYTES_MAX ? "*" : list;
}

/* "0:1,1:2": the replicas of one topic's flows, sorted as text. */
static const char *replicas_text(struct reassign *r, const struct flow *flows, size_t count,
				 bool is_from)
{
	struct text_list list = text_list_of(r->arena, ",");
	const char **pairs;
	size_t pair_count = 0, room = 1;

	for (size_t i = 0; i < count; i++)
		room += (size_t)(is_from ? flows[i].from.count : flows[i].to.count);
	pairs = arena_array(r->arena, room, sizeof(*pairs));
	for (size_t i = 0; i < count; i++) {
		struct ids ids = is_from ? flows[i].from : flows[i].to;

		for (int32_t n = 0; n < ids.count; n++)
			pairs[pair_count++] =
				arena_printf(r->arena, "%d:%d", flows[i].partition, ids.items[n]);
	}
	if (pair_count)
		qsort(pairs, pair_count, sizeof(*pairs), text_cmp);
	for (size_t i = 0; i < pair_count; i++)
		text_list_add(&list, "%s", pairs[i]);
	return replicas_fit(list.text);
}

/* Fills in one change for each topic, and returns their number. */
static size_t topics_changes(struct reassign *r, const struct flows *flows,
			     struct config_change *changes)
{
	size_t count = 0, end;

	for (size_t at = 0; at < flows->count; at = end) {
		const struct flow *flow = &flows->items[at];
		struct config_change *change = &changes[count++];

		for (end = at + 1; end < flows->count && str_order(flow, &flows->items[end]) == 0;)
			end++;
		change->type = CONFIG_RESOURCE_TOPIC;
		change->resource = flow->topic;
		change->count = 2;
		change->items[0].name = LEADER_REPLICAS;
		change->items[0].value = replicas_text(r, flow, end - at, true);
		change->items[1].name = FOLLOWER_REPLICAS;
		change->items[1].value = replicas_text(r, flow, end - at, false);
	}
	return count;
}

/* Those that can be told. One that is down sends and gets nothing that could be limited, and others
 * refuse to be told for it; controllers take it for any that is registered. */
static struct ids brokers_there(struct reassign *r, struct ids brokers)
{
	return r->args->cluster.bootstrap_controller
		       ? brokers
		       : ids_without(r->arena, brokers, ids_without(r->arena, brokers, r->live));
}

static struct config_change *brokers_changes(struct reassign *r, struct ids brokers,
					     const char *const *names, int32_t count,
					     const char *value)
{
	struct config_change *changes =
		arena_array(r->arena, (size_t)brokers.count + 1, sizeof(*changes));

	for (int32_t i = 0; i < brokers.count; i++) {
		changes[i].type = CONFIG_RESOURCE_BROKER;
		changes[i].broker = brokers.items[i];
		changes[i].resource = str_of(arena_printf(r->arena, "%d", brokers.items[i]));
		changes[i].count = count;
		for (int32_t n = 0; n < count; n++) {
			changes[i].items[n].name = names[n];
			changes[i].items[n].value = value;
		}
	}
	return changes;
}

static int brokers_set(struct reassign *r, struct ids brokers, const char *const *names,
		       int32_t count, int64_t rate, struct err *err)
{
	const char *value = arena_printf(r->arena, "%" PRId64, rate);

	brokers = brokers_there(r, brokers);
	return ask_configs(r, brokers_changes(r, brokers, names, count, value),
			   (size_t)brokers.count, err);
}

static const char *const rate_names[] = {LEADER_RATE, FOLLOWER_RATE};

static struct ids flows_brokers(struct reassign *r, const struct flows *flows)
{
	struct ids brokers = {0};
	size_t room = 1;

	for (size_t i = 0; i < flows->count; i++)
		room += (size_t)flows->items[i].from.count + (size_t)flows->items[i].to.count;
	brokers.items = arena_array(r->arena, room, sizeof(int32_t));
	for (size_t i = 0; i < flows->count; i++) {
		for (int32_t n = 0; n < flows->items[i].from.count; n++)
			ids_add(&brokers, flows->items[i].from.items[n]);
		for (int32_t n = 0; n < flows->items[i].to.count; n++)
			ids_add(&brokers, flows->items[i].to.items[n]);
	}
	return brokers;
}

static int throttle_replication(struct reassign *r, const struct flows *flows, struct err *err)
{
	struct config_change *changes = arena_array(r->arena, flows->count + 1, sizeof(*changes));
	int rc = ask_configs(r, changes, topics_changes(r, flows, changes), err);

	if (rc == 0)
		rc = brokers_set(r, flows_brokers(r, flows), rate_names, 2, r->args->throttle, err);
	if (rc == 0 && r->format == OUTPUT_TEXT)
		output_say("The inter-broker throttle limit was set to %" PRId64 " B/s\n",
			   r->args->throttle);
	return rc;
}

static int throttle_dirs(struct reassign *r, struct err *err)
{
	static const char *const names[] = {DIR_RATE};
	struct ids brokers = {arena_array(r->arena, r->plan.move_count + 1, sizeof(int32_t)), 0};
	int rc;

	for (size_t i = 0; i < r->plan.move_count; i++)
		ids_add(&brokers, r->plan.moves[i].broker);
	rc = brokers_set(r, brokers, names, 1, r->args->dir_throttle, err);
	if (rc == 0 && r->format == OUTPUT_TEXT)
		output_say("The replica-alter-dir throttle limit was set to %" PRId64 " B/s\n",
			   r->args->dir_throttle);
	return rc;
}

int throttle_set(struct reassign *r, const struct metadata_index *metadata,
		 const struct reassignments *current, struct err *err)
{
	struct flows flows;
	int rc = 0;

	if (r->args->throttle < 0 && r->args->dir_throttle < 0)
		return 0;
	if (r->format == OUTPUT_TEXT)
		output_say(WARNING);
	if (r->args->throttle >= 0) {
		flows = flows_of(r, metadata, current->response);
		rc = throttle_replication(r, &flows, err);
	}
	if (rc == 0 && r->args->dir_throttle >= 0)
		rc = throttle_dirs(r, err);
	return rc;
}

/* ---- Setting for the duration of a run ---------------------------------------------------- */

/* Only the partitions of the plan that copy data. */
static struct flows flows_copying(struct reassign *r, const struct metadata_index *metadata)
{
	struct flows flows =
		flows_of(r, metadata, &(struct list_partition_reassignments_response){0});
	size_t count = 0;

	for (size_t i = 0; i < flows.count; i++)
		if (flows.items[i].to.count)
			flows.items[count++] = flows.items[i];
	flows.count = count;
	return flows;
}

static const char *replicas_union(struct reassign *r, const char *old, const char *added)
{
	return old && *old ? replicas_fit(arena_printf(r->arena, "%s,%s", old, added)) : added;
}

/* Adjusts `change` to the values that are set, in `old`. A value that cannot be read could not be
 * restored, so it is removed from both. */
static void change_merge(struct reassign *r, struct config_change *change,
			 struct config_change *old)
{
	const char *kind = change->type == CONFIG_RESOURCE_TOPIC ? "topic" : "broker";
	int32_t count = 0;

	for (int32_t i = 0; i < change->count; i++) {
		const char *name = old->items[i].name, *value = old->items[i].value;

		if (value == config_hidden) {
			output_note(r->run,
				    "%s %.*s hides the value of its %s, which stays in effect "
				    "instead of --throttle",
				    kind, STR(change->resource), name);
			continue;
		}
		if (value && *value)
			output_note(r->run, "%s %.*s has %s=%s, which will be restored", kind,
				    STR(change->resource), name, value);
		if (change->type == CONFIG_RESOURCE_TOPIC)
			change->items[i].value = replicas_union(r, value, change->items[i].value);
		change->items[count] = change->items[i];
		old->items[count++] = old->items[i];
	}
	change->count = old->count = count;
}

int throttle_override(struct reassign *r, const struct metadata_index *metadata,
		      struct throttle_undo *undo, struct err *err)
{
	struct flows flows = flows_copying(r, metadata);
	struct ids brokers = brokers_there(r, flows_brokers(r, &flows));
	size_t count = (size_t)brokers.count;
	struct config_change *changes =
		arena_array(r->arena, count + flows.count + 1, sizeof(*changes));
	const char *rate = arena_printf(r->arena, "%" PRId64, r->args->throttle);
	int rc;

	memcpy(changes, brokers_changes(r, brokers, rate_names, 2, rate), count * sizeof(*changes));
	count += topics_changes(r, &flows, changes + count);
	*undo = (struct throttle_undo){
		.changes = arena_memdup(r->arena, changes, (count + 1) * sizeof(*changes))};
	rc = ask_config_values(r, undo->changes, count, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < count; i++)
		change_merge(r, &changes[i], &undo->changes[i]);
	undo->count = count;
	return ask_configs(r, changes, count, err);
}

static bool change_has_value(const struct config_change *change)
{
	for (int32_t i = 0; i < change->count; i++)
		if (change->items[i].value)
			return true;
	return false;
}

int throttle_restore(struct reassign *r, const struct throttle_undo *undo, struct err *err)
{
	struct config_change *now = arena_array(r->arena, undo->count + 1, sizeof(*now));
	size_t *indexes = arena_array(r->arena, undo->count + 1, sizeof(*indexes));
	struct err ignored = {0};
	size_t count = 0;

	for (size_t i = 0; i < undo->count; i++)
		if (change_has_value(&undo->changes[i])) {
			indexes[count] = i;
			now[count++] = undo->changes[i];
		}
	if (ask_config_values(r, now, count, &ignored) < 0)
		count = 0;
	for (size_t i = 0; i < count; i++)
		for (int32_t n = 0; n < now[i].count; n++)
			if (!now[i].items[n].value)
				undo->changes[indexes[i]].items[n].value = NULL;
	return ask_configs(r, undo->changes, undo->count, err);
}

/* ---- Clearing ----------------------------------------------------------------------------- */

static int topics_clear(struct reassign *r, struct err *err)
{
	size_t count;
	struct str *names = plan_names(r->arena, &r->plan, &count);
	struct config_change *changes = arena_array(r->arena, count + 1, sizeof(*changes));
	struct text_list list = text_list_of(r->arena, ",");

	for (size_t i = 0; i < count; i++) {
		text_list_add(&list, "%.*s", STR(names[i]));
		changes[i].type = CONFIG_RESOURCE_TOPIC;
		changes[i].resource = names[i];
		changes[i].count = 2;
		changes[i].items[0].name = LEADER_REPLICAS;
		changes[i].items[1].name = FOLLOWER_REPLICAS;
	}
	if (r->format == OUTPUT_TEXT)
		output_say("Clearing topic-level throttles on topic%s %s\n", count == 1 ? "" : "s",
			   list.text);
	return ask_configs(r, changes, count, err);
}

int throttle_clear(struct reassign *r, struct err *err)
{
	static const char *const names[] = {LEADER_RATE, FOLLOWER_RATE, DIR_RATE};
	struct ids nodes, there, brokers = {0};
	size_t room = 1;
	int rc = ask_nodes(r, &nodes, err);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < r->plan.part_count; i++)
		room += (size_t)r->plan.parts[i].replicas.count;
	brokers.items = arena_array(r->arena, room + (size_t)nodes.count, sizeof(int32_t));
	for (int32_t i = 0; i < nodes.count; i++)
		ids_add(&brokers, nodes.items[i]);
	for (size_t i = 0; i < r->plan.part_count; i++)
		for (int32_t n = 0; n < r->plan.parts[i].replicas.count; n++)
			ids_add(&brokers, r->plan.parts[i].replicas.items[n]);
	ids_sort(brokers);
	if (r->format == OUTPUT_TEXT)
		output_say("Clearing broker-level throttles on broker%s %s\n",
			   brokers.count == 1 ? "" : "s", ids_text(r->arena, brokers));
	there = brokers_there(r, brokers);
	rc = ask_configs(r, brokers_changes(r, there, names, 3, NULL), (size_t)there.count, err);
	if (rc == 0)
		rc = topics_clear(r, err);
	brokers = ids_without(r->arena, brokers, there);
	if (rc < 0 || brokers.count == 0)
		return rc;
	err_set(err, r->policy->has_java_errors ? E_INVALID : E_NOT_FOUND, "%snknown broker id %s",
		r->policy->has_java_errors ? "U" : "u", ids_text(r->arena, brokers));
	return ask_why_absent(r, brokers.items[0], err);
}

/* Reduces the changes to the configs that have a value. Returns how many changes are left. */
static size_t changes_keep_set(struct config_change *changes, size_t count)
{
	size_t kept = 0;

	for (size_t i = 0; i < count; i++) {
		struct config_change change = changes[i];

		change.count = 0;
		for (int32_t n = 0; n < changes[i].count; n++)
			if (changes[i].items[n].value)
				change.items[change.count++] = changes[i].items[n];
		if (change.count)
			changes[kept++] = change;
	}
	return kept;
}

static void change_print(const struct reassign *r, const struct config_change *change)
{
	const char *kind = change->type == CONFIG_RESOURCE_TOPIC ? "topic" : "broker";

	for (int32_t i = 0; i < change->count; i++) {
		const char *value = change->items[i].value;
		struct json_out j = {0};

		if (r->format != OUTPUT_JSON) {
			output_say("%s %s=%s from %s %.*s.\n",
				   r->args->dry_run ? "Would remove" : "Removed",
				   change->items[i].name, value, kind, STR(change->resource));
			continue;
		}
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "type", kind);
		json_out_str(&j, "name", change->resource);
		json_out_text(&j, "config", change->items[i].name);
		json_out_text(&j, "value", value == config_hidden ? NULL : value);
		json_out_close(&j, '}');
		print_byte('\n');
	}
}

static int changes_check_rights(struct reassign *r, const struct config_change *changes,
				size_t count, enum acl_operation operation, struct err *err)
{
	struct rights rights;

	rights_init(&rights, r->arena);
	for (size_t i = 0; i < count; i++)
		if (changes[i].type == CONFIG_RESOURCE_TOPIC)
			rights_need(&rights, ACL_TOPIC, changes[i].resource, operation);
		else
			rights_need_cluster(&rights, operation);
	return rights_check(&rights, r->client, err);
}

/* The replication throttles that are set on live brokers and on topics, with their values. */
static int throttles_find(struct reassign *r, struct config_change **out, size_t *count,
			  struct err *err)
{
	struct metadata_response *metadata;
	struct config_change *changes;
	int rc = admin_metadata(r->client, NULL, 0, r->arena, &metadata, err);

	if (rc < 0)
		return rc;
	r->live = live_brokers(r->arena, metadata);
	ids_sort(r->live);
	*count = (size_t)r->live.count;
	changes = arena_array(r->arena, *count + (size_t)metadata->topics_count + 1,
			      sizeof(*changes));
	memcpy(changes, brokers_changes(r, r->live, rate_names, 2, NULL),
	       *count * sizeof(*changes));
	for (int32_t i = 0; i < metadata->topics_count; i++)
		changes[(*count)++] = (struct config_change){
			.type = CONFIG_RESOURCE_TOPIC,
			.resource = metadata->topics[i].name,
			.items = {{.name = LEADER_REPLICAS}, {.name = FOLLOWER_REPLICAS}},
			.count = 2};
	rc = changes_check_rights(r, changes, *count, ACL_DESCRIBE_CONFIGS, err);
	if (rc == 0)
		rc = ask_config_values(r, changes, *count, err);
	*count = changes_keep_set(changes, *count);
	*out = changes;
	return rc;
}

bool reassign_is_throttled(struct reassign *r)
{
	struct err ignored = {};

	if (ask_nodes(r, &r->live, &ignored) < 0)
		return false;

	struct config_change *rates = brokers_changes(r, r->live, rate_names, 2, NULL);

	return ask_config_values(r, rates, (size_t)r->live.count, &ignored) == 0 &&
	       changes_keep_set(rates, (size_t)r->live.count) > 0;
}

int reassign_clear_throttles(struct reassign *r, struct err *err)
{
	struct config_change *found = NULL, *deletions;
	size_t count = 0;
	int rc = throttles_find(r, &found, &count, err);

	if (rc == 0 && !r->args->dry_run) {
		deletions = arena_memdup(r->arena, found, (count + 1) * sizeof(*found));
		for (size_t i = 0; i < count; i++)
			for (int32_t n = 0; n < deletions[i].count; n++)
				deletions[i].items[n].value = NULL;
		r->ignores_deleted = true;
		rc = changes_check_rights(r, deletions, count, ACL_ALTER_CONFIGS, err);
		if (rc == 0)
			rc = ask_configs(r, deletions, count, err);
	}
	for (size_t i = 0; rc == 0 && i < count; i++)
		change_print(r, &found[i]);
	if (rc == 0 && count == 0 && r->format != OUTPUT_JSON)
		output_say("No topic or live broker has a replication throttle.\n");
	return rc;
}
