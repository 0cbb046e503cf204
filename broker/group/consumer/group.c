/* A consumer group and its members: who is there, and who has which partition. */
#include "group/share/group.h"

#include "base/mem.h"
#include "wire/codec.h"

/* ---- Who has which partition ----------------------------------------------------------------- */

struct partition_owner {
	struct map_node node;
	struct consumer_member *member;
	uint8_t key[20]; /* topic id, partition */
};

static void owner_key(uint8_t key[20], struct uuid topic_id, int32_t partition)
{
	memcpy(key, topic_id.bytes, sizeof(topic_id.bytes));
	put_be32(key + sizeof(topic_id.bytes), (uint32_t)partition);
}

static struct partition_owner *owner_find(const struct consumer_group *c, struct uuid topic_id,
					  int32_t partition)
{
	uint8_t key[20];
	struct map_node *n;

	owner_key(key, topic_id, partition);
	n = map_get(&c->owners, key, sizeof(key));
	return n ? CONTAINER_OF(n, struct partition_owner, node) : NULL;
}

struct consumer_member *consumer_owner(const struct consumer_group *c, struct uuid topic_id,
				       int32_t partition)
{
	struct partition_owner *o = owner_find(c, topic_id, partition);

	return o ? o->member : NULL;
}

static void owners_add(struct consumer_member *m, const struct assignment *a)
{
	struct consumer_group *c = m->group->consumer;

	for (size_t i = 0; i < a->count && !c->is_share; i++) {
		struct partition_owner *o =
			owner_find(c, a->items[i].topic_id, a->items[i].partition);

		if (!o) {
			o = xcalloc(1, sizeof(*o));
			owner_key(o->key, a->items[i].topic_id, a->items[i].partition);
			map_put(&c->owners, &o->node, o->key, sizeof(o->key));
		}
		o->member = m;
	}
}

static void owners_remove(struct consumer_member *m, const struct assignment *a)
{
	struct consumer_group *c = m->group->consumer;

	for (size_t i = 0; i < a->count; i++) {
		struct partition_owner *o =
			owner_find(c, a->items[i].topic_id, a->items[i].partition);

		if (!o || o->member != m)
			continue;
		map_remove(&c->owners, &o->node);
		free(o);
	}
}

void consumer_set_progress(struct consumer_member *m, const struct member_progress *progress)
{
	owners_remove(m, &m->progress.assigned);
	owners_remove(m, &m->progress.revoking);
	assignment_fini(&m->progress.assigned);
	assignment_fini(&m->progress.revoking);
	m->progress = *progress;
	m->progress.assigned = assignment_copy(&progress->assigned);
	m->progress.revoking = assignment_copy(&progress->revoking);
	owners_add(m, &m->progress.assigned);
	owners_add(m, &m->progress.revoking);
}

struct assignment consumer_has(const struct consumer_member *m, struct arena *arena)
{
	const struct assignment *parts[] = {&m->progress.assigned, &m->progress.revoking};
	struct assignment all = {0};

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		for (size_t j = 0; j < parts[i]->count; j++)
			assignment_add(&all, arena, parts[i]->items[j].topic_id,
				       parts[i]->items[j].partition, 0);
	assignment_sort(&all);
	return all;
}

/* ---- Members --------------------------------------------------------------------------------- */

void consumer_metadata_init(struct consumer_group_member_metadata_value *metadata)
{
	WIRE_INIT(consumer_group_member_metadata_value, metadata);
	metadata->instance_id = STR_NULL;
	metadata->rack_id = STR_NULL;
	metadata->server_assignor = STR_NULL;
}

struct consumer_member *consumer_member(const struct group *g, struct str id)
{
	struct map_node *n = map_get(&g->consumer->members, id.data ? id.data : "", id.len);

	return n ? CONTAINER_OF(n, struct consumer_member, by_id) : NULL;
}

struct consumer_member *consumer_static_member(const struct group *g, struct str instance_id)
{
	struct map_node *n;

	if (str_is_null(instance_id))
		return NULL;
	n = map_get(&g->consumer->members_by_instance, instance_id.data, instance_id.len);
	return n ? CONTAINER_OF(n, struct consumer_member, by_instance) : NULL;
}

struct consumer_member *consumer_member_new(struct group *g, struct str id)
{
	struct consumer_member *m = xcalloc(1, sizeof(*m));

	m->group = g;
	m->id = (struct str){xstrndup(id.data ? id.data : "", id.len), id.len};
	arena_init(&m->metadata_arena);
	consumer_metadata_init(&m->metadata);
	map_put(&g->consumer->members, &m->by_id, m->id.data, m->id.len);
	return m;
}

/* Another member may have taken the instance id over before this one is forgotten. */
static void member_unlink_instance(struct consumer_member *m)
{
	if (consumer_static_member(m->group, m->metadata.instance_id) == m)
		map_remove(&m->group->consumer->members_by_instance, &m->by_instance);
}

