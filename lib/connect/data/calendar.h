/* Dates and times in UTC and the proleptic Gregorian calendar, with years as in ISO 8601: 1 BC is
 * year 0. Correct for every 64-bit count of milliseconds. */
#ifndef KAVKA_CONNECT_DATA_CALENDAR_H
#define KAVKA_CONNECT_DATA_CALENDAR_H

#include "base/buf.h"

#define DATA_DAY_SECONDS INT64_C(86400)
#define DATA_DAY_MS (DATA_DAY_SECONDS * 1000)
/* For data_time_format(): no trailing zeros, and no point if there is no fraction. */
#define DATA_FRACTION_SHORTEST (-1)

struct data_civil {
	int64_t year;
	int month, day; /* from 1 */
	int hour, minute, second;
	int32_t nanos;
	int weekday; /* 0 is Sunday; only set by data_civil_from_*() */
};

/* Division that rounds down, and its remainder. `b` > 0. */
static inline int64_t data_floor_div(int64_t a, int64_t b)
{
	return a / b - (a % b < 0);
}
static inline int64_t data_floor_mod(int64_t a, int64_t b)
{
	return a % b + (a % b < 0 ? b : 0);
}

struct data_civil data_civil_from_seconds(int64_t seconds, int32_t nanos);
struct data_civil data_civil_from_ms(int64_t ms);
/* Since the epoch. A field beyond its range carries over: the 32nd of January is in February. */
int64_t data_civil_days(const struct data_civil *t);
int64_t data_civil_seconds(const struct data_civil *t);
int64_t data_civil_ms(const struct data_civil *t);

/* "2026-08-01"; as in java.time, "-0044-03-15" and "+10000-01-01". */
void data_date_format(const struct data_civil *t, struct out *out);
/* "17:30:00" and 0 to 9 digits of the fraction, truncated. */
void data_time_format(const struct data_civil *t, int fraction_digits, struct out *out);
/* "2026-08-01T17:30:00.000Z" */
void data_timestamp_format(const struct data_civil *t, int fraction_digits, struct out *out);

/* These read from the start of `text` and advance it. If they return false, it is unchanged. */

/* A date that exists: "2026-08-01", with an optional sign and a year of 4 to 8 digits. Sets only
 * the date's fields. */
bool data_date_take(struct str *text, struct data_civil *t);
/* "17:30", "17:30:00" or "17:30:00.123456", up to "24:00:00". Sets only the time's fields. */
bool data_time_take(struct str *text, struct data_civil *t);
/* "Z", "+02", "-0230", "+02:30" or "+02:30:15", in seconds east of UTC. */
bool data_zone_take(struct str *text, int32_t *offset_seconds);
/* A date, optionally "T" or a space and a time, optionally a zone; the result is in UTC. */
bool data_timestamp_take(struct str *text, struct data_civil *t);

#endif
