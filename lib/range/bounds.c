/* ListOffsets finds the first entry of a log at or after a time, even if that is a marker or an
 * aborted record (FileRecords.searchForTimestamp). A marker has the time of its commit, which can
 * be far later than the event times around it. So that offset is only a lower bound, from which the
 * log is read up to the first record that qualifies.
 *
 * That downloads a whole batch from every partition. Where only markers must be ruled out, a probe
 * comes first: a shared fetch with a window that has room for a marker and little more. A local
 * batch that does not fit holds records, so its listed offset is exact. */
#define SAY_PLACE "format/bounds"
#include "range/bounds.h"

#include "base/clock.h"
#include "base/warning.h"
#include "client/admin/admin_configs.h"
#include "client/admin/peek.h"
#include "client/denials.h"
#include "wire/errors.h"

#define PROBE_WINDOW_BYTES (2 * BATCH_MARKER_BYTES)
#define SCAN_NOTICE_MS 5000

/* The search for one time. The arrays are parallel. */
struct time_search {
	struct admin_batch *batch;
	bool read_committed;
	int64_t time_ms;
	size_t count;
	const struct bounds *logs; /* each is searched from its start_offset */
	struct position *at;       /* the results; -1: there is no such record */
	int64_t *timestamps;       /* may be NULL */
	bool *is_exact;
	int64_t notice_at_ms;
};

/* ---- Times -------------------------------------------------------------------------------- */

static int time_list(struct admin_batch *batch, bool read_committed, int64_t time_ms,
		     struct position *at, size_t count, int64_t *timestamps, struct err *err)
{
	for (size_t i = 0; i < count; i++)
		at[i].offset = at[i].error ? OFFSET_NONE : time_ms;
	return admin_batch_offsets(batch, at, count, read_committed, timestamps, err);
}

/* Its targets are the offsets that are still lower bounds. */
static struct peek time_peek(struct time_search *s)
{
	struct peek peek = {
		.client = s->batch->client,
		.targets = arena_array(&s->batch->arena, s->count, sizeof(*peek.targets)),
		.mode = s->read_committed ? PEEK_READ_COMMITTED : PEEK_READ_UNCOMMITTED,
		.skips_older = true,
		.since_ms = s->time_ms,
		.fails_fast = s->batch->fails_fast,
		.ctx = s,
	};

	for (size_t i = 0; i < s->count; i++) {
		struct position *p = &s->at[i];

		if (!p->error && p->offset >= 0 && !s->is_exact[i])
			peek.targets[peek.count++] = (struct peek_target){
				.topic = p->topic,
				.partition = p->partition,
				.offset = MAX(p->offset, s->logs[i].start_offset),
				.owner = p};
	}
	return peek;
}

/* Marks the listed offsets that are certainly records. Failures are left to time_scan(). */
static int time_probe(struct time_search *s, struct err *err)
{
	struct peek peek = time_peek(s);

	/* The first batch of a response comes whole in any case. */
	if (peek.count <= 1)
		return 0;
	peek.window_bytes = PROBE_WINDOW_BYTES;
	peek.round_max = peek.solo_max = 1;

	struct position *local = arena_memdup(&s->batch->arena, s->at, s->count * sizeof(*local));
	struct err why = {0};
	int rc = peek_run(&peek, err);

	if (rc < 0)
		return rc;
	/* A broker may also respond without a batch because that is in tiered storage. */
	rc = time_list(s->batch, false, OFFSET_EARLIEST_LOCAL, local, s->count, NULL, &why);
	if (rc < 0 && rc != E_UNSUPPORTED)
		return err_set(err, rc, "%s", why.text);
	for (const struct peek_target *t = peek.targets; t < peek.targets + peek.count; t++) {
		const struct position *p = t->owner;
		ptrdiff_t i = p - s->at;
		bool is_local =
			rc == E_UNSUPPORTED || (!local[i].error && local[i].offset <= p->offset);

		if (t->state == PEEK_FOUND)
			s->is_exact[i] = t->first_offset == p->offset;
		else if (t->state == PEEK_PENDING)
			s->is_exact[i] = t->offset == p->offset && t->empty_count > 0 && is_local;
	}
	return 0;
}

