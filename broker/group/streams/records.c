/* The records of streams groups: how they are written, and what they say. */
#include "group/streams/group.h"

#include "base/fault.h"
#include "wire/codec.h"

/* Records of consumer groups count a member's states from 0 on, those of streams groups from 1. */
#define FIRST_STATE 1

/* ---- Writing --------------------------------------------------------------------------------- */

void streams_write_member(struct coordinator_write *w, struct str group_id, struct str member_id,
			  const struct streams_group_member_metadata_value *metadata)
{
	const struct streams_group_member_metadata_key key = {group_id, member_id};

	coordinator_write_record(w, &streams_group_member_metadata_key_desc, &key, 0, metadata);
}

void streams_write_group(struct coordinator_write *w, struct str group_id,
			 const struct streams_group_metadata_value *value)
{
	const struct streams_group_metadata_key key = {group_id};

	coordinator_write_record(w, &streams_group_metadata_key_desc, &key, 0, value);
}

void streams_write_topology(struct coordinator_write *w, struct str group_id,
			    const struct streams_group_topology_value *topology)
{
	const struct streams_group_topology_key key = {group_id};

	coordinator_write_record(w, &streams_group_topology_key_desc, &key, 0, topology);
}

void streams_write_target(struct coordinator_write *w, struct str group_id, struct str member_id,
			  const struct tasks *target)
{
	const struct streams_group_target_assignment_member_key key = {group_id, member_id};
	struct streams_group_current_member_assignment_value lists;
	struct streams_group_target_assignment_member_value value;
	struct arena arena;

	arena_init(&arena);
	WIRE_INIT(streams_group_current_member_assignment_value, &lists);
	WIRE_INIT(streams_group_target_assignment_member_value, &value);
	tasks_write(target, &arena, &lists);
	wire_convert(&streams_group_target_assignment_member_value_struct, &value,
		     &streams_group_current_member_assignment_value_struct, &lists, &arena);
	coordinator_write_record(w, &streams_group_target_assignment_member_key_desc, &key, 0,
				 &value);
	arena_fini(&arena);
}

void streams_write_target_epoch(struct coordinator_write *w, struct str group_id, int32_t epoch,
				int64_t timestamp_ms)
{
	const struct streams_group_target_assignment_metadata_key key = {group_id};
	const struct streams_group_target_assignment_metadata_value value = {epoch, timestamp_ms};

	coordinator_write_record(w, &streams_group_target_assignment_metadata_key_desc, &key, 0,
				 &value);
}

void streams_write_progress(struct coordinator_write *w, struct str group_id, struct str member_id,
			    const struct streams_progress *progress)
{
	const struct streams_group_current_member_assignment_key key = {group_id, member_id};
	struct streams_group_current_member_assignment_value value, revoking;
	struct arena arena;

	arena_init(&arena);
	WIRE_INIT(streams_group_current_member_assignment_value, &value);
	WIRE_INIT(streams_group_current_member_assignment_value, &revoking);
	tasks_write(&progress->assigned, &arena, &value);
	tasks_write(&progress->revoking, &arena, &revoking);
	value.member_epoch = progress->epoch;
	value.previous_member_epoch = progress->previous_epoch;
	value.state = (int8_t)(progress->state + FIRST_STATE);
	value.active_tasks_pending_revocation = revoking.active_tasks;
	value.active_tasks_pending_revocation_count = revoking.active_tasks_count;
	value.standby_tasks_pending_revocation = revoking.standby_tasks;
	value.standby_tasks_pending_revocation_count = revoking.standby_tasks_count;
	value.warmup_tasks_pending_revocation = revoking.warmup_tasks;
	value.warmup_tasks_pending_revocation_count = revoking.warmup_tasks_count;
	coordinator_write_record(w, &streams_group_current_member_assignment_key_desc, &key, 0,
				 &value);
	arena_fini(&arena);
}

/* Apache Kafka cannot load a partition where a member ends before its assignments, or a group
 * before its members. */
void streams_write_member_end(struct coordinator_write *w, const struct streams_member *m)
{
	const struct streams_group_current_member_assignment_key progress = {m->group->id, m->id};
	const struct streams_group_target_assignment_member_key target = {m->group->id, m->id};

	coordinator_write_record(w, &streams_group_current_member_assignment_key_desc, &progress, 0,
				 NULL);
	coordinator_write_record(w, &streams_group_target_assignment_member_key_desc, &target, 0,
				 NULL);
	streams_write_member(w, m->group->id, m->id, NULL);
}

void streams_write_group_end(struct coordinator_write *w, const struct group *g)
{
	const struct streams_group_target_assignment_metadata_key target = {g->id};
	struct streams_member *m;

	MAP_FOREACH (&g->streams->members, m, struct streams_member, by_id)
		streams_write_member_end(w, m);
	coordinator_write_record(w, &streams_group_target_assignment_metadata_key_desc, &target, 0,
				 NULL);
	streams_write_group(w, g->id, NULL);
	streams_write_topology(w, g->id, NULL);
}

/* ---- Replaying ------------------------------------------------------------------------------- */

