/* Wrong here: Avro records are decoded or encoded incorrectly, or malformed bytes crash the
 * decoder. */
#include "unit/support.h"

#include "schema/avro.h"
#include "schema/given_numbers.h"

#include <stdio.h>

static struct err err;

static struct avro_schema *schema_of(const char *text)
{
	struct avro_schema *s = avro_schema_new();

	err = (struct err){0};
	if (avro_schema_add(s, str_of(text), &err) < 0)
		fail_msg("%s: %s", text, err.text);
	return s;
}

/* The JSON of bytes given in hexadecimal, or the message. */
static const char *read_hex(const char *schema, const char *hex)
{
	static char text[4096];
	struct avro_schema *s = schema_of(schema);
	uint8_t bytes[256];
	struct slice slice = {.data = bytes, .len = strlen(hex) / 2};
	struct out json;
	int rc;

	for (size_t i = 0; i < slice.len; i++)
		sscanf(hex + 2 * i, "%2hhx", &bytes[i]);
	out_init(&json, 1 << 24);
	rc = avro_read(s, AVRO_STYLE_STANDARD, slice, &json, &err);
	if (rc < 0)
		snprintf(text, sizeof(text), "%s", err_message(&err));
	else
		snprintf(text, sizeof(text), "%.*s", (int)json.len, (const char *)json.data);
	out_fini(&json);
	avro_schema_free(s);
	return text;
}

/* The bytes of a JSON text in hexadecimal, or the message. */
static const char *write_hex_as(const struct given_numbers *given, const char *schema,
				const char *json)
{
	static char text[4096];
	struct avro_schema *s = schema_of(schema);
	struct out bytes;
	int rc;

	out_init(&bytes, 1 << 20);
	rc = avro_write_edited(s, AVRO_DECIMALS_CHECKED, given, str_of(json), &bytes, &err);
	text[0] = '\0';
	if (rc < 0)
		snprintf(text, sizeof(text), "%s", err_message(&err));
	for (size_t i = 0; rc == 0 && i < bytes.len; i++)
		snprintf(text + 2 * i, 3, "%02x", bytes.data[i]);
	out_fini(&bytes);
	avro_schema_free(s);
	return text;
}

static const char *write_hex(const char *schema, const char *json)
{
	return write_hex_as(NULL, schema, json);
}

static void assert_both(const char *schema, const char *json, const char *hex)
{
	assert_string_equal(write_hex(schema, json), hex);
	assert_string_equal(read_hex(schema, hex), json);
}

static void scalars(void **state)
{
	(void)state;
	assert_both("\"null\"", "null", "");
	assert_both("\"boolean\"", "true", "01");
	assert_both("\"int\"", "0", "00");
	assert_both("\"int\"", "-1", "01");
	assert_both("\"int\"", "-2147483648", "ffffffff0f");
	assert_both("\"int\"", "2147483647", "feffffff0f");
	assert_both("\"long\"", "-9223372036854775808", "ffffffffffffffffff01");
	assert_both("\"long\"", "9223372036854775807", "feffffffffffffffff01");
	assert_both("\"float\"", "1.5", "0000c03f");
	assert_both("\"double\"", "-0.1", "9a9999999999b9bf");
	assert_both("\"double\"", "\"NaN\"", "000000000000f87f");
	assert_both("\"float\"", "\"-Infinity\"", "000080ff");
	assert_both("\"string\"", "\"\"", "00");
}

static void strings(void **state)
{
	(void)state;
	assert_both("\"string\"", "\"ž\\n\\\"\\\\\\u0001\"", "0cc5be0a225c01");
	assert_string_equal(write_hex("\"string\"", "\"\\u0000\\ud83d\\udc0e\""), "0a00f09f908e");
	assert_string_equal(read_hex("\"string\"", "0441ff"), "\"A\xef\xbf\xbd\"");
	/* Bytes have a length prefix, except as the top-level type. */
	assert_both("\"bytes\"", "\"a\\u0000\xc3\xbf\"", "6100ff");
	assert_both("\"bytes\"", "\"\"", "");
	assert_both("[\"null\",\"bytes\"]", "{\"bytes\":\"a\\u0000\xc3\xbf\"}", "02066100ff");
	assert_string_equal(write_hex("\"bytes\"", "\"\xc5\xbe\""),
			    "expected bytes: characters from \\u0000 to \\u00ff");
	assert_both("{\"type\":\"fixed\",\"name\":\"F\",\"size\":2}", "\"ab\"", "6162");
	assert_string_equal(write_hex("{\"type\":\"fixed\",\"name\":\"F\",\"size\":2}", "\"a\""),
			    "expected the 2 bytes of F, got 1");
}

