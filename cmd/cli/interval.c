#include "cmd/cli/interval.h"

#include "base/units.h"

#include <stdlib.h>

#define INTERVAL_DEFAULT "2"
#define INTERVAL_MS_MIN 100
#define INTERVAL_MS_MAX 86400000

int interval_parse(const char *option, const char *text, int64_t *ms, struct err *err)
{
	char *end;
	double value_ms = 1000 * strtod(text && *text ? text : INTERVAL_DEFAULT, &end);

	if (*end)
		value_ms = duration_parse(text, ms, NULL) == 0 ? (double)*ms : 0;
	if (!(value_ms >= INTERVAL_MS_MIN && value_ms <= INTERVAL_MS_MAX))
		return err_set(err, E_USAGE,
			       "--%s: '%s' must be at least 0.1 seconds and at most a day", option,
			       text);
	*ms = (int64_t)value_ms;
	return 0;
}
