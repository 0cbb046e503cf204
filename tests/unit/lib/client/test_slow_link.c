/* Broken if this fails: the client gives up on a link that is slow, or trusts one that is dead.
 * Tests expire timers and backdate times themselves, so the machine's speed plays no part. */
#include "unit/support.h"

#include "unit/lib/client/mock.h"

#include "base/os/os.h"
#include "client/consumer/consumer_int.h"
#include "client/producer/producer_int.h"
#include "net/conn_int.h"

#define WAIT_MS 60000
#define HOUR_MS 3600000
#define MIB ((size_t)1024 * 1024)

#define RUN_UNTIL(condition) \
	for (int64_t end_ms = clock_mono_ms() + WAIT_MS; !(condition); run_for(1)) \
	assert_true(clock_mono_ms() < end_ms)

static struct mock mock;
static struct client_config *client_cfg;
static struct client *client;
static struct producer *producer;
static struct consumer *consumer;
static struct arena arena;

static void run_for(int64_t ms)
{
	assert_int_equal(client_sleep(client, ms), 0);
}

static void start(enum client_role role, const char *pairs)
{
	mock_init(&mock, 2, 2);
	arena_init(&arena);
	client = mock_client(&mock, role, pairs, &client_cfg);
	assert_int_equal(client_refresh_wait(client, NULL), 0);
	if (role == CLIENT_PRODUCER)
		assert_int_equal(producer_new(&producer, client, NULL, NULL), 0);
	if (role == CLIENT_CONSUMER)
		assert_int_equal(consumer_new(&consumer, client, NULL, NULL), 0);
}

static void stop(void)
{
	producer_free(producer);
	consumer_free(consumer);
	producer = NULL;
	consumer = NULL;
	client_free(client);
	client_config_free(client_cfg);
	mock_fini(&mock);
	arena_fini(&arena);
}

static void expire(struct timer *timer)
{
	client_timer_stop(client, timer);
	timer->fire(timer);
}

static void script(enum api_key key, enum mock_wrong wrong)
{
	mock.scripts[key] = (struct mock_script){.wrong = wrong, .count = INT32_MAX};
}

/* ---- Calls ----------------------------------------------------------------------------------- */

static void ignore_result(struct call *call UNUSED)
{
}

static void send_call(struct call *call, int32_t node_id, enum api_key key, const void *body)
{
	*call = (struct call){
		.target = TO_NODE(node_id),
		.api_key = (int16_t)key,
		.request = body ? body : message_new(api_by_key((int)key)->request, &arena),
		.no_retry = true,
		.done = ignore_result,
	};
	client_request(client, call);
	RUN_UNTIL(call->state >= CALL_SENT);
}

/* The connection has been silent for the call's timeout. */
static void time_out(struct call *call)
{
	run_for(10);
	call->attempt_ms = 5;
	expire(&call->wake);
}

/* The call's connection has been silent for so much longer. */
static void backdate(struct call *call, int64_t ms)
{
	struct peer *peer = call->attempt.peer;
	struct conn *conn = (struct conn *)peer->conn; /* its first member */

	call->sent_ms -= ms;
	peer->progress_ms -= ms;
	conn->last_active_ms -= ms;
	conn->last_received_ms -= ms;
}

/* Sends a call, and leaves the first byte of its response in the client's socket. */
static void begin_response(struct call *call)
{
	struct mock_node *node = &mock.nodes[0];
	struct slice *bytes;

	script(API_LIST_GROUPS, MOCK_HOLD);
	send_call(call, 1, API_LIST_GROUPS, NULL);
	RUN_UNTIL(node->held);
	run_for(10);
	bytes = &node->held->pieces[0].bytes;
	assert_int_equal(write(node->held_conn->conn.impl->fd, bytes->data++, 1), 1);
	bytes->len--;
}

static int finish_response(struct call *call)
{
	mock_release(&mock.nodes[0]);
	RUN_UNTIL(call->state == CALL_DONE);
	call_fini(call);
	return call->rc;
}

static void a_response_that_is_arriving_has_not_timed_out(void **state UNUSED)
{
	struct call call;

	start(CLIENT_ADMIN, "");
	begin_response(&call);
	expire(&call.deadline);
	assert_int_equal(call.state, CALL_SENT);
	RUN_UNTIL(peer_is_receiving(call.attempt.peer));
	assert_true(peer_progress_ms(call.attempt.peer) > call.sent_ms);
	expire(&call.wake);
	assert_int_equal(finish_response(&call), 0);
	stop();
}

