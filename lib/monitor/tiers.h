/* The remote size and the upload backlog of tiered partitions, as kavka's brokers report them in
 * tagged fields of DescribeLogDirs. Other brokers report only local sizes.
 *
 * Only the leader's figures count, since only it uploads. A zeroed struct is a partition that
 * nobody has reported as tiered. */
#ifndef KAVKA_MONITOR_TIERS_H
#define KAVKA_MONITOR_TIERS_H

#include <stdbool.h>
#include <stdint.h>

struct call;
struct json_out;
struct replica_iter;

struct tiers {
	bool is_tiered;
	bool is_known;         /* the sizes are valid */
	int64_t remote_bytes;  /* stored once, whatever the replication factor */
	int64_t backlog_bytes; /* closed segments that are not uploaded yet */
};

/* The start of a sum. */
#define TIERS_EMPTY ((struct tiers){.is_known = true})

/* A call for all replicas on the broker, with these sizes and their damage (monitor/damage.h). */
struct call tiers_call(int32_t broker_id);
/* Takes in what one replica of the partition reports. */
void tiers_note(struct tiers *t, const struct replica_iter *replica, bool is_leader);
/* A sum is unknown if any part is. */
void tiers_add(struct tiers *sum, const struct tiers *part);
/* Writes remoteBytes and uploadBacklogBytes, null if unknown; nothing unless it is tiered. */
void tiers_json(struct json_out *j, const struct tiers *t);

/* -1: unknown. */
static inline int64_t tiers_remote_bytes(const struct tiers *t)
{
	return t->is_known ? t->remote_bytes : -1;
}

static inline int64_t tiers_backlog_bytes(const struct tiers *t)
{
	return t->is_known ? t->backlog_bytes : -1;
}

#endif
