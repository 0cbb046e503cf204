/* A cluster as the sink. A session fences the one before, finds each partition's position
 * (sink_position.c), and creates the topics and partitions that are missing.
 *
 * The offset of each record is predicted when it is sent: a transaction's records are consecutive,
 * and one marker follows them. So the mapping is written along with the records, and a transaction
 * is committed only if the acknowledged offsets agree. If they do not, another producer has written
 * to the partition, or a marker was written twice; the next session's check determines which.
 *
 * With options.avoids_transactions, a commit sends the progress after the acknowledgements. */
#include "transfer/transfer_int.h"

#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/denials.h"
#include "cluster/proposal.h"
#include "transfer/target_facts.h"
#include "transfer/targets.h"

#include <inttypes.h>

/* Unless it is configured. With the reader's buffer it bounds the memory of a run. */
#define SINK_BUFFER_MEMORY "12582912"
/* At most this many Metadata responses may lack topics or partitions that were just created. */
#define SINK_LOOKUPS_MAX 20
#define STATE_REPLICAS 3
/* A run that has caught up always writes records that are slightly older than its last marker. */
#define MARKER_LEAD_MS_MAX 60000

void sink_init(struct sink *s)
{
	*s = (struct sink){.run_id = uuid_random()};
	map_init(&s->by_identity);
	out_init(&s->key, SIZE_MAX / 2);
	out_init(&s->value, SIZE_MAX / 2);
}

void sink_fini(struct sink *s)
{
	map_fini(&s->by_identity);
	out_fini(&s->key);
	out_fini(&s->value);
}

static struct topic *sink_topic(const struct transfer *t, struct str name)
{
	struct map_node *node = map_get(&t->by_target, name.data, name.len);

	return node ? CONTAINER_OF(node, struct topic, by_target) : NULL;
}

/* ---- Topics ---------------------------------------------------------------------------------- */

static int sink_take_topic(struct transfer *t, const struct metadata_response_topic *m,
			   struct arena *scratch, struct err *err)
{
	struct topic *topic = sink_topic(t, m->name);
	struct sink *s = &t->sink;