static void a_total_timeout_that_is_set_ignores_progress(void **state UNUSED)
{
	struct call call;

	start(CLIENT_ADMIN, "default.api.timeout.ms=60000");
	begin_response(&call);
	expire(&call.deadline);
	assert_int_equal(finish_response(&call), E_TIMEOUT);
	stop();
}

static void only_the_upload_of_the_oldest_request_is_progress(void **state UNUSED)
{
	struct sasl_authenticate_request large;
	struct call oldest, later;
	int64_t progress_ms;

	if (!os_is_linux())
		skip(); /* the fallback does not see acknowledgments */
	start(CLIENT_ADMIN, "");
	WIRE_INIT(sasl_authenticate_request, &large);
	large.auth_bytes = (struct slice){NULL, arena_array(&arena, MIB, 1), MIB};
	script(API_SASL_AUTHENTICATE, MOCK_SILENT);
	progress_ms = clock_mono_ms();
	run_for(30); /* more than a tick of the kernel's clock */
	send_call(&oldest, 1, API_SASL_AUTHENTICATE, &large);
	RUN_UNTIL(peer_progress_ms(oldest.attempt.peer) > progress_ms &&
		  oldest.attempt.peer->delivered_bytes > MIB &&
		  mock.asked[API_SASL_AUTHENTICATE] == 1);

	progress_ms = peer_progress_ms(oldest.attempt.peer);
	run_for(30);
	send_call(&later, 1, API_SASL_AUTHENTICATE, &large);
	RUN_UNTIL(mock.asked[API_SASL_AUTHENTICATE] == 2);
	assert_int_equal(peer_progress_ms(oldest.attempt.peer), progress_ms);
	client_cancel(&oldest);
	client_cancel(&later);
	stop();
}

static void a_request_that_a_quota_delays_has_not_timed_out(void **state UNUSED)
{
	struct call call;

	start(CLIENT_ADMIN, "");
	script(API_LIST_GROUPS, MOCK_SILENT);
	send_call(&call, 1, API_LIST_GROUPS, NULL);
	peer_throttle(call.attempt.peer, HOUR_MS);
	time_out(&call);
	assert_int_equal(call.state, CALL_SENT);

	call.extend_until_ms = clock_mono_ms();
	time_out(&call);
	assert_int_equal(call.rc, E_TIMEOUT);
	call_fini(&call);
	stop();
}

/* The state of a connection to one broker after a timeout at another. */
static enum peer_state state_after_timeout(enum client_role role, enum mock_wrong wrong)
{
	struct call dead, other;
	enum peer_state state;

	start(role, "");
	script(API_LIST_GROUPS, MOCK_SILENT);
	script(API_DESCRIBE_GROUPS, wrong);
	send_call(&dead, 1, API_LIST_GROUPS, NULL);
	send_call(&other, 2, API_DESCRIBE_GROUPS, NULL);
	RUN_UNTIL(wrong == MOCK_SILENT || other.state == CALL_DONE);
	time_out(&dead);
	state = other.attempt.peer->state;
	client_cancel(&dead);
	client_cancel(&other);
	stop();
	return state;
}

static void a_timeout_closes_other_silent_connections_if_that_is_safe(void **state UNUSED)
{
	assert_int_equal(state_after_timeout(CLIENT_ADMIN, MOCK_FINE), PEER_DOWN);
	assert_int_equal(state_after_timeout(CLIENT_CONSUMER, MOCK_SILENT), PEER_DOWN);
	assert_int_equal(state_after_timeout(CLIENT_ADMIN, MOCK_SILENT), PEER_READY);
}

static void the_window_follows_the_rate(void **state UNUSED)
{
	struct window window;

	window_init(&window, 1000);
	window_update(&window, MIB, 100);
	assert_int_equal(window.bytes, 10 * MIB);
	window_update(&window, 50, 500); /* an empty long poll */
	assert_int_equal(window.bytes, 10 * MIB);
	window_update(&window, 10 * MIB, 5000);
	assert_int_equal(window.bytes, 2 * MIB);
	window_update(&window, MIB, HOUR_MS);
	assert_int_equal(window.bytes, WINDOW_BYTES_MIN);
	window_update(&window, 50 * MIB, 0);
	assert_int_equal(window.bytes, WINDOW_BYTES_MAX);
}