static void time_scan_progress(struct peek *peek)
{
	struct time_search *s = peek->ctx;

	if (clock_mono_ms() < s->notice_at_ms || peek->finished_count == peek->count)
		return;
	s->notice_at_ms = INT64_MAX;
	notice("still reading to find the time, since the broker's lookup is not exact");
}

/* Advances each lower bound to the next record at or after the time, or sets it to -1. */
static int time_scan(struct time_search *s, struct err *err)
{
	struct peek peek = time_peek(s);
	struct str denied = STR_NULL;

	peek.progress = time_scan_progress;
	s->notice_at_ms = clock_mono_ms() + SCAN_NOTICE_MS;

	int rc = peek.count > 0 ? peek_run(&peek, err) : 0;

	for (size_t i = 0; rc == 0 && i < peek.count; i++) {
		const struct peek_target *t = &peek.targets[i];
		struct position *p = t->owner;
		bool is_found = t->state == PEEK_FOUND;

		if (t->error == KERR_TOPIC_AUTHORIZATION_FAILED)
			denied = t->topic;
		/* The lower bound stands: ListOffsets needs only Describe, and retention may
		 * overtake any offset that was looked up. */
		if (t->error == KERR_TOPIC_AUTHORIZATION_FAILED ||
		    t->error == KERR_OFFSET_OUT_OF_RANGE) {
			p->offset = t->offset;
			continue;
		}
		p->error = t->error;
		/* After an election, Fetch can report an earlier end than ListOffsets has. */
		if (t->state == PEEK_AT_END && t->next_offset < s->logs[p - s->at].log_end_offset)
			p->error = KERR_OFFSET_NOT_AVAILABLE;
		p->offset = is_found ? t->first_offset : -1;
		if (s->timestamps)
			s->timestamps[p - s->at] = is_found ? t->timestamp : -1;
	}
	if (!str_is_null(denied))
		warning(WARN_UNCHECKED,
			"without Read on topic %.*s, the offset for a time cannot be verified, "
			"and may be too early",
			STR(denied));
	return rc;
}

/* Apache Kafka searches only the first segment that has ever held such a timestamp, and finds
 * nothing if DeleteRecords has removed that record (UnifiedLog.searchOffsetInLocalLog). Where the
 * highest timestamp contradicts a miss, the lower bound is therefore the log start. It is unknown
 * before Kafka 3.0, and while its record is above the high watermark. */
static int time_check_misses(struct time_search *s, struct err *err)
{
	struct arena *arena = &s->batch->arena;
	struct position *missed = arena_array(arena, s->count, sizeof(*missed));
	int64_t *highest_ms = arena_array(arena, s->count, sizeof(*highest_ms));
	size_t *indexes = arena_array(arena, s->count, sizeof(*indexes)), count = 0, kept = 0;
	struct err why = {0};

	for (size_t i = 0; i < s->count; i++) {
		const struct bounds *log = &s->logs[i];

		if (s->at[i].error || s->at[i].offset >= 0 || log->log_start_offset == 0 ||
		    log->log_start_offset == log->log_end_offset)
			continue;
		indexes[count] = i;
		missed[count++] = s->at[i];
	}

	int rc = time_list(s->batch, false, OFFSET_MAX_TIMESTAMP, missed, count, highest_ms, &why);

	if (rc < 0 && rc != E_UNSUPPORTED)
		return err_set(err, rc, "%s", why.text);
	for (size_t n = 0; n < count; n++) {
		bool is_known = rc == 0 && !missed[n].error && highest_ms[n] >= 0;
		size_t i = indexes[n];

		if (is_known ? highest_ms[n] < s->time_ms : !s->logs[i].verifies_misses)
			continue;
		indexes[kept] = i;
		missed[kept++] = s->at[i];
	}
	/* That record may be new, or beyond the last stable offset. */
	rc = time_list(s->batch, false, s->time_ms, missed, kept, NULL, err);
	for (size_t n = 0; rc == 0 && n < kept; n++)
		if (missed[n].offset < 0)
			s->at[indexes[n]].offset = s->logs[indexes[n]].log_start_offset;
	return rc;
}

