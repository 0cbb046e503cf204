#include "cmd/cli/records/survey.h"
#include "cmd/cli/records/part_format.h"

#include "base/affix.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/admin_configs.h"
#include "client/denials.h"
#include "client/metadata_reuse.h"
#include "client/producer/producer.h"
#include "client/producer/producer_id.h"
#include "schema/config.h"
#include "transfer/log_sample.h"
#include "transfer/targets.h"
#include "wire/acl.h"

#define DESCRIBE_TIMEOUT_MS 10000
/* Nearly every run takes this sample, so it is small. */
#define FORMAT_PARTS_MAX 3
#define FORMAT_RECORD_COUNT 20

struct surveyed_topic {
	struct map_node node;
	struct str name;
	bool is_described, is_sampled, is_placed, are_configs_read;
	int32_t partition_count; /* 0: the topic does not exist, or cannot be read */
	bool may_describe_configs;
	struct topic_configs configs; /* empty: not known */
	struct part_format parts[2];
	bool is_looked_up[2];
	struct key_placement placement; /* zeroed: none */
};

void survey_fini(struct survey *s)
{
	struct surveyed_topic *t;

	MAP_FOREACH (&s->topics, t, struct surveyed_topic, node)
		key_placement_fini(&t->placement);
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

/* The client's config if it is a producer's, else NULL. */
static const struct client_config *survey_producer_config(const struct survey *s)
{
	const struct client_config *config = client_config_of(s->client);

	return client_config_role(config) == CLIENT_PRODUCER ? config : nullptr;
}

/* For the first response from a broker; 0: the default. */
static int64_t survey_timeout_ms(const struct survey *s)
{
	const struct client_config *config = survey_producer_config(s);
	const int64_t timeout_ms = config ? client_config_int(config, CC_MAX_BLOCK_MS) : 0;

	return s->is_optional ? MIN(timeout_ms, (int64_t)DESCRIBE_TIMEOUT_MS) : timeout_ms;
}

static int survey_report_outage(struct survey *s, const struct surveyed_topic *t,
				const struct call *call, struct err *err)
{
	if (!s->is_optional) {
		*err = call->err;
		if (call->rc != E_TIMEOUT)
			return call->rc;
		return err_add(err, E_TIMEOUT, "topic %.*s not present in metadata", STR(t->name));
	}
	s->is_abandoned = true;
	warning(WARN_UNCHECKED, "topic %.*s was not checked: %s", STR(t->name),
		err_message(&call->err));
	return 0;
}

/* An error of the topic is left for the producer to report. */
static int survey_describe(struct survey *s, struct surveyed_topic *t, struct err *err)
{
	if (t->is_described || s->is_abandoned)
		return 0;

	struct arena arena;

	arena_init(&arena);

	struct metadata_request *request = admin_metadata_request(&arena, &t->name, 1);
	struct call call = {.target = TO_ANY,
			    .api_key = API_METADATA,
			    .version_min = 4, /* AllowAutoTopicCreation */
			    .request = request,
			    .timeout_ms = survey_timeout_ms(s),
			    .is_probe = true};

	request->include_topic_authorized_operations = true;
	if (s->producer)
		producer_request_id(s->producer);

	int rc = client_call_all(s->client, &call, 1, err);
	const struct metadata_response *response = call.response;

	if (rc == 0 && call.rc == 0 && response->topics_count == 1) {
		const int32_t operations = response->topics[0].topic_authorized_operations;

		if (operations_allow(operations, ACL_READ))
			t->partition_count = response->topics[0].partitions_count;
		t->may_describe_configs = operations_allow(operations, ACL_DESCRIBE_CONFIGS);
		if (response->topics[0].error_code == KERR_NONE)
			client_reuse_metadata(s->client, response);
	}
	if (rc == 0 && (call.rc == E_UNREACHABLE || call.rc == E_AUTH || call.rc == E_TIMEOUT))
		rc = survey_report_outage(s, t, &call, err);
	t->is_described = rc == 0;
	call_fini(&call);
	arena_fini(&arena);
	return rc;
}

static void survey_visit(void *ctx, struct str topic UNUSED, int32_t partition UNUSED,
			 const struct record *r)
{
	part_format_observe(ctx, r);
}

int survey_sample_formats(struct survey *s, struct str topic, struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);
	int rc = survey_describe(s, t, err);

	if (rc < 0 || t->is_sampled)
		return rc;

	const bool is_idle = !s->producer || producer_pending(s->producer) == 0;
	struct log_sample sample = {.client = s->client,
				    .parts_max = FORMAT_PARTS_MAX,
				    .record_count = FORMAT_RECORD_COUNT,
				    .is_local = true,
				    .stops_at_quota = is_idle,
				    .visit = survey_visit,
				    .ctx = t->parts};

	for (int32_t i = 0; i < t->partition_count; i++)
		log_sample_add(&sample, t->name, i);
	rc = log_sample_read(&sample, err);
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
	t->configs.topic = t->name;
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

bool survey_lacks_format(const struct registry_args *args, enum serde_part part)
{
	if (args->ignores_registry)
		return false;
	if (part == SERDE_KEY)
		return !args->key_format && !args->key_schema && !args->key_schema_id &&
		       !args->key_subject;
	return !args->value_format && !args->value_schema && !args->value_schema_id &&
	       !args->value_subject;
}

bool survey_decides_format(const struct survey *s, const struct registry_args *args,
			   const struct registry_env *env, const struct props *props,
			   enum serde_part part)
{
	/* Another strategy does not name subjects after topics. */
	if (args->strategy && !text_starts_with_nocase(args->strategy, "TopicName"))
		return false;
	return survey_lacks_format(args, part) && config_names_registry(args, env, props, s->arena);
}

int survey_advise_text(enum serde_part part, int rc, struct err *err)
{
	if (rc >= 0 || rc == E_INTERRUPTED)
		return rc;

	const struct err why = *err;

	return err_set(err, rc, "%s (--no-registry or --%s-format string takes plain text)",
		       err_message(&why), part == SERDE_KEY ? "key" : "value");
}

int survey_has_subject(struct survey *s, struct serde *serde, struct str topic,
		       enum serde_part part, struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);

	if (!t->is_looked_up[part]) {
		int rc = serde_find_subject(serde, part, topic, err);

		if (rc < 0)
			return survey_advise_text(part, rc, err);
		t->parts[part].of_subject = rc > 0 ? SERDE_REGISTRY : nullptr;
		t->is_looked_up[part] = true;
	}
	return t->parts[part].of_subject != nullptr;
}

