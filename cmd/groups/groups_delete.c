/* groups --delete and --delete-offsets. */
#include "cmd/cli/kafka_error.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/terminal/confirm.h"
#include "cmd/groups/groups_int.h"
#include "cmd/groups/groups_undo.h"

#include "base/affix.h"
#include "base/mem.h"
#include "base/text_list.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/rights.h"
#include "client/consumer/retention.h"
#include "client/guard/guard.h"
#include "job/job.h"
#include "output/json_out.h"
#include "output/print.h"
#include "output/table.h"

#include <stdlib.h>
#include <string.h>

/* Groups to delete. One that has an error already stays. */
struct deletion {
	struct groups *g;
	struct str *names;
	struct err *errors;
	size_t done_count; /* the groups before it have their outcome */
};

static bool deletion_make(void *ctx, size_t index, struct call *call)
{
	struct deletion *d = ctx;
	struct delete_groups_request *request = WIRE_NEW(d->g->arena, delete_groups_request);

	request->groups_names = &d->names[index];
	request->groups_names_count = 1;
	*call = (struct call){.target = TO_GROUP(d->names[index]),
			      .api_key = API_DELETE_GROUPS,
			      .request = request};
	return d->errors[index].code == 0;
}

static int deletion_take(void *ctx, size_t index, const struct call *call, struct err *err)
{
	const struct delete_groups_response *response = call->response;
	struct deletion *d = ctx;
	struct err *why = &d->errors[index];

	(void)err;
	if (call->rc < 0)
		*why = call->err;
	else if (response->results_count != 1)
		err_set(why, E_MALFORMED, "the DeleteGroups response lacks the group");
	else if (call->was_sent && response->results[0].error_code == KERR_GROUP_ID_NOT_FOUND)
		*why = (struct err){0}; /* deleted by an attempt whose response was lost */
	else if (response->results[0].error_code != KERR_NONE)
		kafka_error_set(why, response->results[0].error_code,
				response->results[0].error_message);
	d->done_count = index + 1;
	return 0;
}

static void delete_all(struct groups *g, struct str *names, struct err *errors, size_t count)
{
	struct deletion d = {.g = g, .names = names, .errors = errors};
	const struct admin_each each = {count, deletion_make, deletion_take, &d};
	struct err err = {0};

	if (admin_call_each(g->client, &each, &err) == 0)
		return;
	for (size_t i = d.done_count; i < count; i++)
		if (errors[i].code == 0)
			errors[i] = err;
}

/* The offsets that go with the groups, as far as `errors` is known. */
static struct group_commit *delete_changes(struct groups *g, const struct str *names,
					   const struct err *errors, size_t count)
{
	struct group_commit *changes = arena_array(g->arena, count + 1, sizeof(*changes));

	for (size_t i = 0; i < count; i++) {
		changes[i] = groups_undo_deletion(g, names[i], NULL, 0);
		changes[i].error = errors[i];
	}
	return changes;
}

/* Finds the coordinators of all groups at once. Only a description has the internal topics. */
static int delete_prepare(struct groups *g, struct group_view *views, struct err *errors,
			  size_t count, struct err *err)
{
	const struct group_query query = {.types = g->args->all_internal_topics ? g->types : 0};
	int rc = groups_query(g, query, views, count, err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct str *topics = NULL;
		size_t topic_count = 0;

		/* The list that delete_check() reads omits the groups that are denied. */
		if (views[i].error &&
		    (errors[i].code == 0 ||
		     (views[i].error->kafka_error == KERR_GROUP_AUTHORIZATION_FAILED &&
		      !g->policy.checks_before_deleting)))
			errors[i] = *views[i].error;
		if (errors[i].code != 0 || !g->args->all_internal_topics ||
		    streams_internal_topics(g, &views[i], &topics, &topic_count, &errors[i]) < 0)
			continue;
		views[i].internal_topics = topics;
		views[i].internal_topic_count = (unsigned)topic_count;
	}
	return rc;
}

/* Offsets in hidden topics are deleted with their group, but are not among the old offsets. */
static int delete_search_hidden(struct groups *g, const struct err *errors, struct err *err)
{
	for (size_t i = 0; i < g->old.count; i++)
		if (errors[i].code == 0 && !g->old.views[i].error)
			return groups_search_hidden(g, err);
	return 0;
}

