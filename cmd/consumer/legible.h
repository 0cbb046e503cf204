/* Makes the consumer's output legible for a person. */
#ifndef KAVKA_CMD_CONSUMER_LEGIBLE_H
#define KAVKA_CMD_CONSUMER_LEGIBLE_H

#include "cmd/cli/records/decoding.h"

/* After decoding_init(): decodes records with a schema id on a terminal, except for JSON, and warns
 * of a --format that was meant as --output. Does nothing under Apache's names. */
void legible_init(const struct run *run, struct decoding *d,
		  const struct decoding_options *options);

#endif
