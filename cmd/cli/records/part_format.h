/* What is known about the format of a topic's keys or values: its subject, which decides how text
 * is written, and its records, which can only contradict that (survey.h). */
#ifndef KAVKA_CMD_CLI_RECORDS_PART_FORMAT_H
#define KAVKA_CMD_CLI_RECORDS_PART_FORMAT_H

#include "schema/serde.h"

/* What is known about the keys, or the values, of a topic. */
struct part_format {
	const char *of_subject;     /* NULL: there is no subject, or the registry did not respond */
	bool has_schema, has_plain; /* among the records that were read */
};

/* Sets p->of_subject, unless the registry fails. Without a registry there is no subject. */
MUST_USE int part_format_look_up(struct part_format *p, struct registry_args args,
				 const struct registry_env *env, const char *topic,
				 enum serde_part part, struct err *err);
/* Notes what a record of the topic has. `parts` is indexed by enum serde_part. */
void part_format_observe(struct part_format parts[2], const struct record *record);

#endif
