/* DescribeConfigs for any number of resources of one type. The requests are pipelined, and each
 * broker is asked for its own configs and loggers.
 *
 * The functions return the errors of calls. A resource's own error is the error_code of its result.
 * Source: KafkaAdminClient.describeConfigs(). */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_CONFIGS_H
#define KAVKA_CLIENT_ADMIN_ADMIN_CONFIGS_H

#include "client/admin/admin_batch.h"
#include "wire/config_resource.h"

/* The names and keys are borrowed until the last result has been read. */
struct config_query {
	enum config_resource type;
	const struct str *names; /* of brokers: the id, or "" for the cluster-wide defaults */
	size_t count;
	const struct str *keys; /* NULL: all configs */
	size_t key_count;
	bool with_synonyms, with_documentation;
	struct target target; /* for resources that any broker can describe */
	int64_t timeout_ms;   /* as in struct call */
};

/* Waits, and gives one result for each name, in the same order, in `arena`. */
MUST_USE int admin_configs_read(struct client *c, const struct config_query *query,
				struct arena *arena, struct describe_configs_response_result **out,
				struct err *err);

/* The same as part of a batch, in bounded memory. Needs no cleanup besides the batch's. */
struct config_stream {
	struct admin_batch *batch;
	struct config_query query;
	struct call *call; /* that the last result came from */

	/* private */
	struct call **calls;
	size_t call_count, next_index;
};

void admin_configs_start(struct config_stream *s, struct admin_batch *batch,
			 const struct config_query *query);
/* Waits for the result of the next name, which is valid until the next call. After an error the
 * stream continues with the following name. */
MUST_USE int admin_configs_next(struct config_stream *s,
				struct describe_configs_response_result **out, struct err *err);

/* One request for the whole query, in `arena`, for callers that schedule their own calls. */
struct describe_configs_request *admin_configs_request(struct arena *arena,
						       const struct config_query *query);
/* The broker that the resource belongs to, or else TO_ANY. */
struct target admin_configs_target(enum config_resource type, struct str name);
/* Null if the result has no such config, or hides its value. */
struct str admin_configs_value(const struct describe_configs_response_result *result,
			       struct str key);
/* The value that would apply if the config were removed at its source; NULL: unknown. Needs
 * `with_synonyms`. */
const char *admin_configs_fallback(struct arena *a,
				   const struct describe_configs_response_resource_result *config);

#endif
