#include "replica/rebuild.h"

#include "base/mem.h"
#include "base/say.h"
#include "log/loss.h"
#include "log/replace.h"
#include "log/tier.h"
#include "replica/fetcher.h"
#include "replica/withdrawal.h"
#include "wire/codec.h"
#include "wire/old_batch.h"

#include <errno.h>
#include <inttypes.h>

/* In a row. A follower learns the high watermark one fetch late, a new leader from followers. */
#define WAITS_MAX 30
#define AHEAD_BYTES ((size_t)4 * 1024 * 1024)

struct rebuild {
	/* fixed */
	struct partition *partition;
	int32_t source_id, leader_epoch;
	bool is_stale;
	struct log_reader *reader; /* of the old log */

	struct log *copy;          /* NULL: it has been swapped in */
	int64_t source_end_offset; /* the source supplies the offsets below it */
	bool has_response;
	unsigned wait_count;
};

/* ---- Stale replicas -------------------------------------------------------------------------- */

/* Whether compaction has removed any record from `offset` up to the end of these batches. */
static bool records_have_gap(struct slice records, int64_t offset)
{
	struct batch b;

	while (batch_next_any(&b, &records.data, &records.len) == 1) {
		if (b.magic == BATCH_MAGIC && offset + b.record_count < batch_next_offset(&b))
			return true;
		offset = batch_next_offset(&b);
	}
	return false;
}

/* The monotonic time at which another replica last confirmed this one's role; 0: never. The ISR
 * alone is no proof, since a broker that is cut off keeps its old metadata. */
static int64_t partition_confirmed_ms(const struct partition *p)
{
	const struct follow *w = p->follow;
	int64_t confirmed_ms = -1;

	if (!partition_is_leader(p)) {
		if (!w || w->state != FOLLOW_FETCHES || w->failure_count > 0 || w->lag > 0)
			return 0;
		return w->fetcher->responded_ms;
	}
	for (unsigned i = 0; i < p->isr.follower_count; i++) {
		const struct follower *f = &p->isr.followers[i];

		if (isr_is_member(&p->isr, f->id))
			confirmed_ms = MAX(confirmed_ms, follower_caught_up_ms(f));
	}
	/* Nothing is committed without the only in-sync replica. */
	return confirmed_ms < 0 ? replica_now_ms(p->set) : confirmed_ms;
}

void partition_update_in_sync_time(struct partition *p)
{
	const struct replica_set *set = p->set;
	int64_t confirmed_ms = 0;

	if (p->is_compacted && p->isr.follower_count > 0 && !partition_is_stale(p) &&
	    !partition_is_incomplete(p) && isr_is_member(&p->isr, set->options.node_id))
		confirmed_ms = partition_confirmed_ms(p);
	if (confirmed_ms > 0)
		p->in_sync_ms = env_wall_ms(set->options.env) - replica_now_ms(set) + confirmed_ms;
}

/* A tombstone or marker that the log lacks was committed after the replica was last in sync and
 * after its last append, and has been kept for delete.retention.ms at least. Half of that is left
 * as a margin for clocks and timestamps. */
void partition_check_stale(struct partition *p, struct slice records)
{
	int64_t absent_since_ms = MAX(p->in_sync_ms, p->found_append_ms);

	/* An empty response may be a throttled one. */
	if (p->found_append_ms < 0 || records.len == 0 || log_is_stale(p->log))
		return;
	if (log_start_offset(p->log) >= log_end_offset(p->log) ||
	    env_wall_ms(p->set->options.env) - absent_since_ms <
		    log_get_config(p->log)->delete_retention_ms / 2 ||
	    !records_have_gap(records, log_end_offset(p->log))) {
		withdrawal_clear(p, HEALTH_STALE);
		return;
	}
	if (partition_is_stale(p))
		return;
	say_warn("%.*s-%d: the log ends at offset %" PRId64 " and may have missed tombstones that "
		 "have expired (was it restored from a snapshot?): it has to be rebuilt",
		 STR(p->topic), p->index, log_end_offset(p->log));
	withdrawal_note(p, HEALTH_STALE);
}

/* No checksum covers a batch's leader epoch, and recovery adopts it. */
void partition_check_epoch(struct partition *p)
{
	if (partition_is_stale(p) || log_latest_epoch(p->log) <= p->leader_epoch)
		return;
	say_warn("%.*s-%d: the log has leader epoch %d, which the partition has not reached (is a "
		 "batch header damaged?): it has to be rebuilt",
		 STR(p->topic), p->index, log_latest_epoch(p->log));
	withdrawal_note(p, HEALTH_STALE);
}

