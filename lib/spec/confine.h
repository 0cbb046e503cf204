/* Keeps the settings of one cluster from affecting the unrelated topics of another.
 *
 * If the target has such topics, or may hide some, these are withheld from the spec:
 *
 *	- the default configs of its brokers;
 *	- the quotas of default entities, which limit every client;
 *	- the ACLs that match such a topic. A wildcard or prefixed one is repeated for the job's own
 *	  topics and for each remaining pattern within it, so no Allow loses a Deny that limits it.
 *
 * Wildcard ACLs on other resources are kept, with a note.
 * A setting that the target has already is not reported. */
#ifndef KAVKA_SPEC_CONFINE_H
#define KAVKA_SPEC_CONFINE_H

#include "spec/spec.h"

/* Borrows the names, which may be in any order. Every other topic is unrelated, unless its name
 * begins with two underscores. */
struct spec_confinement {
	const struct str *own;     /* the topics that the job writes, whether or not they exist */
	const struct str *related; /* further topics that the settings may affect */
	size_t own_count, related_count;
};

/* Adds a line to spec->notes for each withheld setting, which names the option --cluster-wide.
 * Changes nothing in the cluster. Waits. */
MUST_USE int spec_confine(struct spec *spec, struct client *target,
			  const struct spec_confinement *to, struct err *err);

#endif
