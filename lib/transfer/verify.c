/* The mapping is read in waves of bounded size. For each wave, the partitions that it touches are
 * compared one after the other, with a cursor on each side. Orphans are settled as the cursors
 * move on; when there are too many, or the wave ends, the cursors read ahead and come back.
 *
 * Small partitions would cost a round trip each, so many are prefetched together. A cursor replays
 * what was prefetched for its partition, and fetches the rest itself. */
#include "transfer/verify.h"

#include "base/clock.h"
#include "base/mem.h"
#include "transfer/targets.h"
#include "transfer/transfer_int.h"

#define POLL_MS 200
#define WAVE_BYTES_MAX ((size_t)8 * 1024 * 1024)
/* About 60 bytes each. */
#define ORPHANS_MAX 500000
#define LAG "min.compaction.lag.ms"
/* On each side. Partitions are chosen to fill half of it, by the record sizes seen so far. */
#define PREFETCH_BYTES_MAX ((size_t)8 * 1024 * 1024)
#define PREFETCH_PARTS_MAX ((size_t)1000)
#define RECORD_BYTES_GUESS 256
#define RECENT_MS 60000

struct prefetched {
	struct prefetched *next;
	struct reading reading;
	int64_t next_offset;
};

struct prefetch_queue {
	struct prefetched *first, *last;
};

/* The committed records of a range of one partition. */
struct cursor {
	struct reader reader;
	struct relay relay;
	struct span span;
	struct record_iter it;
	bool in_batch;
	int64_t first_offset;     /* of the batch, that is meant */
	int64_t log_start_offset; /* as last seen */
	struct record record;     /* its offset is INT64_MAX at the end */
	struct map orphans;
	bool is_ahead;
	const struct prefetched *replay; /* while there is any, the reader is unassigned */
};

/* A record that the other side lacks, which is a difference unless its key comes again. */
struct orphan {
	struct map_node node;
	uint64_t key_hash;
	int64_t offset;
};

struct topic_check {
	struct verify_result *result;
	bool is_source_compacted, is_target_compacted;
	int64_t lag_ms;     /* the source's min.compaction.lag.ms */
	int64_t expired_ms; /* the retention of both sides may delete the records before it */
};

struct held_chunk {
	struct held_chunk *next;
	struct offset_chunk chunk;
};

struct part_check {
	const struct topic_check *topic;
	struct held_chunk *first, *last; /* of this wave */
	int64_t next_number;             /* of the chunk that must come next */
	struct offset_pair done;         /* everything before it is compared */
	struct prefetch_queue source, target;
};

struct verifying {
	struct transfer *transfer;
	struct arena arena, wave, prefetch;
	int64_t record_bytes;      /* the average in the last prefetch */
	struct part_check *checks; /* by part->number */
	int64_t *target_ends;
	struct cursor source, target;
	struct transfer_totals totals;
	struct part_state *part; /* at hand */
};

/* ---- Cursors --------------------------------------------------------------------------------- */

/* As reader_next(). */
static int cursor_replay(struct cursor *c, struct reading *out, struct err *err)
{
	int rc = 0;

	*out = c->replay->reading;
	c->span.offset = c->replay->next_offset;
	c->replay = c->replay->next;
	if (!c->replay)
		rc = reader_assign(&c->reader, &c->span, 1, err);
	return rc < 0 ? rc : 1;
}

static int cursor_read(struct verifying *v, struct cursor *c, struct err *err)
{
	const struct transfer_options *options = &v->transfer->options;
	struct reading r;
	int rc = c->replay ? cursor_replay(c, &r, err) : reader_next(&c->reader, POLL_MS, &r, err);

	if (rc > 0 && c == &v->source && !c->is_ahead)
		v->totals.done_offsets += c->span.offset - r.first_offset;
	if (options->progress)
		options->progress(options->ctx, &v->totals);
	if (rc <= 0)
		return rc;
	c->first_offset = r.first_offset;
	c->log_start_offset = MAX(c->log_start_offset, r.log_start_offset);
	c->in_batch = r.batch.data != NULL;
	return c->in_batch ? relay_open(&c->relay, &r.batch, &c->it, err) : 0;
}

