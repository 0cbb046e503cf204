/* If this fails, --jq selects or prints other records than libjq would, or usual searches have
 * become slow. Holds for jq 1.6, 1.7 and 1.8. JQ_SEEDS=N compares N sets of random programs. */
#include "unit/support.h"

#include "unit/lib/selector/jq_compare.h"
#include "unit/lib/selector/leak_check.h"

#include "base/rng.h"
#include "json/scan.h"

#include <stdlib.h>

#define PROGRAM_COUNT 120
#define RECORD_COUNT 300
#define PICK(choices) ((choices)[below(ARRAY_LEN(choices))])

static struct rng rng;
static struct out text = {.max = 1 << 20};

static size_t below(size_t bound)
{
	return rng_below(&rng, bound);
}

static void put(const char *s)
{
	out_text(&text, s);
}

static struct str text_take(struct arena *arena)
{
	struct str copy = {arena_strndup(arena, (const char *)text.data, text.len), text.len};

	out_reset(&text);
	return copy;
}

/* ---- Random records ----------------------------------------------------------------------- */

/* clang-format off */
static const char *const scalars[] = {
	"null", "true", "false", "0", "-0", "0.0", "1", "1.0", "1.50", "-1", "998", "998.01",
	"1e3", "1000", "1E-2", "0.01", "0.000001", "0.0000001", "0.0000000", "0.1",
	"0.10000000000000001", "0.30000000000000004", "999999999999999", "9007199254740992",
	"9007199254740993", "-9007199254740993", "100000000000000000000", "1e1000", "-1e1000",
	"1e-400", "5e-324", "1234567890123456789012345678901234567890.5",
	"0.0001", "0.00001", "100000000000000", "\"1.50\"", "\"-2.5\"", "\" 1\"", "\"01\"",
	"\"1e3\"", "\"A\\nb\"",
	"\"\"", "\"a\"", "\"ab\"", "\"1\"", "\"\xc3\xa9\"", "\"\xef\xbf\xbd\"", "\"\x7f\"",
	"\"\xf0\x9f\x98\x80\"", "\"a text of more than sixteen bytes\"", "\"\\u0061\"",
	"\"\\u00e9\"", "\"a\\u0000\"", "\"\\n\\\"\\/\"", "\"\\ud83d\\ude00\"", "[]", "{}"};
static const char *const surrogates[] = {"\"\\ud800\"", "\"\\udc00a\""};
static const char *const damage[] = {
	"", "\xff", "\xc3", "\xed\xa0\x80", "\xef\xbb\xbf", "\x01", "\n", "\"", "\\", ",", "}", "]",
	"0", "-", ".", "nan", "NaN", "Infinity", " 1", "{}", "/**/"};
/* clang-format on */

static void put_value(unsigned depth, char bracket)
{
	static const char *const keys[] = {"a", "a", "b", "b", "c", "\\u0061", "", "\xef\xbf\xbd"};
	static const char *const spaces[] = {"", "", "", " ", " \r\n\t"};

	put(PICK(spaces));
	if (!bracket) {
		put(below(40) ? PICK(scalars) : PICK(surrogates));
		return;
	}
	out_byte(&text, (uint8_t)bracket);
	for (size_t n = below(6); n > 0; n--) {
		const char *key = bracket == '{' ? PICK(keys) : "";
		/* Usually .c is an object or array, as the programs expect. */
		bool is_nested = depth < 3 && (*key == 'c' || below(8) == 0);

		if (bracket == '{')
			out_printf(&text, "\"%s\"%s:", below(60) ? key : "\\ud800", PICK(spaces));
		put_value(depth + 1, is_nested ? "{{["[below(3)] : '\0');
		put(n > 1 ? "," : PICK(spaces));
	}
	put(bracket == '{' ? "}" : "]");
}

static struct str random_record(struct arena *arena)
{
	struct str whole;
	size_t pos;

	put_value(0, below(20) ? '{' : "["[below(2)]);
	whole = text_take(arena);
	if (below(5) > 0)
		return whole;
	pos = below(whole.len + 1);
	out_bytes(&text, whole.data, pos);
	put(PICK(damage));
	pos += pos < whole.len && below(2);
	out_bytes(&text, whole.data + pos, whole.len - pos);
	return text_take(arena);
}

