/* streams-reset: reset a Kafka Streams application (kafka-streams-application-reset).
 *
 * Resets the group's offsets in the application's input topics and deletes its internal topics.
 * These are recognized by name, so the group need not list them. Nothing changes until the whole
 * plan is known, except that Apache's tool begins by removing the members. */
#include "cmd/cli/kafka_error.h"
#include "cmd/cli/records/notice.h"
#include "cmd/groups/groups_int.h"
#include "cmd/groups/groups_undo.h"

#include "base/mem.h"
#include "base/text_list.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/guard/guard.h"
#include "client/partition_index.h"
#include "cluster/hidden_topics.h"
#include "cluster/owner.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 30000
/* Members that remain after this many removals are alive and rejoining. */
#define REMOVALS_MAX 3

struct application_plan {
	struct group_view group;
	struct position *offsets; /* of the input topics, then of the intermediate ones */
	size_t offset_count;
	struct opt_list internal_topics;
	bool has_changed; /* an offset or a topic */
};

static int streams_reset_run(struct run *run, void *args);
static int streams_reset_refuse(const struct run *run, const struct err *err);

#define AT(field) offsetof(struct groups_args, field)

static const struct opt streams_reset_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"application-id", OPT_STRING, AT(application), .arg = "id", .complete = COMPLETE_GROUP,
	 .summary = "The application's application.id",
	 .help = "The application.id of the Kafka Streams application."},
	{"input-topics", OPT_LIST, AT(topics), .arg = "list", .complete = COMPLETE_TOPIC,
	 .help = "A comma-separated list of input topics; their offsets are reset to the earliest "
		 "unless another position is given."},
	{"intermediate-topics", OPT_LIST, AT(intermediate_topics), .arg = "list",
	 .complete = COMPLETE_TOPIC,
	 .help = "Intermediate topics, which the application both writes and reads; their offsets "
		 "are reset to the latest. Deprecated."},
	{"internal-topics", OPT_LIST, AT(internal_topics), .arg = "list",
	 .complete = COMPLETE_TOPIC,
	 .help = "Delete only these internal topics; defaults to all of them."},
	{"to-earliest", OPT_FLAG, AT(to_earliest), .help = "Reset to the earliest offsets."},
	{"to-latest", OPT_FLAG, AT(to_latest), .help = "Reset to the latest offsets."},
	{"to-datetime", OPT_STRING, AT(to_datetime), .arg = "time",
	 .summary = "Reset to the offsets at this time",
	 .help = "Reset to the offsets at this time, such as 2026-10-01T08:00:00.000."},
	{"by-duration", OPT_STRING, AT(by_duration), .arg = "duration",
	 .summary = "Reset to a duration ago, such as PT1H30M",
	 .help = "Reset to the offsets at this duration before now, such as PT1H30M."},
	{"to-offset", OPT_INT, AT(to_offset), .arg = "offset", .min = INT64_MIN, .max = INT64_MAX,
	 .help = "Reset each partition to this offset."},
	{"shift-by", OPT_INT, AT(shift_by), .arg = "count", .min = INT64_MIN, .max = INT64_MAX,
	 .summary = "Shift the offsets, backward if negative",
	 .help = "Shift the offsets by this amount, backward if negative."},
	{"from-file", OPT_STRING, AT(from_file), .arg = "file", .complete = COMPLETE_FILE,
	 .help = "Reset to the offsets in a CSV file with lines of topic,partition,offset."},
	{"force", OPT_FLAG, AT(force), .summary = "Remove the members that remain in the group",
	 .help = "Remove the members that remain in the group, such as those of a killed "
		 "application. Stop the application first."},
	{"dry-run", OPT_FLAG, AT(dry_run), .help = "Only show what would be done."},
	{"config-file", OPT_STRING, AT(config_file), .arg = "file name", .flags = OPT_OLD,
	 .complete = COMPLETE_FILE, .help = "Deprecated alias of --command-config."},
	OPT_END,
};

static const struct example streams_reset_examples[] = {
	{"kavka streams-reset counts --input-topics lines --dry-run", "preview the reset"},
	{"kavka streams-reset counts --input-topics lines", "reprocess from the beginning"},
	{"kavka streams-reset counts --input-topics lines --by-duration P1D",
	 "reprocess the last day"},
	{0},
};

