/* Converters give the bytes of the originals: replays the tables of cases, whose heads describe
 * them, and checks the limits. */
#include "base/clock.h"
#include "base/text_file.h"
#include "cmd/extras/connect/convert/convert.h"
#include "base/calendar.h"
#include "base/decimal.h"
#include "cmd/extras/connect/policy.h"
#include "schema/schemas.h"
#include "unit/support.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define TABLE_BYTES_MAX ((size_t)1 << 20)
#define HEADERS_MAX 16
#define REGISTRY_START_MS 120000

struct instance {
	const struct plugin *plugin;
	void *self;
};

struct bench {
	struct arena arena;
	struct data_schema_pool *pool;
	struct instance reader, writer;
	struct str topic;
	struct data_header headers[HEADERS_MAX];
	size_t header_count;
	struct err err;
	pid_t registry;
	char url[64];
};

static int bench_start(void **state)
{
	struct bench *b = test_calloc(1, sizeof(*b));

	arena_init(&b->arena);
	b->pool = data_schema_pool_new();
	b->topic = STR_LIT("orders");
	*state = b;
	return 0;
}

static void instance_fini(struct instance *instance)
{
	if (instance->self && instance->plugin->free)
		instance->plugin->free(instance->self);
	instance->self = NULL;
}

static int bench_stop(void **state)
{
	struct bench *b = *state;

	if (b->registry > 0) {
		kill(b->registry, SIGKILL);
		waitpid(b->registry, NULL, 0);
	}
	instance_fini(&b->reader);
	instance_fini(&b->writer);
	connect_policy_select(true);
	data_schema_pool_free(b->pool);
	arena_fini(&b->arena);
	test_free(b);
	return 0;
}

static void registry_start(struct bench *b)
{
	char path[] = "/tmp/kavka-converters-XXXXXX";
	int64_t until_ms = clock_mono_ms() + REGISTRY_START_MS;
	ssize_t len = 0;

	close(mkstemp(path));
	b->registry = fork();
	assert_true(b->registry >= 0);
	if (b->registry == 0) {
		execlp("python3", "python3", TESTS_DIR "/unit/lib/schema/registry_mock.py", path,
		       NULL);
		_exit(127);
	}
	while (len <= 0 && clock_mono_ms() < until_ms) {
		int fd = open(path, O_RDONLY);

		assert_true(fd >= 0);
		len = read(fd, b->url, sizeof(b->url) - 1);
		close(fd);
		usleep(5000);
	}
	unlink(path);
	assert_true(len > 1);
	b->url[len - 1] = '\0';
}

/* "CLASS | KEY=VALUE | ..." */
static int instance_init(struct bench *b, struct instance *instance, const char *text)
{
	struct connect_problems problems = {.arena = &b->arena};
	struct plugin_context context = {.pool = b->pool, .arena = &b->arena, .part = PART_VALUE};
	char *name = arena_strdup(&b->arena, text);
	struct props props;

	instance_fini(instance);
	props_init(&props);
	if (b->url[0]) {
		props_set(&props, "schema.registry.url", b->url);
		props_set(&props, "avro.schema.registry.url", b->url);
	}
	for (char *bar = strrchr(name, '|'); bar; bar = strrchr(name, '|')) {
		assert_int_equal(props_set_pair(&props, bar + 2, NULL), 0);
		bar[-1] = '\0';
	}
	assert_int_equal(plugin_find(name, CONVERT_ANY_PART, &instance->plugin, NULL), 0);
	context.config = plugin_configure(instance->plugin, &props, "", &problems);
	props_fini(&props);
	if (!context.config)
		return connect_problems_error(&problems, &b->err);
	return instance->plugin->create(&instance->self, &context, &b->err);
}

static int decode(struct bench *b, struct str bytes, struct data_value *out)
{
	b->err = (struct err){0};
	return b->reader.plugin->converter->decode(b->reader.self, b->topic, bytes, &b->arena, out,
						   &b->err);
}

static struct str unescape(struct bench *b, const char *text)
{
	char *bytes = arena_strdup(&b->arena, text);
	size_t len = 0;

	if (strcmp(text, "%null") == 0)
		return STR_NULL;
	for (; *text; text += *text == '%' ? 3 : 1)
		bytes[len++] = *text == '%' ? (char)strtol((char[]){text[1], text[2], 0}, NULL, 16)
					    : *text;
	return (struct str){bytes, len};
}

static const char *escape(struct bench *b, struct str bytes)
{
	char *text = arena_zalloc(&b->arena, 3 * bytes.len + 1), *to = text;

	for (size_t i = 0; i < bytes.len; i++) {
		uint8_t c = (uint8_t)bytes.data[i];

		if (c == ' ' ? i + 1 < bytes.len : c > ' ' && c <= '~' && c != '%')
			*to++ = (char)c;
		else
			to += snprintf(to, sizeof("%FF"), "%%%02X", c);
	}
	return bytes.data ? text : "%null";
}

