#include "monitor/age.h"

#include "base/mem.h"
#include "client/admin/peek.h"
#include "output/json_out.h"

#include <stdio.h>

struct age age_of_timestamp(int64_t timestamp, int64_t now_ms)
{
	if (timestamp < 0 || timestamp > now_ms + AGE_CLOCK_SKEW_MS)
		return AGE_UNKNOWN;
	return (struct age){.known_ms = MAX(now_ms - timestamp, (int64_t)0)};
}

struct age age_of_peek(const struct peek_target *t, int64_t now_ms)
{
	if (t->found_count > 0)
		return age_of_timestamp(t->timestamp, now_ms);
	return (struct age){.has_unknown = t->state != PEEK_AT_END};
}

const char *age_unknown_reason(const struct peek_target *t)
{
	if (t->found_count > 0)
		return t->timestamp < 0 ? "the record has no timestamp"
					: "the record's timestamp is in the future";
	if (t->error == KERR_TOPIC_AUTHORIZATION_FAILED)
		return "not authorized to read the topic";
	return t->state == PEEK_FAILED ? kafka_error_text(t->error) : "interrupted";
}

void age_add(struct age *max, struct age part)
{
	if (part.known_ms > max->known_ms) {
		max->known_ms = part.known_ms;
		max->is_inexact = part.is_inexact;
	}
	max->has_unknown |= part.has_unknown;
}

void age_text(char text[FIGURE_MAX], struct age age)
{
	const char *prefix = age.has_unknown ? ">=" : "";
	char duration[FIGURE_MAX];

	if (age.has_unknown && age.known_ms == 0) {
		snprintf(text, FIGURE_MAX, "-");
		return;
	}
	figure_duration(duration, age.known_ms / 1000);
	snprintf(text, FIGURE_MAX, "%s%.25s", age.is_inexact ? "~" : prefix, duration);
}

void age_json(struct json_out *j, struct age age)
{
	if (age.has_unknown)
		json_out_null(j, "ageMs");
	else
		json_out_int(j, "ageMs", age.known_ms);
	if (age.has_unknown && age.known_ms > 0)
		json_out_int(j, "minimumAgeMs", age.known_ms);
	if (age.is_inexact)
		json_out_bool(j, "ageInexact", true);
}
