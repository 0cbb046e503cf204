/* restore: a backup into a cluster.
 *
 * Everything that can be checked is checked first: the target topics, the rights, the cluster's
 * acceptance of every config, and the checksums. Then come the records, the group offsets, the
 * configs, and last the ACLs, which may deny the principal the other steps. Each step can be
 * repeated, so a second run continues the first. */
#include "cmd/backup/restore_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/units.h"
#include "client/rights.h"
#include "output/print.h"
#include "wire/crc32c.h"
#include "wire/topic_name.h"

#include <inttypes.h>

static int restore_run(struct run *run, void *data);

#define AT(field) offsetof(struct restore_args, job.field)
#define AT_OWN(field) offsetof(struct restore_args, field)

static const struct opt restore_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"topic", OPT_STRING, AT(topic), .arg = "pattern", .brief = 't',
	 .help = "Only the backup's topics that match this regular expression or comma-separated "
		 "list, deleted ones too, with their ACLs and group offsets."},
	{"as", OPT_STRING, AT_OWN(as), .arg = "name",
	 .help = "Restore under this name, in which %t stands for the original one."},
	{"until", OPT_STRING, AT_OWN(until), .arg = "time",
	 .help = "Only the records with a timestamp before this time: 2026-08-01T12:00:00Z, or "
		 "epoch milliseconds."},
	{"generation", OPT_INT, AT_OWN(generation), .arg = "number", .min = 1, .max = INT64_MAX,
	 .needs = "topic",
	 .help = "This generation of a recreated topic, as kavka backup --verify lists them."},
	{"exclude", OPT_LIST, AT(exclude), .arg = "parts", .complete = COMPLETE_WORDS,
	 .words = "configs acls quotas brokers groups",
	 .help = "Leave out configs (of topics), acls, quotas, brokers (their dynamic configs) or "
		 "groups; comma-separated."},
	{"cluster-wide", OPT_FLAG, AT_OWN(cluster_wide),
	 .help = "Apply broker defaults, default quotas and ACLs even if they affect topics that "
		 "are not restored."},
	{"keep-retention", OPT_FLAG, AT_OWN(keep_retention),
	 .help = "Keep retention.ms and retention.bytes even if they delete restored records."},
	{"dry-run", OPT_FLAG, AT(dry_run),
	 .help = "Run all checks and show what would be restored, but change nothing."},
	{"checkpoint-ms", OPT_INT, AT(commit_ms), .arg = "ms", .value = "2000", .min = 1,
	 .max = INT32_MAX,
	 .help = "The time between the checkpoints that a repeated run resumes from."},
	OPT_END,
};

static const struct example restore_examples[] = {
	{"kavka restore nightly -b other:9092", "restore everything into another cluster"},
	{"kavka restore nightly -t orders --as old.%t", "one topic, under another name"},
	{"kavka restore nightly --as august.%t --until 2026-09-01", "a point in time"},
	{0},
};

static const struct opt_group restore_opt_groups[] = {
	{"Restore",
	 "topic as until generation exclude cluster-wide keep-retention dry-run checkpoint-ms"},
	{0},
};

const struct command cmd_restore = {
	.name = "restore",
	.dialect = JOPT,
	.summary = "restore a backup, exactly once",
	.words = "directory",
	.complete_words = COMPLETE_FILE,
	.opts = restore_opts,
	.args_size = sizeof(struct restore_args),
	.run = restore_run,
	.section = SECTION_CLUSTER,
	.examples = restore_examples,
	.opt_groups = restore_opt_groups,
};

/* ---- Selection ------------------------------------------------------------------------------- */

struct str restore_target_name(void *ctx, struct str name, struct arena *arena)
{
	const struct restore *r = CONTAINER_OF(ctx, struct restore, job);
	const char *rest = r->args->as ? r->args->as : "%t", *head = "", *mark;

	for (; (mark = strstr(rest, "%t")); rest = mark + 2)
		head = arena_printf(arena, "%s%.*s%.*s", head, (int)(mark - rest), rest, STR(name));
	return str_of(arena_printf(arena, "%s%s", head, rest));
}

