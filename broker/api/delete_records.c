/* DeleteRecords: moves the start of logs up, and waits until every live replica followed.
 * Source: ReplicaManager.deleteRecords, DelayedDeleteRecords. */
#include "api/handlers.h"
#include "request/authorize.h"
#include "request/fanout.h"
#include "request/partitions.h"
#include "request/topic_list.h"
#include "wire/codec.h"

struct delete_item {
	struct fanout_item *at;
	struct delete_records_response_partition_result *out;
	int64_t offset; /* where the log shall start */
	struct fetch_waiter waiter;
};

static void delete_item_end(struct delete_item *item, enum kafka_error error, int64_t low_watermark)
{
	item->out->error_code = (int16_t)error;
	item->out->low_watermark = low_watermark;
	fetch_waiter_remove(&item->waiter);
	fanout_waited(item->at);
}

static void delete_item_woken(struct fetch_waiter *w, bool gone)
{
	struct delete_item *item = CONTAINER_OF(w, struct delete_item, waiter);
	enum kafka_error error = KERR_NOT_LEADER_OR_FOLLOWER;
	struct partition *p = NULL;

	if (!gone)
		p = partition_find(item->at->part->on, item->at->topic_id, item->at->index, &error);
	if (p)
		error = partition_error(p, -1, true);
	if (error != KERR_NONE)
		delete_item_end(item, error, -1);
	else if (partition_low_watermark(p) >= item->offset)
		delete_item_end(item, KERR_NONE, partition_low_watermark(p));
}

static void delete_visit(struct fanout_item *at)
{
	const struct delete_records_request_partition *in = at->in;
	struct delete_item *item = at->out;
	enum kafka_error error;
	struct partition *p = partition_find(at->part->on, at->topic_id, at->index, &error);
	int64_t low_watermark = -1;

	item->at = at;
	if (p) {
		item->offset = in->offset == -1 ? partition_high_watermark(p) : in->offset;
		error = partition_delete_records(p, item->offset, &low_watermark);
	}
	item->out->error_code = (int16_t)error;
	item->out->low_watermark = low_watermark;
	if (error != KERR_NONE || low_watermark >= item->offset)
		return;
	item->waiter.wake = delete_item_woken;
	fanout_wait(at);
	partition_wait_records(p, &item->waiter);
}

static void delete_late(struct fanout_item *at)
{
	delete_item_end(at->out, KERR_REQUEST_TIMED_OUT, -1);
}

void handle_delete_records(struct request *r)
{
	static const struct topic_list list = {
		TOPIC_LIST(struct delete_records_request_topic, name, partitions),
		.id = TOPIC_LIST_NONE,
		.partition_size = sizeof(struct delete_records_request_partition),
	};
	struct delete_records_request *body = r->body;
	struct delete_records_response *response = r->response;
	unsigned count = 0;
	struct fanout *f;

	if (!topic_list_take(r, &list, body->topics, &body->topics_count))
		return;
	for (int32_t i = 0; i < body->topics_count; i++)
		count += (unsigned)body->topics[i].partitions_count;
	f = fanout_new(r, count, delete_visit, NULL);
	fanout_set_timeout(f, body->timeout_ms, delete_late);
	response->topics_count = body->topics_count;
	response->topics =
		WIRE_ARRAY(&r->arena, delete_records_response_topic_result, body->topics_count);
	for (int32_t i = 0; i < body->topics_count; i++) {
		const struct delete_records_request_topic *in = &body->topics[i];
		const struct image_topic *topic = image_topic_by_name(r->shard->image, in->name);
		enum kafka_error refused = request_check(r, ACL_DELETE, ACL_TOPIC, in->name);
		struct delete_records_response_partition_result *out = WIRE_ARRAY(
			&r->arena, delete_records_response_partition_result, in->partitions_count);

		response->topics[i].name = in->name;
		response->topics[i].partitions_count = in->partitions_count;
		response->topics[i].partitions = out;
		for (int32_t j = 0; j < in->partitions_count; j++) {
			struct delete_item *item;

			out[j].partition_index = in->partitions[j].partition_index;
			out[j].low_watermark = -1;
			if (refused) {
				out[j].error_code = (int16_t)refused;
			} else if (!image_partition(topic, out[j].partition_index)) {
				out[j].error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
			} else if (topic_is_internal(in->name)) {
				out[j].error_code = KERR_INVALID_TOPIC_EXCEPTION;
			} else {
				item = arena_zalloc(&r->arena, sizeof(*item));
				item->out = &out[j];
				fanout_add(f, topic->id, out[j].partition_index, &in->partitions[j],
					   item);
			}
		}
	}
	fanout_start(f);
	request_done(r);
}
