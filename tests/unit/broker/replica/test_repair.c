/* If these fail, a damaged replica stays damaged, or its repair loses or invents records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define WORLD_HAS_CHANNELS
#include "base/budget.h"
#include "log/scrub.h"
#include "log/tier.h"
#include "replica/fetcher.h"
#include "replica/rebuild.h"
#include "replica/repair.h"
#include "replica/salvage.h"
#include "replica/withdrawal.h"
#include "unit/broker/replica/controlled.h"
#include "wire/codec.h"

#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>

#define NODE_COUNT 3
#define PRODUCER_ID 7
#define BATCH_BYTES 80 /* of one record */

/* Three replicas of one partition. Only the first is repaired; the others serve it. */
static struct world nodes[NODE_COUNT];
static struct world *const self = nodes;
static struct shard shard;
static ino_t bad_inode; /* of the file that has an unreadable block */

/* ---- The network ----------------------------------------------------------------------------- */

struct channel {
	struct world *node;
};

static struct channel_request *pending;
static struct fetch_request_partition requested;
static int8_t requested_isolation;
static unsigned request_count;
static bool peers_report_extent; /* Apache Kafka does not */
static bool peers_throttle;

struct channel *channel_new(const struct channel_options *options)
{
	return xmemdup(&(struct channel){&nodes[options->port - 1]}, sizeof(struct channel));
}

void channel_free(struct channel *c)
{
	free(c);
}

void channel_send(struct channel *c, struct channel_request *rq)
{
	rq->channel = c;
	if (((const struct fetch_request *)rq->body)->replica_id != REPLICA_DEBUG)
		return; /* a follower's fetch stays unanswered */
	assert_null(pending);
	pending = rq;
	requested = *((const struct fetch_request *)rq->body)->topics->partitions;
	requested_isolation = ((const struct fetch_request *)rq->body)->isolation_level;
	request_count++;
}

void channel_cancel(struct channel_request *rq)
{
	rq->channel = NULL;
	if (rq == pending)
		pending = NULL;
}

static struct fetch_response_partition_data
fetch_isolated(struct world *w, int64_t offset, size_t bytes_max, enum read_isolation isolation)
{
	struct read_options options = {.offset = offset,
				       .bytes_max = bytes_max,
				       .whole_first_batch = true,
				       .isolation = isolation,
				       .leader_epoch = -1,
				       .last_fetched_epoch = -1};
	struct fetch_response_partition_data out = {0};
	struct read_result result;
	struct slice bytes;

	partition_read(replica(w), &options, &w->arena, &result);
	if (partition_read_bytes(replica(w), &result, NULL, &bytes) == 0 && bytes.len > 0) {
		out.records.data = arena_memdup(&w->arena, bytes.data, bytes.len);
		out.records.len = bytes.len;
	}
	slice_unref(&bytes);
	out.error_code = (int16_t)result.error;
	out.high_watermark = result.high_watermark;
	out.log_start_offset = peers_report_extent ? result.log_start_offset : -1;
	out.aborted_transactions_count = (int32_t)result.aborted_count;
	out.aborted_transactions =
		arena_array(&w->arena, result.aborted_count + 1, sizeof(*out.aborted_transactions));
	for (unsigned i = 0; i < result.aborted_count; i++) {
		out.aborted_transactions[i].producer_id = result.aborted[i].producer_id;
		out.aborted_transactions[i].first_offset = result.aborted[i].first_offset;
	}
	return out;
}

static struct fetch_response_partition_data fetch(struct world *w, int64_t offset, size_t bytes_max)
{
	return fetch_isolated(w, offset, bytes_max, READ_COMMITTED);
}

static void respond(void)
{
	struct channel_request *rq = pending;
	struct world *node = rq->channel->node;
	struct fetch_response_partition_data data;
	struct fetch_response_fetchable_topic_response topic = {.partitions = &data,
								.partitions_count = 1};
	struct fetch_response response = {.responses = &topic, .responses_count = 1};
	struct err err = {0};

	assert_true(budget_held(BUDGET_BACKGROUND) >= (size_t)requested.partition_max_bytes);
	channel_cancel(rq);
	if (node->set)
		data = fetch_isolated(node, requested.fetch_offset,
				      (size_t)requested.partition_max_bytes,
				      (enum read_isolation)requested_isolation);
	else
		err_set(&err, -ECONNREFUSED, "connection refused");
	if (peers_throttle) {
		data.records.len = 0;
		response.throttle_time_ms = 1000;
	}
	rq->response = &response;
	rq->done(rq, err.code, &err);
}

static void step(void)
{
	world_now_ms++;
	if (pending)
		respond();
	else
		timers_run(&shard.timers);
}

static bool is_repairing(void)
{
	return pending || timers_next(&shard.timers) < INT64_MAX;
}

static struct repair_status attempt(void)
{
	world_now_ms += 5000;
	replica_set_tick(self->set);
	while (is_repairing())
		step();
	return repair_status(replica(self));
}

/* ---- The logs -------------------------------------------------------------------------------- */

static int64_t now_ms(struct timers *timers UNUSED)
{
	return world_now_ms;
}

static int setup(void **state UNUSED)
{
	timers_init(&shard.timers, now_ms, NULL);
	request_count = 0;
	peers_report_extent = true;
	peers_throttle = false;
	bad_inode = 0;
	for (struct world *w = nodes; w < nodes + NODE_COUNT; w++) {
		world_init(w, 1, NULL, 0);
		controlled_topic(w, NODE_COUNT);
		for (uint16_t id = 1; id <= NODE_COUNT; id++)
			world_broker(w, id, id, id);
		world_apply(w);
	}
	self->shard = &shard;
	return 0;
}

static int teardown(void **state UNUSED)
{
	for (struct world *w = nodes; w < nodes + NODE_COUNT; w++)
		world_fini(w);
	assert_false(is_repairing());
	assert_int_equal(budget_held(BUDGET_BACKGROUND), 0);
	timers_fini(&shard.timers);
	return 0;
}

static struct slice batch_of(char symbol)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct slice batch, key = {.data = (const uint8_t *)"k0", .len = 2};
	struct batch_builder builder;

	if (symbol != 'd' && symbol != 'D') {
		batch = world_batch(1, 10, world_wall_ms(NULL));
		assert_int_equal(batch.len, BATCH_BYTES);
		return batch;
	}
	batch_builder_init(&builder, &options);
	if (symbol == 'D')
		builder.delete_horizon = world_wall_ms(NULL);
	assert_int_equal(batch_builder_add(&builder, world_wall_ms(NULL), key, SLICE_NULL, NULL, 0),
			 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	batch_builder_fini(&builder);
	return batch;
}

