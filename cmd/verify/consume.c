/* `kavka verify consume` (kafka-verifiable-consumer): what a member of a group gets, does and is
 * told. */
#include "cmd/cli/argparse.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/connection/connect_servers.h"
#include "cmd/cli/process/signals.h"
#include "cmd/cli/records/notice.h"
#include "cmd/verify/verify_int.h"

#include "base/mem.h"
#include "client/consumer/consumer.h"
#include "output/print.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define POLL_PARTITIONS_MAX 500
/* After --close-timeout, each remaining step of closing gets this long. */
#define CLOSE_STEP_MS 10

static int consume_run(struct run *run, void *data);

struct consume_args {
	struct cluster_args cluster;
	const char *topic, *group_id, *group_protocol, *group_remote_assignor, *group_instance_id;
	const char *reset_policy, *assignment_strategy, *old_config;
	int64_t max_messages, session_timeout_ms, close_timeout_ms;
	bool is_verbose, enable_autocommit;
};

#define AT(field) offsetof(struct consume_args, field)

static const struct opt consume_opts[] = {
	OPTS_CLUSTER,
	OPTS_PROPERTY,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't',
	 .flags = OPT_REQUIRED | OPT_OWN_BRIEF, .complete = COMPLETE_TOPIC,
	 .help = "The topic to consume from."},
	{"group-id", OPT_STRING, AT(group_id), .arg = "group", .flags = OPT_REQUIRED,
	 .complete = COMPLETE_GROUP, .help = "The consumer group to join."},
	{"group-protocol", OPT_STRING, AT(group_protocol), .arg = "protocol", .value = "classic",
	 .complete = COMPLETE_WORDS, .words = "classic consumer",
	 .help = "The group protocol."},
	{"group-remote-assignor", OPT_STRING, AT(group_remote_assignor), .arg = "name",
	 .summary = "The server-side assignor",
	 .help = "The server-side assignor, for the consumer protocol."},
	{"group-instance-id", OPT_STRING, AT(group_instance_id), .arg = "id",
	 .help = "Join as a static member with this instance id."},
	{"max-messages", OPT_INT, AT(max_messages), .arg = "count", .value = "-1", .min = INT32_MIN,
	 .max = INT32_MAX,
	 .help = "The number of records to consume; -1 consumes until the process is stopped."},
	{"session-timeout", OPT_INT, AT(session_timeout_ms), .arg = "ms", .min = 0,
	 .unit = OPT_UNIT_MS,
	 .max = INT32_MAX, .help = "The session timeout, for the classic protocol."},
	{"verbose", OPT_FLAG, AT(is_verbose), .help = "Report each record."},
	{"enable-autocommit", OPT_FLAG, AT(enable_autocommit),
	 .summary = "Enable auto-commit",
	 .help = "Enable auto-commit instead of committing after each poll."},
	{"close-timeout", OPT_INT, AT(close_timeout_ms), .arg = "ms", .value = "30000", .min = 0,
	 .unit = OPT_UNIT_MS, .max = INT32_MAX, .help = "The timeout for closing the consumer."},
	{"reset-policy", OPT_STRING, AT(reset_policy), .arg = "policy", .value = "earliest",
	 .complete = COMPLETE_WORDS, .words = "earliest latest none",
	 .summary = "The offset reset policy",
	 .help = "The offset reset policy, used when the group has no committed offset."},
	{"assignment-strategy", OPT_STRING, AT(assignment_strategy), .arg = "class",
	 .value = "org.apache.kafka.clients.consumer.RangeAssignor",
	 .summary = "The classic protocol's assignment strategy",
	 .help = "The partition assignment strategy, for the classic protocol."},
	{"consumer.config", OPT_STRING, AT(old_config), .arg = "config file", .flags = OPT_OLD,
	 .complete = COMPLETE_FILE, .help = "Deprecated alias of --command-config."},
	OPT_END,
};

