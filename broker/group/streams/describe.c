/* StreamsGroupDescribe, and whether a member may write or read offsets. */
#include "group/streams/group.h"

#include "base/fault.h"
#include "metadata/image.h"
#include "wire/codec.h"

/* ---- Offsets --------------------------------------------------------------------------------- */

/* An older epoch than the member's is fine for tasks that it has had since then. */
static bool has_had_all(const struct streams_member *m, const struct offset_commit_call *c)
{
	for (size_t i = 0; i < c->item_count; i++) {
		const struct topic_reader *s = streams_reader(m->group->streams, c->items[i].topic);
		int32_t partition = c->items[i].in->partition_index;
		const struct streams_task *t = NULL;

		if (s)
			t = tasks_find(&m->progress.assigned, TASK_ACTIVE, s->subtopology,
				       partition);
		if (s && !t)
			t = tasks_find(&m->progress.revoking, TASK_ACTIVE, s->subtopology,
				       partition);
		if (!t || t->epoch > c->request->generation_id_or_member_epoch)
			return false;
	}
	return true;
}

enum kafka_error streams_commit_error(const struct group *g, const struct offset_commit_call *c)
{
	const struct offset_commit_request *r = c->request;
	const struct streams_member *m = streams_member(g, r->member_id);
	int32_t epoch = r->generation_id_or_member_epoch;

	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	if (str_is_null(c->txn.transactional_id) && c->call.version < 9)
		return KERR_UNSUPPORTED_VERSION;
	return epoch == m->progress.epoch || (epoch < m->progress.epoch && has_had_all(m, c)) ||
			       FAULT(lost_partition_commits)
		       ? KERR_NONE
		       : commit_epoch_error(c);
}

enum kafka_error streams_fetch_error(const struct group *g, const struct offset_fetch_call *f)
{
	const struct streams_member *m;

	if (str_is_null(f->member_id) && f->member_epoch < 0)
		return KERR_NONE;
	m = streams_member(g, f->member_id);
	if (!m)
		return KERR_UNKNOWN_MEMBER_ID;
	return f->member_epoch == m->progress.epoch ? KERR_NONE : KERR_STALE_MEMBER_EPOCH;
}

/* ---- StreamsGroupDescribe -------------------------------------------------------------------- */

static void describe_tasks(const struct tasks *t, struct arena *arena,
			   struct streams_group_describe_response_assignment *out)
{
	struct streams_group_current_member_assignment_value lists;

	WIRE_INIT(streams_group_current_member_assignment_value, &lists);
	tasks_write(t, arena, &lists);
	wire_convert(&streams_group_describe_response_assignment_struct, out,
		     &streams_group_current_member_assignment_value_struct, &lists, arena);
}

static struct streams_group_describe_response_task_offset *
describe_offsets(const struct streams_group_heartbeat_request_task_offset *offsets, int32_t count,
		 struct arena *arena, int32_t *out_count)
{
	struct streams_group_describe_response_task_offset *out =
		arena_array(arena, (size_t)MAX(count, 0) + 1, sizeof(*out));

	for (*out_count = 0; *out_count < count; (*out_count)++)
		out[*out_count] = (struct streams_group_describe_response_task_offset){
			str_dup(arena, offsets[*out_count].subtopology_id),
			offsets[*out_count].partition, offsets[*out_count].offset};
	return out;
}

static void describe_member(const struct streams_member *m, struct arena *arena,
			    struct streams_group_describe_response_member *out)
{
	wire_convert(&streams_group_describe_response_member_struct, out,
		     &streams_group_member_metadata_value_struct, &m->metadata, arena);
	out->member_id = str_dup(arena, m->id);
	out->member_epoch = m->progress.epoch;
	out->task_offsets =
		describe_offsets(m->offsets, m->offsets_count, arena, &out->task_offsets_count);
	out->task_end_offsets = describe_offsets(m->end_offsets, m->end_offsets_count, arena,
						 &out->task_end_offsets_count);
	describe_tasks(&m->progress.assigned, arena, &out->assignment);
	describe_tasks(&m->target, arena, &out->target_assignment);
}

/* Topics of the application's own as they are, once they are there. */
static void describe_partitions(const struct image *image,
				struct streams_group_describe_response_topic_info *topics,
				int32_t count)
{
	for (int32_t i = 0; i < count; i++) {
		const struct image_topic *topic = image_topic_by_name(image, topics[i].name);

		if (topic)
			topics[i].partitions = topic->partition_count;
	}
}

static struct streams_group_describe_response_topology *describe_topology(struct group *g,
									  struct arena *arena)
{
	const struct image *image = g->gp->gc->base.shard->image;
	struct streams_group_describe_response_topology *out =
		WIRE_NEW(arena, streams_group_describe_response_topology);

	wire_convert(&streams_group_describe_response_topology_struct, out,
		     &streams_group_topology_value_struct, g->streams->topology, arena);
	if (streams_plan(g)->status != STREAMS_READY)
		return out;
	for (int32_t i = 0; i < out->subtopologies_count; i++) {
		describe_partitions(image, out->subtopologies[i].state_changelog_topics,
				    out->subtopologies[i].state_changelog_topics_count);
		describe_partitions(image, out->subtopologies[i].repartition_source_topics,
				    out->subtopologies[i].repartition_source_topics_count);
	}
	return out;
}

static void describe_written(struct coordinator_wait *wait, enum kafka_error error)
{
	struct streams_describe_call *d =
		CONTAINER_OF(wait, struct streams_describe_call, call.wait);

	if (error != KERR_NONE) {
		struct str why = d->response->error_message;

		WIRE_INIT(streams_group_describe_response_described_group, d->response);
		d->response->error_message = why;
		d->response->error_code = (int16_t)error;
	}
	d->response->group_id = d->group_id;
	d->call.done(&d->call);
}

/* What is shown is committed when it is answered. */
void group_streams_describe(struct coordinator *base, struct coordinator_call *call)
{
	struct streams_describe_call *d = CONTAINER_OF(call, struct streams_describe_call, call);
	struct streams_group_describe_response_described_group *out = d->response;
	struct streams_member **members;
	enum kafka_error error = KERR_NONE;
	struct group_partition *gp =
		group_partition_to_read(group_coordinator_of(base), call->partition, &error);
	struct group *g = gp ? group_find(gp, d->group_id) : NULL;

	if (gp && d->group_id.len == 0)
		error = KERR_INVALID_GROUP_ID;
	else if (gp && (!g || !g->streams))
		error = REFUSE(d, KERR_GROUP_ID_NOT_FOUND,
			       g ? "Group %.*s is not a streams group." : "Group %.*s not found.",
			       STR(d->group_id));
	if (error != KERR_NONE || !g || !g->streams) {
		describe_written(&call->wait, error);
		return;
	}
	out->group_state = str_of(streams_state_name(g->streams));
	out->group_epoch = g->streams->record.epoch;
	out->assignment_epoch = g->streams->target_epoch;
	out->assignor_name = STR_LIT("sticky");
	if (g->streams->topology)
		out->topology = describe_topology(g, call->arena);
	if (d->with_description)
		streams_describe_topology(g->streams, call->arena, out);
	members = streams_members(g, call->arena);
	out->members = WIRE_ARRAY(call->arena, streams_group_describe_response_member,
				  g->streams->members.count);
	for (size_t i = 0; i < g->streams->members.count; i++)
		describe_member(members[i], call->arena, &out->members[out->members_count++]);
	coordinator_wait(&gp->base, &call->wait, describe_written);
}
