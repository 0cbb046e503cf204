/* Broken config changes: harmful values are accepted, validation depends on where a value comes
 * from, or values are described differently than by Kafka. */
#include "config/config.h"

#include "base/mem.h"
#include "unit/capture.h"
#undef assert
#include "base/check.h"

#define E(n, v) ((struct config_entry){str_of(n), str_of(v)})

static struct config *load(const char *override, const char *error)
{
	const char *overrides[] = {"log.dir=/x", override};
	struct config_load_options options = {.overrides = overrides,
					      .override_count = override ? 2 : 1};
	struct config *c = NULL;
	struct err err = {0};
	int rc = config_load(&c, &options, &err);

	if (error)
		assert_true(rc < 0 && strstr(err.text, error));
	else
		assert_int_equal(rc, 0);
	return c;
}

/* The same value in the file, on the command line, as a change, and in a metadata log. */
static void every_way_in(void **state)
{
	static const struct {
		const char *name, *value, *error;
	} bad[] = {
		{"log.retention.ms", "0", "log.retention.ms must be unlimited (-1)"},
		{"log.roll.ms", "0", "log.roll.ms must be greater than or equal to 1"},
		{"log.roll.jitter.ms", "-1", "log.roll.jitter.ms must be greater"},
		{"max.connections.per.ip", "0", "max.connections.per.ip can be set to zero only"},
		{"log.cleaner.dedupe.buffer.size", "5", "at least 1MB per cleaner thread"},
		{"max.connections.per.ip.overrides", "a:x", "'a:x' is not host:count"},
		{"log.segment.bytes", "5", "Value must be at least 1048576"},
		{"group.consumer.assignment.interval.ms", "99999", "less than or equal to group."},
		{"cordoned.log.dirs", "/y", "/y is not among the log directories"},
	};
	struct config *c = load(NULL, NULL);
	const struct config_entry fine = E("message.max.bytes", "5000");

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		char *pair = xasprintf("%s=%s", bad[i].name, bad[i].value);
		const struct config_entry both[] = {E(bad[i].name, bad[i].value), fine};
		const char *before = config_text(c, bad[i].name);
		struct config *next;
		struct err err = {0};

		load(pair, bad[i].error);
		assert_int_equal(config_check_change(c, both, 2, false, NULL, &err), E_INVALID);
		assert_non_null(strstr(err.text, bad[i].error));
		next = config_with_dynamic(c, both, 2, NULL, 0);
		assert_ptr_equal(config_text(next, bad[i].name), before);
		assert_int_equal(config_i64(next, CONFIG_MESSAGE_MAX_BYTES), 5000);
		config_unref(next);
		free(pair);
	}
	config_unref(c);
}

static void what_goes_together(void **state)
{
	struct config *c = load(NULL, NULL);
	const struct config_entry closed[] = {E("max.connections.per.ip", "0"),
					      E("max.connections.per.ip.overrides", "127.0.0.1:9")};
	const struct config_entry open = {STR_LIT("max.connections.per.ip.overrides"), STR_NULL};
	const struct config_entry listener = E("listener.name.x.max.connections", "0");
	struct config *next = config_with_dynamic(c, closed, 2, NULL, 0);
	struct err err = {0};

	(void)state;
	assert_int_equal(config_check_change(c, closed, 2, false, NULL, &err), 0);
	assert_int_equal(config_i64(next, CONFIG_MAX_CONNECTIONS_PER_IP), 0);
	assert_int_equal(config_check_change(next, &open, 1, false, NULL, &err), E_INVALID);
	assert_int_equal(config_check_change(c, &listener, 1, false, NULL, &err), E_INVALID);
	config_unref(next);
	config_unref(c);
}

static void configs_of_kafka_3_do_not_block_a_change(void **state UNUSED)
{
	const struct config_entry stored[] = {E("message.format.version", "2.8-IV1"),
					      E("segment.bytes", "1000"), E("segment.ms", "5")};
	const struct config_alteration change = {
		.name = STR_LIT("retention.ms"), .value = STR_LIT("1"), .op = CONFIG_SET};
	struct config *c = load(NULL, NULL);
	struct config_changes out;
	struct err err = {0};
	struct arena arena;

	arena_init(&arena);
	assert_int_equal(config_alter(&arena, CONFIG_RESOURCE_TOPIC, stored, ARRAY_LEN(stored),
				      &change, 1, false, &out, &err),
			 0);
	assert_int_equal(out.changed_count, 1);
	assert_int_equal(out.all_count, 2);
	assert_int_equal(
		config_check_overrides(c, CONFIG_RESOURCE_TOPIC, out.all, out.all_count, &err), 0);
	arena_fini(&arena);
	config_unref(c);
}