const struct transfer_topic *restore_transfer_topic(const struct restore *r, size_t index)
{
	return transfer_find(r->job.transfer, r->source.topics[index].name, 0)->topic;
}

static int restore_select(struct restore *r, struct err *err)
{
	struct job *job = &r->job;
	const struct source_query query = {
		.filter = job->filter, .until_ms = r->until_ms, .generation = r->args->generation};
	size_t count;

	backup_source_init(&r->source, &r->store, &query, &job->run->arena);
	count = r->source.topic_count;
	if (job->filter && count == 0)
		return err_set(err, E_NOT_FOUND, "no topic in the backup matches '%s'%s",
			       job->args->topic, query.generation ? " in this generation" : "");
	if (r->args->as && !strstr(r->args->as, "%t") && count > 1)
		return err_set(err, E_USAGE, "--as: for several topics the name must contain %%t");
	r->rows = arena_array(&job->run->arena, count, sizeof(*r->rows));
	for (size_t i = 0; i < count; i++) {
		struct report_row *row = &r->rows[i];

		row->topic = r->source.topics[i].stored;
		row->target = restore_target_name(job, row->topic->name, &job->run->arena);
		if (!topic_name_is_valid(row->target) || filter_is_internal(row->target))
			return err_set(err, E_USAGE, "--as: '%s' is not a legal topic name",
				       row->target.data);
	}
	if (r->source.deleted_count > 0)
		output_note(job->run, "leaving out %s; --topic selects deleted topics too",
			    job_count_text(job, (int64_t)r->source.deleted_count, "deleted topic"));
	return 0;
}

/* ---- Checks ---------------------------------------------------------------------------------- */

/* The same for a repeated command, so that it fences the transaction of a killed one. */
static const char *restore_transactional_id(const struct restore *r)
{
	uint32_t crc = 0;

	for (size_t i = 0; i < r->source.topic_count; i++)
		crc = crc32c_more(crc, r->rows[i].target.data, r->rows[i].target.len + 1);
	return arena_printf(&r->job.run->arena, "kavka-restore-%08" PRIx32, crc);
}

/* The plans of the specs check the rest. */
static int restore_check_rights(struct restore *r, struct err *err)
{
	struct client *client = r->job.connection.client;
	struct rights rights;
	int rc;

	rights_init(&rights, &r->job.run->arena);
	for (size_t i = 0; i < r->source.topic_count; i++) {
		rights_need(&rights, ACL_TOPIC, r->rows[i].target, ACL_READ);
		rights_need(&rights, ACL_TOPIC, r->rows[i].target, ACL_WRITE);
		rights_need(&rights, ACL_TOPIC, r->rows[i].target, ACL_DESCRIBE_CONFIGS);
	}
	for (size_t i = 0; i < r->group_count; i++)
		rights_need(&rights, ACL_GROUP, r->groups[i].name, ACL_READ);
	rc = transfer_need_rights(&rights, client, restore_transactional_id(r), err);
	return rc < 0 ? rc : rights_check(&rights, client, err);
}

static int restore_plan_records(struct restore *r, struct err *err)
{
	struct job *job = &r->job;
	struct transfer_options options = job_transfer_options(job);
	int rc;

	options.reader = &r->source.ops;
	options.to = job->connection.client;
	options.transactional_id = restore_transactional_id(r);
	options.select = restore_target_name;
	options.sets_configs = job->sections & SPEC_TOPICS;
	options.has_until = r->args->until != NULL;
	options.until_ms = r->until_ms - 1;
	job->transfer = transfer_new(&options);
	rc = transfer_plan(job->transfer, err);
	for (size_t i = 0; i < r->source.topic_count && rc == 0; i++) {
		const struct transfer_topic *t = restore_transfer_topic(r, i);

		r->rows[i].status = t->is_created ? "new" : "existing";
		for (int32_t j = 0; j < t->part_count; j++) {
			const struct transfer_part *p = t->parts[j];

			r->rows[i].copied_count +=
				MAX(0, p->end_offset - MAX(p->first_offset, p->next_offset));
		}
	}
	return rc;
}

