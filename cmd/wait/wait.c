/* wait: blocks until conditions on a cluster hold (monitor/conditions.h). */
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/process/signals.h"
#include "cmd/cli/terminal/progress.h"
#include "cmd/wait/groups.h"
#include "cmd/wait/records.h"

#include "base/clock.h"
#include "base/units.h"
#include "base/warning.h"
#include "client/transient.h"
#include "monitor/conditions.h"
#include "monitor/lag.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <string.h>

/* The pause between checks is a fraction of the time waited so far, within these bounds. */
#define PAUSE_DIVISOR 10
#define PAUSE_MS_MIN 50
#define PAUSE_MS_MAX 1000
/* A check that the timeout cuts off sooner than this is less informative than the one before it. */
#define CHECK_MS_MIN 1000
/* A century. */
#define FOREVER_MS (INT64_C(100) * 365 * 24 * 60 * 60 * 1000)

static int wait_run(struct run *run, void *data);

struct wait_args {
	struct cluster_args cluster;
	struct output_args output;
	struct opt_list topics, groups;
	const char *timeout, *interval, *safe_to_stop, *regex;
	int64_t brokers, members, max_lag;
	bool ready, in_sync, stable, caught_up, once, all_groups;
	struct wait_records records;
	struct selection_args selection;
	struct registry_args registry;
};

#define AT(field) offsetof(struct wait_args, field)
#define GROUP_OPT_NAMES "group all-groups regex"

static const struct opt wait_opts[] = {
	OPTS_CLUSTER,
	OPTS_PROPERTY,
	OPTS_OUTPUT,
	{"ready", OPT_FLAG, AT(ready), .summary = "Wait until a topic could be created",
	 .help = "Wait until every live broker responds and a topic could be created; the "
		 "default without another condition."},
	{"brokers", OPT_INT, AT(brokers), .arg = "count", .min = 1, .max = INT32_MAX,
	 .help = "Wait until at least this many brokers are live."},
	{"topic", OPT_LIST, AT(topics), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .summary = "Wait until this topic exists and has leaders",
	 .help = "Wait until this topic exists and has leaders, and limit --in-sync, "
		 "--safe-to-stop and --caught-up to it; may be repeated."},
	{"in-sync", OPT_FLAG, AT(in_sync), .help = "Wait until all replicas are in sync."},
	{"safe-to-stop", OPT_STRING, AT(safe_to_stop), .arg = "ids",
	 .summary = "Wait until these nodes can stop without an outage",
	 .help = "Wait until stopping these nodes, separated by commas, would leave every "
		 "partition writable and the quorum intact."},
	{"group", OPT_LIST, AT(groups), .arg = "group", .brief = 'g', .old = "G",
	 .complete = COMPLETE_GROUP,
	 .help = "The group for --stable and --caught-up; may be repeated."},
	{"all-groups", OPT_FLAG, AT(all_groups), .summary = "Each group that reads a topic",
	 .help = "Instead of --group, each group that reads a topic, or one of --topic."},
	{"regex", OPT_STRING, AT(regex), .arg = "regex",
	 .help = "As --all-groups, but only the groups whose whole name matches."},
	{"stable", OPT_FLAG, AT(stable), .needs = GROUP_OPT_NAMES,
	 .help = "Wait until the group has members and is not rebalancing."},
	{"members", OPT_INT, AT(members), .arg = "count", .min = 1, .max = INT32_MAX,
	 .needs = GROUP_OPT_NAMES, .help = "As --stable, with at least this many members."},
	{"caught-up", OPT_FLAG, AT(caught_up), .needs = GROUP_OPT_NAMES,
	 .summary = "Wait until the group has read the current records",
	 .help = "Wait until the group has committed the records that existed at the start."},
	{"max-lag", OPT_INT, AT(max_lag), .arg = "records", .min = 0, .max = INT64_MAX,
	 .needs = GROUP_OPT_NAMES, .summary = "Wait until the group's lag is at most this",
	 .help = "As --caught-up, but until the total lag behind the current end is at most this."},
	{"records", OPT_INT, AT(records.wanted_count), .arg = "count", .min = 1, .max = INT64_MAX,
	 .needs = "topic", .summary = "Wait until the topic has this many records",
	 .help = "Wait until the topics have this many committed records, old or new, that match "
		 "the selection."},
	{"since", OPT_STRING, AT(records.since), .arg = "time",
	 .help = "Select records whose timestamp is this time or later, such as 5m or now."},
	OPTS_COUNTED_SELECTION,
	{"skip-message-on-error", OPT_FLAG, AT(records.skips_errors),
	 .help = "Skip records for which a filter fails instead of exiting."},
	OPTS_DECODING,
	{"timeout", OPT_STRING, AT(timeout), .arg = "duration", .value = "60s",
	 .summary = "Give up after this time (default: 60s)",
	 .help = "Give up after this time, such as 30s or 5m, or never with 'none'; a bare number "
		 "is in milliseconds."},
	{"once", OPT_FLAG, AT(once), .help = "Check once instead of waiting, for health checks."},
	{"interval", OPT_STRING, AT(interval), .arg = "duration",
	 .help = "The pause between checks; by default it grows from 50ms to 1s."},
	OPT_END,
};

