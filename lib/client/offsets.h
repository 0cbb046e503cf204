/* Builds offset requests from positions, and decodes responses to them. Results are in `arena`. */
#ifndef KAVKA_CLIENT_OFFSETS_H
#define KAVKA_CLIENT_OFFSETS_H

#include "client/client.h"
#include "client/consumer/consumer.h"

/* ListOffsets: `offset` is the timestamp to look up, or a constant such as OFFSET_BEGINNING. The
 * caller may change the replica id, a consumer's, and the timeout, request.timeout.ms. */
struct list_offsets_request *offsets_list(const struct client *c, struct arena *arena,
					  const struct position *positions, size_t count,
					  bool read_committed);

/* Iterates over the partitions of its response, which it borrows:
 *
 *	for (struct offsets_iter it = {.response = r}; offsets_next(&it);) */
struct offsets_iter {
	const struct list_offsets_response *response;
	int32_t topic_index, next_index;

	struct position at; /* with the partition's error */
	int64_t timestamp;
};

bool offsets_next(struct offsets_iter *it);

/* OffsetFetch of versions 1 to 9. `positions` NULL: all of the group's committed offsets. */
struct offset_fetch_request *offsets_fetch(struct arena *arena, int16_t version, struct str group,
					   const struct position *positions, size_t count);
/* Its response: `offset` is OFFSET_NONE where nothing was committed. Returns the group's error. */
int offsets_fetched(const struct call *call, struct arena *arena, struct position **out,
		    size_t *count);
/* The same for one group of a response. Returns the number of positions. */
size_t offsets_of_group(const struct offset_fetch_response_group *group, struct arena *arena,
			struct position **out);

/* OffsetCommit of versions 2 to 9, without a member; topics as positions_by_topic() orders them. */
struct offset_commit_request *offsets_commit(struct arena *arena, int16_t version, struct str group,
					     const struct position *positions, size_t count);

#endif
