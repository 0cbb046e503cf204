/* Reads the optional details of a terminal view within one time budget.
 *
 *	glance_init(&glance, client, 0);
 *	glance_read(&glance, &state, STATE_GROUPS, 50);
 *	glance_read(&glance, &state, STATE_OFFSETS, 100);
 *	glance_fini(&glance);
 *
 * Each step gets a percentage of the remaining time, so that a frozen broker does not starve the
 * later steps. Nothing fails: a detail that is denied or late stays unknown. A step is ended by
 * client_interrupt(), so the caller must not use that for signals meanwhile. */
#ifndef KAVKA_MONITOR_GLANCE_H
#define KAVKA_MONITOR_GLANCE_H

#include "client/admin/admin_batch.h"
#include "cluster/state.h"
#include "monitor/lag.h"

struct glance {
	struct admin_batch batch;                    /* for calls that run beside the steps */
	size_t group_count_max, partition_count_max; /* more would burden the cluster */
	bool is_cut_short;                           /* by the time or these limits */

	/* private */
	struct timer timer;
	int64_t deadline_ms;
};

/* The budget is under a second. A positive `timeout_ms` replaces it and lifts the limits. */
void glance_init(struct glance *g, struct client *client, int64_t timeout_ms);
void glance_fini(struct glance *g);

/* Begins a step. Once its time is over, the client's waits return E_INTERRUPTED. */
void glance_step(struct glance *g, int percent);
/* cluster_state_read() as a step. */
void glance_read(struct glance *g, struct cluster_state *s, unsigned parts, int percent);
/* Whether a call of the batch finishes within the current step. */
bool glance_await(struct glance *g, struct call *call);
/* The state of these topics; without topics if their metadata cannot be read in this step. */
struct cluster_state glance_topics(struct glance *g, const struct str *names, size_t count);

/* A group's lag in one topic, or with STR_NULL in all. Read the state's offsets after the group. */
struct lag_sum glance_lag(struct cluster_state *s, const struct group_view *group,
			  struct str topic);
/* lag_sum_text(), or "unknown". */
const char *glance_lag_text(struct arena *a, struct lag_sum lag);

#endif
