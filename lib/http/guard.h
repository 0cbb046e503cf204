/* Checks that protect a local HTTP server from web pages. A page of another site can send requests
 * from its visitor's browser, and can point its own name at this machine (DNS rebinding). The Host
 * and Origin headers then name that site, and a page cannot change them. Other clients can send any
 * header, so they must present a secret. Pure. */
#ifndef KAVKA_HTTP_GUARD_H
#define KAVKA_HTTP_GUARD_H

#include "base/arena.h"
#include "base/props.h"

#include <stdbool.h>

/* Whether the Host header (NULL: not sent) is localhost, the host of `listen`, or an IP address. */
bool http_guard_host(const char *host, const char *listen);
/* Whether the Origin header is absent (NULL) or names the site of the Host header. */
bool http_guard_origin(const char *origin, const char *host);
/* Whether `given` (NULL: not sent) is `token`. Its time does not depend on where they differ. */
bool http_guard_token(const char *given, const char *token);
/* Whether the Authorization header (NULL: not sent) has the Basic credentials of one of `users`,
 * which are name=password. */
bool http_guard_basic(struct arena *arena, const char *header, const struct props *users);

#endif
