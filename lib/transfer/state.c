/* The state topic of a target cluster has one partition. Besides the chunks of offset_map.h, it has
 * a claim for each transactional id: the key is 'R' and that id, the value the run's random id.
 *
 * A run that was fenced cannot tell from the error whether its transaction has timed out or another
 * run has taken over. Each session therefore commits a claim first, and a run that finds a later
 * claim than its own fails instead of fencing back.
 *
 * A run that appends shares its targets with other sources, and must not replace their progress:
 * they would repeat their records. So the target in the keys of its chunks is followed by '/' and
 * the origin, and runs of other origins ignore these chunks.
 *
 * A placement has the key 'G', the partition (int32), the target as in the key of a chunk, '/' and
 * the group; its value is the offset (int64).
 *
 * A roster lists the partitions that the runs of one scope have seen. Any other was created since,
 * and began at offset 0. The key is 'T' and the scope. The value is a count (int64) and, sorted, an
 * entry for each topic: the CRC-32C of its origin and its partition count (both int32). */
#include "transfer/transfer_int.h"

#include "base/affix.h"
#include "base/mem.h"
#include "client/admin/admin.h"

#define POLL_MS 1000
#define CLAIM_TAG 'R'
#define PLACEMENT_TAG 'G'
#define PLACEMENT_PREFIX_BYTES 5
#define ROSTER_TAG 'T'
#define ROSTER_CRC_BYTES 4
#define ROSTER_ENTRY_BYTES 8

struct scan {
	struct transfer *transfer;
	int (*visit)(void *ctx, struct part_state *part, const struct offset_state *state,
		     struct str origin, struct err *err);
	void (*visit_placement)(void *ctx, const struct placement *);
	void *ctx;
	bool is_of_source; /* it reads the source cluster's state topic */
	bool is_taken_over;
};

bool transfer_is_state_topic(struct str name)
{
	return str_ends_with(name, STR_LIT(TRANSFER_STATE_TOPIC));
}

int transfer_need_rights(struct rights *rights, struct client *to, struct str topic,
			 const char *transactional_id, struct err *err)
{
	struct metadata_response *m;
	int rc;

	rights_need(rights, ACL_TOPIC, topic, ACL_READ);
	if (!transactional_id)
		return 0;
	rights_need(rights, ACL_TOPIC, topic, ACL_WRITE);
	rights_need(rights, ACL_TRANSACTIONAL_ID, str_of(transactional_id), ACL_WRITE);
	rc = admin_metadata(to, &topic, 1, rights->arena, &m, err);
	if (rc == 0 && m->topics_count == 1 && m->topics[0].error_code)
		rights_need(rights, ACL_TOPIC, topic, ACL_CREATE);
	return rc;
}

