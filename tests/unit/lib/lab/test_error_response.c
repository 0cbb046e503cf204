/* If these fail, a client cannot decode an injected error, or cannot match it to its request. */
#include "unit/support.h"

#include "lab/error_response.h"
#include "wire/errors.h"
#include "wire/header.h"
#include "wire/random_message.h"

#define SEED_COUNT 30
#define INJECTED KERR_NOT_COORDINATOR

static int setup(void **state)
{
	static struct arena arena;

	arena_init(&arena);
	*state = &arena;
	return 0;
}

static int teardown(void **state)
{
	arena_fini(*state);
	return 0;
}

/* False if this request leaves no place for the error. */
static bool check_round_trip(const struct api *api, int16_t version, uint64_t seed,
			     struct arena *arena)
{
	void *request = random_message(api->request, version, seed, arena);
	void *response = error_response_new(api, version, request, INJECTED, arena);
	int32_t correlation_id;
	struct out out;

	if (!response)
		return false;
	out_init(&out, 1 << 20);
	assert_int_equal(response_encode(api, version, 7, response, &out, NULL, NULL), 0);
	assert_int_equal(response_decode(api, &version,
					 (struct slice){.data = out.data + FRAME_SIZE_BYTES,
							.len = out.len - FRAME_SIZE_BYTES},
					 arena, &correlation_id, &response, NULL),
			 0);
	if (api->key != API_ADD_PARTITIONS_TO_TXN &&
	    !message_has_error(api->response, response, INJECTED))
		fail_msg("%s v%d lost the error", api->name, version);
	out_fini(&out);
	return true;
}

static void test_every_version_of_every_api_carries_the_error(void **state)
{
	for (const struct api *api = wire_apis; api < wire_apis + wire_api_count; api++) {
		if (!(api->listeners & LISTENER_BROKER) || !error_response_is_supported(api))
			continue;
		for (int16_t version = api->min_version; version <= api->max_version; version++) {
			bool has_carried = false;

			for (uint64_t seed = 0; seed < SEED_COUNT; seed++)
				has_carried |= check_round_trip(api, version, seed, *state);
			if (!has_carried)
				fail_msg("%s v%d has no place for an error", api->name, version);
			arena_reset(*state);
		}
	}
}

static void test_fetch_fails_its_partitions_and_not_its_session(void **state)
{
	struct fetch_request_partition partitions[] = {{.partition = 4}, {.partition = 9}};
	struct fetch_request_topic topic = {
		.topic = STR_LIT("orders"), .partitions = partitions, .partitions_count = 2};
	struct fetch_request request = {.topics = &topic, .topics_count = 1};
	const struct api *api = api_by_key(API_FETCH);
	struct fetch_response *response = error_response_new(api, 12, &request, INJECTED, *state);

	assert_int_equal(response->error_code, KERR_NONE);
	assert_true(str_is(response->responses[0].topic, "orders"));
	assert_int_equal(response->responses[0].partitions[1].partition_index, 9);
	assert_int_equal(response->responses[0].partitions[1].error_code, INJECTED);
	assert_int_equal(response->responses[0].partitions[1].high_watermark, -1);
	assert_non_null(response->responses[0].partitions[1].records.data);

	response = error_response_new(api, 12, &request, KERR_FETCH_SESSION_ID_NOT_FOUND, *state);
	assert_int_equal(response->error_code, KERR_FETCH_SESSION_ID_NOT_FOUND);
	assert_int_equal(response->responses_count, 0);

	request.topics_count = 0;
	assert_null(error_response_new(api, 12, &request, INJECTED, *state));
}

static void test_plain_lists_become_entries(void **state)
{
	struct str keys[] = {STR_LIT("a"), STR_LIT("b")};
	struct find_coordinator_request find = {.coordinator_keys = keys,
						.coordinator_keys_count = 2};
	int32_t index = 5;
	struct add_partitions_to_txn_request_topic topic = {
		.name = keys[0], .partitions = &index, .partitions_count = 1};
	struct add_partitions_to_txn_request add = {.v3_and_below_topics = &topic,
						    .v3_and_below_topics_count = 1};
	struct find_coordinator_response *found =
		error_response_new(api_by_key(API_FIND_COORDINATOR), 4, &find, INJECTED, *state);
	struct add_partitions_to_txn_response *added = error_response_new(
		api_by_key(API_ADD_PARTITIONS_TO_TXN), 3, &add, INJECTED, *state);

	assert_true(str_is(found->coordinators[1].key, "b"));
	assert_int_equal(found->coordinators[1].node_id, -1);
	assert_int_equal(found->coordinators[1].error_code, INJECTED);
	assert_int_equal(
		added->results_by_topic_v3_and_below->results_by_partition->partition_index, 5);
	assert_int_equal(
		added->results_by_topic_v3_and_below->results_by_partition->partition_error_code,
		INJECTED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_version_of_every_api_carries_the_error),
		cmocka_unit_test(test_fetch_fails_its_partitions_and_not_its_session),
		cmocka_unit_test(test_plain_lists_become_entries),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
