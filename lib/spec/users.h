/* The names of a cluster's SCRAM users. Their credentials cannot be read, so a restore or a
 * migration can only report the users that its target lacks. */
#ifndef KAVKA_SPEC_USERS_H
#define KAVKA_SPEC_USERS_H

#include "spec/spec.h"

struct scram_users {
	struct str *names; /* sorted */
	size_t count;
	bool is_known;
};

/* Gives them in `arena`. They are unknown if the cluster does not tell. 0 or E_INTERRUPTED. */
MUST_USE int scram_users_read(struct scram_users *out, struct client *client, struct arena *arena,
			      struct err *err);

/* Gives in `arena` a warning of the users that the target lacks, or NULL. With `acls`, only those
 * count that one of its ACLs allows something. 0 or E_INTERRUPTED. */
MUST_USE int scram_users_compare(const struct scram_users *source, const struct spec *acls,
				 struct client *target, struct arena *arena, const char **warning,
				 struct err *err);

#endif
