/* The list of group ids in a request that describes or deletes groups. */
#ifndef KAVKA_BROKER_API_GROUP_IDS_H
#define KAVKA_BROKER_API_GROUP_IDS_H

#include "request/authorize.h"

/* Drops repeated ids, so that a small request cannot cause a response of any size, and authorizes
 * `operation` on the others. Returns an error code for each of the `*count` that are left, in the
 * request's arena: UNSUPPORTED_VERSION for all unless `is_served`. NULL: the list is too long, and
 * the request has been refused. */
const int16_t *group_ids_check(struct request *r, struct str *ids, int32_t *count,
			       enum acl_operation operation, bool is_served);

#endif