/* ---- Random programs ---------------------------------------------------------------------- */

/* clang-format off */
static const char *const functions[] = {
	"tonumber", "tonumber?", "tonumber > 1", "tostring", "values", "nulls", "not", ". // 1.0",
	"has(\"a\")", "has(0)", "startswith(\"a\")", "startswith(.)", "endswith(\"b\")",
	"test(\"^b|s$\")", "test(\"^\\\\w$\")", "test(\"a b\"; \"ix\")", "test(\"\")",
	"test(\"(\")", "test(\"A.\"; \"p\")", "\"<\\(.) \\(1)\\t\"", "select(. > 0)",
	"(values, nulls)"};
/* clang-format on */

static void put_condition(unsigned depth);

static void put_term(unsigned depth)
{
	/* clang-format off */
	static const char *const paths[] = {
		".a", ".a", ".a", ".b", ".b", ".c", ".", ".c.a", ".c[1]", ".c.c.b", ".\"a\"",
		".[\"b\"]", ".[\"\"]", ".\"\xef\xbf\xbd\"", "(.c | .b)"};
	/* Terms that begin like those of the subset. */
	static const char *const others[] = {
		".a?", ".c[]", ".c[-1]", ".c[0:1]", "..", "nulls", "(.a // 1)", "(.a -1)",
		"(.a, .b)", "(.a |= 1)", "(.a = 1)", "(.c).a", "\"\\(.a)\"", ".5", "1.",
		"{a, a: .b}", "$offset", ".a + 1", "try .a", "(.a //= 1)", "select(.b).a",
		"if .a then .b else 1 end", "[.a | ., 1]", "[.a, empty]", "(def not: 1; not)",
		".a as $x | .b", "(.a // .c).b", ".c?.a?", ".c[0]?", "has(\"b\")"};
	/* clang-format on */
	size_t kind = below(depth < 2 ? 26 : 15);

	if (kind < 9) {
		put(PICK(paths));
	} else if (kind < 14) {
		put(PICK(scalars));
	} else if (kind == 14) {
		put(below(2) ? PICK(others) : "{a, \"b\"}");
	} else if (kind < 18) {
		put("(");
		put_condition(depth + 1);
		put(below(3) ? ")" : " | not)");
	} else if (kind >= 20) {
		put("(");
		put_term(depth + 1);
		out_printf(&text, " | %s)", PICK(functions));
	} else {
		put(kind == 18 ? "{x: .b, \"y z\": (" : "[.a, (");
		put_term(depth + 1);
		put(kind == 18 ? ")}" : ")]");
	}
}

static void put_condition(unsigned depth)
{
	static const char *const operators[] = {" == ", "!=", " < ", "<=", ">", " >= "};
	static const char *const arithmetic[] = {" + ", " - ", " * ", " / .b * "};
	static const char *const factors[] = {"0", "0.1", "3", "-1"};
	static const char *const connectives[] = {" and ", " or ", " and ", " or ", " // ", ", "};

	for (size_t n = below(3) ? 1 : 3; n > 0; n--) {
		put_term(depth);
		while (below(6) == 0) {
			put(PICK(arithmetic));
			put(below(2) ? ".b" : PICK(factors));
		}
		if (below(5) > 0) {
			put(PICK(operators));
			put_term(depth);
		}
		if (n > 1)
			put(PICK(connectives));
	}
}

static const char *random_program(struct arena *arena)
{
	static const char *const endings[] = {"not", "length", "empty", "., .", "error", ".a, 1"};

	while (below(3) == 0) {
		put("select(");
		put_condition(1);
		put(below(8) ? ") | " : ") | .c|");
	}
	if (below(2))
		put_condition(0);
	else
		put_term(0);
	if (below(5) == 0)
		out_printf(&text, " | %s", PICK(endings));
	return text_take(arena).data;
}

static void put_edit(unsigned depth);

