/* Suggestions for config names, and config values with units. Used only under kavka's own names:
 * Apache's tools accept exactly what brokers accept. */
#ifndef KAVKA_CMD_CLI_ADMIN_CONFIG_WORDS_H
#define KAVKA_CMD_CLI_ADMIN_CONFIG_WORDS_H

#include "config/config.h"

/* The topic config whose default is this broker config, or NULL. */
const char *config_of_topics(struct str broker_config);

/* Suggests a replacement for an unknown config name: the topic config that corresponds to a broker
 * config (retention.ms for log.retention.hours) or the reverse, else the closest name. NULL: none
 * is close, or the name is valid. */
const char *config_meant(enum config_resource resource, struct str name);

/* Converts "7d" to milliseconds and "10MB" to bytes. Any other value is returned unchanged, for the
 * broker to reject. That includes "6M" as a time and "1.5" as a size, since a wrong guess at a
 * retention deletes records. */
struct str config_number(struct arena *a, enum config_resource resource, struct str name,
			 struct str value);

/* E_INVALID for a retention time below a second that has no unit, which is probably forgotten.
 * `err` may be NULL. */
MUST_USE int config_check_unit(struct str name, struct str value, struct err *err);

/* E_USAGE for "User:alice" where a user's name is meant. Brokers would accept it as the name of
 * another user, so credentials and quotas would not apply to alice. */
MUST_USE int config_check_user(struct str name, struct err *err);

#endif