static void normal_form(void **state)
{
	static const struct {
		enum config_resource resource;
		const char *name, *value, *normal;
	} values[] = {
		{CONFIG_RESOURCE_TOPIC, "retention.ms", " +0001000 ", "1000"},
		{CONFIG_RESOURCE_TOPIC, "preallocate", "TRUE", "true"},
		{CONFIG_RESOURCE_TOPIC, "cleanup.policy", " delete, compact,delete",
		 "delete,compact"},
		{CONFIG_RESOURCE_TOPIC, "compression.type", " gzip ", "gzip"},
		{CONFIG_RESOURCE_TOPIC, "min.cleanable.dirty.ratio", "5e-1", "0.5"},
		{CONFIG_RESOURCE_TOPIC, "leader.replication.throttled.replicas", "0:1, 0:1",
		 "0:1,0:1"},
		{CONFIG_RESOURCE_TOPIC, "nosuch", " x ", " x "},
		{CONFIG_RESOURCE_TOPIC, "preallocate", "yes", "yes"},
		{CONFIG_RESOURCE_BROKER, "log.cleaner.io.max.bytes.per.second",
		 "1.7976931348623157E308", "1.7976931348623157E308"},
		{CONFIG_RESOURCE_BROKER, "log.cleaner.io.max.bytes.per.second", "12345678.9",
		 "1.23456789E7"},
		{CONFIG_RESOURCE_BROKER, "log.cleaner.io.max.bytes.per.second", "1e5", "100000.0"},
		{CONFIG_RESOURCE_BROKER, "log.cleaner.io.max.bytes.per.second", "1e-4", "1.0E-4"},
		{CONFIG_RESOURCE_BROKER, "log.cleaner.io.max.bytes.per.second", "0", "0.0"},
	};
	struct arena arena;

	(void)state;
	arena_init(&arena);
	for (size_t i = 0; i < ARRAY_LEN(values); i++) {
		struct str normal = config_normal(values[i].resource, str_of(values[i].name),
						  str_of(values[i].value), &arena);

		if (!str_is(normal, values[i].normal))
			fail_msg("%s=%s is %.*s", values[i].name, values[i].value, STR(normal));
	}
	arena_fini(&arena);
}

static void changes(void **state)
{
	const struct config_entry old[] = {E("cleanup.policy", "compact"), E("retention.ms", "5")};
	const struct config_alteration wanted[] = {
		{STR_LIT("cleanup.policy"), STR_LIT("delete, compact"), CONFIG_APPEND},
		{STR_LIT("segment.ms"), STR_LIT("07"), CONFIG_SET},
	};
	struct config_alteration bad = {STR_LIT("segment.ms"), STR_LIT("7"), CONFIG_APPEND};
	struct config_changes out;
	struct arena arena;
	struct err err = {0};

	(void)state;
	arena_init(&arena);
	assert_int_equal(
		config_alter(&arena, CONFIG_RESOURCE_TOPIC, old, 2, wanted, 2, false, &out, &err),
		0);
	assert_int_equal(out.changed_count, 2);
	assert_int_equal(out.all_count, 3);
	assert_true(str_is(out.changed[0].value, "compact,delete"));
	assert_true(str_is(out.changed[1].value, "7"));
	assert_int_equal(config_alter(&arena, CONFIG_RESOURCE_TOPIC, old, 2, wanted + 1, 1, true,
				      &out, &err),
			 0);
	assert_int_equal(out.changed_count, 3);
	assert_int_equal(out.all_count, 1);
	assert_true(str_is_null(out.changed[2].value));
	assert_int_equal(
		config_alter(&arena, CONFIG_RESOURCE_TOPIC, old, 2, &bad, 1, false, &out, &err),
		E_INVALID);
	bad.value = STR_NULL;
	assert_int_equal(
		config_alter(&arena, CONFIG_RESOURCE_TOPIC, old, 2, &bad, 1, false, &out, &err),
		E_USAGE);
	arena_fini(&arena);
}

