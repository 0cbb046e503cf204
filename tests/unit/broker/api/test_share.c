/* Broken here: a share group skips records, a member's request is never answered, or the broker
 * spins. One node, whose requests to the share coordinator come back to itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define WORLD_HAS_CHANNELS
#include "unit/broker/api/node.h"

#include "base/budget.h"
#include "session/share_session.h"
#include "share/coordinator.h"
#include "share/dead_letters.h"
#include "share/partitions.h"
#include "share/persister.h"
#include "unit/broker/cold_disk.h"

#include <fcntl.h>

#define SHARDS 3
#define JOBS world_id(3)
#define QUEUE world_id(4)
#define GROUP STR_LIT("g")
#define WAIT_MS 500
#define LOCK_MS 30000

enum { GAP = 0, ACCEPT = 1, RELEASE = 2, REJECT = 3, RENEW = 4 };

static struct node node;
static struct list_node conns[SHARDS]; /* the watchers of one connection on each shard */
static struct call *calls[4096];       /* freed at the end */
static size_t call_count;

static struct call *begin(unsigned shard, int16_t key, int16_t version, const void *body)
{
	assert_true(call_count < ARRAY_LEN(calls));
	node.conn_watchers = &conns[shard];
	calls[call_count] = call_begin(&node, shard, key, version, body);
	return calls[call_count++];
}

/* ---- The way to the share coordinator -------------------------------------------------------- */

struct channel {
	int unused;
};

static struct list_node under_way;
static bool holds_answers;
static unsigned sent_count;

struct channel *channel_new(const struct channel_options *options UNUSED)
{
	return xcalloc(1, sizeof(struct channel));
}

void channel_free(struct channel *c)
{
	free(c);
}

void channel_send(struct channel *c, struct channel_request *rq)
{
	int16_t version = rq->api == API_WRITE_SHARE_GROUP_STATE ? 1 : rq->version_min;

	sent_count++;
	rq->channel = c;
	rq->impl = begin(0, (int16_t)rq->api, version, rq->body);
	list_push_back(&under_way, &rq->link);
}

void channel_cancel(struct channel_request *rq)
{
	list_remove(&rq->link);
	rq->channel = NULL;
}

bool channel_is_ready(const struct channel *c UNUSED)
{
	return true;
}

bool channel_versions(const struct channel *c UNUSED, enum api_key api UNUSED, int16_t *min UNUSED,
		      int16_t *max UNUSED)
{
	return false;
}

static void pass(int64_t ms)
{
	for (int64_t i = 0; i < ms; i++) {
		struct channel_request *rq;

		node_wait(&node, 1);
		rq = LIST_FIRST(&under_way, struct channel_request, link);
		if (!rq || holds_answers || !((struct call *)rq->impl)->is_done)
			continue;
		channel_cancel(rq);
		rq->response = ((struct call *)rq->impl)->response;
		rq->done(rq, 0, NULL);
	}
}

static const void *answer(const struct call *c)
{
	for (int ms = 0; ms <= 2 * WAIT_MS && !c->is_done; ms++)
		pass(1);
	assert_true(c->is_done);
	return c->response;
}

/* ---- The node -------------------------------------------------------------------------------- */

static void apply(void)
{
	const struct image *next = delta_publish(&node.world.delta, node.world.offset, 1, 0);

	for (unsigned i = 0; i < SHARDS; i++) {
		struct shard *s = &node.shards[i].shard;
		const struct image *before = s->image;

		s->image = image_ref(next);
		replica_set_apply(s->replicas, before, next);
		group_coordinator_apply(s->groups, before, next);
		share_coordinator_apply(s->share_states, before, next);
		image_unref(before);
	}
	image_unref(next);
	pass(10);
}

static void configure_group(const char *name, const char *value)
{
	struct config_record r = {CONFIG_RESOURCE_GROUP, GROUP, str_of(name), str_of(value)};

	world_replay(&node.world, CONFIG_RECORD, &r);
	apply();
}

static void let_coordinator_write(bool may_write)
{
	world_topic_config(&node.world, SHARE_STATE_TOPIC, "max.message.bytes",
			   may_write ? NULL : "1");
	apply();
}

static void conn_close(unsigned shard)
{
	struct list_node *link;

	while ((link = list_pop_front(&conns[shard])) != NULL) {
		struct conn_watcher *w = CONTAINER_OF(link, struct conn_watcher, link);

		w->closed(w);
	}
	pass(50);
}

static int setup(void **state UNUSED)
{
	static const char *const overrides[] = {
		"group.share.assignment.interval.ms=0",
		"group.share.max.share.sessions=3",
		"group.share.max.size=2",
		"group.share.partition.max.record.locks=100",
	};
	struct feature_level_record feature = {STR_LIT("share.version"), 1};

	node_init(&node, SHARDS, 1, overrides, ARRAY_LEN(overrides));
	list_init(&under_way);
	holds_answers = false;
	for (unsigned i = 0; i < SHARDS; i++) {
		list_init(&conns[i]);
		node.shards[i].shard.share_states = share_coordinator_new(&node.shards[i].shard);
	}
	world_replay(&node.world, FEATURE_LEVEL_RECORD, &feature);
	world_topic(&node.world, OFFSETS_TOPIC, world_id(1));
	world_partition(&node.world, world_id(1), 0, 1, 1);
	world_topic(&node.world, SHARE_STATE_TOPIC, world_id(2));
	world_partition(&node.world, world_id(2), 0, 1, 1);
	world_topic(&node.world, "jobs", JOBS);
	world_partition(&node.world, JOBS, 0, 1, 1);
	world_partition(&node.world, JOBS, 1, 1, 1);
	apply();
	return 0;
}

static int teardown(void **state UNUSED)
{
	holds_answers = false;
	for (unsigned i = 0; i < SHARDS; i++)
		conn_close(i);
	for (unsigned i = 0; i < SHARDS; i++) {
		struct shard *s = &node.shards[i].shard;

		group_coordinator_stop(s->groups);
		share_coordinator_free(s->share_states);
		share_partitions_free(s->share_partitions);
		dead_letter_sender_free(s->dead_letter_sender);
		share_persister_free(s->share_persister);
		share_sessions_free(s->share_sessions);
	}
	while (call_count > 0)
		call_free(calls[--call_count]);
	assert_int_equal(budget_held(BUDGET_COPIES), 0);
	node_fini(&node);
	return 0;
}

