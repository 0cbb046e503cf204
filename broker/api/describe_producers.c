/* DescribeProducers: which producers a partition's log knows, and their open transactions.
 * Source: ReplicaManager.activeProducerState. */
#include "api/describe.h"
#include "api/handlers.h"
#include "request/authorize.h"
#include "request/fanout.h"
#include "request/partitions.h"
#include "request/topic_list.h"
#include "wire/codec.h"

static void producer_add(void *ctx, const struct log_producer *p)
{
	struct describe_producers_response_partition_response *out = ctx;
	struct describe_producers_response_producer_state *state =
		&out->active_producers[out->active_producers_count++];

	state->producer_id = p->producer_id;
	state->producer_epoch = p->producer_epoch;
	state->last_sequence = p->last_sequence;
	state->last_timestamp = p->last_timestamp;
	state->coordinator_epoch = p->coordinator_epoch;
	state->current_txn_start_offset = p->txn_start_offset;
}

static void producers_visit(struct fanout_item *item)
{
	struct describe_producers_response_partition_response *out = item->out;
	enum kafka_error error;
	struct partition *p = partition_find(item->part->on, item->topic_id, item->index, &error);

	/* Any replica that has the log knows. */
	if (p)
		error = partition_error(p, -1, false);
	out->error_code = (int16_t)error;
	if (error != KERR_NONE)
		return;
	out->active_producers =
		WIRE_ARRAY(&item->part->call.arena, describe_producers_response_producer_state,
			   log_producer_count(p->log));
	log_producers(p->log, producer_add, out);
}

static void producers_split_topic(struct request *r, struct fanout *f, int32_t index)
{
	const struct describe_producers_request *body = r->body;
	struct describe_producers_response *response = r->response;
	const struct describe_producers_request_topic_request *in = &body->topics[index];
	struct describe_producers_response_topic_response *out = &response->topics[index];
	const struct image_topic *topic = image_topic_by_name(r->shard->image, in->name);
	enum kafka_error error = KERR_INVALID_TOPIC_EXCEPTION;

	if (topic_name_is_valid(in->name))
		error = request_check(r, ACL_READ, ACL_TOPIC, in->name);
	if (error == KERR_NONE && !topic)
		error = KERR_UNKNOWN_TOPIC_OR_PARTITION;
	out->name = in->name;
	out->partitions_count = in->partition_indexes_count;
	out->partitions = WIRE_ARRAY(&r->arena, describe_producers_response_partition_response,
				     in->partition_indexes_count);
	for (int32_t i = 0; i < in->partition_indexes_count; i++) {
		out->partitions[i].partition_index = in->partition_indexes[i];
		if (error == KERR_NONE && image_partition(topic, in->partition_indexes[i]))
			fanout_add(f, topic->id, in->partition_indexes[i], NULL,
				   &out->partitions[i]);
		else if (error == KERR_NONE)
			out->partitions[i].error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
		else
			out->partitions[i].error_code = (int16_t)error;
		/* Only what is wrong with the topic is put into words. */
		if (error != KERR_NONE)
			out->partitions[i].error_message = str_of(kafka_error_text(error));
	}
}

/* A partition may have any number of producers: it is described once, however often it is named. */
void handle_describe_producers(struct request *r)
{
	static const struct topic_list list = {
		TOPIC_LIST(struct describe_producers_request_topic_request, name,
			   partition_indexes),
		.id = TOPIC_LIST_NONE,
		.partition_size = sizeof(int32_t),
	};
	struct describe_producers_request *body = r->body;
	struct describe_producers_response *response = r->response;
	unsigned count = 0;
	struct fanout *f;

	if (!topic_list_take(r, &list, body->topics, &body->topics_count))
		return;
	for (int32_t i = 0; i < body->topics_count; i++)
		count += (unsigned)body->topics[i].partition_indexes_count;
	f = fanout_new(r, count, producers_visit, NULL);
	response->topics_count = body->topics_count;
	response->topics = WIRE_ARRAY(&r->arena, describe_producers_response_topic_response,
				      body->topics_count);
	for (int32_t i = 0; i < body->topics_count; i++)
		producers_split_topic(r, f, i);
	fanout_start(f);
	request_done(r);
}
