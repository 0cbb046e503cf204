/* `kavka registry serve` as a child process, for the commands that run a registry beside brokers.
 */
#ifndef KAVKA_CMD_CLI_PROCESS_REGISTRY_CHILD_H
#define KAVKA_CMD_CLI_PROCESS_REGISTRY_CHILD_H

#include "base/err.h"

#include <sys/types.h>

struct registry_child {
	const char *listen, *bootstrap_servers;
	const char *command_config; /* NULL: none */
	const char *log_format;     /* NULL: text */
};

/* The child waits for the cluster, writes all its output to the caller's stderr, and is killed when
 * the calling thread ends. -errno. */
MUST_USE int registry_child_start(const struct registry_child *child, pid_t *out, struct err *err);

#endif