static void produce(int32_t partition, int count)
{
	struct partition *p = node_partition(&node, JOBS, partition);

	assert_int_equal(world_append(&node.world, p, count, 1).error, KERR_NONE);
}

/* ---- The group ------------------------------------------------------------------------------- */

static const struct share_group_heartbeat_response *heartbeat(const char *member, int32_t epoch)
{
	struct share_group_heartbeat_request r = {
		.group_id = GROUP,
		.member_id = str_of(member),
		.member_epoch = epoch,
		.subscribed_topic_names = &STR_LIT("jobs"),
		.subscribed_topic_names_count = 1,
	};

	return answer(begin(0, API_SHARE_GROUP_HEARTBEAT, 1, &r));
}

/* A member joins, is assigned the topic, and leaves. */
static void visit(void)
{
	for (int i = 0; heartbeat("m", 0)->assignment->topic_partitions_count == 0; i++) {
		assert_true(i < 5);
		pass(50);
	}
	assert_int_equal(heartbeat("m", -1)->error_code, KERR_NONE);
}

static int reset(int64_t start_offset)
{
	struct alter_share_group_offsets_request_partition partition = {0, start_offset};
	struct alter_share_group_offsets_request_topic topic = {
		.topic_name = STR_LIT("jobs"), .partitions = &partition, .partitions_count = 1};
	struct alter_share_group_offsets_request r = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};
	const struct alter_share_group_offsets_response *out =
		answer(begin(0, API_ALTER_SHARE_GROUP_OFFSETS, 0, &r));

	return out->error_code ? out->error_code : out->responses->partitions->error_code;
}

static int delete_group(void)
{
	struct delete_groups_request r = {.groups_names = &GROUP, .groups_names_count = 1};
	const struct delete_groups_response *out = answer(begin(0, API_DELETE_GROUPS, 2, &r));

	return out->results->error_code;
}

static int delete_offsets(void)
{
	struct delete_share_group_offsets_request_topic topic = {STR_LIT("jobs")};
	struct delete_share_group_offsets_request r = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};
	const struct delete_share_group_offsets_response *out =
		answer(begin(0, API_DELETE_SHARE_GROUP_OFFSETS, 0, &r));

	return out->error_code ? out->error_code : out->responses->error_code;
}

/* The next two go to the share coordinator directly, for partition 0. */
static void initialize_state(int32_t state_epoch, int64_t start_offset)
{
	struct initialize_share_group_state_request_partition_data partition = {
		.state_epoch = state_epoch, .start_offset = start_offset};
	struct initialize_share_group_state_request_initialize_state_data topic = {
		.topic_id = JOBS, .partitions = &partition, .partitions_count = 1};
	struct initialize_share_group_state_request r = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};

	answer(begin(0, API_INITIALIZE_SHARE_GROUP_STATE, 0, &r));
}

static const struct read_share_group_state_summary_response_partition_result *summary(void)
{
	struct read_share_group_state_summary_request_partition_data partition = {0};
	struct read_share_group_state_summary_request_read_state_summary_data topic = {
		.topic_id = JOBS, .partitions = &partition, .partitions_count = 1};
	struct read_share_group_state_summary_request r = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};
	const struct read_share_group_state_summary_response *out =
		answer(begin(0, API_READ_SHARE_GROUP_STATE_SUMMARY, 0, &r));

	return out->results->partitions;
}

/* ---- Sessions -------------------------------------------------------------------------------- */

struct session {
	unsigned shard;
	struct share_fetch_request request;
	struct share_fetch_request_fetch_topic topic;
	struct share_fetch_request_fetch_partition partitions[2];
	/* of the last fetch */
	int error;
	int64_t took_ms;
};

/* For partition 0. */
static void session_init(struct session *s, const char *member)
{
	*s = (struct session){
		.request = {.group_id = GROUP,
			    .member_id = str_of(member),
			    .max_wait_ms = WAIT_MS,
			    .min_bytes = 1,
			    .max_bytes = INT32_MAX,
			    .max_records = 500,
			    .batch_size = 500,
			    .topics = &s->topic,
			    .topics_count = 1},
		.topic = {.topic_id = JOBS, .partitions = s->partitions, .partitions_count = 1},
		.partitions[1].partition_index = 1,
	};
}

/* What was acquired: "partition:first-last" for each range. */
static const char *fetch(struct session *s)
{
	int64_t began_ms = world_now_ms;
	const struct share_fetch_response *out =
		answer(begin(s->shard, API_SHARE_FETCH, 2, &s->request));
	const char *text = "";

	s->request.share_session_epoch += out->error_code == KERR_NONE;
	s->took_ms = world_now_ms - began_ms;
	s->error = out->error_code;
	for (int32_t i = 0; out->responses_count > 0 && i < out->responses->partitions_count; i++) {
		const struct share_fetch_response_partition_data *p =
			&out->responses->partitions[i];

		s->error = p->error_code;
		for (int32_t j = 0; j < p->acquired_records_count; j++)
			text = arena_printf(&node.world.arena, "%s%s%d:%d-%d", text,
					    *text ? " " : "", p->partition_index,
					    (int)p->acquired_records[j].first_offset,
					    (int)p->acquired_records[j].last_offset);
	}
	return text;
}

static struct call *acknowledge_begin(struct session *s, int64_t first, int64_t last, int8_t type)
{
	struct share_acknowledge_request_acknowledgement_batch batch = {.first_offset = first,
									.last_offset = last,
									.acknowledge_types = &type,
									.acknowledge_types_count =
										1};
	struct share_acknowledge_request_acknowledge_partition partition = {
		.acknowledgement_batches = &batch, .acknowledgement_batches_count = 1};
	struct share_acknowledge_request_acknowledge_topic topic = {
		.topic_id = JOBS, .partitions = &partition, .partitions_count = 1};
	struct share_acknowledge_request r = {
		.group_id = GROUP,
		.member_id = s->request.member_id,
		.share_session_epoch = s->request.share_session_epoch++,
		.is_renew_ack = type == RENEW,
		.topics = &topic,
		.topics_count = 1,
	};

