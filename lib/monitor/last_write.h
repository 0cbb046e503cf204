/* When topics were last written to.
 *
 * A partition's last write is its highest timestamp, which ListOffsets reports since Kafka 3.0 to a
 * user with Describe on the topic. If the broker is older, or that timestamp is implausible, it is
 * the timestamp of the last batch, which needs Read.
 *
 * Producers choose the timestamps, so old ones can arrive now. kavka's broker remembers when its
 * recent clients wrote to a topic (cluster/activity.h), and that time counts if it is later. */
#ifndef KAVKA_MONITOR_LAST_WRITE_H
#define KAVKA_MONITOR_LAST_WRITE_H

#include "client/admin/peek.h"

/* A topic has the highest status of its partitions. */
enum last_write_status {
	LAST_WRITE_NEVER,   /* the end offset is 0 */
	LAST_WRITE_REMOVED, /* no record is left */
	LAST_WRITE_KNOWN,
	LAST_WRITE_IMPLAUSIBLE, /* no timestamp, or one in the future or before Kafka existed */
	LAST_WRITE_UNAVAILABLE, /* see `error` */
};

struct last_write {
	const struct metadata_response_topic *topic; /* set by the caller */

	enum last_write_status status;
	int64_t timestamp; /* the latest of the partitions that are known; -1: none is */
	int16_t error;     /* a Kafka error; 0 after an interruption */
	/* A partition has lost all its records. Nothing tells when it was written: DeleteRecords
	 * may have emptied it a moment ago, whatever the retention. */
	bool has_emptied;
};

/* Completes `writes`, which are sorted by name, in two round trips unless records must be fetched.
 * `peek` is zeroed except for its optional progress callback. Returns 0 or the error of a call;
 * after E_INTERRUPTED, `writes` has what is known. */
MUST_USE int last_writes_read(struct admin_batch *batch, struct peek *peek,
			      struct last_write *writes, size_t count, struct err *err);

/* "never", "known", "removed", "implausible", "unavailable" */
const char *last_write_status_name(enum last_write_status status);

#endif
