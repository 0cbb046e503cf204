/* replica-verification: verify that the replicas of each partition are identical
 * (kafka-replica-verification).
 *
 * Each round reads the next batches of all partitions from every broker that has a replica, and
 * compares them as far as all replicas have them committed: they must end at the same offsets and
 * have the same checksums, which must match their contents. The next round continues after the last
 * compared batch, or after the records that a replica has only in tiered storage. */
#include "cmd/cli/admin/topic_set.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/process/signals.h"

#include "base/clock.h"
#include "base/order.h"
#include "base/text_list.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/admin_configs.h"
#include "client/denials.h"
#include "client/offsets.h"
#include "client/partition_index.h"
#include "config/config.h"
#include "output/print.h"
#include "wire/batch.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* The replica id of a debugging consumer, which may fetch from followers. */
#define DEBUGGING_CONSUMER (-2)
/* --once stops if there has been nothing new to compare for this long. */
#define STUCK_MS 10000
#define PAUSE_MS 100

/* The first Fetch versions that followers serve, with topic ids, and with ReplicaState. */
#define FETCH_FOLLOWER_VERSION 11
#define FETCH_TOPIC_ID_VERSION 13
#define FETCH_REPLICA_STATE_VERSION 15

static int verification_run(struct run *run, void *args);

struct verification_args {
	struct cluster_args cluster;
	const char *topics;
	int64_t fetch_size, max_wait_ms, time, report_ms;
	bool once;
};

#define AT(field) offsetof(struct verification_args, field)

static const struct opt verification_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	{"topics-include", OPT_STRING, AT(topics), .arg = "regex", .value = ".*",
	 .complete = COMPLETE_TOPIC, .summary = "Regular expressions for the topics",
	 .help = "A comma-separated list of regular expressions for the topics to verify.",
	 .old = "topic-white-list"},
	{"time", OPT_INT, AT(time), .arg = "timestamp", .value = "-1", .min = -2, .max = INT64_MAX,
	 .summary = "Start at this time (-1: latest, -2: earliest)",
	 .help = "Start at the offsets of this timestamp."},
	{"fetch-size", OPT_INT, AT(fetch_size), .arg = "bytes", .value = "1048576", .min = 1,
	 .unit = OPT_UNIT_BYTES, .max = INT32_MAX,
	 .help = "The maximum bytes per partition in a fetch."},
	{"max-wait-ms", OPT_INT, AT(max_wait_ms), .arg = "ms", .value = "1000", .min = 0,
	 .max = INT32_MAX, .unit = OPT_UNIT_MS,
	 .help = "The maximum time that a broker waits for new records in a fetch."},
	{"report-interval-ms", OPT_INT, AT(report_ms), .arg = "ms", .value = "30000", .min = 0,
	 .unit = OPT_UNIT_MS, .max = INT64_MAX, .help = "The interval between lag reports."},
	{"once", OPT_FLAG, AT(once), .flags = OPT_OWN,
	 .help = "Verify all existing records and exit."},
	OPT_END,
};

static const struct example replica_verification_examples[] = {
	{"kavka replica-verification --once", "verify all existing records"},
	{"kavka replica-verification --topics-include orders", "verify new records until Ctrl-C"},
	{0},
};

static const struct opt_group replica_verification_opt_groups[] = {
	{"Record selection", "topics-include once time"},
	{"Fetching and reporting", "report-interval-ms fetch-size max-wait-ms"},
	{0},
};

const struct command cmd_replica_verification = {
	.name = "replica-verification",
	.alias = "kafka-replica-verification",
	.java_class = "ReplicaVerificationTool",
	.dialect = JOPT,
	.summary = "verify that all replicas of a partition have the same data",
	.intro = "Validate that all replicas for a set of topics have the same data.",
	.opts = verification_opts,
	.args_size = sizeof(struct verification_args),
	.run = verification_run,
	.section = SECTION_TOPICS,
	.examples = replica_verification_examples,
	.opt_groups = replica_verification_opt_groups,
	.most_used = "topics-include time report-interval-ms once",
};

/* One replica's data in the current round. */
struct replica {
	int32_t broker_id;
	int64_t high_watermark; /* -1: the broker did not respond */
	bool is_remote;         /* the offset is below its local log */
	const uint8_t *data;
	size_t len;
	struct batch next;
};