static int cursor_next(struct verifying *v, struct cursor *c, struct err *err)
{
	int rc = 0;

	while (rc >= 0 && (c->in_batch || c->replay || c->reader.left_count > 0)) {
		if (!c->in_batch) {
			rc = cursor_read(v, c, err);
			continue;
		}
		rc = relay_next(&c->it, &c->record, err);
		c->in_batch = rc > 0 && c->record.offset < c->span.offset;
		if (c->in_batch && c->record.offset >= c->first_offset)
			return 0;
	}
	c->record.offset = INT64_MAX;
	return MIN(rc, 0);
}

/* Moves to the first record of another range of the same partition. `replay` is NULL, or was
 * prefetched from the start of this range. */
static int cursor_move(struct verifying *v, struct cursor *c, struct transfer_range range,
		       const struct prefetched *replay, struct err *err)
{
	int rc;

	c->span.leader_epoch = -1;
	c->span.offset = MAX(range.first_offset, c->log_start_offset);
	c->span.end_offset = range.end_offset;
	c->in_batch = false;
	c->replay = replay;
	rc = reader_assign(&c->reader, &c->span, replay ? 0 : 1, err);
	return rc < 0 ? rc : cursor_next(v, c, err);
}

/* ---- Counting -------------------------------------------------------------------------------- */

static void verify_tally(const struct verifying *v, enum verify_kind kind, int64_t offset)
{
	struct verify_result *result = v->checks[v->part->number].topic->result;
	bool is_earlier = kind == result->first_kind && offset < result->first_offset &&
			  v->part->pub.index == result->first_partition;

	result->counts[kind]++;
	if (kind >= VERIFY_PENDING && (result->first_kind == VERIFY_EQUAL || is_earlier)) {
		result->first_kind = kind;
		result->first_partition = v->part->pub.index;
		result->first_offset = offset;
	}
}

/* The cursor's record accounts for the orphan with its key, if there is one. */
static void verify_supersede(const struct verifying *v, struct cursor *c)
{
	struct map *orphans = &c->orphans;
	struct map_node *node;
	uint64_t key_hash;

	if (orphans->count == 0 || !c->record.key.data)
		return;
	key_hash = hash_bytes(c->record.key.data, c->record.key.len);
	node = map_get(orphans, &key_hash, sizeof(key_hash));
	if (!node)
		return;
	map_remove(orphans, node);
	free(CONTAINER_OF(node, struct orphan, node));
	verify_tally(v, VERIFY_REMOVED, c->record.offset);
}

/* Counts the cursor's record, and moves on. */
static int verify_count(struct verifying *v, struct cursor *c, enum verify_kind kind,
			struct err *err)
{
	verify_supersede(v, c);
	verify_tally(v, kind, c->record.offset);
	return cursor_next(v, c, err);
}

/* Looks for the keys of the orphans up to `end_offset`, and returns to the cursor's record. */
static int verify_read_ahead(struct verifying *v, struct cursor *c, int64_t end_offset,
			     struct err *err)
{
	const struct transfer_range rest = {MIN(c->record.offset, c->span.end_offset),
					    c->span.end_offset};
	int rc;

	if (c->orphans.count == 0 || rest.first_offset >= end_offset)
		return 0;
	/* The rest of this batch will be counted again. */
	if (c == &v->source)
		v->totals.done_offsets -= c->span.offset - rest.first_offset;
	c->is_ahead = true;
	rc = cursor_move(v, c, (struct transfer_range){rest.first_offset, end_offset}, NULL, err);
	while (rc == 0 && c->orphans.count > 0 && c->record.offset < end_offset) {
		verify_supersede(v, c);
		rc = cursor_next(v, c, err);
	}
	c->is_ahead = false;
	return rc < 0 ? rc : cursor_move(v, c, rest, NULL, err);
}

static void verify_count_orphans(const struct verifying *v, struct cursor *c, enum verify_kind kind)
{
	struct orphan *orphan;

	MAP_FOREACH (&c->orphans, orphan, struct orphan, node) {
		verify_tally(v, kind, orphan->offset);
		free(orphan);
	}
	map_fini(&c->orphans);
	map_init(&c->orphans);
}

/* Counts and frees all orphans, also after an error, which `rc` passes through. */
static int verify_settle(struct verifying *v, int rc, struct err *err)
{
	if (rc == 0)
		rc = verify_read_ahead(v, &v->source, v->part->known_end_offset, err);
	if (rc == 0)
		rc = verify_read_ahead(v, &v->target, v->target_ends[v->part->number], err);
	verify_count_orphans(v, &v->source, VERIFY_MISSING);
	verify_count_orphans(v, &v->target, VERIFY_EXTRA);
	return rc;
}

