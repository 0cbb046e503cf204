#include "remote/catalog.h"

#include "base/mem.h"

/* ---- Segments -------------------------------------------------------------------------------- */

struct remote_segment *remote_segment_new(size_t epoch_count)
{
	struct remote_segment *s = xcalloc(1, sizeof(*s) + epoch_count * sizeof(s->epochs[0]));

	s->epoch_count = (uint32_t)epoch_count;
	return s;
}

struct remote_segment *remote_segment_copy(const struct remote_segment *segment)
{
	struct remote_segment *s = xmemdup(
		segment, sizeof(*segment) + segment->epoch_count * sizeof(segment->epochs[0]));

	s->node = (struct map_node){0};
	if (s->custom_metadata.data)
		s->custom_metadata = slice_ref(s->custom_metadata);
	return s;
}

void remote_segment_free(struct remote_segment *segment)
{
	if (segment)
		slice_unref(&segment->custom_metadata);
	free(segment);
}

int32_t remote_segment_last_epoch(const struct remote_segment *segment)
{
	return segment->epoch_count ? segment->epochs[segment->epoch_count - 1].leader_epoch : -1;
}

/* ---- Changes --------------------------------------------------------------------------------- */

void catalog_init(struct catalog *c)
{
	*c = (struct catalog){0};
	map_init(&c->by_id);
}

void catalog_fini(struct catalog *c)
{
	for (size_t i = 0; i < c->count; i++)
		remote_segment_free(c->segments[i]);
	free(c->segments);
	for (size_t i = 0; i < c->diverged_count; i++)
		remote_segment_free(c->diverged[i]);
	free(c->diverged);
	map_fini(&c->by_id);
}

struct remote_segment *catalog_get(const struct catalog *c, struct uuid id)
{
	struct map_node *node = map_get(&c->by_id, &id, sizeof(id));

	return node ? CONTAINER_OF(node, struct remote_segment, node) : NULL;
}

