/* If these fail: a transform gives another record than Apache Kafka's or Debezium's, or a chain
 * applies the wrong transforms. */
#include "unit/support.h"

#include "base/text_file.h"
#include "cmd/extras/connect/convert/json.h"
#include "cmd/extras/connect/policy.h"
#include "cmd/extras/connect/transform/chain.h"

#include <stdio.h>

#define CASES TESTS_DIR "/interop/connect/transforms/cases.txt"
#define PACKAGE "org.apache.kafka.connect.transforms."
#define TOPIC "shop.orders"
#define SEPARATOR " | "

static struct err err;
static struct arena arena;
static struct data_schema_pool *pool;
static struct props schemas; /* "@name" to JSON */

static int setup(UNUSED void **state)
{
	arena_init(&arena);
	props_init(&schemas);
	pool = data_schema_pool_new();
	return 0;
}

static int teardown(UNUSED void **state)
{
	data_schema_pool_free(pool);
	props_fini(&schemas);
	arena_fini(&arena);
	return 0;
}

/* Cuts off and returns the text before the separator, or all of it; then *rest is NULL. */
static char *split(char **rest, const char *separator)
{
	char *start = *rest, *end = strstr(start, separator);

	*rest = end ? end + strlen(separator) : NULL;
	if (end)
		*end = '\0';
	return start;
}

static struct data_value value_read(char *text)
{
	const char *schema = *text == '@' ? props_get(&schemas, split(&text, " ")) : "null";
	struct connect_problems problems = {.arena = &arena};
	struct plugin_context context = {.pool = pool, .arena = &arena, .part = PART_VALUE};
	const struct plugin *json;
	struct data_value value;
	struct props props;
	void *converter;

	props_init(&props);
	props_set(&props, "replace.null.with.default", "false");
	assert_int_equal(plugin_find("JsonConverter", PLUGIN_CONVERTER, &json, &err), 0);
	context.config = plugin_configure(json, &props, "", &problems);
	props_fini(&props);
	assert_int_equal(json->create(&converter, &context, &err), 0);
	text = arena_printf(&arena, "{\"schema\":%s,\"payload\":%s}", schema, text);
	if (json->converter->decode(converter, STR_LIT(TOPIC), str_of(text), &arena, &value, &err))
		fail_msg("%s: %s", text, err.text);
	value = data_value_copy(&arena, &value);
	json->free(converter);
	return value;
}

static void value_write(struct out *out, const struct data_value *value)
{
	const struct data_json_writer writer = {out, .has_numeric_decimals = true, .err = &err};
	size_t start = out->len;

	if (value->schema) {
		assert_int_equal(data_json_write_schema(&writer, value->schema), 0);
		for (size_t i = 0; i < schemas.count; i++) {
			if (str_is((struct str){(char *)out->data + start, out->len - start},
				   schemas.items[i].value)) {
				out->len = start;
				out_text(out, schemas.items[i].key);
			}
		}
		out_byte(out, ' ');
	}
	if (data_json_write(&writer, value) < 0)
		out_text(out, err.text);
}

static struct data_record record_read(const char *line)
{
	struct data_header *headers = arena_array(&arena, strlen(line), sizeof(*headers));
	struct data_record record = {.topic = STR_LIT(TOPIC),
				     .partition = 3,
				     .timestamp = 1754094862007,
				     .headers = headers,
				     .origin = {STR_LIT(TOPIC), 3, 42}};

	for (char *rest = arena_strdup(&arena, line); rest;) {
		char *text = split(&rest, SEPARATOR);
		const char *name = split(&text, "=");

		if (strcmp(name, "key") == 0) {
			record.key = value_read(text);
		} else if (strcmp(name, "value") == 0) {
			record.value = value_read(text);
		} else if (strcmp(name, "source") == 0) {
			record.origin.topic = STR_NULL;
			record.timestamp = record.partition = -1;
		} else {
			headers[record.header_count++] = (struct data_header){
				str_of(name + strlen("header.")), value_read(text)};
		}
	}
	return record;
}

