/* Keeps the settings of one cluster from affecting the unrelated topics of another.
 *
 * If the target has such topics, or may hide some, these are withheld from the spec:
 *
 *	- the default configs of its brokers;
 *	- the quotas of default entities, which limit every client;
 *	- the ACLs that may match an unrelated topic or group, wildcards, and the ACLs on the
 *	  cluster. Even an Allow locks others out under allow.everyone.if.no.acl.found.
 *
 * A wildcard or prefixed ACL is repeated for the job's own topics or groups and for each remaining
 * pattern within it, so no Allow loses a Deny that limits it.
 * A setting that the target has already is not reported. */
#ifndef KAVKA_SPEC_CONFINE_H
#define KAVKA_SPEC_CONFINE_H

#include "spec/spec.h"

/* Borrows the names, which may be in any order. Every other group is unrelated, and so is every
 * other topic unless its name begins with two underscores. */
struct spec_confinement {
	const struct str *own;     /* the topics that the job writes, whether or not they exist */
	const struct str *related; /* further topics that the settings may affect */
	const struct str *groups;  /* those that the job moves */
	size_t own_count, related_count, group_count;
};

/* Adds a line to spec->notes for each withheld setting, which names the option --cluster-wide.
 * Changes nothing in the cluster. Waits. */
MUST_USE int spec_confine(struct spec *spec, struct client *target,
			  const struct spec_confinement *to, struct err *err);

/* The other direction: gives the target's ACLs and quotas that the unconfined `spec` lacks, as a
 * plan of deletions that is only meant to be shown. Left out are narrowed copies, the ACLs of the
 * client's own principal, and those that concern only unrelated resources or, if the spec has a
 * topic pattern, none of the job's topics. Call spec_plan_fini() whatever the result. Waits. */
MUST_USE int spec_find_surplus(struct spec_plan *out, struct spec *spec, struct client *target,
			       const struct spec_confinement *to, struct err *err);

#endif
