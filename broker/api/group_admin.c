/* ListGroups, DescribeGroups, ConsumerGroupDescribe, DeleteGroups. */
#include "api/group_ids.h"
#include "api/handlers.h"
#include "group/group.h"
#include "request/authorize.h"
#include "request/coordinator_request.h"
#include "request/topic_list.h"
#include "wire/codec.h"

/* ---- ListGroups ---- */

static void list_there(struct shard *on, const void *body, struct coordinator_items *out)
{
	struct list_groups_response_listed_group *groups;

	out->error = group_list(on->groups, body, out->arena, &groups, &out->count);
	out->items = groups;
}

static void list_finish(struct request *r, const struct coordinator_items *all)
{
	struct list_groups_response *out = r->response;
	bool sees_all = request_may_on_cluster(r, ACL_DESCRIBE);

	out->error_code = (int16_t)all->error;
	out->groups = all->items;
	for (size_t i = 0; i < all->count; i++)
		if (sees_all ||
		    request_may_see(r, ACL_DESCRIBE, ACL_GROUP, out->groups[i].group_id))
			out->groups[out->groups_count++] = out->groups[i];
}

void handle_list_groups(struct request *r)
{
	const struct list_groups_request *in = r->body;

	if (request_is_too_long(r, (size_t)MAX(in->states_filter_count, 0) +
					   (size_t)MAX(in->types_filter_count, 0)))
		return;
	coordinator_list(r, sizeof(struct list_groups_response_listed_group), list_there,
			 list_finish);
	request_done(r);
}

/* ---- DescribeGroups ---- */

static void describe_finish(struct request *r, struct coordinator_call *call)
{
	const struct describe_groups_request *in = r->body;
	struct describe_call *d = CONTAINER_OF(call, struct describe_call, call);

	if (in->include_authorized_operations && d->response->error_code == KERR_NONE)
		d->response->authorized_operations =
			request_operations(r, ACL_GROUP, d->response->group_id);
}

void handle_describe_groups(struct request *r)
{
	struct describe_groups_request *in = r->body;
	struct describe_groups_response *out = r->response;
	const int16_t *errors =
		group_ids_check(r, in->groups, &in->groups_count, ACL_DESCRIBE, true);

	if (!errors)
		return;
	out->groups =
		WIRE_ARRAY(&r->arena, describe_groups_response_described_group, in->groups_count);
	out->groups_count = in->groups_count;
	for (int32_t i = 0; i < in->groups_count; i++) {
		struct describe_call *d;

		out->groups[i].group_id = in->groups[i];
		out->groups[i].error_code = errors[i];
		if (errors[i])
			continue;
		d = arena_zalloc(&r->arena, sizeof(*d));
		d->group_id = in->groups[i];
		d->response = &out->groups[i];
		coordinator_request(r, COORDINATOR_GROUP, in->groups[i], group_describe, &d->call,
				    describe_finish);
	}
	request_done(r);
}

/* ---- ConsumerGroupDescribe ---- */

static bool sees_assignment(const struct request *r,
			    const struct consumer_group_describe_response_assignment *assignment)
{
	for (int32_t i = 0; i < assignment->topic_partitions_count; i++)
		if (!request_may(r, ACL_DESCRIBE, ACL_TOPIC,
				 assignment->topic_partitions[i].topic_name))
			return false;
	return true;
}

void group_hide_topics(const struct request *r,
		       struct consumer_group_describe_response_described_group *group)
{
	for (int32_t i = 0; i < group->members_count; i++) {
		if (sees_assignment(r, &group->members[i].assignment) &&
		    sees_assignment(r, &group->members[i].target_assignment))
			continue;
		*group = (struct consumer_group_describe_response_described_group){
			.group_id = group->group_id,
			.error_code = KERR_TOPIC_AUTHORIZATION_FAILED,
			.error_message = STR_LIT("The group has described topic(s) that the "
						 "client is not authorized to describe."),
			.authorized_operations = INT32_MIN,
		};
		return;
	}
}

static void consumer_describe_finish(struct request *r, struct coordinator_call *call)
{
	const struct consumer_group_describe_request *in = r->body;
	struct consumer_describe_call *d = CONTAINER_OF(call, struct consumer_describe_call, call);

	if (in->include_authorized_operations && d->response->error_code == KERR_NONE)
		d->response->authorized_operations = request_operations(r, ACL_GROUP, d->group_id);
	group_hide_topics(r, d->response);
}

void handle_consumer_group_describe(struct request *r)
{
	struct consumer_group_describe_request *in = r->body;
	struct consumer_group_describe_response *out = r->response;
	const int16_t *errors = group_ids_check(r, in->group_ids, &in->group_ids_count,
						ACL_DESCRIBE, request_may_use_consumer_groups(r));

	if (!errors)
		return;
	out->groups = WIRE_ARRAY(&r->arena, consumer_group_describe_response_described_group,
				 in->group_ids_count);
	out->groups_count = in->group_ids_count;
	for (int32_t i = 0; i < in->group_ids_count; i++) {
		struct consumer_describe_call *d;

		out->groups[i].group_id = in->group_ids[i];
		out->groups[i].error_code = errors[i];
		if (errors[i])
			continue;
		d = arena_zalloc(&r->arena, sizeof(*d));
		d->group_id = in->group_ids[i];
		d->response = &out->groups[i];
		coordinator_request(r, COORDINATOR_GROUP, in->group_ids[i], group_consumer_describe,
				    &d->call, consumer_describe_finish);
	}
	request_done(r);
}

/* ---- DeleteGroups ---- */

void handle_delete_groups(struct request *r)
{
	struct delete_groups_request *in = r->body;
	struct delete_groups_response *out = r->response;
	const int16_t *errors =
		group_ids_check(r, in->groups_names, &in->groups_names_count, ACL_DELETE, true);

	if (!errors)
		return;
	out->results = WIRE_ARRAY(&r->arena, delete_groups_response_deletable_group_result,
				  in->groups_names_count);
	out->results_count = in->groups_names_count;
	for (int32_t i = 0; i < in->groups_names_count; i++) {
		struct delete_call *d;

		out->results[i].group_id = in->groups_names[i];
		out->results[i].error_code = errors[i];
		if (errors[i])
			continue;
		d = arena_zalloc(&r->arena, sizeof(*d));
		d->group_id = in->groups_names[i];
		d->response = &out->results[i];
		coordinator_request(r, COORDINATOR_GROUP, in->groups_names[i], group_delete,
				    &d->call, NULL);
	}
	request_done(r);
}
