/* Each cause that only a broker can see is named, and its healthy look-alike gets no warning. */
#include "unit/support.h"

#include "cluster/state.h"
#include "diagnosis/broker_facts.h"
#include "diagnosis/diagnosis.h"
#include "wire/acl.h"
#include "wire/history.h"

#define ROWS_MAX 200

static const struct node_activity_series continuing = {30, 31000, 1000};
static const struct node_activity_series burst = {8, 4000, 1000};
static const struct node_activity_series ended = {30, 331000, 301000};

static struct arena arena;
static struct broker_facts broker;
static struct node_activity *const activity = &broker.activity;

static struct cluster_topic orders = {.name = {"orders", 6}};
static const struct cluster_state cluster = {.topics = &orders, .topic_count = 1};

static int setup(void **state UNUSED)
{
	arena_init(&arena);
	broker = (struct broker_facts){.broker_count = 1, .state = &cluster};
	activity->clients = WIRE_ARRAY(&arena, node_activity_client, ROWS_MAX);
	activity->failed_logins = WIRE_ARRAY(&arena, node_activity_failed_login, ROWS_MAX);
	activity->changes = WIRE_ARRAY(&arena, node_activity_event, ROWS_MAX);
	activity->rebalances = WIRE_ARRAY(&arena, node_activity_event, ROWS_MAX);
	return 0;
}

static int teardown(void **state UNUSED)
{
	arena_fini(&arena);
	return 0;
}

static struct node_activity_sender sender(const char *client_id)
{
	return (struct node_activity_sender){STR_LIT("User:shop"), STR_LIT("h"), str_of(client_id)};
}

static struct node_activity_client *add_client(const char *client_id)
{
	struct node_activity_client *c = &activity->clients[activity->clients_count++];

	*c = (struct node_activity_client){.sender = sender(client_id)};
	return c;
}

static struct node_activity_error *add_error(int16_t api_key, int16_t code)
{
	struct node_activity_client *c = add_client("app");

	c->errors = WIRE_NEW(&arena, node_activity_error);
	c->errors[c->errors_count++] = (struct node_activity_error){
		.api_key = api_key,
		.error_code = code,
		.resource = {ACL_TOPIC, STR_LIT("orders")},
		.series = continuing,
	};
	return c->errors;
}

static struct node_activity_event event(const char *kind, int8_t type, const char *client_id,
					int age_s)
{
	return (struct node_activity_event){
		.age_ms = (int64_t)age_s * 1000,
		.sender = sender(client_id),
		.resource = {type, STR_LIT("orders")},
		.kind = activity_kind_of(kind),
	};
}

static size_t judge(struct finding **out)
{
	return diagnose(&(struct facts){.broker = &broker}, &arena, out);
}

static const struct finding *expect(const char *cause, enum severity severity, const char *text)
{
	struct finding *f;

	assert_int_equal(judge(&f), 1);
	assert_string_equal(f->rule->cause, cause);
	assert_int_equal(f->severity, severity);
	if (!strstr(f->message, text))
		fail_msg("'%s' lacks '%s'", f->message, text);
	return f;
}

#define expect_silence() assert_int_equal(judge(&(struct finding *){NULL}), 0)

static void test_a_leak_but_not_a_fleet_or_a_pool(void **state UNUSED)
{
	struct node_activity_client *c = add_client("shop-2");

	add_client("shop-1")->connections = 1;
	c->connections = 200;
	c->oldest_connection_ms = 60000;
	expect_silence(); /* all are in use */
	c->unused_connections = 195;
	expect("connection-leak", SEVERITY_INFO, "shop-2 (User:shop at h) may leak");
	c->newest_connection_ms = 55000;
	expect_silence(); /* opened together */
	c->newest_connection_ms = 10000;
	expect_silence(); /* an idle fleet has finished starting */
	c->newest_connection_ms = 0;
	c->closed_connections = 5000;
	expect_silence(); /* closed again */
	c->closed_connections = 0;
	broker.broker_count = 100;
	expect_silence();
}

