/* Reads parts of a cluster into a spec. All requests go to one broker, so that they see the same
 * or later metadata. Each function leaves the spec sorted. */
#ifndef KAVKA_SPEC_READER_H
#define KAVKA_SPEC_READER_H

#include "client/admin/admin_batch.h"
#include "cluster/fact.h"
#include "spec/spec_int.h"

struct spec_reader {
	struct spec *into;
	struct client *client;
	struct target target;                 /* TO_ANY becomes the first broker that responds */
	int64_t timeout_ms;                   /* 0: as configured */
	bool keeps_throttles;                 /* in the configs that are read */
	const struct spec_progress *progress; /* may be NULL */
	struct str only_topic; /* unless null, reader_prefetch() lists no other topic */
	/* The live brokers, after reader_topics() or reader_broker_ids(). */
	int32_t *broker_ids;
	size_t broker_count;
	/* Brokers that have offline replicas, or that reader_brokers() could not reach. */
	int32_t *missing_ids;
	size_t missing_count;
	bool misses_controller;
	bool fails_fast; /* as in admin_batch.h */
	struct call *prefetched[4];
	size_t prefetched_count;
	struct admin_batch *batch; /* of these calls */
};

/* Sends the requests for all topics, ACLs or quotas together, as far as `sections` has them. The
 * functions below then use these responses, so they must not be given a name or a narrower filter.
 * Borrows the batch for as long as the reader is used. */
void reader_prefetch(struct spec_reader *r, struct admin_batch *batch, unsigned sections);

MUST_USE int reader_broker_ids(struct spec_reader *r, struct err *err);
/* Adds the topics without their configs: all that are visible, or the one with a non-null `name`.
 */
MUST_USE int reader_topics(struct spec_reader *r, struct str name, struct err *err);
/* Fills in the configs of the topics that `wanted` has too, or with NULL of all. */
MUST_USE int reader_topic_configs(struct spec_reader *r, const struct spec *wanted,
				  struct err *err);
/* KERR_SECURITY_DISABLED in `err`: the cluster has no authorizer. */
MUST_USE int reader_acls(struct spec_reader *r, const struct acl *filter, struct err *err);
MUST_USE int reader_quotas(struct spec_reader *r, struct err *err);
/* Adds the broker, if it has dynamic configs. */
MUST_USE int reader_broker(struct spec_reader *r, int32_t id, struct err *err);
/* The same for the default and for every live broker. */
MUST_USE int reader_brokers(struct spec_reader *r, struct err *err);
/* Gives every config of a live broker, in the spec's arena, except the sensitive ones. */
MUST_USE int reader_broker_catalog(struct spec_reader *r, struct spec_configs *out,
				   struct err *err);

#endif
