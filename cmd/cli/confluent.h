/* Confluent's console tools, such as kafka-avro-console-producer. Each is Apache's tool with
 * another reader or formatter class, whose properties are translated here into `registry_args`.
 * Source: SchemaMessageReader, SchemaMessageFormatter and bin/ in confluentinc/schema-registry. */
#ifndef KAVKA_CMD_CLI_CONFLUENT_H
#define KAVKA_CMD_CLI_CONFLUENT_H

#include "cmd/cli/command.h"

#include "schema/serde.h"

/* The --value-format that `class` stands for, or without a class the command's name. `role` is
 * "Reader" or "Formatter". NULL if it is not one of Confluent's. */
const char *confluent_format(const struct run *run, const char *class, const char *role);

/* Both fill in what no option has set, and `args` then borrows from `props`. */

/* 0 or E_USAGE. */
MUST_USE int confluent_reader_args(const char *format, const struct props *props,
				   struct registry_args *args, struct err *err);
/* Removes the deserializers that `args` replaces from `props`. */
void confluent_formatter_args(const char *format, struct props *props, struct registry_args *args);

#endif