int survey_seen_format(struct survey *s, struct str topic, enum serde_part part)
{
	const struct part_format *seen = &survey_topic(s, topic)->parts[part];

	return seen->has_schema == seen->has_plain ? -1 : seen->has_schema;
}

int survey_check_format(struct survey *s, struct str topic, enum serde_part part,
			bool is_serialized, struct err *err)
{
	const char *word = part == SERDE_KEY ? "key" : "value";
	int rc = survey_sample_formats(s, topic, err);

	if (rc < 0 || survey_seen_format(s, topic, part) != !is_serialized)
		return rc;
	if (is_serialized)
		return err_set(err, E_INVALID,
			       "%.*s has a subject, but its newest %ss are plain; to serialize, "
			       "use --%s-format registry; for plain text, --%s-format string",
			       STR(topic), word, word, word);
	return err_set(err, E_INVALID,
		       "the newest %ss of %.*s have a schema; to serialize, use --%s-format "
		       "registry, if necessary with --registry URL and --%s-subject NAME; for "
		       "plain text, --%s-format string",
		       word, STR(topic), word, word, word);
}

static bool survey_has_partitioner(const struct survey *s)
{
	const struct client_config *config = survey_producer_config(s);

	return config && (client_config_is_set(config, CC_PARTITIONER_CLASS) ||
			  client_config_bool(config, CC_PARTITIONER_IGNORE_KEYS));
}

int survey_placement(struct survey *s, struct str topic, const struct key_placement **out,
		     struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);

	if (!t->is_placed) {
		int rc = survey_describe(s, t, err);

		if (rc == 0 && t->partition_count > 1 && !survey_has_partitioner(s))
			rc = survey_may_be_compacted(s, t, err);
		if (rc > 0) {
			/* An interrupted sample may have left keys. */
			key_placement_fini(&t->placement);
			key_placement_init(&t->placement, t->partition_count);
			t->placement.samples_oldest = true;
			rc = key_placement_sample(&t->placement, s->client, t->name, err);
		}
		if (rc < 0)
			return rc;
		t->is_placed = true;
	}
	*out = t->placement.partition_count > 0 ? &t->placement : nullptr;
	return 0;
}

int survey_configs(struct survey *s, struct str topic, const struct topic_configs **out,
		   struct err *err)
{
	struct surveyed_topic *t = survey_topic(s, topic);
	int rc = survey_describe(s, t, err);

	*out = &t->configs;
	return rc < 0 ? rc : survey_read_configs(s, t, err);
}