/* "NAME BYTES" */
static void header_add(struct bench *b, char *text)
{
	struct data_header *header = &b->headers[b->header_count];
	struct instance json = {0};

	assert_true(b->header_count++ < HEADERS_MAX);
	header->key = str_of(strsep(&text, " "));
	assert_int_equal(instance_init(b, &json, "JsonConverter"), 0);
	assert_int_equal(json.plugin->converter->decode(json.self, b->topic, unescape(b, text),
							&b->arena, &header->value, NULL),
			 0);
	instance_fini(&json);
}

static int encode(struct bench *b, const struct data_value *value, struct str *out)
{
	const struct data_record record = {
		.topic = b->topic, .headers = b->headers, .header_count = b->header_count};
	const struct instance *w = &b->writer;

	if (w->plugin->encode_record)
		return w->plugin->encode_record(w->self, &record, value, &b->arena, out, &b->err);
	return w->plugin->converter->encode(w->self, b->topic, value, &b->arena, out, &b->err);
}

static const char *convert(struct bench *b, const char *text)
{
	struct data_value value;
	struct str bytes = STR_NULL;
	const char *failure = "%unreadable";
	int rc = decode(b, unescape(b, text), &value);

	if (rc == 0) {
		failure = "%unwritable";
		rc = encode(b, &value, &bytes);
	}
	assert_true(rc == 0 || (rc == E_MALFORMED && b->err.text[0]));
	return rc == 0 ? escape(b, bytes) : failure;
}

/* "SUBJECT" gives its latest schema; "SUBJECT KIND [REFERENCES] TEXT" registers one. */
static const char *subject(struct bench *b, char *text)
{
	const char *name = strsep(&text, " "), *kind = strsep(&text, " "), *result = "%null";
	json_t *references = NULL;
	const struct schema *schema;
	struct schemas *schemas;

	assert_int_equal(
		schemas_new(&schemas,
			    &(struct http_config){.urls = b->url, .timeout_ms = REGISTRY_START_MS},
			    NULL),
		0);
	if (kind && text && strncmp(text, "[{\"name\"", strlen("[{\"name\"")) == 0)
		references = json_loads(strsep(&text, " "), 0, NULL);
	if (kind) {
		assert_int_equal(schemas_register(schemas, name, schema_kind_of(kind), text,
						  references, &schema, NULL),
				 0);
		result = arena_printf(&b->arena, "%d", schema->id);
	} else if (schemas_by_subject(schemas, name, "latest", &schema, NULL) == 0) {
		result = escape(b, str_of(schema->text));
	}
	json_decref(references);
	schemas_free(schemas);
	return result;
}

static void replay(struct bench *b, const char *path)
{
	size_t len, checked_count = 0, wrong_count = 0;
	const char *result = "", *last = "";
	char *text, *rest;

	assert_int_equal(text_file_read(path, TABLE_BYTES_MAX, &text, &len), 0);
	rest = arena_strndup(&b->arena, text, len);
	free(text);
	for (unsigned number = 1; rest; number++) {
		char *line = strsep(&rest, "\n");
		const char *word = strsep(&line, " ");
		bool is_wrong = false;

		line = line ? line : arena_strdup(&b->arena, "");
		if (strcmp(word, "read") == 0 || strcmp(word, "write") == 0) {
			assert_int_equal(
				instance_init(b, *word == 'r' ? &b->reader : &b->writer, line), 0);
			if (*word == 'w')
				b->header_count = 0;
		} else if (strcmp(word, "header") == 0) {
			header_add(b, line);
		} else if (strcmp(word, "topic") == 0) {
			b->topic = str_of(line);
		} else if (strcmp(word, "in") == 0) {
			result = last = convert(b, strcmp(line, "%last") == 0 ? last : line);
		} else if (strcmp(word, "subject") == 0) {
			result = subject(b, line);
		} else if (strcmp(word, "error") == 0) {
			is_wrong = !strstr(b->err.text, line);
		} else if (strcmp(word, "kavka") == 0 ||
			   (strcmp(word, "out") == 0 && rest &&
			    strncmp(rest, "kavka", strlen("kavka")) != 0)) {
			is_wrong = strcmp(result, line) != 0;
			checked_count++;
		}
		if (is_wrong)
			fprintf(stderr, "%s:%u: got %s\n\t%s\n", path, number, result, b->err.text);
		wrong_count += is_wrong;
	}
	assert_true(checked_count > 0);
	assert_int_equal(wrong_count, 0);
}

static void apache_converters(void **state)
{
	replay(*state, TESTS_DIR "/interop/connect/converters/cases.txt");
}

static void avro_converter(void **state)
{
	registry_start(*state);
	replay(*state, TESTS_DIR "/unit/cmd/extras/connect/convert/avro.txt");
}

static void json_schema_converter(void **state)
{
	registry_start(*state);
	replay(*state, TESTS_DIR "/unit/cmd/extras/connect/convert/json_schema.txt");
}