static const struct example wait_examples[] = {
	{"kavka wait --timeout 2m", "until the cluster is ready"},
	{"kavka wait --brokers 3 --in-sync", "between rolling restarts"},
	{"kavka wait -t orders -g billing --caught-up", "until its records are consumed"},
	{"kavka wait --all-groups --max-lag 100", "until no group is far behind"},
	{"kavka wait --once --quiet", "a health check"},
	{0},
};

static const struct opt_group wait_opt_groups[] = {
	{"Conditions",
	 "ready brokers topic in-sync safe-to-stop group all-groups regex stable members caught-up "
	 "max-lag records"},
	{"Record selection", WAIT_RECORDS_OPT_NAMES},
	{"Deserialization and schemas", DECODING_OPT_NAMES},
	{"Time", "timeout once interval"},
	{0},
};

const struct command cmd_wait = {
	.name = "wait",
	.dialect = JOPT,
	.summary = "wait until a cluster, topic or group is ready",
	.section = SECTION_CLUSTER,
	.examples = wait_examples,
	.opt_groups = wait_opt_groups,
	.most_used = "brokers topic in-sync safe-to-stop group stable caught-up max-lag records "
		     "timeout once json",
	.opts = wait_opts,
	.args_size = sizeof(struct wait_args),
	.run = wait_run,
};

static const char *const condition_names[] = {
	[CONDITION_READY] = "ready",
	[CONDITION_BROKERS] = "brokers",
	[CONDITION_TOPICS] = "topics",
	[CONDITION_IN_SYNC] = "in-sync",
	[CONDITION_STABLE] = "stable",
	[CONDITION_CAUGHT_UP] = "caught-up",
	[CONDITION_SAFE_STOP] = "safe-to-stop",
};

struct waiting {
	struct run *run;
	const struct wait_args *args;
	enum output_format format;
	int64_t timeout_ms, interval_ms; /* interval 0: automatic */
	int64_t begun_ms;
	struct ids stopping;
	struct opt_list groups; /* named, or selected */
	bool selects_groups;
	struct client *client;
	struct conditions conditions;
	struct err *outcomes; /* of each condition, to be reported */
	size_t outcome_count; /* one more than the conditions with --records, which is the last */
	struct wait_records records;
	struct progress progress;
	int64_t check_count;
};

/* ---- The command line --------------------------------------------------------------------- */

static int parse_duration(const char *option, const char *text, int64_t *ms, struct err *err)
{
	if (duration_parse(text, ms, err) < 0)
		return err_add(err, E_USAGE, "--%s", option);
	if (*ms <= 0)
		return err_set(err, E_USAGE, "--%s must be positive; --once checks without waiting",
			       option);
	*ms = MIN(*ms, FOREVER_MS);
	return 0;
}

static int check_names(const char *option, const struct opt_list *names, struct err *err)
{
	for (unsigned i = 0; i < names->count; i++)
		if (!*names->items[i] || strlen(names->items[i]) > INT16_MAX)
			return err_set(err, E_USAGE, "--%s needs a name of 1 to %d bytes", option,
				       INT16_MAX);
	return 0;
}

