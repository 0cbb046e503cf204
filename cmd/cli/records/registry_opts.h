/* The options that select a schema registry, record formats and schemas.
 *
 *	struct producer_args { ...; struct registry_args registry; };
 *	... OPTS_REGISTRY, OPTS_FORMATS and OPTS_SCHEMAS in the option table
 *
 *	struct registry_env env = registry_env_of(&args->cluster);
 *	rc = serde_new(&s, &args->registry, &env, &props, &err); */
#ifndef KAVKA_CMD_CLI_RECORDS_REGISTRY_OPTS_H
#define KAVKA_CMD_CLI_RECORDS_REGISTRY_OPTS_H

#include "cmd/cli/connection/connect.h"

#include "schema/serde.h"

/* Settings come from the config file and the profile of `cluster`, which is borrowed. A signal
 * interrupts a request. */
struct registry_env registry_env_of(const struct cluster_args *cluster);

#include "cmd/cli/records/registry_opts.def"

#endif
