/* IncrementalAlterConfigs: add a resource, then its changes, and so on. The caller chooses the
 * target (see admin_configs_target()) and reads the outcome of each resource from the response. */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_ALTER_H
#define KAVKA_CLIENT_ADMIN_ADMIN_ALTER_H

#include "client/client.h"
#include "wire/config_resource.h"

/* Lives in its arena, and borrows all names and values. */
struct admin_alter {
	struct arena *arena;
	struct incremental_alter_configs_request request;
};

struct admin_alter *admin_alter_new(struct arena *arena, bool validates_only);
void admin_alter_resource(struct admin_alter *alter, enum config_resource type, struct str name);
/* Adds a change to the last resource. */
void admin_alter_change(struct admin_alter *alter, enum config_op op, struct str name,
			struct str value);

/* The request as a call, for client_call_all() or a batch. */
struct call admin_alter_call(const struct admin_alter *alter, struct target target);
/* Sends the request and waits. The response is in the arena. 0 or the error of a call. */
MUST_USE int admin_alter_send(const struct admin_alter *alter, struct client *c,
			      struct target target, struct incremental_alter_configs_response **out,
			      struct err *err);

#endif
