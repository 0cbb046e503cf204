/* The values that a change of configs or quotas replaces: shown, and turned into an undo. */
#ifndef KAVKA_CMD_CONFIGS_CONFIGS_UNDO_H
#define KAVKA_CMD_CONFIGS_CONFIGS_UNDO_H

#include "cmd/configs/configs_int.h"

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
};

/* Before the change: fills c->diffs, if they will be shown. 0 or E_INTERRUPTED: any other failure
 * leaves the old values unknown. */
MUST_USE int
configs_undo_read(struct configs *c, const struct str *names, size_t count,
		  const struct incremental_alter_configs_request_alterable_config *operations,
		  size_t operation_count, struct err *err);
/* The cluster has accepted the change of this entity, or its dry run. */
void configs_undo_accept(struct configs *c, struct str name);
/* Both steps for an accepted change of quotas. */
void configs_undo_quotas(struct configs *c, const struct describe_client_quotas_response *old,
			 const struct alter_client_quotas_request_entry_data *change);

/* Adds the member "old". */
void configs_undo_json(const struct configs *c, struct json_out *j, struct str name);
/* At a terminal, prints the old and new values of the accepted changes, and their undo. */
void configs_undo_print(struct configs *c);

#endif
