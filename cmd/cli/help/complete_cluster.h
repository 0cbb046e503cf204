/* Completion of names that come from a cluster or from the profiles. Failures are silent. */
#ifndef KAVKA_CMD_CLI_HELP_COMPLETE_CLUSTER_H
#define KAVKA_CMD_CLI_HELP_COMPLETE_CLUSTER_H

#include "cmd/cli/connection/connect.h"

/* Borrows a candidate and its description, which may be NULL. */
typedef void complete_offer_fn(void *ctx, const char *word, const char *text);

/* Offers the names for COMPLETE_TOPIC, _GROUP, _USER, _PRINCIPAL or, of `group`, _MEMBER. */
void complete_cluster(enum complete what, const char *group, const struct cluster_args *args,
		      complete_offer_fn *offer, void *ctx);

/* `url` is that of --registry, or NULL. */
void complete_subjects(const struct cluster_args *args, const char *url, complete_offer_fn *offer,
		       void *ctx);

void complete_profiles(complete_offer_fn *offer, void *ctx);

#endif
