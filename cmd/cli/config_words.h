/* Names and values of configs as people know them: under kavka's own names only, Apache's tools
 * take what brokers take. */
#ifndef KAVKA_CMD_CLI_CONFIG_WORDS_H
#define KAVKA_CMD_CLI_CONFIG_WORDS_H

#include "config/config.h"

/* The topic config whose default is this broker config, or NULL. */
const char *config_of_topics(struct str broker_config);

/* What was probably meant by a name that no such resource has: a topic's name of what brokers call
 * otherwise (retention.ms for log.retention.hours), else the nearest one. NULL: nothing is near. */
const char *config_meant(enum config_resource resource, struct str name);

/* "7d" for milliseconds and "10MB" for bytes as the number that brokers take; any other value is
 * given back, for the broker to refuse. That includes "6M" as a time and "1.5" as a size, since a
 * wrong guess at a retention deletes records. */
struct str config_number(struct arena *a, enum config_resource resource, struct str name,
			 struct str value);

/* Where a topic has fewer replicas than its min.insync.replicas. */
void config_warn_min_isr(const char *program, struct str topic, int replicas, int64_t min_isr);

#endif