	if (m->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return 0;
	if (m->error_code) {
		int rc = admin_error(err, m->error_code, STR_NULL, "topic '%.*s' on the target",
				     STR(m->name));

		return topic ? topic_fail(t, &topic->pub, rc, err) : rc;
	}
	if (str_eq(m->name, t->options.state_topic)) {
		if (!uuid_eq(s->state_id, m->topic_id))
			s->state_end_offset = 0;
		s->has_state_topic = true;
		s->state_id = m->topic_id;
	}
	if (!topic)
		return 0;
	if (t->options.from && str_eq(topic_identity(scratch, &s->cluster_id, m->name, m->topic_id),
				      topic->pub.origin))
		return err_set(err, E_USAGE, "the source and the target are the same cluster");
	if (topic->target_part_count > 0 && !uuid_eq(topic->target_id, m->topic_id))
		return err_set(err, E_AGAIN, "topic '%.*s' was deleted on the target",
			       STR(m->name));
	if (topic->target_part_count == 0) {
		topic->target_id = m->topic_id;
		topic->identity = topic_identity(&t->session_arena, NULL, m->name, m->topic_id);
		map_put(&s->by_identity, &topic->by_identity, topic->identity.data,
			topic->identity.len);
	}
	topic->target_part_count = MAX(topic->target_part_count, m->partitions_count);
	topic->target_replica_count = INT32_MAX;
	for (int32_t i = 0; i < m->partitions_count; i++)
		topic->target_replica_count =
			MIN(topic->target_replica_count, m->partitions[i].replica_nodes_count);
	return 0;
}

static void sink_mark_unknown(struct transfer *t, const struct metadata_response *m)
{
	for (int32_t i = 0; i < m->topics_count; i++) {
		struct topic *topic = sink_topic(t, m->topics[i].name);
		const int code = m->topics[i].error_code;

		if (topic)
			topic->pub.is_target_unknown = code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
						       code == KERR_TOPIC_AUTHORIZATION_FAILED;
	}
}

/* Looks up the state topic and, with `has_targets`, the targets that lack partitions. Returns how
 * many of them are still missing or too small, or an error. */
static int sink_look_up(struct transfer *t, bool has_targets, struct err *err)
{
	struct metadata_response *m;
	struct arena arena;
	struct str *names;
	size_t count = 0;
	int rc;

	arena_init(&arena);
	names = arena_array(&arena, t->topic_count + 1, sizeof(*names));
	names[count++] = t->options.state_topic;
	for (size_t i = 0; has_targets && i < t->topic_count; i++)
		if (topic_of(t->topics[i])->target_part_count < t->topics[i]->part_count)
			names[count++] = t->topics[i]->target_name;
	rc = admin_metadata(t->options.to, names, count, &arena, &m, err);
	if (rc == 0) {
		t->sink.broker_count = m->brokers_count;
		t->sink.cluster_id = str_dup(&t->session_arena, m->cluster_id);
		sink_mark_unknown(t, m);
	}
	for (int32_t i = 0; rc == 0 && i < m->topics_count; i++)
		rc = sink_take_topic(t, &m->topics[i], &arena, err);
	arena_fini(&arena);
	if (rc < 0)
		return rc;
	for (size_t i = 0; has_targets && i < t->topic_count; i++)
		rc += !topic_is_skipped(t->topics[i]) &&
		      topic_of(t->topics[i])->target_part_count < t->topics[i]->part_count;
	return rc + !t->sink.has_state_topic;
}

static int sink_await_topics(struct transfer *t, bool has_targets, struct err *err)
{
	for (unsigned attempt = 1; attempt <= SINK_LOOKUPS_MAX; attempt++) {
		int rc = sink_look_up(t, has_targets, err);

		if (rc <= 0)
			return rc;
		if (client_sleep(t->options.to, client_backoff_ms(t->options.to, attempt)) < 0)
			return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	}
	return err_set(err, E_AGAIN, "the new topics do not appear in the target's metadata");
}

static int sink_create_state_topic(struct transfer *t, struct err *err)
{
	/* Small segments, since only closed ones are compacted and a session reads all of them. */
	struct transfer_config configs[] = {
		{.name = STR_LIT("cleanup.policy"), .value = STR_LIT("compact")},
		{.name = STR_LIT("min.compaction.lag.ms"),
		 .value = STR_LIT("0"),
		 .is_inherited = true},
		{.name = STR_LIT("segment.bytes"), .value = STR_LIT("16777216")},
	};
	struct target_topic topic = {
		.name = t->options.state_topic,
		.source = {.items = configs, .count = ARRAY_LEN(configs)},
		.partition_count = 1,
		.replication_factor = STATE_REPLICAS,
	};
	const struct targets_creation how = {.to = t->options.to,
					     .broker_count = t->sink.broker_count,
					     .validates_only = t->is_dry};
	int rc = targets_create(&how, &topic, 1, err);

	return rc < 0 || t->is_dry ? rc : sink_await_topics(t, false, err);
}

static void sink_created(void *ctx, const struct target_topic *created, const char *omitted)
{
	struct transfer_topic *topic = created->owner;
	const struct transfer *t = ctx;

	topic->is_created = true;
	topic->is_untiered = topic_configs_is_tiered(&created->source) &&
			     !(created->is_tiered && topic_configs_uploads(&created->source));
	if (created->replication_factor < topic->replication_factor)
		transfer_note(ctx,
			      "%.*s gets replication factor %d instead of %d: the target has no "
			      "more brokers",
			      STR(created->name), created->replication_factor,
			      topic->replication_factor);
	if (*omitted && !t->options.sets_configs)
		transfer_note(ctx, "%.*s is created without %s", STR(created->name), omitted);
	if (t->options.created)
		t->options.created(t->options.ctx, topic);
}

static int sink_refused(void *ctx, const struct target_topic *refused, struct err *err)
{
	return topic_fail(ctx, refused->owner, err->code, err);
}

static int sink_create_topics(struct transfer *t, struct arena *arena, struct err *err)
{
	const struct targets_creation how = {
		.from = t->options.from,
		.to = t->options.to,
		.broker_count = t->sink.broker_count,
		.sample = t->options.state_topic,
		.validates_only = t->is_dry,
		.created = sink_created,
		.refused = sink_refused,
		.ctx = t,
	};
	struct target_topic *missing = arena_array(arena, t->topic_count + 1, sizeof(*missing));
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < t->topic_count; i++) {
		const struct topic *topic = topic_of(t->topics[i]);
		const struct transfer_listing *listing = topic->listing;

		if (topic->target_part_count > 0 || topic_is_skipped(&topic->pub))
			continue;
		missing[count++] = (struct target_topic){
			.name = topic->pub.target_name,
			/* Without `adjust` they are only read. */
			.source = {.topic = listing->name,
				   .items = (struct transfer_config *)listing->configs,
				   .count = listing->config_count},
			.partition_count = listing->partition_count,
			.replication_factor = (int16_t)MAX(listing->replication_factor, (int16_t)1),
			.owner = t->topics[i],
		};
	}
	rc = targets_create(&how, missing, count, err);
	/* It was taken for empty, but the metadata was stale. */
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (!missing[i].is_created && !topic_is_skipped(missing[i].owner))
			rc = err_set(err, E_AGAIN, "topic '%.*s' has appeared on the target",
				     STR(missing[i].name));
	return rc;
}

