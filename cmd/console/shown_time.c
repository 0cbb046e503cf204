/* Times as the console prints them, so that \seek can read them back. */
#include "cmd/console/console_int.h"

#include <stdlib.h>
#include <time.h>

#define HOUR_MS INT64_C(3600000)
/* A time of day without a date may lie this far ahead, until midnight (range/place.h). */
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

static int day_of_year(int64_t time_ms)
{
	const time_t seconds = time_ms / 1000;
	struct tm tm;

	return localtime_r(&seconds, &tm) ? tm.tm_yday : -1;
}

const char *shown_time_format(struct arena *a, int64_t timestamp, int64_t now_ms)
{
	if (timestamp <= now_ms)
		return time_text(a, timestamp, timestamp < now_ms - RECENT_MS);
	return time_text(a, timestamp,
			 timestamp > now_ms + AHEAD_MS ||
				 day_of_year(timestamp) != day_of_year(now_ms));
}