/* No record from here on has made compaction remove an earlier one. The cleaner offset alone is too
 * low after a crash, and for records that were fetched from a compacted log. But compaction uses
 * only committed records of closed segments, and a member of the ISR keeps what is committed.
 * Fetched records may be in the active segment, and above the high watermark after a crash. */
static int64_t partition_compacted_end(const struct partition *p)
{
	int64_t offset = log_cleaner_offset(p->log);

	if (!p->is_compacted)
		return offset;
	if (!isr_is_member(&p->isr, p->set->options.node_id)) {
		offset = MAX(offset, log_active_base_offset(p->log));
		offset = MAX(offset, log_get_recovery(p->log)->compacted_end_offset);
	}
	return MAX(offset, log_high_watermark(p->log));
}

int partition_check_truncation(struct partition *p, int64_t offset, struct err *err)
{
	int rc;

	if (offset <= log_local_start_offset(p->log) || offset >= partition_compacted_end(p) ||
	    log_is_stale(p->log))
		return 0;
	rc = log_set_stale(p->log, true, err);
	if (rc < 0)
		return rc;
	say_warn("%.*s-%d: the records from offset %" PRId64 " on are truncated, and compaction "
		 "may have removed earlier values of their keys: the log has to be rebuilt",
		 STR(p->topic), p->index, offset);
	withdrawal_note(p, HEALTH_STALE);
	return 0;
}

/* A truncated log may end where the leader's does. The leader admits no follower that is short of
 * the start of its epoch. */
int64_t partition_fetch_offset(const struct partition *p)
{
	int64_t end_offset = log_end_offset(p->log);

	return log_is_stale(p->log) ? MAX(end_offset - 1, log_start_offset(p->log)) : end_offset;
}

void partition_clear_stale(struct partition *p)
{
	/* The log reports a disk failure itself. */
	if (p->log)
		(void)!log_set_stale(p->log, false, NULL);
	p->found_append_ms = -1;
	withdrawal_clear(p, HEALTH_STALE);
}

/* ---- A rebuild ------------------------------------------------------------------------------- */

bool rebuild_can_use(const struct partition *p, int32_t id)
{
	const struct image_partition *metadata =
		image_partition(image_topic_by_id(p->set->image, p->topic_id), p->index);

	/* Only the leader is known to have everything that a stale log has. */
	if (partition_is_stale(p))
		return id == p->leader_id;
	/* An upload reads its segment by name. */
	if (p->tier && partition_is_leader(p))
		return false;
	return p->leader_id != NO_LEADER && node_list_has(metadata->isr, id) &&
	       !replica_has_withdrawn(metadata, id);
}

int rebuild_new(struct rebuild **out, struct partition *p, int32_t source_id, struct err *err)
{
	struct log *copy;
	int rc = log_open_replacement(&copy, p->log, err);

	if (rc < 0)
		return rc;
	*out = xmalloc(sizeof(**out));
	**out = (struct rebuild){
		.partition = p,
		.source_id = source_id,
		.leader_epoch = p->leader_epoch,
		.is_stale = partition_is_stale(p),
		.reader = log_reader_new(AHEAD_BYTES, NULL, NULL),
		.copy = copy,
		/* Neither compaction nor a missing segment reaches into the active segment. */
		.source_end_offset = partition_is_stale(p) ? log_end_offset(p->log)
							   : MAX(log_active_base_offset(p->log),
								 log_high_watermark(p->log)),
	};
	say_info("%.*s-%d: rebuilding the replica from broker %d", STR(p->topic), p->index,
		 source_id);
	return 0;
}

void rebuild_free(struct rebuild *r)
{
	if (!r)
		return;
	if (r->copy)
		log_discard_copy(r->copy);
	if (r->copy && r->partition->log)
		log_pause_flushes(r->partition->log, false);
	log_reader_free(r->reader);
	free(r);
}

bool rebuild_is_cancelled(const struct rebuild *r)
{
	const struct partition *p = r->partition;

	return !p->log || log_is_offline(r->copy) || p->leader_epoch != r->leader_epoch ||
	       partition_is_stale(p) != r->is_stale || !rebuild_can_use(p, r->source_id);
}

int64_t rebuild_offset(const struct rebuild *r)
{
	return log_end_offset(r->copy);
}

