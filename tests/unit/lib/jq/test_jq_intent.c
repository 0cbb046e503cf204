/* An expression's form must decide whether it selects, drops, and sees a tombstone, in all of jq's
 * syntax: a condition that is not recognized prints booleans instead of records. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/buf.h"
#include "jq/jq_intent.h"

#define EXPECT(answer, ...) \
	do { \
		static const char *const programs[] = {__VA_ARGS__}; \
		for (size_t i = 0; i < ARRAY_LEN(programs); i++) { \
			const struct jq_intent intent = jq_intent_of(programs[i]); \
			if (!(answer)) { \
				fail_msg("not %s: %s", #answer, programs[i]); \
			} \
		} \
	} while (0)

static void a_condition_is_recognized_in_any_syntax([[maybe_unused]] void **state)
{
	EXPECT(intent.is_condition && intent.can_drop, ".amount > 998", "(.a > 1)?", "true",
	       "try (.a > 1) catch false", "try (.a > 1)", "(.a > 1)? // false", ".paid | not",
	       "if .a then .b > 1 elif .c then false else . end",
	       "if .a then .b > 1 else error end", ".a as $x | $x < 5",
	       "(.a < 5) as $small | $small", "nulls, (values | .a < 5)",
	       ". as {a: [$x], $b} ?// [$x] | $x == $b", "def big($n): .a > $n; big(1)",
	       "# large\n.a > 1 # orders", ".a[1:2] == .b[:1] or .c[1:] == .d.[0]", "-.a < - .5",
	       "reduce .a[] as $x (0; . + $x) > 007", "[foreach .a[] as $x (0; 1; 2)] | any",
	       "[.. | strings] | length > 1", "@base64 \"\\(.a)\" | test(\"x\")", ".a .b [0] ? > 1",
	       "{(.k): 1, $key, \"a\\(1)\": .b | length, a, a} | has(\"a\")", ".\"a\\(.b)\" == 1",
	       "label $out | .a[] | if . then . > 1 else break $out end", ".a == \"\t\xff\"",
	       ".a | IN(1, 2)", ".tags | contains([\"a\"])");
	EXPECT(!intent.is_condition, ".paid", ".paid // false", ".", "select(.a > 1)",
	       ".id, .a > 1", "{big: (.a > 1)}", ".a > 1 | tostring",
	       "if .a > 1 then .b else false end", ".paid as $x | $x",
	       "def test(f): .paid; test(1)", "map(. > 1)");
}

static void a_long_list_is_still_a_condition([[maybe_unused]] void **state)
{
	struct out text = {.max = 1 << 20};

	out_text(&text, ".id | IN(0");
	for (int i = 1; i < 9000; i++) {
		out_printf(&text, ", %d", i);
	}
	out_bytes(&text, ")", sizeof(")"));
	assert_true(jq_intent_of((const char *)text.data).is_condition);
	out_fini(&text);
}

static void a_deep_program_does_not_exhaust_the_stack([[maybe_unused]] void **state)
{
	static const char *const steps[] = {". | ", ".a, ", "f(", "[", "-"};

	for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
		struct out text = {.max = 1 << 20};

		for (int depth = 0; depth < 30000; depth++) {
			out_text(&text, steps[i]);
		}
		out_bytes(&text, ".", sizeof("."));
		assert_true(jq_intent_of((const char *)text.data).can_drop);
		out_fini(&text);
	}
}

static void an_edit_cannot_drop([[maybe_unused]] void **state)
{
	EXPECT(!intent.can_drop, "del(.email)", "del(.. | .email?)", ".", ".total", "{id, k: $key}",
	       ".a = 1 | .b += 2", ".items[] |= select(.n > 1)", ".a? // 0", "[.items[] | .n]",
	       "with_entries(select(.key != \"email\"))", "\"\\(.a)\" | ascii_downcase",
	       "walk(if type == \"object\" then del(.email) else . end)", "[.a, .b] | @csv",
	       "try (.a | tonumber) catch 0", ". as $r | .a = $r.b", "def mask: del(.a); mask",
	       "reduce .a[] as $x (0; . + $x)", "., empty", "if .a then .b = 1 end");
	EXPECT(intent.can_drop, "select(.a) | del(.b)", ".items[]", ".a?", "{a: .b?}", "values",
	       ".a = .b[]", ".a // empty", "if .a then . else empty end", "try tonumber", "numbers",
	       "capture(\"(?<a>.)\")", "first(.a[])", ".a[] as $x | .", "def f: empty; f",
	       "from_the_users_own_file", "( not jq");
}

static void only_a_test_of_the_input_provides_for_null([[maybe_unused]] void **state)
{
	EXPECT(intent.tests_null, ". == null", "null != .", ". // \"deleted\"", "nulls", "values",
	       "select(.) | .a", "if . then .a else 0 end", "type == \"null\"", "not",
	       ". as $r | .a < 5 or $r == null", "def gone: . == null; gone or .a < 5");
	EXPECT(!intent.tests_null, ".email = null", ".a == null", ".a | values", ".a // 0",
	       "map(select(. != null))", "del(.. | nulls)", ".a |= (. // 0)", ".values # null",
	       "select(.a < 5) // empty", "def gone: . == null; .a | gone");
}

static void a_selection_cannot_edit([[maybe_unused]] void **state)
{
	EXPECT(!intent.can_edit, ".", ".a > 1", "select(.a) | select(.b)", "values");
	EXPECT(intent.can_edit, "select(.a) | del(.b)", ".paid", ".[]", ".a = 1");
}

static void what_is_read_is_known([[maybe_unused]] void **state)
{
	EXPECT(intent.read == JQ_SUBJECT_OTHER, ".", "values", ". != null", "$key.id > 1",
	       "select($headers.a == \"b.c\") | $offset", "$timestamp / 1000 > now - 60");
	EXPECT(intent.read == JQ_SUBJECT_VALUE, ". > 1", "test(\"a\")", "tojson", "numbers | $key",
	       ". + 1", "-.", "{value: .} + {a: 1}");
	EXPECT(intent.read == JQ_SUBJECT_MEMBER, "del(.a?)", "has(\"a\")", "{a}", ". as [$a] | $a",
	       ". as $r | $key | $r.a", ". + {a: 1}", "{a: 1} + .");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_condition_is_recognized_in_any_syntax),
		cmocka_unit_test(a_long_list_is_still_a_condition),
		cmocka_unit_test(a_deep_program_does_not_exhaust_the_stack),
		cmocka_unit_test(an_edit_cannot_drop),
		cmocka_unit_test(only_a_test_of_the_input_provides_for_null),
		cmocka_unit_test(a_selection_cannot_edit),
		cmocka_unit_test(what_is_read_is_known),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
