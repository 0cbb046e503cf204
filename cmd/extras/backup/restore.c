/* restore: a backup into a cluster.
 *
 * Everything that can be checked is checked first: the target topics, the rights, the cluster's
 * acceptance of every config, and the checksums. Then come the ACLs that protect the records
 * (spec/protect.h), the records, the group offsets, the configs, and last the other ACLs, which may
 * deny the principal the other steps. Each step can be repeated, so a second run continues the
 * first. */
#include "cmd/extras/backup/restore_int.h"
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/cli/records/place_opt.h"

#include "base/mem.h"
#include "base/warning.h"
#include "client/admin/rights.h"
#include "client/guard/guard.h"
#include "output/print.h"
#include "spec/lockout.h"
#include "spec/protect.h"
#include "wire/crc32c.h"

#include <inttypes.h>

static int restore_run(struct run *run, void *data);

#define AT(field) offsetof(struct restore_args, job.field)
#define AT_OWN(field) offsetof(struct restore_args, field)

static const struct opt restore_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"topic", OPT_LIST, AT(topics), .arg = "pattern", .brief = 't',
	 .summary = "Only the topics that match",
	 .help = "Only the backup's topics that match this regular expression or comma-separated "
		 "list, including deleted ones, with their ACLs and group offsets; may be "
		 "repeated."},
	{"exclude-topic", OPT_LIST, AT(excluded_topics), .arg = "pattern",
	 .summary = "Exclude the topics that match",
	 .help = "Exclude the topics that match this regular expression or comma-separated "
		 "list; may be repeated."},
	{"as", OPT_STRING, AT_OWN(as), .arg = "name",
	 .summary = "Restore under this name (%t: the original)",
	 .help = "Restore under this name, in which %t stands for the original one."},
	{"until", OPT_STRING, AT_OWN(until), .arg = "time",
	 .summary = "Only the records before this time",
	 .help = "Only the records with a timestamp before this time: 2026-08-01T12:00:00Z, or "
		 "epoch seconds or milliseconds."},
	{"generation", OPT_INT, AT_OWN(generation), .arg = "number", .min = 1, .max = INT64_MAX,
	 .needs = "topic",
	 .help = "This generation of a recreated topic, as kavka backup --verify lists them."},
	{"exclude", OPT_LIST, AT(exclude), .arg = "parts", .complete = COMPLETE_WORDS,
	 .words = "configs acls quotas brokers groups",
	 .summary = "Exclude configs, acls, quotas, brokers, groups",
	 .help = "Exclude configs (of topics), acls, quotas, brokers (their dynamic configs) or "
		 "groups; comma-separated."},
	{"append", OPT_FLAG, AT_OWN(append), .needs = "topic",
	 .help = "Append the records to topics that are in use; implies --exclude "
		 "configs,acls,groups."},
	{"offsets-only", OPT_FLAG, AT_OWN(offsets_only), .summary = "Restore only group offsets",
	 .help = "Restore only group offsets, in the original topics or in restored ones."},
	{"group", OPT_LIST, AT_OWN(groups), .arg = "group", .complete = COMPLETE_GROUP,
	 .summary = "Restore the offsets of only this group",
	 .help = "Restore the offsets of only this group, even if that rewinds it; may be "
		 "repeated."},
	{"cluster-wide", OPT_FLAG, AT_OWN(cluster_wide),
	 .help = "Apply broker defaults, default quotas and ACLs even if they affect topics that "
		 "are not restored."},
	{"keep-retention", OPT_FLAG, AT_OWN(keep_retention), .flags = OPT_NEGATABLE,
	 .help = "Restore expired records too, and lift the retention limits that would delete "
		 "them."},
	{"force", OPT_FLAG, AT_OWN(force),
	 .summary = "Override the refusals, and grant revoked access",
	 .help = "Restore records even if they need unlimited retention, decode with another "
		 "schema, lose their ACLs or split their keys; grant revoked access again, and "
		 "accept aborted duplicates."},
	{"dry-run", OPT_FLAG, AT(dry_run), .summary = "Only show what would be restored",
	 .help = "Run all checks and show what would be restored, but change nothing."},
	{"checkpoint-ms", OPT_INT, AT(commit_ms), .arg = "ms", .value = "2000", .min = 1,
	 .max = INT32_MAX, .unit = OPT_UNIT_MS,
	 .help = "The interval between checkpoints for resuming an interrupted run."},
	{"no-transactions", OPT_FLAG, AT_OWN(no_transactions),
	 .help = "Write no transaction markers, which distort timestamp lookups; after a "
		 "failure, the unfinished target topics must be deleted."},
	OPT_END,
};