enum spec_step { STEP_CHECK, STEP_SHOW, STEP_APPLY };

static int restore_spec(struct restore *r, const struct spec *spec, enum spec_step step,
			struct err *err)
{
	const struct spec_plan_options options = {.adapts = true};
	struct job *job = &r->job;
	struct spec_plan plan;
	int rc;

	if (spec->topic_count + spec->acl_count + spec->quota_count + spec->broker_count == 0)
		return 0;
	rc = spec_plan(&plan, spec, job->connection.client, &options, err);
	if (step != STEP_APPLY && !output_is_quiet())
		spec_print_messages(job->run->name, &plan.notes);
	if (rc == 0 && step == STEP_APPLY)
		rc = spec_apply(&plan, job->connection.client, NULL, err);
	if (rc == 0 && step == STEP_SHOW && job->format == OUTPUT_JSON)
		spec_plan_print_json(&plan, false);
	else if (rc == 0 && step == STEP_SHOW && !output_is_quiet())
		spec_plan_print(&plan);
	spec_print_messages(job->run->name, &plan.problems);
	if (step != STEP_APPLY && plan.problems.count > 0)
		err_add(err, rc, "nothing was restored (--exclude leaves parts out)");
	spec_plan_fini(&plan);
	return rc;
}

static int restore_specs(struct restore *r, enum spec_step step, struct err *err)
{
	int rc = restore_spec(r, &r->topics, step, err);

	for (size_t i = 0; i < r->other_count && rc == 0; i++)
		rc = restore_spec(r, &r->others[i], step, err);
	return rc;
}

/* Gives a run's notes about new topics. The first plan was made before their configs were known. */
static int restore_validate(struct job *job, struct err *err)
{
	int rc = transfer_plan(job->transfer, err);

	return rc < 0 ? rc : transfer_validate(job->transfer, err);
}

static int restore_check(struct restore *r, struct err *err)
{
	struct job *job = &r->job;
	int rc = restore_select(r, err);

	if (rc == 0)
		rc = job_connect(job, CLIENT_PRODUCER, err);
	if (rc == 0)
		rc = restore_read_runs(r, err);
	if (rc == 0)
		rc = restore_check_rights(r, err);
	if (rc == 0)
		rc = restore_plan_records(r, err);
	if (rc == 0)
		rc = restore_configure(r, err);
	if (rc == 0)
		rc = restore_specs(r, job->args->dry_run ? STEP_SHOW : STEP_CHECK, err);
	if (rc == 0 && job->args->dry_run)
		rc = restore_validate(job, err);
	if (rc == 0 && verify_segments(job, &r->store, r->rows, r->source.topic_count) > 0)
		return err_set(err, E_CORRUPT,
			       "the backup is damaged, and nothing was restored (--topic selects "
			       "the intact topics)");
	return rc;
}

/* ---- The run --------------------------------------------------------------------------------- */

