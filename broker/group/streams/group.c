/* A streams group and its members. */
#include "group/streams/group.h"

#include "base/mem.h"
#include "metadata/group_config.h"
#include "wire/codec.h"

#include <stdlib.h>

int64_t streams_config(const struct group *g, enum group_config_key key)
{
	const struct shard *shard = g->gp->gc->base.shard;

	return group_config_i64(shard->image, shard->config, g->id, key);
}

/* ---- Members --------------------------------------------------------------------------------- */

struct streams_member *streams_member(const struct group *g, struct str id)
{
	struct map_node *n = map_get(&g->streams->members, id.data ? id.data : "", id.len);

	return n ? CONTAINER_OF(n, struct streams_member, by_id) : NULL;
}

struct streams_member *streams_static_member(const struct group *g, struct str instance_id)
{
	struct map_node *n;

	if (str_is_null(instance_id))
		return NULL;
	n = map_get(&g->streams->members_by_instance, instance_id.data, instance_id.len);
	return n ? CONTAINER_OF(n, struct streams_member, by_instance) : NULL;
}

struct streams_member *streams_member_new(struct group *g, struct str id)
{
	struct streams_member *m = xcalloc(1, sizeof(*m));

	m->group = g;
	m->id = (struct str){xstrndup(id.data ? id.data : "", id.len), id.len};
	arena_init(&m->metadata_arena);
	arena_init(&m->target_arena);
	arena_init(&m->progress_arena);
	arena_init(&m->offsets_arena);
	WIRE_INIT(streams_group_member_metadata_value, &m->metadata);
	m->metadata.instance_id = m->metadata.rack_id = STR_NULL;
	map_put(&g->streams->members, &m->by_id, m->id.data, m->id.len);
	return m;
}

/* Another member may have taken the instance id over before this one is forgotten. */
static void member_unlink_instance(struct streams_member *m)
{
	if (streams_static_member(m->group, m->metadata.instance_id) == m)
		map_remove(&m->group->streams->members_by_instance, &m->by_instance);
}

void streams_member_set(struct streams_member *m,
			const struct streams_group_member_metadata_value *metadata)
{
	struct streams_member *other;

	member_unlink_instance(m);
	arena_reset(&m->metadata_arena);
	wire_copy(&streams_group_member_metadata_value_struct, &m->metadata_arena, &m->metadata,
		  metadata);
	if (str_is_null(m->metadata.instance_id))
		return;
	other = streams_static_member(m->group, m->metadata.instance_id);
	if (other)
		member_unlink_instance(other);
	map_put(&m->group->streams->members_by_instance, &m->by_instance,
		m->metadata.instance_id.data, m->metadata.instance_id.len);
}

void streams_member_free(struct streams_member *m)
{
	struct streams_group *s = m->group->streams;

	shard_timer_stop(m->group->gp->gc->base.shard, &m->session_timer);
	shard_timer_stop(m->group->gp->gc->base.shard, &m->step_timer);
	member_unlink_instance(m);
	map_remove(&s->members, &m->by_id);
	if (s->members.count == 0) {
		free(s->shutdown_by);
		s->shutdown_by = NULL;
	}
	arena_fini(&m->metadata_arena);
	arena_fini(&m->target_arena);
	arena_fini(&m->progress_arena);
	arena_fini(&m->offsets_arena);
	free((char *)(uintptr_t)m->id.data);
	free(m);
}

static int member_order(const void *a, const void *b)
{
	const struct streams_member *x = *(const struct streams_member *const *)a;
	const struct streams_member *y = *(const struct streams_member *const *)b;

	return str_cmp(x->id, y->id);
}

struct streams_member **streams_members(const struct group *g, struct arena *arena)
{
	size_t count = g->streams->members.count;
	struct streams_member **members =
		arena_array(arena, count + 1, sizeof(struct streams_member *));
	struct streams_member *m, **next = members;

	MAP_FOREACH (&g->streams->members, m, struct streams_member, by_id)
		*next++ = m;
	qsort(members, count, sizeof(struct streams_member *), member_order);
	return members;
}

/* ---- The group ------------------------------------------------------------------------------- */

struct streams_group *streams_group_of(struct group *g)
{
	struct streams_group *s = g->streams;

	if (s)
		return s;
	s = xcalloc(1, sizeof(*s));
	arena_init(&s->arena);
	arena_init(&s->topology_arena);
	arena_init(&s->plan_arena);
	arena_init(&s->description_arena);
	WIRE_INIT(streams_group_metadata_value, &s->record);
	s->record.epoch = s->target_epoch = 1;
	map_init(&s->members);
	map_init(&s->members_by_instance);
	g->streams = s;
	return s;
}

void streams_group_free(struct group *g)
{
	struct streams_group *s = g->streams;
	struct streams_member *m;

	if (!s)
		return;
	MAP_FOREACH (&s->members, m, struct streams_member, by_id)
		streams_member_free(m);
	map_fini(&s->members);
	map_fini(&s->members_by_instance);
	arena_fini(&s->arena);
	arena_fini(&s->topology_arena);
	arena_fini(&s->plan_arena);
	arena_fini(&s->description_arena);
	free(s);
	g->streams = NULL;
}

const char *streams_state_name(const struct streams_group *s)
{
	const struct streams_member *m;

	if (s->members.count == 0)
		return "Empty";
	if (!s->topology || s->topology->epoch != s->record.validated_topology_epoch)
		return "NotReady";
	if (s->record.epoch > s->target_epoch)
		return "Assigning";
	MAP_FOREACH (&s->members, m, struct streams_member, by_id)
		if (m->progress.state != PROGRESS_STABLE || m->progress.epoch != s->target_epoch)
			return "Reconciling";
	return "Stable";
}
