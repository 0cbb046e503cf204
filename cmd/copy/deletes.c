/* Keeps a compacted target equal to a filter of its source, as KTable.filter does: a key is deleted
 * from the target when its source record is deleted or no longer passes.
 *
 * A tombstone for every record that fails would reveal the keys that the filter hides. So one is
 * written only for a key that the target holds. The hashes of those keys are read when a record
 * first fails, and kept up to date from then on. They are read again after an abort, and after a
 * rebalance, which brings keys that another member has written.
 *
 * Added partitions move keys, so several partitions may have a value of one key. A tombstone
 * deletes only the value in its own partition. The target holds the key until none is left, and
 * until then each record that fails gets a tombstone.
 *
 * An open transaction may still commit or abort, so its values count, and its tombstones do not. At
 * worst a key is deleted twice. */
#include "cmd/copy/copy_int.h"

#include "base/mem.h"
#include "client/admin/admin.h"

#define SLOT_COUNT_MIN 1024
/* The bits of a hash below this one choose its slot. */
#define PARTITION_SHIFT 40

/* ---- The set: linear probing, and 0 for a free slot ------------------------------------------ */

/* The hashes of one key differ only in their high bits, so they are in one run of slots. */
static uint64_t key_hash(struct slice key, int32_t partition)
{
	const uint64_t hash = hash_bytes(key.data, key.len);
	const bool may_become_zero = hash % (UINT64_C(1) << PARTITION_SHIFT) == 0;

	return (hash + may_become_zero) ^ ((uint64_t)partition << PARTITION_SHIFT);
}

/* The slot that has the hash, or else the free one for it. */
static size_t keys_find(const struct held_keys *keys, uint64_t hash)
{
	size_t index = hash & (keys->slot_count - 1);

	while (keys->slots[index] != 0 && keys->slots[index] != hash)
		index = (index + 1) & (keys->slot_count - 1);
	return index;
}

static bool keys_have_anywhere(const struct held_keys *keys, struct slice key,
			       int32_t partition_count)
{
	const uint64_t hash = key_hash(key, 0), mask = keys->slot_count - 1;

	for (size_t i = hash & mask; keys->count > 0 && keys->slots[i] != 0; i = (i + 1) & mask) {
		const uint64_t difference = keys->slots[i] ^ hash;

		if (difference % (UINT64_C(1) << PARTITION_SHIFT) == 0 &&
		    difference >> PARTITION_SHIFT < (uint64_t)partition_count)
			return true;
	}
	return false;
}

/* False if the old and the new slots together would exceed options.memory_bytes_max. */
static bool keys_grow(struct copying *c, struct held_keys *keys)
{
	const struct held_keys old = *keys;
	const size_t slot_count = MAX(2 * old.slot_count, (size_t)SLOT_COUNT_MIN);

	if (c->key_bytes + slot_count * sizeof(uint64_t) > (size_t)c->options.memory_bytes_max)
		return false;
	c->key_bytes += (slot_count - old.slot_count) * sizeof(uint64_t);
	keys->slots = xcalloc(slot_count, sizeof(uint64_t));
	keys->slot_count = slot_count;
	for (size_t i = 0; i < old.slot_count; i++)
		if (old.slots[i] != 0)
			keys->slots[keys_find(keys, old.slots[i])] = old.slots[i];
	free(old.slots);
	return true;
}

static void keys_add(struct copying *c, struct held_keys *keys, uint64_t hash)
{
	if (keys->count >= keys->slot_count / 4 * 3 && !keys_grow(c, keys)) {
		keys->is_full = true;
		return;
	}

	uint64_t *slot = &keys->slots[keys_find(keys, hash)];

	keys->count += *slot == 0;
	*slot = hash;
}

/* The rest of its run is inserted again, so that no search ends early. */
static void keys_remove(struct held_keys *keys, uint64_t hash)
{
	size_t index = keys->count > 0 ? keys_find(keys, hash) : 0;

	if (keys->count == 0 || keys->slots[index] == 0)
		return;
	keys->slots[index] = 0;
	keys->count--;
	for (;;) {
		index = (index + 1) & (keys->slot_count - 1);

		const uint64_t moved = keys->slots[index];

		if (moved == 0)
			return;
		keys->slots[index] = 0;
		keys->slots[keys_find(keys, moved)] = moved;
	}
}

static int keys_check(const struct copy_target *to, struct err *err)
{
	if (!to->keys.is_full)
		return 0;
	return err_set(err, E_INVALID,
		       "the hashes of more than %zu keys of %.*s exceed --max-memory; raise it",
		       to->keys.count, STR(to->name));
}

/* ---- Reading the target ---------------------------------------------------------------------- */

struct key_scan {
	struct copying *copying;
	struct copy_target *target;
	const struct position *stable; /* the last stable offsets, by partition */
};

