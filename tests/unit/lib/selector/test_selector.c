/* Record selection must drop, keep and change exactly the records that docs/data.md says, and must
 * never store a number with other digits than it had. Holds for jq 1.6, 1.7 and 1.8. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "selector/selector.h"
#include "unit/lib/selector/leak_check.h"

/* trace=a, trace=b, empty="", none=null; lengths are zigzag varints. */
static const uint8_t headers[] = "\x0atrace\x02"
				 "a\x0atrace\x02"
				 "b\x0a"
				 "empty\x00\x08none\x01";

/* The values of the results, each followed by '|'; or the error. */
static const char *selected(struct selector_options options, const char *value)
{
	static char text[ERR_TEXT_MAX];
	const struct record r = {
		.offset = 7,
		.timestamp = 1700000000000,
		.key = {.data = (const uint8_t *)"42", .len = 2},
		.value = {.data = (const uint8_t *)value, .len = value ? strlen(value) : 0},
		.header_count = 4,
		.headers = headers,
		.headers_len = sizeof(headers) - 1};
	const struct record_view view = {.topic = STR_LIT("t"), .partition = 3, .record = &r};
	const struct record_view *results = NULL;
	struct selector *s;
	struct err err = {0};
	int count = selector_new(&s, &options, &err), len = 0;

	if (count == 0)
		count = selector_run(s, &view, &results, &err);
	snprintf(text, sizeof(text), "%s", err.text);
	for (int i = 0; results && i < count; i++) {
		struct slice v = results[i].record->value;

		len += snprintf(text + len, sizeof(text) - (size_t)len, "%.*s|",
				v.data ? (int)v.len : 6, v.data ? (const char *)v.data : "(null)");
	}
	selector_free(s);
	return text;
}

static const char *shown(const char *expression, const char *value)
{
	return selected((struct selector_options){.jq.expression = expression}, value);
}

static const char *stored(const char *expression, const char *value)
{
	return selected(
		(struct selector_options){.is_acting = true,
					  .jq = {.expression = expression, .is_stored = true}},
		value);
}

static void assert_contains(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("'%s' lacks '%s'", text, part);
}

