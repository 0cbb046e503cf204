/* Where kafka-console-producer differs from `kavka producer`: the policy (policy.h), configs that
 * it overrides, and Java's exceptions and log lines. The functions below are called only under
 * Apache's names. */
#ifndef KAVKA_CMD_PRODUCER_APACHE_H
#define KAVKA_CMD_PRODUCER_APACHE_H

#include "cmd/producer/report.h"

#include "client/config/config.h"

/* For a --line-reader that kavka lacks. Returns E_INVALID. */
MUST_USE int producer_apache_refuse_reader(const char *name, struct err *err);
/* After the options have been applied to `config`. Errors as client_config_set(). */
MUST_USE int producer_apache_config(const struct run *run, struct client_config *config,
				    struct err *err);

/* Gives `err`, with which the client refused `r`, the message and class of Apache's client. */
void producer_apache_explain_refusal(const struct line_record *r, struct err *err);
/* The record's key and value lengths, which producer_apache_log_lost() needs once it is gone. */
uint64_t producer_apache_tag(const struct line_record *r);
/* Logs a failed record as ErrorLoggingCallback does. */
void producer_apache_log_lost(struct str topic, uint64_t tag, const struct err *err);
/* Prints the exception with which Apache's tool would exit. */
void producer_apache_print_failure(enum failure_stage stage, const struct err *err);

#endif
