/* For a user whose ACLs allow only names with a prefix, such as a student of a class. The setting
 * NAME_PREFIX_KEY, in a profile or a config file, holds that prefix. Commands put it before the
 * names that they generate, and mention it after an authorization error. Names that the user gives
 * are never changed. Main thread only. */
#ifndef KAVKA_CMD_CLI_CONNECTION_NAME_PREFIX_H
#define KAVKA_CMD_CLI_CONNECTION_NAME_PREFIX_H

#include "cmd/cli/connection/connect.h"

#define NAME_PREFIX_KEY "kavka.name.prefix"

/* The prefix for the cluster that `args` select, or "". */
const char *name_prefix(const struct cluster_args *args, struct arena *a);

/* Called for each connection's settings; `prefix` may be NULL. */
void name_prefix_remember(const char *prefix);
/* Called wherever an error code of Kafka's is about to be reported. */
void name_prefix_note_error(int kafka_error);
/* Called when the command ends: prints the hint, if a name was denied and there is a prefix. */
void name_prefix_print_hint(const struct run *run);

#endif
