/* The runtime of a source task.
 *
 * Checkpoints only replace the pending offset of their partition. To commit, the task stops
 * polling until the producer has delivered everything, and then stores the pending offsets. That
 * costs one round trip per commit, and nothing per record. If records wait for an unavailable
 * partition, the commit is postponed, so that the others get records while the producer has room.
 * With exactly-once, records and offsets are one transaction instead, and a transaction is open at
 * all times. Source: AbstractWorkerSourceTask.java and its subclasses. */
#ifndef KAVKA_CONNECT_WORKER_SOURCE_TASK_H
#define KAVKA_CONNECT_WORKER_SOURCE_TASK_H

#include "connect/worker/offset_store.h"
#include "connect/worker/pipeline.h"

struct source_task {
	struct worker_task *task;
	const struct connector *connector;
	void *self;
	struct pipeline pipeline;
	struct arena record_arena;

	struct producer *producer;
	struct client *admin; /* with topic.creation.* */
	/* Code 0, or why the task cannot go on: a lost record, or a checkpoint that is not JSON. */
	struct err failure;

	struct offset_store store;
	struct map partitions;       /* struct source_partition */
	struct list_node pending;    /* those with an offset to store */
	bool has_records;            /* since the last commit */
	bool is_past_checkpoint;     /* a record has followed the last checkpoint */
	bool commits_at_checkpoints; /* exactly-once, and the connector supports it */
	bool is_commit_requested;
	bool has_failed; /* the connector is not called any more, except to stop */
	int64_t commit_interval_ms, committed_ms;
	int64_t next_warning_ms; /* about unacknowledged records */
};

/* Sends a record that is in Kafka's form already, creating and tracking its topic. Waits while the
 * producer's buffer is full. E_TOO_LARGE is subject to errors.tolerance. */
MUST_USE int source_task_send(struct source_task *source, const struct producer_record *record,
			      struct err *err);

#endif
