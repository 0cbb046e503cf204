/* kavka top: a cluster as it lives: brokers, topics, groups, and what happens to them. */
#include "cmd/cli/interval.h"
#include "cmd/top/top_int.h"

#include "output/print.h"

#include <stdlib.h>
#include <string.h>

#define AT(field) offsetof(struct top_args, field)

static int top_run(struct run *run, void *data);

static const struct opt top_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"once", OPT_FLAG, AT(once),
	 .summary = "Print one snapshot and exit",
	 .help = "Print one snapshot of the cluster as text or JSON, and exit; with --interval, "
		 "take a second sample first to compute rates."},
	{"interval", OPT_STRING, AT(interval), .arg = "seconds", .brief = 'i',
	 .help = "The sampling interval, as 5 or 500ms (default: 2)."},
	{"samples", OPT_INT, AT(samples), .arg = "count", .brief = 'n', .min = 1, .max = INT32_MAX,
	 .help = "Exit after this many samples."},
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .summary = "Show the partitions of this topic",
	 .help = "Start in the partition view of this topic, or include its partitions in printed "
		 "output."},
	{"internal", OPT_FLAG, AT(internal),
	 .help = "Show healthy internal topics on the screen; printed output always has them."},
	{"ascii", OPT_FLAG, AT(ascii), .help = "Draw bars and sparklines with ASCII characters."},
	OPT_END,
};

static const struct example top_examples[] = {
	{"kavka top", "monitor the cluster; q quits"},
	{"kavka top --once", "print one snapshot"},
	{"kavka top -t orders --interval 5", "one topic's partitions, every five seconds"},
	{0},
};

static const struct opt_group top_opt_groups[] = {
	{"Monitoring", "topic internal interval once samples ascii"},
	{0},
};

const struct command cmd_top = {
	.name = "top",
	.summary = "monitor the brokers, topics, groups and events of a cluster",
	.opts = top_opts,
	.args_size = sizeof(struct top_args),
	.run = top_run,
	.section = SECTION_DIAGNOSTICS,
	.examples = top_examples,
	.opt_groups = top_opt_groups,
};

static int top_check(struct top *t, struct err *err)
{
	int rc = output_format(&t->args->output, &t->format, err);

	if (rc == 0)
		rc = interval_parse("interval", t->args->interval, &t->interval_ms, err);
	if (rc == 0)
		rc = opt_conflict(t->run, "once", "samples", err);
	t->sample_max = t->args->once ? 1 : (uint64_t)t->args->samples;
	return rc;
}

static bool top_is_live(const struct top *t)
{
	const char *terminal = getenv("TERM");

	return print_to_terminal() && terminal && strcmp(terminal, "dumb") != 0 && !t->args->once &&
	       !opt_given(t->run, "output") && t->format != OUTPUT_JSON;
}

static int top_run(struct run *run, void *data)
{
	struct top t = {.run = run, .args = data};
	struct connection connection = {0};
	struct err err = {0};
	int code = EXIT_OK, rc;

	if (top_check(&t, &err) < 0)
		return help_usage(run, &err);
	rc = connect_admin(&connection, &t.args->cluster, &err);
	if (rc == 0) {
		t.client = connection.client;
		if (top_is_live(&t))
			rc = top_live(&t, &code, &err);
		else
			rc = top_stream(&t, &code, &err);
	}
	connect_close(&connection);
	return rc < 0 ? help_failure(run, &err) : code;
}
