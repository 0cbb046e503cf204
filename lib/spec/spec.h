/* A cluster's configuration as data: topics with their configs, ACLs, client quotas and dynamic
 * broker configs. docs/configuration-as-code.md documents the file format.
 *
 *	spec_init(&spec);
 *	rc = spec_read(&spec, source, &(struct spec_query){.sections = SPEC_ALL}, &err);
 *	spec_write(&spec, SPEC_JSON, &out);		// spec_load() reads it back
 *
 *	rc = spec_plan(&plan, &spec, target, &(struct spec_plan_options){0}, &err);
 *	spec_plan_print(&plan);
 *	spec_print_messages("kavka x", &plan.problems);
 *	if (rc == 0)
 *		rc = spec_apply(&plan, target, NULL, &err);
 *	spec_plan_fini(&plan);
 *	spec_fini(&spec);
 *
 * A spec owns all its memory, and its arrays are sorted and free of duplicates after every call
 * that succeeds. Callers may change values and remove elements. Functions that take a client wait,
 * need an `err`, and fail as client_call() does. One thread. */
#ifndef KAVKA_SPEC_SPEC_H
#define KAVKA_SPEC_SPEC_H

#include "client/client.h"
#include "wire/acl.h"
#include "wire/config_resource.h"

/* The version of the file format that is written, and the newest that is read. */
#define SPEC_VERSION 1
/* The size of one file, and of what its YAML aliases expand to. */
#define SPEC_FILE_BYTES_MAX ((size_t)64 * 1024 * 1024)
/* A partition count or replication factor that is left to the cluster. */
#define SPEC_UNSET (-1)
/* The id under which the configs of all brokers are listed. */
#define SPEC_BROKER_DEFAULT (-1)

enum spec_section {
	SPEC_TOPICS = 1,
	SPEC_ACLS = 2,
	SPEC_QUOTAS = 4,
	SPEC_BROKERS = 8,
	SPEC_ALL = 15,
};

/* ---- The model ------------------------------------------------------------------------------- */

struct spec_place {
	const char *file; /* NULL: not from a file */
	unsigned line;
};

struct spec_config {
	struct str name, value;
	struct spec_place place;
	int8_t type; /* enum config_type */
};

/* Overrides only, sorted by name. */
struct spec_configs {
	struct spec_config *items;
	size_t count;
};

struct spec_topic {
	struct str name;
	int32_t partition_count, replication_factor; /* or SPEC_UNSET */
	struct spec_configs configs;
	struct uuid id;           /* from a cluster that has topic ids, else zero; not written */
	bool is_ignored;          /* an unmanaged Strimzi resource: neither changed nor pruned */
	bool has_unknown_configs; /* they could not be read, and so are not compared */
	struct spec_place place, partitions_place, replication_place;
};

struct spec_acl {
	struct acl acl;
	struct spec_place place;
	bool is_forced; /* wanted although it can match no request */
};

enum spec_entity { SPEC_USER, SPEC_CLIENT_ID, SPEC_IP, SPEC_ENTITY_COUNT };

struct spec_quota {
	bool has[SPEC_ENTITY_COUNT];
	struct str names[SPEC_ENTITY_COUNT]; /* null: the default entity */
	struct spec_configs configs;         /* the values are numbers */
	struct spec_place place;
};

struct spec_broker {
	int32_t id; /* or SPEC_BROKER_DEFAULT */
	struct spec_configs configs;
	struct spec_place place;
};

/* The resources that one document lists exhaustively, and among which pruning may delete. */
struct spec_scope {
	unsigned sections;
	const char *topic_pattern; /* only these topics, and ACLs for no others; NULL: no limit */
};

/* One line for the user. */
struct spec_message {
	struct spec_place place;
	const char *text;
	const struct advice *advice; /* for the command to append; NULL: none */
};

struct spec_messages {
	struct spec_message *items;
	size_t count, cap;
};

struct spec {
	struct arena arena;
	unsigned sections; /* those that are present: an absent section is not an empty one */
	struct spec_topic *topics; /* by name */
	struct spec_acl *acls;
	struct spec_quota *quotas;
	struct spec_broker *brokers;
	struct spec_scope *scopes;
	size_t topic_count, acl_count, quota_count, broker_count, scope_count;
	size_t topic_cap, acl_cap, quota_cap, broker_cap, scope_cap;
	struct spec_acl *wider_acls; /* see spec_set_aside_wider() */
	size_t wider_acl_count;
	struct spec_messages notes; /* omissions while reading, with their reasons */
	bool may_be_stale;          /* the controller did not respond while it was read */
	bool is_visible_only;       /* a note reports denied or hidden topics */
	struct str *denied;         /* those of them that were requested by name */
	size_t denied_count;
	/* The strimzi.io/cluster label of the resources so far, which must all agree. */
	struct spec_config strimzi_cluster;
};

