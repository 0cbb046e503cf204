/* A target is created with the partition count and the configs of its source: those that are set on
 * the topic, and inherited ones where the target cluster's default would lose or refuse records.
 * The replication factor is the target cluster's default. There is no size limit: the same records
 * take more bytes in the target if the source was compressed, or batched better.
 *
 * A target of several sources gets the configs of the first, widened so that it keeps whatever any
 * of them keeps.
 *
 * A target that exists keeps its configs. Records keep their timestamps, so its retention may
 * delete them as soon as they arrive: that is reported. */
#include "cmd/copy/copy_int.h"

#include "base/clock.h"
#include "client/admin.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RESOURCE_TOPIC 2
#define SOURCE_TOPIC_CONFIG 1
/* Of one CreateTopics request. Apache Kafka's controller takes 10,000 records at a time, one for
 * each topic, partition and config. */
#define CHUNK_TOPICS_MAX 200
#define CHUNK_PARTITIONS_MAX 2000
/* At most so many configs are set that the source does not have. */
#define OWN_CONFIGS_MAX 4

/* Prefixes of the configs that are not carried over: they depend on the source cluster's brokers or
 * storage, or would refuse or overwrite the timestamps of old records. */
static const char *const local_configs[] = {
	"confluent.",
	"follower.replication.throttled.replicas",
	"leader.replication.throttled.replicas",
	"local.retention.",
	"message.timestamp.",
	"min.insync.replicas",
	"redpanda.",
	"remote.",
	"unclean.leader.election.enable",
	NULL,
};

/* These decide which records a topic accepts and keeps. */
static const char *const vital_configs[] = {
	"cleanup.policy",
	"delete.retention.ms",
	"max.message.bytes",
	"min.compaction.lag.ms",
	"retention.bytes",
	"retention.ms",
	NULL,
};

static bool config_is_among(struct str name, const char *const *prefixes)
{
	for (; *prefixes; prefixes++)
		if (name.len >= strlen(*prefixes) &&
		    memcmp(name.data, *prefixes, strlen(*prefixes)) == 0)
			return true;
	return false;
}

/* Null if the target cluster has no such config, or does not tell. */
static struct str config_default(const struct create_topics_response_creatable_topic_result *blank,
				 struct str name)
{
	for (int32_t i = 0; i < blank->configs_count; i++)
		if (str_eq(blank->configs[i].name, name))
			return blank->configs[i].value;
	return STR_NULL;
}

/* Whether the target cluster's default may be another value. Without the right to describe the
 * target's configs, its defaults are unknown. */
static bool config_may_differ(const struct create_topics_response_creatable_topic_result *blank,
			      struct str name, struct str value)
{
	struct str preset = config_default(blank, name);

	return str_is_null(preset) ? blank->configs_count <= 0 : !str_eq(preset, value);
}

static void config_set(struct create_topics_request_creatable_topic *topic, struct str name,
		       struct str value)
{
	int32_t i = 0;

	while (i < topic->configs_count && !str_eq(topic->configs[i].name, name))
		i++;
	topic->configs[i].name = name;
	topic->configs[i].value = value;
	topic->configs_count = MAX(topic->configs_count, i + 1);
}

static bool config_is_carried(const struct describe_configs_response_resource_result *config,
			      const struct create_topics_response_creatable_topic_result *blank)
{
	struct str preset = config_default(blank, config->name);

	if (str_is_null(config->value) || config_is_among(config->name, local_configs) ||
	    (blank->configs_count > 0 && str_is_null(preset)))
		return false;
	if (config->config_source == SOURCE_TOPIC_CONFIG)
		return true;
	return config_is_among(config->name, vital_configs) &&
	       config_may_differ(blank, config->name, config->value);
}

/* Whether retention applies under this cleanup.policy; an empty one keeps everything. */
static bool policy_deletes(struct str policy)
{
	return policy.len > 0 && memmem(policy.data, policy.len, "delete", strlen("delete"));
}

/* A negative limit means none. */
static int64_t config_limit(struct str value)
{
	char text[24];
	int64_t number;

	snprintf(text, sizeof(text), "%.*s", STR(value));
	number = strtoll(text, NULL, 10);
	return number < 0 ? INT64_MAX : number;
}

/* Of a vital config: whether `a` keeps or accepts more than `b`. */
static bool config_is_wider(struct str name, struct str a, struct str b)
{
	if (str_is(name, "cleanup.policy"))
		return !policy_deletes(a);
	return config_limit(a) > config_limit(b);
}

