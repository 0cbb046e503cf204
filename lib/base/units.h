/* Parsers for timestamps, durations and sizes in user input, shared by all commands.
 *
 * The java_ functions accept exactly what Apache's tools accept. The others accept further
 * unambiguous forms. All reject invalid dates, such as November 31. */
#ifndef KAVKA_BASE_UNITS_H
#define KAVKA_BASE_UNITS_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

/* Parses ISO 8601 into milliseconds since the epoch: "2026-08-01T00:00:00.000", optionally followed
 * by Z, +02, +02:00 or +0200. The default zone is UTC, and the fraction is optional. 0, or
 * E_INVALID with Apache's message. */
MUST_USE int java_time_parse(const char *text, int64_t *ms, struct err *err);

/* Parses "PnDTnHnMnS" into milliseconds. Each part is optional, and seconds may have a fraction.
 * E_INVALID with Apache's message. */
MUST_USE int java_duration_parse(const char *text, int64_t *ms, struct err *err);

enum time_syntax {
	/* A time without a zone is local, and invalid if a change of the clock skips or repeats it.
	 * A number is 0, ten digits of seconds, or thirteen of milliseconds. */
	TIME_SYNTAX_TYPED,
	/* As in Kafka, UTC and milliseconds. A number that looks like seconds causes a warning. */
	TIME_SYNTAX_DATA,
};

/* Parses a timestamp into milliseconds since the epoch: a number, "now", a relative time such as
 * -2h, or "2026-08-01" with an optional time after a T or a space. A date is its day's first
 * moment. `now_ms` is the current time. 0 or E_INVALID. */
MUST_USE int time_parse(const char *text, enum time_syntax syntax, int64_t now_ms, int64_t *ms,
			struct err *err);
/* TIME_SYNTAX_DATA's warnings for a number that was parsed elsewhere. */
void time_warn_of_unit(int64_t ms);
/* Appends "2026-08-01T17:30:00+02:00", in the local time zone. */
void time_format_local(int64_t ms, int fraction_digits, struct out *out);

/* A duration: "90s", "1.5h", "7d" (ms, s, m, h, d, w), or as java_duration_parse() takes it. A bare
 * number is in milliseconds. E_INVALID. */
MUST_USE int duration_parse(const char *text, int64_t *ms, struct err *err);
/* E_INVALID if `text` is a bare number other than 0. */
MUST_USE int duration_require_unit(const char *text, struct err *err);

/* A size: "500", "64k", "10MB", "1.5GiB". All units are powers of 1024, as in Kafka's own defaults.
 * E_INVALID. */
MUST_USE int size_parse(const char *text, int64_t *bytes, struct err *err);

#endif