static void numbers_that_do_not_fit(void **state)
{
	(void)state;
	assert_string_equal(write_hex("\"int\"", "2147483648"), "2147483648 is too large for int");
	assert_string_equal(write_hex("\"long\"", "1.5"), "expected long, got a fraction");
	assert_string_equal(write_hex("\"float\"", "1e300"), "1e300 is too large for float");
	assert_string_equal(write_hex("\"int\"", "\"1\""), "expected int, got a string");
	assert_string_equal(write_hex("\"double\"", "5"), "0000000000001440");
	assert_string_equal(read_hex("\"int\"", "8080808010"),
			    "2147483648 is out of range for an int");
	assert_string_equal(read_hex("\"long\"", "80808080808080808080"),
			    "the varint at byte 0 exceeds 64 bits");
	assert_string_equal(read_hex("\"boolean\"", "02"), "invalid boolean 2 at byte 0");
}

static void complex_types(void **state)
{
	const char *list = "{\"type\":\"array\",\"items\":\"long\"}";
	const char *map = "{\"type\":\"map\",\"values\":\"int\"}";
	const char *suit = "{\"type\":\"enum\",\"name\":\"S\",\"symbols\":[\"A\",\"B\"]}";

	(void)state;
	assert_both(list, "[]", "00");
	assert_both(list, "[1,-1]", "04020100");
	/* A negative count is followed by the size of the block; there may be several blocks. */
	assert_string_equal(read_hex(list, "03040201020600"), "[1,-1,3]");
	assert_both(map, "{}", "00");
	assert_both(map, "{\"a\":1,\"b\":2}",
		    "04026102026204"
		    "00");
	assert_both(suit, "\"B\"", "02");
	assert_string_equal(write_hex(suit, "\"C\""), "'C' is not a symbol of S; did you mean A?");
	assert_string_equal(read_hex(suit, "04"),
			    "index 2 is out of range for S, which has 2 symbols");
}

#define USER \
	"{\"type\":\"record\",\"name\":\"lab.User\",\"fields\":[" \
	"{\"name\":\"name\",\"type\":\"string\"}," \
	"{\"name\":\"age\",\"type\":[\"null\",\"int\"],\"default\":null}," \
	"{\"name\":\"boss\",\"type\":[\"null\",\"User\"],\"default\":null}," \
	"{\"name\":\"raw\",\"type\":\"bytes\",\"default\":\"\\u00ff\"}]}"

static void records(void **state)
{
	(void)state;
	assert_both(USER,
		    "{\"name\":\"A\",\"age\":{\"int\":5},\"boss\":{\"lab.User\":{\"name\":\"B\","
		    "\"age\":null,\"boss\":null,\"raw\":\"\"}},\"raw\":\"x\"}",
		    "0241020a0202420000000278");
	/* Plain JSON, defaults, and the short name of a branch. */
	assert_string_equal(write_hex(USER, "{\"name\":\"A\",\"age\":5}"), "0241020a0002ff");
	assert_string_equal(
		write_hex(USER, "{\"name\":\"A\",\"boss\":{\"User\":{\"name\":\"B\"}}}"),
		"0241000202420000"
		"02ff02ff");
	assert_string_equal(write_hex(USER, "{\"age\":5}"), "lab.User: field name is missing");
	assert_string_equal(write_hex(USER, "{\"name\":\"A\",\"aeg\":5}"),
			    "lab.User has no field aeg; did you mean age?");
	assert_string_equal(write_hex(USER, "{\"name\":\"A\",\"age\":\"x\"}"),
			    "age: expected int, got a string");
	assert_string_equal(write_hex(USER, "[]"), "expected record lab.User, got an array");
}

