#include "share/persister.h"

#include "base/mem.h"
#include "base/topic_partition.h"
#include "control_plane/control.h"
#include "coordinator/coordinator.h"
#include "metadata/image.h"
#include "wire/codec.h"

#include <stdlib.h>

#define BACKOFF_MIN_MS 50
#define BACKOFF_MAX_MS 1000

/* The five requests have the same shape: a group id, and topics with partitions, whose fields are
 * named as in struct share_state. So do the responses, with results. One piece of code therefore
 * encodes and decodes all of them through their descriptors. */

#define KIND_COUNT 5
static const struct node_queue_ops kinds[KIND_COUNT];

struct share_persister {
	struct shard *shard;
	struct node_queues queues[KIND_COUNT];
	struct node_queues ends; /* struct share_end */
};

static struct share_persister *persister_of(struct shard *on)
{
	if (!on->share_persister)
		on->share_persister = share_persister_new(on);
	return on->share_persister;
}

static void question_end(struct share_question *q, enum kafka_error error,
			 const struct share_state *answer)
{
	q->persister = NULL;
	q->done(q, error, answer);
}

static void question_give_up(struct timer *timer)
{
	struct share_question *q = CONTAINER_OF(timer, struct share_question, timer);

	question_end(q, q->error, NULL);
}

static void question_send(struct timer *timer);

/* Retries after a backoff, or fails if the deadline would pass. */
static void question_try_again(struct share_question *q, enum kafka_error error)
{
	struct shard *shard = q->persister->shard;
	bool has_time = env_mono_us(shard->env) / 1000 + q->backoff_ms < q->until_ms;

	q->error = error;
	q->timer.fire = has_time ? question_send : question_give_up;
	shard_timer_start(shard, &q->timer, has_time ? q->backoff_ms : 0);
	q->backoff_ms = MIN(2 * q->backoff_ms, BACKOFF_MAX_MS);
}

static void question_send(struct timer *timer)
{
	struct share_question *q = CONTAINER_OF(timer, struct share_question, timer);
	struct shard *shard = q->persister->shard;
	const struct image_topic *topic =
		image_topic_by_name(shard->image, STR_LIT(SHARE_STATE_TOPIC));
	const struct image_partition *p = NULL;
	struct arena arena;
	size_t kind = 0;

	if (topic && topic->partition_count > 0) {
		arena_init(&arena);
		p = image_partition(topic, coordinator_partition(
						   share_state_key(&arena, q->group_id, q->topic_id,
								   q->state.partition),
						   topic->partition_count));
		arena_fini(&arena);
	} else {
		control_auto_create(shard, STR_LIT(SHARE_STATE_TOPIC));
	}
	while (kinds[kind].api != q->api)
		kind++;
	if (!p || p->leader < 0)
		question_try_again(q, KERR_COORDINATOR_NOT_AVAILABLE);
	else
		node_queue_add(&q->persister->queues[kind], p->leader, &q->item);
}

void share_state_ask(struct shard *on, struct share_question *q)
{
	q->persister = persister_of(on);
	q->backoff_ms = BACKOFF_MIN_MS;
	q->until_ms = env_mono_us(on->env) / 1000 + SHARE_STATE_PATIENCE_MS;
	q->timer.fire = question_send;
	shard_timer_start(on, &q->timer, 0);
}

void share_state_cancel(struct share_question *q)
{
	if (!q->persister)
		return;
	shard_timer_stop(q->persister->shard, &q->timer);
	list_remove(&q->item.link);
	q->persister = NULL;
}

/* ---- Results by partition -------------------------------------------------------------------- */

/* A response may list its partitions in any order. */
struct result {
	struct str topic; /* its name, or the bytes of its id */
	int32_t partition;
	const void *body;
};

struct results {
	struct result *items;
	size_t count, cap;
};

ASSERT_TOPIC_PARTITION(struct result);

static void results_add(struct results *r, struct result result)
{
	r->items = grow_array(r->items, r->count, &r->cap, sizeof(*r->items));
	r->items[r->count++] = result;
}

