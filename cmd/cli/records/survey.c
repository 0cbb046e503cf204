#include "cmd/cli/records/survey.h"
#include "cmd/cli/records/part_format.h"

#include "base/affix.h"
#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/admin/admin_configs.h"
#include "client/denials.h"
#include "schema/config.h"
#include "transfer/log_sample.h"
#include "transfer/retention_check.h"
#include "wire/acl.h"
#include "wire/errors.h"

#define DESCRIBE_TIMEOUT_MS 10000

struct surveyed_topic {
	struct map_node node;
	struct str name;
	bool is_described, is_sampled, is_placed, are_configs_read;
	bool is_missing;
	int32_t partition_count; /* 0: the topic does not exist, or cannot be read */
	bool may_describe_configs;
	struct topic_configs configs; /* empty: not known */
	struct part_format parts[2];
	bool is_looked_up[2];
	struct partitioner_tally tally;
	struct key_placement placement;
};

void survey_fini(struct survey *s)
{
	map_fini(&s->topics);
}

static struct surveyed_topic *survey_topic(struct survey *s, struct str name)
{
	if (s->last && str_eq(s->last->name, name))
		return s->last;

	struct map_node *node = map_get(&s->topics, name.data, name.len);

	if (node) {
		s->last = CONTAINER_OF(node, struct surveyed_topic, node);
		return s->last;
	}
	s->last = arena_zalloc(s->arena, sizeof(*s->last));
	s->last->name = str_dup(s->arena, name);
	map_put(&s->topics, &s->last->node, s->last->name.data, name.len);
	return s->last;
}

/* ---- The cluster -------------------------------------------------------------------------- */

/* Operations without Describe mean that the broker does not report them. */
static bool operations_allow(int32_t operations, enum acl_operation operation)
{
	return !((uint32_t)operations >> ACL_DESCRIBE & 1) || (uint32_t)operations >> operation & 1;
}

/* 0 or E_INTERRUPTED. An error of the topic is left for the producer to report. */
static int survey_describe(struct survey *s, struct surveyed_topic *t, struct err *err)
{
	if (t->is_described || s->outage.code)
		return 0;

	struct arena arena;

	arena_init(&arena);

	struct metadata_request *request = admin_metadata_request(&arena, &t->name, 1);
	struct call call = {.target = TO_ANY,
			    .api_key = API_METADATA,
			    .version_min = 4, /* AllowAutoTopicCreation */
			    .request = request,
			    .is_probe = true};

	request->include_topic_authorized_operations = true;

	int rc = client_call_all(s->client, &call, 1, err);
	const struct metadata_response *response = call.response;

	if (rc == 0 && call.rc == 0 && response->topics_count == 1) {
		const int32_t operations = response->topics[0].topic_authorized_operations;

		if (operations_allow(operations, ACL_READ))
			t->partition_count = response->topics[0].partitions_count;
		t->may_describe_configs = operations_allow(operations, ACL_DESCRIBE_CONFIGS);
		t->is_missing = response->topics[0].error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION;
	}
	if (rc == 0 && (call.rc == E_UNREACHABLE || call.rc == E_AUTH || call.rc == E_TIMEOUT))
		s->outage = call.err;
	t->is_described = rc == 0 && !s->outage.code;
	call_fini(&call);
	arena_fini(&arena);
	return rc;
}

static void survey_visit(void *ctx, struct str topic UNUSED, int32_t partition UNUSED,
			 const struct record *r)
{
	part_format_observe(ctx, r);
}

static int survey_sample(struct survey *s, struct surveyed_topic *t, struct err *err)
{
	const struct log_sample sample = {
		.client = s->client, .visit = survey_visit, .ctx = t->parts};
	int rc = survey_describe(s, t, err);

	if (rc < 0 || t->is_sampled)
		return rc;
	rc = log_sample_keys(sample, t->name, t->partition_count, &t->tally, err);
	t->is_sampled = rc == 0;
	return rc;
}

