#include "monitor/glance.h"

#include "base/clock.h"
#include "client/admin/admin_group_view.h"
#include "client/denials.h"

#define BUDGET_MS 900
#define GROUP_COUNT_MAX 1000
#define PARTITION_COUNT_MAX 10000

static void glance_expire(struct timer *timer)
{
	struct glance *g = CONTAINER_OF(timer, struct glance, timer);

	g->is_cut_short = true;
	client_interrupt(g->batch.client);
	/* An interrupt ends only one wait. */
	client_timer_start(g->batch.client, timer, 1);
}

void glance_init(struct glance *g, struct client *client, int64_t timeout_ms)
{
	*g = (struct glance){
		.group_count_max = timeout_ms > 0 ? SIZE_MAX : GROUP_COUNT_MAX,
		.partition_count_max = timeout_ms > 0 ? SIZE_MAX : PARTITION_COUNT_MAX,
		.timer.fire = glance_expire,
		.deadline_ms = clock_mono_ms() +
			       (timeout_ms > 0 ? MIN(timeout_ms, (int64_t)INT32_MAX) : BUDGET_MS),
	};
	admin_batch_init(&g->batch, client, true);
	denials_begin_probe();
}

static void glance_end_step(struct glance *g)
{
	client_timer_stop(g->batch.client, &g->timer);
	client_sleep(g->batch.client, 0); /* consumes a pending interrupt */
}

void glance_fini(struct glance *g)
{
	glance_end_step(g);
	admin_batch_fini(&g->batch);
	denials_end_probe();
}

void glance_step(struct glance *g, int percent)
{
	glance_end_step(g);
	client_timer_start(g->batch.client, &g->timer,
			   (g->deadline_ms - clock_mono_ms()) * percent / 100);
}

void glance_read(struct glance *g, struct cluster_state *s, unsigned parts, int percent)
{
	if ((parts & STATE_OFFSETS) && cluster_state_partition_count(s) > g->partition_count_max) {
		g->is_cut_short = true;
		parts &= ~(unsigned)STATE_OFFSETS;
	}
	s->group_count_max = g->group_count_max;
	glance_step(g, percent);
	if (cluster_state_read(s, g->batch.client, parts, NULL) < 0 ||
	    ((parts & STATE_GROUPS) && s->facts.groups.status == FACT_UNREAD))
		g->is_cut_short = true;
}

bool glance_await(struct glance *g, struct call *call)
{
	return admin_batch_await(&g->batch, call, NULL) != E_INTERRUPTED;
}

struct cluster_state glance_topics(struct glance *g, const struct str *names, size_t count)
{
	static const struct metadata_response none;
	struct arena *a = &g->batch.arena;

	if (count > g->partition_count_max) {
		g->is_cut_short = true;
	} else if (count > 0) {
		struct call *call = admin_batch_add(&g->batch, metadata_call(a, names, count));

		if (admin_batch_await(&g->batch, call, NULL) == 0)
			return cluster_state_of(a, call->response);
	}
	return cluster_state_of(a, &none);
}

/* A topic without metadata counts as one partition of unknown lag. */
static int32_t glance_partition_count(void *ctx, struct str topic)
{
	const struct cluster_topic *t = cluster_state_topic(ctx, topic);

	return t ? t->partition_count : 1;
}

struct lag_sum glance_lag(struct cluster_state *s, const struct group_view *group, struct str topic)
{
	if (group->error || !group->offsets || !group->members)
		return (struct lag_sum){.has_unknown = true};

	struct position *all;
	size_t count = lag_partitions(group, glance_partition_count, s, s->arena, &all);
	struct lag_sum sum = {0};

	for (size_t i = 0; i < count; i++) {
		if (!str_is_null(topic) && str_cmp(topic, all[i].topic) != 0)
			continue;

		const struct cluster_topic *t = cluster_state_topic(s, all[i].topic);
		const struct cluster_partition *p =
			t ? cluster_topic_partition(t, all[i].partition) : NULL;
		struct position start = all[i], end = all[i];

		start.offset = p ? p->start_offset : -1;
		end.offset = p ? p->end_offset : -1;
		lag_sum_add(&sum, lag_of_partition(lag_offsets_of(group, &start, &end)));
	}
	return sum;
}

const char *glance_lag_text(struct arena *a, struct lag_sum lag)
{
	char text[FIGURE_MAX];

	lag_sum_text(text, lag, false);
	return text[0] == '-' ? "unknown" : arena_strdup(a, text);
}