/* The text of an `out` line. */
static const char *chain_result(struct transform_chain *chain, const char *line)
{
	struct data_record record = record_read(line);
	const struct data_record input = record;
	const char *failed_class;
	int rc = transform_chain_apply(chain, &record, &arena, &failed_class, &err);
	struct out out;

	if (rc <= 0)
		return rc == 0 ? "dropped" : rc == E_MALFORMED ? "failed" : err.text;
	out_init(&out, 1 << 20);
	if (!str_is(record.topic, TOPIC))
		out_printf(&out, "topic=%.*s" SEPARATOR, STR(record.topic));
	if (record.partition != input.partition)
		out_printf(&out, "partition=%d" SEPARATOR, record.partition);
	if (record.timestamp != input.timestamp)
		out_printf(&out, "timestamp=%lld" SEPARATOR, (long long)record.timestamp);
	if (record.key.schema || record.key.type != DATA_NULL) {
		out_text(&out, "key=");
		value_write(&out, &record.key);
		out_text(&out, SEPARATOR);
	}
	out_text(&out, "value=");
	value_write(&out, &record.value);
	for (size_t i = 0; i < record.header_count; i++) {
		out_printf(&out, SEPARATOR "header.%.*s=", STR(record.headers[i].key));
		value_write(&out, &record.headers[i].value);
	}

	const char *result = arena_strndup(&arena, (char *)out.data, out.len);

	out_fini(&out);
	return result;
}

static void props_add_transform(struct props *props, char *line)
{
	const char *type = split(&line, SEPARATOR), *aliases = props_get(props, "transforms");
	size_t alias = props->count;

	props_set(props, "transforms",
		  arena_printf(&arena, "%s%st%zu", aliases ? aliases : "", aliases ? "," : "",
			       alias));
	props_set(props, arena_printf(&arena, "transforms.t%zu.type", alias),
		  arena_printf(&arena, "%s%s", strchr(type, '.') ? "" : PACKAGE, type));
	while (line) {
		char *value = split(&line, SEPARATOR);
		const char *key = split(&value, "=");

		props_set(props, arena_printf(&arena, "transforms.t%zu.%s", alias, key), value);
	}
}

struct replay {
	struct props props;
	struct transform_chain *chain;
	/* Of the last `transform` or `in` line. */
	const char *actual, *expected;
	unsigned line, count, failure_count;
};

static void replay_compare(struct replay *r)
{
	r->count++;
	if (strcmp(r->actual, r->expected) == 0)
		return;
	r->failure_count++;
	(void)fprintf(stderr, "cases.txt:%u\nexpected %s\n     got %s\n", r->line, r->expected,
		      r->actual);
}

static void replay_line(struct replay *r, const char *word, char *rest)
{
	if (strcmp(word, "schema") == 0) {
		const char *name = split(&rest, " ");

		props_set(&schemas, name, rest);
	} else if (strcmp(word, "in") == 0) {
		assert_non_null(r->chain);
		r->actual = chain_result(r->chain, rest);
	} else if (strcmp(word, "transform") == 0) {
		transform_chain_free(r->chain);
		r->chain = NULL;
		props_add_transform(&r->props, rest);
		if (transform_chain_new(&r->chain, &r->props, pool, &err) < 0)
			r->actual = "refused";
	} else if (!*word) {
		props_fini(&r->props);
		props_init(&r->props);
	}
}

static void results_equal_javas(UNUSED void **state)
{
	struct replay r = {.actual = "", .expected = ""};
	char *text;
	size_t len;

	assert_int_equal(text_file_read(CASES, 1 << 20, &text, &len), 0);
	props_init(&r.props);
	for (char *lines = text; lines; r.line++) {
		char *rest = split(&lines, "\n");
		const char *word = split(&rest, " ");

		if (strcmp(word, "out") == 0 || strcmp(word, "kavka") == 0) {
			r.expected = rest;
			continue;
		}
		if (*r.actual || *r.expected)
			replay_compare(&r);
		r.actual = r.expected = "";
		replay_line(&r, word, rest);
	}
	transform_chain_free(r.chain);
	props_fini(&r.props);
	free(text);
	assert_int_equal(r.failure_count, 0);
	assert_true(r.count > 400);
}

static struct props props_of(const char *text)
{
	struct props props;

	props_init(&props);
	assert_int_equal(props_parse(&props, text, strlen(text), &err), 0);
	return props;
}

static struct transform_chain *chain_of(const char *text)
{
	struct props props = props_of(text);
	struct transform_chain *chain = NULL;

	if (transform_chain_new(&chain, &props, pool, &err) < 0)
		fail_msg("%s", err.text);
	props_fini(&props);
	return chain;
}

