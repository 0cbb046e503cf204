/* Brokers learn of a change shortly after the controller has confirmed it. Until then, the next
 * plan would repeat the change. They replay the metadata log in order, so it is enough to look for
 * the last change of each step. */
#include "spec/plan.h"
#include "spec/reader.h"

#include "base/clock.h"

#include <stdlib.h>

#define SETTLE_TIMEOUT_MS 30000
#define SETTLE_REQUEST_TIMEOUT_MS 10000
#define SETTLE_POLL_MS 20

static bool settle_has_configs(const struct spec_change *change, const struct spec_configs *configs)
{
	for (size_t i = 0; i < change->config_count; i++) {
		const struct spec_config_change *wanted = &change->configs[i];
		const struct spec_config *seen =
			configs ? spec_find_config(configs, wanted->name) : NULL;

		if (str_is_null(wanted->after) ? seen != NULL
					       : !seen || !diff_value_equals(seen, wanted->after))
			return false;
	}
	return true;
}

/* Each returns 1 if the broker reports the change, 0 if not yet, or an error. */
static int settle_topic(struct spec_reader *r, const struct spec_change *change, struct err *err)
{
	const struct spec_topic *topic = change->topic, *seen;
	int rc = reader_topics(r, topic->name, err);

	if (rc == 0 && change->action == SPEC_UPDATE)
		rc = reader_topic_configs(r, NULL, err);
	if (rc < 0)
		return rc;
	seen = spec_find_topic(r->into, topic->name);
	if (change->action == SPEC_DELETE)
		return !seen || !uuid_eq(seen->id, topic->id);
	return seen && seen->partition_count >= topic->partition_count &&
	       (change->action == SPEC_CREATE || settle_has_configs(change, &seen->configs));
}

static int settle_acl(struct spec_reader *r, const struct spec_change *change, struct err *err)
{
	int rc = reader_acls(r, change->acl, err);

	return rc < 0 ? rc : (r->into->acl_count > 0) == (change->action == SPEC_CREATE);
}

static int settle_quota(struct spec_reader *r, const struct spec_change *change, struct err *err)
{
	const struct spec_quota *seen = NULL;
	int rc = reader_quotas(r, err);

	if (rc == 0 && r->into->quota_count > 0)
		seen = bsearch(change->quota, r->into->quotas, r->into->quota_count, sizeof(*seen),
			       spec_quota_order);
	return rc < 0 ? rc : settle_has_configs(change, seen ? &seen->configs : NULL);
}

static int settle_broker(struct spec_reader *r, const struct spec_change *change, struct err *err)
{
	int rc = reader_broker(r, change->broker->id, err);

	if (rc < 0)
		return rc;
	return settle_has_configs(change,
				  r->into->broker_count ? &r->into->brokers->configs : NULL);
}

static int settle_look(struct client *client, int32_t broker_id, const struct spec_change *change)
{
	struct spec seen;
	struct spec_reader r = {.into = &seen,
				.client = client,
				.target = TO_NODE(broker_id),
				.timeout_ms = SETTLE_REQUEST_TIMEOUT_MS,
				.keeps_throttles = true};
	struct err ignored = {0};
	int rc;

	spec_init(&seen);
	switch (change->section) {
	case SPEC_TOPICS: rc = settle_topic(&r, change, &ignored); break;
	case SPEC_ACLS: rc = settle_acl(&r, change, &ignored); break;
	case SPEC_QUOTAS: rc = settle_quota(&r, change, &ignored); break;
	default: rc = settle_broker(&r, change, &ignored); break;
	}
	spec_fini(&seen);
	return rc;
}

/* An authorization failure counts as success: the plan itself may have revoked the permission. */
static int settle_on_broker(const struct batch_run *run, int32_t broker_id, int64_t deadline_ms)
{
	for (size_t i = 0; i < STEP_COUNT; i++) {
		int rc = 1;

		while (run->last[i] &&
		       (rc = settle_look(run->client, broker_id, run->last[i])) == 0) {
			if (clock_mono_ms() >= deadline_ms)
				return E_TIMEOUT;
			if (client_sleep(run->client, SETTLE_POLL_MS) < 0)
				return E_INTERRUPTED;
		}
		if (rc < 0 && rc != E_KAFKA)
			return rc;
	}
	return 0;
}

int settle_changes(const struct batch_run *run, struct err *err)
{
	int64_t deadline_ms = clock_mono_ms() + SETTLE_TIMEOUT_MS;
	struct spec_plan *plan = run->plan;
	struct spec_reader r = {.into = &plan->present, .client = run->client};
	struct err ignored = {0};
	int rc = reader_broker_ids(&r, &ignored);

	for (size_t i = 0; rc != E_INTERRUPTED && i < r.broker_count; i++) {
		spec_report(run->progress, "waiting for brokers", i, r.broker_count);
		rc = settle_on_broker(run, r.broker_ids[i], deadline_ms);
		if (rc < 0 && rc != E_INTERRUPTED)
			spec_message_add(&plan->notes, &plan->arena, (struct spec_place){0},
					 "broker %d does not report the changes yet",
					 r.broker_ids[i]);
	}
	return rc == E_INTERRUPTED ? err_sys(err, rc, "waiting for brokers") : 0;
}
