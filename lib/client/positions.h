/* Lists of positions, grouped as requests need them and indexed for matching responses. Results are
 * in `arena` and borrow the topic names. */
#ifndef KAVKA_CLIENT_POSITIONS_H
#define KAVKA_CLIENT_POSITIONS_H

#include "client/consumer/consumer.h"

struct topic_positions {
	struct str topic;
	struct position *positions; /* copies, in their given order */
	int32_t *partitions;        /* of these positions */
	int32_t count;
};

/* Gives one entry for each topic, in order of first appearance, and returns their number. */
int32_t positions_by_topic(struct arena *arena, const struct position *positions, size_t count,
			   struct topic_positions **out);

/* Borrows the positions, whose topics and partitions must not change. */
struct position_index {
	struct position **sorted;
	size_t count;
};

struct position_index positions_index(struct arena *arena, struct position *positions,
				      size_t count);
/* Returns how many positions name this partition; *out points to the first in `sorted`. */
size_t positions_find(const struct position_index *index, struct str topic, int32_t partition,
		      struct position ***out);

#endif