/* Counts a record that compaction may have removed from the other side, and moves on. */
static int verify_compacted(struct verifying *v, struct cursor *c, struct err *err)
{
	struct orphan *orphan;
	int rc;

	/* The log cleaner also drops records without a key. */
	if (!c->record.key.data || !c->record.value.data)
		return verify_count(v, c, VERIFY_REMOVED, err);
	verify_supersede(v, c);
	orphan = xmalloc(sizeof(*orphan));
	*orphan = (struct orphan){.key_hash = hash_bytes(c->record.key.data, c->record.key.len),
				  .offset = c->record.offset};
	map_put(&c->orphans, &orphan->node, &orphan->key_hash, sizeof(orphan->key_hash));
	rc = cursor_next(v, c, err);
	if (v->source.orphans.count + v->target.orphans.count < ORPHANS_MAX)
		return rc;
	return verify_settle(v, rc, err);
}

/* ---- Records --------------------------------------------------------------------------------- */

static bool bytes_are_equal(struct slice a, struct slice b)
{
	return !a.data == !b.data && str_eq((struct str){(const char *)a.data, a.len},
					    (struct str){(const char *)b.data, b.len});
}

static bool records_are_equal(const struct record *a, const struct record *b)
{
	const uint8_t *a_pos = NULL, *b_pos = NULL;
	struct record_header x, y;

	if (a->timestamp != b->timestamp || a->header_count != b->header_count ||
	    !bytes_are_equal(a->key, b->key) || !bytes_are_equal(a->value, b->value))
		return false;
	while (record_header_next(a, &a_pos, &x) && record_header_next(b, &b_pos, &y))
		if (!str_eq(x.key, y.key) || !bytes_are_equal(x.value, y.value))
			return false;
	return true;
}

/* Counts the source's record, for which the target has none at `target_offset`. */
static int verify_source_only(struct verifying *v, int64_t target_offset, struct err *err)
{
	const struct topic_check *topic = v->checks[v->part->number].topic;
	int64_t timestamp = v->source.record.timestamp;

	if (target_offset < v->target.log_start_offset && timestamp < topic->expired_ms)
		return verify_count(v, &v->source, VERIFY_REMOVED, err);
	if (topic->is_target_compacted && topic->is_source_compacted &&
	    (topic->lag_ms == 0 || timestamp <= clock_wall_ms() - topic->lag_ms))
		return verify_compacted(v, &v->source, err);
	return verify_count(v, &v->source, VERIFY_MISSING, err);
}

static int verify_target_only(struct verifying *v, int64_t source_offset, struct err *err)
{
	const struct topic_check *topic = v->checks[v->part->number].topic;

	if (source_offset < v->source.log_start_offset)
		return verify_count(v, &v->target, VERIFY_REMOVED, err);
	return topic->is_source_compacted ? verify_compacted(v, &v->target, err)
					  : verify_count(v, &v->target, VERIFY_EXTRA, err);
}

static int verify_pending(struct verifying *v, struct err *err)
{
	if (v->source.record.timestamp > topic_of(v->part->pub.topic)->listing->time_ms - RECENT_MS)
		v->checks[v->part->number].topic->result->has_producers = true;
	return verify_count(v, &v->source, VERIFY_PENDING, err);
}

/* Counts the records before `end`, which the mapping does not have. Replicas are compacted
 * separately, so the one that was copied may have lacked records that this one has. A tombstone
 * among those is a difference, since the target may still have its key. */
static int verify_gap(struct verifying *v, struct offset_pair end, struct err *err)
{
	const struct topic_check *topic = v->checks[v->part->number].topic;
	int rc = 0;

	while (rc == 0 && v->source.record.offset < end.source) {
		if (v->source.record.offset >= v->part->pub.next_offset)
			rc = verify_pending(v, err);
		else if (v->source.record.offset < v->part->target.state.floor.source)
			rc = verify_source_only(v, -1, err);
		else if (topic->is_source_compacted && v->source.record.value.data)
			rc = verify_compacted(v, &v->source, err);
		else
			rc = verify_count(v, &v->source, VERIFY_MISSING, err);
	}
	while (rc == 0 && v->target.record.offset < end.target)
		rc = verify_count(v, &v->target, VERIFY_EXTRA, err);
	return rc;
}

