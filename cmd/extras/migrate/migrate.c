/* migrate: topics, group offsets, ACLs and quotas from one cluster to another.
 *
 * All checks come first. Then the ACLs that protect the records (spec/protect.h), the records, the
 * group offsets, and last the other ACLs and the quotas, which could deny or throttle the other
 * steps. Each step can be repeated, so a run continues the one before. */
#include "cmd/cli/connection/name_prefix.h"
#include "base/warning.h"
#include "cmd/cli/opt_list.h"
#include "cmd/cli/records/registry_opts.h"
#include "cmd/extras/migrate/migrate_int.h"

#include "client/admin/admin.h"
#include "client/guard/guard.h"
#include "output/print.h"
#include "spec/spec.h"
#include "transfer/retry.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

static int migrate_run(struct run *run, void *data);
static int migrate_retry(struct migrate *m, int (*step)(void *ctx, struct err *), bool has_started,
			 struct err *err);

#define AT(field) offsetof(struct migrate_args, field)

static const struct opt migrate_opts[] = {
	OPTS_CLUSTER,
	OPTS_OUTPUT,
	{"to", OPT_STRING, AT(to), .arg = "cluster", .complete = COMPLETE_PROFILE,
	 .old = "to-bootstrap-server", .summary = "The target's bootstrap servers or profile",
	 .help = "The target cluster: its bootstrap servers (host:port) or its profile."},
	{"to-config", OPT_STRING, AT(target.command_config), .arg = "config file",
	 .complete = COMPLETE_FILE,
	 .help = "A properties file with client configs for the target cluster, such as "
		 "credentials."},
	{"to-profile", OPT_STRING, AT(target.profile), .arg = "name", .complete = COMPLETE_PROFILE,
	 .summary = "The target's connection profile",
	 .help = "The connection profile of the target cluster, if --to names other servers."},
	{"topic", OPT_LIST, AT(topics), .arg = "pattern", .brief = 't', .complete = COMPLETE_TOPIC,
	 .summary = "Only the topics that match",
	 .help = "Only the topics that match this regular expression or comma-separated list, with "
		 "their ACLs and group offsets; may be repeated."},
	{"exclude-topic", OPT_LIST, AT(excluded_topics), .arg = "pattern",
	 .complete = COMPLETE_TOPIC, .summary = "Exclude the topics that match",
	 .help = "Exclude the topics that match this regular expression or comma-separated "
		 "list; may be repeated."},
	{"exclude", OPT_LIST, AT(exclude), .arg = "parts", .complete = COMPLETE_WORDS,
	 .words = "acls quotas groups", .help = "Exclude acls, quotas or groups; comma-separated."},
	{"cluster-wide", OPT_FLAG, AT(cluster_wide),
	 .help = "Apply default quotas and ACLs even if they affect topics that only the target "
		 "has."},
	{"follow", OPT_FLAG, AT(follow), .brief = 'f',
	 .summary = "Replicate continuously until interrupted",
	 .help = "Replicate new records, topics, partitions and group offsets until "
		 "interrupted."},
	{"verify", OPT_FLAG, AT(verify), .summary = "Compare both clusters",
	 .help = "Compare the records, group offsets, configs, ACLs and quotas of both clusters, "
		 "and list the source's active clients; change nothing."},
	{"strict", OPT_FLAG, AT(strict), .flags = OPT_NEGATABLE, .needs = "verify",
	 .help = "Let --verify pass despite its warnings, such as clients that are still active on "
		 "the source."},
	{"force", OPT_FLAG, AT(force),
	 .summary = "Accept other schemas, exposure, split keys, duplicates",
	 .help = "Migrate records even if they decode with another schema, lose their ACLs or "
		 "split their keys on the target, and accept aborted duplicates there."},
	{"dry-run", OPT_FLAG, AT(dry_run), .summary = "Only show what would be migrated",
	 .help = "Run all checks and show what would be migrated, but change nothing."},
	{"checkpoint-ms", OPT_INT, AT(checkpoint_ms), .arg = "ms", .value = "2000", .min = 1,
	 .unit = OPT_UNIT_MS, .max = 30000, .help = "The interval between commits on the target."},
	{"transactional-id", OPT_STRING, AT(transactional_id), .arg = "id",
	 .help = "The transactional id on the target; defaults to "
		 "kavka-migrate.SOURCE-CLUSTER-ID."},
	{"no-transactions", OPT_FLAG, AT(no_transactions),
	 .help = "Write no transaction markers, which distort timestamp lookups; after a "
		 "failure, the unfinished target topics must be deleted."},
	OPT_END,
};