static void predicates_select_records(UNUSED void **state)
{
	struct transform_chain *chain = chain_of("transforms=live, route, other, marked\n"
						 "transforms.live.type=Filter\n"
						 "transforms.live.predicate=deleted\n"
						 "transforms.route.type=RegexRouter\n"
						 "transforms.route.regex=.+\n"
						 "transforms.route.replacement=$0.x\n"
						 "transforms.route.predicate=flag\n"
						 "transforms.other.type=Filter\n"
						 "transforms.other.predicate=shop\n"
						 "transforms.other.negate=true\n"
						 "transforms.marked.type=DropHeaders\n"
						 "transforms.marked.headers=a\n"
						 "transforms.marked.predicate=flag\n"
						 "transforms.marked.negate=true\n"
						 "predicates=deleted,flag,shop\n"
						 "predicates.deleted.type=RecordIsTombstone\n"
						 "predicates.flag.type=HasHeaderKey\n"
						 "predicates.flag.name=flag\n"
						 "predicates.shop.type=TopicNameMatches\n"
						 "predicates.shop.pattern=shop.[a-z]+\n");

	assert_string_equal(chain_result(chain, "value=null"), "dropped");
	assert_string_equal(chain_result(chain, "value=1 | header.a=2"), "value=1");
	/* A predicate sees the result of the transforms before it, and matches whole names. */
	assert_string_equal(chain_result(chain, "value=1 | header.flag=null"), "dropped");
	transform_chain_free(chain);
}

static void a_failure_names_its_stage_and_keeps_the_record(UNUSED void **state)
{
	struct transform_chain *chain = chain_of("transforms=route,number\n"
						 "transforms.route.type=TimestampRouter\n"
						 "transforms.number.type=" PACKAGE "Cast$Value\n"
						 "transforms.number.spec=n:int8\n");
	struct data_record record = record_read("value={\"n\":\"300\"}");
	const char *failed_class = NULL;

	assert_int_equal(transform_chain_apply(chain, &record, &arena, &failed_class, &err),
			 E_MALFORMED);
	assert_string_equal(failed_class, PACKAGE "Cast$Value");
	assert_string_equal(err.text, "transform number: field n: Value (300) was out of range for "
				      "requested data type INT8");
	assert_true(str_is(record.topic, TOPIC));
	transform_chain_free(chain);
}

/* Java's JsonConverter cannot read such a schema, so cases.txt has none. */
static void the_default_of_a_struct_is_transformed_too(UNUSED void **state)
{
	struct transform_chain *chain = chain_of("transforms=cast,hoist,flatten,extract\n"
						 "transforms.cast.type=Cast$Value\n"
						 "transforms.cast.spec=n:string\n"
						 "transforms.hoist.type=HoistField$Value\n"
						 "transforms.hoist.field=a\n"
						 "transforms.flatten.type=Flatten$Value\n"
						 "transforms.extract.type=ExtractField$Value\n"
						 "transforms.extract.field=a.n\n");

	props_set(&schemas, "@preset",
		  "{\"type\":\"struct\",\"fields\":[{\"type\":\"int32\",\"field\":\"n\"}],"
		  "\"default\":{\"n\":4}}");
	assert_string_equal(
		chain_result(chain, "value=@preset {\"n\":1}"),
		"value={\"type\":\"string\",\"optional\":false,\"default\":\"4\"} \"1\"");
	transform_chain_free(chain);
}

static void flatten_refuses_an_exponential_schema(UNUSED void **state)
{
	struct transform_chain *chain = chain_of("transforms=a\ntransforms.a.type=Flatten$Value");
	const struct data_schema *schema = data_schema_primitive(DATA_INT8, true);
	struct data_value nulls[2] = {0};
	struct data_record record = {0};
	const char *failed_class;

	for (int depth = 0; depth < 60; depth++) {
		struct data_field fields[] = {{STR_LIT("left"), schema},
					      {STR_LIT("right"), schema}};

		schema = data_schema_intern(pool, &(struct data_schema){.type = DATA_STRUCT,
									.is_optional = true,
									.fields = fields,
									.field_count = 2});
	}
	record.value = data_value_struct(schema, nulls);
	assert_int_equal(transform_chain_apply(chain, &record, &arena, &failed_class, &err),
			 E_MALFORMED);
	assert_non_null(strstr(err.text, "the flattened fields exceed"));
	transform_chain_free(chain);
}

#define OUTBOX "transforms=a\ntransforms.a.type=EventRouter\n"

/* The type of the value that the outbox router gives for this payload. */
static enum data_type expanded_type(const char *payload)
{
	struct transform_chain *chain =
		chain_of(OUTBOX "transforms.a.table.expand.json.payload=true\n"
				"transforms.a.table.field.event.key=id\n"
				"transforms.a.route.by.field=id");
	const char *failed_class;

