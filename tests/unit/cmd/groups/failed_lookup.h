#ifndef KAVKA_TESTS_GROUPS_FAILED_LOOKUP_H
#define KAVKA_TESTS_GROUPS_FAILED_LOOKUP_H

#include "client/admin/admin_group_view.h"

/* A group that is at offset 3 of t-0, and whose coordinator reports an error for t-1. */
static inline struct group_view failed_lookup(struct arena *a, enum group_type type)
{
	struct describe_share_group_offsets_response_partition starts[] = {
		{.start_offset = 3},
		{.partition_index = 1, .error_code = KERR_NOT_COORDINATOR},
	};
	struct describe_share_group_offsets_response_topic share_topic = {
		.topic_name = {"t", 1}, .partitions = starts, .partitions_count = 2};
	const struct describe_share_group_offsets_response_group share = {.topics = &share_topic,
									  .topics_count = 1};
	struct offset_fetch_response_partitions commits[] = {
		{.committed_offset = 3},
		{.partition_index = 1, .committed_offset = -1, .error_code = KERR_NOT_COORDINATOR},
	};
	struct offset_fetch_response_topics topic = {
		.name = {"t", 1}, .partitions = commits, .partitions_count = 2};
	const struct offset_fetch_response_group consumer = {.topics = &topic, .topics_count = 1};
	struct group_view view = {.id = STR_LIT("g"), .type = type};

	group_view_set_offsets(&view, a, type == GROUP_SHARE ? (const void *)&share : &consumer);
	return view;
}

#endif
