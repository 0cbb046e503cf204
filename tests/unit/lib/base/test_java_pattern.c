/* Patterns from configs that were written for Java must compile, and match what they match there.
 */
#include "unit/support.h"

#include "base/java_regex.h"

static void patterns_match_as_in_java(void **state UNUSED)
{
	static const struct {
		const char *pattern, *match, *mismatch;
	} cases[] = {
		{"[\\w-.]+", "a-b.c", "a/b"},
		{"[^\\d-x]", "a", "-"},
		{"[\\p{L}-_]+", "é-_", "1"},
		{"\\p{Alnum}+\\P{Digit}", "a1b", "a11"},
		{"[\\p{Upper}_]+", "A_B", "É"},
		{"\\u0041[\\u0061-\\u0063]\\uD83D\\uDE00", "Ab😀", "Ad😀"},
		{"[a-c[x-z]]+", "axz", "d"},
		{"[a-z&&[^bc]]+", "adz", "ab"},
		{"[^a-z&&[def]]", "a", "e"},
		{"[[a]^]+", "a^", "b"},
		{"\\Q[\\u0041\\E\\[", "[\\u0041[", "[A["},
		{"[]a]+", "]a", "b"},
		/* Only PCRE2 reads these so. */
		{"[[:alpha:]_]+", "x_", ":"},
		{"[[]", "[", "]"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		pcre2_code *code = java_regex_new(str_of(cases[i].pattern), NULL);

		if (!code || !java_regex_matches(code, str_of(cases[i].match)) ||
		    java_regex_matches(code, str_of(cases[i].mismatch)))
			fail_msg("%s", cases[i].pattern);
		pcre2_code_free(code);
	}
}

static void errors_quote_the_original(void **state UNUSED)
{
	static const char *const patterns[] = {"[a", "[a&&", "\\", "\\p", "\\u00", "[\\w-.]("};

	for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
		struct err err = {0};

		assert_null(java_regex_new(str_of(patterns[i]), &err));
		assert_non_null(strstr(err.text, patterns[i]));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(patterns_match_as_in_java),
		cmocka_unit_test(errors_quote_the_original),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