	props_set(&schemas, "@outbox",
		  "{\"type\":\"struct\",\"name\":\"t.Envelope\",\"fields\":["
		  "{\"type\":\"string\",\"field\":\"op\"},"
		  "{\"type\":\"struct\",\"field\":\"after\",\"fields\":["
		  "{\"type\":\"string\",\"field\":\"id\"},"
		  "{\"type\":\"string\",\"field\":\"payload\"}]}]}");

	struct data_record record = record_read(arena_printf(
		&arena, "value=@outbox {\"op\":\"c\",\"after\":{\"id\":\"a\",\"payload\":\"%s\"}}",
		payload));

	assert_int_equal(transform_chain_apply(chain, &record, &arena, &failed_class, &err), 1);
	transform_chain_free(chain);
	return record.value.type;
}

static const char *repeat(const char *text, size_t count)
{
	size_t len = strlen(text);
	char *result = arena_zalloc(&arena, len * count + 1);

	for (size_t i = 0; i < len * count; i++)
		result[i] = text[i % len];
	return result;
}

static const char *nested_payload(size_t depth)
{
	return arena_printf(&arena, "%s1%s", repeat("{\\\"a\\\":", depth), repeat("}", depth));
}

/* Each of the objects is named after the long key. */
static const char *wide_payload(size_t object_count)
{
	return arena_printf(&arena, "{\\\"%s\\\":[%s{}]}", repeat("k", 100000),
			    repeat("{},", object_count - 1));
}

static void a_payload_beyond_the_limits_stays_a_string(UNUSED void **state)
{
	assert_int_equal(expanded_type(nested_payload(DATA_DEPTH_MAX - 1)), DATA_STRUCT);
	assert_int_equal(expanded_type(nested_payload(DATA_DEPTH_MAX)), DATA_STRING);
	assert_int_equal(expanded_type(wide_payload(10)), DATA_STRUCT);
	assert_int_equal(expanded_type(wide_payload(1000)), DATA_STRING);
}

#define UNWRAP "transforms=a\ntransforms.a.type=ExtractNewRecordState\n"
#define ROW "\"type\":\"struct\",\"fields\":[{\"type\":\"int8\",\"optional\":true,\"field\":\"n\"}]"
#define MAP_OF "\"type\":\"map\",\"keys\":{\"type\":\"string\"},\"values\":"

static void a_map_is_not_taken_for_a_struct_of_a_change_event(UNUSED void **state)
{
	struct transform_chain *chain = chain_of(UNWRAP "transforms.a.add.fields=table");

	props_set(&schemas, "@envelope", "{\"name\":\"t.Envelope\"," MAP_OF "{" ROW "}}");
	assert_string_equal(chain_result(chain, "value=@envelope {\"after\":{}}"), "failed");
	props_set(&schemas, "@source",
		  "{\"type\":\"struct\",\"name\":\"t.Envelope\",\"fields\":[{" ROW
		  ",\"field\":\"after\"},{\"type\":\"int8\",\"field\":\"table\"},{" MAP_OF "{" ROW
		  "},\"field\":\"source\"}]}");
	assert_non_null(strstr(
		chain_result(chain,
			     "value=@source {\"after\":{},\"table\":7,\"source\":{\"table\":{}}}"),
		"{\"n\":null,\"__table\":7}"));
	transform_chain_free(chain);
}

static void listed_fields_leave_a_key_without_a_schema(UNUSED void **state)
{
	struct transform_chain *chain = chain_of(UNWRAP "transforms.a.drop.fields.header.name=h\n"
							"transforms.a.drop.fields.from.key=true");

	props_set(&schemas, "@envelope",
		  "{\"type\":\"struct\",\"name\":\"t.Envelope\",\"fields\":[{" ROW
		  ",\"field\":\"after\"}]}");
	assert_non_null(strstr(chain_result(chain, "key={\"id\":1,\"n\":2} | header.h=[\"n\",3] | "
						   "value=@envelope {\"after\":{\"n\":2}}"),
			       "key={\"id\":1} | "));
	transform_chain_free(chain);
}

static const char *row_without_listed_field(bool is_apache)
{
	connect_policy_select(is_apache);

	struct transform_chain *chain = chain_of(UNWRAP "transforms.a.drop.fields.header.name=h");
	const char *result = chain_result(
		chain, "header.h=[\"x\"] | value=@envelope {\"after\":{\"x\":1,\"n\":null}}");

	transform_chain_free(chain);
	connect_policy_select(true);
	return result;
}

