/* Detects an advertised address that leads to another broker of the cluster, as when one port
 * forward serves them all. That broker would list its own groups, transactions and log directories
 * in the other's name, without an error.
 *
 * The principal must be able to describe a partition that each of the two brokers leads, or else
 * the brokers' configs. Both functions wait. */
#ifndef KAVKA_CLIENT_ADMIN_IDENTITY_H
#define KAVKA_CLIENT_ADMIN_IDENTITY_H

#include "client/client.h"

/* Borrows the finished calls of one ListGroups, ListTransactions or DescribeLogDirs request to
 * several brokers, and fails with E_UNREACHABLE those that another broker has answered. This takes
 * further requests only if two responses begin alike or are empty. */
void identity_check_calls(struct client *c, struct call *const *calls, size_t count);

/* The id of the broker at the address of `node_id`; -1 if it cannot be established. */
int32_t identity_of(struct client *c, const struct metadata_response *metadata, int32_t node_id);

#endif