struct compared {
	const struct metadata_response_topic *topic;
	int32_t index;
	int64_t offset;           /* everything before it is compared */
	int64_t end;              /* the highest high watermark of the round */
	int64_t goal;             /* the first `end` of all replicas: where --once stops */
	struct replica *replicas; /* by id */
	int32_t replica_count;
};

struct verification {
	struct run *run;
	const struct verification_args *args;
	struct client *client;
	struct signals signals;
	struct compared *partitions; /* grouped by topic */
	size_t count;
	struct partition_index by_name, by_id; /* of `partitions` */
	int32_t *brokers;                      /* that host any of them, by id */
	size_t broker_count;
	int64_t reported_ms;
	int64_t difference_count;
	struct err why; /* a replica could not be read in this round */
	bool has_moved; /* in this round */
	bool is_broken; /* the replicas have their batches at different offsets */
};

/* "2026-12-23 12:00:00,123: " */
static void print_time(void)
{
	int64_t now_ms = clock_wall_ms();
	time_t now = now_ms / 1000;
	struct tm parts;
	char when[40];

	localtime_r(&now, &parts);
	strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &parts);
	print_text("%s,%03d: ", when, (int)(now_ms % 1000));
}

/* ---- Selecting partitions -------------------------------------------------------------------- */

static struct str id_key(const struct uuid *id)
{
	return (struct str){(const char *)id->bytes, sizeof(id->bytes)};
}

static void add_partition(struct verification *v, const struct metadata_response_topic *topic,
			  const struct metadata_response_partition *p)
{
	struct compared *c = &v->partitions[v->count++];
	struct arena *a = &v->run->arena;
	int32_t *ids = arena_array(a, (size_t)p->replica_nodes_count, sizeof(*ids));

	if (p->replica_nodes_count > 0) {
		memcpy(ids, p->replica_nodes, (size_t)p->replica_nodes_count * sizeof(*ids));
		qsort(ids, (size_t)p->replica_nodes_count, sizeof(*ids), int32_order);
	}
	*c = (struct compared){
		.topic = topic,
		.index = p->partition_index,
		.goal = -1,
		.replicas = arena_array(a, (size_t)p->replica_nodes_count, sizeof(*c->replicas)),
		.replica_count = p->replica_nodes_count};
	for (int32_t i = 0; i < c->replica_count; i++)
		c->replicas[i].broker_id = ids[i];
	partition_index_add(&v->by_name, topic->name, c->index, c);
	partition_index_add(&v->by_id, id_key(&topic->topic_id), c->index, c);
}

static void collect_brokers(struct verification *v)
{
	size_t max = 0, count = 0;

	for (size_t i = 0; i < v->count; i++)
		max += (size_t)v->partitions[i].replica_count;
	v->brokers = arena_array(&v->run->arena, max + 1, sizeof(*v->brokers));
	for (size_t i = 0; i < v->count; i++)
		for (int32_t r = 0; r < v->partitions[i].replica_count; r++)
			v->brokers[count++] = v->partitions[i].replicas[r].broker_id;
	qsort(v->brokers, count, sizeof(*v->brokers), int32_order);
	for (size_t i = 0; i < count; i++)
		if (i == 0 || v->brokers[i] != v->brokers[i - 1])
			v->brokers[v->broker_count++] = v->brokers[i];
}

/* Gives the metadata of only the selected topics. */
static int select_topics(const struct verification *v, struct metadata_response *out,
			 struct err *err)
{
	const char *pattern = v->args->topics;
	const struct topic_query query = {
		.args = {&pattern, 1},
		.syntax = topic_set_syntax(v->run),
		.lists_all = true,
		.searches_hidden = true,
	};
	struct topic_set set;
	int rc = topic_set_select(&set, v->run, v->client, &query, err);

	if (rc < 0)
		return rc == E_INVALID ? E_USAGE : rc;
	*out = *set.metadata.response;
	out->topics_count = 0;
	for (int32_t i = 0; i < set.metadata.response->topics_count; i++)
		if (topic_set_has(&set, out->topics[i].name))
			out->topics[out->topics_count++] = out->topics[i];
	return topic_set_report(&set, false, err);
}

/* Each broker compacts at a different time, so the replicas of a compacted topic legitimately
 * differ. */
static int drop_compacted(const struct verification *v, struct metadata_response *metadata,
			  struct err *err)
{
	struct arena *a = &v->run->arena;
	size_t count = (size_t)metadata->topics_count;
	struct str *names = arena_array(a, count, sizeof(*names));
	const struct config_query query = {.type = CONFIG_RESOURCE_TOPIC,
					   .names = names,
					   .count = count,
					   .keys = &STR_LIT("cleanup.policy"),
					   .key_count = 1};
	struct describe_configs_response_result *results;
	struct text_list skipped = text_list_of(a, ", ");
	int rc;

