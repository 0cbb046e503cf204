/* Annotated schemas must give the values of Confluent's generator for the same seed, and faulty
 * annotations must be named. The expected values were recorded from it. */
#include "base/java_random.h"
#include "generator/generator.h"
#include "schema/avro.h"
#include "unit/support.h"

#include <stdio.h>

#define ANNOTATED(type, args) "{\"type\":" type ",\"arg.properties\":{" args "}}"
#define REGEX(text) ANNOTATED("\"string\"", "\"regex\":\"" text "\"")
#define SEED 42

/* `count` values, each followed by a space; or the error. */
static const char *generated(const char *schema_text, int64_t skipped_count, int count)
{
	static char all[4096];
	struct avro_schema *schema = avro_schema_new();
	struct java_random random;
	struct err err = {0};
	struct generator *g;
	int len;

	java_random_seed(&random, SEED);
	assert_int_equal(avro_schema_add(schema, str_of(schema_text), &err), 0);
	g = generator_new_avro(schema, &random, skipped_count, &err);
	len = snprintf(all, sizeof(all), "%s", err.text);
	for (int i = 0; g && i < count; i++) {
		struct str text = generator_next(g, STR_NULL, 0);

		len += snprintf(all + len, sizeof(all) - (size_t)len, "%.*s ",
				STR(text.data ? text : STR_LIT("failed")));
	}
	generator_free(g);
	avro_schema_free(schema);
	return all;
}

static void a_seed_gives_the_values_of_the_original(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{"\"long\"", "-5025562857975149833 -5843495416241995736 5694868678511409995 "},
		{"[\"null\",\"int\"]", "{\"int\":234785527} {\"int\":205897768} null "},
		{ANNOTATED("\"int\"", "\"range\":{\"min\":-5,\"max\":100}"), "71 66 27 "},
		{ANNOTATED("\"boolean\"", "\"odds\":0.7"), "false true true "},
		{ANNOTATED("\"string\"", "\"options\":[\"a\",\"b\",\"c\"]"), "\"c\" \"a\" \"a\" "},
		{ANNOTATED("\"string\"", "\"length\":3,\"prefix\":\"<\",\"suffix\":\">\""),
		 "\"<\\u0006W\\u0006>\" \"<x#Z>\" \"<\\u000Bs9>\" "},
		{ANNOTATED("\"array\",\"items\":\"boolean\"", "\"length\":{\"min\":1,\"max\":4}"),
		 "[false,true,false] [true] [true,true,false] "},
		{ANNOTATED("\"map\",\"values\":\"int\"",
			   "\"length\":1,\"keys\":{\"regex\":\"k[0-9]\"}"),
		 "{\"k0\":-248792245} {\"k2\":1938135004} {\"k6\":-1021814956} "},
		{ANNOTATED("\"string\"", "\"regex\":\"Item_[1-9][0-9]{0,2}\""),
		 "\"Item_9\" \"Item_68\" \"Item_677\" "},
		{ANNOTATED("\"string\"", "\"regex\":\"(ab|a|abc)*\\\\d\""), "\"a4\" \"5\" \"8\" "},
		{ANNOTATED("\"string\"", "\"regex\":\"x[0-9]{1,5}\",\"length\":4"),
		 "\"x453\" \"x269\" \"x306\" "},
		{REGEX("n<1-100>"), "\"n0072\" \"n059\" \"n50\" "},
		{REGEX("<00-99>x"), "\"34x\" \"83x\" \"22x\" "},
		{REGEX("n<250-7>"), "\"n35\" \"n96\" \"n233\" "},
		{REGEX("n<0-1234>"), "\"n0\" \"n72\" \"n596\" "},
		{REGEX("(a|<005-120>)b"), "\"ab\" \"008b\" \"005b\" "},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(generated(cases[i][0], 0, 3), cases[i][1]);
}

static void iterations_restart_and_resume(void **state UNUSED)
{
	const char *down = ANNOTATED("\"int\"", "\"iteration\":{\"start\":5,\"restart\":2}");

	assert_string_equal(generated(down, 0, 4), "5 4 3 5 ");
	assert_string_equal(generated(down, 3000000001, 2), "4 3 ");
	assert_string_equal(generated(ANNOTATED("\"double\"", "\"iteration\":{\"start\":0.1,"
							      "\"step\":0.1,\"restart\":0.4}"),
				      1, 3),
			    "2e-1 3e-1 1e-1 ");
	assert_string_equal(
		generated(ANNOTATED("\"boolean\"", "\"iteration\":{\"start\":true}"), 1, 2),
		"false true ");
}

static void faults_are_named(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{ANNOTATED("\"int\"", "\"range\":{\"min\":1,\"max\":1}"), "must be less than"},
		{ANNOTATED("\"int\"", "\"range\":{\"max\":4294967296}"), "32-bit integer"},
		{ANNOTATED("\"int\"", "\"options\":[1,\"2\"]"), "option 2"},
		{ANNOTATED("\"int\"", "\"options\":[]"), "is empty"},
		{ANNOTATED("\"int\"", "\"options\":[1],\"range\":{}"), "cannot be combined"},
		{ANNOTATED("\"int\"",
			   "\"options\":{\"file\":\"" TESTS_DIR "\",\"encoding\":\"json\"}"),
		 "not a regular file"},
		{ANNOTATED("\"int\"", "\"iteration\":{\"start\":1,\"step\":0}"), "\"step\""},
		{ANNOTATED("\"bytes\"", "\"length\":-1"), "negative"},
		{REGEX("(a"), ") is missing"},
		{REGEX("[a"), "ends too early"},
		{REGEX("a{2,1}"), "{MIN,MAX}"},
		{REGEX("a&b"), "unsupported"},
		{REGEX("<a>"), "<MIN-MAX>"},
		{REGEX("<1-99999999999>"), "too large"},
		{REGEX("a{999}{999}"), "too complex"},
		{REGEX("[ab]*a[ab]{30}"), "too complex"},
		{ANNOTATED("\"string\"", "\"regex\":\"(ab|cd)*\",\"length\":41"), "failed"},
		{"{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"next\",\"type\":"
		 "[\"null\",\"R\"]}]}",
		 "next: R contains itself"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *result = generated(cases[i][0], 0, 1);

		if (!strstr(result, cases[i][1]))
			fail_msg("%s gives %s", cases[i][0], result);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_seed_gives_the_values_of_the_original),
		cmocka_unit_test(iterations_restart_and_resume),
		cmocka_unit_test(faults_are_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
