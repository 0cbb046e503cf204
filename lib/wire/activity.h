/* kavka's extension of DescribeCluster: a node's recent activity.
 *
 * The request selects tables with ActivityTables. The response's Activity is then an encoded
 * `struct node_activity`; other brokers leave it empty. It requires DESCRIBE and DESCRIBE_CONFIGS
 * on the cluster, and omits the resources that the caller may not describe. */
#ifndef KAVKA_WIRE_ACTIVITY_H
#define KAVKA_WIRE_ACTIVITY_H

#include "wire/messages.h"

#define ACTIVITY_VERSION 0

enum activity_table {
	ACTIVITY_CLIENTS = 1 << 0,
	ACTIVITY_FAILED_LOGINS = 1 << 1,
	ACTIVITY_CHANGES = 1 << 2,
	ACTIVITY_REBALANCES = 1 << 3,
};

#endif