/* 50,000 names would take minutes if each were compared with all others. */
static void many_names(void **state)
{
	enum { COUNT = 50000 };
	struct config *c = load(NULL, NULL), *next;
	struct config_alteration *wanted = xcalloc(COUNT, sizeof(*wanted));
	struct config_changes out;
	struct arena arena;
	struct err err = {0};

	(void)state;
	arena_init(&arena);
	for (int i = 0; i < COUNT; i++)
		wanted[i] = (struct config_alteration){str_of(arena_printf(&arena, "x.%d", i)),
						       STR_LIT("y"), CONFIG_SET};
	assert_int_equal(config_alter(&arena, CONFIG_RESOURCE_BROKER, NULL, 0, wanted, COUNT, false,
				      &out, &err),
			 0);
	assert_int_equal(config_check_change(c, out.changed, out.changed_count, false, NULL, &err),
			 0);
	next = config_with_dynamic(c, out.all, out.all_count, NULL, 0);
	assert_string_equal(config_text(next, "x.49999"), "y");
	config_unref(next);
	wanted[COUNT - 1].name = wanted[0].name;
	assert_int_equal(config_alter(&arena, CONFIG_RESOURCE_BROKER, NULL, 0, wanted, COUNT, false,
				      &out, &err),
			 E_USAGE);
	arena_fini(&arena);
	free(wanted);
	config_unref(c);
}

/* The messages are Apache's where it has one; NULL: accepted. */
static void groups_and_client_metrics(void **state)
{
	static const struct {
		enum config_resource resource;
		const char *name, *value;
		int rc;
		const char *error;
	} rows[] = {
#define GROUP(name, value, rc, error) {CONFIG_RESOURCE_GROUP, name, value, rc, error}
#define METRICS(name, value, rc, error) {CONFIG_RESOURCE_CLIENT_METRICS, name, value, rc, error}
		GROUP("consumer.session.timeout.ms", "50000", 0, ""),
		GROUP("consumer.session.timeout.ms", "1", E_INVALID,
		      "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive."),
		GROUP("consumer.heartbeat.interval.ms", "999999", E_INVALID, "5000 to 15000"),
		GROUP("share.delivery.count.limit", "11", E_INVALID, "2 to 10"),
		GROUP("streams.num.standby.replicas", "3", E_INVALID, "less than or equal to 2"),
		GROUP("streams.task.offset.interval.ms", "1", E_INVALID,
		      "greater than or equal to"),
		GROUP("streams.assignor.name", "x", E_INVALID, "assignors are: [sticky]."),
		GROUP("errors.deadletterqueue.topic.name", "__x", E_INVALID, "must not start"),
		GROUP("share.auto.offset.reset", "by_duration:PT1H", 0, ""),
		GROUP("share.auto.offset.reset", "by_duration:P1DT1.5S", 0, ""),
		GROUP("share.auto.offset.reset", "by_duration:P", E_INVALID, "by_duration:<"),
		GROUP("share.auto.offset.reset", "by_duration:P1DT", E_INVALID, "by_duration:<"),
		GROUP("share.auto.offset.reset", "by_duration:PT1M1H", E_INVALID, "by_duration:<"),
		GROUP("share.auto.offset.reset", "by_duration:PT-1H", E_INVALID, "by_duration:<"),
		GROUP("share.auto.offset.reset", "EARLIEST", E_INVALID, "by_duration:<"),
		GROUP("nosuch", "1", E_NOT_FOUND, "Unknown group config name: nosuch"),
		METRICS("interval.ms", "100", 0, ""),
		METRICS("interval.ms", "99", E_USAGE, "interval must be between 100 and 3600000"),
		METRICS("interval.ms", "x", E_INVALID, "Not a number of type INT"),
		METRICS("metrics", "*", 0, ""),
		METRICS("metrics", "a,,b", E_INVALID, "must not be empty"),
		METRICS("match", "client_id=a.*, client_software_name = (b|[c])+?", 0, ""),
		METRICS("match", "client_id=(?i)\\d{2}", 0, ""),
		METRICS("match", "client_id=(a", E_INVALID, "Illegal client matching pattern: "),
		METRICS("match", "client_id=*", E_INVALID, "Illegal client matching pattern: "),
		METRICS("match", "client_id=[a", E_INVALID, "Illegal client matching pattern: "),
		METRICS("match", "client_id=a=b", E_INVALID, "Illegal client matching pattern: "),
		METRICS("match", "nosuch=a", E_INVALID, "Illegal client matching pattern: "),
		METRICS("nosuch", "1", E_USAGE, "Unknown client metrics configuration: nosuch"),
	};
	struct config *c = load(NULL, NULL);

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct config_entry entry = E(rows[i].name, rows[i].value);
		struct err err = {0};
		int rc = config_check_overrides(c, rows[i].resource, &entry, 1, &err);

		if (rc != rows[i].rc || !strstr(err.text, rows[i].error))
			fail_msg("%s=%s: %d %s", rows[i].name, rows[i].value, rc, err.text);
	}
	config_unref(c);
}