/* `blank`: what the target cluster gives a topic without configs. */
static int target_configure(struct copying *c, struct create_topics_request_creatable_topic *topic,
			    const struct describe_configs_response_result *source,
			    const struct create_topics_response_creatable_topic_result *blank,
			    struct arena *arena, struct err *err)
{
	bool keeps_all = source->error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
	/* A pattern that matches one topic now may match more later. */
	bool may_be_shared = c->pattern && !strstr(c->options.to, "%t");
	/* A compacted topic would refuse what a command prints without a key, and the keys of one
	 * source would replace those of another. */
	bool may_compact = !keeps_all && !c->options.pipe && !may_be_shared;
	bool limits_bytes = false;

	if (keeps_all)
		copying_note(c,
			     "not authorized to describe the configs of %.*s: %.*s gets unlimited "
			     "retention instead",
			     STR(source->resource_name), STR(topic->name));
	else if (source->error_code)
		return admin_error(err, source->error_code, source->error_message,
				   "configs of topic '%.*s'", STR(source->resource_name));
	topic->configs = WIRE_ARRAY(arena, create_topics_request_creatable_topic_config,
				    MAX(source->configs_count, 0) + OWN_CONFIGS_MAX);
	for (int32_t i = 0; i < source->configs_count; i++) {
		const struct describe_configs_response_resource_result *config =
			&source->configs[i];

		if (!may_compact && str_is(config->name, "cleanup.policy"))
			keeps_all = !policy_deletes(config->value);
		else if (config_is_carried(config, blank))
			config_set(topic, config->name, config->value);
		if (str_is(config->name, "retention.bytes"))
			limits_bytes = !str_is(config->value, "-1");
	}
	if (!may_compact && config_may_differ(blank, STR_LIT("cleanup.policy"), STR_LIT("delete")))
		config_set(topic, STR_LIT("cleanup.policy"), STR_LIT("delete"));
	if (keeps_all)
		config_set(topic, STR_LIT("retention.ms"), STR_LIT("-1"));
	if (keeps_all || limits_bytes)
		config_set(topic, STR_LIT("retention.bytes"), STR_LIT("-1"));
	if (limits_bytes)
		copying_note(c,
			     "%.*s gets retention.bytes=-1: under the limit of %.*s it could lose "
			     "records, which may take more space when copied",
			     STR(topic->name), STR(source->resource_name));
	if (config_may_differ(blank, STR_LIT("message.timestamp.type"), STR_LIT("CreateTime")))
		config_set(topic, STR_LIT("message.timestamp.type"), STR_LIT("CreateTime"));
	return 0;
}

static int targets_describe_sources(struct copying *c, struct copy_topic *const *topics,
				    size_t count, struct arena *arena,
				    struct describe_configs_response **out, struct err *err)
{
	struct describe_configs_request *r = WIRE_NEW(arena, describe_configs_request);

	r->resources = WIRE_ARRAY(arena, describe_configs_request_resource, count);
	r->resources_count = (int32_t)count;
	for (size_t i = 0; i < count; i++) {
		r->resources[i].resource_type = RESOURCE_TOPIC;
		r->resources[i].resource_name = topics[i]->name;
		r->resources[i].configuration_keys_count = -1;
	}
	return client_call(c->source.client, TO_ANY, API_DESCRIBE_CONFIGS, r, arena, (void **)out,
			   NULL, err);
}

/* Takes the vital configs of `other` where they are wider, or its error. */
static void source_widen(struct describe_configs_response_result *source,
			 const struct describe_configs_response_result *other, struct arena *arena)
{
	if (other->error_code && !source->error_code)
		*source = (struct describe_configs_response_result){
			.error_code = other->error_code,
			.error_message = str_dup(arena, other->error_message),
			.resource_name = str_dup(arena, other->resource_name),
		};
	for (int32_t i = 0; i < other->configs_count; i++) {
		const struct describe_configs_response_resource_result *theirs = &other->configs[i];

		if (!config_is_among(theirs->name, vital_configs) || str_is_null(theirs->value))
			continue;
		for (int32_t j = 0; j < source->configs_count; j++) {
			struct describe_configs_response_resource_result *ours =
				&source->configs[j];

			if (!str_eq(ours->name, theirs->name) || str_is_null(ours->value) ||
			    !config_is_wider(ours->name, theirs->value, ours->value))
				continue;
			ours->value = str_dup(arena, theirs->value);
			ours->config_source = theirs->config_source;
		}
	}
}

/* For a shared target, which is that of all topics of the plan. */
static int targets_widen(struct copying *c, struct describe_configs_response_result *source,
			 struct arena *arena, struct err *err)
{
	struct arena scratch;
	int rc = 0;