static int verify_run(struct verifying *v, const struct offset_run *run, struct err *err)
{
	int rc = verify_gap(v, run->first, err);

	while (rc == 0) {
		int64_t i = MIN(v->source.record.offset - run->first.source, run->count);
		int64_t j = MIN(v->target.record.offset - run->first.target, run->count);

		if (i < j) {
			rc = verify_source_only(v, run->first.target + i, err);
		} else if (j < i) {
			rc = verify_target_only(v, run->first.source + j, err);
		} else if (i < run->count) {
			bool is_equal = records_are_equal(&v->source.record, &v->target.record);

			verify_supersede(v, &v->target);
			rc = verify_count(v, &v->source, is_equal ? VERIFY_EQUAL : VERIFY_CHANGED,
					  err);
			if (rc == 0)
				rc = cursor_next(v, &v->target, err);
		} else {
			break;
		}
	}
	return rc;
}

/* ---- Prefetching ----------------------------------------------------------------------------- */

/* What is left to compare of a partition's source. The owner is its queue. */
static struct span verify_source_span(struct verifying *v, const struct part_state *part)
{
	const struct topic *topic = topic_of(part->pub.topic);
	struct part_check *check = &v->checks[part->number];

	return (struct span){
		.topic = topic->pub.name,
		.topic_id = topic->pub.id,
		.partition = part->pub.index,
		.leader_epoch = -1,
		.offset = MAX(check->done.source, part->pub.first_offset),
		.end_offset = part->known_end_offset,
		.owner = &check->source,
	};
}

static struct span verify_target_span(struct verifying *v, const struct part_state *part)
{
	const struct topic *topic = topic_of(part->pub.topic);
	struct part_check *check = &v->checks[part->number];

	return (struct span){
		.topic = topic->pub.target_name,
		.topic_id = topic->target_id,
		.partition = part->pub.index,
		.leader_epoch = -1,
		.offset = MAX(check->done.target, part->target.start_offset),
		.end_offset = v->target_ends[part->number],
		.owner = &check->target,
	};
}

static void prefetch_append(struct verifying *v, const struct reading *r)
{
	struct prefetched *item = arena_alloc(&v->prefetch, sizeof(*item));
	struct prefetch_queue *queue = r->span->owner;

	*item = (struct prefetched){.reading = *r, .next_offset = r->span->offset};
	if (r->batch.data)
		item->reading.batch.data =
			arena_memdup(&v->prefetch, r->batch.data, r->batch.size_bytes);
	*(queue->last ? &queue->last->next : &queue->first) = item;
	queue->last = item;
}

/* Fills the queues of the spans until all are read or the memory is used up. */
static int prefetch_spans(struct verifying *v, struct reader *reader, struct span *spans,
			  size_t count, struct err *err)
{
	const struct transfer_options *options = &v->transfer->options;
	int64_t offset_count = 0;
	size_t bytes = 0;
	int rc = reader_assign(reader, spans, count, err);

	while (rc >= 0 && reader->left_count > 0 && bytes < PREFETCH_BYTES_MAX) {
		struct reading r;

		rc = reader_next(reader, POLL_MS, &r, err);
		if (options->progress)
			options->progress(options->ctx, &v->totals);
		if (rc <= 0)
			continue;
		prefetch_append(v, &r);
		bytes += sizeof(struct prefetched) + r.batch.size_bytes;
		offset_count += r.span->offset - r.first_offset;
	}
	if (offset_count > 0)
		v->record_bytes = (int64_t)bytes / offset_count + 1;
	return rc < 0 ? rc : reader_assign(reader, spans, 0, err);
}

/* Prefetches the partitions from *index on that are expected to fit, and advances it by at least
 * one. Frees the previous prefetch. */
static int verify_prefetch(struct verifying *v, size_t *index, struct err *err)
{
	size_t count = 0, count_max = MIN(v->transfer->part_count - *index, PREFETCH_PARTS_MAX);
	int64_t offsets_left = (int64_t)PREFETCH_BYTES_MAX / 2 / v->record_bytes;
	struct span *sources, *targets;
	int rc;

	arena_reset(&v->prefetch);
	sources = arena_array(&v->prefetch, count_max, sizeof(*sources));
	targets = arena_array(&v->prefetch, count_max, sizeof(*targets));
	for (; count < count_max; count++) {
		sources[count] = verify_source_span(v, v->transfer->parts[*index + count]);
		targets[count] = verify_target_span(v, v->transfer->parts[*index + count]);
		offsets_left -= targets[count].end_offset - targets[count].offset;
		if (offsets_left < 0)
			break;
	}
	*index += MAX(count, (size_t)1);
	if (count == 0)
		return 0;
	rc = prefetch_spans(v, &v->source.reader, sources, count, err);
	return rc < 0 ? rc : prefetch_spans(v, &v->target.reader, targets, count, err);
}