static void unwanted_fields_are_validated_but_not_printed(void **state)
{
	static const struct str wanted[] = {{"b", 1}, {"n", 1}, {0}};
	/* {"a":{"k":{"boolean":true}},"b":{"a":1},"c":{"n":2}} */
	static const uint8_t datum[] = {2, 2, 'k', 2, 1, 0, 2, 4};
	struct avro_schema *s = schema_of(
		"{\"type\":\"record\",\"name\":\"R\",\"fields\":["
		"{\"name\":\"a\",\"type\":{\"type\":\"map\",\"values\":[\"null\",\"boolean\"]}},"
		"{\"name\":\"b\",\"type\":{\"type\":\"record\",\"name\":\"B\","
		"\"fields\":[{\"name\":\"a\",\"type\":\"int\"}]}},"
		"{\"name\":\"c\",\"type\":{\"type\":\"record\",\"name\":\"C\","
		"\"fields\":[{\"name\":\"n\",\"type\":\"int\"}]}}]}");
	uint8_t bytes[sizeof(datum)];
	const struct slice slice = {.data = memcpy(bytes, datum, sizeof(datum)),
				    .len = sizeof(bytes)};
	struct out json = {.max = 4096};

	(void)state;
	assert_int_equal(avro_read_fields(s, AVRO_STYLE_STANDARD, slice, wanted, &json, &err), 0);
	out_byte(&json, '\0');
	assert_string_equal((const char *)json.data, "{\"b\":{\"a\":1}}");
	for (size_t i = 0; i < sizeof(bytes) * 256; i++) {
		struct err whole = {0}, partial = {0};

		memcpy(bytes, datum, sizeof(datum));
		bytes[i / 256] = (uint8_t)i;
		out_reset(&json);
		assert_int_equal(
			avro_read_fields(s, AVRO_STYLE_STANDARD, slice, wanted, &json, &partial),
			avro_read(s, AVRO_STYLE_STANDARD, slice, &json, &whole));
		assert_string_equal(partial.text, whole.text);
	}
	out_fini(&json);
	avro_schema_free(s);
}

static void unions(void **state)
{
	(void)state;
	assert_both("[\"null\",\"string\"]", "null", "00");
	assert_both("[\"string\",\"null\"]", "{\"string\":\"\"}", "0000");
	assert_string_equal(write_hex("[\"null\",\"string\"]", "\"a\""), "020261");
	assert_string_equal(write_hex("[\"bytes\",\"string\"]", "\"a\""),
			    "matches both bytes and string: name the branch, {\"bytes\":...}");
	/* A number takes a branch that represents it exactly. */
	assert_string_equal(write_hex("[\"double\",\"int\",\"long\"]", "2147483648"),
			    "00000000000000e041");
	assert_string_equal(write_hex("[\"int\",\"long\"]", "2147483648"), "028080808010");
	assert_string_equal(write_hex("[\"null\",\"int\"]", "true"), "expected int, got true");
	assert_string_equal(write_hex("[\"boolean\",\"int\"]", "{}"),
			    "is an object, which matches no branch of the union");
	assert_string_equal(read_hex("[\"null\",\"int\"]", "04"),
			    "index 2 is out of range for union, which has 2 branches");
	/* An object may look like a named branch and be a map. */
	assert_string_equal(
		write_hex("[\"int\",{\"type\":\"map\",\"values\":\"string\"}]", "{\"int\":\"x\"}"),
		"020206696e74027800");
}

static void references(void **state)
{
	struct avro_schema *s = schema_of("{\"type\":\"fixed\",\"name\":\"a.F\",\"size\":1}");
	struct out json;

	(void)state;
	assert_int_equal(avro_schema_add(s,
					 STR_LIT("{\"type\":\"record\",\"name\":\"R\","
						 "\"namespace\":\"a\",\"fields\":[{\"name\":"
						 "\"f\",\"type\":\"F\"}]}"),
					 &err),
			 0);
	assert_string_equal(avro_schema_name(s), "a.R");
	out_init(&json, 100);
	assert_int_equal(avro_read(s, AVRO_STYLE_STANDARD,
				   (struct slice){.data = (const uint8_t *)"x", .len = 1}, &json,
				   &err),
			 0);
	assert_memory_equal(json.data, "{\"f\":\"x\"}", json.len);
	out_fini(&json);
	avro_schema_free(s);
}

/* Old registries accepted such names, and topics still have records with them. */
static void names_that_avro_does_not_allow(void **state)
{
	static const char schema[] =
		"{\"type\":\"record\",\"name\":\"1st-order\",\"namespace\":\"my-shop.2\","
		"\"fields\":["
		"{\"name\":\"net price\",\"type\":[\"null\",{\"type\":\"enum\",\"name\":\"k-k\","
		"\"symbols\":[\"a-b\",\"0\"]}]},{\"name\":\"$\",\"type\":[\"null\",\"my-shop.2.k-"
		"k\"]}]}";

	(void)state;
	assert_both(schema, "{\"net price\":{\"my-shop.2.k-k\":\"a-b\"},\"$\":null}", "020000");
	assert_string_equal(write_hex(schema, "{\"net price\":\"0\",\"$\":{\"k-k\":\"a-b\"}}"),
			    "02020200");
}