	arena_init(&scratch);
	for (size_t first = 1; rc == 0 && first < c->plan_count; first += CHUNK_TOPICS_MAX) {
		size_t count = MIN(c->plan_count - first, (size_t)CHUNK_TOPICS_MAX);
		struct describe_configs_response *others;

		rc = targets_describe_sources(c, c->plan + first, count, &scratch, &others, err);
		for (int32_t i = 0; rc == 0 && i < others->results_count; i++)
			source_widen(source, &others->results[i], arena);
		arena_reset(&scratch);
	}
	arena_fini(&scratch);
	return rc;
}

/* Has the target cluster validate a topic without configs, which reveals its defaults. */
static int targets_describe_blank(struct copying *c, struct str name, struct arena *arena,
				  struct create_topics_response_creatable_topic_result *blank,
				  struct err *err)
{
	struct create_topics_request *r = WIRE_NEW(arena, create_topics_request);
	struct create_topics_response *response;
	int rc;

	r->validate_only = true;
	r->topics = WIRE_ARRAY(arena, create_topics_request_creatable_topic, 1);
	r->topics_count = 1;
	r->topics[0].name = name;
	r->topics[0].num_partitions = 1;
	r->topics[0].replication_factor = -1;
	rc = client_call(c->target.client, TO_CONTROLLER, API_CREATE_TOPICS, r, arena,
			 (void **)&response, NULL, err);
	/* An error comes again when the topic is created. */
	if (rc == 0 && response->topics_count == 1)
		*blank = response->topics[0];
	return rc;
}

static int targets_created(struct copying *c, struct copy_topic *const *topics, size_t count,
			   const struct create_topics_response *response, struct err *err)
{
	int rc = 0;

	for (int32_t i = 0; i < response->topics_count; i++) {
		const struct create_topics_response_creatable_topic_result *result =
			&response->topics[i];

		if (result->error_code && result->error_code != KERR_TOPIC_ALREADY_EXISTS)
			rc = admin_error(err, result->error_code, result->error_message,
					 "topic '%.*s' cannot be created", STR(result->name));
		for (size_t j = 0; j < count && !result->error_code; j++) {
			if (!str_eq(topics[j]->target->name, result->name))
				continue;
			topics[j]->target->is_created = true;
			topics[j]->is_model = true;
			for (size_t n = 0; topics[j]->target->is_shared && n < c->plan_count; n++)
				c->plan[n]->is_model = true;
			copying_note(c, "made topic %.*s with %d partition%s", STR(result->name),
				     topics[j]->part_count, topics[j]->part_count == 1 ? "" : "s");
		}
	}
	return rc;
}

static int targets_create_chunk(struct copying *c, struct copy_topic *const *topics, size_t count,
				struct arena *arena, struct err *err)
{
	struct create_topics_request *r = WIRE_NEW(arena, create_topics_request);
	struct create_topics_response_creatable_topic_result blank = {0};
	struct describe_configs_response *sources;
	struct create_topics_response *response;
	int rc = targets_describe_sources(c, topics, count, arena, &sources, err);

	if (rc == 0)
		rc = targets_describe_blank(c, topics[0]->target->name, arena, &blank, err);
	r->topics = WIRE_ARRAY(arena, create_topics_request_creatable_topic, count);
	r->topics_count = (int32_t)count;
	for (size_t i = 0; rc == 0 && i < count; i++) {
		int32_t j = 0;

		while (j < sources->results_count &&
		       !str_eq(sources->results[j].resource_name, topics[i]->name))
			j++;
		if (j == sources->results_count)
			return err_set(err, E_MALFORMED, "the response lacks the configs of '%.*s'",
				       STR(topics[i]->name));
		r->topics[i].name = topics[i]->target->name;
		r->topics[i].num_partitions = topics[i]->part_count;
		r->topics[i].replication_factor = -1;
		if (topics[i]->target->is_shared)
			rc = targets_widen(c, &sources->results[j], arena, err);
		if (rc == 0)
			rc = target_configure(c, &r->topics[i], &sources->results[j], &blank, arena,
					      err);
	}
	if (rc == 0)
		rc = client_call(c->target.client, TO_CONTROLLER, API_CREATE_TOPICS, r, arena,
				 (void **)&response, NULL, err);
	return rc == 0 ? targets_created(c, topics, count, response, err) : rc;
}

int targets_create(struct copying *c, struct copy_topic *const *topics, size_t count,
		   struct err *err)
{
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t first = 0, end = 0; rc == 0 && first < count; first = end) {
		int64_t partition_count = topics[end++]->part_count;

		while (end < count && end - first < CHUNK_TOPICS_MAX &&
		       partition_count + topics[end]->part_count <= CHUNK_PARTITIONS_MAX)
			partition_count += topics[end++]->part_count;
		rc = targets_create_chunk(c, topics + first, end - first, &arena, err);
		arena_reset(&arena);
	}
	arena_fini(&arena);
	return rc;
}

