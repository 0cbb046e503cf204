/* topics count: how many committed records topics have, in all or by group, and their sums. */
#include "cmd/cli/records/decoding.h"
#include "cmd/topics/aggregate.h"
#include "cmd/topics/topic_scan.h"
#include "cmd/topics/topics_int.h"

#include "base/units.h"
#include "format/collector.h"
#include "output/print.h"
#include "output/size_text.h"

#include <inttypes.h>
#include <string.h>

#define OUTPUT_WORDS "text table json csv"

static int count_run(struct run *run, void *data);

struct count_args {
	struct cluster_args cluster;
	struct output_args output;
	struct registry_args registry;
	struct selection_args selection;
	struct opt_list topics, by;
	const char *since, *offset, *until, *sum, *max_memory;
	int64_t top_count;
	bool exact_times, skips_errors;
};

#define AT(field) offsetof(struct count_args, field)

static const struct opt count_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_ZOOKEEPER,
	{"topic", OPT_LIST, AT(topics), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .help = "A topic, or a regular expression for topics; may be repeated."},
	{"by", OPT_LIST, AT(by), .arg = "what", .complete = COMPLETE_WORDS,
	 .words = AGGREGATE_BY_WORDS, .summary = "key, hour, header.NAME, .field, ...",
	 .help = "Count by key, partition, topic, minute, hour, day, header.NAME, or a jq "
		 "expression such as .customer; may be repeated."},
	{"sum", OPT_STRING, AT(sum), .arg = "expression", .summary = "Add up a field: .amount",
	 .help = "Also add up the numbers that this jq expression gives, such as .amount."},
	{"top", OPT_INT, AT(top_count), .arg = "count", .min = 1, .max = INT32_MAX,
	 .summary = "Only the largest groups",
	 .help = "Print only this many groups: those with the largest sum, or the most records."},
	{"max-memory", OPT_STRING, AT(max_memory), .arg = "size",
	 .help = "Fail if the groups need more than this size; by default, half of the memory that "
		 "the process may use."},
	OPTS_SCAN_RANGE(0),
	OPTS_COUNTED_SELECTION,
	{"skip-message-on-error", OPT_FLAG, AT(skips_errors),
	 .help = "Leave out the records that cannot be decoded, or on which an expression fails."},
	{"output", OPT_STRING, AT(output.format), .arg = "format", .complete = COMPLETE_WORDS,
	 .words = OUTPUT_WORDS, .summary = "text, json or csv",
	 .help = "The output format: text or table (a number, or a table of groups), json (one "
		 "object per line) or csv."},
	{"json", OPT_FLAG, AT(output.json),
	 .help = "Print one JSON object per line; short for --output json."},
	{"quiet", OPT_FLAG, AT(output.quiet), .help = "Print data, warnings and errors only."},
	OPTS_DECODING,
	OPT_END,
};

static const struct opt_group count_opt_groups[] = {
	{"Groups and sums", "by sum top max-memory"},
	{"Record selection",
	 "topic since offset until exact-times " SELECTION_OPT_NAMES " skip-message-on-error"},
	{"Deserialization and schemas", DECODING_OPT_NAMES},
	{},
};

const struct command cmd_topics_count = {
	.name = "count",
	.object = "topic",
	.summary = "count records, in all or by key, time or field",
	.is_read_only = true,
	.examples = EXAMPLES(
		{"kavka topics count orders", "count all records"},
		{"kavka topics count orders --since 1h --grep tea", "some of the last hour"},
		{"kavka topics count orders --by hour", "how many in each hour"},
		{"kavka topics count orders --by key --top 10", "the most frequent keys"}),
	.most_used = "by sum top since until key grep jq output json",
	.opt_groups = count_opt_groups,
	.opts = count_opts,
	.args_size = sizeof(struct count_args),
	.run = count_run,
};

struct count {
	const struct count_args *args;
	struct topics topics;
	struct decoding decoding;
	struct aggregate aggregate;
	const char *format;
	int64_t memory_bytes_max;
	bool is_total; /* no group was asked for: one topic is named, without --by or --sum */
	bool is_by_partition; /* the aggregate need not see each record */
	struct topic_scan scan;
	int64_t skipped_count;
};