static const struct example restore_examples[] = {
	{"kavka restore nightly -b other:9092", "into another cluster"},
	{"kavka restore nightly -t orders --as old.%t", "one topic, under another name"},
	{"kavka restore nightly --as august.%t --until 2026-09-01", "a point in time"},
	{0},
};

static const struct opt_group restore_opt_groups[] = {
	{"Selection", "topic exclude-topic group until generation exclude offsets-only"},
	{"Restore",
	 "as append cluster-wide keep-retention force dry-run no-transactions checkpoint-ms"},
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
	.most_used = "topic exclude-topic as until exclude append offsets-only group dry-run json",
};

const struct transfer_topic *restore_transfer_topic(const struct restore *r, size_t index)
{
	return transfer_find(r->job.transfer, r->source.topics[index].name, 0)->topic;
}

/* ---- Checks ---------------------------------------------------------------------------------- */

/* Stable across repetitions of the command, so that a rerun fences the transaction of a killed
 * one. */
static const char *restore_transactional_id(const struct restore *r, const char *prefix)
{
	uint32_t crc = 0;

	for (size_t i = 0; i < r->source.topic_count; i++)
		crc = crc32c_more(crc, r->rows[i].target.data, r->rows[i].target.len + 1);
	return arena_printf(&r->job.run->arena, "%skavka-restore-%08" PRIx32, prefix, crc);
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
	rc = transfer_need_rights(&rights, client, r->state_topic, r->transactional_id, err);
	return rc < 0 ? rc : rights_check(&rights, client, err);
}

static struct transfer_options restore_transfer_options(struct restore *r)
{
	struct backup_job *job = &r->job;
	struct transfer_options options = job_transfer_options(job);

	options.reader = &r->source.ops;
	options.to = job->connection.client;
	options.transactional_id = r->transactional_id;
	options.state_topic = r->state_topic;
	options.select = restore_target_name;
	options.sets_configs = job->sections & SPEC_TOPICS;
	options.has_until = r->args->until != NULL;
	options.until_ms = r->until_ms - 1;
	options.avoids_transactions = r->args->no_transactions;
	options.appends = r->args->append;
	options.is_for_groups = r->args->offsets_only;
	return options;
}

/* Drops the topics whose targets are unusable, before anything is derived from the selection. If
 * all are, or the plan fails otherwise, the later checks give the error. */
static void restore_drop_refused(struct restore *r)
{
	struct transfer_options options = restore_transfer_options(r);
	struct transfer_topic *const *topics;
	struct err err = {0};
	size_t count = 0, failed_count = 0;

	options.note = options.warn = options.lost = NULL;

	struct transfer *trial = transfer_new(&options);

	if (transfer_plan(trial, &err) == 0)
		count = transfer_topics(trial, &topics);
	for (size_t i = 0; i < count; i++)
		failed_count += topics[i]->failure != NULL;
	for (size_t i = 0; i < count && failed_count < count; i++) {
		if (topics[i]->failure)
			selection_drop(&r->job, topics[i]->name, topics[i]->failure);
	}
	transfer_free(trial);
	restore_forget_dropped(r);
}

