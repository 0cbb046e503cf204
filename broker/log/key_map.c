#include "key_map.h"

#include "base/budget.h"
#include "base/mem.h"

#define SLOTS_MIN 16

void key_map_init(struct key_map *m, const struct key_map_options *options)
{
	size_t slots_max = options->bytes / sizeof(struct key_slot);

	/* A map that is half empty answers fastest. */
	*m = (struct key_map){
		.slot_count = MAX(MIN(slots_max, MIN(options->key_count, SIZE_MAX / 2) * 2),
				  (size_t)SLOTS_MIN),
	};
	m->count_max =
		MIN((size_t)((double)m->slot_count * options->load_factor), m->slot_count - 1);
	budget_charge(BUDGET_BACKGROUND, m->slot_count * sizeof(*m->slots));
	m->slots = xcalloc(m->slot_count, sizeof(*m->slots));
	memcpy(m->seed, options->seed, sizeof(m->seed));
}

void key_map_fini(struct key_map *m)
{
	free(m->slots);
	budget_release(BUDGET_BACKGROUND, m->slot_count * sizeof(*m->slots));
	*m = (struct key_map){0};
}

/* Both halves of the 128-bit product, folded. */
static uint64_t mix(uint64_t a, uint64_t b)
{
	__uint128_t product = (__uint128_t)a * b;

	return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* 0 to 16 bytes: with the length known, no two have the same words. */
static void take_words(const uint8_t *p, size_t len, uint64_t words[2])
{
	words[0] = words[1] = 0;
	if (len >= 8) {
		memcpy(&words[0], p, 8);
		memcpy(&words[1], p + len - 8, 8);
	} else if (len >= 4) {
		memcpy(&words[0], p, 4);
		memcpy(&words[1], p + len - 4, 4);
	} else if (len > 0) {
		words[0] = (uint64_t)p[0] << 16 | (uint64_t)p[len / 2] << 8 | p[len - 1];
	}
}

/* The slot where the search for a hash begins. */
static size_t key_map_home(const struct key_map *m, const uint64_t words[2])
{
	return (size_t)(((__uint128_t)words[1] * m->slot_count) >> 64);
}

/* Two lanes with seeds of their own go over the same words. */
struct key_hash key_map_hash(const struct key_map *m, struct slice key)
{
	uint64_t a = mix(m->seed[0] ^ key.len, m->seed[1] | 1);
	uint64_t b = mix(m->seed[2] ^ key.len, m->seed[3] | 1);
	const uint8_t *p = key.data;
	size_t left = key.len;
	struct key_hash hash;
	uint64_t words[2];

	do {
		size_t part = MIN(left, sizeof(words));

		take_words(p, part, words);
		a = mix(words[0] ^ a ^ m->seed[1], words[1] ^ m->seed[0] ^ (a >> 32 | a << 32));
		b = mix(words[0] ^ b ^ m->seed[3], words[1] ^ m->seed[2] ^ (b >> 32 | b << 32));
		p += part;
		left -= part;
	} while (left > 0);
	hash.words[0] = mix(a ^ m->seed[0], 0x9e3779b97f4a7c15 ^ m->seed[1]) | 1; /* never 0 */
	hash.words[1] = mix(b ^ m->seed[2], 0x9e3779b97f4a7c15 ^ m->seed[3]);
	hash.slot = key_map_home(m, hash.words);
	__builtin_prefetch(&m->slots[hash.slot]);
	return hash;
}

static size_t key_map_next(const struct key_map *m, size_t at)
{
	return at + 1 == m->slot_count ? 0 : at + 1;
}

/* Whether the key is there. *index is its slot, or the one where it belongs.
 *
 * A run of used slots is ordered by home (Robin Hood hashing), so a search for a missing key ends
 * early. With little memory, that is the usual search, and the map is full. */
static bool key_map_find(const struct key_map *m, const struct key_hash *hash, size_t *index)
{
	for (size_t at = hash->slot, distance = 0;; at = key_map_next(m, at), distance++) {
		const uint64_t *words = m->slots[at].hash;
		size_t home = key_map_home(m, words);

		*index = at;
		if (words[0] == hash->words[0] && words[1] == hash->words[1])
			return true;
		if (!words[0] || (at >= home ? at - home : at + m->slot_count - home) < distance)
			return false;
	}
}

bool key_map_put(struct key_map *m, const struct key_hash *hash, int64_t offset)
{
	struct key_slot entry = {{hash->words[0], hash->words[1]}, offset};
	size_t at;

	if (key_map_find(m, hash, &at)) {
		m->slots[at].offset = offset;
		return true;
	}
	if (m->count >= m->count_max)
		return false;
	m->count++;
	/* The rest of the run moves up by one slot. */
	for (; entry.hash[0]; at = key_map_next(m, at)) {
		struct key_slot displaced = m->slots[at];

		m->slots[at] = entry;
		entry = displaced;
	}
	return true;
}

int64_t key_map_get(const struct key_map *m, const struct key_hash *hash)
{
	size_t at;

	return key_map_find(m, hash, &at) ? m->slots[at].offset : -1;
}