/* ---- The line -------------------------------------------------------------------------------- */

static bool count_groups_by(const struct count_args *args, const char *what, unsigned by_count)
{
	for (unsigned i = 0; i < by_count; i++)
		if (strcmp(args->by.items[i], what) == 0)
			return true;
	return false;
}

static int count_check(struct count *c, struct err *err)
{
	const struct count_args *args = c->args;
	const char *format = args->output.format;

	if (args->topics.count == 0)
		return err_set(err, E_USAGE, "count requires the topic");
	if (format && !word_in(OUTPUT_WORDS, format, strlen(format)))
		return err_set(err, E_USAGE, "--output: '%s' is not one of text, table, json, csv",
			       format);
	if (format && args->output.json && strcmp(format, "json") != 0)
		return err_set(err, E_USAGE, "--json cannot be used with --output %s", format);
	c->format = args->output.json ? "json" : format;
	for (unsigned i = 0; i < args->by.count; i++)
		if (count_groups_by(args, args->by.items[i], i))
			return err_set(err, E_USAGE, "--by %s is given twice", args->by.items[i]);
	c->memory_bytes_max = (int64_t)collector_memory_default();
	if (args->max_memory && size_parse(args->max_memory, &c->memory_bytes_max, err) < 0)
		return err_add(err, E_USAGE, "--max-memory");
	return topic_scan_parse(&c->topics, err);
}