int transfer_validate(struct transfer *t, struct err *err)
{
	int rc;

	assert(t->is_dry);
	rc = t->sink.has_state_topic ? 0 : sink_create_state_topic(t, err);
	if (rc == 0)
		rc = sink_create_topics(t, &t->session_arena, err);
	return rc < 0 ? rc : failures_check(t, err);
}

static int sink_grown(void *ctx, void *owner, int rc, struct err *err)
{
	struct topic *topic = owner;

	topic->pub.is_grown |= rc == 0;
	if (rc < 0 && err->kafka_error == KERR_INVALID_PARTITIONS)
		return E_AGAIN;
	return topic_fail(ctx, &topic->pub, rc, err);
}

/* Warns where an existing target differs from the one that the run would create. */
static void sink_compare_layout(const struct transfer *t, struct topic *topic)
{
	bool has_surplus = topic->target_part_count > topic->pub.part_count;
	bool lacks_replicas = topic->target_replica_count < target_replica_limit(t, &topic->pub);

	if (has_surplus && !topic->is_surplus_noted)
		transfer_warn(t,
			      "%.*s has %d partitions on the target and %d on the source: "
			      "producers will assign keys differently there",
			      STR(topic->pub.target_name), topic->target_part_count,
			      topic->pub.part_count);
	if (lacks_replicas && !topic->is_factor_noted)
		transfer_warn(t,
			      "%.*s has replication factor %d on the target and %d on the source",
			      STR(topic->pub.target_name), topic->target_replica_count,
			      topic->pub.replication_factor);
	topic->is_surplus_noted |= has_surplus;
	topic->is_factor_noted |= lacks_replicas;
	topic->pub.has_other_layout = has_surplus || lacks_replicas;
}

/* Warns of the risks of added partitions once: in the plan, or when a source grows later. */
static int sink_judge_growth(struct transfer *t, const struct target_growth *growths, size_t count,
			     struct arena *arena, struct err *err)
{
	struct proposal proposal = {.arena = arena};
	struct err why = {0};
	struct risks risks;

	for (const struct target_growth *g = growths; g < growths + count; g++) {
		struct topic *topic = g->owner;

		if (topic->judged_part_count < topic->pub.part_count)
			proposal_add(&proposal, (struct proposed){PROPOSE_PARTITION_COUNT, g->name,
								  .number = topic->pub.part_count});
		topic->judged_part_count = topic->pub.part_count;
	}
	if (proposal.count == 0 || !t->options.warn || t->options.is_for_verify ||
	    t->options.is_for_groups)
		return 0;
	denials_begin_probe();

	int rc = proposal_check(&proposal, t->options.to, &risks, &why);