/* A protected cluster asks once, so its question must include the topics. */
static int delete_announce(struct groups *g, const struct group_view *views, size_t count,
			   struct err *err)
{
	struct text_list names = text_list_of(g->arena, ", ");
	size_t topic_count = 0;

	for (size_t i = 0; i < count; i++)
		topic_count += views[i].internal_topic_count;
	if (topic_count == 0)
		return 0;
	for (size_t i = 0; i < count; i++)
		text_list_add(&names, "%.*s", STR(views[i].id));
	return guard_announce(g->client,
			      arena_printf(g->arena, "delete %zu internal topics and the groups %s",
					   topic_count, names.text),
			      true, err);
}

/* Deletes the internal topics of the deleted groups, in one request. */
static void delete_internal_topics(struct groups *g, bool is_dry, const struct group_view *views,
				   const struct err *errors, struct err *topic_errors, size_t count)
{
	size_t max = 1, topic_count = 0, *owners;
	struct err why = {0};
	struct str *topics;
	int16_t *codes;
	int rc;

	for (size_t i = 0; i < count; i++)
		max += views[i].internal_topic_count;
	topics = arena_array(g->arena, max, sizeof(*topics));
	owners = arena_array(g->arena, max, sizeof(*owners));
	codes = arena_array(g->arena, max, sizeof(*codes));
	for (size_t i = 0; i < count; i++) {
		for (unsigned n = 0; !errors[i].code && n < views[i].internal_topic_count; n++) {
			owners[topic_count] = i;
			topics[topic_count++] = views[i].internal_topics[n];
		}
	}
	rc = is_dry ? 0 : streams_delete_topics(g, topics, topic_count, codes, &why);
	streams_note_deleted(g, topics, codes, topic_count, is_dry);
	for (size_t i = 0; rc < 0 && i < topic_count; i++) {
		struct err *to = &topic_errors[owners[i]];

		if (why.code != E_KAFKA)
			*to = why;
		else if (codes[i] != KERR_NONE)
			err_add(to, kafka_error_set(to, codes[i], STR_NULL), "internal topic %.*s",
				STR(topics[i]));
	}
}

/* Sets the error of each group that is not of the selected types. In a dry run, or if the policy
 * asks for it, also of each that has members, which is otherwise left to the coordinator. */
static int delete_check(struct groups *g, const struct group_view *views, struct err *errors,
			size_t count, struct err *err)
{
	bool checks_state = g->args->dry_run || g->policy.checks_before_deleting;
	struct group_view *all;
	size_t all_count;
	int rc = groups_list(g, g->types, &all, &all_count, err);

	if (rc == 0)
		qsort(all, all_count, sizeof(*all), str_order);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		const struct group_view *found =
			bsearch(&views[i].id, all, all_count, sizeof(*all), str_order);

		if (!found && g->types == GROUPS_ALL)
			kafka_error_set(&errors[i], KERR_GROUP_ID_NOT_FOUND, STR_NULL);
		else if (!found)
			groups_report(g, (struct problem){PROBLEM_WRONG_TYPE, .group = &views[i]},
				      &errors[i]);
		else if (checks_state && !str_is(found->state, "Empty") &&
			 !str_is(found->state, "Unknown")) /* brokers before 2.6 list no state */
			groups_report(g, (struct problem){PROBLEM_NOT_EMPTY, .group = found},
				      &errors[i]);
	}
	return rc;
}

static const char *error_text(struct groups *g, const struct err *err)
{
	return g->policy.has_java_errors ? groups_apache_error_text(g->arena, err)
					 : err_message(err);
}

static void delete_print_json(struct groups *g, const struct str *names, const struct err *errors,
			      size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct json_out j = {0};

		json_out_open(&j, NULL, '{');
		json_out_str(&j, "group", names[i]);
		json_out_text(&j, "error", errors[i].code ? error_text(g, &errors[i]) : NULL);
		groups_undo_json(g, &j, names[i], STR_NULL);
		if (g->is_visible_only)
			json_out_bool(&j, "visibleOnly", true);
		json_out_close(&j, '}');
		print_byte('\n');
	}
}