/* How many segments start at or below `offset`. */
static size_t catalog_count_up_to(const struct catalog *c, int64_t offset)
{
	size_t low = 0, high = c->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (c->segments[middle]->start_offset <= offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void catalog_count(struct catalog *c, const struct remote_segment *s, int64_t sign)
{
	c->totals[s->state].count += sign;
	c->totals[s->state].bytes += sign * s->size_bytes;
}

void catalog_add(struct catalog *c, struct remote_segment *segment)
{
	size_t at = catalog_count_up_to(c, segment->start_offset);

	assert(segment->state == REMOTE_COPY_STARTED);
	if (catalog_get(c, segment->id)) {
		remote_segment_free(segment);
		return;
	}
	c->segments = grow_array(c->segments, c->count, &c->cap, sizeof(struct remote_segment *));
	memmove(c->segments + at + 1, c->segments + at,
		(c->count - at) * sizeof(struct remote_segment *));
	c->segments[at] = segment;
	c->count++;
	map_put(&c->by_id, &segment->node, &segment->id, sizeof(segment->id));
	c->span_max = MAX(c->span_max, segment->end_offset - segment->start_offset);
	catalog_count(c, segment, 1);
}

static void catalog_compact(struct catalog *c)
{
	size_t kept = 0;

	for (size_t i = 0; i < c->count; i++) {
		if (c->segments[i]->state == REMOTE_DELETE_FINISHED)
			remote_segment_free(c->segments[i]);
		else
			c->segments[kept++] = c->segments[i];
	}
	c->count = kept;
}

static void catalog_note_deletion(struct catalog *c, const struct remote_segment *segment)
{
	if (!segment->is_diverged) {
		c->deleted_end_offset = MAX(c->deleted_end_offset, segment->end_offset);
		return;
	}
	c->diverged = grow_array(c->diverged, c->diverged_count, &c->diverged_cap,
				 sizeof(struct remote_segment *));
	c->diverged[c->diverged_count++] = remote_segment_copy(segment);
}

bool catalog_move(struct catalog *c, struct remote_segment *segment, enum remote_state state)
{
	if (state <= segment->state ||
	    (state == REMOTE_DELETE_FINISHED && segment->state != REMOTE_DELETE_STARTED))
		return false;
	if (state == REMOTE_COPY_FINISHED)
		c->copied_end_offset = MAX(c->copied_end_offset, segment->end_offset);
	if (segment->state == REMOTE_COPY_FINISHED)
		catalog_note_deletion(c, segment);
	catalog_count(c, segment, -1);
	segment->state = state;
	if (state != REMOTE_DELETE_FINISHED) {
		catalog_count(c, segment, 1);
		return true;
	}
	map_remove(&c->by_id, &segment->node);
	if (c->by_id.count <= c->count / 2)
		catalog_compact(c);
	return true;
}

/* ---- Finding --------------------------------------------------------------------------------- */

static int epoch_order(const void *key, const void *entry)
{
	int32_t a = *(const int32_t *)key, b = ((const struct epoch_entry *)entry)->leader_epoch;

	return (a > b) - (a < b);
}

bool lineage_admits(const struct lineage *lineage, const struct remote_segment *segment)
{
	return segment->image_offset == IMAGE_OFFSET_UNKNOWN ||
	       (segment->image_offset >= lineage->first_image_offset &&
		segment->image_offset <= lineage->last_image_offset);
}

/* Two logs that have a record in common also agree on all earlier ones. So it is enough to find
 * the segment's last epoch that has records in the history. */
int64_t lineage_match_end(const struct lineage *lineage, const struct remote_segment *segment)
{
	int64_t end_offset = segment->end_offset;

	for (size_t i = lineage->count ? segment->epoch_count : 0; i-- > 0;) {
		const struct epoch_entry *theirs = &segment->epochs[i];
		const struct epoch_entry *ours =
			bsearch(&theirs->leader_epoch, lineage->epochs, lineage->count,
				sizeof(*ours), epoch_order);

		if (ours) {
			bool is_last = ours == &lineage->epochs[lineage->count - 1];

			end_offset = MIN(end_offset,
					 is_last ? lineage->end_offset : ours[1].start_offset);
			if (end_offset > MAX(theirs->start_offset, ours->start_offset))
				return end_offset;
		}
		end_offset = MIN(end_offset, theirs->start_offset);
	}
	return segment->start_offset;
}

/* Sets *piece if that segment has any record of the history from `offset` on. */
static bool catalog_try(const struct catalog *c, const struct lineage *lineage, size_t index,
			int64_t offset, struct remote_piece *piece)
{
	struct remote_segment *s = c->segments[index];
	int64_t end_offset;

	if (s->state != REMOTE_COPY_FINISHED || s->end_offset <= offset ||
	    !lineage_admits(lineage, s))
		return false;
	offset = MAX(offset, s->start_offset);
	end_offset = lineage_match_end(lineage, s);
	if (end_offset <= offset)
		return false;
	*piece = (struct remote_piece){s, offset, end_offset, index};
	return true;
}

bool catalog_find(const struct catalog *c, const struct lineage *lineage, int64_t offset,
		  struct remote_piece *piece)
{
	size_t next = piece->index + 1, count;

	if (next < c->count && c->segments[next]->start_offset == offset &&
	    catalog_try(c, lineage, next, offset, piece))
		return true;
	count = catalog_count_up_to(c, offset);
	for (size_t i = count; i-- > 0 && offset - c->segments[i]->start_offset < c->span_max;)
		if (catalog_try(c, lineage, i, offset, piece))
			return true;
	for (size_t i = count; i < c->count && c->segments[i]->start_offset < lineage->end_offset;
	     i++)
		if (catalog_try(c, lineage, i, offset, piece))
			return true;
	return false;
}

int64_t catalog_covered_end(const struct catalog *c, const struct lineage *lineage, int64_t offset,
			    int64_t limit_offset)
{
	struct remote_piece piece = {0};

	while (offset < limit_offset && catalog_find(c, lineage, offset, &piece) &&
	       piece.offset == offset)
		offset = piece.end_offset;
	return offset;
}

bool catalog_is_diverged(const struct catalog *c, const struct lineage *lineage,
			 const struct remote_segment *segment, int64_t start_offset,
			 int64_t local_start_offset)
{
	int64_t offset = MAX(segment->start_offset, start_offset);
	int64_t end_offset = MIN(segment->end_offset, local_start_offset);

	return lineage_match_end(lineage, segment) <= offset &&
	       catalog_covered_end(c, lineage, offset, end_offset) >= end_offset;
}

/* Up to where copies of that history have been deleted. */
static int64_t catalog_deleted_end(const struct catalog *c, const struct lineage *lineage)
{
	int64_t end_offset = c->deleted_end_offset;

	for (size_t i = 0; i < c->diverged_count; i++) {
		int64_t match_end_offset = lineage_match_end(lineage, c->diverged[i]);

		if (match_end_offset > c->diverged[i]->start_offset)
			end_offset = MAX(end_offset, match_end_offset);
	}
	return end_offset;
}

int64_t catalog_start_after_deletions(const struct catalog *c, const struct lineage *lineage,
				      int64_t start_offset, int64_t local_start_offset)
{
	int64_t limit_offset = MIN(catalog_deleted_end(c, lineage), local_start_offset);
	struct remote_piece piece = {0};

	for (int64_t offset = start_offset; offset < limit_offset; offset = piece.end_offset) {
		if (!catalog_find(c, lineage, offset, &piece))
			return limit_offset;
		if (piece.offset > offset)
			start_offset = MIN(piece.offset, limit_offset);
		limit_offset = MIN(limit_offset, c->orphan_end_offset);
	}
	return start_offset;
}

/* ---- Lost epochs ----------------------------------------------------------------------------- */

/* The epoch of the segment's record at `offset`; -1 if it has none. */
static struct epoch_entry segment_epoch_at(const struct remote_segment *s, int64_t offset)
{
	if (offset < s->start_offset || offset >= s->end_offset)
		return (struct epoch_entry){.leader_epoch = -1};
	for (size_t i = s->epoch_count; i-- > 0;)
		if (s->epochs[i].start_offset <= offset)
			return s->epochs[i];
	return (struct epoch_entry){.leader_epoch = -1};
}

/* The epoch of the record before `next`; -1 if the copies do not prove it. One that has the epoch
 * of `next` does. Otherwise all must agree, which they may not after an unclean election. */
static struct epoch_entry catalog_epoch_before(const struct catalog *c,
					       const struct lineage *lineage,
					       struct epoch_entry next)
{
	struct epoch_entry found = {.leader_epoch = -1};
	int64_t offset = next.start_offset - 1;
	bool is_ambiguous = false;

	for (size_t i = catalog_count_up_to(c, offset);
	     i-- > 0 && offset - c->segments[i]->start_offset < c->span_max;) {
		const struct remote_segment *s = c->segments[i];
		struct epoch_entry entry = segment_epoch_at(s, offset);

		if (s->state != REMOTE_COPY_FINISHED || !lineage_admits(lineage, s) ||
		    entry.leader_epoch < 0 || entry.leader_epoch > next.leader_epoch)
			continue;
		if (entry.leader_epoch == next.leader_epoch ||
		    segment_epoch_at(s, next.start_offset).leader_epoch == next.leader_epoch)
			return entry;
		is_ambiguous |= found.leader_epoch >= 0 && found.leader_epoch != entry.leader_epoch;
		found = entry;
	}
	return is_ambiguous ? (struct epoch_entry){.leader_epoch = -1} : found;
}

struct epoch_entry *catalog_restore_epochs(const struct catalog *c, const struct lineage *lineage,
					   int64_t local_start_offset, size_t *count)
{
	struct epoch_entry *epochs;
	int64_t start_offset, end_offset;
	size_t first, cap;

	if (lineage->count == 0)
		return NULL;
	first = lineage->count > 1 && lineage->epochs[1].start_offset <= local_start_offset;
	start_offset = lineage->epochs[0].start_offset;
	end_offset = first ? lineage->epochs[1].start_offset : local_start_offset;
	if (c->deleted_end_offset > start_offset ||
	    catalog_covered_end(c, lineage, start_offset, end_offset) >= end_offset)
		return NULL;

	/* Keep what is known from end_offset on, and prepend one epoch after the other. */
	*count = cap = lineage->count - first;
	epochs = xmemdup(lineage->epochs + first, *count * sizeof(*epochs));
	epochs[0].start_offset = end_offset;
	while (epochs[0].start_offset > start_offset) {
		struct epoch_entry before = catalog_epoch_before(c, lineage, epochs[0]);

		if (before.leader_epoch < 0) {
			free(epochs);
			return NULL;
		}
		if (before.leader_epoch < epochs[0].leader_epoch) {
			epochs = grow_array(epochs, *count, &cap, sizeof(*epochs));
			memmove(epochs + 1, epochs, *count * sizeof(*epochs));
			(*count)++;
		}
		epochs[0].leader_epoch = before.leader_epoch;
		epochs[0].start_offset = MAX(before.start_offset, start_offset);
	}
	return epochs;
}

/* ---- Retention ------------------------------------------------------------------------------- */

int64_t catalog_retained_start(const struct catalog *c, const struct lineage *lineage,
			       const struct remote_retention *r)
{
	struct remote_piece piece = {0};
	int64_t offset = r->start_offset, bytes = 0;

	/* The total includes the segments of other histories, so it is only an upper bound. */
	while (c->totals[REMOTE_COPY_FINISHED].bytes > r->bytes_max &&
	       catalog_find(c, lineage, offset, &piece) && piece.offset < r->end_offset) {
		bytes += piece.segment->size_bytes;
		offset = piece.end_offset;
	}
	offset = r->start_offset;
	while (catalog_find(c, lineage, offset, &piece) && piece.offset < r->end_offset) {
		bool is_surplus = bytes > 0 && bytes - piece.segment->size_bytes >= r->bytes_max;

		if (!is_surplus && piece.segment->max_timestamp >= r->min_timestamp)
			break;
		bytes -= piece.segment->size_bytes;
		offset = piece.end_offset;
	}
	return offset;
}