static void bad_schemas(void **state)
{
	static const char *const bad[] = {
		"",
		"{",
		"5",
		"null",
		"\"strin\"",
		"/* \"int\"",
		"\"int\\u0000\"",
		"[\"int\",\"int\"]",
		"[[\"int\"]]",
		"{\"type\":\"record\"}",
		"{\"type\":\"record\",\"name\":\"\",\"fields\":[]}",
		"{\"type\":\"record\",\"name\":\"A\"}",
		"{\"type\":\"array\"}",
		"{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"a\"}]}",
		"{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"a\",\"type\":\"int\"},"
		"{\"name\":\"a\",\"type\":\"int\"}]}",
		"{\"type\":\"enum\",\"name\":\"E\"}",
		"{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[1]}",
		"{\"type\":\"fixed\",\"name\":\"F\"}",
		"{\"type\":\"fixed\",\"name\":\"F\",\"size\":-1}",
		"[{\"type\":\"fixed\",\"name\":\"F\",\"size\":1},"
		"{\"type\":\"enum\",\"name\":\"F\",\"symbols\":[]}]",
	};

	(void)state;
	for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
		struct avro_schema *s = avro_schema_new();

		err = (struct err){0};
		if (avro_schema_add(s, str_of(bad[i]), &err) != E_INVALID || !err.text[0])
			fail_msg("accepted: %s", bad[i]);
		avro_schema_free(s);
	}
}

/* Each truncation of a valid datum is an error, never a crash; so is a length beyond the input. */
static void cut_and_giant(void **state)
{
	static const char hex[] = "0241020a0202420000000278";
	char part[sizeof(hex)];

	(void)state;
	for (size_t len = 0; len < sizeof(hex) - 1; len += 2) {
		memcpy(part, hex, len);
		part[len] = '\0';
		err = (struct err){0};
		read_hex(USER, part);
		assert_int_equal(err.code, E_MALFORMED);
	}
	assert_string_equal(
		read_hex("\"string\"", "feffffffffffffffff0161"),
		"invalid length 9223372036854775807 of string at byte 10 (bytes left: 1)");
	assert_string_equal(read_hex("[\"bytes\"]", "0001"),
			    "invalid length -1 of bytes at byte 2 (bytes left: 0)");
	assert_string_equal(
		read_hex("{\"type\":\"array\",\"items\":\"null\"}", "feffffffffffffffff01"),
		"too many values for the size of the data");
	assert_string_equal(read_hex("{\"type\":\"record\",\"name\":\"R\",\"fields\":["
				     "{\"name\":\"r\",\"type\":\"R\"}]}",
				     "") +
				    strlen(err.text) - strlen("nested deeper than 1024 levels"),
			    "nested deeper than 1024 levels");
	assert_string_equal(read_hex("\"null\"", "00"),
			    "trailing data: the value ends at byte 0 of 1");
}

static void schemas_that_java_accepts(void **state)
{
	(void)state;
	assert_string_equal(write_hex("/* a */ {\"type\": // b\n\"int\"} \n", "1"), "02");
	assert_string_equal(write_hex("{\"type\":\"int\",\"doc\":\"\\ud800\",\"\\u0000\":[1e999,"
				      "99999999999999999999]}",
				      "1"),
			    "02");
	assert_string_equal(write_hex("{\"type\":\"string\",\"type\":\"int\"}", "1"), "02");
	assert_both("{\"type\":\"array\",\"items\":[]}", "[]", "00");
	/* A name before its definition, a repeated definition, a leading dot. */
	assert_both(
		"{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"a\",\"type\":\"F\"},{"
		"\"name\":\"b\",\"type\":{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}}]}",
		"{\"a\":\"x\",\"b\":\"y\"}", "7879");
	assert_both("{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"a\",\"type\":{"
		    "\"type\":\"fixed\",\"name\":\"F\",\"size\":1}},{\"name\":\"b\",\"type\":{"
		    "\"type\":\"fixed\",\"name\":\"F\",\"size\":1}}]}",
		    "{\"a\":\"x\",\"b\":\"y\"}", "7879");
	assert_both("[{\"type\":\"fixed\",\"name\":\".F\",\"namespace\":\"n\",\"size\":1}]",
		    "{\"F\":\"x\"}", "0078");
	assert_string_equal(write_hex("{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":"
				      "\"a\",\"type\":\"float\",\"default\":\"1.5f\"}]}",
				      "{}"),
			    "0000c03f");
	assert_string_equal(write_hex("{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":"
				      "\"a\",\"type\":\"bytes\",\"default\":\"\\u0000\"}]}",
				      "{}"),
			    "0200");
}

