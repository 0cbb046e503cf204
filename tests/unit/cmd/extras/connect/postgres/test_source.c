/* If these fail: the PostgreSQL source misreads a message, gives a column another value than
 * Debezium's, or resumes at the wrong event. */
#include "unit/support.h"

#include "base/mem.h"
#include "cmd/extras/connect/postgres/source/position.h"
#include "cmd/extras/connect/postgres/source/types.h"
#include "cmd/extras/connect/postgres/source/visibility.h"

#define XLOG_DATA \
	"w\0\0\0\1\0\0\0\2" \
	"\0\0\0\0\0\0\0\0" \
	"\0\0\0\0\0\0\0\0"
#define NUMERIC(precision, scale) (((precision) << 16 | ((scale) & 0x7ff)) + 4)

static struct err err;
static struct arena arena;
static struct cdc_modes modes;
static struct cdc_converter converter;

static int setup(UNUSED void **state)
{
	arena_init(&arena);
	modes = (struct cdc_modes){.money_scale = 2, .placeholder = STR_LIT("ab")};
	converter = (struct cdc_converter){&modes, data_schema_pool_new(), &arena,
					   .server_money_scale = 2};
	out_init(&converter.scratch, SIZE_MAX);
	return 0;
}

static int teardown(UNUSED void **state)
{
	out_fini(&converter.scratch);
	data_schema_pool_free(converter.pool);
	arena_fini(&arena);
	return 0;
}

/* ---- Messages -------------------------------------------------------------------------------- */

/* Also checks that no shorter and no longer message is accepted. */
static struct pgoutput_message decoded(struct str bytes)
{
	struct pgoutput_message message;

	for (size_t len = 1; len <= bytes.len + 1; len++) {
		char *copy = xmemdup(bytes.data, len);
		int rc = pgoutput_decode((struct str){copy, len}, &arena, &message, &err);

		free(copy);
		assert_int_equal(rc, len == bytes.len ? 0 : E_CORRUPT);
	}
	assert_int_equal(pgoutput_decode(bytes, &arena, &message, &err), 0);
	return message;
}

static void test_transaction_messages(UNUSED void **state)
{
	struct pgoutput_message m =
		decoded(STR_LIT(XLOG_DATA "B\0\0\0\0\0\0\1\0\0\0\0\0\0\0\0\5\xff\xff\xff\xfe"));

	assert_int_equal(m.lsn, 0x100000002);
	assert_int_equal(m.commit_lsn, 256);
	assert_int_equal(m.commit_us, 946684800000005);
	assert_int_equal(m.xid, UINT32_MAX - 1);
	m = decoded(STR_LIT(XLOG_DATA "C\0\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\0"));
	assert_int_equal(m.lsn, 7);
	m = decoded(STR_LIT(XLOG_DATA "O\0\0\0\0\0\0\0\3east\0"));
	assert_string_equal(m.name, "east");
	m = decoded(STR_LIT(XLOG_DATA "M\1\0\0\0\0\0\0\0\4p\0\0\0\0\2hi"));
	assert_true(m.is_transactional && m.lsn == 4 && str_is(m.content, "hi"));
	m = decoded(STR_LIT("k\0\0\0\0\0\0\0\6\0\0\0\0\0\0\0\0\1"));
	assert_true(m.type == PGOUTPUT_KEEPALIVE && m.lsn == 6 && m.wants_reply);
}