static void put_edit_stage(unsigned depth)
{
	/* clang-format off */
	static const char *const targets[] = {
		".a", ".a", ".b", ".c", ".d", ".c.a", ".c.a", ".c.b?", ".c.c.b", ".c.d", ".c[0]",
		".c[]?", "(.a, .c.b)", "(.c | .a)", "(.c | select(.a) | .b)", ".[\"\"]",
		"(.a // .c).b", "(if .a then .b else .c end)", ".c[.a | strings]?"};
	static const char *const operators[] = {"=", "=", "=", "|=", "+=", "*=", "//="};
	static const char *const others[] = {
		".c", ".c", ".c.c", "values", ".c?.a?", ". + {a: 1, d: .b}", ".c + {b: .a}",
		".c // .", "(., .c)", "(.a, .)", "has(\"d\")", "has(\"a\")", ". != null", ".c > 1",
		"not", "keys", "(.c | length)", "{x: .c}", "[.]", ".a * 2", "(.c | tojson)",
		".c == .b", "$offset", "@json", "(. as $x | $x.b)", "del(.a) // 1",
		"(nulls, (values | .a > 0))"};
	/* clang-format on */
	const size_t kind = below(depth < 2 ? 13 : 10);

	if (kind < 2) {
		out_printf(&text, "del(%s)", PICK(targets));
	} else if (kind < 6) {
		out_printf(&text, "%s %s (", PICK(targets), PICK(operators));
		if (below(2))
			put_term(1);
		else
			put(PICK(others));
		put(")");
	} else if (kind < 9) {
		put(PICK(others));
	} else if (kind == 9) {
		put("select(");
		put_condition(2);
		put(")");
	} else if (kind == 10) {
		out_printf(&text, "%s |= (", PICK(targets));
		put_edit(depth + 1);
		put(")");
	} else {
		out_printf(&text, "if %s then ", PICK(others));
		put_edit(depth + 1);
		put(" else ");
		put_edit(depth + 1);
		put(" end");
	}
}

static void put_edit(unsigned depth)
{
	put_edit_stage(depth);
	while (below(2 + depth) == 0) {
		put(" | ");
		put_edit_stage(depth);
	}
}

/* ---- Tests -------------------------------------------------------------------------------- */

static uint64_t seed_count(void)
{
	const char *seeds = getenv("JQ_SEEDS");

	return seeds ? strtoull(seeds, NULL, 10) : 2;
}

static void compare_random(uint64_t seed, size_t *counts)
{
	const char *programs[PROGRAM_COUNT];
	struct str records[RECORD_COUNT];
	jq_state *reference;
	struct arena arena;

	arena_init(&arena);
	rng_init(&rng, seed);
	for (size_t i = 0; i < PROGRAM_COUNT; i++)
		programs[i] = random_program(&arena);
	for (size_t i = 0; i < RECORD_COUNT; i++)
		records[i] = random_record(&arena);
	reference = jq_reference_new(programs, PROGRAM_COUNT);
	for (size_t i = 0; i < PROGRAM_COUNT; i++) {
		struct jq_fast *fast = jq_fast_new(programs[i]);

		for (size_t r = 0; fast && r < RECORD_COUNT; r++) {
			enum jq_verdict verdict;

			if (!jq_compare(reference, i, fast, records[r], &verdict) &&
			    !jq_may_round_in(programs[i], records[r], verdict >= JQ_TEXT))
				fail_msg("seed %d: '%s' on %s", (int)seed, programs[i],
					 records[r].data);
			counts[verdict]++;
		}
		jq_fast_free(fast);
	}
	libjq.jq_teardown(&reference);
	arena_fini(&arena);
}

static void random_programs_and_records_give_libjqs_results(void **state UNUSED)
{
	size_t counts[JQ_JSON + 1] = {0};

	for (uint64_t seed = 1; seed <= seed_count(); seed++)
		compare_random(seed, counts);
	for (size_t i = 0; i < ARRAY_LEN(counts); i++)
		assert_in_range(counts[i], 50, SIZE_MAX);
	out_fini(&text);
}