/* The client's connections at the earlier looks of five minutes. */
static void observe(const char *client_id, int32_t first, int32_t second, int32_t third)
{
	const int32_t counts[BROKER_EARLIER_LOOKS] = {first, second, third};

	broker.observed_ms = 5 * MINUTE_MS;
	broker.earlier_count = BROKER_EARLIER_LOOKS;
	for (size_t i = 0; i < BROKER_EARLIER_LOOKS; i++) {
		struct node_activity_client *c = WIRE_NEW(&arena, node_activity_client);

		c->sender = sender(client_id);
		c->connections = counts[i];
		broker.earlier[i] = (struct node_activity){.clients = c, .clients_count = 1};
	}
}

static void test_a_leak_but_not_a_deployment_of_idle_clients(void **state UNUSED)
{
	struct node_activity_client *c = add_client("app");

	c->connections = c->unused_connections = 200;
	c->oldest_connection_ms = DAY_MS;
	assert_string_equal(
		advice_text(expect("connection-leak", SEVERITY_INFO, "may leak")->command),
		"kavka doctor --observe 5m");
	observe("app", 200, 199, 200); /* restarts */
	expect_silence();
	observe("app", 100, 200, 200); /* the new instances start before the old ones stop */
	expect("connection-leak", SEVERITY_INFO, "may leak");
	observe("app", 20, 80, 140); /* a slow start */
	expect("connection-leak", SEVERITY_INFO, "may leak");
	observe("app", 170, 180, 190);
	expect("connection-leak", SEVERITY_WARN, "grew by 30 in the last 5m");
	broker.observed_ms = MINUTE_MS;
	expect("connection-leak", SEVERITY_INFO, "may leak");
}

static void test_a_leak_of_numbered_clients_on_one_host(void **state UNUSED)
{
	for (int i = 0; i < ROWS_MAX; i++) {
		struct node_activity_client *c = add_client(arena_printf(&arena, "producer-%d", i));

		c->connections = c->unused_connections = 1;
		c->oldest_connection_ms = c->newest_connection_ms = (int64_t)i * 1000;
	}
	expect("connection-leak", SEVERITY_INFO, "producer-* ");
	observe("producer-1", 110, 140, 170);
	expect("connection-leak", SEVERITY_WARN, "producer-* ");
	for (int i = 0; i < ROWS_MAX; i++)
		activity->clients[i].sender.host = activity->clients[i].sender.client_id;
	expect_silence();
}

static void test_a_failing_login_but_not_a_typo(void **state UNUSED)
{
	struct node_activity_failed_login *login = activity->failed_logins;
	struct node_activity_client *c = add_client("app\n");

	c->connections = 1;
	c->newest_connection_ms = 99000;
	activity->failed_logins_count = 1;
	login->sender = c->sender;
	login->series = burst;
	expect("failing-login", SEVERITY_INFO, "failed to log in");
	login->series = ended;
	expect_silence(); /* it has connected since */
	login->series = continuing;
	expect("failing-login", SEVERITY_WARN, "app\\n (User:shop at h) keeps failing");
	c->newest_connection_ms = 500;
	expect_silence();
	login->sender.principal = STR_LIT("");
	expect_silence();
	login->sender.principal = STR_LIT("User:other");
	expect("failing-login", SEVERITY_WARN, "User:other");
	login[activity->failed_logins_count++] = *login;
	expect("failing-login", SEVERITY_WARN, "the worst of 2 cases");
	login[1].sender.client_id = STR_LIT("");
	assert_int_equal(judge(&(struct finding *){NULL}), 2);
}

static void test_a_continuing_denial_but_not_a_probe(void **state UNUSED)
{
	struct node_activity_error *e = add_error(API_PRODUCE, KERR_TOPIC_AUTHORIZATION_FAILED);
	const struct finding *f =
		expect("continuing-denial", SEVERITY_WARN, "Write on topic orders");

	assert_string_equal(advice_text(f->command),
			    "kavka acls add --topic orders --allow-principal User:shop "
			    "--operation Write");
	e->series = ended;
	expect("client-error", SEVERITY_INFO, "was denied Write on topic orders");
	e->series = continuing;
	e->api_key = API_DESCRIBE_CONFIGS;
	expect("client-error", SEVERITY_INFO, "TOPIC_AUTHORIZATION_FAILED for DescribeConfigs");
	e->api_key = API_DELETE_TOPICS;
	f = expect("client-error", SEVERITY_INFO, "TOPIC_AUTHORIZATION_FAILED for DeleteTopics");
	assert_string_equal(f->advice, "review the ACLs");
	e->api_key = API_METADATA;
	expect("continuing-denial", SEVERITY_WARN, "denied access to topic orders");
	broker.group = STR_LIT("orders");
	expect("nearby-error", SEVERITY_INFO, "is denied access to topic orders");
	broker.topic = STR_LIT("orders");
	e->api_key = API_FETCH;
	expect("continuing-denial", SEVERITY_WARN, "denied Read");
	activity->clients->software_name = STR_LIT("kavka");
	expect_silence();
}

