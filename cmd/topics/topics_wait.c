/* Waits until brokers show a change of topics, which they do shortly after the controller has
 * responded. */
#include "cmd/topics/topics_int.h"

#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/admin/admin_await.h"
#include "client/admin/admin_configs.h"
#include "client/denials.h"

#include <stdlib.h>
#include <string.h>

#define WAIT_STEP_MS 50
#define SETTLE_MS 3000

/* ---- Partitions ------------------------------------------------------------------------------ */

/* An id is zero before Kafka 2.8, and may be if the topic has an error. */
static bool topic_is_recreated(const struct topics *t, const struct metadata_response_topic *now)
{
	const struct metadata_response_topic *old = metadata_index_topic(&t->metadata, now->name);

	return old && !uuid_is_zero(old->topic_id) && !uuid_is_zero(now->topic_id) &&
	       !uuid_eq(old->topic_id, now->topic_id);
}

static bool wait_is_over(const struct topics *t, const struct metadata_response_topic *topic)
{
	int64_t least = verb_is(t->run, "alter") ? t->args->partitions : 1;

	if (verb_is(t->run, "delete"))
		return topic->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
		       topic_is_recreated(t, topic);
	if (topic->error_code != KERR_NONE || topic->partitions_count < least)
		return false;
	for (int32_t p = 0; p < topic->partitions_count; p++) {
		if (topic->partitions[p].leader_id < 0)
			return false;
	}
	return true;
}

/* Sets `denial` if the user may not describe one of the topics. Create does not imply Describe. */
static void wait_find_denial(const struct metadata_response *response, struct err *denial)
{
	for (int32_t i = 0; i < response->topics_count && !denial->code; i++) {
		const struct metadata_response_topic *topic = &response->topics[i];

		if (topic->error_code != KERR_TOPIC_AUTHORIZATION_FAILED)
			continue;
		err_set(denial, E_KAFKA, "--wait: not authorized to describe topic '%.*s'",
			STR(topic->name));
		denial->kafka_error = topic->error_code;
	}
}

/* Polls any one broker, which works also if no advertised address can be reached. A denial does not
 * end the wait, because a new topic's ACLs may arrive after it. */
static int wait_for_one(struct topics *t, const struct topic_names *names, int64_t limit_ms,
			struct err *err)
{
	int64_t until = clock_mono_ms() + limit_ms;
	bool notes_denial = t->args->wait;

	for (;;) {
		struct metadata_response *response;
		struct err denial = {0};
		struct arena round;
		int32_t open = 0;
		int rc;

		arena_init(&round);
		rc = admin_metadata(t->client, names->items, names->count, &round, &response, err);
		for (int32_t i = 0; rc == 0 && i < response->topics_count; i++)
			open += !wait_is_over(t, &response->topics[i]);
		if (rc == 0)
			wait_find_denial(response, &denial);
		arena_fini(&round);
		if (rc < 0)
			return rc;
		if (open == 0)
			return 0;

		bool is_expired = clock_mono_ms() >= until;

		if (is_expired && denial.code) {
			*err = denial;
			return err->code;
		}
		if (is_expired)
			return err_set(err, E_TIMEOUT,
				       verb_is(t->run, "delete")
					       ? "%d topics still exist after %d s"
					       : "%d topics lack leaders after %d s",
				       open, (int)(limit_ms / 1000));
		if (denial.code && notes_denial) {
			output_note(t->run, "%s; waiting up to %d s for an ACL",
				    err_message(&denial), (int)(limit_ms / 1000));
			notes_denial = false;
		}
		rc = client_sleep(t->client, WAIT_STEP_MS);
		if (rc < 0)
			return err_set(err, rc, "%s", err_text(rc));
	}
}

static bool metadata_is_applied(void *ctx, const void *response)
{
	const struct metadata_response *metadata = response;

	for (int32_t i = 0; i < metadata->topics_count; i++)
		if (!wait_is_over(ctx, &metadata->topics[i]))
			return false;
	return true;
}

static bool wait_has_brokers(const struct topics *t)
{
	return !client_config_is_set(client_config_of(t->client), CC_BOOTSTRAP_CONTROLLERS);
}

int topics_settle(struct topics *t, const struct topic_names *names, struct err *err)
{
	const struct admin_await await = {
		API_METADATA, admin_metadata_request(t->arena, names->items, names->count),
		metadata_is_applied, t, topics_timeout_ms(t->args)};
	struct err ignored = {0};

	if (names->count == 0 || t->args->dry_run)
		return 0;
	if (t->args->wait) {
		int rc = wait_for_one(t, names, await.timeout_ms, err);

		return rc < 0 ? rc : admin_await(t->client, &await, err);
	}
	denials_begin_probe();
	if (wait_has_brokers(t))
		wait_for_one(t, names, SETTLE_MS, &ignored);
	denials_end_probe();
	return 0;
}

/* ---- Configs --------------------------------------------------------------------------------- */

struct config_wait {
	struct arena *arena;
	const struct changes *changes; /* the same for each topic */
};

static bool value_has_words(struct arena *a, const char *value, const char *words)
{
	char *rest = arena_strdup(a, words);

	while (rest)
		if (!strcasestr(value, strsep(&rest, ", \t")))
			return false;
	return true;
}

/* Brokers print the parsed value: .50 as 0.5, TRUE as true, and a list without blanks. */
static bool value_equals(struct arena *a, struct str shown, struct str given)
{
	const char *x = str_dup(a, shown).data, *y = str_dup(a, given).data;
	char *end;
	double number = strtod(x, &end);

	if (end > x && *end == '\0')
		return number == strtod(y, NULL);
	return value_has_words(a, x, y) && value_has_words(a, y, x);
}

/* `value` is null if the topic's override was deleted. */
static bool config_is_applied(struct arena *a, const struct describe_configs_response_result *topic,
			      struct str name, struct str value)
{
	for (int32_t i = 0; i < topic->configs_count; i++) {
		const struct describe_configs_response_resource_result *c = &topic->configs[i];

		if (str_eq(c->name, name) && c->config_source == CONFIG_SOURCE_TOPIC)
			return !str_is_null(value) &&
			       (str_is_null(c->value) || value_equals(a, c->value, value));
	}
	return str_is_null(value);
}

static bool configs_are_applied(void *ctx, const void *response)
{
	const struct describe_configs_response *described = response;
	const struct config_wait *w = ctx;

	for (int32_t i = 0; i < described->results_count; i++) {
		const struct describe_configs_response_result *topic = &described->results[i];

		for (size_t n = 0; !topic->error_code && n < w->changes->count; n++) {
			const struct change *change = &w->changes->items[n];

			if (!config_is_applied(w->arena, topic, change->name, change->value))
				return false;
		}
	}
	return true;
}

int topics_await_configs(struct topics *t, const struct topic_names *names,
			 const struct changes *changes, struct err *err)
{
	const struct config_query query = {
		.type = CONFIG_RESOURCE_TOPIC, .names = names->items, .count = names->count};
	struct config_wait w = {t->arena, changes};
	const struct admin_await await = {API_DESCRIBE_CONFIGS,
					  admin_configs_request(t->arena, &query),
					  configs_are_applied, &w, topics_timeout_ms(t->args)};

	if (!t->args->wait || t->args->dry_run || names->count == 0 || !wait_has_brokers(t))
		return 0;
	return admin_await(t->client, &await, err);
}
