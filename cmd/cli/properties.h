/* Writing Java properties. */
#ifndef KAVKA_CMD_CLI_PROPERTIES_H
#define KAVKA_CMD_CLI_PROPERTIES_H

#include "base/buf.h"
#include "base/props.h"

/* Appends "key = value" without a newline, escaped so that props_parse() reads the same back. */
void properties_write(struct out *text, const char *key, const char *value);

#endif
