/* Recognizes a source log that was rolled back, by the last record that was read from it
 * (transfer/continuity.h). The metadata of a committed offset describes that record:
 *
 *	last=COMMITTED-OFFSET,RECORD-OFFSET,TIMESTAMP,CRC STAMP
 *
 * It precedes the stamp because release 0.5.0 continues at an offset without a stamp, but starts
 * over at one with an unknown suffix.
 *
 * There is no room for a fifth field. Release 0.7.0 finds the stamp only directly after these four,
 * and would lose a copy's layout and target after a downgrade, or in a group of both releases. So
 * two more values are packed where it ignores them:
 *
 * - The upper 32 bits of CRC are the time at which the copy was last caught up (tombstones.c), in
 *   unsigned seconds since 1970, or 0. It is rounded down, so that a short delete.retention.ms
 *   causes a warning up to a second early rather than none.
 * - With a filter, TIMESTAMP is negative: binary 10, 20 bits of resume_filter_id(), and 42 of the
 *   timestamp, which is 0 if it does not fit.
 *
 * If there is a time or a filter but no record, COMMITTED-OFFSET is -1, which matches no offset. */
#include "cmd/copy/copy_int.h"

#include "base/mem.h"

#include <inttypes.h>
#include <stdio.h>

#define PREFIX "last="
/* As in release 0.7.0. Any four int64 values fit. */
#define FIELDS_LEN_MAX 96
#define CAUGHT_UP_SHIFT 32
#define FILTER_TAG UINT64_C(2)
#define FILTER_TAG_SHIFT 62
#define FILTER_ID_SHIFT 42
#define FILTER_TIMESTAMP_MAX ((INT64_C(1) << FILTER_ID_SHIFT) - 1)
/* Whole batches pass without being decompressed, so only a partition's last one before a commit is
 * decoded. This much memory holds them until then. */
#define HELD_BYTES_MAX ((size_t)8 << 20)

void history_set(struct copying *c, struct copy_part *part, struct last_record last)
{
	if (part->held.data) {
		c->held_bytes -= part->held.size_bytes;
		free((void *)part->held.data);
		part->held.data = NULL;
	}
	part->last = last;
}

void history_take_batch(struct copying *c, struct copy_part *part, const struct batch *batch)
{
	history_set(c, part, (struct last_record){0});
	if (c->held_bytes + batch->size_bytes > HELD_BYTES_MAX) {
		part->last = continuity_last_of(&c->history_relay, batch, batch_next_offset(batch));
		return;
	}
	part->held = *batch;
	part->held.data = memcpy(xmalloc(batch->size_bytes), batch->data, batch->size_bytes);
	c->held_bytes += batch->size_bytes;
}

static int64_t timestamp_pack(int64_t timestamp, uint64_t filter_id)
{
	if (filter_id == 0)
		return timestamp;
	if (timestamp < 0 || timestamp > FILTER_TIMESTAMP_MAX)
		timestamp = 0;
	return (int64_t)(FILTER_TAG << FILTER_TAG_SHIFT | filter_id << FILTER_ID_SHIFT) | timestamp;
}

static int64_t timestamp_unpack(int64_t field, uint32_t *filter_id)
{
	if ((uint64_t)field >> FILTER_TAG_SHIFT != FILTER_TAG)
		return field;
	*filter_id = ((uint64_t)field >> FILTER_ID_SHIFT) & COPY_FILTER_ID_MAX;
	return field & FILTER_TIMESTAMP_MAX;
}