	denials_end_probe();
	for (enum risk risk = 0; risk < RISK_COUNT; risk++)
		if (risks.of[risk].count > 0)
			transfer_warn(t, "%s", risks_text(&risks, risk, arena));
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

/* Creates the topics and partitions that are missing; a dry run only marks them. */
static int sink_complete_topics(struct transfer *t, struct arena *arena, struct err *err)
{
	struct target_growth *growths = arena_array(arena, t->topic_count + 1, sizeof(*growths));
	size_t growth_count = 0;
	int rc = t->is_dry ? 0 : sink_create_topics(t, arena, err);

	for (size_t i = 0; rc == 0 && i < t->topic_count; i++) {
		struct topic *topic = topic_of(t->topics[i]);
		int32_t count = topic->target_part_count;

		if (topic_is_skipped(&topic->pub))
			continue;
		topic->pub.is_created |= count == 0;
		if (count > 0)
			sink_compare_layout(t, topic);
		if (count == 0 || count >= topic->pub.part_count)
			continue;
		topic->pub.is_grown |= t->is_dry;
		growths[growth_count++] = (struct target_growth){topic->pub.target_name,
								 topic->pub.part_count, topic};
	}
	if (rc == 0)
		rc = sink_judge_growth(t, growths, growth_count, arena, err);
	if (rc < 0 || t->is_dry)
		return rc;
	rc = targets_grow(t->options.to, growths, growth_count, t, sink_grown, err);
	return rc < 0 ? rc : sink_await_topics(t, true, err);
}

/* Has the client keep the metadata of the targets that exist, which are all in a run. */
static void sink_want_topics(struct transfer *t)
{
	for (size_t i = 0; i < t->wanted_target_count; i++)
		client_unwant_topic(t->options.to, t->wanted_targets[i]);
	t->wanted_target_count = 0;
	t->wanted_targets = arena_array(&t->session_arena, t->topic_count + 1, sizeof(struct str));
	if (t->sink.has_state_topic)
		t->wanted_targets[t->wanted_target_count++] = t->options.state_topic;
	for (size_t i = 0; i < t->topic_count; i++)
		if (topic_of(t->topics[i])->target_part_count > 0)
			t->wanted_targets[t->wanted_target_count++] = t->topics[i]->target_name;
	for (size_t i = 0; i < t->wanted_target_count; i++)
		client_want_topic(t->options.to, t->wanted_targets[i], false);
}

/* ---- Transactions ---------------------------------------------------------------------------- */

static void sink_delivered(void *ctx, const struct producer_report *report)
{
	struct transfer *t = ctx;
	const struct topic *topic = sink_topic(t, report->topic);
	int64_t end_offset = report->base_offset + report->record_count;
	struct target_part *target;
	struct err why;

	if (topic && relay_report_blames_topic(report, &why))
		topic_abort(t, &topic->pub, &why);
	if (report->rc < 0)
		return;
	t->sink.is_misplaced |= report->base_offset < 0;
	if (!topic) {
		t->sink.written_state_offset = MAX(t->sink.written_state_offset, end_offset);
		return;
	}
	target = &part_of(topic->pub.parts[report->partition])->target;
	t->sink.is_misplaced |= report->base_offset < target->begun_offset;
	target->written_offset = MAX(target->written_offset, end_offset);
	target->is_restamped |= report->log_append_time >= 0;
}

static int sink_begin(struct transfer *t, struct err *err)
{
	struct sink *s = &t->sink;
	int rc;

	if (s->in_transaction || t->options.avoids_transactions)
		return 0;
	rc = producer_begin(s->producer, err);
	s->in_transaction = rc == 0;
	return rc;
}

static int sink_end(struct sink *s, struct err *err)
{
	int rc = producer_flush(s->producer, -1, err);

	if (rc == 0 && s->is_misplaced)
		rc = err_set(err, E_AGAIN, "the target has given records unexpected offsets");
	if (rc == 0 && s->in_transaction)
		rc = producer_commit(s->producer, err);
	if (rc < 0)
		return rc;
	s->in_transaction = false;
	s->state_end_offset = s->written_state_offset;
	return 0;
}

static int sink_configure(struct transfer *t, struct err *err)
{
	struct client_config *config = client_config_of(t->options.to);
	const char *const pairs[][2] = {
		{"acks", "all"},
		{"enable.idempotence", "true"},
		{t->options.avoids_transactions ? NULL : "transactional.id",
		 t->options.transactional_id},
		{client_config_is_set(config, CC_LINGER_MS) ? NULL : "linger.ms", "20"},
		{client_config_is_set(config, CC_BUFFER_MEMORY) ? NULL : "buffer.memory",
		 SINK_BUFFER_MEMORY},
	};
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(pairs); i++)
		if (pairs[i][0])
			rc = client_config_set(config, pairs[i][0], pairs[i][1], err);
	return rc;
}

/* The coordinator completes a transaction only when all its partitions have taken their markers,
 * and its error does not tell which one has not. */
static void sink_blame_offline(const struct transfer *t, struct err *err)
{
	if (client_refresh_wait(t->options.to, &(struct err){0}) < 0)
		return;
	for (size_t i = 0; i < t->part_count; i++) {
		const struct transfer_part *p = &t->parts[i]->pub;

		if (planner_is_offline(t->options.to, p->topic->target_name, p->index)) {
			err_add(err, err->code, "%.*s-%d is offline on the target",
				STR(p->topic->target_name), p->index);
			return;
		}
	}
}

