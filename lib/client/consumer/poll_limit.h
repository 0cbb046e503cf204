/* For a caller that collects a fixed number of records over several polls. */
#ifndef KAVKA_CLIENT_CONSUMER_POLL_LIMIT_H
#define KAVKA_CLIENT_CONSUMER_POLL_LIMIT_H

#include "client/consumer/consumer.h"

/* Replaces options.records_max, from the next batch on. Unlike a rewind, it discards nothing that
 * was fetched. */
void consumer_set_poll_limit(struct consumer *k, size_t records_max);

#endif
