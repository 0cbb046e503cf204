/* Records who changed what (shard/history.h). A change is read off the response, so refusals and
 * dry runs are left out, and the broker that received a request knows of it wherever it ran. */
#ifndef KAVKA_BROKER_API_AUDIT_H
#define KAVKA_BROKER_API_AUDIT_H

#include "request/request.h"
#include "wire/acl.h"
#include "wire/history.h"

struct alteration;

/* For every request whose response is complete. */
void audit_request(struct request *r);

/* For the handler of config changes, which rewrites its request. */
void audit_configs(struct request *r, const struct alteration *alteration);
/* For a change that the response does not show. `action` is an ACTION_*. */
void audit_change(struct request *r, const char *action, enum acl_resource type, struct str name,
		  const char *detail);

#endif
