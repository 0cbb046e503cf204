/* Spares a command that has looked up its topics the client's own Metadata request for them. */
#ifndef KAVKA_CLIENT_METADATA_REUSE_H
#define KAVKA_CLIENT_METADATA_REUSE_H

#include "client/client.h"
#include "client/partition_index.h"

/* Routes later requests by a recent response, which it borrows. Its topics without an error stay
 * wanted for the client's lifetime. The client then uses the advertised addresses, so this is only
 * for a job that needs particular brokers anyway. */
void client_reuse_metadata(struct client *c, const struct metadata_response *response);

/* A shallow copy of the response, with those of the distinct `names` that it has. */
struct metadata_response *metadata_index_select(const struct metadata_index *x,
						const struct str *names, size_t count);

#endif
