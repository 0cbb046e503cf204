/* Whether nodes can be stopped without an outage, like Ceph's ok-to-stop. */
#ifndef KAVKA_MONITOR_SAFE_STOP_H
#define KAVKA_MONITOR_SAFE_STOP_H

#include "cluster/ids.h"
#include "monitor/poller.h"

/* Succeeds if, without these nodes, every partition of the view accepts writes with acks=all and a
 * majority of the voters is caught up. Nothing unknown counts as safe. E_NOT_FOUND for a node that
 * the cluster does not know; other errors are as in poller.h. The caller then confirms the view. */
MUST_USE int safe_stop_check(struct poller *p, struct metadata_view *view, struct ids nodes,
			     struct err *err);

#endif