static const struct opt_group streams_reset_opt_groups[] = {
	{"Application", "application-id input-topics dry-run force internal-topics"},
	{"Reset position",
	 "to-earliest to-latest to-datetime by-duration to-offset shift-by from-file"},
	{"Deprecated", "intermediate-topics"},
	{0},
};

const struct command cmd_streams_reset = {
	.name = "streams-reset",
	.alias = "kafka-streams-application-reset",
	.java_class = "StreamsResetter",
	.object = "application-id",
	.dialect = JOPT,
	.summary = "reset a Kafka Streams application",
	.intro = "This tool resets a Kafka Streams application to reprocess its input topics.\n"
		 "* It resets the offsets of the input topics, and deletes the application's "
		 "internal topics.\n"
		 "* It deletes no output topics.\n"
		 "* It does not reset local state: call KafkaStreams#cleanUp(), or delete the "
		 "application's directory in state.dir. Stale state gives wrong results.\n"
		 "A reset cannot be undone: run it with --dry-run first.\n",
	.intro_bare = "Missing required option(s) [application-id]",
	.opts = streams_reset_opts,
	.args_size = sizeof(struct groups_args),
	.run = streams_reset_run,
	.refuse = streams_reset_refuse,
	.section = SECTION_GROUPS,
	.examples = streams_reset_examples,
	.opt_groups = streams_reset_opt_groups,
	.most_used = "application-id input-topics to-earliest to-latest to-datetime by-duration "
		     "to-offset shift-by force dry-run",
};

/* ---- Topics ------------------------------------------------------------------------------- */

/* Splits the arguments at commas. An argument without any name, as from an unset variable, must not
 * count as an absent option: Apache's tool takes it for the name of a topic. `option` is NULL if
 * kavka accepts an empty list. */
static int topics_split(struct run *run, const char *option, struct opt_list *list, struct err *err)
{
	struct arena *a = &run->arena;
	struct opt_list all = {0};
	size_t max = 0;

	for (unsigned i = 0; i < list->count; i++)
		max += strlen(list->items[i]) + 1;
	all.items = arena_array(a, max + 1, sizeof(*all.items));
	for (unsigned i = 0; i < list->count; i++) {
		unsigned before = all.count;

		for (const char *p = list->items[i]; *p; p += *p == ',') {
			size_t len = strcspn(p, ",");

			if (len > 0)
				all.items[all.count++] = arena_strndup(a, p, len);
			p += len;
		}
		if (all.count > before)
			continue;
		if (groups_policy_of(run).keeps_empty_names)
			all.items[all.count++] = list->items[i];
		else if (option)
			return err_set(err, E_USAGE, "--%s: the list is empty", option);
	}
	*list = all;
	return 0;
}

/* The names, for topics_have(). */
static struct partition_index topics_set(struct arena *a, const struct opt_list *list)
{
	struct partition_index set = {.arena = a};

	for (unsigned i = 0; i < list->count; i++)
		partition_index_add(&set, str_of(list->items[i]), 0, list->items[i]);
	partition_index_sort(&set);
	return set;
}

static bool topics_have(const struct partition_index *set, struct str topic)
{
	return partition_index_find(set, topic, 0) != NULL;
}

/* "[a, b]" */
static const char *topics_text(struct arena *a, const struct opt_list *list)
{
	struct text_list names = text_list_of(a, ", ");

	for (unsigned i = 0; i < list->count; i++)
		text_list_add(&names, "%s", list->items[i]);
	return arena_printf(a, "[%s]", names.text);
}

static int topics_require(struct groups *g, const struct opt_list *list,
			  const struct metadata_index *m, struct err *err)
{
	struct hidden_topics absent = {.arena = g->arena};
	int rc;

	for (unsigned i = 0; i < list->count; i++)
		if (!metadata_index_topic(m, str_of(list->items[i])))
			hidden_suspect(&absent, str_of(list->items[i]));
	rc = hidden_refuse(&absent, g->client, err);
	if (rc < 0 || absent.count == 0)
		return rc;
	return err_set(err, E_NOT_FOUND, "topic %.*s does not exist", STR(absent.names[0]));
}

