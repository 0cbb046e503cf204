/* Patterns of topic names that a consumer subscribes to. They have RE2's syntax, as on Kafka's
 * broker.
 *
 * A scan matches one pattern against all topic names, in their order. Most scans end within the
 * heartbeat that starts them. The others continue from a timer, taking turns, one slice of work at
 * a time, so that no pattern keeps the shard from serving requests. Between slices a scan holds
 * neither the compiled pattern nor an image. */
#include "group/consumer/group.h"

#include "base/mem.h"
#include "base/re2_regex.h"
#include "metadata/image.h"

#define TOPIC_WORK 32      /* to find the next topic, in the unit of re2_regex_work() */
#define SLICE_WORK 1000000 /* a few milliseconds */
#define SLICE_PAUSE_MS 1

const char *topic_pattern_error(struct str pattern)
{
	const char *why;

	re2_regex_free(re2_regex_new(pattern, &why));
	return why;
}

/* Matches at least one topic, so that every scan ends. */
static void scan_slice(struct topic_scan *s)
{
	const struct image *image = s->gc->base.shard->image;
	const struct image_topic *t = image_topic_next(image, s->last_name);
	const char *why;
	struct re2_regex *re = re2_regex_new(s->pattern, &why);

	for (int64_t seen = 1; re && t; t = image_topic_next(image, t->name), seen++) {
		if (re2_regex_matches(re, t->name)) {
			s->topics = grow_array(s->topics, s->count, &s->cap, sizeof(*s->topics));
			s->topics[s->count++] = str_dup(&s->arena, t->name);
		}
		if ((int64_t)re2_regex_work(re) + seen * TOPIC_WORK >= SLICE_WORK) {
			s->last_name = str_dup(&s->arena, t->name);
			break;
		}
	}
	s->is_done = !re || !t;
	re2_regex_free(re);
}

static void scan_turn(struct timer *timer);

static void scan_enqueue(struct topic_scan *s)
{
	if (!s->is_done)
		list_push_back(&s->gc->scans, &s->link);
	if (!list_empty(&s->gc->scans) && !timer_is_pending(&s->gc->scan_timer))
		coordinator_timer_start(&s->gc->base, &s->gc->scan_timer, SLICE_PAUSE_MS,
					scan_turn);
}

static void scan_turn(struct timer *timer)
{
	struct group_coordinator *gc = CONTAINER_OF(timer, struct group_coordinator, scan_timer);
	struct topic_scan *s = CONTAINER_OF(list_pop_front(&gc->scans), struct topic_scan, link);

	scan_slice(s);
	scan_enqueue(s);
}

struct topic_scan *topic_scan_new(struct group_coordinator *gc, struct str pattern)
{
	struct topic_scan *s = xcalloc(1, sizeof(*s));

	s->gc = gc;
	s->names_version = gc->names_version;
	arena_init(&s->arena);
	s->pattern = str_dup(&s->arena, pattern);
	scan_slice(s);
	scan_enqueue(s);
	return s;
}

void topic_scan_free(struct topic_scan *s)
{
	if (!s)
		return;
	list_remove(&s->link);
	if (list_empty(&s->gc->scans))
		shard_timer_stop(s->gc->base.shard, &s->gc->scan_timer);
	arena_fini(&s->arena);
	free(s->topics);
	free(s);
}