/* Writes a log and stops the node. Each character but '|', which rolls, stands for one offset:
 * r a record, x one of a later leader epoch, t one in a transaction, A and C markers, _ a gap,
 * d a tombstone, D one that compaction has applied. */
static void write_log(struct world *w, const char *layout)
{
	struct log *log = replica(w)->log;
	int64_t offset = 0;

	for (const char *c = layout; *c; offset += *c++ != '|') {
		struct slice batch = batch_of(*c);
		uint8_t *data = (uint8_t *)(uintptr_t)batch.data;
		struct log_append_info info;

		if (*c == 't')
			batch_set_producer(data, PRODUCER_ID, 0, (int32_t)offset, true);
		if (*c == 'A' || *c == 'C') {
			batch_write_marker(data, PRODUCER_ID, 0, 0, *c == 'C', world_wall_ms(NULL),
					   0);
			batch.len = BATCH_MARKER_BYTES;
		}
		batch_set_base_offset(data, offset);
		batch_set_leader_epoch(data, *c == 'x');
		if (*c == '|')
			assert_int_equal(log_skip_to(log, offset, NULL), 0);
		else if (*c != '_')
			assert_int_equal(log_append_follower(log, data, batch.len, 1, &info, NULL),
					 0);
		slice_unref(&batch);
	}
	log_set_high_watermark(log, offset);
	world_stop(w, true);
}

static void write_logs(const char *layout)
{
	for (int i = 0; i < NODE_COUNT; i++)
		write_log(&nodes[i], layout);
}

static void start_all(void)
{
	for (int i = 0; i < NODE_COUNT; i++)
		world_start(&nodes[i]);
}

static char batch_symbol(const struct batch *b)
{
	struct record_iter it;
	struct record r;

	assert_true(batch_crc_ok(b));
	if (b->record_count == 0)
		return '-';
	if (!batch_is_control(b))
		return batch_is_transactional(b) ? 't' : 'r';
	assert_int_equal(record_iter_init(&it, b, NULL, 0), 0);
	assert_int_equal(record_next(&it, &r), 1);
	return control_record_type(&r) == CONTROL_ABORT ? 'A' : 'C';
}

/* What a read_committed consumer gets at each offset, as in write_log(), and: a an aborted record,
 * - an empty batch, ! an error, ? nothing. */
static const char *read_log(void)
{
	int64_t end_offset = partition_log_end_offset(replica(self));
	char *text = arena_zalloc(&self->arena, (size_t)end_offset + 1);

	for (int64_t offset = 0; offset < end_offset; offset++) {
		struct fetch_response_partition_data in = fetch(self, offset, 1);
		struct batch b;

		if (in.records.len == 0 || batch_parse(&b, in.records.data, in.records.len) < 0)
			text[offset] = in.error_code ? '!' : '?';
		else if (b.base_offset > offset)
			text[offset] = '_';
		else
			text[offset] = batch_symbol(&b);
		for (int i = 0; text[offset] == 't' && i < in.aborted_transactions_count; i++)
			if (in.aborted_transactions[i].first_offset <= offset)
				text[offset] = 'a';
	}
	return text;
}

static const char *path_of(struct world *w, int base_offset, const char *suffix)
{
	return arena_printf(&w->arena, "%s/t-0/%020d%s", w->paths[0], base_offset, suffix);
}

static void remove_files(struct world *w, int base_offset, const char *pattern)
{
	glob_t files;

	assert_int_equal(glob(path_of(w, base_offset, pattern), 0, NULL, &files), 0);
	for (size_t i = 0; i < files.gl_pathc; i++)
		assert_int_equal(unlink(files.gl_pathv[i]), 0);
	globfree(&files);
}

static void flip_byte(struct world *w, int base_offset, int pos)
{
	int fd = open(path_of(w, base_offset, ".log"), O_RDWR);
	uint8_t byte;

	assert_int_equal(pread(fd, &byte, 1, pos), 1);
	byte ^= 2;
	assert_int_equal(pwrite(fd, &byte, 1, pos), 1);
	close(fd);
}

/* In the first segment. The next start finds it, as it has to rebuild the index. */
static void damage(struct world *w, int batch_index)
{
	flip_byte(w, 0, (batch_index * BATCH_BYTES) + 70);
	unlink(path_of(w, 0, ".index"));
}

static void restart(bool is_clean)
{
	world_stop(self, is_clean);
	world_start(self);
}

/* As this replica sees it, from the next world_apply() or start on. */
static void set_isr(int32_t leader, int32_t *ids, int32_t count)
{
	struct partition_change_record r;

	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.isr = ids;
	r.isr_count = count;
	if (leader != WORLD_NODE)
		r.leader = leader;
	world_replay(self, PARTITION_CHANGE_RECORD, &r);
}

/* So only a patch can repair it. */
static void be_alone_in_isr(void)
{
	set_isr(WORLD_NODE, (int32_t[]){WORLD_NODE}, 1);
}

static size_t count_future_logs(void)
{
	glob_t found = {0};
	size_t count;

	(void)glob(arena_printf(&self->arena, "%s/t-0.*-[fs]*", self->paths[0]), 0, NULL, &found);
	count = found.gl_pathc;
	globfree(&found);
	return count;
}

static void expect_repair(const char *expected)
{
	assert_true(repair_status(replica(self)).is_damaged);
	assert_false(attempt().is_damaged);
	assert_string_equal(read_log(), expected);
	restart(true);
	assert_false(is_withdrawn(self));
	assert_string_equal(read_log(), expected);
}

static struct offset_range expect_loss(int64_t offset, int64_t end_offset)
{
	struct repair_status status = attempt();

	assert_int_equal(status.lost_count, 1);
	assert_int_equal(status.lost->offset, offset);
	assert_int_equal(status.lost->end_offset, end_offset);
	return *status.lost;
}

/* ---- Tests ----------------------------------------------------------------------------------- */

static void test_damage_survives_restarts(void **state UNUSED)
{
	write_logs("rrr|r");
	damage(self, 1);
	start_all();
	restart(true);
	restart(false);
	assert_true(is_withdrawn(self));
	expect_repair("rrrr");
}

