/* The assignors that this broker implements, as group.*.assignors name them. Any thread. */
#ifndef KAVKA_BROKER_CONFIG_ASSIGNORS_H
#define KAVKA_BROKER_CONFIG_ASSIGNORS_H

#include "config/config.h"

/* The name that clients know for an entry of the list `key`, which is that name or the name of
 * Apache Kafka's class. NULL: no such assignor; a config that was loaded has none of these. */
const char *config_assignor_name(enum config_key key, const char *entry);

#endif
