/* Refuses a change for its risks (cluster/proposal.h), or warns of them, before a command makes or
 * previews it. */
#ifndef KAVKA_CMD_CLI_ADMIN_RISKS_H
#define KAVKA_CMD_CLI_ADMIN_RISKS_H

#include "cmd/cli/command.h"

#include "cluster/proposal.h"

/* The row of a table whose AT() knows a flag `force`. */
#define OPT_FORCE_HELP "Allow a harmful or ineffective change."
#define OPT_FORCE {"force", OPT_FLAG, AT(force), .flags = OPT_OWN, .help = OPT_FORCE_HELP}

/* Adds a change of a config, and what it means for topics. A null value removes the config. */
void risks_propose_config(struct proposal *proposal, enum config_resource type, struct str resource,
			  struct str name, struct str value);

/* Fails with E_INVALID for a fatal risk, unless the line has --force, and prints the others as
 * warnings. After one of harm, a protected cluster asks on a terminal before the first change. Does
 * nothing under Apache's names. Otherwise it fails only if the change itself would: the cluster is
 * unreachable, the login is refused, or the command is interrupted. */
MUST_USE int risks_check(const struct run *run, struct client *client,
			 const struct proposal *proposal, struct err *err);

/* Whether to note that a topic is created implicitly. At a terminal its name may be a typo, whereas
 * scripts rely on it. */
bool risks_notes_creation(const struct run *run);

#endif
