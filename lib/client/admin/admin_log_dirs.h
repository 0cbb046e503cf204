/* DescribeLogDirs: a broker's log directories and the sizes of the replicas in them.
 * Source: KafkaAdminClient.describeLogDirs(). */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_LOG_DIRS_H
#define KAVKA_CLIENT_ADMIN_ADMIN_LOG_DIRS_H

#include "client/admin/admin_batch.h"
#include "client/consumer/consumer.h"

/* A call for all replicas on the broker. */
struct call admin_log_dirs_call(int32_t broker_id);
/* A request for the replicas of these partitions; with none, for the directories alone. It is in
 * `arena` and borrows the topic names. */
const struct describe_log_dirs_request *
admin_log_dirs_request(struct arena *arena, const struct position *partitions, size_t count);
/* The same for all partitions of the topics in `metadata`. */
struct describe_log_dirs_request *
admin_log_dirs_request_topics(struct arena *arena, const struct metadata_response *metadata);

/* Of a call that has a response: why the broker has refused it, or KERR_NONE. */
int admin_log_dirs_error_code(const struct call *call);
/* As admin_batch_await(), and E_KAFKA if the broker has refused the request. A directory's own
 * error is in the response. */
MUST_USE int admin_log_dirs_await(struct admin_batch *b, struct call *call, struct err *err);

/* Iterates over the replicas in all directories of a response, which it borrows:
 *
 *	for (struct replica_iter it = {.response = r}; admin_log_dirs_next(&it);) */
struct replica_iter {
	const struct describe_log_dirs_response *response; /* NULL: no replicas */
	int32_t dir_index, topic_index, next_index;

	struct str log_dir, topic;
	int32_t partition;
	int64_t bytes;
	bool is_future; /* the target of a move between directories */
	const struct describe_log_dirs_response_partition *wire; /* for the tagged fields */
};

bool admin_log_dirs_next(struct replica_iter *it);

#endif
