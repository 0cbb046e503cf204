/* What the rules know about a group.
 *
 *	group_facts_init(&g, id, arena);
 *	group_history_read(&g, q);
 *	group_look(&g, q, arena);	// once, or repeatedly
 *	group_facts_complete(&g, q);	// unless the last look has failed
 *	group_facts_fini(&g);		// the facts remain valid in the arena
 *
 * These begin and end the inquiry themselves. */
#ifndef KAVKA_DIAGNOSIS_GROUP_FACTS_H
#define KAVKA_DIAGNOSIS_GROUP_FACTS_H

#include "client/admin/admin_group_view.h"
#include "cluster/activity.h"
#include "diagnosis/diagnosis.h"
#include "diagnosis/inquiry.h"
#include "monitor/lag.h"
#include "monitor/timeline.h"

/* Four of the clients' default commit intervals. Nothing is concluded from a shorter time. */
#define GROUP_PATIENCE_MS 20000
/* Longer than the default session timeout, for which a dead member keeps its partitions. */
#define GROUP_STALL_MS 50000
#define TREND_COMMITS_MAX 7

/* A partition that counts for the lag. */
struct group_input {
	struct str topic;
	int32_t partition, leader;
	struct lag_offsets at;
	struct lag_sum lag;
	struct timeline_partition *past;
	struct assignee *assignee;        /* NULL: it is not assigned */
	bool is_assigned;                 /* to a member, even if its lag is unknown */
	const struct peek_target *unread; /* NULL: there is no lag, or it was not fetched */
	bool is_blocked;                  /* the first unread record is at the last stable offset */
	/* Of that record. 0 if it is unknown, or if the consumer may have started after it, because
	 * there is neither a commit nor a transaction in the way. */
	int64_t age_ms;
	const struct describe_configs_response_result *configs; /* of its topic; may be NULL */
	bool is_searchable; /* by time: it has a leader, and nothing in remote storage */
};

/* A topic that the group subscribes to, is assigned or has commits in. */
struct group_topic {
	struct str name;
	bool is_missing;
	bool is_read; /* a member subscribes to it, or has a partition of it */
	const struct group_input *inputs;
	size_t input_count, assigned_count;
	/* If it is not read: its unread records of the last minutes. */
	int64_t arrived_count;
};

/* From one commit to a later one. */
struct trend {
	int64_t span_ms; /* 0: unknown */
	int64_t read_count;
	int64_t arrived_count, lag; /* if it is growing; the lag is that of the later commit */
	bool is_growing;
};

/* A member with its partitions. Progress is judged by member, since a healthy one may leave one
 * partition untouched while it drains another. */
struct assignee {
	/* NULL stands for a whole group whose members share their partitions, or that has none. */
	const struct group_member *member;
	struct group_input **inputs;
	size_t input_count;
	int64_t lag;
	const struct group_input *oldest, *largest; /* by age_ms and lag; NULL: no inputs */

	/* The longest usual interval between its commits, and the mean number of records in one.
	 * If it has made too few, those of the other members. 0: unknown. */
	int64_t rhythm_ms, commit_size;
	/* For how long it has committed nothing in the partitions where records are waiting, at
	 * least; at most since the last rebalance. */
	int64_t silent_ms;
	/* Commits since the last rebalance, newest first, at doubling distances. */
	int64_t checkpoints_ms[TREND_COMMITS_MAX];
	size_t checkpoint_count;
	struct trend trend;
};

/* The first unread records in the largest input of the assignee that is worst off. */
struct lag_sample {
	const struct group_input *input; /* NULL: nobody is behind */
	int64_t record_count;
	double record_bytes; /* the mean, as stored and fetched */
	int64_t first_batch_bytes;
	struct str top_key;
	int64_t top_key_count;
	/* Records since the first of them, or else the first look: in the input and its topic. */
	int64_t arrived_count, topic_arrived_count;
	size_t partition_count;  /* of the topic; 0: those counts are unknown */
	int64_t retention_bytes; /* not positive: none */
};

/* A consumer_byte_rate. A name is null for the default entity. */
struct fetch_quota {
	bool has_user, has_client;
	struct str user, client;
	double bytes_per_second;
};