static void target_take_retention(struct copy_target *target,
				  const struct describe_configs_response_result *result)
{
	bool applies = true;

	target->retention_ms = 0;
	for (int32_t i = 0; i < result->configs_count; i++) {
		struct str name = result->configs[i].name, value = result->configs[i].value;

		if (str_is(name, "cleanup.policy"))
			applies &= policy_deletes(value);
		else if (str_is(name, "message.timestamp.type"))
			applies &= !str_is(value, "LogAppendTime");
		else if (str_is(name, "retention.ms") && !str_is_null(value))
			target->retention_ms = config_limit(value);
	}
	if (!applies)
		target->retention_ms = 0;
}

/* Reads a chunk of the targets from c->plan[*next] on, and advances *next. */
static int targets_read_chunk(struct copying *c, size_t *next, struct arena *arena, struct err *err)
{
	struct describe_configs_request *r = WIRE_NEW(arena, describe_configs_request);
	struct describe_configs_response *response;
	int rc;

	r->resources = WIRE_ARRAY(arena, describe_configs_request_resource, CHUNK_TOPICS_MAX);
	for (; *next < c->plan_count && r->resources_count < CHUNK_TOPICS_MAX; (*next)++) {
		const struct copy_target *target = c->plan[*next]->target;

		if (target->is_inspected || target->is_created ||
		    (*next > 0 && target == c->plan[0]->target))
			continue;
		r->resources[r->resources_count++] = (struct describe_configs_request_resource){
			.resource_type = RESOURCE_TOPIC,
			.resource_name = target->name,
			.configuration_keys_count = -1,
		};
	}
	if (r->resources_count == 0)
		return 0;
	rc = client_call(c->target.client, TO_ANY, API_DESCRIBE_CONFIGS, r, arena,
			 (void **)&response, NULL, err);
	/* A result with an error has no configs: writing takes no right to describe them. */
	for (int32_t i = 0; rc == 0 && i < response->results_count; i++) {
		struct str name = response->results[i].resource_name;
		struct map_node *node = map_get(&c->targets, name.data, name.len);

		if (node)
			target_take_retention(CONTAINER_OF(node, struct copy_target, node),
					      &response->results[i]);
	}
	return rc == E_UNSUPPORTED ? 0 : rc;
}

int targets_read_retention(struct copying *c, struct err *err)
{
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t next = 0; rc == 0 && next < c->plan_count;) {
		rc = targets_read_chunk(c, &next, &arena, err);
		arena_reset(&arena);
	}
	arena_fini(&arena);
	return rc;
}

void targets_note_expiry(const struct copying *c, struct copy_target *target, int64_t timestamp)
{
	if (target->retention_ms == 0 || target->is_expiry_noted || timestamp < 0 ||
	    clock_wall_ms() - timestamp <= target->retention_ms)
		return;
	target->is_expiry_noted = true;
	copying_note(c,
		     "%.*s has retention.ms=%" PRId64 " and gets records that are older: it may "
		     "delete them at once",
		     STR(target->name), target->retention_ms);
}

int targets_grow(struct copying *c, const struct copy_topic *t, struct err *err)
{
	struct arena *arena = &c->session_arena;
	struct create_partitions_request *r = WIRE_NEW(arena, create_partitions_request);
	struct create_partitions_response *response;
	int rc, code;

	r->topics = WIRE_ARRAY(arena, create_partitions_request_topic, 1);
	r->topics_count = 1;
	r->topics[0].name = t->target->name;
	r->topics[0].count = t->part_count;
	r->topics[0].assignments_count = -1;
	r->timeout_ms = (int32_t)client_config_int(c->target.config, CC_REQUEST_TIMEOUT_MS);
	rc = client_call(c->target.client, TO_CONTROLLER, API_CREATE_PARTITIONS, r, arena,
			 (void **)&response, NULL, err);
	if (rc < 0)
		return rc;
	if (response->results_count != 1)
		return err_set(err, E_MALFORMED, "the response lacks topic '%.*s'",
			       STR(t->target->name));
	code = response->results[0].error_code;
	if (code == KERR_NONE) {
		copying_note(c, "increased topic %.*s to %d partitions", STR(t->target->name),
			     t->part_count);
	} else if (code == KERR_TOPIC_AUTHORIZATION_FAILED || code == KERR_POLICY_VIOLATION) {
		t->target->cannot_grow = true;
	} else if (code != KERR_INVALID_PARTITIONS) { /* another run has added them */
		return admin_error(err, code, response->results[0].error_message,
				   "partitions cannot be added to topic '%.*s'",
				   STR(t->target->name));
	}
	return 0;
}
