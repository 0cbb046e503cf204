/* Finding topics, partitions and segments by their keys. Other objects are ignored. */
#include "tiered/tiered_int.h"

#include "base/mem.h"
#include "base/order.h"

/* Collects an array from one level of keys. */
struct listing {
	struct arena *arena;
	size_t parent_len; /* of the part of each key that precedes the level */
	size_t item_bytes;
	void *items;
	size_t count, cap;

	struct str topic_name;         /* of topics: the wanted one, or null */
	struct tiered_segment segment; /* of segments: what they have in common */
};

static void listing_add(struct listing *l, const void *item)
{
	l->items = grow_array(l->items, l->count, &l->cap, l->item_bytes);
	memcpy((char *)l->items + l->count++ * l->item_bytes, item, l->item_bytes);
}

/* Gives the array in the arena. */
static void *listing_finish(struct listing *l, size_t *count)
{
	void *items = arena_array(l->arena, l->count + 1, l->item_bytes);

	if (l->count > 0)
		memcpy(items, l->items, l->count * l->item_bytes);
	free(l->items);
	*count = l->count;
	return items;
}

/* The name of a directory, without its slash. */
static struct str listing_directory(const struct listing *l, const char *key)
{
	return (struct str){key + l->parent_len, strlen(key) - l->parent_len - 1};
}

static const char *topic_prefix(const struct tiered_store *store, const struct tiered_topic *topic,
				struct arena *arena)
{
	char id[UUID_TEXT_LEN + 1];

	return arena_printf(arena, "%s%.*s-%s/", store->key_prefix, STR(topic->name),
			    uuid_format(topic->id, id));
}

static int topic_found(void *ctx, const char *key, const struct object_info *info)
{
	struct listing *l = ctx;
	struct tiered_topic topic;

	if (info || !tiered_key_parse_topic(listing_directory(l, key), &topic))
		return 0;
	if (str_is_null(l->topic_name) || str_eq(l->topic_name, topic.name)) {
		topic.name = str_dup(l->arena, topic.name);
		listing_add(l, &topic);
	}
	return 0;
}

int tiered_list_topics(struct tiered_store *store, struct str name, struct arena *arena,
		       struct tiered_topic **out, size_t *count, const struct object_watch *watch,
		       struct err *err)
{
	const char *prefix = arena_printf(arena, "%s%.*s", store->key_prefix, STR(name));
	struct listing l = {.arena = arena,
			    .parent_len = strlen(store->key_prefix),
			    .item_bytes = sizeof(**out),
			    .topic_name = name};
	int rc =
		object_list(store->objects, prefix, OBJECT_LIST_LEVEL, &l, topic_found, watch, err);

	*out = listing_finish(&l, count);
	return rc;
}

static int partition_found(void *ctx, const char *key, const struct object_info *info)
{
	int32_t partition;

	if (!info && tiered_key_parse_partition(listing_directory(ctx, key), &partition))
		listing_add(ctx, &partition);
	return 0;
}

int tiered_list_partitions(struct tiered_store *store, const struct tiered_topic *topic,
			   struct arena *arena, int32_t **out, size_t *count,
			   const struct object_watch *watch, struct err *err)
{
	const char *prefix = topic_prefix(store, topic, arena);
	struct listing l = {
		.arena = arena, .parent_len = strlen(prefix), .item_bytes = sizeof(**out)};
	int rc = object_list(store->objects, prefix, OBJECT_LIST_LEVEL, &l, partition_found, watch,
			     err);

	*out = listing_finish(&l, count);
	qsort(*out, *count, sizeof(**out), int32_order);
	return rc;
}

/* The objects of a segment are adjacent, since their keys differ only in the suffix. */
static int object_found(void *ctx, const char *key, const struct object_info *info)
{
	struct listing *l = ctx;
	struct tiered_entry found = {.segment = l->segment};
	struct tiered_entry *entry =
		l->count ? (struct tiered_entry *)l->items + l->count - 1 : NULL;
	enum tiered_object object;

	if (!info || !tiered_key_parse_object(str_of(key + l->parent_len), &found.segment, &object))
		return 0;
	if (!entry || entry->segment.start_offset != found.segment.start_offset ||
	    !uuid_eq(entry->segment.id, found.segment.id)) {
		listing_add(l, &found);
		entry = (struct tiered_entry *)l->items + l->count - 1;
	}
	entry->is_complete |= object == TIERED_MANIFEST;
	entry->stored_bytes += info->size_bytes;
	entry->modified_ms = MAX(entry->modified_ms, info->modified_ms);
	return 0;
}

int tiered_list_segments(struct tiered_store *store, const struct tiered_topic *topic,
			 int32_t partition, struct arena *arena, struct tiered_entry **out,
			 size_t *count, const struct object_watch *watch, struct err *err)
{
	const char *prefix =
		arena_printf(arena, "%s%d/", topic_prefix(store, topic, arena), partition);
	struct listing l = {
		.arena = arena,
		.parent_len = strlen(prefix),
		.item_bytes = sizeof(**out),
		.segment = {.topic = topic->name, .topic_id = topic->id, .partition = partition},
	};
	int rc = object_list(store->objects, prefix, OBJECT_LIST_LEVEL, &l, object_found, watch,
			     err);

	*out = listing_finish(&l, count);
	return rc;
}
