#include "transfer/expiry.h"

#include "base/clock.h"

#include <inttypes.h>

void expiry_configure(struct expiry *e, const struct topic_configs *configs)
{
	bool deletes = topic_configs_has_policy(configs, "delete");

	e->retention_ms = deletes ? topic_configs_limit(configs, "retention.ms") : 0;
	e->is_restamped = str_is(topic_configs_get(configs, TIMESTAMP_TYPE), "LogAppendTime");
}

bool expiry_warns(struct expiry *e, struct str topic, int64_t timestamp, struct err *warning)
{
	if (e->retention_ms == 0 || e->is_restamped || e->is_reported || timestamp < 0 ||
	    clock_wall_ms() - timestamp <= e->retention_ms)
		return false;
	e->is_reported = true;
	err_set(warning, E_INVALID,
		"%.*s has retention.ms=%" PRId64 " and gets records that are older: it may delete "
		"them at once",
		STR(topic), e->retention_ms);
	return true;
}