/* Under our own name each failure is a line on stderr, each success one on stdout. */
static void delete_print_own(struct groups *g, const struct str *names, const struct err *errors,
			     size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (errors[i].code == 0)
			output_say("%s group %.*s.\n",
				   g->args->dry_run ? "Would delete" : "Deleted", STR(names[i]));
		else
			print_error("%s: %s%s\n", g->run->name,
				    groups_failure_text(g->arena, names[i], &errors[i]),
				    errors[i].kafka_error == KERR_NON_EMPTY_GROUP
					    ? " (stop its members first: --describe --members)"
					    : "");
	}
}

/* ACLs may hide a copy's offsets, but not the name that it has by default. */
static bool view_is_job(const struct group_view *view)
{
	for (size_t i = 0; i < view->offset_count; i++)
		if (job_is_record(view->offsets[i].metadata))
			return true;
	return retention_is_tagged(view->offsets, view->offset_count) ||
	       str_starts_with(view->id, STR_LIT("kavka-copy."));
}

/* --state empty. The group of a job is empty between its runs, and has its progress. */
static int delete_keep_unused(struct groups *g, struct group_view *views, size_t *count,
			      struct err *err)
{
	const struct group_query query = {.types = g->types, .with_offsets = true};
	struct group_view *read = arena_array(g->arena, *count + 1, sizeof(*read));
	size_t read_count = 0;

	/* Brokers before 2.6 list no state. */
	for (size_t i = 0; i < *count; i++)
		if (str_is(views[i].state, "Empty") || str_is(views[i].state, "Unknown"))
			views[read_count++] = views[i];
	memcpy(read, views, read_count * sizeof(*read));
	*count = 0;

	int rc = groups_query(g, query, read, read_count, err);

	for (size_t i = 0; rc == 0 && i < read_count; i++) {
		const struct group_view *v = &read[i];

		if (v->error && v->error->kafka_error != KERR_GROUP_ID_NOT_FOUND) {
			print_error("%s: %s\n", g->run->name,
				    groups_failure_text(g->arena, v->id, v->error));
			g->is_partial = true;
		} else if (v->error || !str_is(v->state, "Empty")) {
			continue;
		} else if (view_is_job(v)) {
			output_note(g->run,
				    "skipping group %.*s, which has a job's progress; to delete "
				    "it, name it",
				    STR(v->id));
		} else {
			views[(*count)++] = views[i];
		}
	}
	if (rc == 0 && *count == 0 && !g->is_partial)
		output_note(g->run, "there is no empty group to delete");
	return rc;
}

/* Whether a group is empty changes by the minute, so that selection always needs consent. */
static int delete_confirm(struct groups *g, const struct str *names, size_t count, struct err *err)
{
	bool can_ask = confirm_is_possible();

	if (g->run->is_confirmed || !(g->args->state || (g->regex && can_ask)))
		return 0;
	if (can_ask && !g->args->state && guard_is_active(g->client))
		return 0;
	confirm_list("group", names, count);
	if (!can_ask)
		return err_set(err, E_USAGE, "--state needs --yes without a terminal");
	/* A protected cluster asks by itself. */
	if (!guard_is_active(g->client) && !confirm("Delete with all offsets?"))
		return err_set(err, E_INTERRUPTED, "nothing was deleted");
	return 0;
}

