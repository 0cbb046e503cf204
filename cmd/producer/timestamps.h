/* Detects a topic that would expire the records on arrival, or overwrite their timestamps.
 *
 * A topic's configs are read with its first record that has an explicit timestamp. If they are
 * hidden, nothing is detected. */
#ifndef KAVKA_CMD_PRODUCER_TIMESTAMPS_H
#define KAVKA_CMD_PRODUCER_TIMESTAMPS_H

#include "base/buf.h"
#include "base/err.h"
#include "base/map.h"

struct producing;

/* Starts zeroed. */
struct timestamps {
	struct map topics; /* of struct stamped_topic, by name */
	struct stamped_topic *last;
};

/* For each record that the producer has accepted, so that an auto-created topic exists already.
 * `timestamp` is -1 for the current time. Warns once for each topic. Errors as in survey.h. */
MUST_USE int timestamps_check(struct producing *p, struct str topic, int64_t timestamp,
			      struct err *err);
/* Frees all. With `is_delivered`, first reports each topic that got only expired records, and
 * returns whether there was one. */
bool timestamps_end(struct producing *p, bool is_delivered);

#endif
