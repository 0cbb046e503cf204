/* The format of a key or value that is typed at a prompt without a format option:
 *
 *	a subject exists, but only plain data was read	plain text, with a warning
 *	a subject exists				its latest schema
 *	data with a schema id was read			none fits
 *	otherwise					plain text
 *
 * The console follows this rule. The producer, which reads nothing, warns if it breaks it. */
#ifndef KAVKA_CMD_CLI_RECORDS_PART_FORMAT_H
#define KAVKA_CMD_CLI_RECORDS_PART_FORMAT_H

#include "schema/serde.h"

/* What is known about the keys, or the values, of a topic. */
struct part_format {
	const char *of_subject;     /* NULL: there is no subject, or the registry did not respond */
	bool has_schema, has_plain; /* among the records that were read */
	bool has_warned;            /* of plain text despite a subject */
};

/* Sets p->of_subject, unless the registry fails. Without a registry there is no subject. */
MUST_USE int part_format_look_up(struct part_format *p, struct registry_args args,
				 const struct registry_env *env, const char *topic,
				 enum serde_part part, struct err *err);
/* The format by the rule; NULL: plain text, or none. */
const char *part_format_learned(const struct part_format *p);

#endif
