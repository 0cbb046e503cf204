/* A dual file: a server.properties for the courses of both Kafka 4 and earlier releases.
 *
 * Their quickstarts start the same config/server.properties, one as a KRaft node and the others as
 * a broker behind ZooKeeper. So the sample has process.roles and node.id as well as broker.id and
 * zookeeper.connect, and is reduced to an ordinary file of one kind before it is loaded. The first
 * of these rules that applies decides:
 *
 *   1. The roles or the quorum were edited, or node.id or a controller config is overridden: KRaft.
 *   2. The listeners were edited and lack the controller's: ZooKeeper.
 *   3. kafka-storage has not formatted the log directory: ZooKeeper, as every course on KRaft has
 *      that step. A broker that formats itself marks its directories with a file.
 *   4. The directory is the same for both kinds: KRaft.
 *   5. The KRaft data may be left over from another course: ZooKeeper if zookeeper-server-start
 *      runs at zookeeper.connect, otherwise KRaft.
 *
 * The functions leave any other file as it is. */
#ifndef KAVKA_BROKER_ZOOKEEPER_DUAL_H
#define KAVKA_BROKER_ZOOKEEPER_DUAL_H

#include "base/props.h"

struct dual_start {
	const char *path;             /* of the file, for the log */
	const char *const *overrides; /* "key=value" */
	size_t override_count;
	bool is_dry_run; /* do not look for the controller */
};

/* Decides for a server that is about to start, and logs the decision. Rule 5 blocks while a
 * controller on this machine is starting. */
void dual_reduce(struct props *file, const struct dual_start *start);

/* For the file of a running server, with its overrides applied. Its data shows the decision. */
void dual_reduce_as_started(struct props *file);

/* For the file of a stopped server. If both kinds have data: KRaft, as in rule 5. */
void dual_reduce_as_stopped(struct props *file);

/* For kafka-storage, which only KRaft has. */
void dual_reduce_to_kraft(struct props *file);

#endif
