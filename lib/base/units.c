#include "base/units.h"

#include "base/affix.h"
#include "base/calendar.h"
#include "base/mem.h"
#include "base/warning.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define SAY_PLACE "units"
#define DATE_LEN 10       /* YYYY-MM-DD */
#define HOURS_IN_DAY 24   /* ISO 8601 allows 24:00, and Java does not */
#define SECONDS_DIGITS 10 /* of a time between 2001 and 2286 */
#define MILLISECONDS_DIGITS 13
#define DATE_TEXT_MAX 40
#define MARCH_1973_S 100000000 /* since the epoch */
#define MARCH_1973_MS 100000000000
#define OFFSET_TEXT_MAX 16

/* ---- The formats of Apache's tools ----------------------------------------------------------- */

int java_time_parse(const char *text, int64_t *ms, struct err *err)
{
	struct str rest = str_of(text);
	struct calendar_time time;
	int32_t zone_seconds = 0;

	if (!strchr(text, 'T'))
		return err_set(err, E_INVALID,
			       "Error parsing timestamp. It does not contain a 'T' "
			       "according to ISO8601 format");
	if (!isdigit((unsigned char)*text) || !calendar_take_date(&rest, &time) ||
	    !str_skip(&rest, STR_LIT("T")) || !calendar_take_time(&rest, &time) ||
	    time.hour == HOURS_IN_DAY ||
	    (rest.len > 0 && (!calendar_take_zone(&rest, &zone_seconds) || rest.len > 0)))
		return err_set(err, E_INVALID, "Unparseable date: \"%s\"", text);
	*ms = calendar_ms(&time) - zone_seconds * INT64_C(1000);
	return 0;
}

static int duration_bad(const char *text, struct err *err)
{
	return err_set(err, E_INVALID, "Text cannot be parsed to a Duration: '%s'", text);
}

int java_duration_parse(const char *text, int64_t *ms, struct err *err)
{
	static const struct {
		char unit;
		bool in_time;
		int64_t ms;
	} units[] = {{'D', false, 86400000},
		     {'H', true, 3600000},
		     {'M', true, 60000},
		     {'S', true, 1000}};
	const char *p = text;
	bool in_time = false;
	unsigned at = 0, count = 0;
	int64_t sign = 1, sum = 0;

	if (*p == '-' || *p == '+')
		sign = *p++ == '-' ? -1 : 1;
	if (*p != 'P' && *p != 'p')
		return duration_bad(text, err);
	for (p++; *p;) {
		char *end;
		double number;

		if (!in_time && (*p == 'T' || *p == 't')) {
			in_time = true;
			p++;
			continue;
		}
		if (!strchr("+-0123456789", *p))
			return duration_bad(text, err);
		number = strtod(p, &end);
		while (at < 4 && (*end & ~0x20) != units[at].unit)
			at++;
		if (end == p || at == 4 || units[at].in_time != in_time)
			return duration_bad(text, err);
		sum += (int64_t)(number * (double)units[at].ms);
		at++;
		count++;
		p = end + 1;
	}
	if (count == 0)
		return duration_bad(text, err);
	*ms = sign * sum;
	return 0;
}

/* ---- Additional formats ---------------------------------------------------------------------- */

struct unit {
	const char *name;
	double factor;
};

/* Parses the whole text as a number and one of the units. The last unit has no name. */
static bool take_amount(const char *text, const struct unit *units, int64_t *out)
{
	char *end;
	double number;

	/* strtod() also takes exponents, hexadecimal numbers and "inf" */
	number = strtod(text, &end);
	if (end == text || end != text + strspn(text, "0123456789."))
		return false;
	for (; units->name; units++) {
		double amount = number * units->factor;

		if (strcasecmp(end, units->name) != 0)
			continue;
		if (amount >= 9.2e18)
			return false;
		*out = (int64_t)amount;
		return true;
	}
	return false;
}

static const struct unit time_units[] = {
	{"ms", 1},    {"s", 1e3},    {"m", 6e4},        {"min", 6e4},
	{"h", 3.6e6}, {"d", 8.64e7}, {"w", 7 * 8.64e7}, {NULL, 0},
};

