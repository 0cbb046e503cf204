/* Adapts the consumer's output to a terminal. */
#ifndef KAVKA_CMD_CONSUMER_DISPLAY_SETUP_H
#define KAVKA_CMD_CONSUMER_DISPLAY_SETUP_H

#include "cmd/cli/records/decoding.h"

/* After decoding_init(): decodes records with a schema id on a terminal, except for JSON, and warns
 * of a --format that was meant as --output. Does nothing under Apache's names. */
void display_setup(const struct run *run, struct decoding *d,
		   const struct decoding_options *options);

#endif
