#include "metadata/tombstone.h"

#include "base/java_string.h"
#include "base/mem.h"
#include "metadata/delta.h"

/* Of a deleted topic's tombstone, in records: three months of an idle quorum. Objects that could
 * not be deleted until then remain. */
#define AGE_MAX ((int64_t)1 << 24)

static struct image_tombstone *tombstone_of(struct image_item *item)
{
	return item ? CONTAINER_OF(item, struct image_tombstone, item) : NULL;
}

bool image_config_is_tiered(const struct image_config *config)
{
	struct str value = image_config_value(config, STR_LIT("remote.storage.enable"));

	if (str_is_null(value) || config->type != CONFIG_RESOURCE_TOPIC)
		return false;
	value = java_trim(value);
	return str_is_nocase(value, "true");
}

int64_t image_tombstone_offset(const struct image *image, struct uuid topic_id)
{
	const struct image_tombstone *t =
		tombstone_of(pmap_get(&image->tombstones, key_of_uuid(&topic_id)));

	return t ? t->offset : -1;
}

static void tombstone_destroy(struct image_item *item)
{
	free(tombstone_of(item));
}

void delta_set_tombstone(struct image_delta *d, struct uuid topic_id, int64_t offset)
{
	struct image_tombstone *t = xmalloc(sizeof(*t));

	*t = (struct image_tombstone){.topic_id = topic_id, .offset = offset};
	item_init(&t->item, d->edit, tombstone_destroy);
	pmap_put(&d->image.tombstones, d->edit, key_of_uuid(&t->topic_id), &t->item);
}

const struct image_tombstone *image_tombstone_next(const struct image *image,
						   const struct image_tombstone *after)
{
	do {
		struct pmap_key key = after ? key_of_uuid(&after->topic_id) : (struct pmap_key){0};

		after = tombstone_of(pmap_next(&image->tombstones, key, false));
	} while (after && image->offset - after->offset > AGE_MAX &&
		 !image_topic_by_id(image, after->topic_id));
	return after;
}
