/* `kavka verify share-consume` (kafka-verifiable-share-consumer): reports the records that a share
 * group member receives, and the broker's responses to their acknowledgements. */
#include "cmd/cli/argparse.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/connection/connect_servers.h"
#include "cmd/cli/process/signals.h"
#include "cmd/cli/records/notice.h"
#include "cmd/verify/verify_int.h"

#include "client/admin/admin_alter.h"
#include "client/consumer/consumer.h"
#include "output/print.h"

#include <string.h>
#include <strings.h>

#define PATTERN_MAX 64

static int share_run(struct run *run, void *data);

struct share_args {
	struct cluster_args cluster;
	const char *topic, *group_id, *acknowledgement_mode, *ack_pattern, *offset_reset_strategy;
	int64_t max_messages;
	bool is_verbose;
};

#define AT(field) offsetof(struct share_args, field)

static const struct opt share_opts[] = {
	OPTS_CLUSTER,
	OPTS_PROPERTY,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't',
	 .flags = OPT_REQUIRED | OPT_OWN_BRIEF, .complete = COMPLETE_TOPIC,
	 .help = "The topic to consume from."},
	{"group-id", OPT_STRING, AT(group_id), .arg = "group", .flags = OPT_REQUIRED,
	 .complete = COMPLETE_GROUP, .help = "The share group to join."},
	{"max-messages", OPT_INT, AT(max_messages), .arg = "count", .value = "-1", .min = INT32_MIN,
	 .max = INT32_MAX, .summary = "Stop after acknowledging this many",
	 .help = "Stop after this many records are acknowledged; -1 consumes until the process is "
		 "stopped."},
	{"verbose", OPT_FLAG, AT(is_verbose), .help = "Report each record."},
	{"acknowledgement-mode", OPT_STRING, AT(acknowledgement_mode), .arg = "mode",
	 .value = "auto", .complete = COMPLETE_WORDS, .words = "auto sync async",
	 .help = "Ignored; consumed records are acknowledged before the next fetch."},
	{"ack-pattern", OPT_STRING, AT(ack_pattern), .arg = "types",
	 .summary = "A pattern of accept, release and reject",
	 .help = "A comma-separated pattern of accept, release and reject, applied to records in "
		 "rotation; by default all are accepted."},
	{"offset-reset-strategy", OPT_STRING, AT(offset_reset_strategy), .arg = "strategy",
	 .complete = COMPLETE_WORDS, .words = "earliest latest",
	 .help = "The start position of a new group; sets its share.auto.offset.reset."},
	OPT_END,
};

const struct command cmd_verify_share = {
	.name = "share-consume",
	.alias = "kafka-verifiable-share-consumer",
	.java_class = "VerifiableShareConsumer",
	.dialect = ARGPARSE,
	.summary = "consume in a share group and report each event",
	.intro = "This tool creates a share group and consumes messages from a specific topic and "
		 "emits share consumer events (e.g. share consumer startup, received messages, and "
		 "offsets acknowledged) as JSON objects to STDOUT.",
	.opts = share_opts,
	.args_size = sizeof(struct share_args),
	.run = share_run,
	.refuse = argparse_refuse,
};

struct sharing {
	struct run *run;
	const struct share_args *args;
	struct connection connection;
	struct consumer *consumer;
	struct signals signals;
	enum acknowledge_type pattern[PATTERN_MAX];
	size_t pattern_count;
	int64_t acknowledged_count;
};

static const char *const type_names[] = {
	[ACKNOWLEDGE_ACCEPT] = "ACCEPT",
	[ACKNOWLEDGE_RELEASE] = "RELEASE",
	[ACKNOWLEDGE_REJECT] = "REJECT",
};

/* ---- Options -----------------------------------------------------------------------------------
 */

