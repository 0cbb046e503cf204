/* copy: records of topics into another topic, of this cluster or of another one. */
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/cli/output.h"
#include "cmd/cli/process/signals.h"
#include "cmd/cli/process/strict_shell.h"
#include "cmd/cli/records/decoding.h"
#include "cmd/cli/records/job_group.h"
#include "cmd/cli/records/keep_progress.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/records/run_line.h"
#include "cmd/cli/records/walk.h"
#include "cmd/cli/terminal/progress.h"
#include "cmd/copy/copying.h"

#include "base/clock.h"
#include "base/units.h"
#include "base/warning.h"
#include "output/json_out.h"
#include "output/print.h"
#include "transfer/dead_letter.h"
#include "wire/topic_name.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct copy_args {
	struct cluster_args cluster, to;
	struct output_args output;
	struct registry_args registry;
	struct selection_args selection;
	struct formatter_args formatter;
	const char *offset, *since, *until;
	const char *group, *pipe, *origins, *partitioner, *keep_progress;
	const char *dead_letter, *to_format, *max_memory;
	bool exact_times;
	int64_t max_messages, transaction_records, rate, dead_letter_limit;
	bool follow, json, dry_run, to_origin, no_commit, force, keep_keys, delete_keys, restarts;
};

struct copy {
	struct run *run;
	const struct copy_args *args;
	enum output_format format;
	struct copy_options options;
	struct offset_retention retention;
	struct decoding decoding;
	struct copying *copying;
	struct signals signals;
	struct progress progress;
};

static int copy_run(struct run *run, void *data);

#define AT(field) offsetof(struct copy_args, field)