int state_missing(const struct part_state *part, struct err *err)
{
	return err_set(err, E_CORRUPT,
		       "topic " TRANSFER_STATE_TOPIC
		       " lacks a part of the offset mapping of %.*s-%d",
		       STR(part->pub.topic->target_name), part->pub.index);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static bool key_is(struct slice key, uint8_t tag, const char *name)
{
	return name && key.len > 0 && key.data[0] == tag &&
	       str_is((struct str){(const char *)key.data + 1, key.len - 1}, name);
}

static void roster_entry(uint8_t *out, const struct transfer_topic *topic)
{
	put_be32(out, crc32c(topic->origin.data, topic->origin.len));
}

static int roster_order(const void *a, const void *b)
{
	return memcmp(a, b, ROSTER_CRC_BYTES);
}

static void scan_roster(struct transfer *t, struct slice value)
{
	uint8_t entry[ROSTER_ENTRY_BYTES];

	if (value.len < sizeof(entry) || be64(value.data) >= value.len / sizeof(entry))
		return;
	t->sink.has_roster = true;
	for (size_t i = 0; i < t->topic_count; i++) {
		const uint8_t *found;

		roster_entry(entry, t->topics[i]);
		found = bsearch(entry, value.data + sizeof(entry), (size_t)be64(value.data),
				sizeof(entry), roster_order);
		topic_of(t->topics[i])->roster_part_count =
			found ? (int32_t)be32(found + ROSTER_CRC_BYTES) : 0;
	}
}

/* NULL: it is not in the plan. */
static const struct topic *scan_topic(const struct scan *scan, struct str identity)
{
	struct map_node *node =
		map_get(&scan->transfer->sink.by_identity, identity.data, identity.len);

	return node ? CONTAINER_OF(node, struct topic, by_identity) : NULL;
}

static void scan_placement(const struct scan *scan, const struct record *r)
{
	const char *key = (const char *)r->key.data, *target, *slash;
	const struct topic *topic;
	uint32_t partition;

	if (r->key.len <= PLACEMENT_PREFIX_BYTES || key[0] != PLACEMENT_TAG ||
	    r->value.len != sizeof(int64_t))
		return;
	partition = be32(r->key.data + 1);
	target = key + PLACEMENT_PREFIX_BYTES;
	slash = memchr(target, '/', r->key.len - PLACEMENT_PREFIX_BYTES);
	topic = slash ? scan_topic(scan, (struct str){target, (size_t)(slash - target)}) : NULL;
	if (!topic || partition >= (uint32_t)topic->pub.part_count)
		return;
	scan->visit_placement(scan->ctx,
			      &(struct placement){
				      .part = part_of(topic->pub.parts[partition]),
				      .group = {slash + 1, r->key.len - (size_t)(slash + 1 - key)},
				      .offset = (int64_t)be64(r->value.data),
			      });
}

/* The target in the key of a chunk, without the origin that an append adds. */
static struct str target_identity(struct str target)
{
	const char *slash = memchr(target.data, '/', target.len);

	return slash ? (struct str){target.data, (size_t)(slash - target.data)} : target;
}

/* The topic of a chunk's target, or NULL if the scan ignores the chunk. */
static const struct topic *scan_chunk_topic(const struct scan *scan, struct str target)
{
	const struct str identity = target_identity(target);
	const struct topic *topic = scan_topic(scan, identity);

	if (!topic || identity.len == target.len || scan->is_of_source)
		return topic;

	const struct str origin = {target.data + identity.len + 1, target.len - identity.len - 1};

	return str_eq(origin, topic->pub.origin) ? topic : NULL;
}

static int scan_record(void *ctx, const struct record *r, struct err *err)
{
	struct scan *scan = ctx;
	struct sink *s = &scan->transfer->sink;
	struct str target = offset_state_target(r->key), origin;
	const struct topic *topic;
	struct offset_state state;
	struct part_state *part;
	int rc;

	if (key_is(r->key, ROSTER_TAG, scan->transfer->options.scope))
		scan_roster(scan->transfer, r->value);
	if (key_is(r->key, CLAIM_TAG, scan->transfer->options.transactional_id))
		scan->is_taken_over = r->value.len != sizeof(s->run_id.bytes) ||
				      memcmp(r->value.data, s->run_id.bytes, r->value.len) != 0;
	if (scan->visit_placement)
		scan_placement(scan, r);
	if (!scan->visit || str_is_null(target) || !r->value.data)
		return 0;
	topic = scan_chunk_topic(scan, target);
	if (!topic)
		return 0;
	rc = offset_state_parse(&state, &origin, r->key, r->value);
	if (rc < 0)
		return err_set(err, rc,
			       "the progress of topic '%.*s' in " TRANSFER_STATE_TOPIC " %s",
			       STR(topic->pub.target_name),
			       rc == E_UNSUPPORTED ? "was written by a later release of kavka"
						   : "is corrupt");
	if (state.partition >= topic->pub.part_count)
		return 0;
	part = part_of(topic->pub.parts[state.partition]);
	/* Until compaction removes them, the chunks from before a restart are still there. */
	if (!scan->is_of_source && state.chunk.number < part->target.state.first_number)
		return 0;
	part->target.committed_ms = r->timestamp;
	return scan->visit(scan->ctx, part, &state, origin, err);
}

typedef int state_record_fn(void *ctx, const struct record *r, struct err *err);

static int state_read(struct client *client, struct span *span, state_record_fn *take, void *ctx,
		      struct err *err)
{
	struct reader reader;
	struct relay relay;
	int rc = reader_init(&reader, client, err);

	relay_init(&relay);
	if (rc == 0)
		rc = reader_assign(&reader, span, 1, err);
	while (rc == 0 && reader.left_count > 0) {
		struct reading reading;
		struct record_iter it;
		struct record record;

		rc = reader_next(&reader, POLL_MS, &reading, err);
		if (rc <= 0 || !reading.batch.data) {
			rc = MIN(rc, 0);
			continue;
		}
		rc = relay_open(&relay, &reading.batch, &it, err);
		while (rc == 0) {
			rc = relay_next(&it, &record, err);
			if (rc <= 0)
				break;
			rc = record.offset < span->offset ? take(ctx, &record, err) : 0;
		}
	}
	relay_fini(&relay);
	reader_fini(&reader);
	return rc;
}

static int scan_from(struct scan *scan, int64_t offset, struct err *err)
{
	const struct transfer *t = scan->transfer;
	struct position end = {.topic = t->options.state_topic};
	struct span span = {.topic = end.topic,
			    .topic_id = t->sink.state_id,
			    .leader_epoch = -1,
			    .offset = offset};
	int rc;

	if (!t->sink.has_state_topic)
		return 0;
	rc = reader_list_offsets(t->options.to, OFFSET_END, true, &end, 1, err);
	/* Our last commit may not be visible yet: its marker follows, or another transaction. */
	span.end_offset = MAX(end.offset, t->sink.state_end_offset);
	/* A single offset after our transaction is its marker, and no claim. */
	if (rc == 0 &&
	    span.end_offset - offset >= (scan->visit || t->options.avoids_transactions ? 1 : 2))
		rc = state_read(t->options.to, &span, scan_record, scan, err);
	if (rc == 0 && scan->is_taken_over && t->sink.has_claimed)
		return err_set(err, E_EXISTS, "another run has taken over (transactional id %s)",
			       t->options.transactional_id);
	return rc;
}

int state_scan(struct transfer *t,
	       int (*visit)(void *ctx, struct part_state *part, const struct offset_state *state,
			    struct str origin, struct err *err),
	       void *ctx, struct err *err)
{
	return scan_from(&(struct scan){.transfer = t, .visit = visit, .ctx = ctx}, 0, err);
}

int state_scan_placements(struct transfer *t, void (*visit)(void *ctx, const struct placement *),
			  void *ctx, struct err *err)
{
	return scan_from(&(struct scan){.transfer = t, .visit_placement = visit, .ctx = ctx}, 0,
			 err);
}

int state_check_claim(struct transfer *t, struct err *err)
{
	if (!t->sink.has_claimed)
		return 0;
	/* Nothing of ours was committed after another run had fenced us. */
	return scan_from(&(struct scan){.transfer = t}, t->sink.state_end_offset, err);
}

/* Reads a state topic for which a run needs no access. 0, whether or not that succeeds, or
 * E_INTERRUPTED. */
static int state_peek(struct client *client, struct uuid id, state_record_fn *take, void *ctx,
		      struct err *err)
{
	struct position end = {.topic = STR_LIT(TRANSFER_STATE_TOPIC)};
	struct span span = {.topic = end.topic, .topic_id = id, .leader_epoch = -1};
	struct err why = {0};
	int rc = reader_list_offsets(client, OFFSET_END, true, &end, 1, &why);

	span.end_offset = end.offset;
	if (rc == 0 && span.end_offset > 0)
		rc = state_read(client, &span, take, ctx, &why);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

static int load_visit(void *ctx UNUSED, struct part_state *part, const struct offset_state *state,
		      struct str origin UNUSED, struct err *err UNUSED)
{
	struct offset_walk walk = {.chunk = &state->chunk};
	struct offset_run run;

	/* Only the first chunk of a mapping has this base. */
	if (state->chunk.base.source == 0 && offset_walk_next(&walk, &run))
		part->pub.loaded_offset = MAX(part->pub.loaded_offset, run.first.target);
	return 0;
}

/* Scans as if the source's topics were the targets, which they have been for those runs. */
int state_find_loads(struct transfer *t, struct err *err)
{
	struct scan scan = {.transfer = t, .visit = load_visit, .is_of_source = true};
	struct sink *s = &t->sink;

	for (size_t i = 0; i < t->part_count; i++)
		t->parts[i]->pub.loaded_offset = -1;
	if (!t->source_has_state)
		return 0;
	map_fini(&s->by_identity);
	map_init(&s->by_identity);
	for (size_t i = 0; i < t->topic_count; i++) {
		struct topic *topic = topic_of(t->topics[i]);
		struct str key =
			topic_identity(&t->session_arena, NULL, topic->pub.name, topic->pub.id);

		map_put(&s->by_identity, &topic->by_identity, key.data, key.len);
	}
	return state_peek(t->options.from, t->source_state_id, scan_record, &scan, err);
}

struct lineage {
	struct str identity, origin;
	bool is_found;
};

static int lineage_take(void *ctx, const struct record *r, struct err *err UNUSED)
{
	struct lineage *lineage = ctx;
	struct str target = offset_state_target(r->key), origin;
	struct offset_state state;

	if (str_is_null(target) || !r->value.data ||
	    !str_eq(target_identity(target), lineage->identity) ||
	    offset_state_parse(&state, &origin, r->key, r->value) < 0)
		return 0;
	/* A later generation in a backup has a suffix. */
	origin.len = MIN(origin.len, lineage->origin.len);
	lineage->is_found |= state.chunk.end.source > 0 && str_eq(origin, lineage->origin);
	return 0;
}

int transfer_is_copy_of(struct client *client, struct str name, struct uuid id, struct str origin,
			struct err *err)
{
	const struct str state_name = STR_LIT(TRANSFER_STATE_TOPIC);
	struct lineage lineage = {.origin = origin};
	struct arena arena;
	struct transfer_plan plan;
	int rc;

	arena_init(&arena);
	lineage.identity = topic_identity(&arena, NULL, name, id);
	rc = planner_list(client, &state_name, &arena, &plan, err);
	if (rc == 0 && plan.count == 1 && !plan.topics[0].error)
		rc = state_peek(client, plan.topics[0].id, lineage_take, &lineage, err);
	arena_fini(&arena);
	return rc < 0 ? rc : lineage.is_found;
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* Sends s->key with s->value, or as a tombstone if that is empty, and empties both. */
static int state_send(struct sink *s, struct err *err)
{
	const struct producer_record record = {
		.topic = CONTAINER_OF(s, struct transfer, sink)->options.state_topic,
		.timestamp = NO_TIMESTAMP,
		.key = {.data = s->key.data, .len = s->key.len},
		.value = {.data = s->value.len ? s->value.data : NULL, .len = s->value.len},
	};
	int rc = producer_send_wait(s->producer, &record, err);

	out_reset(&s->key);
	out_reset(&s->value);
	return rc;
}

int state_claim(struct transfer *t, struct err *err)
{
	struct sink *s = &t->sink;

	out_byte(&s->key, CLAIM_TAG);
	out_text(&s->key, t->options.transactional_id);
	out_bytes(&s->value, s->run_id.bytes, sizeof(s->run_id.bytes));
	return state_send(s, err);
}

int state_save_roster(struct transfer *t, struct err *err)
{
	uint8_t (*entries)[ROSTER_ENTRY_BYTES] = xcalloc(t->topic_count + 1, sizeof(*entries));
	struct sink *s = &t->sink;
	size_t count = t->topic_count;

	for (size_t i = 0; i < count; i++) {
		const struct topic *topic = topic_of(t->topics[i]);
		int32_t part_count = topic->pub.part_count;

		/* A new partition stays so until its losses are committed. */
		if (s->has_roster && topic->pub.failure)
			part_count = topic->roster_part_count;
		roster_entry(entries[i + 1], &topic->pub);
		put_be32(entries[i + 1] + ROSTER_CRC_BYTES, (uint32_t)part_count);
	}
	put_be64(entries[0], count);
	qsort(entries + 1, count, sizeof(*entries), roster_order);
	out_byte(&s->key, ROSTER_TAG);
	out_text(&s->key, t->options.scope);
	out_bytes(&s->value, entries, (count + 1) * sizeof(*entries));
	free(entries);
	return state_send(s, err);
}

int state_place(struct transfer *t, const struct placement *placement, struct err *err)
{
	struct str target = topic_of(placement->part->pub.topic)->identity;
	uint8_t prefix[PLACEMENT_PREFIX_BYTES] = {PLACEMENT_TAG}, offset[sizeof(int64_t)];
	struct sink *s = &t->sink;

	put_be32(prefix + 1, (uint32_t)placement->part->pub.index);
	put_be64(offset, (uint64_t)placement->offset);
	out_bytes(&s->key, prefix, sizeof(prefix));
	out_bytes(&s->key, target.data, target.len);
	out_byte(&s->key, '/');
	out_bytes(&s->key, placement->group.data, placement->group.len);
	out_bytes(&s->value, offset, sizeof(offset));
	return state_send(s, err);
}

static void state_put_chunk_key(struct transfer *t, const struct part_state *part, int64_t number)
{
	const struct topic *topic = topic_of(part->pub.topic);

	offset_state_key(&t->sink.key, topic->identity, part->pub.index, number);
	if (!t->options.appends)
		return;
	out_byte(&t->sink.key, '/');
	out_bytes(&t->sink.key, topic->pub.origin.data, topic->pub.origin.len);
}

static int state_write(struct transfer *t, struct part_state *part, bool is_sealed, struct err *err)
{
	const struct topic *topic = topic_of(part->pub.topic);
	struct offset_state *state = &part->target.state;

	state->is_sealed = is_sealed;
	state->next_offset = MAX(part->pub.next_offset, state->chunk.end.source);
	state->leader_epoch = part->pub.leader_epoch;
	state_put_chunk_key(t, part, state->chunk.number);
	offset_state_value(&t->sink.value, state, topic->pub.origin);
	return state_send(&t->sink, err);
}

int state_seal(struct transfer *t, struct part_state *part, struct err *err)
{
	int rc = state_write(t, part, true, err);

	offset_chunk_roll(&part->target.state.chunk);
	return rc;
}

int state_save(struct transfer *t, struct part_state *part, struct err *err)
{
	struct target_part *target = &part->target;
	int rc = 0;

	while (rc == 0 && target->state.first_number < target->needed_number) {
		state_put_chunk_key(t, part, target->state.first_number++);
		target->state.floor = target->needed_floor;
		rc = state_send(&t->sink, err);
	}
	target->has_state = true;
	return rc < 0 ? rc : state_write(t, part, false, err);
}