static int wait_parse(struct waiting *w, struct err *err)
{
	const struct wait_args *args = w->args;
	int rc = output_format(&args->output, &w->format, err);

	w->timeout_ms = FOREVER_MS;
	if (rc == 0 && strcmp(args->timeout, "none") != 0)
		rc = parse_duration("timeout", args->timeout, &w->timeout_ms, err);
	if (rc == 0 && args->interval)
		rc = parse_duration("interval", args->interval, &w->interval_ms, err);
	if (rc == 0)
		rc = opt_conflict(w->run, "once", "interval", err);
	if (rc == 0)
		rc = check_names("topic", &args->topics, err);
	if (rc == 0)
		rc = check_names("group", &args->groups, err);
	if (rc == 0 && args->safe_to_stop &&
	    ids_parse(&w->run->arena, args->safe_to_stop, &w->stopping, NULL) < 0)
		rc = err_set(err, E_USAGE, "--safe-to-stop needs distinct node ids, such as 1,2");
	if (rc == 0)
		rc = opt_conflict(w->run, "group", "all-groups regex", err);
	if (rc == 0)
		rc = opt_conflict(w->run, "regex", "all-groups", err);
	if (rc == 0 && opt_given_count(w->run, GROUP_OPT_NAMES) > 0 &&
	    opt_given_count(w->run, "stable members caught-up max-lag") == 0)
		rc = err_set(err, E_USAGE, "--%s needs --stable or --caught-up",
			     args->regex        ? "regex"
			     : args->all_groups ? "all-groups"
						: "group");
	w->groups = args->groups;
	w->selects_groups = args->all_groups || args->regex;
	w->records = args->records;
	w->records.is_once = args->once;
	if (rc == 0)
		rc = wait_records_init(&w->records, w->run, &args->cluster, &args->registry,
				       &args->selection, err);
	return rc;
}

static void wait_add_conditions(struct waiting *w)
{
	const struct wait_args *args = w->args;
	struct conditions *all = &w->conditions;
	struct str *topics = arena_array(&w->run->arena, args->topics.count + 1, sizeof(*topics));
	bool has_max_lag = opt_given(w->run, "max-lag");

	for (unsigned i = 0; i < args->topics.count; i++)
		topics[i] = str_of(args->topics.items[i]);
	conditions_init(all, w->client, topics, args->topics.count);
	all->has_selected_groups = w->selects_groups;
	if (args->ready ||
	    opt_given_count(w->run, "brokers topic in-sync safe-to-stop " GROUP_OPT_NAMES) == 0)
		conditions_add(all, CONDITION_READY, STR_NULL, 0);
	if (args->brokers > 0)
		conditions_add(all, CONDITION_BROKERS, STR_NULL, args->brokers);
	if (args->topics.count > 0)
		conditions_add(all, CONDITION_TOPICS, STR_NULL, 0);
	if (args->in_sync)
		conditions_add(all, CONDITION_IN_SYNC, STR_NULL, 0);
	all->stopping = w->stopping;
	if (args->safe_to_stop)
		conditions_add(all, CONDITION_SAFE_STOP, STR_NULL, 0);
	for (unsigned i = 0; i < w->groups.count; i++) {
		struct str group = str_of(w->groups.items[i]);

		if (args->stable || args->members > 0)
			conditions_add(all, CONDITION_STABLE, group,
				       MAX(args->members, (int64_t)1));
		if (args->caught_up || has_max_lag)
			conditions_add(all, CONDITION_CAUGHT_UP, group,
				       has_max_lag ? args->max_lag : -1);
	}
	w->outcome_count = all->count + (w->records.wanted_count > 0);
	w->outcomes = arena_array(&w->run->arena, w->outcome_count + 1, sizeof(*w->outcomes));
}

/* Notices a new broker, and gives up on a silent one, sooner than other commands. */
static int wait_connect(struct connection *out, const struct waiting *w, struct err *err)
{
	static const struct {
		enum client_config_key key;
		const char *value;
	} defaults[] = {
		{CC_REQUEST_TIMEOUT_MS, "5000"},
		{CC_RECONNECT_BACKOFF_MAX_MS, "250"},
	};
	struct client_config *config = connect_config(&w->args->cluster, CLIENT_ADMIN, err);
	int rc = config ? 0 : err->code;

	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(defaults); i++)
		if (!client_config_is_set(config, defaults[i].key))
			rc = client_config_set(config, client_config_rows[defaults[i].key].name,
					       defaults[i].value, err);
	/* The selection of groups has no deadline of its own. */
	if (rc == 0 && w->selects_groups && !w->args->once)
		rc = client_config_set(config, "default.api.timeout.ms",
				       arena_printf(&w->run->arena, "%" PRId64,
						    MIN(w->timeout_ms, (int64_t)INT32_MAX)),
				       err);
	if (rc == 0)
		return connect_open(out, config, NULL, err);
	client_config_free(config);
	return rc;
}

/* ---- Waiting ------------------------------------------------------------------------------ */