static int rebuild_wait(struct rebuild *r, const char *reason, struct err *err)
{
	if (++r->wait_count > WAITS_MAX)
		return err_set(err, E_TIMEOUT, "%s", reason);
	return REBUILD_LATER;
}

/* ---- Records from the source ----------------------------------------------------------------- */

/* No checksum covers a base offset. One that is too high looks like a gap, and only the next batch
 * exposes it. So a last batch that follows a gap is left for the next response. */
static size_t records_verifiable_bytes(struct slice records)
{
	size_t len = 0, verifiable_len = 0;
	int64_t next_offset = INT64_MAX;
	struct batch b;
	int rc;

	while ((rc = batch_next_any(&b, &records.data, &records.len)) == 1) {
		verifiable_len = b.base_offset > next_offset ? len : len + b.size_bytes;
		len += b.size_bytes;
		next_offset = batch_next_offset(&b);
	}
	return rc < 0 ? len + records.len : verifiable_len;
}

/* The leader's high watermark may be waiting for this very replica to join the ISR, so a stale one
 * finally takes what it has. Responses are empty below the high watermark if a restart has left it
 * in a compacted gap. A quota or an unusable batch must not pass for that: the old log may be the
 * only other copy of the records that follow. */
static int rebuild_take_nothing(struct rebuild *r, const struct fetch_response_partition_data *in,
				bool is_throttled, struct err *err)
{
	const struct partition *p = r->partition;
	const bool is_below = log_end_offset(r->copy) < in->high_watermark;
	const bool is_stuck_in_gap =
		in->records.len == 0 && !is_throttled && p->isr.member_count < p->min_insync;

	if (r->is_stale && r->wait_count == WAITS_MAX && (!is_below || is_stuck_in_gap)) {
		r->source_end_offset = log_end_offset(r->copy);
		return REBUILD_AGAIN;
	}
	return rebuild_wait(
		r, is_below ? "its responses are empty" : "its high watermark is behind", err);
}

int rebuild_take(struct rebuild *r, const struct fetch_response_partition_data *in,
		 bool is_throttled, struct err *err)
{
	int64_t offset = log_end_offset(r->copy);
	struct log_append_info info;
	int rc = 0;

	/* Metadata reaches the brokers at different times. */
	if (in->error_code == KERR_UNKNOWN_LEADER_EPOCH ||
	    in->error_code == KERR_FENCED_LEADER_EPOCH)
		return rebuild_wait(r, kafka_error_name(in->error_code), err);
	if (in->error_code != KERR_NONE)
		return err_set(err, E_INVALID, "%s at offset %" PRId64,
			       kafka_error_name(in->error_code), offset);
	if (!r->has_response)
		r->source_end_offset = MAX(r->source_end_offset, in->high_watermark);
	r->has_response = true;
	/* The copy stops short of the point at which producers are refused. */
	if (!log_has_room(r->copy))
		return err_set(err, -ENOSPC, "the disk is nearly full");
	if (in->records.len > 0)
		rc = log_append_follower(r->copy, (uint8_t *)(uintptr_t)in->records.data,
					 records_verifiable_bytes(in->records), r->leader_epoch,
					 &info, err);
	if (rc < 0)
		return rc == LOG_SYNCING ? REBUILD_AGAIN : rc;
	if (log_end_offset(r->copy) > MAX(offset, in->high_watermark))
		return err_set(err, E_CORRUPT, "a batch ends above the high watermark");
	if (log_end_offset(r->copy) > offset)
		r->wait_count = 0;
	if (log_end_offset(r->copy) > offset || offset >= r->source_end_offset)
		return REBUILD_AGAIN;
	return rebuild_take_nothing(r, in, is_throttled, err);
}

/* ---- The swap -------------------------------------------------------------------------------- */

/* The leader may know less of what is committed than this replica, which may still be eligible. */
static bool rebuild_is_short(const struct rebuild *r)
{
	return log_end_offset(r->copy) < log_high_watermark(r->partition->log);
}

