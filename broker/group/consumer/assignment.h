/* Sets of partitions of a consumer group: what a member has, what it gives up, what it is to get.
 * Sorted by topic id and partition, none twice. */
#ifndef KAVKA_BROKER_GROUP_CONSUMER_ASSIGNMENT_H
#define KAVKA_BROKER_GROUP_CONSUMER_ASSIGNMENT_H

#include "base/arena.h"
#include "base/uuid.h"

struct assigned_partition {
	struct uuid topic_id;
	int32_t partition;
	int32_t epoch; /* that of the member when it got the partition */
};

/* Zeroed: an empty one. */
struct assignment {
	struct assigned_partition *items;
	size_t count, cap;
};

/* Makes a set in `arena`: all partitions in any order, then the sort. */
void assignment_add(struct assignment *a, struct arena *arena, struct uuid topic_id,
		    int32_t partition, int32_t epoch);
void assignment_sort(struct assignment *a);

/* A copy with memory of its own, for assignment_fini(). */
struct assignment assignment_copy(const struct assignment *a);
void assignment_fini(struct assignment *a);

/* NULL: it is not in there. */
const struct assigned_partition *assignment_find(const struct assignment *a, struct uuid topic_id,
						 int32_t partition);
/* The first partition of a topic; NULL: there is none. */
const struct assigned_partition *assignment_first_of(const struct assignment *a,
						     struct uuid topic_id);
/* The same partitions, whatever their epochs. */
bool assignment_equal(const struct assignment *a, const struct assignment *b);
bool assignment_overlaps(const struct assignment *a, const struct assignment *b);
/* Has `a` all that `part` has? */
bool assignment_contains(const struct assignment *a, const struct assignment *part);

/* For messages, which name each topic once: where the topic of the item at `from` ends, and its
 * partitions (or their epochs) as an array in `arena`.
 *	for (size_t from = 0, to; from < a->count; from = to) {
 *		to = assignment_topic_end(a, from); ... } */
size_t assignment_topic_end(const struct assignment *a, size_t from);
int32_t *assignment_partitions(const struct assignment *a, size_t from, size_t to,
			       struct arena *arena);
int32_t *assignment_epochs(const struct assignment *a, size_t from, size_t to, struct arena *arena);

#endif