static void results_sort(struct results *r)
{
	if (r->count > 1)
		qsort(r->items, r->count, sizeof(*r->items), topic_partition_order);
}

/* NULL: the response does not have the partition. */
static const void *results_find(const struct results *r, struct str topic, int32_t partition)
{
	const struct result key = {.topic = topic, .partition = partition};
	const struct result *found =
		r->count ? bsearch(&key, r->items, r->count, sizeof(key), topic_partition_order)
			 : NULL;

	return found ? found->body : NULL;
}

static struct str id_bytes(const struct uuid *id)
{
	return (struct str){(const char *)id->bytes, sizeof(id->bytes)};
}

/* ---- The requests ---------------------------------------------------------------------------- */

static struct share_question *question_of(struct list_node *node)
{
	return CONTAINER_OF(node, struct share_question, item.link);
}

/* Builds one request from all waiting questions that have the same group as the first. */
static const void *questions_build(struct node_queues *queues, struct list_node *waiting,
				   struct list_node *sent, struct arena *arena)
{
	const struct message_desc *m = api_by_key(queues->ops->api)->request;
	void *request = message_new(m, arena);
	struct str group_id = question_of(waiting->next)->group_id;
	const struct wire_field *topics = wire_field_named(m->body, "Topics"), *partitions;
	struct share_question *q;
	int32_t count = 0;

	LIST_FOREACH (waiting, q, struct share_question, item.link)
		count += str_eq(q->group_id, group_id);
	*(struct str *)message_field(m, request, "GroupId") = group_id;
	wire_list_new(topics, request, arena, count);
	partitions = wire_field_named(topics->child, "Partitions");
	count = 0;
	LIST_FOREACH (waiting, q, struct share_question, item.link) {
		void *topic, *partition;

		if (!str_eq(q->group_id, group_id))
			continue;
		list_remove(&q->item.link);
		list_push_back(sent, &q->item.link);
		topic = wire_list_at(topics, request, count++);
		*(struct uuid *)wire_named(topics->child, topic, "TopicId") = q->topic_id;
		partition = wire_list_new(partitions, topic, arena, 1);
		wire_convert(partitions->child, partition, &share_state_struct, &q->state, arena);
	}
	return request;
}

/* `result` is a struct of `kind`; NULL: there is none. */
static void question_answered(struct share_question *q, const struct wire_struct *kind,
			      const void *result)
{
	enum kafka_error error = KERR_COORDINATOR_NOT_AVAILABLE;
	struct share_state answer = {0};
	struct arena arena;

	if (result)
		error = *(int16_t *)wire_named(kind, result, "ErrorCode");
	switch ((int)error) {
	case KERR_NONE:
		arena_init(&arena);
		wire_convert(&share_state_struct, &answer, kind, result, &arena);
		question_end(q, KERR_NONE, &answer);
		arena_fini(&arena);
		return;
	case KERR_COORDINATOR_NOT_AVAILABLE:
	case KERR_COORDINATOR_LOAD_IN_PROGRESS:
	case KERR_NOT_COORDINATOR: question_try_again(q, error); return;
	default: question_end(q, error, NULL); return;
	}
}

static void questions_answered(struct node_queues *queues, struct list_node *sent, int rc UNUSED,
			       const void *response)
{
	const struct message_desc *m = api_by_key(queues->ops->api)->response;
	const struct wire_field *topics = wire_field_named(m->body, "Results");
	const struct wire_field *partitions = wire_field_named(topics->child, "Partitions");
	struct results results = {0};
	struct list_node *node;

	for (int32_t i = 0; response && i < wire_count(topics, response); i++) {
		const void *topic = wire_list_at(topics, response, i);
		struct str id = id_bytes(wire_named(topics->child, topic, "TopicId"));

		for (int32_t j = 0; j < wire_count(partitions, topic); j++) {
			const void *p = wire_list_at(partitions, topic, j);
			const int32_t *index = wire_named(partitions->child, p, "Partition");

			results_add(&results, (struct result){id, *index, p});
		}
	}
	results_sort(&results);
	while ((node = list_pop_front(sent)) != NULL) {
		struct share_question *q = question_of(node);

		question_answered(
			q, partitions->child,
			results_find(&results, id_bytes(&q->topic_id), q->state.partition));
	}
	free(results.items);
}