static void compare_random_edits(uint64_t seed, size_t *counts)
{
	const char *programs[PROGRAM_COUNT];
	struct str records[RECORD_COUNT];
	struct arena arena;

	arena_init(&arena);
	rng_init(&rng, seed);
	for (size_t i = 0; i < PROGRAM_COUNT; i++) {
		if (i % 4 > 0)
			put_edit(0);
		programs[i] = i % 4 > 0 ? text_take(&arena).data : random_program(&arena);
	}
	for (size_t i = 0; i < RECORD_COUNT; i++)
		records[i] = random_record(&arena);

	jq_state *reference = jq_reference_new(programs, PROGRAM_COUNT);

	for (size_t i = 0; i < PROGRAM_COUNT; i++) {
		struct jq_members *members = jq_members_new(programs[i], false);
		/* libjq 1.6 leaks a key when an update of all members fails. */
		const bool leaks = strstr(programs[i], ".c[]?") != NULL;

		for (size_t r = 0; members && r < RECORD_COUNT; r++) {
			enum jq_verdict verdict;

			if (leaks)
				leak_check_set(false);

			const bool agrees =
				jq_compare_reduced(reference, i, members, records[r], &verdict);

			if (leaks)
				leak_check_set(true);
			if (!agrees)
				fail_msg("seed %d: '%s' on %s", (int)seed, programs[i],
					 records[r].data);
			counts[verdict]++;
		}
		jq_members_free(members);
	}
	libjq.jq_teardown(&reference);
	arena_fini(&arena);
}

static void random_edits_of_reduced_records_give_libjqs_results(void **state UNUSED)
{
	size_t counts[JQ_JSON + 1] = {0};

	for (uint64_t seed = 1; seed <= seed_count(); seed++)
		compare_random_edits(seed, counts);
	for (size_t i = 0; i < ARRAY_LEN(counts); i++)
		assert_in_range(counts[i], i == JQ_JSON ? 5000 : 50, SIZE_MAX);
	out_fini(&text);
}

static void usual_edits_omit_the_other_members(void **state UNUSED)
{
	static const char *const programs[] = {".n * 2 > 5",
					       ".paid = true",
					       "del(.note)",
					       ".note = null",
					       ".user.name |= ascii_upcase",
					       "select(.n > 1) | del(.user.note, .note)",
					       ".user | del(.note)",
					       ". + {seen: now}",
					       "if .n > 1 then .n -= 1 else . end",
					       "nulls, (values | .n % 2 == 0)",
					       ".key = $key"};
	const struct str record =
		STR_LIT("{\"n\":2,\"note\":\"LONG\",\"user\":{\"name\":\"a\",\"note\":\"LONG\"}}");

	for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
		struct jq_members *members = jq_members_new(programs[i], false);
		const struct str reduced = members ? jq_members_reduce(members, record) : STR_NULL;

		if (str_is_null(reduced) || memmem(reduced.data, reduced.len, "\"LONG\"", 6))
			fail_msg("%s", programs[i]);
		jq_members_free(members);
	}
}

static void every_pair_of_scalars_has_libjqs_order(void **state UNUSED)
{
	static const char *const programs[] = {
		"[.a < .b, .a == .b, .a]",
		"[.a + .b > 1, .a - .b == 0, .a * .b + 0.2 > 0.3, .a < 1 / .b]"};
	jq_state *reference = jq_reference_new(programs, ARRAY_LEN(programs));

	for (size_t p = 0; p < ARRAY_LEN(programs); p++) {
		struct jq_fast *fast = jq_fast_new(programs[p]);

		for (size_t i = 0; i < ARRAY_LEN(scalars) * ARRAY_LEN(scalars); i++) {
			enum jq_verdict verdict;
			char record[128];

			snprintf(record, sizeof(record), "{\"a\":%s,\"b\":%s}",
				 scalars[i / ARRAY_LEN(scalars)], scalars[i % ARRAY_LEN(scalars)]);
			if (!jq_compare(reference, p, fast, str_of(record), &verdict) &&
			    !jq_may_round(programs[p], str_of(record)))
				fail_msg("'%s' on %s", programs[p], record);
		}
		jq_fast_free(fast);
	}
	libjq.jq_teardown(&reference);
}

