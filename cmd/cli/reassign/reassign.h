/* Plans, executes and reports reassignments, for `reassign`, `cluster retire` and `elect`.
 *
 * Fill in a `struct reassign`, and call row_init(), one of the actions, and row_end(). An action
 * prints its results. It fails only as a whole, and counts the partitions that fail in the struct.
 * Everything lives in the run's arena. */
#ifndef KAVKA_CMD_CLI_REASSIGN_REASSIGN_H
#define KAVKA_CMD_CLI_REASSIGN_REASSIGN_H

#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"

#include "cluster/ids.h"

struct metadata_index;
struct topic_partition;

struct reassign_args {
	struct cluster_args cluster;
	struct output_args output;
	bool verify, generate, execute, cancel, list;
	bool additional, preserve_throttles, disable_rack_aware, keep_factor;
	const char *plan_file, *topics_file, *brokers;
	const char *drain, *to; /* brokers */
	bool balance, clear_throttles, dry_run, wait, force;
	int64_t factor;                 /* 0: unchanged */
	int64_t moves_max;              /* concurrent ones, for each broker */
	struct opt_list topics;         /* patterns */
	int64_t throttle, dir_throttle; /* bytes per second, -1: none */
	int64_t timeout_ms;
};

/* A partition and where its replicas shall be. */
struct part {
	struct str topic;
	int32_t partition;
	size_t order; /* in the file */
	struct ids replicas;
	int64_t bytes;     /* of one replica; 0 if unknown */
	const char **dirs; /* for each replica, NULL: any; NULL altogether: all any */
};

/* A replica and the directory where it shall be. */
struct replica_move {
	struct str topic;
	int32_t partition, broker;
	const char *dir;
};

struct plan {
	struct part *parts;
	size_t part_count;
	struct replica_move *moves;
	size_t move_count;
};

/* Behavior that depends on the name by which the command was called. All false is kavka's. */
struct reassign_policy {
	bool has_java_errors;      /* Apache's wording and exit status */
	bool stops_at_failure;     /* of a partition, and lists all failures at once */
	bool ignores_moves;        /* a reassignment's union of replicas counts as the assignment */
	bool skips_absent_brokers; /* --generate leaves out those that it does not know */
	bool requires_live_brokers; /* also for the replicas that a partition already has */
	bool has_no_details;        /* --list takes no --timeout, and waits for the controller */
	bool omits_advice;          /* on why a broker is absent */
};

const struct reassign_policy *reassign_policy_of(const struct run *run);

struct reassign {
	struct run *run;
	const struct reassign_policy *policy;
	struct arena *arena; /* the run's */
	const struct reassign_args *args;
	enum output_format format;
	struct client *client;
	struct plan plan;
	struct ids live;      /* brokers that the last metadata named */
	struct grid grid;     /* OUTPUT_TABLE */
	bool is_terse;        /* Apache's tool prints the failure without "Error: " */
	bool ignores_deleted; /* config changes for a topic that no longer exists succeed */
	int signal;           /* that ended the run; 0: none */
	size_t failed_count, done_count;
	size_t unfinished_count; /* not at their target (--verify), or skipped */
};

/* Reads `data`, the contents of a file called `path`. 0, or E_INVALID in Apache's words under its
 * name. */
MUST_USE int plan_parse(struct run *run, const char *path, const char *data, size_t len,
			struct plan *out, struct err *err);
/* The same of a list of topics. */
MUST_USE int plan_topics(struct run *run, const char *path, const char *data, size_t len,
			 struct str **out, size_t *count, struct err *err);
void plan_sort(struct plan *plan);

void row_init(struct reassign *r);
void row_end(struct reassign *r);

/* ---- The actions ---- */

MUST_USE int reassign_generate(struct reassign *r, struct err *err);
MUST_USE int reassign_execute(struct reassign *r, struct err *err);
/* --balance, --replication-factor, --drain and --to */
MUST_USE int reassign_spread(struct reassign *r, struct err *err);
/* --drain as a step of another command, which looks for new partitions itself. `before_moves` is
 * called once the plan has passed every check, even if it is empty or a dry run. */
MUST_USE int reassign_drain(struct reassign *r, int (*before_moves)(void *ctx, struct err *err),
			    void *ctx, struct err *err);
/* Makes `broker` the first replica of these sorted partitions, unless it is no in-sync replica of
 * one of them. `metadata` has their topics. The caller holds the election. */
MUST_USE int reassign_prefer(struct reassign *r, const struct metadata_index *metadata,
			     const struct topic_partition *items, size_t count, int32_t broker,
			     struct err *err);
MUST_USE int reassign_clear_throttles(struct reassign *r, struct err *err);
/* Whether a live broker is known to have a replication throttle. */
bool reassign_is_throttled(struct reassign *r);
MUST_USE int reassign_verify(struct reassign *r, struct err *err);
MUST_USE int reassign_cancel(struct reassign *r, struct err *err);
MUST_USE int reassign_list(struct reassign *r, struct err *err);

#endif
