#include "monitor/damage.h"

#include "base/mem.h"
#include "base/topic_partition.h"
#include "client/admin/admin_log_dirs.h"

#include <stdlib.h>
#include <string.h>

struct call damage_call(int32_t broker_id)
{
	static const struct describe_log_dirs_request all = {.topics_count = -1,
							     .include_damage = true};
	struct call call = admin_log_dirs_call(broker_id);

	call.request = &all;
	return call;
}

struct damage_report damage_report_of(struct arena *arena)
{
	struct damage_report report = {.arena = arena, .cap = 16};

	report.replicas = arena_array(arena, report.cap, sizeof(*report.replicas));
	return report;
}

static struct damage_replica *report_append(struct damage_report *report)
{
	const struct damage_replica *old = report->replicas;

	if (report->count == report->cap) {
		report->cap *= 2;
		report->replicas = arena_array(report->arena, report->cap, sizeof(*old));
		memcpy(report->replicas, old, report->count * sizeof(*old));
	}
	return &report->replicas[report->count++];
}

void damage_report_add(struct damage_report *report, int32_t broker_id,
		       const struct describe_log_dirs_response *response)
{
	for (struct replica_iter it = {.response = response}; admin_log_dirs_next(&it);) {
		const struct describe_log_dirs_response_partition *p = it.wire;
		size_t lost_len = (size_t)p->lost_ranges_count * sizeof(*p->lost_ranges);

		if (p->damage < 0)
			continue;
		*report_append(report) = (struct damage_replica){
			.topic = str_dup(report->arena, it.topic),
			.partition = it.partition,
			.broker_id = broker_id,
			.is_damaged = p->damage > 0,
			.awaited_id = p->awaited_replica_id,
			.lost = arena_memdup(report->arena, p->lost_ranges, lost_len),
			.lost_count = p->lost_ranges_count,
		};
	}
}

ASSERT_TOPIC_PARTITION(struct damage_replica);

static int replica_cmp(const void *a, const void *b)
{
	const struct damage_replica *x = a, *y = b;
	int order = topic_partition_order(x, y);

	return order ? order : int32_order(&x->broker_id, &y->broker_id);
}

void damage_report_sort(struct damage_report *report)
{
	qsort(report->replicas, report->count, sizeof(*report->replicas), replica_cmp);
}
