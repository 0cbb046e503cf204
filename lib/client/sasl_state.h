/* How a client logs in. */
#ifndef KAVKA_CLIENT_SASL_STATE_H
#define KAVKA_CLIENT_SASL_STATE_H

#include "client/client.h"

/* Whether it logs in with this user's password and this mechanism. */
bool client_sasl_uses(const struct client *c, struct str user, struct str mechanism);
/* The listener's mechanisms, separated by spaces; empty before the first SASL handshake. */
const char *client_sasl_offered(const struct client *c);

#endif