/* Prints the topics of the list that do not exist. True if there are any. */
static bool topics_tell_missing(const struct opt_list *list, const struct metadata_index *m,
				const char *kind, const char *label)
{
	bool is_told = false;

	for (unsigned i = 0; i < list->count; i++) {
		if (metadata_index_topic(m, str_of(list->items[i])))
			continue;
		if (!is_told)
			output_say("Following %s topics are not found, skipping them\n", kind);
		output_say("%s%s\n", label, list->items[i]);
		is_told = true;
	}
	return is_told;
}

/* The topics to delete: all internal topics of the application, or those of --internal-topics,
 * which must be among them. */
static int topics_internal(struct groups *g, const struct metadata_response *m,
			   struct opt_list *out, struct err *err)
{
	const struct opt_list *wanted = &g->args->internal_topics;
	struct str application = str_of(g->args->application);
	struct opt_list all = {
		.items = arena_array(g->arena, (size_t)m->topics_count + 1, sizeof(*all.items))};
	struct partition_index inputs = topics_set(g->arena, &g->args->topics), internal;
	struct partition_index intermediate = topics_set(g->arena, &g->args->intermediate_topics);

	for (int32_t t = 0; t < m->topics_count; t++) {
		struct str name = m->topics[t].name;

		if (streams_made_topic(g->arena, application, name) &&
		    !topics_have(&inputs, name) && !topics_have(&intermediate, name))
			all.items[all.count++] = arena_strndup(g->arena, name.data, name.len);
	}
	*out = wanted->count > 0 ? *wanted : all;
	internal = topics_set(g->arena, &all);
	for (unsigned i = 0; i < wanted->count; i++) {
		if (topics_have(&internal, str_of(wanted->items[i])))
			continue;
		if (!g->policy.has_java_errors)
			return err_set(err, E_INVALID,
				       "%s is not an internal topic of application %s",
				       wanted->items[i], g->args->application);
		return err_set(err, E_INVALID,
			       "java.lang.IllegalArgumentException: Invalid topic specified in the "
			       "--internal-topics option. Ensure that the topics specified are all "
			       "internal topics. Do a dry run without the --internal-topics option "
			       "to see the list of all internal topics that can be deleted.");
	}
	return 0;
}

/* A group whose id extends the application's, and that would have such a topic too; or NULL. */
static const struct group_view *topic_other_owner(struct groups *g, const char *topic,
						  const struct group_listing *all)
{
	for (const struct group_view *v = all->groups; v < all->groups + all->count; v++)
		if (v->id.len > strlen(g->args->application) &&
		    streams_made_topic(g->arena, v->id, str_of(topic)) &&
		    strchr(topic + v->id.len + 1, '-'))
			return v;
	return NULL;
}

/* The prefix `counts-` also matches the topics of `counts-v2`. Only the application's topology
 * could tell whether counts-v2-sums-changelog is of its own store v2-sums, so the user must. */
static int topics_check_owner(struct groups *g, const struct opt_list *topics, struct err *err)
{
	const size_t prefix_len = strlen(g->args->application) + 1;
	struct text_list own = text_list_of(g->arena, ",");
	const struct group_view *other = NULL;
	const char *shared = NULL;
	struct group_listing all;
	bool has_room = false; /* for a longer id, a store's name and a suffix */

	for (unsigned i = 0; i < topics->count; i++)
		has_room |= strchr(topics->items[i] + prefix_len, '-') !=
			    strrchr(topics->items[i] + prefix_len, '-');
	if (!has_room || g->args->internal_topics.count > 0 || g->policy.trusts_topic_prefix)
		return 0;
	if (admin_groups_list(g->client, true, g->arena, &all, err) < 0)
		return err->code;
	for (unsigned i = 0; i < topics->count; i++) {
		const struct group_view *owner = topic_other_owner(g, topics->items[i], &all);

		if (!owner) {
			text_list_add(&own, "%s", topics->items[i]);
		} else if (!other) {
			other = owner;
			shared = topics->items[i];
		}
	}
	if (!other && all.failure_count > 0)
		warning(WARN_UNCHECKED,
			"cannot check whether other applications own these topics: %s",
			err_message(&all.failures[0]));
	if (!other)
		return 0;
	if (*own.text)
		output_note(g->run, "internal topics that match no other application: %s",
			    own.text);
	return err_set(err, E_INVALID,
		       "%s may belong to application %.*s: name the topics to delete with "
		       "--internal-topics, or reset only the offsets (see kavka help groups reset)",
		       shared, STR(other->id));
}