const struct command cmd_verify_consume = {
	.name = "consume",
	.alias = "kafka-verifiable-consumer",
	.java_class = "VerifiableConsumer",
	.dialect = ARGPARSE,
	.summary = "consume in a consumer group and report each event",
	.intro = "This tool consumes messages from a specific topic and emits consumer events "
		 "(e.g. group rebalances, received messages, and offsets committed) as JSON "
		 "objects to STDOUT.",
	.opts = consume_opts,
	.args_size = sizeof(struct consume_args),
	.run = consume_run,
	.refuse = argparse_refuse,
};

struct summary {
	int32_t partition;
	int64_t count, first_offset, last_offset;
};

struct group_event {
	const char *name;
	struct position *partitions; /* their topic is no longer valid */
	size_t count;
};

struct consuming {
	struct run *run;
	const struct consume_args *args;
	struct connection connection;
	struct consumer *consumer;
	struct signals signals;
	struct timer close_timer;
	int64_t consumed_count, poll_records_max;
	/* of one round of polls */
	struct summary summaries[POLL_PARTITIONS_MAX];
	size_t summary_count;
	int64_t polled_count; /* 0 between rounds */
	struct group_event *events; /* not printed yet */
	size_t event_count, event_cap;
};

/* ---- The group ---------------------------------------------------------------------------------
 */

static void group_events_flush(struct consuming *c)
{
	for (size_t n = 0; n < c->event_count; n++) {
		const struct group_event *e = &c->events[n];
		struct json_out j;

		event_open(&j, e->name);
		json_out_open(&j, "partitions", '[');
		for (size_t i = 0; i < e->count; i++) {
			json_out_open(&j, NULL, '{');
			json_out_text(&j, "topic", c->args->topic);
			json_out_int(&j, "partition", e->partitions[i].partition);
			json_out_close(&j, '}');
		}
		json_out_close(&j, ']');
		event_close(&j);
		free(e->partitions);
	}
	c->event_count = 0;
}

/* Java calls its listener only inside poll(), so never between a poll's records and their commit.
 * Here a rebalance waits for the end of the round. If it cannot, as when partitions are lost, its
 * events do. */
static void group_events_add(struct consuming *c, const char *name,
			     const struct position *partitions, size_t count)
{
	c->events = grow_array(c->events, c->event_count, &c->event_cap, sizeof(*c->events));
	c->events[c->event_count++] =
		(struct group_event){name, xmemdup(partitions, count * sizeof(*partitions)), count};
	if (c->polled_count == 0)
		group_events_flush(c);
}

static bool consume_delays_rebalance(void *ctx)
{
	const struct consuming *c = ctx;

	return c->polled_count > 0 && !c->args->enable_autocommit;
}

static void consume_assigned(void *ctx, const struct position *partitions, size_t count)
{
	group_events_add(ctx, "partitions_assigned", partitions, count);
}

static void consume_revoked(void *ctx, const struct position *partitions, size_t count)
{
	group_events_add(ctx, "partitions_revoked", partitions, count);
}

/* ---- Records -----------------------------------------------------------------------------------
 */

static bool is_finished(const struct consuming *c)
{
	return c->args->max_messages >= 0 && c->consumed_count >= c->args->max_messages;
}

/* The batch has one record. As in Java, records beyond --max-messages are only counted. */
static void consume_record(struct consuming *c, const struct consumer_batch *batch)
{
	struct summary *s = NULL;

	c->polled_count++;
	if (is_finished(c))
		return;
	for (size_t i = 0; i < c->summary_count && !s; i++) {
		if (c->summaries[i].partition == batch->partition)
			s = &c->summaries[i];
	}
	if (!s) {
		s = &c->summaries[c->summary_count++];
		*s = (struct summary){.partition = batch->partition,
				      .first_offset = batch->records[0].offset};
	}
	s->count++;
	s->last_offset = batch->records[0].offset;
	c->consumed_count++;
	if (c->args->is_verbose)
		event_record(batch, &batch->records[0]);
}

static void tell_consumed(const struct consuming *c)
{
	struct json_out j;

	event_open(&j, "records_consumed");
	json_out_int(&j, "count", c->polled_count);
	json_out_open(&j, "partitions", '[');
	for (size_t i = 0; i < c->summary_count; i++) {
		const struct summary *s = &c->summaries[i];

		json_out_open(&j, NULL, '{');
		json_out_text(&j, "topic", c->args->topic);
		json_out_int(&j, "partition", s->partition);
		json_out_int(&j, "count", s->count);
		json_out_int(&j, "minOffset", s->first_offset);
		json_out_int(&j, "maxOffset", s->last_offset);
		json_out_close(&j, '}');
	}
	json_out_close(&j, ']');
	event_close(&j);
}

