#include "client/offsets.h"

#include "client/client_int.h"
#include "client/positions.h"

#define OFFSET_FETCH_BATCH_VERSION 8
#define OFFSET_COMMIT_LEADER_EPOCH_VERSION 6

struct list_offsets_request *offsets_list(const struct client *c, struct arena *arena,
					  const struct position *positions, size_t count,
					  bool read_committed)
{
	struct list_offsets_request *r = WIRE_NEW(arena, list_offsets_request);
	struct topic_positions *topics;

	r->replica_id = -1;
	r->isolation_level = read_committed;
	r->timeout_ms = (int32_t)client_config_int(c->cfg, CC_REQUEST_TIMEOUT_MS);
	r->topics_count = positions_by_topic(arena, positions, count, &topics);
	r->topics = WIRE_ARRAY(arena, list_offsets_request_topic, r->topics_count);
	for (int32_t i = 0; i < r->topics_count; i++) {
		struct list_offsets_request_topic *t = &r->topics[i];

		t->name = topics[i].topic;
		t->partitions_count = topics[i].count;
		t->partitions = WIRE_ARRAY(arena, list_offsets_request_partition, topics[i].count);
		for (int32_t j = 0; j < topics[i].count; j++) {
			t->partitions[j].partition_index = topics[i].partitions[j];
			t->partitions[j].timestamp = topics[i].positions[j].offset;
		}
	}
	return r;
}

bool offsets_next(struct offsets_iter *it)
{
	const struct list_offsets_response *r = it->response;

	for (; it->topic_index < r->topics_count; it->topic_index++, it->next_index = 0) {
		if (it->next_index >= r->topics[it->topic_index].partitions_count)
			continue;

		const struct list_offsets_response_partition_response *p =
			&r->topics[it->topic_index].partitions[it->next_index++];

		it->at = (struct position){r->topics[it->topic_index].name, p->partition_index,
					   p->offset, p->leader_epoch, .error = p->error_code};
		it->timestamp = p->timestamp;
		return true;
	}
	return false;
}

/* ---- Offsets of groups ----------------------------------------------------------------------- */

struct offset_fetch_request *offsets_fetch(struct arena *arena, int16_t version, struct str group,
					   const struct position *positions, size_t count)
{
	struct offset_fetch_request *r = WIRE_NEW(arena, offset_fetch_request), *later;
	struct topic_positions *topics;
	int32_t topic_count = positions_by_topic(arena, positions, count, &topics);

	assert(positions || count == 0);
	r->group_id = group;
	r->topics = WIRE_ARRAY(arena, offset_fetch_request_topic, topic_count);
	r->topics_count = positions ? topic_count : -1;
	for (int32_t i = 0; i < topic_count; i++) {
		r->topics[i].name = topics[i].topic;
		r->topics[i].partition_indexes = topics[i].partitions;
		r->topics[i].partition_indexes_count = topics[i].count;
	}
	if (version < OFFSET_FETCH_BATCH_VERSION)
		return r;
	/* Later versions take a list of groups. */
	later = WIRE_NEW(arena, offset_fetch_request);
	later->groups = WIRE_ARRAY(arena, offset_fetch_request_group, 1);
	later->groups_count = 1;
	wire_convert(&offset_fetch_request_group_struct, later->groups,
		     &offset_fetch_request_struct, r, arena);
	return later;
}

size_t offsets_of_group(const struct offset_fetch_response_group *group, struct arena *arena,
			struct position **out)
{
	size_t max = 0, count = 0;

	for (int32_t i = 0; i < group->topics_count; i++)
		max += (size_t)group->topics[i].partitions_count;
	*out = arena_array(arena, max + 1, sizeof(**out));
	for (int32_t i = 0; i < group->topics_count; i++) {
		for (int32_t j = 0; j < group->topics[i].partitions_count; j++) {
			const struct offset_fetch_response_partitions *p =
				&group->topics[i].partitions[j];

			(*out)[count++] = (struct position){
				.topic = str_dup(arena, group->topics[i].name),
				.partition = p->partition_index,
				.offset =
					p->committed_offset < 0 ? OFFSET_NONE : p->committed_offset,
				.leader_epoch = p->committed_leader_epoch,
				.metadata = str_dup(arena, p->metadata),
				.error = p->error_code,
			};
		}
	}
	return count;
}

int offsets_fetched(const struct call *call, struct arena *arena, struct position **out,
		    size_t *count)
{
	const struct offset_fetch_response *r = call->response;
	struct offset_fetch_response_group group = {0};

	/* Before version 8 the response is like one group of a later one. */
	if (call->version < OFFSET_FETCH_BATCH_VERSION)
		wire_convert(&offset_fetch_response_group_struct, &group,
			     &offset_fetch_response_struct, r, arena);
	else if (r->groups_count > 0)
		group = r->groups[0];
	else
		group.error_code = KERR_UNKNOWN_SERVER_ERROR;
	*count = offsets_of_group(&group, arena, out);
	return group.error_code;
}

struct offset_commit_request *offsets_commit(struct arena *arena, int16_t version, struct str group,
					     const struct position *positions, size_t count)
{
	struct offset_commit_request *r = WIRE_NEW(arena, offset_commit_request);
	struct topic_positions *topics;

	r->group_id = group;
	r->topics_count = positions_by_topic(arena, positions, count, &topics);
	r->topics = WIRE_ARRAY(arena, offset_commit_request_topic, r->topics_count);
	for (int32_t i = 0; i < r->topics_count; i++) {
		struct offset_commit_request_topic *t = &r->topics[i];

		t->name = topics[i].topic;
		t->partitions_count = topics[i].count;
		t->partitions = WIRE_ARRAY(arena, offset_commit_request_partition, topics[i].count);
		for (int32_t j = 0; j < topics[i].count; j++) {
			const struct position *from = &topics[i].positions[j];
			struct offset_commit_request_partition *p = &t->partitions[j];

			p->partition_index = from->partition;
			p->committed_offset = from->offset;
			if (version >= OFFSET_COMMIT_LEADER_EPOCH_VERSION)
				p->committed_leader_epoch = from->leader_epoch;
			p->committed_metadata =
				str_is_null(from->metadata) ? STR_LIT("") : from->metadata;
		}
	}
	return r;
}
