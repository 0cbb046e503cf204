/* Wrong here: a run begins or ends elsewhere than its user said. */
#include "unit/support.h"

#include "range/place.h"

#include <stdlib.h>
#include <time.h>

#define NOW 1785542400000 /* 2026-08-01T00:00:00Z */

static struct err err;

static void test_places(void **state)
{
	static const struct {
		const char *text;
		struct place place;
	} cases[] = {
		{"beginning", {PLACE_BEGINNING, 0}},
		{"EARLIEST", {PLACE_BEGINNING, 0}},
		{"oldest", {PLACE_BEGINNING, 0}},
		{"end", {PLACE_END, 0}},
		{"latest", {PLACE_END, 0}},
		{"stored", {PLACE_STORED, 0}},
		{"0", {PLACE_OFFSET, 0}},
		{"9223372036854775807", {PLACE_OFFSET, INT64_MAX}},
		{"-10", {PLACE_BEFORE_END, 10}},
		{"+3", {PLACE_AFTER_BEGINNING, 3}},
		{"@1500", {PLACE_TIME, 1500}},
		{"s@1500", {PLACE_TIME, 1500}},
		{"e@1500", {PLACE_STOP_TIME, 1500}},
		{"@2026-08-01", {PLACE_TIME, NOW}},
		{"@2026-08-01T02:00:00+02:00", {PLACE_TIME, NOW}},
		{"@2026-08-01 00:00:01.5", {PLACE_TIME, NOW + 1500}},
		{"@now", {PLACE_TIME, NOW}},
		{"@-15m", {PLACE_TIME, NOW - 900000}},
		{"e@-2h", {PLACE_STOP_TIME, NOW - 7200000}},
		{"@-1w", {PLACE_TIME, NOW - 604800000}},
		{"@-250ms", {PLACE_TIME, NOW - 250}},
		{"@1969-12-31T23:59:59.999Z", {PLACE_TIME, 0}},
		{"e@1960-01-01", {PLACE_STOP_TIME, 0}},
	};
	static const char *const bad[] = {"",
					  "x",
					  "1x",
					  "--1",
					  "-",
					  "+",
					  "1.5",
					  "@",
					  "@x",
					  "@2026-13-x",
					  "@-5y",
					  "@-99999w",
					  "9223372036854775808",
					  "e@"};
	struct place place;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(place_parse(cases[i].text, TIME_SYNTAX_DATA, NOW, &place, &err),
				 0);
		assert_int_equal(place.kind, cases[i].place.kind);
		assert_int_equal(place.value, cases[i].place.value);
	}
	for (size_t i = 0; i < ARRAY_LEN(bad); i++)
		assert_int_equal(place_parse(bad[i], TIME_SYNTAX_DATA, NOW, &place, &err),
				 E_INVALID);
}

static void test_the_digits_of_a_time_are_an_offset_within_the_log(void **state UNUSED)
{
	const struct place place = {PLACE_OFFSET, NOW};

	assert_int_equal(place_check(place, NOW, &err), 0);
	assert_int_equal(place_check(place, NOW - 1, &err), E_USAGE);
	assert_int_equal(place_check((struct place){PLACE_OFFSET, NOW / 1000}, NOW, &err), 0);
	assert_int_equal(place_check((struct place){PLACE_OFFSET, NOW / 1000}, 0, &err), E_USAGE);
	assert_int_equal(place_check((struct place){PLACE_OFFSET, NOW / 10000}, 0, &err), 0);
	assert_int_equal(place_check((struct place){PLACE_OFFSET, NOW / 100}, 0, &err), 0);
	assert_int_equal(place_check((struct place){PLACE_OFFSET, NOW / 10}, 0, &err), 0);
	assert_int_equal(place_check((struct place){PLACE_OFFSET, NOW * 10}, 0, &err), 0);
	assert_int_equal(place_check((struct place){PLACE_TIME, NOW}, 0, &err), 0);
}

static int64_t ms_of(const char *text)
{
	int64_t ms;

	assert_int_equal(java_time_parse(text, &ms, &err), 0);
	return ms;
}

