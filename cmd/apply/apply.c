/* apply: makes a cluster match configuration files. */
#include "cmd/apply/apply_int.h"
#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/admin/risks.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/terminal/confirm.h"

#include "client/guard/guard.h"
#include "cluster/proposal.h"
#include "output/print.h"
#include "pattern/filter.h"

#include <stdlib.h>

struct apply_args {
	struct cluster_args cluster;
	struct spec_selection_args selection;
	struct opt_list files;
	bool dry_run, prune, yes, force, json, quiet;
};

static int apply_run(struct run *run, void *data);

#define AT(field) offsetof(struct apply_args, field)

static const struct opt apply_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_SELECTION,
	{"file", OPT_LIST, AT(files), .arg = "file", .brief = 'f', .complete = COMPLETE_FILE,
	 .summary = "A YAML or JSON file, a directory, or - for stdin",
	 .help = "A YAML or JSON file, a directory of them, or - for stdin; may be repeated."},
	{"dry-run", OPT_FLAG, AT(dry_run),
	 .help = "Print and validate the plan but change nothing; exit with 8 if it is not empty."},
	{"prune", OPT_FLAG, AT(prune), .summary = "Also delete resources missing from the files",
	 .help = "Also delete the topics, configs, ACLs and quotas missing from the files."},
	{"yes", OPT_FLAG, AT(yes), .brief = 'y', .help = "Prune without asking for confirmation."},
	OPT_FORCE,
	{"json", OPT_FLAG, AT(json), .help = "Print one JSON object per change, with its result."},
	{"quiet", OPT_FLAG, AT(quiet), .help = "Print the plan and errors only."},
	OPT_END,
};

static const struct example apply_examples[] = {
	{"kavka apply cluster.yaml", "apply the differences"},
	{"kavka apply cluster.yaml --dry-run", "only show the plan; exit 8 on drift"},
	{"kavka apply cluster.yaml --prune", "also delete unlisted resources"},
	{0},
};

static const struct opt_group apply_opt_groups[] = {
	{"Plan", "file dry-run prune yes force topic only"},
	{0},
};

const struct command cmd_apply = {
	.name = "apply",
	.object = "file",
	.summary = "make the cluster match a YAML or JSON file",
	.section = SECTION_CLUSTER,
	.examples = apply_examples,
	.opt_groups = apply_opt_groups,
	.opts = apply_opts,
	.args_size = sizeof(struct apply_args),
	.run = apply_run,
};

struct apply {
	struct run *run;
	const struct apply_args *args;
	const char *topic_pattern; /* of all --topic options; NULL: none */
	struct spec spec;
	struct spec_plan plan;
	struct step_line line;
};

/* ---- The files ------------------------------------------------------------------------------- */

/* Converts values with units, such as "7d" and "10MB", as kavka topics and kavka configs do. */
static void apply_convert_units(struct spec *spec, enum config_resource resource,
				const struct spec_configs *configs)
{
	for (size_t i = 0; i < configs->count; i++)
		configs->items[i].value = config_number(
			&spec->arena, resource, configs->items[i].name, configs->items[i].value);
}

static int apply_load(struct apply *a, struct err *err)
{
	const struct opt_list *files = &a->args->files;
	struct spec *spec = &a->spec;
	struct spec_query query = {0};
	int rc = selection_parse(&a->args->selection, &a->run->arena, &query, err);

	if (rc == 0 && files->count == 0)
		rc = err_set(err, E_USAGE, "a file, a directory, or - for stdin is required");
	if (rc == 0)
		rc = spec_load(spec, files->items, files->count, err);
	if (rc == 0)
		rc = spec_select(spec, query.sections, query.topic_pattern, err);
	if (rc < 0)
		return rc;
	a->topic_pattern = query.topic_pattern;
	if (!output_is_quiet())
		spec_print_messages(a->run->name, &spec->notes);
	if (spec->sections == 0)
		return err_set(err, E_INVALID, "nothing to apply: the input has no %s",
			       query.sections == SPEC_ALL && !query.topic_pattern
				       ? "topics, acls, quotas or brokers"
				       : "section that is selected");
	if (query.topic_pattern && !a->args->prune && spec->topic_count + spec->acl_count == 0)
		return err_set(err, E_NOT_FOUND, "nothing in the input matches '%s'%s",
			       query.topic_pattern, filter_hint(&spec->arena, query.topic_pattern));
	for (size_t i = 0; i < spec->topic_count; i++)
		apply_convert_units(spec, CONFIG_RESOURCE_TOPIC, &spec->topics[i].configs);
	for (size_t i = 0; i < spec->broker_count; i++)
		apply_convert_units(spec, CONFIG_RESOURCE_BROKER, &spec->brokers[i].configs);
	return 0;
}

