#include "base/calendar.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Years are counted from March, so that a leap day is the last of its year. The calendar repeats
 * after an era of 400 years. */
#define ERA_DAYS 146097
#define EPOCH_DAY 719468 /* from 0000-03-01 */
#define EPOCH_WEEKDAY 4
#define NANOS_DIGITS 9
#define NANOS_PER_MS 1000000

static int64_t days_before_year(int64_t year_of_era)
{
	return year_of_era * 365 + year_of_era / 4 - year_of_era / 100;
}

static int64_t days_before_month(int64_t month_from_march)
{
	return (153 * month_from_march + 2) / 5;
}

struct calendar_time calendar_from_seconds(int64_t seconds, int32_t nanos)
{
	int64_t days = floor_div(seconds, CALENDAR_DAY_SECONDS);
	int time = (int)floor_mod(seconds, CALENDAR_DAY_SECONDS);
	int64_t day = floor_mod(days + EPOCH_DAY, ERA_DAYS);
	int64_t year = (day - day / 1460 + day / 36524 - day / (ERA_DAYS - 1)) / 365;
	int64_t day_of_year = day - days_before_year(year);
	int month = (int)(5 * day_of_year + 2) / 153;

	return (struct calendar_time){
		.year = floor_div(days + EPOCH_DAY, ERA_DAYS) * 400 + year + (month >= 10),
		.month = (month + 2) % 12 + 1,
		.day = (int)(day_of_year - days_before_month(month)) + 1,
		.hour = time / 3600,
		.minute = time / 60 % 60,
		.second = time % 60,
		.nanos = nanos,
		.weekday = (int)floor_mod(days + EPOCH_WEEKDAY, 7),
	};
}

struct calendar_time calendar_from_ms(int64_t ms)
{
	return calendar_from_seconds(floor_div(ms, 1000),
				     (int32_t)floor_mod(ms, 1000) * NANOS_PER_MS);
}

int64_t calendar_days(const struct calendar_time *t)
{
	int64_t month = (int64_t)t->month - 3, year = t->year + floor_div(month, 12);

	return floor_div(year, 400) * ERA_DAYS + days_before_year(floor_mod(year, 400)) +
	       days_before_month(floor_mod(month, 12)) + t->day - 1 - EPOCH_DAY;
}

int64_t calendar_seconds(const struct calendar_time *t)
{
	return ((calendar_days(t) * 24 + t->hour) * 60 + t->minute) * 60 + t->second;
}

int64_t calendar_ms(const struct calendar_time *t)
{
	return (int64_t)((uint64_t)calendar_seconds(t) * 1000 +
			 (uint64_t)(t->nanos / NANOS_PER_MS));
}

static void put_digits(char *text, int count, int64_t n)
{
	for (; count-- > 0; n /= 10)
		text[count] = (char)('0' + n % 10);
}

void calendar_format_date(const struct calendar_time *t, struct out *out)
{
	char text[] = "yyyy-mm-dd";
	int64_t year = llabs(t->year);

	if (t->year < 0 || year > 9999)
		out_printf(out, "%c%.0" PRId64, t->year < 0 ? '-' : '+', year / 10000);
	put_digits(text, 4, year);
	put_digits(text + 5, 2, t->month);
	put_digits(text + 8, 2, t->day);
	out_text(out, text);
}

void calendar_format_time(const struct calendar_time *t, int fraction_digits, struct out *out)
{
	char text[] = "hh:mm:ss.nnnnnnnnn", *fraction = text + strlen("hh:mm:ss.");

	put_digits(text, 2, t->hour);
	put_digits(text + 3, 2, t->minute);
	put_digits(text + 6, 2, t->second);
	put_digits(fraction, NANOS_DIGITS, t->nanos);
	if (fraction_digits == CALENDAR_FRACTION_SHORTEST) {
		fraction_digits = NANOS_DIGITS;
		while (fraction[fraction_digits - 1] == '0')
			fraction_digits--;
	}
	fraction[fraction_digits > 0 ? fraction_digits : -1] = '\0';
	out_text(out, text);
}