static void dropping_listed_fields_keeps_a_null_under_kavkas_name(UNUSED void **state)
{
	props_set(&schemas, "@envelope",
		  "{\"type\":\"struct\",\"name\":\"t.Envelope\",\"fields\":["
		  "{\"type\":\"struct\",\"field\":\"after\",\"fields\":["
		  "{\"type\":\"int8\",\"optional\":true,\"field\":\"x\"},"
		  "{\"type\":\"int8\",\"optional\":true,\"default\":5,\"field\":\"n\"}]}]}");
	assert_non_null(strstr(row_without_listed_field(false), " {\"n\":null} | "));
	assert_non_null(strstr(row_without_listed_field(true), " {\"n\":5} | "));
}

static void expect_problem(const char *text, const char *key, const char *part)
{
	struct connect_problems problems = {.arena = &arena};
	struct props props = props_of(text);

	transform_chain_check(&props, &problems);
	props_fini(&props);
	assert_int_equal(problems.count, 1);
	assert_string_equal(problems.items[0].key, key);
	if (!strstr(problems.items[0].message, part))
		fail_msg("%s", problems.items[0].message);
}

#define ALIAS "transforms=a\ntransforms.a.type="

static void problems_are_named_by_full_keys(UNUSED void **state)
{
	expect_problem("transforms=a", "transforms.a.type", "Missing required");
	expect_problem(ALIAS "com.example.Mine", "transforms.a.type", CONNECT_APACHE_HINT);
	expect_problem(ALIAS PACKAGE "Cast", "transforms.a.type", "append $Key or $Value");
	expect_problem(ALIAS PACKAGE "Filtre", "transforms.a.type",
		       "did you mean " PACKAGE "Filter");
	expect_problem(ALIAS "Filter\ntransforms=a,a", "transforms", "Duplicate alias");
	expect_problem(ALIAS "Filter\ntransforms.a.negate=true", "transforms.a.type", "negated");
	expect_problem(ALIAS "Filter\ntransforms.a.predicate=p", "transforms.a.predicate",
		       "not listed");
	expect_problem(ALIAS "Cast$Key\ntransforms.a.spec=int", "transforms.a.spec",
		       "Invalid value int for configuration transforms.a.spec: Invalid type");
	expect_problem("predicates=p\npredicates.p.type=" PACKAGE "Filter", "predicates.p.type",
		       "it is a Transformation");
	expect_problem("predicates=p\npredicates.p.type=TopicNameMatches\npredicates.p.pattern=(",
		       "predicates.p.pattern", "Invalid regex");
}

static void the_number_of_aliases_is_limited(UNUSED void **state)
{
	const char *text = "transforms=a";

	for (int i = 0; i < TRANSFORM_ALIASES_MAX; i++)
		text = arena_printf(&arena, "%s,a%d", text, i);
	expect_problem(text, "transforms", "At most 1000 aliases");
}

static void keys_are_listed_by_alias(UNUSED void **state)
{
	struct props props = props_of(ALIAS "RegexRouter\npredicates=p\npredicates.p.type=Unknown");
	const struct transform_key *keys;

	assert_int_equal(transform_chain_keys(&props, &arena, &keys), 8);
	props_fini(&props);
	assert_string_equal(keys[0].key.doc, "Class for the 'a' transformation.");
	assert_string_equal(keys[0].display_name, "Transformation type for a");
	assert_string_equal(keys[3].key.name, "transforms.a.negate");
	assert_string_equal(keys[5].key.name, "transforms.a.replacement");
	assert_string_equal(keys[5].group, "Transforms: a");
	assert_int_equal(keys[5].order, 5);
	assert_int_equal(keys[6].kinds, PLUGIN_PREDICATE);
	assert_int_equal(keys[6].order, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(results_equal_javas),
		cmocka_unit_test(predicates_select_records),
		cmocka_unit_test(a_failure_names_its_stage_and_keeps_the_record),
		cmocka_unit_test(the_default_of_a_struct_is_transformed_too),
		cmocka_unit_test(flatten_refuses_an_exponential_schema),
		cmocka_unit_test(a_payload_beyond_the_limits_stays_a_string),
		cmocka_unit_test(a_map_is_not_taken_for_a_struct_of_a_change_event),
		cmocka_unit_test(listed_fields_leave_a_key_without_a_schema),
		cmocka_unit_test(dropping_listed_fields_keeps_a_null_under_kavkas_name),
		cmocka_unit_test(problems_are_named_by_full_keys),
		cmocka_unit_test(the_number_of_aliases_is_limited),
		cmocka_unit_test(keys_are_listed_by_alias),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
