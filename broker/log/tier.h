/* The local side of a tiered log (KIP-405). broker/remote owns the copies; the log knows only where
 * they begin and end:
 *
 *	log start <= local start <= end of the copies <= log end
 *
 * The records in [log start, local start) are only remote. The leader epochs reach back to the log
 * start, and their file is what makes it durable. Everything else in log.h, such as reads,
 * recovery and repair, concerns the local records.
 *
 * Source: UnifiedLog.java, TierStateMachine.java. */
#ifndef KAVKA_BROKER_LOG_TIER_H
#define KAVKA_BROKER_LOG_TIER_H

#include "log/log.h"

/* Leaving tiering gives up the remote records: the log start moves to the local start. */
MUST_USE int log_set_tiering(struct log *log, enum log_tiering tiering, struct err *err);
enum log_tiering log_get_tiering(const struct log *log);

/* All local records below this offset have a committed copy, so retention may delete them. It is
 * at least the local start, and truncation lowers it. */
int64_t log_copied_end_offset(const struct log *log);
void log_set_copied_end_offset(struct log *log, int64_t offset);
/* As log_retain(), for the segments that have a copy. Rolling an expired active segment for its
 * upload is left to the periodic check. */
MUST_USE int log_retain_copied(struct log *log, struct err *err);

/* Ascending; borrowed until the log changes. The first one begins at the log start. */
const struct epoch_entry *log_epochs(const struct log *log, size_t *count);
/* Corrects those of the remote records. The file is written later. */
void log_set_epochs(struct log *log, const struct epoch_entry *epochs, size_t count);

/* The local segments that hold any record without a copy. */
struct log_backlog {
	unsigned closed_count;
	int64_t closed_bytes, active_bytes;
};
struct log_backlog log_backlog(const struct log *log);

/* ---- Uploading ------------------------------------------------------------------------------- */

struct log_candidate {
	int64_t base_offset, end_offset;
	int64_t size_bytes;
	int64_t newest_ms; /* its largest timestamp, or else its modification time */
	bool has_txn_index;
};

/* Finds the first segment that lacks a copy. 1; 0: it is not closed, stable and flushed yet;
 * E_CORRUPT: it needs repair. Starts the flush if that is what is missing. */
MUST_USE int log_next_candidate(struct log *log, struct log_candidate *out, struct err *err);

/* What an upload needs of a segment. Any thread may use it. */
struct log_export {
	char *log_path, *offset_index_path, *time_index_path;
	char *txn_index_path;  /* NULL: there is none */
	struct slice snapshot; /* of the producers at its end */
	struct slice epochs;   /* leader-epoch-checkpoint up to its end */
};

/* For the result of log_next_candidate(), before the log changes. */
MUST_USE int log_export(struct log *log, const struct log_candidate *candidate,
			struct log_export *out, struct err *err);
void log_export_fini(struct log_export *export);

/* An upload has found the segment damaged. */
void log_note_damaged_segment(struct log *log, int64_t base_offset);

/* A damaged segment is not uploaded, so remote retention never reaches it. If the log starts in one
 * that is older than `min_timestamp` or not needed for `bytes_max`, returns its end; else the log
 * start. */
int64_t log_expired_damage_end(struct log *log, int64_t min_timestamp, int64_t bytes_max);

/* ---- Starting from remote records ------------------------------------------------------------ */

/* Deletes all local records, and continues at `offset` with the `snapshot` and `epochs` of the
 * remote segment that ends there. The log start stays. E_CORRUPT: they are malformed, and nothing
 * has changed. */
MUST_USE int log_restart_after_remote(struct log *log, int64_t offset, struct slice snapshot,
				      struct slice epochs, struct err *err);

/* Deletes all records of `log`, and makes it begin where the local records of `from` do. */
MUST_USE int log_restart_like(struct log *log, struct log *from, struct err *err);

#endif
