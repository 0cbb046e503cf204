/* A share group's dead letter only refers to its original. Originals at nearby offsets are fetched
 * as one range, and all ranges in one round trip. */
#include "cmd/copy/copy_int.h"

#include "base/topic_partition.h"
#include "client/admin/admin.h"

#include <stdlib.h>

/* Offsets in one range: share groups tend to dead-letter consecutive records. */
#define RANGE_OFFSETS_MAX 100

bool originals_are_needed(const struct dead_letter *l)
{
	return l->is_reference && l->partition >= 0 && l->offset >= 0;
}

static bool range_spans(const struct peek_target *range, const struct dead_letter *l,
			int64_t offset_count)
{
	return range->partition == l->partition && l->offset >= range->offset &&
	       l->offset - range->offset < offset_count && str_eq(range->topic, l->topic);
}

static bool range_covers(const struct peek_target *range, const struct dead_letter *l)
{
	if (!range_spans(range, l, range->record_count))
		return false;
	if (l->offset < range->next_offset)
		return true;
	/* The log may start within the range, or have grown into it. */
	if (range->error == KERR_OFFSET_OUT_OF_RANGE || range->state == PEEK_AT_END)
		return l->offset == range->offset;
	return range->error == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
	       range->error == KERR_TOPIC_AUTHORIZATION_FAILED;
}

bool originals_find(const struct originals *o, const struct dead_letter *l,
		    const struct record **out)
{
	*out = NULL;
	for (size_t i = 0; i < o->count; i++) {
		const struct peek_target *range = &o->ranges[i];

		if (!range_covers(range, l))
			continue;
		for (const struct peek_record *r = range->records; r && !*out; r = r->next)
			if (r->record.offset == l->offset)
				*out = &r->record;
		return true;
	}
	return false;
}

static void originals_reset(struct originals *o, size_t range_count)
{
	arena_reset(&o->arena);
	o->ranges = arena_array(&o->arena, range_count + 1, sizeof(*o->ranges));
	o->count = 0;
}

static struct peek_target *originals_add_range(struct originals *o, const struct dead_letter *l)
{
	o->ranges[o->count] = (struct peek_target){.topic = str_dup(&o->arena, l->topic),
						   .partition = l->partition,
						   .offset = l->offset};
	return &o->ranges[o->count++];
}

static int originals_peek(struct originals *o, struct client *client, bool fails_fast,
			  struct err *err)
{
	struct peek peek = {.client = client,
			    .targets = o->ranges,
			    .count = o->count,
			    .mode = PEEK_READ_UNCOMMITTED,
			    .arena = &o->arena,
			    .fails_fast = fails_fast};

	return o->count > 0 ? peek_run(&peek, err) : 0;
}

ASSERT_TOPIC_PARTITION(struct dead_letter);

static int letter_order(const void *left, const void *right)
{
	const struct dead_letter *a = left, *b = right;
	int order = topic_partition_order(a, b);

	return order ? order : int64_order(&a->offset, &b->offset);
}

int originals_fetch(struct originals *o, struct client *client, struct dead_letter *letters,
		    size_t count, struct err *err)
{
	struct peek_target *range = NULL;

	originals_reset(o, count);
	qsort(letters, count, sizeof(*letters), letter_order);
	for (const struct dead_letter *l = letters; l < letters + count; l++) {
		if (!originals_are_needed(l))
			continue;
		if (!range || !range_spans(range, l, RANGE_OFFSETS_MAX))
			range = originals_add_range(o, l);
		range->record_count = l->offset - range->offset + 1;
	}
	return originals_peek(o, client, true, err);
}

int originals_fetch_one(struct originals *o, struct client *client, const struct dead_letter *l,
			struct err *err)
{
	originals_reset(o, 1);

	struct peek_target *range = originals_add_range(o, l);

	range->record_count = RANGE_OFFSETS_MAX;

	int rc = originals_peek(o, client, false, err);

	if (rc < 0 || range_covers(range, l))
		return rc;
	return admin_error(err, range->error, STR_NULL, "reading the original from %.*s-%d",
			   STR(l->topic), l->partition);
}
