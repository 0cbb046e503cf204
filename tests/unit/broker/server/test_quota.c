/* Broken here: a client with a quota is not told to slow down, or is not slowed down, or those
 * without one are. */
#include "unit/support.h"

#include "base/clock.h"
#include "base/mem.h"
#include "metadata/delta.h"
#include "request/quotas.h"
#include "server/server_int.h"
#include "server/server_request.h"
#include "wire/codec.h"
#include "wire/header.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <unistd.h>

#define SAMPLE_MS 200
#define DEADLINE_MS 20000

/* One shard, driven by the test; a client's socket. */
static struct server server;
static struct server_shard shard;
static struct shard *shard_list[1] = {&shard.shard};

static const struct image *image_with_quota(void)
{
	struct client_quota_record_entity_data slow = {STR_LIT("client-id"), STR_LIT("slow")};
	const struct image *empty = image_empty(), *image;
	struct client_quota_record r;
	struct image_delta d;
	struct err err = {0};

	delta_init(&d, empty);
	image_unref(empty);
	WIRE_INIT(client_quota_record, &r);
	r.entity = &slow;
	r.entity_count = 1;
	r.key = STR_LIT("request_percentage");
	r.value = 0.000001;
	assert_int_equal(delta_replay(&d, CLIENT_QUOTA_RECORD, &r, 1, &err), 0);
	image = delta_publish(&d, 1, 1, 0);
	delta_fini(&d);
	return image;
}

static int setup(void **state)
{
	struct config_load_options load = {0};
	struct err err = {0};

	(void)state;
	server = (struct server){0};
	server.broker.shards = shard_list;
	server.broker.shard_count = 1;
	server.broker.quotas = quotas_new(11, SAMPLE_MS);
	server.shards = &shard;
	server.listeners[0].name = "PLAINTEXT";
	if (config_load(&server.config, &load, &err) < 0 ||
	    shard_init(&shard, &server, &server.broker, 0, &err) < 0)
		return -1;
	shard.shard.config = config_ref(server.config);
	shard.shard.metrics = metrics_new();
	shard.shard.clients = client_table_new(CLIENT_DISCONNECTED_MAX, 0);
	shard.shard.image = image_with_quota();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	shard_stop(&shard);
	shard_join(&shard);
	config_unref(shard.shard.config);
	metrics_free(shard.shard.metrics);
	client_table_free(shard.shard.clients);
	image_unref(shard.shard.image);
	shard_fini(&shard);
	quotas_free(server.broker.quotas);
	config_unref(server.config);
	return 0;
}

static int connect_client(void)
{
	struct sockaddr_in addr = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	socklen_t len = sizeof(addr);
	int listening = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0);
	int accepted;

	assert_int_equal(bind(listening, (struct sockaddr *)&addr, len), 0);
	assert_int_equal(listen(listening, 1), 0);
	assert_int_equal(getsockname(listening, (struct sockaddr *)&addr, &len), 0);
	assert_int_equal(connect(client, (struct sockaddr *)&addr, len), 0);
	accepted = accept4(listening, NULL, NULL, SOCK_NONBLOCK);
	assert_true(accepted >= 0);
	close(listening);
	assert_int_equal(fcntl(client, F_SETFL, O_NONBLOCK), 0);
	server_conn_accept(&shard, &server.listeners[0], NULL, accepted, NULL);
	return client;
}

static void ask(int fd, const char *client_id)
{
	const struct api *api = api_by_key(API_API_VERSIONS);
	struct api_versions_request *body;
	struct arena arena;
	struct out out;

	arena_init(&arena);
	body = message_new(api->request, &arena);
	out_init(&out, 4096);
	assert_int_equal(request_encode(api, 2, 1, str_of(client_id), body, &out, NULL, NULL), 0);
	assert_int_equal(write(fd, out.data, out.len), out.len);
	out_fini(&out);
	arena_fini(&arena);
}

