/* delete-records and topics purge: delete the records of partitions before an offset
 * (kafka-delete-records). */
#include "cmd/cli/admin/risks.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/cli/output.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/subcommands.h"
#include "cmd/cli/terminal/confirm.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "base/topic_partition.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/admin_configs.h"
#include "client/denials.h"
#include "range/bounds.h"
#include "client/metadata_reuse.h"
#include "json/load.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#define FILE_BYTES_MAX (64 * 1024 * 1024)
#define RETRY_MS 200
#define TO_HIGH_WATERMARK (-1) /* the broker's rule */

static int delete_records_run(struct run *run, void *args);

struct delete_records_args {
	struct cluster_args cluster;
	struct output_args output;
	const char *file, *before;
	struct opt_list topics;
	bool dry_run, yes, force;
};

#define AT(field) offsetof(struct delete_records_args, field)

static const struct opt delete_records_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"offset-json-file", OPT_STRING, AT(file), .arg = "file", .complete = COMPLETE_FILE,
	 .summary = "A JSON file with the offsets to delete up to",
	 .help = "A JSON file with the offsets to delete up to: "
		 "{\"partitions\":[{\"topic\":\"a\",\"partition\":0,\"offset\":1}],\"version\":1}; "
		 "offset -1 is the high watermark."},
	{"topic", OPT_LIST, AT(topics), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .flags = OPT_OWN, .needs = "before", .summary = "A topic, or one partition as topic:0",
	 .help = "A topic, or one partition as topic:0, instead of a file; may be repeated."},
	{"before", OPT_STRING, AT(before), .arg = "offset", .flags = OPT_OWN, .needs = "topic",
	 .summary = "Delete the records before this offset or time",
	 .help = "Delete the records before this offset or time (2026-08-01, -7d); end deletes "
		 "all."},
	{"dry-run", OPT_FLAG, AT(dry_run), .flags = OPT_OWN,
	 .help = "Only show the resulting log start offsets."},
	OPT_FORCE,
	OPT_END,
};

static const struct example delete_records_examples[] = {
	{"kavka delete-records -t orders --before 2026-01-31", "records before a date"},
	{"kavka delete-records -t orders --before -7d --dry-run", "preview keeping one week"},
	{"kavka delete-records --offset-json-file before.json", "up to the offsets in a file"},
	{0},
};

static const struct opt_group delete_records_opt_groups[] = {
	{"Record selection", "topic before offset-json-file dry-run force"},
	{0},
};

const struct command cmd_delete_records = {
	.name = "delete-records",
	.alias = "kafka-delete-records",
	.java_class = "DeleteRecordsCommand",
	.dialect = JOPT,
	.summary = "delete records from the beginning of partitions",
	.intro = "This tool helps to delete records of the given partitions down to the specified "
		 "offset.",
	.opts = delete_records_opts,
	.args_size = sizeof(struct delete_records_args),
	.run = delete_records_run,
	.section = SECTION_TOPICS,
	.examples = delete_records_examples,
	.opt_groups = delete_records_opt_groups,
};

static const struct opt purge_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"topic", OPT_LIST, AT(topics), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .help = "A topic, or one partition as topic:0; may be repeated."},
	{"before", OPT_STRING, AT(before), .arg = "position", .value = "end",
	 .help = "Only before this offset, -N from the end, or time."},
	{"dry-run", OPT_FLAG, AT(dry_run), .help = "Only show the resulting log start offsets."},
	{"yes", OPT_FLAG, AT(yes), .help = "Do not ask for confirmation on a terminal."},
	OPT_FORCE,
	OPT_END,
};

const struct command cmd_topics_purge = {
	.name = "purge",
	.object = "topic",
	.summary = "delete the records of topics, and keep the topics",
	.examples = EXAMPLES({"kavka topics purge orders --dry-run", "show the new start offsets"},
			     {"kavka topics purge orders --before 7d", "keep the last week"},
			     {"kavka topics purge orders", "delete all records"}),
	.most_used = "topic before dry-run yes",
	.opts = purge_opts,
	.args_size = sizeof(struct delete_records_args),
	.run = delete_records_run,
};

/* ---- The file ----------------------------------------------------------------------------- */

