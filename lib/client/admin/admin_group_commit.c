/* The commits of administrators, as opposed to those of members.
 *
 * A plain commit drops the retention time of a job's offsets. The broker then counts its own from
 * when the group became empty, so the offsets of a dormant job would expire at the next check. They
 * are therefore committed as the job does it, and plainly only if the broker refuses that. */
#define SAY_PLACE "client/commit"
#include "client/admin/admin.h"
#include "client/admin/admin_group.h"
#include "client/consumer/retention.h"
#include "client/denials.h"
#include "client/offsets.h"
#include "job/job.h"
#include "client/partition_index.h"
#include "client/positions.h"

#include "base/say.h"

#include <stdlib.h>

#define RETENTION_MS (INT64_C(24) * 3600 * 1000 * RETENTION_DEFAULT_DAYS)
/* The last OffsetCommit with topic names. Older versions omit the fields that they lack. */
#define COMMIT_VERSION_MAX 9
#define COMMIT_VERSION_MIN 2 /* the oldest that offsets_commit() builds */

struct committing {
	struct group_commit *commits;
	const struct group_view **present; /* of each commit; NULL if it has no offsets to set */
	struct arena arena;
	struct metadata_index topics; /* of the jobs' offsets; zeroed if they are unknown */
	bool is_fallback;             /* the second round, for COMMIT_EXPIRING */
	bool timed_out; /* an outage must not cost one timeout for each window of requests */
};

/* ---- Jobs ------------------------------------------------------------------------------------ */

/* A job that lost the record of its filter and start would be refused its own offsets. */
static void job_keep_fields(const struct group_view *present, struct position *offsets,
			    size_t count, struct arena *arena)
{
	for (struct position *at = offsets; at < offsets + count; at++) {
		const struct position *old = group_view_offset(present, at->topic, at->partition);

		if (old && retention_strip(at->metadata).len == 0 && job_is_record(old->metadata))
			at->metadata = job_mark_reset(retention_strip(old->metadata), arena);
	}
}

/* Sets COMMIT_RETAINED for the groups of jobs. One whose offsets cannot be read is not a job's. */
static int jobs_find(struct client *c, struct committing *all, size_t count, struct err *err)
{
	const struct group_query query = {.with_offsets = true, .caches_coordinators = true};
	struct group_view *views = arena_array(&all->arena, count + 1, sizeof(*views));
	struct group_commit *end = all->commits + count;
	size_t view_count = 0;

	all->present = arena_array(&all->arena, count + 1, sizeof(const struct group_view *));
	for (const struct group_commit *g = all->commits; g < end; g++)
		if (!g->is_share && g->count > 0 && !g->present)
			views[view_count++].id = g->group;
	denials_begin_probe();
	int rc = view_count ? admin_groups_read(c, &query, views, view_count, &all->arena, err) : 0;
	denials_end_probe();

	for (struct group_commit *g = all->commits; rc == 0 && g < end; g++) {
		if (g->is_share || g->count == 0)
			continue;

		const struct group_view *present = g->present ? g->present : views++;

		all->present[g - all->commits] = present;
		if (retention_is_tagged(present->offsets, present->offset_count) ||
		    retention_is_tagged(g->offsets, g->count))
			g->retention = COMMIT_RETAINED;
	}
	return rc;
}

