#include "client/admin/admin_log_dirs.h"

#include "client/admin/admin.h"
#include "client/positions.h"

struct call admin_log_dirs_call(int32_t broker_id)
{
	static const struct describe_log_dirs_request all = {.topics_count = -1};

	return (struct call){
		.target = TO_NODE(broker_id),
		.api_key = API_DESCRIBE_LOG_DIRS,
		.request = &all,
	};
}

const struct describe_log_dirs_request *
admin_log_dirs_request(struct arena *arena, const struct position *partitions, size_t count)
{
	struct describe_log_dirs_request *request = WIRE_NEW(arena, describe_log_dirs_request);
	struct topic_positions *topics;

	if (count == 0)
		return request;
	request->topics_count = positions_by_topic(arena, partitions, count, &topics);
	request->topics = WIRE_ARRAY(arena, describe_log_dirs_request_describable_log_dir_topic,
				     request->topics_count);
	for (int32_t i = 0; i < request->topics_count; i++) {
		request->topics[i].topic = topics[i].topic;
		request->topics[i].partitions = topics[i].partitions;
		request->topics[i].partitions_count = topics[i].count;
	}
	return request;
}

struct describe_log_dirs_request *
admin_log_dirs_request_topics(struct arena *arena, const struct metadata_response *metadata)
{
	struct describe_log_dirs_request *request = WIRE_NEW(arena, describe_log_dirs_request);

	request->topics_count = metadata->topics_count;
	request->topics = WIRE_ARRAY(arena, describe_log_dirs_request_describable_log_dir_topic,
				     request->topics_count);
	for (int32_t i = 0; i < request->topics_count; i++) {
		const struct metadata_response_topic *t = &metadata->topics[i];
		int32_t *indexes = arena_array(arena, (size_t)t->partitions_count, sizeof(int32_t));

		for (int32_t p = 0; p < t->partitions_count; p++)
			indexes[p] = t->partitions[p].partition_index;
		request->topics[i].topic = t->name;
		request->topics[i].partitions = indexes;
		request->topics[i].partitions_count = t->partitions_count;
	}
	return request;
}

int admin_log_dirs_error_code(const struct call *call)
{
	const struct describe_log_dirs_response *response = call->response;

	/* Before version 3, a denial is an empty list. */
	if (call->version < 3 && response->results_count == 0)
		return KERR_CLUSTER_AUTHORIZATION_FAILED;
	return response->error_code;
}

int admin_log_dirs_await(struct admin_batch *b, struct call *call, struct err *err)
{
	int code, rc = admin_batch_await(b, call, err);

	if (rc < 0)
		return rc;
	code = admin_log_dirs_error_code(call);
	if (code == KERR_NONE)
		return 0;
	return admin_error(err, code, STR_NULL, "broker %d", call->target.node_id);
}

bool admin_log_dirs_next(struct replica_iter *it)
{
	const struct describe_log_dirs_response *r = it->response;

	for (; r && it->dir_index < r->results_count; it->dir_index++, it->topic_index = 0) {
		const struct describe_log_dirs_response_result *dir = &r->results[it->dir_index];

		for (; it->topic_index < dir->topics_count; it->topic_index++, it->next_index = 0) {
			if (it->next_index >= dir->topics[it->topic_index].partitions_count)
				continue;
			it->wire = &dir->topics[it->topic_index].partitions[it->next_index++];
			it->log_dir = dir->log_dir;
			it->topic = dir->topics[it->topic_index].name;
			it->partition = it->wire->partition_index;
			it->bytes = it->wire->partition_size;
			it->is_future = it->wire->is_future_key;
			return true;
		}
	}
	return false;
}
