/* Chooses the target partition of each record.
 *
 * A copy that places records by key hashes as the target's producers do, or for an empty target as
 * the source's do. It infers that once, and commits the result with its offsets. Offsets without
 * it stand for Java's hash, which is also the choice without proof.
 *
 * A key that a command or another schema id has changed is hashed in any layout. With a command,
 * that agrees with the keys that keep their partitions only if the source's producers use the same
 * hash. Otherwise a new job hashes all keys. */
#include "cmd/copy/copy_int.h"

#include "transfer/key_placement.h"

/* None without proof. `rival` is the partitioner that the proof must rule out. */
static int placement_sample(struct client *client, struct str topic, int32_t partition_count,
			    enum key_partitioner rival, enum key_partitioner *out, struct err *err)
{
	struct key_placement placement;

	key_placement_init(&placement, partition_count);

	int rc = key_placement_sample(&placement, client, topic, err);

	*out = key_placement_proven(&placement, rival);
	key_placement_fini(&placement);
	return rc;
}

static int placement_infer(struct copying *c, const struct copy_topic *t, struct err *err)
{
	struct copy_target *to = t->target;
	enum key_partitioner found;
	int rc;

	if (to->had_records)
		rc = placement_sample(c->target.client, to->name, to->partition_count,
				      KEY_PARTITIONER_JAVA, &found, err);
	else
		rc = placement_sample(c->source.client, t->name, t->part_count,
				      KEY_PARTITIONER_JAVA, &found, err);
	if (rc == 0)
		to->partitioner = MAX(found, KEY_PARTITIONER_JAVA);
	return rc;
}

static int placement_compare_source(struct copying *c, struct copy_topic *t, struct err *err)
{
	const enum key_partitioner chosen =
		MAX(placement_partitioner(c, t->target), KEY_PARTITIONER_JAVA);
	enum key_partitioner other;
	int rc = placement_sample(c->source.client, t->name, t->part_count, chosen, &other, err);

	t->is_placement_compared = rc == 0;
	t->hashes_all = other != KEY_PARTITIONER_NONE;
	return rc;
}

static int placement_plan_topic(struct copying *c, struct copy_topic *t, struct err *err)
{
	const struct copy_options *o = &c->options;
	const struct copy_target *to = t->target;
	const bool may_hash =
		o->pipe ? o->is_pipe_json : t->layout == LAYOUT_BY_KEY || c->ids == IDS_TARGET;
	int rc = 0;

	if (o->partitioner != KEY_PARTITIONER_NONE &&
	    t->named_partitioner != KEY_PARTITIONER_NONE &&
	    o->partitioner != t->named_partitioner && to->had_records && may_hash && !o->forces)
		return err_set(
			err, E_INVALID,
			"group %.*s places keys with --partitioner %s, so another hash would "
			"split them in %.*s; copy into a new topic, or add --force",
			STR(c->group), key_partitioner_name(t->named_partitioner), STR(to->name));
	if (!may_hash || to->partition_count < 2 || !o->infers_partitioner)
		return 0;
	if (o->partitioner == KEY_PARTITIONER_NONE && to->partitioner == KEY_PARTITIONER_NONE)
		rc = placement_infer(c, t, err);
	if (rc == 0 && o->pipe && t->layout != LAYOUT_BY_KEY && !t->is_placement_compared &&
	    !(t->progress >= STANDING_TRANSLATED && to->had_records))
		rc = placement_compare_source(c, t, err);
	t->is_placement_compared |= rc == 0;
	if (t->hashes_all)
		t->layout = LAYOUT_BY_KEY;
	return rc;
}

int placement_plan(struct copying *c, struct err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < c->plan_count; i++)
		rc = placement_plan_topic(c, c->plan[i], err);
	return rc;
}

void placement_recall(struct copy_topic *t, enum key_partitioner named)
{
	struct copy_target *to = t->target;

	t->named_partitioner = MAX(t->named_partitioner, named);
	/* Until a key is written, a later sample may still find proof. */
	to->partitioner = MAX(to->partitioner, named);
	if (to->had_records)
		to->partitioner = MAX(to->partitioner, KEY_PARTITIONER_JAVA);
}

enum key_partitioner placement_partitioner(const struct copying *c, const struct copy_target *to)
{
	if (c->options.partitioner != KEY_PARTITIONER_NONE ||
	    to->partitioner == KEY_PARTITIONER_JAVA)
		return c->options.partitioner;
	return to->partitioner;
}

bool placement_keeps_partition(const struct copy_part *part)
{
	return part->topic->layout != LAYOUT_BY_KEY &&
	       part->index < part->topic->target->partition_count;
}

int32_t placement_choose(const struct copying *c, const struct copy_part *from,
			 const struct copy_target *to, struct slice key)
{
	const enum key_partitioner partitioner = placement_partitioner(c, to);

	if (from && placement_keeps_partition(from))
		return from->index;
	if (!key.data || partitioner == KEY_PARTITIONER_NONE)
		return -1;
	return key_partition(partitioner, (struct str){(const char *)key.data, key.len},
			     to->partition_count);
}
