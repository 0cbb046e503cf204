/* Dates by the patterns of java.text.SimpleDateFormat, in the locale en_US: weeks begin on Sunday,
 * and week 1 contains January 1. As in Java, dates before 1582-10-15 are Julian. Any thread. */
#ifndef KAVKA_BASE_JAVA_DATE_H
#define KAVKA_BASE_JAVA_DATE_H

#include "base/buf.h"
#include "base/err.h"

/* 0, or E_INVALID with Java's message for an unknown letter or an unterminated quote. The other
 * functions need a pattern that passes. */
MUST_USE int java_date_check(const char *pattern, struct err *err);

/* Days since the epoch, as GregorianCalendar counts them. 1 BC is year 0, and January month 1. */
int64_t java_date_days(int64_t year, int month, int day);
/* The day that has the same date in the proleptic Gregorian calendar. A February 29 that is only
 * Julian becomes March 1. */
int64_t java_date_to_proleptic(int64_t days);

/* Append the time, in the local time zone or in UTC. */
void java_date_local(struct out *out, const char *pattern, int64_t time_ms);
void java_date_utc(struct out *out, const char *pattern, int64_t time_ms);

/* Parses leniently, as Java does: fields may overflow into larger ones, and text after the date is
 * ignored. The zone is UTC unless the text has one. A two-digit year is at most 80 years before
 * `now_ms`. False if the text does not match. */
MUST_USE bool java_date_parse(const char *pattern, struct str text, int64_t now_ms,
			      int64_t *time_ms);

#endif
