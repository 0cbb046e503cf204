/* Coordinator lookups ahead of the calls that need them. */
#ifndef KAVKA_CLIENT_COORD_H
#define KAVKA_CLIENT_COORD_H

#include "client/client.h"

/* Starts to look up the coordinator of a TO_GROUP() or TO_TXN() target, and does not wait. After a
 * failure, the first call to that target looks it up again. */
void coord_prefetch(struct client *c, struct target target);
/* Whether the client itself has made this call, to find such a target. */
bool coord_is_routing(const struct call *call);

#endif