static void test_the_denials_that_precede_a_produce_request(void **state UNUSED)
{
	struct node_activity_error *e =
		add_error(API_ADD_PARTITIONS_TO_TXN, KERR_TOPIC_AUTHORIZATION_FAILED);

	expect("continuing-denial", SEVERITY_WARN, "Write on topic orders");
	e->error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
	e->resource = (struct node_activity_resource){0};
	e->api_key = API_INIT_PRODUCER_ID;
	expect("continuing-denial", SEVERITY_WARN, "denied a producer id");
	e->series = burst;
	expect("client-error", SEVERITY_INFO, "was denied a producer id");
}

static void test_the_errors_of_several_brokers_form_one_series(void **state UNUSED)
{
	add_error(API_PRODUCE, KERR_INVALID_RECORD)->series =
		(struct node_activity_series){3, 40000, 35000};
	add_error(API_PRODUCE, KERR_INVALID_RECORD)->series = burst;
	activity_merge(activity, &arena);
	expect("refused-records", SEVERITY_WARN, "11 times in 40s, last 1s ago");
}

static void test_refused_records_but_not_a_limit_at_work(void **state UNUSED)
{
	struct node_activity_error *e = add_error(API_PRODUCE, KERR_MESSAGE_TOO_LARGE);

	expect("refused-records", SEVERITY_WARN, "MESSAGE_TOO_LARGE");
	e->series = (struct node_activity_series){1, 5000, 5000};
	expect("refused-records", SEVERITY_INFO, "once, 5s ago");
	e->error_code = KERR_REQUEST_TIMED_OUT;
	expect("client-error", SEVERITY_INFO, "REQUEST_TIMED_OUT");
}

static void test_an_obsolete_client_but_not_a_version_probe(void **state UNUSED)
{
	struct node_activity_error *e = add_error(API_PRODUCE, KERR_UNSUPPORTED_VERSION);

	e->api_version = 99;
	expect("client-error", SEVERITY_WARN, "UNSUPPORTED_VERSION");
	e->api_version = 1;
	expect("obsolete-client", SEVERITY_WARN, "Produce version 1, below the minimum of 3");
	e->series = ended;
	expect("obsolete-client", SEVERITY_INFO, "was too old");
	e->series.count = 1;
	expect_silence();
}

static void add_use(struct node_activity_client *c, int64_t write_age_ms, int64_t read_age_ms)
{
	c->uses = WIRE_NEW(&arena, node_activity_use);
	c->uses[c->uses_count++] =
		(struct node_activity_use){orders.name, write_age_ms, read_age_ms};
	c->writes = &orders.name;
	c->writes_count = write_age_ms >= 0;
}

static void test_a_denial_but_not_one_that_was_lifted(void **state UNUSED)
{
	add_error(API_PRODUCE, KERR_TOPIC_AUTHORIZATION_FAILED);
	add_use(activity->clients, 5000, 0);
	expect("continuing-denial", SEVERITY_WARN, "is denied Write");
	activity->clients->uses->write_age_ms = 500;
	expect_silence();
}

static void test_each_code_has_a_finding_with_its_cause_and_remedy(void **state UNUSED)
{
	struct finding *f;

	add_error(API_JOIN_GROUP, KERR_GROUP_MAX_SIZE_REACHED)->series = ended;
	add_error(API_JOIN_GROUP, KERR_GROUP_MAX_SIZE_REACHED)->series = burst;
	add_error(API_OFFSET_COMMIT, KERR_OFFSET_METADATA_TOO_LARGE); /* it has no row */
	assert_int_equal(judge(&f), 2);
	assert_int_equal(f[0].severity, SEVERITY_WARN);
	assert_non_null(strstr(f[0].message, "got OFFSET_METADATA_TOO_LARGE for OffsetCommit"));
	assert_non_null(f[0].advice);
	assert_int_equal(f[1].severity, SEVERITY_INFO);
	assert_non_null(strstr(f[1].message, "30 times in 5m31s, last 5m01s ago; the worst of 2 "
					     "cases. The group is full"));
	assert_non_null(strstr(f[1].advice, "group.max.size"));
}

