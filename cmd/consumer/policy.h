/* The behavior that depends on the name under which a consumer was called. apache.c has the values
 * for both names. */
#ifndef KAVKA_CMD_CONSUMER_POLICY_H
#define KAVKA_CMD_CONSUMER_POLICY_H

#include "cmd/cli/command.h"

struct consumer_policy {
	/* A property without '=' is no error: it is empty for the formatter, else ignored. */
	bool accepts_bare_properties;
	/* Without a group, joins a generated one instead of assigning the partitions manually. */
	bool generates_group;
	/* Joins a group that only a config file or a profile names. */
	bool joins_configured_group;
	/* A line without a selection or a start is compared with the group's job too. */
	bool is_always_job;
	/* A group id loses control characters at both ends. Otherwise a line end is refused. */
	bool trims_group;
	/* --partition is a usage error if there is a group, also one that a config names. */
	bool partition_excludes_group;
	/* auto.offset.reset is "latest" unless it is set or --from-beginning is given, and
	 * --partition does not consult it for the start position. */
	bool resets_to_latest;
	/* A read that ends starts at the beginning by default. Otherwise only a search does. */
	bool reads_existing;
	/* isolation.level defaults to read_committed, and a read that an open transaction cuts
	 * short is partial. Otherwise only --latest and --exec have that default. */
	bool reads_committed;
	/* A run that commits nothing tests each timestamp. Otherwise only --exact-times does. */
	bool tests_times;
	/* allow.auto.create.topics keeps the client's default, true. */
	bool creates_topics;
	/* Reports a missing topic or partition, or a pattern without matches, before reading. */
	bool checks_topics;
	/* Moves an --offset that is out of range, defers unavailable partitions, and resumes a
	 * reassigned partition instead of reading it from --offset again. */
	bool recovers_positions;
	/* --timeout-ms is extended while a rebalance or fetch is pending, and fails the run if
	 * records remain. */
	bool timeout_requires_catch_up;
	/* The final count includes the records that stdout did not accept. */
	bool counts_unwritten_records;
	/* What was written to a pipe is committed although its reader has exited early. */
	bool commits_to_closed_output;
	/* Shows the progress line and the assigned partitions on a terminal. */
	bool shows_progress;
	/* Checks options as apache.h does, and has no PARTITION@OFFSET. */
	bool checks_like_apache;
	/* An invalid formatter or config is a usage error. */
	bool checks_configs_as_options;
	/* Errors and events are Java's log lines, with the exit codes of apache.h. */
	bool logs_like_java;
	/* False where the exit code does not show every failure. */
	bool allows_exec;
	bool decodes_by_default;       /* see decoding.h */
	bool explains_output;          /* see explain.h */
	bool ends_lines, decodes_null; /* as in struct formatter */
};

const struct consumer_policy *consumer_policy_of(const struct run *run);

#endif
