#include "client/admin/admin.h"
#include "client/admin/admin_group.h"
#include "client/offsets.h"
#include "client/positions.h"

/* The last OffsetCommit with topic names. Older versions omit the fields that they lack. */
#define COMMIT_VERSION_MAX 9
#define COMMIT_VERSION_MIN 2 /* the oldest that offsets_commit() builds */

struct committing {
	struct group_commit *commits;
	struct arena arena;
	bool timed_out; /* an outage must not cost one timeout for each window of requests */
};

static const void *share_request(struct arena *a, const struct group_commit *commit)
{
	struct alter_share_group_offsets_request *r =
		WIRE_NEW(a, alter_share_group_offsets_request);
	struct topic_positions *topics;

	r->group_id = commit->group;
	r->topics_count = positions_by_topic(a, commit->offsets, commit->count, &topics);
	r->topics = WIRE_ARRAY(a, alter_share_group_offsets_request_topic, r->topics_count);
	for (int32_t t = 0; t < r->topics_count; t++) {
		struct alter_share_group_offsets_request_topic *to = &r->topics[t];

		to->topic_name = topics[t].topic;
		to->partitions_count = topics[t].count;
		to->partitions =
			WIRE_ARRAY(a, alter_share_group_offsets_request_partition, topics[t].count);
		for (int32_t i = 0; i < topics[t].count; i++) {
			to->partitions[i].partition_index = topics[t].partitions[i];
			to->partitions[i].start_offset = topics[t].positions[i].offset;
		}
	}
	return r;
}

static bool commit_make(void *ctx, size_t index, struct call *call)
{
	struct committing *all = ctx;
	struct group_commit *commit = &all->commits[index];

	if (all->timed_out) {
		err_set(&commit->error, E_TIMEOUT, "not sent, because an earlier commit timed out");
		return false;
	}
	*call = (struct call){.target = TO_GROUP(commit->group)};
	if (commit->is_share) {
		call->api_key = API_ALTER_SHARE_GROUP_OFFSETS;
		call->request = share_request(&all->arena, commit);
	} else {
		/* A committed epoch is that of the last consumed record, which only a consumer
		 * knows. With an older one, the next consumer would detect a truncation and go back
		 * to the end of that epoch (KIP-320). */
		for (size_t i = 0; i < commit->count; i++)
			commit->offsets[i].leader_epoch = -1;
		call->api_key = API_OFFSET_COMMIT;
		call->version_min = COMMIT_VERSION_MIN;
		call->version_max = COMMIT_VERSION_MAX;
		call->request = offsets_commit(&all->arena, COMMIT_VERSION_MAX, commit->group,
					       commit->offsets, commit->count);
	}
	return commit->count > 0;
}

static void offset_set_error(const struct position_index *offsets, struct str topic,
			     int32_t partition, int16_t error)
{
	struct position **found;
	size_t count = positions_find(offsets, topic, partition, &found);

	for (size_t i = 0; i < count; i++)
		found[i]->error = error;
}

static void committed_take(const struct offset_commit_response *r,
			   const struct position_index *offsets)
{
	for (int32_t t = 0; t < r->topics_count; t++) {
		const struct offset_commit_response_topic *topic = &r->topics[t];

		for (int32_t i = 0; i < topic->partitions_count; i++)
			offset_set_error(offsets, topic->name, topic->partitions[i].partition_index,
					 topic->partitions[i].error_code);
	}
}

static void share_take(const struct alter_share_group_offsets_response *r,
		       const struct position_index *offsets, struct group_commit *commit)
{
	if (r->error_code)
		admin_error(&commit->error, r->error_code, r->error_message, "group %.*s",
			    STR(commit->group));
	for (int32_t t = 0; t < r->responses_count; t++) {
		const struct alter_share_group_offsets_response_topic *topic = &r->responses[t];

		for (int32_t i = 0; i < topic->partitions_count; i++)
			offset_set_error(offsets, topic->topic_name,
					 topic->partitions[i].partition_index,
					 topic->partitions[i].error_code);
	}
}

static int commit_take(void *ctx, size_t index, const struct call *call, struct err *err UNUSED)
{
	struct committing *all = ctx;
	struct group_commit *commit = &all->commits[index];
	struct position_index offsets =
		positions_index(&all->arena, commit->offsets, commit->count);

	all->timed_out |= call->rc == E_TIMEOUT;
	if (call->rc < 0)
		commit->error = call->err;
	else if (commit->is_share)
		share_take(call->response, &offsets, commit);
	else
		committed_take(call->response, &offsets);
	return 0;
}

int admin_groups_commit(struct client *c, struct group_commit *commits, size_t count,
			struct err *err)
{
	struct committing all = {.commits = commits};
	const struct admin_each each = {count, commit_make, commit_take, &all};
	int rc;

	arena_init(&all.arena);
	rc = admin_call_each(c, &each, err);
	arena_fini(&all.arena);
	return rc;
}

int admin_group_commit(struct client *c, struct str group, struct position *offsets, size_t count,
		       struct err *err)
{
	struct group_commit commit = {.group = group, .offsets = offsets, .count = count};
	int rc = admin_groups_commit(c, &commit, 1, err);

	if (rc < 0 || !commit.error.code)
		return rc;
	if (err)
		*err = commit.error;
	return commit.error.code;
}
