#include "cmd/cli/records/place_opt.h"

#include "base/clock.h"

#include <ctype.h>
#include <stdlib.h>

static enum time_syntax place_opt_syntax(const struct run *run)
{
	return run->is_apache ? TIME_SYNTAX_DATA : TIME_SYNTAX_TYPED;
}

int place_opt_parse(const struct run *run, const char *option, const char *text, unsigned flags,
		    struct place *out, struct err *err)
{
	if (!text)
		return 0;

	const enum time_syntax syntax = place_opt_syntax(run);
	int rc = flags & PLACE_OPT_TIME ? place_parse_since(text, syntax, clock_wall_ms(), out, err)
					: place_parse(text, syntax, clock_wall_ms(), out, err);

	if (!(flags & PLACE_OPT_ANY) &&
	    (out->kind == PLACE_NONE || out->kind == PLACE_STORED || out->kind == PLACE_STOP_TIME))
		rc = err_set(err, E_INVALID,
			     "invalid offset '%s': expected an offset, end, or a time such as 1h "
			     "or 2026-08-01",
			     text);
	return rc < 0 ? err_add(err, E_USAGE, "--%s", option) : 0;
}

int place_opt_parse_time(const struct run *run, const char *option, const char *text,
			 int64_t *time_ms, struct err *err)
{
	if (!text)
		return 0;

	int rc = place_parse_time(text, place_opt_syntax(run), clock_wall_ms(), time_ms, err);

	return rc < 0 ? err_add(err, E_USAGE, "--%s", option) : 0;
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