/* ---- Producer -------------------------------------------------------------------------------- */

static struct producer_record record_for(int32_t partition)
{
	static const uint8_t value[1000];

	return (struct producer_record){.topic = STR_LIT("t"),
					.partition = partition,
					.value = {NULL, value, sizeof(value)}};
}

static struct ppart *produce(int32_t partition)
{
	struct producer_record record = record_for(partition);

	assert_int_equal(producer_send_wait(producer, &record, NULL), 0);
	return producer->last_topic->parts[partition];
}

static size_t fill_buffer(void)
{
	struct producer_record record = record_for(0);

	while (producer_send(producer, &record, NULL) == 0)
		continue;
	return producer->stats.buffered_bytes;
}

static void batches_and_backlog_start_small_but_an_outage_fills_the_buffer(void **state UNUSED)
{
	struct ppart *part;
	struct pbatch *b;

	start(CLIENT_PRODUCER, "");
	script(API_PRODUCE, MOCK_SILENT);
	part = produce(0);
	assert_in_range(fill_buffer(), MIB / 4, MIB / 2);
	LIST_FOREACH (&part->batches, b, struct pbatch, link)
		assert_in_range(b->raw_bytes, 1, MIB / 16);
	producer->flow.progress_ms -= HOUR_MS;
	assert_in_range(fill_buffer(), 31 * MIB, 32 * MIB);
	stop();
}

static size_t distant_batch_bytes(const char *pairs)
{
	struct prequest fast = {.pipeline_bytes = 1024 * MIB};
	size_t bytes;

	start(CLIENT_PRODUCER, pairs);
	fast.node = produce_node(producer, 1);
	fast.call.attempt.peer = node_peer(meta_node(client, 1), LANE_MAIN);
	fast.call.attempt.peer->round_trip_ms = 100;
	producer_flow_done(producer, &fast, 1000);
	bytes = producer->grow_bytes;
	stop();
	return bytes;
}

static void only_idempotent_batches_grow_for_a_distant_broker(void **state UNUSED)
{
	assert_int_equal(distant_batch_bytes(""), 1000000);
	assert_int_equal(distant_batch_bytes("acks=1"), PRODUCER_BATCH_GROW_BYTES);
}

static void a_batch_stops_lingering_when_the_batch_size_shrinks_below_it(void **state UNUSED)
{
	struct prequest throttled = {0};
	struct ppart *part;

	start(CLIENT_PRODUCER, "linger.ms=600000 enable.idempotence=false");
	script(API_PRODUCE, MOCK_SILENT);
	producer->flow.window.bytes = 10 * MIB;
	producer->grow_bytes = MIB;
	part = produce(0);
	part->accepted_bytes = MIB;
	for (int i = 0; i < 100; i++)
		produce(0);
	assert_false(schedule_is_due(producer, part, clock_mono_ms()));

	throttled.node = part->node;
	throttled.call.attempt.peer = node_peer(meta_node(client, 1), LANE_MAIN);
	peer_throttle(throttled.call.attempt.peer, HOUR_MS);
	producer_flow_done(producer, &throttled, clock_mono_ms());
	assert_true(schedule_is_due(producer, part, clock_mono_ms()));
	stop();
}

static void without_idempotence_nothing_follows_a_batch_of_untried_size(void **state UNUSED)
{
	struct ppart *part;

	start(CLIENT_PRODUCER, "acks=1");
	script(API_PRODUCE, MOCK_SILENT);
	part = produce(0);
	fill_buffer();
	assert_in_range(part->in_flight_count, 1, 2);
	assert_false(schedule_is_due(producer, part, clock_mono_ms()));
	stop();
}

/* The silence that ends a small request, with the console producer's timeout. */
static int64_t produce_timeout_ms(const char *pairs, bool is_default)
{
	struct prequest request = {0};

	start(CLIENT_PRODUCER, pairs);
	assert_int_equal(client_config_set(client_cfg, "request.timeout.ms", "1500", NULL), 0);
	if (is_default)
		client_config_mark_default(client_cfg, CC_REQUEST_TIMEOUT_MS);
	producer_flow_init(producer);
	producer_flow_send(producer, &request);
	stop();
	return request.call.attempt_ms;
}

