/* What the cleaner may leave of a coordinator's log, for the replica of coordinator/replica.h.
 *
 * Any record may be gone that a later one with its key replaces, or that was aborted: a load that
 * runs beside the cleaner sees old segments before new ones. In a prefix of the log all of these
 * are gone, and its tombstones too. Nothing is cleaned from the first open transaction on, nor in
 * the last batch. */
#ifndef KAVKA_TESTS_UNIT_BROKER_COMPACTED_H
#define KAVKA_TESTS_UNIT_BROKER_COMPACTED_H

#include "unit/broker/coordinator/replica.h"

#include "base/map.h"

struct logged {
	struct batch batch;
	struct record record;
	bool is_aborted, is_replaced;
	struct map_node by_key;
};

static inline struct logged *logged_read(const struct out *log, size_t *count)
{
	const uint8_t *data = log->data;
	size_t len = log->len, cap = 0;
	struct logged *all = NULL, next = {0};
	struct record_iter it;

	*count = 0;
	while (batch_next(&next.batch, &data, &len) == 1) {
		assert_int_equal(record_iter_init(&it, &next.batch, NULL, 0), 0);
		while (record_next(&it, &next.record) == 1) {
			all = grow_array(all, *count, &cap, sizeof(*all));
			all[(*count)++] = next;
		}
	}
	return all;
}

/* The marker of a transactional record; NULL: there is none yet. */
static inline const struct logged *logged_marker(const struct logged *l, const struct logged *end)
{
	for (const struct logged *m = l; m < end; m++)
		if (batch_is_control(&m->batch) && m->batch.producer_id == l->batch.producer_id)
			return m;
	return NULL;
}

/* Marks what may be removed. Gives the offset from which on nothing is. */
static inline int64_t logged_mark(struct logged *all, size_t count)
{
	int64_t end_offset = count > 0 ? all[count - 1].batch.base_offset : 0;
	struct logged *l;
	struct map newest;

	map_init(&newest);
	for (size_t i = 0; i < count; i++) {
		const struct logged *marker;
		struct map_node *older;

		l = &all[i];
		if (batch_is_control(&l->batch))
			continue;
		if (batch_is_transactional(&l->batch)) {
			marker = logged_marker(l, all + count);
			if (!marker) {
				end_offset = MIN(end_offset, l->batch.base_offset);
				break;
			}
			l->is_aborted = control_record_type(&marker->record) == CONTROL_ABORT;
		}
		if (l->is_aborted)
			continue;
		older = map_get(&newest, l->record.key.data, l->record.key.len);
		if (older) {
			CONTAINER_OF(older, struct logged, by_key)->is_replaced = true;
			map_remove(&newest, older);
		}
		map_put(&newest, &l->by_key, l->record.key.data, l->record.key.len);
	}
	MAP_FOREACH (&newest, l, struct logged, by_key)
		map_remove(&newest, &l->by_key);
	map_fini(&newest);
	return end_offset;
}

static inline void logged_add_batch(struct batch_builder *bb, const struct batch *b, struct out *to)
{
	struct slice bytes;

	if (bb->record_count == 0)
		return;
	bb->options.base_offset = b->base_offset;
	bb->options.producer_id = b->producer_id;
	bb->options.producer_epoch = b->producer_epoch;
	bb->options.is_transactional = batch_is_transactional(b);
	bb->options.is_control = batch_is_control(b);
	assert_int_equal(batch_builder_finish(bb, NULL, &bytes), 0);
	out_bytes(to, bytes.data, bytes.len);
	slice_unref(&bytes);
}

/* Gives one of the compacted forms of `log`. */
static inline struct out log_compacted(const struct out *log, struct rng *rng)
{
	size_t count;
	struct logged *all = logged_read(log, &count);
	int64_t end_offset = logged_mark(all, count);
	int64_t prefix_end = (int64_t)rng_below(rng, (uint64_t)end_offset + 1);
	uint64_t quarters = 1 + rng_below(rng, 4); /* that are removed behind the prefix */
	struct batch_builder bb;
	struct out compacted;

	out_init(&compacted, SIZE_MAX / 2);
	batch_builder_init(&bb, &BATCH_OPTIONS_DEFAULT);
	for (size_t i = 0; i < count; i++) {
		const struct logged *l = &all[i];
		bool is_garbage = l->is_replaced || l->is_aborted;
		bool is_removed = l->batch.base_offset < prefix_end
					  ? is_garbage || !l->record.value.data
					  : is_garbage && rng_below(rng, 4) < quarters;

		if (!is_removed || l->record.offset >= end_offset)
			assert_int_equal(
				batch_builder_add_at(&bb, l->record.offset_delta, &l->record), 0);
		if (i + 1 == count || all[i + 1].batch.data != l->batch.data)
			logged_add_batch(&bb, &l->batch, &compacted);
	}
	batch_builder_fini(&bb);
	free(all);
	return compacted;
}

#endif
