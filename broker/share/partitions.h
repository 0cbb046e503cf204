/* What share groups read on this shard: its partitions, each once for every group that reads it.
 *
 * A share partition lives on the leader of its partition, until the last session that has used it
 * ends. It begins with what was written last, by this leader or another one; which records are with
 * whom is known here only (in_flight.h). Members are known by their sessions.
 *
 *	share_partition_join	a session wants records; the first one has the state read
 *	share_partition_take	it gets some
 *	share_partition_acknowledge
 *	share_partition_wait	tells when there may be more to take
 *	share_partition_leave	the session is over
 *
 * Shard only. */
#ifndef KAVKA_BROKER_SHARE_PARTITIONS_H
#define KAVKA_BROKER_SHARE_PARTITIONS_H

#include "replica/replica.h"
#include "shard/shard.h"
#include "wire/messages.h"

struct share_partitions;
struct share_partition;

/* Answers all that waits. After the partitions are closed, so that nothing begins anew. NULL is
 * fine. */
void share_partitions_free(struct share_partitions *set);

struct share_place {
	struct str group_id;
	struct uuid topic_id;
	int32_t partition;
};

/* Gives the share partition; `session` (any number but 0) is one of its members from now on. NULL
 * with an error: UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER. */
struct share_partition *share_partition_join(struct shard *on, const struct share_place *place,
					     uint64_t session, enum kafka_error *error);
/* Why its state could not be read; NONE: it is read, or being read. After a backoff the share
 * partition is gone, and the next one tries again. */
enum kafka_error share_partition_load_error(const struct share_partition *sp);
/* What it has is available again. Fine if it is no member. */
void share_partition_leave(struct shard *on, const struct share_place *place, uint64_t session);

/* ---- Taking ---------------------------------------------------------------------------------- */

struct share_take {
	/* the caller's */
	uint64_t session;
	size_t bytes_max;
	int64_t records_max;
	bool is_strict;       /* not one more, instead of whole batches */
	int32_t range_length; /* of an acquired range, about */
	struct arena *arena;
	struct log_attempts attempts; /* zeroed before the first try */
	/* result */
	enum kafka_error error;
	struct slice records; /* whole batches; one reference */
	struct share_fetch_response_acquired_records *ranges;
	size_t range_count;
	int64_t record_count;
	/* Not NULL: nothing was taken, as this has to be read from the disk first. One reference.
	 */
	struct file_range uncached;
	bool is_unfinished; /* there was nothing for members so far: try again in a later turn */
};
void share_partition_take(struct share_partition *sp, struct share_take *take);

/* False while its state is not read, or all the records that may be locked are. */
bool share_partition_can_take(const struct share_partition *sp);
/* Bytes that takes would read now: up to `max`, or the first batch if that is larger. Records
 * in a closed segment count as `max`: a read ends with its segment, so waiting adds nothing. */
size_t share_partition_bytes(struct share_partition *sp, size_t max);

/* Told once when there may be more to take, or when the share partition is gone: join it again. The
 * caller's memory, zeroed before the first use. */
struct share_waiter {
	struct list_node link;
	void (*wake)(struct share_waiter *w);
};
void share_partition_wait(struct share_partition *sp, struct share_waiter *w);
void share_waiter_remove(struct share_waiter *w); /* fine if it does not wait */

/* ---- Acknowledging --------------------------------------------------------------------------- */

/* The caller's until `done`, which comes once, perhaps at once: when it is written, or refused.
 * `renews`: some of the records may be kept for longer. */
struct share_ack {
	struct list_node link;
	void (*done)(struct share_ack *ack, enum kafka_error error);
};
void share_partition_acknowledge(
	struct share_partition *sp, uint64_t session,
	const struct share_acknowledge_request_acknowledgement_batch *batches, size_t count,
	bool renews, struct share_ack *ack);

/* How long members keep what they got. */
int32_t share_lock_ms(const struct shard *on, struct str group_id);

#endif