	return begin(s->shard, API_SHARE_ACKNOWLEDGE, 2, &r);
}

static int acknowledged(const struct call *c)
{
	const struct share_acknowledge_response *out = answer(c);

	return out->error_code ? out->error_code : out->responses->partitions->error_code;
}

static int acknowledge(struct session *s, int64_t first, int64_t last)
{
	return acknowledged(acknowledge_begin(s, first, last, ACCEPT));
}

/* The member reconnects. */
static void session_restart(struct session *s)
{
	conn_close(s->shard);
	s->request.share_session_epoch = SHARE_EPOCH_INITIAL;
}

static void start_from_earliest(struct session *s)
{
	configure_group("share.auto.offset.reset", "earliest");
	visit();
	session_init(s, "m");
}

/* ---- No record is skipped -------------------------------------------------------------------- */

static void append_in_transaction(bool is_abort_marker)
{
	static const uint8_t marker[6];
	int64_t now_ms = env_wall_ms(&node.world.env); /* all in one segment */
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct slice value = {.data = marker, .len = sizeof(marker)}, batch;
	struct append_result result;
	struct batch_builder bb;

	options.producer_id = 7;
	options.producer_epoch = 0;
	options.is_transactional = true;
	options.is_control = is_abort_marker;
	batch_builder_init(&bb, &options);
	assert_int_equal(is_abort_marker
				 ? batch_builder_add_control(&bb, CONTROL_ABORT, now_ms, value)
				 : batch_builder_add(&bb, now_ms, value, value, NULL, 0),
			 0);
	assert_int_equal(batch_builder_finish(&bb, NULL, &batch), 0);
	partition_append(node_partition(&node, JOBS, 0), batch, APPEND_COORDINATOR, 1,
			 &node.world.arena, &result);
	assert_int_equal(result.error, KERR_NONE);
	slice_unref(&batch);
	batch_builder_fini(&bb);
}

static void plain_records_behind_an_abort_are_delivered(void **state UNUSED)
{
	struct session s;

	configure_group("share.isolation.level", "read_committed");
	start_from_earliest(&s);
	append_in_transaction(false);
	append_in_transaction(true);
	produce(0, 3);
	assert_string_equal(fetch(&s), "0:1-4");
}

static void abort_marker_is_acquired_without_its_records(void **state UNUSED)
{
	struct session s;

	configure_group("share.isolation.level", "read_committed");
	start_from_earliest(&s);
	append_in_transaction(false);
	append_in_transaction(true);
	assert_string_equal(fetch(&s), "0:1-1");
	assert_int_equal(acknowledged(acknowledge_begin(&s, 1, 1, GAP)), KERR_NONE);
	assert_int_equal(summary()->start_offset, 2);
}

static void skipped_records_do_not_count_against_the_lock_limit(void **state UNUSED)
{
	struct session s;

	configure_group("share.isolation.level", "read_committed");
	start_from_earliest(&s);
	for (int i = 0; i < 150; i++)
		append_in_transaction(false);
	append_in_transaction(true);
	produce(0, 3);
	assert_string_equal(fetch(&s), "0:150-153");
	assert_in_range(s.took_ms, 0, WAIT_MS / 2);
}

/* Writes ten batches of two records, and overwrites a byte in the header of the second. */
static void check_damaged_header(int pos_in_header, uint8_t byte)
{
	struct partition *p = node_partition(&node, JOBS, 0);
	struct session s;
	int fd;

	start_from_earliest(&s);
	for (int i = 0; i < 10; i++)
		produce(0, 2);
	fd = open(arena_printf(&node.world.arena, "%s/%020d.log", log_path(p->log), 0), O_WRONLY);
	assert_int_equal(pwrite(fd, &byte, 1, log_size_bytes(p->log) / 10 + pos_in_header), 1);
	close(fd);
	assert_string_equal(fetch(&s), "0:0-1");
	assert_int_equal(s.error, KERR_NONE);
	assert_int_equal(acknowledge(&s, 0, 1), KERR_NONE);
	assert_int_equal(summary()->start_offset, 2);
	assert_string_equal(fetch(&s), "");
	assert_int_equal(s.error, KERR_CORRUPT_MESSAGE);
}

static void records_before_a_damaged_magic_are_delivered(void **state UNUSED)
{
	check_damaged_header(16, 'x');
}

static void damaged_base_offset_is_no_gap(void **state UNUSED)
{
	check_damaged_header(5, 'x');
}

static void damaged_base_offset_within_the_log_is_no_gap(void **state UNUSED)
{
	check_damaged_header(7, 10);
}

static void reset_by_duration_begins_with_young_records(void **state UNUSED)
{
	struct session s;

	produce(0, 2);
	world_now_ms += 120000;
	append_in_transaction(false);
	configure_group("share.auto.offset.reset", "by_duration:PT1M");
	visit();
	session_init(&s, "m");
	assert_string_equal(fetch(&s), "0:2-2");
	/* Partition 1 has no young record. */
	produce(1, 2);
	s.topic.partitions_count = 2;
	assert_string_equal(fetch(&s), "");
	produce(1, 1);
	assert_string_equal(fetch(&s), "1:2-2");
}

static void fenced_acknowledgement_is_refused_and_the_state_reloaded(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 5);
	assert_string_equal(fetch(&s), "0:0-4");
	initialize_state(summary()->state_epoch + 1, 2);
	assert_int_equal(acknowledge(&s, 0, 4), KERR_NOT_LEADER_OR_FOLLOWER);
	assert_string_equal(fetch(&s), "0:2-4");
}

static void fenced_acknowledgement_names_the_leader(void **state UNUSED)
{
	const struct share_acknowledge_response *out;
	struct session s;

	start_from_earliest(&s);
	produce(0, 1);
	assert_string_equal(fetch(&s), "0:0-0");
	initialize_state(summary()->state_epoch + 1, 0);
	out = answer(acknowledge_begin(&s, 0, 0, ACCEPT));
	assert_int_equal(out->responses->partitions->error_code, KERR_NOT_LEADER_OR_FOLLOWER);
	assert_int_equal(out->responses->partitions->current_leader.leader_id, 1);
}

