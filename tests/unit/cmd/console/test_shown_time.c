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

static void expect(const char *text, int64_t now_ms, int64_t time_ms)
{
	struct place place;

	assert_int_equal(place_parse(text, TIME_SYNTAX_TYPED, now_ms, &place, NULL), 0);
	assert_int_equal(place.kind, PLACE_TIME);
	assert_int_equal(place.value, time_ms);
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

			expect(text, NOW_MS, time_ms);
			expect(text, NOW_MS + 10 * HOUR_MS, time_ms);
		}
	}
	arena_fini(&a);
}

static void test_a_time_without_a_zone_is_local(void **state UNUSED)
{
	struct place place;

	use_zone("CET-1CEST,M3.5.0,M10.5.0/3");
	expect("04:00", NOW_MS, NOW_MS);
	expect("5:00", NOW_MS, NOW_MS + HOUR_MS);
	expect("@2026-10-25 04:00", NOW_MS, NOW_MS);
	/* Before the clock was set back. */
	expect("01:00", NOW_MS, NOW_MS - 4 * HOUR_MS);
	expect("06:00", NOW_MS, NOW_MS - 23 * HOUR_MS);
	assert_int_equal(place_parse("02:30", TIME_SYNTAX_TYPED, NOW_MS, &place, NULL), E_INVALID);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_shown_time_is_read_back_hours_later),
		cmocka_unit_test(test_a_time_without_a_zone_is_local),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