static int share_pattern(struct sharing *s, struct err *err)
{
	const char *at = s->args->ack_pattern;

	while (at && *at) {
		size_t len = strcspn(at, ","), type = ACKNOWLEDGE_ACCEPT;

		while (type < ARRAY_LEN(type_names) &&
		       !str_is_nocase((struct str){at, len}, type_names[type]))
			type++;
		if (type == ARRAY_LEN(type_names) || s->pattern_count == PATTERN_MAX)
			return err_set(err, E_USAGE,
				       "--ack-pattern: '%.*s' is not one of accept release reject",
				       (int)len, at);
		s->pattern[s->pattern_count++] = (enum acknowledge_type)type;
		at += len + (at[len] == ',');
	}
	if (s->pattern_count > 0 && strcasecmp(s->args->acknowledgement_mode, "auto") == 0)
		return err_set(err, E_USAGE,
			       "--ack-pattern requires --acknowledgement-mode to be 'sync' or "
			       "'async', not 'auto'");
	return 0;
}

static int share_check(struct sharing *s, struct err *err)
{
	const char *mode = s->args->acknowledgement_mode;

	if (!connect_has_server(s->run))
		return err_set(err, E_USAGE, "argument --bootstrap-server is required");
	if (strcasecmp(mode, "auto") != 0 && strcasecmp(mode, "sync") != 0 &&
	    strcasecmp(mode, "async") != 0)
		return err_set(err, E_USAGE,
			       "--acknowledgement-mode: '%s' is not one of auto sync async", mode);
	return share_pattern(s, err);
}

/* ---- Events ------------------------------------------------------------------------------------
 */

static void tell_partition(struct json_out *j, struct str topic, int32_t partition, int64_t count)
{
	json_out_int(j, "count", count);
	json_out_open(j, "partitions", '[');
	json_out_open(j, NULL, '{');
	json_out_str(j, "topic", topic);
	json_out_int(j, "partition", partition);
	json_out_int(j, "count", count);
	json_out_open(j, "offsets", '[');
}

static void tell_partition_end(struct json_out *j)
{
	json_out_close(j, ']');
	json_out_close(j, '}');
	json_out_close(j, ']');
}

static void tell_consumed(const struct consumer_batch *b)
{
	struct json_out j;

	event_open(&j, "records_consumed");
	tell_partition(&j, b->topic, b->partition, (int64_t)b->count);
	for (size_t i = 0; i < b->count; i++)
		json_out_int(&j, NULL, b->records[i].offset);
	tell_partition_end(&j);
	event_close(&j);
}

static void tell_types(struct json_out *j, const int64_t counts[])
{
	json_out_open(j, "ackTypeCounts", '{');
	for (size_t type = ACKNOWLEDGE_ACCEPT; type < ARRAY_LEN(type_names); type++)
		if (counts[type] > 0)
			json_out_int(j, type_names[type], counts[type]);
	json_out_close(j, '}');
}

static void share_acknowledged(void *ctx, struct str topic, const struct acknowledgement *list,
			       size_t count, int error)
{
	int64_t counts[ARRAY_LEN(type_names)] = {0}, all = 0;
	struct sharing *s = ctx;
	struct json_out j;

	for (size_t i = 0; i < count; i++)
		counts[list[i].type] += list[i].last_offset - list[i].first_offset + 1;
	for (size_t type = ACKNOWLEDGE_ACCEPT; type < ARRAY_LEN(type_names); type++)
		all += counts[type];
	if (all == 0)
		return;
	event_open(&j, "offsets_acknowledged");
	tell_partition(&j, topic, list->partition, all);
	for (size_t i = 0; i < count; i++)
		for (int64_t at = list[i].first_offset;
		     list[i].type != ACKNOWLEDGE_GAP && at <= list[i].last_offset; at++)
			json_out_int(&j, NULL, at);
	tell_partition_end(&j);
	json_out_bool(&j, "success", !error);
	if (error)
		json_out_text(&j, "error", kafka_error_text(error));
	if (s->pattern_count > 0 && !error)
		tell_types(&j, counts);
	event_close(&j);
	s->acknowledged_count += error ? 0 : all;
	/* Wake the poll loop, which may now have reached its record limit. */
	consumer_wake(s->consumer);
}

/* ---- The run -----------------------------------------------------------------------------------
 */

static bool is_finished(const struct sharing *s)
{
	return s->args->max_messages >= 0 && s->acknowledged_count >= s->args->max_messages;
}