/* Fences the previous owner of the transactional id, unless that run has taken over from us. */
static int sink_claim(struct transfer *t, struct err *err)
{
	struct sink *s = &t->sink;
	int rc = s->has_state_topic ? 0 : sink_create_state_topic(t, err);

	sink_want_topics(t);
	if (rc == 0)
		rc = state_check_claim(t, err);
	if (rc == 0)
		rc = sink_configure(t, err);
	if (rc == 0)
		rc = relay_producer_new(&s->producer, t->options.to, sink_delivered, t, err);
	if (rc == 0)
		rc = sink_begin(t, err);
	if (rc == 0)
		rc = state_claim(t, err);
	if (rc == 0)
		rc = sink_end(s, err);
	if (rc == E_TIMEOUT)
		sink_blame_offline(t, err);
	s->has_claimed |= rc == 0;
	return rc;
}

int sink_open(struct transfer *t, struct err *err)
{
	struct sink *s = &t->sink;
	struct arena arena;
	int rc;

	map_fini(&s->by_identity);
	map_init(&s->by_identity);
	s->has_state_topic = s->has_roster = s->is_misplaced = s->knows_consumers = false;
	s->written_state_offset = 0;
	for (size_t i = 0; i < t->topic_count; i++) {
		struct topic *topic = topic_of(t->topics[i]);

		topic->target_part_count = 0;
		topic->pub.is_trimmed = topic->has_progress = false;
	}
	rc = sink_look_up(t, true, err);
	if (rc < 0)
		return rc;
	t->retry.has_started = true;
	if (t->is_dry)
		sink_want_topics(t);
	arena_init(&arena);
	rc = t->is_dry ? 0 : sink_claim(t, err);
	if (rc == 0)
		rc = sink_inspect(t, &arena, err);
	if (rc == 0)
		rc = sink_complete_topics(t, &arena, err);
	arena_fini(&arena);
	if (rc < 0 || t->is_dry)
		return rc;
	sink_want_topics(t);
	return client_refresh_wait(t->options.to, err);
}

struct writing {
	struct transfer *transfer;
	struct part_state *part;
};

static int sink_taken(void *ctx, int64_t offset, int32_t count, struct err *err)
{
	const struct writing *w = ctx;
	struct target_part *target = &w->part->target;
	const struct offset_run run = {{offset, target->next_offset}, count};
	int rc = 0;

	if (offset < target->state.chunk.end.source)
		return err_set(err, E_CORRUPT, "%.*s-%d: offset %" PRId64 " is out of order",
			       STR(w->part->pub.topic->name), w->part->pub.index, offset);
	while (rc == 0 && !offset_chunk_add(&target->state.chunk, &run))
		rc = state_seal(w->transfer, w->part, err);
	target->next_offset += count;
	return rc;
}

/* A marker has the time of its commit, and ListOffsets finds it like a record. */
static void sink_check_marker(const struct transfer *t, const struct part_state *part,
			      const struct batch *batch)
{
	const struct target_part *target = &part->target;
	struct topic *topic = topic_of(part->pub.topic);
	bool follows_marker =
		target->next_offset > MAX(target->state.chunk.end.target, target->start_offset);

	if (!follows_marker || topic->is_marker_noted || t->options.appends ||
	    batch->max_timestamp < 0 ||
	    batch->max_timestamp >= target->committed_ms - MARKER_LEAD_MS_MAX)
		return;
	topic->is_marker_noted = true;
	transfer_warn(t,
		      "%.*s: older records follow the transaction marker of a checkpoint, so other "
		      "clients' seeks by timestamp will land too early%s",
		      STR(topic->pub.target_name),
		      transfer_advice(t, &topic->pub,
				      "; to avoid that, delete the target topic and use "
				      "--no-transactions"));
}

int sink_write(struct transfer *t, struct part_state *part, const struct batch *batch,
	       struct err *err)
{
	struct writing writing = {t, part};
	const struct relay_target to = {
		.producer = t->sink.producer,
		.topic = part->pub.topic->target_name,
		.partition = part->pub.index,
		.taken = sink_taken,
		.ctx = &writing,
	};
	int rc = sink_begin(t, err);

