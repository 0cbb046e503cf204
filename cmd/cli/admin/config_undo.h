/* The values that a change of configs or quotas replaces: shown, and turned into an undo. */
#ifndef KAVKA_CMD_CLI_ADMIN_CONFIG_UNDO_H
#define KAVKA_CMD_CLI_ADMIN_CONFIG_UNDO_H

#include "cmd/cli/admin/config_alter.h"

#include "output/json_out.h"

/* One config of one entity. */
struct config_diff {
	struct str name;
	struct str old_value, new_value; /* the entity's own; null: it has none */
	struct str inherited;            /* applies without one; null: unknown */
	bool is_known;                   /* the old value could be read */
	bool is_sensitive;               /* then only the presence of a value may be shown */
};

struct entity_diff {
	struct str name; /* first, for str_order() */
	struct config_diff *configs;
	size_t count;
	bool is_accepted;
	bool is_only_compacted; /* a topic, before the change */
};

/* Before the change: fills c->diffs, if they will be shown. 0 or E_INTERRUPTED: any other failure
 * leaves the old values unknown. */
MUST_USE int config_undo_read(struct config_alter *c, struct err *err);
/* The cluster has accepted the change of this entity, or its dry run. */
void config_undo_accept(struct config_alter *c, struct str name);
/* Both steps for an accepted change of quotas. */
void config_undo_quotas(struct config_alter *c, const struct describe_client_quotas_response *old,
			const struct alter_client_quotas_request_entry_data *change);

/* Adds the member "old". */
void config_undo_json(const struct config_alter *c, struct json_out *j, struct str name);
/* At a terminal, prints the old and new values of the accepted changes, and their undo. The
 * client must still be open. */
void config_undo_print(struct config_alter *c);

#endif
