/* Broken: subscriptions that match other topics than on Apache Kafka, or a pattern that stalls or
 * exhausts the broker. */
#include "base/re2_regex.h"

#include "base/java_regex.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool matches(const char *pattern, const char *text)
{
	const char *why;
	struct re2_regex *re = re2_regex_new(str_of(pattern), &why);
	bool is_match;

	if (!re)
		fail_msg("%s: %s", pattern, why);
	is_match = re2_regex_matches(re, str_of(text));
	re2_regex_free(re);
	return is_match;
}

static void assert_refused(struct str pattern, const char *expected)
{
	const char *why;

	assert_null(re2_regex_new(pattern, &why));
	assert_string_equal(why, expected);
}

static void syntax_is_re2s(void **state UNUSED)
{
	static const char *const cases[][3] = {
		/* pattern, matches, does not match */
		{"", "", "a"},
		{"a{,2}", "a{,2}", "aa"},
		{"a{01}", "a{01}", "a"},
		{"[]a-]+", "]-a", "b"},
		{"[\\d-z]+", "1-z", "y"},
		{"[[:^alpha:]x]+", "1x", "y"},
		{"(?i)[^k]", "a", "K"},
		{"(?i)\\x{212a}", "k", "a"},
		{"(?i:a)a", "Aa", "AA"},
		{"(a(?i)b|c)d", "Cd", "CD"},
		{"\\Qa.\\E+", "a..", "a.a."},
		{"\\141\\x62\\-", "ab-", "ab"},
		{"\\p{Lu}\\PL\\p{^Greek}", "A1a", "a1a"},
		{"(?<name>é|e)", "e", "a"},
		{"a$\\n?", "a", "a\n"},
		{"(?m)a$\\n^b", "a\nb", "ab"},
		{"(?s).(?-s).", "\na", "a\n"},
		{"a.b", "a€b", "a€€b"},
		{"[^é]\\W[à-ü]{2}", "è€éü", "é€éü"},
		{"(?i:é)é", "Éé", "ÉÉ"},
		{"\\p{Greek}+", "αβ", "αж"},
		{"\\Qé.\\E", "é.", "éé"},
		{"\\x{fffd}", "\xff", "é"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (!matches(cases[i][0], cases[i][1]) || matches(cases[i][0], cases[i][2]))
			fail_msg("%s", cases[i][0]);
}

/* tests/interop/re2/run compares many more with RE2/J itself. */
static void patterns_are_valid_as_in_re2j(void **state UNUSED)
{
	static const char *const valid[] = {
		"",      "a",          "a.*",      "^a|b$",        "(a|b)+c?",     "a{2}",
		"a{2,}", "a{2,5}?",    "a{",       "a{x}",         "a{,3}",        "[a-z]",
		"[]a]",  "[^]a]",      "[a-]",     "[[:alpha:]_]", "[[:^digit:]]", "[\\d.]",
		"[\\]]", "(?i)abc",    "(?i:abc)", "(?-s:a)",      "(?P<name>a)",  "(?<name>a)",
		"\\.",   "\\d+\\s",    "\\Aa\\z",  "\\bword\\b",   "\\x41",        "\\x{1F600}",
		"\\pL",  "\\p{Greek}", "\\012",    "\\Qa.b[\\E",   "\\Qa.b",       "a*?",
		"^*",    "()",         "x|",       "\\-",          "\xc3\xa9+",    "[\\x41-Z]",
	};
	static const char *const invalid[][2] = {
		{"a(", "missing closing )"},
		{"(?", "invalid or unsupported Perl syntax"},
		{"a)", "regexp/syntax: internal error"},
		{"[", "missing closing ]"},
		{"[a", "missing closing ]"},
		{"[]", "missing closing ]"},
		{"[b-a]", "invalid character class range"},
		{"[a-\\d]", "invalid escape sequence"},
		{"[[:nosuch:]]", "invalid character class range"},
		{"\\p{Greek", "invalid character class range"},
		{"*", "missing argument to repetition operator"},
		{"a|+", "missing argument to repetition operator"},
		{"(?i)*", "missing argument to repetition operator"},
		{"a**", "invalid nested repetition operator"},
		{"a{2}{3}", "invalid nested repetition operator"},
		{"a{2,1}", "invalid repeat count"},
		{"a{1001}", "invalid repeat count"},
		{"(?=a)", "invalid or unsupported Perl syntax"},
		{"(?<=a)", "invalid named capture"},
		{"(?!a)", "invalid or unsupported Perl syntax"},
		{"(?P<n", "invalid named capture"},
		{"(?P<a b>c)", "invalid named capture"},
		{"a\\", "trailing backslash at end of expression"},
		{"(a)\\1", "invalid escape sequence"},
		{"\\8", "invalid escape sequence"},
		{"\\y", "invalid escape sequence"},
		{"\\x4", "invalid escape sequence"},
		{"\\x{110000}", "invalid escape sequence"},
		{"\\p{Foo}", "invalid character class range"},
		{"[a-", "missing closing ]"},
		{"(?i-)a", "invalid or unsupported Perl syntax"},
		{"(?P<>a)", "invalid named capture"},
		{"(?P<n>a)(?<n>b)", "duplicate capture group name"},
	};

	for (size_t i = 0; i < ARRAY_LEN(valid); i++) {
		if (re2_regex_check(str_of(valid[i])))
			fail_msg("%s", valid[i]);
		(void)matches(valid[i], "");
	}
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
		assert_string_equal(re2_regex_check(str_of(invalid[i][0])), invalid[i][1]);
		assert_refused(str_of(invalid[i][0]), invalid[i][1]);
	}
}

/* Groups have stored such patterns. */
static void extensions_match_but_fail_the_check(void **state UNUSED)
{
	static const char *const cases[][3] = {
		/* pattern, matches, RE2/J's error */
		{"\\p{Alpha}+", "ab", "invalid character class range"},
		{"\\p{latin}", "a", "invalid character class range"},
		{"[[:]", ":", "invalid character class range"},
		{"a{+", "a{{", "invalid nested repetition operator"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_true(matches(cases[i][0], cases[i][1]));
		assert_string_equal(re2_regex_check(str_of(cases[i][0])), cases[i][2]);
	}
}

/* A backtracking matcher would not finish. */
static void ambiguous_patterns_take_linear_time(void **state UNUSED)
{
	char name[250] = {0};

	memset(name, 'a', sizeof(name) - 1);
	assert_false(matches("(a*)*b", name));
	assert_false(matches("([a-z]+\\.?)+\\.events", name));
	assert_true(matches("(a?){249}a{249}", name));
}

static void size_and_depth_are_bounded(void **state UNUSED)
{
	static char text[INT16_MAX + 1];

	assert_refused(STR_LIT("((a{1000}){1000}){1000}"), "expression too large");
	assert_refused(STR_LIT("(((){1000}){1000}){1000}"), "expression too large");
	memset(text, '(', INT16_MAX);
	assert_refused(str_of(text), "expression nests too deeply");
	text[0] = 'a';
	for (size_t i = 1; i < INT16_MAX; i++)
		text[i] = "*(?i)"[(i - 1) % 5];
	assert_refused(str_of(text), "expression too large");
	for (size_t i = 0; i < INT16_MAX; i++)
		text[i] = "\\pL"[i % 3];
	assert_refused(str_of(text), "expression too large");
	for (size_t i = 0; i < INT16_MAX; i++)
		text[i] = "topic|"[i % 6];
	assert_true(matches(text, "topic"));
}

static void add_random(struct out *out, struct rng *rng, int depth)
{
	static const char *const atoms[] = {"a",   "b",     "A",   "\\.",         ".",   "[ab]",
					    "\\w", "[^a-]", "\\W", "[[:upper:]]", "(?:)"};
	static const char *const others[] = {"|", "|", "^", "$", "\\b", "\\B", "(?i)"};
	static const char *const repeats[] = {"",  "",   "",    "",     "*",     "+",
					      "?", "*?", "{2}", "{2,}", "{0,2}", "{1,3}"};

	for (uint64_t left = 1 + rng_below(rng, 3); left > 0; left--) {
		uint64_t kind = rng_below(rng, 5);
		const char *text = atoms[rng_below(rng, ARRAY_LEN(atoms))];

		if (kind == 0) {
			text = others[rng_below(rng, ARRAY_LEN(others))];
		} else if (kind == 1 && depth < 2) {
			out_byte(out, '(');
			add_random(out, rng, depth + 1);
			text = ")";
		}
		out_bytes(out, text, strlen(text));
		text = kind == 0 ? "" : repeats[rng_below(rng, ARRAY_LEN(repeats))];
		out_bytes(out, text, strlen(text));
	}
}

static void random_patterns_match_as_in_pcre2(void **state UNUSED)
{
	struct rng rng;
	struct out out;

	rng_init(&rng, 1);
	out_init(&out, 65536);
	for (int i = 0; i < 3000; i++) {
		struct re2_regex *re;
		struct str pattern;
		pcre2_code *oracle;
		const char *why;

		out_reset(&out);
		/* PCRE2's optimizations do not expect a match to be anchored at its end. */
		out_bytes(&out, "(*NO_AUTO_POSSESS)", 18);
		add_random(&out, &rng, 0);
		pattern = (struct str){(const char *)out.data, out.len};
		oracle = java_regex_new(pattern, NULL);
		pattern = (struct str){pattern.data + 18, pattern.len - 18};
		re = re2_regex_new(pattern, &why);
		assert_true(oracle && re);
		for (int j = 0; j < 30; j++) {
			char bytes[5];
			struct str text = {bytes, rng_below(&rng, sizeof(bytes) + 1)};

			for (size_t k = 0; k < text.len; k++)
				bytes[k] = "aabA.-"[rng_below(&rng, 6)];
			if (re2_regex_matches(re, text) != java_regex_matches(oracle, text))
				fail_msg("%.*s on '%.*s'", STR(pattern), STR(text));
		}
		pcre2_code_free(oracle);
		re2_regex_free(re);
	}
	out_fini(&out);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(syntax_is_re2s),
		cmocka_unit_test(patterns_are_valid_as_in_re2j),
		cmocka_unit_test(extensions_match_but_fail_the_check),
		cmocka_unit_test(ambiguous_patterns_take_linear_time),
		cmocka_unit_test(size_and_depth_are_bounded),
		cmocka_unit_test(random_patterns_match_as_in_pcre2),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
