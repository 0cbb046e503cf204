/* If this fails, --jq misjudges Avro or Protobuf records without a warning, or warns about a
 * correct expression. */
#include "unit/support.h"

#include "jq/jq_schema.h"

#include <stdio.h>
#include <string.h>

static char warning[512];

static void keep_warning(const char *text)
{
	assert_string_equal(warning, "");
	snprintf(warning, sizeof(warning), "%s", text);
}

/* `part` is of the only warning; NULL: there is none. */
static void expect(struct decoded_shape shape, const char *program, const char *part)
{
	struct jq_schema *check = jq_schema_new(program, keep_warning);

	warning[0] = '\0';
	jq_schema_check(check, &shape);
	jq_schema_check(check, &shape);
	jq_schema_free(check);
	if (part ? !strstr(warning, part) : warning[0])
		fail_msg("%s: warning '%s'", program, warning);
}

static void avro_is_checked_in_the_style_that_it_is_decoded_in(void **state UNUSED)
{
	static const char text[] =
		"{\"type\":\"record\",\"name\":\"shop.Order\",\"fields\":["
		"{\"name\":\"quantity\",\"type\":[\"null\",\"int\"]},"
		"{\"name\":\"paid\",\"type\":[\"null\",\"boolean\"]},"
		"{\"name\":\"parent\",\"type\":[\"null\",\"Order\"]},"
		"{\"name\":\"parts\",\"type\":{\"type\":\"array\",\"items\":\"Order\"}},"
		"{\"name\":\"tags\",\"type\":{\"type\":\"map\",\"values\":\"string\"}},"
		"{\"name\":\"day\",\"type\":{\"type\":\"int\",\"logicalType\":\"date\"}},"
		"{\"name\":\"price\",\"type\":"
		"{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":9}}]}";
	static const struct {
		const char *program, *standard, *readable;
	} cases[] = {
		{".quantity > 100", NULL, NULL},
		{".quantity.int > 100", NULL, "a number has no field 'int'"},
		{".quantity != null and .quantity != {int: 1}", NULL, NULL},
		{"10 * 10 < (.day? // 0)", NULL, "a number with a string"},
		{"(.tags | length) > 1 and .parts[].day == 1", NULL, "'.parts[].day == 1'"},
		{"any(.parts[]; .day > 1)", NULL, "by type"},
		{".parts | map(select(.day > 1))", NULL, "by type"},
		{"if .price > 1 then $key else . end", "bytes of a decimal", NULL},
		{".price == \"12\"", "as text", "by type"},
		{"select(.paid) | .new = 1 | .new", NULL, NULL},
		{".day > \"2026-01-01\"", "--readable", NULL},
		{".day > 20000", NULL, "a string with a number"},
		{".parent.dey", NULL, "did you mean day?"},
		{"{quantty}", "shop.Order has no field", "did you mean quantity?"},
		{".tags.any == \"x\" and has(\"other\")", NULL, NULL},
		{"with_entries(select(.key > \"p\")) | .other", NULL, NULL},
	};
	struct avro_schema *schema = avro_schema_new();

	assert_int_equal(avro_schema_add(schema, str_of(text), NULL), 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		expect(decoded_of_avro(schema->root, AVRO_STYLE_STANDARD), cases[i].program,
		       cases[i].standard);
		expect(decoded_of_avro(schema->root, AVRO_STYLE_READABLE), cases[i].program,
		       cases[i].readable);
	}
	avro_schema_free(schema);
}

static void protobuf_is_checked_in_the_style_that_it_is_decoded_in(void **state UNUSED)
{
	static const char text[] =
		"syntax = 'proto3'; import 'google/protobuf/wrappers.proto';"
		"import 'google/type/date.proto';"
		"message Order { int64 order_id = 1; map<string, uint64> sums = 2;"
		"repeated Order parts = 3; google.protobuf.Int64Value tip = 4;"
		"google.type.Date day = 5; google.protobuf.Struct extra = 6; }";
	static const struct {
		enum protobuf_style style;
		const char *program, *warning;
	} cases[] = {
		{PROTOBUF_MAPPING, ".orderId > 100", "tonumber"},
		{PROTOBUF_MAPPING, ".orderId > \"100\"", "as text"},
		{PROTOBUF_MAPPING, ".orderId == \"1\" or (.orderId | tonumber) > 100", NULL},
		{PROTOBUF_MAPPING, ".order_id", "did you mean orderId?"},
		{PROTOBUF_MAPPING, ".parts[0].sums.net == 1", "tonumber"},
		{PROTOBUF_MAPPING, ".extra.a.b > 1, .\"7\", .\"@type\", .day.year > 1", NULL},
		{PROTOBUF_MAPPING, ".day > \"2026\"", "--readable"},
		{PROTOBUF_READABLE, ".day > \"2026\"", NULL},
		{PROTOBUF_READABLE, ".tip > 1", NULL},
		{PROTOBUF_DETAILS, ".order_id > 1", "protobuf-json"},
		{PROTOBUF_DETAILS, ".fields.order_id > 1", NULL},
	};
	struct protobuf_schema *schema = protobuf_schema_new();

	assert_int_equal(protobuf_schema_add(schema, NULL, text, NULL), 0);
	protobuf_schema_link(schema);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		expect(decoded_of_protobuf(protobuf_schema_any(schema, STR_LIT("Order")),
					   cases[i].style),
		       cases[i].program, cases[i].warning);
	protobuf_schema_free(schema);
}

static void only_the_same_field_excuses_a_similar_deletion(void **state UNUSED)
{
	static const char text[] =
		"syntax = 'proto3'; message Address { string street = 1; }"
		"message User { Address home = 1; Address work = 2; string email = 3; }";
	static const struct {
		const char *program;
		bool is_misspelled;
	} cases[] = {
		{"del(.home.street, .work.stret)", true},
		{"del(.home.street, .home.street2)", false},
		{"del(.home.street) | .home | del(.street2)", false},
		{"if .home then del(.email) else del(.emial) end", true},
		{"if .home then del(.email, .email2) else . end", false},
	};
	struct protobuf_schema *schema = protobuf_schema_new();

	assert_int_equal(protobuf_schema_add(schema, NULL, text, NULL), 0);
	protobuf_schema_link(schema);

	const struct decoded_shape shape = decoded_of_protobuf(
		protobuf_schema_any(schema, STR_LIT("User")), PROTOBUF_READABLE);

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct jq_schema *check = jq_schema_new(cases[i].program, keep_warning);

		jq_schema_check(check, &shape);
		if ((jq_schema_misspelling(check) != NULL) != cases[i].is_misspelled)
			fail_msg("%s", cases[i].program);
		jq_schema_free(check);
	}
	protobuf_schema_free(schema);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(avro_is_checked_in_the_style_that_it_is_decoded_in),
		cmocka_unit_test(protobuf_is_checked_in_the_style_that_it_is_decoded_in),
		cmocka_unit_test(only_the_same_field_excuses_a_similar_deletion),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