static bool take_duration(const char *text, int64_t *ms)
{
	if (!take_amount(text, time_units, ms))
		return false;
	if (text[strlen(text) - 1] == 'M')
		warning(WARN_CONSEQUENCE | WARN_DISTINCT,
			"%s is taken as minutes, not months; write min or d", text);
	return true;
}

static bool take_milliseconds(const char *text, int64_t *out)
{
	char *end;

	errno = 0;
	*out = strtoll(text, &end, 10);
	return isdigit((unsigned char)*text) && *end == '\0' && errno == 0;
}

/* Kafka dates from 2011, so a timestamp that is before 1973 as milliseconds but after it as seconds
 * was probably meant as seconds. */
static bool number_is_seconds(int64_t number)
{
	return number >= MARCH_1973_S && number < MARCH_1973_MS;
}

/* The digits of `date +%Y%m%d`, alone or with %H%M or %H%M%S, are far from any recent timestamp. */
static bool number_is_date(int64_t number, char date[DATE_TEXT_MAX])
{
	bool has_minutes = number / 10000000000 == 20, has_seconds = number / 1000000000000 == 20;
	bool has_time = has_minutes || has_seconds;
	char digits[24];
	int64_t ms;

	if (!has_time && number / 1000000 != 20)
		return false;
	snprintf(digits, sizeof(digits), "%" PRId64, number);
	snprintf(date, DATE_TEXT_MAX, "%.4s-%.2s-%.2sT%.2s:%.2s:%.2s", digits, digits + 4,
		 digits + 6, has_time ? digits + 8 : "00", has_time ? digits + 10 : "00",
		 has_seconds ? digits + 12 : "00");
	if (java_time_parse(date, &ms, NULL) < 0)
		return false;
	if (!has_time)
		date[DATE_LEN] = '\0';
	return true;
}

void time_warn_of_unit(int64_t ms)
{
	char date[DATE_TEXT_MAX];

	if (number_is_seconds(ms))
		warning(WARN_CONSEQUENCE | WARN_ONCE,
			"%" PRId64 " ms after 1970 is in 1970 to 1973; if these are seconds, "
			"write %" PRId64 "000",
			ms, ms);
	else if (number_is_date(ms, date))
		warning(WARN_CONSEQUENCE | WARN_ONCE,
			"%" PRId64 " is read as milliseconds after 1970; if this is a date, "
			"write %s",
			ms, date);
}

static int64_t local_offset_ms(int64_t ms)
{
	const time_t seconds = floor_div(ms, 1000);
	struct tm local;

	return localtime_r(&seconds, &local) ? local.tm_gmtoff * INT64_C(1000) : 0;
}

/* "+02:00" */
static const char *offset_format(int64_t offset_ms, char text[OFFSET_TEXT_MAX])
{
	int minutes = abs((int)(offset_ms / 60000));

	snprintf(text, OFFSET_TEXT_MAX, "%c%02d:%02d", offset_ms < 0 ? '-' : '+', minutes / 60,
		 minutes % 60);
	return text;
}

void time_format_local(int64_t ms, int fraction_digits, struct out *out)
{
	const int64_t offset_ms = local_offset_ms(ms);
	const struct calendar_time time = calendar_from_seconds(
		floor_div(ms, 1000) + offset_ms / 1000, (int32_t)floor_mod(ms, 1000) * 1000000);
	char offset[OFFSET_TEXT_MAX];

	calendar_format_date(&time, out);
	out_byte(out, 'T');
	calendar_format_time(&time, fraction_digits, out);
	out_text(out, offset_format(offset_ms, offset));
}

/* Converts *ms from a reading of the local clock, spelled `clock`, to a timestamp. mktime() would
 * not report a reading that occurs twice or never. */
static int time_from_local(const char *clock, bool is_date, int64_t *ms, struct err *err)
{
	/* They differ if the clock is changed around that time. */
	const int64_t before_ms = local_offset_ms(*ms - CALENDAR_DAY_MS);
	const int64_t after_ms = local_offset_ms(*ms + CALENDAR_DAY_MS);
	const bool occurs_before = local_offset_ms(*ms - before_ms) == before_ms;
	const bool occurs_after = local_offset_ms(*ms - after_ms) == after_ms;
	char before[OFFSET_TEXT_MAX], after[OFFSET_TEXT_MAX];

	if (before_ms != after_ms && occurs_before == occurs_after && !is_date)
		return err_set(err, E_INVALID, "%s %s in the local time zone; write %s%s or %s%s",
			       clock, occurs_before ? "occurs twice" : "does not exist", clock,
			       offset_format(before_ms, before), clock,
			       offset_format(after_ms, after));
	/* A day begins at the first of two midnights, or with the change that skips midnight. */
	*ms -= occurs_after && !occurs_before ? after_ms : before_ms;
	return 0;
}

