/* What clients will find in the target topics besides the transferred records. For a transfer into
 * a cluster, after transfer_plan() or a complete run. Reads no records of the targets. */
#ifndef KAVKA_TRANSFER_SURVEY_H
#define KAVKA_TRANSFER_SURVEY_H

#include "transfer/transfer.h"

/* 1 if the target has records in partitions that its source lacks, 0, or an error. */
MUST_USE int survey_extra_partitions(const struct transfer *t, const struct transfer_topic *topic,
				     struct err *err);

#endif