static void protobuf_converter(void **state)
{
	registry_start(*state);
	replay(*state, TESTS_DIR "/unit/cmd/extras/connect/convert/protobuf.txt");
}

static void kavkas_defaults_keep_values(void **state)
{
	registry_start(*state);
	connect_policy_select(false);
	replay(*state, TESTS_DIR "/unit/cmd/extras/connect/convert/policy.txt");
}

/* Debezium needs Confluent's converter for Avro, which is not on Maven Central. So cases.txt has
 * only JSON, and these results follow Debezium's source. */
#define AVRO_DATA "CloudEventsConverter | data.serializer.type=avro"
#define AVRO_EVENT AVRO_DATA " | serializer.type=avro"

static const char *cloud_event_write(struct bench *b, const char *writer)
{
	static const char event[] =
		"{\"schema\":{\"type\":\"struct\",\"name\":\"t.Envelope\",\"fields\":["
		"{\"type\":\"int32\",\"optional\":true,\"field\":\"before\"},"
		"{\"type\":\"int32\",\"optional\":true,\"field\":\"after\"},"
		"{\"type\":\"string\",\"field\":\"op\"},"
		"{\"type\":\"struct\",\"field\":\"source\",\"fields\":["
		"{\"type\":\"string\",\"field\":\"connector\"},"
		"{\"type\":\"string\",\"field\":\"name\"},"
		"{\"type\":\"string\",\"field\":\"db\"},"
		"{\"type\":\"int64\",\"field\":\"ts_ms\"}]}]},"
		"\"payload\":{\"after\":7,\"op\":\"c\",\"source\":{\"connector\":\"postgresql\","
		"\"name\":\"my-shop\",\"db\":\"db\",\"ts_ms\":5}}}";

	assert_int_equal(instance_init(b, &b->reader, "JsonConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, writer), 0);
	return convert(b, event);
}

static const char *cloud_event_read(struct bench *b, const char *reader, const char *bytes)
{
	assert_int_equal(instance_init(b, &b->reader, reader), 0);
	assert_int_equal(instance_init(b, &b->writer, "JsonConverter | schemas.enable=false"), 0);
	return convert(b, bytes);
}

static void expect_part(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("%s lacks %s", text, part);
}

static void cloud_event_in_avro_has_a_subject_for_its_data(void **state)
{
	struct bench *b = *state;

	registry_start(b);

	const char *bytes = cloud_event_write(b, AVRO_EVENT);

	expect_part(subject(b, (char[]){"orders-data-value"}),
		    "io.debezium.connector.postgresql.Data");
	expect_part(subject(b, (char[]){"orders-value"}), "my_shop.db.CloudEvents.Envelope");
	expect_part(cloud_event_read(b, AVRO_EVENT, bytes),
		    "\"iodebeziumtsms\":\"5\",\"iodebeziumtxid\":null,"
		    "\"iodebeziumtxtotalorder\":null,\"iodebeziumtxdatacollectionorder\":null,"
		    "\"data\":{\"before\":null,\"after\":7}}");
	assert_string_equal(cloud_event_read(b, AVRO_EVENT " | schema.cloudevents.name=a.B", bytes),
			    "%unreadable");
}

static void cloud_event_in_json_refers_to_the_schema_of_its_data(void **state)
{
	struct bench *b = *state;

	registry_start(b);

	const char *bytes = cloud_event_write(
		b, arena_printf(&b->arena, "%s | avro.schema.registry.url=http://user:secret@%s",
				AVRO_DATA, b->url + strlen("http://")));

	expect_part(bytes, arena_printf(&b->arena,
					"\"datacontenttype\":\"application/avro\","
					"\"dataschema\":\"%s/schemas/ids/1\"",
					b->url));
	expect_part(bytes, "\"data\":\"AAAAAAEAAg4=\"}");
	expect_part(subject(b, (char[]){"orders-value"}), "io.debezium.connector.postgresql.Data");
	expect_part(cloud_event_read(b, AVRO_DATA, bytes),
		    "\"data\":{\"before\":null,\"after\":7}");
}

static void inner_converters_are_validated(void **state)
{
	static const char *const cases[][2] = {
		{AVRO_DATA, "\"avro.schema.registry.url\""},
		{"CloudEventsConverter | serializer.type=avro", "needs data in Avro"},
		{"CloudEventsConverter | json.schemas.enable=no", "json.schemas.enable"},
		{"CloudEventsConverter | metadata.source=header,id", "unexpected 'id'"},
		{"CloudEventsConverter | metadata.source=generate", "unexpected 'generate'"},
		{"CloudEventsConverter | metadata.source=", "metadata.source"},
		{"BinaryDataConverter | delegate.converter.type=Nope", "Failed to find any class"},
		{"BinaryDataConverter | delegate.converter.type=AvroConverter",
		 "delegate.converter.type.schema.registry.url"},
	};
	struct bench *b = *state;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(instance_init(b, &b->writer, cases[i][0]), E_INVALID);
		expect_part(b->err.text, cases[i][1]);
	}
}

/* Else errors.retry.timeout would not apply while the registry is down. */
static void unreachable_registry_is_not_the_fault_of_the_record(void **state)
{
	struct bench *b = *state;
	struct data_value value;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader,
				       arena_printf(&b->arena,
						    "AvroConverter | max.retries=0 | "
						    "schema.registry.url=http://ann:hunter2@%s",
						    strrchr(b->url, '/') + 1)),
			 0);
	kill(b->registry, SIGKILL);
	waitpid(b->registry, NULL, 0);
	b->registry = 0;
	assert_int_equal(decode(b, STR_LIT("\0\0\0\0\1\0"), &value), E_UNREACHABLE);
	assert_null(strstr(b->err.text, "hunter2"));
}