/* The repair has flushed the segment, but no checkpoint says so yet. */
static void test_a_crash_does_not_truncate_at_known_damage(void **state UNUSED)
{
	write_logs("");
	world_start(self);
	for (int i = 0; i < 3; i++)
		world_append(self, replica(self), 1, 1);
	flip_byte(self, 0, BATCH_BYTES + 70);
	assert_int_equal(log_read_copy(replica(self)->log, 1, 1, 3, NULL, &(struct slice){0}, NULL),
			 E_CORRUPT);
	withdrawal_note_damage(replica(self));
	assert_true(attempt().is_damaged);
	restart(false);
	assert_int_equal(partition_log_end_offset(replica(self)), 3);
	assert_true(repair_status(replica(self)).is_damaged);
}

static void test_each_record_needs_only_one_intact_copy(void **state UNUSED)
{
	write_logs("rrrrr");
	for (int i = 0; i < NODE_COUNT; i++)
		for (int batch = 0; batch < 5; batch++)
			if (batch % NODE_COUNT != i)
				damage(&nodes[i], batch);
	start_all();
	expect_repair("rrrrr");
}

/* Offsets 0 and 1 become 2 and 3, which makes the real ones look like the damage. */
static void test_a_patch_saves_the_intact_batches_that_it_drops(void **state UNUSED)
{
	glob_t found;
	struct stat st;

	write_logs("rrrrr|r");
	flip_byte(self, 0, 7);
	flip_byte(self, 0, BATCH_BYTES + 7);
	remove_files(self, 0, ".index");
	start_all();
	assert_false(attempt().is_damaged);
	assert_int_equal(
		glob(arena_printf(&self->arena, "%s/*-stray.log", self->paths[0]), 0, NULL, &found),
		0);
	assert_int_equal(stat(found.gl_pathv[0], &st), 0);
	assert_int_equal(st.st_size, 2 * BATCH_BYTES);
	globfree(&found);
}

/* The first peer has the same damage, and does not know. */
static void test_any_flipped_byte_is_repaired(void **state UNUSED)
{
	write_logs("rrrrr|r");
	start_all();
	for (int pos = BATCH_BYTES; pos < 2 * BATCH_BYTES; pos++) {
		if ((pos - BATCH_BYTES) / 4 == 3) /* nothing protects the leader epoch */
			continue;
		world_stop(self, true);
		flip_byte(self, 0, pos);
		flip_byte(&nodes[1], 0, pos);
		remove_files(self, 0, ".index");
		world_start(self);
		expect_repair("rrrrrr");
		flip_byte(&nodes[1], 0, pos);
	}
}

static void test_nothing_is_lost_while_a_replica_is_down(void **state UNUSED)
{
	write_logs("rrr|r");
	damage(self, 1);
	damage(&nodes[1], 1);
	world_start(self);
	world_start(&nodes[1]);
	assert_int_equal(attempt().awaited_id, 3);
	assert_false(repair_skip(replica(self), (struct offset_range){0, 4}));
	world_start(&nodes[2]);
	expect_repair("rrrr");
}

static void test_an_unregistered_broker_is_not_awaited(void **state UNUSED)
{
	write_logs("rrr|r");
	damage(self, 1);
	damage(&nodes[1], 1);
	world_replay(self, UNREGISTER_BROKER_RECORD,
		     &(struct unregister_broker_record){.broker_id = 3, .broker_epoch = 3});
	world_start(self);
	world_start(&nodes[1]);
	expect_loss(1, 2);
}

/* It has restarted, and has not heard from the leader yet. */
static void test_a_peer_with_a_stale_high_watermark_is_awaited(void **state UNUSED)
{
	write_log(self, "r|rr|r");
	write_log(&nodes[1], "r");
	write_log(&nodes[2], "r|rr|r");
	be_alone_in_isr();
	remove_files(self, 1, ".*");
	start_all();
	log_set_high_watermark(replica(&nodes[2])->log, 1);
	assert_int_equal(attempt().awaited_id, 3);
	log_set_high_watermark(replica(&nodes[2])->log, 4);
	expect_repair("rrrr");
}

static void test_a_diverged_replica_is_no_source(void **state UNUSED)
{
	write_log(self, "rrr|r");
	write_log(&nodes[1], "rxx");
	write_log(&nodes[2], "r_r");
	be_alone_in_isr();
	damage(self, 1);
	start_all();
	expect_loss(1, 2);
}

static void test_lost_offsets_are_skipped_only_on_request(void **state UNUSED)
{
	write_logs("rtAtC|r");
	for (int i = 0; i < NODE_COUNT; i++)
		for (int batch = 0; batch < 3; batch++)
			damage(&nodes[i], batch);
	damage(self, 3);
	start_all();
	expect_loss(0, 3);
	assert_false(repair_skip(replica(self), (struct offset_range){0, 2}));
	assert_string_equal(read_log(), "!!!!Cr");
	assert_true(repair_skip(replica(self), expect_loss(0, 3)));
	expect_repair("--AtCr");
}

static void test_the_end_of_a_long_loss_is_found(void **state UNUSED)
{
	enum { LOST_COUNT = 4000 };
	char layout[LOST_COUNT + 64] = "r";

	memset(layout + 1, '_', LOST_COUNT - 1);
	snprintf(layout + LOST_COUNT, 64, "rrr|r");
	write_logs(layout);
	assert_int_equal(truncate(path_of(self, 0, ".log"), 0), 0);
	damage(&nodes[1], 0);
	damage(&nodes[2], 0);
	start_all();
	peers_report_extent = false;
	expect_loss(0, LOST_COUNT);
	assert_in_range(request_count, 1, LOST_COUNT);
}

static void test_one_intact_record_within_a_long_loss_is_found(void **state UNUSED)
{
	enum { INTACT_OFFSET = 4000, END_OFFSET = 5000 };
	char layout[END_OFFSET + 3] = {[END_OFFSET] = '|', 'r'};
	struct repair_status status;

	memset(layout, '_', END_OFFSET);
	layout[0] = layout[INTACT_OFFSET] = layout[END_OFFSET - 1] = 'r';
	write_logs(layout);
	assert_int_equal(truncate(path_of(self, 0, ".log"), 0), 0);
	assert_int_equal(truncate(path_of(&nodes[1], 0, ".log"), 0), 0);
	damage(&nodes[2], 0);
	damage(&nodes[2], 2);
	start_all();
	status = attempt();
	assert_int_equal(status.lost_count, 2);
	assert_int_equal(status.lost[0].end_offset, INTACT_OFFSET);
	assert_int_equal(status.lost[1].offset, INTACT_OFFSET + 1);
}