/* 0 or E_INTERRUPTED. */
static int survey_read_configs(struct survey *s, struct surveyed_topic *t, struct err *err)
{
	const struct str keys[] = {STR_LIT("cleanup.policy"), STR_LIT("retention.ms"),
				   STR_LIT(TIMESTAMP_TYPE)};
	const struct config_query query = {.type = CONFIG_RESOURCE_TOPIC,
					   .names = &t->name,
					   .count = 1,
					   .keys = keys,
					   .key_count = ARRAY_LEN(keys),
					   .timeout_ms = DESCRIBE_TIMEOUT_MS};
	struct describe_configs_response_result *result;

	if (!t->may_describe_configs || t->are_configs_read)
		return 0;
	denials_begin_probe();

	int rc = admin_configs_read(s->client, &query, s->arena, &result, err);

	denials_end_probe();
	if (rc == E_INTERRUPTED)
		return rc;
	if (rc == 0)
		topic_configs_take(&t->configs, result, s->arena);
	t->are_configs_read = true;
	return 0;
}

/* 1 unless the topic is known not to be compacted, 0, or E_INTERRUPTED. */
static int survey_may_be_compacted(struct survey *s, struct surveyed_topic *t, struct err *err)
{
	int rc = survey_read_configs(s, t, err);

	if (rc < 0)
		return rc;
	return str_is_null(topic_configs_get(&t->configs, "cleanup.policy")) ||
	       topic_configs_has_policy(&t->configs, "compact");
}

/* ---- The questions ------------------------------------------------------------------------ */

bool survey_decides_format(const struct survey *s, const struct registry_args *args,
			   const struct registry_env *env, const struct props *props,
			   enum serde_part part)
{
	/* Another strategy does not name subjects after topics. */
	if (args->ignores_registry ||
	    (args->strategy && !text_starts_with_nocase(args->strategy, "TopicName")) ||
	    !config_names_registry(args, env, props, s->arena))
		return false;
	if (part == SERDE_KEY)
		return !args->key_format && !args->key_schema && !args->key_schema_id &&
		       !args->key_subject;
	return !args->value_format && !args->value_schema && !args->value_schema_id &&
	       !args->value_subject;
}

int survey_advise_text(enum serde_part part, int rc, struct err *err)
{
	if (rc >= 0 || rc == E_INTERRUPTED)
		return rc;

	const struct err why = *err;

	return err_set(err, rc, "%s (--no-registry or --%s-format string takes plain text)",
		       err_message(&why), part == SERDE_KEY ? "key" : "value");
}

int survey_has_schema(struct survey *s, struct serde *serde, struct str topic, enum serde_part part,
		      struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);

	if (!t->is_looked_up[part]) {
		int rc = serde_find_subject(serde, part, topic, err);

		if (rc > 0) {
			t->parts[part].of_subject = SERDE_REGISTRY;
			rc = survey_sample(s, t, err);
		}
		if (rc < 0)
			return survey_advise_text(part, rc, err);
		t->is_looked_up[part] = true;
	}
	return part_format_learned(&t->parts[part]) != NULL;
}

int survey_placement(struct survey *s, struct str topic, struct key_placement *out, struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);

	if (!t->is_placed) {
		int rc = survey_describe(s, t, err);

		if (rc == 0 && !t->is_described) {
			*err = s->outage;
			return err->code;
		}
		if (rc == 0 && t->partition_count > 1)
			rc = survey_may_be_compacted(s, t, err);
		if (rc > 0 && survey_sample(s, t, err) < 0)
			return E_INTERRUPTED;
		if (rc < 0)
			return rc;
		if (rc > 0) {
			t->placement.partitioner =
				partitioner_tally_infer(&t->tally, KEY_PARTITIONER_JAVA);
			t->placement.is_mixed = partitioner_tally_is_mixed(&t->tally);
		}
		t->is_placed = true;
	}
	*out = t->placement;
	return 0;
}

int survey_would_expire(struct survey *s, struct str topic, int64_t timestamp, struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);
	struct retention_check check = {0};
	int rc = survey_describe(s, t, err);

	if (rc < 0)
		return rc;
	/* Brokers create topics with a week's retention by default. */
	if (t->is_missing)
		return timestamp < clock_wall_ms();
	rc = survey_read_configs(s, t, err);
	if (rc < 0)
		return rc;
	retention_check_configure(&check, &t->configs);
	return retention_check_expires(&check, timestamp);
}
