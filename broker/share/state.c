#include "share/state.h"

#include "base/mem.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- For wire_convert() ---------------------------------------------------------------------- */

#define FIELD(owner, field, schema_name, wire_type) \
	{.name = (schema_name), \
	 .at = offsetof(struct owner, field), \
	 .type = (wire_type), \
	 .until = WIRE_VERSION_MAX, \
	 .nullable_since = 1, \
	 .tag = -1}

static const struct wire_field batch_fields[] = {
	FIELD(share_batch, first_offset, "FirstOffset", WIRE_INT64),
	FIELD(share_batch, last_offset, "LastOffset", WIRE_INT64),
	FIELD(share_batch, delivery_state, "DeliveryState", WIRE_INT8),
	FIELD(share_batch, delivery_count, "DeliveryCount", WIRE_INT16),
};

static const struct wire_struct batch_struct = {
	.name = "StateBatch",
	.fields = batch_fields,
	.field_count = ARRAY_LEN(batch_fields),
	.size = sizeof(struct share_batch),
};

static const struct wire_field state_fields[] = {
	FIELD(share_state, partition, "Partition", WIRE_INT32),
	FIELD(share_state, state_epoch, "StateEpoch", WIRE_INT32),
	FIELD(share_state, leader_epoch, "LeaderEpoch", WIRE_INT32),
	FIELD(share_state, start_offset, "StartOffset", WIRE_INT64),
	FIELD(share_state, delivery_complete_count, "DeliveryCompleteCount", WIRE_INT32),
	{
		.name = "StateBatches",
		.child = &batch_struct,
		.at = offsetof(struct share_state, state_batches),
		.count_at = offsetof(struct share_state, state_batches_count),
		.type = WIRE_STRUCT,
		.flags = WIRE_ARRAY,
		.until = WIRE_VERSION_MAX,
		.nullable_since = 1,
		.tag = -1,
	},
};

const struct wire_struct share_state_struct = {
	.name = "ShareState",
	.fields = state_fields,
	.field_count = ARRAY_LEN(state_fields),
	.size = sizeof(struct share_state),
};

/* ---- Merging --------------------------------------------------------------------------------- */

struct batches {
	struct share_batch *items;
	size_t count, cap;
};

static bool is_same(const struct share_batch *a, const struct share_batch *b)
{
	return a->delivery_state == b->delivery_state && a->delivery_count == b->delivery_count;
}

static bool is_empty(const struct share_batch *b)
{
	return b->first_offset > b->last_offset;
}

/* Appends the offsets from `first` to `last`, with the state and delivery count of `from`. */
static void batches_add(struct batches *b, const struct share_batch *from, int64_t first,
			int64_t last)
{
	struct share_batch *before = b->count > 0 ? &b->items[b->count - 1] : NULL;

	if (before && before->last_offset + 1 == first && is_same(before, from)) {
		before->last_offset = last;
		return;
	}
	b->items = grow_array(b->items, b->count, &b->cap, sizeof(*b->items));
	b->items[b->count] = *from;
	b->items[b->count].first_offset = first;
	b->items[b->count++].last_offset = last;
}

static const struct share_batch *newer(const struct share_batch *old,
				       const struct share_batch *change)
{
	if (old->delivery_count != change->delivery_count)
		return old->delivery_count > change->delivery_count ? old : change;
	return old->delivery_state > change->delivery_state ? old : change;
}

/* One pass over the state's batches and `changes`, which are ascending and disjoint too. */
static void merge_run(struct share_state *state, const struct share_batch *changes, size_t count)
{
	size_t old_count = (size_t)state->state_batches_count, i = 0, j = 0;
	int64_t merged_last = MAX(state->start_offset, 0) - 1;
	struct batches out = {0};

	for (;;) {
		const struct share_batch *a, *b; /* `a` begins first */
		int64_t first, last;

		while (i < old_count && state->state_batches[i].last_offset <= merged_last)
			i++;
		while (j < count &&
		       (changes[j].last_offset <= merged_last || is_empty(&changes[j])))
			j++;
		a = i < old_count ? &state->state_batches[i] : NULL;
		b = j < count ? &changes[j] : NULL;
		if (!a || (b && b->first_offset < a->first_offset)) {
			const struct share_batch *later = a;

			a = b;
			b = later;
		}
		if (!a)
			break;
		first = MAX(a->first_offset, merged_last + 1);
		last = a->last_offset;
		if (b && b->first_offset <= first) {
			last = MIN(last, b->last_offset);
			a = newer(a, b);
		} else if (b) {
			last = MIN(last, b->first_offset - 1);
		}
		batches_add(&out, a, first, last);
		merged_last = last;
	}
	free(state->state_batches);
	state->state_batches = out.items;
	state->state_batches_count = (int32_t)out.count;
}

/* Leaders send their changes in offset order, as a single run. */
void share_state_merge(struct share_state *state, const struct share_batch *changes, size_t count)
{
	for (size_t i = 1; i < count;) {
		const struct share_batch *before = &changes[i - 1];

		if (!is_empty(before) && changes[i].first_offset > before->last_offset) {
			i++;
			continue;
		}
		merge_run(state, changes, i);
		changes += i;
		count -= i;
		i = 1;
	}
	merge_run(state, changes, count);
}

struct str share_state_key(struct arena *arena, struct str group_id, struct uuid topic_id,
			   int32_t partition)
{
	char id[UUID_TEXT_LEN + 1];
	char rest[sizeof(id) + 16];
	int len = snprintf(rest, sizeof(rest), ":%s:%d", uuid_format(topic_id, id), partition);
	char *text = arena_alloc(arena, group_id.len + sizeof(rest));

	if (group_id.len > 0)
		memcpy(text, group_id.data, group_id.len);
	memcpy(text + group_id.len, rest, (size_t)len);
	return (struct str){text, group_id.len + (size_t)len};
}