static void test_a_peers_missing_segment_is_not_taken_for_compaction(void **state UNUSED)
{
	write_logs("r|rr|r");
	for (int i = 0; i < 2; i++) {
		world_topic_config(&nodes[i], "t", "cleanup.policy", "compact");
		remove_files(&nodes[i], 1, ".log");
		world_start(&nodes[i]);
	}
	assert_int_equal(attempt().awaited_id, 3);
	assert_int_equal(fetch(self, 1, 1).error_code, KERR_OFFSET_NOT_AVAILABLE);
	world_start(&nodes[2]);
	expect_repair("rrrr");
}

static void test_missing_emptied_and_shortened_segments(void **state UNUSED)
{
	write_logs("r|t|tAtCA|r|rr|rr|r");
	remove_files(self, 0, ".*");
	remove_files(self, 2, ".*");
	assert_int_equal(truncate(path_of(self, 8, ".log"), 0), 0);
	assert_int_equal(truncate(path_of(self, 10, ".log"), BATCH_BYTES), 0);
	start_all();
	expect_repair("raaAtCArrrrrr");
}

static void test_missing_segments_are_not_merged_into_one(void **state UNUSED)
{
	struct topic_config config;

	write_logs("rr|rr|r");
	remove_files(self, 0, ".*");
	remove_files(self, 2, ".*");
	start_all();
	config = *log_get_config(replica(self)->log);
	config.segment_bytes = 2 * BATCH_BYTES;
	log_configure(replica(self)->log, &config);
	expect_repair("rrrrr");
	assert_int_equal(log_segment_count(replica(self)->log), 3);
}

/* The topic may once have been compacted. */
static void test_a_gap_that_all_replicas_have_is_no_loss(void **state UNUSED)
{
	write_logs("r__|r");
	start_all();
	assert_string_equal(read_log(), "r!!r");
	expect_repair("r__r");
}

static void test_recovery_keeps_a_damaged_transaction_aborted(void **state UNUSED)
{
	write_logs("rtA|r");
	damage(self, 1);
	start_all();
	expect_repair("raAr");
}

static void test_a_repaired_marker_ends_its_transaction(void **state UNUSED)
{
	write_logs("tCr");
	damage(self, 1);
	remove_files(self, 3, ".snapshot");
	start_all();
	assert_int_equal(log_last_stable_offset(replica(self)->log), 0);
	expect_repair("tCr");
}

/* We have removed the aborted record, the peer another one. The third replica is down. */
static void test_replicas_that_are_compacted_differently(void **state UNUSED)
{
	write_log(self, "r|rr_|Ar");
	write_log(&nodes[1], "r|_rt|Ar");
	world_stop(&nodes[2], true);
	be_alone_in_isr();
	world_topic_config(self, "t", "cleanup.policy", "compact");
	remove_files(self, 1, ".log");
	world_start(self);
	world_start(&nodes[1]);
	expect_repair("r_r_Ar");
}

/* The peer has compacted the transaction away, and no longer reports it as aborted. */
static void test_the_index_of_a_missing_segment_keeps_records_aborted(void **state UNUSED)
{
	write_log(self, "t|Ar|r");
	write_log(&nodes[1], "_Ar|r");
	write_log(&nodes[2], "_Ar|r");
	be_alone_in_isr();
	world_topic_config(self, "t", "cleanup.policy", "compact");
	remove_files(self, 1, ".log");
	start_all();
	expect_repair("aArr");
}

static void test_a_formerly_compacted_log_is_readable_without_peers(void **state UNUSED)
{
	write_logs("r_r_|r");
	world_start(self);
	assert_false(repair_status(replica(self)).is_damaged);
	assert_string_equal(read_log(), "r_r_r");
}

/* Any tombstone may have expired, and our second batch is damaged. */
static void start_compacted(const char *own, const char *second, const char *third)
{
	write_log(self, own);
	write_log(&nodes[1], second);
	write_log(&nodes[2], third);
	world_topic_config(self, "t", "cleanup.policy", "compact");
	world_topic_config(self, "t", "delete.retention.ms", "0");
	damage(self, 1);
	start_all();
}

/* Offset 4 is the tombstone of offset 2, which must not come back without it. */
static void test_a_compacted_log_is_copied_whole(void **state UNUSED)
{
	start_compacted("rr_r_|r", "rrrrd|r", "rr_rD|r");
	expect_repair("rrrrrr");
	assert_int_equal(count_future_logs(), 0);
}

static void test_a_rebuild_keeps_transactions_aborted_and_open(void **state UNUSED)
{
	start_compacted("rr_A|t", "_rtA|t", "_rtA|t");
	expect_repair("_raA?");
}

/* The peers do not have the last two yet. */
static void test_a_rebuild_keeps_our_uncommitted_records(void **state UNUSED)
{
	start_compacted("rrr|rrr", "__r|r", "__r|r");
	log_set_high_watermark(replica(self)->log, 4);
	assert_false(attempt().is_damaged);
	log_set_high_watermark(replica(self)->log, 6);
	assert_string_equal(read_log(), "__rrrr");
}

/* One peer has a damaged record, the other a damaged base offset, which looks like a gap. */
static void test_a_damaged_source_costs_no_record(void **state UNUSED)
{
	start_compacted("rrrrrrrr|r", "rrrrrrrr|r", "rrrrrrrr|r");
	flip_byte(&nodes[1], 0, (2 * BATCH_BYTES) + 70);
	flip_byte(&nodes[2], 0, (4 * BATCH_BYTES) + 7);
	expect_repair("rrrrrrrrr");
	assert_int_equal(count_future_logs(), 0);
}

/* Offset 1 may be the tombstone of offset 0. */
static void test_an_unsafe_patch_waits_for_an_in_sync_source(void **state UNUSED)
{
	be_alone_in_isr();
	start_compacted("rrr|r", "__r|r", "__r|r");
	assert_int_equal(attempt().awaited_id, 1);
	assert_int_equal(attempt().lost_count, 0);
	assert_string_equal(read_log(), "r!rr");
	set_isr(WORLD_NODE, (int32_t[]){WORLD_NODE, 3}, 2);
	world_apply(self);
	expect_repair("__rr");
}

static void test_a_patch_is_safe_while_no_tombstone_has_expired(void **state UNUSED)
{
	be_alone_in_isr();
	start_compacted("rrr|r", "__r|r", "__r|r");
	world_topic_config(self, "t", "delete.retention.ms", "9223372036854775807");
	world_apply(self);
	expect_repair("r_rr");
}