/* ---- Members ------------------------------------------------------------------------------ */

/* Describes the group, which need not exist but must be empty. --force removes its members, or
 * if `is_planning` accepts them. LeaveGroup does not apply to a streams group. */
static int members_check(struct groups *g, struct group_view *group, bool is_planning,
			 struct err *err)
{
	struct str id = str_of(g->args->application);

	for (int removals = 0;; removals++) {
		struct err why = {0};
		int rc = groups_read(g, id, group, &why);

		if (rc == E_KAFKA && why.kafka_error == KERR_GROUP_ID_NOT_FOUND) {
			*group = (struct group_view){.id = id, .type = GROUP_CLASSIC};
			return 0;
		}
		if (rc < 0) {
			*err = why;
			return rc;
		}
		if (group->member_count == 0 ||
		    (g->args->force && is_planning && group->type != GROUP_STREAMS))
			return 0;
		if (!g->args->force || is_planning || removals == REMOVALS_MAX)
			return groups_report(
				g, (struct problem){PROBLEM_GROUP_ACTIVE, .group = group}, err);
		if (removals == 0)
			output_say("Force deleting all active members in the group: %s\n",
				   g->args->application);
		rc = groups_send_leave(g, group, NULL, err);
		if (rc < 0)
			return rc;
	}
}

/* ---- Offsets ------------------------------------------------------------------------------ */

/* All partitions of these topics, sorted. */
static struct position *offsets_partitions(struct groups *g, const struct metadata_response *m,
					   const struct opt_list *topics,
					   const struct opt_list *without, size_t *count)
{
	struct partition_index wanted = topics_set(g->arena, topics);
	struct partition_index excluded = topics_set(g->arena, without);
	struct position *items;
	size_t max = 0;

	*count = 0;
	for (int32_t t = 0; t < m->topics_count; t++)
		max += (size_t)m->topics[t].partitions_count;
	items = arena_array(g->arena, max + 1, sizeof(*items));
	for (int32_t t = 0; t < m->topics_count; t++) {
		const struct metadata_response_topic *topic = &m->topics[t];

		if (!topics_have(&wanted, topic->name) || topics_have(&excluded, topic->name))
			continue;
		for (int32_t p = 0; p < topic->partitions_count; p++)
			items[(*count)++] =
				(struct position){.topic = topic->name,
						  .partition = topic->partitions[p].partition_index,
						  .offset = OFFSET_NONE,
						  .leader_epoch = -1};
	}
	qsort(items, *count, sizeof(*items), topic_partition_order);
	return items;
}

/* The application's lines must list exactly these partitions. If it has none, as after a change
 * of its id, those of the other groups apply, unless they conflict. */
static int offsets_from_file(struct groups *g, struct position *items, size_t count,
			     struct err *err)
{
	const struct str application = str_of(g->args->application);
	const char *path = g->args->from_file;
	struct str *sources = arena_array(g->arena, count, sizeof(*sources)); /* groups */
	struct reset_file file;
	bool has_own = false;
	int rc = reset_file_read(g, application, &file, err);

	if (g->policy.has_java_errors && rc == E_USAGE)
		return err_set(err, rc,
			       "java.text.ParseException: Reset plan CSV file is not following the "
			       "format `TOPIC,PARTITION,OFFSET`.");
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < file.count; i++)
		has_own |= str_eq(file.rows[i]->group, application);
	if (!has_own && file.count > 0)
		warning(WARN_CONSEQUENCE, "%s has no offsets for group %.*s: using all its lines",
			path, STR(application));
	for (size_t i = 0; i < file.count; i++) {
		const struct reset_row *row = file.rows[i];
		const struct position key = {.topic = row->topic, .partition = row->partition};
		struct position *p =
			bsearch(&key, items, count, sizeof(*items), topic_partition_order);

		if (has_own && !str_eq(row->group, application))
			continue;
		if (!p)
			return err_set(err, E_INVALID, "%s: %.*s-%d is not in an input topic", path,
				       STR(key.topic), key.partition);
		if (p->offset != OFFSET_NONE && p->offset != row->offset &&
		    !str_eq(sources[p - items], row->group))
			return err_set(err, E_INVALID, "%s: groups %.*s and %.*s differ in %.*s-%d",
				       path, STR(sources[p - items]), STR(row->group),
				       STR(key.topic), key.partition);
		p->offset = row->offset;
		sources[p - items] = row->group;
	}
	for (size_t i = 0; i < count; i++)
		if (items[i].offset == OFFSET_NONE)
			return err_set(err, E_INVALID, "%s has no offset for %.*s-%d in group %.*s",
				       path, STR(items[i].topic), items[i].partition,
				       STR(application));
	return 0;
}

