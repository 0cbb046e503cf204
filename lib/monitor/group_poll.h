/* One group of any type, for checking a condition. Errors and ownership are those of poller.h. */
#ifndef KAVKA_MONITOR_GROUP_POLL_H
#define KAVKA_MONITOR_GROUP_POLL_H

#include "client/admin/admin_group.h"
#include "monitor/poller.h"

/* Completes a group that has its id and, if known, its likely type. The coordinator must be a
 * broker of `view`. E_NOT_FOUND if there is no such group. */
MUST_USE int group_poll(struct poller *p, const struct metadata_view *view, bool with_offsets,
			struct group_view *group, struct err *err);

/* Whether a member of a classic group joined with a partition that nobody was assigned. This is the
 * first round of a cooperative rebalance, after which the group is Stable until that member has
 * revoked the partition and joins again. */
bool group_poll_is_revoking(struct poller *p, const struct group_view *group);
/* The members of a share group that lack their current assignment. Such a group is Stable as soon
 * as it has a member. */
unsigned group_poll_unassigned_count(const struct group_view *group);

#endif
