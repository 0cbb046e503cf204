/* Damaged replicas, as kavka's brokers report them in tagged fields of DescribeLogDirs.
 *
 *	struct damage_report report = damage_report_of(arena);
 *	damage_report_add(&report, broker_id, response);	// to damage_call(), of each broker
 *	damage_report_sort(&report);
 *
 * Other brokers ignore the request's tag, so their replicas are absent from the report. It lives in
 * its arena and needs no cleanup. */
#ifndef KAVKA_MONITOR_DAMAGE_H
#define KAVKA_MONITOR_DAMAGE_H

#include "client/client.h"

struct damage_replica {
	struct str topic;
	int32_t partition, broker_id;
	bool is_damaged;
	int32_t awaited_id; /* a replica that its repair could not consult; -1: none */
	const struct describe_log_dirs_response_lost_range *lost; /* no replica has these */
	int32_t lost_count;
};

struct damage_report {
	struct arena *arena;
	struct damage_replica *replicas; /* sorted by topic, partition and broker */
	size_t count, cap;
};

/* A call for all replicas on the broker, with their damage. */
struct call damage_call(int32_t broker_id);

struct damage_report damage_report_of(struct arena *arena);
/* Copies what it needs. */
void damage_report_add(struct damage_report *report, int32_t broker_id,
		       const struct describe_log_dirs_response *response);
void damage_report_sort(struct damage_report *report);

#endif
