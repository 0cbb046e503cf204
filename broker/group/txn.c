/* Offsets in open transactions. */
#include "group/group_int.h"

#include "base/fault.h"
#include "base/mem.h"

struct txn_offset {
	struct list_node link;
	struct str group_id, topic;
	int32_t partition;
	struct group_offset_value value;
	int64_t record_offset;
	char text[];		/* group id, topic, metadata */
};

struct group_txn {
	struct map_node by_producer;
	int64_t producer_id;
	struct list_node offsets;
};

static struct group_txn *group_txn_find(const struct group_partition *gp, int64_t producer_id)
{
	struct map_node *n = map_get(&gp->txns, &producer_id, sizeof(producer_id));

	return n ? CONTAINER_OF(n, struct group_txn, by_producer) : NULL;
}

/* ---- Which offsets are open: txn.c's own count of them ---- */

struct open_offset {
	struct map_node node;
	unsigned count;
	uint8_t key[]; /* partition, length of the group's id, id, topic */
};

static void open_key(struct out *key, struct str group_id, struct str topic, int32_t partition)
{
	uint8_t numbers[8];

	out_init(key, SIZE_MAX / 2);
	put_be32(numbers, (uint32_t)partition);
	put_be32(numbers + 4, (uint32_t)group_id.len);
	out_bytes(key, numbers, sizeof(numbers));
	out_bytes(key, group_id.data, group_id.len);
	out_bytes(key, topic.data, topic.len);
}

static struct open_offset *open_find(const struct group_partition *gp, const struct out *key)
{
	struct map_node *n = map_get(&gp->open_offsets, key->data, key->len);

	return n ? CONTAINER_OF(n, struct open_offset, node) : NULL;
}

static void open_count(struct group_partition *gp, struct str group_id, struct str topic,
		       int32_t partition, int by)
{
	struct open_offset *o;
	struct out key;

	open_key(&key, group_id, topic, partition);
	o = open_find(gp, &key);
	if (!o) {
		o = xcalloc(1, sizeof(*o) + key.len);
		memcpy(o->key, key.data, key.len);
		map_put(&gp->open_offsets, &o->node, o->key, key.len);
	}
	out_fini(&key);
	o->count += (unsigned)by;
	if (o->count > 0)
		return;
	map_remove(&gp->open_offsets, &o->node);
	free(o);
}

/* Also under a null topic, which stands for any. */
static void txn_offset_count(struct group_partition *gp, const struct txn_offset *o, int by)
{
	open_count(gp, o->group_id, o->topic, o->partition, by);
	open_count(gp, o->group_id, STR_NULL, -1, by);
}

static void txn_offset_free(struct group_partition *gp, struct txn_offset *o)
{
	txn_offset_count(gp, o, -1);
	list_remove(&o->link);
	free(o);
}

static void group_txn_free(struct group_partition *gp, struct group_txn *txn)
{
	struct txn_offset *o;

	LIST_FOREACH(&txn->offsets, o, struct txn_offset, link)
		txn_offset_free(gp, o);
	map_remove(&gp->txns, &txn->by_producer);
	free(txn);
}

static bool txn_offset_is_of(const struct txn_offset *o, struct str group_id, struct str topic,
			     int32_t partition)
{
	return str_eq(o->group_id, group_id) &&
	       (str_is_null(topic) || (o->partition == partition && str_eq(o->topic, topic)));
}

static char *text_append(char *to, struct str from)
{
	if (from.len)
		memcpy(to, from.data, from.len);
	return to + from.len;
}

void group_txn_put(struct group_partition *gp, int64_t producer_id, struct str group_id,
		   struct str topic, int32_t partition, const struct group_offset_value *value,
		   int64_t record_offset)
{
	struct group_txn *txn = group_txn_find(gp, producer_id);
	size_t len = group_id.len + topic.len + value->metadata.len;
	struct txn_offset *o, *old;
	char *text;

	if (!txn) {
		txn = xcalloc(1, sizeof(*txn));
		txn->producer_id = producer_id;
		list_init(&txn->offsets);
		map_put(&gp->txns, &txn->by_producer, &txn->producer_id, sizeof(producer_id));
	}
	if (group_txn_is_pending(gp, group_id, topic, partition))
		LIST_FOREACH(&txn->offsets, old, struct txn_offset, link)
			if (txn_offset_is_of(old, group_id, topic, partition))
				txn_offset_free(gp, old);
	o = xcalloc(1, sizeof(*o) + len + 1);
	o->partition = partition;
	o->value = *value;
	o->record_offset = record_offset;
	text = text_append(o->text, group_id);
	o->group_id = (struct str){o->text, group_id.len};
	o->topic = (struct str){text, topic.len};
	text = text_append(text, topic);
	o->value.metadata = (struct str){text, value->metadata.len};
	text_append(text, value->metadata);
	list_push_back(&txn->offsets, &o->link);
	txn_offset_count(gp, o, 1);
}

