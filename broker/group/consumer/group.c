/* The state of a consumer group: its members, and the owner of each partition. */
#include "group/share/group.h"

#include "base/mem.h"
#include "metadata/image.h"
#include "wire/codec.h"

#define OWNER_KEY_BYTES (sizeof(struct uuid) + sizeof(int32_t))

/* ---- Partition owners ------------------------------------------------------------------------ */

struct partition_owner {
	struct map_node node;
	struct consumer_member *member;
	uint8_t key[OWNER_KEY_BYTES]; /* topic id, partition */
};

static void owner_key(uint8_t key[OWNER_KEY_BYTES], struct uuid topic_id, int32_t partition)
{
	memcpy(key, topic_id.bytes, sizeof(topic_id.bytes));
	put_be32(key + sizeof(topic_id.bytes), (uint32_t)partition);
}

static struct partition_owner *owner_find(const struct consumer_group *c, struct uuid topic_id,
					  int32_t partition)
{
	uint8_t key[OWNER_KEY_BYTES];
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
	struct consumer_group *c = consumer_group(m->base.group);

	for (size_t i = 0; i < a->count && !group_is_share(m->base.group); i++) {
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
	struct consumer_group *c = consumer_group(m->base.group);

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
	owners_remove(m, &m->assigned);
	owners_remove(m, &m->revoking);
	assignment_fini(&m->assigned);
	assignment_fini(&m->revoking);
	m->base.epoch = progress->epoch;
	m->base.previous_epoch = progress->previous_epoch;
	m->base.state = progress->state;
	m->assigned = assignment_copy(&progress->assigned);
	m->revoking = assignment_copy(&progress->revoking);
	owners_add(m, &m->assigned);
	owners_add(m, &m->revoking);
}

struct assignment consumer_has(const struct consumer_member *m, struct arena *arena)
{
	const struct assignment *parts[] = {&m->assigned, &m->revoking};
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
	return consumer_member_of(roster_member(g, id));
}

struct consumer_member *consumer_static_member(const struct group *g, struct str instance_id)
{
	return consumer_member_of(roster_static_member(g, instance_id));
}

void consumer_member_set(struct consumer_member *m,
			 const struct consumer_group_member_metadata_value *metadata)
{
	roster_member_reset(&m->base, metadata->instance_id, metadata->rebalance_timeout_ms);
	wire_copy(&consumer_group_member_metadata_value_struct, &m->base.metadata_arena,
		  &m->metadata, metadata);
	m->base.client_id = m->metadata.client_id;
	m->base.client_host = m->metadata.client_host;
	m->base.is_classic = metadata->classic_member_metadata != NULL;
	if (m->base.is_classic)
		m->base.classic_session_timeout_ms =
			metadata->classic_member_metadata->session_timeout_ms;
}

static int member_order(const void *a, const void *b)
{
	const struct consumer_member *x = *(const struct consumer_member *const *)a;
	const struct consumer_member *y = *(const struct consumer_member *const *)b;
	struct str xi = x->metadata.instance_id, yi = y->metadata.instance_id;

	if (str_is_null(xi) != str_is_null(yi))
		return str_is_null(xi) ? 1 : -1;
	/* All members of a share group have the empty instance id. */
	return str_is_null(xi) || str_eq(xi, yi) ? str_cmp(x->base.id, y->base.id)
						 : str_cmp(xi, yi);
}

struct consumer_member **consumer_members(const struct group *g, struct arena *arena)
{
	size_t count = g->roster->members.count;
	struct consumer_member **members =
		arena_array(arena, count + 1, sizeof(struct consumer_member *));
	struct consumer_member *m, **next = members;

	MAP_FOREACH (&g->roster->members, m, struct consumer_member, base.by_id)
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

/* ---- Operations ------------------------------------------------------------------------------ */

static struct roster *consumer_group_new(void)
{
	struct consumer_group *c = xcalloc(1, sizeof(*c));

	map_init(&c->owners);
	map_init(&c->patterns);
	return &c->base;
}

static void consumer_group_free(struct roster *roster)
{
	struct consumer_group *c = CONTAINER_OF(roster, struct consumer_group, base);
	struct topic_pattern *p;

	MAP_FOREACH (&c->patterns, p, struct topic_pattern, by_text)
		consumer_pattern_free(c, p);
	assert(c->owners.count == 0);
	share_states_free(c->states);
	map_fini(&c->owners);
	map_fini(&c->patterns);
	free(c);
}

static struct roster_member *consumer_member_new(void)
{
	struct consumer_member *m = xcalloc(1, sizeof(*m));

	consumer_metadata_init(&m->metadata);
	return &m->base;
}

static void consumer_member_free(struct roster_member *base)
{
	struct consumer_member *m = consumer_member_of(base);

	consumer_set_progress(m, &(struct member_progress){0});
	assignment_fini(&m->target);
	free(m);
}

static bool consumer_has_other_records(const struct group *g)
{
	const struct consumer_group *c = consumer_group(g);

	return c->has_partition_metadata || c->states || c->patterns.count > 0;
}

static struct str *consumer_topics(const struct group *g, struct arena *arena, size_t *count)
{
	return consumer_topic_names(g, NULL, arena, count);
}

static bool consumer_is_assigned(const struct roster_member *m, const void *owned)
{
	return assignment_contains(&consumer_member_of(m)->assigned, owned);
}

static bool consumer_has_held(const struct roster_member *base, struct str name, int32_t partition,
			      int32_t member_epoch)
{
	const struct consumer_member *m = consumer_member_of(base);
	const struct image_topic *topic =
		image_topic_by_name(base->group->gp->gc->base.shard->image, name);
	const struct assigned_partition *p;

	if (!topic)
		return false;
	p = assignment_find(&m->assigned, topic->id, partition);
	if (!p)
		p = assignment_find(&m->revoking, topic->id, partition);
	return p && p->epoch <= member_epoch;
}

const struct roster_ops consumer_ops = {
	.name = "consumer",
	.title = "Consumer",
	.size_max = CONFIG_GROUP_CONSUMER_MAX_SIZE,
	.session_timeout = GROUP_CONFIG_CONSUMER_SESSION_TIMEOUT_MS,
	.assignment_interval = GROUP_CONFIG_CONSUMER_ASSIGNMENT_INTERVAL_MS,
	.keys[ROSTER_MEMBER] = &consumer_group_member_metadata_key_desc,
	.keys[ROSTER_TARGET] = &consumer_group_target_assignment_member_key_desc,
	.keys[ROSTER_PROGRESS] = &consumer_group_current_member_assignment_key_desc,
	.keys[ROSTER_GROUP] = &consumer_group_metadata_key_desc,
	.keys[ROSTER_TARGET_EPOCH] = &consumer_group_target_assignment_metadata_key_desc,
	.keys[ROSTER_OTHER] = &consumer_group_partition_metadata_key_desc,
	.keys[ROSTER_OTHER + 1] = &consumer_group_regular_expression_key_desc,
	.group_new = consumer_group_new,
	.group_free = consumer_group_free,
	.member_new = consumer_member_new,
	.member_free = consumer_member_free,
	.replay_member = consumer_replay_member,
	.replay_group = consumer_replay_group,
	.has_other_records = consumer_has_other_records,
	.write_away = consumer_write_away,
	.write_removal = consumer_write_removal,
	.write_end = consumer_write_end,
	.downgrade = consumer_give_back,
	.state_name = roster_reconciliation_state,
	.topics = consumer_topics,
	.is_assigned = consumer_is_assigned,
	.has_held = consumer_has_held,
};

/* Members of a share group never wait for each other. */
static const char *share_state_name(const struct group *g UNUSED)
{
	return "Stable";
}

const struct roster_ops share_ops = {
	.name = "share",
	.title = "Share",
	.size_max = CONFIG_GROUP_SHARE_MAX_SIZE,
	.session_timeout = GROUP_CONFIG_SHARE_SESSION_TIMEOUT_MS,
	.assignment_interval = GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL_MS,
	.keys[ROSTER_MEMBER] = &share_group_member_metadata_key_desc,
	.keys[ROSTER_TARGET] = &share_group_target_assignment_member_key_desc,
	.keys[ROSTER_PROGRESS] = &share_group_current_member_assignment_key_desc,
	.keys[ROSTER_GROUP] = &share_group_metadata_key_desc,
	.keys[ROSTER_TARGET_EPOCH] = &share_group_target_assignment_metadata_key_desc,
	.keys[ROSTER_OTHER] = &share_group_state_partition_metadata_key_desc,
	.group_new = consumer_group_new,
	.group_free = consumer_group_free,
	.member_new = consumer_member_new,
	.member_free = consumer_member_free,
	.replay_member = consumer_replay_member,
	.replay_group = consumer_replay_group,
	.has_other_records = consumer_has_other_records,
	.write_removal = consumer_write_removal,
	.write_end = consumer_write_end,
	.state_name = share_state_name,
	.topics = consumer_topics,
};
