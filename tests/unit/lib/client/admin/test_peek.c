/* If this fails: --age and --peek report a marker, an aborted record or another group's record as
 * the next one, or take a request for each of many partitions. */
#include "unit/support.h"

#include "client/admin/peek.h"
#include "unit/lib/client/mock.h"

/* A record's timestamp is this plus its offset. */
#define TIMESTAMP_BASE 1000

struct fixture {
	struct mock mock;
	struct client_config *config;
	struct client *client;
};

static int setup(void **state)
{
	struct fixture *f = *state = xcalloc(1, sizeof(*f));

	mock_init(&f->mock, 2, MOCK_PARTITIONS_MAX);
	f->client = mock_client(&f->mock, CLIENT_ADMIN, "retry.backoff.ms=1", &f->config);
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	client_free(f->client);
	client_config_free(f->config);
	mock_fini(&f->mock);
	free(f);
	return 0;
}

/* Appends a compressed batch of `count` records, `step` offsets apart as after compaction. */
static void put(struct mock_partition *p, int count, int step, int64_t producer_id)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct compressor *c = compressor_new();
	struct batch_builder builder;
	struct slice batch;

	options.base_offset = p->end_offset;
	options.codec = COMPRESSION_LZ4;
	options.producer_id = producer_id;
	options.is_transactional = producer_id >= 0;
	batch_builder_init(&builder, &options);
	for (int i = 0; i < count; i++) {
		const struct record r = {.timestamp =
						 TIMESTAMP_BASE + p->end_offset + (int64_t)i * step,
					 .value = {.data = (const uint8_t *)"value", .len = 5}};

		assert_int_equal(batch_builder_add_at(&builder, i * step, &r), 0);
	}
	assert_int_equal(batch_builder_finish(&builder, c, &batch), 0);
	out_bytes(&p->log, batch.data, batch.len);
	p->end_offset += (int64_t)(count - 1) * step + 1;
	slice_unref(&batch);
	batch_builder_fini(&builder);
	compressor_free(c);
}

static void put_marker(struct mock_partition *p, int64_t producer_id, bool is_commit)
{
	uint8_t marker[BATCH_MARKER_BYTES];

	batch_write_marker(marker, producer_id, 0, 0, is_commit, TIMESTAMP_BASE + p->end_offset, 0);
	batch_set_base_offset(marker, p->end_offset++);
	out_bytes(&p->log, marker, sizeof(marker));
}

static struct peek_target target_at(int32_t partition, int64_t offset)
{
	return (struct peek_target){
		.topic = STR_LIT("t"), .partition = partition, .offset = offset};
}

static struct peek_target peek_one(struct fixture *f, enum peek_mode mode, int64_t offset)
{
	struct peek_target t = target_at(0, offset);
	struct peek peek = {.client = f->client, .targets = &t, .count = 1, .mode = mode};

	assert_int_equal(peek_run(&peek, NULL), 0);
	return t;
}

static void assert_found(struct peek_target t, int64_t offset)
{
	assert_int_equal(t.state, PEEK_FOUND);
	assert_int_equal(t.first_offset, offset);
	assert_int_equal(t.timestamp, TIMESTAMP_BASE + offset);
}

static void markers_and_aborted_records_are_skipped(void **state)
{
	/* Tiered storage may list a transaction twice. */
	static struct fetch_response_aborted_transaction aborted[] = {{.producer_id = 7},
								      {.producer_id = 7}};
	struct fixture *f = *state;
	struct mock_partition *p = &f->mock.parts[0];

	put(p, 2, 1, 7); /* 0-1 */
	put_marker(p, 7, false);
	put(p, 2, 1, 7); /* 3-4 */
	put_marker(p, 7, true);
	assert_found(peek_one(f, PEEK_READ_UNCOMMITTED, 1), 1);
	assert_found(peek_one(f, PEEK_READ_UNCOMMITTED, 2), 3);
	assert_found(peek_one(f, PEEK_BATCH, 5), 5);
	f->mock.aborted = aborted;
	f->mock.aborted_count = 2;
	assert_found(peek_one(f, PEEK_NOT_ABORTED, 1), 3);
	assert_true(peek_one(f, PEEK_READ_COMMITTED, 1).has_skipped_aborted);
	assert_false(peek_one(f, PEEK_READ_COMMITTED, 2).has_skipped_aborted);
	assert_int_equal(peek_one(f, PEEK_NOT_ABORTED, 5).state, PEEK_AT_END);
}

static void compaction_gaps_are_skipped(void **state)
{
	struct fixture *f = *state;
	struct mock_partition *p = &f->mock.parts[0];

	put(p, 2, 10, -1); /* 0, 10 */
	p->end_offset = 20;
	put(p, 1, 1, -1);
	assert_found(peek_one(f, PEEK_NOT_ABORTED, 1), 10);
	assert_found(peek_one(f, PEEK_NOT_ABORTED, 11), 20);
}

static void many_targets_share_requests(void **state)
{
	struct fixture *f = *state;
	struct peek_target targets[3 * MOCK_PARTITIONS_MAX];
	struct peek peek = {.client = f->client,
			    .targets = targets,
			    .count = ARRAY_LEN(targets),
			    .solo_max = 1};

	for (int i = 0; i < MOCK_PARTITIONS_MAX; i++) {
		put(&f->mock.parts[i], 10, 1, -1);
		f->mock.parts[i].leader = f->mock.nodes[i % 2].id;
	}
	/* Three groups, of which two are at the same offsets. */
	for (int i = 0; i < (int)ARRAY_LEN(targets); i++)
		targets[i] = target_at(i / 3, i / 3 + i % 3 / 2);
	assert_int_equal(peek_run(&peek, NULL), 0);
	for (size_t i = 0; i < ARRAY_LEN(targets); i++)
		assert_found(targets[i], targets[i].offset);
	assert_int_equal(f->mock.asked[API_FETCH], 2 * f->mock.node_count);
	assert_int_equal(peek.finished_count, peek.count);
}

static void a_failure_affects_only_its_target(void **state)
{
	struct fixture *f = *state;
	struct peek_target targets[] = {target_at(0, 0), target_at(1, 0), target_at(2, 0),
					target_at(9, 0)};
	struct peek peek = {.client = f->client, .targets = targets, .count = ARRAY_LEN(targets)};

	for (int i = 0; i < 3; i++)
		put(&f->mock.parts[i], 1, 1, -1);
	f->mock.parts[1].leader = -1;
	f->mock.parts[2].log.data[f->mock.parts[2].log.len - 1] ^= 1;
	f->mock.scripts[API_FETCH] =
		(struct mock_script){MOCK_ERROR, KERR_NOT_LEADER_OR_FOLLOWER, .count = 2};
	assert_int_equal(peek_run(&peek, NULL), 0);
	assert_found(targets[0], 0);
	assert_int_equal(targets[1].error, KERR_LEADER_NOT_AVAILABLE);
	assert_int_equal(targets[2].error, KERR_CORRUPT_MESSAGE);
	assert_int_equal(targets[3].error, KERR_UNKNOWN_TOPIC_OR_PARTITION);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(markers_and_aborted_records_are_skipped, setup,
						teardown),
		cmocka_unit_test_setup_teardown(compaction_gaps_are_skipped, setup, teardown),
		cmocka_unit_test_setup_teardown(many_targets_share_requests, setup, teardown),
		cmocka_unit_test_setup_teardown(a_failure_affects_only_its_target, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