/* The offset counts now, unless a later record than its own says otherwise. */
static void txn_offset_commit(struct group_partition *gp, const struct txn_offset *o,
			      int64_t valid_offset)
{
	struct group *g = group_find(gp, o->group_id);
	struct group_offset *current;

	if (!g)
		g = group_new(gp, o->group_id);
	current = group_offset(g, o->topic, o->partition);
	if (!current || current->record_offset < o->record_offset)
		group_offset_put(g, o->topic, o->partition, &o->value, o->record_offset,
				 valid_offset);
}

void group_txn_end(struct coordinator_partition *p, int64_t producer_id, bool is_commit,
		   int64_t offset)
{
	struct group_partition *gp = CONTAINER_OF(p, struct group_partition, base);
	struct group_txn *txn = group_txn_find(gp, producer_id);
	struct txn_offset *o;

	if (!txn)
		return;
	LIST_FOREACH(&txn->offsets, o, struct txn_offset, link)
		if (is_commit)
			txn_offset_commit(gp, o, offset);
	group_txn_free(gp, txn);
}

bool group_txn_is_pending(const struct group_partition *gp, struct str group_id, struct str topic,
			  int32_t partition)
{
	struct out key;
	bool is_pending;

	if (gp->open_offsets.count == 0)
		return false;
	open_key(&key, group_id, topic, str_is_null(topic) ? -1 : partition);
	is_pending = open_find(gp, &key) != NULL;
	out_fini(&key);
	return is_pending;
}

void group_txn_forget(struct group_partition *gp, struct str group_id, struct str topic,
		      int32_t partition)
{
	struct group_txn *txn;
	struct txn_offset *o;

	if (!group_txn_is_pending(gp, group_id, topic, partition))
		return;
	MAP_FOREACH(&gp->txns, txn, struct group_txn, by_producer) {
		LIST_FOREACH(&txn->offsets, o, struct txn_offset, link)
			if (txn_offset_is_of(o, group_id, topic, partition))
				txn_offset_free(gp, o);
		if (list_empty(&txn->offsets))
			group_txn_free(gp, txn);
	}
}

void group_txn_write_tombstones(struct coordinator_write *w, const struct group *g)
{
	struct group_txn *txn;
	struct txn_offset *o;

	MAP_FOREACH(&g->gp->txns, txn, struct group_txn, by_producer)
		LIST_FOREACH(&txn->offsets, o, struct txn_offset, link)
			if (txn_offset_is_of(o, g->id, STR_NULL, 0) &&
			    !group_offset(g, o->topic, o->partition))
				group_write_offset_tombstone(w, g->id, o->topic, o->partition);
}

void group_txn_write_topic_tombstones(struct coordinator_write *w, const struct group *g,
				      struct str name, struct uuid id)
{
	struct group_txn *txn;
	struct txn_offset *o;

	if (!group_txn_is_pending(g->gp, g->id, STR_NULL, 0) ||
	    FAULT(pending_offset_outlives_topic))
		return;
	MAP_FOREACH(&g->gp->txns, txn, struct group_txn, by_producer)
		LIST_FOREACH(&txn->offsets, o, struct txn_offset, link)
			if (str_eq(o->group_id, g->id) && str_eq(o->topic, name) &&
			    (uuid_is_zero(o->value.topic_id) || uuid_eq(o->value.topic_id, id)))
				group_write_offset_tombstone(w, g->id, name, o->partition);
}

void group_txns_free(struct group_partition *gp)
{
	struct group_txn *txn;

	MAP_FOREACH(&gp->txns, txn, struct group_txn, by_producer)
		group_txn_free(gp, txn);
	map_fini(&gp->txns);
	assert(gp->open_offsets.count == 0);
	map_fini(&gp->open_offsets);
}
