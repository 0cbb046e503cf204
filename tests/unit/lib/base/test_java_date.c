/* If these fail: dates are formatted or parsed differently from SimpleDateFormat. The cases of
 * TimestampConverter compare many more with Java itself. */
#include "unit/support.h"

#include "base/java_date.h"

#include <time.h>

#define DAY_MS INT64_C(86400000)
#define NOW_MS 1754094862007 /* 2025-08-02T00:34:22.007Z */

static void expect_local(const char *zone, const char *pattern, const char *text)
{
	struct out out;

	setenv("TZ", zone, 1);
	tzset();
	out_init(&out, 256);
	assert_int_equal(java_date_check(pattern, NULL), 0);
	java_date_local(&out, pattern, NOW_MS);
	out_byte(&out, 0);
	assert_string_equal((char *)out.data, text);
	out_fini(&out);
}

static void formats_in_the_local_zone(UNUSED void **state)
{
	expect_local("UTC", "yyyy-MM-dd HH:mm:ss:SSS", "2025-08-02 00:34:22:007");
	expect_local("UTC", "yy M d H k K h m s S", "25 8 2 0 24 0 12 34 22 7");
	expect_local("UTC", "EEE EEEE MMM MMMM a", "Sat Saturday Aug August AM");
	expect_local("UTC", "'at' HH 'o''clock'", "at 00 o'clock");
	expect_local("UTC", "z Z X XX D u", "UTC +0000 Z Z 214 6");
	expect_local("NST3:30", "MM-dd HH:mm z Z X XX", "08-01 21:04 NST -0330 -03 -0330");
}

static void refuses_invalid_patterns(UNUSED void **state)
{
	struct err err;

	assert_int_equal(java_date_check("yyyy b", &err), E_INVALID);
	assert_string_equal(err.text, "Illegal pattern character 'b'");
	assert_int_equal(java_date_check("yyyy 'b", &err), E_INVALID);
	assert_string_equal(err.text, "Unterminated quote");
}

static void expect_parsed(const char *pattern, const char *text, int64_t expected_ms)
{
	int64_t time_ms;

	assert_true(java_date_parse(pattern, str_of(text), NOW_MS, &time_ms));
	assert_int_equal(time_ms, expected_ms);
}

static void two_digit_years_begin_80_years_ago(UNUSED void **state)
{
	expect_parsed("yy-MM-dd", "70-01-01", 0);
	expect_parsed("yy-MM-dd", "45-08-03", -8917 * DAY_MS);
	expect_parsed("yy-MM-dd", "45-08-01", 27606 * DAY_MS);
}

static void parses_what_it_formats(UNUSED void **state)
{
	static const char pattern[] = "G yyyy-M-d H:m:s.S";
	struct out out;

	out_init(&out, 256);
	for (int64_t ms = -1500000 * DAY_MS; ms < 1500000 * DAY_MS; ms += 97 * DAY_MS + 1234567) {
		out_reset(&out);
		java_date_utc(&out, pattern, ms);
		out_byte(&out, 0);
		expect_parsed(pattern, (char *)out.data, ms);
	}
	out_fini(&out);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(formats_in_the_local_zone),
		cmocka_unit_test(refuses_invalid_patterns),
		cmocka_unit_test(two_digit_years_begin_80_years_ago),
		cmocka_unit_test(parses_what_it_formats),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