	for (size_t i = 0; i < count; i++)
		names[i] = metadata->topics[i].name;
	denials_begin_probe();
	rc = admin_configs_read(v->client, &query, a, &results, err);
	denials_end_probe();
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct str policy = admin_configs_value(&results[i], *query.keys);

		if (!policy.data || !memmem(policy.data, policy.len, "compact", 7))
			continue;
		metadata->topics[i].partitions_count = 0;
		text_list_add(&skipped, "%.*s", STR(names[i]));
	}
	if (skipped.count == count)
		return err_set(err, E_NOT_FOUND,
			       "nothing to compare: --once skips compacted topics: %s",
			       skipped.text);
	if (skipped.count > 0)
		warning(WARN_UNCHECKED, "compacted topics are not compared: %s", skipped.text);
	return rc;
}

static int choose_partitions(struct verification *v, struct err *err)
{
	struct metadata_response selected = {0}, *metadata = &selected;
	size_t max = 0;
	int rc = select_topics(v, metadata, err);

	if (rc == 0 && v->args->once && metadata->topics_count > 0)
		rc = drop_compacted(v, metadata, err);
	if (rc < 0)
		return rc;
	for (int32_t t = 0; t < metadata->topics_count; t++)
		max += (size_t)metadata->topics[t].partitions_count;
	v->partitions = arena_array(&v->run->arena, max, sizeof(*v->partitions));
	v->by_name.arena = v->by_id.arena = &v->run->arena;
	for (int32_t t = 0; t < metadata->topics_count; t++)
		for (int32_t p = 0; p < metadata->topics[t].partitions_count; p++)
			add_partition(v, &metadata->topics[t], &metadata->topics[t].partitions[p]);
	if (v->count == 0)
		return err_set(err, E_NOT_FOUND,
			       "No topics found. --topics-include if specified, is either "
			       "filtering out all topics or there is no topic.");
	partition_index_sort(&v->by_name);
	partition_index_sort(&v->by_id);
	collect_brokers(v);
	return 0;
}

/* Sets the start offsets. A partition with no record at or after the requested time starts at its
 * end. */
static int choose_offsets(struct verification *v, struct err *err)
{
	struct position *positions = arena_array(&v->run->arena, v->count, sizeof(*positions));
	struct position *ends = arena_array(&v->run->arena, v->count, sizeof(*ends));
	int64_t from = v->args->time;
	size_t end_count = 0;
	int rc;

	if (v->args->once && !opt_given(v->run, "time"))
		from = OFFSET_BEGINNING;
	for (size_t i = 0; i < v->count; i++)
		positions[i] = (struct position){.topic = v->partitions[i].topic->name,
						 .partition = v->partitions[i].index,
						 .offset = from,
						 .leader_epoch = -1};
	rc = admin_offsets(v->client, positions, v->count, false, NULL, err);
	for (size_t i = 0; rc == 0 && i < v->count; i++) {
		if (positions[i].error != KERR_NONE || positions[i].offset >= 0)
			continue;
		ends[end_count] = positions[i];
		ends[end_count++].offset = OFFSET_END;
	}
	if (rc == 0)
		rc = admin_offsets(v->client, ends, end_count, false, NULL, err);
	for (size_t i = 0; rc == 0 && i < v->count; i++) {
		const struct position *p = &positions[i];

		if (p->error == KERR_NONE && p->offset < 0)
			p = ends++;
		if (p->error != KERR_NONE)
			rc = admin_error(err, p->error, STR_NULL, "%.*s-%" PRId32, STR(p->topic),
					 p->partition);
		v->partitions[i].offset = p->offset;
	}
	return rc;
}

/* ---- Reading --------------------------------------------------------------------------------- */

static struct replica *replica_of(const struct compared *c, int32_t broker_id)
{
	for (int32_t i = 0; i < c->replica_count; i++)
		if (c->replicas[i].broker_id == broker_id)
			return &c->replicas[i];
	return NULL;
}

