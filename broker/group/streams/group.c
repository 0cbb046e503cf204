/* A streams group and its members. */
#include "group/streams/group.h"

#include "base/mem.h"
#include "wire/codec.h"

#include <stdlib.h>

/* ---- Members --------------------------------------------------------------------------------- */

struct streams_member *streams_member(const struct group *g, struct str id)
{
	return streams_member_of(roster_member(g, id));
}

void streams_member_set(struct streams_member *m,
			const struct streams_group_member_metadata_value *metadata)
{
	roster_member_reset(&m->base, metadata->instance_id, metadata->rebalance_timeout_ms);
	wire_copy(&streams_group_member_metadata_value_struct, &m->base.metadata_arena,
		  &m->metadata, metadata);
	m->base.client_id = m->metadata.client_id;
	m->base.client_host = m->metadata.client_host;
}

static int member_order(const void *a, const void *b)
{
	const struct streams_member *x = *(const struct streams_member *const *)a;
	const struct streams_member *y = *(const struct streams_member *const *)b;

	return str_cmp(x->base.id, y->base.id);
}

struct streams_member **streams_members(const struct group *g, struct arena *arena)
{
	size_t count = g->roster->members.count;
	struct streams_member **members =
		arena_array(arena, count + 1, sizeof(struct streams_member *));
	struct streams_member *m, **next = members;

	MAP_FOREACH (&g->roster->members, m, struct streams_member, base.by_id)
		*next++ = m;
	qsort(members, count, sizeof(struct streams_member *), member_order);
	return members;
}

/* ---- Operations ------------------------------------------------------------------------------ */

static struct roster *streams_group_new(void)
{
	struct streams_group *s = xcalloc(1, sizeof(*s));

	arena_init(&s->arena);
	arena_init(&s->topology_arena);
	arena_init(&s->plan_arena);
	arena_init(&s->description_arena);
	WIRE_INIT(streams_group_metadata_value, &s->record);
	s->record.epoch = 1;
	return &s->base;
}

static void streams_group_free(struct roster *roster)
{
	struct streams_group *s = CONTAINER_OF(roster, struct streams_group, base);

	arena_fini(&s->arena);
	arena_fini(&s->topology_arena);
	arena_fini(&s->plan_arena);
	arena_fini(&s->description_arena);
	free(s);
}

static struct roster_member *streams_member_new(void)
{
	struct streams_member *m = xcalloc(1, sizeof(*m));

	arena_init(&m->target_arena);
	arena_init(&m->progress_arena);
	arena_init(&m->offsets_arena);
	WIRE_INIT(streams_group_member_metadata_value, &m->metadata);
	m->metadata.instance_id = m->metadata.rack_id = STR_NULL;
	return &m->base;
}

static void streams_member_free(struct roster_member *base)
{
	struct streams_member *m = streams_member_of(base);
	struct streams_group *s = streams_group(base->group);

	if (s->base.members.count == 0) {
		free(s->shutdown_by);
		s->shutdown_by = NULL;
	}
	arena_fini(&m->target_arena);
	arena_fini(&m->progress_arena);
	arena_fini(&m->offsets_arena);
	free(m);
}

static bool streams_has_other_records(const struct group *g)
{
	return streams_group(g)->topology != NULL;
}

static const char *streams_state_name(const struct group *g)
{
	const struct streams_group *s = streams_group(g);

	if (!s->topology || s->topology->epoch != s->record.validated_topology_epoch)
		return "NotReady";
	return roster_reconciliation_state(g);
}

static struct str *streams_topics(const struct group *g, struct arena *arena, size_t *count)
{
	const struct streams_group *s = streams_group(g);

	*count = 0;
	if (s->base.members.count == 0 || !s->topology)
		return NULL;
	return streams_topic_names(s->topology, arena, count);
}

static bool streams_is_assigned(const struct roster_member *m, const void *owned)
{
	return tasks_contain(&streams_member_of(m)->assigned, owned);
}

/* Only active tasks commit offsets. */
static bool streams_has_held(const struct roster_member *base, struct str topic, int32_t partition,
			     int32_t member_epoch)
{
	const struct streams_member *m = streams_member_of(base);
	const struct topic_reader *reader = streams_reader(streams_group(base->group), topic);
	const struct streams_task *t;

	if (!reader)
		return false;
	t = tasks_find(&m->assigned, TASK_ACTIVE, reader->subtopology, partition);
	if (!t)
		t = tasks_find(&m->revoking, TASK_ACTIVE, reader->subtopology, partition);
	return t && t->epoch <= member_epoch;
}

const struct roster_ops streams_ops = {
	.name = "streams",
	.title = "Streams",
	.size_max = CONFIG_GROUP_STREAMS_MAX_SIZE,
	.session_timeout = GROUP_CONFIG_STREAMS_SESSION_TIMEOUT_MS,
	.assignment_interval = GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL_MS,
	.keys[ROSTER_MEMBER] = &streams_group_member_metadata_key_desc,
	.keys[ROSTER_TARGET] = &streams_group_target_assignment_member_key_desc,
	.keys[ROSTER_PROGRESS] = &streams_group_current_member_assignment_key_desc,
	.keys[ROSTER_GROUP] = &streams_group_metadata_key_desc,
	.keys[ROSTER_TARGET_EPOCH] = &streams_group_target_assignment_metadata_key_desc,
	.keys[ROSTER_OTHER] = &streams_group_topology_key_desc,
	.group_new = streams_group_new,
	.group_free = streams_group_free,
	.member_new = streams_member_new,
	.member_free = streams_member_free,
	.replay_member = streams_replay_member,
	.replay_group = streams_replay_group,
	.has_other_records = streams_has_other_records,
	.write_away = streams_write_away,
	.write_removal = streams_write_removal,
	.write_end = streams_write_end,
	.state_name = streams_state_name,
	.topics = streams_topics,
	.is_assigned = streams_is_assigned,
	.has_held = streams_has_held,
};
