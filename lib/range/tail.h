/* Spares --tail most of its reading on many partitions.
 *
 * The candidates for the newest N records include the last N offsets of each partition. In any
 * sample of those, the N-th highest timestamp is a lower bound for the result. No record before the
 * offset that ListOffsets finds for that time can reach it, whatever the order of the timestamps.
 * This holds only if every sampled record is a candidate, so not with a filter. */
#ifndef KAVKA_RANGE_TAIL_H
#define KAVKA_RANGE_TAIL_H

#include "range/bounds.h"

/* Given resolved bounds, advances log_start_offset and start_offset past records that cannot be
 * among the newest `record_count`. A partition that fails keeps its bounds, so that reading it
 * reports the failure. So does one whose lookup is slow. 0 or E_INTERRUPTED. */
MUST_USE int tail_narrow(struct client *client, bool read_committed, int64_t record_count,
			 struct bounds *parts, size_t count, struct err *err);

#endif
