/* CSV as spreadsheets save it must give the records that it shows, or an error that names the line;
 * and what the writer prints must read back as the same values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "format/csv_format.h"
#include "format/csv_record.h"
#include "output/print.h"

#define ROW_BYTES_MAX 200

struct reading {
	struct csv_reader_options reader;
	struct csv_record_options records;
	size_t head_len; /* of the input that decides the types; 0: all */
};

static struct out result;

static const char *result_text(void)
{
	out_byte(&result, '\0');
	return (const char *)result.data;
}

static void add_record(struct csv_records *records, const struct line_record *r, int rc)
{
	if (records->warning)
		out_printf(&result, "(%s)", records->warning);
	records->warning = NULL;
	if (rc <= 0)
		return;
	if (r->key.data)
		out_printf(&result, "%.*s=", (int)r->key.len, (const char *)r->key.data);
	out_bytes(&result, r->value.data, r->value.len);
}

static int read_pass(struct reading how, struct csv_records *records, struct str input,
		     size_t block_len, struct err *err)
{
	struct csv_reader reader;
	int rc = 0;

	out_reset(&result);
	how.reader.row_bytes_max = ROW_BYTES_MAX;
	csv_reader_init(&reader, &how.reader);
	while (rc >= 0) {
		size_t len = MIN(block_len, input.len);
		struct line_record record;
		struct csv_row row;

		rc = csv_reader_next(&reader, &row, err);
		if (rc == 0)
			break;
		if (rc > 0) {
			rc = csv_records_parse(records, &row, &record, err);
			add_record(records, &record, rc);
		} else if (rc == E_AGAIN) {
			csv_reader_feed(&reader, (struct str){input.data, len});
			if (len == 0)
				csv_reader_end(&reader);
			input = (struct str){input.data + len, input.len - len};
			rc = 0;
		}
	}
	csv_reader_fini(&reader);
	return rc;
}

/* The records of the last pass as KEY=VALUE, warnings in parentheses, then the error. */
static const char *read_in_blocks(struct reading how, struct str input, size_t block_len)
{
	const struct str head = {input.data, how.head_len ? how.head_len : input.len};
	struct csv_records records;
	struct err err = {0};

	out_reset(&result);
	if (csv_records_init(&records, &how.records, &err) == 0 &&
	    read_pass(how, &records, head, block_len, &err) == 0) {
		out_reset(&result);
		if (csv_records_rewind(&records, &err) == 0)
			read_pass(how, &records, input, block_len, &err);
	}
	out_text(&result, err.text);
	csv_records_fini(&records);
	return result_text();
}

/* An expected text that ends in "..." is a prefix. */
static void assert_matches(const char *text, const char *expected)
{
	size_t len = strlen(expected);

	if (len < 3 || strcmp(expected + len - 3, "...") != 0 ||
	    strncmp(text, expected, len - 3) != 0)
		assert_string_equal(text, expected);
}

static void assert_read(struct reading how, struct str input, const char *expected)
{
	assert_matches(read_in_blocks(how, input, SIZE_MAX), expected);
	assert_matches(read_in_blocks(how, input, 1), expected);
}

#define READS(input, expected, ...) \
	assert_read((struct reading){__VA_ARGS__}, STR_LIT(input), expected)
#define PLAIN .reader = {0}

static void every_dialect_gives_the_same_record(void **state)
{
	const char *same = "{\"a\":1,\"b\":\"é\"}";

	(void)state;
	READS("a,b\n1,é\n", same, PLAIN);
	READS("a;b\r\n1;é\r\n;\r\n", same, PLAIN);
	READS("\n \na\tb\r\r1\té", same, PLAIN);
	READS("sep=:\r\na:b\r\n1:é", same, PLAIN);
	READS("\"a\",\"b\"\n\"1\",\"é\"\n\"\",\"\"\n", same, PLAIN);
	READS("a, b\n1, \"é\" \n", same, PLAIN);
	READS(" a ,b,,\n1,é,,,\n", same, PLAIN);
	READS("Title\r\n\"x\r\na;b\r\n1;é", same, .reader.skip_lines = 2);
	READS("1,é", same, .records.columns = "a,b");
	READS("", "", PLAIN);
}

static void quotes_hold_delimiters_and_line_breaks(void **state)
{
	(void)state;
	READS("\"a;\nb\",c\n\"x,\"\"y\"\"\r\nz\",5\" disk",
	      "{\"a;\\nb\":\"x,\\\"y\\\"\\r\\nz\",\"c\":\"5\\\" disk\"}", PLAIN);
	READS("a;b, c\n1;2", "{\"a\":1,\"b, c\":2}", PLAIN);
}

