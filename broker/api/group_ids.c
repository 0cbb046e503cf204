/* The list of group ids in a request that describes or deletes groups. */
#include "api/group_ids.h"

#include "request/coordinator_request.h"
#include "request/topic_list.h"

const int16_t *group_ids_check(struct request *r, struct str *ids, int32_t *count,
			       enum acl_operation operation, bool is_served)
{
	int16_t *errors;

	*count = MAX(*count, 0);
	if (request_has_too_many_ids(r, (size_t)*count, (size_t)*count))
		return NULL;
	name_list_unite(&r->arena, ids, count);
	errors = arena_array(&r->arena, (size_t)*count + 1, sizeof(*errors));
	for (int32_t i = 0; i < *count; i++) {
		if (!is_served)
			errors[i] = KERR_UNSUPPORTED_VERSION;
		else if (i >= REQUEST_GROUPS_MAX)
			errors[i] = KERR_INVALID_REQUEST;
		else
			errors[i] = (int16_t)request_check(r, operation, ACL_GROUP, ids[i]);
	}
	return errors;
}