/* ---- The plan -------------------------------------------------------------------------------- */

static void apply_print_notes(struct apply *a)
{
	if (!output_is_quiet())
		spec_print_messages(a->run->name, &a->plan.notes);
	a->plan.notes.count = 0;
}

static void apply_print_plan(struct apply *a, bool is_valid)
{
	const struct spec_plan *plan = &a->plan;
	size_t counts[SPEC_DELETE + 1] = {0};

	if (!a->args->json)
		spec_plan_print(plan);
	for (size_t i = 0; i < plan->change_count; i++)
		counts[plan->changes[i].action]++;
	if (!a->args->json && is_valid && plan->change_count == 0)
		output_say("No changes.\n");
	else if (!a->args->json && is_valid)
		output_say("Plan: %zu to create, %zu to update, %zu to delete.\n",
			   counts[SPEC_CREATE], counts[SPEC_UPDATE], counts[SPEC_DELETE]);
	if (!output_is_quiet())
		spec_print_messages(a->run->name, &plan->present.notes);
	apply_print_notes(a);
	if (is_valid && !a->args->prune && plan->surplus_count > 0)
		output_note(a->run,
			    "the cluster has %zu more item%s than the input; --prune --dry-run "
			    "lists %s",
			    plan->surplus_count, plan->surplus_count == 1 ? "" : "s",
			    plan->surplus_count == 1 ? "it" : "them");
}

static void apply_propose(struct proposal *proposal, const struct spec_change *change)
{
	enum config_resource type = CONFIG_RESOURCE_BROKER;
	struct str name = STR_LIT("");

	if (change->section == SPEC_ACLS && change->action == SPEC_CREATE && !change->is_forced)
		proposal_add(proposal, (struct proposed){PROPOSE_ADD_ACL, .acl = change->acl});
	if (change->section == SPEC_ACLS && change->action == SPEC_DELETE)
		proposal_add(proposal, (struct proposed){PROPOSE_REMOVE_ACLS, .acl = change->acl});
	if (change->section == SPEC_TOPICS) {
		type = CONFIG_RESOURCE_TOPIC;
		name = change->topic->name;
	} else if (change->section != SPEC_BROKERS || change->broker->id != SPEC_BROKER_DEFAULT) {
		return;
	}
	if (type == CONFIG_RESOURCE_TOPIC && change->action == SPEC_DELETE) {
		proposal_add(proposal, (struct proposed){PROPOSE_DELETE_RECORDS, name,
							 ALL_PARTITIONS, .number = -1});
		return;
	}
	if (type == CONFIG_RESOURCE_TOPIC && change->action == SPEC_CREATE) {
		struct proposed new = {PROPOSE_NEW_TOPIC, name,
				       .number = change->topic->replication_factor};

		for (size_t i = 0; i < change->config_count; i++) {
			new.name = change->configs[i].name;
			new.value = change->configs[i].after;
			proposal_add(proposal, new);
		}
		return;
	}
	if (change->partitions_before > 0)
		proposal_add(proposal, (struct proposed){PROPOSE_PARTITION_COUNT, name,
							 .number = change->topic->partition_count});
	for (size_t i = 0; i < change->config_count; i++)
		risks_propose_config(proposal, type, name, change->configs[i].name,
				     change->configs[i].after);
}

static int apply_check_risks(const struct apply *a, struct client *client, struct err *err)
{
	struct proposal proposal = {.arena = &a->run->arena};

	for (size_t i = 0; i < a->plan.change_count; i++) {
		const struct spec_change *change = &a->plan.changes[i];

		if (change->section == SPEC_QUOTAS && change->action != SPEC_DELETE &&
		    !a->args->force && config_check_user(change->quota->names[SPEC_USER], err) < 0)
			return err_add(err, E_INVALID, "%s:%u", change->place.file,
				       change->place.line);
		apply_propose(&proposal, change);
	}
	return risks_check(a->run, client, &proposal, err);
}

