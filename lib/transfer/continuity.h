/* Whether stored progress still fits the source's log and the target. These checks precede reading;
 * from then on the reader (reader.h) reports what happens to the log. The caller decides whether to
 * warn, start over or fail. */
#ifndef KAVKA_TRANSFER_CONTINUITY_H
#define KAVKA_TRANSFER_CONTINUITY_H

#include "client/consumer/consumer.h"
#include "wire/record_digest.h"

/* The progress in a source partition. */
struct resume_point {
	struct str topic;
	int32_t partition;
	int64_t offset; /* the first one that is not copied; negative: no progress */
};

struct truncation_check {
	struct resume_point at;
	int64_t end_offset; /* as last listed, or -1 to have it listed in any case; is updated */

	/* The results. */
	bool is_listed; /* `end_offset` is current */
	bool is_truncated;
};

/* Finds the logs that end before their progress. An end that seems to is listed again, since
 * another run may have copied records that were appended after the plan was made. */
MUST_USE int continuity_find_truncated(struct client *source, struct truncation_check *checks,
				       size_t count, struct err *err);

/* The log had no committed record below the progress, so any record there is a divergence. */
#define LAST_RECORD_NONE (-2)

/* The last record that was copied from a partition. Zeroed: there is nothing to check. */
struct last_record {
	int64_t offset;      /* or LAST_RECORD_NONE; -1: its copy cannot be read */
	int64_t next_offset; /* the progress, which may be past markers and aborted records */
	struct record_digest digest;
};

struct relay;
/* The last record of a batch. */
struct last_record continuity_last_of(struct relay *relay, const struct batch *batch,
				      int64_t next_offset);

/* After a disk was put back from a snapshot, a log reuses offsets under the same topic id and
 * leader epochs. Only its content tells the two histories apart. */
struct record_probe {
	struct str topic;
	int32_t partition;
	/* The offsets that had a single committed record, at the first. None: nothing is read. */
	int64_t offset, end_offset;
	int64_t log_start_offset;

	/* The results. */
	int32_t leader_epoch; /* the highest among these offsets */
	int16_t error;        /* a Kafka error */
	bool is_displaced;    /* `offset` is a marker or aborted, or a later one has a record */
	bool is_found;        /* `offset` has a record, which the rest describes */
	bool is_log_append_time;
	struct record_digest digest;
};

/* Reads all probes together, and waits. */
MUST_USE int continuity_probe(struct client *client, struct record_probe *probes, size_t count,
			      struct err *err);
/* Whether the leader was unavailable, so that the probe is to be repeated. Other errors, such as a
 * damaged old segment, must not keep new records from being copied. */
bool continuity_must_retry(const struct record_probe *probe);

enum continuity {
	CONTINUITY_INTACT, /* or the log's offsets already show a gap or a truncation */
	CONTINUITY_DIVERGED,
	CONTINUITY_UNKNOWN, /* the log has grown, and the record is gone or cannot be read */
};

#define CONTINUITY_UNKNOWN_TEXT \
	"cannot check for a rollback, since the last copied record is no longer available"

/* `probe` has read the offsets of `last`, in a log that ends at `log_end_offset`. */
enum continuity continuity_judge(const struct record_probe *probe, struct last_record last,
				 int64_t log_end_offset);

/* The number of offsets that the source deleted before they were copied. If there are any, `why`
 * describes them. */
int64_t continuity_gap(struct resume_point at, int64_t log_start_offset, struct err *why);

/* Tells a target that was emptied from one that has expired. 1: the source still has a copied
 * record that the target's `retention_ms` would have kept, 0: it has none, or an error. A size
 * limit never empties a partition. */
MUST_USE int continuity_would_retain(struct client *source, struct resume_point at,
				     int64_t retention_ms, struct err *err);

#endif
