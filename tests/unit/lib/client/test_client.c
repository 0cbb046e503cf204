/* The client must find a broker, speak what it speaks, and say what is wrong when it cannot. */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "unit/lib/client/mock.h"

#include "base/say.h"
#include "client/admin/admin.h"
#include "client/client_int.h"

static int call(struct client *c, struct target to, int16_t key, const void *request,
		struct arena *a, void **response, int16_t *version, struct err *err)
{
	return client_call(c, to, key, request, a, response, version, err);
}

static void every_address_is_named_with_its_reason(void **state)
{
	struct client_config *cfg = client_config_new(CLIENT_ADMIN);
	struct client_options options = {.unreachable_ms = 200};
	struct metadata_response *r;
	struct client *c;
	struct arena a;
	struct err err = {0};
	int64_t began = clock_mono_ms();

	(void)state;
	arena_init(&a);
	assert_int_equal(client_config_set(cfg, "bootstrap.servers", "127.0.0.1:1,[::1]:2", NULL),
			 0);
	assert_int_equal(client_new(&c, cfg, &options, &err), 0);
	assert_int_equal(call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a,
			      (void **)&r, NULL, &err), E_UNREACHABLE);
	assert_non_null(strstr(err.text, "127.0.0.1:1: connection refused"));
	assert_non_null(strstr(err.text, "[::1]:2: "));
	assert_true(clock_mono_ms() - began < 30000);
	client_free(c);
	client_config_free(cfg);
	arena_fini(&a);
}

/* A port that refuses, and is nobody else's meanwhile. */
static int closed_port(uint16_t *port)
{
	struct sockaddr_in addr = {.sin_family = AF_INET,
				   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(addr);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&addr, len), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&addr, &len), 0);
	*port = ntohs(addr.sin_port);
	return fd;
}

/* A port that connects and never answers: nobody accepts. */
static int silent_listener(uint16_t *port)
{
	int fd = closed_port(port);

	assert_int_equal(listen(fd, 16), 0);
	return fd;
}

/* One address that is silent must not keep the others from being asked, wherever it stands. */
static void a_late_address_does_not_hold_up_the_others(void **state)
{
	struct mock m;
	struct client_config *cfg;
	uint16_t port;
	int fd = silent_listener(&port);

	(void)state;
	mock_init(&m, 1, 1);
	/* Which one comes first is drawn by lot. */
	for (int i = 0; i < 4; i++) {
		int64_t began = clock_mono_ms();
		char servers[128];
		struct client *c;
		struct arena a;
		struct err err = {0};
		void *r;

		arena_init(&a);
		snprintf(servers, sizeof(servers),
			 "bootstrap.servers=127.0.0.1:%u,127.0.0.1:%u", port, m.nodes[0].port);
		c = mock_client(&m, CLIENT_ADMIN, servers, &cfg);
		assert_int_equal(call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a,
				      &r, NULL, &err), 0);
		/* socket.connection.setup.timeout.ms is 10 seconds. */
		assert_true(clock_mono_ms() - began < 9000);
		client_free(c);
		client_config_free(cfg);
		arena_fini(&a);
	}
	mock_fini(&m);
	close(fd);
}

static void *accept_and_close(void *listener)
{
	int fd;

	while ((fd = accept(*(int *)listener, NULL, NULL)) >= 0)
		close(fd);
	return NULL;
}

static int listener_at(const void *addr, socklen_t len)
{
	int family = ((const struct sockaddr *)addr)->sa_family;
	int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (fd >= 0 && (bind(fd, addr, len) < 0 || listen(fd, 16) < 0)) {
		close(fd);
		return -1;
	}
	return fd;
}