void spec_init(struct spec *spec);
void spec_fini(struct spec *spec);

/* Each appends a zeroed element, which is valid until the next one is added. Unless they are added
 * in order, spec_sort() must follow. */
struct spec_topic *spec_add_topic(struct spec *spec);
struct spec_acl *spec_add_acl(struct spec *spec);
void spec_sort_configs(struct spec_configs *configs);
/* Sorts everything and merges equal ACLs. E_INVALID: another resource occurs twice. */
MUST_USE int spec_sort(struct spec *spec, struct err *err);

/* NULL if there is none. Logarithmic time. */
struct spec_topic *spec_find_topic(const struct spec *spec, struct str name);
struct spec_config *spec_find_config(const struct spec_configs *configs, struct str name);

/* Parses "topics,acls" into enum spec_section bits. E_USAGE. */
MUST_USE int spec_sections_parse(const char *text, unsigned *sections, struct err *err);

/* Drops the other sections. With a `topic_pattern` (pattern/filter.h), keeps only the matching
 * topics and the topic ACLs that apply to them; to prune, pass the pattern to spec_plan() too.
 * Every Deny that overlaps a kept Allow is kept. E_USAGE: a bad pattern. */
MUST_USE int spec_select(struct spec *spec, unsigned sections, const char *topic_pattern,
			 struct err *err);

/* After spec_select() with this pattern: takes out the ACLs that can also apply to other topics,
 * and that the spec's scope therefore does not cover. YAML then has them as comments. */
void spec_set_aside_wider(struct spec *spec, const char *topic_pattern);

/* Renames the topics and the ACLs, which must each be for one topic: a wider Allow would lose its
 * Denies. `rename` returns the new name, in `arena` or borrowed from `name`.
 * A renamed spec prunes nothing. E_INVALID: an illegal name, or two topics with the same one. */
MUST_USE int spec_rename(struct spec *spec,
			 struct str (*rename)(void *ctx, struct str name, struct arena *arena),
			 void *ctx, struct err *err);

/* ---- From a cluster -------------------------------------------------------------------------- */

/* Called between requests: `done` of `total` items of the step `what` ("creating topics"). */
struct spec_progress {
	void (*report)(void *ctx, const char *what, size_t done, size_t total);
	void *ctx;
};

struct spec_query {
	unsigned sections;
	const char *topic_pattern; /* as for spec_select(); NULL: everything */
	/* ACLs, quotas and broker configs that the principal may not read, or that the cluster is
	 * too old for, are left out with a note instead of failing the call. */
	bool skips_unreadable;
	bool skips_unsupported; /* the same, but only for APIs that the cluster lacks */
	/* The topics count as partial unless hidden ones are ruled out, not only if there is a sign
	 * of one. */
	bool is_for_pruning;
	bool awaits_topics; /* a list of only denied names is no error */
	bool skips_topic_configs;
	bool fails_fast; /* unavailable brokers are left out, as in client/admin/admin_batch.h */
	const struct filter *ignored;         /* topics that may well be hidden; may be NULL */
	const struct spec_progress *progress; /* may be NULL */
	/* Drops other topics before their configs are read, but not their ACLs; may be NULL. */
	bool (*keeps_topic)(void *ctx, struct str name);
	void *ctx;
};

/* Fills an empty spec. Left out: Kafka's internal topics, sensitive configs, reassignment
 * throttles, and the section of ACLs if the cluster has no authorizer. An authorization error names
 * the ACL that is needed. A pattern that matches no topic is not an error. */
MUST_USE int spec_read(struct spec *spec, struct client *client, const struct spec_query *query,
		       struct err *err);

/* ---- Files ----------------------------------------------------------------------------------- */

enum spec_syntax { SPEC_YAML, SPEC_JSON };

/* Appends the spec as one document; equal specs give equal bytes. Check out->failed. */
void spec_write(const struct spec *spec, enum spec_syntax syntax, struct out *out);

/* Adds the documents in `text` (UTF-8; JSON or YAML; kavka's format or Strimzi's) to the spec.
 * Only YAML needs libyaml. Errors begin with "FILE:LINE: ". After one, the spec can only be freed.
 * E_MALFORMED, E_INVALID, E_TOO_LARGE, E_UNSUPPORTED (a newer format, no libyaml). */
MUST_USE int spec_parse(struct spec *spec, const char *file, struct str text, struct err *err);