static void unacknowledged_records_return_in_a_new_leader_epoch(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 5);
	assert_string_equal(fetch(&s), "0:0-4");
	assert_int_equal(acknowledge(&s, 1, 2), KERR_NONE);
	world_lead(&node.world, JOBS, 0, -1);
	apply();
	assert_int_equal(acknowledge(&s, 0, 0), KERR_NOT_LEADER_OR_FOLLOWER);
	world_lead(&node.world, JOBS, 0, 1);
	apply();
	assert_string_equal(fetch(&s), "0:0-0 0:3-4");
}

static void failed_reset_keeps_the_position(void **state UNUSED)
{
	struct session s;

	assert_int_equal(reset(0), KERR_NONE);
	produce(0, 5);
	let_coordinator_write(false);
	assert_int_not_equal(reset(2), KERR_NONE);
	let_coordinator_write(true);
	visit();
	pass(50);
	session_init(&s, "m");
	assert_string_equal(fetch(&s), "0:0-4");
}

static void duplicate_initialization_keeps_the_position(void **state UNUSED)
{
	struct session s;

	visit();
	session_init(&s, "m");
	assert_string_equal(fetch(&s), "");
	session_restart(&s);
	produce(0, 5);
	initialize_state(summary()->state_epoch, -1);
	assert_string_equal(fetch(&s), "0:0-4");
}

static void start_beyond_the_end_is_rewound_for_good(void **state UNUSED)
{
	struct session s;

	produce(0, 5);
	assert_int_equal(reset(1000), KERR_NONE);
	session_init(&s, "m");
	assert_string_equal(fetch(&s), "");
	session_restart(&s);
	produce(0, 5);
	assert_string_equal(fetch(&s), "0:5-9");
}

/* As after an unclean election: records 3 to 9 were acknowledged, and the log has lost 5 to 9. */
static void acknowledgements_beyond_the_end_are_forgotten(void **state UNUSED)
{
	struct write_share_group_state_request_state_batch batch = {3, 9, SHARE_ACKNOWLEDGED, 1};
	struct write_share_group_state_request_partition_data partition = {
		.state_epoch = 1, .state_batches = &batch, .state_batches_count = 1};
	struct write_share_group_state_request_write_state_data topic = {
		.topic_id = JOBS, .partitions = &partition, .partitions_count = 1};
	struct write_share_group_state_request r = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};
	struct session s;

	produce(0, 5);
	initialize_state(1, 0);
	answer(begin(0, API_WRITE_SHARE_GROUP_STATE, 1, &r));
	session_init(&s, "m");
	assert_string_equal(fetch(&s), "0:0-4");
	produce(0, 5);
	assert_string_equal(fetch(&s), "0:5-9");
}

static void coordinator_refuses_outdated_and_invalid_writes(void **state UNUSED)
{
	static const struct {
		int32_t partition, state_epoch, leader_epoch;
		enum kafka_error error;
	} writes[] = {
		{0, 5, 3, KERR_NONE},
		{0, 5, 2, KERR_FENCED_LEADER_EPOCH},
		{0, 4, 3, KERR_FENCED_STATE_EPOCH},
		{0, 5, -2, KERR_INVALID_REQUEST},
		{-1, 5, 3, KERR_INVALID_REQUEST},
		{1, 5, 3, KERR_INVALID_REQUEST}, /* not initialized */
	};
	struct write_share_group_state_request_partition_data partition;
	struct write_share_group_state_request_write_state_data topic = {
		.topic_id = JOBS, .partitions = &partition, .partitions_count = 1};
	struct write_share_group_state_request r = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};

	initialize_state(5, 0);
	for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
		const struct write_share_group_state_response *out;

		partition = (struct write_share_group_state_request_partition_data){
			.partition = writes[i].partition,
			.state_epoch = writes[i].state_epoch,
			.leader_epoch = writes[i].leader_epoch,
			.start_offset = 10 + (int64_t)i,
		};
		out = answer(begin(0, API_WRITE_SHARE_GROUP_STATE, 1, &r));
		assert_int_equal(out->results->partitions->error_code, writes[i].error);
	}
	initialize_state(4, 20);
	assert_int_equal(summary()->start_offset, 10);
}

/* ---- Dead letters ---------------------------------------------------------------------------- */

static void start_with_queue(struct session *s)
{
	struct feature_level_record feature = {STR_LIT("share.version"), 2};

	world_replay(&node.world, FEATURE_LEVEL_RECORD, &feature);
	world_topic(&node.world, "dlq.jobs", QUEUE);
	world_partition(&node.world, QUEUE, 0, 1, 1);
	world_topic_config(&node.world, "dlq.jobs", "errors.deadletterqueue.group.enable", "true");
	configure_group("errors.deadletterqueue.topic.name", "dlq.jobs");
	configure_group("errors.deadletterqueue.copy.record.enable", "true");
	start_from_earliest(s);
}

static void configure_queue(const char *name, const char *value)
{
	world_topic_config(&node.world, "dlq.jobs", name, value);
	apply();
}

static void give_up(struct session *s, int64_t first, int64_t last, int8_t type)
{
	assert_int_equal(acknowledged(acknowledge_begin(s, first, last, type)), KERR_NONE);
	pass(100);
}

static struct str header_of(const struct record *r, const char *name)
{
	struct record_header header;
	const uint8_t *pos = NULL;

	while (record_header_next(r, &pos, &header))
		if (str_is(header.key, name))
			return (struct str){(const char *)header.value.data, header.value.len};
	return STR_LIT("missing");
}

