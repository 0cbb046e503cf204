/* Warns, once for each topic, if it would expire the records or overwrite their timestamps.
 *
 * A topic's configs are requested with its first record that has an explicit timestamp, and no
 * record waits for the response. If the request fails or is denied, there is no warning. */
#ifndef KAVKA_CMD_PRODUCER_TIMESTAMPS_H
#define KAVKA_CMD_PRODUCER_TIMESTAMPS_H

#include "base/buf.h"
#include "base/map.h"

struct producing;

/* Starts zeroed. */
struct timestamps {
	struct map topics; /* of struct stamped_topic, by name */
	struct stamped_topic *last;
	size_t pending_count; /* requests */
};

/* For a record that the producer has accepted, so that an auto-created topic exists already. */
void timestamps_check(struct producing *p, struct str topic, int64_t timestamp);
/* Waits for the pending responses, unless a signal has ended the run or nothing was written. */
void timestamps_fini(struct producing *p);

#endif