static void test_a_flood_of_codes_keeps_the_one_that_continues(void **state UNUSED)
{
	struct finding *f;

	for (int16_t code = 1000; code < 1100; code++)
		add_error(API_PRODUCE, code)->series = ended;
	add_error(API_PRODUCE, KERR_NOT_ENOUGH_REPLICAS);
	assert_int_equal(judge(&f), 101);
	assert_non_null(strstr(f->message, "NOT_ENOUGH_REPLICAS"));
}

static void test_what_correct_use_leaves_is_omitted(void **state UNUSED)
{
	struct node_activity_error *e = add_error(API_METADATA, KERR_UNKNOWN_TOPIC_OR_PARTITION);

	add_error(API_CREATE_TOPICS, KERR_TOPIC_ALREADY_EXISTS);
	add_error(API_OFFSET_FETCH, KERR_UNSTABLE_OFFSET_COMMIT);
	add_error(API_FETCH, KERR_UNKNOWN_TOPIC_ID)->series = burst;
	expect_silence();
	e->resource.name = STR_LIT("ordres");
	expect("client-error", SEVERITY_WARN, "on topic ordres");
}

static void test_a_topic_has_the_errors_of_its_writers_ids(void **state UNUSED)
{
	add_error(API_END_TXN, KERR_PRODUCER_FENCED)->resource =
		(struct node_activity_resource){ACL_TRANSACTIONAL_ID, STR_LIT("loader")};
	broker.topic = STR_LIT("orders");
	expect_silence();
	add_use(activity->clients, 5000, -1);
	expect("client-error", SEVERITY_WARN, "on transactional id loader");
}

static void test_a_transactional_commit_needs_two_permissions(void **state UNUSED)
{
	struct node_activity_error *e =
		add_error(API_ADD_OFFSETS_TO_TXN, KERR_GROUP_AUTHORIZATION_FAILED);

	e->resource.type = ACL_GROUP;
	expect("continuing-denial", SEVERITY_WARN, "Read on group");
	e->api_key = API_TXN_OFFSET_COMMIT;
	e->error_code = KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
	e->resource.type = ACL_TRANSACTIONAL_ID;
	expect("continuing-denial", SEVERITY_WARN, "Write on transactional id");
}

static void test_an_eviction_of_kavkas_own_consumer(void **state UNUSED)
{
	add_error(API_HEARTBEAT, KERR_UNKNOWN_MEMBER_ID);
	activity->clients->software_name = STR_LIT("kavka");
	expect("client-error", SEVERITY_WARN, "evicted");
}

static void test_costly_shapes_but_not_their_look_alikes(void **state UNUSED)
{
	static const struct {
		enum request_shape shape;
		int32_t connections;
		struct node_activity_tally tally; /* of a minute */
		const char *text;                 /* NULL: healthy */
	} cases[] = {
		{SHAPE_EMPTY_FETCH, 2, {30000, 31000}, "empty fetches"},
		{SHAPE_EMPTY_FETCH, 0, {12000, 6000000}, NULL}, /* an idle fleet has stopped */
		{SHAPE_DELAYED_FETCH, 2, {6, 60000}, "on average 10000.0 ms"},
		{SHAPE_DELAYED_FETCH, 2, {600, 60000}, NULL},
		{SHAPE_BATCH, 1, {6000, 6010}, "a batch for nearly every record"},
		{SHAPE_BATCH, 100, {6000, 6010}, NULL}, /* a fleet of slow producers */
		{SHAPE_BATCH, 1, {6000, 60000}, NULL},
		{SHAPE_COMMIT, 2, {6000, 6000}, "commits after"},
		{SHAPE_COMMIT, 2, {12, 12}, NULL},
		{SHAPE_METADATA, 1, {6000, 0}, "metadata"},
		{SHAPE_METADATA, 300, {600, 0}, NULL},
		{SHAPE_CONNECTION, 1, {600, 30000}, "short connections"},
		{SHAPE_CONNECTION, 0, {600, 600 * HOUR_MS}, NULL},
	};
	struct node_activity_client *c = add_client("app");

	c->shapes_ms = MINUTE_MS;
	c->shapes_count = SHAPE_COUNT;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		c->shapes = WIRE_ARRAY(&arena, node_activity_tally, SHAPE_COUNT);
		c->shapes[cases[i].shape] = cases[i].tally;
		c->connections = cases[i].connections;
		broker.topic = STR_NULL;
		if (cases[i].text)
			expect("request-shape", SEVERITY_INFO, cases[i].text);
		else
			expect_silence();
		broker.topic = STR_LIT("other");
		expect_silence();
	}
}

