/* Applies job/job.h to a consumer group, for the commands that commit offsets. */
#ifndef KAVKA_CMD_CLI_RECORDS_JOB_GROUP_H
#define KAVKA_CMD_CLI_RECORDS_JOB_GROUP_H

#include "cmd/cli/records/selection_opts.h"

#include "client/consumer/consumer.h"
#include "job/job.h"

/* The note for a run that has a start; takes the group. */
#define JOB_RESUMED_TEXT "resuming at the offsets of group %.*s; --restart begins again"

/* clang-format off */
#define OPTS_RESTART \
	{"restart", OPT_FLAG, AT(restarts), .flags = OPT_OWN, \
	 .help = "Discard the group's progress, and begin again with this command line."}
/* clang-format on */

/* The offsets that a consumer's job has. Only those in its topics count, so jobs on different
 * topics may share a group. */
struct job_group {
	/* Set by the caller, and borrowed. */
	struct str id;
	const struct str *topics;
	size_t topic_count;
	const char *include;       /* a pattern instead of the topics; may be NULL */
	const int32_t *partitions; /* none: all */
	size_t partition_count;
	int64_t timeout_ms; /* for the coordinator; 0: default.api.timeout.ms */

	struct position *offsets; /* sorted; none: the job is new */
	size_t count;
};

/* E_USAGE if the id ends with a line end. Trimming it would silently abandon the offsets that were
 * committed under that id. */
MUST_USE int job_group_check_id(const char *group, struct err *err);

/* A line with these options, for job_line_init(). */
struct job_line job_line_of(const struct selection_args *selection);

/* Reads the offsets into the arena, and waits. */
MUST_USE int job_group_read(struct job_group *g, struct client *client, struct arena *arena,
			    struct err *err);
/* The number of members, or an error. Waits. */
MUST_USE int job_group_count_members(struct client *client, struct str group, struct err *err);

/* Gives the record for the run's commits in *next. After a refusal, that is the group's. */
enum job_verdict job_group_decide(const struct job_group *g, const struct job_line *line,
				  bool has_members, struct job *next, struct arena *arena);
/* Describes a field that differs, or JOB_HAS_MEMBERS. Returns E_INVALID. */
int job_group_refuse(struct str group, enum job_verdict verdict, struct err *err);

/* For JOB_RESTART: asks if the cluster is protected, and removes the offsets in one commit. */
MUST_USE int job_group_forget(struct job_group *g, struct client *client, struct arena *arena,
			      struct err *err);

#endif
