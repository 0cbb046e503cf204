/* Whether a group has caught up, measured repeatedly.
 *
 * The lag of a partition runs from the committed offset to the high watermark. Without a commit,
 * or with one below the log start offset, it runs from the log start offset. A consumer need not
 * commit past transaction markers, aborted records and compacted gaps, so where a commit has
 * stopped short of the end, the log is fetched to skip those. That needs Read on the topic; without
 * it they count as lag. Records at or behind an open transaction always do. */
#ifndef KAVKA_MONITOR_BACKLOG_H
#define KAVKA_MONITOR_BACKLOG_H

#include "monitor/group_poll.h"

struct backlog {
	/* The lag allowed behind the current high watermarks. -1: none is allowed, but behind the
	 * high watermarks as first measured, which a group reaches however busy the producers. */
	int64_t lag_max;
	int64_t lag; /* as last measured; -1: unknown */
	/* Not part of the lag: offsets between the commits and the log start offsets above them. */
	int64_t removed;
	/* After a check that found too much lag: a topic with lag but no commits, or null. */
	struct str uncommitted_topic;

	/* private */
	struct arena arena;
	struct map partitions;
};

void backlog_init(struct backlog *b, int64_t lag_max);
void backlog_fini(struct backlog *b);

/* Succeeds if the group has caught up in all partitions of the view's topics. Its offsets must have
 * been fetched before this call. Errors are those of poller.h. */
MUST_USE int backlog_check(struct backlog *b, struct poller *p, const struct metadata_view *view,
			   const struct group_view *group, struct err *err);

#endif
