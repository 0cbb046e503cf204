#include "cmd/cli/records/keep_progress.h"
#include "cmd/cli/output.h"

#include "base/units.h"

#include <ctype.h>

/* A century. Apache Kafka adds the current time without checking for overflow. */
#define RETENTION_MS_MAX (INT64_C(36500) * 24 * 3600 * 1000)

int keep_progress_parse(const char *text, int64_t *retention_ms, struct err *err)
{
	/* A bare number would be milliseconds, and expire the offsets at once. */
	if (duration_parse(text, retention_ms, NULL) < 0 || *retention_ms < 0 ||
	    (*retention_ms > 0 && !isalpha((unsigned char)text[strlen(text) - 1])))
		return err_set(err, E_USAGE,
			       "--keep-progress: invalid duration '%s': expected a number with a "
			       "unit, such as 30d, or 0",
			       text);
	*retention_ms = MIN(*retention_ms, RETENTION_MS_MAX);
	return 0;
}

void keep_progress_check(const struct run *run, const struct client_config *config, bool is_member)
{
	if (!opt_given(run, "keep-progress"))
		return;
	if (!is_member)
		output_warn(run, "--keep-progress has no effect unless the run joins a group and "
				 "commits its offsets");
	else if (str_is_nocase(str_of(client_config_str(config, CC_GROUP_PROTOCOL)), "consumer"))
		output_warn(run, "--keep-progress has no effect with group.protocol=consumer");
}
