/* Recognizes a source log that was rolled back, by the last record that was read from it
 * (transfer/continuity.h). That record is in one of the fields that precede the stamp in the
 * metadata of a committed offset:
 *
 *	last=COMMITTED-OFFSET,RECORD-OFFSET,TIMESTAMP,CRC
 *	filter=ID			resume_filter_id()
 *	caught-up=TIME			in milliseconds: see tombstones.c
 *	hash=NAME			placement_partitioner()
 *	start=ID			the start that the job was last given
 *	ids=subject|target		enum copy_ids
 *	keys=own|changed|shared		enum key_rule
 *	deleter=ID			with keys=own, the filter that deletes them
 *	own-subject=key|value		the job has created that subject of the target
 *	reset=yes			a reset has moved the offset (consumer/commit_fields.h)
 *
 * A blank follows each. Numbers are decimal. Each field is optional, and unknown ones are ignored.
 *
 * Releases 0.8.0 and 0.9.0 stored the filter and the time inside `last`:
 *
 * - The upper 32 bits of CRC are the time, in unsigned seconds, or 0.
 * - With a filter, TIMESTAMP is negative: binary 10, 20 bits of the id, and 42 of the timestamp.
 * - Without a record, COMMITTED-OFFSET is -1, which matches no offset. */
#include "cmd/copy/copy_int.h"

#include "base/affix.h"
#include "base/java_string.h"
#include "base/mem.h"

#include <inttypes.h>

/* Of the values inside `last`. */
#define CAUGHT_UP_SHIFT 32
#define FILTER_TAG UINT64_C(2)
#define FILTER_TAG_SHIFT 62
#define FILTER_ID_SHIFT 42
#define FILTER_TIMESTAMP_MAX ((INT64_C(1) << FILTER_ID_SHIFT) - 1)
/* Whole batches pass without being decompressed, so only a partition's last one before a commit is
 * decoded. This much memory holds them until then. */
#define HELD_BYTES_MAX ((size_t)8 << 20)

static const char *const ids_words[] = {[IDS_SUBJECT] = "subject", [IDS_TARGET] = "target"};
static const char *const key_rule_words[] = {
	[KEYS_OWN] = "own", [KEYS_CHANGED] = "changed", [KEYS_SHARED] = "shared"};

/* 0 if it is none of the words from index 1 on. */
static int word_index(const char *const *words, size_t count, struct str word)
{
	while (--count > 0 && !str_is(word, words[count]))
		continue;
	return (int)count;
}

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

const char *history_format(struct copying *c, struct copy_part *part, struct arena *arena)
{
	const struct last_record *last = &part->last;
	const uint32_t filter_id = resume_filter_id(c, part);
	const int64_t caught_up_ms = tombstones_caught_up_ms(part);
	const char *hash = key_partitioner_name(placement_partitioner(c, part->topic->target));
	const struct copy_target *to = part->topic->target;
	const uint32_t start_id =
		c->options.start_id != 0 ? c->options.start_id : part->committed.start_id;
	const char *text = "";

	if (part->held.data)
		history_set(c, part,
			    continuity_last_of(&c->history_relay, &part->held, part->next_offset));
	/* No negative timestamp is compared, and some would be read as a filter. */
	if (last->next_offset != 0 && last->offset < part->next_offset)
		text = arena_printf(arena, "last=%" PRId64 ",%" PRId64 ",%" PRId64 ",%" PRIu32 " ",
				    part->next_offset, last->offset,
				    MAX(last->digest.timestamp, (int64_t)-1), last->digest.crc);
	if (filter_id != 0)
		text = arena_printf(arena, "%sfilter=%" PRIu32 " ", text, filter_id);
	if (caught_up_ms != 0)
		text = arena_printf(arena, "%scaught-up=%" PRId64 " ", text, caught_up_ms);
	if (hash)
		text = arena_printf(arena, "%shash=%s ", text, hash);
	if (start_id != 0)
		text = arena_printf(arena, "%sstart=%" PRIu32 " ", text, start_id);
	if (c->ids != IDS_KEPT)
		text = arena_printf(arena, "%sids=%s ", text, ids_words[c->ids]);
	if (to->key_rule != KEYS_UNDECIDED)
		text = arena_printf(arena, "%skeys=%s ", text, key_rule_words[to->key_rule]);
	if (to->key_rule == KEYS_OWN && c->options.filter_id != 0)
		text = arena_printf(arena, "%sdeleter=%" PRIu32 " ", text, c->options.filter_id);
	if (to->owns_subject[SERDE_KEY])
		text = arena_printf(arena, "%sown-subject=key ", text);
	if (to->owns_subject[SERDE_VALUE])
		text = arena_printf(arena, "%sown-subject=value ", text);
	return text;
}

static void history_parse_last(struct copy_part *part, struct str value, int64_t committed_offset)
{
	int64_t fields[4];

	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (!java_parse_long(str_take_until(&value, ','), &fields[i]))
			return;
	part->committed_caught_up_ms = (int64_t)((uint64_t)fields[3] >> CAUGHT_UP_SHIFT) * 1000;
	if ((uint64_t)fields[2] >> FILTER_TAG_SHIFT == FILTER_TAG) {
		part->committed.filter_id =
			((uint64_t)fields[2] >> FILTER_ID_SHIFT) & COPY_FILTER_ID_MAX;
		fields[2] &= FILTER_TIMESTAMP_MAX;
	}
	/* A restore moves an offset, but keeps its metadata. */
	if (fields[0] == committed_offset)
		part->committed_last = (struct last_record){
			fields[1], fields[0], {fields[2], (uint32_t)fields[3]}};
}

void history_parse(struct copy_part *part, struct position *at)
{
	part->committed_last = (struct last_record){0};
	part->committed_caught_up_ms = 0;
	part->committed = (struct job_fields){0};
	for (struct str rest = at->metadata;; at->metadata = rest) {
		struct str value = str_take_until(&rest, ' ');
		const struct str name = str_take_until(&value, '=');
		int64_t number;

		if (value.len == 0)
			return;
		if (str_is(name, "last"))
			history_parse_last(part, value, at->offset);
		else if (str_is(name, "filter") && java_parse_long(value, &number))
			part->committed.filter_id = (uint32_t)number;
		else if (str_is(name, "caught-up") && java_parse_long(value, &number))
			part->committed_caught_up_ms = MAX(number, (int64_t)0);
		else if (str_is(name, "hash"))
			part->committed.partitioner = key_partitioner_find(value);
		else if (str_is(name, "start") && java_parse_long(value, &number))
			part->committed.start_id = (uint32_t)number;
		else if (str_is(name, "ids"))
			part->committed.ids = word_index(ids_words, ARRAY_LEN(ids_words), value);
		else if (str_is(name, "keys"))
			part->committed.key_rule =
				word_index(key_rule_words, ARRAY_LEN(key_rule_words), value);
		else if (str_is(name, "deleter") && java_parse_long(value, &number))
			part->committed.deleter_id = (uint32_t)number;
		else if (str_is(name, "own-subject"))
			part->committed
				.owns_subject[str_is(value, "key") ? SERDE_KEY : SERDE_VALUE] =
				true;
		else if (str_is(name, "reset"))
			part->committed.is_reset = true;
	}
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
