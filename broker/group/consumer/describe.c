/* ConsumerGroupDescribe, and whether a member may write or read offsets. */
#include "group/consumer/group.h"

#include "base/fault.h"
#include "metadata/image.h"
#include "wire/codec.h"

/* ---- Offsets --------------------------------------------------------------------------------- */

/* A member commits with the epoch that it knows. An older one is fine for partitions that it has
 * had since then. */
static bool has_had_all(const struct consumer_member *m, const struct offset_commit_call *c)
{
	const struct image *image = m->group->gp->gc->base.shard->image;
	int32_t epoch = c->request->generation_id_or_member_epoch;

	for (size_t i = 0; i < c->item_count; i++) {
		const struct image_topic *topic = image_topic_by_name(image, c->items[i].topic);
		int32_t partition = c->items[i].in->partition_index;
		const struct assigned_partition *p = NULL;

		if (topic)
			p = assignment_find(&m->progress.assigned, topic->id, partition);
		if (topic && !p)
			p = assignment_find(&m->progress.revoking, topic->id, partition);
		if (!p || p->epoch > epoch)
			return false;
	}
	return true;
}

enum kafka_error commit_epoch_error(const struct offset_commit_call *c)
{
	return !str_is_null(c->txn.transactional_id) && c->call.version < 6
		       ? KERR_ILLEGAL_GENERATION
		       : KERR_STALE_MEMBER_EPOCH;
}

enum kafka_error consumer_commit_error(const struct group *g, const struct offset_commit_call *c)
{
	const struct offset_commit_request *r = c->request;
	bool is_txn = !str_is_null(c->txn.transactional_id);
	const struct consumer_member *m = consumer_member(g, r->member_id);

	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	if (!is_txn && !consumer_is_classic(m) && c->call.version < 9)
		return KERR_UNSUPPORTED_VERSION;
	if (r->generation_id_or_member_epoch == m->progress.epoch ||
	    (r->generation_id_or_member_epoch < m->progress.epoch && has_had_all(m, c)) ||
	    FAULT(lost_partition_commits))
		return KERR_NONE;
	return consumer_is_classic(m) ? KERR_ILLEGAL_GENERATION : commit_epoch_error(c);
}

enum kafka_error consumer_fetch_error(const struct group *g, const struct offset_fetch_call *f)
{
	const struct consumer_member *m;

	if (str_is_null(f->member_id) && f->member_epoch < 0)
		return KERR_NONE;
	if (g->consumer->is_share)
		return KERR_GROUP_ID_NOT_FOUND;
	m = consumer_member(g, f->member_id);
	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	if (f->member_epoch == m->progress.epoch)
		return KERR_NONE;
	return consumer_is_classic(m) ? KERR_ILLEGAL_GENERATION : KERR_STALE_MEMBER_EPOCH;
}

/* ---- ConsumerGroupDescribe ------------------------------------------------------------------- */

static void describe_partitions(const struct image *image, const struct assignment *a,
				struct arena *arena,
				struct consumer_group_describe_response_assignment *out)
{
	out->topic_partitions = arena_array(arena, a->count + 1, sizeof(*out->topic_partitions));
	for (size_t from = 0, to; from < a->count; from = to) {
		const struct image_topic *topic = image_topic_by_id(image, a->items[from].topic_id);

		to = assignment_topic_end(a, from);
		if (!topic)
			continue;
		out->topic_partitions[out->topic_partitions_count++] =
			(struct consumer_group_describe_response_topic_partitions){
				.topic_id = topic->id,
				.topic_name = str_dup(arena, topic->name),
				.partitions = assignment_partitions(a, from, to, arena),
				.partitions_count = (int32_t)(to - from),
			};
	}
}

static void describe_member(const struct consumer_member *m, struct arena *arena,
			    struct consumer_group_describe_response_member *out)
{
	const struct image *image = m->group->gp->gc->base.shard->image;
	const struct consumer_group_member_metadata_value *v = &m->metadata;
	const struct assignment has = consumer_has(m, arena);

	out->member_id = str_dup(arena, m->id);
	out->instance_id = str_dup(arena, v->instance_id);
	out->rack_id = str_dup(arena, v->rack_id);
	out->member_epoch = m->progress.epoch;
	out->client_id = str_dup(arena, v->client_id);
	out->client_host = str_dup(arena, v->client_host);
	out->subscribed_topic_names =
		arena_array(arena, (size_t)v->subscribed_topic_names_count + 1, sizeof(struct str));
	for (int32_t i = 0; i < v->subscribed_topic_names_count; i++)
		out->subscribed_topic_names[i] = str_dup(arena, v->subscribed_topic_names[i]);
	out->subscribed_topic_names_count = v->subscribed_topic_names_count;
	out->subscribed_topic_regex = str_dup(arena, v->subscribed_topic_regex);
	out->member_type = consumer_is_classic(m) ? 0 : 1;
	describe_partitions(image, &has, arena, &out->assignment);
	describe_partitions(image, &m->target, arena, &out->target_assignment);
}

static void describe_written(struct coordinator_wait *wait, enum kafka_error error)
{
	struct consumer_describe_call *d =
		CONTAINER_OF(wait, struct consumer_describe_call, call.wait);

	if (error != KERR_NONE) {
		struct str why = d->response->error_message;

		WIRE_INIT(consumer_group_describe_response_described_group, d->response);
		d->response->error_message = why;
		d->response->error_code = (int16_t)error;
	}
	d->response->group_id = d->group_id;
	d->call.done(&d->call);
}

/* What is shown is committed when it is answered. */
void group_consumer_describe(struct coordinator *base, struct coordinator_call *call)
{
	struct consumer_describe_call *d = CONTAINER_OF(call, struct consumer_describe_call, call);
	struct consumer_group_describe_response_described_group *out = d->response;
	struct consumer_member **members;
	enum kafka_error error = KERR_NONE;
	struct group_partition *gp =
		group_partition_to_read(group_coordinator_of(base), call->partition, &error);
	const struct group *g = gp ? group_find(gp, d->group_id) : NULL;

	if (gp && d->group_id.len == 0)
		error = KERR_INVALID_GROUP_ID;
	else if (gp && (!g || !g->consumer || g->consumer->is_share != d->is_share)) {
		error = KERR_GROUP_ID_NOT_FOUND;
		out->error_message = str_of(
			g ? arena_printf(call->arena, "Group %.*s is not a %s group.",
					 STR(d->group_id), d->is_share ? "share" : "consumer")
			  : arena_printf(call->arena, "Group %.*s not found.", STR(d->group_id)));
	}
	if (error != KERR_NONE || !g) {
		describe_written(&call->wait, error);
		return;
	}
	out->group_state = str_of(consumer_state_name(g->consumer));
	out->group_epoch = g->consumer->epoch;
	out->assignment_epoch = g->consumer->target_epoch;
	out->assignor_name = d->is_share ? STR_LIT("simple")
					 : str_dup(call->arena, consumer_assignor_name(g, NULL));
	out->members =
		arena_array(call->arena, g->consumer->members.count + 1, sizeof(*out->members));
	members = consumer_members(g, call->arena);
	for (size_t i = 0; i < g->consumer->members.count; i++)
		describe_member(members[i], call->arena, &out->members[out->members_count++]);
	coordinator_wait(&gp->base, &call->wait, describe_written);
}
