/* Admits a run that commits (job/job.h), and recommends a command line for each thing that a
 * refused run may have been meant to do. */
#ifndef KAVKA_CMD_CONSUMER_GUARDING_H
#define KAVKA_CMD_CONSUMER_GUARDING_H

#include "cmd/consumer/consumer_int.h"

/* Before connecting. E_USAGE if the run would act on a group that only its settings name, or
 * cannot restart. */
MUST_USE int guarding_check_group(struct consuming *k, struct err *err);
/* After range_init(), and before the run has partitions. Waits for the group's offsets.
 * E_INVALID if the line is refused. */
MUST_USE int guarding_begin(struct consuming *k, struct err *err);
/* False while the partition's position must not be committed. */
bool guarding_may_commit(const struct consuming *k, struct str topic, int32_t partition);
/* Follows the message of any error, and prints the lines if it was one of these. */
void guarding_advise(const struct consuming *k);

#endif