static void cells_keep_their_digits(void **state)
{
	static const char *const typed[] = {"number", "b=string"}, *const by_cell[] = {"auto"};

	(void)state;
	READS("a\n007\n+420123\n12E3\n9007199254740993\n-1.50\n1e-7\n\"5\"\nTRUE\n[1]\n\"\"\n'=1\n'"
	      "a",
	      "{\"a\":\"007\"}{\"a\":\"+420123\"}{\"a\":\"12E3\"}{\"a\":\"9007199254740993\"}"
	      "{\"a\":-1.50}{\"a\":1e-7}{\"a\":\"5\"}{\"a\":true}{\"a\":[1]}{\"a\":\"\"}"
	      "{\"a\":\"=1\"}{\"a\":\"'a\"}",
	      .records = {.types = by_cell, .type_count = 1});
	READS("a,B\n+009007199254740993,5\n,\"\"\nx,1",
	      "{\"a\":9007199254740993,\"B\":\"5\"}{\"a\":null,\"B\":\"\"}"
	      "line 4: column 'a': 'x' is not a number",
	      .records = {.types = typed, .type_count = 2});
	READS("a;b\n1,5;1.234", "{\"a\":1.5,\"b\":\"1.234\"}", .records.has_decimal_comma = true);
}

static void a_column_has_one_type(void **state)
{
	(void)state;
	READS("a\n90210\n01234\nSW1", "{\"a\":\"90210\"}{\"a\":\"01234\"}{\"a\":\"SW1\"}", PLAIN);
	READS("a\n1\n9007199254740993", "{\"a\":\"1\"}{\"a\":\"9007199254740993\"}", PLAIN);
	READS("a,b\n1,x\n,y\n-2.5,",
	      "{\"a\":1,\"b\":\"x\"}{\"a\":null,\"b\":\"y\"}{\"a\":-2.5,\"b\":null}", PLAIN);
	READS("a\n12\n12A\n\"1,2\"", "{\"a\":\"12\"}{\"a\":\"12A\"}{\"a\":\"1,2\"}", PLAIN);
	READS("a\n-1\n-9007199254740993", "{\"a\":\"-1\"}{\"a\":\"-9007199254740993\"}", PLAIN);
	READS("a\ntrue\n[1]\n1", "{\"a\":\"true\"}{\"a\":\"[1]\"}{\"a\":\"1\"}", PLAIN);
	READS("a,b\n 9 ,x\n  ,y", "{\"a\":9,\"b\":\"x\"}{\"a\":null,\"b\":\"y\"}", PLAIN);
	READS("a;b\n1,5;2",
	      "(line 2: '1,5' in column 'a' is taken as text (--decimal-comma makes it a number))"
	      "{\"a\":\"1,5\",\"b\":2}",
	      PLAIN);
	READS("a;b\n1,5;2\nx;3", "{\"a\":\"1,5\",\"b\":2}{\"a\":\"x\",\"b\":3}", PLAIN);
	READS("k,a\n1,1\nx,x", "1={}x={}", .records = {.key_column = "k", .is_key_only = true});
}

static void a_word_for_null_is_null_unless_the_column_is_text(void **state)
{
	static const char *const typed[] = {"number"}, *const by_cell[] = {"auto"};

	(void)state;
	READS("a,b,c,d,e,f,g\nNA,N/A,#N/A,NULL,NaN,\\N,-\n1,2,3,4,0.5,true,[]",
	      "{\"a\":null,\"b\":null,\"c\":null,\"d\":null,\"e\":null,\"f\":null,\"g\":null}...",
	      PLAIN);
	READS("a,b\nNA,NA\nCZ,-", "{\"a\":\"NA\",\"b\":\"NA\"}{\"a\":\"CZ\",\"b\":\"-\"}", PLAIN);
	READS("a\n1\nNA\n1A", "{\"a\":\"1\"}{\"a\":\"NA\"}{\"a\":\"1A\"}", PLAIN);
	READS("a,b\n1,1\n\"NA\",2", "{\"a\":\"1\",\"b\":1}{\"a\":\"NA\",\"b\":2}", PLAIN);
	READS("a,b\n\"\",\"\"\n1,\"x\"", "{\"a\":null,\"b\":\"\"}{\"a\":1,\"b\":\"x\"}", PLAIN);
	READS("a\nNA", "{\"a\":null}", .records = {.types = typed, .type_count = 1});
	READS("a\n1\nNA", "{\"a\":1}{\"a\":\"NA\"}",
	      .records = {.types = by_cell, .type_count = 1});
	READS("k\n1\nNA", "1={}line 3: column 'k': 'NA' is not a number",
	      .records = {.key_column = "k", .is_key_json = true});
}