/* NULL if all conditions are met. */
static const struct err *wait_first_unmet(const struct waiting *w)
{
	for (size_t i = 0; i < w->outcome_count; i++)
		if (w->outcomes[i].code)
			return &w->outcomes[i];
	return NULL;
}

/* Counts records while every lag is known, and checks otherwise. */
static void wait_show_progress(struct waiting *w)
{
	struct progress *p = &w->progress;
	struct lag_sum sum = {0};
	int64_t lag;

	for (size_t i = 0; i < w->conditions.count; i++) {
		int64_t part = w->conditions.items[i].backlog.lag;

		if (w->conditions.items[i].kind == CONDITION_CAUGHT_UP) {
			sum.known += MAX(part, (int64_t)0);
			sum.has_unknown |= part < 0;
		}
	}
	lag = MAX(lag_sum_total(sum), (int64_t)0);
	if (lag > p->total || (lag == 0 && p->total > 0)) {
		progress_end(p);
		progress_start(p, "waiting", lag > 0 ? "records" : "checks", lag);
		progress_resume(p, lag > 0 ? 0 : w->check_count);
		p->redraw_ms = w->begun_ms + PROGRESS_DELAY_MS;
	}
	p->note = err_message(wait_first_unmet(w));
	progress_at(p, lag > 0 ? p->total - lag : w->check_count);
}

/* Returns 0 when the outcomes are final, met or not. */
static int wait_loop(struct waiting *w, struct err *err)
{
	int64_t deadline_ms = w->begun_ms + w->timeout_ms;

	for (;;) {
		int64_t started_ms = clock_mono_ms(), now_ms, pause_ms;
		int rc = conditions_check(&w->conditions, deadline_ms, err);
		bool is_met = conditions_are_met(&w->conditions), is_cut_off;

		if (rc < 0)
			return rc;
		now_ms = clock_mono_ms();
		is_cut_off = now_ms >= deadline_ms && deadline_ms - started_ms < CHECK_MS_MIN;
		if (w->check_count++ == 0 || is_met || !is_cut_off)
			for (size_t i = 0; i < w->conditions.count; i++)
				w->outcomes[i] = w->conditions.items[i].unmet;
		if (is_met || now_ms >= deadline_ms)
			return 0;
		if (w->args->once && (w->check_count > 1 || client_unretried_count(w->client) == 0))
			return 0;
		wait_show_progress(w);
		pause_ms = MIN(MAX((now_ms - w->begun_ms) / PAUSE_DIVISOR, (int64_t)PAUSE_MS_MIN),
			       (int64_t)PAUSE_MS_MAX);
		if (w->interval_ms > 0 && !w->args->once)
			pause_ms = w->interval_ms;
		/* Leave time for a last check, so that a change during the last pause counts. */
		if (deadline_ms - now_ms > CHECK_MS_MIN / 2)
			pause_ms = MIN(pause_ms, deadline_ms - now_ms - CHECK_MS_MIN / 4);
		rc = client_sleep(w->client, MIN(pause_ms, deadline_ms - now_ms));
		if (rc == E_INTERRUPTED)
			return err_set(err, rc, "%s", err_text(rc));
		if (clock_mono_ms() >= deadline_ms)
			return 0;
	}
}

/* After wait_loop(), which has waited for the topics. */
static int wait_for_records(struct waiting *w, struct err *err)
{
	struct err *outcome = &w->outcomes[w->conditions.count];
	const struct err *unmet = wait_first_unmet(w);

	if (unmet) {
		*outcome = *unmet;
		return 0;
	}
	progress_hide();

	int rc = wait_records_read(&w->records, w->client, &w->args->topics,
				   w->begun_ms + w->timeout_ms, outcome, err);

	/* The other conditions must still hold, such as a lag that these records have raised. */
	if (rc == 0 && !outcome->code && w->conditions.count > 1 && !w->args->once)
		rc = wait_loop(w, err);
	return rc;
}

/* ---- The report --------------------------------------------------------------------------- */