/* "header:key" for each record in the queue; "-" is a record without key and value. */
static const char *letters(const char *header)
{
	struct partition *p = node_partition(&node, QUEUE, 0);
	struct read_options options = {
		.bytes_max = 1 << 20, .leader_epoch = -1, .last_fetched_epoch = -1};
	struct read_result result;
	struct slice records, rest;
	const char *text = "";
	struct batch b;

	partition_read(p, &options, &node.world.arena, &result);
	assert_int_equal(result.error, KERR_NONE);
	assert_int_equal(partition_read_bytes(p, &result, NULL, &records), 0);
	for (rest = records; rest.len > 0 && batch_next(&b, &rest.data, &rest.len) == 1;) {
		struct record_iter it;
		struct record r;

		assert_int_equal(record_iter_init(&it, &b, NULL, 0), 0);
		while (record_next(&it, &r) == 1) {
			struct str value = header_of(&r, header), key = STR_LIT("-");

			assert_int_equal(r.key.data == NULL, r.value.data == NULL);
			if (r.key.data)
				key = (struct str){(const char *)r.key.data, r.key.len};
			text = arena_printf(&node.world.arena, "%s%s%.*s:%.*s", text,
					    *text ? " " : "", STR(value), STR(key));
		}
	}
	slice_unref(&records);
	return text;
}

#define OFFSET "__dlq.errors.offset"

static void rejected_record_is_copied_with_its_origin(void **state UNUSED)
{
	struct session s;

	start_with_queue(&s);
	produce(0, 3);
	assert_string_equal(fetch(&s), "0:0-2");
	give_up(&s, 1, 1, REJECT);
	assert_string_equal(letters("__dlq.errors.topic"), "jobs:k1");
	assert_string_equal(letters("__dlq.errors.partition"), "0:k1");
	assert_string_equal(letters("__dlq.errors.group"), "g:k1");
	assert_string_equal(letters("__dlq.errors.message"), "Offset rejected by client.:k1");
	configure_group("errors.deadletterqueue.copy.record.enable", "false");
	give_up(&s, 0, 0, REJECT);
	assert_string_equal(letters(OFFSET), "1:k1 0:-");
	assert_int_equal(summary()->start_offset, 2);
}

/* As in Apache Kafka, each offset that reaches the delivery limit has a letter. */
static void transaction_marker_is_not_copied_as_a_record(void **state UNUSED)
{
	struct session s;

	configure_group("share.isolation.level", "read_committed");
	configure_group("share.delivery.count.limit", "2");
	start_with_queue(&s);
	for (int i = 0; i < 2; i++) {
		append_in_transaction(false);
		append_in_transaction(true);
	}
	produce(0, 1);
	for (int i = 0; i < 2; i++) {
		assert_string_equal(fetch(&s), "0:1-1 0:3-4");
		give_up(&s, 3, 4, RELEASE);
		give_up(&s, 1, 1, i == 0 ? RELEASE : GAP);
	}
	assert_string_equal(letters(OFFSET), "3:- 4:k0");
	assert_string_equal(letters("__dlq.errors.delivery.count"), "2:- 2:k0");
	assert_non_null(strstr(letters("__dlq.errors.message"), "exceeded the threshold.:k0"));
	assert_int_equal(summary()->start_offset, 5);
}

static void letters_fit_the_message_size_of_the_queue(void **state UNUSED)
{
	struct slice large = world_batch(1, 1000, 1700000000000);
	struct append_result result;
	struct session s;

	start_with_queue(&s);
	configure_queue("max.message.bytes", "600");
	produce(0, 3);
	partition_append(node_partition(&node, JOBS, 0), large, APPEND_CLIENT, 1, &node.world.arena,
			 &result);
	slice_unref(&large);
	produce(0, 2);
	assert_string_equal(fetch(&s), "0:0-5");
	give_up(&s, 0, 5, REJECT);
	assert_string_equal(letters(OFFSET), "0:k0 1:k1 2:k2 3:- 4:k0 5:k1");
}

/* The first records are deleted meanwhile. */
static void letters_wait_for_a_leader_of_the_queue(void **state UNUSED)
{
	int64_t low_watermark;
	struct session s;

	start_with_queue(&s);
	produce(0, 2);
	produce(0, 2);
	assert_string_equal(fetch(&s), "0:0-3");
	world_lead(&node.world, QUEUE, 0, -1);
	apply();
	give_up(&s, 0, 3, REJECT);
	assert_int_equal(summary()->start_offset, 0);
	assert_int_equal(
		partition_delete_records(node_partition(&node, JOBS, 0), 2, &low_watermark),
		KERR_NONE);
	world_lead(&node.world, QUEUE, 0, 1);
	apply();
	pass(500);
	assert_string_equal(letters(OFFSET), "0:- 1:- 2:k0 3:k1");
	assert_int_equal(summary()->start_offset, 4);
}

static void letters_are_resumed_in_a_new_leader_epoch(void **state UNUSED)
{
	struct session s;

	start_with_queue(&s);
	produce(0, 2);
	assert_string_equal(fetch(&s), "0:0-1");
	world_lead(&node.world, QUEUE, 0, -1);
	apply();
	give_up(&s, 0, 1, REJECT);
	world_lead(&node.world, JOBS, 0, 1);
	apply();
	assert_string_equal(fetch(&s), "");
	world_lead(&node.world, QUEUE, 0, 1);
	apply();
	pass(2000);
	assert_string_equal(letters(OFFSET), "0:k0 1:k1");
	assert_int_equal(summary()->start_offset, 2);
}

static void unusable_queue_does_not_block_the_group(void **state UNUSED)
{
	static const struct {
		const char *topic, *name, *value;
	} queues[] = {
		{"jobs", "errors.deadletterqueue.group.enable", "true"}, /* lacks the prefix */
		{"dlq.missing", NULL, NULL},
		{"dlq.jobs", "errors.deadletterqueue.group.enable", "false"},
		{"dlq.jobs", "max.message.bytes", "100"},
		{"dlq.jobs", "cleanup.policy", "compact"}, /* refuses records without a key */
	};
	struct session s;

	start_with_queue(&s);
	configure_group("errors.deadletterqueue.copy.record.enable", "false");
	produce(0, ARRAY_LEN(queues));
	fetch(&s);
	for (size_t i = 0; i < ARRAY_LEN(queues); i++) {
		configure_queue("errors.deadletterqueue.group.enable", "true");
		configure_queue("max.message.bytes", NULL);
		if (queues[i].name)
			world_topic_config(&node.world, queues[i].topic, queues[i].name,
					   queues[i].value);
		configure_group("errors.deadletterqueue.topic.name", queues[i].topic);
		give_up(&s, (int64_t)i, (int64_t)i, REJECT);
		assert_int_equal(summary()->start_offset, i + 1);
	}
	assert_string_equal(letters(OFFSET), "");
	assert_string_equal(fetch(&s), "");
}

