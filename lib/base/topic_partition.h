/* A partition of a named topic, and its order: bytewise by topic, then by number. */
#ifndef KAVKA_BASE_TOPIC_PARTITION_H
#define KAVKA_BASE_TOPIC_PARTITION_H

#include "base/buf.h"
#include "base/order.h"

struct topic_partition {
	struct str topic;
	int32_t partition;
};

/* Asserts that the comparators below apply to `type`. */
#define ASSERT_TOPIC_PARTITION(type) \
	_Static_assert(offsetof(type, topic) == 0 && \
			       offsetof(type, partition) == \
				       offsetof(struct topic_partition, partition), \
		       #type " must begin like struct topic_partition")

/* For qsort() and bsearch(): of structs that begin with the same two members. */
static inline int topic_partition_order(const void *a, const void *b)
{
	/* Access through struct topic_partition would break the aliasing rules. */
	const size_t pos = offsetof(struct topic_partition, partition);
	int order = str_cmp(*(const struct str *)a, *(const struct str *)b);

	return order ? order : int32_order((const char *)a + pos, (const char *)b + pos);
}

/* The same for an array of pointers to such structs. */
static inline int topic_partition_pointer_order(const void *a, const void *b)
{
	return topic_partition_order(*(const void *const *)a, *(const void *const *)b);
}

#endif