static void headers_match_by_presence_value_and_pattern(void **state)
{
	static const struct {
		const char *has, *grep, *result;
	} cases[] = {
		{"trace", NULL, "v|"},
		{"trace=a", NULL, "v|"},
		{"trace=b", NULL, "v|"},
		{"trace=c", NULL, ""},
		{"Trace", NULL, ""},
		{"none", NULL, "v|"},
		{"none=", NULL, ""},
		{"empty=", NULL, "v|"},
		{NULL, "trace=^[bc]$", "v|"},
		{NULL, "none=", ""},
		{NULL, "empty=^$", "v|"},
		{"none", "trace=x", ""},
		{NULL, "trace", "--grep-header 'trace': expected NAME=REGEX"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct selector_options options = {
			.has_headers = &cases[i].has,
			.has_header_count = cases[i].has != NULL,
			.grep_headers = &cases[i].grep,
			.grep_header_count = cases[i].grep != NULL,
		};

		assert_string_equal(selected(options, "v"), cases[i].result);
	}
}

static void each_output_is_one_result(void **state)
{
	const char *order = "{ \"a\": 1.50, \"b\": [\"x\\n\", \"\", {}] }";

	(void)state;
	assert_string_equal(shown(".a > 2", order), "");
	assert_string_equal(shown("empty", order), "");
	assert_string_equal(shown(".a > 1", "{ \"a\": 2 }"), "{ \"a\": 2 }|");
	assert_string_equal(shown("select(.a > 1)", "{ \"a\": 2 }"), "{ \"a\": 2 }|");
	assert_string_equal(shown("{b, a}", order), "{\"b\":[\"x\\n\",\"\",{}],\"a\":1.50}|");
	assert_string_equal(shown(".b[], .c", order), "x\n||{}|(null)|");
	assert_string_equal(shown("def f: .a * 2; f # twice", order), "3|");
}

static void a_record_is_selected_once(void **state)
{
	(void)state;
	assert_string_equal(stored(".[] > 1", "[1,2,3]"), "[1,2,3]|");
	assert_string_equal(stored("select(.[] > 1)", "[1,2,3]"), "[1,2,3]|");
	assert_string_equal(stored(".[]", "[2,2]"), "2|2|");
}

static void the_value_false_can_be_selected(void **state)
{
	(void)state;
	assert_string_equal(stored("select($key == \"42\")", "false"), "false|");
	assert_string_equal(stored(". == false", "false"), "false|");
	assert_string_equal(stored("$key == \"43\"", "false"), "");
	assert_string_equal(stored(". == true", "false"), "");
}

static void variables_hold_the_rest_of_the_record(void **state)
{
	(void)state;
	assert_string_equal(shown("[$key, $topic, $partition, $offset, $timestamp]", "1"),
			    "[\"42\",\"t\",3,7,1700000000000]|");
	assert_string_equal(shown("$headers", "1"),
			    "{\"trace\":\"b\",\"empty\":\"\",\"none\":null}|");
	assert_string_equal(shown("$all_headers[0]", "1"), "{\"key\":\"trace\",\"value\":\"a\"}|");
}

static void a_value_that_is_not_json_is_a_string(void **state)
{
	static const char *const values[] = {"plain", "007", "nan", "", "{\"a\":", "1 2", "{1:2}"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(values); i++)
		assert_string_equal(shown("type", values[i]), "string|");
	assert_string_equal(shown("type", NULL), "null|");
	/* This is JSON: JavaScript writes it for a string that was cut within a character. */
	assert_string_equal(shown(".a?", "{\"a\":1,\"b\":\"\\ud83d\"}"), "1|");
	assert_string_equal(stored("select($offset == 7)", "\xff\xfe"), "\xff\xfe|");
	assert_contains(stored(". + \"x\"", "\xff\xfe"), "binary value");
}

static void objects_and_arrays_that_only_jq_accepts_are_parsed(void **state)
{
	static const char *const values[] = {
		"{\"x\":[NaN, -Infinity, {}],\"id\":9007199254740993}",
		"{\"x\":[007,+1,.5,1.],\"id\":9007199254740993}",
		"{\"x\":\"caf\xe9 \\\"]\",\"id\":9007199254740993}",
		"\xef\xbb\xbf { \"id\" : 9007199254740993 }\n",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(values); i++)
		assert_string_equal(shown(".id?", values[i]), "9007199254740993|");
	assert_string_equal(shown(".[]", "[007,\"\xff\"]"), "7|\xef\xbf\xbd|");
	assert_string_equal(stored(".[1] > 0", "[NaN, 1]"), "[NaN, 1]|");
	assert_string_equal(shown("type", "[1] started"), "string|");
}

static void stored_results_neither_make_nor_undo_tombstones(void **state)
{
	(void)state;
	assert_contains(stored(".typo", "{}"), "tombstone");
	assert_string_equal(stored("{id}, {name}", NULL), "(null)|");
	assert_string_equal(stored(".a > 1", NULL), "");
	assert_string_equal(shown("$key", NULL), "42|");
}

static void large_numbers_keep_their_digits_or_are_refused(void **state)
{
	const char *ids =
		"{\"a\":9007199254740993,\"b\":9007199254740992,\"c\":-18014398509481985}";

	(void)state;
	assert_string_equal(stored("[.b, .a, .c]", ids),
			    "[9007199254740992,9007199254740993,-18014398509481985]|");
	assert_string_equal(stored("[.[]] | map(values) | .[0]", ids), "9007199254740993|");
	assert_string_equal(stored("{s}", "{\"n\":9007199254740993,\"s\":\"9007199254740993.\"}"),
			    "{\"s\":\"9007199254740993.\"}|");
	assert_contains(stored(".a * 1", ids), "may have lost digits");
	assert_contains(stored(". * 1e9", "9007199255"), "may have lost digits");
	assert_string_equal(stored("\"id\\(.c)\"", ids), "id-18014398509481985|");
}

static void a_rounded_id_stops_the_run(void **state)
{
	static const char *const refused[] = {".id + 1",
					      ".id * 1",
					      ".id % 2 == 1",
					      ".id -= 1",
					      ".id | floor",
					      ".ids[1] - .ids[0]",
					      ".ids | add",
					      ".id as $x | $x - 1",
					      ".id as $x | $x-9007199254740000",
					      "def n: 2; .id%n",
					      "reduce .ids[] as $x (0; .+$x) > 0",
					      ".ids | add > 0",
					      "{x: .id} | .x % 2",
					      ".x = .id | .x - 9007199254740000",
					      "(.none // .id) % 2",
					      "to_entries[0].value % 2",
					      "try (.id % 2) catch 0",
					      "fmod(.id; 10)",
					      "\"\\(.id * 2)\"",
					      ".ids[1] / 2 | floor",
					      "(.text | tonumber) % 10",
					      ".id == 9007199254740992 + 0"};
	static const char *const exact_or_refused[] = {".id | tostring | ascii_downcase",
						       "[.id] | @csv",
						       "{x: .id} | .x | @base64 | @base64d",
						       "INDEX(.; .id) | keys[0]",
						       ".text | [tonumber][0]",
						       "9007199254740993"};
	const char *record = "{\"id\":9007199254740993,\"text\":\"9007199254740993\",\"n\":2,"
			     "\"ids\":[9007199254740993,9007199254741995],\"tags\":[\"a\",\"b\"]}";

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		assert_contains(shown(refused[i], record), "beyond 2^53");
	for (size_t i = 0; i < ARRAY_LEN(exact_or_refused); i++) {
		const char *text = shown(exact_or_refused[i], record);

		if (strcmp(text, "9007199254740993|") != 0)
			assert_contains(text, "beyond 2^53");
	}
	assert_null(strchr(shown(".id | IN(9007199254740992)", record), '|'));
	assert_null(strchr(shown("(.id | -.) == -9007199254740992", record), '|'));
}

static void an_id_that_is_not_rounded_does_not(void **state)
{
	static const char *const cases[][2] = {
		{"\"\\(.id) \\(.n)\"", "9007199254740993 2|"},
		{".text | tonumber", "9007199254740993|"},
		{"[.text, .n] | @csv", "\"9007199254740993\",2|"},
		{"[.n, .tags[0]] | join(\"-\")", "2-a|"},
		{"{id, t: (.tags | join(\"\"))}", "{\"id\":9007199254740993,\"t\":\"ab\"}|"},
		{"{id, t: (.n * 2 | tostring)}", "{\"id\":9007199254740993,\"t\":\"4\"}|"},
		{".n += 1 | .id", "9007199254740993|"},
		{"with_entries(.) | .twin", "9007199254740992|"},
		{"[.] | map(select(.n > 1)) | sort_by(.n)[0].id", "9007199254740993|"},
		{".id / 1e9 | floor", "9007199|"},
		{".id / 10 | floor", "900719925474099|"},
		{".n as $x | \"\\($x - 1) \\($x % 2)\"", "1 0|"},
		{".id as $x | select($x > 5) | .n", "2|"},
		{"[.id, null] | add", "9007199254740993|"},
		{"[(1, 2) + (10, 20)]", "[11,12,21,22]|"},
		{"del(.tags[] | select(. + \"x\" == \"ax\")) | {id, tags}",
		 "{\"id\":9007199254740993,\"tags\":[\"b\"]}|"},
		{".n * 1e18 > 0 | tostring", "true|"},
	};
	const char *record = "{\"id\":9007199254740993,\"twin\":9007199254740992,\"n\":2,"
			     "\"text\":\"9007199254740993\",\"tags\":[\"a\",\"b\"]}";

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(shown(cases[i][0], record), cases[i][1]);
}

static void a_tombstone_fails_a_condition_on_a_member(void **state)
{
	static const char *const dropping[] = {".stock < 5",
					       "select(.stock < 5)",
					       ".paid | not",
					       ".a * 2 < 5",
					       "has(\"a\") | not",
					       ".name | startswith(\"a\")",
					       "select(.a != \"null\") | del(.b)",
					       ".values < 5",
					       ".items[] | select(.n < 5)",
					       "any(.items[]; . < 5)",
					       ".a as $x | $x < 5",
					       ".a as $x | select($x < 5)",
					       "if .a < 5 then . else empty end",
					       "test(\"a\")",
					       ".a == null",
					       "select(.age < 18) | .email = null",
					       "select(.a < 5) | map_values(values)",
					       "(select(.a < 5) | {a}) // empty",
					       "def young: .age < 18; select(young)",
					       "\"\\(.a)\" != \"\" # null"};
	static const char *const passing[] = {"type == \"null\" or .a < 5",
					      ".a < 5 or . == null",
					      "nulls, (values | .a < 5)",
					      "select($key == \"42\")",
					      "$headers.trace == \"b\"",
					      ". < 5",
					      "."};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(dropping); i++)
		if (*shown(dropping[i], NULL) || *stored(dropping[i], NULL))
			fail_msg("%s", dropping[i]);
	for (size_t i = 0; i < ARRAY_LEN(passing); i++)
		assert_string_equal(shown(passing[i], NULL), "(null)|");
	assert_string_equal(shown(".stock < 5", "{}"), "{}|");
}

