/* Finding the extent of a segment's damage. Readers only report where they first met it. */
#include "base/mem.h"
#include "log/log_int.h"
#include "wire/old_batch.h"

/* No checksum covers the base offset. One that is too high looks like a gap left by compaction,
 * except that the next batch continues as if there were none, or overlaps this one. */
static int survey_gap_is_real(struct survey *v, const struct batch *b, int64_t next_pos)
{
	struct batch next;
	int rc = segment_header(v->segment, next_pos, &next);

	if (rc < 0 && rc != E_CORRUPT)
		return rc;
	return rc != 1 || next.base_offset > batch_last_offset(b) ||
	       next.base_offset <= v->next_offset + b->last_offset_delta;
}

static void survey_add(struct survey *v, int64_t end_pos, int64_t end_offset)
{
	v->damages = grow_array(v->damages, v->damage_count, &v->damage_cap, sizeof(*v->damages));
	v->damages[v->damage_count++] =
		(struct damage){v->pos, end_pos, v->next_offset, end_offset};
	v->pos = end_pos;
	v->next_offset = end_offset;
}

/* Advances by one intact batch, or by one damaged range. */
static int survey_next(struct survey *v, struct batch_scan *scan)
{
	int64_t resume_offset;
	struct batch b;
	int rc = batch_scan_next(scan, &b);

	if (rc == 1 && !batch_is_intact(&b, v->next_offset, v->end_offset))
		rc = 0;
	if (rc == 1 && b.base_offset > v->next_offset)
		rc = survey_gap_is_real(v, &b, scan->pos);
	if (rc == 1) {
		v->pos = scan->pos;
		v->next_offset = batch_next_offset(&b);
		return 0;
	}
	if (rc < 0 && rc != E_CORRUPT && rc != E_SHORT)
		return rc;
	rc = batch_scan_skip_damage(scan, v->pos, v->next_offset, v->end_offset, &resume_offset);
	if (rc == 1)
		survey_add(v, scan->pos, resume_offset);
	else if (rc == 0)
		survey_add(v, v->segment->size_bytes, v->end_offset);
	return MIN(rc, 0);
}

struct survey survey_of(struct segment *s)
{
	return (struct survey){
		.segment = s,
		.next_offset = s->base_offset,
		.end_offset =
			log_segment_end(s->log, (size_t)log_segment_index(s->log, s->base_offset)),
	};
}

int survey_advance(struct survey *v, int64_t bytes)
{
	int64_t end_pos = MIN(v->pos + bytes, v->segment->size_bytes);
	struct batch_scan scan;
	int rc = batch_scan_start(&scan, v->segment, v->pos);

	while (rc == 0 && v->pos < end_pos)
		rc = survey_next(v, &scan);
	batch_scan_end(&scan);
	return rc;
}

bool batch_is_intact(const struct batch *b, int64_t offset, int64_t end_offset)
{
	return batch_check(b) == 0 && b->base_offset >= offset &&
	       b->base_offset < end_offset - b->last_offset_delta && batch_any_crc_ok(b);
}
