/* If this fails, \seek takes a time that the console has shown for another. */
#include "unit/support.h"

#include "cmd/console/console_int.h"

#include <stdlib.h>
#include <time.h>

#define HOUR_MS INT64_C(3600000)
/* 2026-10-25T03:00:00Z, two hours after daylight saving time has ended in Europe. */
#define NOW_MS INT64_C(1792897200000)

static void use_zone(const char *zone)
{
	assert_int_equal(setenv("TZ", zone, 1), 0);
	tzset();
}

/* Returns the note. */
static const char *expect(struct arena *a, const char *text, int64_t now_ms, int64_t time_ms)
{
	struct place place;
	const char *note;

	assert_int_equal(shown_time_parse(a, text, now_ms, &place, &note, NULL), 0);
	assert_int_equal(place.kind, PLACE_TIME);
	assert_int_equal(place.value, time_ms);
	return note;
}

static void test_a_shown_time_is_read_back_hours_later(void **state UNUSED)
{
	static const char *const zones[] = {"UTC0", "EAST-14", "WEST3:30",
					    "CET-1CEST,M3.5.0,M10.5.0/3"};
	struct arena a;

	arena_init(&a);
	for (size_t i = 0; i < ARRAY_LEN(zones); i++) {
		use_zone(zones[i]);
		for (int hours = -30; hours <= 30; hours++) {
			int64_t time_ms = NOW_MS + hours * HOUR_MS;
			const char *text = shown_time_format(&a, time_ms, NOW_MS);

			assert_null(expect(&a, text, NOW_MS, time_ms));
			assert_null(expect(&a, text, NOW_MS + 10 * HOUR_MS, time_ms));
		}
	}
	arena_fini(&a);
}

static void test_a_time_without_a_zone_is_echoed(void **state UNUSED)
{
	struct arena a;

	arena_init(&a);
	use_zone("EAST-2");
	assert_string_equal(expect(&a, "05:00", NOW_MS, NOW_MS),
			    "05:00 is read as local time: 2026-10-25T05:00:00+02:00");
	assert_non_null(expect(&a, "5:00", NOW_MS, NOW_MS));
	assert_non_null(strstr(expect(&a, "@2026-10-25 03:00", NOW_MS, NOW_MS), "read as UTC"));
	arena_fini(&a);
}

static void test_milliseconds_without_an_at_sign_are_a_noted_offset(void **state UNUSED)
{
	struct place place;
	const char *note;
	struct arena a;

	arena_init(&a);
	assert_int_equal(shown_time_parse(&a, "1700000000000", NOW_MS, &place, &note, NULL), 0);
	assert_int_equal(place.kind, PLACE_OFFSET);
	assert_non_null(strstr(note, "write @1700000000000"));
	assert_int_equal(shown_time_parse(&a, "42", NOW_MS, &place, &note, NULL), 0);
	assert_null(note);
	arena_fini(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_shown_time_is_read_back_hours_later),
		cmocka_unit_test(test_a_time_without_a_zone_is_echoed),
		cmocka_unit_test(test_milliseconds_without_an_at_sign_are_a_noted_offset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