static int restore_plan_records(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	const struct transfer_options options = restore_transfer_options(r);
	int rc;

	job->transfer = transfer_new(&options);
	rc = transfer_plan(job->transfer, err);
	for (size_t i = 0; i < r->source.topic_count && rc == 0; i++) {
		const struct transfer_topic *t = restore_transfer_topic(r, i);

		if (t->failure && !r->args->offsets_only) {
			*err = *t->failure;
			return err->code;
		}
		r->rows[i].status = t->is_created ? "new" : "existing";
		for (int32_t j = 0; j < t->part_count; j++) {
			const struct transfer_part *p = t->parts[j];

			r->rows[i].copied_count +=
				MAX(0, p->end_offset - MAX(p->first_offset, p->next_offset));
		}
	}
	return rc;
}

static const char *plan_rejection(const struct spec_plan *plan, struct str topic)
{
	for (const struct spec_change *c = plan->changes; c < plan->changes + plan->change_count;
	     c++)
		if (c->error && c->section == SPEC_TOPICS && str_eq(c->topic->name, topic))
			return c->error;
	return NULL;
}

/* Drops the topics that the cluster has rejected, unless none would remain. True if it has. */
static bool restore_drop_rejected(struct restore *r, const struct spec_plan *plan)
{
	size_t count = 0;

	for (size_t i = 0; i < plan->change_count; i++)
		count += plan->changes[i].section == SPEC_TOPICS && plan->changes[i].error;
	if (count == 0 || count >= r->source.topic_count)
		return false;
	for (size_t i = 0; i < r->source.topic_count; i++) {
		const char *rejection = plan_rejection(plan, r->rows[i].target);
		struct err why = {0};

		if (!rejection)
			continue;
		err_set(&why, E_INVALID, "the cluster rejects it: %s", rejection);
		selection_drop(&r->job, r->source.topics[i].name, &why);
	}
	return true;
}

static void restore_note_acls(struct restore *r, struct spec_plan *plan)
{
	for (size_t i = 0; i < plan->change_count; i++) {
		const struct spec_change *c = &plan->changes[i];

		if (c->section != SPEC_ACLS || c->action != SPEC_CREATE)
			continue;
		output_note(r->job.run, "+ %s", spec_change_text(&plan->arena, c));
	}
}

enum spec_step { STEP_CHECK, STEP_SHOW, STEP_APPLY };

static int restore_spec(struct restore *r, const struct spec *spec, enum spec_step step,
			struct err *err)
{
	const struct spec_plan_options options = {.adapts = true};
	struct backup_job *job = &r->job;
	struct spec_plan plan;
	int rc;

