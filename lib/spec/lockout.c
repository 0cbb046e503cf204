#include "spec/lockout.h"

#include "client/denials.h"
#include "cluster/proposal.h"

int spec_check_lockout(struct spec_plan *plan, struct client *target, struct err *err)
{
	struct proposal proposal = {.arena = &plan->arena};
	struct risks risks;

	for (size_t i = 0; i < plan->change_count; i++) {
		const struct spec_change *change = &plan->changes[i];

		if (change->section == SPEC_ACLS && change->action == SPEC_CREATE)
			proposal_add(&proposal,
				     (struct proposed){PROPOSE_ADD_ACL, .acl = change->acl});
	}
	denials_begin_probe();
	int rc = proposal_check(&proposal, target, &risks, err);
	denials_end_probe();

	if (rc < 0 || !risks_is_fatal(&risks, RISK_NODE_LOCKOUT))
		return rc;
	return err_set(err, E_INVALID,
		       "the ACLs would take ClusterAction from the target's nodes: %s; allow it "
		       "there first, or add --exclude acls",
		       tally_text(&risks.of[RISK_NODE_LOCKOUT], &plan->arena));
}
