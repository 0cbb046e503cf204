/* Lag in time: the age of the oldest record that a group has not read, and how all commands print
 * it. As with a lag, the maximum of several ages is a lower bound if one of them is unknown.
 * A zeroed struct means that nothing is unread. */
#ifndef KAVKA_MONITOR_AGE_H
#define KAVKA_MONITOR_AGE_H

#include "monitor/figures.h"

/* A producer's clock may be this far ahead. A later timestamp says nothing about a record's age. */
#define AGE_CLOCK_SKEW_MS 60000

struct json_out;
struct peek_target;

struct age {
	int64_t known_ms;
	bool has_unknown;
	/* The age of the record at a share group's start offset. Apache's broker reports the offset
	 * from before the last acknowledgement, so that record may have been read. */
	bool is_inexact;
};

#define AGE_UNKNOWN ((struct age){.has_unknown = true})

/* Unknown if the record has no timestamp, or one in the future. */
struct age age_of_timestamp(int64_t timestamp, int64_t now_ms);
/* The age of the first record that a peek has found; zero if it has reached the end instead. */
struct age age_of_peek(const struct peek_target *t, int64_t now_ms);
/* Why that is unknown: "the record has no timestamp". */
const char *age_unknown_reason(const struct peek_target *t);
void age_add(struct age *max, struct age part);

/* "2h05m"; ">=2h05m" if a part is unknown, and "-" if no age is known besides; "~2h05m" if it is
 * inexact. */
void age_text(char text[FIGURE_MAX], struct age age);
/* Writes ageMs, then minimumAgeMs if that is null and a part is known, then ageInexact if true. */
void age_json(struct json_out *j, struct age age);

#endif