static int time_find(struct time_search *s, struct err *err)
{
	int rc = time_list(s->batch, s->read_committed, s->time_ms, s->at, s->count, s->timestamps,
			   err);

	s->is_exact = arena_array(&s->batch->arena, s->count, sizeof(*s->is_exact));
	if (rc == 0 && !s->read_committed)
		rc = time_probe(s, err);
	if (rc == 0)
		rc = time_check_misses(s, err);
	return rc < 0 ? rc : time_scan(s, err);
}

int bounds_find_time(struct admin_batch *batch, int64_t time_ms, struct position *positions,
		     size_t count, int64_t *timestamps, struct err *err)
{
	if (time_ms < 0)
		return time_list(batch, false, time_ms, positions, count, timestamps, err);

	struct bounds *logs = arena_array(&batch->arena, count, sizeof(*logs));
	struct time_search search = {.batch = batch,
				     .time_ms = time_ms,
				     .count = count,
				     .logs = logs,
				     .at = positions,
				     .timestamps = timestamps};

	for (size_t i = 0; i < count; i++)
		logs[i] = (struct bounds){.topic = positions[i].topic,
					  .partition = positions[i].partition,
					  .error = positions[i].error};

	int rc = bounds_list_logs(batch, false, logs, count, err);

	for (size_t i = 0; i < count; i++)
		positions[i].error = logs[i].error;
	if (rc == 0)
		rc = time_find(&search, err);
	for (size_t i = 0; i < count; i++)
		positions[i].leader_epoch = -1;
	return rc;
}

/* ---- Ranges ------------------------------------------------------------------------------- */

static struct position *bounds_positions(struct arena *arena, const struct bounds *parts,
					 size_t count)
{
	struct position *at = arena_array(arena, count, sizeof(*at));

	for (size_t i = 0; i < count; i++)
		at[i] = (struct position){.topic = parts[i].topic,
					  .partition = parts[i].partition,
					  .leader_epoch = -1,
					  .error = parts[i].error};
	return at;
}

int bounds_list_logs(struct admin_batch *batch, bool read_committed, struct bounds *parts,
		     size_t count, struct err *err)
{
	struct arena *arena = &batch->arena;
	struct position *starts =
		admin_log_bounds(arena, bounds_positions(arena, parts, count), count);
	struct position *ends = starts + count;

	for (size_t i = 0; i < count; i++)
		starts[i].error = ends[i].error = parts[i].error;

	int rc = admin_batch_offsets(batch, starts, 2 * count, false, NULL, err);

	for (size_t i = 0; i < count; i++) {
		parts[i].high_watermark = ends[i].offset;
		if (starts[i].error)
			ends[i].error = starts[i].error;
	}
	/* In this order, so that records appended in between do not look like a transaction. */
	if (rc == 0 && read_committed)
		rc = time_list(batch, true, OFFSET_END, ends, count, NULL, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct bounds *b = &parts[i];

		b->error = ends[i].error;
		b->log_start_offset = starts[i].offset;
		b->log_end_offset = MAX(ends[i].offset, b->log_start_offset);
		b->high_watermark = MAX(b->high_watermark, b->log_end_offset);
	}
	return rc;
}

int bounds_end_at_time(struct admin_batch *batch, bool read_committed, int64_t time_ms,
		       struct bounds *parts, size_t count, struct err *err)
{
	struct position *at = bounds_positions(&batch->arena, parts, count);
	struct time_search search = {.batch = batch,
				     .read_committed = read_committed,
				     .time_ms = time_ms,
				     .count = count,
				     .logs = parts,
				     .at = at};
	int rc = time_find(&search, err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		parts[i].error = at[i].error;
		parts[i].end_offset = at[i].offset >= 0 ? at[i].offset : parts[i].log_end_offset;
	}
	return rc;
}