static void test_a_patch_voids_the_cleaner_checkpoint(void **state UNUSED)
{
	be_alone_in_isr();
	write_cleaner_checkpoint(self, 3);
	start_compacted("rrr|r", "rrr|r", "rrr|r");
	assert_int_equal(log_cleaner_offset(replica(self)->log), 3);
	assert_false(attempt().is_damaged);
	assert_int_equal(log_cleaner_offset(replica(self)->log), 0);
	restart(false);
	assert_int_equal(log_cleaner_offset(replica(self)->log), -1);
}

static void test_the_gaps_of_a_formerly_compacted_log_are_not_lost(void **state UNUSED)
{
	write_logs("r_r_r|r");
	damage(self, 1);
	start_all();
	expect_repair("r_r_rr");
}

static void test_a_tiered_follower_keeps_its_remote_records(void **state UNUSED)
{
	struct topic_config config;
	struct log *log;

	write_logs("rr|r_r_r|r");
	flip_byte(self, 2, BATCH_BYTES + 70);
	remove_files(self, 2, ".index");
	start_all();
	set_isr(2, (int32_t[]){WORLD_NODE, 2, 3}, 3);
	world_apply(self);
	log = replica(self)->log;
	assert_int_equal(log_set_tiering(log, LOG_TIERING_ON, NULL), 0);
	log_set_copied_end_offset(log, 2);
	config = *log_get_config(log);
	config.retention_bytes = 0;
	log_configure(log, &config);
	assert_int_equal(log_retain(log, NULL, NULL), 0);
	assert_false(attempt().is_damaged);
	assert_int_equal(partition_log_start_offset(replica(self)), 0);
	assert_int_equal(log_local_start_offset(replica(self)->log), 2);
	assert_string_equal(read_log(), "??r_r_rr");
}

static int64_t free_bytes;

static int small_disk_space(struct env *env UNUSED, int fd UNUSED, int64_t *free, int64_t *total)
{
	*free = free_bytes;
	*total = 20 << 20;
	return 0;
}

static void test_a_rebuild_leaves_the_disk_reserve_alone(void **state UNUSED)
{
	start_compacted("rrr|r", "__r|r", "__r|r");
	world_ops.space = small_disk_space;
	free_bytes = 1 << 20;
	assert_int_equal(attempt().awaited_id, 1);
	assert_int_equal(count_future_logs(), 0);
	free_bytes = 2 << 20;
	expect_repair("__rr");
}

/* The leader may fail at any time, which leaves us with the only copy of offset 2. */
static void test_without_room_for_a_copy_a_follower_keeps_its_log(void **state UNUSED)
{
	start_compacted("rrr|r", "__r|r", "__r|r");
	set_isr(2, (int32_t[]){WORLD_NODE, 2}, 2);
	world_apply(self);
	world_ops.space = small_disk_space;
	free_bytes = (1 << 20) + 4096; /* beside the reserve, one block but no copy */
	assert_true(attempt().is_damaged);
	assert_string_equal(read_log(), "r!rr");
}

/* The follower's log has two records, and the leader has compacted offset 2. */
static bool start_behind(const char *delete_retention_ms)
{
	write_log(self, "rr");
	write_log(&nodes[1], "_r_r|r");
	world_topic_config(self, "t", "cleanup.policy", "compact");
	world_topic_config(self, "t", "delete.retention.ms", delete_retention_ms);
	set_isr(2, (int32_t[]){2, 3}, 2);
	world_now_ms += 60000;
	world_start(self);
	world_start(&nodes[1]);
	partition_check_stale(replica(self), fetch(&nodes[1], 2, 1000).records);
	return partition_is_stale(replica(self));
}

static void test_an_old_log_that_meets_a_gap_is_rebuilt(void **state UNUSED)
{
	assert_true(start_behind("1000"));
	(void)attempt();
	assert_false(partition_is_stale(replica(self)));
	assert_string_equal(read_log(), "_r_rr");
}

/* We have compacted offset 0 in favor of offset 2, which the leader never had. After the crash,
 * neither the cleaner offset nor the high watermark shows that. */
static void start_truncated(void)
{
	write_log(self, "_rr|r");
	write_log(&nodes[1], "rr");
	world_topic_config(self, "t", "cleanup.policy", "compact");
	set_isr(2, (int32_t[]){2}, 1);
	world_start(self);
	world_start(&nodes[1]);
	log_set_high_watermark(replica(self)->log, 1);
	assert_int_equal(follow_truncate(replica(self), 2, NULL), 0);
	restart(false);
	assert_true(partition_is_stale(replica(self)));
}

static void test_a_log_that_is_truncated_among_compacted_records_is_rebuilt(void **state UNUSED)
{
	start_truncated();
	(void)attempt();
	assert_string_equal(read_log(), "rr");
	assert_int_equal(partition_fetch_offset(replica(self)), 2);
	restart(false);
	assert_false(partition_is_stale(replica(self)));
}

static void test_a_stale_log_that_has_led_is_not_rebuilt(void **state UNUSED)
{
	start_truncated();
	world_lead(self, TOPIC_ID, 0, WORLD_NODE);
	world_apply(self);
	world_lead(self, TOPIC_ID, 0, 2);
	restart(false);
	assert_false(partition_is_stale(replica(self)));
}

/* The active segment was fetched, and the node crashed before its next checkpoint. */
static bool is_stale_after_crash(const char *layout, int64_t checkpointed_high_watermark)
{
	write_log(self, layout);
	world_topic_config(self, "t", "cleanup.policy", "compact");
	set_isr(2, (int32_t[]){2}, 1);
	world_start(self);
	log_set_high_watermark(replica(self)->log, checkpointed_high_watermark);
	restart(true);
	restart(false);
	assert_int_equal(partition_high_watermark(replica(self)), checkpointed_high_watermark);
	assert_int_equal(follow_truncate(replica(self), 3, NULL), 0);
	return partition_is_stale(replica(self));
}

static void test_compacted_records_above_the_checkpoint_count(void **state UNUSED)
{
	assert_true(is_stale_after_crash("r_rr", 1));
}

static void test_compacted_records_below_the_checkpoint_do_not_count(void **state UNUSED)
{
	assert_false(is_stale_after_crash("r_rr", 3));
}

static void test_an_uncompacted_tail_is_only_truncated(void **state UNUSED)
{
	assert_false(is_stale_after_crash("rrrr", 1));
}

