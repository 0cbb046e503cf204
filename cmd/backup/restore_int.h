/* Inside `restore`: its steps (restore.c), the configs of its topics (restore_configs.c), the runs
 * that it takes ACLs, quotas, broker configs and group offsets from (restore_runs.c), and the reach
 * of those ACLs (restore_acls.c). */
#ifndef KAVKA_CMD_RESTORE_INT_H
#define KAVKA_CMD_RESTORE_INT_H

#include "cmd/backup/backup_int.h"

#include "backup/source.h"

struct restore_args {
	struct job_args job;
	const char *until, *as;
	int64_t generation;
	bool keep_retention, cluster_wide;
};

struct restore {
	struct job job;
	const struct restore_args *args;
	int64_t until_ms; /* exclusive; INT64_MAX: none */
	struct store store;
	struct backup_source source;

	/* For each of source.topics. */
	struct report_row *rows;
	struct topic_configs *configs; /* what it is to have, with the inherited ones */

	/* What is applied to the cluster. The first two borrow from the run's arena. */
	struct spec loading; /* before the records: the topics that exist, ready to accept them */
	struct spec topics;  /* after the records */
	struct spec *others; /* then quotas and broker configs; the last has the ACLs of all runs */
	size_t other_count;
	struct transfer_group *groups; /* by name */
	size_t group_count, group_cap;
};

/* The name that --as gives a topic. `ctx` is the job. */
struct str restore_target_name(void *ctx, struct str name, struct arena *arena);

/* The engine's view of source.topics[index], once it has planned. */
const struct transfer_topic *restore_transfer_topic(const struct restore *r, size_t index);

/* Reads the runs of the selected topics into `configs`, `others` and `groups`. */
MUST_USE int restore_read_runs(struct restore *r, struct err *err);
/* Limits the ACLs of `others`, which have only their selected topics, and renames them. `whole` is
 * the one among them that is restored cluster-wide, or NULL. Waits. */
MUST_USE int restore_limit_acls(struct restore *r, struct spec *whole, struct err *err);
/* Adds the topic defaults that the spec's broker configs set and `defaults` lacks, in `arena`. */
void restore_add_defaults(struct topic_configs *defaults, const struct spec *spec,
			  struct arena *arena);
/* After transfer_plan(): adapts `configs` to the cluster, and builds `loading` and `topics`. */
MUST_USE int restore_configure(struct restore *r, struct err *err);

#endif
