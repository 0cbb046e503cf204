/* Broken if this fails: state that is rebuilt from a topic lacks records, or never loads. */
#include "unit/support.h"

#include "unit/lib/client/mock.h"

#include "client/consumer/replay.h"

#define WAIT_MS 60000

static struct mock mock;
static struct client_config *client_cfg;
static struct client *client;
static struct replay replay;
static size_t applied_count, smallest_count;
static int apply_rc;

static int apply(void *ctx UNUSED, const struct record *records UNUSED, size_t count,
		 struct err *err)
{
	applied_count += count;
	smallest_count = MIN(smallest_count, count);
	return apply_rc < 0 ? err_set(err, apply_rc, "rejected") : 0;
}

static void append(int32_t partition, int count)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	struct slice data;
	int64_t offset;

	batch_builder_init(&builder, &options);
	for (int i = 0; i < count; i++)
		assert_int_equal(batch_builder_add(&builder, 1, SLICE_NULL, SLICE_NULL, NULL, 0),
				 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &data), 0);
	assert_int_equal(mock_append(&mock, 1, partition, data, &offset), 0);
	slice_unref(&data);
	batch_builder_fini(&builder);
}

static int setup(void **state UNUSED)
{
	const struct replay_options options = {
		.topic = STR_LIT("t"), .partition_count = 3, .apply = apply};

	applied_count = 0;
	smallest_count = SIZE_MAX;
	apply_rc = 0;
	mock_init(&mock, 1, 3);
	client = mock_client(&mock, CLIENT_CONSUMER, "max.poll.records=1", &client_cfg);
	return replay_open(&replay, client, &options, NULL);
}

static int teardown(void **state UNUSED)
{
	replay_close(&replay);
	client_free(client);
	client_config_free(client_cfg);
	mock_fini(&mock);
	return 0;
}

static void catching_up_applies_whole_batches_of_every_partition(void **state UNUSED)
{
	append(0, 3);
	append(2, 4);
	append(2, 5);
	assert_int_equal(replay_catch_up(&replay, WAIT_MS, NULL), 0);
	assert_int_equal(applied_count, 12);
	assert_int_equal(smallest_count, 3);
	assert_int_equal(replay_position(&replay, 2), 9);
}

static void a_transaction_marker_at_the_end_is_passed(void **state UNUSED)
{
	uint8_t marker[BATCH_MARKER_BYTES];

	append(0, 2);
	batch_write_marker(marker, 7, 0, 0, true, 1, 0);
	batch_set_base_offset(marker, mock.parts[0].end_offset++);
	out_bytes(&mock.parts[0].log, marker, sizeof(marker));
	assert_int_equal(replay_catch_up(&replay, WAIT_MS, NULL), 0);
	assert_int_equal(applied_count, 2);
	assert_int_equal(replay_position(&replay, 0), 3);
}

static bool is_readable(void *ctx UNUSED)
{
	return replay_is_readable(&replay);
}

static void later_records_are_applied_by_draining(void **state UNUSED)
{
	append(0, 1);
	assert_int_equal(replay_catch_up(&replay, WAIT_MS, NULL), 0);
	append(1, 2);
	while (applied_count < 3) {
		assert_int_equal(client_wait(client, is_readable, NULL, WAIT_MS), 0);
		assert_int_equal(replay_drain(&replay, NULL), 0);
	}
	assert_int_equal(replay_position(&replay, 1), 2);
}

static void an_error_of_the_caller_ends_the_catch_up(void **state UNUSED)
{
	append(0, 1);
	apply_rc = E_CORRUPT;
	assert_int_equal(replay_catch_up(&replay, WAIT_MS, NULL), E_CORRUPT);
}

static void a_stalled_catch_up_times_out(void **state UNUSED)
{
	append(0, 1);
	mock.scripts[API_FETCH] = (struct mock_script){MOCK_SILENT, .count = 1000};
	assert_int_equal(replay_catch_up(&replay, 1, NULL), E_TIMEOUT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(catching_up_applies_whole_batches_of_every_partition),
		TEST(a_transaction_marker_at_the_end_is_passed),
		TEST(later_records_are_applied_by_draining),
		TEST(an_error_of_the_caller_ends_the_catch_up),
		TEST(a_stalled_catch_up_times_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