static struct fetch_request *make_request(const struct verification *v, struct arena *a,
					  int32_t broker_id)
{
	struct fetch_request *request = WIRE_NEW(a, fetch_request);
	struct fetch_request_partition *partitions = arena_array(a, v->count, sizeof(*partitions));
	const struct metadata_response_topic *last = NULL;
	struct fetch_request_topic *topic = NULL;

	request->max_wait_ms = (int32_t)v->args->max_wait_ms;
	request->min_bytes = 1;
	request->topics = arena_array(a, v->count, sizeof(*request->topics));
	for (size_t i = 0; i < v->count; i++) {
		const struct compared *c = &v->partitions[i];

		if (!replica_of(c, broker_id))
			continue;
		if (!topic || c->topic != last) {
			topic = &request->topics[request->topics_count++];
			topic->topic = c->topic->name;
			topic->topic_id = c->topic->topic_id;
			topic->partitions = &partitions[i]; /* room for all that follow */
			last = c->topic;
		}
		topic->partitions[topic->partitions_count++] = (struct fetch_request_partition){
			.partition = c->index,
			.current_leader_epoch = -1,
			.last_fetched_epoch = -1,
			.fetch_offset = c->offset,
			.log_start_offset = -1,
			.high_watermark = INT64_MAX,
			.partition_max_bytes = (int32_t)v->args->fetch_size};
	}
	return request;
}

/* Adapts the Fetch request to the negotiated version. */
static void fit_request(struct call *call, int16_t version)
{
	struct fetch_request *request = (struct fetch_request *)(uintptr_t)call->request;

	if (version >= FETCH_REPLICA_STATE_VERSION)
		request->replica_state.replica_id = DEBUGGING_CONSUMER;
	else
		request->replica_id = DEBUGGING_CONSUMER;
	for (int32_t i = 0; i < request->topics_count; i++) {
		if (version >= FETCH_TOPIC_ID_VERSION)
			request->topics[i].topic = STR_NULL;
		else
			request->topics[i].topic_id = (struct uuid){0};
	}
}

static const struct compared *
find_partition(const struct verification *v,
	       const struct fetch_response_fetchable_topic_response *topic, int32_t index)
{
	return topic->topic.len > 0
		       ? partition_index_find(&v->by_name, topic->topic, index)
		       : partition_index_find(&v->by_id, id_key(&topic->topic_id), index);
}

static void take_answer(struct verification *v, const struct call *call)
{
	const struct fetch_response *response = call->response;

	for (int32_t t = 0; t < response->responses_count; t++) {
		const struct fetch_response_fetchable_topic_response *topic =
			&response->responses[t];

		for (int32_t p = 0; p < topic->partitions_count; p++) {
			const struct fetch_response_partition_data *data = &topic->partitions[p];
			const struct compared *c = find_partition(v, topic, data->partition_index);
			struct replica *r = c ? replica_of(c, call->target.node_id) : NULL;

			if (!r)
				continue;
			r->is_remote = data->error_code == KERR_OFFSET_MOVED_TO_TIERED_STORAGE;
			if (data->error_code != KERR_NONE) {
				admin_error(&v->why, data->error_code, STR_NULL,
					    "broker %" PRId32 ": %.*s-%" PRId32,
					    call->target.node_id, STR(c->topic->name), c->index);
				continue;
			}
			r->high_watermark = data->high_watermark;
			r->data = data->records.data;
			r->len = data->records.len;
		}
	}
}

/* Each broker removes its local segments at its own time, so the leader's local start offset does
 * not hold for the followers. */
struct local_lookup {
	struct verification *v;
	struct arena *arena;
};

static bool local_start_make(void *ctx, size_t index, struct call *call)
{
	const struct local_lookup *lookup = ctx;
	const struct compared *c = &lookup->v->partitions[index];
	const struct replica *r = c->replicas, *end = r + c->replica_count;
	struct list_offsets_request *request;
	const struct position at = {c->topic->name, c->index, .offset = OFFSET_EARLIEST_LOCAL};

	while (r < end && !r->is_remote)
		r++;
	if (r == end)
		return false;
	request = offsets_list(lookup->v->client, lookup->arena, &at, 1, false);
	request->replica_id = DEBUGGING_CONSUMER;
	*call = (struct call){.target = TO_NODE(r->broker_id),
			      .api_key = API_LIST_OFFSETS,
			      .request = request,
			      .no_retry = true};
	return true;
}

/* After a failure the next round tries again. */
static int local_start_take(void *ctx, size_t index, const struct call *call,
			    struct err *err UNUSED)
{
	struct offsets_iter it = {.response = call->response};
	const struct local_lookup *lookup = ctx;
	struct compared *c = &lookup->v->partitions[index];