/* "localhost" is 127.0.0.1 and ::1, and another program may sit at the first of them. */
static void an_address_that_closes_leads_to_the_next_one_of_the_name(void **state)
{
	struct sockaddr_in addr = {.sin_family = AF_INET,
				   .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	struct sockaddr_in6 addr6 = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
	struct client_config *cfg;
	pthread_t closer;
	char servers[64];
	struct client *c;
	struct mock m;
	struct arena a;
	struct err err = {0};
	int fd;
	void *r;

	(void)state;
	mock_init(&m, 1, 1);
	addr.sin_port = addr6.sin6_port = htons(m.nodes[0].port);
	fd = listener_at(&addr6, sizeof(addr6));
	if (fd < 0) {
		mock_fini(&m);
		skip(); /* no IPv6 here */
	}
	/* The broker moves to ::1. */
	assert_int_equal(dup2(fd, m.nodes[0].fd), m.nodes[0].fd);
	close(fd);
	fd = listener_at(&addr, sizeof(addr));
	assert_true(fd >= 0);
	assert_int_equal(pthread_create(&closer, NULL, accept_and_close, &fd), 0);
	snprintf(servers, sizeof(servers), "bootstrap.servers=localhost:%u", m.nodes[0].port);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, servers, &cfg);
	if (call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a, &r, NULL, &err) < 0)
		fail_msg("%s", err.text);
	client_free(c);
	client_config_free(cfg);
	arena_fini(&a);
	mock_fini(&m);
	shutdown(fd, SHUT_RDWR);
	pthread_join(closer, NULL);
	close(fd);
}

/* Who was connected to may be slow: waited for as long as the setup may take, then told apart. */
static void silent_address_is_given_up(const char *protocol)
{
	struct client_config *cfg = client_config_new(CLIENT_ADMIN);
	struct client_options options = {.unreachable_ms = 100};
	char servers[64];
	struct client *c;
	struct arena a;
	struct err err = {0};
	int64_t began = clock_mono_ms(), spent;
	uint16_t port;
	int fd = silent_listener(&port);
	void *r;

	arena_init(&a);
	say_set_level(SAY_NONE);
	snprintf(servers, sizeof(servers), "127.0.0.1:%u", port);
	assert_int_equal(client_config_set(cfg, "bootstrap.servers", servers, NULL), 0);
	assert_int_equal(client_config_set(cfg, "security.protocol", protocol, NULL), 0);
	assert_int_equal(client_config_set(cfg, "socket.connection.setup.timeout.ms", "600", NULL),
			 0);
	assert_int_equal(client_new(&c, cfg, &options, &err), 0);
	assert_int_equal(call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a, &r, NULL,
			      &err), E_UNREACHABLE);
	spent = clock_mono_ms() - began;
	assert_non_null(strstr(err.text, ": connected, but timed out"));
	assert_true(spent >= 600 && spent < 9000);
	client_free(c);
	client_config_free(cfg);
	arena_fini(&a);
	close(fd);
	say_set_level(SAY_WARN);
}

static void a_silent_address_is_given_up_when_its_setup_takes_too_long(void **state)
{
	(void)state;
	silent_address_is_given_up("PLAINTEXT");
	silent_address_is_given_up("SSL");
}

/* What brokers advertise and nobody can reach is told as that, not as a timeout a minute later. */
static void unreachable_advertised_addresses_are_named(void **state)
{
	struct mock m;
	struct client_config *cfg = client_config_new(CLIENT_ADMIN);
	struct client_options options = {.unreachable_ms = 200};
	char servers[64];
	struct client *c;
	struct arena a;
	struct err err = {0};
	uint16_t port;
	int fd = closed_port(&port);
	void *r;

	(void)state;
	/* It listens where it always did, but tells a port where nobody does. */
	mock_init(&m, 1, 1);
	snprintf(servers, sizeof(servers), "127.0.0.1:%u", m.nodes[0].port);
	m.nodes[0].port = port;
	arena_init(&a);
	options.loop = &m.loop;
	assert_int_equal(client_config_set(cfg, "bootstrap.servers", servers, NULL), 0);
	assert_int_equal(client_new(&c, cfg, &options, &err), 0);
	assert_int_equal(call(c, TO_NODE(1), API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a,
			      &r, NULL, &err), E_UNREACHABLE);
	assert_non_null(strstr(err.text, "responds, but the advertised listeners are"));
	assert_non_null(strstr(err.text, "check advertised.listeners"));
	/* What any broker can tell still works. */
	assert_int_equal(call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a, &r, NULL,
			      &err), 0);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
	close(fd);
}

