/* Checks the option combinations of `groups`. apache.c has the rules that Apache's tools add. */
#include "cmd/groups/groups_int.h"

#include "base/mem.h"
#include "client/admin/admin.h"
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
static const char *const scenarios[] = {"to-offset", "to-datetime", "by-duration", "to-earliest",
					"to-latest", "shift-by",    "from-file",   "to-current",
					"to",        "to-group"};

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
	bool has_all = args->all_topics && !g->policy.requires_named_topics;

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
	const struct run *run = g->run;

	if (verb_is(run, "peek") && g->args->groups.count != 1)
		return err_set(err, E_USAGE, "%s%s requires exactly one %s", VERB_TYPED(run),
			       run->verb_word ? "group" : "--group");
	if (verb_is(run, "peek")) {
		if (opt_conflict(run, "format", "output json", err) < 0 ||
		    groups_check_conflicts(g, err) < 0)
			return E_USAGE;
		return verb_check(run, VERB_FIRST, err);
	}
	for (const struct opt *o = run->command->opts; !run->verb_word && o->name; o++)
		if (verb_refuses(run, o) && verb_of_option(run->command, o)->act == groups_run_peek)
			return err_set(err, E_USAGE, "--%s requires --peek", o->name);
	return 0;
}

static int check_remove_members(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;

	if (verb_check(g->run, OPTION_FIRST, err) < 0)
		return E_USAGE;
	if (args->groups.count == 1 && (args->member_ids.count > 0) != args->all_members)
		return 0;
	return err_set(err, E_USAGE,
		       "%s%s requires one group, and either --member or --all-members",
		       VERB_TYPED(g->run));
}

int groups_check_mode(const struct groups *g, struct err *err)
{
	if (check_peek(g, err) < 0)
		return E_USAGE;
	if (verb_is(g->run, "remove-members"))
		return check_remove_members(g, err);
	if (verb_is(g->run, "reset") && g->args->dry_run && g->args->execute)
		return err_set(
			err, E_USAGE,
			"Option [reset-offsets] only accepts one of [execute] and [dry-run]");
	return 0;
}

int groups_check_action(const struct groups *g, struct err *err)
{
	if (verb_is(g->run, "describe"))
		return check_describe(g, err);
	if (verb_is(g->run, "delete"))
		return check_delete(g, err);
	if (verb_is(g->run, "delete-offsets"))
		return check_delete_offsets(g, err);
	return verb_is(g->run, "reset") ? check_reset(g, err) : 0;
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
	if (rc == 0 && g->args->regex)
		rc = opt_conflict(g->run, "regex", "group all-groups", err);
	return rc;
}

/* ---- Under kavka's name ------------------------------------------------------------------- */

static int check_type(const struct groups *g, struct err *err)
{
	if (verb_is(g->run, "list") || !opt_given(g->run, "type"))
		return 0;
	/* An empty type, as from an unset variable, must not change all groups of every type. */
	return g->args->type && (*g->args->type || verb_is(g->run, "describe") ||
				 !g->args->all_groups)
		       ? 0
		       : err_set(err, E_USAGE,
				 "--type requires a value: classic, consumer, share or streams");
}

/* Precedes groups_check_action(), whose messages are Apache's. */
static int check_own_action(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;
	const struct run *run = g->run;

	if (verb_is(run, "delete") && opt_given(run, "state")) {
		if (!args->state || !str_eq_nocase(str_of(args->state), STR_LIT("empty")))
			return err_set(err, E_USAGE, "%s%s takes only --state empty",
				       VERB_TYPED(run));
		if (args->groups.count > 0)
			return err_set(err, E_USAGE,
				       "--state selects among all groups, or those of --regex, "
				       "and takes no group");
	}
	if (verb_is(run, "describe") &&
	    opt_conflict(run, "topic", "members state topology", err) < 0)
		return E_USAGE;
	if (verb_is(run, "describe delete reset") && !groups_has_scope(args))
		return err_set(err, E_USAGE, "%s%s requires %s or --all-groups", VERB_TYPED(run),
			       run->verb_word ? "a group" : "--group GROUP");
	if (verb_is(run, "list") && args->groups.count > 0 && run->verb_word)
		return err_set(err, E_USAGE, "%s takes no group", run->verb_word);
	if (verb_is(run, "delete-offsets") &&
	    (args->groups.count == 0 || (args->topics.count == 0 && !args->all_topics)))
		return err_set(err, E_USAGE, "%s%s requires a group and --topic", VERB_TYPED(run));
	if (verb_is(run, "describe") && args->state)
		return err_set(err, E_USAGE, "--state takes no value with %s%s", VERB_TYPED(run));
	if (opt_given_count(run, "members offsets state topology") > 1)
		return err_set(err, E_USAGE,
			       "--members, --offsets, --state and --topology cannot be combined");
	return verb_is(run, "reset") ? opt_conflict(run, "execute", "dry-run", err) : 0;
}

static int check_own(const struct groups *g, struct err *err)
{
	const struct groups_args *args = g->args;
	const struct run *run = g->run;
	int rc;

	if (check_type(g, err) < 0 || check_own_action(g, err) < 0 || groups_check_mode(g, err) < 0)
		return E_USAGE;
	rc = groups_check_conflicts(g, err);
	if (rc == 0)
		rc = verb_check(run, OPTION_FIRST, err);
	if (rc == 0)
		rc = groups_check_action(g, err);
	if (rc == 0)
		rc = opt_conflict(run, "topic", "all-topics from-file", err);
	if (rc < 0 || !verb_is(run, "reset"))
		return rc;
	if (!check_has_scenario(run))
		return err_set(err, E_USAGE,
			       "%s%s requires --to POSITION, --shift-by or --from-file",
			       VERB_TYPED(run));
	if (reset_parse_target(g, &(struct place){}, err) < 0)
		return E_USAGE;
	if (!args->dry_run && !args->execute)
		print_error("kavka groups: dry run; add --execute to apply it\n");
	return 0;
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
	const char *one_action =
		arena_printf(g->arena,
			     "Command must include exactly one action: --list, --describe, "
			     "--delete, --reset-offsets, %s",
			     g->types == GROUPS_SHARE     ? "--delete-offsets."
			     : g->types == GROUPS_STREAMS ? "or --delete-offsets."
							  : "--delete-offsets, --validate-regex");

	if (!args->validate_regex && !connect_has_server(run))
		return opt_require(run, "bootstrap-server", err);
	if (args->validate_regex && run->verb)
		return err_set(err, E_USAGE, "%s", one_action);
	if (!args->validate_regex && verb_require_one(run, one_action, err) < 0)
		return E_USAGE;
	return run->is_apache ? groups_apache_check(g, err) : check_own(g, err);
}