static const struct opt copy_opts[] = {
	OPTS_CLUSTER,
	{"to-bootstrap-server", OPT_STRING, AT(to.bootstrap_server), .arg = "server", .old = "to",
	 .help = "Bootstrap servers of the target cluster; defaults to the source cluster."},
	{"to-config", OPT_STRING, AT(to.command_config), .arg = "config file",
	 .complete = COMPLETE_FILE,
	 .help = "A properties file with producer configs for the target cluster, such as "
		 "credentials."},
	{"to-profile", OPT_STRING, AT(to.profile), .arg = "name", .complete = COMPLETE_PROFILE,
	 .help = "The connection profile of the target cluster."},
	{"to-origin", OPT_FLAG, AT(to_origin), .summary = "Replay dead letters to their origins",
	 .help = "Replay dead letters: send each record to the topic that its headers name."},
	{"origins", OPT_STRING, AT(origins), .arg = "pattern", .needs = "to-origin",
	 .complete = COMPLETE_TOPIC,
	 .help = "Allow only these origins: a comma-separated list of topic names and regular "
		 "expressions."},
	{"rate", OPT_INT, AT(rate), .arg = "count", .min = 1, .max = 1000000,
	 .help = "Copy at most this many records per second."},
	{"follow", OPT_FLAG, AT(follow), .brief = 'f',
	 .help = "Keep copying new records until interrupted."},
	{"dry-run", OPT_FLAG, AT(dry_run), .summary = "Only show what would be copied",
	 .help = "Run all checks, and the first records through the filters, --jq and the "
		 "serializer. Show a few results, but change nothing."},
	{"pipe", OPT_STRING, AT(pipe), .arg = "command",
	 .summary = "Transform values with this shell command",
	 .help = "Transform records with this shell command: it reads one value per line, and each "
		 "line that it prints becomes a value. It runs in 'bash -eo pipefail'."},
	{"json", OPT_FLAG, AT(json), .brief = 'J', .needs = "pipe to-origin",
	 .help = "Exchange records with the command as JSON, including key, headers and "
		 "timestamp. With --to-origin, print the summary as JSON."},
	{"format", OPT_STRING, AT(formatter.format), .arg = "format", .needs = "pipe",
	 .help = "The format string for the command's input, as in kavka consumer."},
	{"to-format", OPT_STRING, AT(to_format), .arg = "format", .complete = COMPLETE_WORDS,
	 .words = "string",
	 .help = "With string, write values as decoded text instead of serializing them."},
	{"dead-letter", OPT_STRING, AT(dead_letter), .arg = "topic", .complete = COMPLETE_TOPIC,
	 .summary = "Write bad records to this topic",
	 .help = "Write a record that cannot be decoded, evaluated or serialized to this topic, "
		 "and continue."},
	{"dead-letter-limit", OPT_INT, AT(dead_letter_limit), .arg = "count", .min = 0,
	 .max = INT32_MAX, .needs = "dead-letter", .value = DEAD_LETTER_LIMIT_DEFAULT,
	 .help = "Fail instead of writing more than this many consecutive dead letters; 0 is no "
		 "limit."},
	{"max-memory", OPT_STRING, AT(max_memory), .arg = "size", .value = "1GiB",
	 .help = "Fail if the hashes of a compacted target's keys exceed this size."},
	{"keep-keys", OPT_FLAG, AT(keep_keys),
	 .help = "From now on, leave the keys that stop passing in a compacted target."},
	{"delete-keys", OPT_FLAG, AT(delete_keys),
	 .help = "From now on, delete them, although the source is not compacted."},
	{"force", OPT_FLAG, AT(force),
	 .help = "Begin although the target would remove or alter records, has values of another "
		 "format, or is compacted and has other writers."},
	OPTS_SELECTION,
	OPTS_DECODING,
	{"offset", OPT_STRING, AT(offset), .arg = "offset", .brief = 'o',
	 .complete = COMPLETE_WORDS, .words = "beginning end stored",
	 .summary = "Where a new copy starts",
	 .help = "Where a new copy starts, as in kavka consumer. With stored, a changed command "
		 "line continues where the previous run stopped."},
	{"since", OPT_STRING, AT(since), .arg = "time",
	 .summary = "Start at a time, such as 1h (ago)",
	 .help = "Start at this time, such as 1h or 2026-08-01; short for --offset @TIME."},
	{"until", OPT_STRING, AT(until), .arg = "offset", .complete = COMPLETE_WORDS,
	 .words = "end", .help = "The stop position; defaults to the current end offsets."},
	{"exact-times", OPT_FLAG, AT(exact_times),
	 .summary = "Test the timestamps to the log's end",
	 .help = "Compare each record's timestamp with the start and end times, and read to the "
		 "end of the log, however long it is."},
	{"max-messages", OPT_INT, AT(max_messages), .arg = "count", .brief = 'c', .value = "-1",
	 .min = -1, .max = INT64_MAX, .help = "Stop after this many records."},
	{"group", OPT_STRING, AT(group), .arg = "group", .brief = 'G', .old = "g",
	 .complete = COMPLETE_GROUP, .summary = "The group that records the progress",
	 .help = "The group whose offsets record the copy's progress; defaults to "
		 "kavka-copy.FROM.TO."},
	OPTS_RESTART,
	{"keep-progress", OPT_STRING, AT(keep_progress), .arg = "duration",
	 .help = "Keep the group's offsets for this long after the run; 0 leaves their expiry to "
		 "the broker. Defaults to " KEEP_PROGRESS_DEFAULT "."},
	{"no-commit", OPT_FLAG, AT(no_commit),
	 .help = "Keep no progress and use no group, so that the source may be read-only; each run "
		 "starts over."},
	{"partitioner", OPT_STRING, AT(partitioner), .arg = "name", .complete = COMPLETE_WORDS,
	 .words = KEY_PARTITIONER_WORDS,
	 .help = "The client whose hash of the key places the records that cannot keep their "
		 "partition: java, librdkafka or sarama. By default, a new copy follows the keys "
		 "that the target has, or else the source."},
	{"transaction-records", OPT_INT, AT(transaction_records), .arg = "count", .value = "10000",
	 .min = 1, .max = INT32_MAX, .help = "The maximum number of records per transaction."},
	{"output", OPT_STRING, AT(output.format), .arg = "format", .complete = COMPLETE_WORDS,
	 .words = "text json table",
	 .help = "The format of the final summary: the total as text, or per-topic counts as JSON "
		 "or a table."},
	{"quiet", OPT_FLAG, AT(output.quiet), .brief = 'q',
	 .help = "Print data, warnings and errors only."},
	OPT_END,
};

