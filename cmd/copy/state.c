/* The state of a run that all other files read and change. This one calls none of them. */
#include "cmd/copy/copy_int.h"

#include "base/clock.h"
#include "base/mem.h"

#include <stdarg.h>
#include <stdio.h>

void copying_note(const struct copying *c, const char *fmt, ...)
{
	char text[2 * ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	c->options.note(c->options.ctx, text);
}

void copying_fail(struct copying *c, int code, const char *fmt, ...)
{
	va_list args;

	if (c->failure.code)
		return;
	c->failure.code = code;
	va_start(args, fmt);
	vsnprintf(c->failure.text, sizeof(c->failure.text), fmt, args);
	va_end(args);
	client_interrupt(c->source.client);
	client_interrupt(c->target.client);
}

int copying_begin(struct copying *c, struct err *err)
{
	if (c->options.is_one_cluster && !c->in_transaction) {
		int rc = producer_begin(c->producer, err);

		if (rc < 0)
			return rc;
		c->in_transaction = true;
		c->commit_ms = clock_mono_ms() + COMMIT_MS;
	}
	return c->failure.code ? E_INTERRUPTED : 0;
}

bool copying_is_full(const struct copying *c)
{
	return c->options.records_max >= 0 &&
	       c->copied_count + c->taken_count >= c->options.records_max;
}

bool copying_may_take(const struct copying *c, const struct copy_part *part)
{
	return !part->is_done && !c->failure.code && !c->is_stopping && !copying_is_full(c);
}

/* ---- Topics and partitions ------------------------------------------------------------------- */

struct copy_topic *plan_topic(const struct copying *c, struct str name)
{
	struct map_node *node = map_get(&c->topics, name.data, name.len);

	return node ? CONTAINER_OF(node, struct copy_topic, node) : NULL;
}

struct copy_part *plan_part(const struct copying *c, struct str topic, int32_t index)
{
	struct copy_topic *t = plan_topic(c, topic);

	return t && t->is_planned && index >= 0 && index < t->part_count ? &t->parts[index] : NULL;
}

struct copy_target *plan_target(struct copying *c, struct str name)
{
	struct map_node *node = map_get(&c->targets, name.data, name.len);
	struct copy_target *target;

	if (node)
		return CONTAINER_OF(node, struct copy_target, node);
	target = arena_zalloc(&c->arena, sizeof(*target));
	target->name = str_dup(&c->arena, name);
	map_put(&c->targets, &target->node, target->name.data, target->name.len);
	return target;
}

void part_end(struct copying *c, struct copy_part *part)
{
	if (part->is_done)
		return;
	part->is_done = true;
	c->left_count--;
	/* It fails for the partitions of other members. */
	(void)!consumer_pause(c->reader.consumer, part->topic->name, part->index, true);
}

void part_move(struct copying *c, struct copy_part *part, int64_t offset, int32_t leader_epoch)
{
	if (c->dirty_count == 0)
		c->commit_ms = clock_mono_ms() + COMMIT_MS;
	if (!part->is_dirty) {
		c->dirty = grow_array(c->dirty, c->dirty_count, &c->dirty_cap,
				      sizeof(struct copy_part *));
		c->dirty[c->dirty_count++] = part;
	}
	part->is_dirty = true;
	part->next_offset = offset;
	part->next_epoch = leader_epoch;
}

void part_advance(struct copying *c, struct copy_part *part, int64_t offset, int32_t leader_epoch)
{
	part->is_new &= offset == part->next_offset;
	part_move(c, part, offset, leader_epoch);
	if (offset >= part->end_offset)
		part_end(c, part);
}