static int share_reset(struct sharing *s, struct err *err)
{
	struct admin_alter *alter;
	struct incremental_alter_configs_response *r;
	struct arena arena;
	struct json_out j;
	int rc;

	if (!s->args->offset_reset_strategy)
		return 0;
	arena_init(&arena);
	alter = admin_alter_new(&arena, false);
	admin_alter_resource(alter, CONFIG_RESOURCE_GROUP, str_of(s->args->group_id));
	admin_alter_change(alter, CONFIG_SET, STR_LIT("share.auto.offset.reset"),
			   str_of(s->args->offset_reset_strategy));
	rc = admin_alter_send(alter, s->connection.client, TO_ANY, &r, err);
	if (rc == 0 && r->responses_count > 0 && r->responses->error_code) {
		rc = err_set(err, E_KAFKA, "%.*s",
			     STR(r->responses->error_message.len
					 ? r->responses->error_message
					 : str_of(kafka_error_text(r->responses->error_code))));
		err->kafka_error = r->responses->error_code;
	}
	arena_fini(&arena);
	if (rc < 0)
		return rc;
	event_open(&j, "offset_reset_strategy_set");
	json_out_text(&j, "offsetResetStrategy", s->args->offset_reset_strategy);
	event_close(&j);
	return 0;
}

static void share_batch(struct sharing *s, const struct consumer_batch *b)
{
	for (size_t i = 0; i < b->count; i++) {
		if (s->pattern_count > 0)
			b->deliveries[i].acknowledge =
				s->pattern[(size_t)b->records[i].offset % s->pattern_count];
		if (s->args->is_verbose)
			event_record(b, &b->records[i]);
	}
	tell_consumed(b);
}

static int share_all(struct sharing *s)
{
	struct str topic = str_of(s->args->topic);
	struct err err = {0}, close_err = {0};
	struct consumer_batch batch;
	int rc, code = EXIT_OK;

	event("startup_complete");
	rc = share_reset(s, &err);
	if (rc == 0)
		rc = consumer_subscribe(s->consumer, &topic, 1, &err);
	while (rc >= 0 && !is_finished(s) && !s->signals.caught && !print_failed()) {
		rc = consumer_poll(s->consumer, -1, &batch, &err);
		if (rc > 0)
			share_batch(s, &batch);
	}
	if (rc < 0 && !s->signals.caught)
		code = event_failure(s->run, "org.apache.kafka.tools.VerifiableShareConsumer",
				     "share consumer", &err);
	signals_finish(&s->signals);
	if (s->signals.caught)
		event("shutdown_requested");
	rc = consumer_close(s->consumer, &close_err);
	if (rc < 0 && !s->run->is_apache && code == EXIT_OK)
		code = help_failure(s->run, &close_err);
	event("shutdown_complete");
	/* Apache's tool also prints this event when it exits by itself. */
	if (!s->signals.caught)
		event("shutdown_requested");
	return signals_exit_code(&s->signals, s->run->is_apache ? EXIT_OK : code);
}

static int share_open(struct sharing *s, struct err *err)
{
	struct consumer_options options = {
		.is_share = true, .acknowledged = share_acknowledged, .ctx = s};
	struct client_config *config = connect_config(&s->args->cluster, CLIENT_CONSUMER, err);
	int rc;

	if (!config)
		return err->code;
	rc = client_config_set(config, "group.id", s->args->group_id, err);
	if (rc == 0 && s->pattern_count > 0)
		rc = client_config_set(config, "share.acknowledgement.mode", "explicit", err);
	if (rc == 0)
		rc = connect_set_servers(&s->args->cluster, config, err);
	if (rc < 0) {
		client_config_free(config);
		return rc;
	}
	rc = connect_open(&s->connection, config, "consumer-1", err);
	if (rc < 0)
		return rc;
	rc = consumer_new(&s->consumer, s->connection.client, &options, err);
	if (rc < 0)
		connect_close(&s->connection);
	return rc;
}

static int share_run(struct run *run, void *data)
{
	struct sharing s = {.run = run, .args = data};
	struct err err = {0};
	int rc, code;

	rc = share_check(&s, &err);
	if (rc < 0)
		return argparse_usage(run, &err);
	rc = share_open(&s, &err);
	if (rc < 0)
		return help_failure(run, &err);
	signals_start(&s.signals, s.connection.client);
	code = share_all(&s);
	signals_stop(&s.signals);
	consumer_free(s.consumer);
	connect_close(&s.connection);
	return code;
}