static void test_table_messages(UNUSED void **state)
{
	struct pgoutput_message m =
		decoded(STR_LIT(XLOG_DATA "R\0\0\0\7s\0t\0d\0\1\1id\0\0\0\0\x17\xff\xff\xff\xff"));

	assert_true(m.relation_oid == 7 && m.identity == 'd' && m.count == 1);
	assert_string_equal(m.columns[0].name, "id");
	assert_true(m.columns[0].is_identity && m.columns[0].type_oid == 23);
	assert_int_equal(m.columns[0].typmod, -1);
	m = decoded(STR_LIT(XLOG_DATA "U\0\0\0\7K\0\2t\0\0\0\1xnN\0\2t\0\0\0\0u"));
	assert_true(str_is(m.before.cells[0].text, "x"));
	assert_null(m.before.cells[1].text.data);
	assert_non_null(m.after.cells[0].text.data);
	assert_true(m.after.cells[1].is_unchanged);
	m = decoded(STR_LIT(XLOG_DATA "D\0\0\0\7O\0\0"));
	assert_true(m.before.cells && !m.after.cells);
	m = decoded(STR_LIT(XLOG_DATA "T\0\0\0\2\0\0\0\0\7\0\0\0\6"));
	assert_true(m.count == 2 && m.truncated_oids[1] == 6);
	assert_int_equal(
		pgoutput_decode(STR_LIT(XLOG_DATA "T\xff\xff\xff\xff\0"), &arena, &m, &err),
		E_CORRUPT);
}

static void test_copy_lines(UNUSED void **state)
{
	char line[] = "a\\tb\\\\N\\n\t\\N\t\n", too_few[] = "a\tb\n", too_many[] = "a\tb\tc\td\n";
	struct cdc_cell cells[3];
	struct cdc_tuple row = {cells, .count = 3};

	assert_int_equal(cdc_copy_split(line, strlen(line), &row, &err), 0);
	assert_true(str_is(cells[0].text, "a\tb\\N\n"));
	assert_null(cells[1].text.data);
	assert_true(cells[2].text.data && cells[2].text.len == 0);
	assert_int_equal(cdc_copy_split(too_few, strlen(too_few), &row, &err), E_CORRUPT);
	assert_int_equal(cdc_copy_split(too_many, strlen(too_many), &row, &err), E_CORRUPT);
}

/* ---- Types ----------------------------------------------------------------------------------- */

/* A name that begins with '_' is that of an array. */
static struct cdc_codec codec_of(const char *name, int32_t typmod)
{
	const struct cdc_type type = {name, name + (*name == '_'), NULL, typmod, *name == '_'};
	struct cdc_codec codec;

	assert_int_equal(cdc_codec_init(&codec, &converter, &type, &err), 0);
	return codec;
}

static const char *printed(bool is_converted, const struct data_value *value)
{
	if (!is_converted)
		return "none";
	data_value_format(value, &converter.scratch);

	const char *text =
		arena_printf(&arena, "%.*s", (int)converter.scratch.len,
			     converter.scratch.len ? (char *)converter.scratch.data : "");

	out_reset(&converter.scratch);
	return text;
}

static const char *converted(const char *name, int32_t typmod, const char *text)
{
	const struct cdc_codec codec = codec_of(name, typmod);
	struct data_value value;

	return printed(cdc_convert(&converter, &codec, str_of(text), &value), &value);
}