static void a_short_default_timeout_applies_only_if_a_retry_is_safe(void **state UNUSED)
{
	assert_int_equal(produce_timeout_ms("", true), 1500);
	assert_int_equal(produce_timeout_ms("acks=1", true), 30000);
	assert_int_equal(produce_timeout_ms("enable.idempotence=false", true), 30000);
	assert_int_equal(produce_timeout_ms("acks=1 delivery.timeout.ms=40000", true), 10000);
	assert_int_equal(produce_timeout_ms("acks=1", false), 1500);
}

static void a_late_response_ahead_of_a_produce_request_causes_no_duplicates(void **state UNUSED)
{
	struct call ahead;

	start(CLIENT_PRODUCER, "acks=1 request.timeout.ms=1500");
	client_config_mark_default(client_cfg, CC_REQUEST_TIMEOUT_MS);
	producer_flow_init(producer);
	produce(0);
	assert_int_equal(producer_flush(producer, WAIT_MS, NULL), 0);
	script(API_LIST_GROUPS, MOCK_SILENT);
	script(API_PRODUCE, MOCK_SILENT);
	send_call(&ahead, 1, API_LIST_GROUPS, NULL);
	produce(0);
	RUN_UNTIL(mock.asked[API_PRODUCE] == 2);
	backdate(&ahead, 2000);
	expire(&ahead.wake);
	assert_int_equal(ahead.state, CALL_SENT);
	client_cancel(&ahead);
	stop();
}

/* Whether an old batch of partition 1 expires while its leader acknowledges partition 0. */
static bool old_batch_expires(const char *pairs, bool was_refused)
{
	struct ppart *part;
	struct pbatch *b;
	bool has_expired;

	start(CLIENT_PRODUCER, pairs);
	produce(0);
	assert_int_equal(producer_flush(producer, WAIT_MS, NULL), 0);
	part = produce(1);
	part->refusal = was_refused ? KERR_NOT_ENOUGH_REPLICAS : KERR_NONE;
	part->progress_ms = clock_mono_ms() - HOUR_MS;
	LIST_FOREACH (&part->batches, b, struct pbatch, link)
		b->begun_ms = part->progress_ms;
	part->due.when = 0;
	expire(&producer->expire_timer);
	has_expired = producer->stats.failed_count > 0;
	stop();
	return has_expired;
}

static void the_default_delivery_timeout_counts_from_the_last_progress(void **state UNUSED)
{
	assert_false(old_batch_expires("", false));
	assert_true(old_batch_expires("", true));
	assert_true(old_batch_expires("delivery.timeout.ms=120000", false));
}

/* Whether a record is delivered after ten errors, with the console producer's three retries. */
static bool outlasts_errors(int code, bool is_default)
{
	bool is_delivered;

	start(CLIENT_PRODUCER, "retries=3 retry.backoff.ms=1 retry.backoff.max.ms=1");
	if (is_default)
		client_config_mark_default(client_cfg, CC_RETRIES);
	mock.scripts[API_PRODUCE] = (struct mock_script){MOCK_ERROR, code, .count = 10};
	produce(0);
	RUN_UNTIL(producer->stats.buffered_bytes == 0);
	is_delivered = producer->stats.failed_count == 0;
	assert_int_equal(mock.asked[API_PRODUCE], is_delivered ? 11 : 4);
	stop();
	return is_delivered;
}

static void a_default_retry_limit_does_not_end_the_wait_for_a_leader(void **state UNUSED)
{
	assert_true(outlasts_errors(KERR_NOT_LEADER_OR_FOLLOWER, true));
	assert_true(outlasts_errors(KERR_UNKNOWN_TOPIC_ID, true));
	assert_false(outlasts_errors(KERR_NOT_LEADER_OR_FOLLOWER, false));
	assert_false(outlasts_errors(KERR_NOT_ENOUGH_REPLICAS, true));
}

/* ---- Consumer -------------------------------------------------------------------------------- */

static void append_record(void)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	struct slice batch;
	int64_t offset;

	batch_builder_init(&builder, &options);
	assert_int_equal(batch_builder_add(&builder, 0, SLICE_NULL, SLICE_NULL, NULL, 0), 0);
	assert_int_equal(batch_builder_finish(&builder, consumer->compressor, &batch), 0);
	assert_int_equal(mock_append(&mock, 1, 0, batch, &offset), 0);
	slice_unref(&batch);
}

