/* Generated parts of the manual, besides those of command.h. */
#ifndef KAVKA_CMD_CLI_HELP_MAN_H
#define KAVKA_CMD_CLI_HELP_MAN_H

#include "base/buf.h"

/* An entry for each rule of diagnosis/rules.def. */
void man_write_causes(struct out *out);

#endif
