/* What calls would delete or move, in words that complete "This will ...". */
#include "client/guard/guard_int.h"

#include "base/mem.h"
#include "client/admin/admin.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void losses_add(struct losses *l, const char *fmt, ...)
{
	char line[ERR_TEXT_MAX];
	va_list args;

	if (l->count < LOSSES_SHOWN_MAX) {
		va_start(args, fmt);
		vsnprintf(line, sizeof(line), fmt, args);
		va_end(args);
		l->lines[l->count] = arena_strdup(&l->arena, line);
	}
	l->count++;
}

/* ---- Topics ---------------------------------------------------------------------------------- */

struct doomed_topic {
	struct str name;
	size_t first, count; /* of its partitions, among those of all topics */
};

static const struct metadata_response_topic *topic_find(const struct metadata_response *m,
							struct str name, struct uuid id)
{
	for (int32_t i = 0; i < m->topics_count; i++)
		if (str_is_null(name) ? uuid_eq(m->topics[i].topic_id, id)
				      : str_eq(m->topics[i].name, name))
			return &m->topics[i];
	return NULL;
}

/* `bounds` is as admin_log_bounds() gives it; NULL: unknown. Offsets overstate the number of
 * records after compaction and transactions. */
static void losses_add_topic(struct losses *l, const struct doomed_topic *t,
			     const struct position *bounds, size_t partition_count)
{
	bool is_known = bounds && t->count > 0;
	int64_t count = 0;

	for (size_t i = t->first; is_known && i < t->first + t->count; i++) {
		is_known = bounds[i].offset >= 0 && bounds[partition_count + i].offset >= 0;
		count += bounds[partition_count + i].offset - bounds[i].offset;
	}
	if (!is_known)
		losses_add(l, "delete topic %.*s with all its records", STR(t->name));
	else if (count == 0)
		losses_add(l, "delete topic %.*s, which is empty", STR(t->name));
	else
		losses_add(l, "delete topic %.*s with up to %" PRId64 " record%s", STR(t->name),
			   count, count == 1 ? "" : "s");
}

/* NULL if it fails. An offline partition delays the prompt by a few seconds only. */
static struct position *bounds_read(struct client *c, struct arena *a, const struct position *parts,
				    size_t count)
{
	struct position *bounds = admin_log_bounds(a, parts, count);
	struct admin_batch batch;
	struct err ignored = {0};
	int rc;

	admin_batch_init(&batch, c, true);
	rc = admin_batch_offsets(&batch, bounds, 2 * count, false, NULL, &ignored);
	admin_batch_fini(&batch);
	return rc < 0 ? NULL : bounds;
}

static void losses_of_topics(struct losses *l, struct client *c,
			     const struct delete_topics_request *r, bool may_wait)
{
	size_t count = (size_t)r->topics_count + (size_t)r->topic_names_count;
	size_t shown = MIN(count, (size_t)LOSSES_SHOWN_MAX), part_count = 0, part_cap = 0;
	struct metadata_response none = {0}, *metadata = &none;
	struct doomed_topic topics[LOSSES_SHOWN_MAX];
	struct position *parts = NULL, *bounds = NULL;
	struct err ignored = {0};

	if (may_wait && admin_metadata(c, NULL, 0, &l->arena, &metadata, &ignored) < 0)
		metadata = &none;
	for (size_t i = 0; i < shown; i++) {
		bool is_state = i < (size_t)r->topics_count;
		struct str name =
			is_state ? r->topics[i].name : r->topic_names[i - (size_t)r->topics_count];
		struct uuid id = is_state ? r->topics[i].topic_id : (struct uuid){0};
		const struct metadata_response_topic *t = topic_find(metadata, name, id);

		if (str_is_null(name))
			name = t ? t->name : STR_LIT("(by id)");
		topics[i] = (struct doomed_topic){name, part_count,
						  t ? (size_t)t->partitions_count : 0};
		for (size_t k = 0; k < topics[i].count; k++) {
			parts = grow_array(parts, part_count, &part_cap, sizeof(*parts));
			parts[part_count++] = (struct position){
				.topic = name, .partition = t->partitions[k].partition_index};
		}
	}
	if (part_count > 0)
		bounds = bounds_read(c, &l->arena, parts, part_count);
	for (size_t i = 0; i < shown; i++)
		losses_add_topic(l, &topics[i], bounds, part_count);
	l->count += count - shown;
	free(parts);
}

static void losses_of_records(struct losses *l, const struct delete_records_request *r)
{
	for (int32_t i = 0; i < r->topics_count; i++) {
		const struct delete_records_request_topic *t = &r->topics[i];

		for (int32_t k = 0; k < t->partitions_count; k++) {
			const struct delete_records_request_partition *p = &t->partitions[k];

			if (p->offset < 0)
				losses_add(l, "delete all records of %.*s-%d", STR(t->name),
					   p->partition_index);
			else
				losses_add(l,
					   "delete the records of %.*s-%d before offset %" PRId64,
					   STR(t->name), p->partition_index, p->offset);
		}
	}
}