static int apply_confirm(struct apply *a, struct client *client, struct err *err)
{
	const struct spec_plan *plan = &a->plan;
	size_t topic_count = 0;
	const char *what;

	if (guard_is_active(client)) {
		int rc = spec_guard(&a->plan, client, err);

		/* A confirmation given to the guard also covers pruning. */
		if (rc < 0 || !guard_is_active(client))
			return rc;
	}
	if (!a->args->prune || a->args->yes || plan->surplus_count == 0)
		return 0;
	for (size_t i = 0; i < plan->change_count; i++)
		topic_count += plan->changes[i].section == SPEC_TOPICS &&
			       plan->changes[i].action == SPEC_DELETE;
	what = arena_printf(&a->run->arena, "%zu item%s", plan->surplus_count,
			    plan->surplus_count == 1 ? "" : "s");
	if (topic_count > 0)
		what = arena_printf(&a->run->arena, "%s, including %zu topic%s with all records",
				    what, topic_count, topic_count == 1 ? "" : "s");
	/* With --json, the plan has not been shown. */
	if (a->args->json || !confirm_is_possible())
		return err_set(err, E_INVALID, "nothing was changed: add --yes to delete %s", what);
	if (!confirm(arena_printf(&a->run->arena, "Delete %s?", what)))
		return err_set(err, E_INTERRUPTED, "nothing was changed");
	return 0;
}

static void apply_print_problems(struct apply *a)
{
	struct spec_messages *problems = &a->plan.problems;
	struct arena *arena = &a->run->arena;

	for (size_t i = 0; i < problems->count; i++) {
		struct spec_message *m = &problems->items[i];

		if (m->advice)
			m->text = arena_printf(arena, "%s: %s", m->text,
					       advice_line(arena, &a->args->cluster, m->advice));
	}
	spec_print_messages(a->run->name, problems);
}

/* Returns the exit code. */
static int apply_execute(struct apply *a, struct client *client)
{
	const struct spec_plan_options options = {
		.prunes = a->args->prune,
		.topic_pattern = a->topic_pattern,
		.config_meant = config_meant,
		.config_of_topics = config_of_topics,
		.progress = &a->line.hook,
	};
	struct spec_plan *plan = &a->plan;
	struct err err = {0};
	int rc = spec_plan(plan, &a->spec, client, &options, &err);
	bool applies = rc == 0 && !a->args->dry_run && plan->change_count > 0;

	step_line_end(&a->line);
	apply_print_plan(a, rc == 0);
	if (rc == 0)
		rc = apply_check_risks(a, client, &err);
	if (rc == 0 && applies)
		rc = apply_confirm(a, client, &err);
	applies = applies && rc == 0;
	/* A plan that could not be shown is not applied. The frame reports the failure. */
	if (print_flush() < 0)
		return EXIT_FAILED;
	if (applies)
		rc = spec_apply(plan, client, &a->line.hook, &err);
	step_line_end(&a->line);
	if (a->args->json)
		spec_plan_print_json(plan, applies);
	apply_print_notes(a);
	apply_print_problems(a);
	if (rc < 0 && plan->applied_count > 0) {
		print_error("%s: %s; %zu of %zu changes were applied, and another run continues\n",
			    a->run->name, err_message(&err), plan->applied_count,
			    plan->change_count);
		return EXIT_PARTIAL;
	}
	if (rc < 0)
		return help_failure(a->run, &err);
	if (applies && !a->args->json)
		output_say("Applied %zu change%s.\n", plan->change_count,
			   plan->change_count == 1 ? "" : "s");
	return a->args->dry_run && plan->change_count > 0 ? EXIT_DRIFT : EXIT_OK;
}

static int apply_run(struct run *run, void *data)
{
	struct apply a = {.run = run, .args = data};
	struct connection connection;
	struct err err = {0};
	int rc, code;

	spec_init(&a.spec);
	step_line_init(&a.line);
	rc = apply_load(&a, &err);
	if (rc == 0)
		rc = connect_admin(&connection, &a.args->cluster, &err);
	if (rc == 0) {
		/* With --prune, a name that is absent from the files selects a topic to delete. */
		bool is_matched = a.args->prune ||
				  selection_check(&a.args->selection, run, &a.spec, a.args->json);

		code = apply_execute(&a, connection.client);
		if (code == EXIT_OK && !is_matched)
			code = EXIT_PARTIAL;
		spec_plan_fini(&a.plan);
		connect_close(&connection);
	} else {
		code = rc == E_USAGE ? help_usage(run, &err) : help_failure(run, &err);
	}
	spec_fini(&a.spec);
	return code;
}
