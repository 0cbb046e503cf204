#include "transfer/continuity.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/admin/peek.h"
#include "transfer/reader.h"
#include "transfer/relay.h"

#include <inttypes.h>

static bool end_is_in_doubt(const struct truncation_check *check)
{
	return check->end_offset < 0 || check->at.offset > check->end_offset;
}

int continuity_find_truncated(struct client *source, struct truncation_check *checks, size_t count,
			      struct err *err)
{
	struct position *ends = xcalloc(count + 1, sizeof(*ends));
	size_t end_count = 0;
	int rc = 0;

	for (size_t i = 0; i < count; i++)
		if (end_is_in_doubt(&checks[i]))
			ends[end_count++] = (struct position){.topic = checks[i].at.topic,
							      .partition = checks[i].at.partition};
	if (end_count > 0)
		rc = reader_list_offsets(source, OFFSET_END, false, ends, end_count, err);
	for (size_t i = 0, next = 0; rc == 0 && i < count; i++) {
		checks[i].is_listed = end_is_in_doubt(&checks[i]);
		if (checks[i].is_listed)
			checks[i].end_offset = ends[next++].offset;
		checks[i].is_truncated = checks[i].at.offset > checks[i].end_offset;
	}
	free(ends);
	return rc;
}

struct last_record continuity_last_of(struct relay *relay, const struct batch *batch,
				      int64_t next_offset)
{
	struct record_iter it;
	struct record r = {0};
	struct err err = {0};
	bool is_read = relay_open(relay, batch, &it, &err) == 0 && batch->record_count > 0;

	for (int32_t i = 0; is_read && i < batch->record_count; i++)
		is_read = relay_next(&it, &r, &err) > 0;
	if (!is_read)
		return (struct last_record){.offset = -1, .next_offset = next_offset};
	return (struct last_record){r.offset, next_offset, record_digest_of(&r)};
}

static void probe_visit(struct peek_target *target, const struct batch *b, const struct record *r)
{
	struct record_probe *p = target->owner;

	if (b->base_offset < p->end_offset)
		p->leader_epoch = b->partition_leader_epoch;
	if (!r) {
		p->is_displaced |= b->base_offset <= p->offset;
	} else if (r->offset > p->offset) {
		p->is_displaced |= r->offset < p->end_offset;
	} else {
		p->is_found = true;
		p->is_log_append_time = batch_is_log_append_time(b);
		p->digest = record_digest_of(r);
	}
}

int continuity_probe(struct client *client, struct record_probe *probes, size_t count,
		     struct err *err)
{
	struct peek peek = {.client = client,
			    .targets = xcalloc(count + 1, sizeof(*peek.targets)),
			    .visit = probe_visit};
	int rc = 0;

	for (struct record_probe *p = probes; p < probes + count; p++)
		if (p->offset != -1 && MAX(p->offset, p->log_start_offset) < p->end_offset)
			peek.targets[peek.count++] = (struct peek_target){
				.topic = p->topic,
				.partition = p->partition,
				.offset = MAX(p->offset, p->log_start_offset),
				.record_count = MIN(p->end_offset - p->offset, (int64_t)2),
				.owner = p,
			};
	if (peek.count > 0)
		rc = peek_run(&peek, err);
	for (size_t i = 0; i < peek.count; i++)
		((struct record_probe *)peek.targets[i].owner)->error = peek.targets[i].error;
	free(peek.targets);
	return rc;
}

bool continuity_must_retry(const struct record_probe *probe)
{
	return probe->error == KERR_BROKER_NOT_AVAILABLE ||
	       probe->error == KERR_LEADER_NOT_AVAILABLE ||
	       probe->error == KERR_NOT_LEADER_OR_FOLLOWER ||
	       probe->error == KERR_OFFSET_NOT_AVAILABLE;
}

enum continuity continuity_judge(const struct record_probe *probe, struct last_record last,
				 int64_t log_end_offset)
{
	bool has_other_time = last.digest.timestamp > 0 && probe->digest.timestamp > 0 &&
			      probe->digest.timestamp != last.digest.timestamp;

	if (probe->is_displaced ||
	    (probe->is_found && (probe->digest.crc != last.digest.crc || has_other_time)))
		return CONTINUITY_DIVERGED;
	if (probe->is_found || last.offset == LAST_RECORD_NONE || probe->end_offset == 0 ||
	    probe->end_offset < probe->log_start_offset)
		return CONTINUITY_INTACT;
	/* An idle partition would be reported by every run. */
	return probe->end_offset < log_end_offset ? CONTINUITY_UNKNOWN : CONTINUITY_INTACT;
}

int64_t continuity_gap(struct resume_point at, int64_t log_start_offset, struct err *why)
{
	if (at.offset < 0 || at.offset >= log_start_offset)
		return 0;
	err_set(why, E_OFFSET_RANGE,
		"%.*s-%d: offsets %" PRId64 " to %" PRId64 " were deleted before they were copied",
		STR(at.topic), at.partition, at.offset, log_start_offset - 1);
	return log_start_offset - at.offset;
}

int continuity_would_retain(struct client *source, struct resume_point at, int64_t retention_ms,
			    struct err *err)
{
	struct position kept = {.topic = at.topic, .partition = at.partition};
	int64_t horizon_ms = clock_wall_ms() - retention_ms;
	int rc = reader_list_offsets(source, MAX(horizon_ms, (int64_t)0), true, &kept, 1, err);

	if (rc < 0)
		return rc;
	return kept.offset >= 0 && kept.offset < at.offset;
}
