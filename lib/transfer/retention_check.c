#include "transfer/retention_check.h"

#include "base/clock.h"

#include <inttypes.h>

void retention_check_configure(struct retention_check *check, const struct topic_configs *configs)
{
	bool deletes = topic_configs_has_policy(configs, "delete");

	check->retention_ms = deletes ? topic_configs_limit(configs, "retention.ms") : 0;
	check->is_restamped = str_is(topic_configs_get(configs, TIMESTAMP_TYPE), "LogAppendTime");
}

static bool limit_is_lower(const struct topic_configs *configs, const struct topic_configs *source,
			   const char *name)
{
	return topic_configs_has_policy(configs, "delete") &&
	       topic_configs_find(configs, str_of(name)) &&
	       topic_configs_find(source, str_of(name)) &&
	       topic_configs_limit(configs, name) < topic_configs_limit(source, name);
}

void retention_check_compare(struct retention_check *check, const struct topic_configs *source,
			     const struct topic_configs *configs)
{
	check->has_shorter_time |= limit_is_lower(configs, source, "retention.ms");
	if (limit_is_lower(configs, source, "retention.bytes"))
		check->smaller_bytes =
			MAX(topic_configs_limit(configs, "retention.bytes"), (int64_t)1);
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
