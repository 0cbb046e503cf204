#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/output.h"
#include "cmd/cli/records/ambiguous_time.h"

#include "base/clock.h"

#include <ctype.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdlib.h>

#define YEAR_2000_MS INT64_C(946684800000)
#define YEAR_2100_MS INT64_C(4102444800000)

/* Hardly any partition reaches a trillion offsets. */
static bool looks_like_time(int64_t offset)
{
	return offset >= YEAR_2000_MS && offset < YEAR_2100_MS;
}

void place_opt_warn_of_time(const struct run *run, const char *option, int64_t offset)
{
	if (looks_like_time(offset))
		output_warn(run,
			    "%" PRId64 " is read as an offset; for a time, write --%s @%" PRId64,
			    offset, option, offset);
}

static int place_opt_finish(const struct run *run, const char *option, const char *text,
			    unsigned flags, int rc, struct err *err)
{
	if (rc < 0)
		return err_add(err, flags & PLACE_OPT_INVALID ? rc : E_USAGE, "--%s", option);
	if (!(flags & PLACE_OPT_CHECKS_ZONE))
		ambiguous_time_note(run, text);
	return 0;
}

int place_opt_parse(const struct run *run, const char *option, const char *text, unsigned flags,
		    struct place *out, struct err *err)
{
	if (!text)
		return 0;

	/* The error for an invalid date is more useful than that for an invalid offset. */
	bool is_time = (flags & PLACE_OPT_TIME) || fnmatch("[12][0-9][0-9][0-9]-*", text, 0) == 0;
	int rc = is_time ? place_parse_since(text, clock_wall_ms(), out, err)
			 : place_parse(text, clock_wall_ms(), out, err);

	if (!(flags & PLACE_OPT_ANY) &&
	    (out->kind == PLACE_NONE || out->kind == PLACE_STORED || out->kind == PLACE_STOP_TIME))
		rc = err_set(err, E_INVALID,
			     "invalid offset '%s': expected an offset, end, or a time such as 1h "
			     "or 2026-08-01",
			     text);
	if (out->kind == PLACE_OFFSET)
		place_opt_warn_of_time(run, option, out->value);
	return place_opt_finish(run, option, text, flags, rc, err);
}

int place_opt_parse_time(const struct run *run, const char *option, const char *text,
			 unsigned flags, int64_t *time_ms, struct err *err)
{
	int rc = text ? place_parse_time(text, clock_wall_ms(), time_ms, err) : 0;

	return place_opt_finish(run, option, text, flags, rc, err);
}

int place_opt_parse_prompt(struct arena *a, const char *text, int64_t now_ms, struct place *out,
			   const char **note, struct err *err)
{
	int rc = place_parse(text, now_ms, out, err);

	if (out->kind == PLACE_OFFSET && looks_like_time(out->value))
		*note = arena_printf(a, "%s is read as an offset; for a time, write @%s", text,
				     text);
	return rc;
}

bool address_parse(const char *text, struct address *out)
{
	char *end;
	int64_t partition = strtoll(text, &end, 10);

	if (!isdigit((unsigned char)*text) || partition > INT32_MAX || *end != '@' ||
	    !isdigit((unsigned char)end[1]))
		return false;
	*out = (struct address){(int32_t)partition, strtoll(end + 1, &end, 10)};
	return !*end && out->offset < INT64_MAX;
}
