/* Properties of readers and formatters: what nobody reads is told, with the near miss, instead of
 * being passed over. Apache's tools say nothing, and neither do we under their names. */
#ifndef KAVKA_CMD_CLI_PROPERTIES_H
#define KAVKA_CMD_CLI_PROPERTIES_H

#include "base/props.h"

/* `names` are apart by blanks; "?" stands behind those that are true or false. Properties of schema
 * registries belong to others. */
void properties_check(const struct props *props, const char *names);

#endif
