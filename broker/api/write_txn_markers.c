/* WriteTxnMarkers: the coordinator of a transaction has its end written to the partitions that this
 * broker leads, and learns when it is committed there. In the partitions of groups that is the
 * group coordinator's work: the marker makes offsets valid.
 * Source: KafkaApis.handleWriteTxnMarkersRequest. */
#include "api/handlers.h"
#include "base/clock.h"
#include "group/group.h"
#include "request/authorize.h"
#include "request/fanout.h"
#include "request/partitions.h"
#include "wire/batch.h"
#include "wire/codec.h"

/* request.timeout.ms of the coordinator: it asks again then. */
#define MARKER_WAIT_MS 30000

struct marker_item {
	struct fanout_item *at;
	struct write_txn_markers_response_writable_txn_marker_partition_result *out;
	struct commit_waiter waiter;
	bool is_group; /* a partition of the group coordinator */
	struct coordinator_wait wait;
};

static void marker_end(struct marker_item *item, enum kafka_error error)
{
	item->out->error_code = (int16_t)error;
	fanout_waited(item->at);
}

static void marker_committed(struct commit_waiter *w, enum kafka_error error)
{
	marker_end(CONTAINER_OF(w, struct marker_item, waiter), error);
}

/* The coordinator of the transaction looks for another leader then. */
static enum kafka_error group_marker_error(enum kafka_error error)
{
	switch ((int)error) {
	case KERR_COORDINATOR_NOT_AVAILABLE:
	case KERR_COORDINATOR_LOAD_IN_PROGRESS:
	case KERR_NOT_COORDINATOR: return KERR_NOT_LEADER_OR_FOLLOWER;
	default: return error;
	}
}

static void group_marker_committed(struct coordinator_wait *w, enum kafka_error error)
{
	marker_end(CONTAINER_OF(w, struct marker_item, wait), group_marker_error(error));
}

static void group_marker_write(struct fanout_item *at, const struct txn_marker_info *marker)
{
	struct coordinator *groups = group_coordinator_base(at->part->on->groups);
	struct marker_item *item = at->out;
	enum kafka_error error = KERR_NONE;
	struct coordinator_partition *p = coordinator_find(groups, at->index, &error);

	if (p)
		error = coordinator_write_marker(p, marker);
	item->out->error_code = (int16_t)group_marker_error(error);
	if (error != KERR_NONE)
		return;
	fanout_wait(at);
	coordinator_wait(p, &item->wait, group_marker_committed);
}

static void partition_marker_write(struct fanout_item *at, const struct txn_marker_info *marker)
{
	const struct append_txn txn = {.version = marker->transaction_version};
	struct marker_item *item = at->out;
	enum kafka_error error;
	struct partition *p = partition_find(at->part->on, at->topic_id, at->index, &error);
	uint8_t *data = arena_alloc(&at->part->call.arena, BATCH_MARKER_BYTES);
	struct append_result result;

	item->out->error_code = (int16_t)error;
	if (!p)
		return;
	batch_write_marker(data, marker->producer_id, marker->producer_epoch,
			   marker->coordinator_epoch, marker->is_commit, clock_wall_ms(),
			   p->leader_epoch);
	partition_append_txn(p, (struct slice){.data = data, .len = BATCH_MARKER_BYTES},
			     APPEND_COORDINATOR, -1, &txn, &at->part->call.arena, &result);
	item->out->error_code = (int16_t)result.error;
	if (result.error != KERR_NONE)
		return;
	item->waiter.done = marker_committed;
	fanout_wait(at);
	partition_wait_committed(p, &item->waiter, result.last_offset + 1);
}

static void marker_write(struct fanout_item *at)
{
	const struct write_txn_markers_request_writable_txn_marker *in = at->in;
	struct marker_item *item = at->out;
	const struct txn_marker_info marker = {
		.producer_id = in->producer_id,
		.producer_epoch = in->producer_epoch,
		.coordinator_epoch = in->coordinator_epoch,
		.is_commit = in->transaction_result,
		.transaction_version = in->transaction_version,
	};

	item->at = at;
	if (item->is_group)
		group_marker_write(at, &marker);
	else
		partition_marker_write(at, &marker);
}

static void marker_late(struct fanout_item *at)
{
	struct marker_item *item = at->out;

	commit_waiter_cancel(&item->waiter);
	coordinator_wait_cancel(&item->wait);
	marker_end(item, KERR_REQUEST_TIMED_OUT);
}

static void marker_topic(struct request *r, struct fanout *f, enum kafka_error refused,
			 const struct write_txn_markers_request_writable_txn_marker *marker,
			 const struct write_txn_markers_request_writable_txn_marker_topic *in,
			 struct write_txn_markers_response_writable_txn_marker_topic_result *out)
{
	const struct image_topic *topic = image_topic_by_name(r->shard->image, in->name);

	out->name = in->name;
	out->partitions_count = in->partition_indexes_count;
	out->partitions = WIRE_ARRAY(
		&r->arena, write_txn_markers_response_writable_txn_marker_partition_result,
		in->partition_indexes_count);
	for (int32_t i = 0; i < in->partition_indexes_count; i++) {
		struct marker_item *item;

		out->partitions[i].partition_index = in->partition_indexes[i];
		if (refused) {
			out->partitions[i].error_code = (int16_t)refused;
		} else if (!image_partition(topic, in->partition_indexes[i])) {
			out->partitions[i].error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
		} else {
			item = arena_zalloc(&r->arena, sizeof(*item));
			item->is_group = str_is(in->name, OFFSETS_TOPIC);
			item->out = &out->partitions[i];
			fanout_add(f, topic->id, in->partition_indexes[i], marker, item);
		}
	}
}

void handle_write_txn_markers(struct request *r)
{
	const struct write_txn_markers_request *in = r->body;
	struct write_txn_markers_response *out = r->response;
	enum kafka_error refused = request_may_on_cluster(r, ACL_ALTER)
					   ? KERR_NONE
					   : request_check_cluster(r, ACL_CLUSTER_ACTION);
	unsigned count = 0;
	struct fanout *f;

	for (int32_t i = 0; i < in->markers_count; i++)
		for (int32_t j = 0; j < in->markers[i].topics_count; j++)
			count += (unsigned)in->markers[i].topics[j].partition_indexes_count;
	if (request_is_too_long(r, count))
		return;
	f = fanout_new(r, count, marker_write, NULL);
	fanout_set_timeout(f, MARKER_WAIT_MS, marker_late);
	out->markers_count = in->markers_count;
	out->markers = WIRE_ARRAY(&r->arena, write_txn_markers_response_writable_txn_marker_result,
				  in->markers_count);
	for (int32_t i = 0; i < in->markers_count; i++) {
		const struct write_txn_markers_request_writable_txn_marker *m = &in->markers[i];

		out->markers[i].producer_id = m->producer_id;
		out->markers[i].topics_count = m->topics_count;
		out->markers[i].topics = WIRE_ARRAY(
			&r->arena, write_txn_markers_response_writable_txn_marker_topic_result,
			m->topics_count);
		for (int32_t j = 0; j < m->topics_count; j++)
			marker_topic(r, f, refused, m, &m->topics[j], &out->markers[i].topics[j]);
	}
	fanout_start(f);
	request_done(r);
}