static void scan_visit(struct peek_target *t, const struct batch *b UNUSED, const struct record *r)
{
	const struct key_scan *scan = t->owner;
	struct held_keys *keys = &scan->target->keys;

	if (!r || !r->key.data)
		return;
	if (r->value.data)
		keys_add(scan->copying, keys, key_hash(r->key, t->partition));
	else if (r->offset < scan->stable[t->partition].offset)
		keys_remove(keys, key_hash(r->key, t->partition));
}

static int target_list(struct copying *c, const struct copy_target *to, int64_t timestamp,
		       bool is_stable, struct arena *arena, struct position **out, struct err *err)
{
	*out = arena_array(arena, (size_t)to->partition_count, sizeof(**out));
	for (int32_t i = 0; i < to->partition_count; i++)
		(*out)[i] = (struct position){.topic = to->name, .partition = i};
	return reader_list_offsets(c->target.client, timestamp, is_stable, *out,
				   (size_t)to->partition_count, err);
}

static int target_scan(struct copying *c, struct copy_target *to, struct arena *arena,
		       struct err *err)
{
	struct peek peek = {.client = c->target.client, .visit = scan_visit};
	struct position *stable, *starts = NULL, *ends = NULL;
	int rc = target_list(c, to, OFFSET_END, true, arena, &stable, err);

	if (rc == 0)
		rc = target_list(c, to, OFFSET_END, false, arena, &ends, err);
	if (rc == 0)
		rc = target_list(c, to, OFFSET_BEGINNING, false, arena, &starts, err);
	if (rc != 0)
		return rc;

	struct key_scan scan = {c, to, stable};

	peek.targets = arena_array(arena, (size_t)to->partition_count, sizeof(*peek.targets));
	for (int32_t i = 0; i < to->partition_count; i++)
		if (starts[i].offset < ends[i].offset)
			peek.targets[peek.count++] = (struct peek_target){
				.topic = to->name,
				.partition = i,
				.offset = starts[i].offset,
				.record_count = ends[i].offset - starts[i].offset,
				.owner = &scan};
	rc = peek.count > 0 ? peek_run(&peek, err) : 0;
	for (const struct peek_target *t = peek.targets; rc == 0 && t < peek.targets + peek.count;
	     t++) {
		if (t->error == KERR_TOPIC_AUTHORIZATION_FAILED)
			rc = planner_part_error(t->topic, t->partition, t->error, err);
		else if (t->state != PEEK_FOUND && t->state != PEEK_AT_END)
			rc = err_set(err, E_AGAIN, "partition %d is not available", t->partition);
	}
	return rc;
}

static void target_forget(struct copying *c, struct copy_target *to)
{
	c->key_bytes -= to->keys.slot_count * sizeof(uint64_t);
	free(to->keys.slots);
	to->keys = (struct held_keys){0};
}

bool deletes_are_loaded(const struct copying *c, const struct copy_target *to)
{
	return to->keys.is_loaded && to->keys.assignment_number == c->assignment_number;
}

int deletes_load(struct copying *c, struct copy_target *to, struct err *err)
{
	struct arena arena;
	int rc;

	assert(!c->in_transaction);
	target_forget(c, to);
	to->keys.assignment_number = c->assignment_number;
	arena_init(&arena);
	rc = target_scan(c, to, &arena, err);
	arena_fini(&arena);
	to->keys.is_loaded = rc == 0;
	if (rc < 0)
		return err_add(err, rc, "reading the keys of %.*s", STR(to->name));
	return keys_check(to, err);
}

/* ---- Records --------------------------------------------------------------------------------- */

bool deletes_apply(const struct copying *c, const struct copy_target *to)
{
	return c->options.filters_values &&
	       (to->key_rule == KEYS_OWN || to->key_rule == KEYS_CHANGED);
}

/* Where the producer sends a key that placement_choose() leaves to it. */
static int32_t target_partition(const struct copy_target *to, int32_t partition, struct slice key)
{
	if (partition >= 0)
		return partition;
	return key_partition(KEY_PARTITIONER_JAVA, (struct str){(const char *)key.data, key.len},
			     to->partition_count);
}

int deletes_note_value(struct copying *c, struct copy_target *to, int32_t partition,
		       struct slice key, struct err *err)
{
	if (!to->keys.is_loaded || !key.data)
		return 0;
	keys_add(c, &to->keys, key_hash(key, target_partition(to, partition, key)));
	return keys_check(to, err);
}

bool deletes_take_key(struct copy_target *to, int32_t partition, struct slice key)
{
	if (!key.data || !keys_have_anywhere(&to->keys, key, to->partition_count))
		return false;
	keys_remove(&to->keys, key_hash(key, target_partition(to, partition, key)));
	return true;
}

void deletes_forget(struct copying *c)
{
	for (size_t i = 0; i < c->known_count; i++)
		target_forget(c, c->known[i]->target);
}