/* Returns false if a group was left alone. */
static bool restore_report(struct restore *r)
{
	static const char *const statuses[] = {
		[TRANSFER_GROUP_UNRELATED] = "unrelated", [TRANSFER_GROUP_IN_PLACE] = "unchanged",
		[TRANSFER_GROUP_MOVED] = "restored",      [TRANSFER_GROUP_AHEAD] = "ahead",
		[TRANSFER_GROUP_ACTIVE] = "active",
	};
	struct job *job = &r->job;
	bool is_dry = job->args->dry_run;
	int64_t record_count = 0, active_count = 0;

	for (size_t i = 0; i < r->source.topic_count; i++) {
		const struct transfer_topic *t = restore_transfer_topic(r, i);

		if (!is_dry)
			r->rows[i].copied_count = 0;
		for (int32_t j = 0; j < t->part_count; j++)
			r->rows[i].copied_count += t->parts[j]->copied_count;
		record_count += r->rows[i].copied_count;
	}
	report_topics(job, r->rows, r->source.topic_count, is_dry);
	for (const struct transfer_group *g = r->groups; g < r->groups + r->group_count; g++) {
		report_group(job, g, statuses[g->outcome]);
		if (g->outcome == TRANSFER_GROUP_AHEAD)
			output_note(job->run,
				    "group %.*s has read further already, and stays there",
				    STR(g->name));
		if (g->outcome != TRANSFER_GROUP_ACTIVE)
			continue;
		print_error("%s: group %.*s has members, so its offsets cannot be set; stop them "
			    "and restore again\n",
			    job->run->name, STR(g->name));
		active_count++;
	}
	if (job->format == OUTPUT_TEXT)
		output_say("%s %s of %s, and the offsets of %s.\n",
			   is_dry ? "Would restore at most" : "Restored",
			   job_count_text(job, record_count, "record"),
			   job_count_text(job, (int64_t)r->source.topic_count, "topic"),
			   job_count_text(job, (int64_t)r->group_count - active_count, "group"));
	return active_count == 0;
}

static int restore_write(struct restore *r, struct err *err)
{
	int rc = restore_spec(r, &r->loading, STEP_APPLY, err);

	if (rc == 0)
		rc = job_transfer(&r->job, "restoring", err);
	if (rc == 0)
		rc = transfer_move_groups(r->job.transfer, r->groups, r->group_count, err);
	if (rc == 0)
		rc = restore_specs(r, STEP_APPLY, err);
	return rc < 0 ? err_add(err, rc, "the restore is incomplete; run it again to continue") : 0;
}

static int restore_store(struct restore *r, bool *is_partial, struct err *err)
{
	struct job *job = &r->job;
	int rc = restore_check(r, err);
	bool is_incomplete;

	if (rc < 0)
		return rc;
	if (r->store.damage.code < 0)
		print_error("%s: %s; using the other copy of the manifest\n", job->run->name,
			    err_message(&r->store.damage));
	is_incomplete = verify_note_gaps(job, &r->store, r->rows, r->source.topic_count);
	if (job->args->dry_run)
		rc = transfer_move_groups(job->transfer, r->groups, r->group_count, err);
	else
		rc = restore_write(r, err);
	if (rc < 0)
		*is_partial = transfer_totals(job->transfer)->record_count > 0;
	else
		*is_partial = !restore_report(r) || is_incomplete;
	return rc;
}

static int restore_parse_until(struct restore *r, struct err *err)
{
	const char *text = r->args->until;

	r->until_ms = INT64_MAX;
	if (!text)
		return 0;
	if (time_parse(text + (*text == '@'), clock_wall_ms(), &r->until_ms, err) < 0)
		return err_add(err, E_USAGE, "--until");
	output_note(r->job.run, "selecting the records before %s",
		    job_time_text(&r->job, r->until_ms));
	return 0;
}

static int restore_run(struct run *run, void *data)
{
	struct restore r = {.args = data};
	struct err err = {0};
	bool is_partial = false;
	int rc = job_init(&r.job, run, &r.args->job, &err), code;

	if (rc == 0 && r.args->cluster_wide && (r.job.filter || r.args->as))
		rc = err_set(&err, E_USAGE,
			     "--cluster-wide cannot be combined with --topic or --as");
	if (rc == 0)
		rc = restore_parse_until(&r, &err);
	if (rc < 0)
		return job_finish(&r.job, rc, &err, false);
	rc = store_open(&r.store, &r.job.env, r.job.dir, &err);
	if (rc == 0) {
		rc = restore_store(&r, &is_partial, &err);
		backup_source_fini(&r.source);
	}
	code = job_finish(&r.job, rc, &err, is_partial);
	for (size_t i = 0; i < r.other_count; i++)
		spec_fini(&r.others[i]);
	free(r.groups);
	store_close(&r.store);
	return code;
}
