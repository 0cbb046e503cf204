/* Withdrawal: a replica that cannot do its job takes itself out of the ISR and out of elections
 * until it can again.
 *
 * It does so by assigning itself to the directory LOST (KIP-858), which every controller, Apache
 * Kafka's included, treats as an offline replica. It returns by assigning its real directory.
 *
 * Several causes can apply at once, such as damage on a full disk. The replica's health is the
 * gravest one that calls for action; health_states[] in withdrawal.c has the transitions.
 *
 * Before metadata.version 3.7 the controller cannot be told: logs are still reopened, and an
 * incomplete replica still refuses to lead. */
#ifndef KAVKA_BROKER_REPLICA_WITHDRAWAL_H
#define KAVKA_BROKER_REPLICA_WITHDRAWAL_H

#include "replica/replica_int.h"

/* By increasing gravity. */
enum health {
	HEALTH_OK,
	/* It is the last leader of a leaderless partition, and has lost committed records that were
	 * not flushed. It may lead, but its heartbeats make the election wait for the others
	 * (controller/unclean.c). log_set_short() carries this over a restart. */
	HEALTH_SHORT,
	/* It appends nothing until it is rebuilt (rebuild.h), which keeps it out of the ISR. */
	HEALTH_STALE,
	/* Its log has unreadable ranges, until they are repaired (repair.h) or deleted.
	 * log_store_damage() carries this over a restart. */
	HEALTH_DAMAGED,
	/* It has no records, and an unclean election is due. With Apache Kafka or kavka 0.5 in the
	 * cluster, that takes the first online replica, so it yields to any later one. */
	HEALTH_EMPTY,
	/* Its log may end before offsets that it had committed. As leader it would make intact
	 * replicas truncate. log_set_incomplete() carries this over a restart, and the checkpointed
	 * high watermark the offset to reach. */
	HEALTH_INCOMPLETE,
	/* It is from a snapshot, and also incomplete if it is eligible. It withdraws to
	 * DIRECTORY_RESTORED: if most replicas do, the cluster as a whole was restored, and the
	 * eligible one returns. */
	HEALTH_RESTORED,
	/* An append found no space. It goes on fetching. */
	HEALTH_FULL,
	/* A shortage kept its log from being opened, or interrupted a change. The log is opened
	 * again, with backoff. */
	HEALTH_CLOSED,
	HEALTH_COUNT,
};

/* partition.withdrawal; NULL while nothing is wrong. */
struct withdrawal {
	enum health health;           /* as the controller has been told */
	unsigned causes;              /* a bit for each enum health that applies */
	bool has_failed_append;       /* since the last review */
	int64_t committed_end_offset; /* incomplete: what the log must reach; else 0 */
	int64_t retry_at_ms;
	unsigned failure_count;
	/* closed */
	struct log_options options; /* to open the log with */
	int last_rc;                /* of the last attempt */
	bool is_found;              /* its directory was here at the start */
	/* The name of its directory, while that is still a future log's; else empty. */
	char future_name[LOG_DIR_NAME_MAX];
};

/* These record a cause; the next review or tick acts on it. */
void withdrawal_note(struct partition *p, enum health cause);
void withdrawal_note_closed(struct partition *p, const struct log_options *options, int rc);
void withdrawal_note_full(struct partition *p);
void withdrawal_note_damage(struct partition *p); /* if the log has any */
void withdrawal_note_incomplete(struct partition *p, int64_t committed_end_offset);
/* The cause no longer applies, if it did. */
void withdrawal_clear(struct partition *p, enum health cause);
/* An unclean election has found its log to be the best, and has ended the withdrawal. */
void withdrawal_note_elected(struct partition *p);

/* Announces the withdrawal or the return, as the metadata allows. */
void withdrawal_review(struct partition *p, const struct image_partition *metadata);
/* Retries what is due. The milliseconds until the next call; -1: none is needed. */
int64_t withdrawal_tick(struct partition *p, int64_t now_ms);

/* Whether a clean election can choose the replica on broker `id` once it is online. */
bool replica_is_eligible(const struct image_partition *metadata, int32_t id);
/* Whether the replica on broker `id` is withdrawn. It may have rejoined the ISR all the same. */
bool replica_has_withdrawn(const struct image_partition *metadata, int32_t id);

/* Whether the metadata should show this replica as withdrawn. */
bool partition_is_withdrawn(const struct partition *p);

static inline bool partition_has_cause(const struct partition *p, enum health cause)
{
	return p->withdrawal && (p->withdrawal->causes & 1u << cause);
}

static inline bool partition_is_closed(const struct partition *p)
{
	return partition_has_cause(p, HEALTH_CLOSED);
}

static inline bool partition_is_incomplete(const struct partition *p)
{
	return partition_has_cause(p, HEALTH_INCOMPLETE);
}

static inline bool partition_is_stale(const struct partition *p)
{
	return partition_has_cause(p, HEALTH_STALE);
}

#endif