static void consume_commit(struct consuming *c)
{
	struct position positions[POLL_PARTITIONS_MAX];
	struct err err = {0};
	struct json_out j;
	int rc;

	for (size_t i = 0; i < c->summary_count; i++)
		positions[i] = (struct position){.topic = str_of(c->args->topic),
						 .partition = c->summaries[i].partition,
						 .offset = c->summaries[i].last_offset + 1,
						 .leader_epoch = -1};
	rc = consumer_commit_positions(c->consumer, positions, c->summary_count, &err);
	if (rc == E_INTERRUPTED) /* told to stop meanwhile: once more, it is not waited for */
		rc = consumer_commit_positions(c->consumer, positions, c->summary_count, &err);
	/* The next poll fails for a fenced member, and Apache's tool reports only that. */
	if (rc == E_KAFKA && err.kafka_error == KERR_FENCED_INSTANCE_ID)
		return;
	event_open(&j, "offsets_committed");
	json_out_open(&j, "offsets", '[');
	for (size_t i = 0; i < c->summary_count; i++) {
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "topic", c->args->topic);
		json_out_int(&j, "partition", positions[i].partition);
		json_out_int(&j, "offset", positions[i].offset);
		json_out_close(&j, '}');
	}
	json_out_close(&j, ']');
	if (rc < 0)
		json_out_text(&j, "error", err_message(&err));
	json_out_bool(&j, "success", rc == 0);
	event_close(&j);
}

/* One poll of Java's consumer: what has arrived of all partitions. Records are taken one at a time,
 * so that the round ends exactly at max.poll.records. 0 or an error. */
static int consume_round(struct consuming *c, struct err *err)
{
	struct consumer_batch batch;
	int rc = consumer_poll(c->consumer, -1, &batch, err);

	while (rc > 0) {
		/* Records that follow a group event belong to the next round. */
		if (c->event_count > 0) {
			consumer_rewind(c->consumer, batch.topic, batch.partition,
					batch.records[0].offset);
			break;
		}
		consume_record(c, &batch);
		if (c->polled_count >= c->poll_records_max ||
		    c->summary_count == POLL_PARTITIONS_MAX)
			break;
		rc = consumer_poll(c->consumer, 0, &batch, err);
	}
	if (c->polled_count > 0) {
		tell_consumed(c);
		if (!c->args->enable_autocommit)
			consume_commit(c);
	}
	c->polled_count = 0;
	c->summary_count = 0;
	group_events_flush(c);
	consumer_allow_rebalance(c->consumer);
	return rc < 0 ? rc : 0;
}

/* ---- The run -----------------------------------------------------------------------------------
 */

static int consume_config(const struct run *run, const struct consume_args *args,
			  struct client_config *config, struct err *err)
{
	bool is_classic = strcasecmp(args->group_protocol, "consumer") != 0;
	char number[24];
	int rc;

	snprintf(number, sizeof(number), "%" PRId64, args->session_timeout_ms);
	rc = client_config_set(config, "group.protocol", args->group_protocol, err);
	if (rc == 0 && args->group_remote_assignor && !is_classic)
		rc = client_config_set(config, "group.remote.assignor", args->group_remote_assignor,
				       err);
	if (rc == 0 && is_classic)
		rc = client_config_set(config, "partition.assignment.strategy",
				       args->assignment_strategy, err);
	if (rc == 0 && is_classic && opt_given(run, "session-timeout"))
		rc = client_config_set(config, "session.timeout.ms", number, err);
	if (rc == 0)
		rc = client_config_set(config, "group.id", args->group_id, err);
	if (rc == 0 && args->group_instance_id)
		rc = client_config_set(config, "group.instance.id", args->group_instance_id, err);
	if (rc == 0)
		rc = client_config_set(config, "enable.auto.commit",
				       args->enable_autocommit ? "true" : "false", err);
	if (rc == 0)
		rc = client_config_set(config, "auto.offset.reset", args->reset_policy, err);
	if (rc == 0)
		rc = connect_set_servers(&args->cluster, config, err);
	return rc;
}