static void a_tombstone_passes_through_an_edit(void **state)
{
	static const char *const edits[] = {"del(.email)",
					    ".a = 1",
					    ".name |= ascii_downcase",
					    ".a *= 2 | .b = null",
					    ".after",
					    ".items |= map(select(.n > 1))",
					    "with_entries(select(.value > 1))",
					    ".items[]",
					    "if .a < 5 then .b = 1 else . end",
					    ". as $r | .items |= map(select(.n > $r.n))",
					    "select($key == \"42\") | .name |= ascii_downcase",
					    "{big: (.a > 5)}"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(edits); i++) {
		assert_string_equal(stored(edits[i], NULL), "(null)|");
		assert_string_equal(shown(edits[i], NULL), "(null)|");
	}
	assert_string_equal(stored("select($key == \"43\") | .a = 1", NULL), "");
	assert_string_equal(stored("(.items[] | values), nulls", NULL), "(null)|");
	assert_string_equal(shown(". // \"deleted\"", NULL), "deleted|");
	assert_string_equal(shown("if . then .name else $key end", NULL), "42|");
	assert_string_equal(shown("{a, gone: (. == null)}", NULL), "{\"a\":null,\"gone\":true}|");
}

static void a_boolean_that_is_no_condition_is_printed_but_never_acted_on(void **state)
{
	static const char *const cases[][2] = {
		{".on", "true|"},
		{".off // false", "false|"},
		{".l[]", "true|"},
		{".on, .off", "true|false|"},
		{"select(.l) | .off", "false|"},
		{".l, .n > 1", "[true]|false|"},
	};
	const char *flags = "{\"on\":true,\"off\":false,\"l\":[true]}";

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_string_equal(shown(cases[i][0], flags), cases[i][1]);
		assert_contains(stored(cases[i][0], flags), "is no condition");
	}
	assert_contains(stored(".on", flags), "'select(.on)' to filter by it, or '.on | tostring'");
	assert_string_equal(stored(".off | tostring", flags), "false|");
	assert_string_equal(stored("select(.on)", "{\"on\":true}"), "{\"on\":true}|");
	assert_string_equal(stored(".", "true"), "true|");
}