	if (call->rc == 0 && offsets_next(&it) && it.at.offset > c->offset) {
		c->offset = it.at.offset;
		lookup->v->has_moved = true;
	}
	return 0;
}

static int skip_remote_records(struct verification *v, struct arena *arena, struct err *err)
{
	struct local_lookup lookup = {v, arena};
	const struct admin_each each = {v->count, local_start_make, local_start_take, &lookup};

	return admin_call_each(v->client, &each, err);
}

/* ---- Comparing ------------------------------------------------------------------------------- */

static void print_partition(const struct compared *c)
{
	print_text("partition %.*s-%" PRId32, STR(c->topic->name), c->index);
}

/* False: the two cannot be compared any further. */
static bool compare_batches(struct verification *v, const struct compared *c,
			    const struct replica *x, const struct replica *y)
{
	int64_t x_last = batch_last_offset(&x->next), y_last = batch_last_offset(&y->next);

	if (x_last != y_last) {
		print_time();
		print_partition(c);
		print_text(": replica %" PRId32 "'s offset %" PRId64
			   " doesn't match replica %" PRId32 "'s offset %" PRId64 "\n",
			   x->broker_id, x_last, y->broker_id, y_last);
		v->is_broken = true;
		return false;
	}
	if (x->next.crc != y->next.crc) {
		print_time();
		print_partition(c);
		print_text(" has unmatched checksum at offset %" PRId64 "; replica %" PRId32
			   "'s checksum %" PRIu32 "; replica %" PRId32 "'s checksum %" PRIu32 "\n",
			   y_last, x->broker_id, x->next.crc, y->broker_id, y->next.crc);
		v->difference_count++;
	}
	return true;
}

/* Damage on disk leaves the stored checksum as it is on the other replicas. */
static void check_batch(struct verification *v, const struct compared *c, const struct replica *r)
{
	if (batch_crc_ok(&r->next))
		return;
	print_time();
	print_partition(c);
	print_text(" has a corrupt batch at offset %" PRId64 " on replica %" PRId32 "\n",
		   batch_last_offset(&r->next), r->broker_id);
	v->difference_count++;
}

/* Compares the next batch of each replica. False: one of them has no further committed batch, or
 * they cannot be compared. */
static bool compare_next(struct verification *v, struct compared *c)
{
	for (int32_t i = 0; i < c->replica_count; i++) {
		struct replica *r = &c->replicas[i];

		if (batch_next(&r->next, &r->data, &r->len) != 1 ||
		    batch_last_offset(&r->next) >= r->high_watermark)
			return false;
	}
	for (int32_t i = 1; i < c->replica_count; i++)
		if (!compare_batches(v, c, &c->replicas[0], &c->replicas[i]))
			return false;
	if (c->replica_count == 0)
		return false;
	for (int32_t i = 0; i < c->replica_count; i++)
		check_batch(v, c, &c->replicas[i]);
	c->offset = batch_next_offset(&c->replicas[0].next);
	v->has_moved = true;
	return true;
}

static void compare_all(struct verification *v)
{
	for (size_t i = 0; i < v->count && !v->is_broken; i++) {
		struct compared *c = &v->partitions[i];
		bool is_complete = true;

		c->end = -1;
		for (int32_t r = 0; r < c->replica_count; r++) {
			c->end = MAX(c->end, c->replicas[r].high_watermark);
			is_complete &= c->replicas[r].high_watermark >= 0;
		}
		if (c->goal < 0 && is_complete)
			c->goal = c->end;
		while (compare_next(v, c))
			;
	}
}

/* The partition that is furthest behind. */
static const struct compared *last_partition(const struct verification *v)
{
	const struct compared *last = &v->partitions[0];

	for (size_t i = 1; i < v->count; i++)
		if (v->partitions[i].end - v->partitions[i].offset > last->end - last->offset)
			last = &v->partitions[i];
	return last;
}

static void report(struct verification *v)
{
	const struct compared *last = last_partition(v);

	print_time();
	print_text("max lag is %" PRId64 " for ", last->end - last->offset);
	print_partition(last);
	print_text(" at offset %" PRId64 " among %zu partitions\n", last->offset, v->count);
	v->reported_ms = clock_mono_ms();
	if (v->why.code && !v->run->is_apache)
		help_failure(v->run, &v->why);
}

/* ---- Rounds ---------------------------------------------------------------------------------- */