/* Else errors.tolerance=all would skip records because of a short outage. */
static void registry_requests_are_retried(void **state)
{
	struct bench *b = *state;

	registry_start(b);
	b->topic = STR_LIT("busy");
	assert_int_equal(instance_init(b, &b->reader, "StringConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, "AvroConverter | max.retries=9"), 0);
	assert_string_equal(convert(b, "a"), "%00%00%00%00%01%02%02a");
}

static void a_request_that_times_out_is_retried(void **state)
{
	struct bench *b = *state;
	struct data_value value = data_value_integer(NULL, 1);
	struct str bytes;

	registry_start(b);
	assert_int_equal(
		instance_init(b, &b->writer,
			      "AvroConverter | http.read.timeout.ms=100 | retries.wait.ms=0"),
		0);
	kill(b->registry, SIGSTOP);

	int64_t start_ms = clock_mono_ms();
	int rc = b->writer.plugin->converter->encode(b->writer.self, STR_LIT("t"), &value,
						     &b->arena, &bytes, &b->err);

	kill(b->registry, SIGCONT);
	assert_int_equal(rc, E_TIMEOUT);
	assert_non_null(strstr(b->err.text, "within 100 ms"));
	assert_true(clock_mono_ms() - start_ms >= 400);
}

static void a_tls_handshake_gets_the_whole_timeout(void **state)
{
	struct bench *b = *state;
	struct data_value value;

	registry_start(b);

	const char *config =
		arena_printf(&b->arena,
			     "AvroConverter | max.retries=0 | http.read.timeout.ms=%d | "
			     "schema.registry.url=https://%s",
			     HTTP_CONNECT_MS + 500, strrchr(b->url, '/') + 1);
	int64_t start_ms = clock_mono_ms();

	assert_int_equal(instance_init(b, &b->reader, config), 0);
	kill(b->registry, SIGSTOP);
	waitpid(b->registry, NULL, WUNTRACED);
	assert_int_equal(decode(b, STR_LIT("\0\0\0\0\1\0"), &value), E_TIMEOUT);
	assert_true(clock_mono_ms() - start_ms >= HTTP_CONNECT_MS + 400);
}

static void an_outage_is_not_remembered(void **state)
{
	struct bench *b = *state;
	struct data_value value = data_value_integer(NULL, 1);
	struct str bytes;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->writer, "AvroConverter | max.retries=0"), 0);
	for (int i = 0; i <= 3; i++)
		assert_int_equal(b->writer.plugin->converter->encode(b->writer.self,
								     STR_LIT("busy"), &value,
								     &b->arena, &bytes, &b->err),
				 i < 3 ? E_UNREACHABLE : 0);
}

static void invalid_configs_are_refused_by_name(void **state)
{
	static const char *const cases[][2] = {
		{"StringConverter | converter.encoding=Klingon", "converter.encoding"},
		{"StringConverter | converter.encoding=UTF-16", "UTF-16BE"},
		{"JsonConverter | schema.content={\"type\":\"x\"}", "Unknown schema type: x"},
		{"AvroConverter", "schema.registry.url"},
		{"AvroConverter | schema.registry.url=r | "
		 "validation.rules.execution=AFTER_DOMAIN_RULES",
		 "validation.rules.execution"},
		{"AvroConverter | schema.registry.url=r | use.schema.guid=1", "use.schema.guid"},
		{"ProtobufConverter | schema.registry.url=r | flatten.unions=true",
		 "flatten.unions"},
		{"AvroConverter | schema.registry.url=r | request.header.Authorization=hunter2",
		 "[hidden] for configuration request.header.Authorization"},
	};
	struct bench *b = *state;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(instance_init(b, &b->reader, cases[i][0]), E_INVALID);
		assert_non_null(strstr(b->err.text, cases[i][1]));
	}
}

static struct str repeated(struct bench *b, char first, char second, size_t count)
{
	char *text = arena_alloc(&b->arena, 2 * count);

	memset(text, first, count);
	memset(text + count, second, count);
	return (struct str){text, 2 * count};
}