static int consume_check(const struct run *run, struct consume_args *args, struct err *err)
{
	if (!connect_has_server(run))
		return err_set(err, E_USAGE, "argument --bootstrap-server is required");
	if (args->old_config && args->cluster.command_config)
		return err_set(err, E_USAGE,
			       "Options --consumer.config and --command-config are "
			       "mutually exclusive.");
	if (args->old_config) {
		notice_old(run, "Option --consumer.config has been deprecated and will be removed "
				"in a future version. Use --command-config instead.");
		args->cluster.command_config = args->old_config;
	}
	return 0;
}

static int consume_open(struct consuming *c, struct err *err)
{
	struct consumer_options options = {.assigned = consume_assigned,
					   .revoked = consume_revoked,
					   .lost = consume_revoked,
					   .reports_empty_assignments = true,
					   .delays_rebalance = consume_delays_rebalance,
					   .ctx = c,
					   .records_max = 1};
	struct client_config *config = connect_config(&c->args->cluster, CLIENT_CONSUMER, err);
	int rc;

	if (!config)
		return err->code;
	rc = consume_config(c->run, c->args, config, err);
	if (rc < 0) {
		client_config_free(config);
		return rc;
	}
	c->poll_records_max = client_config_int(config, CC_MAX_POLL_RECORDS);
	rc = connect_open(&c->connection, config, "consumer-1", err);
	if (rc < 0)
		return rc;
	rc = consumer_new(&c->consumer, c->connection.client, &options, err);
	if (rc < 0)
		connect_close(&c->connection);
	return rc;
}

static void consume_close_expired(struct timer *timer)
{
	struct consuming *c = CONTAINER_OF(timer, struct consuming, close_timer);

	client_interrupt(c->connection.client);
	client_timer_start(c->connection.client, timer, CLOSE_STEP_MS);
}

static int consume_close(struct consuming *c, struct err *err)
{
	int rc;

	c->close_timer.fire = consume_close_expired;
	client_timer_start(c->connection.client, &c->close_timer, c->args->close_timeout_ms);
	rc = consumer_close(c->consumer, err);
	client_timer_stop(c->connection.client, &c->close_timer);
	if (rc == E_INTERRUPTED)
		return err_set(err, E_TIMEOUT, "closing the consumer timed out");
	return rc;
}

static int consume_all(struct consuming *c)
{
	struct str topic = str_of(c->args->topic);
	struct err err = {0}, close_err = {0};
	int rc, code = EXIT_OK;

	event("startup_complete");
	rc = consumer_subscribe(c->consumer, &topic, 1, &err);
	while (rc == 0 && !is_finished(c) && !c->signals.caught && !print_failed())
		rc = consume_round(c, &err);
	if (rc < 0 && !c->signals.caught)
		code = event_failure(c->run, "org.apache.kafka.tools.VerifiableConsumer",
				     "consumer", &err);
	signals_finish(&c->signals);
	if (c->signals.caught)
		event("shutdown_requested");
	rc = consume_close(c, &close_err);
	if (rc < 0 && !c->run->is_apache && code == EXIT_OK)
		code = help_failure(c->run, &close_err);
	event("shutdown_complete");
	/* Apache's tool hears of its end also when that is its own. */
	if (!c->signals.caught)
		event("shutdown_requested");
	return signals_exit_code(&c->signals, c->run->is_apache ? EXIT_OK : code);
}

static int consume_run(struct run *run, void *data)
{
	struct consuming c = {.run = run, .args = data};
	struct err err = {0};
	int rc, code;

	rc = consume_check(run, data, &err);
	if (rc < 0)
		return argparse_usage(run, &err);
	rc = consume_open(&c, &err);
	if (rc < 0)
		return help_failure(run, &err);
	signals_start(&c.signals, c.connection.client);
	code = consume_all(&c);
	signals_stop(&c.signals);
	consumer_free(c.consumer);
	connect_close(&c.connection);
	free(c.events);
	return code;
}