/* ---- Deletion -------------------------------------------------------------------------------- */

/* As in OffsetFetch, that is no error. */
static void missing_topic_has_no_start_offset(void **state UNUSED)
{
	struct describe_share_group_offsets_request_topic topic = {
		.topic_name = STR_LIT("gone"), .partitions = &(int32_t){0}, .partitions_count = 1};
	struct describe_share_group_offsets_request_group group = {
		.group_id = GROUP, .topics = &topic, .topics_count = 1};
	struct describe_share_group_offsets_request r = {.groups = &group, .groups_count = 1};
	const struct describe_share_group_offsets_response *out;

	visit();
	out = answer(begin(0, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1, &r));
	assert_int_equal(out->groups->topics->partitions->error_code, KERR_NONE);
	assert_int_equal(out->groups->topics->partitions->start_offset, -1);
}

static void failed_deletion_is_finished_by_the_next(void **state UNUSED)
{
	int (*const deletions[])(void) = {delete_offsets, delete_group};

	for (size_t i = 0; i < ARRAY_LEN(deletions); i++) {
		assert_int_equal(reset(0), KERR_NONE);
		let_coordinator_write(false);
		assert_int_not_equal(deletions[i](), KERR_NONE);
		let_coordinator_write(true);
		assert_int_equal(deletions[i](), KERR_NONE);
		assert_int_equal(summary()->start_offset, -1);
	}
}

static void state_of_an_earlier_group_does_not_block_its_name(void **state UNUSED)
{
	initialize_state(1000, 3);
	visit();
	assert_true(summary()->state_epoch > 1000);
	assert_int_not_equal(summary()->start_offset, 3);
}

static void retried_initialization_does_not_start_at_the_beginning(void **state UNUSED)
{
	initialize_state(1000, 3); /* fences the first attempt, for partition 0 only */
	visit();
	assert_int_equal(summary()->start_offset, -1);
}

static void offsets_change_one_job_at_a_time(void **state UNUSED)
{
	holds_answers = true;
	heartbeat("m", 0);
	heartbeat("m", -1);
	assert_int_equal(reset(0), KERR_COORDINATOR_LOAD_IN_PROGRESS);
	assert_int_equal(delete_group(), KERR_COORDINATOR_LOAD_IN_PROGRESS);
	holds_answers = false;
	pass(50);
	assert_int_equal(delete_group(), KERR_NONE);
}

/* ---- Failures are not retried at once -------------------------------------------------------- */

static void deleted_topic_ends_its_share_partition(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 5);
	assert_string_equal(fetch(&s), "0:0-4");
	world_remove_topic(&node.world, JOBS);
	apply();
	sent_count = 0;
	pass(LOCK_MS + 3000);
	assert_in_range(sent_count, 0, 1);
}

static void refused_write_is_retried_with_backoff(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 5);
	assert_string_equal(fetch(&s), "0:0-4");
	let_coordinator_write(false);
	sent_count = 0;
	pass(LOCK_MS + 3000);
	assert_in_range(sent_count, 2, 5);
	let_coordinator_write(true);
	pass(1000);
	assert_string_equal(fetch(&s), "0:0-4");
}

static void refused_read_is_reported_and_retried_with_backoff(void **state UNUSED)
{
	struct session s;

	session_init(&s, "m");
	produce(0, 5);
	sent_count = 0;
	assert_string_equal(fetch(&s), "");
	assert_int_equal(s.error, KERR_UNKNOWN_SERVER_ERROR);
	assert_int_equal(sent_count, 1);
	assert_int_equal(reset(0), KERR_NONE);
	pass(1000);
	assert_string_equal(fetch(&s), "0:0-4");
}

static void renewal_does_not_wait_for_another_write(void **state UNUSED)
{
	struct session slow, quick;
	struct call *accept;

	start_from_earliest(&slow);
	session_init(&quick, "quick");
	produce(0, 1);
	assert_string_equal(fetch(&slow), "0:0-0");
	produce(0, 1);
	assert_string_equal(fetch(&quick), "0:1-1");
	holds_answers = true;
	accept = acknowledge_begin(&quick, 1, 1, ACCEPT);
	pass(10);
	assert_int_equal(acknowledged(acknowledge_begin(&slow, 0, 0, RENEW)), KERR_NONE);
	assert_false(accept->is_done);
	holds_answers = false;
	assert_int_equal(acknowledged(accept), KERR_NONE);
}

static void renewal_can_be_disabled(void **state UNUSED)
{
	struct session s;

	configure_group("share.renew.acknowledge.enable", "false");
	start_from_earliest(&s);
	produce(0, 1);
	assert_string_equal(fetch(&s), "0:0-0");
	assert_int_equal(acknowledged(acknowledge_begin(&s, 0, 0, RENEW)),
			 KERR_INVALID_RECORD_STATE);
	assert_int_equal(acknowledge(&s, 0, 0), KERR_NONE);
}

/* ---- Sessions and limits --------------------------------------------------------------------- */

static void overlong_subscription_closes_the_connection(void **state UNUSED)
{
	struct share_group_heartbeat_request r = {
		.group_id = GROUP,
		.member_id = STR_LIT("m"),
		.subscribed_topic_names = xcalloc(REQUEST_NAMES_MAX + 1, sizeof(struct str)),
		.subscribed_topic_names_count = REQUEST_NAMES_MAX + 1,
	};
	const struct call *c;

	for (int32_t i = 0; i < r.subscribed_topic_names_count; i++)
		r.subscribed_topic_names[i] = STR_LIT("t");
	c = begin(0, API_SHARE_GROUP_HEARTBEAT, 1, &r);
	free(r.subscribed_topic_names);
	assert_null(answer(c));
	assert_true(c->request.close_after);
}