static int file_item(struct arena *a, const json_t *json, struct position *out, struct err *err)
{
	const json_t *topic = json_object_get(json, "topic");
	const json_t *partition = json_object_get(json, "partition");
	const json_t *offset = json_object_get(json, "offset");

	if (!topic || !partition || !offset)
		return err_set(err, E_INVALID, "No such field exists: `%s`",
			       !topic       ? "topic"
			       : !partition ? "partition"
					    : "offset");
	if (!json_is_string(topic) || !json_is_integer(partition) || !json_is_integer(offset) ||
	    json_integer_value(partition) < 0 || json_integer_value(partition) > INT32_MAX)
		return err_set(
			err, E_INVALID,
			"\"topic\" must be a string, and \"partition\" and \"offset\" integers");
	*out = (struct position){.topic = str_of(arena_strdup(a, json_string_value(topic))),
				 .partition = (int32_t)json_integer_value(partition),
				 .offset = json_integer_value(offset)};
	return 0;
}

ASSERT_TOPIC_PARTITION(struct position);

static int file_items(struct arena *a, const json_t *json, struct position **out, size_t *count,
		      struct err *err)
{
	const json_t *version = json_object_get(json, "version");
	const json_t *partitions = json_object_get(json, "partitions");

	if (version && json_integer_value(version) != 1)
		return err_set(err, E_INVALID, "Not supported version field value %lld",
			       (long long)json_integer_value(version));
	if (!json_is_array(partitions))
		return err_set(err, E_INVALID, "Missing partitions field");
	*count = json_array_size(partitions);
	*out = arena_array(a, *count + 1, sizeof(**out));
	for (size_t i = 0; i < *count; i++) {
		int rc = file_item(a, json_array_get(partitions, i), &(*out)[i], err);

		if (rc < 0)
			return rc;
	}
	qsort(*out, *count, sizeof(**out), topic_partition_order);
	for (size_t i = 1; i < *count; i++) {
		if (topic_partition_order(&(*out)[i - 1], &(*out)[i]) == 0)
			return err_set(err, E_INVALID,
				       "Offset json file contains duplicate topic partitions: "
				       "%.*s-%d",
				       STR((*out)[i].topic), (*out)[i].partition);
	}
	return 0;
}

static int file_read(const struct run *run, struct arena *a, const char *path,
		     struct position **out, size_t *count, struct err *err)
{
	json_error_t why;
	json_t *json;
	char *data;
	size_t len;
	int rc;

	rc = text_file_read(path, FILE_BYTES_MAX, &data, &len);
	if (rc < 0)
		return run->is_apache ? err_set(err, rc, "Unable to read file %s", path)
				      : err_sys(err, rc, "%s", path);
	json = json_load_str((struct str){data, len}, 0, &why);
	free(data);
	if (!json && run->is_apache)
		return err_set(err, E_INVALID, "The input string is not a valid JSON");
	if (!json)
		return err_set(err, E_INVALID, "%s:%d: invalid JSON: %s", path, why.line, why.text);
	rc = file_items(a, json, out, count, err);
	json_decref(json);
	return rc;
}

/* ---- --topic and --before ----------------------------------------------------------------- */

/* Under Apache's name a time without a zone is UTC. East of UTC, one that was read from the local
 * clock then lies in the future, and would delete everything. */
static int before_check_zone(const char *text, struct place before, struct err *err)
{
	const int64_t now_ms = clock_wall_ms();
	struct place local;

	if (before.kind != PLACE_TIME || before.value <= now_ms ||
	    place_parse(text, TIME_SYNTAX_TYPED, now_ms, &local, NULL) < 0 || local.value > now_ms)
		return 0;
	return err_set(err, E_INVALID,
		       "nothing was deleted: as UTC, %s lies in the future; add its time zone",
		       text);
}

