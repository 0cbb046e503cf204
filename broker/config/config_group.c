/* Groups: the bounds that the broker's configs set, for its own defaults and for each group. */
#include "config_int.h"

#include "config/assignors.h"

static const char *broker_name(enum config_key key)
{
	size_t count;

	return config_defs(CONFIG_RESOURCE_BROKER, &count)[key].name;
}

/* Each config is bounded by two others; CONFIG_COUNT: no bound on that side. */
static const struct {
	enum config_key min, value, max;
} bounds[] = {
#define BOUNDS(kind, what) \
	{CONFIG_GROUP_##kind##_MIN_##what, CONFIG_GROUP_##kind##_##what, \
	 CONFIG_GROUP_##kind##_MAX_##what}
	BOUNDS(CONSUMER, ASSIGNMENT_INTERVAL_MS),
	BOUNDS(CONSUMER, HEARTBEAT_INTERVAL_MS),
	BOUNDS(CONSUMER, SESSION_TIMEOUT_MS),
	BOUNDS(SHARE, ASSIGNMENT_INTERVAL_MS),
	BOUNDS(SHARE, HEARTBEAT_INTERVAL_MS),
	BOUNDS(SHARE, SESSION_TIMEOUT_MS),
	BOUNDS(SHARE, DELIVERY_COUNT_LIMIT),
	BOUNDS(SHARE, PARTITION_MAX_RECORD_LOCKS),
	BOUNDS(SHARE, RECORD_LOCK_DURATION_MS),
	BOUNDS(STREAMS, ASSIGNMENT_INTERVAL_MS),
	BOUNDS(STREAMS, HEARTBEAT_INTERVAL_MS),
	BOUNDS(STREAMS, SESSION_TIMEOUT_MS),
	{CONFIG_COUNT, CONFIG_GROUP_STREAMS_NUM_STANDBY_REPLICAS,
	 CONFIG_GROUP_STREAMS_MAX_STANDBY_REPLICAS},
	{CONFIG_COUNT, CONFIG_GROUP_STREAMS_NUM_WARMUP_REPLICAS,
	 CONFIG_GROUP_STREAMS_MAX_WARMUP_REPLICAS},
	{CONFIG_GROUP_STREAMS_MIN_TASK_OFFSET_INTERVAL_MS,
	 CONFIG_GROUP_STREAMS_TASK_OFFSET_INTERVAL_MS, CONFIG_COUNT},
};

/* A session timeout must exceed its heartbeat interval. */
static const struct {
	enum config_key heartbeat, session;
	enum group_config_key group_heartbeat, group_session;
} sessions[] = {
#define SESSION(kind) \
	{CONFIG_GROUP_##kind##_HEARTBEAT_INTERVAL_MS, CONFIG_GROUP_##kind##_SESSION_TIMEOUT_MS, \
	 GROUP_CONFIG_##kind##_HEARTBEAT_INTERVAL_MS, GROUP_CONFIG_##kind##_SESSION_TIMEOUT_MS}
	SESSION(CONSUMER),
	SESSION(SHARE),
	SESSION(STREAMS),
};

#define ASSIGNOR_CLASS(name) "org.apache.kafka.coordinator.group." name
static const struct {
	enum config_key key;
	const char *name, *class_name;
} assignors[] = {
	{CONFIG_GROUP_CONSUMER_ASSIGNORS, "uniform", ASSIGNOR_CLASS("assignor.UniformAssignor")},
	{CONFIG_GROUP_CONSUMER_ASSIGNORS, "range", ASSIGNOR_CLASS("assignor.RangeAssignor")},
	{CONFIG_GROUP_SHARE_ASSIGNORS, "simple", ASSIGNOR_CLASS("assignor.SimpleAssignor")},
	{CONFIG_GROUP_STREAMS_ASSIGNORS, "sticky",
	 ASSIGNOR_CLASS("streams.assignor.StickyTaskAssignor")},
};

const char *config_assignor_name(enum config_key key, const char *entry)
{
	for (size_t i = 0; i < ARRAY_LEN(assignors); i++)
		if (assignors[i].key == key && (strcmp(entry, assignors[i].name) == 0 ||
						strcmp(entry, assignors[i].class_name) == 0))
			return assignors[i].name;
	return NULL;
}

static int check_assignors(const struct config *c, struct config_conflict *between, struct err *err)
{
	static const enum config_key keys[] = {CONFIG_GROUP_CONSUMER_ASSIGNORS,
					       CONFIG_GROUP_SHARE_ASSIGNORS,
					       CONFIG_GROUP_STREAMS_ASSIGNORS};

	for (size_t k = 0; k < ARRAY_LEN(keys); k++) {
		size_t count;
		const char *const *entries = config_list(c, keys[k], &count);

		for (size_t i = 0; i < count; i++)
			if (!config_assignor_name(keys[k], entries[i]))
				return config_conflict(between, keys[k], keys[k], err,
						       "%s: '%s' is not a built-in assignor, and "
						       "Java classes cannot be loaded",
						       broker_name(keys[k]), entries[i]);
	}
	return 0;
}

int config_check_group_rules(const struct config *c, struct config_conflict *between,
			     struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(bounds); i++) {
		enum config_key key = bounds[i].value, min = bounds[i].min, max = bounds[i].max;

		if (min != CONFIG_COUNT && config_i64(c, key) < config_i64(c, min))
			return config_conflict(between, key, min, err,
					       "%s must be greater than or equal to %s",
					       broker_name(key), broker_name(min));
		if (max != CONFIG_COUNT && config_i64(c, key) > config_i64(c, max))
			return config_conflict(between, key, max, err,
					       "%s must be less than or equal to %s",
					       broker_name(key), broker_name(max));
	}
	for (size_t i = 0; i < ARRAY_LEN(sessions); i++)
		if (config_i64(c, sessions[i].heartbeat) >= config_i64(c, sessions[i].session))
			return config_conflict(between, sessions[i].heartbeat, sessions[i].session,
					       err, "%s must be less than %s",
					       broker_name(sessions[i].heartbeat),
					       broker_name(sessions[i].session));
	if (!config_list_has(c, CONFIG_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, "classic"))
		return config_conflict(between, CONFIG_GROUP_COORDINATOR_REBALANCE_PROTOCOLS,
				       CONFIG_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, err,
				       "group.coordinator.rebalance.protocols must contain "
				       "classic");
	return check_assignors(c, between, err);
}

/* ---- One group's own configs (GroupConfig.java) ---------------------------------------------- */

void config_group_bounds(const struct config *c, const struct config_def *def, int64_t *min,
			 int64_t *max)
{
	*min = INT64_MIN;
	*max = INT64_MAX;
	for (size_t i = 0; def->synonyms && i < ARRAY_LEN(bounds); i++) {
		if ((int)bounds[i].value != def->synonyms[0])
			continue;
		if (bounds[i].min != CONFIG_COUNT)
			*min = config_i64(c, bounds[i].min);
		if (bounds[i].max != CONFIG_COUNT)
			*max = config_i64(c, bounds[i].max);
	}
}

static int check_bounds(const struct config *c, const struct config_def *def, int64_t value,
			struct err *err)
{
	int64_t min, max;

	config_group_bounds(c, def, &min, &max);
	if (value >= min && value <= max)
		return 0;
	if (min == INT64_MIN)
		return err_set(err, E_INVALID, "%s must be less than or equal to %lld", def->name,
			       (long long)max);
	if (max == INT64_MAX)
		return err_set(err, E_INVALID, "%s must be greater than or equal to %lld",
			       def->name, (long long)min);
	return err_set(err, E_INVALID, "%s must be in the range %lld to %lld inclusive.", def->name,
		       (long long)min, (long long)max);
}

static bool has_assignor(const struct config *c, enum config_key key, const char *name)
{
	size_t count;
	const char *const *entries = config_list(c, key, &count);

	for (size_t i = 0; i < count; i++)
		if (strcmp(config_assignor_name(key, entries[i]), name) == 0)
			return true;
	return false;
}

static int check_one(const struct config *c, const struct config_def *def, struct str text,
		     struct arena *arena, struct err *err)
{
	struct config_value value;
	int rc = config_def_parse(&value, def, text, arena, err);

	if (rc < 0)
		return rc;
	if (def->type == CONFIG_TYPE_INT)
		return check_bounds(c, def, value.i64, err);
	if (strcmp(def->name, "streams.assignor.name") == 0 &&
	    !has_assignor(c, CONFIG_GROUP_STREAMS_ASSIGNORS, value.text))
		return err_set(err, E_INVALID,
			       "streams.assignor.name '%s' is not a registered task assignor. "
			       "Registered assignors are: [%s].",
			       value.text, config_str(c, CONFIG_GROUP_STREAMS_ASSIGNORS));
	if (strcmp(def->name, "errors.deadletterqueue.topic.name") == 0 &&
	    strncmp(value.text, "__", 2) == 0)
		return err_set(err, E_INVALID,
			       "errors.deadletterqueue.topic.name: DLQ topic name must not start "
			       "with '__'");
	return 0;
}

int config_check_group(const struct config *c, const struct config_entry *overrides, size_t count,
		       struct err *err)
{
	size_t def_count;
	const struct config_def *defs = config_defs(CONFIG_RESOURCE_GROUP, &def_count);
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t i = 0; i < count && rc == 0; i++) {
		rc = config_check(CONFIG_RESOURCE_GROUP, overrides[i].name, overrides[i].value,
				  err);
		if (rc == 0)
			rc = check_one(c, config_def_find(CONFIG_RESOURCE_GROUP, overrides[i].name),
				       overrides[i].value, &arena, err);
	}
	arena_fini(&arena);
	for (size_t i = 0; i < ARRAY_LEN(sessions) && rc == 0; i++)
		if (config_group_i64(c, overrides, count, sessions[i].group_session) <=
		    config_group_i64(c, overrides, count, sessions[i].group_heartbeat))
			rc = err_set(err, E_INVALID, "%s must be greater than %s",
				     defs[sessions[i].group_session].name,
				     defs[sessions[i].group_heartbeat].name);
	return rc;
}
