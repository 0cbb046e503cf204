/* Checks the option combinations of `groups`. apache.c has the rules that Apache's tools add. */
#include "cmd/groups/groups_int.h"

#include "base/mem.h"
#include "client/admin.h"
#include "output/print.h"

#include <string.h>

bool groups_given(const struct run *run, const char *name)
{
	return opt_has(run->command, name) && opt_given(run, name);
}

bool groups_has_scope(const struct groups_args *args)
{
	return args->groups.count > 0 || args->all_groups;
}

/* ---- Under every name --------------------------------------------------------------------- */

static int check_describe(const struct groups *g, struct err *err)
{
	if (opt_given_count(g->run, "members offsets state") + g->args->topology > 1)
		return err_set(err, E_USAGE,
			       "Option [describe] takes at most one of these options: "
			       "[members], [offsets], [state]%s",
			       g->args->topology || g->types == GROUPS_STREAMS ? ", [topology]"
									       : "");
	if (g->args->state)
		return err_set(err, E_USAGE, "Option [describe] does not take a value for [state]");
	return 0;
}

/* Not every tool has all of them. */
static const char *const scenarios[] = {"to-offset",   "to-datetime", "by-duration",
					"to-earliest", "to-latest",   "shift-by",
					"from-file",   "to-current",  "to"};

static bool check_has_scenario(const struct run *run)
{
	for (unsigned i = 0; i < ARRAY_LEN(scenarios); i++)
		if (groups_given(run, scenarios[i]))
			return true;
	return false;
}

/* At most one. */
static int check_scenarios(const struct run *run, struct err *err)
{
	const char *first = NULL;

	for (unsigned i = 0; i < ARRAY_LEN(scenarios); i++) {
		if (!groups_given(run, scenarios[i]))
			continue;
		if (first)
			return opt_conflict(run, first, scenarios[i], err);
		first = scenarios[i];
	}
	return 0;
}

static int check_reset(const struct groups *g, struct err *err)
{
	if (!groups_has_scope(g->args))
		return err_set(err, E_USAGE,
			       "Option [reset-offsets] takes one of these options: "
			       "[group], [all-groups]");
	return check_scenarios(g->run, err);
}

static int check_delete(const struct groups *g, struct err *err)
{
	if (g->args->topics.count == 0)
		return 0;
	return err_set(err, E_USAGE, "%s topic-specific offset deletion from a %s group.",
		       g->types == GROUPS_STREAMS ? "Kafka Streams does not support"
						  : "The consumer does not support",
		       groups_noun(g->types));
}

static int check_delete_offsets(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;
	bool is_streams = g->types == GROUPS_STREAMS;
	bool has_all = args->all_topics && (is_streams || !g->run->is_apache);

	if (args->groups.count > 0 && (args->topics.count > 0 || has_all))
		return 0;
	return err_set(err, E_USAGE,
		       is_streams ? "Option [delete-offsets] takes the [group] and one of these "
				    "options: [all-input-topics], [input-topic]"
				  : "Option [delete-offsets] takes the following options: [group], "
				    "[topic]");
}

static int check_peek(const struct groups *g, struct err *err)
{
	const struct opt *peek = opt_find(g->run->command->opts, "peek", strlen("peek"));

	if (g->args->peek && g->args->groups.count != 1)
		return err_set(err, E_USAGE, "--peek requires exactly one %s",
			       g->run->verb ? "group" : "--group");
	if (g->args->peek && opt_conflict(g->run, "format", "output json", err) < 0)
		return E_USAGE;
	if (g->args->peek)
		return opt_conflict(g->run, "peek", "execute dry-run export all-topics", err);
	for (const struct opt *o = peek; o && o->name; o++)
		if (opt_given(g->run, o->name))
			return err_set(err, E_USAGE, "--%s requires --peek", o->name);
	return 0;
}

int groups_check_mode(const struct groups *g, struct err *err)
{
	if (check_peek(g, err) < 0)
		return E_USAGE;
	if (g->args->reset_offsets && g->args->dry_run && g->args->execute)
		return err_set(
			err, E_USAGE,
			"Option [reset-offsets] only accepts one of [execute] and [dry-run]");
	return 0;
}

int groups_check_action(const struct groups *g, struct err *err)
{
	if (g->args->describe)
		return check_describe(g, err);
	if (g->args->delete)
		return check_delete(g, err);
	if (g->args->delete_offsets)
		return check_delete_offsets(g, err);
	return g->args->reset_offsets ? check_reset(g, err) : 0;
}

int groups_check_conflicts(const struct groups *g, struct err *err)
{
	int rc = opt_conflict(g->run, "watch", "members state", err);

	if (rc == 0)
		rc = opt_conflict(g->run, "age", "members", err);
	if (rc == 0 && g->args->topology)
		rc = opt_conflict(g->run, "age", "topology", err);
	if (rc == 0)
		rc = opt_conflict(g->run, "group", "all-groups list", err);
	return rc;
}

/* ---- Under kavka's name ------------------------------------------------------------------- */

static int check_type(const struct groups *g, struct err *err)
{
	if (g->args->list || !opt_given(g->run, "type"))
		return 0;
	/* An empty type, as from an unset variable, must not change all groups of every type. */
	return g->args->type && (*g->args->type || g->args->describe || !g->args->all_groups)
		       ? 0
		       : err_set(err, E_USAGE,
				 "--type requires a value: classic, consumer, share or streams");
}

