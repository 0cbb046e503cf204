/* Inside the judge of changes:
 *
 *	proposal.c		the state of topics before and after, without I/O
 *	proposal_check.c	reads that state, and the groups and the quorum
 *	proposal_configs.c	which configs delete records, and overrides that change nothing
 *	proposal_owners.c	topics that hold a service's state
 *	proposal_access.c	ACLs and credentials
 *	proposal_lockout.c	ACLs that lock out a node or the current login
 *	proposal_calls.c	the changes in requests, for protected clusters */
#ifndef KAVKA_CLUSTER_PROPOSAL_INT_H
#define KAVKA_CLUSTER_PROPOSAL_INT_H

#include "cluster/proposal.h"

/* For a request that only a warning depends on. */
#define PROPOSAL_TIMEOUT_MS 5000

/* proposal.c */
void proposal_judge_new_topic(const struct proposed *change, struct arena *arena,
			      struct risks *out);

/* proposal_configs.c */
/* INT64_MAX if the topic is not known to have that limit. */
int64_t retention_limit(const struct cluster_topic *t, enum topic_key key);
/* Whether a cleanup.policy gains `policy`. `before` is NULL if it is unknown. */
bool retention_adds_policy(const char *policy, const char *before, const char *after);
/* Adds the removal of each retention config that the changes from `first` on do not name. */
void proposal_add_unset_retention(struct proposal *p, size_t first, enum config_resource type,
				  struct str owner);
/* Judges each PROPOSE_OVERRIDE, for whichever of `risks` and `losses` is not NULL. Without a client
 * the current values are unknown. 0, E_INTERRUPTED, or E_UNREACHABLE if bootstrapping fails. */
int proposal_judge_overrides(const struct proposal *p, struct client *client, struct risks *risks,
			     struct losses *losses, struct err *err);

/* proposal_owners.c. `state` has the topics of the changes. 0 or E_INTERRUPTED. */
MUST_USE int proposal_judge_owners(const struct proposal *p, const struct cluster_state *state,
				   struct client *client, struct risks *out, struct err *err);

/* proposal_access.c */
/* Adds the name in quotes, unless the tally shows it already. */
void proposal_report_once(struct tally *t, struct arena *arena, const char *name);
void proposal_judge_acl(const struct acl *acl, struct arena *arena, struct risks *out);
/* Fails if it gets no metadata. */
MUST_USE int proposal_judge_credential(const struct proposed *change, struct client *client,
				       struct arena *arena, struct risks *out, struct err *err);
/* What the changes of credentials leave of the user's access. `fact` says what could not be read.
 * 0 or E_INTERRUPTED. */
MUST_USE int proposal_judge_user(const struct proposal *p, struct str user, struct client *client,
				 struct risks *out, struct fact *fact, struct err *err);

/* proposal_lockout.c. `fact` says which nodes did not respond. Fails if no broker does. */
MUST_USE int proposal_judge_lockout(const struct proposal *p, struct client *client,
				    struct risks *out, struct fact *fact, struct err *err);

#endif
