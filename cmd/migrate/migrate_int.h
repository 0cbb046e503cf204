/* Inside `migrate`. Records and group offsets are moved by lib/transfer.
 *
 *	migrate.c	the command line, and the order of the steps
 *	checks.c	the rights that are needed on both clusters
 *	settings.c	ACLs and quotas
 *	report.c	the output */
#ifndef KAVKA_CMD_MIGRATE_INT_H
#define KAVKA_CMD_MIGRATE_INT_H

#include "cmd/cli/connect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/progress.h"
#include "cmd/cli/signals.h"

#include "format/topic_selection.h"
#include "transfer/verify.h"

#define MIGRATE_CLIENT_ID "kavka-migrate"

struct migrate_args {
	struct cluster_args cluster, target;
	struct output_args output;
	const char *to, *topic, *exclude_topic, *transactional_id;
	struct opt_list exclude;
	int64_t checkpoint_ms;
	bool follow, verify, dry_run, cluster_wide;
};

struct migrate {
	struct run *run;
	const struct migrate_args *args;
	enum output_format format;
	struct topic_selection selection;
	bool has_groups;
	unsigned sections; /* enum spec_section: those that are carried over */
	struct connection source, target;
	const char *transactional_id;
	struct transfer *transfer;
	struct signals signals;
	struct progress progress;
	uint64_t names_hash; /* of the topics and groups when the settings were last applied */
	bool has_applied_settings, has_confined_settings;
	bool may_miss_topics; /* the source's ACLs seem to hide some */

	struct arena group_arena;
	struct transfer_group *groups; /* as last read */
	size_t group_count;
	struct str *share_groups;
	size_t share_count;
};

/* migrate.c */
void migrate_note(struct migrate *m, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* checks.c */
/* Sets m->may_miss_topics. Fails if --topic names a single topic, which is hidden. */
MUST_USE int checks_visibility(struct migrate *m, struct err *err);
/* After transfer_plan(), also if that has failed. */
MUST_USE int checks_rights(struct migrate *m, struct err *err);

/* settings.c */
enum settings_step { SETTINGS_CHECK, SETTINGS_SHOW, SETTINGS_APPLY };
/* Returns the number of ACLs and quotas that differ, or an error. */
MUST_USE int settings_run(struct migrate *m, enum settings_step step, struct err *err);
/* Applies them once. If they were confined, it does so again whenever topics or groups appear,
 * since a narrowed ACL does not cover new ones. */
MUST_USE int settings_update(struct migrate *m, struct err *err);

/* report.c */
void report_failure(void *ctx, const struct transfer_topic *topic);
void report_unmatched(const struct migrate *m);
/* These return whether all is as it should be. */
bool report_migration(struct migrate *m);
bool report_losses(struct migrate *m);
bool report_verification(struct migrate *m, const struct verify_result *results, int setting_count);

#endif
