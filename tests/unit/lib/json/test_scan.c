/* If this fails, valid JSON is refused or misread, or invalid JSON is accepted. */
#include "unit/support.h"

#include "base/byte_block.h"
#include "base/mem.h"
#include "json/load.h"
#include "json/tree.h"

#include <stdlib.h>

static struct err err;

/* The error, or "". The scanner and the tree must agree. */
static const char *problem_of(const char *text)
{
	/* Nothing follows the copy, so that the sanitizer sees a read past its end. */
	struct str copy = {NULL, strlen(text)};
	char *bytes = xmalloc(MAX(copy.len, (size_t)1));
	const struct json_node *root;
	struct err tree_err = {0};
	struct arena arena;
	int rc;

	copy.data = memcpy(bytes, text, copy.len);
	err = (struct err){0};
	arena_init(&arena);
	rc = json_check(copy, &err);
	assert_int_equal(json_tree_parse(&arena, copy, JSON_SYNTAX_STRICT, &root, &tree_err), rc);
	assert_int_equal(json_check(copy, NULL), rc);
	assert_string_equal(tree_err.text, err.text);
	arena_fini(&arena);
	free(bytes);
	return err.text;
}

static void the_grammar_is_that_of_rfc_8259(void **state)
{
	static const char *const valid[] = {"null",
					    " true ",
					    "false",
					    "0",
					    "-0",
					    "12.50e+3",
					    "1E9",
					    "\"\"",
					    "\"a\\\"\\\\\\/\\b\\f\\n\\r\\t\\u00e9\"",
					    "\"\\ud800\"",
					    "{\"\\u0000\":1e999}",
					    "[]",
					    "{}",
					    "[1,[2,[3]],{}]",
					    "{\"a\":{\"b\":[]},\"c\":1}",
					    "\t[ 1 , 2 ]\r\n"};
	static const char *const invalid[] = {
		"",           " ",         "nul",         "tru",      "01",       "-",
		"1.",         "1e",        ".5",          "+1",       "\"",       "\"\\\"",
		"\"\\x\"",    "\"\\u12\"", "\"\\u12g4\"", "\"\\",     "\"a\nb\"", "[",
		"]",          "[1",        "[1,",         "[1,]",     "[1 2]",    "[,1]",
		"[[]1]",      "{",         "{\"a\"",      "{\"a\":",  "{\"a\":1", "{\"a\":1,",
		"{\"a\":1,}", "{a:1}",     "{\"a\" 1}",   "{1:1}",    "[1}",      "{\"a\":1]",
		"1 2",        "[] []",     "'a'",         "\"\xff\"", "/**/1"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(valid); i++)
		assert_string_equal(problem_of(valid[i]), "");
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
		if (!*problem_of(invalid[i]))
			fail_msg("accepted: %s", invalid[i]);
	}
}

static void an_error_has_its_position(void **state)
{
	(void)state;
	assert_string_equal(problem_of("{\"a\" 1}"), "invalid JSON at column 6: expected ':'");
	assert_string_equal(problem_of("[\n1,\n x]"),
			    "invalid JSON at line 3, column 2: expected a value");
	assert_string_equal(problem_of("\"a\xff\""), "invalid JSON at column 3: not UTF-8");
	assert_string_equal(problem_of("[1"), "invalid JSON: unexpected end of input");
}

static void common_mistakes_are_named(void **state)
{
	static const struct {
		const char *text, *mistake;
	} cases[] = {
		{"{\"a\":1,}", "trailing comma"},
		{"{\"a\":[1,\r\n ]}", "trailing comma"},
		{"{\"a\":1 // one\n}", "comments are not allowed"},
		{"{} /**/", "comments are not allowed"},
		{"\xef\xbb\xbf{}", "unexpected byte order mark"},
		{"\xff\xfe{", "UTF-16 instead of UTF-8"},
	};
	json_error_t error;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_non_null(strstr(problem_of(cases[i].text), cases[i].mistake));
		assert_null(json_load_str(str_of(cases[i].text), 0, &error));
		assert_string_equal(error.text, cases[i].mistake);
	}
	/* The first error counts, and the content of a string is no mistake. */
	assert_null(json_load_str(STR_LIT("[1e999,2,]"), 0, &error));
	assert_non_null(strstr(error.text, "overflow"));
	assert_null(json_load_str(STR_LIT("[\"a,]\n"), 0, &error));
	assert_non_null(strstr(error.text, "newline"));
}

static void nesting_is_limited(void **state)
{
	char text[2 * JSON_DEPTH_MAX + 3] = "";

	(void)state;
	memset(text, '[', JSON_DEPTH_MAX);
	memset(text + JSON_DEPTH_MAX, ']', JSON_DEPTH_MAX);
	assert_string_equal(problem_of(text), "");
	memset(text, '[', JSON_DEPTH_MAX + 1);
	memset(text + JSON_DEPTH_MAX + 1, ']', JSON_DEPTH_MAX + 1);
	assert_string_equal(problem_of(text), "invalid JSON at column 1026: nested too deeply");
}