static void every_function_of_a_scalar_gives_libjqs_result(void **state UNUSED)
{
	const char *programs[ARRAY_LEN(functions)];
	jq_state *reference;
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < ARRAY_LEN(programs); i++)
		programs[i] = arena_printf(&arena, ".a | %s", functions[i]);
	reference = jq_reference_new(programs, ARRAY_LEN(programs));
	for (size_t i = 0; i < ARRAY_LEN(programs); i++) {
		struct jq_fast *fast = jq_fast_new(programs[i]);

		for (size_t s = 0; fast && s < ARRAY_LEN(scalars); s++) {
			const char *record = arena_printf(&arena, "{\"a\":%s}", scalars[s]);
			enum jq_verdict verdict;

			if (!jq_compare(reference, i, fast, str_of(record), &verdict) &&
			    !jq_may_round_in(programs[i], str_of(record), verdict >= JQ_TEXT))
				fail_msg("'%s' on %s", programs[i], record);
		}
		jq_fast_free(fast);
	}
	libjq.jq_teardown(&reference);
	arena_fini(&arena);
}

static enum jq_verdict verdict_with(struct jq_values values, const char *program, struct str record)
{
	struct jq_fast *fast = jq_fast_new(program);
	struct out result = {.max = 1 << 20};
	enum jq_verdict verdict = JQ_UNDECIDED;

	assert_int_equal(jq_library_load(NULL), 0);
	if (fast)
		verdict = jq_fast_run(fast, record, &values, &result);
	jq_fast_free(fast);
	jq_values_fini(&values);
	out_fini(&result);
	return verdict;
}

static void usual_searches_are_decided(void **state UNUSED)
{
	static const struct {
		const char *program;
		enum jq_verdict verdict;
	} cases[] = {
		{".amount > 998", JQ_FALSE},
		{".id > 1700000000000000000", JQ_TRUE},
		{"select(.user.name == \"Zo\xc3\xab\" and (.paid | not))", JQ_PASS},
		{"select(.tags[0] != \"new\") | \"\\(.id)\"", JQ_DROP},
		{".user | .name", JQ_TEXT},
		{".coupon.code", JQ_NULL},
		{"{id, user, tag: .tags[0]}", JQ_JSON},
		{".amount * 2 - 1 == 48 / 2", JQ_TRUE},
		{".id + 1 > 0", JQ_UNDECIDED},
		{".amount? > 100", JQ_FALSE},
		{"(.discount // 0) < 5", JQ_TRUE},
		{"has(\"paid\") and (.user | has(\"age\") | not)", JQ_TRUE},
		{".user.name | startswith(\"Zo\") and test(\"^z\\\\w+$\"; \"i\")", JQ_TRUE},
		{"(\"12\" | tonumber) > .amount", JQ_FALSE},
		{".id | tostring", JQ_TEXT},
		{".paid | tostring", JQ_TEXT},
		{"\"\\(.amount) for \\(.user.name)\"", JQ_TEXT},
		{"(.coupon | values), nulls", JQ_DROP},
		{"nulls, (values | .amount > 5)", JQ_TRUE},
		{".paid and (.tags | length) > 0", JQ_FALSE},
		{".amount.value", JQ_UNDECIDED},
	};
	const struct str order =
		STR_LIT("{\"id\": 1800000000000000000, \"amount\": 12.5, \"tags\": [\"new\"], "
			"\"user\": {\"name\": \"Zo\\u00eb\"}, \"paid\": false}");

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_int_equal(verdict_with((struct jq_values){0}, cases[i].program, order),
				 cases[i].verdict);
	assert_int_equal(verdict_with((struct jq_values){.keeps_escapes = true}, "{id}", order),
			 JQ_UNDECIDED);
}