static void damaged_json_is_never_acted_on(void **state)
{
	static const char *const damaged[] = {"{\"email\":\"a", "{\"a\":\"\t\",\"email\":1}",
					      " {\n \"email\"", "[{\"email\":", "[\"a\","};
	static const char *const lines[] = {"[ERROR] disk", "{main} up", "[", "\"{\\\"a\""};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(damaged); i++) {
		assert_contains(stored("del(.email?)", damaged[i]), "invalid JSON");
		assert_contains(stored(".id? > 1", damaged[i]), "invalid JSON");
		assert_memory_equal(stored("$key == \"42\"", damaged[i]), damaged[i], 3);
		assert_string_equal(shown("type", damaged[i]), "string|");
	}
	for (size_t i = 0; i < ARRAY_LEN(lines); i++)
		assert_string_equal(stored("type", lines[i]), "string|");
}

static void an_edit_writes_other_members_as_libjq_would(void **state)
{
	const char *record =
		"{ \"a\": [1.50, \"M\\u00fc \\/\\n\"], \"b\": 2, \"c\": {\"d\": 1, \"e\": 2} }";

	(void)state;
	assert_string_equal(shown(".b += 1 | del(.c.d)", record),
			    "{\"a\":[1.50,\"M\xc3\xbc /\\n\"],\"b\":3,\"c\":{\"e\":2}}|");
	assert_string_equal(shown("del(.a) | .a = .c.d", record),
			    "{\"b\":2,\"c\":{\"d\":1,\"e\":2},\"a\":1}|");
	assert_contains(shown("del(.c.e) | .b | {a: .} + .", record), "({\"a\":2})");
	assert_contains(shown(".x = 1 | .b + {y: 1}", record), "cannot be added");
}