static const char *wait_reason(const struct err *outcome)
{
	static const char prefix[] = "timed out: ";
	const char *text = err_message(outcome);

	if (!outcome->code)
		return NULL;
	/* The timeout of a single request is of no interest, only its cause. */
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

/* The condition of an outcome. That of --records has neither a group nor a backlog. */
static const struct condition *wait_condition(const struct waiting *w, size_t index)
{
	static const struct condition records;

	return index < w->conditions.count ? &w->conditions.items[index] : &records;
}

static const char *wait_condition_name(const struct waiting *w, size_t index)
{
	if (index == w->conditions.count)
		return "records";
	return condition_names[w->conditions.items[index].kind];
}

static void wait_print_json(const struct waiting *w)
{
	int64_t elapsed_ms = clock_mono_ms() - w->begun_ms;

	for (size_t i = 0; i < w->outcome_count; i++) {
		const struct condition *c = wait_condition(w, i);
		struct json_out j = {0};

		json_out_open(&j, NULL, '{');
		json_out_text(&j, "condition", wait_condition_name(w, i));
		json_out_str(&j, "group", c->group);
		json_out_bool(&j, "met", !w->outcomes[i].code);
		json_out_text(&j, "reason", wait_reason(&w->outcomes[i]));
		json_out_int(&j, "elapsedMs", elapsed_ms);
		lag_removed_json(&j, c->backlog.removed);
		json_out_close(&j, '}');
		print_byte('\n');
	}
}

static void wait_print_table(const struct waiting *w)
{
	static const char *const titles[] = {"CONDITION", "GROUP", "MET", "REASON"};
	struct grid grid;

	grid_init(&grid, &w->run->arena, titles, ARRAY_LEN(titles));
	for (size_t i = 0; i < w->outcome_count; i++) {
		const struct condition *c = wait_condition(w, i);

		grid_add(&grid, wait_condition_name(w, i), c->group.data,
			 w->outcomes[i].code ? "no" : "yes", wait_reason(&w->outcomes[i]));
	}
	grid_print(&grid);
}

/* A group also catches up when the records that it has yet to read are removed. */
static void wait_warn_of_removed(const struct waiting *w)
{
	for (size_t i = 0; i < w->conditions.count; i++) {
		const struct condition *c = &w->conditions.items[i];

		if (c->backlog.removed > 0)
			warning(WARN_EVENT,
				"group %.*s missed %" PRId64
				" record%s that retention or a deletion has removed",
				STR(c->group), c->backlog.removed,
				c->backlog.removed == 1 ? "" : "s");
	}
}

/* Returns the exit code. */
static int wait_report(const struct waiting *w)
{
	const struct err *first = wait_first_unmet(w);
	const char *prefix = "", *last = "";

	if (w->format == OUTPUT_JSON)
		wait_print_json(w);
	else if (w->format == OUTPUT_TABLE)
		wait_print_table(w);
	wait_warn_of_removed(w);
	if (w->conditions.poller.is_damage_denied)
		output_note(w->run, "did not check for damaged replicas: "
				    "not authorized to describe the cluster");
	if (!first)
		return EXIT_OK;
	if (!w->args->once)
		prefix = arena_printf(&w->run->arena,
				      "timed out after %g s: ", (double)w->timeout_ms / 1000);
	for (size_t i = 0; i < w->outcome_count; i++) {
		const char *reason = wait_reason(&w->outcomes[i]);

		if (!reason || strcmp(reason, last) == 0)
			continue;
		print_error("%s: %s%s\n", w->run->name, prefix, reason);
		last = reason;
	}
	if (w->args->once || first->code == E_UNREACHABLE)
		return help_exit_code(w->run, first);
	return EXIT_TIMED_OUT;
}

static int wait_run(struct run *run, void *data)
{
	struct waiting w = {.run = run, .args = data, .begun_ms = clock_mono_ms()};
	struct connection connection;
	struct signals signals;
	struct err err = {0};
	int code, rc;

	rc = wait_parse(&w, &err);
	if (rc < 0 || wait_connect(&connection, &w, &err) < 0) {
		wait_records_fini(&w.records);
		return rc == E_USAGE ? help_usage(run, &err) : help_failure(run, &err);
	}
	w.client = connection.client;
	signals_start(&signals, w.client);
	if (w.selects_groups)
		rc = wait_select_groups(w.client, w.args->regex, &w.args->topics, &run->arena,
					&w.groups, &err);
	wait_add_conditions(&w);
	progress_start(&w.progress, "waiting", "checks", 0);
	if (rc == 0)
		rc = wait_loop(&w, &err);
	if (rc == 0 && w.records.wanted_count > 0)
		rc = wait_for_records(&w, &err);
	progress_end(&w.progress);
	if (signals.caught)
		code = signals_exit_code(&signals, EXIT_FAILED);
	else
		code = rc < 0 ? help_failure(run, &err) : wait_report(&w);
	conditions_fini(&w.conditions);
	signals_stop(&signals);
	connect_close(&connection);
	wait_records_fini(&w.records);
	return code;
}