void calendar_format_timestamp(const struct calendar_time *t, int fraction_digits, struct out *out)
{
	calendar_format_date(t, out);
	out_byte(out, 'T');
	calendar_format_time(t, fraction_digits, out);
	out_byte(out, 'Z');
}

static bool take_char(struct str *text, char c)
{
	if (text->len == 0 || text->data[0] != c)
		return false;
	*text = (struct str){text->data + 1, text->len - 1};
	return true;
}

/* Up to `count_max` digits; returns how many. */
static int take_digits(struct str *text, int count_max, int *out)
{
	int count = 0;

	for (*out = 0; count < count_max && text->len > 0 && isdigit((uint8_t)*text->data);
	     count++) {
		*out = *out * 10 + (*text->data - '0');
		*text = (struct str){text->data + 1, text->len - 1};
	}
	return count;
}

static bool take_pair(struct str *text, int max, int *out)
{
	return take_digits(text, 2, out) == 2 && *out <= max;
}

/* -1 or 1; 0 if there is no sign. */
static int take_sign(struct str *text)
{
	return take_char(text, '-') ? -1 : take_char(text, '+');
}

bool calendar_take_date(struct str *text, struct calendar_time *t)
{
	struct str rest = *text;
	int sign = take_sign(&rest), year;
	struct calendar_time next_month;

	if (take_digits(&rest, 8, &year) < 4 || !take_char(&rest, '-') ||
	    !take_pair(&rest, 12, &t->month) || !take_char(&rest, '-') ||
	    !take_pair(&rest, 31, &t->day) || t->month == 0 || t->day == 0)
		return false;
	t->year = sign < 0 ? -year : year;
	next_month = (struct calendar_time){.year = t->year, .month = t->month + 1, .day = 1};
	if (t->day > 28 && calendar_days(t) >= calendar_days(&next_month))
		return false;
	*text = rest;
	return true;
}

bool calendar_take_time(struct str *text, struct calendar_time *t)
{
	struct str rest = *text;

	t->second = t->nanos = 0;
	if (!take_pair(&rest, 24, &t->hour) || !take_char(&rest, ':') ||
	    !take_pair(&rest, 59, &t->minute))
		return false;
	if (take_char(&rest, ':')) {
		if (!take_pair(&rest, 59, &t->second))
			return false;
		if (take_char(&rest, '.')) {
			int count = take_digits(&rest, NANOS_DIGITS, &t->nanos);

			if (count == 0)
				return false;
			for (; count < NANOS_DIGITS; count++)
				t->nanos *= 10;
		}
	}
	if (t->hour == 24 && (t->minute != 0 || t->second != 0 || t->nanos != 0))
		return false;
	*text = rest;
	return true;
}

bool calendar_take_zone(struct str *text, int32_t *offset_seconds)
{
	struct str rest = *text;
	int sign = take_sign(&rest), part;
	int32_t seconds;

	*offset_seconds = 0;
	if (sign == 0)
		return take_char(text, 'Z');
	if (!take_pair(&rest, 23, &part))
		return false;
	seconds = part * 3600;
	*text = rest;
	for (int unit = 60; unit > 0; unit /= 60) {
		take_char(&rest, ':');
		if (!take_pair(&rest, 59, &part))
			break;
		seconds += part * unit;
		*text = rest;
	}
	*offset_seconds = sign * seconds;
	return true;
}

bool calendar_take_timestamp(struct str *text, struct calendar_time *t)
{
	struct calendar_time time = {0};
	struct str rest;
	int32_t offset_seconds = 0;

	if (!calendar_take_date(text, &time))
		return false;
	*t = time;
	rest = *text;
	if ((take_char(&rest, 'T') || take_char(&rest, ' ')) && calendar_take_time(&rest, &time)) {
		calendar_take_zone(&rest, &offset_seconds);
		*t = time;
		*text = rest;
	}
	*t = calendar_from_seconds(calendar_seconds(t) - offset_seconds, t->nanos);
	return true;
}
