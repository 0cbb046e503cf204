/* Warns, also with --quiet, that open transactions or a share group's locks have cut a run short.
 * All functions wait for the brokers. */
#ifndef KAVKA_CMD_CONSUMER_BLOCKED_READS_H
#define KAVKA_CMD_CONSUMER_BLOCKED_READS_H

#include "cmd/consumer/consumer_int.h"

/* After the whole range was read. */
void blocked_reads_report_range(struct consuming *k);
/* After --timeout-ms has ended the run. */
void blocked_reads_report_idle(struct consuming *k);
/* After a search that has kept its records acquired. Returns whether it has missed any. */
bool blocked_reads_report_search(struct consuming *k);

#endif