int bounds_skip_older(struct admin_batch *batch, int64_t time_ms, struct bounds *parts,
		      size_t count, struct err *err)
{
	struct position *at = bounds_positions(&batch->arena, parts, count);
	struct time_search search = {
		.batch = batch, .time_ms = time_ms, .count = count, .logs = parts, .at = at};
	int rc = time_list(batch, false, time_ms, at, count, NULL, err);

	for (size_t i = 0; i < count; i++)
		parts[i].verifies_misses = true;
	if (rc == 0)
		rc = time_check_misses(&search, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct bounds *b = &parts[i];
		int64_t first = b->log_end_offset;

		b->error = at[i].error;
		if (b->error)
			continue;
		if (at[i].offset >= 0)
			first = MIN(first, at[i].offset);
		b->log_start_offset = MAX(b->log_start_offset, first);
		b->start_offset = MAX(b->start_offset, first);
	}
	return rc;
}

int bounds_find_append_time(struct admin_batch *batch, struct bounds *parts, size_t count,
			    struct err *err)
{
	const struct str key = str_of("message.timestamp.type");
	struct str *names = arena_array(&batch->arena, count + 1, sizeof(*names));
	size_t *name_indexes = arena_array(&batch->arena, count + 1, sizeof(*name_indexes));
	struct config_query query = {.type = CONFIG_RESOURCE_TOPIC,
				     .names = names,
				     .keys = &key,
				     .key_count = 1,
				     .target = TO_ANY};
	struct describe_configs_response_result *results;

	for (size_t i = 0; i < count; i++) {
		if (i == 0 || !str_eq(parts[i].topic, parts[i - 1].topic))
			names[query.count++] = parts[i].topic;
		name_indexes[i] = query.count - 1;
	}

	denials_begin_probe();

	const int rc = admin_configs_read(batch->client, &query, &batch->arena, &results, NULL);

	denials_end_probe();
	for (size_t i = 0; rc == 0 && i < count; i++)
		parts[i].has_append_time = str_is(
			admin_configs_value(&results[name_indexes[i]], key), "LogAppendTime");
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

int bounds_resolve(struct admin_batch *batch, bool read_committed, struct place from,
		   struct place until, struct bounds *parts, size_t count, struct err *err)
{
	int64_t longest = -1;
	int rc = 0;

	for (const struct bounds *b = parts; b < parts + count; b++)
		if (!b->error)
			longest = MAX(longest, b->high_watermark);
	if (longest >= 0 &&
	    (place_check(from, longest, err) < 0 || place_check(until, longest, err) < 0))
		return E_USAGE;
	/* The range starts where the range from the log start until `from` ends. */
	for (struct bounds *b = parts; b < parts + count; b++)
		b->start_offset = b->end_offset = b->log_start_offset;
	if (from.kind == PLACE_TIME)
		rc = bounds_end_at_time(batch, read_committed, from.value, parts, count, err);
	for (struct bounds *b = parts; b < parts + count; b++) {
		if (b->error)
			continue;

		int64_t first = b->log_start_offset, end = b->log_end_offset;
		int64_t start = place_offset(from, first, end, b->end_offset);

		b->start_offset = MIN(MAX(start, first), b->high_watermark);
		b->end_offset = place_offset(until, first, end, BOUNDS_NO_END);
	}
	if (rc == 0 && until.kind == PLACE_TIME)
		rc = bounds_end_at_time(batch, read_committed, until.value, parts, count, err);
	return rc;
}

bool bounds_is_held(const struct bounds *b, struct place until)
{
	int64_t stable_offset = b->log_end_offset;

	return b->high_watermark > stable_offset && b->end_offset >= stable_offset &&
	       place_offset(until, b->log_start_offset, b->high_watermark, BOUNDS_NO_END) >
		       stable_offset;
}
