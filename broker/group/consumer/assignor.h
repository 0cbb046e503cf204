/* Who of a consumer group gets which partitions: pure functions on arrays.
 *
 *	range		per topic, consecutive partitions to its readers in order: who reads several
 *			topics gets the same partitions of each
 *	uniform		as many for everybody, with as few moves as can be
 *
 * Source: assignor/{RangeAssignor,UniformAssignor}.java, KIP-848 */
#ifndef KAVKA_BROKER_GROUP_CONSUMER_ASSIGNOR_H
#define KAVKA_BROKER_GROUP_CONSUMER_ASSIGNOR_H

#include "base/arena.h"
#include "base/buf.h"

#define NOBODY UINT32_MAX

struct assignor_topic {
	uint32_t partition_count;
	/* By partition: the member that has it, or NOBODY; then who is to have it. */
	uint32_t *owners;
	const uint32_t *readers; /* members that want the topic, ascending; at least one */
	uint32_t reader_count;
};

struct assignor_group {
	struct assignor_topic *topics; /* uniform deals in this order what makes no difference */
	size_t topic_count;
	uint32_t member_count;
	struct arena *arena; /* for what it takes meanwhile */
};

typedef void (*assignor)(const struct assignor_group *g);

/* NULL: there is none of that name. */
assignor assignor_by_name(struct str name);

#endif