/* ---- Waves ----------------------------------------------------------------------------------- */

/* Compares a partition up to `end`, by the chunks that are held. */
static int verify_part(struct verifying *v, struct part_state *part, struct offset_pair end,
		       struct err *err)
{
	struct part_check *check = &v->checks[part->number];
	int rc;

	v->part = part;
	v->source.span = verify_source_span(v, part);
	v->target.span = verify_target_span(v, part);
	v->source.log_start_offset = part->pub.first_offset;
	v->target.log_start_offset = part->target.start_offset;
	rc = cursor_move(v, &v->source, (struct transfer_range){check->done.source, end.source},
			 check->source.first, err);
	if (rc == 0)
		rc = cursor_move(v, &v->target,
				 (struct transfer_range){check->done.target, end.target},
				 check->target.first, err);
	for (const struct held_chunk *held = check->first; rc == 0 && held; held = held->next) {
		struct offset_walk walk = {.chunk = &held->chunk};
		struct offset_run run;

		while (rc == 0 && offset_walk_next(&walk, &run))
			rc = verify_run(v, &run, err);
	}
	check->first = check->last = NULL;
	check->done = end;
	if (rc == 0)
		rc = verify_gap(v, end, err);
	return verify_settle(v, rc, err);
}

static int verify_hold(struct verifying *v, struct part_state *part,
		       const struct offset_chunk *chunk, struct err *err)
{
	struct part_check *check = &v->checks[part->number];
	struct held_chunk *held = arena_alloc(&v->wave, sizeof(*held));

	if (chunk->number != check->next_number++)
		return state_missing(part, err);
	*held = (struct held_chunk){.chunk = *chunk};
	*(check->last ? &check->last->next : &check->first) = held;
	check->last = held;
	return 0;
}

static int verify_visit(void *ctx, struct part_state *part, const struct offset_state *state,
			struct str origin UNUSED, struct err *err)
{
	const struct offset_state *head = &part->target.state;
	struct verifying *v = ctx;
	int rc;

	if (!state->is_sealed || state->chunk.number < head->first_number ||
	    state->chunk.number >= head->chunk.number)
		return 0;
	rc = verify_hold(v, part, &state->chunk, err);
	if (v->wave.total_bytes < WAVE_BYTES_MAX)
		return rc;
	for (size_t i = 0; rc == 0 && i < v->transfer->part_count; i++)
		if (v->checks[i].last)
			rc = verify_part(v, v->transfer->parts[i], v->checks[i].last->chunk.end,
					 err);
	arena_fini(&v->wave);
	arena_init(&v->wave);
	return rc;
}

/* The rest of a partition: up to its head, and the records that either side has after that. */
static int verify_end(struct verifying *v, struct part_state *part, struct err *err)
{
	const struct offset_pair end = {part->known_end_offset, v->target_ends[part->number]};
	int rc = verify_hold(v, part, &part->target.state.chunk, err);

	return rc < 0 ? rc : verify_part(v, part, end, err);
}

/* ---- Topics ---------------------------------------------------------------------------------- */

/* The topic's retention may have deleted the records before this time. */
static int64_t retention_horizon_ms(const struct topic_configs *configs)
{
	if (!topic_configs_has_policy(configs, "delete"))
		return INT64_MIN;
	if (topic_configs_limit(configs, "retention.bytes") < INT64_MAX)
		return INT64_MAX;
	return clock_wall_ms() - topic_configs_limit(configs, "retention.ms");
}

static int verify_read_configs(struct verifying *v, size_t first, size_t count,
			       struct topic_check *checks, struct err *err)
{
	struct transfer *t = v->transfer;
	struct topic_configs *sources = arena_array(&v->wave, count, sizeof(*sources));
	struct topic_configs *targets = arena_array(&v->wave, count, sizeof(*targets));
	int rc;

