/* Values that kavka must refuse although they are valid in Apache Kafka. A config that only tunes
 * something can be ignored with a warning (CONFIG_INERT). One that names the code that
 * authenticates, authorizes or limits clients cannot: the broker would admit what its operator
 * meant to keep out. */
#ifndef KAVKA_BROKER_CONFIG_CONFIG_SUPPORT_H
#define KAVKA_BROKER_CONFIG_CONFIG_SUPPORT_H

#include "config/config.h"

/* Checks what the file and the overrides set, also for single listeners. E_INVALID names the first
 * unsupported value and the supported ones. */
MUST_USE int config_check_support(const struct config *c, struct err *err);
/* The same for the value of one dynamic config. */
MUST_USE int config_check_support_of(const struct config_entry *entry, struct arena *scratch,
				     struct err *err);

#endif
