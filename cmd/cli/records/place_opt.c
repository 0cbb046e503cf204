#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/records/ambiguous_time.h"

#include "base/clock.h"

#include <fnmatch.h>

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
			     "invalid offset '%s': expected an offset, beginning, end, -N or @TIME",
			     text);
	return place_opt_finish(run, option, text, flags, rc, err);
}

int place_opt_parse_time(const struct run *run, const char *option, const char *text,
			 unsigned flags, int64_t *time_ms, struct err *err)
{
	int rc = text ? place_parse_time(text, clock_wall_ms(), time_ms, err) : 0;

	return place_opt_finish(run, option, text, flags, rc, err);
}
