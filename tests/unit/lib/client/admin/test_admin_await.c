/* Broken if this fails: --wait returns while a broker lacks the change, or fails because a broker
 * is down. */
#include "unit/support.h"

#include "client/admin/admin_await.h"
#include "unit/lib/client/mock.h"

#define LAGGING_BROKER 3
#define LAG_COUNT 2 /* responses without the change */

static int request_counts[MOCK_NODES_MAX + 1];

/* The throttle time stands for the change. */
static void *respond(struct mock *m UNUSED, int32_t node_id, struct arena *a,
		     const struct api *api UNUSED, const void *body UNUSED, int error UNUSED)
{
	struct describe_configs_response *response = WIRE_NEW(a, describe_configs_response);

	request_counts[node_id]++;
	response->throttle_time_ms =
		node_id != LAGGING_BROKER || request_counts[node_id] > LAG_COUNT;
	return response;
}

static bool is_applied(void *ctx UNUSED, const void *response)
{
	return ((const struct describe_configs_response *)response)->throttle_time_ms > 0;
}

static int await_with(struct mock_script script, int64_t timeout_ms)
{
	const struct describe_configs_request request = {0};
	const struct admin_await await = {API_DESCRIBE_CONFIGS, &request, is_applied, NULL,
					  timeout_ms};
	struct client_config *config;
	struct client *client;
	struct mock mock;
	int rc;

	memset(request_counts, 0, sizeof(request_counts));
	mock_init(&mock, MOCK_NODES_MAX, 1);
	mock.other = respond;
	mock.scripts[API_DESCRIBE_CONFIGS] = script;
	client = mock_client(&mock, CLIENT_ADMIN, "retry.backoff.ms=1", &config);
	rc = admin_await(client, &await, &(struct err){0});
	client_free(client);
	client_config_free(config);
	mock_fini(&mock);
	return rc;
}

static void a_lagging_broker_is_awaited_and_a_failing_one_is_not(void **state UNUSED)
{
	const struct mock_script closes = {MOCK_CLOSE, .count = INT32_MAX, .node = 2};

	assert_int_equal(await_with(closes, INT32_MAX), 0);
	assert_int_equal(request_counts[1], 1);
	assert_int_equal(request_counts[LAGGING_BROKER], LAG_COUNT + 1);
}

static void a_broker_that_lags_at_the_deadline_is_a_timeout(void **state UNUSED)
{
	assert_int_equal(await_with((struct mock_script){0}, 0), E_TIMEOUT);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_lagging_broker_is_awaited_and_a_failing_one_is_not),
		cmocka_unit_test(a_broker_that_lags_at_the_deadline_is_a_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
