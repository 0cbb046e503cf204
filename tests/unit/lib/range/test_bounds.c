/* If this fails: a time lookup downloads a batch of every partition, or passes unseen records. */
#include "unit/support.h"

#include "range/bounds.h"
#include "unit/lib/client/mock.h"

#define TIME_MS 1000

struct fixture {
	struct mock mock;
	struct client_config *config;
	struct client *client;
};

static int setup(void **state)
{
	struct fixture *f = *state = xcalloc(1, sizeof(*f));

	mock_init(&f->mock, 1, 2);
	f->mock.lists_start_for_times = true;
	f->client = mock_client(&f->mock, CLIENT_ADMIN, "", &f->config);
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

static void put_record(struct mock_partition *p)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	struct slice batch;

	options.base_offset = p->end_offset++;
	batch_builder_init(&builder, &options);
	assert_int_equal(batch_builder_add(&builder, TIME_MS, SLICE_NULL, SLICE_NULL, NULL, 0), 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	out_bytes(&p->log, batch.data, batch.len);
	slice_unref(&batch);
	batch_builder_fini(&builder);
}

static void put_marker(struct mock_partition *p)
{
	uint8_t marker[BATCH_MARKER_BYTES];

	batch_write_marker(marker, 7, 0, 0, true, TIME_MS, 0);
	batch_set_base_offset(marker, p->end_offset++);
	out_bytes(&p->log, marker, sizeof(marker));
}

static void a_time_lookup_downloads_batches_only_after_a_marker(void **state)
{
	struct fixture *f = *state;
	struct position at[] = {{.topic = STR_LIT("t")}, {.topic = STR_LIT("t"), .partition = 1}};
	struct admin_batch batch;

	put_marker(&f->mock.parts[0]);
	put_record(&f->mock.parts[0]);
	/* As a batch that exceeds the window, this one never arrives whole. */
	put_record(&f->mock.parts[1]);
	f->mock.parts[1].log.len--;
	admin_batch_init(&batch, f->client, false);
	assert_int_equal(bounds_find_time(&batch, TIME_MS, at, 2, NULL, NULL), 0);
	admin_batch_fini(&batch);
	assert_int_equal(at[0].offset, 1);
	assert_int_equal(at[1].offset, 0);
	assert_int_equal(f->mock.asked[API_FETCH], 2);
}

/* delete-records would take the records that were not seen for old ones. */
static void a_time_lookup_fails_if_the_log_ends_early(void **state)
{
	struct fixture *f = *state;
	struct bounds log = {.topic = STR_LIT("t"), .log_end_offset = 5};
	struct admin_batch batch;

	put_marker(&f->mock.parts[0]);
	admin_batch_init(&batch, f->client, false);
	assert_int_equal(bounds_end_at_time(&batch, false, TIME_MS, &log, 1, NULL), 0);
	admin_batch_fini(&batch);
	assert_int_equal(log.error, KERR_OFFSET_NOT_AVAILABLE);
}

/* As Apache Kafka can after DeleteRecords. */
static void a_time_that_the_broker_misses_is_found(void **state)
{
	struct fixture *f = *state;
	struct bounds log = {.topic = STR_LIT("t"), .log_start_offset = 1, .log_end_offset = 2};
	struct admin_batch batch;

	put_record(&f->mock.parts[0]);
	put_record(&f->mock.parts[0]);
	f->mock.missed_timestamp = TIME_MS;
	admin_batch_init(&batch, f->client, false);
	assert_int_equal(bounds_end_at_time(&batch, false, TIME_MS + 1, &log, 1, NULL), 0);
	assert_int_equal(f->mock.asked[API_FETCH], 0);
	assert_int_equal(bounds_end_at_time(&batch, false, TIME_MS, &log, 1, NULL), 0);
	admin_batch_fini(&batch);
	assert_int_equal(log.end_offset, 1);
}

static void expect_miss_is_verified(struct fixture *f)
{
	struct bounds log = {.topic = STR_LIT("t"), .log_start_offset = 1, .log_end_offset = 2};
	struct admin_batch batch;

	put_record(&f->mock.parts[0]);
	put_record(&f->mock.parts[0]);
	admin_batch_init(&batch, f->client, false);
	assert_int_equal(bounds_end_at_time(&batch, false, TIME_MS, &log, 1, NULL), 0);
	assert_int_equal(f->mock.asked[API_FETCH], 0);
	log.verifies_misses = true;
	assert_int_equal(bounds_end_at_time(&batch, false, TIME_MS, &log, 1, NULL), 0);
	assert_int_equal(log.end_offset, 1);
	assert_int_equal(bounds_end_at_time(&batch, false, TIME_MS + 1, &log, 1, NULL), 0);
	assert_int_equal(log.end_offset, 2);
	assert_int_equal(log.error, 0);
	admin_batch_fini(&batch);
}

static void a_miss_is_verified_before_kafka_3(void **state)
{
	struct fixture *f = *state;

	f->mock.versions_max[API_LIST_OFFSETS] = 6;
	f->mock.missed_timestamp = TIME_MS;
	expect_miss_is_verified(f);
}

static void a_miss_is_verified_during_replication(void **state)
{
	struct fixture *f = *state;

	f->mock.missed_timestamp = NO_TIMESTAMP;
	expect_miss_is_verified(f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_miss_is_verified_before_kafka_3, setup, teardown),
		cmocka_unit_test_setup_teardown(a_miss_is_verified_during_replication, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_time_that_the_broker_misses_is_found, setup,
						teardown),
		cmocka_unit_test_setup_teardown(a_time_lookup_downloads_batches_only_after_a_marker,
						setup, teardown),
		cmocka_unit_test_setup_teardown(a_time_lookup_fails_if_the_log_ends_early, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