/* The records differ only in members that the expression does not read. */
static void a_remembered_result_is_completed_from_each_record(void **state)
{
	static const char *const cases[][2] = {
		{"{\"id\":1,\"s\":\"a\",\"x\":1}", "{\"id\":1,\"s\":\"A\"}"},
		{"{\"id\":2,\"s\":\"a\",\"x\":2}", "{\"id\":2,\"s\":\"A\"}"},
		{"{\"id\":3,\"s\":\"b\",\"x\":2}", "{\"id\":3,\"s\":\"B\"}"},
		{"{\"s\":\"a\",\"id\":4}", "{\"s\":\"A\",\"id\":4}"},
	};
	const struct selector_options options = {.jq.expression = ".s |= ascii_upcase | del(.x)"};
	struct selector *s;

	(void)state;
	assert_int_equal(selector_new(&s, &options, NULL), 0);
	for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
		const char *const *pair = cases[i % ARRAY_LEN(cases)];
		const struct record r = {
			.value = {.data = (const uint8_t *)pair[0], .len = strlen(pair[0])}};
		const struct record_view *results;

		assert_int_equal(
			selector_run(s, &(struct record_view){.record = &r}, &results, NULL), 1);
		assert_int_equal(results->record->value.len, strlen(pair[1]));
		assert_memory_equal(results->record->value.data, pair[1], strlen(pair[1]));
	}
	selector_free(s);
}

static void escapes_are_searched_by_default(void **state)
{
	const char *value = "{\"name\":\"M\\u00fcller\"}", *result = "{\"name\":\"M\\u00fcller\"}|";
	struct selector_options options = {.grep = "Müller", .keeps_escapes = true};

	(void)state;
	assert_string_equal(selected(options, value), "");
	options.keeps_escapes = false;
	assert_string_equal(selected(options, value), result);
	assert_string_equal(selected(options, "no JSON: M\\u00fcller"), "");
	assert_string_equal(selected(options, NULL), "");
	options.grep = "M\\\\u00fc";
	assert_string_equal(selected(options, value), result);
	options.grep = "M.ller";
	assert_string_equal(selected(options, value), result);
	options.grep = "a/b";
	assert_string_equal(selected(options, "\"a\\/b\""), "\"a\\/b\"|");
	/* Gson escapes '='. */
	options.grep = "a=z";
	assert_string_equal(selected(options, "\"\\u00fca\\u003dz\""), "\"\\u00fca\\u003dz\"|");
	assert_string_equal(selected(options, "\"a=\\u007A\""), "\"a=\\u007A\"|");
	assert_string_equal(selected(options, "a=\\u00"), "");
}