/* The leader has restarted with a low high watermark, which waits for a second in-sync replica. */
static void start_below_min_isr(const char *layout, int64_t high_watermark)
{
	write_log(self, layout);
	write_log(&nodes[1], layout);
	world_topic_config(self, "t", "cleanup.policy", "compact");
	world_topic_config(self, "t", "min.insync.replicas", "2");
	set_isr(2, (int32_t[]){2}, 1);
	world_start(self);
	world_start(&nodes[1]);
	log_set_high_watermark(replica(&nodes[1])->log, high_watermark);
	assert_int_equal(follow_truncate(replica(self), 4, NULL), 0);
	assert_true(partition_is_stale(replica(self)));
	replica(self)->follow->lag = 0;
}

static void rebuild_below_min_isr(const char *layout, int64_t high_watermark)
{
	start_below_min_isr(layout, high_watermark);
	(void)attempt();
	assert_false(partition_is_stale(replica(self)));
}

/* The leader is the only in-sync replica, and ours may be the only other copy. */
static void expect_kept_log(void)
{
	assert_int_equal(attempt().awaited_id, 2);
	assert_true(partition_is_stale(replica(self)));
	assert_string_equal(read_log(), "rrrr");
}

static void test_a_quota_is_not_taken_for_a_gap(void **state UNUSED)
{
	start_below_min_isr("rrrr|r", 5);
	peers_throttle = true;
	expect_kept_log();
}

static void test_a_damaged_leader_epoch_is_not_taken_for_a_gap(void **state UNUSED)
{
	start_below_min_isr("rrrr|r", 5);
	flip_byte(&nodes[1], 0, BATCH_BYTES + 12); /* no checksum covers it */
	expect_kept_log();
}

static void test_a_high_watermark_in_a_gap_does_not_block_a_rebuild(void **state UNUSED)
{
	rebuild_below_min_isr("r__r|r", 2);
	assert_string_equal(read_log(), "r");
}

static void test_a_rebuilt_log_that_lacks_committed_records_may_not_lead(void **state UNUSED)
{
	rebuild_below_min_isr("rrrr|r", 2);
	assert_string_equal(read_log(), "rr");
	assert_true(partition_is_incomplete(replica(self)));
	assert_true(log_is_incomplete(replica(self)->log));
}

static void test_a_rebuilt_log_with_all_committed_records_may_lead(void **state UNUSED)
{
	rebuild_below_min_isr("rrrr|r", 4);
	assert_false(partition_is_incomplete(replica(self)));
}

static void test_empty_responses_do_not_complete_a_rebuild(void **state UNUSED)
{
	assert_true(start_behind("1000"));
	peers_throttle = true;
	assert_int_equal(attempt().awaited_id, 2);
	assert_true(partition_is_stale(replica(self)));
	assert_string_equal(read_log(), "rr");
}

static void test_a_rebuild_waits_for_a_salvage(void **state UNUSED)
{
	assert_true(start_behind("1000"));
	assert_true(salvage_defers_truncation(replica(self), 1));
	(void)attempt();
	assert_string_equal(read_log(), "rr");
	for (int i = 0; i < 5; i++)
		(void)attempt();
	assert_true(replica(self)->follow->is_salvaged);
	assert_string_equal(read_log(), "_r_rr");
}

/* The leader has other records at our committed offset 2, and has not reported that yet. */
static void test_a_rebuild_does_not_preempt_a_salvage(void **state UNUSED)
{
	start_compacted("rrr|r", "__x|x", "__x|x");
	set_isr(2, (int32_t[]){2}, 1);
	world_apply(self);
	(void)attempt();
	assert_string_equal(read_log(), "r!rr");
}

static void test_a_recent_log_catches_up_across_a_gap(void **state UNUSED)
{
	assert_false(start_behind("9223372036854775807"));
}

/* As start_behind(), but the follower stays in the ISR for that minute. */
static void follow_idle_leader(bool does_leader_respond)
{
	write_log(self, "rr");
	write_log(&nodes[1], "_r_r|r");
	world_topic_config(self, "t", "cleanup.policy", "compact");
	world_topic_config(self, "t", "delete.retention.ms", "10000");
	set_isr(2, (int32_t[]){WORLD_NODE, 2, 3}, 3);
	world_start(self);
	world_start(&nodes[1]);
	world_now_ms += 60000;
	if (does_leader_respond)
		fetcher_take_fetch(replica(self)->follow->fetcher, &(struct fetch_response){0});
}

static void leave_isr_and_stop(void)
{
	set_isr(2, (int32_t[]){2, 3}, 2);
	world_apply(self);
	world_stop(self, true);
}

static bool is_stale_after(int64_t absence_ms)
{
	bool is_stale;

	world_now_ms += absence_ms;
	world_start(self);
	partition_check_stale(replica(self), fetch(&nodes[1], 2, 1000).records);
	is_stale = repair_status(replica(self)).is_damaged;
	world_stop(self, true);
	return is_stale;
}

static void test_an_absence_begins_when_the_replica_leaves_the_isr(void **state UNUSED)
{
	follow_idle_leader(true);
	leave_isr_and_stop();
	assert_false(is_stale_after(3000));
	assert_true(is_stale_after(3000));
}

/* The image that removes it from the ISR may come too late. */
static void test_an_absence_begins_with_a_shutdown(void **state UNUSED)
{
	follow_idle_leader(true);
	world_stop(self, true);
	set_isr(2, (int32_t[]){2, 3}, 2);
	assert_false(is_stale_after(3000));
}

static void test_a_follower_that_is_cut_off_is_absent(void **state UNUSED)
{
	follow_idle_leader(false);
	leave_isr_and_stop();
	assert_true(is_stale_after(0));
}

static void test_an_old_log_under_new_checkpoints_is_stale(void **state UNUSED)
{
	follow_idle_leader(true);
	leave_isr_and_stop();
	assert_int_equal(truncate(path_of(self, 0, ".log"), BATCH_BYTES), 0);
	assert_true(is_stale_after(0));
	assert_true(is_stale_after(0));
}

static void test_a_peers_skipped_offsets_are_not_taken_for_compaction(void **state UNUSED)
{
	struct world *peer = &nodes[1];

	be_alone_in_isr();
	start_compacted("rrr|r", "rrr|r", "rrr|r");
	flip_byte(peer, 0, BATCH_BYTES + 70);
	flip_byte(&nodes[2], 0, BATCH_BYTES + 70);
	assert_true(repair_skip(replica(self), expect_loss(1, 2)));
	expect_repair("r-rr");

	/* The two exchange their segments. */
	world_stop(self, true);
	world_stop(peer, true);
	assert_int_equal(rename(path_of(self, 0, ".log"), path_of(peer, 0, ".tmp")), 0);
	assert_int_equal(rename(path_of(peer, 0, ".log"), path_of(self, 0, ".log")), 0);
	assert_int_equal(rename(path_of(peer, 0, ".tmp"), path_of(peer, 0, ".log")), 0);
	remove_files(self, 0, ".index");
	world_start(self);
	world_start(peer);
	expect_repair("r-rr");
}