static int before_parse(const struct run *run, const char *text, struct place *out, struct err *err)
{
	size_t len = strlen(text);
	char *end;

	/* delete-records passes a number on to the brokers, for which -1 is the high watermark. */
	*out = (struct place){PLACE_OFFSET, strtoll(text, &end, 10)};
	if (run->command == &cmd_delete_records && end != text && *end == '\0') {
		if (out->value != TO_HIGH_WATERMARK)
			return 0;
		if (!run->is_apache)
			return err_set(err, E_USAGE,
				       "--before -1 is ambiguous: write --before end to delete all "
				       "records, or topics purge --before -1 to keep the last");
		warning(WARN_CONSEQUENCE, "--before -1 is latest: it deletes all records");
		return 0;
	}
	/* Minutes would delete far more than months, or than a million offsets. */
	if (len > 0 && (text[len - 1] == 'M' || (text[len - 1] == 'm' && !strchr(text, '-'))))
		return err_set(err, E_USAGE,
			       "--before %s is ambiguous: write min for minutes or d for days",
			       text);

	int rc = place_opt_parse(run, "before", text, 0, out, err);

	return rc < 0 ? rc : before_check_zone(text, *out, err);
}

/* A partition whose offset cannot be resolved gets an `error`. Fails if all do. */
static int topics_before(struct client *c, struct place before, struct position *items,
			 size_t count, struct err *err)
{
	struct admin_batch batch;
	size_t failed_count = 0;

	if (before.kind == PLACE_OFFSET && !place_resembles_time(before)) {
		for (size_t i = 0; i < count; i++)
			items[i].offset = before.value;
		return 0;
	}
	admin_batch_init(&batch, c, false);

	struct bounds *logs = arena_array(&batch.arena, count, sizeof(*logs));

	for (size_t i = 0; i < count; i++)
		logs[i] = (struct bounds){.topic = items[i].topic,
					  .partition = items[i].partition,
					  .verifies_misses = true};

	/* A partition without a record of that time is deleted up to its end. That is looked up
	 * first, so that records which arrive meanwhile stay. */
	int rc = bounds_list_logs(&batch, false, logs, count, err);

	if (rc == 0)
		rc = bounds_resolve(&batch, false, (struct place){.kind = PLACE_NONE}, before, logs,
				    count, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		items[i].offset = logs[i].end_offset;
		items[i].error = logs[i].error;
		if (logs[i].error && ++failed_count == count)
			rc = kafka_error_at(err, logs->error, logs->topic, logs->partition);
	}
	admin_batch_fini(&batch);
	return rc;
}

static int topics_read(struct run *run, const struct delete_records_args *args, struct client *c,
		       struct position **out, size_t *count,
		       struct metadata_index *index, struct err *err)
{
	struct arena *a = &run->arena;
	struct str *names = arena_array(a, args->topics.count, sizeof(*names));
	long *wanted = arena_array(a, args->topics.count, sizeof(*wanted));
	struct metadata_response *metadata;
	struct place before;
	size_t max = 0, found = 0;
	int rc;

