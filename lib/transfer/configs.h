/* The effective configs of a transfer's topics on both sides, for a transfer into a cluster. */
#ifndef KAVKA_TRANSFER_CONFIGS_H
#define KAVKA_TRANSFER_CONFIGS_H

#include "transfer/targets.h"

struct config_pair {
	const struct transfer_topic *topic;
	size_t index;                                /* in transfer_topics() */
	const struct topic_configs *source, *target; /* either may have an error */
};

/* Borrows the pair. An error ends the walk. */
typedef int config_pair_fn(void *ctx, const struct config_pair *pair, struct err *err);

/* After transfer_plan() or a run: visits the topics that have a target and are not skipped. */
MUST_USE int transfer_visit_configs(struct transfer *t, void *ctx, config_pair_fn *visit,
				    struct err *err);

/* Whether the run has records left to write to the topic. One that follows always has. */
bool transfer_has_pending(const struct transfer_topic *topic);

#endif