static void values_that_java_accepts(void **state)
{
	const char *map = "{\"type\":\"map\",\"values\":\"int\"}";

	(void)state;
	assert_string_equal(write_hex("\"int\"", "1.0"), "02");
	assert_string_equal(write_hex("\"int\"", "-0.12e2"), "17");
	assert_string_equal(write_hex("\"int\"", "0e99999999999999999999"), "00");
	assert_string_equal(write_hex("\"long\"", "9007199254740993.0"), "8280808080808020");
	assert_string_equal(write_hex("\"double\"", "18446744073709551616"), "000000000000f043");
	/* Rounding to double first would give 1.0. */
	assert_string_equal(write_hex("\"float\"", "1.00000005960464477539062501"), "0100803f");
	assert_both(map, "{\"a\\u0000b\":1}", "02066100620200");
	assert_both(map, "{\"a\":1,\"a\":2}", "0402610202610400");
	assert_string_equal(write_hex("{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":"
				      "\"a\",\"type\":\"int\",\"aliases\":[\"old\"]}]}",
				      "{\"old\":1}"),
			    "02");
}

static void lossy_values_are_refused(void **state)
{
	const char *record = "{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"a\","
			     "\"type\":\"string\"}]}";

	(void)state;
	assert_string_equal(write_hex(record, "{\"a\":\"x\",\"a\":\"y\"}"),
			    "R: field a is given twice");
	assert_string_equal(write_hex(record, "{\"a\":\"\\ud800x\"}"),
			    "a: has an unpaired surrogate, which UTF-8 cannot encode");
	assert_string_equal(write_hex(record, "{\"a\\u0000\":\"x\"}"), "R has no field a\\u0000");
	assert_string_equal(
		write_hex("{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"A\"]}", "\"A\\u0000\""),
		"'A\\u0000' is not a symbol of E");
	assert_string_equal(write_hex("\"double\"", "\"NaN\\u0000\""),
			    "expected double, got a string");
	assert_string_equal(write_hex("\"int\"", "1.00000000000000000001"),
			    "expected int, got a fraction");
	assert_string_equal(write_hex("\"long\"", "9223372036854775808"),
			    "9223372036854775808 is too large for long");
	assert_string_equal(write_hex("\"double\"", "1e309"), "1e309 is too large for double");
	assert_string_equal(read_hex("\"long\"", "80808080808080808002"),
			    "the varint at byte 0 exceeds 64 bits");
}

static void an_edit_rounds_only_the_error_of_a_double(void **state)
{
	static const char *const refused[] = {
		"12.345",             /* a real fraction */
		"3.3333333333333335", /* still one with 15 digits */
		"1.0000000000000001", /* no double */
		"0.300000000000000044",
		"12345678901234.566", /* 15 digits would lose the last place */
	};
	const char *type =
		"{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":20,\"scale\":2}";
	struct given_numbers given = {0}, *edit = &given;

	(void)state;
	assert_string_equal(write_hex_as(edit, type, "468.28999999999996"), "00b6ed");
	assert_string_equal(write_hex_as(edit, type, "-0.30000000000000004"), "e2");
	assert_string_equal(write_hex_as(edit, type, "12345678901234.56"), "0462d53c8abac0");
	/* Adjacent doubles are more than a cent apart here. */
	assert_non_null(strstr(write_hex_as(edit, type, "123456789012345.67"), "are uncertain"));
	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		assert_non_null(strstr(write_hex_as(edit, type, refused[i]), "would be rounded"));
	assert_non_null(strstr(write_hex(type, "468.28999999999996"), "would be rounded"));
	given_numbers_add(edit, STR_LIT("[\"4.6828999999999996E2\",0.1,-1234567890123.456]"));
	assert_non_null(strstr(write_hex_as(edit, type, "1234567890123.456"), "would be rounded"));
	assert_non_null(strstr(write_hex_as(edit, type, "468.28999999999996"), "would be rounded"));
	assert_string_equal(write_hex_as(edit, type, "-0.30000000000000004"), "e2");
	given_numbers_fini(edit);
}