static void depth_is_limited(void **state)
{
	struct bench *b = *state;
	struct data_value value;

	assert_int_equal(instance_init(b, &b->reader, "JsonConverter | schemas.enable=false"), 0);
	assert_int_equal(decode(b, repeated(b, '[', ']', DATA_DEPTH_MAX), &value), 0);
	assert_int_equal(decode(b, repeated(b, '[', ']', DATA_DEPTH_MAX + 1), &value), E_MALFORMED);
	assert_int_equal(instance_init(b, &b->reader, "SimpleHeaderConverter"), 0);
	assert_int_equal(decode(b, repeated(b, '[', ']', DATA_DEPTH_MAX), &value), 0);
	assert_int_equal(value.type, DATA_ARRAY);
	assert_int_equal(decode(b, repeated(b, '[', ']', 100000), &value), 0);
	assert_int_equal(value.type, DATA_STRING);
}

static void defaults_cannot_expand_exponentially(void **state)
{
	struct bench *b = *state;
	const char *schema = "\"type\":\"int8\",\"default\":1";
	struct data_value value;

	for (int i = 0; i < 30; i++)
		schema = arena_printf(
			&b->arena,
			"\"type\":\"array\",\"default\":[null,null,null,null],\"items\":{%s}",
			schema);
	assert_int_equal(instance_init(b, &b->reader, "JsonConverter"), 0);
	assert_int_equal(decode(b,
				str_of(arena_printf(&b->arena, "{\"payload\":null,\"schema\":{%s}}",
						    schema)),
				&value),
			 E_MALFORMED);
	assert_non_null(strstr(b->err.text, "the defaults have more than"));
}

/* `count` items, in which "#" stands for their number from 1. */
static const char *series(struct bench *b, const char *item, size_t count)
{
	const char *result;
	struct out text;

	out_init(&text, CONVERT_BYTES_MAX);
	for (size_t i = 1; i <= count; i++) {
		for (const char *c = item; *c; c++) {
			if (*c == '#')
				out_printf(&text, "%zu", i);
			else
				out_byte(&text, (uint8_t)*c);
		}
	}
	result = str_dup(&b->arena, convert_text_of(&text)).data;
	out_fini(&text);
	return result;
}

static void assert_refused(struct bench *b, const char *record, const char *reason)
{
	assert_string_equal(convert(b, record), "%unreadable");
	assert_non_null(strstr(b->err.text, reason));
}

static void short_numbers_cannot_become_many_long_decimals(void **state)
{
	struct bench *b = *state;

	assert_int_equal(instance_init(b, &b->reader, "JsonConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, "JsonConverter"), 0);
	assert_refused(b,
		       arena_printf(&b->arena,
				    "{\"schema\":{\"type\":\"array\",\"items\":{\"type\":\"bytes\","
				    "\"name\":\"%s\",\"parameters\":{\"scale\":\"19999\"}}},"
				    "\"payload\":[%s1]}",
				    data_logical_name(DATA_DECIMAL), series(b, "1,", 100)),
		       "the record has more than");
}

/* Compression lets a small batch hold such a record. */
static void values_are_counted_before_json_becomes_a_tree(void **state)
{
	struct bench *b = *state;
	struct str text = repeated(b, ',', ',', CONVERT_VALUES_MAX / 2 + 3);
	char *bytes = (char *)(uintptr_t)text.data;
	struct data_value value;

	assert_int_equal(instance_init(b, &b->reader, "JsonConverter | schemas.enable=false"), 0);
	assert_int_equal(decode(b, text, &value), E_MALFORMED);
	assert_non_null(strstr(b->err.text, "the record has more than"));
	bytes[0] = bytes[2] = bytes[text.len - 1] = '"';
	bytes[1] = '\\';
	assert_int_equal(decode(b, text, &value), 0);
}

static void registered_schemas_cannot_expand_quadratically(void **state)
{
	struct bench *b = *state;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->writer, "StringConverter"), 0);
	assert_int_equal(instance_init(b, &b->reader, "AvroConverter"), 0);
	subject(b, arena_printf(&b->arena,
				"uses AVRO {\"type\":\"record\",\"name\":\"R\",\"fields\":[%s"
				"{\"name\":\"e\",\"type\":{\"type\":\"enum\",\"name\":\"E\","
				"\"doc\":\"%s\",\"symbols\":[\"A\"]}}]}",
				series(b, "{\"name\":\"f#\",\"type\":\"E\"},", 1000),
				series(b, "0123456789", 10000)));
	assert_refused(b, "%00%00%00%00%01", "the schema expands to more than");
	subject(b, arena_printf(&b->arena,
				"defaults AVRO {\"type\":\"array\",\"connect.default\":[%s{}],"
				"\"items\":{\"type\":\"record\",\"name\":\"R\",\"fields\":[%s"
				"{\"name\":\"e\",\"type\":[\"null\",\"int\"]}]}}",
				series(b, "{},", 1100),
				series(b, "{\"name\":\"f#\",\"type\":[\"null\",\"int\"]},", 1000)));
	assert_refused(b, "%00%00%00%00%02%00", "the defaults have more than");
	assert_int_equal(instance_init(b, &b->reader, "ProtobufConverter"), 0);
	subject(b,
		arena_printf(&b->arena,
			     "tags PROTOBUF syntax = \"proto3\"; message M {%s} enum E {%s = 0;}",
			     series(b, "E f# = #;", 1000), series(b, "ABCDEFGHIJ", 10000)));
	assert_refused(b, "%00%00%00%00%03%00", "the schema expands to more than");
}

