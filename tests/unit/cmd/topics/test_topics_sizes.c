/* If this fails: `topics --sizes` presents the sum over some replicas as the total. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

#define admin_batch_await fake_admin_batch_await
#define call_fini fake_call_fini
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/topics/topics_sizes.c"
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "client/admin/admin_log_dirs.c"

static struct describe_log_dirs_response responses[2];

int fake_admin_batch_await(struct admin_batch *b UNUSED, struct call *call UNUSED,
			   struct err *err UNUSED)
{
	return 0;
}

void fake_call_fini(struct call *call UNUSED)
{
}

/* t-0 has a replica on each of the brokers 0 and 1. */
static void check_sizes(int rc, bool is_partial, int64_t bytes)
{
	struct run run = {.name = "topics"};
	struct metadata_response_partition partition = {.replica_nodes = (int32_t[]){0, 1},
							.replica_nodes_count = 2};
	struct metadata_response_topic topic = {
		.name = {"t", 1}, .partitions = &partition, .partitions_count = 1};
	struct metadata_response metadata = {
		.brokers_count = ARRAY_LEN(responses), .topics = &topic, .topics_count = 1};
	struct topics t = {.run = &run, .arena = &run.arena};
	struct call first = {.target = TO_NODE(0), .version = 4, .response = &responses[0]};
	struct call second = {.target = TO_NODE(1), .version = 4, .response = &responses[1]};
	struct topic_sizes sizes = {.metadata = &t.metadata,
				    .calls = (struct call *[]){&first, &second}};
	struct err err = {0};

	t.metadata = metadata_index_of(t.arena, &metadata);
	capture_start();
	assert_int_equal(topics_sizes_read(&t, &sizes, &err), rc);
	assert_int_equal(t.is_partial, is_partial);
	assert_int_equal(topics_topic_bytes(&sizes, &topic), bytes);
	capture_stop();
	arena_fini(&run.arena);
}

static void a_failed_broker_or_directory_is_reported(void **state)
{
	static struct describe_log_dirs_response_partition partition = {.partition_size = 5};
	static struct describe_log_dirs_response_topic topic = {
		.name = {"t", 1}, .partitions = &partition, .partitions_count = 1};
	static struct describe_log_dirs_response_result dirs[] = {
		{.topics = &topic, .topics_count = 1}, {.error_code = KERR_KAFKA_STORAGE_ERROR}};

	(void)state;
	responses[0] = (struct describe_log_dirs_response){.results = dirs, .results_count = 1};
	check_sizes(0, false, -1);
	responses[1] = responses[0];
	check_sizes(0, false, 10);
	responses[0].results_count = 2;
	check_sizes(0, true, 10);
	responses[0].results_count = 1;
	responses[1].error_code = KERR_UNKNOWN_SERVER_ERROR;
	check_sizes(0, true, -1);
	responses[0].error_code = KERR_UNKNOWN_SERVER_ERROR;
	check_sizes(E_KAFKA, false, -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_broker_or_directory_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
