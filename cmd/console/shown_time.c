/* Times as the console prints them, and as \seek reads them back. */
#include "cmd/cli/records/ambiguous_time.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/console/console_int.h"

#include "base/units.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
/* A time of day means its last occurrence, but a producer's clock may be this far ahead. */
#define AHEAD_MS HOUR_MS
/* Older times are shown with their date, so that a line stays valid input for hours. */
#define RECENT_MS (12 * HOUR_MS)

static const char *zone_text(struct arena *a, long offset_s)
{
	long minutes = labs(offset_s) / 60;

	if (offset_s == 0)
		return "Z";
	return arena_printf(a, "%c%02ld:%02ld", offset_s < 0 ? '-' : '+', minutes / 60,
			    minutes % 60);
}

static const char *time_text(struct arena *a, int64_t timestamp, bool has_date)
{
	const time_t seconds = timestamp / 1000;
	char text[32];
	struct tm tm;

	if (timestamp < 0 || !localtime_r(&seconds, &tm) ||
	    strftime(text, sizeof(text), has_date ? "%FT%T" : "%T", &tm) == 0)
		return "-";
	return arena_printf(a, "%s%s", text, zone_text(a, tm.tm_gmtoff));
}

const char *shown_time_format(struct arena *a, int64_t timestamp, int64_t now_ms)
{
	return time_text(a, timestamp,
			 timestamp < now_ms - RECENT_MS || timestamp > now_ms + AHEAD_MS);
}

static int time_of_day_parse(struct arena *a, const char *text, int64_t now_ms, struct place *out,
			     const char **note, struct err *err)
{
	const int64_t latest_ms = now_ms + AHEAD_MS;
	const time_t now_s = now_ms / 1000;
	bool has_zone = strpbrk(text, "Z+-") != NULL;
	int64_t time_ms;
	struct tm tm;

	/* Any past day will do. */
	if (java_time_parse(arena_printf(a, "1970-01-02T%s", text), &time_ms, NULL) < 0)
		return err_set(err, E_INVALID, "invalid time '%s'", text);
	if (!has_zone && localtime_r(&now_s, &tm))
		time_ms -= (int64_t)tm.tm_gmtoff * 1000;
	*out = (struct place){PLACE_TIME, latest_ms - (latest_ms - time_ms) % DAY_MS};
	if (!has_zone)
		*note = arena_printf(a, "%s is read as local time: %s", text,
				     time_text(a, out->value, true));
	return 0;
}

int shown_time_parse(struct arena *a, const char *text, int64_t now_ms, struct place *out,
		     const char **note, struct err *err)
{
	const char *time = text + (*text == '@');
	struct ambiguous_time ambiguous;

	*note = NULL;
	if (fnmatch("[0-9]:[0-9][0-9]*", time, 0) == 0)
		time = arena_printf(a, "0%s", time);
	if (fnmatch("[0-9][0-9]:*", time, 0) == 0)
		return time_of_day_parse(a, time, now_ms, out, note, err);
	if (ambiguous_time_parse(a, text, &ambiguous))
		*note = arena_printf(a, "%s is read as UTC: %s; %s", time,
				     time_text(a, ambiguous.utc_ms, true), ambiguous.advice);
	return place_opt_parse_prompt(a, text, now_ms, out, note, err);
}
