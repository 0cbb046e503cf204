#include "transfer/retention_check.h"

#include "base/clock.h"

#include <inttypes.h>

void retention_check_configure(struct retention_check *check, const struct topic_configs *configs)
{
	bool deletes = topic_configs_has_policy(configs, "delete");

	check->retention_ms = deletes ? topic_configs_limit(configs, "retention.ms") : 0;
	check->is_restamped = str_is(topic_configs_get(configs, TIMESTAMP_TYPE), "LogAppendTime");
}

bool retention_check_expires(const struct retention_check *check, int64_t timestamp)
{
	return check->retention_ms != 0 && !check->is_restamped && timestamp >= 0 &&
	       clock_wall_ms() - timestamp > check->retention_ms;
}

bool retention_check_warns(struct retention_check *check, struct str topic, int64_t timestamp,
			   struct err *warning)
{
	if (check->is_reported || !retention_check_expires(check, timestamp))
		return false;
	check->is_reported = true;
	err_set(warning, E_INVALID,
		"%.*s has retention.ms=%" PRId64 " and gets records that are older: it may delete "
		"them at once",
		STR(topic), check->retention_ms);
	return true;
}
