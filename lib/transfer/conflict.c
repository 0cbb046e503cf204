#include "transfer/conflict.h"

#define POLICY "cleanup.policy"
#define COMPRESSION "compression.type"

static bool both_have(const struct topic_configs *source, const struct topic_configs *target,
		      const char *name)
{
	return topic_configs_find(source, str_of(name)) && topic_configs_find(target, str_of(name));
}

/* The config by which `policy` removes more from the target than from the source, or NULL. Both
 * `limits` keep more the higher they are. */
static const char *policy_removes(const struct topic_configs *source,
				  const struct topic_configs *target, const char *policy,
				  const char *const limits[2])
{
	bool is_shared = topic_configs_has_policy(source, policy);

	if (!both_have(source, target, POLICY) || !topic_configs_has_policy(target, policy))
		return NULL;
	for (size_t i = 0; i < 2; i++) {
		int64_t kept = is_shared ? topic_configs_limit(source, limits[i]) : INT64_MAX;

		if (topic_configs_limit(target, limits[i]) < kept &&
		    (!is_shared || both_have(source, target, limits[i])))
			return is_shared ? limits[i] : POLICY;
	}
	return NULL;
}

static bool compression_removes(const struct topic_configs *source,
				const struct topic_configs *target)
{
	struct str type = topic_configs_get(target, COMPRESSION);

	return both_have(source, target, COMPRESSION) && !str_is(type, "producer") &&
	       !str_eq(type, topic_configs_get(source, COMPRESSION)) &&
	       topic_configs_has_policy(target, "delete") &&
	       topic_configs_limit(target, "retention.bytes") < INT64_MAX;
}

static struct conflict conflict_of(enum conflict_kind kind, const char *name,
				   const struct topic_configs *source,
				   const struct topic_configs *target, struct arena *arena)
{
	static const char *const effects[] = {
		[CONFLICT_COMPACTION] = "would remove records that the source keeps",
		[CONFLICT_COMPRESSION] = "may enlarge the records beyond its retention.bytes",
		[CONFLICT_RETENTION] = "would remove records that the source keeps",
		[CONFLICT_TIMESTAMPS] = "would overwrite the timestamps",
	};

	return (struct conflict){
		.kind = kind,
		.text = arena_printf(arena, "%.*s has %s=%.*s on the target, which %s",
				     STR(target->topic), name, STR(topic_configs_get(target, name)),
				     effects[kind]),
		.safe_value = kind == CONFLICT_TIMESTAMPS ? STR_LIT("CreateTime")
							  : topic_configs_get(source, name),
	};
}

struct conflict conflict_find(const struct topic_configs *source,
			      const struct topic_configs *target, struct arena *arena)
{
	static const char *const lags[] = {"min.compaction.lag.ms", "delete.retention.ms"};
	static const char *const retentions[] = {"retention.ms", "retention.bytes"};
	const char *compaction = policy_removes(source, target, "compact", lags);
	const char *retention = policy_removes(source, target, "delete", retentions);

	if (compaction)
		return conflict_of(CONFLICT_COMPACTION, compaction, source, target, arena);
	if (compression_removes(source, target))
		return conflict_of(CONFLICT_COMPRESSION, COMPRESSION, source, target, arena);
	if (retention)
		return conflict_of(CONFLICT_RETENTION, retention, source, target, arena);
	if (str_is(topic_configs_get(target, TIMESTAMP_TYPE), "LogAppendTime"))
		return conflict_of(CONFLICT_TIMESTAMPS, TIMESTAMP_TYPE, source, target, arena);
	return (struct conflict){.kind = CONFLICT_NONE};
}

int conflict_refuse(const struct conflict *conflict, struct err *err)
{
	return err_set(err, E_INVALID,
		       "%s; set it to %.*s until all records have arrived, or leave the topic out",
		       conflict->text, STR(conflict->safe_value));
}
