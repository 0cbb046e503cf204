#include "client/admin/admin_configs.h"

#include "base/affix.h"
#include "client/admin/admin.h"

#include <stdio.h>
#include <stdlib.h>

/* All configs of a topic take 2 kB, or 15 kB with Apache Kafka's documentation. */
#define REQUEST_RESOURCES_MAX 250
#define READAHEAD_RESOURCES_MAX 2000

static bool configs_are_per_broker(enum config_resource type)
{
	return type == CONFIG_RESOURCE_BROKER || type == CONFIG_RESOURCE_BROKER_LOGGER;
}

struct target admin_configs_target(enum config_resource type, struct str name)
{
	char id[16];

	if (!configs_are_per_broker(type) || name.len == 0)
		return TO_ANY;
	snprintf(id, sizeof(id), "%.*s", STR(name));
	return TO_NODE((int32_t)strtol(id, NULL, 10));
}

struct describe_configs_request *admin_configs_request(struct arena *arena,
						       const struct config_query *query)
{
	struct describe_configs_request *request = WIRE_NEW(arena, describe_configs_request);

	request->include_synonyms = query->with_synonyms;
	request->include_documentation = query->with_documentation;
	request->resources = WIRE_ARRAY(arena, describe_configs_request_resource, query->count);
	request->resources_count = (int32_t)query->count;
	for (size_t i = 0; i < query->count; i++)
		request->resources[i] = (struct describe_configs_request_resource){
			.resource_type = (int8_t)query->type,
			.resource_name = query->names[i],
			.configuration_keys = (struct str *)query->keys,
			.configuration_keys_count = query->keys ? (int32_t)query->key_count : -1,
		};
	return request;
}

struct str admin_configs_value(const struct describe_configs_response_result *result,
			       struct str key)
{
	for (int32_t i = 0; i < result->configs_count; i++)
		if (str_eq(result->configs[i].name, key))
			return result->configs[i].value;
	return STR_NULL;
}

/* Synonyms come by precedence. */
const char *admin_configs_fallback(struct arena *a,
				   const struct describe_configs_response_resource_result *config)
{
	for (int32_t i = 0; i < config->synonyms_count; i++) {
		const struct describe_configs_response_synonym *s = &config->synonyms[i];
		const char *value = str_dup(a, s->value).data;

		if (s->source == config->config_source || !value)
			continue;
		if (str_ends_with(s->name, STR_LIT(".hours")))
			return arena_printf(a, "%lld", strtoll(value, NULL, 10) * 3600000);
		if (str_is(s->name, "log.retention.minutes"))
			return arena_printf(a, "%lld", strtoll(value, NULL, 10) * 60000);
		return value;
	}
	return NULL;
}

static size_t configs_per_request(const struct config_query *query)
{
	return configs_are_per_broker(query->type) ? 1 : REQUEST_RESOURCES_MAX;
}

static void configs_read_ahead(struct config_stream *s)
{
	size_t step = configs_per_request(&s->query);
	size_t end = MIN(s->query.count, s->next_index + READAHEAD_RESOURCES_MAX);

	for (size_t first = s->call_count * step; first < end; first += step) {
		struct config_query part = s->query;
		struct call call = {.api_key = API_DESCRIBE_CONFIGS, .timeout_ms = part.timeout_ms};

		part.names += first;
		part.count = MIN(part.count - first, step);
		call.request = admin_configs_request(&s->batch->arena, &part);
		call.target = admin_configs_target(part.type, part.names[0]);
		if (call.target.kind == TARGET_ANY)
			call.target = part.target;
		s->calls[s->call_count++] = admin_batch_add(s->batch, call);
	}
}

void admin_configs_start(struct config_stream *s, struct admin_batch *batch,
			 const struct config_query *query)
{
	size_t calls_max = query->count / configs_per_request(query) + 1;

	*s = (struct config_stream){.batch = batch, .query = *query};
	s->calls = arena_array(&batch->arena, calls_max, sizeof(struct call *));
	configs_read_ahead(s);
}

/* Results are in the order of the request, except that denied resources come last. */
static struct describe_configs_response_result *
configs_find(const struct describe_configs_response *response, struct str name, size_t likely_index)
{
	size_t count = (size_t)response->results_count;

	for (size_t i = 0; i < count; i++) {
		size_t index = (likely_index + i) % count;

		if (str_eq(response->results[index].resource_name, name))
			return &response->results[index];
	}
	return NULL;
}

int admin_configs_next(struct config_stream *s, struct describe_configs_response_result **out,
		       struct err *err)
{
	size_t step = configs_per_request(&s->query), index = s->next_index++;
	int rc;

	assert(index < s->query.count);
	if (s->call && index % step == 0) {
		call_fini(s->call);
		configs_read_ahead(s);
	}
	s->call = s->calls[index / step];
	rc = admin_batch_await(s->batch, s->call, err);
	if (rc != 0)
		return rc;
	*out = configs_find(s->call->response, s->query.names[index], index % step);
	if (*out)
		return 0;
	err_set(err, E_MALFORMED, "the response lacks the configs of '%.*s'",
		STR(s->query.names[index]));
	return E_MALFORMED;
}

int admin_configs_read(struct client *c, const struct config_query *query, struct arena *arena,
		       struct describe_configs_response_result **out, struct err *err)
{
	size_t step = configs_per_request(query);
	struct describe_configs_response *copy = NULL;
	struct config_stream stream;
	struct admin_batch batch;
	int rc = 0;

	*out = arena_array(arena, query->count + 1, sizeof(**out));
	admin_batch_init(&batch, c, false);
	admin_configs_start(&stream, &batch, query);
	for (size_t i = 0; rc == 0 && i < query->count; i++) {
		struct describe_configs_response_result *result;

		rc = admin_configs_next(&stream, &result, err);
		if (rc == 0 && i % step == 0)
			rc = admin_response(stream.call, arena, (void **)&copy, err);
		if (rc == 0) {
			const struct describe_configs_response *response = stream.call->response;

			(*out)[i] = copy->results[result - response->results];
		}
	}
	admin_batch_fini(&batch);
	return rc;
}