static const char *read_below_an_integer(const char *cell)
{
	char input[ROW_BYTES_MAX];

	snprintf(input, sizeof(input), "a;b\n7;x\n%s;y", cell);
	return read_in_blocks((struct reading){0}, str_of(input), SIZE_MAX);
}

static void quantities_never_become_text(void **state)
{
	static const char *const notations[] = {
		"1,250", "\"1,250,000\"", "1.250,5", "1 250", "1\u00a0250", "1'250",   "$12.50",
		"12 €",  "(5)",           "5%",      "+5",    ".5",         "\u22125", "5-",
		"1E5"};
	static const char *const texts[] = {"12/3",  "12-14", "602 00", "65+", "1.2.3",
					    "1,2,3", "3.",    "$",      "#5",  "\"5\""};

	(void)state;
	READS("a\n1\n0.5\n007",
	      "column 'a' has a decimal fraction in line 3 ('0.5') and text in line 4 ('007'): "
	      "give "
	      "--column-type 'a=string', or auto to type each cell",
	      PLAIN);
	READS("a;b\n2;2\nNA;2\n1,5;2",
	      "column 'a' has a number in line 2 ('2') and another notation in line 4 ('1,5'): "
	      "give "
	      "--decimal-comma if...",
	      PLAIN);
	READS("a;b\n1,5;2\n1.5;2", "column 'a' has a decimal fraction in line 2 ('1,5') and...",
	      .records.has_decimal_comma = true);
	for (size_t i = 0; i < ARRAY_LEN(notations); i++)
		assert_matches(read_below_an_integer(notations[i]),
			       "column 'a' has a number in line 2 ('7') and another notation...");
	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		assert_matches(read_below_an_integer(texts[i]), "{\"a\":\"7\",...");
}

static void a_later_row_cannot_change_a_type(void **state)
{
	(void)state;
	READS("a\n01\n2", "{\"a\":\"01\"}{\"a\":\"2\"}", .head_len = 5);
	READS("a\n2\n01", "{\"a\":2}line 3: column 'a' has a number in line 2...", .head_len = 4);
	READS("a\nx\n2", "{\"a\":\"x\"}{\"a\":\"2\"}", .head_len = 4);
	READS("a\n2\nNA", "{\"a\":2}{\"a\":null}", .head_len = 4);
	READS("a\nNA\n2", "{\"a\":\"NA\"}line 3: column 'a' has a number in line 3...",
	      .head_len = 5);
	READS("a\n2\nx", "{\"a\":2}line 3: column 'a' has a number in line 2...", .head_len = 2);
}

static void a_header_with_a_number_or_a_date_must_be_confirmed(void **state)
{
	static const char *const typed[] = {"31=number"};
	static const char *const headless[] = {
		"1,ann",         "ann,1990",          "ann,2,3",         "1,ann,2",
		"ann,1,2,4",     "ann,2011,2001",     "2001,2011,2005",  "a,31,2026",
		"ann,0.5",       "ann,01234",         "ann;12,5",        "ann,2026-08-01",
		"ann,1.8.2026",  "ann,8/1/26 9:00",   "ann,-1,0",        "ann,$12",
		"ann,01-Aug-26", "ann,1 August 2026", "ann;Aug 1, 2026", "ann,1. 8. 2026"};
	static const char *const headed[] = {"0,1",
					     "id,0,1,2",
					     "student,1,2,sum",
					     "month,01,02",
					     "town,2001,2011",
					     "a,2026,2025",
					     "25%,65+,1st",
					     "ann,red\nbob,red",
					     "line1,true\nline2,false",
					     "5 to 10,Aug 26,1 market"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(headless); i++)
		assert_non_null(strstr(read_in_blocks((struct reading){0}, str_of(headless[i]), 5),
				       "in the header looks like data"));
	for (size_t i = 0; i < ARRAY_LEN(headed); i++)
		assert_null(strstr(read_in_blocks((struct reading){0}, str_of(headed[i]), 5),
				   "header"));
	READS("a,31,2026\nx,1,2", "{\"a\":\"x\",\"31\":1,\"2026\":2}",
	      .records = {.types = typed, .type_count = 1});
	READS("k,7\nx,1", "x={\"7\":1}", .records = {.key_column = "k"});
	READS("a,x\na,y", "{\"a\":\"a\",\"b\":\"x\"}{\"a\":\"a\",\"b\":\"y\"}",
	      .reader = {.lacks_header = true}, .records = {.columns = "a,b"});
}

