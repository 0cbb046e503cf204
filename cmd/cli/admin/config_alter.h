/* Alters the configs of topics, brokers, loggers, groups and client-metrics subscriptions: converts
 * units, checks for risks, reads the old values and sends the change.
 *
 *	struct config_alter a = {run, client, &run->arena, &args->cluster, &entities};
 *	undo_init(&a.undo, run, &args->cluster, &args->output);
 *	rc = config_alter_run(&a, names, count, &changes, err);
 *	config_undo_print(&a);				// also after a partial failure */
#ifndef KAVKA_CMD_CLI_ADMIN_CONFIG_ALTER_H
#define KAVKA_CMD_CLI_ADMIN_CONFIG_ALTER_H

#include "cmd/cli/admin/undo.h"

#include "cluster/proposal.h"

/* A type of entity that has configs or quotas. */
struct entity_type {
	const char *plural; /* "topics", as --entity-type has it; without its s it is one */
	enum config_resource resource; /* 0: it has quotas instead */
	int8_t source;                 /* of its own values in DescribeConfigs */
	const char *quota;             /* its name in quotas ("user"), and how they are printed */
	const char *quota_text;
	bool has_default; /* --entity-default means something */
};

#define ENTITY_TYPE_COUNT 8
extern const struct entity_type entity_types[ENTITY_TYPE_COUNT];

/* By its plural; NULL: there is none. */
const struct entity_type *entity_type_find(const char *plural);

#define ENTITIES_MAX 8

/* Types and names as given; both lists are in the order of the command line and belong together by
 * position. The name "" is the default entity. */
struct entities {
	const struct entity_type *types[ENTITIES_MAX];
	struct str names[ENTITIES_MAX];
	unsigned type_count, name_count;
};

struct change {
	struct str name, value;
	bool is_delete;
};

struct changes {
	struct change *items; /* deletions first */
	size_t count;
	bool deletes_entity; /* by naming all configs that it may have */
	bool is_from_file;   /* whose values are as brokers take them, and need no unit */
};

struct config_alter {
	struct run *run;
	struct client *client;
	struct arena *arena;
	const struct cluster_args *cluster;
	const struct entities *entities; /* only quotas have more than one type */
	bool is_dry_run;
	bool has_json;      /* config_undo_json() will be called */
	bool to_controller; /* rather than to any broker */
	/* Gets each entity's outcome. `failure` is NULL for a success. */
	void (*done)(void *ctx, struct str name, const struct err *failure);
	void *ctx;
	const struct metadata_index *metadata; /* as in struct proposal */
	struct undo undo;

	/* Set by config_alter_run(). */
	const struct str *names;
	size_t count, failed_count;
	const struct changes *changes;
	struct entity_diff *diffs; /* sorted; see config_undo.h */
	size_t diff_count;
};

/* Only topics can be altered together. Replaces the values in `changes` by those that it sends.
 * An entity that the cluster refuses is reported to `done`, and does not fail the call. */
MUST_USE int config_alter_run(struct config_alter *a, const struct str *names, size_t count,
			      struct changes *changes, struct err *err);

/* Sets `err` for the error code of a resource. */
int resource_refused(const struct entity_type *type, int code, struct str message, struct err *err);

/* "topics" -> "topic": how many bytes of the plural. */
static inline int entity_singular_len(const struct entity_type *t)
{
	return (int)strlen(t->plural) - 1;
}

#endif