/* Without --by, each topic is a group. A partition's number means nothing without its topic. */
static int count_init_aggregate(struct count *c, bool has_one_topic, struct err *err)
{
	const struct count_args *args = c->args;
	const unsigned by_count = args->by.count;
	const bool adds_topic =
		by_count == 0 || (!has_one_topic && count_groups_by(args, "partition", by_count) &&
				  !count_groups_by(args, "topic", by_count));
	const char **by = arena_array(c->topics.arena, by_count + 1, sizeof(*by));

	by[0] = "topic";
	for (unsigned i = 0; i < by_count; i++)
		by[i + adds_topic] = args->by.items[i];
	c->is_total = has_one_topic && by_count == 0 && !args->sum;
	aggregate_fini(&c->aggregate);
	return aggregate_init(
		&c->aggregate,
		&(struct aggregate_options){.by = by,
					    .by_count = by_count + adds_topic,
					    .sum = args->sum,
					    .jq = decoding_jq_options(&c->decoding),
					    .is_readable = args->registry.is_readable,
					    .memory_bytes_max = (size_t)c->memory_bytes_max},
		err);
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* 0 if the record is skipped, or else the error that ends the run. */
static int count_bad(struct count *c, const struct record_view *v, struct err *err)
{
	if (!decoding_is_bad_record(err->code))
		return decoding_locate(v, err);
	if (!c->args->skips_errors)
		return decoding_offer_skip(v, err);
	c->skipped_count++;
	*err = (struct err){};
	return 0;
}

static int count_exceeded(const struct count *c, struct err *err)
{
	return err_set(err, E_TOO_LARGE,
		       "the groups exceed their memory limit of %s after %" PRId64
		       " records; raise --max-memory, or select fewer records",
		       size_text(c->topics.arena, c->memory_bytes_max), c->aggregate.record_count);
}

static int count_visit(void *ctx, struct walk *walk, const struct batch *, size_t, struct err *err)
{
	struct count *c = ctx;
	const struct record_view *v = &walk->view;
	int64_t selected_count = 0;
	int rc = walk_next(walk, err);

	for (; rc > 0; rc = walk_next(walk, err)) {
		rc = c->decoding.selector ? decoding_match(&c->decoding, v, err) : 1;
		if (rc > 0 && c->is_by_partition) {
			selected_count++;
		} else if (rc > 0) {
			rc = aggregate_add(&c->aggregate, v, err);
			if (rc == E_TOO_LARGE && aggregate_is_full(&c->aggregate))
				return count_exceeded(c, err);
		}
		if (rc < 0 && count_bad(c, v, err) < 0) {
			rc = err->code;
			break;
		}
	}
	if (c->is_by_partition)
		aggregate_add_partition(&c->aggregate, v->topic, v->partition, selected_count);
	return rc;
}

static void count_print(struct count *c)
{
	const struct topic_scan *s = &c->scan;
	const struct run *run = c->topics.run;
	struct aggregate *t = &c->aggregate;
	bool is_partial = s->has_hidden || c->topics.is_visible_only;

	for (size_t i = 0; i < s->partition_count; i++) {
		is_partial |= !s->partitions[i].is_complete;
		if (aggregate_is_by_partition(t))
			aggregate_add_partition(t, s->partitions[i].topic, s->partitions[i].index,
						0);
	}
	aggregate_finish(t, c->args->top_count > 0 ? (size_t)c->args->top_count : SIZE_MAX);
	if (str_is(str_of(c->format), "json"))
		aggregate_print_json(t, is_partial);
	else if (str_is(str_of(c->format), "csv"))
		aggregate_print_csv(t);
	else if (c->is_total)
		print_text("%s%" PRId64 "\n", is_partial ? "at least " : "", t->record_count);
	else
		aggregate_print_table(t, is_partial);
	if (t->unsummed_count > 0)
		output_note(run, "--sum: %" PRId64 " of %" PRId64 " records had no number",
			    t->unsummed_count, t->record_count);
	if (c->skipped_count > 0)
		output_note(run, "skipped %" PRId64 " record%s with an error", c->skipped_count,
			    c->skipped_count == 1 ? "" : "s");
	topic_scan_report(s);
	c->topics.is_partial |= is_partial;
}

static int count_read(struct count *c, struct err *err)
{
	struct topic_names names;
	bool has_pattern = false;
	int rc = topics_match(&c->topics, &names, &has_pattern, err);

	if (rc == 0 && (has_pattern || names.count > 1 || c->args->topics.count > 1))
		rc = count_init_aggregate(c, false, err);
	if (rc < 0)
		return rc;
	c->is_by_partition = aggregate_is_by_partition(&c->aggregate) && !c->args->sum;
	c->scan = (struct topic_scan){.topics = &c->topics,
				      .what = "counting",
				      .needs_all = true,
				      .visit = count_visit,
				      .ctx = c};
	rc = topic_scan_list(&c->scan, names.items, names.count, err);
	if (rc == 0)
		rc = topic_scan_run(&c->scan, err);
	if (rc == 0)
		count_print(c);
	return rc;
}

/* Returns the exit code. */
static int count_connect_and_read(struct count *c)
{
	struct topics *t = &c->topics;
	struct connection connection;
	struct err err = {};
	struct client_config *config = connect_config(&t->args->cluster, CLIENT_CONSUMER, &err);

	if (!config || connect_open(&connection, config, "topics-analyze", &err) < 0)
		return help_failure(t->run, &err);
	t->client = connection.client;
	admin_batch_init(&t->batch, t->client, true);

	const int rc = count_read(c, &err);

	if (t->unmatched)
		topics_suggest(t, &err);
	admin_batch_fini(&t->batch);
	connect_close(&connection);
	if (rc < 0)
		return help_failure(t->run, &err);
	if (t->interrupted_code)
		return t->interrupted_code;
	return t->is_partial ? EXIT_PARTIAL : EXIT_OK;
}

static int count_run(struct run *run, void *data)
{
	struct count_args *args = data;
	const struct topics_args shared = {.cluster = args->cluster,
					   .topics = args->topics,
					   .since = args->since,
					   .offset = args->offset,
					   .until = args->until,
					   .exact_times = args->exact_times};
	const struct decoding_options options = {.cluster = &args->cluster,
						 .registry = &args->registry,
						 .selection = &args->selection};
	struct count c = {.args = args,
			  .topics = {.run = run, .args = &shared, .arena = &run->arena}};
	struct err err = {};
	int rc = count_check(&c, &err);

	if (rc == 0)
		rc = decoding_init(&c.decoding, &options, &err);
	/* Before connecting, so that a mistake in an expression is reported first. */
	if (rc == 0)
		rc = count_init_aggregate(&c, true, &err);

	int code = EXIT_OK;

	if (rc == 0)
		code = count_connect_and_read(&c);
	else
		code = rc == E_USAGE ? help_usage(run, &err) : help_failure(run, &err);
	aggregate_fini(&c.aggregate);
	decoding_fini(&c.decoding);
	return code;
}
