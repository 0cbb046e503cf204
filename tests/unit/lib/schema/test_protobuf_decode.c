/* If this fails, a visitor gets other occurrences or values than Google's parsers would use. */
#include "unit/support.h"

#include "schema/protobuf_decode.h"

#include <inttypes.h>

#define SCHEMA \
	"syntax = \"proto3\"; " \
	"message M { repeated sint32 r = 2; oneof o { int32 a = 3; int32 b = 5; } }"

static int visit_field(void *context, const struct protobuf_field *field,
		       const struct wire_field *occurrences, size_t count)
{
	struct protobuf_values values = protobuf_values_of(field, occurrences, count);
	size_t value_count;

	out_printf(context, "%s:", field->name);
	if (!protobuf_values_count(field, occurrences, count, &value_count))
		return E_INVALID;
	for (size_t i = 0; i < value_count; i++)
		out_printf(context, "%" PRId64 ",",
			   protobuf_integer(field->type, protobuf_values_next(&values)->value));
	assert_null(protobuf_values_next(&values));
	return 0;
}

static int visit_unknown(void *context, const struct wire_field *occurrences, size_t count)
{
	out_printf(context, "#%u*%zu,", occurrences->number, count);
	return 0;
}

static struct wire_field part_of(struct str bytes)
{
	return (struct wire_field){
		.bytes = {.data = (const uint8_t *)bytes.data, .len = bytes.len}};
}

static const struct protobuf_named *type_of(void **state)
{
	return protobuf_schema_find(*state, (const int32_t[]){0}, 1);
}

/* Also releases the content. */
static void assert_visit(struct protobuf_content *c, int rc, const char *expected)
{
	static const struct protobuf_visitor visitor = {visit_field, visit_unknown};
	struct out text = {.max = 256};

	assert_int_equal(protobuf_content_visit(c, &visitor, &text), rc);
	out_byte(&text, '\0');
	assert_string_equal((const char *)text.data, expected);
	out_fini(&text);
	protobuf_content_fini(c);
}

static void parts_are_merged_and_a_oneof_keeps_its_last_member(void **state)
{
	/* b=1 r=-1 a=2, and then r=[] r=[1,2] b=3 */
	struct wire_field parts[] = {part_of(STR_LIT("\x28\x01\x10\x01\x18\x02")),
				     part_of(STR_LIT("\x12\x00\x12\x02\x02\x04\x28\x03"))};
	struct protobuf_content c;

	assert_int_equal(protobuf_content_parse(&c, type_of(state), parts, 2, SIZE_MAX), 0);
	assert_visit(&c, 0, "r:-1,1,2,a:b:3,");
}

static void only_inspection_keeps_unknown_fields(void **state)
{
	struct wire_field part = part_of(STR_LIT("\x30\x00\x20\x00\x18\x07\x08\x00\x20\x00"));
	struct protobuf_content c;

	protobuf_content_inspect(&c, type_of(state), &part, 1);
	assert_visit(&c, 0, "#1*1,r:a:7,#4*2,b:#6*1,");
	assert_int_equal(protobuf_content_parse(&c, type_of(state), &part, 1, 1), 0);
	assert_visit(&c, 0, "r:a:7,b:");
	/* A member of the wrong wire type is unknown, and does not clear the other. */
	part = part_of(STR_LIT("\x18\x07\x2a\x00"));
	assert_int_equal(protobuf_content_parse(&c, type_of(state), &part, 1, 1), 0);
	assert_visit(&c, 0, "r:a:7,b:");
}

static void malformed_and_oversized_messages_are_refused(void **state)
{
	struct wire_field part = part_of(STR_LIT("\x10\x01\x10\x01\x10"));
	struct protobuf_content c;

	assert_int_equal(protobuf_content_parse(&c, type_of(state), &part, 1, 2), E_MALFORMED);
	protobuf_content_fini(&c);
	assert_int_equal(protobuf_content_parse(&c, type_of(state), &part, 1, 1), E_TOO_LARGE);
	assert_int_equal(c.count, 2);
	protobuf_content_fini(&c);
	/* The count still shows the excess if members of a oneof have cleared each other. */
	part = part_of(STR_LIT("\x18\x01\x28\x02\x18\x03\x28\x04"));
	assert_int_equal(protobuf_content_parse(&c, type_of(state), &part, 1, 2), E_TOO_LARGE);
	assert_int_equal(c.count, 3);
	protobuf_content_fini(&c);
	part = part_of(STR_LIT("\x12\x01\x80"));
	assert_int_equal(protobuf_content_parse(&c, type_of(state), &part, 1, 1), 0);
	assert_visit(&c, E_INVALID, "r:");
}

static int schema_start(void **state)
{
	*state = protobuf_schema_new();
	assert_int_equal(protobuf_schema_add(*state, NULL, SCHEMA, NULL), 0);
	protobuf_schema_link(*state);
	return 0;
}

static int schema_stop(void **state)
{
	protobuf_schema_free(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parts_are_merged_and_a_oneof_keeps_its_last_member),
		cmocka_unit_test(only_inspection_keeps_unknown_fields),
		cmocka_unit_test(malformed_and_oversized_messages_are_refused),
	};

	return cmocka_run_group_tests(tests, schema_start, schema_stop);
}