static void check_repeated(enum api_key key)
{
	start(CLIENT_CONSUMER, "group.id=g");
	mock.scripts[key] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	assert_int_equal(consumer_subscribe(consumer, &STR_LIT("t"), 1, NULL), 0);
	RUN_UNTIL(mock.asked[key] > 0);
	assert_int_equal(consumer->member.call.attempt_ms, 30000);
	time_out(&consumer->member.call);
	consumer->member.call.attempt_ms = 30000;
	RUN_UNTIL(consumer->member.state == MEMBER_STABLE);
	stop();
}

static void a_dropped_join_or_sync_is_repeated_within_the_session(void **state UNUSED)
{
	check_repeated(API_JOIN_GROUP);
	check_repeated(API_SYNC_GROUP);
}

static void fetches_start_small_and_grow_up_to_the_configured_limit(void **state UNUSED)
{
	struct position first = {.topic = STR_LIT("t")};
	const struct fetch_request *request;
	struct fetcher *fetcher;

	start(CLIENT_CONSUMER, "fetch.max.bytes=3000000");
	script(API_FETCH, MOCK_SILENT);
	assert_int_equal(consumer_assign(consumer, &first, 1, NULL), 0);
	RUN_UNTIL(mock.asked[API_FETCH] > 0);
	fetcher = fetcher_of(consumer, 1);
	request = fetcher->call.request;
	assert_in_range(request->max_bytes, 1, MIB / 2);
	window_update(&fetcher->window, MIB, 1);
	assert_int_equal(fetcher_max_bytes(fetcher), 3000000);
	stop();
}

static void check_session_end(const char *pairs, enum api_key heartbeat)
{
	struct mock_node *coordinator;
	struct consumer_batch batch;

	start(CLIENT_CONSUMER, pairs);
	mock.target_count = 1;
	mock.committed[0] = 0;
	append_record();
	assert_int_equal(consumer_subscribe(consumer, &STR_LIT("t"), 1, NULL), 0);
	RUN_UNTIL(consumer->fetched_bytes > 0);
	coordinator = &mock.nodes[client_coordinator(client, TARGET_GROUP, STR_LIT("g")) - 1];
	mock.scripts[heartbeat] = (struct mock_script){.wrong = MOCK_HOLD, .count = 1};
	RUN_UNTIL(coordinator->held);
	assert_int_equal(consumer->member.heartbeat.attempt_ms, 15000);

	consumer->member.session_end_ms -= HOUR_MS;
	assert_int_equal(consumer_poll(consumer, 0, &batch, NULL), 0);
	mock_release(coordinator);
	assert_int_equal(consumer_poll(consumer, WAIT_MS, &batch, NULL), 1);
	assert_int_equal(consumer->member.lost_count, 0);
	stop();
}

static void a_member_withholds_records_while_its_session_is_in_doubt(void **state UNUSED)
{
	check_session_end("group.id=g heartbeat.interval.ms=10", API_HEARTBEAT);
	check_session_end("group.id=g group.protocol=consumer", API_CONSUMER_GROUP_HEARTBEAT);
}

static void a_cooperative_member_checks_its_session_during_a_rebalance(void **state UNUSED)
{
	struct mock_node *coordinator;
	struct consumer_batch batch;

	start(CLIENT_CONSUMER, "group.id=g partition.assignment.strategy=cooperative-sticky");
	mock.committed[0] = 0;
	append_record();
	assert_int_equal(consumer_subscribe(consumer, &STR_LIT("t"), 1, NULL), 0);
	RUN_UNTIL(consumer->fetched_bytes > 0);
	coordinator = &mock.nodes[client_coordinator(client, TARGET_GROUP, STR_LIT("g")) - 1];
	mock.scripts[API_JOIN_GROUP] = (struct mock_script){.wrong = MOCK_HOLD, .count = 1};
	member_error(consumer, KERR_REBALANCE_IN_PROGRESS);
	RUN_UNTIL(coordinator->held);
	assert_true(member_check_session(consumer));

	consumer->member.session_end_ms -= HOUR_MS;
	assert_int_equal(consumer_poll(consumer, 0, &batch, NULL), 0);
	mock_release(coordinator);
	assert_int_equal(consumer_poll(consumer, WAIT_MS, &batch, NULL), 1);
	stop();
}

/* The heartbeat or its lookup, if that waits for the response to this API. */
static struct call *heartbeat_step(enum api_key key)
{
	struct call *call = &consumer->member.heartbeat;