static int offsets_resolve(struct groups *g, const struct group_view *group, struct position *items,
			   size_t count, struct err *err)
{
	struct place to;
	int rc = reset_parse_target(g, &to, err);

	if (rc == 0 && g->args->from_file)
		rc = offsets_from_file(g, items, count, err);
	if (rc == 0)
		rc = reset_resolve(g, to, group, items, count, err);
	if (g->undo.shows_values)
		return rc;
	for (size_t i = 0; rc == 0 && g->format == OUTPUT_TEXT && i < count; i++)
		print_text("Topic: %.*s Partition: %d Offset: %" PRId64 "\n", STR(items[i].topic),
			   items[i].partition, items[i].offset);
	return rc;
}

/* 0, or the error of the first partition that has one. */
static int offsets_check(const struct position *items, size_t count, struct err *err)
{
	for (size_t i = 0; i < count; i++)
		if (items[i].error != 0)
			return kafka_error_at(err, items[i].error, items[i].topic,
					      items[i].partition);
	return 0;
}

/* Commits the offsets unless this is a dry run. JSON and tables list those that were accepted. */
static int offsets_apply(struct groups *g, struct application_plan *plan, struct err *err)
{
	struct reset_row *rows = arena_array(g->arena, plan->offset_count, sizeof(*rows));
	const struct str id = plan->group.id;
	const struct group_view view = {.id = id, .type = GROUP_CLASSIC};
	unsigned count = 0;
	int rc = groups_undo_read(g, &view, 1, g->args->dry_run, err);

	if (rc == 0 && !g->args->dry_run) {
		struct group_commit change = {
			.group = id, .offsets = plan->offsets, .count = plan->offset_count};

		groups_undo_save(g, &change, 1);
		if (reset_send(g, &change, 1, err) < 0)
			change.error = *err;
		*err = change.error;
		rc = err->code;
		groups_undo_record(g, &change, 1);
	}
	if (rc < 0)
		return rc;
	for (const struct position *p = plan->offsets; p < plan->offsets + plan->offset_count; p++)
		if (p->error == KERR_NONE)
			rows[count++] = groups_undo_row(g, id, p);
	plan->has_changed = count > 0;
	if (g->format == OUTPUT_JSON)
		groups_print_reset_json(rows, count, !g->args->dry_run);
	else if (g->undo.shows_values)
		groups_undo_print_rows(g->arena, rows, count);
	else if (g->format == OUTPUT_TABLE)
		groups_print_reset_table(g->arena, rows, count);
	rc = offsets_check(plan->offsets, plan->offset_count, err);
	if (rc == 0)
		output_say("Done.\n");
	return rc;
}

