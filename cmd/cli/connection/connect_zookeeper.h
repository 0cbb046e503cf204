/* --zookeeper: finds the servers through the controller that stands in for ZooKeeper. */
#ifndef KAVKA_CMD_CLI_CONNECTION_CONNECT_ZOOKEEPER_H
#define KAVKA_CMD_CLI_CONNECTION_CONNECT_ZOOKEEPER_H

#include "cmd/cli/connection/connect.h"

#define OPTS_ZOOKEEPER_TLS \
	{"zk-tls-config-file",   OPT_STRING, \
	 AT(zookeeper_tls_file), .arg = "file", \
	 .flags = OPT_OLD,       .help = "ZooKeeper client settings, which must not enable TLS."}

/* Sets bootstrap.servers to the live brokers' listeners with the security.protocol of `config`.
 * `timeout_ms` 0: a default. E_UNREACHABLE, E_INVALID. */
MUST_USE int connect_zookeeper(const struct cluster_args *args, int64_t timeout_ms,
			       struct client_config *config, struct err *err);

/* Makes a new client with that config bypass the brokers (zookeeper/tools.h), if
 * args->zookeeper_route allows it. E_UNREACHABLE. */
MUST_USE int connect_zookeeper_intercept(const struct cluster_args *args, struct client *client,
					 struct err *err);

/* E_INVALID if the file of OPTS_ZOOKEEPER_TLS, which may be NULL, asks for TLS; -errno. */
MUST_USE int connect_zookeeper_check_tls(const char *path, struct err *err);

#endif
