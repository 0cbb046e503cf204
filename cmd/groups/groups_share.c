/* groups --delete-offsets for share groups (KIP-932). */
#include "cmd/cli/kafka_error.h"
#include "cmd/groups/groups_int.h"

#include "base/mem.h"
#include "client/admin.h"

#include <stdlib.h>

int share_delete_offsets(struct groups *g, struct str group, struct position **items, size_t *count,
			 struct err *why, struct err *err)
{
	const struct opt_list *given = &g->args->topics;
	struct delete_share_group_offsets_request *request =
		WIRE_NEW(g->arena, delete_share_group_offsets_request);
	struct delete_share_group_offsets_response *response;
	int rc;

	*items = arena_array(g->arena, given->count, sizeof(**items));
	*count = given->count;
	request->group_id = group;
	request->topics =
		WIRE_ARRAY(g->arena, delete_share_group_offsets_request_topic, given->count);
	request->topics_count = (int32_t)given->count;
	for (unsigned i = 0; i < given->count; i++) {
		(*items)[i] = (struct position){.topic = str_of(given->items[i]), .partition = -1};
		request->topics[i].topic_name = (*items)[i].topic;
	}
	qsort(*items, *count, sizeof(**items), position_cmp);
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
			bsearch(&wanted, *items, *count, sizeof(**items), position_cmp);

		if (found)
			found->error = response->responses[i].error_code;
	}
	return 0;
}
