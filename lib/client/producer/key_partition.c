#include "client/producer/key_partition.h"

#include "wire/murmur2.h"

#include <stdlib.h>
#include <zlib.h>

#define FNV_OFFSET_BASIS UINT32_C(2166136261)
#define FNV_PRIME UINT32_C(16777619)

static const char *const names[] = {[KEY_PARTITIONER_JAVA] = "java",
				    [KEY_PARTITIONER_LIBRDKAFKA] = "librdkafka",
				    [KEY_PARTITIONER_SARAMA] = "sarama"};

const char *key_partitioner_name(enum key_partitioner partitioner)
{
	return names[partitioner];
}

enum key_partitioner key_partitioner_find(struct str word)
{
	for (enum key_partitioner p = KEY_PARTITIONER_JAVA; p < ARRAY_LEN(names); p++)
		if (str_is(word, names[p]))
			return p;
	return KEY_PARTITIONER_NONE;
}

int key_partitioner_parse(const char *word, enum key_partitioner *out, struct err *err)
{
	*out = key_partitioner_find(str_of(word));
	if (*out != KEY_PARTITIONER_NONE)
		return 0;
	return err_set(err, E_USAGE, "--partitioner: '%s' is not one of java, librdkafka, sarama",
		       word);
}

static uint32_t fnv1a(struct str key)
{
	uint32_t hash = FNV_OFFSET_BASIS;

	for (size_t i = 0; i < key.len; i++)
		hash = (hash ^ (uint8_t)key.data[i]) * FNV_PRIME;
	return hash;
}

int32_t key_partition(enum key_partitioner partitioner, struct str key, int32_t partition_count)
{
	assert(partition_count > 0);
	if (partitioner == KEY_PARTITIONER_LIBRDKAFKA)
		return (int32_t)(crc32(0, (const Bytef *)key.data, (uInt)key.len) %
				 (uint32_t)partition_count);
	if (partitioner == KEY_PARTITIONER_SARAMA)
		return abs((int32_t)fnv1a(key) % partition_count);
	return murmur2_partition(key.data, key.len, partition_count);
}