/* Precedes groups_check_action(), whose messages are Apache's. */
static int check_own_action(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;
	const struct run *run = g->run;

	if ((args->describe || args->delete || args->reset_offsets) && !groups_has_scope(args))
		return err_set(err, E_USAGE, "--%s requires %s or --all-groups",
			       verb_given(run)->action, run->verb ? "a group" : "--group GROUP");
	if (args->list && args->groups.count > 0 && run->verb)
		return err_set(err, E_USAGE, "--list takes no group");
	if (args->delete_offsets &&
	    (args->groups.count == 0 || (args->topics.count == 0 && !args->all_topics)))
		return err_set(err, E_USAGE, "--delete-offsets requires a group and --topic");
	if (args->describe && args->state)
		return err_set(err, E_USAGE, "--state takes no value with --describe");
	if (opt_given_count(run, "members offsets state topology") > 1)
		return err_set(err, E_USAGE,
			       "--members, --offsets, --state and --topology cannot be combined");
	if (args->reset_offsets)
		return opt_conflict(run, "execute", "dry-run", err);
	return opt_conflict(run, "topic", "delete", err);
}

static void check_ignored(const struct run *run, const char *option, const char *condition)
{
	if (opt_given(run, option))
		print_error("%s: warning: --%s has no effect %s\n", run->name, option, condition);
}

/* Released versions accept these combinations. */
static void check_effects(const struct groups *g)
{
	const struct groups_args *args = g->args;

	if (!args->reset_offsets) {
		for (unsigned i = 0; i < ARRAY_LEN(scenarios); i++)
			check_ignored(g->run, scenarios[i], "except in a reset");
		check_ignored(g->run, "export", "except in a reset");
		if (args->dry_run)
			check_ignored(g->run, "execute", "with --dry-run");
	} else if (args->from_file) {
		check_ignored(g->run, "topic", "with --from-file, which selects the partitions");
	} else if (args->topics.count > 0) {
		check_ignored(g->run, "all-topics", "with --topic");
	}
}

static int check_own(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;
	const struct run *run = g->run;
	int rc;

	if (check_type(g, err) < 0 || check_own_action(g, err) < 0 || groups_check_mode(g, err) < 0)
		return E_USAGE;
	rc = groups_check_action(g, err);
	if (rc == 0)
		rc = opt_conflict(run, "dry-run", "delete-offsets", err);
	if (rc == 0 && args->delete_offsets)
		rc = opt_conflict(run, "all-topics", "topic", err);
	if (rc == 0)
		rc = groups_check_conflicts(g, err);
	if (rc == 0)
		rc = opt_conflict(run, "all-groups", "list delete-offsets", err);
	if (rc == 0)
		rc = opt_conflict(run, "topic", "describe", err);
	if (rc == 0)
		check_effects(g);
	if (rc == 0 && args->reset_offsets && !args->dry_run && !args->execute &&
	    check_has_scenario(run))
		print_error("kavka groups: dry run; add --execute to apply it\n");
	return rc;
}

/* Whether the word is on the command line other than as the value of -g or --group. */
static bool check_is_operand(const struct run *run, struct str word)
{
	bool is_value = false;

	for (int i = 0; i < run->argc; i++) {
		const char *arg = run->argv[i], *name = arg + strspn(arg, "-");

		if (!is_value && str_is(word, arg))
			return true;
		is_value = name > arg && *name && strncmp(name, "group", strlen(name)) == 0;
	}
	return false;
}

int groups_check_reset_operands(const struct groups *g, const struct group_view *views,
				size_t count, struct err *err)
{
	const struct groups_args *args = g->args;

	if (g->policy.requires_reset_scope || args->groups.count < 2 || args->topics.count > 0 ||
	    args->all_topics || args->from_file)
		return 0;
	for (const struct group_view *v = views; v < views + count; v++) {
		bool is_group = !v->error && v->state.len > 0 && !str_is(v->state, "Dead");
		const char *colon = memchr(v->id.data, ':', v->id.len);
		struct str topic = {v->id.data, colon ? (size_t)(colon - v->id.data) : v->id.len};
		struct metadata_response *metadata;
		int rc;

		if (is_group || !check_is_operand(g->run, v->id))
			continue;
		rc = admin_metadata(g->client, &topic, 1, g->arena, &metadata, err);
		if (rc < 0)
			return rc;
		if (metadata->topics_count > 0 && metadata->topics[0].error_code == KERR_NONE)
			return err_set(err, E_USAGE,
				       "%.*s is a topic, but operands are groups: write --topic "
				       "%.*s to reset only that, or add --all-topics",
				       STR(topic), STR(v->id));
	}
	return 0;
}

/* ---- All checks --------------------------------------------------------------------------- */

int groups_check(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;
	const struct run *run = g->run;

	if (!args->validate_regex && !connect_has_server(run))
		return opt_require(run, "bootstrap-server", err);
	if (args->list + args->describe + args->peek + args->delete + args->reset_offsets +
		    args->delete_offsets + (args->validate_regex != NULL) !=
	    1)
		return err_set(err, E_USAGE,
			       "Command must include exactly one action: --list, "
			       "--describe, --delete, --reset-offsets, %s",
			       g->types == GROUPS_SHARE     ? "--delete-offsets."
			       : g->types == GROUPS_STREAMS ? "or --delete-offsets."
							    : "--delete-offsets, --validate-regex");
	return run->is_apache ? groups_apache_check(g, err) : check_own(g, err);
}
