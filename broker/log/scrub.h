/* Scrubbing: verifying a segment as it is on the disk, before a reader needs it.
 *
 *	rc = scrub_begin(&scrub, log, &offset);		// on the log's shard
 *	while (scrub_step_bytes(scrub) > 0)
 *		scrub_step(scrub);			// on any thread; waits for the disk
 *	scrub_end(scrub, log);				// on the shard again
 *
 * A scrub checks that the file exists at its full length, and each batch's header, checksum and
 * place among the offsets. It has a descriptor of its own for direct I/O, so it neither displaces
 * the page cache nor is deceived by it. Its memory does not depend on the size of batches.
 *
 * The log may change or be closed meanwhile. A log has at most one scrub at a time. */
#ifndef KAVKA_BROKER_LOG_SCRUB_H
#define KAVKA_BROKER_LOG_SCRUB_H

#include "log/log.h"

struct scrub;

/* Gives a scrub of the first segment that ends after *offset, and moves *offset to its end.
 * 1; 0: no segment is left; a shortage (log_is_shortage). */
MUST_USE int scrub_begin(struct scrub **out, struct log *log, int64_t *offset);
/* How much the next step reads; 0: the scrub is complete. */
size_t scrub_step_bytes(const struct scrub *scrub);
void scrub_step(struct scrub *scrub);
/* Records any damage in `log`, if that still has the bytes that were read, and frees the scrub.
 * `log` may be NULL. */
void scrub_end(struct scrub *scrub, struct log *log);

/* The wall-clock time of the log's last complete pass, or else of its creation. It is stored as the
 * modification time of partition.metadata, which needs no free space and means nothing to Apache
 * Kafka. It is not synced: losing it only repeats a pass. */
int64_t scrub_last_ms(struct log *log);
void scrub_set_last_ms(struct log *log, int64_t wall_ms);

#endif