void consumer_member_set(struct consumer_member *m,
			 const struct consumer_group_member_metadata_value *metadata)
{
	struct consumer_member *other;

	member_unlink_instance(m);
	arena_reset(&m->metadata_arena);
	wire_copy(&consumer_group_member_metadata_value_struct, &m->metadata_arena, &m->metadata,
		  metadata);
	if (str_is_null(m->metadata.instance_id))
		return;
	other = consumer_static_member(m->group, m->metadata.instance_id);
	if (other)
		member_unlink_instance(other);
	map_put(&m->group->consumer->members_by_instance, &m->by_instance,
		m->metadata.instance_id.data, m->metadata.instance_id.len);
}

void consumer_member_free(struct consumer_member *m)
{
	shard_timer_stop(m->group->gp->gc->base.shard, &m->session_timer);
	shard_timer_stop(m->group->gp->gc->base.shard, &m->step_timer);
	consumer_set_progress(m, &(struct member_progress){0});
	assignment_fini(&m->target);
	member_unlink_instance(m);
	map_remove(&m->group->consumer->members, &m->by_id);
	arena_fini(&m->metadata_arena);
	free((char *)(uintptr_t)m->id.data);
	free(m);
}

static int member_order(const void *a, const void *b)
{
	const struct consumer_member *x = *(const struct consumer_member *const *)a;
	const struct consumer_member *y = *(const struct consumer_member *const *)b;
	struct str xi = x->metadata.instance_id, yi = y->metadata.instance_id;

	if (str_is_null(xi) != str_is_null(yi))
		return str_is_null(xi) ? 1 : -1;
	/* All members of a share group have the empty instance id. */
	return str_is_null(xi) || str_eq(xi, yi) ? str_cmp(x->id, y->id) : str_cmp(xi, yi);
}

struct consumer_member **consumer_members(const struct group *g, struct arena *arena)
{
	size_t count = g->consumer->members.count;
	struct consumer_member **members =
		arena_array(arena, count + 1, sizeof(struct consumer_member *));
	struct consumer_member *m, **next = members;

	MAP_FOREACH (&g->consumer->members, m, struct consumer_member, by_id)
		*next++ = m;
	qsort(members, count, sizeof(struct consumer_member *), member_order);
	return members;
}

/* ---- Patterns -------------------------------------------------------------------------------- */

struct topic_pattern *consumer_pattern(const struct consumer_group *c, struct str text)
{
	struct map_node *n = map_get(&c->patterns, text.data ? text.data : "", text.len);

	return n ? CONTAINER_OF(n, struct topic_pattern, by_text) : NULL;
}

void consumer_pattern_free(struct consumer_group *c, struct topic_pattern *p)
{
	map_remove(&c->patterns, &p->by_text);
	topic_scan_free(p->scan);
	arena_fini(&p->arena);
	free((char *)(uintptr_t)p->text.data);
	free(p);
}

void consumer_pattern_set(struct consumer_group *c, struct str text, const struct str *topics,
			  int32_t count)
{
	struct topic_pattern *p = consumer_pattern(c, text);

	if (!p) {
		p = xcalloc(1, sizeof(*p));
		arena_init(&p->arena);
		p->text = (struct str){xstrndup(text.data, text.len), text.len};
		map_put(&c->patterns, &p->by_text, p->text.data, p->text.len);
	}
	arena_reset(&p->arena);
	p->topics = arena_array(&p->arena, (size_t)MAX(count, 0) + 1, sizeof(*p->topics));
	for (p->topics_count = 0; p->topics_count < count; p->topics_count++)
		p->topics[p->topics_count] = str_dup(&p->arena, topics[p->topics_count]);
}

/* ---- The group ------------------------------------------------------------------------------- */

struct consumer_group *consumer_group_of(struct group *g, bool is_share)
{
	struct consumer_group *c = g->consumer;

	if (c)
		return c;
	c = xcalloc(1, sizeof(*c));
	c->is_share = is_share;
	c->epoch = c->target_epoch = 1;
	map_init(&c->members);
	map_init(&c->members_by_instance);
	map_init(&c->owners);
	map_init(&c->patterns);
	g->consumer = c;
	return c;
}

void consumer_group_free(struct group *g)
{
	struct consumer_group *c = g->consumer;
	struct consumer_member *m;
	struct topic_pattern *p;

	if (!c)
		return;
	MAP_FOREACH (&c->members, m, struct consumer_member, by_id)
		consumer_member_free(m);
	MAP_FOREACH (&c->patterns, p, struct topic_pattern, by_text)
		consumer_pattern_free(c, p);
	assert(c->owners.count == 0);
	share_states_free(c->states);
	map_fini(&c->members);
	map_fini(&c->members_by_instance);
	map_fini(&c->owners);
	map_fini(&c->patterns);
	free(c);
	g->consumer = NULL;
}

bool consumer_group_is_stable(const struct consumer_group *c)
{
	const struct consumer_member *m;

	MAP_FOREACH (&c->members, m, struct consumer_member, by_id)
		if (m->progress.state != PROGRESS_STABLE || m->progress.epoch != c->target_epoch)
			return false;
	return c->epoch == c->target_epoch;
}

const char *consumer_state_name(const struct consumer_group *c)
{
	if (c->members.count == 0)
		return "Empty";
	if (c->is_share)
		return "Stable";
	if (c->epoch > c->target_epoch)
		return "Assigning";
	return consumer_group_is_stable(c) ? "Stable" : "Reconciling";
}