int groups_delete(void *ctx, struct err *err)
{
	struct groups *g = ctx;
	struct err *errors, *topic_errors;
	struct group_commit *changes;
	struct str *names;
	size_t count, failed = 0, first = 0;
	bool is_dry = g->args->dry_run && !g->policy.ignores_dry_run;
	bool has_type_filter = g->types != groups_types(g->run);
	struct group_view *views;
	int rc = groups_selected(g, &views, &count, err);

	if (rc == 0 && g->args->state)
		rc = delete_keep_unused(g, views, &count, err);
	if (rc < 0 || (count == 0 && g->args->state))
		return rc;
	errors = arena_array(g->arena, count + 1, sizeof(*errors));
	topic_errors = arena_array(g->arena, count + 1, sizeof(*topic_errors));
	names = arena_array(g->arena, count + 1, sizeof(*names));
	for (size_t i = 0; i < count; i++)
		names[i] = views[i].id;
	if (!is_dry)
		rc = delete_confirm(g, names, count, err);
	if (rc == 0 && (is_dry || has_type_filter || g->policy.checks_before_deleting))
		rc = delete_check(g, views, errors, count, err);
	if (rc == 0)
		rc = delete_prepare(g, views, errors, count, err);
	if (rc == 0 && !is_dry)
		rc = delete_announce(g, views, count, err);
	if (rc == 0)
		rc = groups_undo_read(g, views, count, is_dry, err);
	if (rc == 0)
		rc = delete_search_hidden(g, errors, err);
	if (rc < 0)
		return rc;
	changes = delete_changes(g, names, errors, count);
	if (!is_dry) {
		groups_undo_save(g, changes, count);
		delete_all(g, names, errors, count);
		for (size_t i = 0; i < count; i++)
			changes[i].error = errors[i];
		groups_undo_record(g, changes, count);
	}
	delete_internal_topics(g, is_dry, views, errors, topic_errors, count);
	if (g->policy.has_java_tables && g->format != OUTPUT_JSON) {
		groups_apache_print_deletion(g, views, errors, topic_errors, count);
		return 0;
	}
	for (size_t i = 0; i < count; i++) {
		if (topic_errors[i].code != 0) {
			errors[i] = topic_errors[i];
			err_add(&errors[i], errors[i].code, "deleted, but not all of its topics");
			g->is_partial = true;
		}
		groups_explain_pattern(g, names[i], &errors[i]);
		if (errors[i].code != 0 && failed++ == 0)
			first = i;
	}
	if (g->format == OUTPUT_JSON)
		delete_print_json(g, names, errors, count);
	else
		delete_print_own(g, names, errors, count);
	groups_undo_print_deleted(g, changes, count);
	if (failed > 0)
		g->exit_code =
			failed < count ? EXIT_PARTIAL : help_exit_code(g->run, &errors[first]);
	return 0;
}

/* ---- Offsets ------------------------------------------------------------------------------ */

static bool offsets_is_dry(const struct groups *g)
{
	return g->args->dry_run && !g->policy.ignores_dry_run;
}

/* Positions (sorted by topic) into the request's topics; those that failed already stay out. */
static void delete_fill(struct groups *g, struct offset_delete_request *request,
			const struct position *items, size_t count)
{
	struct offset_delete_request_topic *topics =
		WIRE_ARRAY(g->arena, offset_delete_request_topic, count);
	struct offset_delete_request_partition *partitions =
		WIRE_ARRAY(g->arena, offset_delete_request_partition, count);
	struct offset_delete_request_topic *at = NULL;

	request->topics = topics;
	for (size_t i = 0; i < count; i++) {
		if (items[i].error != 0)
			continue;
		if (!at || !str_eq(at->name, items[i].topic)) {
			at = &topics[request->topics_count++];
			at->name = items[i].topic;
			at->partitions = &partitions[i];
		}
		at->partitions[at->partitions_count++].partition_index = items[i].partition;
	}
}

static void delete_take(const struct offset_delete_response *response, struct position *items,
			size_t count)
{
	for (int32_t t = 0; t < response->topics_count; t++) {
		const struct offset_delete_response_topic *topic = &response->topics[t];

		for (int32_t p = 0; p < topic->partitions_count; p++) {
			struct position wanted = {.topic = topic->name,
						  .partition =
							  topic->partitions[p].partition_index};
			struct position *found = bsearch(&wanted, items, count, sizeof(*items),
							 topic_partition_order);

			if (found)
				found->error = topic->partitions[p].error_code;
		}
	}
}

/* `why`: of a failure of the whole. */
static const char *position_status(struct groups *g, const struct position *p,
				   const struct err *why, bool is_share)
{
	char text[EXCEPTION_TEXT_MAX];

	if (p->error == 0)
		return offsets_is_dry(g) ? "Would delete" : "Successful";
	if (!g->policy.has_java_errors || is_share)
		return arena_printf(g->arena, "Error: %s",
				    p->error == why->kafka_error ? err_message(why)
								 : kafka_error_sentence(p->error));
	return arena_printf(g->arena, "Error: %s: %s", kafka_exception(p->error, text),
			    kafka_error_sentence(p->error));
}

