/* If this fails: a terminal summary waits for a frozen broker, or gives up on one that responds.
 * The tests fire the watchdog themselves, so the machine's speed plays no part. */
#include "unit/support.h"

#include "client/client_int.h"
#include "monitor/timed_reader.h"
#include "unit/lib/client/mock.h"

#define HOUR_MS 3600000
#define CHECKS_MAX 200

/* Begins a step and counts the watchdog's checks until it ends. */
static int checks_of_step(struct timed_reader *r, struct peer *peer, bool has_progress)
{
	int count = 0;

	r->deadline_ms = clock_mono_ms() + HOUR_MS;
	timed_reader_step(r, 100);
	r->is_cut_short = false;
	for (; count < CHECKS_MAX && timer_is_pending(&r->watchdog); count++) {
		r->checked_ms = clock_mono_ms() + HOUR_MS;
		peer->progress_ms = has_progress ? r->checked_ms : 0;
		client_timer_stop(r->batch.client, &r->watchdog);
		r->watchdog.fire(&r->watchdog);
	}
	return count;
}

static void only_silence_ends_a_step_early(void **state UNUSED)
{
	struct client_config *config;
	struct api_versions_response *versions;
	struct timed_reader r;
	struct mock mock;

	mock_init(&mock, 1, 1);

	struct client *client = mock_client(&mock, CLIENT_ADMIN, "", &config);

	assert_int_equal(client_refresh_wait(client, NULL), 0);
	timed_reader_init(&r, client, 0);
	assert_int_equal(client_api_versions(client, 1, &r.batch.arena, &versions, NULL), 0);

	struct peer *peer = node_peer(meta_node(client, 1), LANE_MAIN);

	peer->round_trip_ms = HOUR_MS;
	assert_int_equal(checks_of_step(&r, peer, false), CHECKS_MAX);
	peer->round_trip_ms = 300;
	assert_int_equal(checks_of_step(&r, peer, true), CHECKS_MAX);
	assert_false(r.is_cut_short);

	int first = checks_of_step(&r, peer, false);

	assert_true(r.is_cut_short);
	assert_int_equal(client_sleep(client, 0), E_INTERRUPTED);
	assert_in_range(checks_of_step(&r, peer, false), 2, first - 1);
	timed_reader_fini(&r);

	/* A busy machine measures such a round trip on loopback. */
	peer->round_trip_ms = 25;
	timed_reader_init(&r, client, 0);
	assert_true(r.deadline_ms <= clock_mono_ms() + 1000);
	timed_reader_fini(&r);

	timed_reader_init(&r, client, HOUR_MS);
	assert_int_equal(checks_of_step(&r, peer, false), 0);
	timed_reader_fini(&r);
	client_free(client);
	client_config_free(config);
	mock_fini(&mock);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_silence_ends_a_step_early)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