static void integers_are_exact(void **state)
{
	static const struct {
		const char *text;
		bool fits;
		int64_t number;
	} cases[] = {
		{"0", true, 0},
		{"-7", true, -7},
		{"9223372036854775807", true, INT64_MAX},
		{"9223372036854775808", false, 0},
		{"99999999999999999999", false, 0},
		{"1.0", false, 0},
		{"1e3", false, 0},
		{"\"1\"", false, 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct json_scan s = json_scan_of(str_of(cases[i].text));
		struct json_value value;
		int64_t number = 0;

		assert_int_equal(json_value(&s, &value, NULL), 0);
		assert_int_equal(json_int(&value, &number), cases[i].fits);
		assert_int_equal(number, cases[i].number);
	}
}

static void unpaired_surrogates_are_reported(void **state)
{
	static const struct {
		const char *raw, *value;
		bool is_unpaired;
	} cases[] = {
		{"a\\n\\/\\u0041\\u00e9\\u20ac", "a\n/A\xc3\xa9\xe2\x82\xac", false},
		{"\\ud83d\\ude00", "\xf0\x9f\x98\x80", false},
		{"\\ud800", "\xed\xa0\x80", true},
		{"\\udc00\\ud800", "\xed\xb0\x80\xed\xa0\x80", true},
		{"\\ud800\\u0020", "\xed\xa0\x80 ", true},
		{"\\ud800\\n", "\xed\xa0\x80\n", true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char value[32] = "";
		struct json_decoded decoded = json_decode_string(value, str_of(cases[i].raw));
		struct out out;

		assert_int_equal(decoded.len, strlen(cases[i].value));
		assert_memory_equal(value, cases[i].value, decoded.len);
		assert_int_equal(decoded.has_unpaired_surrogate, cases[i].is_unpaired);
		out_init(&out, sizeof(value));
		assert_int_equal(json_unescape(&out, str_of(cases[i].raw), NULL) < 0,
				 cases[i].is_unpaired);
		out_fini(&out);
	}
}

static const struct json_node *tree_of(struct arena *arena, const char *text,
				       enum json_syntax syntax)
{
	const struct json_node *root;

	return json_tree_parse(arena, str_of(text), syntax, &root, NULL) == 0 ? root : NULL;
}

static void an_escape_is_decoded_at_any_position(void **state)
{
	(void)state;
	for (size_t len = 2; len < 3 * BYTE_BLOCK_LEN; len++) {
		for (size_t at = 0; at + 2 <= len; at++) {
			char *raw = xmalloc(len), *value = xmalloc(len);

			for (size_t i = 0; i < len; i++)
				raw[i] = (char)('a' + i % 26);
			raw[at] = '\\';
			raw[at + 1] = 'n';
			assert_int_equal(json_decode_string(value, (struct str){raw, len}).len,
					 len - 1);
			assert_memory_equal(value, raw, at);
			assert_int_equal(value[at], '\n');
			assert_memory_equal(value + at + 1, raw + at + 2, len - at - 2);
			free(raw);
			free(value);
		}
	}
}

static void only_the_short_escapes_of_json_are_accepted(void **state)
{
	(void)state;
	for (int c = 0; c <= UINT8_MAX; c++) {
		const char text[] = {'"', '\\', (char)c, '"'};
		struct json_scan s = json_scan_of((struct str){text, sizeof(text)});
		struct json_value value;

		assert_int_equal(json_value(&s, &value, NULL) == 0, c && strchr("\"\\/bfnrt", c));
	}
}

static void a_tree_keeps_digits_and_repeated_keys(void **state)
{
	const struct json_node *root;
	struct arena arena;

	(void)state;
	arena_init(&arena);
	root = tree_of(&arena, "{\"a\":1.50,\"\\u0061\":\"\\u0031\",\"b\":[\"\\u0000\"]}",
		       JSON_SYNTAX_STRICT);
	assert_int_equal(root->count, 3);
	assert_true(json_node_is(root->first, JSON_REAL));
	assert_string_equal(root->first->text.data, "1.50");
	assert_string_equal(json_node_name(json_node_get(root, "a")), "1");
	assert_true(json_node_get(root, "a")->has_escaped_alnum);
	assert_null(json_node_name(json_node_get(root, "b")->first));
	assert_string_equal(json_node_word(json_node_get(root, "c")), "nothing");
	arena_fini(&arena);
}

static void each_syntax_has_only_its_extension(void **state)
{
	struct arena arena;

	(void)state;
	arena_init(&arena);
	assert_non_null(tree_of(&arena, "/**/{//\r\"a\"/*:*/:[/* */]}//", JSON_SYNTAX_COMMENTS));
	assert_null(tree_of(&arena, "1/*/", JSON_SYNTAX_COMMENTS));
	assert_null(tree_of(&arena, "007", JSON_SYNTAX_COMMENTS));
	assert_non_null(tree_of(&arena, "[-007]", JSON_SYNTAX_LEADING_ZEROS));
	assert_null(tree_of(&arena, "1//", JSON_SYNTAX_LEADING_ZEROS));
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_grammar_is_that_of_rfc_8259),
		cmocka_unit_test(an_error_has_its_position),
		cmocka_unit_test(common_mistakes_are_named),
		cmocka_unit_test(nesting_is_limited),
		cmocka_unit_test(integers_are_exact),
		cmocka_unit_test(unpaired_surrogates_are_reported),
		cmocka_unit_test(an_escape_is_decoded_at_any_position),
		cmocka_unit_test(only_the_short_escapes_of_json_are_accepted),
		cmocka_unit_test(a_tree_keeps_digits_and_repeated_keys),
		cmocka_unit_test(each_syntax_has_only_its_extension),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