static void test_a_nearby_error_but_not_if_the_topic_is_written(void **state UNUSED)
{
	struct node_activity_error *e =
		add_error(API_INIT_PRODUCER_ID, KERR_INVALID_TRANSACTION_TIMEOUT);

	e->resource = (struct node_activity_resource){ACL_TRANSACTIONAL_ID, STR_LIT("sink")};
	broker.topic = STR_LIT("orders");
	expect("nearby-error", SEVERITY_INFO, "may be unrelated: app");
	e->series = ended;
	expect_silence();
	e->series = continuing;
	add_use(add_client("writer"), 0, -1);
	expect_silence();
}

static void test_a_deletion_but_not_an_earlier_one(void **state UNUSED)
{
	broker.topic = STR_LIT("orders");
	broker.is_topic_missing = true;
	activity->changes[activity->changes_count++] =
		event(ACTION_DELETE_TOPIC, ACL_TOPIC, "x", 9);
	expect("topic-deleted", SEVERITY_WARN, "x (User:shop at h) deleted the topic 9s ago");
	activity->changes[activity->changes_count++] =
		event(ACTION_CREATE_TOPIC, ACL_TOPIC, "y", 5);
	activity_merge(activity, &arena);
	expect_silence();
	broker.is_topic_missing = false;
	expect("topic-deleted", SEVERITY_INFO, "created again");
}

static void test_a_trigger_but_not_the_first_join(void **state UNUSED)
{
	struct node_activity_event *events = activity->rebalances;

	broker.group = STR_LIT("orders");
	events[activity->rebalances_count++] = event(TRIGGER_JOINED, ACL_GROUP, "a", 5);
	expect_silence();
	events[activity->rebalances_count++] = event(TRIGGER_SESSION_TIMEOUT, ACL_GROUP, "b", 20);
	events[activity->rebalances_count++] = event(TRIGGER_LEFT, ACL_GROUP, "c", 9000);
	expect("rebalance-trigger", SEVERITY_INFO,
	       "2 rebalances in 20s; 20s ago, b (User:shop at h) sent no heartbeat");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_leak_but_not_a_fleet_or_a_pool),
		TEST(test_a_leak_but_not_a_deployment_of_idle_clients),
		TEST(test_a_leak_of_numbered_clients_on_one_host),
		TEST(test_a_failing_login_but_not_a_typo),
		TEST(test_a_continuing_denial_but_not_a_probe),
		TEST(test_the_denials_that_precede_a_produce_request),
		TEST(test_the_errors_of_several_brokers_form_one_series),
		TEST(test_refused_records_but_not_a_limit_at_work),
		TEST(test_an_obsolete_client_but_not_a_version_probe),
		TEST(test_a_denial_but_not_one_that_was_lifted),
		TEST(test_each_code_has_a_finding_with_its_cause_and_remedy),
		TEST(test_a_flood_of_codes_keeps_the_one_that_continues),
		TEST(test_what_correct_use_leaves_is_omitted),
		TEST(test_a_topic_has_the_errors_of_its_writers_ids),
		TEST(test_a_transactional_commit_needs_two_permissions),
		TEST(test_an_eviction_of_kavkas_own_consumer),
		TEST(test_costly_shapes_but_not_their_look_alikes),
		TEST(test_a_nearby_error_but_not_if_the_topic_is_written),
		TEST(test_a_deletion_but_not_an_earlier_one),
		TEST(test_a_trigger_but_not_the_first_join),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