static void test_truncation_at_each_step(void **state)
{
	for (int step_count = 0;; step_count++) {
		write_logs("rrr|r");
		damage(self, 1);
		start_all();
		replica_set_tick(self->set);
		assert_true(is_repairing());
		for (int i = 0; i < step_count; i++)
			step();
		if (!is_repairing())
			return;
		assert_int_equal(log_truncate_to(replica(self)->log, 0, NULL), 0);
		assert_false(attempt().is_damaged);
		restart(false);
		assert_int_equal(log_size_bytes(replica(self)->log), 0);
		assert_false(repair_status(replica(self)).is_damaged);
		teardown(state);
		setup(state);
	}
}

enum { BAD_POS = 8192, BAD_END_POS = 12288, LONG_COUNT = 300 };

static ssize_t bad_block_pread(struct env *env, int fd, void *data, size_t len, int64_t pos)
{
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	if (st.st_ino == bad_inode && pos < BAD_END_POS && pos + (int64_t)len > BAD_POS)
		return -EIO;
	return env_posix_ops.pread(env, fd, data, len, pos);
}

/* Returns what read_log() gives while the log is intact. */
static const char *start_with_bad_block(void)
{
	static char layout[LONG_COUNT + 3];
	struct stat st;

	memset(layout, 'r', LONG_COUNT);
	snprintf(layout + LONG_COUNT, 3, "|r");
	write_logs(layout);
	assert_int_equal(stat(path_of(self, 0, ".log"), &st), 0);
	bad_inode = st.st_ino;
	world_ops.pread = bad_block_pread;
	start_all();
	assert_int_equal(fetch(self, 0, 1 << 20).records.len, BAD_POS);
	assert_int_equal(fetch(self, BAD_POS / BATCH_BYTES, 1).error_code, KERR_CORRUPT_MESSAGE);
	snprintf(layout + LONG_COUNT, 3, "r");
	return layout;
}

static void test_an_unreadable_block_is_repaired(void **state UNUSED)
{
	const char *intact = start_with_bad_block();

	replica_set_tick(self->set);
	restart(true);
	assert_false(attempt().is_damaged);
	assert_int_equal(self->dir_failed_count, 0);
	assert_string_equal(read_log(), intact);
}

static void test_a_block_that_is_readable_again_is_not_lost(void **state UNUSED)
{
	const char *intact = start_with_bad_block();

	for (int i = 1; i < NODE_COUNT; i++)
		assert_int_equal(truncate(path_of(&nodes[i], 0, ".log"), BAD_POS), 0);
	assert_int_equal(attempt().lost->offset, BAD_POS / BATCH_BYTES);
	bad_inode = 0;
	expect_repair(intact);
}

/* The log is compacted, so the next start could not tell that the segment is missing. */
static void test_a_segment_that_is_removed_while_the_broker_runs(void **state UNUSED)
{
	write_logs("r|rr|r");
	world_topic_config(self, "t", "cleanup.policy", "compact");
	start_all();
	remove_files(self, 1, ".*");
	assert_int_equal(fetch(self, 1, 1).error_code, KERR_KAFKA_STORAGE_ERROR);
	pass_seconds(self, 2);
	assert_int_equal(self->dir_failed_count, 0);
	expect_repair("rrrr");
}

/* No peer is running, so only retention can end the damage. */
static void start_with_removed_segment(void)
{
	struct timespec written = {.tv_sec = world_wall_ms(NULL) / 1000};

	write_logs("r|rr|r");
	assert_int_equal(utimensat(AT_FDCWD, path_of(self, 1, ".log"),
				   (struct timespec[]){written, written}, 0),
			 0);
	world_topic_config(self, "t", "cleanup.policy", "compact,delete");
	world_start(self);
	remove_files(self, 1, ".*");
}

static void expect_expiry(void)
{
	pass_seconds(self, 2);
	assert_true(attempt().is_damaged);
	world_now_ms += log_get_config(replica(self)->log)->retention_ms;
	assert_int_equal(log_retain(replica(self)->log, NULL, NULL), 0);
	assert_int_equal(partition_log_start_offset(replica(self)), 4);
}

static void test_a_removed_segment_keeps_its_age(void **state UNUSED)
{
	start_with_removed_segment();
	assert_int_equal(fetch(self, 1, 1).error_code, KERR_KAFKA_STORAGE_ERROR);
	expect_expiry();
}

static void test_a_removed_segment_that_scrubbing_finds_keeps_its_age(void **state UNUSED)
{
	struct scrub *scrub;

	start_with_removed_segment();
	assert_int_equal(scrub_begin(&scrub, replica(self)->log, &(int64_t){1}), 1);
	scrub_end(scrub, replica(self)->log);
	withdrawal_note_damage(replica(self));
	(void)attempt();
	expect_expiry();
}

static void test_an_emptied_segment_of_the_only_replica_is_lost(void **state UNUSED)
{
	int32_t id = WORLD_NODE;
	struct partition_change_record r;

	write_logs("r|rr|r");
	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.replicas = r.isr = &id;
	r.directories = &DIRECTORY_UNASSIGNED;
	r.replicas_count = r.isr_count = r.directories_count = 1;
	r.partition_id = 0;
	world_replay(self, PARTITION_CHANGE_RECORD, &r);
	assert_int_equal(truncate(path_of(self, 1, ".log"), 0), 0);
	world_start(self);
	assert_string_equal(read_log(), "r!!r");
	assert_true(repair_skip(replica(self), expect_loss(1, 3)));
	expect_repair("r--r");
}

static int changes_left;

static int failing_rename(struct env *env, const char *from, const char *to)
{
	return changes_left-- > 0 ? env_posix_ops.rename(env, from, to) : -EIO;
}

static int failing_unlink(struct env *env, const char *path)
{
	return changes_left-- > 0 ? env_posix_ops.unlink(env, path) : -EIO;
}

static ssize_t failing_pwrite(struct env *env, int fd, const void *data, size_t len, int64_t pos)
{
	return changes_left-- > 0 ? env_posix_ops.pwrite(env, fd, data, len, pos) : -EIO;
}