static void replay_target(struct streams_member *m, struct arena *arena,
			  const struct streams_group_target_assignment_member_value *value)
{
	struct streams_group_current_member_assignment_value lists;

	arena_reset(&m->target_arena);
	m->target = (struct tasks){0};
	m->has_target = value != NULL;
	if (!value)
		return;
	WIRE_INIT(streams_group_current_member_assignment_value, &lists);
	wire_convert(&streams_group_current_member_assignment_value_struct, &lists,
		     &streams_group_target_assignment_member_value_struct, value, arena);
	m->target = tasks_read(&lists, &m->target_arena);
}

static void replay_progress(struct streams_member *m,
			    const struct streams_group_current_member_assignment_value *value)
{
	struct streams_group_current_member_assignment_value revoking;
	int state = value ? value->state - FIRST_STATE : 0;

	arena_reset(&m->progress_arena);
	m->progress = (struct streams_progress){0};
	if (!value || (m->group->gp->base.state == COORDINATOR_LOADING && FAULT(owners_not_loaded)))
		return;
	revoking = *value;
	revoking.active_tasks = value->active_tasks_pending_revocation;
	revoking.active_tasks_count = value->active_tasks_pending_revocation_count;
	revoking.standby_tasks = value->standby_tasks_pending_revocation;
	revoking.standby_tasks_count = value->standby_tasks_pending_revocation_count;
	revoking.warmup_tasks = value->warmup_tasks_pending_revocation;
	revoking.warmup_tasks_count = value->warmup_tasks_pending_revocation_count;
	m->progress = (struct streams_progress){
		.epoch = value->member_epoch,
		.previous_epoch = value->previous_member_epoch,
		.state = state >= PROGRESS_STABLE && state <= PROGRESS_UNRELEASED
				 ? (enum progress_state)state
				 : PROGRESS_UNKNOWN,
		.assigned = tasks_read(value, &m->progress_arena),
		.revoking = tasks_read(&revoking, &m->progress_arena),
	};
}

static bool is_of_member(const struct record_type *type)
{
	return type->key == &streams_group_member_metadata_key_desc ||
	       type->key == &streams_group_target_assignment_member_key_desc ||
	       type->key == &streams_group_current_member_assignment_key_desc;
}

/* The keys of a member's records are alike: group, member. Any of them may come first: the cleaner
 * keeps the newest of each key. */
static void replay_member(struct group *g, const struct coordinator_record *r, const void *value)
{
	struct str id = ((const struct streams_group_member_metadata_key *)r->key)->member_id;
	struct streams_member *m = streams_member(g, id);

	if (!m && !value)
		return;
	if (!m)
		m = streams_member_new(g, id);
	if (r->type->key == &streams_group_target_assignment_member_key_desc)
		replay_target(m, r->arena, value);
	else if (r->type->key == &streams_group_current_member_assignment_key_desc)
		replay_progress(m, value);
	else if (value)
		streams_member_set(m, value);
	else
		streams_member_free(m);
}

static void replay_of_group(struct streams_group *s, const struct coordinator_record *r,
			    const void *value)
{
	if (r->type->key == &streams_group_metadata_key_desc) {
		s->is_recorded = value != NULL;
		arena_reset(&s->arena);
		WIRE_INIT(streams_group_metadata_value, &s->record);
		if (value)
			wire_copy(&streams_group_metadata_value_struct, &s->arena, &s->record,
				  value);
		else
			s->record.epoch = 1;
	} else if (r->type->key == &streams_group_topology_key_desc) {
		arena_reset(&s->topology_arena);
		s->topology = value ? message_copy(&streams_group_topology_value_desc,
						   &s->topology_arena, value)
				    : NULL;
		streams_index_readers(s);
		s->plan = NULL;
		s->description = NULL;
	} else {
		const struct streams_group_target_assignment_metadata_value *v = value;

		s->is_target_recorded = value != NULL;
		s->target_epoch = v ? v->assignment_epoch : 1;
		s->target_timestamp_ms = v ? v->assignment_timestamp : 0;
	}
}

int streams_replay(struct group_partition *gp, const struct coordinator_record *r, struct err *err)
{
	/* Every key begins with it. */
	struct str group_id = *(const struct str *)r->key;
	struct group *g = group_find(gp, group_id);
	void *value = NULL;
	int rc;

	if (!is_of_member(r->type) && r->type->key != &streams_group_metadata_key_desc &&
	    r->type->key != &streams_group_topology_key_desc &&
	    r->type->key != &streams_group_target_assignment_metadata_key_desc)
		return 1;
	rc = r->value.data ? coordinator_record_value(r, &value, err) : 0;
	if (rc < 0 || (!value && (!g || !g->streams)))
		return rc;
	if (!g)
		g = group_new(gp, group_id);
	streams_group_of(g);
	if (is_of_member(r->type))
		replay_member(g, r, value);
	else
		replay_of_group(g->streams, r, value);
	if (!value && streams_group_is_gone(g->streams))
		streams_group_free(g);
	return 0;
}