static void integers_of_64_bits_compare_exactly(void **state UNUSED)
{
	static const char *const ascending[] = {"-9223372036854775808", "-9223372036854775807",
						"-999999999999999999",  "-0",
						"9007199254740992",     "9007199254740993",
						"9999999999999999999",  "10000000000000000000",
						"18446744073709551614", "18446744073709551615"};

	for (size_t i = 0; i < ARRAY_LEN(ascending) * ARRAY_LEN(ascending); i++) {
		size_t a = i / ARRAY_LEN(ascending), b = i % ARRAY_LEN(ascending);
		char record[64], program[128];

		snprintf(record, sizeof(record), "{\"n\":%s,\"s\":\"%s\"}", ascending[a],
			 ascending[a]);
		snprintf(program, sizeof(program), ".n < %s or (.s | tonumber) == %s", ascending[b],
			 ascending[b]);
		assert_int_equal(verdict_with((struct jq_values){0}, program, str_of(record)),
				 a <= b ? JQ_TRUE : JQ_FALSE);
	}
}

static void rounding_is_reported_only_where_it_matters(void **state UNUSED)
{
	const struct str record =
		STR_LIT("{\"id\": 1234567890123456785, \"n\": 0.1234567890123456786}");

	assert_int_equal(jq_library_load(NULL), 0);

	bool is_old = !jq_library_has_decimals();

	assert_true(jq_may_round(".id % 2 == 0", record));
	assert_true(jq_may_round(".id as $x | $x % 2 == 0", record));
	assert_true(jq_may_round("any(.[]; . % 2 == 0)", record));
	assert_false(jq_may_round(".n | strftime(\"%Y\")", record));
	assert_true(jq_may_round(".id == 1234567890123456783 + 1", record));
	assert_int_equal(jq_may_round(".id as $x | $x != 1234567890123456786", record), is_old);
	assert_int_equal(jq_may_round(".id == (\"1234567890123456786\" | tonumber)", record),
			 is_old);
	assert_int_equal(jq_may_round(".id | tostring", record), is_old);
	assert_int_equal(jq_may_round("(.id | tojson) == \"1\"", record), is_old);
	assert_int_equal(jq_may_round("(.id | @text) == \"1\"", record), is_old);
	assert_int_equal(jq_may_round("tostring | test(\"785\")", record), is_old);
	assert_int_equal(jq_may_round(".id as $x | \"\\($x)\" == \"1\"", record), is_old);
	assert_int_equal(jq_may_round(".a | tostring", STR_LIT("{\"a\":[9007199254740993]}")),
			 is_old);
	assert_false(jq_may_round("(.n | tojson), \"\\($offset) \\(.n) a@shop\"", record));
	assert_false(jq_may_round("$offset % 2 == 0", record));
	assert_int_equal(jq_may_round("unique", STR_LIT("[9007199254740992,9007199254740993]")),
			 is_old);
	assert_false(jq_may_round("select(.id == 1234567890123456785) | keys", record));
	assert_false(jq_may_round("select(.n % 2 == 0 and .id > 1e18) | .id / 1e9", record));
}

/* Such a record is not JSON, although each of its members is. */
static void deep_records_and_long_programs_are_left_to_libjq(void **state UNUSED)
{
	char program[4096] = "";

	put("{\"a\":1,\"b\":");
	for (int i = 0; i < 2 * JSON_DEPTH_MAX; i++)
		put(i < JSON_DEPTH_MAX ? "[" : "]");
	put("}");
	assert_int_equal(verdict_with((struct jq_values){0}, ".a == 1",
				      (struct str){(const char *)text.data, text.len}),
			 JQ_UNDECIDED);
	out_fini(&text);
	memset(program, '(', 2000);
	program[2000] = '.';
	memset(program + 2001, ')', 2000);
	assert_null(jq_fast_new(program));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(random_programs_and_records_give_libjqs_results),
		cmocka_unit_test(random_edits_of_reduced_records_give_libjqs_results),
		cmocka_unit_test(usual_edits_omit_the_other_members),
		cmocka_unit_test(every_pair_of_scalars_has_libjqs_order),
		cmocka_unit_test(every_function_of_a_scalar_gives_libjqs_result),
		cmocka_unit_test(integers_of_64_bits_compare_exactly),
		cmocka_unit_test(rounding_is_reported_only_where_it_matters),
		cmocka_unit_test(usual_searches_are_decided),
		cmocka_unit_test(deep_records_and_long_programs_are_left_to_libjq),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