/* libjq 1.6 leaks the text of an unterminated string. */
static const char *shown_despite_leak(const char *expression)
{
	leak_check_set(false);

	const char *text = shown(expression, "1");

	leak_check_set(true);
	return text;
}

static void errors_are_in_plain_words(void **state)
{
	(void)state;
	assert_contains(shown_despite_leak(".a == \"x"), "the last string has no closing quote");
	assert_contains(shown("(.a", "1"), "error: the expression is incomplete at its end");
	assert_contains(shown(".a == 'x'", "1"), "text (a string needs double quotes): 'x'");
	assert_contains(shown(".a && .b  ", "1"), "unexpected text: && .b");
	assert_contains(shown("!.a", "1"), "unexpected text: !.a");
	assert_contains(shown(".a |\n.b c d\n| .e", "1"), "unexpected text: c d");
	assert_contains(shown(".a", "{\"a\":}"), "the value is not JSON");
	assert_null(strstr(shown(".a", "\"a JSON string\""), "not JSON"));
	assert_null(strstr(shown("error(\"no\")", "text"), "not JSON"));
}

static void an_error_yields_no_result(void **state)
{
	(void)state;
	assert_string_equal(shown("1, error(\"no\")", "1"), "--jq: error: no");
	assert_contains(shown("(. // 1)[]", NULL), "error on a tombstone");
	assert_string_equal(shown("1, halt", "1"), "--jq: halted");
	assert_string_equal(shown("\"why\" | halt_error(3)", "1"), "--jq: halted: why");
	assert_string_equal(shown("nosuch", "1"), "--jq 'nosuch': nosuch/0 is not defined");
	assert_contains(shown("include \"m\"; .", "1"), "syntax error");
	assert_contains(shown("\"m\" | modulemeta", "1"), "module not found");
	assert_contains(shown("[inputs]", "1"), "one record at a time");
	assert_contains(shown("input_line_number", "1"), "one record at a time");
	assert_contains(shown("reduce range(2000) as $i (0; [.])", "1"), "nested too deeply");
	assert_contains(shown("range(1000001)", "1"), "more than 1000000 results");
}

static bool always(void)
{
	return true;
}

static void an_endless_expression_yields_to_a_signal(void **state)
{
	const struct selector_options options = {
		.jq = {.expression = "try until(false; .) catch 1", .is_interrupted = always}};

	(void)state;
#ifdef __SANITIZE_THREAD__
	/* The sanitizer defers a signal until a call that it intercepts, and this loop makes none.
	 */
	skip();
#endif
	assert_string_equal(selected(options, "1"), "--jq: interrupted");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(headers_match_by_presence_value_and_pattern),
		cmocka_unit_test(each_output_is_one_result),
		cmocka_unit_test(a_record_is_selected_once),
		cmocka_unit_test(the_value_false_can_be_selected),
		cmocka_unit_test(variables_hold_the_rest_of_the_record),
		cmocka_unit_test(a_value_that_is_not_json_is_a_string),
		cmocka_unit_test(objects_and_arrays_that_only_jq_accepts_are_parsed),
		cmocka_unit_test(stored_results_neither_make_nor_undo_tombstones),
		cmocka_unit_test(large_numbers_keep_their_digits_or_are_refused),
		cmocka_unit_test(a_rounded_id_stops_the_run),
		cmocka_unit_test(an_id_that_is_not_rounded_does_not),
		cmocka_unit_test(a_tombstone_fails_a_condition_on_a_member),
		cmocka_unit_test(a_tombstone_passes_through_an_edit),
		cmocka_unit_test(a_boolean_that_is_no_condition_is_printed_but_never_acted_on),
		cmocka_unit_test(damaged_json_is_never_acted_on),
		cmocka_unit_test(an_edit_writes_other_members_as_libjq_would),
		cmocka_unit_test(a_remembered_result_is_completed_from_each_record),
		cmocka_unit_test(escapes_are_searched_by_default),
		cmocka_unit_test(errors_are_in_plain_words),
		cmocka_unit_test(an_error_yields_no_result),
		cmocka_unit_test(an_endless_expression_yields_to_a_signal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