/* Looks up the ids for the tags. 0 or E_INTERRUPTED: a tag is valid without them. */
static int jobs_read_topics(struct client *c, struct committing *all, size_t count, struct err *err)
{
	struct metadata_response *metadata;
	size_t max = 1, name_count = 0, distinct_count = 1;

	for (size_t i = 0; i < count; i++)
		max += all->commits[i].count;

	struct str *names = arena_array(&all->arena, max, sizeof(*names));

	for (const struct group_commit *g = all->commits; g < all->commits + count; g++)
		for (size_t i = 0; g->retention == COMMIT_RETAINED && i < g->count; i++)
			names[name_count++] = g->offsets[i].topic;
	if (name_count == 0)
		return 0;
	qsort(names, name_count, sizeof(*names), str_order);
	for (size_t i = 1; i < name_count; i++)
		if (!str_eq(names[i], names[distinct_count - 1]))
			names[distinct_count++] = names[i];

	int rc = admin_metadata(c, names, distinct_count, &all->arena, &metadata, NULL);

	if (rc == 0)
		all->topics = metadata_index_of(&all->arena, metadata);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

static struct str job_tag(struct committing *all, const struct position *at)
{
	const struct metadata_response *metadata = all->topics.response;
	const struct metadata_response_topic *topic =
		metadata ? metadata_index_topic(&all->topics, at->topic) : NULL;

	if (!topic)
		return retention_tag(at, STR_LIT(""), (struct uuid){0}, &all->arena);
	return retention_tag(at, metadata->cluster_id, topic->topic_id, &all->arena);
}

/* Whether a plain commit could succeed where this one, with tags and in version 4, has failed. */
static bool job_is_refused(const struct group_commit *commit)
{
	for (size_t i = 0; i < commit->count; i++) {
		int16_t error = commit->offsets[i].error;

		if (error == KERR_UNSUPPORTED_VERSION || error == KERR_OFFSET_METADATA_TOO_LARGE ||
		    error == KERR_INVALID_COMMIT_OFFSET_SIZE)
			return true;
	}
	return commit->error.code == E_UNSUPPORTED;
}

const char *group_commit_retention_text(const struct group_commit *commit, struct arena *arena)
{
	if (commit->retention == COMMIT_PLAIN)
		return NULL;
	if (commit->retention == COMMIT_RETAINED)
		return arena_printf(arena,
				    "group %.*s belongs to a job: its offsets expire in %d days",
				    STR(commit->group), RETENTION_DEFAULT_DAYS);
	return arena_printf(arena,
			    "group %.*s belongs to a job, but the broker refused a retention time: "
			    "its offsets may expire within minutes unless the job runs",
			    STR(commit->group));
}

/* ---- Requests -------------------------------------------------------------------------------- */

static void commit_prepare(struct committing *all, const struct group_commit *commit,
			   struct call *call)
{
	const bool is_retained = commit->retention == COMMIT_RETAINED;
	struct position *offsets =
		arena_memdup(&all->arena, commit->offsets, commit->count * sizeof(*offsets));

	job_keep_fields(all->present[commit - all->commits], offsets, commit->count, &all->arena);
	for (struct position *at = offsets; at < offsets + commit->count; at++) {
		/* A committed epoch is that of the last consumed record, which only a consumer
		 * knows. With an older one, the next consumer would detect a truncation and go back
		 * to the end of that epoch (KIP-320). */
		at->leader_epoch = -1;
		at->metadata = is_retained ? job_tag(all, at) : retention_strip(at->metadata);
	}
	call->api_key = API_OFFSET_COMMIT;
	call->version_min = is_retained ? RETENTION_COMMIT_VERSION : COMMIT_VERSION_MIN;
	call->version_max = is_retained ? RETENTION_COMMIT_VERSION : COMMIT_VERSION_MAX;

	struct offset_commit_request *request = offsets_commit(
		&all->arena, call->version_max, commit->group, offsets, commit->count);

	if (is_retained)
		request->retention_time_ms = RETENTION_MS;
	call->request = request;
}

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

	if (all->is_fallback && commit->retention != COMMIT_EXPIRING)
		return false;
	commit->error = (struct err){0};
	if (all->timed_out) {
		err_set(&commit->error, E_TIMEOUT, "not sent, because an earlier commit timed out");
		return false;
	}
	*call = (struct call){.target = TO_GROUP(commit->group)};
	if (commit->is_share) {
		call->api_key = API_ALTER_SHARE_GROUP_OFFSETS;
		call->request = share_request(&all->arena, commit);
	} else if (commit->count > 0) {
		commit_prepare(all, commit, call);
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
	if (commit->retention == COMMIT_RETAINED && job_is_refused(commit))
		commit->retention = COMMIT_EXPIRING;
	return 0;
}

static bool commit_has_effect(const struct group_commit *commit)
{
	for (size_t i = 0; !commit->error.code && i < commit->count; i++)
		if (commit->offsets[i].error == KERR_NONE)
			return true;
	return false;
}

int admin_groups_commit(struct client *c, struct group_commit *commits, size_t count,
			struct err *err)
{
	struct committing all = {.commits = commits};
	const struct admin_each each = {count, commit_make, commit_take, &all};
	int rc;

	arena_init(&all.arena);
	rc = jobs_find(c, &all, count, err);
	if (rc == 0)
		rc = jobs_read_topics(c, &all, count, err);
	if (rc == 0)
		rc = admin_call_each(c, &each, err);
	all.is_fallback = true;
	if (rc == 0)
		rc = admin_call_each(c, &each, err);
	for (size_t i = 0; i < count; i++)
		if (rc < 0 || !commit_has_effect(&commits[i]))
			commits[i].retention = COMMIT_PLAIN;
	arena_fini(&all.arena);
	return rc;
}

int admin_group_commit(struct client *c, struct str group, struct position *offsets, size_t count,
		       struct err *err)
{
	struct group_commit commit = {.group = group, .offsets = offsets, .count = count};
	int rc = admin_groups_commit(c, &commit, 1, err);
	struct arena arena;

	arena_init(&arena);
	if (commit.retention != COMMIT_PLAIN)
		say_line(commit.retention == COMMIT_RETAINED ? SAY_INFO : SAY_WARN, SAY_PLACE, "%s",
			 group_commit_retention_text(&commit, &arena));
	arena_fini(&arena);
	if (rc < 0 || !commit.error.code)
		return rc;
	if (err)
		*err = commit.error;
	return commit.error.code;
}
