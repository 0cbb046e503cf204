/* Writing Java properties. */
#ifndef KAVKA_CMD_CLI_CONNECTION_PROPERTIES_H
#define KAVKA_CMD_CLI_CONNECTION_PROPERTIES_H

#include "base/buf.h"
#include "base/props.h"

/* Appends "key = value" without a newline, escaped so that props_parse() reads the same back. */
void properties_write(struct out *text, const char *key, const char *value);
/* Initializes `text` to a whole file and a NUL. It fails if props_read() would refuse its size. */
void properties_format(struct out *text, const struct props *props);

#endif