/* Share groups have offsets for whole topics only. */
static void offsets_print(struct groups *g, const struct position *items, size_t count,
			  const struct err *why, bool is_share)
{
	const struct column columns[] = {COLUMN_WIDE("TOPIC", 15), COLUMN("PARTITION", 10),
					 COLUMN("STATUS", 15)};
	const struct column share[] = {COLUMN_WIDE("TOPIC", 15), COLUMN_BARE("STATUS")};
	struct table t;

	table_init(&t, g->arena, is_share ? share : columns, is_share ? 2 : 3);
	for (size_t i = 0; i < count; i++) {
		const char *topic = text_cell(g->arena, items[i].topic);
		const char *status = position_status(g, &items[i], why, is_share);

		if (is_share)
			table_add(&t, topic, status);
		else
			table_add(&t, topic,
				  items[i].partition < 0
					  ? "-"
					  : number_cell(g->arena, items[i].partition),
				  status);
	}
	table_print(&t, TABLE_LINE_FIRST);
}

static void offsets_print_json(const struct groups *g, struct str group,
			       const struct position *items, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct json_out j = {0};

		json_out_open(&j, NULL, '{');
		json_out_str(&j, "group", group);
		json_out_str(&j, "topic", items[i].topic);
		if (items[i].partition < 0)
			json_out_null(&j, "partition");
		else
			json_out_int(&j, "partition", items[i].partition);
		json_out_text(&j, "error",
			      items[i].error ? kafka_error_sentence(items[i].error) : NULL);
		if (items[i].partition < 0)
			groups_undo_json(g, &j, group, items[i].topic);
		else
			groups_json_old_offset(&j, groups_undo_row(g, group, &items[i]).old_offset);
		if (offsets_is_dry(g))
			json_out_bool(&j, "dryRun", true);
		json_out_close(&j, '}');
		print_byte('\n');
	}
}

static void offsets_print_outcome(struct str group, bool some_failed)
{
	if (some_failed)
		print_text("\nError: Encountered some partition-level error, see the follow-up "
			   "details.\n");
	else
		output_say("Request succeeded for deleting offsets from group %.*s.\n", STR(group));
}

/* 0 or < 0; `why` is set when the whole failed, `error` in each partition. */
static int delete_committed(struct groups *g, struct str group, struct position *items,
			    size_t count, struct err *why, struct err *err)
{
	struct offset_delete_request *request = WIRE_NEW(g->arena, offset_delete_request);
	struct offset_delete_response *response;
	int rc;

	request->group_id = group;
	delete_fill(g, request, items, count);
	rc = client_call(g->client, TO_GROUP(group), API_OFFSET_DELETE, request, g->arena,
			 (void **)&response, NULL, err);
	if (rc < 0)
		return rc;
	if (response->error_code == KERR_NONE)
		delete_take(response, items, count);
	else
		kafka_error_set(why, response->error_code, STR_NULL);
	return 0;
}

static bool delete_is_share(struct groups *g, struct str group)
{
	struct group_view view;
	struct err ignored = {0};

	if (g->policy.assumes_group_type)
		return g->types == GROUPS_SHARE;
	return groups_read(g, group, &view, &ignored) == 0 && view.type == GROUP_SHARE;
}

/* --all-topics, and --all-input-topics of kafka-streams-groups */
static int delete_all_topics(struct groups *g, struct str group, struct position **items,
			     size_t *count, struct err *err)
{
	struct group_view view;
	int rc = groups_read(g, group, &view, err);

	if (rc == 0)
		rc = groups_search_hidden(g, err);
	return rc < 0 ? rc : groups_committed(g, &view, items, count, err);
}

/* The dry run of delete_committed(): applies the coordinator's rules to the group's description. */
static int delete_preview(struct groups *g, struct str group, struct position *items, size_t count,
			  struct err *why, struct err *err)
{
	struct group_view view;
	struct rights rights;
	struct str *topics;
	int rc = groups_read(g, group, &view, err);

	rights_init(&rights, g->arena);
	rights_need(&rights, ACL_GROUP, group, ACL_DELETE);
	if (rc == 0)
		rc = rights_check(&rights, g->client, err);
	if (rc < 0 || view.member_count == 0)
		return rc;
	if (view.type == GROUP_SHARE || !group_view_reads_topics(&view)) {
		kafka_error_set(why, KERR_NON_EMPTY_GROUP, STR_NULL);
		return 0;
	}

	size_t topic_count = group_view_input_topics(&view, g->arena, &topics);

	for (struct position *p = items; p < items + count; p++)
		if (!p->error &&
		    bsearch(&p->topic, topics, topic_count, sizeof(*topics), str_order))
			p->error = KERR_GROUP_SUBSCRIBED_TO_TOPIC;
	return 0;
}

/* As delete_committed(), for any type of group. `change` gets the offsets that were deleted, and
 * the failure of the whole. */