static void decimals(void **state)
{
	const char *bytes =
		"{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":9,\"scale\":2}";
	const char *fixed = "{\"type\":\"fixed\",\"name\":\"F\",\"size\":3,\"logicalType\":"
			    "\"decimal\",\"precision\":9}";
	const char *field = "{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"price\","
			    "\"type\":[\"null\",{\"type\":\"bytes\",\"logicalType\":\"decimal\","
			    "\"precision\":9,\"scale\":2}],\"default\":\"123\"}]}";

	(void)state;
	assert_string_equal(write_hex(bytes, "12.34"), "04d2");
	assert_string_equal(write_hex(bytes, "-1.280"), "80");
	assert_string_equal(write_hex(bytes, "1.28"), "0080");
	assert_string_equal(write_hex(bytes, "-0.0"), "00");
	assert_string_equal(write_hex(fixed, "-1e2"), "ffff9c");
	assert_string_equal(write_hex(field, "{\"price\":12.34}"), "020404d2");
	assert_string_equal(write_hex(bytes, "12.345"),
			    "12.345 would be rounded: the decimal has scale 2");
	assert_string_equal(write_hex(bytes, "1e7"),
			    "1e7 is too large for a decimal of precision 9 and scale 2");
	assert_string_equal(write_hex(fixed, "8388608"),
			    "8388608 is too large for the 3 bytes of F");
	assert_string_equal(write_hex(field, "{\"price\":\"12.34\"}"),
			    "price: the string \"12.34\" would be stored as the bytes of a "
			    "decimal: give --decimal-bytes if it comes from a consumer, or else "
			    "the number without quotes");
	/* It must not become a map with the key "bytes". */
	assert_non_null(strstr(write_hex("[{\"type\":\"bytes\",\"logicalType\":\"decimal\"},"
					 "{\"type\":\"map\",\"values\":\"string\"}]",
					 "{\"bytes\":\"1.5\"}"),
			       "would be stored as the bytes"));
	assert_non_null(strstr(write_hex(fixed, "\"100\""), "would be stored as the bytes"));
	assert_non_null(strstr(write_hex(bytes, "\"1e2\""), "would be stored as the bytes"));
	assert_non_null(strstr(write_hex(bytes, "\"5\""), "would be stored as the bytes"));
	assert_non_null(strstr(write_hex(bytes, "\"12345\""), "would be stored as the bytes"));
	/* Bytes that happen to spell a number survive a round trip, and a default is bytes. */
	assert_both(bytes, "\"\\u0031.5\"", "312e35");
	assert_string_equal(write_hex(bytes, "\"\\u0035\""), "35");
	assert_string_equal(write_hex(field, "{}"), "0206313233");
}

static void text_is_not_taken_for_a_decimal(void **state)
{
	static const char *const texts[] = {
		"\"1,234.50\"", "\"$12.34\"",       "\" 12.34\"", "\"12.\"",       "\"12.34\\n\"",
		"\"(12.34)\"",  "\"\\u00a312.34\"", "\"12.5%\"",  "\"USD 12.34\"", "\".25\""};
	const char *wide = "{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":38}";
	const char *narrow = "{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":9}";

	(void)state;
	for (unsigned i = 0; i < ARRAY_LEN(texts); i++) {
		if (!strstr(write_hex(wide, texts[i]), "would be stored as the bytes"))
			fail_msg("%s was accepted", texts[i]);
	}
	assert_non_null(strstr(write_hex(narrow, "\"unknown\""), "would be stored as the bytes"));
	assert_both(narrow, "\"\\u0075nknown\"", "756e6b6e6f776e");
	assert_both(wide, "\"\xc2\xa3\\u0031\\n\"", "a3310a");
	assert_both(narrow, "\"a1z\"", "61317a");
	assert_both(narrow, "\"$5\"", "2435");
}

static void a_number_takes_the_branch_that_holds_it(void **state)
{
	const char *reals = "[\"float\",\"double\"]";

	(void)state;
	assert_string_equal(write_hex(reals, "1.5"), "000000c03f");
	assert_string_equal(write_hex(reals, "16777217"), "020000001000007041");
	assert_string_equal(write_hex(reals, "0.1"), "029a9999999999b93f");
	assert_string_equal(write_hex("[\"double\",\"long\"]", "9007199254740993"),
			    "028280808080808020");
	assert_string_equal(write_hex("[\"double\",\"long\"]", "9007199254740993.0"),
			    "028280808080808020");
	assert_string_equal(write_hex("[\"int\",\"double\"]", "1.0"), "02000000000000f03f");
	assert_string_equal(write_hex("[\"null\",\"float\"]", "0.1"), "02cdcccc3d");
	assert_string_equal(
		write_hex("[\"null\",\"float\"]", "16777217"),
		"16777217 would be rounded as a float: write {\"float\":...} to allow that");
	assert_string_equal(write_hex("[\"null\",\"float\"]", "{\"float\":16777217}"),
			    "020000804b");
	assert_string_equal(write_hex("[{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":"
				      "\"x\",\"type\":\"int\"}]},{\"type\":\"record\",\"name\":"
				      "\"B\",\"fields\":[{\"name\":\"x\",\"type\":\"float\"}]}]",
				      "{\"x\":1.0}"),
			    "020000803f");
}