const char *history_format(struct copying *c, struct copy_part *part, struct arena *arena)
{
	const struct last_record *last = &part->last;
	const uint32_t filter_id = resume_filter_id(c, part);
	const uint64_t time_bits = (uint64_t)(tombstones_caught_up_ms(part) / 1000)
				   << CAUGHT_UP_SHIFT;

	if (part->held.data)
		history_set(c, part,
			    continuity_last_of(&c->history_relay, &part->held, part->next_offset));
	if (last->next_offset != 0 && last->offset < part->next_offset)
		return arena_printf(arena,
				    PREFIX "%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRId64 " ",
				    part->next_offset, last->offset,
				    timestamp_pack(last->digest.timestamp, filter_id),
				    (int64_t)(time_bits | last->digest.crc));
	if (time_bits != 0 || filter_id != 0)
		return arena_printf(arena, PREFIX "-1,0,%" PRId64 ",%" PRId64 " ",
				    timestamp_pack(0, filter_id), (int64_t)time_bits);
	return "";
}

void history_parse(struct copy_part *part, struct position *at)
{
	char text[FIELDS_LEN_MAX] = "", *next = text + strlen(PREFIX);
	int64_t fields[4];

	part->committed_last = (struct last_record){0};
	part->committed_caught_up_ms = 0;
	part->committed_filter_id = 0;
	if (at->metadata.len > 0)
		snprintf(text, sizeof(text), "%.*s", STR(at->metadata));
	if (strncmp(text, PREFIX, strlen(PREFIX)) != 0)
		return;
	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		fields[i] = strtoll(next, &next, 10);
		if (*next++ != (i + 1 < ARRAY_LEN(fields) ? ',' : ' '))
			return;
	}
	at->metadata.data += next - text;
	at->metadata.len -= (size_t)(next - text);
	part->committed_caught_up_ms = (int64_t)((uint64_t)fields[3] >> CAUGHT_UP_SHIFT) * 1000;

	const int64_t timestamp = timestamp_unpack(fields[2], &part->committed_filter_id);

	/* A restore moves an offset, but keeps its metadata. */
	if (fields[0] == at->offset)
		part->committed_last = (struct last_record){
			fields[1], fields[0], {timestamp, (uint32_t)fields[3]}};
}

static int history_judge(struct copying *c, const struct position *at,
			 const struct record_probe *probe, struct err *err)
{
	struct copy_part *part = plan_part(c, at->topic, at->partition);
	enum continuity verdict =
		continuity_judge(probe, part->committed_last, part->listed.high_watermark);
	/* Then the consumer continues where that epoch begins, as is right after an unclean
	 * election. But no record from before that offset is known to compare. */
	bool has_later_epoch = at->leader_epoch >= 0 && probe->leader_epoch > at->leader_epoch;

	if (continuity_must_retry(probe))
		return planner_part_error(at->topic, at->partition, KERR_LEADER_NOT_AVAILABLE, err);
	if (verdict == CONTINUITY_DIVERGED && has_later_epoch)
		verdict = CONTINUITY_UNKNOWN;
	if (verdict == CONTINUITY_UNKNOWN && !part->topic->is_unverified) {
		part->topic->is_unverified = true;
		copying_note(c, "%.*s-%d: " CONTINUITY_UNKNOWN_TEXT, STR(at->topic), at->partition);
	}
	part->is_truncated = verdict == CONTINUITY_DIVERGED;
	return 0;
}

int history_check(struct copying *c, const struct position *offsets, size_t count, struct err *err)
{
	struct record_probe *probes = xcalloc(count + 1, sizeof(*probes));
	int rc;

	for (size_t i = 0; i < count; i++) {
		const struct position *at = &offsets[i];
		const struct copy_part *part = plan_part(c, at->topic, at->partition);

		if (!part || part->is_skipped || !checkpoint_resumes_at(c, part, at))
			continue;
		/* Another member's partition matters only once it seems to be done. */
		if (part->is_assigned || c->options.is_dry || at->offset >= part->end_offset)
			probes[i] = (struct record_probe){
				.topic = at->topic,
				.partition = at->partition,
				.offset = part->committed_last.offset,
				.end_offset = part->committed_last.next_offset,
				.log_start_offset = part->listed.log_start_offset,
			};
	}
	rc = continuity_probe(c->source.client, probes, count, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (probes[i].end_offset > 0)
			rc = history_judge(c, &offsets[i], &probes[i], err);
	free(probes);
	return rc;
}