/* ---- Groups ---------------------------------------------------------------------------------- */

static void losses_add_move(struct losses *l, struct str group, struct str topic, int32_t partition,
			    int64_t offset)
{
	losses_add(l, "move group %.*s to offset %" PRId64 " of %.*s-%d", STR(group), offset,
		   STR(topic), partition);
}

static void losses_of_commit(struct losses *l, const struct offset_commit_request *r)
{
	for (int32_t i = 0; i < r->topics_count; i++)
		for (int32_t k = 0; k < r->topics[i].partitions_count; k++)
			losses_add_move(l, r->group_id, r->topics[i].name,
					r->topics[i].partitions[k].partition_index,
					r->topics[i].partitions[k].committed_offset);
}

static void losses_of_share_commit(struct losses *l,
				   const struct alter_share_group_offsets_request *r)
{
	for (int32_t i = 0; i < r->topics_count; i++)
		for (int32_t k = 0; k < r->topics[i].partitions_count; k++)
			losses_add_move(l, r->group_id, r->topics[i].topic_name,
					r->topics[i].partitions[k].partition_index,
					r->topics[i].partitions[k].start_offset);
}

static void losses_of_groups(struct losses *l, const struct delete_groups_request *r)
{
	for (int32_t i = 0; i < r->groups_names_count; i++)
		losses_add(l, "delete group %.*s with its offsets", STR(r->groups_names[i]));
}

static void losses_of_offsets(struct losses *l, const struct offset_delete_request *r)
{
	for (int32_t i = 0; i < r->topics_count; i++)
		for (int32_t k = 0; k < r->topics[i].partitions_count; k++)
			losses_add(l, "delete the offset of group %.*s for %.*s-%d",
				   STR(r->group_id), STR(r->topics[i].name),
				   r->topics[i].partitions[k].partition_index);
}

static void losses_of_share_offsets(struct losses *l,
				    const struct delete_share_group_offsets_request *r)
{
	for (int32_t i = 0; i < r->topics_count; i++)
		losses_add(l, "delete the offsets of group %.*s for %.*s", STR(r->group_id),
			   STR(r->topics[i].topic_name));
}

/* ---- Others ---------------------------------------------------------------------------------- */

static void losses_of_markers(struct losses *l, const struct write_txn_markers_request *r)
{
	for (int32_t i = 0; i < r->markers_count; i++)
		losses_add(l, "%s the open transaction of producer %" PRId64,
			   r->markers[i].transaction_result ? "commit" : "abort",
			   r->markers[i].producer_id);
}

static void losses_of_call(struct losses *l, struct client *c, struct call *call, bool may_wait)
{
	const struct client_config *cfg = client_config_of(c);
	const char *group = client_config_str(cfg, CC_GROUP_ID);
	const struct api *api = api_by_key(call->api_key);
	const struct init_producer_id_request *init = call->request;

	/* A consumer builds its requests only when they are sent. */
	if (client_config_role(cfg) == CLIENT_CONSUMER && call->prepare && group) {
		losses_add(l, "consume in group %s, which moves its offsets", group);
		return;
	}
	switch (call->api_key) {
	case API_DELETE_TOPICS:
		if (call->prepare)
			call->prepare(call, api_max_stable(api));
		losses_of_topics(l, c, call->request, may_wait);
		break;
	case API_DELETE_RECORDS: losses_of_records(l, call->request); break;
	case API_DELETE_GROUPS: losses_of_groups(l, call->request); break;
	case API_OFFSET_COMMIT: losses_of_commit(l, call->request); break;
	case API_OFFSET_DELETE: losses_of_offsets(l, call->request); break;
	case API_ALTER_SHARE_GROUP_OFFSETS: losses_of_share_commit(l, call->request); break;
	case API_DELETE_SHARE_GROUP_OFFSETS: losses_of_share_offsets(l, call->request); break;
	case API_WRITE_TXN_MARKERS: losses_of_markers(l, call->request); break;
	case API_INIT_PRODUCER_ID:
		losses_add(l, "fence transactional id %.*s and abort its open transaction",
			   STR(init->transactional_id));
		break;
	case API_ELECT_LEADERS:
		losses_add(l, "elect leaders outside the ISR, which may lack committed records");
		break;
	case API_ALTER_REPLICA_LOG_DIRS: losses_add(l, "discard the lost offsets for good"); break;
	case API_UPDATE_FEATURES: losses_add(l, "downgrade a feature, losing metadata"); break;
	case API_ALTER_CONFIGS:
	case API_INCREMENTAL_ALTER_CONFIGS: break; /* retention.c */
	default: losses_add(l, "send %s, which may delete data or move offsets", api->name); break;
	}
}

void losses_find(struct losses *l, struct client *c, struct call *calls, size_t count,
		 bool may_wait)
{
	for (size_t i = 0; i < count; i++)
		if (effect_of(c, &calls[i]) == EFFECT_LOSS)
			losses_of_call(l, c, &calls[i], may_wait);
	retention_find_losses(l, c, calls, count, may_wait);
}
