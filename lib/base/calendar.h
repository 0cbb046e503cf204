/* Dates and times in UTC and the proleptic Gregorian calendar, with years as in ISO 8601: 1 BC is
 * year 0. Correct for every 64-bit count of milliseconds. */
#ifndef KAVKA_BASE_CALENDAR_H
#define KAVKA_BASE_CALENDAR_H

#include "base/buf.h"

#define CALENDAR_DAY_SECONDS INT64_C(86400)
#define CALENDAR_DAY_MS (CALENDAR_DAY_SECONDS * 1000)
/* For calendar_format_time(): no trailing zeros, and no point if there is no fraction. */
#define CALENDAR_FRACTION_SHORTEST (-1)

struct calendar_time {
	int64_t year;
	int month, day; /* from 1 */
	int hour, minute, second;
	int32_t nanos;
	int weekday; /* 0 is Sunday; only set by calendar_from_*() */
};

/* Division that rounds down, and its remainder. `b` > 0. */
static inline int64_t floor_div(int64_t a, int64_t b)
{
	return a / b - (a % b < 0);
}
static inline int64_t floor_mod(int64_t a, int64_t b)
{
	return a % b + (a % b < 0 ? b : 0);
}

struct calendar_time calendar_from_seconds(int64_t seconds, int32_t nanos);
struct calendar_time calendar_from_ms(int64_t ms);
/* Since the epoch. A field beyond its range carries over: the 32nd of January is in February. */
int64_t calendar_days(const struct calendar_time *t);
int64_t calendar_seconds(const struct calendar_time *t);
int64_t calendar_ms(const struct calendar_time *t);

/* "2026-08-01"; as in java.time, "-0044-03-15" and "+10000-01-01". */
void calendar_format_date(const struct calendar_time *t, struct out *out);
/* "17:30:00" and 0 to 9 digits of the fraction, truncated. */
void calendar_format_time(const struct calendar_time *t, int fraction_digits, struct out *out);
/* "2026-08-01T17:30:00.000Z" */
void calendar_format_timestamp(const struct calendar_time *t, int fraction_digits, struct out *out);

/* These read from the start of `text` and advance it. If they return false, it is unchanged. */

/* A date that exists: "2026-08-01", with an optional sign and a year of 4 to 8 digits. Sets only
 * the date's fields. */
bool calendar_take_date(struct str *text, struct calendar_time *t);
/* "17:30", "17:30:00" or "17:30:00.123456", up to "24:00:00". Sets only the time's fields. */
bool calendar_take_time(struct str *text, struct calendar_time *t);
/* "Z", "+02", "-0230", "+02:30" or "+02:30:15", in seconds east of UTC. */
bool calendar_take_zone(struct str *text, int32_t *offset_seconds);
/* A date, optionally "T" or a space and a time, optionally a zone; the result is in UTC. */
bool calendar_take_timestamp(struct str *text, struct calendar_time *t);

#endif