static int offsets_plan(struct groups *g, struct application_plan *plan,
			const struct metadata_response *m, int *code, struct err *err)
{
	static const struct opt_list none = {0};
	const struct groups_args *args = g->args;
	struct metadata_index index = metadata_index_of(g->arena, m);
	struct position *inputs, *others;
	size_t input_count, other_count;
	bool lacks_some;
	int rc = 0;

	if (args->intermediate_topics.count > 0)
		notice_old(g->run,
			   "WARN: `--intermediate-topics` is deprecated and will be removed "
			   "in a future release");
	if (args->topics.count + args->intermediate_topics.count == 0) {
		output_say("No input or intermediate topics specified. Skipping seek.\n");
		return 0;
	}
	/* Apache's tool skips a mistyped topic, and deletes the state that was built from it. */
	if (!g->policy.skips_missing_topics &&
	    (topics_require(g, &args->topics, &index, err) < 0 ||
	     topics_require(g, &args->intermediate_topics, &index, err) < 0))
		return err->code;
	if (args->topics.count > 0)
		output_say("Reset-offsets for input topics %s\n",
			   topics_text(g->arena, &args->topics));
	if (args->intermediate_topics.count > 0)
		output_say("Seek-to-end for intermediate topics %s\n",
			   topics_text(g->arena, &args->intermediate_topics));
	lacks_some = topics_tell_missing(&args->topics, &index, "input", "Topic: ");
	lacks_some |=
		topics_tell_missing(&args->intermediate_topics, &index, "intermediate", "Topic:");
	if (lacks_some)
		*code = EXIT_FAILED;
	inputs = offsets_partitions(g, m, &args->topics, &none, &input_count);
	others = offsets_partitions(g, m, &args->intermediate_topics, &args->topics, &other_count);
	if (input_count + other_count == 0)
		return 0;
	if (input_count > 0) {
		output_say("Following input topics offsets will be reset to (for consumer group "
			   "%s)\n",
			   args->application);
		rc = offsets_resolve(g, &plan->group, inputs, input_count, err);
	}
	if (rc == 0 && other_count > 0) {
		output_say("Following intermediate topics offsets will be reset to end (for "
			   "consumer group %s)\n",
			   args->application);
		for (size_t i = 0; i < other_count; i++) {
			others[i].offset = OFFSET_END;
			if (i == 0 || !str_eq(others[i - 1].topic, others[i].topic))
				output_say("Topic: %.*s\n", STR(others[i].topic));
		}
		rc = admin_offsets(g->client, others, other_count, false, NULL, err);
	}
	plan->offset_count = input_count + other_count;
	plan->offsets = arena_array(g->arena, plan->offset_count, sizeof(*inputs));
	memcpy(plan->offsets, inputs, input_count * sizeof(*inputs));
	memcpy(plan->offsets + input_count, others, other_count * sizeof(*others));
	return rc < 0 ? rc : offsets_check(others, other_count, err);
}

/* ---- The run ------------------------------------------------------------------------------ */

static int internal_topics_delete(struct groups *g, struct application_plan *plan, struct err *err)
{
	const struct opt_list *topics = &plan->internal_topics;
	struct str *names = arena_array(g->arena, topics->count + 1, sizeof(*names));
	int16_t *codes = arena_array(g->arena, topics->count + 1, sizeof(*codes));
	int rc;

	output_say("Deleting %s internal topics %s\n",
		   g->args->internal_topics.count > 0 ? "specified" : "inferred",
		   topics_text(g->arena, topics));
	for (unsigned i = 0; i < topics->count; i++)
		names[i] = str_of(topics->items[i]);
	rc = g->args->dry_run ? 0 : streams_delete_topics(g, names, topics->count, codes, err);
	if (rc < 0)
		streams_note_deleted(g, names, codes, topics->count, false);
	for (unsigned i = 0; i < topics->count; i++) {
		struct json_out j = {0};

		plan->has_changed |= codes[i] == KERR_NONE;
		if (codes[i] != KERR_NONE || g->format != OUTPUT_JSON)
			continue;
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "internalTopic", topics->items[i]);
		json_out_bool(&j, "deleted", !g->args->dry_run);
		json_out_close(&j, '}');
		print_byte('\n');
	}
	return rc;
}

static int application_reset(struct groups *g, int *code, struct err *err)
{
	struct metadata_response *metadata = NULL;
	struct application_plan plan = {0};
	const char *change = arena_printf(
		g->arena, "reset the offsets of application %s and delete its internal topics",
		g->args->application);
	int rc = g->args->dry_run ? 0 : guard_announce(g->client, change, true, err);

	if (rc == 0)
		rc = members_check(g, &plan.group, !g->policy.ignores_dry_run, err);
	if (rc == 0)
		rc = admin_metadata(g->client, NULL, 0, g->arena, &metadata, err);
	if (rc == 0)
		rc = topics_internal(g, metadata, &plan.internal_topics, err);
	if (rc == 0)
		rc = topics_check_owner(g, &plan.internal_topics, err);
	if (rc < 0)
		return rc;
	if (g->args->dry_run)
		output_say("----Dry run displays the actions which will be performed when running "
			   "Streams Reset Tool----\n");
	rc = offsets_plan(g, &plan, metadata, code, err);
	if (rc == 0 && plan.group.member_count > 0 && g->args->dry_run)
		output_note(g->run, "would remove the members of group %s", g->args->application);
	else if (rc == 0 && plan.group.member_count > 0)
		rc = members_check(g, &plan.group, false, err);
	if (rc == 0 && plan.offset_count > 0)
		rc = offsets_apply(g, &plan, err);
	if (rc < 0 && err->code != E_KAFKA && g->policy.has_java_errors)
		print_error("ERROR: Resetting offsets failed.\n");
	if (rc == 0)
		rc = internal_topics_delete(g, &plan, err);
	if (rc == 0)
		output_say("Done.\n");
	if (rc == 0 || !plan.has_changed || g->policy.stops_at_failure)
		return rc;
	help_failure(g->run, err);
	*code = EXIT_PARTIAL;
	return 0;
}