	for (unsigned i = 0; i < args->topics.count; i++) {
		const char *text = args->topics.items[i], *colon = strrchr(text, ':');
		char *end = "";

		wanted[i] = colon ? strtol(colon + 1, &end, 10) : -1;
		if (colon && (*end || end == colon + 1 || wanted[i] < 0))
			return err_set(err, E_INVALID,
				       "--topic %s: expected topic or topic:partition", text);
		names[i] = (struct str){text, colon ? (size_t)(colon - text) : strlen(text)};
	}
	rc = admin_metadata(c, names, args->topics.count, a, &metadata, err);
	for (int32_t t = 0; rc == 0 && t < metadata->topics_count; t++) {
		if (metadata->topics[t].error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
			return err_set(err, E_NOT_FOUND, "topic %.*s does not exist",
				       STR(metadata->topics[t].name));
		if (metadata->topics[t].error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
			return admin_error(err, KERR_TOPIC_AUTHORIZATION_FAILED, STR_NULL, "%.*s",
					   STR(metadata->topics[t].name));
		if (metadata->topics[t].error_code != KERR_NONE)
			return err_set(err, E_NOT_FOUND, "%.*s: %s", STR(metadata->topics[t].name),
				       kafka_error_text(metadata->topics[t].error_code));
	}
	if (rc < 0)
		return rc;
	client_reuse_metadata(c, metadata);
	*index = metadata_index_of(a, metadata);
	for (unsigned i = 0; i < args->topics.count; i++) {
		const struct metadata_response_topic *t = metadata_index_topic(index, names[i]);

		if (!t)
			return err_set(err, E_MALFORMED, "the response lacks topic '%.*s'",
				       STR(names[i]));
		if (wanted[i] > INT32_MAX ||
		    (wanted[i] >= 0 &&
		     !metadata_index_partition(index, names[i], (int32_t)wanted[i])))
			return err_set(err, E_NOT_FOUND, "topic %.*s has no partition %ld",
				       STR(names[i]), wanted[i]);
		max += wanted[i] < 0 ? (size_t)t->partitions_count : 1;
	}
	*out = arena_array(a, max + 1, sizeof(**out));
	for (unsigned i = 0; i < args->topics.count; i++) {
		const struct metadata_response_topic *t = metadata_index_topic(index, names[i]);

		for (int32_t p = 0; p < (wanted[i] < 0 ? t->partitions_count : 1); p++)
			(*out)[found++] = (struct position){
				.topic = t->name,
				.partition = wanted[i] < 0 ? t->partitions[p].partition_index
							   : (int32_t)wanted[i],
				.leader_epoch = -1};
	}
	qsort(*out, found, sizeof(**out), topic_partition_order);
	/* ListOffsets refuses a partition that is named twice. */
	*count = 0;
	for (size_t i = 0; i < found; i++)
		if (*count == 0 || topic_partition_order(&(*out)[*count - 1], &(*out)[i]) != 0)
			(*out)[(*count)++] = (*out)[i];
	rc = before_parse(run, args->before, &before, err);
	return rc < 0 ? rc : topics_before(c, before, *out, *count, err);
}

/* ---- The requests ------------------------------------------------------------------------- */

struct outcome {
	int64_t low_watermark;
	struct err *error; /* NULL: none */
	bool is_final;
	int32_t leader; /* whose response is awaited; -1: nobody's */
};

struct deletion {
	struct run *run;
	const struct cluster_args *cluster;
	const struct connection *connection;
	struct position *items;   /* sorted */
	struct outcome *outcomes; /* of each item */
	size_t count;
	struct metadata_index topics; /* of --topic; zeroed for a file */
	enum output_format format;
	struct grid grid;
};

static void delete_print(struct deletion *d, const struct position *p, int64_t low_watermark,
			 const struct err *failed)
{
	char exception[EXCEPTION_TEXT_MAX];
	const char *class = d->run->is_apache && failed ? err_exception(failed, exception) : NULL;
	const char *message = !failed ? NULL
				      : arena_printf(&d->run->arena, "%s%s%s", class ? class : "",
						     class ? ": " : "", err_message(failed));
	struct json_out j = {0};

	if (d->format == OUTPUT_TABLE) {
		grid_add(&d->grid, str_dup(&d->run->arena, p->topic).data,
			 grid_int(&d->grid, p->partition),
			 failed ? NULL : grid_int(&d->grid, low_watermark), message);
	} else if (d->format == OUTPUT_JSON) {
		json_out_open(&j, NULL, '{');
		json_out_str(&j, "topic", p->topic);
		json_out_int(&j, "partition", p->partition);
		if (failed)
			json_out_null(&j, "lowWatermark");
		else
			json_out_int(&j, "lowWatermark", low_watermark);
		json_out_text(&j, "error", message);
		json_out_close(&j, '}');
		print_byte('\n');
	} else {
		print_text("partition: %.*s-%d\t", STR(p->topic), p->partition);
		if (message)
			print_text("error: %s\n", message);
		else
			print_text("low_watermark: %" PRId64 "\n", low_watermark);
	}
}

static void outcome_set(struct deletion *d, size_t index, const struct err *why, bool is_final)
{
	struct outcome *o = &d->outcomes[index];

	if (!o->error)
		o->error = arena_zalloc(&d->run->arena, sizeof(*o->error));
	*o->error = *why;
	o->is_final = is_final;
}

static void outcome_refused(struct deletion *d, size_t index, int16_t error)
{
	struct err why = {0};

	kafka_error_set(&why, error, STR_NULL);
	outcome_set(d, index, &why, !kafka_error_is_retriable(error));
}

/* A partition with an unresolved offset is never sent, even if its error is retriable. */
static void outcomes_init(struct deletion *d)
{
	d->outcomes = arena_array(&d->run->arena, d->count + 1, sizeof(*d->outcomes));
	for (size_t i = 0; i < d->count; i++) {
		if (d->items[i].error == KERR_NONE)
			continue;
		outcome_refused(d, i, d->items[i].error);
		d->outcomes[i].is_final = true;
	}
}

static void outcomes_abort(struct deletion *d, const struct err *why)
{
	for (size_t i = 0; i < d->count; i++)
		if (!d->outcomes[i].is_final)
			outcome_set(d, i, why, true);
}

/* The leader of a partition, or -1 with its outcome set. */
static int32_t delete_leader(struct deletion *d, const struct metadata_index *metadata,
			     size_t index)
{
	const struct position *item = &d->items[index];
	const struct metadata_response_topic *t = metadata_index_topic(metadata, item->topic);
	const struct metadata_response_partition *p =
		metadata_index_partition(metadata, item->topic, item->partition);
	struct err why = {0};

	if (p && p->leader_id >= 0)
		return p->leader_id;
	if (p) {
		err_set(&why, E_TIMEOUT, "timed out: %.*s-%d has no leader", STR(item->topic),
			item->partition);
	} else if (!t || t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION) {
		err_set(&why, E_NOT_FOUND, "topic %.*s does not exist", STR(item->topic));
	} else if (t->error_code == KERR_NONE) {
		err_set(&why, E_NOT_FOUND, "topic %.*s has no partition %d", STR(item->topic),
			item->partition);
	} else {
		outcome_refused(d, index, t->error_code);
		return -1;
	}
	outcome_set(d, index, &why, !p);
	return -1;
}

static struct call delete_call(const struct deletion *d, int32_t leader, struct arena *a)
{
	struct delete_records_request *request = WIRE_NEW(a, delete_records_request);
	struct delete_records_request_partition *partitions;
	struct delete_records_request_topic *topic = NULL;
	size_t count = 0;

	for (size_t i = 0; i < d->count; i++)
		count += d->outcomes[i].leader == leader;
	/* One partition with a stuck follower must not cost the response for the others. */
	request->timeout_ms =
		(int32_t)(client_config_int(d->connection->config, CC_REQUEST_TIMEOUT_MS) * 3 / 4);
	request->topics = WIRE_ARRAY(a, delete_records_request_topic, count);
	partitions = WIRE_ARRAY(a, delete_records_request_partition, count);
	for (size_t i = 0; i < d->count; i++) {
		if (d->outcomes[i].leader != leader)
			continue;
		if (!topic || !str_eq(topic->name, d->items[i].topic)) {
			topic = &request->topics[request->topics_count++];
			topic->name = d->items[i].topic;
			topic->partitions = partitions;
		}
		partitions->partition_index = d->items[i].partition;
		partitions->offset = d->items[i].offset;
		partitions++;
		topic->partitions_count++;
	}
	/* After a failure the partitions may have other leaders. */
	return (struct call){.target = TO_NODE(leader),
			     .api_key = API_DELETE_RECORDS,
			     .request = request,
			     .no_retry = true};
}

static void delete_take_topic(struct deletion *d,
			      const struct delete_records_response_topic_result *topic)
{
	for (int32_t i = 0; i < topic->partitions_count; i++) {
		const struct delete_records_response_partition_result *p = &topic->partitions[i];
		struct position key = {.topic = topic->name, .partition = p->partition_index};
		const struct position *item =
			bsearch(&key, d->items, d->count, sizeof(key), topic_partition_order);

		if (!item)
			continue;
		d->outcomes[item - d->items].leader = -1;
		if (p->error_code != KERR_NONE)
			outcome_refused(d, (size_t)(item - d->items), p->error_code);
		else
			d->outcomes[item - d->items] = (struct outcome){
				.is_final = true, .leader = -1, .low_watermark = p->low_watermark};
	}
}

static void delete_take(struct deletion *d, const struct call *call)
{
	const struct delete_records_response *response = call->response;
	struct err why = call->err;

	if (call->rc == 0) {
		for (int32_t t = 0; t < response->topics_count; t++)
			delete_take_topic(d, &response->topics[t]);
		err_set(&why, E_MALFORMED, "the response lacks the partition");
	}
	for (size_t i = 0; i < d->count; i++)
		if (d->outcomes[i].leader == call->target.node_id)
			outcome_set(d, i, &why,
				    why.code == E_AUTH || why.code == E_UNSUPPORTED ||
					    why.code == E_MALFORMED);
}

/* Sets the leader of each partition whose outcome is open, or else its error. */
static int delete_locate(struct deletion *d, struct arena *a, struct metadata_response **out,
			 struct err *err)
{
	struct str *names = arena_array(a, d->count + 1, sizeof(*names));
	struct metadata_index metadata;
	size_t name_count = 0;
	int rc;

	for (size_t i = 0; i < d->count; i++)
		if (!d->outcomes[i].is_final &&
		    (name_count == 0 || !str_eq(names[name_count - 1], d->items[i].topic)))
			names[name_count++] = d->items[i].topic;
	rc = admin_metadata(d->connection->client, names, name_count, a, out, err);
	if (rc < 0)
		return rc;
	metadata = metadata_index_of(a, *out);
	for (size_t i = 0; i < d->count; i++)
		d->outcomes[i].leader =
			d->outcomes[i].is_final ? -1 : delete_leader(d, &metadata, i);
	return 0;
}

/* One request to each leader, which waits once for the followers of all its partitions. */
static int delete_round(struct deletion *d, struct arena *a, struct err *err)
{
	struct metadata_response *metadata;
	struct call *calls = NULL;
	size_t count = 0, cap = 0;
	int rc = delete_locate(d, a, &metadata, err);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < d->count; i++) {
		int32_t leader = d->outcomes[i].leader;
		size_t n = 0;

		while (n < count && calls[n].target.node_id != leader)
			n++;
		if (leader < 0 || n < count)
			continue;
		calls = grow_array(calls, count, &cap, sizeof(*calls));
		calls[count++] = delete_call(d, leader, a);
	}
	rc = client_call_all(d->connection->client, calls, count, err);
	for (size_t n = 0; n < count; n++) {
		if (rc == 0)
			delete_take(d, &calls[n]);
		call_fini(&calls[n]);
	}
	free(calls);
	return rc;
}

static bool delete_is_over(void *ctx)
{
	const struct deletion *d = ctx;

	for (size_t i = 0; i < d->count; i++)
		if (!d->outcomes[i].is_final)
			return false;
	return true;
}

/* Partitions that are still open at the timeout keep their last error. */
static void delete_all(struct deletion *d)
{
	const struct client_config *config = d->connection->config;
	int64_t until = clock_mono_ms() + client_config_int(config, CC_DEFAULT_API_TIMEOUT_MS);

	while (!delete_is_over(d)) {
		struct err err = {0};
		struct arena round;
		int rc;

		arena_init(&round);
		rc = delete_round(d, &round, &err);
		arena_fini(&round);
		if (rc < 0)
			outcomes_abort(d, &err);
		if (clock_mono_ms() >= until ||
		    client_wait(d->connection->client, delete_is_over, d, RETRY_MS) != E_TIMEOUT)
			return;
	}
}

/* Brokers refuse internal topics, and those that are only compacted. A policy that the user may not
 * describe is assumed to allow the deletion. */
static int delete_predict_refusals(struct deletion *d, const struct metadata_response *metadata,
				   struct err *err)
{
	struct arena *a = &d->run->arena;
	const struct metadata_index index = metadata_index_of(a, metadata);
	struct str *names = arena_array(a, (size_t)metadata->topics_count + 1, sizeof(*names));
	const struct config_query query = {.type = CONFIG_RESOURCE_TOPIC,
					   .names = names,
					   .count = (size_t)metadata->topics_count,
					   .keys = &STR_LIT("cleanup.policy"),
					   .key_count = 1};
	struct describe_configs_response_result *configs;
	int rc;