static int delete_with_undo(struct groups *g, struct position *items, size_t count,
			    struct group_commit *change, struct err *err)
{
	const struct group_view view = {.id = change->group,
					.type = change->is_share ? GROUP_SHARE : GROUP_CLASSIC};
	struct err why = {0};
	int rc = groups_undo_read(g, &view, 1, false, err);

	if (rc < 0)
		return rc;
	if (offsets_is_dry(g)) {
		rc = delete_preview(g, view.id, items, count, &why, err);
		*change = groups_undo_deletion(g, view.id, items, count);
		change->error = why;
		return rc;
	}
	*change = groups_undo_deletion(g, view.id, items, count);
	groups_undo_save(g, change, 1);
	if (view.type == GROUP_SHARE)
		rc = share_delete_offsets(g, view.id, items, count, &why, err);
	else
		rc = delete_committed(g, view.id, items, count, &why, err);
	*change = groups_undo_deletion(g, view.id, items, count);
	change->error = rc < 0 ? *err : why;
	groups_undo_record(g, change, 1);
	return rc;
}

/* The partitions that --topic names. A dry run marks those that the broker would not find. */
static int delete_named_partitions(struct groups *g, struct position **items, size_t *count,
				   struct err *err)
{
	struct metadata_index topics;
	int rc = groups_topic_args(g, items, count, &topics, err);

	for (size_t i = 0; rc == 0 && offsets_is_dry(g) && i < *count; i++) {
		struct position *p = &(*items)[i];

		if (!p->error && !metadata_index_partition(&topics, p->topic, p->partition))
			p->error = KERR_UNKNOWN_TOPIC_OR_PARTITION;
	}
	return rc;
}

int groups_delete_offsets(void *ctx, struct err *err)
{
	struct groups *g = ctx;
	struct str group = str_of(g->args->groups.items[0]);
	struct position *items = NULL;
	size_t count = 0;
	bool is_share, failed = false, done = false;
	struct group_commit change;
	struct err why;
	int rc = 0;

	if (g->args->groups.count != 1)
		return err_set(err, E_USAGE,
			       "Found multiple arguments for option group, but you asked "
			       "for only one");
	is_share = delete_is_share(g, group);
	if (is_share && g->args->partitions)
		return err_set(err, E_USAGE,
			       "--partition: a share group's offsets are deleted by whole topics");
	if (g->args->topics.count == 0 || groups_given(g->run, "all-input-topics"))
		rc = delete_all_topics(g, group, &items, &count, err);
	else if (is_share)
		items = share_topic_args(g, &count);
	else
		rc = delete_named_partitions(g, &items, &count, err);
	if (rc == 0 && is_share)
		count = share_whole_topics(items, count);
	change = (struct group_commit){.group = group, .is_share = is_share};
	if (rc == 0)
		rc = delete_with_undo(g, items, count, &change, err);
	if (rc < 0)
		return rc;
	why = change.error;
	/* Apache's tools report a failure of the whole request in the row of each partition. */
	if (why.code != 0 && !g->policy.has_java_errors) {
		*err = why;
		groups_explain_missing(g, group, &(struct group_listing){}, err);
		return err->code;
	}
	for (size_t i = 0; i < count; i++) {
		if (items[i].error == 0)
			items[i].error = (int16_t)why.kafka_error;
		failed |= items[i].error != 0;
		done |= items[i].error == 0;
	}
	if (failed)
		g->exit_code = done ? EXIT_PARTIAL : EXIT_FAILED;
	else if (done && groups_undo_is_noop(g, &change))
		warning(WARN_CONSEQUENCE, "group %.*s has no such offsets; see: %s", STR(group),
			advise(g->arena, &g->args->cluster, "groups describe %.*s", STR(group)));
	if (g->format == OUTPUT_JSON) {
		offsets_print_json(g, group, items, count);
		return 0;
	}
	if (why.code != 0)
		groups_apache_print_offsets_error(&why);
	else if (offsets_is_dry(g) && !failed)
		output_say("Would delete offsets of group %.*s.\n", STR(group));
	else if (!is_share)
		offsets_print_outcome(group, failed);
	if (failed || !g->undo.shows_values || change.count == 0)
		offsets_print(g, items, count, &why, is_share);
	groups_undo_print_deleted(g, &change, 1);
	return 0;
}