static const struct example copy_examples[] = {
	{"kavka copy orders clean", "copy new records, exactly once"},
	{"kavka copy orders ids --jq .order --follow", "consume, transform, produce"},
	{"kavka copy 'orders.*' %t --to other:9092", "copy topics to another cluster"},
	{"kavka copy orders.DLT --to-origin --rate 100", "replay dead letters"},
	{0},
};

static const struct opt_group copy_opt_groups[] = {
	{"Record selection",
	 "offset since until exact-times follow max-messages " SELECTION_OPT_NAMES},
	{"Replay", "to-origin origins rate"},
	{"Transformation", "pipe json format to-format partitioner dead-letter dead-letter-limit "
			   "max-memory keep-keys delete-keys"},
	{"Deserialization for filters and --pipe", DECODING_OPT_NAMES},
	{"Target cluster", "to-bootstrap-server to-config to-profile"},
	{"Progress and transactions",
	 "group restart keep-progress no-commit transaction-records dry-run force"},
	{0},
};

extern const struct command copy_mirror_maker;
static const struct command *const copy_aliases[] = {&copy_mirror_maker, NULL};

const struct command cmd_copy = {
	.name = "copy",
	.is_additive = true,
	.aliases = copy_aliases,
	.dialect = JOPT,
	.summary = "copy records to another topic, exactly once",
	.words = "from [to]",
	.complete_words = COMPLETE_TOPIC,
	.opts = copy_opts,
	.args_size = sizeof(struct copy_args),
	.run = copy_run,
	.section = SECTION_RECORDS,
	.examples = copy_examples,
	.opt_groups = copy_opt_groups,
	.most_used = "to-bootstrap-server to-profile to-origin follow offset until max-messages "
		     "grep jq pipe group dry-run",
};

/* ---- Options --------------------------------------------------------------------------------- */

static int copy_plan_restart(struct copy_options *o, struct err *err)
{
	if (o->until.kind == PLACE_NONE ||
	    (o->until.kind == PLACE_TIME && o->until.value > clock_wall_ms()))
		return err_set(err, E_USAGE,
			       "--restart needs a run that ends: a supervisor would repeat it");
	o->line.intent = JOB_RESTART;
	if (o->offset.kind == PLACE_NONE)
		o->offset.kind = PLACE_BEGINNING;
	return 0;
}

static int copy_places(const struct copy_args *args, struct copy_options *o, struct err *err)
{
	if (o->offset.kind == PLACE_STORED && args->no_commit)
		return err_set(err, E_USAGE, "--offset stored cannot be combined with --no-commit");
	if (o->offset.kind == PLACE_STORED && args->restarts)
		return err_set(err, E_USAGE, "--offset stored cannot be combined with --restart");
	if (o->offset.kind == PLACE_STORED)
		o->line.intent = JOB_STORED;
	if (o->offset.kind == PLACE_STOP_TIME && !args->until)
		o->until = o->offset;
	if (o->offset.kind == PLACE_STOP_TIME || o->offset.kind == PLACE_STORED)
		o->offset.kind = PLACE_NONE;
	if (o->until.kind == PLACE_STORED)
		return err_set(err, E_USAGE, "--until: the stored offset is where the copy begins");
	if (o->until.kind == PLACE_STOP_TIME)
		o->until.kind = PLACE_TIME;
	if (o->until.kind == PLACE_NONE && !args->follow)
		o->until.kind = PLACE_END;
	if (o->offset.kind != PLACE_NONE) {
		o->line.offset = args->offset;
		o->line.since = args->since;
		o->line.exact_until = args->exact_times ? args->until : NULL;
	}
	if (args->restarts && copy_plan_restart(o, err) < 0)
		return E_USAGE;
	if (args->exact_times && o->until.kind == PLACE_TIME && o->offset.kind == PLACE_NONE &&
	    !args->no_commit)
		return err_set(err, E_USAGE,
			       "--exact-times needs --since or --offset: it reads beyond the end "
			       "time, so no run can continue where the previous one stopped");

	const bool is_exact = args->no_commit || args->exact_times;

	o->times = time_window_of(o->offset, o->until, is_exact ? TIMES_EXACT : TIMES_AS_POSITIONS);
	return 0;
}

