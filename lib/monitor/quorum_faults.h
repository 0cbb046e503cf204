/* What is wrong with a metadata quorum, read from an answer to DescribeQuorum: for every command
 * that shows the state of a cluster. */
#ifndef KAVKA_MONITOR_QUORUM_FAULTS_H
#define KAVKA_MONITOR_QUORUM_FAULTS_H

#include "base/arena.h"
#include "wire/api.h"
#include "wire/codec.h"
#include "wire/messages.h"

struct quorum_fault {
	int32_t voter;
	const char *text;   /* "voter 2 has not fetched from the leader for 12 s" */
	const char *remedy; /* what to do about it */
};

/* The request for the one partition that there is. In the arena. */
struct describe_quorum_request *quorum_request(struct arena *a);

/* The voters that are missing, in the order of the answer; all texts are in the arena. `p` has a
 * leader. Returns how many there are. */
size_t quorum_faults(struct arena *a, const struct describe_quorum_response_partition_data *p,
		     struct quorum_fault **out);

#endif