/* `inner`, wrapped `count` times. */
static const char *nested(const char *before, const char *inner, const char *after, unsigned count)
{
	static char text[32768];
	char *end = text;

	for (unsigned i = 0; i < count; i++)
		end = stpcpy(end, before);
	end = stpcpy(end, inner);
	for (unsigned i = 0; i < count; i++)
		end = stpcpy(end, after);
	return text;
}

/* Would not terminate if each level multiplied the work. */
static void nested_unions_take_polynomial_time(void **state)
{
	const char *optional = "{\"type\":\"record\",\"name\":\"R\",\"fields\":[{\"name\":\"c\","
			       "\"type\":[\"null\",\"R\"]}]}";
	const char *rivals =
		"[{\"type\":\"record\",\"name\":\"A\",\"fields\":[{\"name\":\"c\",\"type\":["
		"\"null\",\"A\",\"B\"]},{\"name\":\"t\",\"type\":\"int\"}]},{\"type\":\"record\","
		"\"name\":\"B\",\"fields\":[{\"name\":\"c\",\"type\":[\"null\",\"A\",\"B\"]},{"
		"\"name\":\"t\",\"type\":\"boolean\"}]}]";

	(void)state;
	assert_int_equal(strspn(write_hex(optional, nested("{\"c\":", "null", "}", 500)), "02"),
			 2 * 500);
	assert_int_equal(
		strspn(write_hex(rivals, nested("{\"c\":", "null", ",\"t\":true}", 300)), "0124"),
		2 * 601);
	assert_non_null(strstr(write_hex(rivals, nested("{\"c\":", "7", ",\"t\":true}", 300)),
			       "matches no branch"));
}

static void nesting_as_deep_as_jackson_allows(void **state)
{
	struct avro_schema *s =
		schema_of(nested("{\"type\":\"array\",\"items\":", "\"int\"", "}", 1000));
	struct out bytes, json;
	const char *text = nested("[", "1", "]", 1000);

	(void)state;
	out_init(&bytes, 4096);
	out_init(&json, 4096);
	assert_int_equal(avro_write(s, AVRO_DECIMALS_CHECKED, str_of(text), &bytes, &err), 0);
	assert_int_equal(avro_read(s, AVRO_STYLE_STANDARD,
				   (struct slice){.data = bytes.data, .len = bytes.len}, &json,
				   &err),
			 0);
	assert_true(str_is((struct str){(const char *)json.data, json.len}, text));
	out_fini(&bytes);
	out_fini(&json);
	avro_schema_free(s);
}

static void long_names_are_refused(void **state)
{
	const char *before = "{\"type\":\"fixed\",\"size\":1,\"name\":\"F\",\"namespace\":\"";
	struct avro_schema *s = avro_schema_new();
	char text[AVRO_NAME_BYTES_MAX + 64];

	(void)state;
	snprintf(text, sizeof(text), "%s%0*d\"}", before, AVRO_NAME_BYTES_MAX - 2, 0);
	assert_int_equal(avro_schema_add(s, str_of(text), &err), 0);
	snprintf(text, sizeof(text), "%s%0*d\"}", before, AVRO_NAME_BYTES_MAX - 1, 0);
	assert_int_equal(avro_schema_add(s, str_of(text), &err), E_INVALID);
	assert_non_null(strstr(err.text, "is longer than 1024 bytes"));
	avro_schema_free(s);
}

/* Would take minutes if each branch were compared with all others. */
static void wide_union(void **state)
{
	struct avro_schema *s = avro_schema_new();
	struct out text;

	(void)state;
	out_init(&text, SIZE_MAX / 2);
	out_text(&text, "[");
	for (unsigned i = 0; i < 200000; i++)
		out_printf(&text, "\"T%u\",", i);
	out_text(&text, "\"T7\"]");
	assert_int_equal(avro_schema_add(s, (struct str){(const char *)text.data, text.len}, &err),
			 E_INVALID);
	assert_string_equal(err.text, "a union has T7 twice");
	out_fini(&text);
	avro_schema_free(s);
}

