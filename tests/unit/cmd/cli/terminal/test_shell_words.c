/* If this fails, a line means something else at a prompt than in a shell. */
#include "unit/support.h"

#include "cmd/cli/terminal/shell_words.h"

#include "base/text_list.h"

static void test_words_are_unquoted_and_not_expanded(void **state UNUSED)
{
	static const struct {
		const char *text, *words, *current;
		char special;
	} cases[] = {
		{"", "", "", 0},
		{"a b c", "<a><b><c>", "c", 0},
		{" a\t'' ", "<a><>", "", 0},
		{"a' b'\"c d\"\\ e", "<a bc d e>", "a' b'\"c d\"\\ e", 0},
		{"'\\$x' \"\\$\\n\\\"\" ", "<\\$x><$\\n\">", "", 0},
		{"a \\\n b\\\nc \"d\\\ne\" 'f\\\ng' ", "<a><bc><de><f\\\ng>", "", 0},
		{"\"*$HOME\" ~", "<*$HOME><~>", "~", '$'},
		{"a.* b? c=[d] \"^e$\" f$", "<a.*><b?><c=[d]><^e$><f$>", "f$", 0},
		{"a#b '#' # it's $c | d", "<a#b><#>", "", 0},
		{"a '|' | b", "<a><|>", "| b", 0},
		{"a 'b c", "<a><b c>", "'b c", 0},
	};
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct shell_words w = shell_words_split(&arena, cases[i].text);
		struct text_list words = text_list_of(&arena, "");

		for (const char **word = w.items; *word; word++)
			text_list_add(&words, "<%s>", *word);
		assert_string_equal(words.text, cases[i].words);
		assert_string_equal(w.current, cases[i].current);
		assert_int_equal(w.special, cases[i].special);
	}
	arena_fini(&arena);
}

static void test_a_line_continues_where_a_shell_would(void **state UNUSED)
{
	static const char *const incomplete[] = {"a \\", "a 'b", "a \"b\\", "a | ", "a | b '"};
	static const char *const complete[] = {"", "a \\\\", "a \"'\"", "a &", "a |\nb", "a \\\n"};

	for (size_t i = 0; i < ARRAY_LEN(incomplete); i++)
		assert_true(shell_words_is_incomplete(incomplete[i]));
	for (size_t i = 0; i < ARRAY_LEN(complete); i++)
		assert_false(shell_words_is_incomplete(complete[i]));
}

static void test_only_json_keeps_its_quotes(void **state UNUSED)
{
	static const char *const cases[][2] = {
		{"{\"a\": \"b's #|\\\"\"} x", "{\"a\": \"b's #|\\\"\"}"},
		{"[\"a\", 1] x", "[\"a\", 1]"},
		{"\"a\": \"b\",\"c\":1, x", "\"a\": \"b\",\"c\":1,"},
		{"\"a b\" x", "a b"},
		{"\"a\":b x", "a:b"},
		{"{\"a\"} x", "{a}"},
		{"[\"a\"]+ x", "[a]+"},
	};
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct shell_words w = shell_words_split_json(&arena, cases[i][0]);

		assert_int_equal(w.count, 2);
		assert_string_equal(w.items[0], cases[i][1]);
	}
	assert_string_equal(shell_words_split(&arena, "{\"a\":1}").items[0], "{a:1}");
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_words_are_unquoted_and_not_expanded),
		cmocka_unit_test(test_only_json_keeps_its_quotes),
		cmocka_unit_test(test_a_line_continues_where_a_shell_would),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