static int compare_round(struct verification *v, struct err *err)
{
	struct arena arena;
	struct call *calls;
	int rc;

	arena_init(&arena);
	calls = arena_array(&arena, v->broker_count, sizeof(*calls));
	for (size_t i = 0; i < v->broker_count; i++)
		calls[i] =
			(struct call){.target = TO_NODE(v->brokers[i]),
				      .api_key = API_FETCH,
				      .request = make_request(v, &arena, v->brokers[i]),
				      .prepare = fit_request,
				      .version_min = FETCH_FOLLOWER_VERSION,
				      .version_max = uuid_is_zero(v->partitions[0].topic->topic_id)
							     ? FETCH_TOPIC_ID_VERSION - 1
							     : 0,
				      .no_retry = true};
	for (size_t i = 0; i < v->count; i++)
		for (int32_t r = 0; r < v->partitions[i].replica_count; r++)
			v->partitions[i].replicas[r] = (struct replica){
				.broker_id = v->partitions[i].replicas[r].broker_id,
				.high_watermark = -1};
	v->has_moved = false;
	v->why.code = 0;
	rc = client_call_all(v->client, calls, v->broker_count, err);
	for (size_t i = 0; rc == 0 && i < v->broker_count; i++)
		if (calls[i].rc == 0)
			take_answer(v, &calls[i]);
		else
			err_set(&v->why, calls[i].rc, "broker %" PRId32 ": %s", v->brokers[i],
				err_message(&calls[i].err));
	if (rc == 0) {
		compare_all(v);
		rc = skip_remote_records(v, &arena, err);
	}
	for (size_t i = 0; i < v->broker_count; i++)
		call_fini(&calls[i]);
	arena_fini(&arena);
	return rc;
}

static bool is_finished(const struct verification *v)
{
	for (size_t i = 0; i < v->count; i++)
		if (v->partitions[i].goal < 0 || v->partitions[i].offset < v->partitions[i].goal)
			return false;
	return !v->is_broken;
}

/* Runs until a signal arrives or --once is complete. Returns the exit code, or an error. */
static int compare_rounds(struct verification *v, struct err *err)
{
	int64_t moved_ms = clock_mono_ms();
	int rc = 0;

	v->reported_ms = moved_ms;
	while (rc == 0 && !v->is_broken && !print_failed()) {
		rc = compare_round(v, err);
		if (rc == 0 && v->args->once && is_finished(v)) {
			print_text("%zu partitions are compared: %s\n", v->count,
				   v->difference_count > 0 ? "there are differences"
							   : "all replicas are alike");
			return v->difference_count > 0 ? EXIT_FAILED : EXIT_OK;
		}
		if (rc == 0 && clock_mono_ms() - v->reported_ms > v->args->report_ms)
			report(v);
		if (v->has_moved) {
			moved_ms = clock_mono_ms();
		} else if (rc == 0 && v->args->once && clock_mono_ms() - moved_ms > STUCK_MS) {
			report(v);
			return v->difference_count > 0 ? EXIT_FAILED : EXIT_PARTIAL;
		} else if (rc == 0) {
			/* A fetch from a dead broker or a lagging replica returns at once. */
			rc = client_sleep(v->client, PAUSE_MS);
		}
		print_flush();
	}
	return rc < 0 ? rc : EXIT_FAILED;
}

static int verify(struct verification *v, struct err *err)
{
	int rc = choose_partitions(v, err);

	if (rc == 0)
		rc = choose_offsets(v, err);
	if (rc < 0)
		return rc;
	if (!v->args->once) {
		print_time();
		print_text("verification process is started\n");
		print_flush();
	}
	return compare_rounds(v, err);
}

static int verification_run(struct run *run, void *data)
{
	struct verification_args *args = data;
	struct verification v = {.run = run, .args = args};
	struct connection connection;
	struct err err = {0};
	int rc = 0;

	if (!connect_has_server(run))
		rc = opt_require(run, "bootstrap-server", &err);
	if (rc == 0 && args->cluster.bootstrap_server)
		rc = connect_check_bootstrap(args->cluster.bootstrap_server, &err);
	if (rc < 0)
		return help_usage(run, &err);
	rc = connect_admin(&connection, &args->cluster, &err);
	if (rc < 0)
		return help_failure(run, &err);
	v.client = connection.client;
	signals_start(&v.signals, v.client);
	rc = verify(&v, &err);
	if (rc < 0)
		rc = v.signals.caught ? EXIT_OK : help_failure(run, &err);
	rc = signals_exit_code(&v.signals, rc);
	signals_stop(&v.signals);
	connect_close(&connection);
	return rc;
}