/* `*ms` has the number that `text` spells. */
static int time_from_number(const char *text, enum time_syntax syntax, int64_t *ms, struct err *err)
{
	if (syntax == TIME_SYNTAX_DATA)
		time_warn_of_unit(*ms);
	else if (strlen(text) == SECONDS_DIGITS)
		*ms *= 1000;
	else if (strlen(text) != MILLISECONDS_DIGITS && *ms != 0)
		return err_set(err, E_INVALID,
			       "invalid time '%s': expected seconds (10 digits) or milliseconds "
			       "(13 digits) since 1970, a date such as 2026-08-01, or -15m",
			       text);
	return 0;
}

int time_parse(const char *text, enum time_syntax syntax, int64_t now_ms, int64_t *ms,
	       struct err *err)
{
	const bool is_date = strlen(text) == DATE_LEN;
	char date[DATE_TEXT_MAX];
	int64_t back;

	if (take_milliseconds(text, ms))
		return time_from_number(text, syntax, ms, err);
	if (strcasecmp(text, "now") == 0) {
		*ms = now_ms;
		return 0;
	}
	if (*text == '-' && take_duration(text + 1, &back)) {
		*ms = now_ms - back;
		return *ms >= 0 ? 0 : err_set(err, E_INVALID, "'%s' is before 1970", text);
	}
	/* A date alone means midnight, and a space may replace the T. */
	snprintf(date, sizeof(date), "%s%s", text, is_date ? "T00:00:00" : "");
	if (strlen(date) > DATE_LEN && strchr(" t", date[DATE_LEN]))
		date[DATE_LEN] = 'T';
	if (strlen(text) >= sizeof(date) || java_time_parse(date, ms, NULL) < 0)
		return err_set(err, E_INVALID,
			       "invalid time '%s': expected milliseconds, 2026-08-01, "
			       "2026-08-01T17:30:00Z, %snow, or -90s -15m -2h -7d",
			       text, syntax == TIME_SYNTAX_TYPED ? "17:30, today, " : "");
	if (syntax == TIME_SYNTAX_DATA || strpbrk(strchr(date, 'T'), "Zz+-"))
		return 0;
	return time_from_local(date, is_date, ms, err);
}

int duration_parse(const char *text, int64_t *ms, struct err *err)
{
	if (take_milliseconds(text, ms) || take_duration(text, ms) ||
	    java_duration_parse(text, ms, NULL) == 0)
		return 0;
	return err_set(err, E_INVALID,
		       "invalid duration '%s': expected 500ms, 90s, 15m, 2h, 7d or P1DT2H", text);
}

int duration_require_unit(const char *text, struct err *err)
{
	int64_t number;

	if (!take_milliseconds(text + (*text == '+'), &number) || number == 0)
		return 0;
	return err_set(err, E_INVALID, "%s needs a unit: write %" PRId64 "s or %" PRId64 "ms", text,
		       number, number);
}

int size_parse(const char *text, int64_t *bytes, struct err *err)
{
	static const struct unit units[] = {
		{"", 1},
		{"b", 1},
		{"k", 1024},
		{"kb", 1024},
		{"kib", 1024},
		{"m", 1 << 20},
		{"mb", 1 << 20},
		{"mib", 1 << 20},
		{"g", 1 << 30},
		{"gb", 1 << 30},
		{"gib", 1 << 30},
		{"t", 1024.0 * (1 << 30)},
		{"tb", 1024.0 * (1 << 30)},
		{"tib", 1024.0 * (1 << 30)},
		{NULL, 0},
	};

	if (take_amount(text, units, bytes))
		return 0;
	return err_set(err, E_INVALID, "invalid size '%s': expected 500, 64k, 10MB or 1GB", text);
}
