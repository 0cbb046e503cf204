/* A client's SASL login from its configs. The class names of Java's login handlers select the
 * equivalent token source in lib/auth.
 *
 * Logins that run a program or use the credentials of this process need a trusted config (see
 * client_config_trust()). They get their first credentials here, before any connection's deadline
 * runs, because a program may wait for the user. */
#ifndef KAVKA_CLIENT_CONFIG_LOGIN_H
#define KAVKA_CLIENT_CONFIG_LOGIN_H

#include "auth/sasl.h"
#include "client/config/config.h"

/* `out` is zeroed, and needs client_login_fini() even after an error. `host` is a bootstrap
 * server's. Borrows `cfg` and `arena` until then. E_INVALID, E_AUTH or E_UNREACHABLE. */
MUST_USE int client_login_init(struct sasl_login *out, const struct client_config *cfg,
			       const char *host, struct arena *arena, struct err *err);
void client_login_fini(struct sasl_login *login);

#endif