static const struct example migrate_examples[] = {
	{"kavka migrate --to other:9092 --dry-run", "preview the migration"},
	{"kavka migrate --to other:9092 --follow", "replicate until the cutover"},
	{"kavka migrate --to other:9092", "final run, after stopping the clients"},
	{"kavka migrate --to other:9092 --verify", "compare both clusters"},
	{0},
};

static const struct opt_group migrate_opt_groups[] = {
	{"Migration",
	 "to follow verify strict dry-run force topic exclude-topic exclude cluster-wide"},
	{"Target cluster", "to-config to-profile transactional-id no-transactions checkpoint-ms"},
	{0},
};

const struct command cmd_migrate = {
	.name = "migrate",
	.dialect = JOPT,
	.summary = "move topics and groups to another cluster",
	.opts = migrate_opts,
	.args_size = sizeof(struct migrate_args),
	.run = migrate_run,
	.section = SECTION_CLUSTER,
	.examples = migrate_examples,
	.opt_groups = migrate_opt_groups,
	.most_used = "to to-profile topic exclude-topic exclude follow verify dry-run json",
};

/* ---- Options --------------------------------------------------------------------------------- */

static int migrate_exclude(struct migrate *m, const char *list, struct err *err)
{
	while (*list) {
		struct str word = {list, strcspn(list, ", ")};

		if (str_is(word, "groups"))
			m->has_groups = false;
		else if (str_is(word, "acls"))
			m->sections &= ~(unsigned)SPEC_ACLS;
		else if (str_is(word, "quotas"))
			m->sections &= ~(unsigned)SPEC_QUOTAS;
		else if (word.len > 0)
			return err_set(err, E_USAGE,
				       "--exclude: '%.*s' is not one of acls, quotas, groups",
				       STR(word));
		list += MAX(word.len, (size_t)1);
	}
	return 0;
}

static int migrate_options(struct migrate *m, struct err *err)
{
	const struct migrate_args *args = m->args;
	int rc = output_format(&args->output, &m->format, err);

	m->has_groups = true;
	/* Quotas belong to no topic. */
	m->sections = args->topic ? SPEC_ACLS : SPEC_ACLS | SPEC_QUOTAS;
	for (unsigned i = 0; rc == 0 && i < args->exclude.count; i++)
		rc = migrate_exclude(m, args->exclude.items[i], err);
	if (rc == 0)
		rc = opt_conflict(m->run, "verify", "follow dry-run", err);
	if (rc == 0)
		rc = opt_list_check(&args->topics, "topic", err);
	if (rc == 0)
		rc = topic_selection_init(&m->selection, args->topic, args->exclude_topic,
					  &m->run->arena, err);
	if (rc == 0 && args->transactional_id && !*args->transactional_id)
		rc = err_set(err, E_USAGE, "--transactional-id is empty");
	return rc;
}

static int migrate_connect(struct migrate *m, struct err *err)
{
	struct client_options shared = {.name = MIGRATE_CLIENT_ID};
	struct cluster_args target = m->args->target;
	const char *to = m->args->to && *m->args->to ? m->args->to : NULL;
	struct client_config *config;
	int rc;

	/* A profile's name has no colon. */
	if (to && strchr(to, ':'))
		target.bootstrap_server = to;
	else if (to && target.profile)
		return err_set(err, E_USAGE, "--to and --to-profile both name a profile");
	else if (to)
		target.profile = to;
	if (!connect_names_servers(&target))
		return err_set(err, E_USAGE,
			       "--to is required: the target's host:port, or its profile");
	m->target_args = target;
	m->target_prefix = name_prefix(&target, &m->run->arena);
	m->state_topic =
		str_of(arena_printf(&m->run->arena, "%s" TRANSFER_STATE_TOPIC, m->target_prefix));
	m->target.config = connect_config(&target, CLIENT_PRODUCER, err);
	if (!m->target.config)
		return err_add(err, err->code, "the target");
	config = connect_config(&m->args->cluster, CLIENT_CONSUMER, err);
	rc = config ? connect_open(&m->source, config, shared.name, err) : err->code;
	if (rc < 0)
		return rc;
	shared.loop = client_loop(m->source.client);
	rc = client_new(&m->target.client, m->target.config, &shared, err);
	return rc < 0 ? err_add(err, rc, "the target") : 0;
}