	if (spec->topic_count + spec->acl_count + spec->quota_count + spec->broker_count == 0)
		return 0;
	rc = spec_plan(&plan, spec, job->connection.client, &options, err);
	if (step != STEP_APPLY && rc != E_INTERRUPTED && restore_drop_rejected(r, &plan)) {
		*err = (struct err){0};
		spec_plan_fini(&plan);
		return 0;
	}
	if (step != STEP_APPLY && !output_is_quiet())
		spec_print_messages(job->run->name, &plan.notes);
	if (rc == 0)
		rc = spec_check_lockout(&plan, job->connection.client, err);
	if (rc == 0 && step == STEP_APPLY)
		rc = spec_apply(&plan, job->connection.client, NULL, err);
	if (rc == 0 && step == STEP_APPLY)
		restore_note_acls(r, &plan);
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

static int restore_other_specs(struct restore *r, enum spec_step step, struct err *err)
{
	int rc = 0;

	for (size_t i = 0; i < r->other_count && rc == 0; i++)
		rc = restore_spec(r, &r->others[i], step, err);
	return rc;
}

/* Gives a run's notes about new topics. The first plan was made before their configs were known. */
static int restore_validate(struct backup_job *job, struct err *err)
{
	int rc = transfer_plan(job->transfer, err);

	return rc < 0 ? rc : transfer_validate(job->transfer, err);
}

static int restore_drop_damaged(struct restore *r, struct err *err)
{
	size_t count = r->source.topic_count, damaged_count = 0;
	struct err why = {0};
	bool has_damage = verify_segments(&r->job, &r->store, r->rows, count) > 0;
	int rc = bucket_check(&r->job.env, err);

	if (rc < 0 || !has_damage)
		return rc;
	/* So far, only damaged topics have a status. */
	for (size_t i = 0; i < count; i++)
		damaged_count += r->rows[i].status != NULL;
	if (damaged_count == count)
		return err_set(err, E_CORRUPT, "the backup is damaged, and nothing was restored");
	err_set(&why, E_CORRUPT, "its backup is damaged");
	for (size_t i = 0; i < count; i++) {
		if (r->rows[i].status)
			selection_drop(&r->job, r->source.topics[i].name, &why);
	}
	restore_forget_dropped(r);
	return 0;
}

static void restore_reset_plan(struct restore *r)
{
	transfer_free(r->job.transfer);
	r->job.transfer = NULL;
	r->is_plan_void = false;
	while (r->other_count > 0)
		spec_fini(&r->others[--r->other_count]);
	r->group_count = r->loading.topic_count = r->topics.topic_count = 0;
	for (size_t i = 0; i < r->source.topic_count; i++) {
		r->rows[i].copied_count = r->rows[i].omitted_count = 0;
		r->source.topics[i].listing.config_count = 0;
	}
}

/* Groups, ACLs and cluster-wide settings depend on the selection, so the plan starts over if a
 * topic's configs are refused. */
static int restore_plan(struct restore *r, enum spec_step step, struct err *err)
{
	for (;;) {
		size_t dropped_count = r->job.dropped.count;
		int rc = restore_read_runs(r, err);

		if (rc == 0)
			rc = restore_check_rights(r, err);
		if (rc == 0)
			rc = restore_plan_records(r, err);
		if (rc == 0)
			rc = restore_configure(r, err);
		if (rc == 0 && r->job.dropped.count == dropped_count && !r->is_plan_void)
			rc = restore_spec(r, &r->topics, step, err);
		if (rc < 0 || (r->job.dropped.count == dropped_count && !r->is_plan_void))
			return rc;
		output_note(r->job.run, "planning again %s",
			    r->is_plan_void ? "with the expired records of the forced topics"
					    : "without the skipped topics");
		restore_reset_plan(r);
		restore_forget_dropped(r);
	}
}

static int restore_check_users(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	bool is_whole = !job->args->topic && !r->args->as;
	const char *warning;
	int rc;

	if (!(job->sections & SPEC_ACLS) || r->other_count == 0)
		return 0;
	rc = scram_users_compare(&r->users, is_whole ? NULL : &r->others[r->other_count - 1],
				 job->connection.client, &job->run->arena, &warning, err);
	if (warning)
		warning(WARN_CONSEQUENCE, "%s", warning);
	return rc;
}

static int restore_check(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	enum spec_step step = job->args->dry_run ? STEP_SHOW : STEP_CHECK;
	int rc = restore_drop_denied(r, err);

	for (size_t i = 0; i < r->source.topic_count; i++)
		restore_note_generations(r, &r->rows[i]);
	if (rc == 0 && r->source.topic_count > 1)
		restore_drop_refused(r);
	if (rc == 0)
		rc = restore_drop_damaged(r, err);
	if (rc == 0)
		rc = restore_plan(r, step, err);
	if (rc == 0)
		rc = restore_check_records(r, err);
	if (rc == 0)
		rc = restore_other_specs(r, step, err);
	if (rc == 0)
		rc = restore_check_users(r, err);
	if (rc == 0 && job->args->dry_run)
		rc = restore_validate(job, err);
	return rc;
}

/* ---- The run --------------------------------------------------------------------------------- */

/* Returns the number of groups that are restored. */
static int64_t restore_report_groups(struct restore *r)
{
	static const char *const statuses[] = {
		[TRANSFER_GROUP_UNRELATED] = "unrelated",
		[TRANSFER_GROUP_IN_PLACE] = "unchanged",
		[TRANSFER_GROUP_MOVED] = "restored",
		[TRANSFER_GROUP_AHEAD] = "ahead",
		[TRANSFER_GROUP_ACTIVE] = "active",
		[TRANSFER_GROUP_UNSUPPORTED] = "unsupported",
	};
	struct backup_job *job = &r->job;
	int64_t count = 0;

	for (const struct transfer_group *g = r->groups; g < r->groups + r->group_count; g++) {
		report_group(job, g, statuses[g->outcome]);
		if (g->outcome == TRANSFER_GROUP_AHEAD && r->args->offsets_only) {
			job_warn(job, "group %.*s is ahead of the backup; --group moves it back",
				 STR(g->name));
			continue;
		}
		if (g->outcome == TRANSFER_GROUP_AHEAD)
			output_note(job->run,
				    "group %.*s is ahead of the backup, and keeps its offsets",
				    STR(g->name));
		if (g->is_beyond && r->args->offsets_only)
			job_warn(job, "group %.*s had read records that the cluster lacks",
				 STR(g->name));
		if (g->outcome == TRANSFER_GROUP_ACTIVE)
			job_warn(job,
				 "group %.*s has members, so its offsets cannot be set; stop them "
				 "and restore again",
				 STR(g->name));
		else if (g->outcome == TRANSFER_GROUP_UNSUPPORTED)
			job_warn(job,
				 "group %.*s is not restored: the cluster has no share groups, or "
				 "another kind of group with that name",
				 STR(g->name));
		else if (g->outcome != TRANSFER_GROUP_UNRELATED)
			count++;
	}
	return count;
}

static int restore_group_configs(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	struct arena *arena = &job->run->arena;
	/* The group may have other topics than those that are restored. */
	struct group_configs_update update = {.validates_only = job->args->dry_run,
					      .keeps_present = job->args->topic || r->args->as};
	int rc =
		group_configs_apply(&r->group_configs, job->connection.client, &update, arena, err);

	if (update.changed.count > 0)
		output_note(job->run, "%s group configs: %s",
			    job->args->dry_run ? "would set" : "setting",
			    tally_text(&update.changed, arena));
	if (update.refused.count > 0)
		job_warn(job, "groups whose configs the cluster refuses: %s",
			 tally_text(&update.refused, arena));
	return rc;
}

static int restore_groups(struct restore *r, struct err *err)
{
	int rc = transfer_move_groups(r->job.transfer, r->groups, r->group_count, err);

	return rc < 0 ? rc : restore_group_configs(r, err);
}

static void restore_report(struct restore *r)
{
	struct backup_job *job = &r->job;
	bool is_dry = job->args->dry_run;
	int64_t record_count = 0;

	report_outcomes(job);
	restore_check_passed_over(r);
	for (size_t i = 0; i < r->source.topic_count; i++) {
		const struct transfer_topic *t = restore_transfer_topic(r, i);

		if (t->is_trimmed)
			job_warn(job,
				 "%s lacks older records of the backup, but has later ones; --as "
				 "restores them to another topic",
				 r->rows[i].target.data);
		if (r->rows[i].omitted_count > 0)
			output_note(
				job->run,
				"%s: leaving out %s, which the source had deleted; "
				"--no-keep-retention restores all",
				r->rows[i].target.data,
				job_count_text(job, r->rows[i].omitted_count, "expired record"));
		if (!is_dry)
			r->rows[i].copied_count = 0;
		for (int32_t j = 0; j < t->part_count; j++)
			r->rows[i].copied_count += t->parts[j]->copied_count;
		record_count += r->rows[i].copied_count;
	}
	report_topics(job, r->rows, r->source.topic_count, is_dry);

	int64_t group_count = restore_report_groups(r);

	restore_check_targets(r);
	if (job->format == OUTPUT_TEXT)
		output_say("%s %s of %s, and the offsets of %s.\n",
			   is_dry ? "Would restore at most" : "Restored",
			   job_count_text(job, record_count, "record"),
			   job_count_text(job, (int64_t)r->source.topic_count, "topic"),
			   job_count_text(job, group_count, "group"));
}

/* Their final configs could refuse the records that the next run has to add. */
static void restore_skip_failed_configs(struct restore *r)
{
	struct spec *spec = &r->topics;

	for (size_t i = 0; i < r->source.topic_count; i++) {
		struct spec_topic *t = spec_find_topic(spec, r->rows[i].target);

		if (!t || !restore_transfer_topic(r, i)->failure)
			continue;
		spec->topic_count--;
		memmove(t, t + 1, (size_t)(spec->topics + spec->topic_count - t) * sizeof(*t));
	}
}

/* Records may expire from the backup between two restores. Each loss is reported once. */
static int restore_report_losses(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	struct transfer_topic *const *topics;
	size_t count = transfer_topics(job->transfer, &topics);
	bool has_losses = false;

	for (size_t i = 0; i < count; i++) {
		const struct backup_topic *stored =
			backup_source_find(&r->source, topics[i]->name)->stored;
		int64_t lost_count = transfer_losses(topics[i]).deleted_count;

		/* A count that release 0.6.0 stored may be of aborted or compacted records. */
		if (lost_count == 0 || !manifest_count_topic(stored).has_expired_records)
			continue;
		job_warn(job, "%.*s lacks %s that have expired from the backup",
			 STR(topics[i]->target_name), job_count_text(job, lost_count, "offset"));
		has_losses = true;
	}
	return has_losses ? transfer_acknowledge_losses(job->transfer, err) : 0;
}

/* A dry run only warns. */
static int restore_protect(struct restore *r, struct err *err)
{
	struct spec first;
	int rc;

	if (r->other_count == 0)
		return 0;
	spec_init(&first);
	rc = spec_select_protective(&first, &r->others[r->other_count - 1], !r->args->cluster_wide,
				    r->job.connection.client, err);
	spec_print_messages(r->job.run->name, &first.notes);
	if (rc == 0 && !r->job.args->dry_run)
		rc = restore_spec(r, &first, STEP_APPLY, err);
	spec_fini(&first);
	return rc;
}

static int restore_write(struct restore *r, struct err *err)
{
	int rc = restore_spec(r, &r->loading, STEP_APPLY, err);

	if (rc == 0)
		rc = job_transfer(&r->job, "restoring", err);
	if (rc == 0)
		rc = restore_groups(r, err);
	if (rc == 0)
		rc = restore_report_losses(r, err);
	if (rc == 0) {
		restore_skip_failed_configs(r);
		rc = restore_spec(r, &r->topics, STEP_APPLY, err);
	}
	if (rc == 0)
		rc = restore_other_specs(r, STEP_APPLY, err);
	return rc < 0 ? err_add(err, rc, "the restore is incomplete; run it again to continue") : 0;
}

static int restore_records(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	int rc = restore_check(r, err);

	if (rc == 0 && !job->args->dry_run)
		rc = guard_announce(job->connection.client,
				    "overwrite configs and group offsets with those of the backup",
				    true, err);
	if (rc == 0)
		rc = restore_protect(r, err);
	if (rc < 0)
		return rc;
	verify_note_gaps(job, &r->store, r->rows, r->source.topic_count);
	if (job->args->dry_run)
		rc = restore_groups(r, err);
	else
		rc = restore_write(r, err);
	if (rc == 0)
		restore_report(r);
	return rc;
}

static int restore_offsets(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	int rc = restore_read_runs(r, err);

	if (rc < 0)
		return rc;
	if (r->group_count == 0)
		return err_set(err, E_NOT_FOUND, "the backup has no such group offsets");
	restore_forget_unread(r);
	rc = restore_plan_records(r, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < r->source.topic_count; i++) {
		const struct transfer_topic *t = restore_transfer_topic(r, i);

		if (t->failure)
			selection_drop(job, t->name, t->failure);
	}
	if (job->args->dry_run)
		rc = transfer_move_groups(job->transfer, r->groups, r->group_count, err);
	else
		rc = transfer_commit_groups(job->transfer, r->groups, r->group_count, err);
	if (rc < 0)
		return rc;

	int64_t count = restore_report_groups(r);

	if (job->format == OUTPUT_TEXT)
		output_say("%s the offsets of %s.\n",
			   job->args->dry_run ? "Would restore" : "Restored",
			   job_count_text(job, count, "group"));
	return 0;
}

static int restore_store(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	int rc = restore_select(r, err);

	if (rc < 0)
		return rc;
	report_unmatched(job, NULL, 0);
	if (r->store.damage.code < 0)
		print_error("%s: %s; using the other copy of the manifest\n", job->run->name,
			    err_message(&r->store.damage));

	const char *prefix = name_prefix(&r->job.args->cluster, &r->job.run->arena);

	r->transactional_id = restore_transactional_id(r, prefix);
	r->state_topic =
		str_of(arena_printf(&r->job.run->arena, "%s" TRANSFER_STATE_TOPIC, prefix));
	rc = job_connect(job, CLIENT_PRODUCER, err);
	if (rc == 0)
		rc = restore_find_originals(r, err);
	if (rc == 0)
		rc = r->args->offsets_only ? restore_offsets(r, err) : restore_records(r, err);
	if (rc < 0)
		job->is_partial = job->transfer && transfer_totals(job->transfer)->record_count > 0;
	return rc;
}

static int restore_parse_until(struct restore *r, struct err *err)
{
	const char *text = r->args->until;

	r->until_ms = INT64_MAX;
	if (!text)
		return 0;
	if (place_opt_parse_time(r->job.run, "until", text, &r->until_ms, err) < 0)
		return E_USAGE;
	output_note(r->job.run, "selecting the records before %s",
		    job_time_text(&r->job, r->until_ms));
	return 0;
}

static int restore_parse_options(struct restore *r, struct err *err)
{
	const struct restore_args *args = r->args;
	struct backup_job *job = &r->job;
	int rc = opt_conflict(job->run, "offsets-only", "append exclude cluster-wide", err);

	if (rc == 0)
		rc = opt_conflict(job->run, "no-transactions", "append", err);
	if (rc < 0)
		return rc;
	if (args->cluster_wide && (args->job.topic || args->as))
		return err_set(err, E_USAGE,
			       "--cluster-wide cannot be combined with --topic or --as");
	r->excludes_acls = !(job->sections & SPEC_ACLS);
	if (args->append)
		job->sections = 0;
	if (args->offsets_only)
		job->sections = JOB_GROUPS;
	if (args->groups.count > 0 && !(job->sections & JOB_GROUPS))
		return err_set(err, E_USAGE,
			       "--group cannot be combined with --append or --exclude groups");
	return restore_parse_until(r, err);
}

static int restore_run(struct run *run, void *data)
{
	struct restore_args *args = data;
	struct restore r = {.args = args};
	struct err err = {0};
	int rc = job_init(&r.job, run, &args->job, &err), code;

	if (rc == 0)
		rc = restore_parse_options(&r, &err);
	if (rc < 0)
		return job_finish(&r.job, rc, &err);
	rc = store_open_with_runs(&r.store, &r.job.env, r.job.dir, &err);
	if (rc == 0) {
		rc = restore_store(&r, &err);
		backup_source_fini(&r.source);
	}
	code = job_finish(&r.job, rc, &err);
	for (size_t i = 0; i < r.other_count; i++)
		spec_fini(&r.others[i]);
	free(r.groups);
	store_close(&r.store);
	return code;
}