static void a_column_becomes_the_key(void **state)
{
	(void)state;
	READS("ID,b\n07,x\n,y", "07={\"b\":\"x\"}{\"b\":\"y\"}", .records.key_column = "id");
	READS("id\n7", "7={\"id\":7}", .records = {.key_column = "id", .keeps_key = true});
	READS("id\nx", "\"x\"={}", .records = {.key_column = "id", .is_key_json = true});
	READS("a,b\n", "--key-column: no column 'id' among 'a', 'b' (...",
	      .records.key_column = "id");
}

static void what_is_lost_or_ambiguous_names_its_line(void **state)
{
	char unclosed[3 * ROW_BYTES_MAX];

	(void)state;
	READS("a,b\r\n\"1\r\n\",2\r\n3,4,5", "{\"a\":\"1\\r\\n\",\"b\":2}line 4: 3 cells, but...",
	      PLAIN);
	READS("a,b\n1,2\n3", "{\"a\":1,\"b\":2}line 3: the input is truncated after 1 of 2...",
	      PLAIN);
	READS("a,b\n1\n3",
	      "(line 2 has 1 of 2 cells; missing cells are taken as empty){\"a\":1,\"b\":null}"
	      "{\"a\":3,\"b\":null}",
	      PLAIN);
	READS("a,b\n1\n",
	      "(line 2 has 1 of 2 cells; missing cells are taken as empty){\"a\":1,\"b\":null}",
	      PLAIN);
	READS("a,b\n\xef\xbb\xbf"
	      "a,b\n",
	      "(line 2 repeats the header; such rows are skipped)", PLAIN);
	READS("a,a\n", "line 1: two columns are named 'a'", PLAIN);
	READS(",b\n1,2", "line 2: column 1 has data but no name...", PLAIN);
	READS("Title\na;b\n", "line 2: this row seems to have another delimiter...", PLAIN);
	READS("id,w;h\n1,2\n", "line 2: this row seems to have another delimiter...", PLAIN);
	READS("a,b\n1,2\n3;4", "{\"a\":1,\"b\":2}line 3: this row seems to have another...", PLAIN);
	READS("a\tb,3\nc,4", "{\"x\":\"a\",\"y\":\"b,3\"}line 2: this row seems to have...",
	      .records.columns = "x,y");
	READS("Smith; Jo,3", "line 1: the delimiter may be ';' or ','...",
	      .reader.lacks_header = true, .records.columns = "x,y");
	READS("id,w;h,c\n1,2;3,4", "line 1: the delimiter may be ';' or ','...", PLAIN);
	READS("id,w;h,c\n1,2;3,4", "{\"id\":1,\"w;h\":\"2;3\",\"c\":4}", .reader.delimiter = ',');
	READS("a,b,c\td\n1\t2", "{\"a,b,c\":1,\"d\":2}", PLAIN);
	READS("\xff\xfe\0\0a\0\0\0", "line 1: column 1 is not UTF-8...", PLAIN);
	READS("a\n\xe9", "line 2: column 1 is not UTF-8...", PLAIN);
	READS("PK\3\4", "the input is a workbook...", PLAIN);
	READS("a\n\n\"b\nc\n", "line 3: a quote is not closed", PLAIN);
	READS("a\n\"b\n\"c\"\n", "line 2: a quote is not closed, or...", PLAIN);
	memset(unclosed, '\n', sizeof(unclosed));
	unclosed[1] = '"';
	assert_read((struct reading){0}, (struct str){unclosed, sizeof(unclosed)},
		    "line 2: a quote is not closed within 200 bytes");
	unclosed[0] = 'a';
	unclosed[1] = '\n';
	unclosed[2] = '"';
	assert_read((struct reading){0}, (struct str){unclosed, sizeof(unclosed)},
		    "line 2: a quote is not closed within 200 bytes");
}