	if (rc < 0)
		return rc;
	sink_check_marker(t, part, batch);
	rc = relay_batch(&t->relay, batch, &to, err);
	if (rc < 0 && relay_error_blames_topic(err))
		return topic_abort(t, part->pub.topic, err);
	return rc;
}

int sink_check_topic(const struct transfer *t, struct transfer_topic *topic, struct err *err)
{
	if (reader_topic_is_gone(t->options.to, topic->target_name, topic_of(topic)->target_id))
		return err_set(err, E_AGAIN, "topic '%.*s' was deleted on the target",
			       STR(topic->target_name));
	return 0;
}

static int sink_check_written(struct transfer *t, const struct part_state *part, struct err *err)
{
	const struct topic *topic = topic_of(part->pub.topic);
	int rc = sink_check_topic(t, part->pub.topic, err);

	if (rc < 0)
		return rc;
	if (part->target.is_restamped) {
		err_set(err, E_INVALID,
			"topic '%.*s' on the target would overwrite the timestamps; set "
			"message.timestamp.type=CreateTime there until all records have arrived",
			STR(topic->pub.target_name));
		return topic_abort(t, &topic->pub, err);
	}
	if (part->target.written_offset != part->target.next_offset && !t->options.appends)
		return err_set(err, E_AGAIN,
			       "%.*s-%d on the target has grown by more than was written",
			       STR(topic->pub.target_name), part->pub.index);
	return 0;
}

int sink_flush(struct transfer *t, struct err *err)
{
	int rc = producer_flush(t->sink.producer, -1, err);

	for (size_t i = 0; rc == 0 && i < t->dirty_count; i++)
		rc = sink_check_written(t, part_of(t->dirty[i]), err);
	return rc;
}

int sink_commit(struct transfer *t, struct err *err)
{
	bool is_atomic = !t->options.avoids_transactions;
	/* Without a transaction, progress cannot be taken back, and nothing fences this run. */
	int rc = is_atomic ? sink_begin(t, err) : sink_flush(t, err);

	if (rc == 0 && !is_atomic)
		rc = state_check_claim(t, err);
	for (size_t i = 0; rc == 0 && i < t->dirty_count; i++)
		rc = state_save(t, part_of(t->dirty[i]), err);
	if (rc == 0)
		rc = sink_flush(t, err);
	if (rc == 0)
		rc = sink_end(&t->sink, err);
	for (size_t i = 0; rc == 0 && i < t->dirty_count; i++) {
		struct target_part *target = &part_of(t->dirty[i])->target;
		bool has_marker = is_atomic && target->written_offset > target->begun_offset;

		target->committed_ms = clock_wall_ms();
		target->next_offset = target->written_offset + has_marker;
		target->begun_offset = target->written_offset = target->next_offset;
	}
	return rc;
}

int sink_amend(struct transfer *t, struct err *err)
{
	int rc = sink_claim(t, err);

	if (rc == 0)
		rc = sink_commit(t, err);
	t->dirty_count = 0;
	sink_close(t, rc == 0);
	return rc;
}

int sink_update_roster(struct transfer *t, struct err *err)
{
	bool is_outdated = !t->sink.has_roster;
	int rc;

	for (size_t i = 0; i < t->topic_count; i++)
		is_outdated |= !t->topics[i]->failure &&
			       topic_of(t->topics[i])->roster_part_count < t->topics[i]->part_count;
	if (!is_outdated)
		return 0;
	rc = sink_begin(t, err);
	if (rc == 0)
		rc = state_save_roster(t, err);
	return rc < 0 ? rc : sink_end(&t->sink, err);
}

int sink_place(struct transfer *t, const struct placement *placements, size_t count,
	       struct err *err)
{
	int rc = t->is_running ? 0 : sink_claim(t, err);

	if (rc == 0)
		rc = sink_begin(t, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = state_place(t, &placements[i], err);
	if (rc == 0)
		rc = sink_end(&t->sink, err);
	if (!t->is_running)
		sink_close(t, rc == 0);
	return rc;
}

void sink_close(struct transfer *t, bool is_done)
{
	struct sink *s = &t->sink;

	/* If the abort fails, the next session or the transaction's timeout does the same. */
	if (s->in_transaction)
		(void)!producer_abort(s->producer, NULL);
	else if (is_done && s->producer)
		producer_settle(s->producer);
	producer_free(s->producer);
	s->producer = NULL;
	s->in_transaction = false;
}
