#include "cluster/partition_state.h"

bool partition_state_is_moving(const struct partition_state *p)
{
	return p->adding.count > 0 || p->removing.count > 0;
}

struct ids partition_state_intended(const struct partition_state *p, struct arena *arena)
{
	if (p->removing.count == 0)
		return p->replicas;
	return ids_without(arena, p->replicas, p->removing);
}

static int32_t replicas_except(const struct partition_state *p, struct ids excluded)
{
	int32_t count = 0;

	for (int32_t i = 0; i < p->replicas.count; i++)
		count += !ids_have(excluded, p->replicas.items[i]);
	return count;
}

int32_t partition_state_factor(const struct partition_state *p)
{
	return replicas_except(p, p->adding);
}

bool partition_state_is_offline(const struct partition_state *p)
{
	return p->leader < 0;
}

bool partition_state_is_under_replicated(const struct partition_state *p)
{
	return p->isr.count < partition_state_factor(p);
}

/* Brokers cap the config at the number of replicas, including those that are being added. */
static int64_t effective_min_isr(const struct partition_state *p)
{
	return MIN(p->min_isr, (int64_t)p->replicas.count);
}

bool partition_state_is_under_min_isr(const struct partition_state *p)
{
	return !partition_state_is_offline(p) && p->isr.count < effective_min_isr(p);
}

bool partition_state_is_at_min_isr(const struct partition_state *p)
{
	return p->min_isr > 0 && p->isr.count == effective_min_isr(p);
}

bool partition_state_is_writable(const struct partition_state *p)
{
	return !partition_state_is_offline(p) && !partition_state_is_under_min_isr(p);
}

/* ---- From responses -------------------------------------------------------------------------- */

struct call reassignments_call(struct arena *arena)
{
	return (struct call){
		.target = TO_CONTROLLER,
		.api_key = API_LIST_PARTITION_REASSIGNMENTS,
		.is_probe = true, /* most users are denied, and readers do without it */
		.request = WIRE_NEW(arena, list_partition_reassignments_request),
	};
}

struct reassignments reassignments_of(struct arena *arena,
				      const struct list_partition_reassignments_response *response)
{
	struct reassignments all = {.response = response, .partitions.arena = arena};

	for (int32_t t = 0; response && t < response->topics_count; t++)
		for (int32_t i = 0; i < response->topics[t].partitions_count; i++)
			partition_index_add(&all.partitions, response->topics[t].name,
					    response->topics[t].partitions[i].partition_index,
					    &response->topics[t].partitions[i]);
	partition_index_sort(&all.partitions);
	return all;
}

void reassignments_mark(const struct reassignments *all, struct str topic, int32_t partition,
			struct partition_state *p)
{
	const struct list_partition_reassignments_response_ongoing_partition_reassignment *move =
		partition_index_find(&all->partitions, topic, partition);

	/* With other replicas, the metadata is from before or after this move. */
	if (!move || !ids_same_set(p->replicas, (struct ids){move->replicas, move->replicas_count}))
		return;
	p->adding = (struct ids){move->adding_replicas, move->adding_replicas_count};
	p->removing = (struct ids){move->removing_replicas, move->removing_replicas_count};
}

bool reassignments_are_possible(const struct metadata_response *metadata)
{
	for (int32_t t = 0; t < metadata->topics_count; t++) {
		const struct metadata_response_partition *all = metadata->topics[t].partitions;

		for (int32_t i = 0; i < metadata->topics[t].partitions_count; i++)
			if (all[i].isr_nodes_count < all[i].replica_nodes_count)
				return true;
	}
	return false;
}

struct partition_state partition_state_of(struct str topic,
					  const struct metadata_response_partition *p,
					  const struct reassignments *moves)
{
	struct partition_state state = {
		.leader = p->error_code == KERR_LEADER_NOT_AVAILABLE ? -1 : p->leader_id,
		.replicas = {p->replica_nodes, p->replica_nodes_count},
		.isr = {p->isr_nodes, p->isr_nodes_count},
	};

	if (moves)
		reassignments_mark(moves, topic, p->partition_index, &state);
	return state;
}

static int32_t topic_lowest_factor(const struct metadata_response_topic *topic,
				   const struct reassignments *moves, bool is_intended)
{
	int32_t lowest = 0;

	for (int32_t i = 0; i < topic->partitions_count; i++) {
		struct partition_state p =
			partition_state_of(topic->name, &topic->partitions[i], moves);
		int32_t factor = replicas_except(&p, is_intended ? p.removing : p.adding);

		if (i == 0 || factor < lowest)
			lowest = factor;
	}
	return lowest;
}

int32_t topic_replication_factor(const struct metadata_response_topic *topic,
				 const struct reassignments *moves)
{
	return topic_lowest_factor(topic, moves, false);
}

int32_t topic_intended_factor(const struct metadata_response_topic *topic,
			      const struct reassignments *moves)
{
	return topic_lowest_factor(topic, moves, true);
}