/* 600 kB of text that repeats a namespace of 1 kB. */
static void memory_is_bounded(void **state)
{
	struct avro_schema *s = avro_schema_new();
	struct out text;

	(void)state;
	out_init(&text, SIZE_MAX / 2);
	out_printf(&text, "{\"type\":\"record\",\"name\":\"n%01000d.R\",", 0);
	out_text(&text, "\"fields\":[{\"name\":\"f\",\"type\":[");
	for (unsigned i = 0; i < 150000; i++)
		out_text(&text, "\"a\",");
	out_text(&text, "\"a\"]}]}");
	assert_int_equal(avro_schema_add(s, (struct str){(const char *)text.data, text.len}, &err),
			 E_INVALID);
	assert_non_null(strstr(err.text, "needs more than 128 MiB"));
	out_fini(&text);
	avro_schema_free(s);
}

static bool is_lossless(const char *schema, struct str json)
{
	struct avro_schema *s = schema_of(schema);
	struct out bytes;
	int rc;

	out_init(&bytes, 1 << 20);
	assert_int_equal(avro_write(s, AVRO_DECIMALS_CHECKED, json, &bytes, &err), 0);
	rc = avro_write_lossless(s, AVRO_DECIMALS_CHECKED, json, &bytes, &err);
	out_fini(&bytes);
	avro_schema_free(s);
	return rc == 0;
}

static void lossless_writing_refuses_only_what_reads_back_differently(void **state)
{
	static const struct {
		const char *schema, *json;
		bool is_lossless;
	} cases[] = {
		{"\"float\"", "1234567.89", false},
		{"\"float\"", "1234567.90", true},
		{"\"float\"", "16777217", false},
		{"\"float\"", "1e-60", false},
		{"\"float\"", "-0", true},
		{"\"float\"", "\"-INF\"", true},
		{"\"float\"", "0.10000000000000001", true},
		{"\"double\"", "0.10000000000000001", true},
		{"\"double\"", "5e-324", true},
		{"\"double\"", "12345678901234567000", true},
		{"\"double\"", "9007199254740993", false},
		{"[\"null\",\"float\"]", "{\"float\":1234567.89}", false},
		{"[\"float\",\"double\"]", "1234567.89", true},
		{"{\"type\":\"record\",\"name\":\"R\",\"fields\":["
		 "{\"name\":\"a\",\"type\":\"float\",\"default\":1234567.89}]}",
		 "{}", true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (is_lossless(cases[i].schema, str_of(cases[i].json)) != cases[i].is_lossless)
			fail_msg("%s as %s", cases[i].json, cases[i].schema);
	/* Whatever the reader prints, for bit patterns spread over the whole range. */
	for (unsigned long long i = 0; i < 2000; i++) {
		char hex[17];

		snprintf(hex, sizeof(hex), "%016llx", i * 0x9e3779b97f4a7c15);
		assert_true(is_lossless("\"double\"", str_of(read_hex("\"double\"", hex))));
		assert_true(is_lossless("\"float\"", str_of(read_hex("\"float\"", hex + 8))));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(scalars),
		cmocka_unit_test(strings),
		cmocka_unit_test(numbers_that_do_not_fit),
		cmocka_unit_test(complex_types),
		cmocka_unit_test(records),
		cmocka_unit_test(unwanted_fields_are_validated_but_not_printed),
		cmocka_unit_test(unions),
		cmocka_unit_test(references),
		cmocka_unit_test(names_that_avro_does_not_allow),
		cmocka_unit_test(bad_schemas),
		cmocka_unit_test(cut_and_giant),
		cmocka_unit_test(schemas_that_java_accepts),
		cmocka_unit_test(values_that_java_accepts),
		cmocka_unit_test(lossy_values_are_refused),
		cmocka_unit_test(decimals),
		cmocka_unit_test(an_edit_rounds_only_the_error_of_a_double),
		cmocka_unit_test(text_is_not_taken_for_a_decimal),
		cmocka_unit_test(a_number_takes_the_branch_that_holds_it),
		cmocka_unit_test(lossless_writing_refuses_only_what_reads_back_differently),
		cmocka_unit_test(nested_unions_take_polynomial_time),
		cmocka_unit_test(nesting_as_deep_as_jackson_allows),
		cmocka_unit_test(long_names_are_refused),
		cmocka_unit_test(wide_union),
		cmocka_unit_test(memory_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
