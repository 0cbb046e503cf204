/* What calls would delete or move, in words that complete "This will ...". */
#include "cluster/proposal_int.h"

#include "client/admin/admin.h"
#include "client/guard/guard.h"

#include <inttypes.h>

/* ---- Topics ---------------------------------------------------------------------------------- */

static struct str topic_name_of(const struct metadata_response *m, struct uuid id)
{
	for (int32_t i = 0; i < m->topics_count; i++)
		if (uuid_eq(m->topics[i].topic_id, id))
			return m->topics[i].name;
	return STR_LIT("(by id)");
}

/* `t` is NULL if it is unknown. Offsets overstate the number of records after compaction and
 * transactions. */
static void losses_add_topic(struct losses *l, struct str name, const struct cluster_topic *t)
{
	bool is_known = t != NULL;
	int64_t count = 0;

	for (int32_t i = 0; is_known && i < t->partition_count; i++) {
		is_known = t->partitions[i].end_offset >= 0;
		count += t->partitions[i].end_offset - t->partitions[i].start_offset;
	}
	if (!is_known)
		losses_add(l, "delete topic %.*s with all its records", STR(name));
	else if (count == 0)
		losses_add(l, "delete topic %.*s, which is empty", STR(name));
	else
		losses_add(l, "delete topic %.*s with up to %" PRId64 " record%s", STR(name), count,
			   count == 1 ? "" : "s");
}

static void losses_of_topics(struct losses *l, struct client *c,
			     const struct delete_topics_request *r, bool may_wait)
{
	size_t state_count = (size_t)r->topics_count;
	size_t count = state_count + (size_t)r->topic_names_count;
	size_t shown = MIN(count, (size_t)LOSSES_SHOWN_MAX);
	struct metadata_response none = {0}, *metadata = &none;
	struct str names[LOSSES_SHOWN_MAX];
	struct err ignored = {0};
	bool has_ids = false;

	for (size_t i = 0; i < shown; i++) {
		names[i] = i < state_count ? r->topics[i].name : r->topic_names[i - state_count];
		has_ids |= str_is_null(names[i]);
	}
	if (may_wait && admin_metadata(c, has_ids ? NULL : names, has_ids ? 0 : shown, &l->arena,
				       &metadata, &ignored) < 0)
		metadata = &none;

	struct cluster_state state = cluster_state_of(&l->arena, metadata);
	bool is_read = state.topic_count > 0 &&
		       cluster_state_read(&state, c, STATE_OFFSETS, &ignored) == 0;

	for (size_t i = 0; i < shown; i++) {
		if (i < state_count && str_is_null(names[i]))
			names[i] = topic_name_of(metadata, r->topics[i].topic_id);
		losses_add_topic(l, names[i],
				 is_read ? cluster_state_topic(&state, names[i]) : NULL);
	}
	l->count += count - shown;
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

/* ---- Configs --------------------------------------------------------------------------------- */

static void propose_incremental(struct proposal *p,
				const struct incremental_alter_configs_request *r)
{
	for (int32_t i = 0; i < r->resources_count; i++) {
		const struct incremental_alter_configs_request_alter_configs_resource *res =
			&r->resources[i];

		for (int32_t k = 0; k < res->configs_count; k++) {
			enum config_op op = (enum config_op)res->configs[k].config_operation;
			const struct proposed change = {
				.kind = PROPOSE_OVERRIDE,
				.name = res->configs[k].name,
				.value = op == CONFIG_DELETE ? STR_NULL : res->configs[k].value,
				.appends = op == CONFIG_APPEND,
				.owner_type = (enum config_resource)res->resource_type,
				.owner = res->resource_name,
			};

			if (op != CONFIG_SUBTRACT)
				proposal_add(p, change);
		}
	}
}

/* AlterConfigs deletes the overrides that it does not name. */
static void propose_replacing(struct proposal *p, const struct alter_configs_request *r)
{
	for (int32_t i = 0; i < r->resources_count; i++) {
		const struct alter_configs_request_resource *res = &r->resources[i];
		struct proposed change = {
			.kind = PROPOSE_OVERRIDE,
			.owner_type = (enum config_resource)res->resource_type,
			.owner = res->resource_name,
		};
		size_t first = p->count;

		for (int32_t k = 0; k < res->configs_count; k++) {
			change.name = res->configs[k].name;
			change.value = res->configs[k].value;
			proposal_add(p, change);
		}
		proposal_add_unset_retention(p, first, change.owner_type, change.owner);
	}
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
	default: losses_add(l, "send %s, which may delete data or move offsets", api->name); break;
	}
}

void proposal_find_losses(struct losses *l, struct client *c, struct call *const *calls,
			  size_t count, bool may_wait)
{
	struct proposal configs = {.arena = &l->arena};

	for (size_t i = 0; i < count; i++) {
		if (calls[i]->api_key == API_INCREMENTAL_ALTER_CONFIGS)
			propose_incremental(&configs, calls[i]->request);
		else if (calls[i]->api_key == API_ALTER_CONFIGS)
			propose_replacing(&configs, calls[i]->request);
		else
			losses_of_call(l, c, calls[i], may_wait);
	}
	proposal_judge_overrides(&configs, may_wait ? c : NULL, NULL, l, NULL);
}
