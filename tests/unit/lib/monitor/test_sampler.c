/* If this fails: top and web report faults in a healthy cluster that is far away. */
#include "unit/support.h"

#include "client/client_int.h"
#include "monitor/sampler_int.h"
#include "unit/lib/client/mock.h"

/* Longer than any fixed timeout of the sampler. */
#define ROUND_TRIP_MS INT64_C(60000)
/* TCP, TLS 1.2, ApiVersions, SaslHandshake, SCRAM and the request itself. */
#define FIRST_RESPONSE_TRIPS 8

static void timeouts_allow_for_the_measured_round_trip(void **state UNUSED)
{
	struct snapshot snapshot = {0};
	struct client_config *config;
	struct sampler sampler;
	struct client *client;
	struct mock mock;
	struct ask *ask;

	mock_init(&mock, 1, 1);
	client = mock_client(&mock, CLIENT_ADMIN, "", &config);
	assert_int_equal(client_refresh_wait(client, NULL), 0);
	node_peer(meta_node(client, 1), LANE_MAIN)->round_trip_ms = ROUND_TRIP_MS;
	sampler_init(&sampler, client);
	sampler.was_reached = true;
	sampler_start(&sampler, &snapshot);
	assert_int_equal(snapshot.request_count, 3); /* Metadata, DescribeCluster, DescribeQuorum */
	LIST_FOREACH (&sampler.asks, ask, struct ask, link) {
		assert_true(ask->call.attempt_ms > ROUND_TRIP_MS);
		assert_true(ask->call.timeout_ms > FIRST_RESPONSE_TRIPS * ROUND_TRIP_MS);
	}
	sampler_fini(&sampler);
	client_free(client);
	client_config_free(config);
	mock_fini(&mock);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(timeouts_allow_for_the_measured_round_trip),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