static void test_default_modes(UNUSED void **state)
{
	static const struct {
		const char *type;
		int32_t typmod;
		const char *text, *expected;
	} cases[] = {
		{"int2", -1, "-32768", "-32768"},
		{"int2", -1, "32768", "none"},
		{"float4", -1, "1.1", "1.1"},
		{"float8", -1, "-Infinity", "-Infinity"},
		{"numeric", NUMERIC(6, 2), "-1.5", "-1.50"},
		{"numeric", NUMERIC(2, -3), "12000", "1.2E+4"},
		{"numeric", NUMERIC(6, 2), "NaN", "none"},
		{"numeric", -1, "1.500", "Struct{scale=1,value=Dw==}"},
		{"numeric", -1, "1000.0", "Struct{scale=0,value=A+g=}"},
		{"money", -1, "-$92,233,720,368,547,758.08", "-92233720368547758.08"},
		{"money", -1, "(1.234,50 kr)", "-1234.50"},
		{"bit", 1, "1", "true"},
		{"bit", -1, "101", "none"},
		{"bit", 10, "1000000011", "AwI="},
		{"bytea", -1, "\\x00fffe5c0a", "AP/+XAo="},
		{"date", -1, "1969-12-31", "-1"},
		{"date", -1, "0001-02-29 BC", "-719469"},
		{"date", -1, "infinity", "2146033979"},
		{"date", -1, "-infinity", "-2147472691"},
		{"time", -1, "24:00:00", "86400000000"},
		{"time", 3, "01:02:03.4", "3723400"},
		{"timetz", -1, "23:30:00.12-02:30", "02:00:00.12Z"},
		{"timestamp", -1, "1969-12-31 23:59:59.999999", "-1"},
		{"timestamp", 3, "1969-12-31 23:59:59.5", "-500"},
		{"timestamp", -1, "294276-12-31 23:59:59", "9223372036854775807"},
		{"timestamp", -1, "infinity", "9223372036854775807"},
		{"timestamptz", -1, "2024-03-01 01:14:15.1+05", "2024-02-29T20:14:15.100000Z"},
		{"timestamptz", 0, "0044-03-15 10:00:00+00 BC", "-0043-03-15T10:00:00Z"},
		{"interval", -1, "1 year 2 mons 3 days 04:05:06.78", "37091106780000"},
		{"interval", -1, "-1 mons +2 days -00:00:01.5", "-2457001500000"},
		{"interval", -1, "00:00:01.000001", "1000001"},
		{"interval", -1, "178000000 years", "none"},
		{"hstore", -1, "\"b\"=>NULL, \"a\"=>\"\\\"\"", "{\"a\":\"\\\"\",\"b\":null}"},
		{"_int4", -1, "[0:2]={1,NULL,-3}", "[1, null, -3]"},
		{"_int4", -1, "{{1},{2}}", "none"},
		{"_int4", -1, "{1", "none"},
		{"_text", -1, "{\"NULL\",\"\",\"a\\\\,}\",b}", "[NULL, , a\\,}, b]"},
		{"point", -1, "(1.5,-2)", "Struct{x=1.5,y=-2.0,wkb=AQEAAAAAAAAAAAD4PwAAAAAAAADA}"},
		{"geometry", -1, "0107000020E610000000000000",
		 "Struct{wkb=AQcAACDmEAAAAAAAAA==,srid=4326}"},
		{"geography", -1, "010700000000000000", "Struct{wkb=AQcAAAAAAAAA}"},
		{"vector", 2, "[1,-0.5]", "[1.0, -0.5]"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(converted(cases[i].type, cases[i].typmod, cases[i].text),
				    cases[i].expected);
}

static void test_other_modes(UNUSED void **state)
{
	const char *huge = arena_printf(&arena, "-1%0*d.5", 30000, 0);

	modes.decimal = CDC_DECIMAL_STRING;
	assert_true(strcmp(converted("numeric", -1, huge), huge) == 0);
	assert_string_equal(converted("numeric", -1, "0.00000001000"), "0.00000001000");
	assert_string_equal(converted("numeric", -1, "-Infinity"), "NEGATIVE_INFINITY");
	modes.decimal = CDC_DECIMAL_DOUBLE;
	assert_string_equal(converted("money", -1, "$1,234.56"), "1234.56");
	modes.binary = CDC_BINARY_BASE64_URL;
	assert_string_equal(converted("bytea", -1, "\\x00fffe"), "AP_-");
	modes.is_interval_string = true;
	assert_string_equal(converted("interval", -1, "-100:00:10"), "P0Y0M0DT-100H0M-10S");
	modes.time = CDC_TIME_ADAPTIVE_MICROS;
	assert_string_equal(converted("time", 0, "00:00:01"), "1000000");
	assert_string_equal(converted("timestamp", 0, "1970-01-01 00:00:01"), "1000");
	modes.time = CDC_TIME_NANOS;
	assert_string_equal(converted("timestamp", 0, "1970-01-01 00:00:01"), "1000000000");
	assert_string_equal(converted("timestamp", 0, "9999-01-01 00:00:00"), "none");
	modes.time = CDC_TIME_ISO;
	assert_string_equal(converted("date", -1, "2024-02-29"), "2024-02-29Z");
}

static void test_defaults_and_placeholders(UNUSED void **state)
{
	static const char *const cases[][3] = {
		{"int4", "nextval('t_id_seq'::regclass)", "0"},
		{"int4", "'-5'::integer", "-5"},
		{"int4", "(1 + 2)", "none"},
		{"text", "'it''s'::text", "it's"},
		{"uuid", "(('0'::text || f()))::uuid", "none"},
		{"uuid", "gen_random_uuid()", "00000000-0000-0000-0000-000000000000"},
		{"bool", "('test'::text = USER)", "false"},
		{"bool", "true", "true"},
		{"varchar", "NULL::character varying", "none"},
		{"timestamptz", "CURRENT_TIMESTAMP", "1970-01-01T00:00:00.000000Z"},
		{"_int4", "'{1}'::integer[]", "none"},
	};
	struct cdc_codec codec;
	struct data_value value;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		codec = codec_of(cases[i][0], -1);
		assert_string_equal(
			printed(cdc_convert_default(&converter, &codec, cases[i][1], &value),
				&value),
			cases[i][2]);
	}
	codec = codec_of("_int8", -1);
	assert_string_equal(printed(cdc_convert_unchanged(&converter, &codec, &value), &value),
			    "[97, 98]");
	codec = codec_of("vector", -1);
	assert_string_equal(printed(cdc_convert_unchanged(&converter, &codec, &value), &value),
			    "[97.0, 98.0]");
	codec = codec_of("_uuid", -1);
	assert_string_equal(printed(cdc_convert_unchanged(&converter, &codec, &value), &value),
			    "[187ef443-6122-31cc-af40-dc2b92f0eba0]");
	codec = codec_of("numeric", NUMERIC(6, 2));
	assert_false(cdc_convert_unchanged(&converter, &codec, &value));
}

static void test_optional_shapes(UNUSED void **state)
{
	static const char *const optional[] = {"geometry", "polygon", "box", "circle", "line"};

	for (size_t i = 0; i < ARRAY_LEN(optional); i++)
		assert_true(codec_of(optional[i], -1).schema->is_optional);
	assert_false(codec_of("point", -1).schema->is_optional);
	assert_false(codec_of("geography", -1).schema->is_optional);
}

/* ---- Positions ------------------------------------------------------------------------------- */

static struct cdc_position loaded(const char *text, int expected_rc)
{
	struct cdc_position position = {0};
	json_t *offset = json_loads(text, 0, NULL);

	assert_int_equal(cdc_position_load(&position, offset, &err), expected_rc);
	json_decref(offset);
	return position;
}

static void test_offsets_round_trip(UNUSED void **state)
{
	/* The first four are Debezium's. */
	static const char *const offsets[] = {
		"{\"lsn\":5,\"txId\":7,\"ts_usec\":1}",
		"{\"last_snapshot_record\":true,\"lsn\":5,\"txId\":7,\"ts_usec\":1,"
		"\"snapshot\":\"INITIAL\",\"snapshot_completed\":true}",
		"{\"lsn_proc\":5,\"lsn_events_processed\":2,\"messageType\":\"INSERT\","
		"\"lsn_commit\":9,\"lsn\":5,\"txId\":7,\"ts_usec\":1}",
		"{\"lsn_proc\":9,\"messageType\":\"COMMIT\",\"lsn_commit\":9,\"lsn\":9,\"txId\":7,"
		"\"ts_usec\":1}",
		"{\"last_snapshot_record\":false,\"lsn_proc\":9,\"messageType\":\"COMMIT\","
		"\"lsn_commit\":9,\"lsn\":9,\"ts_usec\":1,\"snapshot\":\"INITIAL\","
		"\"snapshot_completed\":false,\"kavka_last_commit\":0}",
		"{\"lsn\":5,\"ts_usec\":1,\"incremental_snapshot_collections\":"
		"\"[{\\\"incremental_snapshot_collections_id\\\":\\\"s.t\\\"}]\","
		"\"kavka_incremental_cursor\":\"{\\\"last\\\":[\\\"1\\\"]}\"}",
	};

	for (size_t i = 0; i < ARRAY_LEN(offsets); i++) {
		struct cdc_position position = loaded(offsets[i], 0);
		char *text = cdc_position_dump(&position);

		assert_string_equal(text, offsets[i]);
		free(text);
		cdc_position_fini(&position);
	}
	assert_int_equal(loaded("{\"lsn\":5,\"snapshot\":true}", 0).snapshot,
			 CDC_SNAPSHOT_INCOMPLETE);
	loaded("{}", E_INVALID);
	loaded("{\"lsn\":5,\"incremental_snapshot_collections\":\"[1]\"}", E_INVALID);
	loaded("{\"lsn\":5,\"lsn_commit\":\"9\"}", E_INVALID);
}

static void test_position_within_transaction(UNUSED void **state)
{
	struct cdc_position at = loaded("{\"lsn\":5,\"lsn_commit\":9,\"txId\":7,"
					"\"messageType\":\"INSERT\",\"lsn_events_processed\":2}",
					0);

	assert_int_equal(at.resume_lsn, 9);
	assert_true(cdc_position_covers(&at, 7, (struct cdc_event_id){4, 8}));
	assert_true(cdc_position_covers(&at, 7, (struct cdc_event_id){5, 2}));
	assert_false(cdc_position_covers(&at, 7, (struct cdc_event_id){5, 3}));
	assert_false(cdc_position_covers(&at, 8, (struct cdc_event_id){4, 1}));

	/* The change that follows a logical message has its LSN. */
	const struct pgoutput_message insert = {PGOUTPUT_INSERT, .lsn = 5};

	at = loaded("{\"lsn\":5,\"txId\":7,\"messageType\":\"MESSAGE\",\"lsn_events_processed\":1}",
		    0);
	assert_true(cdc_position_covers(&at, 7, at.event));
	assert_false(cdc_position_covers(&at, 7, cdc_event_next(at.event, &insert)));
	at = loaded("{\"lsn\":5,\"lsn_commit\":3,\"txId\":7,\"messageType\":\"BEGIN\"}", 0);
	assert_false(cdc_position_covers(&at, 7, (struct cdc_event_id){5, 1}));
}

static void test_visibility(UNUSED void **state)
{
	struct cdc_visibility visibility = {0};

	/* The ids wrap around between xmin and xmax. */
	assert_true(cdc_visibility_parse("4294967290:4294967306:4294967290,4294967301", &arena,
					 &visibility));
	assert_true(cdc_visibility_includes(&visibility, 4294967289));
	assert_false(cdc_visibility_includes(&visibility, 4294967290));
	assert_true(cdc_visibility_includes(&visibility, 4294967291));
	assert_false(cdc_visibility_includes(&visibility, 5));
	assert_true(cdc_visibility_includes(&visibility, 9));
	assert_false(cdc_visibility_includes(&visibility, 10));

	assert_true(cdc_visibility_parse("5:9:", &arena, &visibility));
	assert_true(cdc_visibility_includes(&visibility, 6));
	visibility.is_standby = true;
	assert_true(cdc_visibility_includes(&visibility, 4));
	assert_false(cdc_visibility_includes(&visibility, 6));

	assert_false(cdc_visibility_parse("5", &arena, &visibility));
	assert_false(cdc_visibility_parse("5:9:x", &arena, &visibility));
}

static void test_notices(UNUSED void **state)
{
	assert_true(pgoutput_is_missing_publication(
		"WARNING:  55000: skipped loading publication \"p\"\n"
		"LOCATION:  LoadPublications, pgoutput.c:1800\n"));
	assert_false(pgoutput_is_missing_publication(
		"WARNING:  55000: replication slot \"s\" does not have active_pid\n"
		"LOCATION:  StandbySlotsHaveCaughtup, slot.c:2900\n"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_transaction_messages),
		TEST(test_table_messages),
		TEST(test_copy_lines),
		TEST(test_default_modes),
		TEST(test_other_modes),
		TEST(test_defaults_and_placeholders),
		TEST(test_optional_shapes),
		TEST(test_offsets_round_trip),
		TEST(test_position_within_transaction),
		TEST(test_visibility),
		TEST(test_notices),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
