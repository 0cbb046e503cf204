/* Where a topic's keys are, by a sample of its newest records. Client libraries use different
 * hashes, partitions get added, and a topic records neither.
 *
 *	struct key_placement p;
 *	key_placement_init(&p, partition_count);
 *	rc = key_placement_sample(&p, client, topic, &err);
 *	partition = key_placement_choose(&p, key);
 *	key_placement_fini(&p);
 *
 * Keys are as they are stored. Without a sample, they are placed as by Java's producer. */
#ifndef KAVKA_TRANSFER_KEY_PLACEMENT_H
#define KAVKA_TRANSFER_KEY_PLACEMENT_H

#include "base/arena.h"
#include "base/map.h"
#include "client/producer/key_partition.h"

struct client;

struct key_placement {
	int32_t partition_count;
	/* Set before the sample, to add a few of the oldest records. Their keys are evidence about
	 * the hashes, but may have moved since, so key_placement_choose() ignores them. */
	bool samples_oldest;
	bool is_whole; /* the sample has all of the topic's records */

	/* private */
	struct arena arena;
	struct map keys;
	int64_t place_count; /* pairs of a key and a partition that has it */
	int64_t match_counts[KEY_PARTITIONER_SARAMA + 1]; /* those that each hash explains */
};

void key_placement_init(struct key_placement *p, int32_t partition_count);
/* Also for a zeroed one. */
void key_placement_fini(struct key_placement *p);

/* Notes that the partition has this key, which it copies. */
void key_placement_add(struct key_placement *p, struct str key, int32_t partition);
/* Adds the keys of the topic's newest records, as far as they can be read. Waits.
 * 0 or E_INTERRUPTED. */
MUST_USE int key_placement_sample(struct key_placement *p, struct client *client, struct str topic,
				  struct err *err);

/* The hash for keys that were not sampled: Java's, unless another clearly explains more keys. */
enum key_partitioner key_placement_partitioner(const struct key_placement *p);
/* The partition for a sampled key that is not where the hash would put it; else -1. */
int32_t key_placement_choose(const struct key_placement *p, struct str key);
/* Whether the hash explains the whole sample. It is then trusted for all other keys too. */
bool key_placement_is_regular(const struct key_placement *p);
/* Whether the key's tombstones must go to this partition too: the hash is not trusted, and the
 * sample does not rule out that the key is there. */
bool key_placement_may_have(const struct key_placement *p, struct str key, int32_t partition);

/* For a choice that is kept for good: the partitioner that explains nearly all of a large enough
 * sample, and more of it than `rival`; else none. */
enum key_partitioner key_placement_proven(const struct key_placement *p,
					  enum key_partitioner rival);

#endif