static int copy_init_job(struct copy *c, struct err *err)
{
	const struct copy_args *args = c->args;
	const struct selection_args *s = &args->selection;
	struct copy_options *o = &c->options;

	o->line.pipe = args->pipe;
	job_line_init(&o->line, &c->run->arena);
	if (args->pipe)
		o->filters_values = args->json;
	else
		o->filters_values = s->grep || s->has_headers.count > 0 ||
				    s->grep_headers.count > 0 ||
				    (o->line.jq_can_drop && !selector_jq_reads_only_key(s->jq));
	if (o->deletes_keys && !o->filters_values)
		return err_set(
			err, E_USAGE,
			"--delete-keys needs a filter on values or headers, or --pipe --json");
	return 0;
}

static int copy_init_decoding(struct copy *c, struct err *err)
{
	const struct copy_args *args = c->args;
	const struct decoding_options options = {
		.cluster = &args->cluster,
		.registry = &args->registry,
		.selection = &args->selection,
		.formatter = &args->formatter,
		.output = args->json ? "json" : NULL,
		.is_stored = true,
	};
	int rc = decoding_init(&c->decoding, &options, err);

	if ((args->pipe || args->to_format) && !args->registry.ignores_registry)
		serde_require_text(c->decoding.serde);
	c->options.is_pipe_decoded = args->selection.jq || decoding_has_format(&c->decoding);
	if (rc == 0 && decoding_has_format(&c->decoding) && !c->decoding.selector && !args->pipe &&
	    !args->to_format)
		return err_set(err, E_USAGE,
			       "a format or schema requires a filter or --pipe: records are copied "
			       "as they are stored");
	return rc;
}

static void copy_note(void *ctx, const char *text)
{
	struct copy *c = ctx;

	progress_hide();
	output_note(c->run, "%s", text);
}

static void copy_error(void *ctx, const char *text)
{
	struct copy *c = ctx;

	progress_hide();
	print_error("%s: %s\n", c->run->name, text);
}

static void copy_progress(void *ctx, int64_t copied_count)
{
	struct copy *c = ctx;

	progress_at(&c->progress, copied_count);
}

static int copy_pipeline_options(const struct copy_args *args, struct copy_options *o,
				 struct err *err)
{
	const struct selection_args *s = &args->selection;
	struct err why = {0};

	if (args->to_format && strcmp(args->to_format, "string") != 0)
		return err_set(err, E_USAGE,
			       "--to-format: invalid format '%s': expected string; the target's "
			       "subject selects any other",
			       args->to_format);
	if (args->dead_letter && !topic_name_is_valid(str_of(args->dead_letter)))
		return err_set(err, E_USAGE, "--dead-letter: invalid topic name '%s'",
			       args->dead_letter);
	if (size_parse(args->max_memory, &o->memory_bytes_max, &why) < 0)
		return err_set(err, E_USAGE, "--max-memory: %s", err_message(&why));
	o->writes_text = args->to_format != NULL;
	o->edits = s->jq || args->pipe;
	o->dead_letter = args->dead_letter;
	o->dead_letter_limit = args->dead_letter_limit;
	o->compares_ids = !args->registry.ignores_registry && !args->force && !o->writes_text;
	return 0;
}

