/* A log's producer state, for checks that precede an append and for metrics. */
#ifndef KAVKA_BROKER_LOG_PRODUCERS_H
#define KAVKA_BROKER_LOG_PRODUCERS_H

#include "log/log.h"

/* Whether the log has state for the producer; without any, it accepts every sequence. If so,
 * *sequence is the only one that it appends next, or NO_SEQUENCE if the epoch is fenced. */
bool log_next_sequence(const struct log *log, int64_t producer_id, int16_t producer_epoch,
		       int32_t *sequence);

size_t log_producer_id_count(const struct log *log);

#endif
