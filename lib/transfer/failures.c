/* Failures that concern one topic or partition. It is skipped: it stays in the plan, but sessions
 * neither read it nor store its progress, so it resumes from its last commit as after a crash. The
 * skipped partitions are tried again together, in a new session (retry.h). */
#include "transfer/transfer_int.h"

#include <string.h>

enum transfer_status transfer_topic_status(const struct transfer_topic *topic)
{
	if (topic->failure)
		return TRANSFER_TOPIC_FAILED;
	for (int32_t i = 0; i < topic->part_count; i++)
		if (topic->parts[i]->held_count > 0)
			return TRANSFER_TOPIC_HELD;
	return TRANSFER_TOPIC_OK;
}

const char *transfer_status_name(enum transfer_status status)
{
	static const char *const names[] = {
		[TRANSFER_TOPIC_OK] = "ok",
		[TRANSFER_TOPIC_HELD] = "held",
		[TRANSFER_TOPIC_FAILED] = "failed",
	};

	return names[status];
}

/* ---- Skipping -------------------------------------------------------------------------------- */

bool topic_is_skipped(const struct transfer_topic *topic)
{
	for (int32_t i = 0; i < topic->part_count; i++)
		if (!topic->parts[i]->is_skipped)
			return false;
	return topic->failure != NULL;
}

int part_skip(struct transfer *t, struct part_state *part, const struct err *why)
{
	struct topic *topic = topic_of(part->pub.topic);

	assert(why->code < 0);
	if (!t->options.failed)
		return why->code;
	part->pub.is_skipped = true;
	if (topic->pub.failure)
		return 0;
	if (!topic->last_failure)
		topic->last_failure = arena_zalloc(&t->arena, sizeof(*why));
	if (strcmp(topic->last_failure->text, why->text) != 0)
		topic->is_failure_reported = false;
	*topic->last_failure = *why;
	topic->pub.failure = topic->last_failure;
	return 0;
}

static int topic_skip(struct transfer *t, const struct transfer_topic *topic, const struct err *why)
{
	int rc = 0;

	for (int32_t i = 0; i < topic->part_count; i++)
		rc = part_skip(t, part_of(topic->parts[i]), why);
	return rc;
}

int topic_fail(struct transfer *t, const struct transfer_topic *topic, int rc, struct err *err)
{
	if (rc >= 0)
		return rc;
	err->code = rc;
	if (rc == E_INTERRUPTED || retry_is_transient(err))
		return rc;
	return topic_skip(t, topic, err);
}

int topic_abort(struct transfer *t, const struct transfer_topic *topic, const struct err *why)
{
	/* The first failure in a transaction causes the others. */
	if (!t->is_aborted_by_topic)
		t->is_aborted_by_topic = topic_skip(t, topic, why) == 0;
	return why->code;
}

/* ---- Retrying and reporting ------------------------------------------------------------------ */

/* While a run follows, an administrator may remove the cause of any failure. */
static bool topic_is_retriable(const struct transfer *t, const struct transfer_topic *topic)
{
	return topic->failure && (t->options.follows || retry_is_transient(topic->failure));
}

bool failures_are_retriable(const struct transfer *t)
{
	for (size_t i = 0; i < t->topic_count; i++)
		if (topic_is_retriable(t, t->topics[i]))
			return true;
	return false;
}

bool failures_await_round(struct transfer *t)
{
	bool is_first = t->retry.round_count == 0 && !t->options.follows;

	for (size_t i = 0; is_first && i < t->topic_count; i++)
		if (topic_is_retriable(t, t->topics[i]))
			transfer_note(t, "retrying: %s", err_message(t->topics[i]->failure));
	return retry_await_round(&t->retry, t->client);
}

void failures_clear(struct transfer *t, bool is_retry)
{
	for (size_t i = 0; i < t->topic_count; i++) {
		struct transfer_topic *topic = t->topics[i];

		if (is_retry && !topic_is_retriable(t, topic))
			continue;
		topic->failure = NULL;
		for (int32_t j = 0; j < topic->part_count; j++)
			topic->parts[j]->is_skipped = false;
	}
}

void failures_report(struct transfer *t)
{
	for (size_t i = 0; i < t->topic_count; i++) {
		struct topic *topic = topic_of(t->topics[i]);

		if (topic->pub.failure && !topic->is_failure_reported)
			t->options.failed(t->options.ctx, &topic->pub);
		topic->is_failure_reported = topic->pub.failure != NULL;
	}
}

int failures_check(struct transfer *t, struct err *err)
{
	for (size_t i = 0; i < t->topic_count; i++) {
		if (!topic_is_skipped(t->topics[i]))
			return 0;
		/* The run after a plan waits for it. */
		if (t->is_dry && retry_is_transient(t->topics[i]->failure))
			return 0;
	}
	if (t->topic_count == 0)
		return 0;
	topic_of(t->topics[0])->is_failure_reported = true;
	failures_report(t);
	*err = *t->topics[0]->failure;
	return err->code;
}
