/* Runs one step in requests of a size that the controller accepts, within its mutation quota.
 * Source: QuorumController.java (MAX_RECORDS_PER_USER_OP), ReplicationControlManager.java */
#include "spec/plan.h"

#include "base/mem.h"
#include "base/near.h"
#include "client/guard/guard.h"

/* Half of the 10,000 metadata records that Apache Kafka allows one request to produce. */
#define BATCH_RECORDS_MAX 5000
/* The quota admits at least one change after the throttle time, unless other clients use it up
 * first. */
#define BATCH_THROTTLED_ROUNDS_MAX 20
#define BATCH_THROTTLE_MS_MIN 100

/* The changes of a step that have no outcome yet. */
struct batch_queue {
	struct spec_change **changes;
	size_t next, count;
	size_t batch_max;
	unsigned throttled_rounds; /* in a row without any progress */
};

static const char *batch_quota_meant(struct arena *arena, struct str name)
{
	static const char *const names[] = {"producer_byte_rate", "consumer_byte_rate",
					    "request_percentage", "controller_mutation_rate",
					    "connection_creation_rate"};
	struct near near;

	near_init(&near, str_dup(arena, name).data);
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		near_offer(&near, names[i]);
	return near.best;
}

/* The config that the broker's message is about: the longest name that occurs in it. */
static const struct spec_config_change *batch_blame(const struct spec_change *change,
						    const char *message)
{
	const struct spec_config_change *blamed = NULL;

	for (size_t i = 0; i < change->config_count; i++) {
		struct str name = change->configs[i].name;

		if ((!blamed || name.len > blamed->name.len) &&
		    memmem(message, strlen(message), name.data, name.len))
			blamed = &change->configs[i];
	}
	return blamed;
}

static void batch_fail(struct batch_run *run, struct spec_change *change,
		       struct change_outcome outcome)
{
	struct spec_plan *plan = run->plan;
	const struct spec_config_change *config;
	struct spec_place place = change->place;
	const char *meant = NULL;

	change->error = outcome.message.len ? str_dup(&plan->arena, outcome.message).data
					    : kafka_error_text(outcome.error_code);
	config = batch_blame(change, change->error);
	if (config)
		place = config->place;
	else if (change->section == SPEC_TOPICS && outcome.error_code == KERR_INVALID_PARTITIONS)
		place = change->topic->partitions_place;
	else if (change->section == SPEC_TOPICS &&
		 outcome.error_code == KERR_INVALID_REPLICATION_FACTOR)
		place = change->topic->replication_place;
	if (config && change->section == SPEC_QUOTAS)
		meant = batch_quota_meant(&plan->arena, config->name);
	else if (config && change->section == SPEC_TOPICS && run->config_meant)
		meant = run->config_meant(CONFIG_RESOURCE_TOPIC, config->name);
	if (plan->problems.count == 0)
		plan->problem_error = outcome.error_code;
	spec_message_add(&plan->problems, &plan->arena, place, "%s: %s%s",
			 spec_change_text(&plan->arena, change), change->error,
			 meant && !str_is(config->name, meant)
				 ? arena_printf(&plan->arena, "; did you mean %s?", meant)
				 : "");
}

static size_t batch_size(const struct batch_queue *queue, const struct step *step)
{
	size_t count = 0, record_count = 0;

	while (queue->next + count < queue->count && count < queue->batch_max) {
		record_count += step->record_count(queue->changes[queue->next + count]);
		if (count > 0 && record_count > BATCH_RECORDS_MAX)
			break;
		count++;
	}
	return count;
}

/* The controller refuses an oversized request as a whole, as a policy violation. That happens when
 * the default partition count is large, or its limit is lower than Apache's. */
static bool batch_is_oversized(const struct change_batch *batch)
{
	for (size_t i = 0; i < batch->count; i++)
		if (batch->outcomes[i].error_code != KERR_POLICY_VIOLATION)
			return false;
	return batch->count > 1;
}

/* Records the outcomes. Throttled changes stay at the head of the queue; returns their number. */
static size_t batch_finish(struct batch_run *run, const struct step *step,
			   struct batch_queue *queue, const struct change_batch *batch)
{
	bool may_retry = queue->throttled_rounds < BATCH_THROTTLED_ROUNDS_MAX;
	size_t throttled_count = 0;