static int copy_options(struct copy *c, struct err *err)
{
	const struct copy_args *args = c->args;
	struct copy_options *o = &c->options;
	struct run *run = c->run;
	const char *keep_progress =
		args->keep_progress ? args->keep_progress : KEEP_PROGRESS_DEFAULT;

	if (args->to_origin && run->word_count == 0)
		return err_set(err, E_USAGE, "a source topic is required");
	/* A dead letter that fails again would be replayed forever. */
	if (opt_conflict(run, "to-origin", "follow pipe", err) < 0 ||
	    opt_conflict(run, "no-commit", "group to-origin restart", err) < 0 ||
	    opt_conflict(run, "delete-keys", "keep-keys to-origin", err) < 0 ||
	    opt_conflict(run, "partitioner", "to-origin", err) < 0 ||
	    opt_conflict(run, "json", args->to_origin ? "output" : "", err) < 0)
		return E_USAGE;
	if (run->word_count != 2 && !(args->to_origin && run->word_count == 1))
		return err_set(err, E_USAGE, "a source and a target topic are required");
	if (args->group && job_group_check_id(args->group, err) < 0)
		return E_USAGE;
	if (args->pipe && strict_shell_check("pipe", args->pipe, err) < 0)
		return E_USAGE;
	*o = (struct copy_options){
		.from = run->words[0],
		.to = args->to_origin ? "to-origin" : run->words[1],
		.to_origin = args->to_origin,
		.fallback = args->to_origin && run->word_count == 2 ? run->words[1] : NULL,
		.rate = args->rate,
		.group = args->group,
		.avoids_group = args->no_commit,
		.is_one_cluster =
			opt_given_count(run, "to-bootstrap-server to-config to-profile") == 0,
		.follows = args->follow,
		.is_dry = args->dry_run,
		.line = job_line_of(&args->selection),
		.records_max = args->max_messages,
		.transaction_records = args->transaction_records,
		.pipe = args->pipe,
		.decoding = &c->decoding,
		.is_guarded = true,
		.forces = args->force,
		.keeps_keys = args->keep_keys,
		.deletes_keys = args->delete_keys,
		.is_pipe_json = args->json,
		.note = copy_note,
		.error = copy_error,
		.progress = copy_progress,
		.ctx = c,
	};
	if (o->is_one_cluster && (strcmp(o->from, o->to) == 0 || strcmp(o->to, "%t") == 0))
		return err_set(err, E_USAGE, "'%s' cannot be copied to itself", o->from);
	if (args->pipe && strstr(o->to, "%t"))
		return err_set(err, E_USAGE, "--pipe requires a single target topic");
	if (args->json && args->formatter.format)
		return err_set(err, E_USAGE,
			       "--format is only for a command whose input is not JSON");
	if (args->partitioner && key_partitioner_parse(args->partitioner, &o->partitioner, err) < 0)
		return E_USAGE;
	if (copy_pipeline_options(args, o, err) < 0)
		return E_USAGE;
	o->infers_partitioner = !o->to_origin;
	o->retention = &c->retention;
	if (keep_progress_parse(run, keep_progress, o->retention, err) < 0)
		return E_USAGE;
	if (args->origins) {
		o->origins = filter_new(args->origins, err);
		if (!o->origins)
			return err_add(err, E_USAGE, "--origins");
	}
	if (output_format(&args->output, &c->format, err) < 0)
		return err->code;
	if (args->to_origin && args->json)
		c->format = OUTPUT_JSON;
	if (opt_conflict(run, "since", "offset", err) < 0 ||
	    place_opt_parse(run, "since", args->since, PLACE_OPT_TIME, &o->offset, err) < 0 ||
	    place_opt_parse(run, "offset", args->offset, PLACE_OPT_ANY, &o->offset, err) < 0 ||
	    place_opt_parse_until(run, args->until, PLACE_OPT_ANY, o->offset, &o->until, err) < 0)
		return E_USAGE;
	return copy_places(args, o, err);
}

/* ---- The result ------------------------------------------------------------------------------ */

/* Whether the number of records written may differ from that of the selected ones. */
static bool copy_transforms(const struct copy *c)
{
	return (c->options.pipe || c->args->selection.jq) && !c->options.is_dry;
}

