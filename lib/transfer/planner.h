/* The planner of every command and connector that moves records: which topics a cluster has, what
 * identifies them, and which offsets of each partition can be read.
 *
 *	rc = planner_list(client, NULL, arena, &plan, &err);
 *	... drop the topics that are not selected ...
 *	rc = planner_measure(client, &plan, &options, arena, &err);
 *
 * A plan is a snapshot. The reader (reader.h) reports what happens to a partition afterwards. */
#ifndef KAVKA_TRANSFER_PLANNER_H
#define KAVKA_TRANSFER_PLANNER_H

#include "client/consumer/consumer.h"

struct planned_part {
	int64_t log_start_offset, high_watermark;
	int64_t last_stable_offset; /* listed later, so it may exceed `high_watermark` */
	int32_t leader_epoch;       /* -1: not known */
	int16_t error;              /* of ListOffsets; then the offsets are 0 */
};

struct planned_topic {
	struct str name;
	struct uuid id;    /* zero before Kafka 2.8 */
	struct str origin; /* topic_identity(), with the cluster */
	bool is_internal;
	int16_t error; /* of Metadata */
	int16_t replication_factor;
	int32_t partition_count;
	struct planned_part *parts; /* after planner_measure() */
};

struct transfer_plan {
	struct str cluster_id;
	struct planned_topic *topics; /* sorted by name */
	size_t count;
};

struct planner_options {
	/* An unavailable partition gets an `error` at once. Otherwise it is waited for, and then
	 * fails the call. */
	bool skips_unavailable;
	/* Open transactions get a few seconds to end: a topic with transactional producers nearly
	 * always has one, and only one that lasts holds a run back. */
	bool awaits_short_transactions;
};

/* Lists all topics, or the one of this name if it exists, in `arena`. */
MUST_USE int planner_list(struct client *client, const struct str *name, struct arena *arena,
			  struct transfer_plan *out, struct err *err);
/* The topics of these names. Like a listing of all, it omits those that ACLs hide. */
MUST_USE int planner_list_visible(struct client *client, const struct str *names, size_t count,
				  struct arena *arena, struct transfer_plan *out, struct err *err);
/* Lists all topics for a caller that needs `replication_factor`: a topic that is being reassigned
 * gets that of its target. Takes another round trip while a replica is out of sync. */
MUST_USE int planner_list_with_moves(struct client *client, struct arena *arena,
				     struct transfer_plan *out, struct err *err);
/* Lists the offsets of all partitions. Fails if a topic was deleted meanwhile. */
MUST_USE int planner_measure(struct client *client, struct transfer_plan *plan,
			     const struct planner_options *options, struct arena *arena,
			     struct err *err);

/* The offsets that an open transaction keeps from being read. */
static inline int64_t planner_held_count(const struct planned_part *part)
{
	return MAX(part->high_watermark - part->last_stable_offset, (int64_t)0);
}

/* Lists the offsets at `timestamp`, such as OFFSET_END, of the positions without an `error`.
 * `skips_unavailable` is as above. */
MUST_USE int planner_list_offsets(struct client *client, int64_t timestamp, bool read_committed,
				  bool skips_unavailable, struct position *at, size_t count,
				  struct err *err);
/* The same where the `offset` of each position is its own timestamp. */
MUST_USE int planner_look_up(struct client *client, bool read_committed, bool skips_unavailable,
			     struct position *at, size_t count, struct err *err);
/* Whether the client's metadata shows the partition without a leader. */
bool planner_is_offline(const struct client *client, struct str name, int32_t partition);
/* Describes the `error` of a partition, and returns E_KAFKA. */
int planner_part_error(struct str topic, int32_t partition, int16_t error, struct err *err);

/* "CLUSTER-ID/TOPIC-ID", or only the second part if `cluster_id` is NULL. Stored progress names
 * topics in this way, so one that was deleted and created again is another topic. */
struct str topic_identity(struct arena *arena, const struct str *cluster_id, struct str name,
			  struct uuid id);

#endif
