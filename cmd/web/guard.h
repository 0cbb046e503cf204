/* Whom the server answers. A page of another site may send requests here, from the browser of
 * somebody who looks at it, and may have its own name point to this machine (DNS rebinding). Then
 * the headers Host and Origin name that site, which pages cannot change. Other users and
 * machines can send any header, so they must present the server's token. Pure. */
#ifndef KAVKA_CMD_WEB_GUARD_H
#define KAVKA_CMD_WEB_GUARD_H

#include <stdbool.h>

/* May the server be called that? It may be localhost, the host of `listen`, and any address: who
 * writes an address into the browser gets the machine that has it. NULL: not sent. */
bool guard_host(const char *host, const char *listen);
/* Does the request come from a page of `host`, or (NULL) from no page? */
bool guard_origin(const char *origin, const char *host);
/* Whether `given` (NULL: not sent) is `token`. Its time does not depend on where they differ. */
bool guard_token(const char *given, const char *token);

#endif