/* The same for files, directories (every *.yaml, *.yml and *.json below) and "-" for stdin. */
MUST_USE int spec_load(struct spec *spec, const char *const *paths, size_t count, struct err *err);

/* ---- Planning and applying ------------------------------------------------------------------- */

enum spec_action { SPEC_CREATE, SPEC_UPDATE, SPEC_DELETE };

struct spec_config_change {
	struct str name, before, after; /* null: not set */
	struct spec_place place;
};

/* The change to one topic, ACL, quota entity or broker. */
struct spec_change {
	enum spec_section section;
	enum spec_action action;
	/* By section: the desired state, or the current state of a resource not in the spec. */
	union {
		const struct spec_topic *topic;
		const struct acl *acl;
		const struct spec_quota *quota;
		const struct spec_broker *broker;
	};
	struct spec_place place;
	int32_t partitions_before; /* of a topic that grows, else 0 */
	struct spec_config_change *configs;
	size_t config_count;
	bool is_forced;         /* as in struct spec_acl */
	bool follows_defaults;  /* altered after the broker configs that it inherits, not before */
	bool follows_denies;    /* an Allow on the cluster that a new Deny limits */
	unsigned pending_count; /* requests that have yet to succeed; 0: applied */
	const char *error;      /* why the cluster refused it; NULL: it did not */
};

struct spec_plan_options {
	/* Also deletes the resources that are in the spec's scopes but not in the spec, and removes
	 * the configs that a listed resource does not have. */
	bool prunes;
	/* Limits the topics and every scope. Not quoted: that takes the cluster's topic names. May
	 * be NULL. */
	const char *topic_pattern;
	/* The spec describes another cluster. Instead of being problems, these become notes: an
	 * existing topic keeps its replication factor and surplus partitions, segment.bytes is
	 * raised to the cluster's minimum, and ACLs without an authorizer and the configs of single
	 * brokers are skipped. */
	bool adapts;
	/* Suggests a config for an unknown name, or returns NULL. May be NULL. */
	const char *(*config_meant)(enum config_resource resource, struct str name);
	/* The topic config whose default is this broker config, or NULL. Without this function,
	 * topics are always altered before brokers, which is not safe for pruning. */
	const char *(*config_of_topics)(struct str broker_config);
	const struct spec_progress *progress; /* may be NULL */
};

struct spec_plan {
	struct arena arena;
	struct spec present; /* the part of the cluster that was compared */
	struct spec_change *changes;
	size_t change_count, change_cap;
	/* Topics, ACLs, quotas and configs that pruning deletes, or would delete if it were on. */
	size_t surplus_count;
	struct spec_messages problems; /* why the plan cannot be applied, or the failures */
	struct spec_messages notes;
	bool lacks_authorizer; /* and the spec has ACLs */
	int problem_error;     /* the Kafka error of the first problem, or 0 */
	size_t applied_count;  /* changes that spec_apply() made, wholly or in part */
};

/* Compares `spec` (borrowed until spec_plan_fini()) with the cluster, checks the principal's
 * permissions, and has the cluster validate the changes. Changes nothing. If plan->problems has
 * entries, the result is E_INVALID or E_KAFKA and `err` only counts them. Call spec_plan_fini()
 * whatever the result. */
MUST_USE int spec_plan(struct spec_plan *plan, const struct spec *spec, struct client *client,
		       const struct spec_plan_options *options, struct err *err);
void spec_plan_fini(struct spec_plan *plan);

/* Applies the changes of a plan without problems, and waits until every broker reports them. The
 * order is safe at every step (steps.c). Stops after the first step in which a change fails:
 * E_KAFKA, with the reasons in plan->problems. A new plan continues from there. */
MUST_USE int spec_apply(struct spec_plan *plan, struct client *client,
			const struct spec_progress *progress, struct err *err);

/* Before spec_apply(): has client/guard/guard.h check the requests of all steps at once, so that a
 * protected cluster refuses or prompts before the first change. */
MUST_USE int spec_guard(struct spec_plan *plan, struct client *client, struct err *err);

/* "topic orders", "acl allow User:alice Read on Topic orders" */
const char *spec_change_text(struct arena *arena, const struct spec_change *change);
/* Prints the changes to stdout like a diff; nothing if there are none. */
void spec_plan_print(const struct spec_plan *plan);
/* Prints one JSON object per change; `has_results` after spec_apply(). */
void spec_plan_print_json(const struct spec_plan *plan, bool has_results);
/* Prints "PROGRAM: FILE:LINE: TEXT" to stderr for the first messages, and counts the rest. */
void spec_print_messages(const char *program, const struct spec_messages *messages);

#endif