/* What the old log knows besides its records. */
static int rebuild_take_state(struct rebuild *r, struct err *err)
{
	struct partition *p = r->partition;
	int rc = log_set_tiering(r->copy, log_get_tiering(p->log), err);

	log_configure(r->copy, log_get_config(p->log));
	if (rc == 0 && partition_is_leader(p) && log_latest_epoch(r->copy) < p->leader_epoch)
		rc = log_assign_epoch(r->copy, p->leader_epoch, err);
	if (rc == 0)
		rc = log_follow_start(r->copy, log_start_offset(p->log), err);
	if (rc == 0)
		rc = log_mark_start(r->copy, err);
	if (rc == 0)
		rc = log_set_incomplete(r->copy, log_is_incomplete(p->log) || rebuild_is_short(r),
					err);
	(void)log_set_high_watermark(r->copy,
				     MAX(log_high_watermark(p->log), r->source_end_offset));
	return rc;
}

static int rebuild_swap(struct rebuild *r, struct err *err)
{
	struct partition *p = r->partition;
	const int64_t committed_end_offset = log_high_watermark(p->log);
	const bool is_short = rebuild_is_short(r);
	int rc = rebuild_take_state(r, err);

	if (rc < 0)
		return rc;
	if (!log_replacement_is_ready(p->log, r->copy, r->source_end_offset))
		return REBUILD_AGAIN;
	rc = log_replace(p->log, r->copy, err);
	if (rc < 0)
		return rc;
	if (is_short)
		withdrawal_note_incomplete(p, committed_end_offset);
	p->log = r->copy;
	r->copy = NULL;
	if (r->is_stale)
		partition_clear_stale(p);
	say_info("%.*s-%d: rebuilt the replica from broker %d", STR(p->topic), p->index,
		 r->source_id);
	follow_touch(p);
	/* A move has copied its records from the old log. */
	if (p->future && log_restart_like(p->future, p->log, NULL) < 0)
		partition_cancel_move(p);
	if (p->log)
		log_sync_replacement(p->log);
	partition_advance(p);
	return REBUILD_DONE;
}

/* Whether the copy is known to continue the old log's committed records. Logs that have the same
 * leader epoch at an offset have the same history up to it. */
static bool rebuild_covers_committed(const struct rebuild *r)
{
	const struct partition *p = r->partition;
	int64_t last_offset = log_high_watermark(p->log) - 1;

	if (last_offset < log_local_start_offset(p->log))
		return true;
	if (last_offset >= log_end_offset(r->copy))
		return false;
	/* A damaged epoch can neither be compared nor confirmed by the leader. */
	return log_latest_epoch(p->log) > p->leader_epoch ||
	       log_epoch_at(r->copy, last_offset) == log_epoch_at(p->log, last_offset);
}

static int rebuild_advance(struct rebuild *r, struct err *err)
{
	struct partition *p = r->partition;
	bool is_complete;
	size_t bytes;
	int rc = 0;

	assert(!rebuild_is_cancelled(r));
	if (p->follow && p->follow->state == FOLLOW_SALVAGES)
		return rebuild_wait(r, "records that the leader lacks are being saved", err);
	/* Retention may have overtaken the copy. */
	if (log_end_offset(r->copy) < log_local_start_offset(p->log))
		rc = log_restart_like(r->copy, p->log, err);
	if (rc < 0)
		return rc;
	if (!log_is_writable(r->copy))
		return REBUILD_AGAIN;
	if (!r->has_response || log_end_offset(r->copy) < r->source_end_offset)
		return REBUILD_FETCHES;
	is_complete = r->is_stale || log_end_offset(r->copy) >= log_end_offset(p->log);
	/* Until the leader has responded in this epoch, the old log's tail may have diverged: it
	 * must not be copied, and may need a salvage. */
	if (!partition_is_leader(p) && !(p->follow && p->follow->lag >= 0) &&
	    !(is_complete && rebuild_covers_committed(r)))
		return rebuild_wait(r, "the leader has not confirmed the end of the log", err);
	if (is_complete)
		return rebuild_swap(r, err);
	if (!log_reader_is_waiting(r->reader))
		rc = partition_copy_step(p, r->copy, r->reader, &bytes, err);
	if (rc < 0)
		return rc;
	/* Nothing is appended between the last piece and the swap. */
	if (log_end_offset(r->copy) < log_end_offset(p->log))
		return REBUILD_AGAIN;
	return rebuild_swap(r, err);
}

int rebuild_step(struct rebuild *r, struct err *err)
{
	struct partition *p = r->partition;
	int rc = rebuild_advance(r, err);

	if (r->copy && p->log && !log_is_syncing(r->copy))
		log_pause_flushes(p->log, false);
	return rc == LOG_SYNCING ? REBUILD_AGAIN : rc;
}