/* The damaged segment has the only copy of offset 0. */
static void test_a_crash_at_each_change_to_the_disk(void **state)
{
	for (int change_count = 0;; change_count++) {
		struct env_ops working = world_ops;

		write_logs("rtA|r");
		damage(self, 1);
		damage(&nodes[1], 0);
		damage(&nodes[2], 0);
		start_all();
		changes_left = change_count;
		world_ops.rename = failing_rename;
		world_ops.unlink = failing_unlink;
		world_ops.pwrite = failing_pwrite;
		attempt();
		world_stop(self, false);
		world_ops = working;
		world_start(self);
		assert_false(attempt().is_damaged);
		assert_string_equal(read_log(), "raAr");
		if (changes_left >= 0)
			return;
		teardown(state);
		setup(state);
	}
}

static void test_a_crash_at_each_change_of_a_rebuild(void **state)
{
	for (int change_count = 0;; change_count++) {
		struct env_ops working = world_ops;

		start_compacted("rr_A|r", "_rtA|r", "_rtA|r");
		changes_left = change_count;
		world_ops.rename = failing_rename;
		world_ops.unlink = failing_unlink;
		world_ops.pwrite = failing_pwrite;
		attempt();
		world_stop(self, false);
		world_ops = working;
		world_start(self);
		assert_false(attempt().is_damaged);
		assert_string_equal(read_log(), "_raAr");
		assert_int_equal(count_future_logs(), 0);
		if (changes_left >= 0)
			return;
		teardown(state);
		setup(state);
	}
}

static int creation_fails(struct env *env, const char *path, unsigned flags)
{
	return flags & ENV_CREATE && strstr(path, "/t-0/") ? -EIO
							   : env_posix_ops.open(env, path, flags);
}

/* In a compacted log, only the orphaned indexes show that a segment is missing. */
static void test_a_crash_before_the_placeholder_keeps_the_evidence(void **state UNUSED)
{
	struct env_ops working = world_ops;

	write_logs("r|rr|r");
	world_topic_config(self, "t", "cleanup.policy", "compact");
	remove_files(self, 1, ".log");
	world_ops.open = creation_fails;
	world_start(self);
	world_stop(self, false);
	world_ops = working;
	start_all();
	expect_repair("rrrr");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_damage_survives_restarts),
		TEST(test_a_crash_does_not_truncate_at_known_damage),
		TEST(test_each_record_needs_only_one_intact_copy),
		TEST(test_a_patch_saves_the_intact_batches_that_it_drops),
		TEST(test_any_flipped_byte_is_repaired),
		TEST(test_nothing_is_lost_while_a_replica_is_down),
		TEST(test_an_unregistered_broker_is_not_awaited),
		TEST(test_a_peer_with_a_stale_high_watermark_is_awaited),
		TEST(test_a_diverged_replica_is_no_source),
		TEST(test_lost_offsets_are_skipped_only_on_request),
		TEST(test_the_end_of_a_long_loss_is_found),
		TEST(test_one_intact_record_within_a_long_loss_is_found),
		TEST(test_a_peers_missing_segment_is_not_taken_for_compaction),
		TEST(test_missing_emptied_and_shortened_segments),
		TEST(test_missing_segments_are_not_merged_into_one),
		TEST(test_a_gap_that_all_replicas_have_is_no_loss),
		TEST(test_recovery_keeps_a_damaged_transaction_aborted),
		TEST(test_a_repaired_marker_ends_its_transaction),
		TEST(test_replicas_that_are_compacted_differently),
		TEST(test_the_index_of_a_missing_segment_keeps_records_aborted),
		TEST(test_a_formerly_compacted_log_is_readable_without_peers),
		TEST(test_a_compacted_log_is_copied_whole),
		TEST(test_a_rebuild_keeps_transactions_aborted_and_open),
		TEST(test_a_rebuild_keeps_our_uncommitted_records),
		TEST(test_a_damaged_source_costs_no_record),
		TEST(test_an_unsafe_patch_waits_for_an_in_sync_source),
		TEST(test_a_patch_is_safe_while_no_tombstone_has_expired),
		TEST(test_a_patch_voids_the_cleaner_checkpoint),
		TEST(test_the_gaps_of_a_formerly_compacted_log_are_not_lost),
		TEST(test_a_tiered_follower_keeps_its_remote_records),
		TEST(test_a_rebuild_leaves_the_disk_reserve_alone),
		TEST(test_without_room_for_a_copy_a_follower_keeps_its_log),
		TEST(test_an_old_log_that_meets_a_gap_is_rebuilt),
		TEST(test_a_log_that_is_truncated_among_compacted_records_is_rebuilt),
		TEST(test_a_stale_log_that_has_led_is_not_rebuilt),
		TEST(test_compacted_records_above_the_checkpoint_count),
		TEST(test_compacted_records_below_the_checkpoint_do_not_count),
		TEST(test_an_uncompacted_tail_is_only_truncated),
		TEST(test_a_quota_is_not_taken_for_a_gap),
		TEST(test_a_damaged_leader_epoch_is_not_taken_for_a_gap),
		TEST(test_a_high_watermark_in_a_gap_does_not_block_a_rebuild),
		TEST(test_a_rebuilt_log_that_lacks_committed_records_may_not_lead),
		TEST(test_a_rebuilt_log_with_all_committed_records_may_lead),
		TEST(test_empty_responses_do_not_complete_a_rebuild),
		TEST(test_a_rebuild_waits_for_a_salvage),
		TEST(test_a_rebuild_does_not_preempt_a_salvage),
		TEST(test_a_recent_log_catches_up_across_a_gap),
		TEST(test_an_absence_begins_when_the_replica_leaves_the_isr),
		TEST(test_an_absence_begins_with_a_shutdown),
		TEST(test_a_follower_that_is_cut_off_is_absent),
		TEST(test_an_old_log_under_new_checkpoints_is_stale),
		TEST(test_a_peers_skipped_offsets_are_not_taken_for_compaction),
		TEST(test_an_unreadable_block_is_repaired),
		TEST(test_a_block_that_is_readable_again_is_not_lost),
		TEST(test_a_segment_that_is_removed_while_the_broker_runs),
		TEST(test_a_removed_segment_keeps_its_age),
		TEST(test_a_removed_segment_that_scrubbing_finds_keeps_its_age),
		TEST(test_an_emptied_segment_of_the_only_replica_is_lost),
		TEST(test_truncation_at_each_step),
		TEST(test_a_crash_at_each_change_to_the_disk),
		TEST(test_a_crash_at_each_change_of_a_rebuild),
		TEST(test_a_crash_before_the_placeholder_keeps_the_evidence),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
