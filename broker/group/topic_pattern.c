/* Patterns of topic names that a consumer subscribes to. They have RE2's syntax, as on Kafka's
 * broker. */
#include "group/consumer_group.h"

#include "base/re2_regex.h"
#include "metadata/image.h"

const char *topic_pattern_error(struct str pattern)
{
	const char *why;

	re2_regex_free(re2_regex_new(pattern, &why));
	return why;
}

struct str *topic_pattern_resolve(const struct image *image, struct str pattern,
				  struct arena *arena, int32_t *count)
{
	struct str *topics = arena_array(arena, image_topic_count(image) + 1, sizeof(*topics));
	const char *why;
	struct re2_regex *re = re2_regex_new(pattern, &why);

	*count = 0;
	for (const struct image_topic *t = image_topic_next(image, STR_NULL); re && t;
	     t = image_topic_next(image, t->name))
		if (re2_regex_matches(re, t->name))
			topics[(*count)++] = t->name;
	re2_regex_free(re);
	return topics;
}