static void copy_print_json(void *ctx, const struct copy_result *r)
{
	static const char *const outcomes[] = {
		[COPY_OK] = "ok",
		[COPY_HELD] = "held",
		[COPY_INCOMPLETE] = "incomplete",
		[COPY_FAILED] = "failed",
	};
	const struct copy *c = ctx;
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_str(&j, "from", r->from);
	json_out_str(&j, "to", r->to);
	json_out_int(&j, "records", r->copied_count);
	json_out_bool(&j, "created", r->is_created);
	if (r->is_unverified)
		json_out_bool(&j, "unverified", true);
	json_out_str(&j, "group", r->group);
	if (copy_transforms(c))
		json_out_int(&j, "written", r->written_count);
	if (c->options.dead_letter)
		json_out_int(&j, "deadLetters", r->letter_count);
	json_out_str(&j, "outcome", str_of(outcomes[r->outcome]));
	if (r->outcome != COPY_OK)
		json_out_str(&j, "error", str_of(r->error));
	if (r->is_visible_only)
		json_out_bool(&j, "visibleOnly", true);
	json_out_close(&j, '}');
	print_byte('\n');
}

static void copy_add_row(void *ctx, const struct copy_result *r)
{
	struct grid *g = ctx;

	grid_add(g, r->from.data, r->to.data, grid_int(g, r->copied_count),
		 r->is_created ? "yes" : "no", r->group.data, grid_int(g, r->written_count));
}

static void copy_print_route(void *ctx, const struct copy_result *r)
{
	const struct copy *c = ctx;

	if (r->copied_count > 0)
		print_error("%.*s: %" PRId64 " record%s to %.*s%s\n", STR(r->from), r->copied_count,
			    r->copied_count == 1 ? "" : "s", STR(r->to),
			    str_eq(r->to, str_of(c->options.fallback)) ? " (no origin)" : "");
}

static void copy_print(struct copy *c)
{
	static const char *const titles[] = {"FROM",    "TO",    ">RECORDS",
					     "CREATED", "GROUP", ">WRITTEN"};
	int64_t count = copying_count(c->copying);
	struct grid grid;

	if (c->options.to_origin && c->format == OUTPUT_TEXT && !c->args->output.quiet)
		copying_each_topic(c->copying, copy_print_route, c);
	if (c->format == OUTPUT_JSON) {
		copying_each_topic(c->copying, copy_print_json, c);
	} else if (c->format == OUTPUT_TABLE) {
		grid_init(&grid, &c->run->arena, titles, ARRAY_LEN(titles) - !copy_transforms(c));
		copying_each_topic(c->copying, copy_add_row, &grid);
		grid_print(&grid);
	} else if (!c->args->output.quiet && c->options.is_dry) {
		print_error("Would copy %s%" PRId64 " record%s\n",
			    c->options.to_origin ? "" : "at most ", count, count == 1 ? "" : "s");
	} else if (!c->args->output.quiet) {
		if (copying_letter_count(c->copying) > 0)
			print_error("Dead letters: %" PRId64 "\n",
				    copying_letter_count(c->copying));
		if (c->options.pipe && count > 0)
			print_error("Records piped to the command: %" PRId64
				    ", written to the target: %" PRId64 "\n",
				    count, copying_written_count(c->copying));
		else if (copying_written_count(c->copying) != count)
			print_error("Records selected: %" PRId64 ", written to the target: %" PRId64
				    "\n",
				    count, copying_written_count(c->copying));
		print_error("Copied %" PRId64 " record%s\n", count, count == 1 ? "" : "s");
	}
}

/* ---- The run --------------------------------------------------------------------------------- */

