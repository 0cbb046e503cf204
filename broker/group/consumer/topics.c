/* What the members of a consumer group read: topics by name and by pattern, and their hash. */
#include "group/consumer/group.h"

#include "config/assignors.h"
#include "metadata/image.h"

#include <stdlib.h>
#include <xxhash.h>

static int name_order(const void *a, const void *b)
{
	return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static bool names_have(const struct str *names, int32_t count, struct str name)
{
	return count > 0 && bsearch(&name, names, (size_t)count, sizeof(*names), name_order);
}

static bool same_names(const struct consumer_group_member_metadata_value *a,
		       const struct consumer_group_member_metadata_value *b)
{
	if (a->subscribed_topic_names_count != b->subscribed_topic_names_count)
		return false;
	for (int32_t i = 0; i < a->subscribed_topic_names_count; i++)
		if (!str_eq(a->subscribed_topic_names[i], b->subscribed_topic_names[i]))
			return false;
	return true;
}

bool consumer_same_topics(const struct consumer_group_member_metadata_value *a,
			  const struct consumer_group_member_metadata_value *b)
{
	return same_names(a, b) && str_eq(a->subscribed_topic_regex, b->subscribed_topic_regex);
}

bool consumer_reads(const struct consumer_group *c,
		    const struct consumer_group_member_metadata_value *metadata, struct str topic)
{
	const struct topic_pattern *p = consumer_pattern(c, metadata->subscribed_topic_regex);

	return names_have(metadata->subscribed_topic_names, metadata->subscribed_topic_names_count,
			  topic) ||
	       (p && names_have(p->topics, p->topics_count, topic));
}

/* ---- Of the whole group ---------------------------------------------------------------------- */

/* The members' metadata after a change, in no particular order. */
static const struct consumer_group_member_metadata_value **
metadata_after(const struct group *g, const struct consumer_change *change, struct arena *arena,
	       size_t *count)
{
	const struct consumer_group_member_metadata_value **all =
		arena_array(arena, g->consumer->members.count + 1,
			    sizeof(const struct consumer_group_member_metadata_value *));
	const struct consumer_member *m;

	*count = 0;
	MAP_FOREACH (&g->consumer->members, m, struct consumer_member, by_id)
		if (!change || m != change->of)
			all[(*count)++] = &m->metadata;
	if (change && change->to)
		all[(*count)++] = change->to;
	return all;
}

struct names {
	struct arena *arena;
	struct str *items;
	size_t count, cap;
};

static void names_add(struct names *n, const struct str *names, int32_t count)
{
	for (int32_t i = 0; i < count; i++) {
		if (n->count == n->cap) {
			struct str *old = n->items;

			n->cap = MAX(2 * n->cap, 64);
			n->items = arena_array(n->arena, n->cap, sizeof(*n->items));
			if (n->count > 0)
				memcpy(n->items, old, n->count * sizeof(*old));
		}
		n->items[n->count++] = names[i];
	}
}

struct str *consumer_topic_names(const struct group *g, const struct consumer_change *change,
				 struct arena *arena, size_t *count)
{
	struct names names = {.arena = arena};
	size_t member_count, distinct = 0;
	const struct consumer_group_member_metadata_value **members =
		metadata_after(g, change, arena, &member_count);

	for (size_t i = 0; i < member_count; i++) {
		const struct topic_pattern *p =
			consumer_pattern(g->consumer, members[i]->subscribed_topic_regex);

		/* Most groups have members that all read the same. */
		if (i == 0 || !same_names(members[i - 1], members[i]))
			names_add(&names, members[i]->subscribed_topic_names,
				  members[i]->subscribed_topic_names_count);
		if (p && (i == 0 || !str_eq(members[i - 1]->subscribed_topic_regex, p->text)))
			names_add(&names, p->topics, p->topics_count);
	}
	if (names.count > 0)
		qsort(names.items, names.count, sizeof(*names.items), name_order);
	for (size_t i = 0; i < names.count; i++)
		if (distinct == 0 || !str_eq(names.items[distinct - 1], names.items[i]))
			names.items[distinct++] = names.items[i];
	*count = distinct;
	return names.items;
}

/* ---- The hash -------------------------------------------------------------------------------- */

/* As Kafka makes it: Utils.java, computeTopicHash and computeGroupHash. */

static void hash_i64(struct out *o, uint64_t value)
{
	for (int i = 0; i < 8; i++)
		out_byte(o, (uint8_t)(value >> (8 * i)));
}

static void hash_i32(struct out *o, uint32_t value)
{
	for (int i = 0; i < 4; i++)
		out_byte(o, (uint8_t)(value >> (8 * i)));
}

/* UTF-16, then the length. Names of topics are ASCII, and so are those of racks as a rule: another
 * hash than Kafka's costs a group one more epoch when its coordinator changes. */
static void hash_text(struct out *o, struct str text)
{
	for (size_t i = 0; i < text.len; i++) {
		out_byte(o, (uint8_t)text.data[i]);
		out_byte(o, 0);
	}
	hash_i32(o, (uint32_t)text.len);
}

static uint64_t topic_hash(const struct image *image, const struct image_topic *topic,
			   struct arena *arena, struct out *o)
{
	out_reset(o);
	out_byte(o, 0);
	hash_i64(o, be64(topic->id.bytes));
	hash_i64(o, be64(topic->id.bytes + 8));
	hash_text(o, topic->name);
	hash_i32(o, (uint32_t)topic->partition_count);
	for (int32_t i = 0; i < topic->partition_count; i++) {
		struct node_list replicas = topic->partitions[i].replicas;
		struct str *racks = arena_array(arena, replicas.count + 1, sizeof(*racks));
		size_t count = 0;

		for (uint32_t r = 0; r < replicas.count; r++) {
			const struct image_broker *broker = image_broker(image, replicas.ids[r]);

			if (broker && !str_is_null(broker->rack))
				racks[count++] = broker->rack;
		}
		qsort(racks, count, sizeof(*racks), name_order);
		hash_i32(o, (uint32_t)i);
		for (size_t r = 0; r < count; r++) {
			hash_i32(o, (uint32_t)racks[r].len);
			hash_text(o, racks[r]);
		}
	}
	return XXH3_64bits(o->data, o->len);
}

int64_t group_topics_hash(const struct image *image, const struct str *names, size_t count)
{
	struct out topic_bytes, hashes;
	struct arena arena;
	int64_t hash;

	arena_init(&arena);
	out_init(&topic_bytes, SIZE_MAX / 2);
	out_init(&hashes, SIZE_MAX / 2);
	for (size_t i = 0; i < count; i++) {
		const struct image_topic *topic = image_topic_by_name(image, names[i]);

		if (topic)
			hash_i64(&hashes, topic_hash(image, topic, &arena, &topic_bytes));
	}
	hash = hashes.len ? (int64_t)XXH3_64bits(hashes.data, hashes.len) : 0;
	out_fini(&topic_bytes);
	out_fini(&hashes);
	arena_fini(&arena);
	return hash;
}

int64_t consumer_metadata_hash(const struct group *g, const struct consumer_change *change)
{
	struct arena arena;
	struct str *names;
	size_t count;
	int64_t hash;

	arena_init(&arena);
	names = consumer_topic_names(g, change, &arena, &count);
	hash = group_topics_hash(g->gp->gc->base.shard->image, names, count);
	arena_fini(&arena);
	return hash;
}

/* ---- The assignor ---------------------------------------------------------------------------- */

struct str consumer_assignor_name(const struct group *g, const struct consumer_change *change)
{
	size_t name_count, member_count, best_votes = 0;
	const char *const *names = config_list(g->gp->gc->base.shard->config,
					       CONFIG_GROUP_CONSUMER_ASSIGNORS, &name_count);
	const struct consumer_group_member_metadata_value **members;
	struct str best = STR_NULL;
	struct arena arena;

	arena_init(&arena);
	members = metadata_after(g, change, &arena, &member_count);
	for (size_t n = 0; n < name_count; n++) {
		struct str name =
			str_of(config_assignor_name(CONFIG_GROUP_CONSUMER_ASSIGNORS, names[n]));
		size_t votes = 0;

		for (size_t i = 0; i < member_count; i++)
			votes += str_eq(members[i]->server_assignor, name);
		if (str_is_null(best) || votes > best_votes) {
			best = name;
			best_votes = votes;
		}
	}
	arena_fini(&arena);
	return str_is_null(best) ? STR_LIT("uniform") : best;
}
