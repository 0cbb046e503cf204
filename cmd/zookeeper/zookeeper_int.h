/* Inside cmd/zookeeper only. */
#ifndef KAVKA_CMD_ZOOKEEPER_ZOOKEEPER_INT_H
#define KAVKA_CMD_ZOOKEEPER_ZOOKEEPER_INT_H

#include "cmd/cli/command.h"

#include "zookeeper/zookeeper.h"

extern const struct command cmd_zookeeper_shell;

/* A node of the tree that Kafka kept in ZooKeeper. */
struct znode {
	const char *data;              /* NULL: none */
	const char *note;              /* about the data, for standard error; NULL: none */
	struct znode *children, *next; /* in no order */
	const char *name;
	struct text_list *acls; /* builds the data of a resource below /kafka-acl; else NULL */
};

/* Builds the tree from the session's metadata, in `arena`. Gives the root of the session's chroot,
 * or NULL if there is no such node. */
const struct znode *znodes_build(const struct zookeeper_session *z, struct arena *arena);

/* The node at an absolute path below `root`, or NULL. */
const struct znode *znode_find(const struct znode *root, const char *path);

#endif
