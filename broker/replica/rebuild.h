/* Rebuilding a replica: its log is fetched again from one in-sync replica, and swapped in.
 *
 * Replicas are compacted independently, so a log that is pieced together from two may have a record
 * without the tombstone or abort marker that applies to it. A whole copy cannot. It is needed when
 * the replica is
 *
 * - damaged and compacted, now or earlier. It keeps replicating and stays in the ISR. The source
 *   supplies everything that may have been compacted; the newest records come from the old log,
 *   which may have acknowledged them.
 * - stale: it was last in sync long ago, as after a restore from a snapshot, and the leader has
 *   compacted offsets beyond its end. It appends nothing, which keeps it out of the ISR. Its log
 *   thus stays as it was found, and a restart detects the same again. A log with an impossible
 *   leader epoch is treated alike, since the leader cannot tell where it diverges. So is one that
 *   is truncated among its compacted records, as after an unclean election: it lacks the values
 *   that the truncated ones had superseded. log_set_stale() carries that over a restart.
 *
 * The old log is untouched until the copy is complete and flushed (log/replace.h). Any damage in
 * the source, and any change of leader epoch, abandons the copy.
 *
 * Without room for a copy, the replica waits. Deleting its log first would lose its intact records
 * if the source then failed.
 *
 * repair.c chooses the source and does the fetching. Shard: the partition's. */
#ifndef KAVKA_BROKER_REPLICA_REBUILD_H
#define KAVKA_BROKER_REPLICA_REBUILD_H

#include "replica/replica_int.h"

struct fetch_response_partition_data;
struct rebuild;

/* Advances p->in_sync_ms of a compacted, replicated partition. Call it before a checkpoint, and
 * before the ISR changes. */
void partition_update_in_sync_time(struct partition *p);
/* Sets HEALTH_STALE by the records that the follower has fetched, before they are appended. */
void partition_check_stale(struct partition *p, struct slice records);
/* Sets it if the leader has refused a fetch, and the log has a leader epoch above the leader's. */
void partition_check_epoch(struct partition *p);
/* Sets it before a truncation to `offset`, if that may remove records that compaction has used.
 * Errors are those of log.h. */
MUST_USE int partition_check_truncation(struct partition *p, int64_t offset, struct err *err);
/* The offset that a follower fetches: its log end, unless that admits a stale log to the ISR. */
int64_t partition_fetch_offset(const struct partition *p);
/* The log is no longer suspected of being stale. */
void partition_clear_stale(struct partition *p);

/* Whether the replica on broker `id` can be the source. */
bool rebuild_can_use(const struct partition *p, int32_t id);
MUST_USE int rebuild_new(struct rebuild **out, struct partition *p, int32_t source_id,
			 struct err *err);
/* Discards an unfinished copy. NULL is fine. */
void rebuild_free(struct rebuild *r);
/* The partition has changed: only rebuild_free() may follow. */
bool rebuild_is_cancelled(const struct rebuild *r);

enum rebuild_result {
	REBUILD_AGAIN,   /* call rebuild_step() again shortly */
	REBUILD_LATER,   /* the same after REBUILD_WAIT_MS */
	REBUILD_FETCHES, /* fetch from rebuild_offset(), and call rebuild_take() */
	REBUILD_DONE,    /* p->log is the copy: rebuild_free() */
};
#define REBUILD_WAIT_MS 100

/* Both return an enum rebuild_result, or an error that ends the rebuild. */
MUST_USE int rebuild_step(struct rebuild *r, struct err *err);
/* Takes the response to a read_uncommitted fetch. `is_throttled`: it reports a throttle time. */
MUST_USE int rebuild_take(struct rebuild *r, const struct fetch_response_partition_data *in,
			  bool is_throttled, struct err *err);
int64_t rebuild_offset(const struct rebuild *r);

#endif