/* ---- End offsets ----------------------------------------------------------------------------- */

static const void *ends_build(struct node_queues *queues UNUSED, struct list_node *waiting,
			      struct list_node *sent, struct arena *arena)
{
	struct list_offsets_request *r = WIRE_NEW(arena, list_offsets_request);
	struct share_end *end;
	int32_t count = 0;

	LIST_FOREACH (waiting, end, struct share_end, item.link)
		count++;
	r->replica_id = -1;
	r->topics = WIRE_ARRAY(arena, list_offsets_request_topic, count);
	LIST_FOREACH (waiting, end, struct share_end, item.link) {
		struct list_offsets_request_topic *topic = &r->topics[r->topics_count++];

		list_remove(&end->item.link);
		list_push_back(sent, &end->item.link);
		topic->name = end->topic;
		topic->partitions = WIRE_ARRAY(arena, list_offsets_request_partition, 1);
		topic->partitions_count = 1;
		topic->partitions[0].partition_index = end->partition;
		topic->partitions[0].timestamp = -1; /* the latest */
	}
	return r;
}

static void ends_answered(struct node_queues *queues UNUSED, struct list_node *sent, int rc UNUSED,
			  const void *response)
{
	const struct list_offsets_response *r = response;
	struct results results = {0};
	struct list_node *node;

	for (int32_t i = 0; r && i < r->topics_count; i++)
		for (int32_t j = 0; j < r->topics[i].partitions_count; j++)
			results_add(&results,
				    (struct result){r->topics[i].name,
						    r->topics[i].partitions[j].partition_index,
						    &r->topics[i].partitions[j].offset});
	results_sort(&results);
	while ((node = list_pop_front(sent)) != NULL) {
		struct share_end *end = CONTAINER_OF(node, struct share_end, item.link);
		const int64_t *offset = results_find(&results, end->topic, end->partition);

		end->done(end, offset ? *offset : -1);
	}
	free(results.items);
}

static const struct node_queue_ops end_ops = {
	.api = API_LIST_OFFSETS,
	.version_min = 1,
	.name = "share-group-lag",
	.build = ends_build,
	.answered = ends_answered,
};

void share_end_ask(struct shard *on, struct share_end *end)
{
	node_queue_add(&persister_of(on)->ends, end->leader_id, &end->item);
}

/* ---- Lifecycle ------------------------------------------------------------------------------- */

#define KIND(key) \
	{ \
		.api = (key), \
		.name = "share-persister", \
		.build = questions_build, \
		.answered = questions_answered, \
	}
static const struct node_queue_ops kinds[KIND_COUNT] = {
	KIND(API_WRITE_SHARE_GROUP_STATE),        KIND(API_READ_SHARE_GROUP_STATE),
	KIND(API_INITIALIZE_SHARE_GROUP_STATE),   KIND(API_DELETE_SHARE_GROUP_STATE),
	KIND(API_READ_SHARE_GROUP_STATE_SUMMARY),
};

struct share_persister *share_persister_new(struct shard *shard)
{
	struct share_persister *persister = xcalloc(1, sizeof(*persister));

	persister->shard = shard;
	for (size_t i = 0; i < KIND_COUNT; i++)
		node_queues_init(&persister->queues[i], shard, &kinds[i]);
	node_queues_init(&persister->ends, shard, &end_ops);
	return persister;
}

void share_persister_free(struct share_persister *persister)
{
	if (!persister)
		return;
	for (size_t i = 0; i < KIND_COUNT; i++)
		node_queues_fini(&persister->queues[i]);
	node_queues_fini(&persister->ends);
	free(persister);
}
