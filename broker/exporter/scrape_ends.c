/* Requests end offsets from the leaders, for partitions that this broker's groups consume and that
 * have no local replica. A slow leader is not waited for: the other metrics matter most just
 * then. */
#include "exporter/scrape_int.h"

#include "base/libuv.h"
#include "base/mem.h"

#include <stdlib.h>

#define END_WAIT_MS 1000

struct end_asker {
	const struct scrape_source *source;
	struct shard *shard;
	struct node_queues queues; /* the shard's */
};

/* All lookups of one scrape. */
struct end_ask {
	struct task task;
	struct end_asker *asker;
	struct scraped_end *ends;
	size_t count, pending;
	struct timer timer;
	uv_sem_t done;
};

/* ---- On the shard --------------------------------------------------------------------------- */

/* The items as a sorted array. */
static struct scraped_end **sorted_ends(const struct list_node *list, struct arena *arena,
					size_t *count)
{
	struct scraped_end *end, **ends;

	*count = 0;
	LIST_FOREACH (list, end, struct scraped_end, item.link)
		(*count)++;
	ends = arena_array(arena, *count, sizeof(*ends));
	*count = 0;
	LIST_FOREACH (list, end, struct scraped_end, item.link)
		ends[(*count)++] = end;
	if (*count > 1)
		qsort(ends, *count, sizeof(*ends), topic_partition_pointer_order);
	return ends;
}

static const void *ends_build(struct node_queues *queues UNUSED, struct list_node *waiting,
			      struct list_node *sent, struct arena *arena)
{
	struct list_offsets_request *r = WIRE_NEW(arena, list_offsets_request);
	struct list_offsets_request_topic *topic = NULL;
	struct list_offsets_request_partition *p;
	struct list_node *node;
	size_t count;
	struct scraped_end **ends = sorted_ends(waiting, arena, &count);

	while ((node = list_pop_front(waiting)) != NULL)
		list_push_back(sent, node);
	r->replica_id = -1;
	r->topics = WIRE_ARRAY(arena, list_offsets_request_topic, count);
	p = WIRE_ARRAY(arena, list_offsets_request_partition, count);
	for (size_t i = 0; i < count; i++, p++) {
		if (!topic || !str_eq(topic->name, ends[i]->topic)) {
			topic = &r->topics[r->topics_count++];
			topic->name = str_dup(arena, ends[i]->topic);
			topic->partitions = p;
		}
		topic->partitions_count++;
		p->partition_index = ends[i]->partition;
		p->timestamp = LIST_LATEST;
	}
	return r;
}

static void ask_end(struct end_ask *ask)
{
	shard_timer_stop(ask->asker->shard, &ask->timer);
	uv_sem_post(&ask->done);
}

static void ends_fill(struct scraped_end **ends, size_t count,
		      const struct list_offsets_response *r)
{
	for (int32_t i = 0; i < r->topics_count; i++)
		for (int32_t j = 0; j < r->topics[i].partitions_count; j++) {
			const struct list_offsets_response_partition_response *p =
				&r->topics[i].partitions[j];
			const struct scraped_end wanted = {.topic = r->topics[i].name,
							   .partition = p->partition_index};
			const struct scraped_end *key = &wanted;
			struct scraped_end **found = bsearch(&key, ends, count, sizeof(*ends),
							     topic_partition_pointer_order);

			if (found && p->error_code == KERR_NONE)
				(*found)->offset = p->offset;
		}
}

static void ends_answered(struct node_queues *queues UNUSED, struct list_node *sent, int rc,
			  const void *response)
{
	struct arena arena;
	size_t count;
	struct scraped_end **ends;

	arena_init(&arena);
	ends = sorted_ends(sent, &arena, &count);
	if (rc == 0 && count > 0)
		ends_fill(ends, count, response);
	for (size_t i = 0; i < count; i++) {
		list_remove(&ends[i]->item.link);
		if (--ends[i]->ask->pending == 0)
			ask_end(ends[i]->ask);
	}
	arena_fini(&arena);
}

static const struct node_queue_ops end_ops = {
	.api = API_LIST_OFFSETS,
	.version_min = 1,
	.name = "lag",
	.build = ends_build,
	.answered = ends_answered,
};

static void ask_late(struct timer *timer)
{
	struct end_ask *ask = CONTAINER_OF(timer, struct end_ask, timer);

	for (size_t i = 0; i < ask->count; i++)
		list_remove(&ask->ends[i].item.link);
	ask_end(ask);
}

static void ask_begin(struct task *task, struct shard *on)
{
	struct end_ask *ask = CONTAINER_OF(task, struct end_ask, task);

	ask->timer.fire = ask_late;
	shard_timer_start(on, &ask->timer, END_WAIT_MS);
	for (size_t i = 0; i < ask->count; i++) {
		const struct image_partition *p = image_partition(
			image_topic_by_name(on->image, ask->ends[i].topic), ask->ends[i].partition);

		ask->ends[i].ask = ask;
		if (!p || p->leader == NO_LEADER)
			continue;
		ask->pending++;
		node_queue_add(&ask->asker->queues, p->leader, &ask->ends[i].item);
	}
	if (ask->pending == 0)
		ask_end(ask);
}

/* ---- On the caller's thread ----------------------------------------------------------------- */

static void asker_open(struct shard *s, void *arg)
{
	struct end_asker *a = arg;

	node_queues_init(&a->queues, s, &end_ops);
}

static void asker_close(struct shard *s UNUSED, void *arg)
{
	struct end_asker *a = arg;

	node_queues_fini(&a->queues);
}

struct end_asker *end_asker_new(const struct scrape_source *source)
{
	struct end_asker *a = xcalloc(1, sizeof(*a));

	a->source = source;
	a->shard = source->broker->shards[1];
	a->source->run(a->shard, asker_open, a);
	return a;
}

void end_asker_free(struct end_asker *a)
{
	if (!a)
		return;
	a->source->run(a->shard, asker_close, a);
	free(a);
}

void end_asker_run(struct end_asker *a, struct scraped_end *ends, size_t count)
{
	struct end_ask ask = {.task.run = ask_begin, .asker = a, .ends = ends, .count = count};
	int rc;

	if (count == 0)
		return;
	rc = uv_sem_init(&ask.done, 0);
	assert(rc == 0);
	shard_post(a->shard, &ask.task);
	uv_sem_wait(&ask.done);
	uv_sem_destroy(&ask.done);
}