static void session_goes_on_over_any_connection(void **state UNUSED)
{
	struct session s, other;

	start_from_earliest(&s);
	produce(0, 2);
	assert_string_equal(fetch(&s), "0:0-1");
	s.shard = 1;
	assert_int_equal(acknowledge(&s, 0, 0), KERR_NONE);
	conn_close(1);
	s.shard = 2;
	produce(0, 1);
	assert_string_equal(fetch(&s), "0:2-2");
	/* It ends with the connection that opened it. */
	conn_close(0);
	assert_string_equal(fetch(&s), "");
	assert_int_equal(s.error, KERR_SHARE_SESSION_NOT_FOUND);
	session_init(&other, "other");
	assert_string_equal(fetch(&other), "0:1-2");
}

static void acknowledgement_counts_although_its_connection_closes(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 2);
	assert_string_equal(fetch(&s), "0:0-1");
	acknowledge_begin(&s, 0, 0, ACCEPT);
	session_restart(&s);
	assert_string_equal(fetch(&s), "0:1-1");
}

static void sessions_are_limited_for_the_whole_broker(void **state UNUSED)
{
	static const char *const members[] = {"a", "b", "c", "d"};
	struct session s;

	visit();
	for (unsigned i = 0; i < ARRAY_LEN(members); i++) {
		session_init(&s, members[i]);
		s.shard = i % 2;
		fetch(&s);
		assert_int_equal(s.error, i < 3 ? KERR_NONE : KERR_SHARE_SESSION_LIMIT_REACHED);
	}
}

static void session_that_outgrows_the_memory_limit_ends(void **state UNUSED)
{
	struct session s;

	visit();
	node.request_memory_max = 16384;
	session_init(&s, "a");
	s.request.max_records = 0;
	while (s.error != KERR_SHARE_SESSION_NOT_FOUND) {
		assert_true(s.partitions[0].partition_index++ < 100);
		fetch(&s);
	}
	session_init(&s, "a");
	fetch(&s);
	assert_int_equal(s.error, KERR_NONE);
	node.request_memory_max = 0;
}

static void no_records_are_acquired_while_copies_fill_the_memory(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 3);
	budget_charge(BUDGET_COPIES, budget_size());
	assert_string_equal(fetch(&s), "");
	assert_int_equal(s.error, KERR_NONE);
	budget_release(BUDGET_COPIES, budget_size());
	assert_string_equal(fetch(&s), "0:0-2");
}

static void delayed_refusal_ends_with_its_connection(void **state UNUSED)
{
	static const char *const members[] = {"a", "b", "c"};
	struct session s;
	struct call *c;

	visit();
	for (size_t i = 0; i < ARRAY_LEN(members); i++) {
		session_init(&s, members[i]);
		fetch(&s);
	}
	session_init(&s, "d");
	s.request.max_wait_ms = INT32_MAX;
	/* The connection closes before the session's shard has refused, or afterwards. */
	for (int64_t open_ms = 0; open_ms <= 10; open_ms += 10) {
		c = begin(1, API_SHARE_FETCH, 2, &s.request);
		pass(open_ms);
		assert_false(c->is_done);
		c->request.abandoned(&c->request);
		conn_close(1);
		assert_true(c->is_done);
	}
}

static void acknowledgement_after_a_reload_finds_an_invalid_state(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 2);
	assert_string_equal(fetch(&s), "0:0-1");
	assert_int_equal(acknowledge(&s, 0, 2), KERR_INVALID_REQUEST);
	assert_int_equal(acknowledge(&s, 0, INT64_MAX), KERR_INVALID_REQUEST);
	assert_int_equal(acknowledge(&s, 1, INT64_MIN), KERR_INVALID_REQUEST);
	session_restart(&s);
	s.request.max_records = 0;
	assert_string_equal(fetch(&s), "");
	assert_int_equal(acknowledge(&s, 0, 1), KERR_INVALID_RECORD_STATE);
	s.request.max_records = 500;
	assert_string_equal(fetch(&s), "0:0-1");
}

static void members_are_limited_and_begin_at_epoch_2(void **state UNUSED)
{
	assert_int_equal(heartbeat("a", 0)->member_epoch, 2);
	heartbeat("a", -1);
	pass(50);
	assert_int_equal(delete_group(), KERR_NONE);
	assert_int_equal(reset(0), KERR_NONE); /* creates the group, too */
	assert_int_equal(heartbeat("a", 0)->member_epoch, 2);
	assert_int_equal(heartbeat("b", 0)->error_code, KERR_NONE);
	assert_int_equal(heartbeat("c", 0)->error_code, KERR_GROUP_MAX_SIZE_REACHED);
	assert_int_equal(heartbeat("b", 0)->error_code, KERR_NONE);
}

static void limits_of_zero_do_not_wait(void **state UNUSED)
{
	struct session s;
	int32_t *const limits[] = {&s.request.min_bytes, &s.request.max_bytes,
				   &s.request.max_records};

	start_from_earliest(&s);
	for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
		*limits[i] = 0;
		assert_string_equal(fetch(&s), "");
		assert_in_range(s.took_ms, 0, WAIT_MS / 2);
		*limits[i] = 1;
		produce(0, 1);
	}
	/* Nor does min.bytes above max.bytes. */
	s.request.min_bytes = 1000000;
	assert_string_equal(fetch(&s), "0:0-0");
	assert_in_range(s.took_ms, 0, WAIT_MS / 2);
}

static void closed_segment_does_not_wait_for_min_bytes(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	s.request.min_bytes = 1000000;
	produce(0, 1);
	assert_int_equal(log_roll(node_partition(&node, JOBS, 0)->log, NULL), 0);
	assert_string_equal(fetch(&s), "0:0-0");
	assert_in_range(s.took_ms, 0, WAIT_MS / 2);

	produce(0, 1);
	assert_string_equal(fetch(&s), "0:1-1");
	assert_true(s.took_ms >= WAIT_MS);
}