/* Each use reads the default again, although it is invalid and does not reach the pool. */
static void ignored_avro_attributes_count_for_each_use(void **state)
{
	struct bench *b = *state;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->writer, "StringConverter"), 0);
	assert_int_equal(instance_init(b, &b->reader, "AvroConverter"), 0);
	subject(b, arena_printf(&b->arena,
				"uses AVRO {\"type\":\"record\",\"name\":\"R\",\"fields\":[%s"
				"{\"name\":\"e\",\"type\":{\"type\":\"fixed\",\"name\":\"F\","
				"\"size\":1,\"connect.default\":\"\\u20ac%s\"}}]}",
				series(b, "{\"name\":\"f#\",\"type\":\"F\"},", 1000),
				series(b, "0123456789", 10000)));
	assert_refused(b, "%00%00%00%00%01", "the schema expands to more than");
}

static void avro_parameters_and_defaults_are_matched_by_name(void **state)
{
	struct bench *b = *state;
	const size_t count = 1000;
	struct data_value value;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader, "AvroConverter"), 0);
	subject(b, arena_printf(&b->arena,
				"wide AVRO {\"type\":\"record\",\"name\":\"R\",\"avro.x\":\"new\","
				"\"connect.parameters\":{\"avro.x\":\"old\",%s\"p\":\"\"},"
				"\"connect.default\":{\"last\":7,%s\"unknown\":0},"
				"\"fields\":[%s{\"name\":\"last\",\"type\":\"int\"}]}",
				series(b, "\"p#\":\"\",", count), series(b, "\"f#\":#,", count),
				series(b, "{\"name\":\"f#\",\"type\":\"int\"},", count)));
	assert_int_equal(decode(b,
				unescape(b, arena_printf(&b->arena, "%%00%%00%%00%%00%%01%s",
							 series(b, "%00", count + 1))),
				&value),
			 0);
	assert_int_equal(value.schema->parameter_count, count + 2);
	assert_true(str_is(value.schema->parameters[0].value, "new"));
	assert_int_equal(value.schema->default_value->items[count - 1].integer, count);
	assert_int_equal(value.schema->default_value->items[count].integer, 7);
}

static void avro_arrays_span_blocks_whose_counts_are_not_trusted(void **state)
{
	struct bench *b = *state;
	struct data_value value;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader, "AvroConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, "StringConverter"), 0);
	subject(b, arena_strdup(&b->arena, "list AVRO {\"type\":\"array\",\"items\":\"int\"}"));
	/* [1], then [2] with its size in bytes, then 2000 times 3. */
	assert_int_equal(decode(b,
				unescape(b, arena_printf(&b->arena, "%s%s%s",
							 "%00%00%00%00%01%02%02%01%02%04%A0%1F",
							 series(b, "%06", 2000), "%00")),
				&value),
			 0);
	assert_int_equal(value.count, 2002);
	for (size_t i = 0; i < value.count; i++)
		assert_int_equal(value.items[i].integer, MIN(i + 1, (size_t)3));
	assert_refused(b, "%00%00%00%00%01%FE%FF%FF%FF%FF%FF%FF%FF%FF%01%02", "truncated int");
}

static void protobuf_fields_are_not_matched_by_json_name(void **state)
{
	struct bench *b = *state;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader, "ProtobufConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer,
				       "ProtobufConverter | auto.register.schemas=false | "
				       "use.latest.version=true"),
			 0);
	subject(b, arena_strdup(&b->arena,
				"orders-value PROTOBUF syntax = \"proto3\"; message M {"
				"int32 a = 1 [json_name = \"b\"]; int32 b = 2 [json_name = \"c\"];"
				"int32 user_id = 3; int32 userId = 4;}"));
	assert_string_equal(convert(b, "%00%00%00%00%01%00%08%01%10%02%18%03 %04"),
			    "%00%00%00%00%01%00%08%01%10%02%18%03 %04");
}

static void protobuf_enums_can_be_large_and_have_aliases(void **state)
{
	struct bench *b = *state;
	struct data_value value;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader, "ProtobufConverter"), 0);
	subject(b, arena_printf(&b->arena,
				"m PROTOBUF syntax = \"proto3\"; message M {repeated E e = 1;} "
				"enum E {option allow_alias = true; Z = 0; %s ALIAS = 16383;}",
				series(b, "V# = #;", 16383)));
	assert_int_equal(decode(b,
				unescape(b, arena_printf(&b->arena, "%%00%%00%%00%%00%%01%%00%s",
							 series(b, "%08%FF%7F", 1000))),
				&value),
			 0);
	assert_true(str_is(value.items[0].items[0].bytes, "V16383"));
}