/* Waits for the answer; its throttle_time_ms. */
static int32_t answer(int fd)
{
	int64_t deadline_ms = clock_mono_ms() + DEADLINE_MS;
	uint8_t bytes[4096];
	size_t have = 0;

	while (have < 4 || have < 4 + be32(bytes)) {
		ssize_t n = read(fd, bytes + have, sizeof(bytes) - have);

		assert_true(clock_mono_ms() < deadline_ms);
		assert_true(n > 0 || errno == EAGAIN);
		have += n > 0 ? (size_t)n : 0;
		uv_run(&shard.loop, UV_RUN_NOWAIT);
	}
	return (int32_t)be32(bytes + have - 4); /* the last field of version 2 */
}

static void test_throttled_connection_is_not_read(void **state)
{
	int slow = connect_client(), fast = connect_client();
	int64_t started_ms = clock_mono_ms();

	(void)state;
	assert_int_equal(shard.shard.metrics->listeners[0].created, 2);
	ask(slow, "slow");
	assert_int_equal(answer(slow), SAMPLE_MS);
	ask(slow, "slow");
	/* Others are served meanwhile. */
	ask(fast, "fast");
	assert_int_equal(answer(fast), 0);
	ask(fast, "fast");
	assert_int_equal(answer(fast), 0);
	assert_int_equal(answer(slow), SAMPLE_MS);
	assert_true(clock_mono_ms() - started_ms >= SAMPLE_MS - 20);
	/* One of them goes while it is throttled. */
	close(slow);
	close(fast);
	for (int64_t end_ms = clock_mono_ms() + DEADLINE_MS; shard.shard.conn_count > 0;) {
		assert_true(clock_mono_ms() < end_ms);
		uv_run(&shard.loop, UV_RUN_NOWAIT);
	}
}

/* A sample outlasts the test, so nothing that was charged expires. */
static void use_long_samples(void)
{
	quotas_free(server.broker.quotas);
	server.broker.quotas = quotas_new(11, 3600 * 1000);
}

/* Whether nothing remains charged to the quota after a refund of `amount`. */
static bool is_covered_by(struct quota quota, double amount)
{
	quota.limit = 0;
	return quotas_note(server.broker.quotas, &quota, -amount, clock_mono_ms()) == 0;
}

static void test_a_throttled_request_is_charged_once(void **state UNUSED)
{
	struct api_versions_response response = {0};
	struct server_request sr = {.r = {.shard = &shard.shard,
					  .api = api_by_key(API_API_VERSIONS),
					  .principal = "User:alice",
					  .client_id = STR_LIT("slow"),
					  .response = &response,
					  .times.work_us = 1000000}};
	struct quota quota;

	use_long_samples();
	request_note_quotas(&sr);
	assert_true(response.throttle_time_ms > 0);
	assert_true(quota_find(shard.shard.image, STR_LIT("alice"), STR_LIT("slow"), QUOTA_REQUEST,
			       &quota));
	assert_true(is_covered_by(quota, 1000000));
}

static void test_a_throttled_connection_is_charged_once(void **state UNUSED)
{
	struct sockaddr_in peer = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	struct quota quota = {.kind = QUOTA_CONNECTIONS, .user = STR_LIT("all broker listeners")};
	struct conn_quotas q;
	int64_t wait_ms;

	use_long_samples();
	conn_quotas_init(&q, &shard, NULL, NULL);
	q.rate_max = 0;
	free(conn_quotas_admit(&q, conn_quotas_listener(&q, "PLAINTEXT"), (struct sockaddr *)&peer,
			       &wait_ms));
	conn_quotas_fini(&q);
	assert_true(wait_ms > 0);
	assert_false(is_covered_by(quota, 0));
	assert_true(is_covered_by(quota, 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_throttled_connection_is_not_read, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_a_throttled_request_is_charged_once, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_a_throttled_connection_is_charged_once, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