static int streams_reset_check(const struct run *run, struct groups_args *args, struct err *err)
{
	static const char *const places[] = {"to-offset",   "to-datetime", "by-duration",
					     "to-earliest", "to-latest",   "from-file",
					     "shift-by"};
	bool has_place = false;

	if (!args->application)
		return run->is_apache ? err_set(err, E_USAGE,
						"Missing required option(s) [application-id]")
				      : opt_require(run, "application-id", err);
	for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
		for (unsigned n = i + 1; n < ARRAY_LEN(places); n++)
			if (opt_conflict(run, places[i], places[n], err) < 0)
				return err->code;
		has_place |= opt_given(run, places[i]);
	}
	if (has_place && args->topics.count == 0 && !groups_policy_of(run).omits_advice)
		warning(WARN_CONSEQUENCE, "the position has no effect without --input-topics");
	if (!has_place)
		args->to_earliest = true;
	args->timeout_ms = TIMEOUT_MS;
	return opt_conflict(run, "config-file", "command-config", err);
}

static int streams_reset_failure(const struct run *run, const struct err *err)
{
	char text[EXCEPTION_TEXT_MAX];
	const char *exception;

	if (!run->is_apache)
		return help_failure(run, err);
	/* The messages of other errors already include the exception class. */
	exception = err->code == E_KAFKA || err->code == E_AUTH ? err_exception(err, text) : NULL;
	print_error("ERROR: %s%s%s\n", exception ? exception : "", exception ? ": " : "",
		    err_message(err));
	return EXIT_FAILED;
}

/* Apache's tool parses values only when it uses them, so a bad one is no usage error. */
static int streams_reset_refuse(const struct run *run, const struct err *err)
{
	return run->is_bad_value ? streams_reset_failure(run, err) : help_usage(run, err);
}

static int streams_reset_run(struct run *run, void *data)
{
	struct groups_args *args = data;
	struct groups g = {.run = run,
			   .args = args,
			   .policy = groups_policy_of(run),
			   .arena = &run->arena,
			   .types = GROUPS_CONSUMER | GROUPS_STREAMS};
	struct connection connection = {0};
	struct err err = {0};
	int rc, code = EXIT_OK;

	if (output_format(&args->output, &g.format, &err) < 0 ||
	    topics_split(run, NULL, &args->topics, &err) < 0 ||
	    streams_reset_check(run, args, &err) < 0 ||
	    topics_split(run, NULL, &args->intermediate_topics, &err) < 0 ||
	    topics_split(run, "internal-topics", &args->internal_topics, &err) < 0)
		return help_usage(run, &err);
	/* Apache's tool parses the position only if it has input topics. */
	if (!g.policy.has_java_times && reset_parse_target(&g, &(struct place){}, &err) < 0)
		return help_usage(run, &err);
	undo_init(&g.undo, run, &args->cluster, &args->output);
	if (g.format == OUTPUT_JSON)
		output_set_quiet(true);
	if (args->config_file) {
		notice_old(run, "Option --config-file has been deprecated and will be removed in a "
				"future version. Use --command-config instead.");
		args->cluster.command_config = args->config_file;
	}
	rc = connect_admin(&connection, &args->cluster, &err);
	g.client = connection.client;
	if (rc == 0)
		rc = application_reset(&g, &code, &err);
	undo_print(&g.undo);
	connect_close(&connection);
	return rc < 0 ? streams_reset_failure(run, &err) : code;
}
