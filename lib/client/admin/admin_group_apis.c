#include "client/admin/admin_group_int.h"
#include "client/offsets.h"

#define FIND_COORDINATOR_BATCH_VERSION 4
#define OFFSET_FETCH_STABLE_VERSION 7
#define OFFSET_FETCH_BATCH_VERSION 8

/* ---- Requests ----------------------------------------------------------------------------- */

static const void *coordinator_request(struct arena *a, const struct group_request *q)
{
	struct find_coordinator_request *r = WIRE_NEW(a, find_coordinator_request);

	if (q->version < FIND_COORDINATOR_BATCH_VERSION) {
		r->key = q->ids[0];
		return r;
	}
	r->coordinator_keys = q->ids;
	r->coordinator_keys_count = q->count;
	return r;
}

static const void *consumer_request(struct arena *a, const struct group_request *q)
{
	struct consumer_group_describe_request *r = WIRE_NEW(a, consumer_group_describe_request);

	r->group_ids = q->ids;
	r->group_ids_count = q->count;
	return r;
}

static const void *classic_request(struct arena *a, const struct group_request *q)
{
	struct describe_groups_request *r = WIRE_NEW(a, describe_groups_request);

	r->groups = q->ids;
	r->groups_count = q->count;
	return r;
}

static const void *share_request(struct arena *a, const struct group_request *q)
{
	struct share_group_describe_request *r = WIRE_NEW(a, share_group_describe_request);

	r->group_ids = q->ids;
	r->group_ids_count = q->count;
	return r;
}

static const void *streams_request(struct arena *a, const struct group_request *q)
{
	struct streams_group_describe_request *r = WIRE_NEW(a, streams_group_describe_request);

	r->group_ids = q->ids;
	r->group_ids_count = q->count;
	r->include_topology_description = q->query->with_topology;
	return r;
}

static const void *committed_request(struct arena *a, const struct group_request *q)
{
	struct offset_fetch_request *r = offsets_fetch(
		a, q->version, q->ids[0], q->query->partitions, q->query->partition_count);
	const struct offset_fetch_request_group *first = r->groups;

	r->require_stable = q->query->is_stable && q->version >= OFFSET_FETCH_STABLE_VERSION;
	if (q->version < OFFSET_FETCH_BATCH_VERSION)
		return r;
	r->groups = WIRE_ARRAY(a, offset_fetch_request_group, q->count);
	r->groups_count = q->count;
	for (int32_t i = 0; i < q->count; i++) {
		r->groups[i] = *first;
		r->groups[i].group_id = q->ids[i];
	}
	return r;
}

static const void *share_offsets_request(struct arena *a, const struct group_request *q)
{
	struct describe_share_group_offsets_request *r =
		WIRE_NEW(a, describe_share_group_offsets_request);

	r->groups = WIRE_ARRAY(a, describe_share_group_offsets_request_group, q->count);
	r->groups_count = q->count;
	for (int32_t i = 0; i < q->count; i++) {
		r->groups[i].group_id = q->ids[i];
		r->groups[i].topics_count = -1; /* all */
	}
	return r;
}

/* ---- Responses ---------------------------------------------------------------------------- */

static bool coordinator_entry(struct arena *a, const void *response, int16_t version, int32_t index,
			      struct group_entry *out)
{
	const struct find_coordinator_response *r = response;
	struct find_coordinator_response_coordinator *e;

	if (version < FIND_COORDINATOR_BATCH_VERSION && index == 0) {
		e = WIRE_NEW(a, find_coordinator_response_coordinator);
		wire_convert(&find_coordinator_response_coordinator_struct, e,
			     &find_coordinator_response_struct, r, a);
	} else if (index < r->coordinators_count) {
		e = &r->coordinators[index];
	} else {
		return false;
	}
	*out = (struct group_entry){e->key, e->error_code, e->error_message, e};
	return true;
}

static bool committed_entry(struct arena *a, const void *response, int16_t version, int32_t index,
			    struct group_entry *out)
{
	const struct offset_fetch_response *r = response;
	struct offset_fetch_response_group *e;

	if (version < OFFSET_FETCH_BATCH_VERSION && index == 0) {
		e = WIRE_NEW(a, offset_fetch_response_group);
		wire_convert(&offset_fetch_response_group_struct, e, &offset_fetch_response_struct,
			     r, a);
	} else if (index < r->groups_count) {
		e = &r->groups[index];
	} else {
		return false;
	}
	*out = (struct group_entry){e->group_id, e->error_code, STR_NULL, e};
	return true;
}

/* The other responses differ only in their type. */
#define DEFINE_ENTRY(name, type) \
	static bool name(struct arena *a UNUSED, const void *response, int16_t version UNUSED, \
			 int32_t i, struct group_entry *out) \
	{ \
		const struct type *r = response; \
\
		if (i >= r->groups_count) \
			return false; \
		*out = (struct group_entry){r->groups[i].group_id, r->groups[i].error_code, \
					    r->groups[i].error_message, &r->groups[i]}; \
		return true; \
	}

DEFINE_ENTRY(consumer_entry, consumer_group_describe_response)
DEFINE_ENTRY(classic_entry, describe_groups_response)
DEFINE_ENTRY(share_entry, share_group_describe_response)
DEFINE_ENTRY(streams_entry, streams_group_describe_response)
DEFINE_ENTRY(share_offsets_entry, describe_share_group_offsets_response)

const struct group_api group_apis[STEP_COUNT] = {
	[STEP_COORDINATOR] = {API_FIND_COORDINATOR, coordinator_request, coordinator_entry,
			      .batch_version = FIND_COORDINATOR_BATCH_VERSION},
	[STEP_CONSUMER] = {API_CONSUMER_GROUP_DESCRIBE, consumer_request, consumer_entry,
			   .describes = GROUP_CONSUMER},
	[STEP_CLASSIC] = {API_DESCRIBE_GROUPS, classic_request, classic_entry,
			  .describes = GROUP_CLASSIC},
	[STEP_SHARE] = {API_SHARE_GROUP_DESCRIBE, share_request, share_entry,
			.describes = GROUP_SHARE},
	[STEP_STREAMS] = {API_STREAMS_GROUP_DESCRIBE, streams_request, streams_entry,
			  .describes = GROUP_STREAMS},
	/* Version 2 added "all partitions", and version 10 has topic ids in place of names. */
	[STEP_OFFSETS] = {API_OFFSET_FETCH, committed_request, committed_entry, .version_min = 2,
			  .version_max = 9, .batch_version = OFFSET_FETCH_BATCH_VERSION},
	[STEP_SHARE_OFFSETS] = {API_DESCRIBE_SHARE_GROUP_OFFSETS, share_offsets_request,
				.entry = share_offsets_entry},
};
