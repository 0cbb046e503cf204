/* Inside planning and applying: the comparison (diff.c, order.c), the requests (steps.c, batch.c)
 * and the wait for the brokers (settle.c). */
#ifndef KAVKA_SPEC_PLAN_H
#define KAVKA_SPEC_PLAN_H

#include "spec/spec_int.h"

/* ---- diff.c ---------------------------------------------------------------------------------- */

/* What is known about the cluster besides plan->present. */
struct diff_cluster {
	unsigned sections; /* those that were read */
	const int32_t *broker_ids;
	size_t broker_count;
	bool is_kafka_4;             /* or later */
	struct spec_configs catalog; /* a broker's visible configs; empty: unknown */
};

/* Fills the plan's changes, problems and notes. No I/O. */
void diff_specs(struct spec_plan *plan, const struct spec *wanted,
		const struct diff_cluster *cluster, const struct spec_plan_options *options);

/* ---- order.c --------------------------------------------------------------------------------- */

/* Sets follows_defaults, and adds a problem for each change that is safe in neither order. */
void order_config_changes(struct spec_plan *plan, const struct spec_plan_options *options);
/* Sets follows_denies. */
void order_cluster_acls(struct spec_plan *plan);

/* ---- steps.c --------------------------------------------------------------------------------- */

struct change_outcome {
	int error_code;
	struct str message;
};

/* The changes in one request. */
struct change_batch {
	struct call call;
	struct arena arena;
	struct spec_change **changes; /* in the order of the plan, except for ACLs */
	struct change_outcome *outcomes;
	size_t count;
	bool is_validation;
	int32_t timeout_ms;
	int32_t throttle_ms; /* of the response */
};

/* One kind of request. */
struct step {
	const char *doing, *checking; /* for progress; `checking` is NULL without validate_only */
	/* The metadata records that the change adds in this step; 0: the step does not apply. */
	size_t (*record_count)(const struct spec_change *change);
	size_t batch_max;
	void (*build)(struct change_batch *batch); /* fills the call */
	void (*take)(struct change_batch *batch);  /* fills the outcomes */
	enum acl_resource resource;                /* with `operation`: the ACL that it requires */
	enum acl_operation operation;
};

#define STEP_COUNT 16
/* In the order in which they run. */
extern const struct step step_table[STEP_COUNT];

/* The number of steps in which the change takes part. */
unsigned step_count_for(const struct spec_change *change);
/* Whether the change adds a Deny or removes an Allow. */
bool step_restricts(const struct spec_change *change);

/* ---- batch.c --------------------------------------------------------------------------------- */

struct batch_run {
	struct spec_plan *plan;
	struct client *client;
	bool is_validation;
	const struct spec_progress *progress;
	const char *(*config_meant)(enum config_resource resource, struct str name);
	const struct spec_change *last[STEP_COUNT]; /* that each step has applied */
};

/* Sends the step's requests. A change that the cluster rejects becomes a problem of the plan, not
 * an error of the call. */
MUST_USE int batch_run_step(struct batch_run *run, const struct step *step, struct err *err);

/* ---- settle.c -------------------------------------------------------------------------------- */

/* Waits until every broker reports the changes in run->last; adds a note if one does not.
 * 0 or E_INTERRUPTED. */
MUST_USE int settle_changes(const struct batch_run *run, struct err *err);

#endif