static void lock_limit_splits_a_batch_only_in_record_limit_mode(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 150);
	produce(0, 150);
	assert_string_equal(fetch(&s), "0:0-149");
	assert_string_equal(fetch(&s), "");
	assert_int_equal(acknowledge(&s, 0, 149), KERR_NONE);
	s.request.share_acquire_mode = 1;
	assert_string_equal(fetch(&s), "0:150-249");
}

/* The partitions are on two shards, and only one of them may hand out a record. */
static void single_record_comes_at_once_from_any_shard(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	s.topic.partitions_count = 2;
	s.request.max_records = 1;
	s.request.share_acquire_mode = 1;
	produce(1, 4);
	for (int i = 0; i < 3; i++) {
		assert_string_equal(fetch(&s), arena_printf(&node.world.arena, "1:%d-%d", i, i));
		assert_in_range(s.took_ms, 0, WAIT_MS / 2);
	}
	/* When both have records, they take turns. */
	produce(0, 4);
	assert_int_not_equal(fetch(&s)[0], fetch(&s)[0]);
}

/* Appends two records at that offset, which leaves a gap as compaction does. */
static void produce_at(int64_t offset)
{
	struct partition *p = node_partition(&node, JOBS, 0);
	struct slice batch = world_batch(2, 10, env_wall_ms(&node.world.env));
	uint8_t *data = xmemdup(batch.data, batch.len);
	struct log_append_info info;

	batch_set_base_offset(data, offset);
	assert_int_equal(log_append_follower(p->log, data, batch.len, INT32_MAX, &info, NULL), 0);
	log_set_high_watermark(p->log, offset + 2);
	free(data);
	slice_unref(&batch);
}

/* The gaps are longer than the lock limit. */
static void gaps_of_a_compacted_log_are_skipped(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 2);
	produce_at(10);
	produce_at(1000);
	assert_string_equal(fetch(&s), "0:0-1 0:10-11");
	assert_int_equal(acknowledge(&s, 0, 1), KERR_NONE);
	assert_int_equal(acknowledge(&s, 10, 11), KERR_NONE);
	assert_string_equal(fetch(&s), "0:1000-1001");
	assert_int_equal(acknowledge(&s, 1000, 1001), KERR_NONE);
	assert_int_equal(summary()->start_offset, 1002);
}

static void letters_of_cold_records_do_not_block_the_shard(void **state UNUSED)
{
	struct session s;

	start_with_queue(&s);
	produce(0, 3);
	assert_string_equal(fetch(&s), "0:0-2");
	cold_disk_start(&world_ops);
	give_up(&s, 0, 0, REJECT);
	assert_int_equal(summary()->start_offset, 0);
	while (cold_disk_work())
		pass(100);
	assert_int_equal(cold_disk.blocked_count, 0);
	assert_string_equal(letters(OFFSET), "0:k0");
	assert_int_equal(summary()->start_offset, 1);
}

static void first_start_offset_is_written_before_any_delivery(void **state UNUSED)
{
	struct session s;

	start_from_earliest(&s);
	produce(0, 5);
	let_coordinator_write(false);
	assert_string_equal(fetch(&s), "");
	assert_int_equal(s.error, KERR_UNKNOWN_SERVER_ERROR);
	let_coordinator_write(true);
	pass(1000);
	assert_string_equal(fetch(&s), "0:0-4");
	assert_int_equal(summary()->start_offset, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(plain_records_behind_an_abort_are_delivered),
		TEST(abort_marker_is_acquired_without_its_records),
		TEST(skipped_records_do_not_count_against_the_lock_limit),
		TEST(records_before_a_damaged_magic_are_delivered),
		TEST(damaged_base_offset_is_no_gap),
		TEST(damaged_base_offset_within_the_log_is_no_gap),
		TEST(reset_by_duration_begins_with_young_records),
		TEST(fenced_acknowledgement_is_refused_and_the_state_reloaded),
		TEST(fenced_acknowledgement_names_the_leader),
		TEST(unacknowledged_records_return_in_a_new_leader_epoch),
		TEST(failed_reset_keeps_the_position),
		TEST(duplicate_initialization_keeps_the_position),
		TEST(start_beyond_the_end_is_rewound_for_good),
		TEST(acknowledgements_beyond_the_end_are_forgotten),
		TEST(coordinator_refuses_outdated_and_invalid_writes),
		TEST(rejected_record_is_copied_with_its_origin),
		TEST(transaction_marker_is_not_copied_as_a_record),
		TEST(letters_fit_the_message_size_of_the_queue),
		TEST(letters_wait_for_a_leader_of_the_queue),
		TEST(letters_are_resumed_in_a_new_leader_epoch),
		TEST(unusable_queue_does_not_block_the_group),
		TEST(missing_topic_has_no_start_offset),
		TEST(failed_deletion_is_finished_by_the_next),
		TEST(state_of_an_earlier_group_does_not_block_its_name),
		TEST(retried_initialization_does_not_start_at_the_beginning),
		TEST(offsets_change_one_job_at_a_time),
		TEST(deleted_topic_ends_its_share_partition),
		TEST(refused_write_is_retried_with_backoff),
		TEST(refused_read_is_reported_and_retried_with_backoff),
		TEST(renewal_does_not_wait_for_another_write),
		TEST(renewal_can_be_disabled),
		TEST(overlong_subscription_closes_the_connection),
		TEST(session_goes_on_over_any_connection),
		TEST(acknowledgement_counts_although_its_connection_closes),
		TEST(sessions_are_limited_for_the_whole_broker),
		TEST(session_that_outgrows_the_memory_limit_ends),
		TEST(no_records_are_acquired_while_copies_fill_the_memory),
		TEST(delayed_refusal_ends_with_its_connection),
		TEST(acknowledgement_after_a_reload_finds_an_invalid_state),
		TEST(members_are_limited_and_begin_at_epoch_2),
		TEST(limits_of_zero_do_not_wait),
		TEST(closed_segment_does_not_wait_for_min_bytes),
		TEST(lock_limit_splits_a_batch_only_in_record_limit_mode),
		TEST(single_record_comes_at_once_from_any_shard),
		TEST(gaps_of_a_compacted_log_are_skipped),
		TEST(letters_of_cold_records_do_not_block_the_shard),
		TEST(first_start_offset_is_written_before_any_delivery),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