static void assignor_configured_by_class(void **state)
{
	const char *setting =
		"group.streams.assignors="
		"org.apache.kafka.coordinator.group.streams.assignor.StickyTaskAssignor";
	const struct config_load_options options = {.overrides = &setting, .override_count = 1};
	const struct config_entry sticky = E("streams.assignor.name", "sticky");
	struct err err = {0};
	struct config *c;

	(void)state;
	assert_int_equal(config_load(&c, &options, &err), 0);
	assert_int_equal(config_check_overrides(c, CONFIG_RESOURCE_GROUP, &sticky, 1, &err), 0);
	config_unref(c);
}

/* The broker's bounds may have been wider when a group's value was stored. */
static void stored_group_values_are_clamped(void **state)
{
	const struct config_entry stored[] = {E("consumer.heartbeat.interval.ms", "100"),
					      E("consumer.assignment.interval.ms", "99999"),
					      E("consumer.session.timeout.ms", "50000"),
					      E("streams.num.standby.replicas", "9"),
					      E("streams.task.offset.interval.ms", "999999")};
	struct config *c = load(NULL, NULL);

	(void)state;
#define VALUE(key) config_group_i64(c, stored, ARRAY_LEN(stored), GROUP_CONFIG_##key)
	assert_int_equal(VALUE(CONSUMER_HEARTBEAT_INTERVAL_MS), 5000);
	assert_int_equal(VALUE(CONSUMER_ASSIGNMENT_INTERVAL_MS), 15000);
	assert_int_equal(VALUE(CONSUMER_SESSION_TIMEOUT_MS), 50000);
	assert_int_equal(VALUE(STREAMS_NUM_STANDBY_REPLICAS), 2);
	assert_int_equal(VALUE(STREAMS_TASK_OFFSET_INTERVAL_MS), 999999);
#undef VALUE
	config_unref(c);
}

/* The metadata can hold what a broker refuses: controllers and earlier releases accept it. */
static void stored_values_without_effect_are_reported(void **state)
{
	const struct config_entry stored[] = {
		E("listener.name.x.plain.sasl.jaas.config", "Module required password=secret;"),
		E("principal.builder.class", "com.example.Builder"), E("log.retention.ms", "5")};
	struct config *c = load(NULL, NULL), *next;
	struct capture capture;
	const char *text;

	(void)state;
	capture_start(&capture);
	next = config_with_dynamic(c, stored, ARRAY_LEN(stored), NULL, 0);
	text = capture_stop(&capture);
	/* The broker's own connections use a dynamic JAAS line. */
	assert_null(strstr(text, "sasl.jaas.config"));
	assert_non_null(strstr(text, "principal.builder.class"));
	assert_null(strstr(text, "secret"));
	assert_null(strstr(text, "log.retention.ms"));
	assert_int_equal(config_i64(next, CONFIG_LOG_RETENTION_MS), 5);
	config_unref(next);
	config_unref(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_way_in),
		cmocka_unit_test(what_goes_together),
		cmocka_unit_test(normal_form),
		cmocka_unit_test(configs_of_kafka_3_do_not_block_a_change),
		cmocka_unit_test(changes),
		cmocka_unit_test(many_names),
		cmocka_unit_test(groups_and_client_metrics),
		cmocka_unit_test(assignor_configured_by_class),
		cmocka_unit_test(stored_group_values_are_clamped),
		cmocka_unit_test(stored_values_without_effect_are_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
