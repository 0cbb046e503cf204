/* What a run reads and commits, decided once from the options and the client configuration.
 * kavka-consumer(1) has the rules as a table, under "Default range and commits". */
#ifndef KAVKA_CMD_CONSUMER_PLAN_H
#define KAVKA_CMD_CONSUMER_PLAN_H

#include "cmd/cli/command.h"

#include "client/config/config.h"
#include "range/time_window.h"

struct consumer_args;

struct consumer_plan {
	struct place from;  /* PLACE_NONE: the group's offsets, else `reset` */
	struct place until; /* PLACE_NONE: no end, except at `stop_ms` */
	int64_t stop_ms;    /* of --offset e@TIME; -1: none */
	bool is_snapshot;   /* ends with the records that exist at the start, at the latest */
	bool ends;          /* that, or at an offset or a past time */
	const char *reset;  /* auto.offset.reset; NULL: unset, see client/consumer/consumer.h */
	const char *isolation_level;
	bool needs_all; /* it ends, and no later run of a group gets what it misses */
	struct time_window times;
	const char *group; /* NULL: none, or a generated one */
	/* The group, or share group, if the run would act on it but only a config names it. */
	const char *implied_group;
	bool resumes; /* an earlier run has applied `from`; set by guarding_begin() */
	bool assigns; /* the partitions manually, and joins no group */
	bool commits;
	bool is_query; /* --key, --latest, --sort or --output table without --group or --tail */
};

/* `group` is the one that --group or the configuration names, or NULL. The plan's strings are in
 * the run's arena. 0, E_USAGE or E_INVALID. */
MUST_USE int consumer_plan_init(struct consumer_plan *plan, struct run *run,
				const struct consumer_args *args,
				const struct client_config *config, const char *group,
				struct err *err);
bool consumer_plan_reads_committed(const struct consumer_plan *plan);

/* The line of --verbose. */
void consumer_plan_print(const struct consumer_plan *plan, const struct run *run);
/* Reports a range that is empty. */
void consumer_plan_warn(const struct consumer_plan *plan, const struct run *run,
			const struct consumer_args *args);

#endif
