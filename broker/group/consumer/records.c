/* The records of consumer groups: how they are written, and what they say. */
#include "group/share/group.h"

#include "base/fault.h"
#include "base/mem.h"
#include "metadata/image.h"
#include "wire/codec.h"

/* ---- Share groups ---------------------------------------------------------------------------- */

/* Their records are those of consumer groups under other types, with less in them. */
static const struct {
	const struct message_desc *consumer, *share;
} share_types[] = {
	{&consumer_group_member_metadata_key_desc, &share_group_member_metadata_key_desc},
	{&consumer_group_metadata_key_desc, &share_group_metadata_key_desc},
	{&consumer_group_target_assignment_metadata_key_desc,
	 &share_group_target_assignment_metadata_key_desc},
	{&consumer_group_target_assignment_member_key_desc,
	 &share_group_target_assignment_member_key_desc},
	{&consumer_group_current_member_assignment_key_desc,
	 &share_group_current_member_assignment_key_desc},
};

static const struct record_type *record_type_of(const struct message_desc *key)
{
	return record_type_by_number(RECORDS_GROUP, key->key);
}

/* A key or a value of one kind as the other; null stays null. */
static void *convert(const struct message_desc *to, const struct message_desc *from,
		     const void *message, struct arena *arena)
{
	void *out = message ? message_new(to, arena) : NULL;

	if (message)
		wire_convert(to->body, out, from->body, message, arena);
	return out;
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* `value` NULL: a tombstone. */
static void write_record(struct coordinator_write *w, struct str group_id,
			 const struct message_desc *key_desc, const void *key, const void *value)
{
	const struct group *g =
		group_find(CONTAINER_OF(w->partition, struct group_partition, base), group_id);
	const struct record_type *from = record_type_of(key_desc), *to;
	struct arena arena;
	size_t i = 0;

	if (!g || !group_is_share(g)) {
		coordinator_write_record(w, key_desc, key, 0, value);
		return;
	}
	while (share_types[i].consumer != key_desc)
		i++;
	to = record_type_of(share_types[i].share);
	arena_init(&arena);
	coordinator_write_record(w, to->key, convert(to->key, from->key, key, &arena), 0,
				 convert(to->value, from->value, value, &arena));
	arena_fini(&arena);
}

void consumer_write_member(struct coordinator_write *w, struct str group_id, struct str member_id,
			   const struct consumer_group_member_metadata_value *metadata)
{
	struct consumer_group_member_metadata_key key = {group_id, member_id};

	write_record(w, group_id, &consumer_group_member_metadata_key_desc, &key, metadata);
}

void consumer_write_group(struct coordinator_write *w, const struct group *g, int32_t epoch,
			  int64_t metadata_hash)
{
	struct consumer_group_metadata_key key = {g->id};
	struct consumer_group_metadata_value value = {epoch, metadata_hash};
	struct consumer_group_partition_metadata_key old = {g->id};

	write_record(w, g->id, &consumer_group_metadata_key_desc, &key, &value);
	if (g->consumer && g->consumer->has_partition_metadata)
		coordinator_write_record(w, &consumer_group_partition_metadata_key_desc, &old, 0,
					 NULL);
}

void consumer_write_target(struct coordinator_write *w, struct str group_id, struct str member_id,
			   const struct assignment *target)
{
	struct consumer_group_target_assignment_member_key key = {group_id, member_id};
	struct consumer_group_target_assignment_member_value value = {0};
	struct arena arena;

	arena_init(&arena);
	value.topic_partitions =
		arena_array(&arena, target->count + 1, sizeof(*value.topic_partitions));
	for (size_t from = 0, to; from < target->count; from = to) {
		to = assignment_topic_end(target, from);
		value.topic_partitions[value.topic_partitions_count++] =
			(struct consumer_group_target_assignment_member_value_topic_partition){
				.topic_id = target->items[from].topic_id,
				.partitions = assignment_partitions(target, from, to, &arena),
				.partitions_count = (int32_t)(to - from),
			};
	}
	write_record(w, group_id, &consumer_group_target_assignment_member_key_desc, &key, &value);
	arena_fini(&arena);
}

void consumer_write_target_epoch(struct coordinator_write *w, struct str group_id, int32_t epoch,
				 int64_t timestamp_ms)
{
	struct consumer_group_target_assignment_metadata_key key = {group_id};
	struct consumer_group_target_assignment_metadata_value value = {epoch, timestamp_ms};

	write_record(w, group_id, &consumer_group_target_assignment_metadata_key_desc, &key,
		     &value);
}

static struct consumer_group_current_member_assignment_value_topic_partitions *
progress_topics(const struct assignment *a, struct arena *arena, int32_t *count)
{
	struct consumer_group_current_member_assignment_value_topic_partitions *topics =
		arena_array(arena, a->count + 1, sizeof(*topics));

	*count = 0;
	for (size_t from = 0, to; from < a->count; from = to) {
		to = assignment_topic_end(a, from);
		topics[(*count)++] =
			(struct consumer_group_current_member_assignment_value_topic_partitions){
				.topic_id = a->items[from].topic_id,
				.partitions = assignment_partitions(a, from, to, arena),
				.partitions_count = (int32_t)(to - from),
				.assignment_epochs = assignment_epochs(a, from, to, arena),
				.assignment_epochs_count = (int32_t)(to - from),
			};
	}
	return topics;
}

void consumer_write_progress(struct coordinator_write *w, struct str group_id, struct str member_id,
			     const struct member_progress *progress)
{
	struct consumer_group_current_member_assignment_key key = {group_id, member_id};
	struct consumer_group_current_member_assignment_value value = {
		.member_epoch = progress->epoch,
		.previous_member_epoch = progress->previous_epoch,
		.state = (int8_t)progress->state,
	};
	struct arena arena;

	arena_init(&arena);
	value.assigned_partitions =
		progress_topics(&progress->assigned, &arena, &value.assigned_partitions_count);
	value.partitions_pending_revocation = progress_topics(
		&progress->revoking, &arena, &value.partitions_pending_revocation_count);
	write_record(w, group_id, &consumer_group_current_member_assignment_key_desc, &key, &value);
	arena_fini(&arena);
}

void consumer_write_pattern(struct coordinator_write *w, struct str group_id, struct str pattern,
			    struct str *topics, int32_t count)
{
	struct consumer_group_regular_expression_key key = {group_id, pattern};
	const struct shard *shard = w->partition->coordinator->shard;
	struct consumer_group_regular_expression_value value = {
		.topics = topics,
		.topics_count = count,
		.version = image_offset(shard->image),
		.timestamp = env_wall_ms(shard->env),
	};

	coordinator_write_record(w, &consumer_group_regular_expression_key_desc, &key, 0,
				 topics ? &value : NULL);
}

/* Apache Kafka cannot load a partition where a member ends before its assignments, or a group
 * before its members. */
void consumer_write_member_end(struct coordinator_write *w, const struct consumer_member *m)
{
	struct consumer_group_current_member_assignment_key progress = {m->group->id, m->id};
	struct consumer_group_target_assignment_member_key target = {m->group->id, m->id};

	write_record(w, m->group->id, &consumer_group_current_member_assignment_key_desc, &progress,
		     NULL);
	write_record(w, m->group->id, &consumer_group_target_assignment_member_key_desc, &target,
		     NULL);
	consumer_write_member(w, m->group->id, m->id, NULL);
}

void consumer_write_group_end(struct coordinator_write *w, const struct group *g)
{
	struct consumer_group_target_assignment_metadata_key target = {g->id};
	struct consumer_group_partition_metadata_key partitions = {g->id};
	struct consumer_group_metadata_key key = {g->id};
	struct consumer_member *m;
	struct topic_pattern *p;

	MAP_FOREACH (&g->consumer->members, m, struct consumer_member, by_id)
		consumer_write_member_end(w, m);
	write_record(w, g->id, &consumer_group_target_assignment_metadata_key_desc, &target, NULL);
	MAP_FOREACH (&g->consumer->patterns, p, struct topic_pattern, by_text)
		consumer_write_pattern(w, g->id, p->text, NULL, 0);
	if (g->consumer->is_share)
		share_write_states(w, g, NULL);
	else
		coordinator_write_record(w, &consumer_group_partition_metadata_key_desc,
					 &partitions, 0, NULL);
	write_record(w, g->id, &consumer_group_metadata_key_desc, &key, NULL);
}

/* ---- Replaying ------------------------------------------------------------------------------- */

/* A record of a member may come before the one that says who it is: the cleaner keeps the newest of
 * each key. */
static struct consumer_member *member_or_new(struct group *g, struct str id)
{
	struct consumer_member *m = consumer_member(g, id);

	return m ? m : consumer_member_new(g, id);
}

static void replay_target(struct consumer_member *m, struct arena *arena,
			  const struct consumer_group_target_assignment_member_value *v)
{
	struct assignment target = {0};

	for (int32_t i = 0; i < v->topic_partitions_count; i++)
		for (int32_t j = 0; j < v->topic_partitions[i].partitions_count; j++)
			assignment_add(&target, arena, v->topic_partitions[i].topic_id,
				       v->topic_partitions[i].partitions[j], 0);
	assignment_sort(&target);
	assignment_fini(&m->target);
	m->target = assignment_copy(&target);
	m->has_target = true;
}

/* Before Kafka 4.3 partitions had no epochs of their own. */
static struct assignment
progress_partitions(const struct consumer_group_current_member_assignment_value_topic_partitions *t,
		    int32_t count, struct arena *arena, int32_t member_epoch)
{
	struct assignment a = {0};

	for (int32_t i = 0; i < count; i++)
		for (int32_t j = 0; j < t[i].partitions_count; j++)
			assignment_add(&a, arena, t[i].topic_id, t[i].partitions[j],
				       j < t[i].assignment_epochs_count ? t[i].assignment_epochs[j]
									: member_epoch);
	assignment_sort(&a);
	return a;
}

static void replay_progress(struct consumer_member *m, struct arena *arena,
			    const struct consumer_group_current_member_assignment_value *v)
{
	struct member_progress progress = {
		.epoch = v->member_epoch,
		.previous_epoch = v->previous_member_epoch,
		.state = v->state >= PROGRESS_STABLE && v->state <= PROGRESS_UNRELEASED
				 ? (enum progress_state)v->state
				 : PROGRESS_UNKNOWN,
		.assigned =
			progress_partitions(v->assigned_partitions, v->assigned_partitions_count,
					    arena, v->member_epoch),
		.revoking = progress_partitions(v->partitions_pending_revocation,
						v->partitions_pending_revocation_count, arena,
						v->member_epoch),
	};

	consumer_set_progress(m, &progress);
}

/* The keys of a member's records are alike: group, member. */
static void replay_member(struct group *g, const struct coordinator_record *r, const void *value)
{
	struct str id = ((const struct consumer_group_member_metadata_key *)r->key)->member_id;
	struct consumer_member *m = value ? member_or_new(g, id) : consumer_member(g, id);

	if (!m)
		return;
	if (r->type->key == &consumer_group_member_metadata_key_desc) {
		if (value)
			consumer_member_set(m, value);
		else
			consumer_member_free(m);
	} else if (r->type->key == &consumer_group_target_assignment_member_key_desc) {
		if (value) {
			replay_target(m, r->arena, value);
		} else {
			assignment_fini(&m->target);
			m->has_target = false;
		}
	} else if (value && g->gp->base.state == COORDINATOR_LOADING && FAULT(owners_not_loaded)) {
		return;
	} else if (value) {
		replay_progress(m, r->arena, value);
	} else {
		consumer_set_progress(m, &(struct member_progress){0});
	}
}

static void replay_of_group(struct consumer_group *c, const struct coordinator_record *r,
			    const void *value)
{
	if (r->type->key == &consumer_group_metadata_key_desc) {
		const struct consumer_group_metadata_value *v = value;

		c->is_recorded = value != NULL;
		c->epoch = v ? v->epoch : 1;
		c->metadata_hash = v ? v->metadata_hash : 0;
	} else if (r->type->key == &consumer_group_target_assignment_metadata_key_desc) {
		const struct consumer_group_target_assignment_metadata_value *v = value;

		c->is_target_recorded = value != NULL;
		c->target_epoch = v ? v->assignment_epoch : 1;
		c->target_timestamp_ms = v ? v->assignment_timestamp : 0;
	} else if (r->type->key == &consumer_group_partition_metadata_key_desc) {
		c->has_partition_metadata = value != NULL;
	} else {
		const struct consumer_group_regular_expression_key *key = r->key;
		const struct consumer_group_regular_expression_value *v = value;
		struct topic_pattern *p = consumer_pattern(c, key->regular_expression);

		if (v)
			consumer_pattern_set(c, key->regular_expression, v->topics,
					     v->topics_count);
		else if (p)
			consumer_pattern_free(c, p);
	}
}

static bool is_of_member(const struct record_type *type)
{
	return type->key == &consumer_group_member_metadata_key_desc ||
	       type->key == &consumer_group_target_assignment_member_key_desc ||
	       type->key == &consumer_group_current_member_assignment_key_desc;
}

static bool is_of_group(const struct record_type *type)
{
	return type->key == &consumer_group_metadata_key_desc ||
	       type->key == &consumer_group_target_assignment_metadata_key_desc ||
	       type->key == &consumer_group_partition_metadata_key_desc ||
	       type->key == &consumer_group_regular_expression_key_desc;
}

/* Makes a record of a consumer group of one of a share group. */
static void take_share_record(struct coordinator_record *r, void **value)
{
	const struct record_type *from = r->type;

	for (size_t i = 0; i < ARRAY_LEN(share_types); i++) {
		if (from->key != share_types[i].share)
			continue;
		r->type = record_type_of(share_types[i].consumer);
		r->key = convert(r->type->key, from->key, r->key, r->arena);
		*value = convert(r->type->value, from->value, *value, r->arena);
		return;
	}
}

static bool is_of_share_group(const struct record_type *type)
{
	for (size_t i = 0; i < ARRAY_LEN(share_types); i++)
		if (type->key == share_types[i].share)
			return true;
	return type->key == &share_group_state_partition_metadata_key_desc;
}

int consumer_replay(struct group_partition *gp, const struct coordinator_record *record,
		    struct err *err)
{
	struct coordinator_record r = *record;
	bool is_share = is_of_share_group(r.type);
	struct str group_id;
	void *value = NULL;
	struct group *g;
	int rc;

	if (!is_share && !is_of_member(r.type) && !is_of_group(r.type))
		return 1;
	rc = r.value.data ? coordinator_record_value(&r, &value, err) : 0;
	if (rc < 0)
		return rc;
	if (is_share)
		take_share_record(&r, &value);
	/* Every key begins with it. */
	group_id = *(const struct str *)r.key;
	g = group_find(gp, group_id);
	if (!value && (!g || !g->consumer || g->consumer->is_share != is_share))
		return 0;
	/* An earlier group of this name and the other type, whose tombstones were compacted. */
	if (g && g->consumer && g->consumer->is_share != is_share)
		consumer_group_free(g);
	if (!g)
		g = group_new(gp, group_id);
	if (!g->consumer)
		consumer_group_of(g, is_share);
	if (is_of_member(r.type))
		replay_member(g, &r, value);
	else if (r.type->key == &share_group_state_partition_metadata_key_desc)
		share_replay_states(g, value);
	else
		replay_of_group(g->consumer, &r, value);
	if (!value && consumer_group_is_gone(g->consumer))
		consumer_group_free(g);
	return 0;
}