/* The input whose first unread record is the closest to retention.ms. */
struct unread_expiry {
	const struct group_input *input; /* NULL: none is close */
	int64_t retention_ms;
	/* So many unread records of its topic and assignee pass the retention within that time. */
	int64_t due_count, due_ms; /* the count is -1 if it is unknown */
};

struct group_facts {
	struct timeline timeline; /* its `to_ms` is the time of the last look */
	enum { HISTORY_NONE, HISTORY_DENIED, HISTORY_PARTIAL, HISTORY_WHOLE } history;
	int64_t clock_skew_ms; /* set by the caller: how far the cluster is ahead of this host */
	int64_t first_look_ms;

	/* The last look. */
	struct group_view view;
	struct group_input *inputs; /* sorted */
	size_t input_count;
	struct group_topic *topics; /* sorted */
	size_t topic_count;
	struct err lag_error; /* why there are no inputs */

	struct err age_error; /* why no input has `unread` */
	struct assignee *assignees;
	size_t assignee_count;
	struct lag_sample sample;
	struct fetch_quota *quotas;
	size_t quota_count;
	struct unread_expiry expiry;
	const struct group_input *blocked; /* by `txn`; NULL: none */
	struct open_txn txn;               /* its producer_id is -1 if it could not be described */
	int64_t offsets_retention_ms;      /* not positive: unknown, or the group has members */
	/* In a rebalance on kavka's broker: its ACTIVITY_DEADLINES, then its past triggers. */
	const struct node_activity_event *events;
	size_t event_count;
};

void group_facts_init(struct group_facts *g, struct str id, struct arena *arena);
void group_facts_fini(struct group_facts *g);

/* Replays the tail of the group's partition of __consumer_offsets, if the user may read it. */
void group_history_read(struct group_facts *g, struct inquiry *q);
/* Reads the view and the inputs into `arena`, and extends the timeline. False if that fails: see
 * `view.error`, then `lag_error`. */
bool group_look(struct group_facts *g, struct inquiry *q, struct arena *arena);
/* Reads the remaining facts, most of which are needed only for a lagging or empty group. */
void group_facts_complete(struct group_facts *g, struct inquiry *q);

/* ---- Progress, which is pure ----------------------------------------------------------------- */

/* Sets the ages of the inputs, the assignees without their trends, and completes the topics. */
void group_progress_assign(struct group_facts *g, struct arena *arena);
/* A trend can only be growing if the timeline has the end offsets at the checkpoints. */
void assignee_measure(struct assignee *a);
/* Whether it has been silent for much longer than is usual for it. */
bool assignee_is_overdue(const struct assignee *a);
/* Whether its lag grows, or records have been waiting for longer than its commits explain. */
bool assignee_is_behind(const struct assignee *a);
/* Records per second; 0: unknown. */
double assignee_read_rate(const struct assignee *a);
/* Since when the commit is known to be unchanged. */
int64_t group_input_moved_ms(const struct group_facts *g, const struct group_input *in);
/* Of those that are behind: a growing lag first, then the largest. NULL: none is. */
const struct assignee *group_worst_assignee(const struct group_facts *g);
/* The period of a job that joins, keeps up and leaves, and is not overdue. 0: it is none. */
int64_t group_job_period_ms(const struct group_facts *g);
/* Whether a group without members keeps committing, as a job and callers of assign() do. */
bool group_is_advancing(const struct group_facts *g);
/* Whether a stable group has commits in the topic, but no member that reads it. */
bool group_has_left(const struct group_facts *g, const struct group_topic *t);
/* "it reads orders (2 of 4 partitions)", or in a rebalance "its topics: orders". NULL: nothing. */
const char *group_topics_text(const struct group_facts *g, struct arena *arena);
/* False if the lag is known to hold no record, but for one removed offset in a partition: a commit
 * stays before the marker of the last transaction, which expires as a record does. */
bool group_has_unread(const struct group_facts *g);
/* A first unread record whose age is unknown, or NULL. */
const struct peek_target *group_unknown_age(const struct group_facts *g);
/* Whether records have been waiting, and nothing was committed, for longer than a failover. */
bool group_is_stalled(const struct group_facts *g);

#endif
