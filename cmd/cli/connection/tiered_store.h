/* The object store of tiered storage, as a command line names it. */
#ifndef KAVKA_CMD_CLI_CONNECTION_TIERED_STORE_H
#define KAVKA_CMD_CLI_CONNECTION_TIERED_STORE_H

#include "tiered/tiered.h"

/* Opens the store at `url` with the rsm.config.* settings of the broker's properties file at
 * `config_path`. Either may be NULL: the file also names a store. Sends no request, and creates no
 * directory. The errors of props_read() and tiered_store_open(). */
MUST_USE int tiered_store_from(struct tiered_store **out, const char *url, const char *config_path,
			       struct err *err);

#endif
