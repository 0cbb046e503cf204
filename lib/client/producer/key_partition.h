/* The partition that a producer's default partitioner chooses for a key. Client libraries use
 * different hashes, and a topic does not record which. Pure. */
#ifndef KAVKA_CLIENT_PRODUCER_KEY_PARTITION_H
#define KAVKA_CLIENT_PRODUCER_KEY_PARTITION_H

#include "base/buf.h"
#include "base/err.h"

enum key_partitioner {
	KEY_PARTITIONER_NONE,
	KEY_PARTITIONER_JAVA,       /* murmur2 */
	KEY_PARTITIONER_LIBRDKAFKA, /* CRC-32; its producer spreads empty keys at random */
	KEY_PARTITIONER_SARAMA,     /* FNV-1a */
};

#define KEY_PARTITIONER_WORDS "java librdkafka sarama"

/* One of KEY_PARTITIONER_WORDS. 0 or E_USAGE. */
MUST_USE int key_partitioner_parse(const char *word, enum key_partitioner *out, struct err *err);

/* `key` is as it is stored; `partition_count` > 0. Without a partitioner, Java's applies. */
int32_t key_partition(enum key_partitioner partitioner, struct str key, int32_t partition_count);

/* The word of KEY_PARTITIONER_WORDS; NULL for none. */
const char *key_partitioner_name(enum key_partitioner partitioner);
enum key_partitioner key_partitioner_find(struct str word);

#endif