static void test_days_and_times_of_day(void **state UNUSED)
{
	/* `from` is the start of the range that `text` ends. Without `meant`, it is invalid. */
	static const struct {
		const char *now, *from, *text, *meant;
	} cases[] = {
		{"2026-08-01T00:30+02", NULL, "today", "2026-08-01T00:00+02"},
		{"2026-08-01T23:30+02", NULL, "@Today", "2026-08-01T00:00+02"},
		{"2026-01-01T00:00+01", NULL, "yesterday", "2025-12-31T00:00+01"},
		/* After days of 23 and of 25 hours. */
		{"2026-03-30T00:30+02", NULL, "yesterday", "2026-03-29T00:00+01"},
		{"2026-10-25T23:30+01", NULL, "yesterday", "2026-10-24T00:00+02"},
		{"2026-08-01T12:00+02", NULL, "09:00", "2026-08-01T09:00+02"},
		{"2026-08-01T12:00+02", NULL, "@9:00:01.5", "2026-08-01T09:00:01.5+02"},
		{"2026-08-01T12:00+02", NULL, "13:00", "2026-08-01T13:00+02"},
		{"2026-08-01T12:00+02", NULL, "13:01", "2026-07-31T13:01+02"},
		{"2026-08-01T12:00+02", NULL, "11:01Z", "2026-07-31T11:01Z"},
		{"2026-08-01T12:00+02", "2026-08-01T09:00+02", "17:00", "2026-08-01T17:00+02"},
		{"2026-08-01T12:00+02", "2026-07-31T22:00+02", "02:00", "2026-08-01T02:00+02"},
		{"2026-08-01T12:00+02", "2026-01-01T09:00+01", "@9:01", "2026-01-01T09:01+01"},
		{"2026-08-01T12:00+02", "2026-01-01T09:00+01", "1h", "2026-08-01T11:00+02"},
		{"2026-08-01T23:30+02", NULL, "00:00", "2026-08-01T00:00+02"},
		/* A start less than 24 hours before the clocks change. */
		{"2026-08-01T12:00+02", "2026-03-28T09:00+01", "09:30", "2026-03-28T09:30+01"},
		{"2026-11-01T12:00+01", "2026-10-24T09:00+02", "08:30", "2026-10-25T08:30+01"},
		{"2026-10-25T12:00+01", NULL, "02:30", NULL},
		{"2026-08-01T12:00+02", NULL, "25:00", NULL},
		{"2026-08-01T12:00+02", NULL, "9:0", NULL},
		{"2026-08-01T12:00+02", NULL, "09:00pm", NULL},
	};
	struct place place;

	assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
	tzset();
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct place from = {PLACE_BEGINNING, 0};

		if (cases[i].from)
			from = (struct place){PLACE_TIME, ms_of(cases[i].from)};
		assert_int_equal(place_parse_until(cases[i].text, TIME_SYNTAX_TYPED,
						   ms_of(cases[i].now), from, &place, &err),
				 cases[i].meant ? 0 : E_INVALID);
		assert_int_equal(place.kind, PLACE_TIME);
		if (cases[i].meant)
			assert_int_equal(place.value, ms_of(cases[i].meant));
	}
	assert_int_equal(place_parse("@today", TIME_SYNTAX_DATA, NOW, &place, &err), E_INVALID);
	assert_int_equal(place_parse("@09:00", TIME_SYNTAX_DATA, NOW, &place, &err), E_INVALID);
}

static void test_partitions(void **state)
{
	static const int32_t expected[] = {0, 2, 3, 4};
	static const char *const bad[] = {"",    ",",  "x",           "1,",  "-1",
					  "4-2", "1-", "0-999999999", "1 2", "3000000000"};
	int32_t *list;
	size_t count;

	(void)state;
	assert_int_equal(place_parse_partitions("2-4,0,3", &list, &count, &err), 0);
	assert_int_equal(count, 4);
	assert_memory_equal(list, expected, sizeof(expected));
	free(list);
	assert_int_equal(place_parse_partitions("7", &list, &count, &err), 0);
	assert_int_equal(count, 1);
	assert_int_equal(list[0], 7);
	free(list);
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		assert_int_equal(place_parse_partitions(bad[i], &list, &count, &err), E_INVALID);
		assert_null(list);
	}
}

static void test_empty_ranges(void **state)
{
	static const struct {
		const char *from, *until;
		bool is_empty;
	} cases[] = {
		{"5", "5", true},
		{"5", "6", false},
		{"-3", "-5", true},
		{"-5", "-3", false},
		{"end", "end", true},
		{"-0", "-1", true},
		{"end", "7", false},
		{"end", "@-1h", true},
		{"end", "@2100-01-01", false},
		{"@-1h", "@-2h", true},
		{"@-2h", "@-1h", false},
		{"-5", "+0", true},
		{"3", "beginning", true},
		{"beginning", "end", false},
	};
	const int64_t now_ms = 1700000000000;
	struct place from, until;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(place_parse(cases[i].from, TIME_SYNTAX_DATA, now_ms, &from, &err),
				 0);
		assert_int_equal(
			place_parse(cases[i].until, TIME_SYNTAX_DATA, now_ms, &until, &err), 0);
		assert_int_equal(place_explain_empty(from, until, now_ms) != NULL,
				 cases[i].is_empty);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_places),
		cmocka_unit_test(test_the_digits_of_a_time_are_an_offset_within_the_log),
		cmocka_unit_test(test_days_and_times_of_day),
		cmocka_unit_test(test_partitions),
		cmocka_unit_test(test_empty_ranges),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
