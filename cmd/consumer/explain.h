/* Explains output that is not what it seems to be. Apache's names print none of this. */
#ifndef KAVKA_CMD_CONSUMER_EXPLAIN_H
#define KAVKA_CMD_CONSUMER_EXPLAIN_H

#include "cmd/consumer/consumer_int.h"

/* Why nothing was printed, if that is so and an option is the cause. Needs the assignment. */
void explain_empty(const struct consuming *k);

#endif
