/* Inside broker/group: share groups (KIP-932). Their members take records of the same partitions,
 * each record one of them. The partitions' leaders see to that (share/partitions.h); the
 * coordinator only says who reads which partitions.
 *
 * A partition has to be known to the share coordinator before anybody reads it: a heartbeat finds
 * those that are new, has their state initialized, and when that is done, the next heartbeat gives
 * them to members.
 *
 * The group's log names every topic that the share coordinator may have a state for: a partition is
 * recorded before its state is initialized, and a topic stays recorded until its states are
 * deleted. An initialized partition is only initialized again by AlterShareGroupOffsets. At most
 * one job at a time changes the states of a group.
 * Source: GroupMetadataManager.java, assignor/SimpleAssignor.java */
#ifndef KAVKA_BROKER_GROUP_SHARE_GROUP_H
#define KAVKA_BROKER_GROUP_SHARE_GROUP_H

#include "group/consumer/group.h"
#include "share/persister.h"

struct share_job;

/* The partitions that the share coordinator has a state for, or is asked for. */
struct share_states {
	struct assignment initializing, initialized;
	struct assignment deleting; /* topics, each as its partition 0 */
	bool is_new;                /* since the last target was asked for */
};

/* Empty sets if the group has no record of them. */
const struct share_states *share_states_of(const struct group *g);
void share_states_free(struct share_states *states); /* NULL is fine */
void share_replay_states(struct group *g,
			 const struct share_group_state_partition_metadata_value *value);
/* `states` NULL: a tombstone. */
void share_write_states(struct coordinator_write *w, const struct group *g,
			const struct share_states *states);

/* Partitions that members read, and that have no state yet, are noted in the log. */
enum kafka_error share_find_new_partitions(struct group *g);
/* When that is committed: has their state made, if nobody is at it. */
void share_initialize(struct group *g);
/* Records that these partitions are about to be initialized, unless they are already. */
void share_write_initializing(struct coordinator_write *w, const struct group *g,
			      const struct assignment *partitions, struct arena *arena);
/* Deletes the states of the topics in `topics` (NULL: of all), then calls `then`. The job has an
 * item for each partition of those that the group knows. The group must be empty. */
void share_delete_topics(struct group *g, const struct assignment *topics,
			 void (*then)(struct share_job *job), void *arg);
static inline void share_delete_states(struct group *g, void (*then)(struct share_job *job),
				       void *arg)
{
	share_delete_topics(g, NULL, then, arg);
}
/* A topic is gone: so are its partitions. */
void share_topic_deleted(struct group *g, struct uuid topic_id);
/* Are there partitions that could be read, and are nobody's? */
bool share_needs_target(const struct group *g);

/* Who is to read what: a set for each of the members, in their order. */
void share_targets(const struct group *g, struct consumer_member **members, struct arena *arena,
		   struct assignment *targets);

/* ---- Questions to the share coordinator about partitions of a group -------------------------- */

struct share_job_item {
	struct share_question question;
	struct share_job *job;
	enum kafka_error error;
	struct share_state answer; /* without batches */
};

struct share_job {
	/* the caller's, until `done` */
	struct group_partition *gp;
	struct str group_id;
	enum api_key api;
	struct arena arena; /* ends with the job */
	/* Once, perhaps at once. If the partition is being unloaded, it is closed by then. */
	void (*done)(struct share_job *job);
	void *arg;
	struct share_job_item *items;
	size_t count;
	/* its own */
	struct list_node link;
	struct coordinator_wait wait;
	size_t left;
};

/* A question about each of the partitions; what their states say is the caller's to fill in. */
struct share_job *share_job_new(struct group_partition *gp, struct str group_id, enum api_key api,
				const struct assignment *partitions);
/* When all that was written until now is committed: the share coordinator is not to know more of a
 * group than the next coordinator of the group. */
void share_job_start(struct share_job *job, void (*done)(struct share_job *job));
/* COORDINATOR_LOAD_IN_PROGRESS, which clients retry, while a job changes the group's states. */
enum kafka_error share_check_is_idle(const struct group *g);
/* The group of a job that has ended; NULL: nothing can be written for it any more. */
struct group *share_job_group(const struct share_job *job);
/* After InitializeShareGroupState: writes what has a state now. */
enum kafka_error share_job_initialized(struct share_job *job, struct group *g);
/* After DeleteShareGroupState: forgets the topics that have no state left. */
enum kafka_error share_job_deleted(struct share_job *job, struct group *g);
/* Ends all jobs with NOT_COORDINATOR. */
void share_jobs_cancel(struct group_partition *gp);

#endif