static void only_proto2_strings_may_be_invalid_utf8(void **state)
{
	struct bench *b = *state;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader, "ProtobufConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, "StringConverter"), 0);
	for (int syntax = 2; syntax <= 3; syntax++)
		subject(b, arena_printf(&b->arena,
					"orders-value PROTOBUF syntax = \"proto%d\"; "
					"message M {optional string s = 1;}",
					syntax));
	assert_string_equal(convert(b, "%00%00%00%00%01%00%0A%01%E9"), "Struct{s=%EF%BF%BD}");
	assert_refused(b, "%00%00%00%00%02%00%0A%01%E9", "UTF-8");
}

/* Else one record with the next id would make all later ones of that schema unreadable. */
static void an_unknown_schema_id_is_looked_up_again(void **state)
{
	struct bench *b = *state;

	registry_start(b);
	assert_int_equal(instance_init(b, &b->reader, "AvroConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, "StringConverter"), 0);
	assert_refused(b, "%00%00%00%00%01%02", "schema 1");
	subject(b, arena_strdup(&b->arena, "orders-value AVRO \"int\""));
	assert_string_equal(convert(b, "%00%00%00%00%01%02"), "1");
}

static void schemas_with_rules_are_refused(void **state)
{
	static const struct {
		const char *phase, *mode;
		bool is_disabled;
		int write_rc, read_rc;
		const char *place;
	} cases[] = {
		{"domainRules", "WRITEREAD", false, E_UNSUPPORTED, E_UNSUPPORTED, NULL},
		{"domainRules", "WRITEREAD", true, 0, 0, NULL},
		{"domainRules", "WRITE", false, E_UNSUPPORTED, 0, NULL},
		{"encodingRules", "READ", false, 0, E_UNSUPPORTED, NULL},
		{"migrationRules", "UPGRADE", false, 0, 0, NULL},
		{"domainRules", "WRITEREAD", false, 0, 0, "GATEWAY"},
		{"domainRules", "WRITE", false, E_UNSUPPORTED, 0, "CLIENT"},
	};
	struct bench *b = *state;
	struct http_config config = {.urls = b->url, .timeout_ms = REGISTRY_START_MS};
	struct schemas *schemas;

	registry_start(b);
	assert_int_equal(schemas_new(&schemas, &config, NULL), 0);
	assert_int_equal(instance_init(b, &b->reader, "AvroConverter"), 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		json_t *body =
			json_pack("{ss s{s[{ss ss sb}] ss*}}", "schema", "\"long\"", "ruleSet",
				  cases[i].phase, "name", "encrypt", "mode", cases[i].mode,
				  "disabled", cases[i].is_disabled, "enableAt", cases[i].place);
		const char by_id[6] = {[4] = (char)(i + 1)},
			   by_guid[18] = {1, [16] = (char)(i + 1)};
		struct data_value value = data_value_integer(NULL, 1);
		struct str bytes;
		json_t *response;

		assert_int_equal(http_session_call(schemas_http(schemas), "POST",
						   "/subjects/orders-value/versions", body,
						   &response, NULL),
				 0);
		json_decref(body);
		json_decref(response);
		assert_int_equal(instance_init(b, &b->writer,
					       "AvroConverter | auto.register.schemas=false | "
					       "use.latest.version=true"),
				 0);
		assert_int_equal(b->writer.plugin->converter->encode(b->writer.self, b->topic,
								     &value, &b->arena, &bytes,
								     &b->err),
				 cases[i].write_rc);
		assert_int_equal(decode(b, (struct str){by_id, sizeof(by_id)}, &value),
				 cases[i].read_rc);
		assert_int_equal(decode(b, (struct str){by_guid, sizeof(by_guid)}, &value),
				 cases[i].read_rc);
	}
	schemas_free(schemas);

	/* A schema that the converter registers inherits the last rule. */
	assert_int_equal(instance_init(b, &b->writer, "AvroConverter"), 0);
	assert_int_equal(b->writer.plugin->converter->encode(
				 b->writer.self, b->topic, &(struct data_value){.type = DATA_INT32},
				 &b->arena, &(struct str){0}, &b->err),
			 E_UNSUPPORTED);
}

static void a_header_that_only_begins_like_a_time_is_a_string(void **state)
{
	struct bench *b = *state;

	assert_int_equal(instance_init(b, &b->reader, "SimpleHeaderConverter"), 0);
	assert_int_equal(instance_init(b, &b->writer, "SimpleHeaderConverter"), 0);
	assert_string_equal(convert(b, "10:30Zab.cdeZ"), "10:30Zab.cdeZ");
}

static void assert_decimal(struct decimal decimal, struct str expected)
{
	struct out text;

	out_init(&text, TABLE_BYTES_MAX);
	assert_int_equal(decimal_format(decimal, DECIMAL_PLAIN, &text, NULL), 0);
	assert_int_equal(text.len, expected.len);
	assert_memory_equal(text.data, expected.data, text.len);
	out_fini(&text);
}

static void decimals_are_rescaled_and_limited(void **state)
{
	static const struct {
		const char *text, *expected;
		int32_t scale;
		enum decimal_rounding rounding;
	} cases[] = {
		{"1.5", "1.500", 3, DECIMAL_ROUND_UNNECESSARY},
		{"1.50", "1.5", 1, DECIMAL_ROUND_UNNECESSARY},
		{"1.55", NULL, 1, DECIMAL_ROUND_UNNECESSARY},
		{"-1.59", "-1.5", 1, DECIMAL_ROUND_DOWN},
		{"-99.95", "-100.0", 1, DECIMAL_ROUND_HALF_UP},
		{".5", "1", 0, DECIMAL_ROUND_HALF_UP},
		{"-.05", "0", 0, DECIMAL_ROUND_HALF_UP},
		{"12e2", "1200", -2, DECIMAL_ROUND_DOWN},
		{"1e999999999", NULL, 0, DECIMAL_ROUND_DOWN},
	};
	struct bench *b = *state;
	struct str longest = repeated(b, '9', '8', DECIMAL_DIGITS_MAX / 2);
	struct decimal decimal;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(decimal_parse(&b->arena, str_of(cases[i].text), &decimal, NULL),
				 0);
		assert_int_equal(decimal_rescale(&b->arena, &decimal, cases[i].scale,
						 cases[i].rounding, NULL),
				 cases[i].expected ? 0 : E_MALFORMED);
		if (cases[i].expected)
			assert_decimal(decimal, str_of(cases[i].expected));
	}
	assert_int_equal(decimal_parse(&b->arena, longest, &decimal, NULL), 0);
	assert_decimal(decimal, longest);
	longest = repeated(b, '9', '8', DECIMAL_DIGITS_MAX / 2 + 1);
	assert_int_equal(decimal_parse(&b->arena, longest, &decimal, NULL), E_MALFORMED);
}

static void calendar_agrees_with_the_c_library(UNUSED void **state)
{
	for (time_t seconds = -100000000000; seconds < 300000000000; seconds += 7777777) {
		struct calendar_time t = calendar_from_seconds(seconds, 120000000), again;
		struct str text;
		struct out out;
		struct tm tm;

		gmtime_r(&seconds, &tm);
		assert_true(t.year == tm.tm_year + 1900 && t.month == tm.tm_mon + 1 &&
			    t.day == tm.tm_mday);
		assert_true(t.hour == tm.tm_hour && t.second == tm.tm_sec &&
			    t.weekday == tm.tm_wday);
		out_init(&out, TABLE_BYTES_MAX);
		calendar_format_timestamp(&t, CALENDAR_FRACTION_SHORTEST, &out);
		text = convert_text_of(&out);
		assert_true(calendar_take_timestamp(&text, &again) && text.len == 0);
		assert_int_equal(calendar_ms(&again), seconds * 1000 + 120);
		out_fini(&out);
	}
	assert_false(calendar_take_date(&STR_LIT("2100-02-29"), &(struct calendar_time){0}));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, bench_start, bench_stop)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(apache_converters),
		TEST(avro_converter),
		TEST(json_schema_converter),
		TEST(protobuf_converter),
		TEST(kavkas_defaults_keep_values),
		TEST(cloud_event_in_avro_has_a_subject_for_its_data),
		TEST(cloud_event_in_json_refers_to_the_schema_of_its_data),
		TEST(inner_converters_are_validated),
		TEST(unreachable_registry_is_not_the_fault_of_the_record),
		TEST(registry_requests_are_retried),
		TEST(a_request_that_times_out_is_retried),
		TEST(a_tls_handshake_gets_the_whole_timeout),
		TEST(an_outage_is_not_remembered),
		TEST(invalid_configs_are_refused_by_name),
		TEST(depth_is_limited),
		TEST(defaults_cannot_expand_exponentially),
		TEST(short_numbers_cannot_become_many_long_decimals),
		TEST(values_are_counted_before_json_becomes_a_tree),
		TEST(registered_schemas_cannot_expand_quadratically),
		TEST(ignored_avro_attributes_count_for_each_use),
		TEST(avro_parameters_and_defaults_are_matched_by_name),
		TEST(avro_arrays_span_blocks_whose_counts_are_not_trusted),
		TEST(protobuf_fields_are_not_matched_by_json_name),
		TEST(protobuf_enums_can_be_large_and_have_aliases),
		TEST(only_proto2_strings_may_be_invalid_utf8),
		TEST(an_unknown_schema_id_is_looked_up_again),
		TEST(schemas_with_rules_are_refused),
		TEST(a_header_that_only_begins_like_a_time_is_a_string),
		TEST(decimals_are_rescaled_and_limited),
		TEST(calendar_agrees_with_the_c_library),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