/* The next timer of the client itself is many seconds away. */
static void a_wait_ends_when_its_time_is_over(void **state)
{
	struct client_config *cfg;
	struct mock m;
	struct client *c;
	int64_t began;

	(void)state;
	mock_init(&m, 1, 1);
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	began = clock_mono_ms();
	for (int i = 0; i < 20; i++)
		assert_int_equal(client_sleep(c, i % 2), 0);
	assert_true(clock_mono_ms() - began < 30000);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
}

static void bad_addresses_are_refused(void **state)
{
	static const char *const bad[] = {"localhost", "localhost:", "localhost:0",
					  "localhost:65536", ":", "::1:9092", "a:b"};
	struct client *c;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		struct client_config *cfg = client_config_new(CLIENT_ADMIN);

		assert_int_equal(client_config_set(cfg, "bootstrap.servers", bad[i], NULL), 0);
		assert_int_equal(client_new(&c, cfg, NULL, &err), E_INVALID);
		client_config_free(cfg);
	}
}

static void an_old_broker_is_spoken_to_in_its_versions(void **state)
{
	struct mock m;
	struct update_features_request *features;
	struct client_config *cfg;
	struct metadata_response *r;
	struct client *c;
	struct arena a;
	struct err err = {0};
	int16_t version;

	(void)state;
	/* Kafka 2.1. */
	mock_init(&m, 1, 1);
	m.versions_max[API_API_VERSIONS] = 2;
	m.versions_max[API_METADATA] = 7;
	m.versions_max[API_INCREMENTAL_ALTER_CONFIGS] = -1;
	m.versions_max[API_UPDATE_FEATURES] = 0;
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	assert_int_equal(call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a,
			      (void **)&r, &version, &err), 0);
	assert_int_equal(version, 7);
	assert_int_equal(m.asked[API_API_VERSIONS], 2);
	assert_int_equal(call(c, TO_ANY, API_INCREMENTAL_ALTER_CONFIGS,
			      WIRE_NEW(&a, incremental_alter_configs_request), &a, (void **)&r,
			      NULL, &err), E_UNSUPPORTED);
	assert_non_null(strstr(err.text, "does not support IncrementalAlterConfigs "
					 "(Kafka 2.3 and newer do)"));
	/* It has the API, but not all that the request says. */
	features = WIRE_NEW(&a, update_features_request);
	features->validate_only = true;
	assert_int_equal(
		call(c, TO_ANY, API_UPDATE_FEATURES, features, &a, (void **)&r, NULL, &err),
		E_UNSUPPORTED);
	assert_non_null(strstr(err.text, "dry runs and unsafe downgrades of features "
					 "(Kafka 3.3 and newer do)"));
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void nodes_controllers_and_leaders_are_found(void **state)
{
	struct mock m;
	struct client_config *cfg;
	void *r;
	struct client *c;
	struct arena a;
	struct err err = {0};

	(void)state;
	mock_init(&m, 3, 2);
	m.parts[1].leader = 3;
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	assert_int_equal(call(c, TO_NODE(2), API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a,
			      &r, NULL, &err), 0);
	assert_int_equal(call(c, TO_NODE(9), API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a,
			      &r, NULL, &err), E_NOT_FOUND);
	assert_string_equal(err.text, "broker 9 does not exist or is not running");
	assert_int_equal(call(c, TO_LEADER(STR_LIT("t"), 1), API_DESCRIBE_PRODUCERS,
			      WIRE_NEW(&a, describe_producers_request), &a, &r, NULL, &err), 0);
	assert_false(list_empty(&m.nodes[2].conns));
	assert_int_equal(call(c, TO_LEADER(STR_LIT("t"), 2), API_DESCRIBE_PRODUCERS,
			      WIRE_NEW(&a, describe_producers_request), &a, &r, NULL, &err),
			 E_NOT_FOUND);
	assert_string_equal(err.text, "topic t has no partition 2");
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

/* One that is removed meanwhile would be told as not found. */
static void a_leader_of_the_quorum_that_ends_leaves_a_doubt(void **state)
{
	struct call calls[] = {
		{.target = TO_ANY, .api_key = API_REMOVE_RAFT_VOTER},
		{.target = TO_ANY, .api_key = API_REMOVE_RAFT_VOTER},
		{.target = TO_ANY, .api_key = API_DESCRIBE_QUORUM},
		{.target = TO_NODE(1), .api_key = API_REMOVE_RAFT_VOTER},
	};
	static const struct mock_script scripts[] = {
		{MOCK_ERROR, KERR_NOT_LEADER_OR_FOLLOWER, 2, 0, 0},
		{MOCK_ERROR, KERR_NOT_CONTROLLER, 1, 0, 0},
		{MOCK_ERROR, KERR_NOT_LEADER_OR_FOLLOWER, 1, 0, 0},
		{MOCK_ERROR, KERR_NOT_LEADER_OR_FOLLOWER, 1, 0, 0},
	};
	struct remove_raft_voter_response *removed;
	struct client_config *cfg;
	struct err err = {0};
	struct client *c;
	struct arena a;
	struct mock m;

	(void)state;
	mock_init(&m, 1, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "retry.backoff.ms=10", &cfg);
	for (size_t i = 0; i < 4; i++) {
		m.scripts[calls[i].api_key] = scripts[i];
		calls[i].request = message_new(api_by_key(calls[i].api_key)->request, &a);
		assert_int_equal(client_call_all(c, &calls[i], 1, &err), 0);
		assert_int_equal(calls[i].rc, 0);
	}
	assert_int_equal(m.asked[API_REMOVE_RAFT_VOTER], 3 + 2 + 1);
	assert_int_equal(m.asked[API_DESCRIBE_QUORUM], 2);
	assert_true(calls[0].was_sent);
	assert_false(calls[1].was_sent);
	/* whoever asks one broker gets its answer */
	removed = calls[3].response;
	assert_int_equal(removed->error_code, KERR_NOT_LEADER_OR_FOLLOWER);
	for (size_t i = 0; i < 4; i++)
		call_fini(&calls[i]);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

/* A broker that holds on to a controller of old is not asked again and again. */
static void another_broker_is_asked_for_the_quorums_leader(void **state)
{
	struct call call = {.target = TO_ANY, .api_key = API_DESCRIBE_QUORUM};
	struct client_config *cfg;
	struct err err = {0};
	struct client *c;
	struct arena a;
	struct mock m;

	(void)state;
	mock_init(&m, 3, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "retry.backoff.ms=10", &cfg);
	assert_int_equal(client_refresh_wait(c, &err), 0);
	call.request = message_new(api_by_key(API_DESCRIBE_QUORUM)->request, &a);
	for (int i = 0; i < 3; i++) {
		int32_t first;

		assert_int_equal(client_call_all(c, &call, 1, &err), 0);
		assert_int_equal(call.rc, 0);
		first = call.node_id;
		call_fini(&call);
		m.scripts[API_DESCRIBE_QUORUM] = (struct mock_script){
			MOCK_ERROR, KERR_NOT_LEADER_OR_FOLLOWER, 1000, 0, first};
		assert_int_equal(client_call_all(c, &call, 1, &err), 0);
		assert_int_equal(call.rc, 0);
		assert_int_not_equal(call.node_id, first);
		call_fini(&call);
		assert_int_equal(m.scripts[API_DESCRIBE_QUORUM].count, 999);
		m.scripts[API_DESCRIBE_QUORUM] = (struct mock_script){0};
	}
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void ignore_result(struct call *call UNUSED)
{
}

/* Otherwise a controller that is down blocks the broker's response to the earlier call. */
static void a_controller_call_does_not_overtake_one_that_awaits_metadata(void **state UNUSED)
{
	struct call calls[] = {
		{.target = TO_NODE(9), .api_key = API_LIST_GROUPS, .done = ignore_result},
		{.target = TO_CONTROLLER, .api_key = API_CREATE_TOPICS, .done = ignore_result},
	};
	struct client_config *cfg;
	struct client *c;
	struct arena a;
	struct mock m;

	mock_init(&m, 1, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	assert_int_equal(client_refresh_wait(c, NULL), 0);
	c->meta.is_known = false; /* connected, but the first Metadata response is still to come */
	c->meta.controller_id = -1;
	for (size_t i = 0; i < ARRAY_LEN(calls); i++) {
		calls[i].request = message_new(api_by_key(calls[i].api_key)->request, &a);
		client_request(c, &calls[i]);
		assert_int_equal(calls[i].state, CALL_WAITING);
	}
	for (size_t i = 0; i < ARRAY_LEN(calls); i++)
		client_cancel(&calls[i]);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void broken_connections_are_tried_again_but_nothing_is_created_twice(void **state)
{
	struct mock m;
	struct client_config *cfg;
	void *r;
	struct client *c;
	struct arena a;
	struct err err = {0};
	struct create_topics_request *q;

	(void)state;
	mock_init(&m, 1, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "retry.backoff.ms=10", &cfg);
	m.scripts[API_LIST_GROUPS] = (struct mock_script){.wrong = MOCK_CLOSE, .count = 2};
	assert_int_equal(call(c, TO_ANY, API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a, &r,
			      NULL, &err), 0);
	assert_int_equal(m.asked[API_LIST_GROUPS], 3);
	m.scripts[API_CREATE_TOPICS] = (struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1};
	q = WIRE_NEW(&a, create_topics_request);
	assert_int_equal(call(c, TO_CONTROLLER, API_CREATE_TOPICS, q, &a, &r, NULL, &err),
			 E_CLOSED);
	assert_int_equal(m.asked[API_CREATE_TOPICS], 1);
	assert_non_null(strstr(err.text, "the outcome is unknown"));
	/* A refusal is another thing: it was not done. */
	m.scripts[API_CREATE_TOPICS] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_NOT_CONTROLLER, .count = 2};
	assert_int_equal(call(c, TO_CONTROLLER, API_CREATE_TOPICS, q, &a, &r, NULL, &err), 0);
	assert_int_equal(m.asked[API_CREATE_TOPICS], 4);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void no_answer_ends_at_the_deadline_with_the_reason(void **state)
{
	struct mock m;
	struct client_config *cfg;
	void *r;
	struct client *c;
	struct arena a;
	struct err err = {0};

	(void)state;
	mock_init(&m, 1, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "request.timeout.ms=50 default.api.timeout.ms=1500",
			&cfg);
	m.scripts[API_LIST_GROUPS] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1000};
	/* One answer first, so that the broker counts as reached. */
	assert_int_equal(call(c, TO_ANY, API_METADATA, WIRE_NEW(&a, metadata_request), &a, &r, NULL,
			      &err), 0);
	assert_int_equal(call(c, TO_ANY, API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a, &r,
			      NULL, &err), E_TIMEOUT);
	assert_non_null(strstr(err.text, "no response to ListGroups within 50 ms"));
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void interrupt_now(uv_timer_t *t)
{
	client_interrupt(t->data);
}

static void an_interrupt_ends_the_wait(void **state)
{
	struct mock m;
	struct client_config *cfg;
	void *r;
	struct client *c;
	struct arena a;
	struct err err = {0};
	uv_timer_t timer;

	(void)state;
	mock_init(&m, 1, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	m.scripts[API_LIST_GROUPS] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1000};
	uv_timer_init(&m.loop, &timer);
	timer.data = c;
	uv_timer_start(&timer, interrupt_now, 50, 0);
	assert_int_equal(call(c, TO_ANY, API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a, &r,
			      NULL, &err), E_INTERRUPTED);
	uv_close((uv_handle_t *)&timer, NULL);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void bootstrap_is_used_again_when_known_brokers_are_gone(void **state)
{
	struct mock m;
	struct client_config *cfg;
	void *r;
	struct client *c;
	struct arena a;
	struct err err = {0};

	(void)state;
	mock_init(&m, 2, 1);
	arena_init(&a);
	c = mock_client(&m, CLIENT_ADMIN, "reconnect.backoff.ms=10", &cfg);
	assert_int_equal(client_refresh_wait(c, &err), 0);
	/* The cluster now is node 2 alone, at an address nobody answers; node 1 is asked as the
	 * address of old. */
	m.nodes[0].id = 5;
	assert_int_equal(client_refresh_wait(c, &err), 0);
	assert_non_null(client_broker(c, 5));
	assert_null(client_broker(c, 1));
	mock_kick(&m, 0);
	mock_kick(&m, 1);
	assert_int_equal(call(c, TO_ANY, API_LIST_GROUPS, WIRE_NEW(&a, list_groups_request), &a, &r,
			      NULL, &err), 0);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void offsets_follow_a_leader_that_has_left_the_cluster(void **state)
{
	struct position position = {.topic = STR_LIT("t"), .offset = OFFSET_END};
	struct client_config *cfg;
	struct client *c;
	struct mock m;

	(void)state;
	mock_init(&m, 1, 1);
	m.parts[0].end_offset = 7;
	m.parts[0].leader = 9;
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	client_want_topic(c, position.topic, false);
	assert_int_equal(client_refresh_wait(c, NULL), 0);
	m.parts[0].leader = m.nodes[0].id;
	assert_int_equal(admin_offsets(c, &position, 1, false, NULL, NULL), 0);
	assert_int_equal(position.offset, 7);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
}

/* A Metadata request that creates topics names no others, so it says nothing about them. */
static void a_refresh_covers_all_topics_while_one_is_being_created(void **state)
{
	struct mock m;
	struct client_config *cfg;
	struct client *c;

	(void)state;
	mock_init(&m, 1, 1);
	m.has_topic = false;
	c = mock_client(&m, CLIENT_PRODUCER, "retry.backoff.ms=1", &cfg);
	client_want_topic(c, STR_LIT("t"), true);
	client_want_topic(c, STR_LIT("u"), false);
	for (m.other_part_count = 1; m.other_part_count <= 2; m.other_part_count++) {
		assert_int_equal(client_refresh_wait(c, NULL), 0);
		assert_int_equal(client_topic(c, STR_LIT("u"))->partition_count,
				 m.other_part_count);
	}
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
}

static void a_call_finds_its_leader_while_another_topic_is_being_created(void **state)
{
	struct mock m;
	struct client_config *cfg;
	struct client *c;
	struct arena a;
	void *r;

	(void)state;
	arena_init(&a);
	mock_init(&m, 1, 1);
	m.has_topic = false;
	m.other_part_count = 1;
	c = mock_client(&m, CLIENT_PRODUCER, "retry.backoff.ms=1", &cfg);
	client_want_topic(c, STR_LIT("t"), true);
	assert_int_equal(call(c, TO_LEADER(STR_LIT("u"), 0), API_DESCRIBE_PRODUCERS,
			      WIRE_NEW(&a, describe_producers_request), &a, &r, NULL, NULL), 0);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
}

static void a_refresh_reports_a_failure_that_follows_a_partial_response(void **state)
{
	struct mock_script failure = {
		.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_SERVER_ERROR, .count = 1};
	struct mock m;
	struct client_config *cfg;
	struct client *c;

	(void)state;
	mock_init(&m, 1, 1);
	c = mock_client(&m, CLIENT_PRODUCER, "", &cfg);
	client_want_topic(c, STR_LIT("u"), false);
	m.scripts[API_METADATA] = failure;
	assert_int_equal(client_refresh_wait(c, NULL), E_KAFKA);
	/* The request that creates the topic succeeds, and the complete one fails. */
	client_want_topic(c, STR_LIT("t"), true);
	failure.skip = 1;
	m.scripts[API_METADATA] = failure;
	assert_int_equal(client_refresh_wait(c, NULL), E_KAFKA);
	assert_int_equal(m.asked[API_METADATA], 3);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
}

static void a_refresh_continues_after_a_rebootstrap(void **state)
{
	struct mock m;
	struct client_config *cfg;
	struct client *c;

	(void)state;
	mock_init(&m, 1, 1);
	c = mock_client(&m, CLIENT_ADMIN, "", &cfg);
	m.scripts[API_METADATA] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_REBOOTSTRAP_REQUIRED, .count = 1};
	assert_int_equal(client_refresh_wait(c, NULL), 0);
	assert_int_equal(m.asked[API_METADATA], 2);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
}

/* The bootstrap server has another name than the broker, so its connection is not reused. */
static int call_misrouted_broker(int misrouted_count, struct err *err)
{
	struct client_config *cfg = client_config_new(CLIENT_ADMIN);
	struct client_options options = {0};
	struct client *c;
	struct arena a;
	struct mock m;
	void *r;
	int rc;

	mock_init(&m, 1, 1);
	m.scripts[API_API_VERSIONS] = (struct mock_script){
		MOCK_ERROR, KERR_REBOOTSTRAP_REQUIRED, .count = misrouted_count, .skip = 1};
	options.loop = &m.loop;
	arena_init(&a);
	assert_int_equal(client_config_set(cfg, "bootstrap.servers",
					   arena_printf(&a, "localhost:%u", m.nodes[0].port), NULL),
			 0);
	assert_int_equal(client_new(&c, cfg, &options, err), 0);
	rc = call(c, TO_NODE(1), API_METADATA, WIRE_NEW(&a, metadata_request), &a, &r, NULL, err);
	client_free(c);
	client_config_free(cfg);
	mock_fini(&m);
	arena_fini(&a);
	return rc;
}

static void an_advertised_address_of_another_cluster_is_named(void **state)
{
	struct err err = {0};

	(void)state;
	assert_int_equal(call_misrouted_broker(1, &err), 0);
	assert_int_equal(call_misrouted_broker(1000, &err), E_UNREACHABLE);
	assert_non_null(strstr(err.text, "leads to another cluster"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_address_is_named_with_its_reason),
		cmocka_unit_test(a_late_address_does_not_hold_up_the_others),
		cmocka_unit_test(an_address_that_closes_leads_to_the_next_one_of_the_name),
		cmocka_unit_test(a_silent_address_is_given_up_when_its_setup_takes_too_long),
		cmocka_unit_test(unreachable_advertised_addresses_are_named),
		cmocka_unit_test(a_wait_ends_when_its_time_is_over),
		cmocka_unit_test(bad_addresses_are_refused),
		cmocka_unit_test(an_old_broker_is_spoken_to_in_its_versions),
		cmocka_unit_test(nodes_controllers_and_leaders_are_found),
		cmocka_unit_test(a_leader_of_the_quorum_that_ends_leaves_a_doubt),
		cmocka_unit_test(another_broker_is_asked_for_the_quorums_leader),
		cmocka_unit_test(a_controller_call_does_not_overtake_one_that_awaits_metadata),
		cmocka_unit_test(broken_connections_are_tried_again_but_nothing_is_created_twice),
		cmocka_unit_test(no_answer_ends_at_the_deadline_with_the_reason),
		cmocka_unit_test(an_interrupt_ends_the_wait),
		cmocka_unit_test(bootstrap_is_used_again_when_known_brokers_are_gone),
		cmocka_unit_test(offsets_follow_a_leader_that_has_left_the_cluster),
		cmocka_unit_test(a_refresh_covers_all_topics_while_one_is_being_created),
		cmocka_unit_test(a_call_finds_its_leader_while_another_topic_is_being_created),
		cmocka_unit_test(a_refresh_reports_a_failure_that_follows_a_partial_response),
		cmocka_unit_test(a_refresh_continues_after_a_rebootstrap),
		cmocka_unit_test(an_advertised_address_of_another_cluster_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
