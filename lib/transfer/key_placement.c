#include "transfer/key_placement.h"

#include "transfer/log_sample.h"
#include "wire/batch.h"

#define SAMPLE_PARTS_MAX 16
#define SAMPLE_RECORD_COUNT 50
/* Few enough that the newest records outvote them after a change of the hash. */
#define SAMPLE_OLDEST_COUNT 10
#define LEAD_KEYS_MIN 2
#define PROOF_KEYS_MIN 8
#define PROOF_PERCENT_MIN 90

struct key_place {
	struct key_place *next;
	int32_t partition;
	bool is_recent;
};

struct sampled_key {
	struct map_node node;
	struct key_place *places; /* never empty */
};

void key_placement_init(struct key_placement *p, int32_t partition_count)
{
	*p = (struct key_placement){.partition_count = partition_count};
	arena_init(&p->arena);
}

void key_placement_fini(struct key_placement *p)
{
	map_fini(&p->keys);
	arena_fini(&p->arena);
}

/* ---- The sample --------------------------------------------------------------------------- */

static struct sampled_key *sampled_key_find(const struct key_placement *p, struct str key)
{
	struct map_node *node = map_get(&p->keys, key.data, key.len);

	return node ? CONTAINER_OF(node, struct sampled_key, node) : nullptr;
}

static struct key_place *key_place_find(const struct sampled_key *sampled, int32_t partition)
{
	for (struct key_place *at = sampled ? sampled->places : nullptr; at; at = at->next) {
		if (at->partition == partition)
			return at;
	}
	return nullptr;
}

static struct key_place *key_place_add(struct key_placement *p, struct str key, int32_t partition)
{
	struct sampled_key *sampled = sampled_key_find(p, key);
	struct key_place *known = key_place_find(sampled, partition);

	/* A key that is updated often is no better evidence than any other. */
	if (known)
		return known;
	if (!sampled) {
		sampled = arena_zalloc(&p->arena, sizeof(*sampled));
		map_put(&p->keys, &sampled->node, str_dup(&p->arena, key).data, key.len);
	}

	const struct key_place place = {.next = sampled->places, .partition = partition};

	sampled->places = arena_memdup(&p->arena, &place, sizeof(place));
	p->place_count++;
	for (size_t hash = KEY_PARTITIONER_JAVA; hash < ARRAY_LEN(p->match_counts); hash++)
		p->match_counts[hash] += key_partition(hash, key, p->partition_count) == partition;
	return sampled->places;
}

void key_placement_add(struct key_placement *p, struct str key, int32_t partition)
{
	key_place_add(p, key, partition)->is_recent = true;
}

static void key_placement_visit(void *ctx, struct str topic UNUSED, int32_t partition,
				const struct record *r)
{
	/* librdkafka spreads empty keys at random. */
	if (r->key.len > 0)
		key_placement_add(ctx, (struct str){(const char *)r->key.data, r->key.len},
				  partition);
}

static void key_placement_visit_oldest(void *ctx, struct str topic UNUSED, int32_t partition,
				       const struct record *r)
{
	if (r->key.len > 0)
		key_place_add(ctx, (struct str){(const char *)r->key.data, r->key.len}, partition);
}

int key_placement_sample(struct key_placement *p, struct client *client, struct str topic,
			 struct err *err)
{
	struct log_sample sample = {.client = client,
				    .parts_max = SAMPLE_PARTS_MAX,
				    .record_count = SAMPLE_RECORD_COUNT,
				    .oldest_count = p->samples_oldest ? SAMPLE_OLDEST_COUNT : 0,
				    .visit = key_placement_visit,
				    .visit_oldest = key_placement_visit_oldest,
				    .ctx = p};

	for (int32_t i = 0; i < p->partition_count; i++)
		log_sample_add(&sample, topic, i);

	int rc = log_sample_read(&sample, err);

	p->is_whole = sample.is_complete && !sample.omits_records;
	return rc;
}

/* ---- What follows from it ----------------------------------------------------------------- */

enum key_partitioner key_placement_partitioner(const struct key_placement *p)
{
	const int64_t *counts = p->match_counts;
	enum key_partitioner best = KEY_PARTITIONER_JAVA;

	for (size_t hash = best; hash < ARRAY_LEN(p->match_counts); hash++) {
		if (counts[hash] > counts[best])
			best = hash;
	}

	/* Where no hash fits, as after partitions were added, one of them leads by chance. So the
	 * lead must grow with the number of keys that it leaves unexplained. */
	const int64_t lead = counts[best] - counts[KEY_PARTITIONER_JAVA];
	const int64_t missed_count = (int64_t)p->keys.count - counts[best];

	return lead >= LEAD_KEYS_MIN + (missed_count / 2) ? best : KEY_PARTITIONER_JAVA;
}

int32_t key_placement_choose(const struct key_placement *p, struct str key)
{
	const enum key_partitioner hash = key_placement_partitioner(p);
	const struct sampled_key *sampled = sampled_key_find(p, key);
	const struct key_place *hashed =
		key_place_find(sampled, key_partition(hash, key, p->partition_count));

	if (!sampled || (hashed && hashed->is_recent))
		return -1;

	/* The sample arrives in any order, and every run must choose alike. */
	int32_t lowest = INT32_MAX;

	for (const struct key_place *at = sampled->places; at; at = at->next) {
		if (at->is_recent)
			lowest = MIN(lowest, at->partition);
	}
	return lowest == INT32_MAX ? -1 : lowest;
}

bool key_placement_is_regular(const struct key_placement *p)
{
	return p->match_counts[key_placement_partitioner(p)] == p->place_count;
}

bool key_placement_may_have(const struct key_placement *p, struct str key, int32_t partition)
{
	if (key_placement_is_regular(p))
		return false;
	return !p->is_whole || key_place_find(sampled_key_find(p, key), partition);
}

enum key_partitioner key_placement_proven(const struct key_placement *p, enum key_partitioner rival)
{
	const int64_t *counts = p->match_counts;

	if (p->place_count < PROOF_KEYS_MIN)
		return KEY_PARTITIONER_NONE;
	for (size_t hash = KEY_PARTITIONER_JAVA; hash < ARRAY_LEN(p->match_counts); hash++) {
		if (counts[hash] > counts[rival] &&
		    counts[hash] * 100 >= p->place_count * PROOF_PERCENT_MIN)
			return hash;
	}
	return KEY_PARTITIONER_NONE;
}
