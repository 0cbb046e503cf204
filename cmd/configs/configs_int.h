/* Inside `configs`: what is to be described or changed. */
#ifndef KAVKA_CMD_CONFIGS_INT_H
#define KAVKA_CMD_CONFIGS_INT_H

#include "cmd/cli/admin/undo.h"
#include "cmd/cli/command.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/verb.h"

#include "client/admin/admin.h"
#include "config/config.h"

struct configs_args {
	struct cluster_args cluster;
	struct output_args output;
	const char *zookeeper_tls_file;
	bool all, non_default, dry_run;
	struct opt_list topics;
	struct opt_list assignments; /* the NAME=VALUE operands */
	struct opt_list entity_types, entity_names;
	bool entity_default, broker_defaults, client_defaults, user_defaults, ip_defaults;
	const char *broker, *broker_logger, *group, *client_metrics, *client, *user, *ip;
	const char *add_config, *add_config_file, *password_file;
	struct opt_list delete_config;
};

/* A kind of thing with configs. */
struct entity_type {
	const char *plural; /* "topics", as --entity-type has it; without its s it is one */
	enum config_resource resource; /* 0: it has quotas instead */
	int8_t source;                 /* of its own values in DescribeConfigs */
	const char *quota;             /* its name in quotas ("user"), and how they are printed */
	const char *quota_text;
	bool has_default; /* --entity-default means something */
};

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
};

struct configs {
	struct run *run;
	const struct configs_args *args;
	enum output_format format;
	struct client *client;
	struct arena *arena;
	struct entities entities;
	struct changes changes; /* of --alter */
	struct grid grid;     /* --output table */
	const char *password; /* of --password-file, once read: stdin cannot be read twice */
	bool is_partial;      /* something could not be described, and was reported */
	bool is_visible_only; /* ACLs keep a topic out of the selection */

	struct undo undo;
	struct entity_diff *diffs; /* sorted; see configs_undo.h */
	size_t diff_count;
};

/* ---- configs_entity.c --------------------------------------------------------------------- */

/* Reads and checks which entities are meant. 0 or E_INVALID in Apache's words. */
MUST_USE int entities_read(const struct run *run, const struct configs_args *args,
			   struct entities *out, struct err *err);
/* "topics" -> "topic": how many bytes of the plural. */
static inline int entity_singular_len(const struct entity_type *t)
{
	return (int)strlen(t->plural) - 1;
}
/* By its plural; NULL: there is none. */
const struct entity_type *entity_type_find(const char *plural);
bool entities_have_type(const struct entities *e, const char *plural);
/* Is there a name of that kind: an entity's own, or the default one? */
bool entities_have_name(const struct entities *e);
bool entities_have_default(const struct entities *e);

/* ---- configs_changes.c -------------------------------------------------------------------- */

/* "k1=v1,k2=[v2,v3]" and the files and lists of the other options, deletions first. 0 or E_INVALID
 * in Apache's words. */
MUST_USE int configs_changes(struct run *run, const struct configs_args *args, struct changes *out,
			     struct err *err);

/* ---- configs_resource.c, configs_alter.c, configs_quota.c, configs_scram.c ----------------- */

/* The name of a config source in the protocol: "DYNAMIC_TOPIC_CONFIG". */
const char *config_source_name(int8_t source);

/* All entities of the type, sorted; of brokers also their defaults, last. */
MUST_USE int resource_list(struct configs *c, const struct entity_type *type, struct str **out,
			   size_t *count, struct err *err);
/* Sets `err` for the error code of a resource. */
int resource_refused(const struct entity_type *type, int code, struct str message, struct err *err);
/* `names` NULL: all entities of the type. */
MUST_USE int resource_describe(struct configs *c, struct str *names, size_t count, struct err *err);
/* Calls `done` (may be NULL) for each entity that was altered. Returns the first failure, and
 * prints any others. */
typedef void resource_done_fn(const struct configs *c, struct str name,
			      const struct changes *changes);
MUST_USE int resource_alter(struct configs *c, const struct str *names, size_t count,
			    const struct changes *changes, resource_done_fn *done, struct err *err);
MUST_USE int quota_describe(struct configs *c, struct err *err);
MUST_USE int quota_alter(struct configs *c, const struct changes *changes, struct err *err);
MUST_USE int scram_describe(struct configs *c, struct err *err);
MUST_USE int scram_alter(struct configs *c, const struct changes *changes, struct err *err);
bool scram_is_mechanism(struct str name);
const char *scram_mechanism_name(int8_t mechanism);
/* The credentials of the user in c->entities, or of all. Errors of users are in the response. */
MUST_USE int scram_fetch(struct configs *c, struct describe_user_scram_credentials_response **out,
			 struct err *err);
void scram_print_json(const struct describe_user_scram_credentials_response_result *r);

/* The SCRAM iteration counts that brokers accept. */
#define ITERATIONS_MIN 4096
#define ITERATIONS_MAX 16384

#endif