/* ---- The engine's callbacks ------------------------------------------------------------------ */

void migrate_note(struct migrate *m, const char *fmt, ...)
{
	char text[2 * ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	progress_hide();
	output_note(m->run, "%s", text);
}

static void migrate_pass_note(void *ctx, const char *text)
{
	migrate_note(ctx, "%s", text);
}

static void migrate_pass_warning(void *ctx, const char *text)
{
	struct migrate *m = ctx;

	cutover_warn(m, WARN_EVENT, "%s", text);
}

/* Not a warning of the cutover: --verify judges missing records by itself. */
static void migrate_pass_loss(void *ctx UNUSED, const char *text)
{
	warning(WARN_EVENT, "%s", text);
}

static struct str migrate_select(void *ctx, struct str name, struct arena *arena UNUSED)
{
	const struct migrate *m = ctx;

	if (!topic_selection_has(&m->selection, name))
		return STR_NULL;
	/* Such topics are a cluster's own, though Metadata does not mark all of them. */
	if (!m->args->topic && name.len >= 2 && memcmp(name.data, "__", 2) == 0)
		return STR_NULL;
	return name;
}

static void migrate_progress(void *ctx, const struct transfer_totals *totals)
{
	struct migrate *m = ctx;

	/* Only this callback comes between a session's plan and its first record. The retries end
	 * with success or with a signal, which stops the transfer. */
	if (m->args->follow && settings_find_late_topics(m))
		migrate_retry(m, settings_protect_late_topics, true, &(struct err){0});
	m->progress.total = totals->total_offsets;
	m->progress.bytes = totals->byte_count;
	m->progress.note = m->args->follow && totals->done_offsets >= totals->total_offsets
				   ? "up to date"
				   : NULL;
	progress_at(&m->progress, totals->done_offsets);
}

static int migrate_read_groups(struct migrate *m, struct err *err)
{
	const struct transfer *last_run = transfer_is_complete(m->transfer) ? m->transfer : NULL;
	struct transfer_group *groups;
	struct arena arena;
	size_t count;

	if (!m->has_groups)
		return 0;
	arena_init(&arena);

	int rc = transfer_read_groups(m->source.client, last_run, m->groups, m->group_count, &arena,
				      &groups, &count, err);

	/* After a failure, the next attempt still needs the earlier groups. */
	if (rc < 0) {
		arena_fini(&arena);
		return rc;
	}
	arena_fini(&m->group_arena);
	m->group_arena = arena;
	m->groups = groups;
	m->group_count = count;
	m->denied_configs = (struct tally){0};
	m->config_update = (struct group_configs_update){0};
	return 0;
}

static int migrate_move_groups(struct migrate *m, struct err *err)
{
	int rc = transfer_move_groups(m->transfer, m->groups, m->group_count, err);

	return rc < 0 ? rc : settings_move_group_configs(m, err);
}

static int migrate_complete(struct migrate *m, struct err *err)
{
	int rc = timestamps_restore(m, err);

	return rc < 0 ? rc : cutover_inspect(m, err);
}

/* The steps after the records are copied. */
static int migrate_follow_up(void *ctx, struct err *err)
{
	struct migrate *m = ctx;
	/* A topic's ACLs are often created after it. */
	int rc = settings_protect_late_topics(m, err);

	if (rc == 0)
		rc = migrate_read_groups(m, err);
	if (rc == 0)
		rc = migrate_move_groups(m, err);
	if (rc == 0 && transfer_is_complete(m->transfer))
		rc = migrate_complete(m, err);
	if (rc == 0)
		rc = settings_update(m, err);
	return MIN(rc, 0);
}

/* A signal must not interrupt a commit. */
static enum signals_reaction migrate_signalled(void *ctx, int number UNUSED)
{
	struct migrate *m = ctx;

	if (!m->transfer)
		return SIGNALS_INTERRUPT;
	transfer_stop(m->transfer);
	return SIGNALS_DRAIN;
}

/* ---- Steps ----------------------------------------------------------------------------------- */

/* Repeats a step outside of the engine's sessions by the same rule. */
static int migrate_retry(struct migrate *m, int (*step)(void *ctx, struct err *), bool has_started,
			 struct err *err)
{
	struct retry retry = {.is_endless = m->args->follow, .has_started = has_started};

	for (;;) {
		int rc = step(m, err);

		err->code = rc;
		if (rc == 0 || m->signals.caught || !retry_allows(&retry, err))
			return rc;
		migrate_note(m, "%s; retrying", err_message(err));
		if (retry_wait(&retry, m->source.client) < 0)
			return rc;
	}
}

static int migrate_create_transfer(struct migrate *m, struct err *err)
{
	const struct migrate_args *args = m->args;
	struct metadata_response *source;
	int rc = admin_metadata(m->source.client, NULL, 0, &m->run->arena, &source, err);

	if (rc < 0)
		return rc;

	struct str *names = arena_array(&m->run->arena, source->topics_count, sizeof(*names));

	for (int32_t i = 0; i < source->topics_count; i++)
		names[i] = source->topics[i].name;
	topic_selection_resolve(&m->selection, names, source->topics_count);
	m->transactional_id = args->transactional_id
				      ? args->transactional_id
				      : arena_printf(&m->run->arena, "%skavka-migrate.%.*s",
						     m->target_prefix, STR(source->cluster_id));
	m->transfer = transfer_new(&(struct transfer_options){
		.from = m->source.client,
		.to = m->target.client,
		.transactional_id = m->transactional_id,
		.state_topic = m->state_topic,
		.select = migrate_select,
		.scope = arena_printf(&m->run->arena, "%.*s\n%s\n%s", STR(source->cluster_id),
				      args->topic ? args->topic : "",
				      args->exclude_topic ? args->exclude_topic : ""),
		.avoids_transactions = args->no_transactions,
		.awaits_transactions = !args->follow,
		.follows = args->follow && !args->dry_run,
		.is_for_verify = args->verify,
		.commit_ms = args->checkpoint_ms,
		.note = migrate_pass_note,
		.warn = migrate_pass_warning,
		.lost = migrate_pass_loss,
		.created = args->follow && !args->dry_run ? report_created_topic : NULL,
		.failed = args->verify ? NULL : report_failed_topic,
		.progress = migrate_progress,
		.tick = migrate_follow_up,
		.ctx = m,
	});
	m->hazards = (struct hazards){
		.transfer = m->transfer,
		.arena = &m->run->arena,
		.has_all_groups = m->has_groups,
		.refuses = !args->force && !args->verify,
		.report = report_hazard,
		.note = migrate_pass_note,
		.ctx = m,
	};
	return 0;
}

/* Replaces a broker's denial by the list of all missing ACLs. That also covers topics which did not
 * exist at the start, when their ACLs could not be checked. */
static void migrate_explain(struct migrate *m, struct err *err)
{
	struct err denial = {0};

	if (m->transfer && err->code == E_KAFKA && help_exit_code(m->run, err) == EXIT_DENIED &&
	    checks_rights(m, &denial) == E_KAFKA)
		*err = denial;
}

static int migrate_check(void *ctx, struct err *err)
{
	struct migrate *m = ctx;
	struct transfer_topic *const *topics;
	int rc = m->transfer ? 0 : migrate_create_transfer(m, err);

	if (rc < 0)
		return rc;
	rc = migrate_read_groups(m, err);
	if (rc == 0)
		rc = transfer_plan(m->transfer, err);
	if (rc == 0)
		rc = checks_rights_to_start(m, err);
	if (rc == 0)
		rc = checks_visibility(m, err);
	if (rc == 0 && m->args->topic && !m->args->follow &&
	    transfer_topics(m->transfer, &topics) == 0)
		return err_set(err, E_NOT_FOUND, "no topic matches '%s'%s", m->args->topic,
			       filter_hint(&m->run->arena, m->args->topic));
	if (rc == 0 && !m->args->verify)
		rc = transfer_compare_configs(m->transfer, err);
	if (rc == 0 && !m->args->verify)
		rc = settings_check_exposure(m, err);
	if (rc == 0)
		rc = hazards_check_keys(&m->hazards, err);
	if (rc == 0)
		rc = hazards_compare_ids(&m->hazards, registry_env_of(&m->args->cluster),
					 registry_env_of(&m->target_args), err);
	if (rc == 0 && m->args->dry_run)
		rc = transfer_validate(m->transfer, err);
	if (rc == 0 && !m->args->verify && !m->args->dry_run)
		rc = settings_run(m, SETTINGS_PREPARE, err);
	return MIN(rc, 0);
}

/* These three return an exit code, or an error. */
static int migrate_verify(struct migrate *m, struct err *err)
{
	struct transfer_topic *const *topics;
	struct verify_result *results = arena_array(
		&m->run->arena, transfer_topics(m->transfer, &topics) + 1, sizeof(*results));
	int rc = migrate_move_groups(m, err);

	progress_start(&m->progress, "verifying", "offsets", 0);
	if (rc == 0)
		rc = transfer_verify(m->transfer, results, err);
	progress_end(&m->progress);
	if (rc == 0)
		rc = cutover_check(m, err);
	if (rc == 0)
		rc = settings_run(m, SETTINGS_SHOW, err);
	if (rc < 0)
		return rc;
	return report_verification(m, results, rc) ? EXIT_OK : EXIT_FAILED;
}

static int migrate_show(struct migrate *m, struct err *err)
{
	int rc = migrate_move_groups(m, err);

	if (rc == 0)
		rc = cutover_inspect(m, err);
	if (rc == 0)
		rc = settings_run(m, SETTINGS_SHOW, err);
	if (rc < 0)
		return rc;
	return report_migration(m) ? EXIT_OK : EXIT_PARTIAL;
}

static int migrate_prepare(void *ctx, struct err *err)
{
	struct migrate *m = ctx;
	int rc = timestamps_suspend(m, err);

	/* A run that follows has no end at which it could warn. */
	if (rc < 0 || !m->args->follow)
		return rc;
	rc = cutover_inspect(m, err);
	if (rc == 0)
		report_hazards(m);
	m->findings = NULL; /* the topics will change */
	return rc;
}

static int migrate_write(struct migrate *m, struct err *err)
{
	bool is_whole;
	const char *change = "overwrite configs and group offsets with those of the source";
	int rc = guard_announce(m->target.client, change, true, err);

	if (rc == 0)
		rc = migrate_retry(m, migrate_prepare, true, err);
	if (rc < 0)
		return rc;
	progress_start(&m->progress, "migrating", "offsets", 0);
	rc = transfer_run(m->transfer, err);
	progress_end(&m->progress);
	if (m->exposure.code < 0) {
		*err = m->exposure;
		return err->code;
	}
	if (rc == 0 && !m->signals.caught)
		rc = migrate_retry(m, migrate_follow_up, true, err);
	if (rc < 0)
		return rc;
	is_whole = report_migration(m);
	is_whole &= report_losses(m);
	if (!m->signals.caught && transfer_is_complete(m->transfer) &&
	    transfer_acknowledge_losses(m->transfer, err) < 0)
		migrate_note(m, "%s; the next run may report these losses again", err_message(err));
	return is_whole ? EXIT_OK : EXIT_PARTIAL;
}

static int migrate_clusters(struct migrate *m)
{
	struct err err = {0};
	int rc;

	signals_start(&m->signals, m->source.client);
	m->signals.other_client = m->target.client;
	m->signals.react = migrate_signalled;
	m->signals.ctx = m;
	rc = migrate_retry(m, migrate_check, false, &err);
	if (rc == 0)
		report_selection(m);
	if (rc == 0 && m->args->verify)
		rc = migrate_verify(m, &err);
	else if (rc == 0)
		rc = m->args->dry_run ? migrate_show(m, &err) : migrate_write(m, &err);
	if (rc == EXIT_OK &&
	    (m->may_miss_topics || (m->selection.unmatched_count > 0 && !m->args->follow)))
		rc = EXIT_PARTIAL;
	if (rc < 0) {
		err.code = rc;
		migrate_explain(m, &err);
		rc = help_failure(m->run, &err);
		if (m->transfer && transfer_totals(m->transfer)->record_count > 0)
			rc = EXIT_PARTIAL;
	}
	signals_stop(&m->signals);
	return signals_exit_code(&m->signals, rc);
}

static int migrate_run(struct run *run, void *data)
{
	struct migrate_args *args = data;
	struct migrate m = {.run = run, .args = args};
	struct err err = {0};
	int code;

	args->topic = opt_list_join(&args->topics, &run->arena);
	args->exclude_topic = opt_list_join(&args->excluded_topics, &run->arena);
	arena_init(&m.group_arena);
	if (migrate_options(&m, &err) < 0 || migrate_connect(&m, &err) < 0)
		code = err.code == E_USAGE ? help_usage(run, &err) : help_failure(run, &err);
	else
		code = migrate_clusters(&m);
	transfer_free(m.transfer);
	connect_close(&m.target);
	connect_close(&m.source);
	topic_selection_fini(&m.selection);
	arena_fini(&m.group_arena);
	free(m.late_topics);
	return code;
}