	if (call->state == CALL_WAITING)
		call = coord_lookup(call);
	if (!call)
		return NULL;
	if (call->state == CALL_SENT && call->api_key == (int16_t)key)
		return call;
	if (call->state == CALL_QUEUED && call->attempt.peer->state == PEER_SETUP &&
	    key == API_API_VERSIONS)
		return call;
	return NULL;
}

/* A heartbeat times out, and the request `dropped` of its retry is lost too. */
static void check_second_drop(const char *pairs, enum api_key heartbeat, enum api_key dropped)
{
	start(CLIENT_CONSUMER, pairs);

	struct member *member = &consumer->member;

	assert_int_equal(consumer_subscribe(consumer, &STR_LIT("t"), 1, NULL), 0);
	RUN_UNTIL(member->state == MEMBER_STABLE);
	script(heartbeat, MOCK_SILENT);

	int count = mock.asked[heartbeat];

	RUN_UNTIL(mock.asked[heartbeat] > count);
	script(dropped, MOCK_SILENT);
	time_out(&member->heartbeat);
	member->heartbeat.attempt_ms = HOUR_MS;
	RUN_UNTIL(heartbeat_step(dropped));

	struct call *silent = heartbeat_step(dropped);
	const struct peer *peer = silent->attempt.peer;

	/* The link may only be slow. */
	client->trying_ms = client->first_ready_ms;
	backdate(silent, 60000);
	member->session_end_ms = clock_wall_ms() + HOUR_MS;
	expire(&member->heartbeat_watchdog);
	assert_int_not_equal(peer->state, PEER_DOWN);

	/* Shorter timeouts no longer help, and might keep a slow link from ever connecting. */
	member->session_end_ms = clock_wall_ms() - 1;
	expire(&member->heartbeat_watchdog);
	assert_int_not_equal(peer->state, PEER_DOWN);

	member->session_end_ms = clock_wall_ms() + 120000;
	expire(&member->heartbeat_watchdog);
	assert_int_equal(peer->state, PEER_DOWN);
	assert_true(member->in_heartbeat);
	assert_int_equal(member->lost_count, 0);
	stop();
}

static void a_member_reconnects_within_its_session_after_a_second_drop(void **state UNUSED)
{
	const char *classic = "group.id=g heartbeat.interval.ms=10";
	const char *modern = "group.id=g group.protocol=consumer";

	check_second_drop(classic, API_HEARTBEAT, API_HEARTBEAT);
	check_second_drop(modern, API_CONSUMER_GROUP_HEARTBEAT, API_FIND_COORDINATOR);
	check_second_drop(modern, API_CONSUMER_GROUP_HEARTBEAT, API_API_VERSIONS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_response_that_is_arriving_has_not_timed_out),
		cmocka_unit_test(a_total_timeout_that_is_set_ignores_progress),
		cmocka_unit_test(only_the_upload_of_the_oldest_request_is_progress),
		cmocka_unit_test(a_request_that_a_quota_delays_has_not_timed_out),
		cmocka_unit_test(a_timeout_closes_other_silent_connections_if_that_is_safe),
		cmocka_unit_test(the_window_follows_the_rate),
		cmocka_unit_test(batches_and_backlog_start_small_but_an_outage_fills_the_buffer),
		cmocka_unit_test(only_idempotent_batches_grow_for_a_distant_broker),
		cmocka_unit_test(without_idempotence_nothing_follows_a_batch_of_untried_size),
		cmocka_unit_test(a_batch_stops_lingering_when_the_batch_size_shrinks_below_it),
		cmocka_unit_test(a_short_default_timeout_applies_only_if_a_retry_is_safe),
		cmocka_unit_test(a_late_response_ahead_of_a_produce_request_causes_no_duplicates),
		cmocka_unit_test(the_default_delivery_timeout_counts_from_the_last_progress),
		cmocka_unit_test(a_default_retry_limit_does_not_end_the_wait_for_a_leader),
		cmocka_unit_test(a_dropped_join_or_sync_is_repeated_within_the_session),
		cmocka_unit_test(fetches_start_small_and_grow_up_to_the_configured_limit),
		cmocka_unit_test(a_member_withholds_records_while_its_session_is_in_doubt),
		cmocka_unit_test(a_cooperative_member_checks_its_session_during_a_rebalance),
		cmocka_unit_test(a_member_reconnects_within_its_session_after_a_second_drop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
