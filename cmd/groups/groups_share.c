/* groups --delete-offsets for share groups (KIP-932). */
#include "cmd/cli/kafka_error.h"
#include "cmd/groups/groups_int.h"

#include "base/mem.h"
#include "client/admin/admin.h"

#include <stdlib.h>

struct position *share_topic_args(struct groups *g, size_t *count)
{
	const struct opt_list *given = &g->args->topics;
	struct position *items = arena_array(g->arena, given->count, sizeof(*items));

	for (*count = 0; *count < given->count; ++*count)
		items[*count].topic = str_of(given->items[*count]);
	return items;
}

size_t share_whole_topics(struct position *items, size_t count)
{
	for (size_t i = 0; i < count; i++)
		items[i] = (struct position){.topic = items[i].topic, .partition = -1};
	return positions_sort_unique(items, count);
}

int share_delete_offsets(struct groups *g, struct str group, struct position *items, size_t count,
			 struct err *why, struct err *err)
{
	struct delete_share_group_offsets_request *request =
		WIRE_NEW(g->arena, delete_share_group_offsets_request);
	struct delete_share_group_offsets_response *response;
	int rc;

	request->group_id = group;
	request->topics = WIRE_ARRAY(g->arena, delete_share_group_offsets_request_topic, count);
	request->topics_count = (int32_t)count;
	for (size_t i = 0; i < count; i++)
		request->topics[i].topic_name = items[i].topic;
	rc = client_call(g->client, TO_GROUP(group), API_DELETE_SHARE_GROUP_OFFSETS, request,
			 g->arena, (void **)&response, NULL, err);
	if (rc < 0)
		return rc;
	if (response->error_code != KERR_NONE)
		kafka_error_set(why, response->error_code, response->error_message);
	for (int32_t i = 0; i < response->responses_count; i++) {
		struct position wanted = {.topic = response->responses[i].topic_name,
					  .partition = -1};
		struct position *found =
			bsearch(&wanted, items, count, sizeof(*items), topic_partition_order);

		if (found)
			found->error = response->responses[i].error_code;
	}
	return 0;
}
