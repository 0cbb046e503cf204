#include "transfer/planner.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/admin/admin.h"
#include "client/denials.h"
#include "cluster/partition_state.h"
#include "transfer/retry.h"

#include <stdlib.h>

/* Kafka Streams commits every 100 ms, and kavka's own commands within two seconds. */
#define SHORT_TRANSACTION_MS 3000

/* ---- Topics ---------------------------------------------------------------------------------- */

struct str topic_identity(struct arena *arena, const struct str *cluster_id, struct str name,
			  struct uuid id)
{
	char text[UUID_TEXT_LEN + 1];

	/* Brokers before Kafka 2.8 have no topic ids: there the name must do. */
	if (!uuid_is_zero(id))
		name = str_of(uuid_format(id, text));
	if (!cluster_id)
		return str_dup(arena, name);
	return str_of(arena_printf(arena, "%.*s/%.*s", STR(*cluster_id), STR(name)));
}

static void plan_take(struct transfer_plan *plan, const struct metadata_response *m,
		      const struct reassignments *moves, struct arena *arena)
{
	plan->cluster_id = str_dup(arena, m->cluster_id);
	plan->topics = arena_array(arena, (size_t)m->topics_count + 1, sizeof(*plan->topics));
	for (int32_t i = 0; i < m->topics_count; i++) {
		const struct metadata_response_topic *t = &m->topics[i];

		if (t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
			continue;
		plan->topics[plan->count++] = (struct planned_topic){
			.name = str_dup(arena, t->name),
			.id = t->topic_id,
			.origin = topic_identity(arena, &m->cluster_id, t->name, t->topic_id),
			.is_internal = t->is_internal,
			.error = t->error_code,
			.replication_factor = (int16_t)topic_intended_factor(t, moves),
			.partition_count = t->partitions_count,
		};
	}
	qsort(plan->topics, plan->count, sizeof(*plan->topics), str_order);
}

/* A denial or a missing controller leaves `out` unchanged. 0 or E_INTERRUPTED. */
static int plan_read_moves(struct admin_batch *batch, struct reassignments *out, struct err *err)
{
	struct call *call = admin_batch_add(batch, reassignments_call(&batch->arena));
	int rc = admin_batch_await(batch, call, NULL);

	if (rc == 0)
		*out = reassignments_of(&batch->arena, call->response);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

static int plan_read(struct client *client, const struct str *names, size_t count, bool with_moves,
		     struct arena *arena, struct transfer_plan *out, struct err *err)
{
	struct reassignments moves = {0};
	struct metadata_response *m;
	struct admin_batch batch;
	int rc;

	*out = (struct transfer_plan){0};
	admin_batch_init(&batch, client, true);
	rc = admin_metadata(client, names, count, &batch.arena, &m, err);
	if (rc == 0 && with_moves && reassignments_are_possible(m))
		rc = plan_read_moves(&batch, &moves, err);
	if (rc == 0)
		plan_take(out, m, &moves, arena);
	admin_batch_fini(&batch);
	return rc;
}

int planner_list(struct client *client, const struct str *name, struct arena *arena,
		 struct transfer_plan *out, struct err *err)
{
	return plan_read(client, name, name != NULL, false, arena, out, err);
}

int planner_list_visible(struct client *client, const struct str *names, size_t count,
			 struct arena *arena, struct transfer_plan *out, struct err *err)
{
	size_t visible_count = 0;
	int rc;

	denials_begin_probe();
	rc = plan_read(client, names, count, false, arena, out, err);
	denials_end_probe();
	for (size_t i = 0; i < out->count; i++)
		if (out->topics[i].error != KERR_TOPIC_AUTHORIZATION_FAILED &&
		    out->topics[i].error != KERR_INVALID_TOPIC_EXCEPTION)
			out->topics[visible_count++] = out->topics[i];
	out->count = visible_count;
	return rc;
}

int planner_list_with_moves(struct client *client, struct arena *arena, struct transfer_plan *out,
			    struct err *err)
{
	return plan_read(client, NULL, 0, true, arena, out, err);
}

/* ---- Offsets --------------------------------------------------------------------------------- */

int planner_part_error(struct str topic, int32_t partition, int16_t error, struct err *err)
{
	return admin_error(err, error, STR_NULL, "%.*s-%d", STR(topic), partition);
}

/* Whether the client's metadata has a leader for the partition. */
static bool has_leader(const struct client *client, const struct position *at)
{
	const struct client_topic *topic = client_topic(client, at->topic);

	return topic && topic->is_known && at->partition < topic->partition_count &&
	       topic->partitions[at->partition].leader >= 0;
}

/* ListOffsets would wait for the leaders of these, and hold up the others. */
static int mark_leaderless(struct client *client, struct position *at, size_t count,
			   struct err *err)
{
	bool is_in_doubt = false;
	int rc;

	for (size_t i = 0; i < count; i++)
		is_in_doubt |= !at[i].error && !has_leader(client, &at[i]);
	if (!is_in_doubt)
		return 0;
	rc = client_refresh_wait(client, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (!at[i].error && planner_is_offline(client, at[i].topic, at[i].partition))
			at[i].error = KERR_LEADER_NOT_AVAILABLE;
	return rc;
}

bool planner_is_offline(const struct client *client, struct str name, int32_t partition)
{
	const struct client_topic *topic = client_topic(client, name);

	return topic && topic->is_known && partition < topic->partition_count &&
	       topic->partitions[partition].leader < 0;
}

int planner_list_offsets(struct client *client, int64_t timestamp, bool read_committed,
			 bool skips_unavailable, struct position *at, size_t count, struct err *err)
{
	for (size_t i = 0; i < count; i++)
		at[i].offset = timestamp;
	return planner_look_up(client, read_committed, skips_unavailable, at, count, err);
}

int planner_look_up(struct client *client, bool read_committed, bool skips_unavailable,
		    struct position *at, size_t count, struct err *err)
{
	struct admin_batch batch;
	int rc;

	for (size_t i = 0; i < count; i++)
		client_want_topic(client, at[i].topic, false);
	rc = skips_unavailable ? mark_leaderless(client, at, count, err) : 0;
	admin_batch_init(&batch, client, skips_unavailable);
	if (rc == 0)
		rc = admin_batch_offsets(&batch, at, count, read_committed, NULL, err);
	admin_batch_fini(&batch);
	for (size_t i = 0; i < count; i++) {
		/* A deleted topic takes a new plan. */
		bool fails = !skips_unavailable || at[i].error == KERR_UNKNOWN_TOPIC_OR_PARTITION;

		client_unwant_topic(client, at[i].topic);
		if (rc == 0 && at[i].error && fails)
			rc = planner_part_error(at[i].topic, at[i].partition, at[i].error, err);
	}
	return rc;
}

/* Sets the last stable offsets. 1: an open transaction holds a partition back, 0, or an error. */
static int measure_stable(struct client *client, bool skips, struct position *at,
			  struct planned_part *parts, size_t count, struct err *err)
{
	int rc = planner_list_offsets(client, OFFSET_END, true, skips, at, count, err);

	for (size_t i = 0; rc >= 0 && i < count; i++) {
		parts[i].last_stable_offset = MAX(at[i].offset, parts[i].log_start_offset);
		if (at[i].error)
			parts[i] = (struct planned_part){.leader_epoch = -1, .error = at[i].error};
		if (planner_held_count(&parts[i]) > 0)
			rc = 1;
	}
	return rc;
}

static int measure_parts(struct client *client, const struct planner_options *options,
			 struct position *at, struct planned_part *parts, size_t count,
			 struct err *err)
{
	bool skips = options->skips_unavailable;
	int64_t deadline_ms;
	int rc = planner_list_offsets(client, OFFSET_BEGINNING, true, skips, at, count, err);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < count; i++)
		parts[i].log_start_offset = at[i].offset;

	/* In this order, so that records appended in between do not look like a transaction. */
	rc = planner_list_offsets(client, OFFSET_END, false, skips, at, count, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < count; i++) {
		parts[i].high_watermark = at[i].offset;
		parts[i].leader_epoch = at[i].leader_epoch;
	}

	deadline_ms = clock_mono_ms() + SHORT_TRANSACTION_MS;
	for (unsigned attempt = 1;; attempt++) {
		rc = measure_stable(client, skips, at, parts, count, err);
		if (rc <= 0 || !options->awaits_short_transactions ||
		    clock_mono_ms() >= deadline_ms)
			return MIN(rc, 0);
		if (client_sleep(client, client_backoff_ms(client, attempt)) < 0)
			return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	}
}

int planner_measure(struct client *client, struct transfer_plan *plan,
		    const struct planner_options *options, struct arena *arena, struct err *err)
{
	struct planned_part *parts;
	struct position *at;
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < plan->count; i++)
		count += (size_t)plan->topics[i].partition_count;
	parts = arena_array(arena, count + 1, sizeof(*parts));
	at = xcalloc(count + 1, sizeof(*at));
	count = 0;
	for (struct planned_topic *t = plan->topics; t < plan->topics + plan->count; t++) {
		t->parts = &parts[count];
		for (int32_t i = 0; i < t->partition_count; i++)
			at[count++] = (struct position){.topic = t->name, .partition = i};
		client_want_topic(client, t->name, false);
	}
	/* The client's cached metadata may describe a topic that was deleted since. */
	rc = client_refresh_wait(client, err);
	if (rc == 0)
		rc = measure_parts(client, options, at, parts, count, err);
	for (size_t i = 0; i < plan->count; i++)
		client_unwant_topic(client, plan->topics[i].name);
	free(at);
	return rc;
}
