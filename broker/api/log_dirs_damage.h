/* kavka's tagged fields of DescribeLogDirs and AlterReplicaLogDirs, which `kavka repair` uses. */
#ifndef KAVKA_BROKER_API_LOG_DIRS_DAMAGE_H
#define KAVKA_BROKER_API_LOG_DIRS_DAMAGE_H

#include "replica/replica.h"
#include "request/request.h"

/* Fills in the tagged fields. On the shard of `p`, which has a log. */
void describe_damage(const struct partition *p, struct arena *arena,
		     struct describe_log_dirs_response_partition *out);

/* Handles an AlterReplicaLogDirs that has SkippedRanges and no directories. `refused` is the result
 * of checking Alter on the cluster; like DeleteRecords, a range also needs Delete on its topic.
 * A range without lost offsets gets OFFSET_OUT_OF_RANGE. */
void skip_lost_ranges(struct request *r, enum kafka_error refused);

#endif