	for (size_t i = 0; i < batch->count; i++) {
		struct spec_change *change = batch->changes[i];
		struct change_outcome outcome = batch->outcomes[i];

		if (outcome.error_code == KERR_THROTTLING_QUOTA_EXCEEDED && may_retry) {
			batch->changes[throttled_count++] = change;
		} else if (outcome.error_code != KERR_NONE) {
			batch_fail(run, change, outcome);
		} else if (!run->is_validation) {
			change->pending_count--;
			run->last[step - step_table] = change;
		}
	}
	queue->next += batch->count - throttled_count;
	memmove(queue->changes + queue->next, batch->changes,
		throttled_count * sizeof(*batch->changes));
	queue->throttled_rounds = throttled_count == batch->count ? queue->throttled_rounds + 1 : 0;
	return throttled_count;
}

static int batch_send(struct batch_run *run, const struct step *step, struct batch_queue *queue,
		      struct err *err)
{
	struct change_batch batch = {
		.changes = queue->changes + queue->next,
		.count = batch_size(queue, step),
		.is_validation = run->is_validation,
		.timeout_ms = (int32_t)client_config_int(client_config_of(run->client),
							 CC_REQUEST_TIMEOUT_MS),
	};
	int rc;

	arena_init(&batch.arena);
	batch.outcomes = arena_array(&batch.arena, batch.count, sizeof(*batch.outcomes));
	for (size_t i = 0; i < batch.count; i++)
		batch.outcomes[i] = (struct change_outcome){
			KERR_UNKNOWN_SERVER_ERROR, STR_LIT("the response has no result for it")};
	step->build(&batch);
	rc = client_call_all(run->client, &batch.call, 1, err);
	if (rc == 0 && batch.call.rc < 0) {
		*err = batch.call.err;
		rc = batch.call.rc;
	}
	if (rc == 0) {
		step->take(&batch);
		if (batch_is_oversized(&batch))
			queue->batch_max = batch.count / 2;
		else if (batch_finish(run, step, queue, &batch) > 0)
			rc = client_sleep(run->client,
					  MAX(batch.throttle_ms, BATCH_THROTTLE_MS_MIN));
	}
	call_fini(&batch.call);
	arena_fini(&batch.arena);
	return rc;
}

static void batch_enqueue(struct batch_queue *queue, struct spec_plan *plan,
			  const struct step *step, bool restricts)
{
	for (size_t i = 0; i < plan->change_count; i++) {
		struct spec_change *change = &plan->changes[i];

		if (!change->error && step->record_count(change) > 0 &&
		    step_restricts(change) == restricts)
			queue->changes[queue->count++] = change;
	}
}

int batch_run_step(struct batch_run *run, const struct step *step, struct err *err)
{
	const char *what = run->is_validation ? step->checking : step->doing;
	struct spec_plan *plan = run->plan;
	struct batch_queue queue = {
		.changes = xcalloc(plan->change_count + 1, sizeof(*queue.changes)),
		.batch_max = step->batch_max,
	};
	int rc = 0;

	/* Apache's brokers apply the ACLs of a request one by one, so restrictions go first. */
	batch_enqueue(&queue, plan, step, true);
	batch_enqueue(&queue, plan, step, false);
	while (rc == 0 && queue.next < queue.count) {
		spec_report(run->progress, what, queue.next, queue.count);
		rc = batch_send(run, step, &queue, err);
	}
	free(queue.changes);
	return rc < 0 ? err_add(err, rc, "%s", what) : 0;
}

int spec_guard(struct spec_plan *plan, struct client *client, struct err *err)
{
	struct change_batch *batches = xcalloc(STEP_COUNT, sizeof(*batches));
	struct call *calls = xcalloc(STEP_COUNT, sizeof(*calls));
	size_t count = 0;
	int rc;

	for (const struct step *step = step_table; step < step_table + STEP_COUNT; step++) {
		struct change_batch *batch = &batches[step - step_table];

		arena_init(&batch->arena);
		batch->changes =
			arena_array(&batch->arena, plan->change_count + 1, sizeof(*batch->changes));
		for (size_t i = 0; i < plan->change_count; i++)
			if (step->record_count(&plan->changes[i]) > 0)
				batch->changes[batch->count++] = &plan->changes[i];
		if (batch->count == 0)
			continue;
		step->build(batch);
		/* `prepare` finds its batch by the address of the call. */
		if (batch->call.prepare)
			batch->call.prepare(&batch->call,
					    api_max_stable(api_by_key(batch->call.api_key)));
		calls[count] = batch->call;
		calls[count++].prepare = NULL;
	}
	rc = guard_check(client, calls, count, err);
	for (size_t i = 0; i < STEP_COUNT; i++)
		arena_fini(&batches[i].arena);
	free(batches);
	free(calls);
	return rc;
}
