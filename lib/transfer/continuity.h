/* Whether stored progress still fits the source's log and the target. These checks precede reading;
 * from then on the reader (reader.h) reports what happens to the log. The caller decides whether to
 * warn, start over or fail. */
#ifndef KAVKA_TRANSFER_CONTINUITY_H
#define KAVKA_TRANSFER_CONTINUITY_H

#include "client/consumer.h"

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

/* The number of offsets that the source deleted before they were copied. If there are any, `why`
 * describes them. */
int64_t continuity_gap(struct resume_point at, int64_t log_start_offset, struct err *why);

/* Tells a target that was emptied from one that has expired. 1: the source still has a copied
 * record that the target's `retention_ms` would have kept, 0: it has none, or an error. A size
 * limit never empties a partition. */
MUST_USE int continuity_would_retain(struct client *source, struct resume_point at,
				     int64_t retention_ms, struct err *err);

#endif
