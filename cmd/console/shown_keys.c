/* The partitions in which each topic has shown a key. Another client's partitioner, or added
 * partitions, may have put it elsewhere than the console would. Only a hash of the key is kept. */
#include "cmd/console/console_int.h"

/* Of one topic: about 50 MB, and three hours of new keys at the display's highest rate. */
#define SHOWN_KEYS_MAX 1000000

struct key_place {
	uint64_t hash;
	int64_t partition; /* this wide, so that there is no padding */
};

struct shown_key {
	struct map_node node;
	struct key_place place;
};

static struct key_place key_place_of(struct slice key, int32_t partition)
{
	return (struct key_place){hash_bytes(key.data, key.len), partition};
}

bool shown_keys_has(const struct console *c, struct slice key, int32_t partition)
{
	const struct key_place place = key_place_of(key, partition);

	return map_get(&c->visit->shown_keys, &place, sizeof(place)) != NULL;
}

void shown_keys_add(struct console *c, const struct record_view *v)
{
	struct map *keys = &c->visit->shown_keys;
	struct slice key = v->record->key;

	if (!key.data || keys->count == SHOWN_KEYS_MAX || shown_keys_has(c, key, v->partition))
		return;

	struct shown_key *shown = arena_zalloc(&c->run->arena, sizeof(*shown));

	shown->place = key_place_of(key, v->partition);
	map_put(keys, &shown->node, &shown->place, sizeof(shown->place));
	if (keys->count == SHOWN_KEYS_MAX)
		console_say(c, TONE_YELLOW, "the partitions of further keys are not remembered");
}
