/* Records who changed what (shard/history.h). A change is read off the response, so refusals and
 * dry runs are left out, and the broker that received a request knows of it wherever it ran. */
#ifndef KAVKA_BROKER_API_AUDIT_H
#define KAVKA_BROKER_API_AUDIT_H

#include "request/request.h"

struct alteration;

/* For every request whose response is complete. */
void audit_request(struct request *r);

/* For the handler of config changes, which rewrites its request. */
void audit_configs(struct request *r, const struct alteration *alteration);
/* For an OffsetCommit that the coordinator takes for a reset. */
void audit_reset(struct request *r, struct str group_id);
/* For an internal topic that a StreamsGroupHeartbeat has created. */
void audit_streams_topic(struct request *r, struct str topic);

#endif
