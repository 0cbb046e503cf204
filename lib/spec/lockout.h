/* Keeps the ACLs of one cluster from stopping another, whose nodes have other principals. */
#ifndef KAVKA_SPEC_LOCKOUT_H
#define KAVKA_SPEC_LOCKOUT_H

#include "spec/spec.h"

/* E_INVALID if the ACLs that the plan creates would take ClusterAction from a node of the target.
 * The job's own login may lose its rights, since ACLs are created last. Waits. */
MUST_USE int spec_check_lockout(struct spec_plan *plan, struct client *target, struct err *err);

#endif