static int copy_init_recoder(struct copy *c, struct err *err)
{
	const struct registry_env target = registry_env_of(&c->args->to);
	const struct recoder_options options = {
		.args = &c->args->registry,
		.source = registry_env_of(&c->args->cluster),
		.target = c->options.is_one_cluster ? NULL : &target,
		.decoder = c->decoding.formatter.serde,
		.may_edit = c->options.line.edit.len > 0,
		.is_dry = c->options.is_dry,
		.note = copy_note,
		.ctx = c,
	};
	/* It would only give a new target the source's subjects. */
	const bool is_optional =
		c->options.is_one_cluster && !c->options.edits && !c->options.writes_text;
	const int rc =
		recoder_new(&c->options.recoder, &options, is_optional ? &(struct err){0} : err);

	return is_optional ? 0 : rc;
}

static int copy_open(struct copy *c, struct err *err)
{
	const struct copy_args *args = c->args;
	struct client_config *source = connect_config(&args->cluster, CLIENT_CONSUMER, err),
			     *target;

	if (!source)
		return err->code;
	keep_progress_check(c->run, source, !args->no_commit);
	c->options.group_prefix = name_prefix(&args->cluster, &c->run->arena);
	target = connect_config(c->options.is_one_cluster ? &args->cluster : &args->to,
				CLIENT_PRODUCER, err);
	if (target && !c->options.is_one_cluster && !connect_names_servers(&args->to)) {
		err_set(err, E_USAGE, "the target names no servers: add --to-bootstrap-server");
		client_config_free(target);
		target = NULL;
	}
	if (target && copy_init_recoder(c, err) < 0) {
		client_config_free(target);
		target = NULL;
	}
	if (target)
		return copying_new(&c->copying, &c->options, source, target, err);
	client_config_free(source);
	return err->code;
}

static void copy_advise_line(const struct copy *c, bool restarts)
{
	const struct run *run = c->run;
	struct advice *line = advice_new(&c->run->arena, "copy %s", run->words[0]);

	if (run->word_count > 1)
		advice_add(line, "%s", run->words[1]);
	advice_add(line, restarts ? "--restart" : "--offset stored");
	run_line_add(line, run, c->args, restarts ? "follow" : "offset since");
	run_line_print(run, &c->args->cluster, restarts ? "begin again" : "continue with this line",
		       line);
}

static void copy_advise(const struct copy *c)
{
	/* An exact range has no position to continue at. */
	if (!c->options.line.exact_until)
		copy_advise_line(c, false);
	copy_advise_line(c, true);
}

/* A signal must not interrupt a commit. */
static enum signals_reaction copy_signalled(void *ctx, int number UNUSED)
{
	struct copy *c = ctx;

	copying_stop(c->copying);
	return SIGNALS_DRAIN;
}

static int copy_until_done(struct copy *c)
{
	struct err err = {0};
	int rc, code = EXIT_OK;

	signals_start(&c->signals, copying_client(c->copying));
	c->signals.other_client = copying_target_client(c->copying);
	c->signals.react = copy_signalled;
	c->signals.ctx = c;
	progress_start(&c->progress, "copied", "records", 0);
	rc = copying_run(c->copying, &err);
	progress_end(&c->progress);
	signals_stop(&c->signals);
	keep_progress_report(c->run, &c->retention, rc < 0);
	if (rc < 0)
		code = help_failure(c->run, &err);
	if (job_other_field(copying_verdict(c->copying)))
		copy_advise(c);
	if (rc < 0 ? copying_count(c->copying) > 0 : copying_is_partial(c->copying))
		code = EXIT_PARTIAL;
	copy_print(c);
	return signals_exit_code(&c->signals, code);
}

static int copy_run(struct run *run, void *data)
{
	struct copy c = {.run = run, .args = data};
	struct err err = {0};
	int code;

	if (copy_options(&c, &err) < 0 || copy_init_decoding(&c, &err) < 0 ||
	    copy_init_job(&c, &err) < 0 || copy_open(&c, &err) < 0)
		code = err.code == E_USAGE ? help_usage(run, &err) : help_failure(run, &err);
	else
		code = copy_until_done(&c);
	copying_free(c.copying);
	recoder_free(c.options.recoder);
	decoding_fini(&c.decoding);
	filter_free(c.options.origins);
	return code;
}