	for (size_t i = 0; i < query.count; i++)
		names[i] = metadata->topics[i].name;
	denials_begin_probe();
	rc = admin_configs_read(d->connection->client, &query, a, &configs, err);
	denials_end_probe();
	for (size_t i = 0; rc == 0 && i < d->count; i++) {
		const struct metadata_response_topic *t =
			metadata_index_topic(&index, d->items[i].topic);

		if (d->outcomes[i].error)
			continue;
		if (t->is_internal)
			outcome_refused(d, i, KERR_INVALID_TOPIC_EXCEPTION);
		else if (str_is(admin_configs_value(&configs[t - metadata->topics], *query.keys),
				"compact"))
			outcome_refused(d, i, KERR_POLICY_VIOLATION);
	}
	return rc;
}

/* DeleteRecords cannot only validate, so a dry run applies the brokers' rules to the plan. */
static void delete_predict(struct deletion *d)
{
	struct position *starts = admin_log_bounds(&d->run->arena, d->items, d->count);
	struct position *ends = starts + d->count;
	struct metadata_response *metadata;
	struct admin_batch batch;
	struct err err = {0};
	int rc = delete_locate(d, &d->run->arena, &metadata, &err);

	if (rc == 0)
		rc = delete_predict_refusals(d, metadata, &err);
	/* The lookup skips these. */
	for (size_t i = 0; i < d->count; i++)
		if (d->outcomes[i].error)
			starts[i].error = ends[i].error = KERR_UNKNOWN_SERVER_ERROR;
	admin_batch_init(&batch, d->connection->client, false);
	if (rc < 0 || admin_batch_offsets(&batch, starts, 2 * d->count, false, NULL, &err) < 0)
		outcomes_abort(d, &err);
	admin_batch_fini(&batch);
	for (size_t i = 0; i < d->count; i++) {
		int64_t offset = d->items[i].offset;

		if (d->outcomes[i].error)
			continue;
		if (starts[i].error || ends[i].error)
			outcome_refused(d, i, starts[i].error ? starts[i].error : ends[i].error);
		else if (offset < TO_HIGH_WATERMARK || offset > ends[i].offset)
			outcome_refused(d, i, KERR_OFFSET_OUT_OF_RANGE);
		d->outcomes[i].low_watermark = offset == TO_HIGH_WATERMARK
						       ? ends[i].offset
						       : MAX(offset, starts[i].offset);
	}
}

/* The brokers' error for a topic that is only compacted names neither the cause nor a remedy. */
static void delete_explain_compaction(const struct deletion *d)
{
	struct str explained = STR_LIT("");

	for (size_t i = 0; i < d->count; i++) {
		const struct err *error = d->outcomes[i].error;
		struct str topic = d->items[i].topic;

		if (!error || error->kafka_error != KERR_POLICY_VIOLATION ||
		    str_eq(topic, explained))
			continue;
		explained = topic;
		print_error("%s: brokers delete no records of %.*s while its cleanup.policy lacks "
			    "delete; add that, which also enables retention.ms, and restore the "
			    "policy afterwards: %s\n",
			    d->run->name, STR(topic),
			    advise(&d->run->arena, d->cluster,
				   "configs set --topic %.*s cleanup.policy=compact,delete "
				   "--dry-run",
				   STR(topic)));
	}
}

/* Returns the exit code. */
static int delete_report(struct deletion *d)
{
	static const char *const titles[] = {"TOPIC", ">PARTITION", ">LOW-WATERMARK", "ERROR"};
	size_t failed = 0;

	grid_init(&d->grid, &d->run->arena, titles, ARRAY_LEN(titles));
	for (size_t i = 0; i < d->count; i++) {
		failed += d->outcomes[i].error != NULL;
		delete_print(d, &d->items[i], d->outcomes[i].low_watermark, d->outcomes[i].error);
	}
	if (d->format == OUTPUT_TABLE)
		grid_print(&d->grid);
	if (failed == 0 || d->run->is_apache)
		return EXIT_OK;
	delete_explain_compaction(d);
	return failed < d->count ? EXIT_PARTIAL : help_exit_code(d->run, d->outcomes[0].error);
}

/* ---- The run ------------------------------------------------------------------------------ */

static int delete_records_failure(const struct run *run, const struct err *err)
{
	if (!run->is_apache)
		return help_failure(run, err);
	print_error("%s\n", err_message(err));
	return EXIT_FAILED;
}

static int delete_check_risks(const struct deletion *d, struct err *err)
{
	struct proposal proposal = {.arena = &d->run->arena,
				    .metadata = d->topics.response ? &d->topics : NULL};

	for (const struct position *at = d->items; at < d->items + d->count; at++) {
		/* Nothing is deleted from these. */
		if (at->error || at->offset < TO_HIGH_WATERMARK)
			continue;
		proposal_add(&proposal, (struct proposed){PROPOSE_DELETE_RECORDS, at->topic,
							  at->partition, .number = at->offset});
	}
	return risks_check(d->run, d->connection->client, &proposal, err);
}

/* Prints nothing if the count is unknown. Fails only if it is interrupted. */
static int purge_print_count(const struct deletion *d)
{
	struct position *starts = admin_log_bounds(&d->run->arena, d->items, d->count);
	struct admin_batch batch;
	int64_t count = 0;
	int rc;

	admin_batch_init(&batch, d->connection->client, true);
	rc = admin_batch_offsets(&batch, starts, d->count, false, NULL, NULL);
	admin_batch_fini(&batch);
	if (rc < 0)
		return rc == E_INTERRUPTED ? rc : 0;
	for (size_t i = 0; i < d->count; i++) {
		if (d->items[i].error || starts[i].error)
			return 0;
		count += MAX(d->items[i].offset - starts[i].offset, (int64_t)0);
	}
	print_error("This deletes up to %" PRId64 " record%s.\n", count, count == 1 ? "" : "s");
	return 0;
}

static int purge_confirm(const struct deletion *d, const struct delete_records_args *args,
			 struct err *err)
{
	struct arena *a = &d->run->arena;
	const char *what = "all records", *names = args->topics.items[0];