	for (size_t i = 0; i < count; i++) {
		sources[i].topic = t->topics[first + i]->name;
		targets[i].topic = t->topics[first + i]->target_name;
	}
	rc = topic_configs_read(t->options.from, sources, count, &v->wave, err);
	if (rc == 0)
		rc = topic_configs_read(t->options.to, targets, count, &v->wave, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct topic_check *check = &checks[first + i];

		rc = topic_configs_check(&sources[i], err);
		if (rc == 0 && !t->topics[first + i]->is_created)
			rc = topic_configs_check(&targets[i], err);
		check->is_source_compacted = topic_configs_has_policy(&sources[i], "compact");
		check->is_target_compacted = topic_configs_has_policy(&targets[i], "compact");
		check->lag_ms = topic_configs_find(&sources[i], STR_LIT(LAG))
					? topic_configs_limit(&sources[i], LAG)
					: 0;
		check->expired_ms =
			MIN(retention_horizon_ms(&sources[i]), retention_horizon_ms(&targets[i]));
	}
	arena_reset(&v->wave);
	return rc;
}

static int verify_prepare(struct verifying *v, struct verify_result *results, struct err *err)
{
	struct transfer *t = v->transfer;
	struct topic_check *topics = arena_array(&v->arena, t->topic_count + 1, sizeof(*topics));
	int rc = sink_list_offsets(t, OFFSET_END, true, &v->arena, &v->target_ends, err);

	v->checks = arena_array(&v->arena, t->part_count + 1, sizeof(*v->checks));
	for (size_t i = 0; rc == 0 && i < t->topic_count; i += TARGETS_CHUNK_MAX)
		rc = verify_read_configs(v, i, MIN(t->topic_count - i, (size_t)TARGETS_CHUNK_MAX),
					 topics, err);
	for (size_t i = 0; i < t->topic_count; i++) {
		results[i] = (struct verify_result){0};
		topics[i].result = &results[i];
		for (int32_t j = 0; j < t->topics[i]->part_count; j++) {
			const struct part_state *part = part_of(t->topics[i]->parts[j]);

			v->checks[part->number].topic = &topics[i];
			v->checks[part->number].next_number = part->target.state.first_number;
			v->target_ends[part->number] = MAX(v->target_ends[part->number],
							   part->target.state.chunk.end.target);
			v->totals.total_offsets += part->known_end_offset - part->pub.first_offset;
		}
	}
	return rc;
}

static int verify_growth(struct verifying *v, struct err *err)
{
	const struct transfer *t = v->transfer;
	struct position *ends = arena_array(&v->arena, t->part_count + 1, sizeof(*ends));

	for (size_t i = 0; i < t->part_count; i++)
		ends[i] = (struct position){.topic = t->parts[i]->pub.topic->name,
					    .partition = t->parts[i]->pub.index};

	int rc = reader_list_offsets(t->options.from, OFFSET_END, false, ends, t->part_count, err);

	for (size_t i = 0; rc == 0 && i < t->part_count; i++)
		if (ends[i].offset > t->parts[i]->known_end_offset)
			v->checks[i].topic->result->has_producers = true;
	return rc;
}

int transfer_verify(struct transfer *t, struct verify_result *results, struct err *err)
{
	struct verifying v = {.transfer = t, .record_bytes = RECORD_BYTES_GUESS};
	int rc;

	assert(t->is_dry);
	assert(t->is_settled);
	arena_init(&v.arena);
	arena_init(&v.wave);
	arena_init(&v.prefetch);
	relay_init(&v.source.relay);
	relay_init(&v.target.relay);
	map_init(&v.source.orphans);
	map_init(&v.target.orphans);
	rc = verify_prepare(&v, results, err);
	if (rc == 0)
		rc = reader_init(&v.source.reader, t->options.from, err);
	if (rc == 0)
		rc = reader_init(&v.target.reader, t->options.to, err);
	if (rc == 0)
		rc = state_scan(t, verify_visit, &v, err);
	for (size_t i = 0, end = 0; rc == 0 && i < t->part_count; i++) {
		if (i == end)
			rc = verify_prefetch(&v, &end, err);
		if (rc == 0)
			rc = verify_end(&v, t->parts[i], err);
	}
	if (rc == 0)
		rc = verify_growth(&v, err);
	reader_fini(&v.source.reader);
	reader_fini(&v.target.reader);
	relay_fini(&v.source.relay);
	relay_fini(&v.target.relay);
	arena_fini(&v.prefetch);
	arena_fini(&v.wave);
	arena_fini(&v.arena);
	return rc;
}