/* The CSV of values that all have the key "k", with errors in parentheses. */
static const char *written(struct csv_format_options options, const char *const *values,
			   size_t count)
{
	struct registry_args formats = {0};
	struct formatter f;
	struct props props;
	struct err err;

	out_reset(&result);
	props_init(&props);
	assert_int_equal(formatter_init(&f, "csv", &props, &err), 0);
	assert_int_equal(formatter_use_csv(&f, &options, &formats, &err), 0);
	print_capture(&result, NULL);
	for (size_t i = 0; i < count; i++) {
		const struct record r = {.key = {.data = (const uint8_t *)"k", .len = 1},
					 .value = {.data = (const uint8_t *)values[i],
						   .len = str_of(values[i]).len}};

		if (formatter_print(&f, &(struct record_view){.record = &r}, &err) < 0)
			out_printf(&result, "(%.24s)", err.text);
		print_flush();
	}
	print_capture(NULL, NULL);
	formatter_fini(&f);
	props_fini(&props);
	return result_text();
}

#define WRITTEN(options, ...) \
	written(options, (const char *[]){__VA_ARGS__}, ARRAY_LEN(((const char *[]){__VA_ARGS__})))

static void formulas_stay_text_and_numbers_stay_numbers(void **state)
{
	(void)state;
	assert_string_equal(
		WRITTEN((struct csv_format_options){0},
			"{\"=a\":\"=1+1\",\"b\":\"+x\",\"c\":\"-x\",\"d\":\"\\t@x\",\"e\":-1.50,"
			"\"f\":9007199254740993,\"g\":\"x;=1\"}"),
		"'=a,b,c,d,e,f,g\n'=1+1,'+x,'-x,\"'\t@x\",-1.50,9007199254740993,\"x;=1\"\n");
}

static void a_field_is_never_cut_silently(void **state)
{
	const struct csv_format_options all = {0}, keyed = {.key_column = "id"};
	const struct csv_format_options chosen = {
		.columns = "b,id", .key_column = "id", .delimiter = ";"};

	(void)state;
	assert_string_equal(
		WRITTEN(all, "{\"a\":1,\"b\":2}", "{\"b\":3}", "{\"c\":4}", "text", NULL),
		"a,b\n1,2\n,3\n(the field 'c' is not in )(the field 'value' is not)"
		"(a tombstone has no CSV r)");
	assert_string_equal(WRITTEN(all, "{\"a\":1,\"a\":2}", "\xff", "text"),
			    "(the field 'a' occurs twi)(the value is binary (--v)value\ntext\n");
	assert_string_equal(WRITTEN(chosen, "{\"a\":1,\"b\":2}"), "b;id\n2;k\n");
	assert_string_equal(WRITTEN(all, "{\"a\":1,\"b\"", "{\"a\":1} x"),
			    "value\n\"{\"\"a\"\":1,\"\"b\"\"\"\n\"{\"\"a\"\":1} x\"\n");
	assert_string_equal(WRITTEN(keyed, NULL, "{\"id\":\"k\"}", "{\"id\":\"x\"}"),
			    "(a tombstone has no CSV r)id\nk\n(the key differs from the)");
}

static void what_is_written_reads_back(void **state)
{
	const char *value =
		"{\"n\":1.50,\"s\":\"12\",\"t\":\"true\",\"b\":true,\"e\":\"\",\"z\":null,"
		"\" f\":\"=1\",\"g\":\"'=1\",\"h\":\"-5\",\"p\":\"+1 5\",\"q\":\"'+1 5\","
		"\"i\":\"'-5\",\"j\":{\"a\":[1,\"x\"]},"
		"\"l\":\" a,\\\"b\\\"\\r\\n\"}";
	struct arena arena = {0};
	const char *csv = arena_strdup(
		&arena, WRITTEN((struct csv_format_options){.key_column = "id"}, value));

	(void)state;
	assert_read((struct reading){.records.key_column = "id"}, str_of(csv),
		    arena_printf(&arena, "k=%s", value));
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_dialect_gives_the_same_record),
		cmocka_unit_test(quotes_hold_delimiters_and_line_breaks),
		cmocka_unit_test(cells_keep_their_digits),
		cmocka_unit_test(a_column_has_one_type),
		cmocka_unit_test(a_word_for_null_is_null_unless_the_column_is_text),
		cmocka_unit_test(quantities_never_become_text),
		cmocka_unit_test(a_later_row_cannot_change_a_type),
		cmocka_unit_test(a_header_with_a_number_or_a_date_must_be_confirmed),
		cmocka_unit_test(a_column_becomes_the_key),
		cmocka_unit_test(what_is_lost_or_ambiguous_names_its_line),
		cmocka_unit_test(formulas_stay_text_and_numbers_stay_numbers),
		cmocka_unit_test(a_field_is_never_cut_silently),
		cmocka_unit_test(what_is_written_reads_back),
	};
	int failed;

	out_init(&result, SIZE_MAX / 2);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	out_fini(&result);
	return failed;
}