	if (args->yes || args->dry_run || !confirm_is_possible())
		return 0;
	if (opt_given(d->run, "before"))
		what = arena_printf(a, "the records before %s", args->before);
	for (unsigned i = 1; i < args->topics.count; i++)
		names = arena_printf(a, "%s, %s", names, args->topics.items[i]);
	if (purge_print_count(d) == 0 && confirm(arena_printf(a, "Delete %s of %s?", what, names)))
		return 0;
	return err_set(err, E_INTERRUPTED, "nothing was deleted");
}

static int delete_records_run(struct run *run, void *data)
{
	struct delete_records_args *args = data;
	bool is_purge = run->command == &cmd_topics_purge;
	struct connection connection = {0};
	struct deletion d = {.run = run, .cluster = &args->cluster, .connection = &connection};
	struct err err = {0};
	int rc = output_format(&args->output, &d.format, &err);

	if (rc == 0 && !connect_has_server(run))
		rc = opt_require(run, "bootstrap-server", &err);
	if (rc == 0 && args->topics.count == 0)
		rc = opt_require(run, is_purge ? "topic" : "offset-json-file", &err);
	if (rc == 0 && args->file)
		rc = opt_conflict(run, "offset-json-file", "topic", &err);
	if (rc < 0)
		return help_usage(run, &err);
	if (args->file)
		rc = file_read(run, &run->arena, args->file, &d.items, &d.count, &err);
	if (rc == 0)
		rc = connect_admin(&connection, &args->cluster, &err);
	if (rc == 0 && !args->file)
		rc = topics_read(run, args, connection.client, &d.items, &d.count, &d.topics, &err);

	bool has_items = rc == 0;

	if (has_items)
		rc = delete_check_risks(&d, &err);
	if (rc == 0 && is_purge)
		rc = purge_confirm(&d, args, &err);
	/* delete-records reports an unreachable cluster as the outcome of each partition. */
	if (rc < 0 && (!has_items || is_purge || rc == E_INVALID)) {
		connect_close(&connection);
		return delete_records_failure(run, &err);
	}
	outcomes_init(&d);
	if (d.format == OUTPUT_TEXT && !args->dry_run)
		output_say("Executing records delete operation\n");
	if (rc < 0)
		outcomes_abort(&d, &err);
	else if (args->dry_run)
		delete_predict(&d);
	else
		delete_all(&d);
	if (d.format == OUTPUT_TEXT && !args->dry_run)
		output_say("Records delete operation completed:\n");
	connect_close(&connection);
	return delete_report(&d);
}
