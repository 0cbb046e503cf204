/* Copies of a log in the same log directory: a future log that replaces it, or a stray one that
 * keeps records which it is about to lose.
 *
 * The swap renames the log's directory to -delete, then the copy's to the plain name. After a crash
 * before the first rename, the next start discards the copy; between the two, it promotes the copy.
 * Neither rename is synced on the shard: the copy's next flush does that, and until then a loss of
 * power brings back the old log with everything that had been flushed.
 *
 * Shard: the logs'. Errors are those of log.h. */
#ifndef KAVKA_BROKER_LOG_REPLACE_H
#define KAVKA_BROKER_LOG_REPLACE_H

#include "log/log.h"

/* Gives an empty copy that begins where the local records of `log` do. -ENOSPC: a copy of the same
 * size would not fit beside the disk reserve. */
MUST_USE int log_open_replacement(struct log **out, struct log *log, struct err *err);
/* The same for a stray copy of the records from `offset` on. */
MUST_USE int log_open_stray(struct log **out, struct log *log, int64_t offset, struct err *err);
/* Frees an unfinished copy, and has its directory removed. */
void log_discard_copy(struct log *copy);
/* Whether the swap may happen now. If not, starts what is missing: call it again shortly. The copy
 * must be flushed up to `flushed_offset`, and as far as `log` is. So that it can catch up, this may
 * pause the flushes of `log`: resume them once the copy is not syncing. */
bool log_replacement_is_ready(struct log *log, struct log *copy, int64_t flushed_offset);
/* Swaps the directories and frees `log`. After an error both logs keep their names. */
MUST_USE int log_replace(struct log *log, struct log *copy, struct err *err);
/* Starts the flush that makes the new name durable. It may fail the log, so the owner must know the
 * copy as its log by then. */
void log_sync_replacement(struct log *copy);

/* The wall-clock time of the last append, or the newest record's timestamp if that is earlier: a
 * restore may reset modification times. -1: the log is empty. */
int64_t log_last_append_ms(struct log *log);

#endif
